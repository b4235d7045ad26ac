//! Stored sagas → Protobuf.

use tercet_protocol::v1::{self as pb, saga, saga_step};
use tercet_saga::Class;

use crate::{
    Outline, StepOutline,
    admin::{InterventionView, LiveVersion, LogLine, SagaView, StuckGroup},
};

/// A status or direction that is unknown to this version becomes unspecified.
pub(super) fn view(saga: SagaView) -> pb::Saga {
    let status = saga::Status::from_str_name(&format!("STATUS_{}", saga.status));
    let trace_id = saga.traceparent.as_deref().and_then(trace_id);
    pb::Saga {
        saga_id: saga.saga_id.to_string(),
        kind: saga.kind,
        definition_version: saga.definition_version,
        status: status.unwrap_or_default().into(),
        stuck_reason: saga.stuck_reason.unwrap_or_default(),
        step: saga.step,
        direction: direction(&saga.direction).into(),
        attempt: saga.attempt,
        epoch: saga.epoch,
        version: saga.version,
        command_id: saga.command_id.unwrap_or_default(),
        order_id: saga.subject_id.to_string(),
        failure_reason: saga.failure_reason.unwrap_or_default(),
        create_time: Some(saga.started_at.into()),
        update_time: Some(saga.updated_at.into()),
        next_action_time: saga.next_action_at.map(Into::into),
        trace_id: trace_id.unwrap_or_default().to_owned(),
        waiting_reason: saga.waiting_reason.unwrap_or_default(),
        subject_id: saga.subject_id.to_string(),
    }
}

pub(super) fn live_version(version: LiveVersion) -> pb::LiveVersion {
    pb::LiveVersion {
        kind: version.kind,
        definition_version: version.definition_version,
        live_count: version.live_count,
        stuck_count: version.stuck_count,
        oldest_time: Some(version.oldest.into()),
    }
}

pub(super) fn outline(outline: Outline) -> pb::SagaOutline {
    pb::SagaOutline {
        steps: outline.steps.iter().map(step).collect(),
        can_compensate: outline.can_compensate,
        can_skip: outline.can_skip,
        not_run_if_done: outline
            .not_run_if_done
            .into_iter()
            .map(Into::into)
            .collect(),
        not_run_if_undone: outline
            .not_run_if_undone
            .into_iter()
            .map(Into::into)
            .collect(),
    }
}

fn step(step: &StepOutline) -> pb::SagaStep {
    let class = match step.class {
        Class::Compensatable => saga_step::Class::Compensatable,
        Class::Pivot => saga_step::Class::Pivot,
        Class::Retriable => saga_step::Class::Retriable,
    };
    pb::SagaStep {
        name: step.name.to_owned(),
        class: class.into(),
        local: step.is_local,
        has_undo: step.has_undo,
        participant: step.participant.unwrap_or_default().to_owned(),
    }
}

pub(super) fn group(group: StuckGroup) -> pb::StuckGroup {
    pb::StuckGroup {
        direction: direction(&group.direction).into(),
        kind: group.kind,
        step: group.step,
        stuck_reason: group.stuck_reason,
        count: group.count,
        oldest_time: Some(group.oldest.into()),
        newest_time: Some(group.newest.into()),
    }
}

/// `{version}-{trace id}-{span id}-{flags}`
fn trace_id(traceparent: &str) -> Option<&str> {
    traceparent.split('-').nth(1)
}

pub(super) fn log_entry(line: LogLine) -> pb::SagaLogEntry {
    pb::SagaLogEntry {
        seq: line.seq,
        time: Some(line.at.into()),
        entry: line.entry,
        direction: direction(&line.direction).into(),
        step: line.step,
        command_id: line.command_id.unwrap_or_default(),
        detail: line.detail,
    }
}

pub(super) fn intervention(view: InterventionView) -> pb::SagaIntervention {
    pb::SagaIntervention {
        time: Some(view.at.into()),
        actor: view.actor,
        action: view.action,
        reason: view.reason,
        version: view.version,
    }
}

fn direction(stored: &str) -> pb::Direction {
    pb::Direction::from_str_name(&format!("DIRECTION_{stored}")).unwrap_or_default()
}
