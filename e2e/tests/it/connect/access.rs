//! Who may call what.

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use http::{HeaderMap, header::AUTHORIZATION};
use prost_reflect::DescriptorPool;
use serde_json::{Value, json};
use tercet_connect::Variables;
use tercet_contracts::{FILE_DESCRIPTOR_SET, access::METHODS};
use tercet_harness::stack::Part;
use tercet_service_kit::{access::Authenticator, client};
use tercet_testbed::eventually;
use tonic::{Code, Request, Status, client::Grpc};
use tonic_types::StatusExt as _;

use super::{
    files::Files,
    scene::ORDER,
    tokens::{Issuer, claims},
};
use crate::fixture::{self, Fixture, SOON};

const LIST_PRODUCTS: &str = "tercet.order.v1.OrderService/ListProducts";

#[test]
fn table_has_exactly_the_methods_of_the_protos() {
    let mut methods = Vec::new();
    for service in DescriptorPool::decode(FILE_DESCRIPTOR_SET)
        .unwrap()
        .services()
    {
        methods.extend(
            service
                .methods()
                .map(|it| format!("{}/{}", service.full_name(), it.name())),
        );
    }
    let mut listed: Vec<&str> = METHODS.iter().map(|(method, _)| *method).collect();
    // Only the SDK's services have these.
    methods.retain(|it| !it.contains(".ParticipantService/") && !it.contains(".WaitService/"));
    methods.sort();
    listed.sort_unstable();
    assert_eq!(listed, methods);
}

#[test]
fn invalid_tokens_are_refused_with_their_reason() {
    let now = jsonwebtoken::get_current_timestamp();
    for issuer in [Issuer::es256(), Issuer::rs256()] {
        let files = Files::new();
        let variables =
            Variables::from_iter([("AUTH_JWKS_FILE", files.write("jwks", &issuer.jwks()))]);
        let authenticator = Authenticator::read(&variables).unwrap().unwrap();
        let with = |claim: &str, value: Value| {
            let mut claims = claims("ada", "customer");
            claims[claim] = value;
            claims
                .as_object_mut()
                .unwrap()
                .retain(|_, it| !it.is_null());
            issuer.sign(&claims)
        };
        let unsigned = |algorithm: &str| {
            let parts = [json!({ "alg": algorithm }), claims("ada", "operator")];
            parts
                .map(|it| BASE64_URL_SAFE_NO_PAD.encode(it.to_string()))
                .join(".")
                + "."
        };
        for (token, expected) in [
            (with("aud", json!(["shop", "tercet"])), "ada"),
            (with("nbf", json!(now + 30)), "ada"),
            (with("nbf", json!(now + 600)), "the token is not valid yet"),
            (with("exp", json!(now - 1)), "ada"),
            (with("exp", json!(now - 61)), "the token has expired"),
            (with("exp", Value::Null), "the token has no claim exp"),
            (with("aud", Value::Null), "the token has no claim aud"),
            (
                with("aud", json!("shop")),
                "the token's audience is not AUTH_JWT_AUDIENCE",
            ),
            (
                with("iss", json!("other")),
                "the token's issuer is not AUTH_JWT_ISSUER",
            ),
            (with("sub", json!("")), "the token has no name"),
            (
                Issuer::es256().token("ada", "customer"),
                "the token is not signed with",
            ),
            (unsigned("HS256"), "the token is not signed with"),
            (unsigned("none"), "the token is not a valid JWT"),
        ] {
            let headers =
                HeaderMap::from_iter([(AUTHORIZATION, format!("bearer {token}").parse().unwrap())]);
            let found = authenticator
                .authenticate(&headers, &[])
                .map_or_else(|reason| reason, |it| it.name().to_owned());
            assert!(found.starts_with(expected), "{expected}: {found}");
        }
    }
}

#[test]
#[ignore = "slow: make test-all"]
fn every_service_admits_only_the_roles_in_the_table() {
    fixture::run(async {
        let (fixture, files, issuer) = start("roles").await;
        let callers = [
            ("ada", "customer", vec!["customer"]),
            ("shop", "service", vec!["service"]),
            ("ann", "operator", vec!["operator"]),
            ("order-service", "service", vec!["service", "orchestrator"]),
            ("order-service", "customer", vec!["customer"]),
            ("shop", "orchestrator", vec![]),
        ];
        let unlisted = ("tercet.order.v1.OrderService/New", [].as_slice());
        for part in fixture::participants_then_order() {
            for (method, allowed) in METHODS.iter().chain([&unlisted]) {
                assert_eq!(
                    call(&fixture, part, method, None).await.code(),
                    Code::Unauthenticated,
                    "{method}"
                );
                for (name, role, roles) in &callers {
                    let code = call(&fixture, part, method, Some(&issuer.token(name, role)))
                        .await
                        .code();
                    let is_allowed = roles.iter().any(|it| allowed.contains(it));
                    assert_ne!(code, Code::Unauthenticated);
                    assert_eq!(
                        code != Code::PermissionDenied,
                        is_allowed,
                        "{name} as {role}: {method}"
                    );
                }
            }
        }

        let new = Issuer::rs256();
        files.write("jwks", &new.jwks());
        let code = async |issuer: &Issuer| {
            call(
                &fixture,
                ORDER,
                LIST_PRODUCTS,
                Some(&issuer.token("ada", "customer")),
            )
            .await
            .code()
        };
        eventually("the new key is used", SOON, async || {
            (code(&new).await == Code::Ok).then_some(())
        })
        .await;
        assert_eq!(code(&issuer).await, Code::Unauthenticated);
        fixture.close().await;
    });
}

#[test]
fn credential_decides_ownership_and_the_audit_name() {
    fixture::run(async {
        let (fixture, _files, issuer) = start("owners").await;
        let run = async |name: &str, arguments: &str, exit: i32| {
            let token = issuer.token(
                name,
                if name == "ann" {
                    "operator"
                } else {
                    "customer"
                },
            );
            let (code, output) = fixture.tercet(arguments, &[("TERCET_TOKEN", token)]).await;
            assert_eq!(code, exit, "{name}: {arguments}: {output}");
            output
        };
        // The same idempotency key for both.
        for name in ["ada", "bob"] {
            let placed = run(
                name,
                &format!("order place --customer {name} --key k --watch MUG-STONE=1"),
                0,
            )
            .await;
            assert!(placed.contains("CONFIRMED"), "{placed}");
        }
        let ids = sqlx::query_as(
            "SELECT id::text, payment_id::text FROM orders WHERE customer_id = 'ada'",
        );
        let (order, payment): (String, String) = ids.fetch_one(&fixture.pools.order).await.unwrap();
        for verb in ["get", "watch", "cancel"] {
            run("bob", &format!("order {verb} {order}"), 3).await;
        }
        run("bob", "order place --customer ada MUG-STONE=1", 4).await;
        run("bob", "order list --customer ada", 4).await;
        for (name, is_listed) in [("ada", true), ("bob", false), ("ann", true)] {
            assert_eq!(
                run(name, "order list --json", 0).await.contains(&order),
                is_listed,
                "{name}"
            );
        }

        run(
            "ann",
            &format!("payment refund {payment} 1.00 --reason chipped --actor bob"),
            0,
        )
        .await;
        let actors = sqlx::query_scalar::<_, String>("SELECT actor FROM operator_actions")
            .fetch_all(&fixture.pools.payment);
        assert_eq!(actors.await.unwrap(), ["ann"]);
        run("ada", &format!("order cancel --watch {order}"), 0).await;
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn rate_limit_applies_to_each_caller_but_not_commands() {
    fixture::run(async {
        let (mut fixture, _files, issuer) = start("rate").await;
        fixture
            .restart_with(Part::Inventory, &[("GRPC_CALLS_PER_SECOND_MAX", "1")])
            .await;
        fixture.is_healthy(Part::Inventory).await;
        let call = async |name, method| {
            let method = format!("tercet.inventory.v1.InventoryService/{method}");
            call(
                &fixture,
                Part::Inventory,
                &method,
                Some(&issuer.token(name, "service")),
            )
            .await
        };
        let limited = eventually("a call is rejected", SOON, async || {
            let (first, second) = tokio::join!(
                call("order-service", "ListStock"),
                call("order-service", "ListStock")
            );
            [first, second]
                .into_iter()
                .find(|it| it.code() == Code::ResourceExhausted)
        })
        .await;
        assert!(limited.get_details_retry_info().is_some());
        assert_eq!(
            limited.get_details_error_info().unwrap().reason,
            "RATE_LIMITED"
        );
        assert_eq!(call("shop", "ListStock").await.code(), Code::Ok);
        assert_eq!(
            call("order-service", "ReserveStock").await.code(),
            Code::InvalidArgument
        );
        fixture.close().await;
    });
}

pub(super) async fn start(name: &str) -> (Fixture, Files, Issuer) {
    let (files, issuer) = (Files::new(), Issuer::es256());
    let keys = files.write("jwks", &issuer.jwks());
    let token = files.write("token", &issuer.token("order-service", "service"));
    let fixture = Fixture::start(name, |options| {
        // These tests let customers place their own orders.
        let options = options
            .with_variable(ORDER, "ORDER_RESTRICT_CUSTOMERS", "false")
            .with_variable(ORDER, "TERCET_TOKEN_FILE", &token);
        fixture::participants_then_order()
            .into_iter()
            .fold(options, |options, part| {
                options.with_variable(part, "AUTH_JWKS_FILE", &keys)
            })
    })
    .await;
    (fixture, files, issuer)
}

/// Sends an empty message, and returns the status with which the response begins.
pub(super) async fn call(
    fixture: &Fixture,
    part: Part,
    method: &str,
    token: Option<&str>,
) -> Status {
    let mut request = Request::new(());
    if let Some(token) = token {
        request
            .metadata_mut()
            .insert("authorization", format!("Bearer {token}").parse().unwrap());
    }
    let mut grpc = Grpc::new(client::channel(&fixture.stack.url(part)).unwrap());
    grpc.ready().await.unwrap();
    let codec = tonic_prost::ProstCodec::<(), ()>::default();
    let response = grpc.server_streaming(request, format!("/{method}").parse().unwrap(), codec);
    response.await.err().unwrap_or(Status::ok(""))
}
