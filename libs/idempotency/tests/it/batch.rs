//! Calls that share a transaction.

use sqlx::{PgConnection, PgPool};
use tercet_idempotency::{
    Begin, Calls, Claim, Error, StoredResponse, begin, begin_all, complete_all, release_all,
};
use tercet_statements::Statement;
use tercet_testbed::postgres::waits_for_a_lock;

use crate::claim::{DAY, claim, complete_call, database, try_begin};

async fn begin_each(conn: &mut PgConnection, claims: &[Claim]) -> Result<Vec<Begin>, Error> {
    let claims: Vec<&Claim> = claims.iter().collect();
    begin_all(conn, &claims, DAY).await
}

fn calls(keys: [&str; 3]) -> [Claim; 3] {
    keys.map(|key| claim("default", key, "a"))
}

async fn keys(pool: &PgPool) -> Vec<String> {
    let keys = sqlx::query_scalar("SELECT key FROM idempotency_keys ORDER BY key");
    keys.fetch_all(pool).await.unwrap()
}

#[tokio::test]
async fn each_claim_of_a_batch_gets_what_it_would_get_alone() {
    let database = database().await;
    complete_call(database.pool(), &claim("default", "expired", "a"), b"old").await;
    sqlx::query("UPDATE idempotency_keys SET expires_at = now() - interval '1 s'")
        .execute(database.pool())
        .await
        .unwrap();
    complete_call(database.pool(), &claim("default", "done", "a"), b"order 1").await;
    let claims = [
        claim("default", "new", "a"),
        claim("default", "done", "a"),
        claim("other", "done", "a"),
        claim("default", "expired", "b"),
    ];
    let mut tx = database.pool().begin().await.unwrap();
    let begun = begin_each(&mut tx, &claims).await.unwrap();
    let replay = Begin::Replay(b"order 1".to_vec());
    assert_eq!(begun, [Begin::Fresh, replay, Begin::Fresh, Begin::Fresh]);
    tx.rollback().await.unwrap();

    let other_request = [claim("default", "new", "a"), claim("default", "done", "b")];
    let mut tx = database.pool().begin().await.unwrap();
    let begun = begin_each(&mut tx, &other_request).await.unwrap();
    assert_eq!(begun, [Begin::Fresh, Begin::Mismatch]);
}

#[tokio::test]
async fn responses_of_a_batch_are_stored_together_or_not_at_all() {
    let database = database().await;
    let claims = calls(["a", "b", "c"]);
    let mut tx = database.pool().begin().await.unwrap();
    begin_each(&mut tx, &claims[..2]).await.unwrap();
    let responses: [(&Claim, &[u8]); 3] = [
        (&claims[0], b"order 1"),
        (&claims[1], b"order 2"),
        (&claims[2], b"order 3"),
    ];
    complete_all(&mut tx, &responses[..2]).await.unwrap();
    tx.commit().await.unwrap();
    for (claim, response) in &responses[..2] {
        let replay = try_begin(database.pool(), claim).await;
        assert_eq!(replay, Begin::Replay(response.to_vec()));
    }
    let mut tx = database.pool().begin().await.unwrap();
    begin(&mut tx, &claims[2], DAY).await.unwrap();
    let repeated = complete_all(&mut tx, &responses[1..]).await;
    assert!(matches!(repeated, Err(Error::NotClaimed)));
}

struct Call(Claim);

impl AsRef<Claim> for Call {
    fn as_ref(&self) -> &Claim {
        &self.0
    }
}

struct Text(String);

impl StoredResponse for Text {
    type Error = anyhow::Error;

    fn to_stored(&self) -> anyhow::Result<Vec<u8>> {
        Ok(self.0.clone().into_bytes())
    }

    fn from_stored(stored: &[u8]) -> anyhow::Result<Self> {
        Ok(Self(format!("again: {}", str::from_utf8(stored)?)))
    }

    fn in_flight() -> anyhow::Error {
        anyhow::anyhow!("in flight")
    }

    fn mismatch() -> anyhow::Error {
        anyhow::anyhow!("mismatch")
    }
}

#[tokio::test]
async fn repeated_invalid_and_fresh_calls_each_get_their_own_result() {
    let database = database().await;
    let pool = database.pool();
    complete_call(pool, &claim("default", "done", "a"), b"order 1").await;
    complete_call(pool, &claim("default", "reused", "b"), b"order 2").await;
    let all = ["invalid", "x", "done", "reused", "y"].map(|key| Call(claim("default", key, "a")));

    let mut tx = pool.begin().await.unwrap();
    let calls = Calls::<_, Text>::begin(&mut tx, all.iter().collect(), DAY).await;
    let mut calls = calls.unwrap();
    let check = |Call(claim): &Call| match claim.key.as_str() {
        "invalid" => Err(anyhow::anyhow!("no such product")),
        key => Ok(Text(format!("order {key}"))),
    };
    let responses = calls.validate(&mut tx, check).await.unwrap();
    let too_few = calls.complete(&mut tx, Statement::new(), Vec::new());
    assert!(too_few.await.is_err());
    let (claimed_at, mut work) = (calls.claimed_at(), Statement::new());
    let now = work.select("now()");
    let written = calls.complete(&mut tx, work, responses).await.unwrap();
    assert_eq!(claimed_at, Some(written.get(now).unwrap()));
    assert_eq!(calls.claimed_at(), None, "no call is fresh");
    tx.commit().await.unwrap();

    let results: Vec<String> = (calls.into_results().into_iter())
        .map(|result| result.map_or_else(|error| error.to_string(), |text| text.0))
        .collect();
    let expected = [
        "no such product",
        "order x",
        "again: order 1",
        "mismatch",
        "order y",
    ];
    assert_eq!(results, expected);
    assert_eq!(keys(pool).await, ["done", "reused", "x", "y"]);
    let replay = try_begin(pool, &all[4].0).await;
    assert_eq!(replay, Begin::Replay(b"order y".to_vec()));
}

/// An invalid call among valid ones.
#[tokio::test]
async fn released_key_can_be_used_again() {
    let database = database().await;
    let claims = calls(["a", "b", "c"]);
    let mut tx = database.pool().begin().await.unwrap();
    begin_each(&mut tx, &claims).await.unwrap();
    release_all(&mut tx, &[&claims[1]]).await.unwrap();
    complete_all(&mut tx, &[(&claims[0], b""), (&claims[2], b"")])
        .await
        .unwrap();
    tx.commit().await.unwrap();
    assert_eq!(keys(database.pool()).await, ["a", "c"]);
    assert_eq!(try_begin(database.pool(), &claims[1]).await, Begin::Fresh);
}

/// The session ends after it has stored the responses and before it commits.
#[tokio::test]
async fn crash_before_commit_releases_all_keys_of_a_batch() {
    let database = database().await;
    let claims = calls(["a", "b", "c"]);
    let mut crashed = database.pool().begin().await.unwrap();
    begin_each(&mut crashed, &claims).await.unwrap();
    let responses = claims.each_ref().map(|claim| (claim, &b"order"[..]));
    complete_all(&mut crashed, &responses).await.unwrap();
    let pid: i32 = sqlx::query_scalar("SELECT pg_backend_pid()")
        .fetch_one(&mut *crashed)
        .await
        .unwrap();
    let (pool, again) = (database.pool().clone(), claims.clone());
    let second = tokio::spawn(async move {
        let mut tx = pool.begin().await.unwrap();
        begin_each(&mut tx, &again).await.unwrap()
    });
    waits_for_a_lock(database.pool()).await;
    sqlx::query("SELECT pg_terminate_backend($1)")
        .bind(pid)
        .execute(database.pool())
        .await
        .unwrap();
    assert_eq!(second.await.unwrap(), vec![Begin::Fresh; 3]);
    assert!(crashed.commit().await.is_err());
    assert!(keys(database.pool()).await.is_empty());
}

/// Two batches with the same keys in crossed order: the one that waits for a key has claimed none behind it.
#[tokio::test]
async fn batch_claims_keys_in_their_order() {
    let database = database().await;
    let claims = calls(["c", "b", "a"]);
    let mut first = database.pool().begin().await.unwrap();
    begin(&mut first, &claims[2], DAY).await.unwrap();
    let (pool, crossed) = (database.pool().clone(), claims.clone());
    let second = tokio::spawn(async move {
        let mut tx = pool.begin().await.unwrap();
        begin_each(&mut tx, &crossed).await.unwrap()
    });
    waits_for_a_lock(database.pool()).await;
    let free = begin_each(&mut first, &claims[..2]).await.unwrap();
    assert_eq!(free, [Begin::Fresh, Begin::Fresh]);
    let responses = claims.each_ref().map(|claim| (claim, &b"order"[..]));
    complete_all(&mut first, &responses).await.unwrap();
    first.commit().await.unwrap();
    let replay = Begin::Replay(b"order".to_vec());
    assert_eq!(second.await.unwrap(), vec![replay; 3]);
}

/// Batches keep the plan of their statements. One that reads the whole table would become slow as it grows.
#[tokio::test]
async fn plans_made_while_the_table_is_small_use_its_index() {
    let database = database().await;
    let claims = calls(["a", "b", "c"]);
    let mut tx = database.pool().begin().await.unwrap();
    sqlx::query("SET LOCAL plan_cache_mode = force_generic_plan")
        .execute(&mut *tx)
        .await
        .unwrap();
    begin_each(&mut tx, &claims).await.unwrap();
    release_all(&mut tx, &[&claims[0]]).await.unwrap();
    complete_all(&mut tx, &[(&claims[1], b""), (&claims[2], b"")])
        .await
        .unwrap();
    let scans: i64 = sqlx::query_scalar(
        "SELECT seq_scan FROM pg_stat_xact_user_tables WHERE relname = 'idempotency_keys'",
    )
    .fetch_one(&mut *tx)
    .await
    .unwrap();
    assert_eq!(scans, 0);
}
