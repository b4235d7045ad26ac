//! Why a saga that is not the shop's is where it is. Its orchestrator is the only source.

use serde::Serialize;
use tercet_client::{
    screen::{TextStyle, Tone},
    stuck,
    view::{WholeSagaView, clock, one_line},
};
use tercet_contracts::saga::v1::saga::Status;
use tercet_inspect::why::{Evidence, draw_body};

/// The answer, with the same field names as a [`Diagnosis`](tercet_inspect::why::Diagnosis) where they mean the same.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(super) struct SagaReport {
    /// The id that was given.
    asked: String,
    saga_id: String,
    subject_id: String,
    /// `STUCK`, or else the saga's status.
    cause: String,
    /// One sentence.
    sentence: String,
    evidence: Vec<Evidence>,
    /// The next automatic actions, and their times.
    next: Vec<String>,
    /// An operator's options.
    advice: Vec<String>,
    #[serde(skip)]
    tone: Tone,
}

impl SagaReport {
    pub(super) fn new(asked: &str, whole: &WholeSagaView) -> Self {
        let saga = &whole.saga;
        let (next, cause) = if let Some(remedy) = stuck::remedy_of_saga(whole) {
            (remedy.next.map(str::to_owned), "STUCK")
        } else {
            let time = saga.next_action_time.as_deref().filter(|_| saga.is_live());
            let timer = |time| {
                let time = clock(Some(time));
                if whole.is_delayed() {
                    format!("it continues at {time}; a retry does not shorten the delay")
                } else if whole.awaits_decision() {
                    format!("its wait ends with the application's decision, or at {time}")
                } else {
                    format!("it continues with its command's outcome, or at its timer of {time}")
                }
            };
            (time.map(timer), saga.status.as_str())
        };
        let tone = match saga.saga_status() {
            _ if !saga.stuck_reason.is_empty() => Tone::Bad,
            Status::Failed => Tone::Bad,
            Status::Compensating => Tone::Warn,
            _ => Tone::Good,
        };
        let mut advice = whole.advice.clone();
        advice.push(format!(
            "tercet saga show {} shows its steps and history",
            saga.saga_id
        ));
        Self {
            asked: asked.to_owned(),
            saga_id: saga.saga_id.clone(),
            subject_id: saga.subject_id().to_owned(),
            cause: cause.to_owned(),
            sentence: whole.sentence.clone(),
            evidence: evidence(whole),
            next: next.into_iter().collect(),
            advice,
            tone,
        }
    }

    pub(super) fn draw(&self, style: TextStyle) -> String {
        let cause = style.paint(self.tone, &self.cause);
        let parts = [&*self.next, &self.advice, &[]];
        let body = draw_body(&self.sentence, &self.evidence, parts, style);
        cause + body.trim_end()
    }
}

fn evidence(whole: &WholeSagaView) -> Vec<Evidence> {
    let saga = &whole.saga;
    let row = format!(
        "saga {} of subject {}: {} v{}, {}, started {}, changed {}",
        saga.saga_id,
        saga.subject_id(),
        saga.kind,
        saga.definition_version,
        saga.standing(),
        clock(saga.create_time.as_deref()),
        clock(saga.update_time.as_deref()),
    );
    let attempts =
        (saga.attempt > 0).then(|| format!("{} sends in a row without an ack", saga.attempt));
    let errors = whole.last_errors.iter();
    let errors = errors.map(|(step, error)| format!("last error of {step}: {}", one_line(error)));
    let facts = [row].into_iter().chain(attempts).chain(errors);
    let evidence = |fact| Evidence {
        fact,
        source: "orchestrator".to_owned(),
    };
    facts.map(evidence).collect()
}
