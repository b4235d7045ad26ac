//! A client that gets no response must send its request again.

use anyhow::Result;
use mini::order::idempotency::{self, Keyed};
use serde_json::json;
use sqlx::PgConnection;

use crate::{
    kit::Db,
    lab::{Case, Found, Lab, NAIVE_AND_PROTECTED},
};

pub(super) const LAB: Lab = Lab {
    name: "double-submit",
    summary: "idempotency key: a retry places a second order; a reused key returns the wrong one",
    story: "A client places an order, and the response is lost. It cannot know whether the order exists, so it \
            retries. An idempotency key lets the service recognise the retry. But a client with a bug may send \
            the same key with another order.",
    schema: &[
        "CREATE TABLE orders (id bigserial PRIMARY KEY, product text NOT NULL, key text UNIQUE)",
        "order/05_requests.sql",
    ],
    headings: NAIVE_AND_PROTECTED,
    cases: &[
        Case {
            what: "The client orders tea, and retries. The naive service has no keys.",
            sides: [
                |db| Box::pin(retry(db, without_key)),
                |db| Box::pin(retry(db, with_key_and_request)),
            ],
        },
        Case {
            what: "The client orders tea, and then coffee under the same key. The naive service stores only the key.",
            sides: [
                |db| Box::pin(reuse(db, with_key_only)),
                |db| Box::pin(reuse(db, with_key_and_request)),
            ],
        },
    ],
    in_tercet: "Tercet claims the key in the order's transaction, with a hash of the request and the response. \
                The same request gets the same response, and another request is rejected.",
    files: &[
        "libs/idempotency/src/claim.rs",
        "services/order/src/app/place_order.rs",
        "mini/src/order/idempotency.rs",
    ],
};

/// The id of the order, or `None` if the request is rejected.
type Response = Option<i64>;

// Naive: every request is a new order.
async fn without_key(db: &Db, _key: &str, product: &str) -> Result<Response> {
    Ok(Some(
        insert_order(&mut *db.acquire().await?, product).await?,
    ))
}

// Naive: a known key returns its order, whatever is asked for.
async fn with_key_only(db: &Db, key: &str, product: &str) -> Result<Response> {
    let insert = sqlx::query_scalar(
        "INSERT INTO orders (key, product) VALUES ($1, $2) ON CONFLICT (key) DO UPDATE SET key = $1 RETURNING id",
    );
    Ok(Some(
        insert.bind(key).bind(product).fetch_one(db.pool()).await?,
    ))
}

// Protected: the key, the request, the order and the response commit together.
async fn with_key_and_request(db: &Db, key: &str, product: &str) -> Result<Response> {
    let request = json!({ "product": product });
    let place = idempotency::once(db, "place:ada", key, &request, async |tx| {
        insert_order(tx, product).await
    });
    Ok(match place.await? {
        Keyed::Response(id) => Some(id),
        Keyed::KeyReused => None,
    })
}

async fn insert_order(tx: &mut PgConnection, product: &str) -> Result<i64> {
    let insert = sqlx::query_scalar("INSERT INTO orders (product) VALUES ($1) RETURNING id");
    Ok(insert.bind(product).fetch_one(tx).await?)
}

async fn retry(db: &Db, place: impl AsyncFn(&Db, &str, &str) -> Result<Response>) -> Result<Found> {
    let lost = place(db, "key-1", "tea").await?;
    let repeated = place(db, "key-1", "tea").await?;

    let orders = db.list("SELECT product FROM orders ORDER BY id").await?;
    Ok(Found::new(
        orders == "tea" && repeated == lost,
        format!("orders: {orders}"),
    ))
}

async fn reuse(db: &Db, place: impl AsyncFn(&Db, &str, &str) -> Result<Response>) -> Result<Found> {
    place(db, "key-1", "tea").await?;
    let response = place(db, "key-1", "coffee").await?;

    let orders = db.list("SELECT product FROM orders ORDER BY id").await?;
    let answer = if response.is_some() {
        "confirmed"
    } else {
        "rejected"
    };
    let is_true = response.is_some() == orders.contains("coffee");
    Ok(Found::new(
        is_true,
        format!("coffee is {answer}; orders: {orders}"),
    ))
}
