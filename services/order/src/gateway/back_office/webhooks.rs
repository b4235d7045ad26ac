//! An endpoint: its settings, and one request by <https://www.standardwebhooks.com>.

pub(crate) mod failure;

use std::time::Duration;

use reqwest::{Client, ClientBuilder, Url, header::CONTENT_TYPE, redirect::Policy};
use standardwebhooks::{
    HEADER_WEBHOOK_ID, HEADER_WEBHOOK_SIGNATURE, HEADER_WEBHOOK_TIMESTAMP, Webhook,
};
use tercet_connect::{
    Invalid, Reloading, Variables, http,
    tls::{ClientTls, Names},
};
use tercet_error_chain::chain;
use tercet_service_kit::clock::{Clock as _, SystemClock};

use super::webhooks::failure::Failure;

pub(crate) const TIMEOUT: Duration = Duration::from_secs(15);
const NAMES: &str = "ORDER_WEBHOOKS";
pub(crate) const PACKAGE: &str = "tercet.events.v1.";
/// In base64: the 24 bytes that the specification demands.
const SECRET_CHARS_MIN: usize = 32;
const TLS: Names<'static> = Names {
    address: NAMES,
    ca: "ORDER_WEBHOOKS_CA_FILE",
    certificate: "ORDER_WEBHOOKS_CLIENT_CERT_FILE",
    key: "ORDER_WEBHOOKS_CLIENT_KEY_FILE",
};

#[derive(Clone)]
pub(crate) struct Endpoint {
    pub(crate) name: String,
    url: Url,
    /// Without their package.
    event_types: Vec<&'static str>,
    /// Each signs, so that a receiver can change from one to the next.
    secrets: Reloading<Vec<Webhook>>,
    client: Reloading<Client>,
}

impl Endpoint {
    pub(crate) fn read_all(variables: &Variables) -> Result<Vec<Self>, Invalid> {
        let mut names: Vec<_> = items(variables.get(NAMES).unwrap_or_default())
            .map(str::to_lowercase)
            .collect();
        names.sort_unstable();
        names.dedup();
        names
            .into_iter()
            .map(|name| Self::read(variables, name))
            .collect()
    }

    fn read(variables: &Variables, name: String) -> Result<Self, Invalid> {
        if !is_name(&name) {
            return Err(Invalid::new(
                NAMES,
                "must be names, such as shop,warehouse; the URL of shop is ORDER_WEBHOOK_SHOP_URL",
            ));
        }
        let variable = |part| {
            format!(
                "ORDER_WEBHOOK_{}_{part}",
                name.to_uppercase().replace('-', "_")
            )
        };
        let url = variables
            .get(&variable("URL"))
            .and_then(|url| Url::parse(url).ok());
        let url = url.filter(|url| matches!(url.scheme(), "http" | "https"));
        let url = url
            .ok_or_else(|| Invalid::new(&variable("URL"), "must be an http:// or https:// URL"))?;
        let tls = ClientTls::read(variables, TLS)?;
        let target = url.clone();
        let configure = |builder: ClientBuilder| {
            builder
                .timeout(TIMEOUT)
                .redirect(Policy::none())
                .user_agent("tercet")
        };
        let secret = variable("SECRET");
        let all = variables.clone();
        Ok(Self {
            event_types: event_types(variables, &variable("EVENTS"))?,
            secrets: Reloading::new(variables.secret_file(&secret), move || {
                secrets(&all, &secret)
            })?,
            client: Reloading::new(tls.files(), move || http::client(&target, &tls, configure))?,
            url,
            name,
        })
    }

    /// With their package.
    pub(crate) fn wanted_types(&self) -> impl Iterator<Item = String> {
        self.event_types
            .iter()
            .map(|name| format!("{PACKAGE}{name}"))
    }

    pub(crate) fn wants(&self, event_type: &str) -> bool {
        event_type
            .strip_prefix(PACKAGE)
            .is_some_and(|name| self.event_types.contains(&name))
    }

    pub(crate) async fn send(&self, id: &str, body: String) -> Result<(), Failure> {
        let now = SystemClock.now().unix_timestamp();
        let sign = |secret: &Webhook| {
            secret
                .sign(id, now, body.as_bytes())
                .map_err(|error| Failure::without_response(chain(&error)))
        };
        let signatures: Vec<_> = self
            .secrets
            .get()
            .iter()
            .map(sign)
            .collect::<Result<_, _>>()?;
        let request = self
            .client
            .get()
            .post(self.url.clone())
            .header(CONTENT_TYPE, "application/json")
            .header(HEADER_WEBHOOK_ID, id)
            .header(HEADER_WEBHOOK_TIMESTAMP, now)
            .header(HEADER_WEBHOOK_SIGNATURE, signatures.join(" "));
        let response = request.body(body).send().await;
        let response = response
            .map_err(|error| chain(&error.without_url()))
            .map_err(Failure::without_response)?;
        let status = response.status();
        if status.is_success() {
            return Ok(());
        }
        let answered_at = SystemClock.now().into();
        Err(Failure::of_response(
            status,
            response.headers(),
            answered_at,
        ))
    }
}

/// Whether an endpoint can subscribe to this type.
pub(crate) fn is_order_event(event_type: &str) -> bool {
    event_type
        .strip_prefix(PACKAGE)
        .is_some_and(|name| tercet_contracts::ORDER_EVENTS.contains(&name))
}

pub(crate) fn is_name(text: &str) -> bool {
    text.chars()
        .all(|character| character.is_ascii_alphanumeric() || "-_".contains(character))
}

fn items(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').flat_map(str::split_whitespace)
}

fn event_types(variables: &Variables, name: &str) -> Result<Vec<&'static str>, Invalid> {
    let known = tercet_contracts::ORDER_EVENTS;
    let Some(list) = variables.get(name) else {
        return Ok(known.to_vec());
    };
    let find = |given: &str| {
        let found = known
            .iter()
            .find(|name| name.eq_ignore_ascii_case(given.trim_start_matches(PACKAGE)));
        found
            .copied()
            .ok_or_else(|| Invalid::new(name, format!("{given} is none of {}", known.join(", "))))
    };
    items(list).map(find).collect()
}

fn secrets(variables: &Variables, name: &str) -> Result<Vec<Webhook>, Invalid> {
    let parse = |text: &str| {
        Webhook::new(text)
            .ok()
            .filter(|_| text.trim_start_matches("whsec_").len() >= SECRET_CHARS_MIN)
    };
    let secrets: Option<Vec<_>> = items(&variables.read_secret(name)?.unwrap_or_default())
        .map(parse)
        .collect();
    let rule =
        "must be whsec_ and at least 24 bytes in base64, such as whsec_$(openssl rand -base64 32)";
    secrets
        .filter(|secrets| !secrets.is_empty())
        .ok_or_else(|| Invalid::new(name, rule))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(name: &str, value: &str) -> Result<Vec<Endpoint>, Invalid> {
        let secret = format!("whsec_{}", "A".repeat(32));
        let valid = [
            (NAMES, "My-Shop, my-shop"),
            ("ORDER_WEBHOOK_MY_SHOP_URL", "http://127.0.0.1:1/"),
            ("ORDER_WEBHOOK_MY_SHOP_SECRET", &secret),
            (name, value),
        ];
        Endpoint::read_all(&valid.into_iter().collect())
    }

    #[test]
    fn event_types_are_read_as_people_type_them() {
        let all = read(
            "ORDER_WEBHOOK_MY_SHOP_EVENTS",
            "orderconfirmed, tercet.events.v1.OrderShipped",
        )
        .unwrap();
        assert_eq!(all.len(), 1);
        assert_eq!(all[0].event_types, ["OrderConfirmed", "OrderShipped"]);
    }

    #[test]
    fn invalid_setting_is_named_without_its_secret() {
        for (name, value) in [
            (NAMES, "http://shop/hunter22"),
            ("ORDER_WEBHOOK_MY_SHOP_URL", "shop:8000/hunter22"),
            ("ORDER_WEBHOOK_MY_SHOP_SECRET", "hunter22"),
            ("ORDER_WEBHOOK_MY_SHOP_SECRET", ""),
            ("ORDER_WEBHOOK_MY_SHOP_EVENTS", "PaymentCharged"),
        ] {
            let error = read(name, value).err().unwrap().to_string();
            assert!(
                error.starts_with(name) && !error.contains("hunter22"),
                "{error}"
            );
        }
    }
}
