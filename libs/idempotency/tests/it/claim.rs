use std::time::Duration;

use sqlx::PgPool;
use tercet_idempotency::{Begin, Claim, Error, Fingerprint, Key, SCHEMA, begin, complete, purge};
use tercet_testbed::postgres::{TestDatabase, waits_for_a_lock};

pub(crate) const DAY: Duration = Duration::from_hours(24);

pub(crate) async fn database() -> TestDatabase {
    TestDatabase::from_sql("idempotency", &[SCHEMA]).await
}

pub(crate) fn claim(tenant: &str, key: &str, request: &str) -> Claim {
    Claim {
        tenant: tenant.to_owned(),
        method: "PlaceOrder".to_owned(),
        key: Key::parse(key).unwrap(),
        fingerprint: Fingerprint::new().field("request", request).finish(),
    }
}

pub(crate) async fn complete_call(pool: &PgPool, claim: &Claim, response: &[u8]) {
    let mut tx = pool.begin().await.unwrap();
    assert_eq!(begin(&mut tx, claim, DAY).await.unwrap(), Begin::Fresh);
    complete(&mut tx, claim, response).await.unwrap();
    tx.commit().await.unwrap();
}

pub(crate) async fn try_begin(pool: &PgPool, claim: &Claim) -> Begin {
    let mut tx = pool.begin().await.unwrap();
    let result = begin(&mut tx, claim, DAY).await.unwrap();
    tx.rollback().await.unwrap();
    result
}

/// A call that starts while another transaction has claimed the key. It waits when this returns.
async fn concurrent_call(pool: &PgPool, claim: &Claim) -> tokio::task::JoinHandle<Begin> {
    let (task_pool, claim) = (pool.clone(), claim.clone());
    let call = tokio::spawn(async move { try_begin(&task_pool, &claim).await });
    waits_for_a_lock(pool).await;
    call
}

#[tokio::test]
async fn repeated_call_gets_the_stored_response() {
    let database = database().await;
    let call = claim("default", "k", "a");
    complete_call(database.pool(), &call, b"order 1").await;
    assert_eq!(
        try_begin(database.pool(), &call).await,
        Begin::Replay(b"order 1".to_vec())
    );
}

#[tokio::test]
async fn key_is_scoped_by_tenant_and_method_and_bound_to_its_request() {
    let database = database().await;
    complete_call(database.pool(), &claim("default", "k", "a"), b"").await;
    assert_eq!(
        try_begin(database.pool(), &claim("default", "k", "b")).await,
        Begin::Mismatch
    );
    assert_eq!(
        try_begin(database.pool(), &claim("other", "k", "b")).await,
        Begin::Fresh
    );
    let mut cancel = claim("default", "k", "b");
    cancel.method = "CancelOrder".to_owned();
    assert_eq!(try_begin(database.pool(), &cancel).await, Begin::Fresh);
}

#[tokio::test]
async fn failed_call_releases_the_key() {
    let database = database().await;
    let call = claim("default", "k", "a");
    assert_eq!(try_begin(database.pool(), &call).await, Begin::Fresh); // rolled back
    assert_eq!(try_begin(database.pool(), &call).await, Begin::Fresh);
}

/// The session ends after it has claimed the key and before it commits.
#[tokio::test]
async fn crash_before_commit_releases_the_key() {
    let database = database().await;
    let call = claim("default", "k", "a");
    let mut crashed = database.pool().begin().await.unwrap();
    assert_eq!(begin(&mut crashed, &call, DAY).await.unwrap(), Begin::Fresh);
    complete(&mut crashed, &call, b"order 1").await.unwrap();
    let pid: i32 = sqlx::query_scalar("SELECT pg_backend_pid()")
        .fetch_one(&mut *crashed)
        .await
        .unwrap();
    let second = concurrent_call(database.pool(), &call).await;
    sqlx::query("SELECT pg_terminate_backend($1)")
        .bind(pid)
        .execute(database.pool())
        .await
        .unwrap();
    assert_eq!(second.await.unwrap(), Begin::Fresh);
    assert!(crashed.commit().await.is_err());
    complete_call(database.pool(), &call, b"order 2").await;
    assert_eq!(
        try_begin(database.pool(), &call).await,
        Begin::Replay(b"order 2".to_vec())
    );
}

/// The insert that waited cannot see what the first call committed. The select after it can.
#[tokio::test]
async fn concurrent_call_waits_and_gets_the_response() {
    let database = database().await;
    let call = claim("default", "k", "a");
    let mut first = database.pool().begin().await.unwrap();
    assert_eq!(begin(&mut first, &call, DAY).await.unwrap(), Begin::Fresh);
    let second = concurrent_call(database.pool(), &call).await;
    complete(&mut first, &call, b"order 1").await.unwrap();
    first.commit().await.unwrap();
    assert_eq!(second.await.unwrap(), Begin::Replay(b"order 1".to_vec()));
}

#[tokio::test]
async fn concurrent_call_with_another_request_waits_and_is_a_mismatch() {
    let database = database().await;
    let call = claim("default", "k", "a");
    let mut first = database.pool().begin().await.unwrap();
    begin(&mut first, &call, DAY).await.unwrap();
    let second = concurrent_call(database.pool(), &claim("default", "k", "b")).await;
    complete(&mut first, &call, b"order 1").await.unwrap();
    first.commit().await.unwrap();
    assert_eq!(second.await.unwrap(), Begin::Mismatch);
}

#[tokio::test]
async fn concurrent_call_does_the_work_if_the_first_rolls_back() {
    let database = database().await;
    let call = claim("default", "k", "a");
    let mut first = database.pool().begin().await.unwrap();
    begin(&mut first, &call, DAY).await.unwrap();
    let second = concurrent_call(database.pool(), &call).await;
    first.rollback().await.unwrap();
    assert_eq!(second.await.unwrap(), Begin::Fresh);
}

#[tokio::test]
async fn lock_timeout_returns_in_flight() {
    let database = database().await;
    let call = claim("default", "k", "a");
    let mut first = database.pool().begin().await.unwrap();
    begin(&mut first, &call, DAY).await.unwrap();

    let mut second = database.pool().begin().await.unwrap();
    sqlx::query("SET LOCAL lock_timeout = '50ms'")
        .execute(&mut *second)
        .await
        .unwrap();
    assert_eq!(
        begin(&mut second, &call, DAY).await.unwrap(),
        Begin::InFlight
    );
    second.rollback().await.unwrap();
    first.rollback().await.unwrap();
}

#[tokio::test]
async fn expired_key_is_claimed_by_one_of_two_calls() {
    let database = database().await;
    let old = claim("default", "k", "a");
    complete_call(database.pool(), &old, b"old").await;
    sqlx::query("UPDATE idempotency_keys SET expires_at = now() - interval '1 second'")
        .execute(database.pool())
        .await
        .unwrap();

    let new = claim("default", "k", "b");
    let mut first = database.pool().begin().await.unwrap();
    assert_eq!(begin(&mut first, &new, DAY).await.unwrap(), Begin::Fresh);
    let second = concurrent_call(database.pool(), &new).await;
    complete(&mut first, &new, b"new").await.unwrap();
    first.commit().await.unwrap();
    assert_eq!(second.await.unwrap(), Begin::Replay(b"new".to_vec()));
}

#[tokio::test]
async fn response_is_stored_once_and_only_by_the_claim() {
    let database = database().await;
    let call = claim("default", "k", "a");
    let mut tx = database.pool().begin().await.unwrap();
    assert!(matches!(
        complete(&mut tx, &call, b"").await,
        Err(Error::NotClaimed)
    ));
    begin(&mut tx, &call, DAY).await.unwrap();
    let other = claim("default", "k", "b");
    assert!(matches!(
        complete(&mut tx, &other, b"").await,
        Err(Error::NotClaimed)
    ));
    complete(&mut tx, &call, b"").await.unwrap();
    assert!(matches!(
        complete(&mut tx, &call, b"").await,
        Err(Error::NotClaimed)
    ));
}

#[tokio::test]
async fn purge_deletes_only_expired_keys() {
    let database = database().await;
    for n in 0..3 {
        complete_call(
            database.pool(),
            &claim("default", &format!("k{n}"), "a"),
            b"",
        )
        .await;
    }
    sqlx::query(
        "UPDATE idempotency_keys SET expires_at = now() - interval '1 s' WHERE key <> 'k0'",
    )
    .execute(database.pool())
    .await
    .unwrap();
    assert_eq!(purge(database.pool()).await.unwrap(), 2);
    let left: Vec<String> = sqlx::query_scalar("SELECT key FROM idempotency_keys")
        .fetch_all(database.pool())
        .await
        .unwrap();
    assert_eq!(left, ["k0"]);
}

#[tokio::test]
async fn only_stored_keys_of_the_same_tenant_are_known_until_they_expire() {
    let database = database().await;
    let [stored, expired] = ["stored", "expired"].map(|key| claim("a", key, "request"));
    for call in [&stored, &expired] {
        complete_call(database.pool(), call, b"order").await;
    }
    let mut conn = database.pool().acquire().await.unwrap();
    let expire =
        "UPDATE idempotency_keys SET expires_at = now() - interval '1 s' WHERE key = 'expired'";
    sqlx::query(expire).execute(&mut *conn).await.unwrap();
    let (new, foreign) = (
        claim("a", "new", "request"),
        claim("b", "stored", "request"),
    );
    let known =
        tercet_idempotency::are_known(&mut conn, &[&new, &stored, &foreign, &expired]).await;
    assert_eq!(known.unwrap(), [false, true, false, false]);
}
