-- Oldest program: schema 15
-- outbox_apply_switch locks out all writers, so only the roles that may change who publishes keep it.
DO $$ DECLARE switcher text; BEGIN
    EXECUTE 'REVOKE EXECUTE ON FUNCTION outbox_apply_switch() FROM PUBLIC';
    FOR switcher IN SELECT CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END FROM pg_class, aclexplode(relacl)
                     WHERE oid = 'outbox_debezium'::regclass AND privilege_type = 'UPDATE' LOOP
        EXECUTE 'GRANT EXECUTE ON FUNCTION outbox_apply_switch() TO ' || switcher;
    END LOOP;
END $$;
