//! The webhook endpoint: what it rejects, and that what it accepts only leads to a check.

use hmac::{Hmac, KeyInit as _, Mac as _};
use serde_json::json;
use sha2::Sha256;
use tercet_connect::{Secret, Variables};
use tercet_testbed::eventually;
use time::OffsetDateTime;
use tokio::{net::TcpListener, task::JoinSet};
use tokio_util::sync::CancellationToken;

use super::{
    fixture::{AMOUNT, WITHIN},
    scene::Scene,
};
use crate::webhooks::Webhooks;

const SECRET: &str = "whsec_new";
const EVENTS: &str = "SELECT count(*) FROM processor_events";

struct Endpoint {
    url: String,
    _task: JoinSet<std::io::Result<()>>,
}

impl Endpoint {
    async fn start(scene: &Scene, secrets: Secret) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let webhooks = Webhooks {
            listener,
            tls: None,
            secrets,
        };
        let mut task = JoinSet::new();
        task.spawn(webhooks.serve(scene.instance.app.clone(), CancellationToken::new()));
        Self {
            url: format!("http://{address}/webhooks/card-processor"),
            _task: task,
        }
    }

    /// The status and the text of the answer.
    async fn send_with(&self, signature: &str, body: &str) -> String {
        let request = reqwest::Client::new().post(&self.url).body(body.to_owned());
        let answer = request.header("stripe-signature", signature).send().await;
        let answer = answer.unwrap();
        format!(
            "{} {}",
            answer.status().as_u16(),
            answer.text().await.unwrap().trim()
        )
    }

    async fn send(&self, body: &str) -> String {
        self.send_with(&sign(SECRET, 0, body), body).await
    }
}

fn sign(secret: &str, seconds_ago: i64, body: &str) -> String {
    let at = OffsetDateTime::now_utc().unix_timestamp() - seconds_ago;
    let mac = Hmac::<Sha256>::new_from_slice(secret.as_bytes()).unwrap();
    let signature = mac.chain_update(format!("{at}.{body}")).finalize();
    format!("t={at},v1={}", hex::encode(signature.into_bytes()))
}

/// It says that the whole refund of `intent` has failed.
fn event(id: &str, kind: &str, intent: &str) -> String {
    let refund = json!({"payment_intent": intent, "status": "failed", "amount": AMOUNT});
    json!({"id": id, "type": kind, "created": 1, "data": {"object": refund}}).to_string()
}

#[tokio::test]
async fn webhook_with_a_wrong_signature_age_or_id_is_rejected() {
    let scene = Scene::with("pm_card_visa").await;
    let endpoint = Endpoint::start(&scene, Secret::fixed(format!("{SECRET},").into())).await;
    let valid = event("evt_1", "refund.failed", "pi_1");
    let signed = |body: String| (sign(SECRET, 0, &body), body);
    let with = |signature: String| (signature, valid.clone());
    let (signature, age, body) = ("400 the header", "400 the time", "400 the body");
    for ((header, sent), expected) in [
        (with(String::new()), signature),
        (with(sign("whsec_other", 0, &valid)), signature),
        (with(sign("", 0, &valid)), signature),
        (with(sign(SECRET, 0, "another body")), signature),
        (
            with(sign(SECRET, 0, &valid).replace("v1=", "v0=")),
            signature,
        ),
        (
            with(sign(SECRET, 0, &valid).replace("t=", "t=1")),
            signature,
        ),
        (with(sign(SECRET, 400, &valid)), age),
        (with(sign(SECRET, -400, &valid)), age),
        (signed("<html>".to_owned()), body),
        (signed(event("", "refund.failed", "pi_1")), body),
        (signed(event("evt_\0", "refund.failed", "pi_1")), body),
        (signed(" ".repeat(512 * 1024 + 1)), "413"),
        (signed(event("evt_2", "payout.paid", "pi_1")), "200 ignored"),
        (
            signed(event("evt_3", "refund.failed", "../refunds")),
            "200 ignored",
        ),
    ] {
        let answer = endpoint.send_with(&header, &sent).await;
        assert!(answer.starts_with(expected), "{header}: {answer}");
    }
    assert_eq!(scene.count(EVENTS).await, 0);
    assert_eq!(endpoint.send(&valid).await, "200 accepted");
}

#[tokio::test]
async fn webhook_only_triggers_a_check_with_the_processor() {
    let scene = Scene::refunded().await;
    let endpoint = Endpoint::start(&scene, Secret::fixed(SECRET.into())).await;
    let before = scene.payment().await;
    let intent = before.gateway_intent_id.as_deref().unwrap();
    let check = async || scene.instance.worker.check_due().await.unwrap();

    // Signed, and not true; and one about a charge that the processor does not have.
    for (id, intent) in [("evt_1", intent), ("evt_2", "pi_unknown")] {
        let untrue = event(id, "refund.failed", intent);
        assert_eq!(endpoint.send(&untrue).await, "200 accepted");
        assert_eq!(check().await, 1);
        assert_eq!(endpoint.send(&untrue).await, "200 duplicate");
    }
    assert_eq!(scene.payment().await, before);
    let open = "SELECT count(*) FROM processor_events WHERE next_attempt_at IS NOT NULL";
    assert_eq!(scene.count(open).await, 0);

    // Late: it is about the refund's creation.
    scene.sim.fail_refunds(scene.saga.payment).await;
    endpoint
        .send(&event("evt_3", "refund.created", intent))
        .await;
    assert_eq!(check().await, 1);
    assert_eq!(scene.payment().await.owed_minor, AMOUNT);
}

#[tokio::test]
async fn webhook_secrets_are_rotated_in_their_file() {
    let scene = Scene::with("pm_card_visa").await;
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, format!("whsec_old\n{SECRET}\n")).unwrap();
    let variables = Variables::from_iter([("SECRET_FILE", file.path().to_str().unwrap())]);
    let secrets = Secret::read(&variables, "SECRET").unwrap().unwrap();
    let endpoint = Endpoint::start(&scene, secrets).await;
    let body = event("evt_1", "payout.paid", "");
    let is_accepted = async |secret| {
        let answer = endpoint.send_with(&sign(secret, 0, &body), &body).await;
        answer.starts_with("200")
    };
    assert!(is_accepted("whsec_old").await && is_accepted(SECRET).await);
    std::fs::write(&file, SECRET).unwrap();
    eventually("the old secret is rejected", WITHIN, async || {
        (!is_accepted("whsec_old").await).then_some(())
    })
    .await;
    // During a rotation, Stripe signs with both.
    let both = sign(SECRET, 0, &body).replace("v1=", "v1=00ff,v1=");
    assert_eq!(endpoint.send_with(&both, &body).await, "200 ignored");
}

#[tokio::test]
async fn purge_keeps_young_and_open_events() {
    let scene = Scene::with("pm_card_visa").await;
    let insert = "INSERT INTO processor_events (id, event_type, intent_id, payment_id, received_at, next_attempt_at)
                  VALUES ('evt_old', '', '', $1, now() - interval '2 days', NULL),
                         ('evt_open', '', '', $1, now() - interval '2 days', now()),
                         ('evt_young', '', '', $1, now(), NULL)";
    scene.execute(insert, scene.saga).await;
    let day = std::time::Duration::from_hours(24);
    let lag = scene.instance.worker.purge_events(day).await.unwrap();
    assert!(lag > day.as_secs_f64(), "that of the open one: {lag}");
    let kept = "SELECT count(*) FROM processor_events WHERE id <> 'evt_old'";
    assert_eq!((scene.count(EVENTS).await, scene.count(kept).await), (2, 2));
}
