//! Wakes the sagas whose challenge or pending refund has ended.
//!
//! Other sagas repeat their commands, and so finish without Kafka. These may be thousands and wait for days, so they
//! repeat rarely or not at all. Instead payment-service is asked about all of them together, which writes nothing on
//! either side. A saga whose wait has ended repeats its command, and the ack has the outcome.
//!
//! This also runs while Kafka seems healthy, because a consumer cannot see that payment's relay has stopped.

use std::time::Duration;

use tercet_contracts::payment::v1::{
    GetEndedWaitsRequest, WaitingCommand, payment_service_client::PaymentServiceClient,
};
use tercet_error_chain::chain;
use tercet_order_model::saga::{REFUND_PENDING, steps::CHALLENGE_OPEN};
use tercet_service_kit::work::{Rounds, progressed};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tracing::Span;
use uuid::Uuid;

use super::App;
use crate::error::Error;

const METHOD: &str = "tercet.payment.v1.PaymentService/GetEndedWaits";
const DEADLINE: Duration = Duration::from_secs(5);
const COMMANDS_MAX: usize = 500;
/// A pause is this many times as long as the round before it, which bounds the load of many waiting sagas.
const PAUSE_FACTOR: u32 = 30;
const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(10);

/// A saga whose send has failed repeats its command anyway, and a paused one must not.
const WAITING: &str = "
    SELECT sagas.id AS saga, command_id, payment_id AS payment
      FROM sagas, LATERAL (SELECT payment_id FROM orders WHERE orders.id = subject_id LIMIT 1) AS subject
     WHERE status IN ('RUNNING', 'COMPENSATING') AND waiting_reason IN ($1, $2) AND wait IN ('ASLEEP', 'ACKED', 'SENT')
       AND stuck_reason IS NULL AND subject_id NOT IN (SELECT order_id FROM paused_orders)";

tercet_model::row! {
    struct Wait {
        saga: Uuid,
        command_id: String,
        payment: Uuid,
    }
}

impl App {
    pub(crate) async fn keep_waking_sagas(self, shutdown: CancellationToken) {
        let rounds = async {
            let mut rounds = Rounds::new("saga-wake", PAUSE_MIN);
            loop {
                rounds.due().await;
                let began = Instant::now();
                rounds.run(self.wake_sagas()).await;
                rounds.next_in((began.elapsed() * PAUSE_FACTOR).clamp(PAUSE_MIN, PAUSE_MAX));
            }
        };
        shutdown.run_until_cancelled(rounds).await;
    }

    async fn wake_sagas(&self) -> Result<(), Error> {
        let waiting = sqlx::query_as(WAITING)
            .bind(CHALLENGE_OPEN)
            .bind(REFUND_PENDING);
        let waiting: Vec<Wait> = waiting.fetch_all(&self.pool).await?;
        for page in waiting.chunks(COMMANDS_MAX) {
            let ended = match self.get_ended_waits(page).await {
                Ok(ended) => ended,
                // `/readyz` and the sagas' own commands report an outage of payment-service.
                Err(error) => {
                    tracing::debug!(
                        error = chain(&error),
                        "checking the waiting sagas failed, retrying"
                    );
                    break;
                }
            };
            for wait in page {
                if ended.contains(&wait.command_id) {
                    self.engine.ask_now(wait.saga, &wait.command_id).await?;
                }
                progressed();
            }
        }
        Ok(())
    }

    async fn get_ended_waits(&self, waits: &[Wait]) -> Result<Vec<String>, Error> {
        let Some(peer) = &self.payment else {
            return Ok(Vec::new());
        };
        let commands = waits.iter().map(waiting_command).collect();
        let request = GetEndedWaitsRequest { commands };
        let read = |channel| async {
            PaymentServiceClient::new(channel)
                .get_ended_waits(peer.request(request.clone(), DEADLINE))
                .await
        };
        // Without a span, because each round would be a trace of its own.
        let read = peer
            .call_idempotent(Span::none(), METHOD, DEADLINE, read)
            .await;
        let read = read.map_err(|status| Error::Unavailable(status.into()))?;
        Ok(read.into_inner().command_ids)
    }
}

fn waiting_command(wait: &Wait) -> WaitingCommand {
    WaitingCommand {
        saga_id: wait.saga.to_string(),
        command_id: wait.command_id.clone(),
        payment_id: wait.payment.to_string(),
    }
}
