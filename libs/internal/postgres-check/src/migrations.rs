//! Reads what migrations create and grant. PURE.

/// The first words of a constraint, where a column could be.
const CONSTRAINTS: [&str; 6] = [
    "CHECK",
    "CONSTRAINT",
    "EXCLUDE",
    "FOREIGN",
    "PRIMARY",
    "UNIQUE",
];

/// A table, view or sequence; a column of it; or a privilege on either. Parts that do not apply are empty.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Need {
    pub(crate) table: String,
    pub(crate) column: String,
    pub(crate) privilege: String,
}

fn need(table: &str, column: &str, privilege: &str) -> Need {
    Need {
        table: table.to_owned(),
        column: column.to_owned(),
        privilege: privilege.to_owned(),
    }
}

/// From `CREATE TABLE`, `ALTER TABLE … ADD COLUMN` and `GRANT`. Other statements are ignored.
pub(crate) fn needs(sql: &str) -> Vec<Need> {
    let sql = on_one_line(sql);
    let needs = sql.split(';').map(str::trim).filter_map(|statement| {
        (created(statement))
            .or_else(|| added(statement))
            .or_else(|| granted(statement))
    });
    needs.flatten().collect()
}

/// The kinds and names of the indexes and triggers that `sql` creates (`true`) or drops.
pub(crate) fn indexes_and_triggers(sql: &str) -> Vec<(bool, &'static str, String)> {
    const BEGINNINGS: [(&str, bool, &str); 6] = [
        ("CREATE INDEX ", true, "index"),
        ("CREATE UNIQUE INDEX ", true, "index"),
        ("CREATE TRIGGER ", true, "trigger"),
        ("CREATE CONSTRAINT TRIGGER ", true, "trigger"),
        ("DROP INDEX ", false, "index"),
        ("DROP TRIGGER ", false, "trigger"),
    ];
    let named = |statement: &str| {
        BEGINNINGS.iter().find_map(|(beginning, is_created, kind)| {
            let mut words = statement.trim().strip_prefix(beginning)?.split(' ');
            let name = words.find(|it| !["CONCURRENTLY", "IF", "NOT", "EXISTS"].contains(it))?;
            (name != "ON").then(|| (*is_created, *kind, name.to_owned()))
        })
    };
    on_one_line(sql).split(';').filter_map(named).collect()
}

fn on_one_line(sql: &str) -> String {
    let lines = sql.lines().filter_map(|line| line.split("--").next());
    lines
        .flat_map(str::split_whitespace)
        .collect::<Vec<_>>()
        .join(" ")
}

fn created(statement: &str) -> Option<Vec<Need>> {
    let (table, columns) = statement.strip_prefix("CREATE TABLE ")?.split_once(" (")?;
    let names = items(columns).filter_map(|it| it.split([' ', '(']).next());
    let columns = names.filter(|name| !CONSTRAINTS.contains(name));
    Some(columns.chain([""]).map(|it| need(table, it, "")).collect())
}

fn added(statement: &str) -> Option<Vec<Need>> {
    let (table, actions) = statement.strip_prefix("ALTER TABLE ")?.split_once(' ')?;
    let columns = items(actions).filter_map(|it| it.strip_prefix("ADD COLUMN ")?.split(' ').next());
    Some(columns.map(|it| need(table, it, "")).collect())
}

fn granted(statement: &str) -> Option<Vec<Need>> {
    let (privileges, rest) = statement.strip_prefix("GRANT ")?.split_once(" ON ")?;
    let (tables, _role) = rest.trim_start_matches("SEQUENCE ").split_once(" TO ")?;
    let mut needs = Vec::new();
    for table in items(tables) {
        needs.push(need(table, "", ""));
        for privilege in items(privileges) {
            let (privilege, columns) = privilege.split_once(" (").unwrap_or((privilege, ""));
            needs.extend(items(columns).map(|column| need(table, column, privilege)));
        }
    }
    Some(needs)
}

/// The items of a list with commas, up to the parenthesis that closes it.
fn items(list: &str) -> impl Iterator<Item = &str> {
    let (mut items, mut start, mut depth, mut is_quoted) = (Vec::new(), 0, 0, false);
    let mut end = list.len();
    for (at, character) in list.char_indices() {
        match character {
            '\'' => is_quoted = !is_quoted,
            _ if is_quoted => {}
            '(' | '[' => depth += 1,
            ')' if depth == 0 => {
                end = at;
                break;
            }
            ')' | ']' => depth -= 1,
            ',' if depth == 0 => {
                items.extend(list.get(start..at));
                start = at + 1;
            }
            _ => {}
        }
    }
    items.into_iter().chain(list.get(start..end)).map(str::trim)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_and_grants_are_read_and_constraints_are_not() {
        let sql = "
            CREATE TABLE a ( -- first; of two
                id numeric(5, 2) DEFAULT '(,', b text CHECK (b IN ('x', 'y')),
                PRIMARY KEY (id, b)
            ) WITH (fillfactor = 70, autovacuum_enabled = on);
            ALTER TABLE a ADD COLUMN c int, ADD CONSTRAINT d CHECK (c > 0), DROP CONSTRAINT e;
            GRANT SELECT, UPDATE (b, c) ON a TO service;
            GRANT SELECT ON SEQUENCE s, t TO service;";
        let shown = |it: Need| format!("{}.{}.{}", it.table, it.column, it.privilege);
        let needs: Vec<String> = needs(sql).into_iter().map(shown).collect();
        assert_eq!(
            needs.join(" "),
            "a.id. a.b. a.. a.c. a.. a..SELECT a.b.UPDATE a.c.UPDATE s.. s..SELECT t.. t..SELECT"
        );
    }
}
