//! Mutual TLS between the services, and to the `tercet` command.

use std::{future::ready, time::Duration};

use tercet_connect::{Variables, grpc::Credentials};
use tercet_harness::stack::Part::Inventory;
use tercet_service_kit::{
    client::Peer,
    server::{GrpcServer, bind},
    settings::Security,
    shutdown::Shutdown,
};
use tokio::net::TcpStream;
use tonic_health::pb::{HealthCheckRequest, health_client::HealthClient};

use super::{
    files::{Files, WRONG},
    scene::{BASKET, ORDER},
};
use crate::fixture::{self, Fixture};

#[test]
#[ignore = "slow: make test-all"]
fn rotated_certificates_work_or_are_named() {
    fixture::run(async {
        let mut fixture = Fixture::start("mtls", |options| options).await;
        let (files, address) = (Files::new(), fixture.stack.address(Inventory).to_string());
        files.client("order-service");
        files.serve("foreign");
        let local = [
            ("inventory-service:50053", address.as_str()),
            ("tls.crt", "served.pem"),
            ("tls.key", "served.pem"),
            ("client.crt", "order-service.pem"),
            ("client.key", "order-service.pem"),
        ];
        let example = files.example("gRPC", &local);
        let (server, client) = example.split_at(4);

        fixture.restart_with(ORDER, client).await;
        let order = fixture.api.place("pm_card_visa", &BASKET).await;
        fixture
            .reports(ORDER, "does not use TLS; check ORDER_INVENTORY_URL")
            .await;
        fixture.restart_with(Inventory, server).await;
        let checks = [
            "GRPC_TLS_CA_FILE",
            "ORDER_INVENTORY_URL",
            "ORDER_INVENTORY_URL",
        ];
        for ((name, words), check) in WRONG.into_iter().zip(checks) {
            files.serve(name);
            fixture.reports(ORDER, &format!("{words} {check}")).await;
        }
        files.serve("server");
        fixture.api.ended(&order.order_id).await;
        fixture.confirms_an_order().await;

        clients_need_a_known_certificate(&fixture, &files, &address).await;
        fixture.close().await;
    });
}

/// `server.pem` is for the instance's address, which is not enough.
#[tokio::test]
async fn instance_found_by_dns_needs_a_certificate_for_the_name() {
    let files = Files::new();
    for (certificate, is_accepted) in [("otherhost", true), ("server", false)] {
        let variables = Variables::from_iter([
            ("GRPC_TLS_CERT_FILE", files.pem(certificate)),
            ("GRPC_TLS_KEY_FILE", files.pem(certificate)),
            ("GRPC_TLS_CA_FILE", files.pem("ca")),
        ]);
        let (listener, address) = bind(([127, 0, 0, 1], 0).into()).await.unwrap();
        let security = Security::read(&variables).unwrap();
        let server = GrpcServer::new(tercet_contracts::ERRORS).security(security);
        let credentials = Credentials::read(&variables, "the URL").unwrap();
        let peer = Peer::with_credentials("peer", "https://other.invalid", credentials).unwrap();
        let check = async {
            let mut health = HealthClient::new(peer.channel());
            health.check(HealthCheckRequest::default()).await
        };
        let answer = tokio::select! {
            biased; // the lookup comes before the call
            () = peer.follow_instances_with(|_, _| ready(Ok(vec![address]))) => panic!("it never returns"),
            served = server.serve(listener, Shutdown::new(Duration::ZERO)) => panic!("{served:?}"),
            answer = check => answer,
        };
        assert_eq!(answer.is_ok(), is_accepted, "{answer:?}");
        if let Err(status) = answer {
            assert!(status.message().contains("another host name"), "{status:?}");
        }
    }
}

/// The address is IPv4's loopback in the form of IPv6, because many containers have no `::1`.
#[tokio::test]
async fn peer_at_an_ipv6_address_needs_a_certificate_for_it() {
    let (files, ip) = (Files::new(), "::ffff:7f00:1");
    for (certificate, is_accepted) in [(files.client(ip), true), (files.client("::2"), false)] {
        let variables = Variables::from_iter([
            ("GRPC_TLS_CERT_FILE", certificate.clone()),
            ("GRPC_TLS_KEY_FILE", certificate),
            ("GRPC_TLS_CA_FILE", files.pem("ca")),
        ]);
        let (listener, address) = bind(([127, 0, 0, 1], 0).into()).await.unwrap();
        let security = Security::read(&variables).unwrap();
        let server = GrpcServer::new(tercet_contracts::ERRORS).security(security);
        let credentials = Credentials::read(&variables, "the URL").unwrap();
        let url = format!("https://[{ip}]:{}", address.port());
        let peer = Peer::with_credentials("peer", &url, credentials).unwrap();
        let mut health = HealthClient::new(peer.channel());
        let answer = tokio::select! {
            served = server.serve(listener, Shutdown::new(Duration::ZERO)) => panic!("{served:?}"),
            answer = health.check(HealthCheckRequest::default()) => answer,
        };
        assert_eq!(answer.is_ok(), is_accepted, "{answer:?}");
    }
}

async fn clients_need_a_known_certificate(fixture: &Fixture, files: &Files, address: &str) {
    let _never_begins_its_handshake = TcpStream::connect(address).await.unwrap();
    for (certificate, exit, words) in [
        (
            String::new(),
            5,
            "requires a client certificate; set GRPC_TLS_CLIENT_CERT_FILE",
        ),
        (
            files.pem("foreign"),
            5,
            "refused the client certificate (UnknownCA)",
        ),
        (
            files.pem("expired"),
            5,
            "refused the client certificate (CertificateExpired)",
        ),
        (
            files.client("stranger"),
            4,
            "stranger is not in AUTH_CERTIFICATE_ROLES",
        ),
        (files.pem("ca"), 2, "contains no unencrypted private key"),
        (files.client("ann"), 0, "MUG-STONE"),
    ] {
        let variables = [
            ("TERCET_INVENTORY_URL", format!("https://{address}")),
            ("GRPC_TLS_CA_FILE", files.pem("ca")),
            ("GRPC_TLS_CLIENT_CERT_FILE", certificate.clone()),
            ("GRPC_TLS_CLIENT_KEY_FILE", certificate),
        ];
        let (code, output) = fixture.tercet("stock list", &variables).await;
        assert!(
            code == exit && output.contains(words),
            "{words}: {code} {output}"
        );
    }
    let (code, output) = fixture
        .tercet(
            "stock list",
            &[("TERCET_INVENTORY_URL", format!("http://{address}"))],
        )
        .await;
    assert_ne!(code, 0, "{output}");
}
