//! `tercet trace`: where to see everything that an order caused.

use std::time::Duration;

use clap::Args;
use serde::Serialize;
use tercet_client::{
    failure::{Exit, Failure},
    references,
    remote::Remote,
    screen::Screen,
    settings::Global,
};
use tercet_contracts::saga::v1 as pb;
use tercet_inspect::{
    endpoints::{Endpoints, http_address},
    health,
    why::{
        self,
        id::{self, Id, Kind},
    },
};
use tonic::Code;
use uuid::Uuid;

/// A Jaeger that runs accepts connections within one round trip.
const TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Debug, Args)]
#[command(after_help = "\
ID is that of an order, of its saga or of a command. Any other that `tercet why` knows is looked up in the
databases, with the same variables. An order's id gives the trace of its latest saga. That of a cancel or a
return links to the placing.

Services export their spans if OTEL_EXPORTER_OTLP_ENDPOINT is set; the trace has its id in any case, and
log lines have it as trace_id.

Examples:
  tercet trace 01a22e25-74f5-764f-9d7f-74b1eeaa7d93
  xdg-open $(tercet trace 01a22e25-74f5-764f-9d7f-74b1eeaa7d93)")]
pub struct Trace {
    /// The order's id, reference or short name
    #[arg(value_name = "ID")]
    id: String,
    /// Where Jaeger's web page is
    #[arg(long, value_name = "URL")]
    #[arg(env = "TERCET_JAEGER_URL", default_value = "http://localhost:16686")]
    jaeger_url: String,
    /// Where this command reaches Jaeger, if your browser has another address for it, as in a container
    #[arg(long, value_name = "URL", env = "TERCET_JAEGER_CHECK_URL")]
    jaeger_check_url: Option<String>,
    #[command(flatten)]
    endpoints: Endpoints,
}

#[derive(Debug, Serialize)]
struct Address {
    order_id: String,
    trace_id: String,
    url: String,
}

impl Trace {
    pub async fn run(self, global: &Global, screen: &Screen) -> Result<(), Failure> {
        let remote = Remote::order(global)?;
        let id = match references::order_id_or_itself(&remote, &self.id).await {
            // Most ids need no lookup, and `look_up` finds a reference too.
            Err(failure) if failure.exit != Exit::Usage => self.id.clone(),
            id => id?,
        };
        let saga = match id::parse(&id).0 {
            Id::Uuid(id, None | Some(Kind::Order | Kind::Saga)) | Id::Command(id) => {
                saga(&remote, id).await?
            }
            Id::Uuid(..) | Id::Gateway(_) | Id::Key => None,
        };
        let saga = match saga {
            Some(saga) => saga,
            None => self.look_up(&remote).await?,
        };
        if saga.trace_id.is_empty() {
            let what = format!("order {} was placed without a trace", saga.order_id);
            return Err(Failure::new(Exit::NotFound, what));
        }
        let base = self.jaeger_url.trim_end_matches('/');
        let address = Address {
            url: format!("{base}/trace/{}", saga.trace_id),
            order_id: saga.order_id,
            trace_id: saga.trace_id,
        };
        screen.one(&address, |address, _| address.url.clone());
        let checked = self.jaeger_check_url.as_deref().unwrap_or(base);
        let jaeger = http_address(checked).unwrap_or_else(|| checked.to_owned());
        if health::connect(&jaeger, TIMEOUT).await.is_err() {
            screen.message(&format!(
                "no Jaeger answers at {checked}: run one there, and start the services with \
                 OTEL_EXPORTER_OTLP_ENDPOINT=http://localhost:4317; `make up` has both, and so has `make demo JAEGER=1`"
            ));
        }
        Ok(())
    }

    /// By any id that leads to the order.
    async fn look_up(&self, remote: &Remote) -> Result<pb::Saga, Failure> {
        let report = super::why::report(&self.endpoints, &self.id).await?;
        let found = match report.diagnosis.order_id {
            Some(order_id) => saga(remote, order_id).await?,
            None if report.diagnosis.cause == why::Cause::UnknownId => None,
            None => return Err(Failure::new(Exit::Unreachable, report.diagnosis.sentence)),
        };
        found.ok_or_else(|| {
            let what = format!("no order was found by {}", self.id);
            Failure::new(Exit::NotFound, what).advise("tercet order list")
        })
    }
}

/// By the saga's id or its order's; nothing if it is neither.
async fn saga(remote: &Remote, id: Uuid) -> Result<Option<pb::Saga>, Failure> {
    let message = pb::GetSagaRequest {
        saga_id: id.to_string(),
    };
    match remote
        .saga_admin_service()
        .get_saga(remote.request(message))
        .await
    {
        Ok(answer) => Ok(answer.into_inner().saga),
        Err(status) if status.code() == Code::NotFound => Ok(None),
        Err(status) => Err(remote.failure("GetSaga", &status)),
    }
}
