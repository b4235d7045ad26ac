//! An OIDC provider that a test can break: discovery, keys, and client credentials. Keycloak has a test of its own.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard},
};

use axum::{
    Json, Router,
    extract::{Request, State},
    http::{HeaderMap, StatusCode, header::AUTHORIZATION},
    middleware::{self, Next},
    response::IntoResponse as _,
    routing::{get, post},
};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use jsonwebtoken::get_current_timestamp;
use serde_json::{Value, json};
use tercet_testbed::local::free_port;
use tokio::{net::TcpListener, task::JoinSet};

use super::tokens::Issuer;

/// The secret of every client.
pub(super) const SECRET: &str = "sesame+1";

pub(super) struct Provider {
    pub(super) url: String,
    realm: Shared,
    _server: JoinSet<()>,
}

type Shared = Arc<Mutex<Realm>>;

pub(super) struct Realm {
    url: String,
    /// The only key, and its `kid`.
    key: (Issuer, u32),
    pub(super) is_down: bool,
    pub(super) token_seconds: u64,
    /// By client.
    pub(super) tokens_issued: BTreeMap<String, usize>,
    pub(super) keys_fetched: usize,
}

impl Provider {
    /// The client `ops` is an operator, all others are services.
    pub(super) async fn start() -> Self {
        Self::with_token_host("127.0.0.1").await
    }

    /// The same, whose discovery document names this host for the token endpoint.
    pub(super) async fn with_token_host(host: &str) -> Self {
        let port = free_port();
        let listener = TcpListener::bind(("127.0.0.1", port)).await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let realm = Arc::new(Mutex::new(Realm {
            url: url.clone(),
            key: (Issuer::rs256(), 1),
            is_down: false,
            token_seconds: 3600,
            tokens_issued: BTreeMap::new(),
            keys_fetched: 0,
        }));
        let unless_down = async |State(realm): State<Shared>, request: Request, next: Next| {
            if realm.lock().unwrap().is_down {
                return StatusCode::SERVICE_UNAVAILABLE.into_response();
            }
            next.run(request).await
        };
        let document = json!({ "issuer": url, "jwks_uri": format!("{url}/keys"), "token_endpoint": format!("http://{host}:{port}/token") });
        let router = Router::new()
            .route("/.well-known/openid-configuration", get(Json(document)))
            .route("/keys", get(keys))
            .route("/token", post(token))
            .layer(middleware::from_fn_with_state(
                Arc::clone(&realm),
                unless_down,
            ))
            .with_state(Arc::clone(&realm));
        let mut server = JoinSet::new();
        server.spawn(async { axum::serve(listener, router).await.unwrap() });
        Self {
            url,
            realm,
            _server: server,
        }
    }

    pub(super) fn realm(&self) -> MutexGuard<'_, Realm> {
        self.realm.lock().unwrap()
    }
}

impl Realm {
    /// The old key is no longer published.
    pub(super) fn replace_key(&mut self) {
        self.key = (Issuer::rs256(), self.key.1 + 1);
    }

    pub(super) fn token(&self, client: &str) -> String {
        let (now, role) = (
            get_current_timestamp(),
            if client == "ops" {
                "operator"
            } else {
                "service"
            },
        );
        let claims = json!({ "iss": self.url, "aud": "tercet", "iat": now, "exp": now + self.token_seconds,
            "sub": client, "roles": [role] });
        self.key.0.sign_as(&self.key.1.to_string(), &claims)
    }
}

async fn keys(State(realm): State<Shared>) -> Json<Value> {
    let mut realm = realm.lock().unwrap();
    realm.keys_fetched += 1;
    Json(json!({ "keys": [realm.key.0.jwk(&realm.key.1.to_string())] }))
}

async fn token(
    State(realm): State<Shared>,
    headers: HeaderMap,
    body: String,
) -> (StatusCode, Json<Value>) {
    let basic = headers[AUTHORIZATION]
        .to_str()
        .unwrap()
        .trim_start_matches("Basic ");
    let basic = String::from_utf8(BASE64_STANDARD.decode(basic).unwrap()).unwrap();
    let (client, secret) = basic.split_once(':').unwrap();
    if secret != SECRET.replace('+', "%2B") || !body.starts_with("grant_type=client_credentials") {
        return (
            StatusCode::UNAUTHORIZED,
            Json(json!({ "error": "invalid_client" })),
        );
    }
    let mut realm = realm.lock().unwrap();
    *realm.tokens_issued.entry(client.to_owned()).or_default() += 1;
    let response =
        json!({ "access_token": realm.token(client), "expires_in": realm.token_seconds });
    (StatusCode::OK, Json(response))
}
