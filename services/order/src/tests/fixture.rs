//! An order service in the test's process, with a real database and real gRPC. There is no broker: tests
//! pass outcomes to the message handler.

use std::{collections::BTreeMap, time::Duration};

use prost::Name;
use serde::Serialize;
use sqlx::PgPool;
use tercet_contracts::{
    inbox::v1::inbox_admin_service_client::InboxAdminServiceClient,
    order::v1::{self as pb, order::State, order_service_client::OrderServiceClient},
    saga::v1::saga_admin_service_client::SagaAdminServiceClient,
};
use tercet_grpc_status::{Decoded, decode, is_transient};
use tercet_inbox::{Envelope, HandleError, Handled, Handler};
use tercet_order_model::{Service, pause::PAUSED};
use tercet_outbox::Wake;
use tercet_saga::Timing;
use tercet_saga_postgres::EngineOptions;
use tercet_service_kit::{
    client,
    settings::try_parse_from,
    shutdown::{Ended, Shutdown},
    startup::Startup,
};
use tercet_testbed::{eventually, postgres::TestDatabase, retry_transient};
use tokio::task::JoinHandle;
use tonic::{Request, Response, Status, transport::Channel};
use uuid::Uuid;

use super::fakes::{Event, Fakes, RemoteStep};
use crate::{
    MIGRATOR,
    app::{self, App, Consumers, Context, WatchOptions, back_office::webhooks::Webhooks},
    saga::{self, Outcomes, PaymentReports, Services},
    settings::Settings,
    startup::{servers, workers},
};

/// Long enough for a busy machine.
pub(crate) const WITHIN: Duration = Duration::from_mins(1);
pub(crate) const TOPIC: &str = "tercet.order.events.v1";

/// A service, its database and its fake participants.
pub(crate) struct Fixture {
    /// Connected as the superuser; the service connects as the restricted role.
    pub database: TestDatabase,
    pub service: Instance,
    pub fakes: Fakes,
    pub fakes_url: String,
}

/// The way in which the timers of sagas fire.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Timers {
    /// The test, because a resent command changes the saga's version.
    Manual,
    /// The engine, as in production.
    Automatic,
}

/// One instance of the service.
pub(crate) struct Instance {
    pub app: App,
    pub orders: OrderServiceClient<Channel>,
    pub sagas: SagaAdminServiceClient<Channel>,
    pub inbox: InboxAdminServiceClient<Channel>,
    pub outcomes: Consumers,
    pub shutdown: Shutdown,
    running: JoinHandle<Result<(), Ended>>,
    url: String,
}

impl Fixture {
    pub(crate) async fn new() -> Self {
        Self::with(WatchOptions::default()).await
    }

    pub(crate) async fn with(watch: WatchOptions) -> Self {
        let database = TestDatabase::migrated("order", &MIGRATOR).await;
        let (fakes, address) = Fakes::start().await;
        let fakes_url = format!("http://{address}");
        let pool = database.pool_as("order_service").await;
        app::seed_demo(&pool).await.unwrap();
        let service = Instance::start(pool, &fakes_url, watch, Timers::Manual).await;
        Self {
            database,
            service,
            fakes,
            fakes_url,
        }
    }

    /// Shares the database with the first instance.
    pub(crate) async fn second_instance(&self) -> Instance {
        let pool = self.database.pool_as("order_service").await;
        let watch = WatchOptions::default();
        Instance::start(pool, &self.fakes_url, watch, Timers::Manual).await
    }

    /// Stops the first instance and starts one with this pool and automatic timers.
    pub(crate) async fn replace_service(&self, pool: PgPool) -> Instance {
        self.service.shutdown.begin();
        let watch = WatchOptions::default();
        Instance::start(pool, &self.fakes_url, watch, Timers::Automatic).await
    }

    /// Fires the timers that are due.
    pub(crate) async fn fire_timers(&self) {
        self.service.app.engine.fire_due_timers().await.unwrap();
    }

    /// A placed order whose first command has arrived.
    pub(crate) async fn placed_order(&self) -> pb::Order {
        self.order_at(RemoteStep::placing()[0].name).await
    }

    /// An order whose saga has sent the command of the step with this name.
    pub(crate) async fn order_at(&self, name: &str) -> pb::Order {
        let steps = RemoteStep::placing();
        let key = fresh_key();
        let order = answered(|| self.service.place(&key)).await.unwrap();
        let order = order.order.unwrap();
        for step in &steps {
            self.fakes.wait_for(&order.saga_id, &step.command).await;
            if step.name == name {
                return order;
            }
            self.succeed(&order, step).await;
        }
        panic!("no participant does a step {name}");
    }

    pub(crate) async fn confirmed_order(&self) -> pb::Order {
        let last = RemoteStep::last();
        let order = self.order_at(last.name).await;
        self.succeed(&order, &last).await;
        let order = self.service.get(&order.order_id).await;
        assert_eq!(
            (order.state(), &*order.stage),
            (State::Confirmed, "confirmed")
        );
        order
    }

    /// Handles the outcome of a command as if it came by Kafka.
    pub(crate) async fn deliver<E: Name + Serialize>(
        &self,
        order: &pb::Order,
        command: &str,
        event: &E,
    ) {
        let handled = self.handle(outcome(order, command, event)).await;
        assert_eq!(handled.unwrap(), Handled::Done);
    }

    /// Handles the successful outcome of a step as if it came by Kafka.
    pub(crate) async fn succeed(&self, order: &pb::Order, step: &RemoteStep) {
        let handled = self.handle(success(order, step)).await;
        assert_eq!(handled.unwrap(), Handled::Done, "{}", step.name);
    }

    pub(crate) async fn handle(&self, envelope: Envelope) -> Result<Handled, HandleError> {
        self.service.outcomes.handle(envelope).await
    }

    pub(crate) async fn count(&self, query: &'static str) -> i64 {
        sqlx::query_scalar(query)
            .fetch_one(self.database.pool())
            .await
            .unwrap()
    }

    /// Short names of the order's events, by version.
    pub(crate) async fn events(&self, order: &pb::Order) -> Vec<String> {
        let types: Vec<String> = sqlx::query_scalar(
            "SELECT event_type FROM outbox_events WHERE aggregate_type = 'order'
                AND aggregate_id = $1 AND topic = $2 ORDER BY aggregate_version",
        )
        .bind(&order.order_id)
        .bind(TOPIC)
        .fetch_all(self.database.pool())
        .await
        .unwrap();
        types
            .iter()
            .map(|name| name.rsplit('.').next().unwrap().to_owned())
            .collect()
    }
}

impl Instance {
    pub(crate) async fn start(
        pool: PgPool,
        participants: &str,
        watch: WatchOptions,
        timers: Timers,
    ) -> Self {
        // Long, because shutdown waits for all tasks of this process, including those of other tests.
        let shutdown = Shutdown::new(Duration::from_mins(5));
        let settings = settings(participants);
        let mut startup = settings.begin(shutdown.clone()).await.unwrap();
        startup.readiness().set("database", Ok(()));
        let webhooks = Webhooks::register(&pool, &[]).await.unwrap();
        let app = start_app(&settings, pool, watch, timers, &mut startup);
        let grpc = servers::all(&settings, app.clone(), webhooks, &startup).unwrap();
        let application = startup.serve(grpc).unwrap();
        let url = format!("http://{}", application.grpc_addr);
        let running = tokio::spawn(application.run());

        let channel = client::channel(&url).unwrap();
        Self {
            outcomes: app.consumers.clone(),
            app,
            orders: OrderServiceClient::new(channel.clone()),
            sagas: SagaAdminServiceClient::new(channel.clone()),
            inbox: InboxAdminServiceClient::new(channel),
            shutdown,
            running,
            url,
        }
    }

    /// Returns when all tasks have finished.
    pub(crate) async fn stop(&mut self) {
        self.shutdown.begin();
        (&mut self.running).await.unwrap().unwrap();
    }

    pub(crate) fn channel(&self) -> Channel {
        client::channel(&self.url).unwrap()
    }

    /// With a connection of its own.
    pub(crate) fn new_client(&self) -> OrderServiceClient<Channel> {
        OrderServiceClient::new(self.channel())
    }

    pub(crate) async fn place(
        &self,
        key: &str,
    ) -> Result<Response<pb::PlaceOrderResponse>, Status> {
        self.place_as(a_basket(), key).await
    }

    pub(crate) async fn place_as(
        &self,
        basket: pb::PlaceOrderRequest,
        key: &str,
    ) -> Result<Response<pb::PlaceOrderResponse>, Status> {
        self.orders.clone().place_order(keyed(basket, key)).await
    }

    pub(crate) async fn cancel(
        &self,
        order_id: &str,
        key: &str,
    ) -> Result<Response<pb::CancelOrderResponse>, Status> {
        let request = pb::CancelOrderRequest {
            order_id: order_id.to_owned(),
        };
        self.orders.clone().cancel_order(keyed(request, key)).await
    }

    pub(crate) async fn get(&self, order_id: &str) -> pb::Order {
        let request = pb::GetOrderRequest {
            order_id: order_id.to_owned(),
            ..Default::default()
        };
        let call = async || self.orders.clone().get_order(request.clone()).await;
        answered(call).await.unwrap().order.unwrap()
    }

    pub(crate) async fn wait_for_state(&self, order_id: &str, state: State) -> pb::Order {
        eventually(&format!("{order_id} in {state:?}"), WITHIN, async || {
            let order = self.get(order_id).await;
            (order.state() == state).then_some(order)
        })
        .await
    }
}

fn settings(participants: &str) -> Settings {
    let arguments = [
        "order-service",
        "--grpc-addr=127.0.0.1:0",
        "--admin-addr=127.0.0.1:0",
    ];
    let urls = Service::participants().map(|it| format!("--{it}-url={participants}"));
    let arguments = arguments.into_iter().map(str::to_owned).chain(urls);
    try_parse_from(arguments, Settings::problems).unwrap()
}

/// The app of `startup::build`, without the tasks that need Kafka or that would act before a test does.
fn start_app(
    settings: &Settings,
    pool: PgPool,
    watch: WatchOptions,
    timers: Timers,
    startup: &mut Startup,
) -> App {
    let wake = Wake::default();
    let reports = PaymentReports {
        pool: pool.clone(),
        order_topic: TOPIC.to_owned(),
        wake: wake.clone(),
    };
    let services = Services {
        peers: workers::peers(settings, startup).unwrap(),
        reports: Some(reports.clone()),
        order_topic: TOPIC.to_owned(),
        wake: wake.clone(),
    };
    let mut options = EngineOptions::new(Uuid::now_v7().to_string());
    if timers == Timers::Manual {
        options.timer_interval = None;
        options.resume_interval = None;
    }
    // Without the budgets of the settings, because a test may leave an order at one step for longer.
    let builder = saga::engine_builder(pool.clone(), Timing::default(), &services, options);
    let engine = builder.unwrap().paused_subjects(PAUSED).build();
    let (running, stop) = (engine.clone(), startup.shutdown.workers());
    startup
        .tasks
        .spawn("sagas", async move { running.run(stop).await });
    App::new(Context {
        consumers: Consumers::new(Outcomes::new(engine.clone(), reports)),
        watchers: workers::start_watchers(watch, &pool, &engine, startup),
        payment: services.peers.get(&Service::Payment).cloned(),
        inventory: services.peers.get(&Service::Inventory).cloned(),
        lifetimes: settings.lifetimes(),
        cancel_hours: settings.cancel_hours(),
        restricts_customers: settings.restrict_customers,
        pool,
        engine,
        wake,
        order_topic: TOPIC.to_owned(),
    })
}

/// The answer to an idempotent call. A real service may reject any call on a busy machine, so those are repeated.
pub(crate) async fn answered<T, F>(call: impl FnMut() -> F) -> Result<T, Status>
where
    F: Future<Output = Result<Response<T>, Status>>,
{
    let answer = retry_transient(|status: &Status| is_transient(status.code()), call);
    answer.await.map(Response::into_inner)
}

pub(crate) fn a_basket() -> pb::PlaceOrderRequest {
    pb::PlaceOrderRequest {
        customer_id: "ann".to_owned(),
        currency: "EUR".to_owned(),
        payment_method: "pm_card_visa".to_owned(),
        lines: vec![line("TEA-GREEN-100G", 2), line("MUG-STONE", 1)],
        ..Default::default()
    }
}

pub(crate) fn line(sku: &str, quantity: i64) -> pb::OrderLine {
    pb::OrderLine {
        sku: sku.to_owned(),
        quantity,
        ..Default::default()
    }
}

pub(crate) fn fresh_key() -> String {
    Uuid::now_v7().to_string()
}

pub(crate) fn keyed<T>(message: T, key: &str) -> Request<T> {
    let mut request = Request::new(message);
    let metadata = request.metadata_mut();
    metadata.insert("idempotency-key", key.parse().unwrap());
    request
}

pub(crate) fn is_replayed<T>(response: &Response<T>) -> bool {
    response
        .metadata()
        .get("idempotent-replayed")
        .is_some_and(|value| value == "true")
}

pub(crate) fn error<T: std::fmt::Debug>(result: Result<T, Status>) -> Decoded {
    let decoded = decode(&result.unwrap_err());
    assert_eq!(decoded.domain, "tercet.dev");
    decoded
}

pub(crate) fn fields(error: &Decoded) -> Vec<&str> {
    let violations = error.violations.iter();
    violations.map(|it| it.field.as_str()).collect()
}

/// The Kafka message with an outcome for the order's latest saga.
pub(crate) fn outcome<E: Name + Serialize>(
    order: &pb::Order,
    command: &str,
    event: &E,
) -> Envelope {
    envelope(order, command, &Event::of(event))
}

/// The Kafka message with the successful outcome of a step.
pub(crate) fn success(order: &pb::Order, step: &RemoteStep) -> Envelope {
    envelope(order, &step.command, &step.success)
}

fn envelope(order: &pb::Order, command: &str, event: &Event) -> Envelope {
    let saga_id = if order.cancel_saga_id.is_empty() {
        &order.saga_id
    } else {
        &order.cancel_saga_id
    };
    let headers = [
        ("ce_id", Uuid::now_v7().to_string()),
        ("ce_type", event.event_type.clone()),
        ("ce_sagaid", saga_id.clone()),
        ("ce_commandid", format!("{saga_id}:{command}")),
        ("ce_outcome", "final".to_owned()),
    ];
    let headers: BTreeMap<String, String> =
        headers.map(|(name, value)| (name.to_owned(), value)).into();
    Envelope {
        topic: "tercet.inventory.events.v1".to_owned(),
        partition: 0,
        offset: 0,
        key: None,
        payload: event.payload.clone().into_bytes(),
        headers,
        is_redriven: false,
    }
}
