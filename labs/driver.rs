//! Lets a test drive the listings' mechanisms one pass at a time, with lines of JSON. PORTING.md has the protocol.
//!
//! The test takes the place of gRPC and of the replies' topics, and all tables are in one database.
#![allow(clippy::indexing_slicing, reason = "a missing field of JSON is null")]
#![expect(clippy::print_stdout, reason = "the protocol")]

use anyhow::{Context, Result, bail, ensure};
use mini::crash::{HOOK, crash_point};
use mini::inventory::stock;
use mini::migrations::FILES;
use mini::order::{self, idempotency::Keyed, orders::Order, saga};
use mini::payment::charge::{Charge, charge};
use mini::payment::refund::{Refund, refund};
use mini::payment::{invoices, points, processor::Processor};
use mini::polling::{Pass, repeat};
use mini::step::{Outcome, Reason, Reply, Step};
use mini::{consumer, guard, producer, relay, trace};
use rdkafka::{ClientConfig, producer::FutureProducer};
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::{Value, json};
use sqlx::PgPool;
use uuid::Uuid;

struct Driver {
    db: PgPool,
    processor: Processor,
    kafka: ClientConfig,
    producer: FutureProducer,
    topic: String,
}

/// Writes a line, and reads one. The process ends with its input.
fn ask(message: &Value) -> Value {
    // It locks stdin, so the threads take turns.
    let mut lines = std::io::stdin().lines();
    println!("{message}");
    let Some(Ok(line)) = lines.next() else {
        std::process::exit(0)
    };
    serde_json::from_str(&line).unwrap_or_default()
}

fn field<T: DeserializeOwned>(message: &Value, name: &str) -> Result<T> {
    T::deserialize(&message[name]).with_context(|| format!("expected JSON with {name}"))
}

#[tokio::main(worker_threads = 1)]
async fn main() -> Result<()> {
    trace::init("driver")?;
    // The test lets the process continue there, or holds it, or kills it.
    HOOK.get_or_init(|| |name| drop(ask(&json!({ "at": name }))));

    let setup = ask(&json!({ "ok": "started" }));
    let mut kafka = ClientConfig::new();
    for name in setup["kafka"].as_object().context("expected kafka")?.keys() {
        kafka.set(name, field::<String>(&setup["kafka"], name)?);
    }
    let driver = Driver {
        db: PgPool::connect(&field::<String>(&setup, "database")?).await?,
        processor: Processor::new(field(&setup, "processor")?, "sk_test_listings".to_owned())?,
        producer: producer::settings(kafka.clone()).create()?,
        topic: field(&setup, "topic")?,
        kafka,
    };

    let mut answer = json!({ "ok": null });
    loop {
        answer = match Box::pin(driver.serve(&ask(&answer))).await {
            Ok(value) => json!({ "ok": value }),
            Err(error) => json!({ "error": format!("{error:#}") }),
        };
    }
}

impl Driver {
    async fn serve(&self, request: &Value) -> Result<Value> {
        let db = &self.db;
        Ok(match field::<String>(request, "do")?.as_str() {
            "schema" => {
                let mut scripts = Vec::new();
                for folder in FILES.dirs() {
                    scripts.extend(folder.files().filter_map(|file| file.contents_utf8()));
                }
                // The test fills the stock, and expects one price for all products.
                scripts.push("DELETE FROM stock; UPDATE prices SET cents = 2500");
                json!(scripts)
            }
            "settings" => json!({
                "producer": producer::settings(self.kafka.clone()).config_map(),
                "consumer": self.consumer_settings().config_map(),
            }),
            "place" => {
                ensure!(request["order"].is_object(), "an order is a JSON object");
                let order: Order = field(request, "order")?;
                order.check()?;
                match order::place(db, &field::<String>(request, "key")?, &order).await? {
                    Keyed::Response(id) => json!(id),
                    Keyed::KeyReused => Value::Null,
                }
            }
            "execute" => {
                let (id, step) = (field(request, "id")?, field(request, "command")?);
                json!(self.execute(id, step, &request["order"]).await? == Outcome::Succeeded)
            }
            "saga" => {
                let send = async |id, step, order: &Value| match ask(
                    &json!({ "send": { "id": id, "command": step, "order": order } }),
                ) {
                    Value::Bool(true) => Ok(Outcome::Succeeded),
                    Value::Bool(false) => Ok(Outcome::Refused(Reason::Other)),
                    _ => bail!("no outcome"),
                };
                json!(self.saga(send).await? == Pass::Worked)
            }
            "relay" => json!(self.relay().await? == Pass::Worked),
            "consume" => json!(self.consume().await? == Pass::Worked),
            "handle" => json!(points::handle(db, field(request, "event")?).await?),
            "sweep" => json!(stock::sweep(db).await? == Pass::Worked),
            "run" => {
                let send = async |id, step, order: &Value| self.execute(id, step, order).await;
                json!(tokio::join!(
                    repeat(1, || self.saga(send)),
                    repeat(1, || self.relay()),
                    repeat(1, || self.consume()),
                    repeat(1, || stock::sweep(db)),
                ))
            }
            other => bail!("there is no operation {other}"),
        })
    }

    /// Sends one command, and applies its reply.
    async fn saga(
        &self,
        send: impl AsyncFnOnce(Uuid, Step, &Value) -> Result<Outcome>,
    ) -> Result<Pass> {
        let mut reply = None;
        let slot = &mut reply;
        let pass = saga::pass(&self.db, |saga::Command { saga, step, data }| async move {
            let outcome = send(saga, step, &data).await?;
            *slot = Some(Reply {
                saga,
                step,
                outcome,
            });
            Ok(())
        })
        .await?;

        if let Some(reply) = reply {
            let mut tx = self.db.begin().await?;
            order::advance(&mut tx, reply).await?;
            tx.commit().await?;
        }
        Ok(pass)
    }

    async fn execute(&self, id: Uuid, step: Step, order: &Value) -> Result<Outcome> {
        let (db, order) = (&self.db, Order::deserialize(order)?);
        match step {
            Step::Charge => {
                match charge(db, &self.processor, id, &order.card, order.cents).await? {
                    Charge::Paid => Ok(Outcome::Succeeded),
                    Charge::Declined => Ok(Outcome::Refused(Reason::CardDeclined)),
                    other => bail!("the charge is {other:?}"),
                }
            }
            Step::Refund => match refund(db, &self.processor, id).await? {
                Refund::Complete => Ok(Outcome::Succeeded),
                Refund::Pending => bail!("the refund is pending"),
            },
            Step::Release => {
                let mut tx = db.begin().await?;
                guard::undo(&mut tx, id, Step::Reserve, async |tx| {
                    stock::release(tx, id).await
                })
                .await?;
                tx.commit().await?;
                Ok(Outcome::Succeeded)
            }
            Step::Reserve | Step::Ship | Step::Invoice => {
                let mut tx = db.begin().await?;
                let outcome = guard::run(&mut tx, id, step, async |tx| match step {
                    Step::Reserve => stock::reserve(tx, id, &order.product, order.quantity).await,
                    Step::Ship => stock::commit(tx, id).await,
                    _ => invoices::issue(tx, id).await,
                })
                .await?;
                tx.commit().await?;
                crash_point("guard.committed");
                Ok(outcome)
            }
        }
    }

    async fn relay(&self) -> Result<Pass> {
        relay::pass(&self.db, |event| {
            producer::send(&self.producer, &self.topic, event)
        })
        .await
    }

    fn consumer_settings(&self) -> ClientConfig {
        consumer::settings(self.kafka.clone(), &format!("{}.points", self.topic))
    }

    async fn consume(&self) -> Result<Pass> {
        let handle = |event| points::handle(&self.db, event);
        consumer::run(&self.db, &self.consumer_settings(), &self.topic, handle).await?;
        Ok(Pass::Idle)
    }
}
