//! gRPC clients of the services: with a deadline, idempotency keys, and errors that people can read.

mod errors;
mod sagas;

use std::time::Duration;

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use tercet_connect::{
    Secret, Variables,
    grpc::{self, Credentials},
    oidc::ClientCredentials,
};
use tercet_contracts::{
    ACCEPT_RESTORED, ACTOR, IDEMPOTENCY_KEY, REASON,
    admin::v1::{
        GetOverviewRequest, admin_service_client::AdminServiceClient,
        outbox_service_client::OutboxServiceClient,
    },
    bulk::v1::bulk_job_service_client::BulkJobServiceClient,
    catalogue::v1::catalogue_service_client::CatalogueServiceClient,
    inbox::v1::inbox_admin_service_client::InboxAdminServiceClient,
    inventory::v1::{
        inventory_service_client::InventoryServiceClient,
        restock_service_client::RestockServiceClient,
        stock_batch_service_client::StockBatchServiceClient,
        stock_count_service_client::StockCountServiceClient,
    },
    order::v1::{
        order_history_service_client::OrderHistoryServiceClient,
        order_report_service_client::OrderReportServiceClient,
        order_service_client::OrderServiceClient, webhook_service_client::WebhookServiceClient,
    },
    payment::v1::{
        payment_admin_service_client::PaymentAdminServiceClient,
        payment_service_client::PaymentServiceClient,
    },
    saga::v1::{
        participant_service_client::ParticipantServiceClient,
        saga_admin_service_client::SagaAdminServiceClient,
    },
};
use tonic::{
    Request, Status,
    metadata::{Ascii, MetadataValue},
    transport::{Channel, Endpoint},
};
use tonic_health::pb::{
    HealthCheckRequest, health_check_response::ServingStatus, health_client::HealthClient,
};

use crate::{
    failure::{Exit, Failure},
    service::Service,
    settings::Global,
};

/// The largest page that the services send.
pub const PAGE_SIZE_MAX: u16 = 200;

const SAGAS_URL: &str = "TERCET_SAGAS_URL";
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(10);
const KEEPALIVE_TIMEOUT: Duration = Duration::from_secs(5);

/// Calls a method, and explains a failure: `call!(remote, saga_admin_service.get_saga, message).await`.
#[macro_export]
macro_rules! call {
    ($remote:expr, $client:ident.$method:ident, $message:expr) => {
        async { $crate::send!($remote, $client.$method, $remote.request($message)).await }
    };
}

/// `call!` with a request that has metadata of its own.
#[macro_export]
macro_rules! send {
    ($remote:expr, $client:ident.$method:ident, $request:expr) => {
        async {
            let request = $request;
            let method = $crate::remote::method_of(&request);
            let answer = $remote.$client().$method(request).await;
            answer
                .map(|it| it.into_inner())
                .map_err(|status| $remote.failure(method, &status))
        }
    };
}

/// A service. Connects with the first call.
#[derive(Debug, Clone)]
pub struct Remote {
    service: &'static str,
    url: String,
    pub(crate) channel: Channel,
    credentials: Credentials,
    timeout: Duration,
    accepts_restored: bool,
}

impl Remote {
    /// A service at the URL of the command line.
    pub fn of(service: Service, global: &Global) -> Result<Self, Failure> {
        Self::new(
            service.facts().program,
            global.url(service),
            global.timeout(),
        )
    }

    /// The order service of the command line.
    pub fn order(global: &Global) -> Result<Self, Failure> {
        Self::of(Service::Order, global)
    }

    /// The payment service of the command line.
    pub fn payment(global: &Global) -> Result<Self, Failure> {
        Self::of(Service::Payment, global)
    }

    /// The inventory service of the command line.
    pub fn inventory(global: &Global) -> Result<Self, Failure> {
        Self::of(Service::Inventory, global)
    }

    /// The orchestrator of other sagas than the shop's, if `TERCET_SAGAS_URL` names one.
    pub fn own_orchestrator(global: &Global) -> Result<Option<Self>, Failure> {
        let variables = Variables::from_env();
        let connect = |url| {
            let credentials = Credentials::read(&variables, SAGAS_URL)
                .map_err(|error| Failure::usage(error.to_string()))?;
            Self::with_credentials("orchestrator", url, global.timeout(), credentials)
        };
        variables.get(SAGAS_URL).map(connect).transpose()
    }

    /// Returns whether this is the shop's order service, and not the orchestrator of other sagas.
    pub fn is_order_service(&self) -> bool {
        self.service == Service::Order.facts().program
    }

    /// The program `service` at `url`, each call limited to `timeout`.
    pub fn new(service: &'static str, url: &str, timeout: Duration) -> Result<Self, Failure> {
        let known = Service::ALL
            .into_iter()
            .find(|it| it.facts().program == service);
        let setting = known.map_or("the URL", |it| it.facts().client_url_variable);
        let credentials = Credentials::read(&Variables::from_env(), setting)
            .map_err(|error| Failure::usage(error.to_string()))?;
        Self::with_credentials(service, url, timeout, credentials)
    }

    /// The same with other credentials than those of the environment.
    pub fn with_credentials(
        service: &'static str,
        url: &str,
        timeout: Duration,
        credentials: Credentials,
    ) -> Result<Self, Failure> {
        let configure = |endpoint: Endpoint| {
            endpoint
                .connect_timeout(CONNECT_TIMEOUT)
                // Off by default: a half-open connection would block every call.
                .http2_keep_alive_interval(KEEPALIVE_INTERVAL)
                .keep_alive_timeout(KEEPALIVE_TIMEOUT)
                .keep_alive_while_idle(true)
        };
        let channel = if url.contains("://") {
            grpc::channel(url, &credentials.tls, configure).map_err(|it| it.to_string())
        } else {
            Err("it has no scheme".to_owned())
        };
        let channel = channel.map_err(|error| {
            Failure::usage(format!("{url:?} is not the URL of a gRPC server: {error}"))
                .advise("write it like http://127.0.0.1:50051")
        })?;
        let remote = Self {
            service,
            url: url.to_owned(),
            channel,
            credentials,
            timeout,
            accepts_restored: false,
        };
        if remote.credentials.has_token() {
            remote.check_takes_tokens()?;
        }
        Ok(remote)
    }

    /// Fails if a token would travel in clear text. Call it before [`for_caller`](Self::for_caller).
    pub fn check_takes_tokens(&self) -> Result<(), Failure> {
        let checked = self.credentials.check_token_destination(&self.url);
        checked.map_err(|error| Failure::usage(error.to_string()))
    }

    /// The same connection with another caller's token and another deadline.
    #[must_use]
    pub fn for_caller(&self, token: Secret, timeout: Duration) -> Self {
        Self {
            credentials: self.credentials.clone().with_token(token),
            timeout,
            ..self.clone()
        }
    }

    /// The same connection, whose calls override the mark of a restored database if they are an operator's.
    #[must_use]
    pub fn accepting_restored(&self) -> Self {
        Self {
            accepts_restored: true,
            ..self.clone()
        }
    }

    pub fn admin(&self) -> AdminServiceClient<Channel> {
        AdminServiceClient::new(self.channel.clone())
    }

    pub fn bulk_jobs(&self) -> BulkJobServiceClient<Channel> {
        BulkJobServiceClient::new(self.channel.clone())
    }

    pub fn order_service(&self) -> OrderServiceClient<Channel> {
        OrderServiceClient::new(self.channel.clone())
    }

    pub fn webhooks(&self) -> WebhookServiceClient<Channel> {
        WebhookServiceClient::new(self.channel.clone())
    }

    pub fn catalogue(&self) -> CatalogueServiceClient<Channel> {
        CatalogueServiceClient::new(self.channel.clone())
    }

    pub fn order_history_service(&self) -> OrderHistoryServiceClient<Channel> {
        OrderHistoryServiceClient::new(self.channel.clone())
    }

    pub fn saga_admin_service(&self) -> SagaAdminServiceClient<Channel> {
        SagaAdminServiceClient::new(self.channel.clone())
    }

    pub fn participant(&self) -> ParticipantServiceClient<Channel> {
        ParticipantServiceClient::new(self.channel.clone())
    }

    pub fn inbox(&self) -> InboxAdminServiceClient<Channel> {
        InboxAdminServiceClient::new(self.channel.clone())
    }

    pub fn outbox(&self) -> OutboxServiceClient<Channel> {
        OutboxServiceClient::new(self.channel.clone())
    }

    pub fn order_report_service(&self) -> OrderReportServiceClient<Channel> {
        OrderReportServiceClient::new(self.channel.clone())
    }

    pub fn payment_service(&self) -> PaymentServiceClient<Channel> {
        PaymentServiceClient::new(self.channel.clone())
    }

    pub fn payment_admin_service(&self) -> PaymentAdminServiceClient<Channel> {
        PaymentAdminServiceClient::new(self.channel.clone())
    }

    pub fn stock(&self) -> InventoryServiceClient<Channel> {
        InventoryServiceClient::new(self.channel.clone())
    }

    pub fn restock(&self) -> RestockServiceClient<Channel> {
        RestockServiceClient::new(self.channel.clone())
    }

    pub fn stock_batch(&self) -> StockBatchServiceClient<Channel> {
        StockBatchServiceClient::new(self.channel.clone())
    }

    pub fn stock_counts(&self) -> StockCountServiceClient<Channel> {
        StockCountServiceClient::new(self.channel.clone())
    }

    /// Whether it accepts calls.
    pub async fn serves(&self) -> bool {
        let request = self.request(HealthCheckRequest::default());
        let answer = HealthClient::new(self.channel.clone()).check(request).await;
        answer.is_ok_and(|answer| answer.get_ref().status() == ServingStatus::Serving)
    }

    /// Whether it serves, but has no admin API: a participant that implements the protocol and no more.
    pub async fn is_foreign(&self) -> bool {
        let request = self.request(GetOverviewRequest {});
        let answer = self.admin().get_overview(request).await;
        answer.is_err_and(|it| it.code() == tonic::Code::Unimplemented) && self.serves().await
    }

    /// A request with a deadline that is sent along, unlike an endpoint's timeout.
    pub fn request<T>(&self, message: T) -> Request<T> {
        let mut request = self.stream_request(message);
        request.set_timeout(self.timeout);
        request
    }

    /// A request with the token and without a deadline. With client credentials, the first one blocks for the token.
    pub fn stream_request<T>(&self, message: T) -> Request<T> {
        let mut request = Request::new(message);
        if let Some(client) = self.credentials.client() {
            client.tokens().wait_for_first();
        }
        self.credentials.authorize(request.metadata_mut());
        if self.accepts_restored {
            let value = MetadataValue::from_static("true");
            request.metadata_mut().insert(ACCEPT_RESTORED, value);
        }
        request
    }

    /// The same under an idempotency key: the call has one effect however often it is sent.
    pub fn keyed<T>(&self, message: T, key: &str) -> Result<Request<T>, Failure> {
        let value: MetadataValue<Ascii> = key.parse().map_err(|_| {
            Failure::usage("an idempotency key is 1 to 255 visible ASCII characters")
        })?;
        let mut request = self.request(message);
        request.metadata_mut().insert(IDEMPOTENCY_KEY, value);
        Ok(request)
    }

    /// Explains a failed call of `method`.
    pub fn failure(&self, method: &str, status: &Status) -> Failure {
        let mut failure = errors::explain(self.service, &self.url, method, status);
        if status.code() == tonic::Code::Unauthenticated
            && let Some(Err(no_token)) = self.credentials.client().map(ClientCredentials::token)
        {
            failure.what = no_token;
            failure.advice.clear();
        }
        failure
    }
}

/// Adds who does it and why, for the methods that take both from the metadata.
pub fn with_operator<T>(mut request: Request<T>, actor: &str, reason: &str) -> Request<T> {
    for (key, text) in [(ACTOR, actor), (REASON, reason)] {
        let encoded = utf8_percent_encode(text, NON_ALPHANUMERIC).to_string();
        // Percent-encoded text is always a valid value.
        if let Ok(value) = encoded.parse() {
            request.metadata_mut().insert(key, value);
        }
    }
    request
}

/// The name of the method that takes this request.
pub fn method_of<T: prost::Name>(_: &Request<T>) -> &'static str {
    T::NAME.trim_end_matches("Request")
}

/// A part of an answer that no service leaves out.
pub fn required<T>(part: Option<T>, name: &str) -> Result<T, Failure> {
    part.ok_or_else(|| Failure::new(Exit::Failed, format!("the service's answer has no {name}")))
}
