//! Table `shipping`: it has a row from the shop's first claim on.

use sqlx::PgPool;

pub(crate) async fn is_in_use(pool: &PgPool) -> sqlx::Result<bool> {
    let is_in_use = sqlx::query_scalar("SELECT EXISTS (SELECT FROM shipping)");
    is_in_use.fetch_one(pool).await
}
