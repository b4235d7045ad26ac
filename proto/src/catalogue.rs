//! The rules of the catalogue, which clients can check before they call.

/// The package `tercet.catalogue.v1`.
pub mod v1 {
    tonic::include_proto!("tercet.catalogue.v1");
}

/// The most products or SKUs in one call. So many products with the longest names fit into one message.
pub const BATCH_MAX: usize = 500;

pub const SKU_LENGTH_MAX: usize = 40;

pub const NAME_CHARS_MAX: usize = 300;

/// The most units that a count of stock may state.
pub const ON_HAND_MAX: i64 = 1_000_000_000;

/// Whether the services accept `text` as a SKU.
pub fn is_sku(text: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    (1..=SKU_LENGTH_MAX).contains(&text.len()) && text.bytes().all(is_allowed)
}

/// A product's name without padding, or what is wrong with it.
pub fn parse_name(text: &str) -> Result<&str, String> {
    match text.trim() {
        "" => Err("must not be empty".to_owned()),
        name if name.chars().count() > NAME_CHARS_MAX => {
            Err(format!("must have at most {NAME_CHARS_MAX} characters"))
        }
        name if name.contains(char::is_control) => {
            Err("must not contain control characters".to_owned())
        }
        name => Ok(name),
    }
}
