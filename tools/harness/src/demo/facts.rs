//! The stored facts of one order: in the databases and in the card processor's records.

use anyhow::Context as _;
use sqlx::{Connection as _, PgConnection};
use tercet_contracts::{inventory::v1 as inventory, payment::v1 as payment};
use tonic::{Code, Status};
use uuid::Uuid;

use super::{clients::Clients, retry::retry};
use crate::stack::Part;
pub(super) use tercet_client::view::PaymentView as Paid;
use tercet_client::view::{OrderView, state};
use tercet_inspect::{
    ending::Ended,
    records::{
        self, Account, Order, Payment, ProcessorRecords, Reservation, StockMovement, Stored,
    },
};

/// The stored facts of one order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Facts {
    order: Order,
    payment: Option<Payment>,
    account: Account,
    reservation: Option<Reservation>,
    moved: Vec<StockMovement>,
}

impl Facts {
    pub(super) async fn gather(clients: &Clients<'_>, order: OrderView) -> anyhow::Result<Self> {
        let databases = clients.stack().databases();
        let orders = read(&databases.order.admin_url, &order.order_id).await?;
        let order: Order = orders
            .into_iter()
            .next()
            .context("the order is not stored")?;
        let payments = read(&databases.payment.admin_url, &order.payment_id.to_string()).await?;
        let gateway = clients.stack().url(Part::Gateway);
        let books = retry(async || ProcessorRecords::fetch(&gateway).await).await?;
        let stock = retry(async || {
            let mut database = clients.inventory_database().acquire().await?;
            let reservations = records::of(&mut database, order.reservation_id).await?;
            let moved = records::of(&mut database, order.reservation_id).await?;
            Ok((reservations, moved))
        });
        let (reservations, moved) = stock.await.context("the order's reservation")?;
        Ok(Self {
            payment: payments.into_iter().next(),
            account: books.of(order.payment_id).clone(),
            reservation: reservations.into_iter().next(),
            moved,
            order,
        })
    }
}

impl<'a> From<&'a Facts> for Ended<'a> {
    fn from(facts: &'a Facts) -> Self {
        Self {
            order: &facts.order,
            payment: facts.payment.as_ref(),
            account: &facts.account,
            reservation: facts.reservation.as_ref(),
            moved: &facts.moved,
        }
    }
}

async fn read<T: Stored>(database: &str, id: &str) -> anyhow::Result<Vec<T>> {
    let id: Uuid = id.parse().context("an id of the order")?;
    let rows = retry(async || {
        let mut connection = PgConnection::connect(database).await?;
        let rows = records::of(&mut connection, id).await?;
        connection.close().await?;
        Ok(rows)
    });
    rows.await
        .context("cannot read what is stored about the order")
}

/// The payment as payment-service returns it; `None` if it is not found.
pub(super) async fn paid(clients: &Clients<'_>, payment_id: &str) -> anyhow::Result<Option<Paid>> {
    let message = payment::GetPaymentRequest {
        payment_id: payment_id.to_owned(),
    };
    let remote = clients.payments();
    let answer = retry(async || {
        let request = remote.request(message.clone());
        found(remote.payment_service().get_payment(request).await)
    });
    let answer = answer.await.context("GetPayment")?;
    Ok(answer.and_then(|answer| answer.payment).map(Paid::from))
}

/// The state that inventory-service answers for a reservation; `none` if it does not know it.
pub(super) async fn reservation_state(clients: &Clients<'_>, id: &str) -> anyhow::Result<String> {
    let message = inventory::GetReservationRequest {
        reservation_id: id.to_owned(),
    };
    let remote = clients.inventory();
    let answer = retry(async || {
        let request = remote.request(message.clone());
        found(remote.stock().get_reservation(request).await)
    });
    let answer = answer.await.context("GetReservation")?;
    let reservation = answer.and_then(|answer| answer.reservation);
    Ok(reservation.map_or_else(
        || "none".to_owned(),
        |reservation| state(reservation.state().as_str_name(), "STATE_"),
    ))
}

fn found<T>(answer: Result<tonic::Response<T>, Status>) -> anyhow::Result<Option<T>> {
    match answer {
        Ok(answer) => Ok(Some(answer.into_inner())),
        Err(status) if status.code() == Code::NotFound => Ok(None),
        Err(status) => Err(status.into()),
    }
}
