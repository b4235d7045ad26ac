//! Former names, for programs that were written for an earlier release.

use crate::{ApiOperation, InvalidTransition, Permission, Status, rows::GatewayCall};

/// The stored name of [`ApiOperation::Capture`].
pub const CAPTURE: &str = ApiOperation::Capture.as_str();

/// [`ApiOperation`] without the capture of a hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Operation {
    CreateIntent,
    Confirm,
    Cancel,
    RetrieveIntent,
    FindIntents,
    Refund,
    ListRefunds,
    ListDisputes,
}

impl Operation {
    pub const ALL: [Self; 8] = [
        Self::CreateIntent,
        Self::Confirm,
        Self::Cancel,
        Self::RetrieveIntent,
        Self::FindIntents,
        Self::Refund,
        Self::ListRefunds,
        Self::ListDisputes,
    ];

    pub const fn as_str(self) -> &'static str {
        self.current().as_str()
    }

    pub fn parse(text: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|known| known.as_str() == text)
    }

    const fn current(self) -> ApiOperation {
        match self {
            Self::CreateIntent => ApiOperation::CreateIntent,
            Self::Confirm => ApiOperation::Confirm,
            Self::Cancel => ApiOperation::Cancel,
            Self::RetrieveIntent => ApiOperation::RetrieveIntent,
            Self::FindIntents => ApiOperation::FindIntents,
            Self::Refund => ApiOperation::Refund,
            Self::ListRefunds => ApiOperation::ListRefunds,
            Self::ListDisputes => ApiOperation::ListDisputes,
        }
    }
}

impl Permission {
    /// The one that allows `operation`.
    #[doc(hidden)]
    pub const fn of(operation: Operation) -> Self {
        Self::for_operation(operation.current())
    }
}

impl GatewayCall {
    /// `None` if this version does not know the stored name. The capture of a hold counts as a confirm.
    #[doc(hidden)]
    pub fn operation(&self) -> Option<Operation> {
        match self.operation.as_str() {
            CAPTURE => Some(Operation::Confirm),
            name => Operation::parse(name),
        }
    }
}

impl Status {
    /// Renamed to [`check_transition`](Self::check_transition).
    #[deprecated(since = "0.1.1", note = "renamed to `check_transition`")]
    pub fn may_become(self, to: Self) -> Result<(), InvalidTransition> {
        self.check_transition(to)
    }
}

/// [`continue_payment`](crate::recovery::continue_payment).
pub async fn check_hold(connection: &mut sqlx::PgConnection, id: uuid::Uuid) -> sqlx::Result<()> {
    crate::recovery::continue_payment(connection, id).await
}
