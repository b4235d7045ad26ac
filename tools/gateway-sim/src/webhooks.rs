//! Sends each event to one URL, signed as Stripe signs it, and misbehaves on request.

use std::time::Duration;

use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;
use tokio::time::sleep;

use crate::{
    http::{now_ms, now_seconds},
    model::Event,
    settings::{WebhookFault, WebhookSettings},
    store::{Store, StoreError},
};

const POLL: Duration = Duration::from_millis(100);
const TIMEOUT: Duration = Duration::from_secs(5);
const BATCH_MAX: usize = 100;
/// How long [`WebhookFault::Reorder`] holds an event back.
const REORDER_MS: i64 = 1_000;

struct Sender {
    client: reqwest::Client,
    url: String,
    secret: String,
    faults: Vec<WebhookFault>,
    store: Store,
}

/// Runs until it is dropped. Returns only an error.
pub(crate) async fn send_all(settings: WebhookSettings, store: Store) -> std::io::Result<()> {
    let Some(url) = settings.webhook_url else {
        return std::future::pending().await;
    };
    let client = tercet_connect::http::clear_text().no_proxy();
    let client = client.timeout(TIMEOUT).build();
    let sender = Sender {
        client: client.map_err(std::io::Error::other)?,
        url,
        secret: settings.webhook_secret,
        faults: settings.webhook_faults,
        store,
    };
    let mut faults = sender.faults.iter().copied().cycle();
    loop {
        let sent = sender.send_due(&mut faults).await;
        sent.map_err(std::io::Error::other)?;
        sleep(POLL).await;
    }
}

impl Sender {
    /// An event stays in the queue until the receiver has answered it with another status than 5xx.
    async fn send_due(
        &self,
        faults: &mut (impl Iterator<Item = WebhookFault> + Send),
    ) -> Result<(), StoreError> {
        let until = Event::first_id_after(now_ms());
        let due = self.store.read()?.unsent_events(&until, BATCH_MAX)?;
        for (position, event) in due {
            let fault = faults.next().unwrap_or(WebhookFault::None);
            let secrets: &[&str] = match fault {
                WebhookFault::None => &[&self.secret],
                WebhookFault::Double => &[&self.secret, &self.secret],
                WebhookFault::WrongSignature => &["whsec_wrong"],
                WebhookFault::Lose | WebhookFault::Reorder => &[],
            };
            for secret in secrets {
                if !self.send(&event, secret).await {
                    return Ok(());
                }
            }
            let sent = self.store.write(move |tables| {
                tables.remove_unsent(&position)?;
                if fault == WebhookFault::Reorder {
                    let later = Event::first_id_after(now_ms().saturating_add(REORDER_MS));
                    tables.put_unsent(&format!("{later}/{}", event.id), &event)?;
                }
                Ok(())
            });
            sent.await?;
        }
        Ok(())
    }

    async fn send(&self, event: &Event, secret: &str) -> bool {
        let (body, at) = (event.render().to_string(), now_seconds());
        let Ok(mac) = Hmac::<Sha256>::new_from_slice(secret.as_bytes()) else {
            return false; // HMAC takes a key of any length
        };
        let signature = mac.chain_update(format!("{at}.{body}")).finalize();
        let signature = hex::encode(signature.into_bytes());
        let request = self.client.post(&self.url).body(body);
        let request = request
            .header("content-type", "application/json")
            .header("stripe-signature", format!("t={at},v1={signature}"));
        let response = request.send().await;
        response.is_ok_and(|response| !response.status().is_server_error())
    }
}
