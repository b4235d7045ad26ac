//! The options that select sagas, dead letters and payments. The web console's addresses have the same names.

use clap::{Args, ValueEnum};
use tercet_contracts::{bulk::v1 as bulk, payment::v1 as payment, saga::v1 as pb};

#[derive(Debug, Clone, Args)]
pub struct SagaFilter {
    /// Only sagas in this status
    #[arg(long, value_enum)]
    status: Option<Status>,
    /// Only those that wait for an operator
    #[arg(long)]
    stuck: bool,
    /// Only those that wait for an operator for this reason, for example RESTORED
    #[arg(long, value_name = "REASON")]
    stuck_reason: Option<String>,
    /// Only those whose participant reports this reason for its delay
    #[arg(long, value_name = "REASON")]
    waiting_reason: Option<String>,
    /// Only those of this kind, for example place-order or cancel-order
    #[arg(long)]
    kind: Option<String>,
    /// Only those at this step, for example charge-payment
    #[arg(long)]
    step: Option<String>,
    /// Only those that go in this direction
    #[arg(long, value_enum)]
    direction: Option<Direction>,
    /// Only those that started at least so long ago: 90s, 15m, 2h or 3d
    #[arg(long, value_name = "AGE", value_parser = age)]
    older_than: Option<pbjson_types::Duration>,
    /// Only those that started at most so long ago
    #[arg(long, value_name = "AGE", value_parser = age)]
    newer_than: Option<pbjson_types::Duration>,
}

// A list takes more options than a bulk job. A doc comment here would replace the command's own help.
#[derive(Debug, Clone, Args)]
pub struct SagaSearch {
    #[command(flatten)]
    pub filter: SagaFilter,
    /// Only those about this subject: its id, or an order's reference or short name
    #[arg(long, value_name = "ID")]
    pub subject: Option<String>,
    /// Only those of this version of their kind
    #[arg(long, value_name = "VERSION", value_parser = clap::value_parser!(i32).range(0..))]
    pub definition_version: Option<i32>,
}

impl SagaSearch {
    /// Whether [`filter`](Self::filter) alone selects the same sagas.
    pub fn fits_a_bulk_job(&self) -> bool {
        self.subject.is_none() && self.definition_version.is_none()
    }
}

#[derive(Debug, Clone, Args)]
pub struct DeadLetterFilter {
    /// Only dead letters of this event type
    #[arg(long, value_name = "TYPE")]
    message_type: Option<String>,
    /// Only those with this text in their error
    #[arg(long, value_name = "TEXT")]
    error_contains: Option<String>,
    /// Only those that are at least so old: 90s, 15m, 2h or 3d
    #[arg(long, value_name = "AGE", value_parser = age)]
    older_than: Option<pbjson_types::Duration>,
}

#[derive(Debug, Clone, Args)]
pub struct PaymentFilter {
    /// Only payments in this state
    #[arg(long, value_parser = Self::STATES)]
    state: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Status {
    /// In progress
    Running,
    /// Being undone
    Compensating,
    /// Finished, every step done
    Completed,
    /// Finished, every step undone
    Compensated,
    /// Closed by an operator
    Failed,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Direction {
    /// Doing its steps
    Forward,
    /// Undoing them
    Backward,
}

impl From<SagaFilter> for pb::SagaFilter {
    fn from(filter: SagaFilter) -> Self {
        let status = filter.status.map(|status| match status {
            Status::Running => pb::saga::Status::Running,
            Status::Compensating => pb::saga::Status::Compensating,
            Status::Completed => pb::saga::Status::Completed,
            Status::Compensated => pb::saga::Status::Compensated,
            Status::Failed => pb::saga::Status::Failed,
        });
        let direction = filter.direction.map(|direction| match direction {
            Direction::Forward => pb::Direction::Forward,
            Direction::Backward => pb::Direction::Backward,
        });
        Self {
            status: status.unwrap_or_default().into(),
            stuck_only: filter.stuck,
            stuck_reason: filter.stuck_reason.unwrap_or_default(),
            waiting_reason: filter.waiting_reason.unwrap_or_default(),
            kind: filter.kind.unwrap_or_default(),
            step: filter.step.unwrap_or_default(),
            direction: direction.unwrap_or_default().into(),
            older_than: filter.older_than,
            newer_than: filter.newer_than,
        }
    }
}

impl From<DeadLetterFilter> for bulk::DeadLetterFilter {
    fn from(filter: DeadLetterFilter) -> Self {
        Self {
            message_type: filter.message_type.unwrap_or_default(),
            error_contains: filter.error_contains.unwrap_or_default(),
            older_than: filter.older_than,
        }
    }
}

impl PaymentFilter {
    pub const STATES: [&str; 7] = [
        "charging",
        "outcome-unknown",
        "charged",
        "declined",
        "voided",
        "refunding",
        "refunded",
    ];

    pub fn request(&self, page_size: i32, page_token: String) -> payment::ListPaymentsRequest {
        let name = self
            .state
            .as_ref()
            .map(|it| format!("STATE_{}", it.to_uppercase().replace('-', "_")));
        let state = name.and_then(|it| payment::payment::State::from_str_name(&it));
        payment::ListPaymentsRequest {
            page_size,
            page_token,
            state: state.unwrap_or_default().into(),
        }
    }
}

#[derive(Debug, Clone, Args)]
pub struct DisputeFilter {
    /// Only disputes in this state
    #[arg(long, value_parser = Self::STATES)]
    state: Option<String>,
}

impl DisputeFilter {
    pub const STATES: [&str; 3] = ["open", "won", "lost"];

    pub fn request(&self, page_size: i32, page_token: String) -> payment::ListDisputesRequest {
        let state = self.state.as_ref();
        let name = state.map(|it| format!("STATE_{}", it.to_uppercase()));
        let state = name.and_then(|it| payment::dispute::State::from_str_name(&it));
        payment::ListDisputesRequest {
            page_size,
            page_token,
            state: state.unwrap_or_default().into(),
        }
    }
}

fn age(text: &str) -> Result<pbjson_types::Duration, &'static str> {
    let age = crate::settings::age(text);
    let seconds = age.and_then(|age| age.as_secs().try_into().ok());
    let seconds = seconds.ok_or("write a number and its unit: 90s, 15m, 2h or 3d")?;
    Ok(pbjson_types::Duration { seconds, nanos: 0 })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn age_needs_a_number_and_a_unit() {
        let seconds = |text| age(text).ok().map(|it| it.seconds);
        let valid = ["90s", "15m", "2 h", "3d", "1.5h"].map(seconds);
        assert_eq!(valid, [90, 900, 7_200, 259_200, 5_400].map(Some));
        let refused = ["", "5", "m", "-1s", "5ms", "1000ms", "5us", "15M", "9000y"];
        assert_eq!(refused.map(seconds), [None; 9]);
    }
}
