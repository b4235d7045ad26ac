//! Get an order.

use std::collections::HashMap;

use tercet_order_model::archive::{self, Tombstone};

use super::{App, Error, Snapshot};
use crate::layers::{
    domain::{Details, OrderId},
    store,
};

impl App {
    pub async fn get_order(&self, id: OrderId) -> Result<Snapshot, Error> {
        Ok(self.get_with_details(id).await?.0)
    }

    pub(crate) async fn get_with_details(&self, id: OrderId) -> Result<(Snapshot, Details), Error> {
        let found = self
            .run_to_completion(move |app| async move {
                let mut conn = app.pool.acquire().await?;
                Ok(store::orders::load_with_details(&mut conn, id).await?)
            })
            .await?;
        let (order, details) = found.ok_or(Error::OrderNotFound(id))?;
        Ok((order.into(), details))
    }

    /// Their parcels and returns may be newer than `orders`.
    pub(crate) async fn details_of(
        &self,
        orders: &[Snapshot],
    ) -> Result<HashMap<OrderId, Details>, Error> {
        let ids: Vec<OrderId> = orders.iter().map(|it| it.order.id).collect();
        self.run_to_completion(|app| async move {
            Ok(store::orders::details(&mut *app.pool.acquire().await?, &ids).await?)
        })
        .await
    }

    /// Empty for an order that is archived, whose stored response may still be repeated.
    pub(crate) async fn details(&self, order: &Snapshot) -> Result<Details, Error> {
        let found = self.details_of(std::slice::from_ref(order)).await?;
        Ok(found.into_values().next().unwrap_or_default())
    }

    /// The tombstone of an order that is archived.
    pub(crate) async fn find_archived(&self, id: OrderId) -> Result<Option<Tombstone>, Error> {
        self.run_to_completion(move |app| async move {
            let (mut conn, id) = (app.pool.acquire().await?, id.uuid());
            let found = archive::find(&mut conn, id).await?;
            Ok(found.filter(|it| it.order_id == id))
        })
        .await
    }
}
