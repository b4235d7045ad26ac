//! Finds the order that an id belongs to, in one database, with that service's lookup of ids.

use sqlx::PgConnection;
use tercet_client::service::Service;
use tercet_model::Key;

use crate::{
    models::model,
    records::{self, Order, Saga},
    why::{
        facts::Ids,
        id::{Id, Kind},
    },
};

/// All ids of the order that was `found`, from the order database. `None` if it lacks the order.
pub(super) async fn all_ids(
    connection: &mut PgConnection,
    found: &Ids,
) -> sqlx::Result<Option<Ids>> {
    let order: Option<Order> = records::of(connection, found.order).await?.pop();
    let sagas: Vec<Saga> = records::of(connection, found.order).await?;
    let closed = sagas.iter().rfind(|saga| saga.was_closed());
    Ok(order.map(|order| Ids {
        saga: Some(sagas.last().map_or(order.latest_saga_id(), |saga| saga.id)),
        closed_saga: closed.map(|saga| saga.id),
        payment: Some(order.payment_id),
        reservation: Some(order.reservation_id),
        skus: order.lines.into_keys().collect(),
        ..found.clone()
    }))
}

/// The ids that the service's database has for `id`. `text`: the id as it was given.
pub(super) async fn find(
    service: Service,
    connection: &mut PgConnection,
    id: &Id,
    text: &str,
) -> sqlx::Result<Option<Ids>> {
    let (uuid, prefix) = match *id {
        Id::Command(saga) => (Some(saga), Some(Kind::Command)),
        Id::Uuid(id, kind) => (Some(id), kind),
        Id::Gateway(_) | Id::Key => (None, None),
    };
    let model = model(service);
    let Some(found) = model.find_order(connection, text, uuid).await? else {
        return find_event(connection, id).await;
    };
    let kind = match (found.kind, prefix) {
        (Kind::Saga, Some(Kind::Command)) => Kind::Command,
        (kind, _) => kind,
    };
    let id_of = |key| (model.key == key).then_some(found.key);
    Ok(Some(Ids {
        asked: uuid.filter(|_| matches!(kind, Kind::Refund | Kind::Event)),
        saga: found.saga_id,
        payment: id_of(Key::Payment),
        reservation: id_of(Key::Reservation),
        ..Ids::new(kind, found.order_id)
    }))
}

/// The order of an event in this database's outbox.
async fn find_event(connection: &mut PgConnection, id: &Id) -> sqlx::Result<Option<Ids>> {
    let Id::Uuid(id, None | Some(Kind::Event)) = id else {
        return Ok(None);
    };
    let event = tercet_outbox::find_event(connection, *id).await;
    let event = event.map_err(super::of_outbox)?;
    let uuid = |json: &serde_json::Value, key| json.get(key)?.as_str()?.parse().ok();
    Ok(event.and_then(|event| {
        Some(Ids {
            asked: Some(*id),
            saga: uuid(&event.headers, "ce_sagaid"),
            ..Ids::new(Kind::Event, uuid(&event.payload, "orderId")?)
        })
    }))
}
