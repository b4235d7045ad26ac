//! Ids that only the card processor stores. Its intents and refunds carry ours in their metadata.

use std::collections::BTreeMap;

use reqwest::StatusCode;
use secrecy::ExposeSecret as _;
use serde::Deserialize;
use tercet_payment_model::Permission;

use crate::{
    connect::{self, ANSWER_WITHIN},
    endpoints::Endpoints,
    why::id::{Id, Kind},
};

#[derive(Deserialize)]
struct Object {
    metadata: BTreeMap<String, String>,
}

/// Tercet's id of the intent or the refund at `path`.
pub(super) async fn resolve(endpoints: &Endpoints, path: &str) -> Result<Id, String> {
    let url = format!("{}/v1/{path}", endpoints.gateway_url.trim_end_matches('/'));
    let client = connect::gateway(&url, ANSWER_WITHIN).map_err(|error| error.to_string())?;
    let answer = client
        .get(url)
        .bearer_auth(endpoints.gateway_key.expose_secret())
        .send()
        .await;
    let status = answer.as_ref().ok().map(reqwest::Response::status);
    if let (Some(StatusCode::FORBIDDEN), Some(permission)) = (status, Permission::of_path(path)) {
        return Err(format!(
            "the API key lacks \"{permission}\"; to look up an id, Read is enough"
        ));
    }
    let found = async {
        let answer = answer?;
        if answer.status() == StatusCode::NOT_FOUND {
            return Ok(BTreeMap::new());
        }
        let object: Object = answer.error_for_status()?.json().await?;
        Ok::<_, reqwest::Error>(object.metadata)
    };
    let metadata = found
        .await
        .map_err(|error| error.without_url().to_string())?;
    let id = |name, kind| {
        let id = metadata.get(name)?.parse().ok()?;
        Some(Id::Uuid(id, Some(kind)))
    };
    let id = id("refund_id", Kind::Refund).or_else(|| id("payment_id", Kind::Payment));
    Ok(id.unwrap_or(Id::Gateway(path.to_owned())))
}
