use futures::FutureExt as _;
use tercet_client::{timeline::Who, view::money};
use tercet_contracts::order::v1::{self as pb, order_return::State};
use tercet_testbed::until;

use super::{MUG, Outcome, Scenario};
use crate::demo::{
    Check,
    clients::OrderService,
    ending::Ending,
    retry::retry,
    scenario_run::{FINISHED_WITHIN, ScenarioRun, keyed},
};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "shipped",
    title: "Shipped, one mug returned",
    story: "The warehouse claims the order, so a cancel is refused. Two mugs are shipped, and one arrives broken. \
            A return refunds its share, and it does not count as stock again.",
    run: |run| scenario(run).boxed_local(),
};

async fn scenario(run: &ScenarioRun<'_>) -> anyhow::Result<Outcome> {
    let id = run.place(&[(MUG, 2)], "pm_card_visa").await?.order_id;
    run.finished(&id).await?;
    let remote = run.clients().orders(OrderService::LongReservation);
    let orders = || remote.order_service();

    let claim = pb::ClaimOrderRequest {
        order_id: id.clone(),
        packer: "demo".to_owned(),
        ..Default::default()
    };
    retry(async || Ok(orders().claim_order(remote.request(claim.clone())).await?)).await?;
    let refusal = run.cancel(&id).await.err();
    let refusal = refusal.and_then(|it| Some(remote.failure("CancelOrder", it.downcast_ref()?)));
    let is_refused = refusal.is_some_and(|it| it.has_reason("ORDER_CLAIMED"));
    let cancel = if is_refused { "refused" } else { "not refused" };
    run.record(Who::Client, &format!("the cancel is {cancel}"))
        .await?;

    let parcel = pb::ReportShipmentRequest {
        order_id: id.clone(),
        tracking_number: "JD0146".to_owned(),
        ..Default::default()
    };
    retry(async || {
        Ok(orders()
            .report_shipment(remote.request(parcel.clone()))
            .await?)
    })
    .await?;

    let mug = pb::Units {
        sku: MUG.to_owned(),
        quantity: 1,
    };
    let broken = pb::ReturnLinesRequest {
        order_id: id.clone(),
        lines: vec![mug],
        unsellable: true,
        ..Default::default()
    };
    let taken = until("the return has ended", FINISHED_WITHIN, async || {
        let answer = retry(async || {
            Ok(orders()
                .return_lines(keyed(remote, broken.clone(), "broken-mug")?)
                .await?)
        });
        Ok(answer
            .await?
            .into_inner()
            .order_return
            .filter(|it| it.state() != State::Pending))
    })
    .await?;

    let order = run.finished(&id).await?;
    let [half, refunded] =
        [order.total_minor / 2, taken.refunded_minor].map(|it| money(it, &order.currency));
    Ok(Outcome::new(order, Ending::CONFIRMED)
        .and(Check::equal("cancel", "refused", cancel))
        .and(Check::equal("return", half, refunded)))
}
