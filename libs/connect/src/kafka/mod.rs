//! TLS, SASL, timeouts and compression for librdkafka. A variable is a property of librdkafka in upper case, after
//! `KAFKA_`.

mod admin;
mod log_limit;
mod refusal;
mod settings;
mod timeouts;
mod tokens;

pub use log_limit::LogLimit;
pub use settings::{KafkaSettings, Version};
pub use tokens::{KafkaConsumer, Tokens};
