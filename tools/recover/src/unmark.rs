//! `tercet recover --unmark`: removes the mark of a database that has lost nothing, and repairs nothing.
//!
//! It needs no running service. So a new server can lose its mark before the shop moves there.

use sqlx::Connection as _;
use tercet_client::{
    failure::{Exit, Failure},
    service::Service,
};
use tercet_model::installation::Installation;
use tercet_order_model::pause;
use tercet_payment_model::recovery as payment;

use crate::{
    Recover,
    facts::{Databases, Outside},
    guards,
};

impl Databases {
    /// Fails if a topic or another database shows a loss, because the mark is then all that prevents a second sale or refund.
    pub(crate) async fn check_complete(
        &mut self,
        services: &[Service],
        options: &Recover,
    ) -> Result<(), Failure> {
        let prefix = &options.endpoints.topic_prefix;
        guards::check_prefix(self, prefix).await?;
        let ours = self.installations().await.map_err(Failure::unreachable)?;
        let outside = Outside::of_topics(&options.topics(), &ours)
            .await
            .map_err(Failure::unreachable)?;
        guards::check_topics(&outside.topics, &ours, prefix)?;
        let all = self.read(&outside, None).await;
        for facts in all.map_err(|it| Failure::unreachable(it.into()))? {
            let is_new = facts.recovered.is_empty() && !facts.is_moving;
            let lacks = |it: &&Service| {
                facts.behind_topics().contains(it) || (is_new && guards::lacks_row(&facts, **it))
            };
            if let Some(service) = services.iter().find(lacks) {
                let what = format!("the {service} database lacks changes of order {}", facts.id);
                return Err(Failure::new(Exit::Refused, what)
                    .advise("if its replication is only behind, run this again")
                    .advise("if it has lost them, see tercet explain recovery")
                    .advise(guards::ON_A_COPY));
            }
        }
        Ok(())
    }

    /// The open cases of an earlier recovery stay paused.
    pub(crate) async fn unmark(&mut self, service: Service) -> sqlx::Result<()> {
        let open = pause::paused_before_mark(&mut self.0.order).await?;
        let mut tx = self.0[service].begin().await?;
        // First, because it waits for a service that is just pausing its work.
        Installation::set_restored(&mut tx, false).await?;
        match service {
            Service::Order => pause::end_except(&mut tx, &open).await?,
            Service::Payment => payment::resume_except(&mut tx, &open).await?,
            Service::Inventory => {}
        }
        tx.commit().await
    }
}
