//! Batches that the test forms itself. Over gRPC, timing decides which calls share one.

use super::*;
use crate::{
    domain::Refusal,
    tests::fixture::{Fixture, fresh_key},
};

#[tokio::test]
async fn one_batch_places_at_most_100_replacements() {
    let fixture = Fixture::new().await;
    let original = fixture.confirmed_order().await;
    let app = &fixture.service.app;
    let draft = Draft {
        replaces_order_id: serde_json::from_value(original.order_id.into()).unwrap(),
        lines: vec![("MUG-STONE".to_owned(), 1)],
        ..Draft::default()
    };
    let draft = app.with_original(draft).await.unwrap();
    let requests = (0..101).map(|_| {
        let key = Key::parse(&fresh_key()).unwrap();
        Request {
            claim: idempotent::new_claim(METHOD, key, fingerprint(&draft).unwrap()),
            draft: draft.clone(),
            asker: Asker::Program,
            span: Span::none(),
        }
    });
    let requests: Vec<_> = requests.collect();

    let placer = Placer::new(Arc::clone(&app.context));
    let answers = placer.place_order(requests.iter().collect()).await.unwrap();
    let refusals: Vec<_> = answers.into_iter().filter_map(Result::err).collect();
    assert!(
        matches!(
            refusals[..],
            [Error::AfterSale(Refusal::Limit("replacements"))]
        ),
        "{refusals:?}"
    );
    assert_eq!(fixture.count("SELECT count(*) FROM orders").await, 1 + 100);
    let recorded = "SELECT count(*) FROM orders, jsonb_object_keys(after_sale->'replacements')";
    assert_eq!(fixture.count(recorded).await, 100);
}
