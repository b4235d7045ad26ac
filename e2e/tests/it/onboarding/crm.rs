//! A third party's HTTP API that counts its own contacts, credit checks and mails.

use std::{
    collections::{BTreeSet, HashMap},
    sync::{Arc, Mutex, MutexGuard},
};

use axum::{
    Json, Router,
    extract::{Path, State},
    http::{HeaderMap, StatusCode},
    response::{IntoResponse as _, Response},
    routing::{delete, post},
};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio_util::{
    sync::CancellationToken,
    task::{AbortOnDropHandle, TaskTracker},
};

/// What happens to a request that creates a contact.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Mode {
    #[default]
    Works,
    /// 504, after the contact is created.
    GatewayTimeout,
    /// The contact is created, and the response is held until [`Crm::release`]. Later requests work.
    SlowAnswer,
    /// The request is held until [`Crm::release`], and then takes effect, also without its client. Later ones work.
    LateEffect,
}

#[derive(Default)]
pub(super) struct Records {
    pub(super) mode: Mode,
    /// Otherwise a key outlives its contact.
    pub(super) forgets_keys: bool,
    pub(super) contacts: BTreeSet<String>,
    /// Also those that are deleted.
    pub(super) created: usize,
    pub(super) credit_checks: Vec<Value>,
    pub(super) mails: Vec<Value>,
    pub(super) refuses_mails: bool,
    /// Of each request that creates a contact.
    pub(super) keys: Vec<String>,
    pub(super) deletes: usize,
    responses: HashMap<String, Value>,
}

#[derive(Clone, Default)]
struct Shared {
    records: Arc<Mutex<Records>>,
    released: CancellationToken,
    requests: TaskTracker,
}

pub(super) struct Crm {
    pub(super) url: String,
    shared: Shared,
    _server: AbortOnDropHandle<()>,
}

impl Crm {
    pub(super) async fn start(mode: Mode) -> Self {
        let shared = Shared::default();
        shared.records().mode = mode;
        let routes = Router::new()
            .route("/contacts", post(create))
            .route("/contacts/{id}", delete(remove))
            .route("/credit-checks", post(check_credit))
            .route("/mails", post(mail));
        let routes = routes.with_state(shared.clone());
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let serve = async { axum::serve(listener, routes).await.unwrap() };
        Self {
            url,
            shared,
            _server: AbortOnDropHandle::new(TaskTracker::new().spawn(serve)),
        }
    }

    pub(super) fn records(&self) -> MutexGuard<'_, Records> {
        self.shared.records()
    }

    /// Lets the held request continue, and waits for it.
    pub(super) async fn release(&self) {
        self.shared.released.cancel();
        self.shared.requests.close();
        self.shared.requests.wait().await;
    }
}

impl Shared {
    fn records(&self) -> MutexGuard<'_, Records> {
        self.records.lock().unwrap()
    }

    async fn create(self, key: String) -> Response {
        let mode = {
            let mut records = self.records();
            records.keys.push(key.clone());
            match records.mode {
                Mode::GatewayTimeout => Mode::GatewayTimeout,
                _ => std::mem::take(&mut records.mode),
            }
        };
        if mode == Mode::LateEffect {
            self.released.cancelled().await;
        }
        let contact = self.records().contact_for(key);
        match mode {
            Mode::GatewayTimeout => return StatusCode::GATEWAY_TIMEOUT.into_response(),
            Mode::SlowAnswer => self.released.cancelled().await,
            Mode::Works | Mode::LateEffect => {}
        }
        Json(contact).into_response()
    }
}

impl Records {
    fn contact_for(&mut self, key: String) -> Value {
        let new = || {
            self.created += 1;
            let id = format!("contact-{}", self.created);
            self.contacts.insert(id.clone());
            json!({ "id": id })
        };
        self.responses.entry(key).or_insert_with(new).clone()
    }
}

fn key(headers: &HeaderMap) -> String {
    headers["idempotency-key"].to_str().unwrap().to_owned()
}

async fn create(State(shared): State<Shared>, headers: HeaderMap) -> Response {
    let request = shared.requests.spawn(shared.clone().create(key(&headers)));
    request.await.unwrap()
}

async fn remove(State(shared): State<Shared>, Path(id): Path<String>) -> StatusCode {
    let mut records = shared.records();
    records.deletes += 1;
    if records.forgets_keys {
        records.responses.retain(|_, contact| contact["id"] != id);
    }
    if records.contacts.remove(&id) {
        StatusCode::NO_CONTENT
    } else {
        StatusCode::NOT_FOUND
    }
}

async fn check_credit(
    State(shared): State<Shared>,
    headers: HeaderMap,
    Json(signup): Json<Value>,
) -> Json<Value> {
    let mut records = shared.records();
    if records.responses.insert(key(&headers), json!({})).is_none() {
        records.credit_checks.push(signup);
    }
    Json(json!({}))
}

/// Like Stripe, it stores the first response to a key, also a refusal.
async fn mail(
    State(shared): State<Shared>,
    headers: HeaderMap,
    Json(mail): Json<Value>,
) -> Response {
    let records = &mut *shared.records();
    let is_sent = records.responses.entry(key(&headers)).or_insert_with(|| {
        records
            .mails
            .extend((!records.refuses_mails).then_some(mail));
        json!(!records.refuses_mails)
    });
    if *is_sent == true {
        Json(json!({})).into_response()
    } else {
        (
            StatusCode::UNPROCESSABLE_ENTITY,
            "the sender is not verified",
        )
            .into_response()
    }
}
