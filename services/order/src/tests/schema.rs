//! The migrations copy the libraries' schemas.

use crate::MIGRATOR;

#[test]
fn migrations_match_the_schemas_of_the_libraries() {
    let sql = |version| {
        let migration = MIGRATOR.iter().find(|m| m.version == version).unwrap();
        migration.sql.as_str().to_owned()
    };
    assert_eq!(sql(1), tercet_outbox::SCHEMA);
    assert!(sql(16).contains(tercet_outbox::debezium::SCHEMA));
    assert!(sql(32).contains(tercet_outbox::debezium::RIGHTS));
    assert_eq!(sql(2), tercet_inbox::INBOX_SCHEMA);
    assert!(sql(25).contains(tercet_inbox::PURGE_INDEX));
    assert!(sql(28).contains(tercet_inbox::DEAD_LETTER_INDEX));
    assert_eq!(sql(3), tercet_idempotency::SCHEMA);
    assert_eq!(sql(4), tercet_saga_postgres::SCHEMA);
}
