//! TLS, SASL and compression for librdkafka. Each variable is a property of librdkafka in upper case, after `KAFKA_`.

mod refusal;
mod settings;

pub use settings::{KafkaSettings, Version};
