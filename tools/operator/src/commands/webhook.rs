//! `tercet webhook`: list, resend, discard.

use clap::Subcommand;
use tercet_client::{
    call, failure::Failure, references, remote::Remote, screen::Screen, settings::Global,
    view::DeliveryView,
};
use tercet_contracts::order::v1 as pb;

use super::{
    pages::{self, Limit},
    payment::OperatorAction,
};

#[derive(Debug, Subcommand)]
pub enum Webhook {
    /// List the deliveries that have failed, the oldest first
    List(Limit),
    /// Send an endpoint's failed deliveries now, and retry them for three more days; enables it after a 410
    Resend {
        /// Its name in the list; with --from, the endpoint that gets the deliveries
        endpoint: String,
        /// Only those of the order with this id, reference or short name
        #[arg(long, value_name = "ORDER_ID")]
        order: Option<String>,
        #[command(flatten)]
        action: OperatorAction,
        /// Send the deliveries of this renamed or removed endpoint
        #[arg(long, value_name = "FORMER_ENDPOINT")]
        from: Option<String>,
    },
    /// Delete for good an endpoint's deliveries whose retries have ended; of a removed endpoint all, and queue no more
    Discard {
        /// Its name in the list
        endpoint: String,
        #[command(flatten)]
        action: OperatorAction,
    },
}

impl Webhook {
    pub async fn run(self, global: &Global, screen: &Screen) -> Result<(), Failure> {
        let remote = Remote::order(global)?;
        match self {
            Self::List(limit) => {
                let failed =
                    pages::collect::<_, DeliveryView>(limit, async |page_size, page_token| {
                        let request = pb::ListFailedDeliveriesRequest {
                            page_size,
                            page_token,
                        };
                        let page = call!(remote, webhooks.list_failed_deliveries, request).await?;
                        Ok((page.deliveries, page.next_page_token))
                    });
                failed.await?.print(screen);
            }
            Self::Resend {
                endpoint,
                order,
                action,
                from,
            } => {
                let order_id = match order {
                    Some(id) => references::order_id(&remote, &id).await?,
                    None => String::new(),
                };
                let request = pb::ResendDeliveriesRequest {
                    endpoint,
                    order_id,
                    from_endpoint: from.unwrap_or_default(),
                    actor: action.actor,
                    reason: action.reason,
                };
                let count = call!(remote, webhooks.resend_deliveries, request)
                    .await?
                    .count;
                screen.one(&serde_json::json!({ "count": count }), |_, _| {
                    format!("deliveries that are sent again: {count}")
                });
            }
            Self::Discard { endpoint, action } => {
                let request = pb::DiscardDeliveriesRequest {
                    endpoint,
                    actor: action.actor,
                    reason: action.reason,
                };
                let answer = call!(remote, webhooks.discard_deliveries, request).await?;
                let count = answer.count;
                screen.one(&serde_json::json!({ "count": count }), |_, _| {
                    format!("deliveries that are deleted: {count}")
                });
            }
        }
        Ok(())
    }
}
