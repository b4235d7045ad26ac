//! A bank and a courier that keep their own records. A repeated key gets its first result.

use std::{
    collections::{HashMap, VecDeque},
    sync::{Arc, Mutex, MutexGuard},
    time::{Duration, Instant, SystemTime},
};

use axum::{
    Json, Router,
    extract::{Path, State},
    http::{Method, StatusCode, header::RETRY_AFTER},
    response::{IntoResponse as _, Response},
    routing::any,
};
use serde::Deserialize;
use serde_json::Value;
use tokio::net::TcpListener;
use tokio_util::task::{AbortOnDropHandle, TaskTracker};
use uuid::Uuid;

/// The courier takes so many calls in any second.
const LABELS_PER_SECOND: usize = 2;

#[derive(Deserialize)]
struct Request {
    sale: Uuid,
    what: Value,
}

#[derive(Default)]
pub(super) struct Records {
    pub(super) label_calls: usize,
    pub(super) put_off: usize,
    first_hold: Option<(Uuid, httpdate::HttpDate)>,
    /// Its repeats before that date.
    pub(super) early_holds: usize,
    last_labels: VecDeque<Instant>,
    /// By path and key. `None` if it was deleted.
    created: HashMap<(String, String), Option<Request>>,
}

impl Records {
    /// What a sale has at this path, without what was deleted.
    pub(super) fn of(&self, sale: Uuid, path: &str) -> Vec<&Value> {
        let at_path = self.created.iter().filter(|((at, _), _)| at == path);
        let valid = at_path.filter_map(|(_, request)| request.as_ref());
        valid
            .filter(|request| request.sale == sale)
            .map(|request| &request.what)
            .collect()
    }

    fn takes_label(&mut self) -> bool {
        self.last_labels
            .retain(|time| time.elapsed() < Duration::from_secs(1));
        let has_room = self.last_labels.len() < LABELS_PER_SECOND;
        self.last_labels.extend(has_room.then(Instant::now));
        self.label_calls += 1;
        self.put_off += usize::from(!has_room);
        has_room
    }
}

pub(super) struct Partners {
    pub(super) url: String,
    records: Arc<Mutex<Records>>,
    _server: AbortOnDropHandle<()>,
}

impl Partners {
    pub(super) async fn start() -> Self {
        let records = Arc::default();
        let routes = Router::new().route("/{path}/{key}", any(answer));
        let routes = routes.with_state(Arc::clone(&records));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let serve = async { axum::serve(listener, routes).await.unwrap() };
        Self {
            url,
            records,
            _server: AbortOnDropHandle::new(TaskTracker::new().spawn(serve)),
        }
    }

    pub(super) fn records(&self) -> MutexGuard<'_, Records> {
        self.records.lock().unwrap()
    }
}

async fn answer(
    State(records): State<Arc<Mutex<Records>>>,
    method: Method,
    Path((path, key)): Path<(String, String)>,
    Json(request): Json<Request>,
) -> Response {
    let mut records = records.lock().unwrap();
    // The first hold is put off until a date.
    if path == "holds" {
        #[expect(clippy::disallowed_methods, reason = "the header has a date")]
        let now = SystemTime::now();
        let until = httpdate::HttpDate::from(now + Duration::from_secs(5));
        let is_first = records.first_hold.is_none();
        let (sale, until) = *records.first_hold.get_or_insert((request.sale, until));
        if sale == request.sale && now < SystemTime::from(until) {
            records.early_holds += usize::from(!is_first);
            return (
                StatusCode::TOO_MANY_REQUESTS,
                [(RETRY_AFTER, until.to_string())],
            )
                .into_response();
        }
    }
    if path == "labels" && !records.takes_label() {
        return (StatusCode::TOO_MANY_REQUESTS, [(RETRY_AFTER, "1")]).into_response();
    }
    let id = format!("{path}/{}", request.sale);
    let created = records.created.entry((path, key)).or_insert(Some(request));
    created.take_if(|_| method == Method::DELETE);
    id.into_response()
}
