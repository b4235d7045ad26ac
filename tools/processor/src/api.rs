//! GET calls to Stripe's API: paced, retried, and in pages.

use std::{collections::VecDeque, time::Duration};

use anyhow::{Context as _, anyhow, bail, ensure};
use clap::Args;
use futures::{Stream, TryStreamExt as _, stream};
use reqwest::StatusCode;
use secrecy::{ExposeSecret as _, SecretString};
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::Value;
use tercet_connect::{
    Variables, http,
    tls::{ClientTls, Names},
};
use tercet_payment_model::{API_VERSION, check_key_for};
use tokio::{
    sync::Mutex,
    time::{Instant, sleep, sleep_until},
};

const TIMEOUT: Duration = Duration::from_secs(30);
/// Stripe's limit.
const PAGE_SIZE: &str = "100";
/// The waits after each 429, 5xx or lost answer in a row.
const BACKOFF_SECONDS: [u64; 6] = [1, 1, 2, 4, 8, 16];
/// A fifth of Stripe's lowest limit: 25 calls per second for one endpoint, and for a whole sandbox.
const CALLS_PER_SECOND: u16 = 5;
/// Stripe also limits concurrent calls, and names no number.
const CALLS_AT_ONCE_MAX: u16 = 8;
const TLS: Names<'static> = Names {
    address: "PAYMENT_GATEWAY_URL",
    ca: "PAYMENT_GATEWAY_CA_FILE",
    certificate: "PAYMENT_GATEWAY_CLIENT_CERT_FILE",
    key: "PAYMENT_GATEWAY_CLIENT_KEY_FILE",
};

/// A client of the card processor at `url`.
pub fn client(url: &str, timeout: Duration) -> anyhow::Result<reqwest::Client> {
    let tls = ClientTls::read(&Variables::from_env(), TLS)?;
    Ok(http::client(&url.parse()?, &tls, |it| it.timeout(timeout))?)
}

/// How fast the card processor is read.
#[derive(Debug, Clone, Copy, Args)]
pub struct Rate {
    /// Calls per second to the card processor, each for 100 records. The default is a fifth of Stripe's limit
    #[arg(long = "gateway-rate", value_name = "N", env = "TERCET_GATEWAY_RATE")]
    #[arg(default_value_t = CALLS_PER_SECOND, value_parser = clap::value_parser!(u16).range(1..))]
    per_second: u16,
}

impl Rate {
    /// For the simulator.
    pub const UNLIMITED: Self = Self {
        per_second: u16::MAX,
    };
}

impl Default for Rate {
    fn default() -> Self {
        let per_second = CALLS_PER_SECOND;
        Self { per_second }
    }
}

/// No second has more calls than the rate allows.
#[derive(Debug)]
struct Pace {
    rate: Rate,
    latest: Mutex<VecDeque<Instant>>,
}

impl Pace {
    async fn wait(&self) {
        let mut latest = self.latest.lock().await;
        if latest.len() >= self.rate.per_second.into()
            && let Some(oldest) = latest.pop_front()
        {
            sleep_until(oldest + Duration::from_secs(1)).await;
        }
        latest.push_back(Instant::now());
    }
}

/// The card processor at one URL.
#[derive(Debug)]
pub struct Api {
    client: reqwest::Client,
    url: String,
    key: SecretString,
    pace: Pace,
}

#[derive(Deserialize)]
struct Page {
    data: Vec<Value>,
    has_more: bool,
}

impl Api {
    pub fn new(url: &str, key: SecretString, rate: Rate) -> anyhow::Result<Self> {
        check_key_for(url, key.expose_secret())
            .map_err(|rule| anyhow!("PAYMENT_GATEWAY_KEY {rule}"))?;
        let latest = Mutex::default();
        Ok(Self {
            client: client(url, TIMEOUT).context("PAYMENT_GATEWAY_URL")?,
            url: url.trim_end_matches('/').to_owned(),
            key,
            pace: Pace { rate, latest },
        })
    }

    /// The objects of a list, newest first.
    pub fn list<'a, T: DeserializeOwned + 'a>(
        &'a self,
        path: &'a str,
        filter: &'a [(String, String)],
    ) -> impl Stream<Item = anyhow::Result<T>> + Unpin + 'a {
        let pages = stream::try_unfold(
            Some(None),
            move |after: Option<Option<String>>| async move {
                let Some(after) = after else { return Ok(None) };
                let (objects, next) = self.page(path, filter.to_vec(), after).await?;
                anyhow::Ok(Some((parse_all(path, objects), next.map(Some))))
            },
        );
        Box::pin(pages.try_flatten())
    }

    /// The objects after the one with the id `after`, and that id for the next page if there is one.
    pub(crate) async fn page(
        &self,
        path: &str,
        mut query: Vec<(String, String)>,
        after: Option<String>,
    ) -> anyhow::Result<(Vec<Value>, Option<String>)> {
        query.push(("limit".to_owned(), PAGE_SIZE.to_owned()));
        query.extend(after.clone().map(|id| ("starting_after".to_owned(), id)));
        let page: Option<Page> = self.get(path, &query).await?;
        let page = page.with_context(|| format!("GET /v1/{path}: HTTP 404"))?;
        let last = page.data.last().and_then(|it| it.get("id")?.as_str());
        let last = last.map(str::to_owned);
        let has_advanced = last.is_some() && last != after;
        ensure!(
            has_advanced || !page.has_more,
            "the list of {path} does not end"
        );
        Ok((page.data, last.filter(|_| page.has_more)))
    }

    /// Enough to use the rate if a call takes a second. The simulator is on the same machine, so there it gains nothing.
    pub(crate) fn calls_at_once(&self) -> usize {
        match self.pace.rate.per_second {
            u16::MAX => 1,
            per_second => per_second.min(CALLS_AT_ONCE_MAX).into(),
        }
    }

    /// `None` if the card processor has no such object.
    pub(crate) async fn get<T: DeserializeOwned>(
        &self,
        path: &str,
        query: &[(String, String)],
    ) -> anyhow::Result<Option<T>> {
        let mut waits = BACKOFF_SECONDS.into_iter();
        let answer = async {
            loop {
                let answer = self.send(path, query).await;
                let may_pass = match &answer {
                    Ok((status, _)) => {
                        status.is_server_error() || *status == StatusCode::TOO_MANY_REQUESTS
                    }
                    // Before the first answer, it is more likely a wrong address or certificate.
                    Err(_) => self.pace.latest.lock().await.len() > 1,
                };
                match waits.next().filter(|_| may_pass) {
                    Some(seconds) => sleep(Duration::from_secs(seconds)).await,
                    None => return parse(answer.map_err(reqwest::Error::without_url)?),
                }
            }
        };
        let answer: anyhow::Result<Option<T>> = answer.await;
        answer.with_context(|| format!("GET /v1/{path} (PAYMENT_GATEWAY_URL, PAYMENT_GATEWAY_KEY)"))
    }

    async fn send(
        &self,
        path: &str,
        query: &[(String, String)],
    ) -> reqwest::Result<(StatusCode, Vec<u8>)> {
        self.pace.wait().await;
        let request = self.client.get(format!("{}/v1/{path}", self.url));
        let request = request.query(query).header("stripe-version", API_VERSION);
        let answer = request.bearer_auth(self.key.expose_secret()).send().await?;
        Ok((answer.status(), answer.bytes().await?.into()))
    }
}

pub(crate) fn parse_all<T: DeserializeOwned>(
    path: &str,
    objects: Vec<Value>,
) -> impl Stream<Item = anyhow::Result<T>> {
    stream::iter(objects.into_iter().map(move |object| {
        let object = serde_json::from_value(object);
        object.with_context(|| format!("cannot read an object of /v1/{path}"))
    }))
}

/// Stripe's messages quote the key, so only the names of permissions are taken from them.
fn parse<T: DeserializeOwned>((status, body): (StatusCode, Vec<u8>)) -> anyhow::Result<Option<T>> {
    let text = || String::from_utf8_lossy(&body);
    match status {
        StatusCode::OK => serde_json::from_slice(&body)
            .map_err(|_| anyhow!("the answer is not that of Stripe's API")),
        StatusCode::NOT_FOUND if text().contains("resource_missing") => Ok(None),
        StatusCode::UNAUTHORIZED => bail!("HTTP 401: the key was refused"),
        StatusCode::FORBIDDEN => {
            let text = text();
            let mut words = text.split(|it: char| !it.is_ascii_alphanumeric() && it != '_');
            let name = words.find(|it| it.starts_with("rak_"));
            bail!("HTTP 403: the key lacks {}", name.unwrap_or("a permission"))
        }
        _ => bail!("HTTP {status}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn no_second_has_more_than_five_calls() {
        let (rate, latest) = (Rate::default(), Mutex::default());
        let (pace, start, mut seconds) = (Pace { rate, latest }, Instant::now(), Vec::new());
        for _ in 0..11 {
            pace.wait().await;
            seconds.push(start.elapsed().as_secs());
        }
        assert_eq!(seconds, [0, 0, 0, 0, 0, 1, 1, 1, 1, 1, 2]);
    }

    #[test]
    fn missing_permission_is_named_without_the_key() {
        let body =
            b"The key 'rk_live_123' lacks it. Having the 'rak_event_read' permission would help.";
        let error = parse::<Value>((StatusCode::FORBIDDEN, body.to_vec())).unwrap_err();
        assert_eq!(error.to_string(), "HTTP 403: the key lacks rak_event_read");
    }
}
