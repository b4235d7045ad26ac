use std::time::Duration;

/// For `max_decoding_message_size` and `max_encoding_message_size` of each generated server: tonic sets them per
/// service only. Its defaults are 4 MiB for requests and no limit for responses.
pub const MESSAGE_BYTES_MAX: usize = 1024 * 1024;

/// The limits of a server. By default tonic has none.
#[derive(Debug, Clone, Copy)]
pub struct Limits {
    /// The longest deadline that a client can set, and the deadline if it sets none.
    pub deadline_max: Duration,
    /// Calls in progress in the whole server. A call counts until its response begins; if the client has gone,
    /// until its transaction has finished. Further calls are rejected immediately. Accepted ones wait for a
    /// database connection, so a few dozen times the size of the pool is a good value.
    pub calls_max: usize,
    /// Concurrent streams per connection.
    pub streams_per_connection_max: u32,
    /// The time without traffic after which a client is pinged.
    pub keepalive_interval: Duration,
    /// The time that a client has to answer a ping.
    pub keepalive_timeout: Duration,
    /// The age at which a client is asked to reconnect, so that new instances get their share of the calls.
    pub connection_age_max: Duration,
    /// The size of all headers of a call. A token with a few hundred groups has 20 kB.
    pub header_bytes_max: u32,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            deadline_max: Duration::from_secs(10),
            calls_max: 256,
            streams_per_connection_max: 256,
            keepalive_interval: Duration::from_secs(10),
            keepalive_timeout: Duration::from_secs(5),
            connection_age_max: Duration::from_hours(1),
            header_bytes_max: 64 * 1024,
        }
    }
}
