//! The migrations contain exact copies of the libraries' schemas.

use crate::startup::MIGRATIONS;

#[test]
fn migrations_equal_the_schemas_of_the_libraries() {
    let sql = |version| {
        let migration = MIGRATIONS.iter().find(|m| m.version == version).unwrap();
        migration.sql.as_str().to_owned()
    };
    assert_eq!(sql(1), tercet_outbox::SCHEMA);
    assert!(sql(12).contains(tercet_outbox::debezium::SCHEMA));
    assert!(sql(17).contains(tercet_outbox::debezium::RIGHTS));
    assert_eq!(sql(2), tercet_command_guard::SCHEMA);
}
