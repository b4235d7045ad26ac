//! SQL, one module per table.

pub use super::store_error::{BoxError, StoreError};
pub use orders::{Progress, Revision, TrackedOrder};

pub mod orders {
    use sqlx::{PgConnection, PgPool};
    use tercet_saga::Direction;
    use tercet_service_kit::page_token::TimePosition;
    use tercet_statements::Statement;

    pub use crate::layers::store::orders::RefundFailure;
    use crate::{
        compat::{
            order::{
                CancelReason, CustomerId, NewOrder, Order, OrderId, OrderIds, OrderState, SagaId,
                released, unsaved,
            },
            store_error::{StoreError, released as error},
        },
        layers::{self, error::Error, store::orders as live},
    };

    /// An order with the progress of its latest saga.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct TrackedOrder {
        pub order: Order,
        pub progress: Option<Progress>,
        pub revision: Revision,
        /// Why a refund failed, while the customer waits for its money.
        pub refund_failure: Option<String>,
    }

    /// The current step of a saga.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct Progress {
        pub step: String,
        pub direction: Direction,
        pub stuck_reason: Option<String>,
        pub failure_reason: Option<String>,
    }

    /// Increases with every change that a client can see.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub struct Revision {
        versions: (i64, i64),
        pub(in crate::compat) waits_for_customer: bool,
    }

    fn tracked(mut order: layers::domain::Order) -> TrackedOrder {
        let revision = Revision {
            versions: order.revision(),
            waits_for_customer: order.waits_for_customer(),
        };
        let progress = order.progress.take().map(|progress| Progress {
            step: progress.step,
            direction: progress.direction,
            stuck_reason: progress.stuck_reason,
            failure_reason: progress.failure_reason,
        });
        TrackedOrder {
            progress,
            revision,
            refund_failure: order.refund_failure.take(),
            order: released(order),
        }
    }

    /// Inserts PENDING orders with version 1. Returns them in the same order.
    pub async fn insert(
        conn: &mut PgConnection,
        orders: Vec<(OrderIds, NewOrder)>,
    ) -> Result<Vec<Order>, StoreError> {
        let now = sqlx::query_scalar("SELECT now()")
            .fetch_one(&mut *conn)
            .await?;
        let mut orders: Vec<_> = orders
            .into_iter()
            .map(|(ids, order)| unsaved(ids, order))
            .collect();
        let mut statement = Statement::new();
        live::insert_in(&mut statement, &mut orders, now);
        statement.execute(conn).await?;
        Ok(orders.into_iter().map(released).collect())
    }

    /// PENDING becomes CONFIRMED.
    pub async fn confirm(
        conn: &mut PgConnection,
        ids: &[OrderId],
    ) -> Result<Vec<Order>, StoreError> {
        let endings: Vec<_> = ids.iter().map(|id| (*id, None)).collect();
        let orders = live::finish(conn, OrderState::Pending, &endings).await;
        Ok(orders.map_err(error)?.into_iter().map(released).collect())
    }

    pub async fn begin_cancel(
        conn: &mut PgConnection,
        id: OrderId,
        saga_id: SagaId,
    ) -> Result<Order, StoreError> {
        live::begin_cancel(conn, id, saga_id)
            .await
            .map(released)
            .map_err(error)
    }

    pub async fn revert_cancel(conn: &mut PgConnection, id: OrderId) -> Result<(), StoreError> {
        live::revert_cancel(conn, id).await.map_err(error)
    }

    pub async fn raise_version(conn: &mut PgConnection, id: OrderId) -> Result<Order, StoreError> {
        live::raise_version(conn, id)
            .await
            .map(released)
            .map_err(error)
    }

    pub async fn set_refund_failure(
        conn: &mut PgConnection,
        failure: &RefundFailure,
    ) -> Result<Option<Order>, StoreError> {
        let changed = live::set_refund_failure(conn, failure).await;
        Ok(changed.map_err(error)?.map(released))
    }

    pub async fn cancel(
        conn: &mut PgConnection,
        id: OrderId,
        from: OrderState,
        reason: &CancelReason,
    ) -> Result<Order, StoreError> {
        live::cancel(conn, id, from, reason)
            .await
            .map(released)
            .map_err(error)
    }

    pub async fn load(
        conn: &mut PgConnection,
        id: OrderId,
    ) -> Result<Option<TrackedOrder>, StoreError> {
        Ok(live::load(conn, id).await.map_err(error)?.map(tracked))
    }

    pub async fn lock(
        conn: &mut PgConnection,
        id: OrderId,
    ) -> Result<Option<TrackedOrder>, StoreError> {
        match live::lock(conn, id).await {
            Err(Error::OrderNotFound(_)) => Ok(None),
            locked => locked.map(tracked).map(Some).map_err(error),
        }
    }

    pub async fn load_many(
        pool: &PgPool,
        ids: &[OrderId],
    ) -> Result<Vec<TrackedOrder>, StoreError> {
        let orders = live::load_many(pool, ids).await.map_err(error)?;
        Ok(orders.into_iter().map(tracked).collect())
    }

    pub async fn list(
        conn: &mut PgConnection,
        customer_id: Option<&CustomerId>,
        after: Option<TimePosition>,
        limit: i64,
    ) -> Result<Vec<TrackedOrder>, StoreError> {
        let all = live::Filter::default();
        let orders = live::list(conn, &all, customer_id, after, limit).await;
        Ok(orders.map_err(error)?.into_iter().map(tracked).collect())
    }

    pub async fn find_saga(
        conn: &mut PgConnection,
        id: OrderId,
    ) -> Result<Option<(SagaId, OrderState)>, StoreError> {
        live::find_saga(conn, id).await.map_err(error)
    }

    /// Renamed to [`find_saga`].
    #[deprecated(since = "0.1.1", note = "renamed to `find_saga`")]
    pub async fn saga_of(
        conn: &mut PgConnection,
        id: OrderId,
    ) -> Result<Option<(SagaId, OrderState)>, StoreError> {
        find_saga(conn, id).await
    }

    /// Renamed to [`revert_cancel`].
    #[deprecated(since = "0.1.1", note = "renamed to `revert_cancel`")]
    pub async fn give_up_cancel(conn: &mut PgConnection, id: OrderId) -> Result<(), StoreError> {
        revert_cancel(conn, id).await
    }
}

pub mod products {
    use std::collections::{BTreeSet, HashMap};

    use sqlx::PgConnection;

    use crate::{
        compat::{
            order::{Product, Sku},
            store_error::{StoreError, released as error},
        },
        layers::store::products as live,
    };

    pub async fn find(
        conn: &mut PgConnection,
        skus: &BTreeSet<Sku>,
    ) -> Result<HashMap<Sku, Product>, StoreError> {
        live::find(conn, skus).await.map_err(error)
    }

    pub async fn list(
        conn: &mut PgConnection,
        after: Option<&Sku>,
        limit: i64,
    ) -> Result<Vec<Product>, StoreError> {
        live::list(conn, after, limit).await.map_err(error)
    }

    pub async fn insert_missing(
        conn: &mut PgConnection,
        products: &[Product],
    ) -> Result<u64, StoreError> {
        live::insert_missing(conn, products).await.map_err(error)
    }

    /// Renamed to [`insert_missing`].
    #[deprecated(since = "0.1.1", note = "renamed to `insert_missing`")]
    pub async fn add(conn: &mut PgConnection, products: &[Product]) -> Result<u64, StoreError> {
        insert_missing(conn, products).await
    }
}
