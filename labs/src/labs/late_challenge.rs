//! After a challenge, the payment continues at the card processor, without the shop.

use anyhow::Result;

use crate::{
    kit::Db,
    lab::{Case, Found, Lab, NAIVE_AND_PROTECTED},
};

pub(super) const LAB: Lab = Lab {
    name: "late-challenge",
    summary: "hold, then capture: a late 3-D Secure challenge pays for a cancelled order",
    story: "Ada and Bob each order for 50 EUR, and their banks ask them to authenticate (3-D Secure). At its \
            deadline, the shop cancels an unpaid order, and then its payment. But the customer answers the \
            bank, and no lock of the shop can stop that.",
    schema: &[
        "CREATE TABLE orders (customer text PRIMARY KEY, status text NOT NULL)",
        // The card processor's payments, with Stripe's names.
        "CREATE TABLE intents (customer text PRIMARY KEY,
                               capture_method text NOT NULL, status text NOT NULL)",
    ],
    headings: NAIVE_AND_PROTECTED,
    cases: &[Case {
        what: "Ada authenticates in time. Bob does so just after his order was cancelled.",
        sides: [
            // Naive: the customer's answer moves the money. Only a refund returns it, and the shop loses the fee.
            |db| Box::pin(run(db, "automatic")),
            // Protected: the answer only holds the money. It moves when the shop captures it.
            |db| Box::pin(run(db, "manual")),
        ],
    }],
    in_tercet: "If the customer is present, Tercet holds the money, sells the stock, and only then captures. The \
                undo cancels the hold, which is free.",
    files: &[
        "services/order/src/saga/place.rs",
        "services/payment/src/app/attempt/holds/mod.rs",
    ],
};

// The shop.
const PLACE_ORDERS: &str = "INSERT INTO orders VALUES ('Ada', 'PENDING'), ('Bob', 'PENDING')";
const CONFIRM_ORDER: &str = "UPDATE orders SET status = 'CONFIRMED' WHERE customer = $1";
const CANCEL_ORDER: &str = "UPDATE orders SET status = 'CANCELLED' WHERE customer = $1";

// The card processor.
const START_PAYMENTS: &str =
    "INSERT INTO intents SELECT customer, $1, 'requires_action' FROM orders";
const AUTHENTICATE: &str = "
    UPDATE intents SET status = CASE capture_method
           WHEN 'manual' THEN 'requires_capture' ELSE 'succeeded' END
     WHERE customer = $1 AND status = 'requires_action'";
const CAPTURE: &str = "UPDATE intents SET status = 'succeeded'
      WHERE customer = $1 AND status = 'requires_capture'";
const CANCEL_PAYMENT: &str = "UPDATE intents SET status = 'canceled'
      WHERE customer = $1 AND status <> 'succeeded'";

async fn run(db: &Db, capture_method: &str) -> Result<Found> {
    db.run(PLACE_ORDERS).await?;
    sqlx::query(START_PAYMENTS)
        .bind(capture_method)
        .execute(db.pool())
        .await?;
    for (customer, steps) in [
        ("Ada", [AUTHENTICATE, CAPTURE, CONFIRM_ORDER]),
        ("Bob", [CANCEL_ORDER, AUTHENTICATE, CANCEL_PAYMENT]),
    ] {
        for step in steps {
            sqlx::query(step).bind(customer).execute(db.pool()).await?;
        }
    }

    let confirmed = db
        .list("SELECT customer FROM orders WHERE status = 'CONFIRMED' ORDER BY 1")
        .await?;
    let charged = db
        .list("SELECT customer FROM intents WHERE status = 'succeeded' ORDER BY 1")
        .await?;
    Ok(Found::new(
        charged == confirmed,
        format!("confirmed: {confirmed}; charged: {charged}"),
    ))
}
