-- The statements that grant role $1 what the scripts $2 create, and record that. The names come from the scripts' text,
-- so this also works for a role that is introduced after they ran. Each object is granted once, without what the scripts
-- revoke. Unless $3 is 'all', a table on which the role has any privilege is skipped: its author has chosen them.
WITH code (statement, place) AS (
    SELECT * FROM regexp_split_to_table(regexp_replace($2, '--[^\n]*|/\*(?:[^*]|\*(?!/))*\*/|''[^'']*''', ' ', 'g'), ';')
      WITH ORDINALITY
), named AS (
    SELECT lower(found[1]) = 'function' AS is_function, found[2] AS name, place
      FROM code, regexp_matches(statement,
               '\m(?:create\s+(?:(?:or|replace|unlogged|materialized|recursive)\s+)*(table|view|sequence|function)'
               '|rename\s+to)\s+(?:if\s+not\s+exists\s+)?((?:(?:"[^"]+"|\w+)\.)?(?:"[^"]+"|\w+))', 'gi') AS found
), revoked AS MATERIALIZED (
    SELECT upper(found[1]) AS privileges, regexp_split_to_array(lower(found[2]), '[\s,."]+') AS names, place
      FROM code, regexp_match(statement, '\mrevoke\s+(?!\s|grant\M)(.*)\mon\M(.*)\mfrom\M(.*)', 'i') AS found
     WHERE lower($1) = ANY (regexp_split_to_array(lower(found[3]), '[\s,"]+'))
), created AS (
    SELECT to_regclass(name)::oid AS id, count(*) AS made, min(place) AS place FROM named
     WHERE is_function IS NOT TRUE GROUP BY 1
), relations AS (
    SELECT pg_class.*, made, place, format('%s.%I', relnamespace::regnamespace, relname) AS name FROM pg_class, created
     WHERE pg_has_role(relowner, 'USAGE') AND relname <> 'tercet_granted'
       AND (oid = id OR relkind = 'S' AND (oid, id) IN (SELECT objid, refobjid FROM pg_depend
                                                         WHERE classid = 'pg_class'::regclass))
), state AS (
    -- Also after a restore without privileges, or if the role was created again.
    SELECT CASE $3 WHEN 'all' THEN NOT has_table_privilege($1, 'command_guards', 'SELECT') ELSE false END AS is_role_new
), fresh AS (
    SELECT relations.* FROM relations, state WHERE is_role_new OR ($1, name, made) NOT IN (TABLE tercet_granted)
), missing (what) AS (
    SELECT 'USAGE ON SCHEMA ' || relnamespace::regnamespace
      FROM fresh WHERE NOT has_schema_privilege($1, relnamespace, 'USAGE')
    UNION
    SELECT privilege || ' ON ' || name
      FROM fresh, unnest(CASE relkind WHEN 'S' THEN '{USAGE,SELECT}' ELSE '{SELECT,INSERT,UPDATE,DELETE}'::text[] END) AS privilege
     WHERE (relkind = 'S' OR relkind IN ('r', 'p', 'v', 'm')
                         AND ($3 = 'all' OR NOT has_any_column_privilege($1, oid, 'SELECT, INSERT, UPDATE')))
       AND NOT EXISTS (SELECT FROM revoked WHERE revoked.place > fresh.place AND privileges ~ ('\m(ALL|' || privilege || ')\M')
                          AND (lower(relname) = ANY (names) OR names @> ARRAY['all', relnamespace::regnamespace::text,
                                                       CASE relkind WHEN 'S' THEN 'sequences' ELSE 'tables' END]))
    UNION
    SELECT 'EXECUTE ON FUNCTION ' || oid::regprocedure
      FROM named JOIN pg_proc ON oid = to_regproc(name)
     WHERE is_function AND $3 = 'all' AND EXISTS (TABLE fresh) AND NOT has_function_privilege($1, oid, 'EXECUTE')
)
SELECT statement FROM (
    SELECT 1, format('DELETE FROM tercet_granted WHERE role = %L', $1) FROM state WHERE is_role_new
    UNION SELECT 2, format('INSERT INTO tercet_granted VALUES (%L, %L, %s) ON CONFLICT DO NOTHING', $1, name, made) FROM fresh
    UNION SELECT 2, format('GRANT %s TO %I', what, $1) FROM missing
) AS it (place, statement) ORDER BY place
