//! The package `tercet.saga.v1`, with all its fields and RPCs.
//!
//! Most messages of `SagaAdminService` can gain fields, so other crates build them with
//! [`message!`](crate::message).

use prost::{DecodeError, Message};

/// The commands of sagas, their outcomes, and the administration of sagas.
pub mod v1 {
    pub use crate::fixed::{
        AbandonStepsRequest, AbandonStepsResponse, AbandonedStep, CommandAck, CommandContext,
        DecidedOutcome, Direction, ExecuteRequest, ExecuteResponse, GetEndedWaitsRequest,
        GetEndedWaitsResponse, SagaFilter, SagaIntervention, SagaLogEntry, SagaStuck, StepDone,
        StepRefused, StepWaiting, StuckGroup, Wish, command_ack, participant_service_client,
        participant_service_server, wait_service_client, wait_service_server,
    };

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
