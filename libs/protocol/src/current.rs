//! `SagaAdminService`, which has grown since it was released, with all its fields and RPCs.
//!
//! These types can gain fields, so other crates build them with [`message!`](crate::message). Those in
//! [`v1`](crate::v1) stay as they were released. Both are the same on the wire.

use prost::{DecodeError, Message};

/// The file `saga_admin.proto` of the package `tercet.saga.v1`.
pub mod v1 {
    pub use crate::v1::{Direction, SagaFilter, SagaIntervention, SagaLogEntry, StuckGroup, Wish};

    tonic::include_proto!("current/tercet.saga.v1");
}

/// A current message as the released type of the same name, or the reverse. Fields that the result lacks are dropped.
pub fn convert<T: Message + Default>(message: &impl Message) -> Result<T, DecodeError> {
    T::decode(&*message.encode_to_vec())
}

/// A struct expression for a message that can gain fields. Those that it leaves out have their defaults.
#[macro_export]
macro_rules! message {
    ($($name:ident)::+ { $($field:ident $(: $value:expr)?),+ $(,)? }) => {{
        let mut message = $($name)::+::default();
        $(message.$field = $crate::message!(@value $field $(: $value)?);)+
        message
    }};
    (@value $field:ident) => { $field };
    (@value $field:ident: $value:expr) => { $value };
}
