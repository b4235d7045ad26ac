//! Get an order.

use tercet_order_model::archive::{self, Tombstone};
use tercet_statements::acquire;

use super::App;
use crate::{
    domain::{Order, OrderId},
    error::Error,
    store::orders,
};

impl App {
    pub(crate) async fn get_order(&self, id: OrderId) -> Result<Order, Error> {
        self.run_to_completion(move |app| async move {
            let mut conn = acquire(&app.pool).await?;
            let found = orders::load(&mut conn, id).await?;
            found.ok_or(Error::OrderNotFound(id))
        })
        .await
    }

    /// The tombstone of an order that is archived.
    pub(crate) async fn find_archived(&self, id: OrderId) -> Result<Option<Tombstone>, Error> {
        self.run_to_completion(move |app| async move {
            let mut conn = acquire(&app.pool).await?;
            let found = archive::find(&mut conn, id.uuid()).await?;
            Ok(found.filter(|tombstone| tombstone.order_id == id.uuid()))
        })
        .await
    }
}
