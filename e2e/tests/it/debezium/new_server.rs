//! The comparison of a database with its topic also reads the records of Debezium.

use tercet_harness::stack::StackOptions;
use tercet_model::{installation::Installation, server::Server};
use tercet_order_model::Service;
use tercet_testbed::eventually;

use super::Logical;
use crate::fixture::{self, SOON};

const NEW_SERVER: &str = "UPDATE installation_server SET started_at = 'epoch'";
/// Without the triggers, which would account for the event.
const LOSE_AN_EVENT: &str = "SET LOCAL session_replication_role = replica;
    DELETE FROM outbox_events WHERE id = (SELECT max(id) FROM outbox_events)";

async fn is_marked_on_a_new_server(system: &Logical, service: Service) -> bool {
    system.sql(service, NEW_SERVER).await;
    let mut connection = system.pools[service].acquire().await.unwrap();
    eventually("the server is checked", SOON, async || {
        let mut connection = system.pools[service].acquire().await.unwrap();
        let server = Server::read(&mut connection).await.unwrap();
        server.is_checked.then_some(())
    })
    .await;
    let installation = Installation::read(&mut connection).await;
    installation.unwrap().is_restored
}

#[test]
#[ignore = "needs debezium: make test-all"]
fn new_server_is_marked_only_if_it_lacks_an_event() {
    fixture::run(async {
        let system = Logical::start("cdc-server", StackOptions::with_debezium).await;
        system.confirmed_order().await;
        system.published().await;
        for service in Service::ALL {
            assert!(!is_marked_on_a_new_server(&system, service).await);
        }
        system.sql(Service::Inventory, LOSE_AN_EVENT).await;
        assert!(is_marked_on_a_new_server(&system, Service::Inventory).await);
        Box::pin(system.fixture.remove()).await;
    });
}
