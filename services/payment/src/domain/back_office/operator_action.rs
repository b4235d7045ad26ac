//! The record of every manual change.

use crate::domain::Remark;

/// Who made the change, and why.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct OperatorAction {
    pub actor: Remark,
    pub reason: Remark,
}
