//! No port listens beyond the loopback without authentication and TLS, unless `AUTH_INSECURE` allows it. The servers
//! here listen on all addresses, and are called on the loopback.

mod sdk;

use std::{net::SocketAddr, time::Duration};

use tercet_client::remote::Remote;
use tercet_connect::{Variables, grpc::Credentials};
use tercet_harness::stack::Part;
use tercet_order_model::Service;
use tercet_service_kit::{
    client::Peer,
    server::{GrpcServer, ServeError, bind},
    settings::Security,
    shutdown::Shutdown,
};
use tercet_testbed::{local::free_port, postgres::TestDatabase};
use tokio::{net::TcpStream, process::Command, time::timeout};
use tonic::Code;

use super::{
    access,
    files::Files,
    provider::{Provider, SECRET},
    scene::ORDER,
    tokens::Issuer,
};
use crate::fixture::{self, Fixture, SOON, program};

const INSECURE: &str = "AUTH_INSECURE";
const NO_AUTHENTICATION: &str = "set AUTH_INSECURE=unauthenticated";
const NO_TLS: &str = "set AUTH_INSECURE=plaintext-tokens";
/// It leads to this machine, but is no loopback address.
const NOT_LOOPBACK: &str = "0.0.0.0";

fn on_all_addresses(port: u16) -> SocketAddr {
    ([0, 0, 0, 0], port).into()
}

impl Fixture {
    /// Stops a part, and changes a variable for its next start.
    async fn stop_and_set(&mut self, part: Part, name: &str, value: impl ToString) {
        self.stack.terminate(part).await.unwrap();
        let set = self
            .stack
            .set_variable(part, name, Some(&value.to_string()));
        set.unwrap();
    }

    async fn assert_start_fails(&mut self, part: Part, insecure: Option<&str>, words: &str) {
        self.stack.set_variable(part, INSECURE, insecure).unwrap();
        std::fs::write(self.stack.log(part), "").unwrap();
        self.stack.restart(part).await.unwrap_err();
        let log = self.log_of(part);
        assert!(log.contains(words), "{part}, {insecure:?}: {log}");
        TcpStream::connect(self.stack.address(part))
            .await
            .unwrap_err();
    }

    async fn start_with_insecure(&mut self, part: Part, insecure: &str) {
        let set = self.stack.set_variable(part, INSECURE, Some(insecure));
        set.unwrap();
        self.stack.restart(part).await.unwrap();
    }
}

#[test]
fn programs_without_authentication_stay_on_the_loopback_unless_allowed() {
    fixture::run(async {
        let mut fixture = Fixture::start("exposed", |options| options).await;
        let services =
            Service::ALL.map(|service| (Part::of(service), service.variable("GRPC_ADDR")));
        let simulator = (Part::Gateway, "GATEWAY_ADDR".to_owned());
        for (part, variable) in services.into_iter().chain([simulator]) {
            let address = on_all_addresses(fixture.stack.address(part).port());
            fixture.stop_and_set(part, &variable, address).await;
            for (insecure, words) in [
                (None, NO_AUTHENTICATION),
                (Some("plaintext-tokens"), NO_AUTHENTICATION),
                (Some("true"), "is not one of unauthenticated"),
            ] {
                fixture.assert_start_fails(part, insecure, words).await;
            }
            fixture.start_with_insecure(part, "unauthenticated").await;
        }
        fixture.confirms_an_order().await;
        fixture.close().await;
    });
}

#[test]
fn tokens_in_clear_text_need_a_choice_of_their_own() {
    fixture::run(async {
        let (mut fixture, _files, issuer) = access::start("exposed-tokens").await;
        let address = on_all_addresses(fixture.stack.address(ORDER).port());
        fixture
            .stop_and_set(ORDER, "ORDER_GRPC_ADDR", address)
            .await;
        for insecure in [None, Some("unauthenticated")] {
            fixture.assert_start_fails(ORDER, insecure, NO_TLS).await;
        }
        fixture.start_with_insecure(ORDER, "plaintext-tokens").await;
        let method = "tercet.order.v1.OrderService/ListProducts";
        let token = issuer.token("ada", "customer");
        for (token, code) in [(None, Code::Unauthenticated), (Some(&*token), Code::Ok)] {
            let status = access::call(&fixture, ORDER, method, token).await;
            assert_eq!(status.code(), code, "{status:?}");
        }
        fixture.close().await;
    });
}

#[test]
fn json_port_is_checked_although_grpc_is_on_the_loopback() {
    fixture::run(async {
        let mut fixture = Fixture::start("exposed-json", |options| options).await;
        let port = free_port();
        let address = on_all_addresses(port);
        fixture
            .stop_and_set(ORDER, "ORDER_HTTP_ADDR", address)
            .await;
        let refusal = format!("ORDER_HTTP_ADDR: cannot listen on {address}: beyond the loopback");
        fixture.assert_start_fails(ORDER, None, &refusal).await;

        fixture.start_with_insecure(ORDER, "unauthenticated").await;
        let client = reqwest::Client::builder().no_proxy().build().unwrap();
        let products = client.get(format!("http://127.0.0.1:{port}/v1/products"));
        assert_eq!(products.send().await.unwrap().status(), 200);
        fixture.close().await;
    });
}

#[tokio::test]
async fn tls_needs_tokens_or_a_required_client_certificate() {
    let files = Files::new();
    let tokens = (
        "AUTH_JWKS_FILE",
        files.write("jwks", &Issuer::es256().jwks()),
    );
    let clients = ("GRPC_TLS_CLIENT_CA_FILE", files.pem("ca"));
    let optional = ("GRPC_TLS_REQUIRE_CLIENT_CERT", "false".to_owned());
    for (more, may_listen) in [
        (vec![], false),
        (vec![clients.clone(), optional], false),
        (vec![clients], true),
        (vec![tokens], true),
    ] {
        let tls =
            ["GRPC_TLS_CERT_FILE", "GRPC_TLS_KEY_FILE"].map(|name| (name, files.pem("server")));
        let variables: Variables = tls.into_iter().chain(more.clone()).collect();
        let security = Security::read(&variables).unwrap();
        let server = GrpcServer::new(tercet_contracts::ERRORS).security(security);
        let (listener, _) = bind(on_all_addresses(0)).await.unwrap();
        let shutdown = Shutdown::new(Duration::ZERO);
        shutdown.intake().cancel();
        let served = timeout(SOON, server.serve(listener, shutdown)).await;
        let is_refused = matches!(served.unwrap(), Err(ServeError::Exposed(_)));
        assert_eq!(is_refused, !may_listen, "{more:?}");
    }
}

#[test]
fn client_sends_a_token_in_clear_text_only_on_the_loopback_unless_allowed() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let _entered = runtime.enter();
    let (token, remote) = (("TERCET_TOKEN", "secret"), "http://payment.invalid:1");
    for (variables, url, is_refused) in [
        (vec![token], remote, true),
        (vec![token], "http://localhost.invalid:1", true),
        (vec![token], "http://127.0.0.1:1,http://192.0.2.1:1", true),
        (vec![token], "https://payment.invalid:1", false),
        (vec![token], "http://localhost:1,http://[::1]:1", false),
        (vec![token, (INSECURE, "plaintext-tokens")], remote, false),
        (vec![token, (INSECURE, "unauthenticated")], remote, false),
        (vec![], remote, false),
    ] {
        // Both connect only at their first call.
        let credentials = Credentials::read(&variables.into_iter().collect(), "URL").unwrap();
        let peer = Peer::with_credentials("payment", url, credentials.clone());
        let refusal = peer.err().map(|error| error.to_string());
        assert_eq!(refusal.is_some(), is_refused, "{url}: {refusal:?}");
        assert!(refusal.is_none_or(|words| words.contains(NO_TLS)));
        let url = url.rsplit(',').next().unwrap();
        let command = Remote::with_credentials("payment", url, SOON, credentials);
        assert_eq!(command.is_err(), is_refused, "{url}");
    }
}

#[tokio::test]
async fn client_secret_goes_to_no_discovered_endpoint_in_clear_text() {
    let provider = Provider::with_token_host(NOT_LOOPBACK).await;
    let variables = Variables::from_iter([
        ("AUTH_OIDC_ISSUER", provider.url.as_str()),
        ("TERCET_OAUTH_CLIENT_ID", "shop"),
        ("TERCET_OAUTH_CLIENT_SECRET", SECRET),
    ]);
    let first_token = async |variables: &Variables| {
        let credentials = Credentials::read(variables, "URL").unwrap();
        let client = credentials.client().unwrap();
        client.tokens().first().await;
        client.token()
    };
    let refusal = first_token(&variables).await.unwrap_err();
    assert!(refusal.contains(NO_TLS), "{refusal}");
    assert!(provider.realm().tokens_issued.is_empty());
    let allowed = variables.with(INSECURE, Some("plaintext-tokens"));
    first_token(&allowed).await.unwrap();
}

#[test]
fn console_and_recovery_pass_no_token_on_in_clear_text() {
    fixture::run(async {
        let fixture = Fixture::start("passed-on", |options| options).await;
        let port = fixture.stack.address(Part::Inventory).port();
        let url = format!("http://{NOT_LOOPBACK}:{port}");
        let variables = [
            ("TERCET_INVENTORY_URL", url.as_str()),
            ("TERCET_ORCHESTRATOR_TOKEN", "secret"),
            ("CONSOLE_ADDR", "127.0.0.1:0"),
        ];
        for line in ["console", "recover --since 1h --dry-run"] {
            let ended = timeout(SOON, fixture.tercet(line, &variables)).await;
            let (exit, output) = ended.expect(line);
            assert!(exit == 2 && output.contains(NO_TLS), "{line}: {output}");
        }
        fixture.close().await;
    });
}

async fn assert_not_migrated(database: &TestDatabase) {
    let tables = sqlx::query_scalar("SELECT count(*) FROM pg_stat_user_tables");
    let tables: i64 = tables.fetch_one(database.pool()).await.unwrap();
    assert_eq!(tables, 0);
}

/// A migration may shut out the running instances, and then no new one would start.
#[tokio::test]
async fn order_service_refuses_a_participants_url_before_it_migrates() {
    let database = TestDatabase::from_sql("empty", &[]).await;
    let mut service = Command::new(program("order-service"));
    service.kill_on_drop(true).envs([
        ("ORDER_DATABASE_URL", database.url()),
        ("ORDER_MIGRATE_URL", database.url()),
        ("ORDER_GRPC_ADDR", "127.0.0.1:0"),
        ("ORDER_ADMIN_ADDR", "127.0.0.1:0"),
        ("ORDER_PAYMENT_URL", &format!("http://{NOT_LOOPBACK}:1")),
        ("ORDER_INVENTORY_URL", "http://127.0.0.1:1"),
        ("KAFKA_BROKERS", "127.0.0.1:1"),
        ("TERCET_TOKEN", "secret"),
    ]);
    let output = timeout(SOON, service.output()).await.unwrap().unwrap();
    let log = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(log.contains(NO_TLS), "{log}");
    assert_not_migrated(&database).await;
}
