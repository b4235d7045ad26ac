//! The fixed cost of an order: commits that wait for the disk.
//!
//! Those of the order with its saga and of each command ([`COMMANDS`]) cannot be shared. Each command's outcome adds
//! one at most. The relay adds none: a lost mark only causes a duplicate event.

use std::{collections::BTreeMap, time::Duration};

use sqlx::PgPool;

use crate::{
    confirmed_order::{COMMANDS, commands_of},
    fixture::{self, Fixture},
};

const SKU: &str = "E2E-COMMITS";

/// Records every transaction that writes a row, and whether its commit waits for the disk. Excludes
/// the relays' leases, which are renewed without any order, the installation's topic, which is stored once, and the
/// history, which no order waits for.
const NOTE_COMMITS: &str = "
    CREATE TABLE noted (transaction xid8 PRIMARY KEY, waits boolean NOT NULL);
    CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$
    BEGIN
        INSERT INTO public.noted
        VALUES (pg_current_xact_id(), current_setting('synchronous_commit') <> 'off')
            ON CONFLICT DO NOTHING;
        RETURN NULL;
    END $$;
    DO $$
    DECLARE name text;
    BEGIN
        FOR name IN SELECT tablename FROM pg_tables
                     WHERE schemaname = 'public'
                       AND tablename NOT IN ('noted', 'outbox_partitions', 'outbox_relays', 'installation', 'installation_server')
                       AND tablename NOT LIKE 'order_history%'
        LOOP
            EXECUTE format('CREATE TRIGGER note AFTER INSERT OR UPDATE OR DELETE ON %I
                            FOR EACH ROW EXECUTE FUNCTION note()', name);
        END LOOP;
    END $$;";

#[test]
#[ignore = "slow: make test-all"]
fn confirmed_order_waits_for_a_fixed_number_of_disk_flushes() {
    fixture::run(async {
        let fixture = Fixture::start("commits", |mut options| {
            // On a busy machine a timer would fire and be moved: a commit that does not belong to
            // the order.
            options.timings.no_ack_first = Duration::from_secs(30);
            options.timings.gateway_timeout = Duration::from_secs(30);
            options
        })
        .await;
        fixture.api.offer(SKU, 10).await;
        for (_, database) in fixture.pools.iter() {
            sqlx::raw_sql(NOTE_COMMITS).execute(database).await.unwrap();
        }

        let before = counted(&fixture).await;
        let order = fixture.api.place("pm_card_visa", &[(SKU, 1)]).await;
        fixture.api.ended(&order.order_id).await;
        fixture.published().await;

        let after = counted(&fixture).await;
        let grown = |name: &str| after[name] - before.get(name).unwrap_or(&0.0);
        let of_commands = COMMANDS.iter().flat_map(|it| it.commits);
        for name in of_commands.chain(&["order.place"]) {
            assert!((grown(name) - 1.0).abs() < 0.1, "{name}: {}", grown(name));
        }
        let mut noted = 0;
        for (service, pool) in fixture.pools.iter() {
            let (waited, marks) = commits(pool).await;
            fixture::print_line(&format!(
                "{service}: {waited} commits wait for the disk, {marks} do not"
            ));
            let expected = if service.is_participant() {
                let count = commands_of(service).map(|it| it.commits.len()).sum();
                count..=count
            } else {
                // The order, and its outcomes.
                2..=1 + COMMANDS.len()
            };
            let is_expected = expected.contains(&usize::try_from(waited).unwrap());
            assert!(is_expected, "{service}: {waited}, not {expected:?}");
            assert!(
                marks > 0,
                "the relay's marks are among those that do not wait"
            );
            noted += waited + marks;
        }
        let all: f64 = after.keys().map(|name| grown(name)).sum();
        assert!(
            all >= f64::from(noted),
            "{noted} commits wrote something, {all} were counted: {after:?}"
        );
        fixture.close().await;
    });
}

/// `tercet_db_commits_total` of all services, by the transaction's name.
async fn counted(fixture: &Fixture) -> BTreeMap<String, f64> {
    let mut counted = BTreeMap::new();
    for part in fixture::services() {
        let (_, text) = fixture.admin(part, "/metrics").await;
        for line in text
            .lines()
            .filter(|it| it.starts_with("tercet_db_commits_total{"))
        {
            let (_, labels) = line.split_once("transaction=\"").unwrap();
            let (name, _) = labels.split_once('"').unwrap();
            let (_, value) = line.rsplit_once(' ').unwrap();
            *counted.entry(name.to_owned()).or_default() += value.parse::<f64>().unwrap();
        }
    }
    // Only transactions that belong to an order are recorded.
    counted.retain(|name, _| name != "outbox.lease" && !name.starts_with("history."));
    counted
}

/// How many of the recorded commits waited for the disk, and how many did not.
async fn commits(database: &PgPool) -> (i32, i32) {
    sqlx::query_as(
        "SELECT count(*) FILTER (WHERE waits)::int, count(*) FILTER (WHERE NOT waits)::int FROM noted",
    )
    .fetch_one(database)
    .await
    .unwrap()
}
