//! UUIDs with a type for each kind of thing, so that an order's id cannot be passed where a payment's is expected.
//!
//! ```rust
//! use tercet_typed_id::{InvalidId, typed_id};
//!
//! typed_id! {
//!     /// An order.
//!     pub OrderId
//! }
//! typed_id! {
//!     /// The payment of an order.
//!     pub PaymentId
//! }
//!
//! let order = OrderId::new();                                   // UUIDv7: sorted by time, which keeps indexes small
//! assert_eq!(OrderId::parse(&order.to_string()), Ok(order));
//! assert_eq!(PaymentId::parse("order-7"), Err(InvalidId));
//! assert_eq!(OrderId::from(order.uuid()), order);               // for the database
//! ```
//!
//! Each type is `Copy`, ordered and hashable, and has the same text and the same serde form as its UUID. The order of
//! two ids promises nothing about the order of two events.

#![warn(missing_docs)]

#[doc(hidden)]
pub use {serde, uuid};

/// The text is not a UUID.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("must be a UUID")]
pub struct InvalidId;

/// Defines a type for one kind of id: see the [crate's example](crate).
#[macro_export]
macro_rules! typed_id {
    ($(#[$attribute:meta])* $visibility:vis $name:ident) => {
        $(#[$attribute])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        $visibility struct $name($crate::uuid::Uuid);

        #[allow(dead_code, reason = "not every kind of id needs all of it")]
        impl $name {
            /// A new id (`UUIDv7`).
            #[allow(clippy::new_without_default, reason = "a default must not differ each time")]
            pub fn new() -> Self {
                Self($crate::uuid::Uuid::now_v7())
            }

            /// Reads the text of a UUID.
            ///
            /// # Errors
            /// It is none.
            pub fn parse(text: &str) -> Result<Self, $crate::InvalidId> {
                let id = $crate::uuid::Uuid::try_parse(text);
                id.map(Self).map_err(|_| $crate::InvalidId)
            }

            /// The same id without its type.
            pub const fn uuid(self) -> $crate::uuid::Uuid {
                self.0
            }
        }

        impl From<$crate::uuid::Uuid> for $name {
            fn from(id: $crate::uuid::Uuid) -> Self {
                Self(id)
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                std::fmt::Display::fmt(&self.0, f)
            }
        }

        impl $crate::serde::Serialize for $name {
            fn serialize<S: $crate::serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
                $crate::serde::Serialize::serialize(&self.0, to)
            }
        }

        impl<'de> $crate::serde::Deserialize<'de> for $name {
            fn deserialize<D: $crate::serde::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
                $crate::serde::Deserialize::deserialize(from).map(Self)
            }
        }
    };
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    typed_id! {
        /// For the test.
        ThingId
    }

    #[test]
    fn json_is_that_of_the_uuid() {
        let id = ThingId::from(Uuid::from_u128(7));
        let json = serde_json::to_string(&id).unwrap();
        assert_eq!(json, r#""00000000-0000-0000-0000-000000000007""#);
        assert_eq!(serde_json::from_str::<ThingId>(&json).unwrap(), id);
        assert!(serde_json::from_str::<ThingId>(r#""thing-7""#).is_err());
    }
}
