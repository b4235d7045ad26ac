use tercet_testbed::postgres::{StatementLog, TestDatabase, waits_for_a_lock};

use super::*;
use crate::SCHEMA;

const LEASE: Duration = Duration::from_millis(300);

/// Four relays renew their leases in random order, and each in turn pauses for longer than a lease. No
/// two of them may ever publish the same partition.
#[tokio::test]
async fn two_relays_never_have_the_same_partition() {
    let database = TestDatabase::from_sql("outbox", &[SCHEMA]).await;
    let relay = |name: &str| Leases::new(name.to_owned(), LEASE, LEASE / 10);
    let mut relays = ["a", "b", "c", "d"].map(relay);
    let mut session = database.pool().acquire().await.unwrap();
    let mut lost = 0;
    let mut complete = 0;
    let started = Instant::now();
    let is_over = |all_seen| started.elapsed() > LEASE * if all_seen { 20 } else { 200 };
    while !is_over(lost > 0 && complete > 0) {
        // One at a time pauses for one and a half leases.
        let paused = started.elapsed().as_millis() * 2 / (LEASE.as_millis() * 3) % 5;
        let at = rand::random_range(0..relays.len());
        if at as u128 != paused {
            lost += relays[at]
                .renew(&mut session, true, |_| rand::random())
                .await
                .unwrap()
                .len();
        }
        let usable: Vec<i16> = relays.iter().flat_map(Leases::usable).collect();
        let distinct: BTreeSet<i16> = usable.iter().copied().collect();
        assert_eq!(usable.len(), distinct.len(), "{relays:#?}");
        complete += usize::from(distinct.len() == PARTITIONS);
    }
    assert!(lost > 0, "no lease expired");
    assert!(complete > 0, "the relays never had all partitions");
}

/// Relay `a` always notices the outage and its end before relay `b`.
#[tokio::test]
async fn broker_outage_moves_no_partition() {
    let database = TestDatabase::from_sql("outbox", &[SCHEMA]).await;
    let relay = |name: &str| Leases::new(name.to_owned(), LEASE * 1_000, LEASE / 10);
    let mut a = relay("a");
    let mut b = relay("b");
    let mut session = database.pool().acquire().await.unwrap();
    for (round, can_publish) in [true, true, true, false, false, true, true]
        .iter()
        .enumerate()
    {
        a.renew(&mut session, *can_publish, |_| false)
            .await
            .unwrap();
        let before = if round < 3 { 0 } else { 16 };
        assert!(a.usable().len() >= before && b.usable().len() >= before);
        b.renew(&mut session, *can_publish, |_| false)
            .await
            .unwrap();
        assert!(a.usable().len() >= before && b.usable().len() >= before);
    }
}

/// The database counts a lease from the start of the transaction.
#[tokio::test]
async fn lease_is_shorter_after_a_slow_renewal() {
    let database = TestDatabase::from_sql("outbox", &[SCHEMA]).await;
    let pool = database.pool();
    let mut slow = Leases::new("slow".to_owned(), LEASE, LEASE / 10);
    let mut next = Leases::new("next".to_owned(), LEASE * 1_000, LEASE / 10);
    let mut blocker = pool.begin().await.unwrap();
    sqlx::query("LOCK TABLE outbox_relays")
        .execute(&mut *blocker)
        .await
        .unwrap();
    let unblock = async {
        waits_for_a_lock(pool).await; // its transaction has begun
        tokio::time::sleep(LEASE * 2).await;
        blocker.rollback().await.unwrap();
    };
    let mut session = pool.acquire().await.unwrap();
    let (lost, ()) = tokio::join!(slow.renew(&mut session, true, |_| false), unblock);
    lost.unwrap();
    next.renew(&mut session, true, |_| false).await.unwrap();
    assert!(
        !next.usable().is_empty(),
        "the slow relay's leases have expired"
    );
    assert_eq!(slow.usable(), [0_i16; 0]);
}

const LONG: Duration = Duration::from_mins(1);

/// As if `lengths` of a lease of [`LONG`] had passed.
async fn age(conn: &mut PgConnection, lengths: f64) {
    let age = "WITH relays AS (UPDATE outbox_relays SET alive_until = alive_until - $1 * interval '1 minute')
               UPDATE outbox_partitions SET lease_until = lease_until - $1 * interval '1 minute'";
    sqlx::query(age).bind(lengths).execute(conn).await.unwrap();
}

async fn renewed(relay: &mut Leases, conn: &mut PgConnection, can_publish: bool) -> usize {
    relay.renew(conn, can_publish, |_| false).await.unwrap();
    relay.usable().len()
}

#[tokio::test]
async fn renewal_rarely_writes_the_partitions() {
    let database = TestDatabase::from_sql("outbox", &[SCHEMA]).await;
    let mut conn = database.pool().acquire().await.unwrap();
    let mut relay = Leases::new("a".to_owned(), LONG, LEASE);
    let mut writes = 0;
    for _ in 0..50 {
        age(&mut conn, 0.2).await;
        assert_eq!(renewed(&mut relay, &mut conn, true).await, PARTITIONS);
        let is_written =
            "SELECT FROM outbox_partitions WHERE xmin = (SELECT xmin FROM outbox_relays)";
        let written = sqlx::query(is_written).fetch_all(&mut *conn).await;
        writes += usize::from(!written.unwrap().is_empty());
    }
    assert_eq!((writes, relay.epoch(0)), (3, Some(1)));
}

#[tokio::test]
async fn renewal_is_one_statement_while_nothing_changes() {
    let database = TestDatabase::from_sql("outbox", &[SCHEMA]).await;
    let log = StatementLog::of(database.pool()).await;
    let mut conn = log.pool().acquire().await.unwrap();
    let [mut first, mut second] = ["a", "b"].map(|it| Leases::new(it.to_owned(), LONG, LEASE));
    renewed(&mut first, &mut conn, true).await;
    log.take();
    assert_eq!(renewed(&mut first, &mut conn, true).await, PARTITIONS);
    assert_eq!(log.take().len(), 1);

    renewed(&mut second, &mut conn, true).await;
    assert_eq!(renewed(&mut first, &mut conn, true).await, PARTITIONS / 2);
}

/// The other relay's claim commits while the renewal waits for it, so the renewal's first look is out of date.
#[tokio::test]
async fn renewal_behind_a_claim_finds_its_leases_gone() {
    let database = TestDatabase::from_sql("outbox", &[SCHEMA]).await;
    let mut conn = database.pool().acquire().await.unwrap();
    let [mut late, next] = ["a", "b"].map(|it| Leases::new(it.to_owned(), LONG, LEASE));
    renewed(&mut late, &mut conn, true).await;
    age(&mut conn, 1.5).await;
    for lease in late.owned.values_mut() {
        lease.until = Instant::now();
    }
    let mut claim = database.pool().begin().await.unwrap();
    next.claim(&mut claim, PARTITIONS, &[], true).await.unwrap();
    let commit = async {
        waits_for_a_lock(database.pool()).await;
        claim.commit().await.unwrap();
    };
    let (usable, ()) = tokio::join!(renewed(&mut late, &mut conn, true), commit);
    assert_eq!(usable, 0);
}

/// Whatever the relay did last, its partitions are free after the length of a lease, and not before.
#[tokio::test]
async fn leases_of_a_crashed_relay_end_after_their_length() {
    for last in ["renews", "cannot publish", "gives up its share"] {
        let database = TestDatabase::from_sql("outbox", &[SCHEMA]).await;
        let mut conn = database.pool().acquire().await.unwrap();
        let [mut crashed, mut next] = ["a", "b"].map(|it| Leases::new(it.to_owned(), LONG, LEASE));
        renewed(&mut crashed, &mut conn, true).await;
        if last == "gives up its share" {
            crashed.give_up_share(&mut conn).await.unwrap();
        } else {
            renewed(&mut crashed, &mut conn, last == "renews").await;
        }
        age(&mut conn, 0.5).await;
        assert_eq!(renewed(&mut next, &mut conn, true).await, 0, "{last}");
        age(&mut conn, 0.5).await;
        let taken = renewed(&mut next, &mut conn, true).await;
        assert_eq!(taken, PARTITIONS, "{last}");
    }
}

#[tokio::test]
async fn relay_whose_renewal_commits_late_keeps_its_leases() {
    let database = TestDatabase::from_sql("outbox", &[SCHEMA]).await;
    let mut conn = database.pool().acquire().await.unwrap();
    let [mut late, mut next] = ["a", "b"].map(|it| Leases::new(it.to_owned(), LONG, LEASE));
    renewed(&mut late, &mut conn, true).await;
    age(&mut conn, 1.5).await;
    let mut renewal = database.pool().begin().await.unwrap();
    late.register(&mut renewal, LONG).await.unwrap();
    assert_eq!(renewed(&mut next, &mut conn, true).await, 0);
    renewal.rollback().await.unwrap();
    assert_eq!(renewed(&mut next, &mut conn, true).await, PARTITIONS);
    assert_eq!(renewed(&mut late, &mut conn, true).await, 0);
}
