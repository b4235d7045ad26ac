//! The scenarios' connections to the running system.

use std::{net::SocketAddr, time::Duration};

use anyhow::Context as _;
use sqlx::{
    PgPool,
    postgres::{PgConnectOptions, PgPoolOptions},
};
use tercet_client::{remote::Remote, service::Service};
use time::OffsetDateTime;

use super::{
    ports::{self, Reservations},
    traces::Traces,
};
use crate::stack::{Databases, HTTP_ADDR, Part, Stack, StackOptions, Timings};

const LONG_RESERVATION: Part = Part::Order(0);
const SHORT_RESERVATION: Part = Part::Order(1);
const SHORT_RESERVATION_SECONDS: &str = "3";
const SHORT_CHALLENGE_SECONDS: &str = "2";

const CONNECTIONS_MAX: u32 = 4;

/// The order service that an order is sent to: they reserve stock for different times. Either may continue the
/// order's saga.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum OrderService {
    /// Reserves stock for minutes, longer than the demo takes. Users of a kept demo get this one.
    LongReservation,
    /// Reserves stock for seconds, and allows seconds for a challenge.
    ShortReservation,
}

/// Clients of every part of the system.
#[derive(Debug)]
pub(super) struct Clients<'a> {
    stack: &'a Stack,
    traces: &'a Traces,
    long_reservation: Remote,
    short_reservation: Remote,
    payments: Remote,
    inventory: Remote,
    order_database: PgPool,
    inventory_database: PgPool,
    http: reqwest::Client,
}

/// The options of the demo's stack.
pub(super) fn options(mut options: StackOptions, reservations: &mut Reservations) -> StackOptions {
    for service in Service::ALL {
        if let Ok(mut address) = service.facts().grpc_addr.parse::<SocketAddr>() {
            address.set_port(reservations.reserve(address.port()));
            let name = service.variable("GRPC_ADDR");
            options = options.with_variable(Part::of(service), &name, &address.to_string());
        }
    }
    let http_port = reservations.reserve(ports::HTTP);
    options
        .with_order_instances(2)
        .with_timings(Timings {
            // Long enough that the timeline of an undisturbed order shows no retry.
            no_ack_first: Duration::from_secs(1),
            ..Timings::default()
        })
        .with_variable(
            LONG_RESERVATION,
            HTTP_ADDR,
            &format!("127.0.0.1:{http_port}"),
        )
        .with_variable(
            SHORT_RESERVATION,
            "ORDER_CHALLENGE_SECONDS",
            SHORT_CHALLENGE_SECONDS,
        )
        .with_variable(
            SHORT_RESERVATION,
            "ORDER_RESERVATION_TTL_SECONDS",
            SHORT_RESERVATION_SECONDS,
        )
}

impl<'a> Clients<'a> {
    pub(super) fn new(stack: &'a Stack, traces: &'a Traces) -> anyhow::Result<Self> {
        let Databases {
            order, inventory, ..
        } = stack.databases();
        Ok(Self {
            long_reservation: stack.remote(LONG_RESERVATION)?,
            short_reservation: stack.remote(SHORT_RESERVATION)?,
            payments: stack.remote(Part::Payment)?,
            inventory: stack.remote(Part::Inventory)?,
            order_database: pool(&order.admin_url)?,
            inventory_database: pool(&inventory.admin_url)?,
            http: tercet_connect::http::clear_text().no_proxy().build()?,
            stack,
            traces,
        })
    }

    pub(super) fn stack(&self) -> &'a Stack {
        self.stack
    }

    pub(super) fn traces(&self) -> &'a Traces {
        self.traces
    }

    /// Closes the database connections.
    pub(super) async fn close(self) {
        self.order_database.close().await;
        self.inventory_database.close().await;
    }

    pub(super) fn orders(&self, service: OrderService) -> &Remote {
        match service {
            OrderService::LongReservation => &self.long_reservation,
            OrderService::ShortReservation => &self.short_reservation,
        }
    }

    pub(super) fn payments(&self) -> &Remote {
        &self.payments
    }

    pub(super) fn inventory(&self) -> &Remote {
        &self.inventory
    }

    pub(super) fn inventory_database(&self) -> &PgPool {
        &self.inventory_database
    }

    pub(super) fn http(&self) -> &reqwest::Client {
        &self.http
    }

    /// Lets the card processor answer a charge that it holds back. `false`: it has not received the charge.
    pub(super) async fn release_charge(&self, payment_id: &str) -> anyhow::Result<bool> {
        let url = format!("{}/sim/release/{payment_id}", self.stack.url(Part::Gateway));
        let answer = self.http.post(&url).send().await;
        match answer.and_then(reqwest::Response::error_for_status) {
            Err(error) if error.status() == Some(reqwest::StatusCode::NOT_FOUND) => Ok(false),
            answer => answer.map(|_| true).with_context(|| format!("POST {url}")),
        }
    }

    /// The database's time, which the timelines use.
    pub(super) async fn now(&self) -> anyhow::Result<OffsetDateTime> {
        sqlx::query_scalar("SELECT clock_timestamp()")
            .fetch_one(&self.order_database)
            .await
            .context("cannot read the database's time")
    }
}

fn pool(url: &str) -> anyhow::Result<PgPool> {
    let options: PgConnectOptions = url.parse().context("invalid database URL")?;
    let pool = PgPoolOptions::new().max_connections(CONNECTIONS_MAX);
    Ok(pool.connect_lazy_with(options))
}
