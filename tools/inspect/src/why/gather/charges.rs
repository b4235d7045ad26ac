//! A second charge of a payment, which only the card processor has.

use anyhow::Context as _;
use tercet_client::service::Service;
use tercet_payment_model::audit::intent_ids;
use tercet_processor::{Api, ExtraCharge, Rate};
use tokio::time::{Instant, timeout_at};
use uuid::Uuid;

use super::database::Database;
use crate::{connect::ANSWER_WITHIN, endpoints::Endpoints};

/// Also returns whether the search was complete.
pub(in super::super) async fn extra_charges(
    endpoints: &Endpoints,
    payment_id: Uuid,
    deadline: Instant,
) -> anyhow::Result<(Vec<ExtraCharge>, bool)> {
    let search = async {
        let database = Database::open(Service::Payment, endpoints.databases.urls().payment).await;
        let recorded = database.step(move |connection| {
            Box::pin(async move { intent_ids(connection, &[payment_id]).await })
        });
        let recorded = recorded.await.and_then(|mut ids| ids.pop());
        let recorded = recorded.context("the payment's intent is unknown")?;
        let placed = payment_id.get_timestamp().map_or(0, |it| it.to_unix().0);
        let key = endpoints.gateway_key.clone();
        let api = Api::new(&endpoints.gateway_url, key, Rate::default())?;
        api.find_extra_charges(payment_id, &recorded, placed.try_into()?)
            .await
    };
    let deadline = deadline.min(Instant::now() + ANSWER_WITHIN);
    timeout_at(deadline, Box::pin(search))
        .await
        .ok()
        .context("no answer in time")?
}
