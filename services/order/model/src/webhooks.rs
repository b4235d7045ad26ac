//! The state of the webhook endpoints. The alert's metric and `tercet doctor` both come from it.

use sqlx::PgConnection;

tercet_model::row! {
    /// An endpoint that the settings name, or have named.
    #[derive(Debug, Clone)]
    pub struct EndpointState {
        pub name: String,
        /// It has answered 410, and gets no requests until an operator enables it.
        pub is_disabled: bool,
        /// It was disabled by `tercet detach`, and not by a 410.
        pub is_detached: bool,
        /// The settings no longer name it, so nothing sends its deliveries.
        pub is_removed: bool,
        /// The age of its first delivery, also if its retries have ended. `None` if all have arrived.
        pub undelivered_seconds: Option<f64>,
    }
}

pub async fn endpoint_states(connection: &mut PgConnection) -> sqlx::Result<Vec<EndpointState>> {
    // `-id` is the order of the endpoint's index. By `id`, it could read the backlog of all other endpoints.
    let select = "
        SELECT name, is_disabled, is_removed, throttled_until IS NOT DISTINCT FROM 'epoch' AS is_detached,
               (SELECT extract(epoch FROM now() - queued_at)::float8 FROM webhook_deliveries
                 WHERE endpoint = name ORDER BY -id DESC LIMIT 1) AS undelivered_seconds
          FROM webhook_endpoints ORDER BY name";
    sqlx::query_as(select).fetch_all(connection).await
}
