use tercet_service_kit::page_token::TimePosition;

use super::fixture::{Fixture, Saga};
use crate::{domain::Status, store::payments::Filter};

fn only(status: Status) -> Filter {
    Filter {
        status: Some(status),
        refund_failed: false,
    }
}

#[tokio::test]
async fn pages_list_all_payments_newest_first() {
    let (fixture, app) = Fixture::running().await;
    let mut sagas = Vec::new();
    for _ in 0..5 {
        sagas.push(Saga::new().charged(&fixture, &app, "pm_card_visa").await);
    }
    sagas.reverse();
    let mut seen = Vec::new();
    let mut after = None;
    loop {
        let (page, more) = app
            .load_payments(only(Status::Charged), after, 2)
            .await
            .unwrap();
        assert!(page.len() <= 2);
        seen.extend(page.iter().map(|payment| payment.id.uuid()));
        after = page.last().map(|payment| TimePosition {
            at: payment.created_at,
            id: payment.id.uuid(),
        });
        if !more {
            break;
        }
    }
    let newest_first: Vec<_> = sagas.iter().map(|saga| saga.payment).collect();
    assert_eq!(seen, newest_first);
    let (none, more) = app
        .load_payments(only(Status::Refunded), None, 10)
        .await
        .unwrap();
    assert!(none.is_empty() && !more);
}
