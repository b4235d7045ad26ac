//! A fork's service publishes a second type of aggregate, such as gift cards.

use serde_json::json;
use tercet_order_model::Service;

use super::{AUDIT, SKU, broken, confirmed};
use crate::{
    fixture::{self, Fixture},
    recover::scene::{as_owner, command, recover_line, run},
};

/// Each payment gets two: one with the payment's id, and one with an id of its own. Their versions pass the payment's.
const GIFT_CARDS: &str = "
    WITH added AS (
        INSERT INTO outbox_events (event_id, aggregate_type, aggregate_id, aggregate_version, topic, event_type, payload, headers, created_at)
        SELECT gen_random_uuid(), 'gift_card', card, version, topic, 'shop.GiftCardDebited',
               jsonb_build_object('orderId', payload->'orderId'), headers - 'ce_commandid' - 'ce_outcome' - 'ce_sagaid', now()
          FROM outbox_events, unnest(ARRAY[aggregate_id, 'ffffffff' || substr(aggregate_id, 9)]) AS card,
               generate_series(1, 9) AS version
         WHERE aggregate_version = 1 ORDER BY version
        RETURNING id, aggregate_type, aggregate_id, aggregate_version)
    INSERT INTO outbox_pending (id, partition, aggregate_type, aggregate_id, aggregate_version)
    SELECT id, outbox_partition(aggregate_id), aggregate_type, aggregate_id, aggregate_version FROM added";

#[test]
fn unknown_type_of_aggregate_is_named_as_unchecked() {
    fixture::run(async {
        let fixture = Fixture::start("audit-gift-cards", |options| options).await;
        fixture.api.offer(SKU, 10).await;
        confirmed(&fixture).await;
        as_owner(&fixture, Service::Payment, GIFT_CARDS).await;
        fixture.published().await;

        let (exit, audit) = run(&fixture, AUDIT).await;
        assert_eq!((exit, broken(&audit)), (0, vec![]), "{audit:#}");
        assert_eq!(audit["unchecked_types"], json!(["payment/gift_card"]));

        let mut recover = command(&fixture, &recover_line("--dry-run"));
        let output = recover.output().await.unwrap();
        let messages = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{output:?}");
        assert!(messages.contains("payment/gift_card"), "{messages}");
        fixture.close().await;
    });
}
