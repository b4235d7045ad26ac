//! SIGTERM while orders are placed: every call that a service accepted is answered, and the other
//! callers can tell that theirs was not processed.

use std::{
    net::TcpStream,
    sync::atomic::{AtomicBool, AtomicUsize, Ordering},
    time::{Duration, Instant},
};

use futures::future::join_all;
use tercet_grpc_status::decode;
use tercet_harness::stack::Part;
use tercet_service_kit::client::was_not_processed;
use tercet_testbed::eventually;
use tokio::time::sleep;
use tonic::Status;
use uuid::Uuid;

use crate::fixture::{self, Basket, Fixture, SOON, print_line};

const SKU: &str = "E2E-SIGTERM";
const CUSTOMERS: usize = 12;
const SILENT_PEERS: usize = 50;

/// The customers do not wait for their orders, so they can outrun a service that has just restarted.
fn is_overloaded(status: &Status) -> bool {
    decode(status).reason == "OVERLOADED"
}

#[test]
#[ignore = "slow: make test-all"]
fn shutdown_answers_every_accepted_call_in_time() {
    fixture::run(async {
        let mut fixture = Fixture::start("sigterm", |options| options).await;
        fixture.api.offer(SKU, 1_000_000).await;
        let (api, closed, placed) = (
            fixture.api.clone(),
            AtomicBool::new(false),
            AtomicUsize::new(0),
        );
        let customer = async || {
            let mut orders = Vec::new();
            while !closed.load(Ordering::SeqCst) {
                let key = Uuid::now_v7().to_string();
                let basket = Basket::new("pm_card_visa", &[(SKU, 1)]);
                let order = loop {
                    match api.try_place_under(&key, &basket).await {
                        Ok((order, _)) => break order,
                        // Neither call placed an order, so none is ever resent here.
                        Err(status) if was_not_processed(&status) || is_overloaded(&status) => {
                            sleep(Duration::from_millis(50)).await;
                        }
                        Err(status) => panic!("taken, and failed: {status:?}"),
                    }
                };
                placed.fetch_add(1, Ordering::SeqCst);
                orders.push(order.order_id);
            }
            orders
        };
        let ending = async {
            for part in fixture::services().into_iter().chain([Part::Order(0)]) {
                let enough = placed.load(Ordering::SeqCst) + CUSTOMERS;
                eventually("orders are placed", SOON, async || {
                    (placed.load(Ordering::SeqCst) > enough).then_some(())
                })
                .await;
                let connect = |_| TcpStream::connect(fixture.stack.address(part)).unwrap();
                let peers: Vec<_> = (0..SILENT_PEERS).map(connect).collect();
                let began = Instant::now();
                let status = fixture.stack.terminate(part).await.unwrap();
                print_line(&format!(
                    "{part}: exited after {:.1?}, {status}",
                    began.elapsed()
                ));
                // A shutdown that reaches its hard limit is a failure.
                assert!(status.success(), "{part}: {status}");
                drop(peers);
                fixture.stack.restart(part).await.unwrap();
            }
            closed.store(true, Ordering::SeqCst);
        };
        let (orders, ()) = tokio::join!(join_all((0..CUSTOMERS).map(|_| customer())), ending);
        let orders = orders.concat();
        print_line(&format!("{} orders were placed meanwhile", orders.len()));
        for order_id in orders {
            fixture.api.ended(&order_id).await;
        }
        fixture.close().await;
    });
}
