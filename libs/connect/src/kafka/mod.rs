//! TLS, SASL, timeouts and compression for librdkafka. A variable is a property of librdkafka in upper case, after
//! `KAFKA_`. It also finds out whether another installation uses a group or a topic.

mod admin;
mod last_records;
#[cfg(feature = "postgres")]
mod location;
mod log_limit;
mod members;
mod observer;
mod refusal;
mod settings;
mod timeouts;
mod tokens;

pub use last_records::{INSTALLATION_HEADER, RecordHeaders};
#[cfg(feature = "postgres")]
pub use location::{Place, Verdict};
pub use log_limit::LogLimit;
pub use members::{Members, Membership};
pub use settings::{KafkaSettings, Version};
pub use timeouts::DEFAULT_SESSION_TIMEOUT;
pub use tokens::{KafkaConsumer, Tokens};

/// Whether Kafka allows this character in the name of a topic or of a group's static member.
pub fn is_name_character(character: char) -> bool {
    character.is_ascii_alphanumeric() || matches!(character, '.' | '_' | '-')
}
