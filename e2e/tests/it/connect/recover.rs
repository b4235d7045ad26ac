//! `tercet recover` with authentication.

use tercet_harness::stack::Part;

use super::{files::Files, scene::BASKET, tokens::Issuer};
use crate::fixture::{self, Fixture, IN_USE};

#[test]
#[ignore = "slow: make test-all"]
fn recovery_sends_saga_commands_with_the_orchestrator_token() {
    fixture::run(async {
        let mut fixture = Fixture::start("recover-roles", |options| options).await;
        fixture.copy_database("inventory", IN_USE, "backup").await;
        let order = fixture.api.place("pm_card_visa", &BASKET).await;
        fixture.api.ended(&order.order_id).await;
        fixture.published().await;
        fixture.copy_database("inventory", "backup", IN_USE).await;
        fixture.drop_copy("inventory", "backup").await;

        let (files, issuer) = (Files::new(), Issuer::es256());
        let keys = [("AUTH_JWKS_FILE", files.write("jwks", &issuer.jwks()))];
        fixture.restart_with(Part::Inventory, &keys).await;
        fixture
            .passes(Part::Inventory, "?all&exclude=recovery")
            .await;
        let orchestrator = files.write("token", &issuer.token("order-service", "service"));
        let tokens = [
            ("TERCET_TOKEN", issuer.token("ann", "operator")),
            ("TERCET_ORCHESTRATOR_TOKEN_FILE", orchestrator),
        ];
        let line = "recover --since 2020-01-01T00:00:00Z --reason restored --yes";
        let (exit, text) = fixture.tercet(line, &tokens[..1]).await;
        assert_eq!(exit, 4, "{text}");
        assert!(text.contains("TERCET_ORCHESTRATOR_TOKEN"), "{text}");
        let (exit, text) = fixture.tercet(line, &tokens).await;
        assert_eq!(exit, 0, "{text}");
        fixture.close().await;
    });
}
