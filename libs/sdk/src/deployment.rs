//! Checks whether a program can continue the live sagas: it must read their data and their results, and have their
//! remaining handlers.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, HashSet},
    fmt,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
    time::Duration,
};

use serde::{Deserialize as _, de::DeserializeOwned};
use serde_json::Value;
use sqlx::{PgConnection, PgPool, Row as _, postgres::PgRow, types::Json};
use tercet_participant::Direction;
use tercet_saga::{
    COMMAND_REJECTED, Class, Definition, DefinitionId, STEP_LEFT_OUT, Saga, Step, Terms,
    lost_fields,
};
use tercet_saga_postgres::{
    Engine, Error::StepsChanged, FORMER_DATA, SAGA_TERMS, STEP_ARGUMENTS, STEP_DECISION,
    STEP_RESULT, admin::SagaView,
};
use uuid::Uuid;

use crate::{
    arguments::{Arguments, upgraded},
    command::Command,
    error::Result,
    participant::Named,
};

/// In the order of the index of live sagas. `lines` has the entries `$2` of each timeline.
const LIVE: &str = "
    SELECT *, (SELECT coalesce(json_agg(ARRAY[entry, step, detail] ORDER BY seq), '[]') FROM saga_log
                WHERE saga_id = sagas.id AND entry = ANY ($2)) AS lines
      FROM sagas
     WHERE status IN ('RUNNING', 'COMPENSATING') AND subject_id >= $1 ORDER BY subject_id LIMIT 500";
const ENTRIES: [&str; 6] = [
    STEP_LEFT_OUT,
    SAGA_TERMS,
    FORMER_DATA,
    STEP_ARGUMENTS,
    STEP_RESULT,
    STEP_DECISION,
];

/// The entry, the step and the detail of a timeline's lines.
struct Lines(Vec<(String, String, String)>);

impl Lines {
    /// Returns the details of one entry, at one step or at all.
    fn details<T: DeserializeOwned>(&self, entry: &str, step: Option<&str>) -> Vec<T> {
        let lines = self
            .0
            .iter()
            .filter(|line| line.0 == entry && step.is_none_or(|step| line.1 == step));
        lines
            .filter_map(|line| serde_json::from_str(&line.2).ok())
            .collect()
    }

    fn is_left_out(&self, step: &str) -> bool {
        self.0
            .iter()
            .any(|line| line.0 == STEP_LEFT_OUT && line.1 == step)
    }
}

/// Where the page of live sagas after this one's begins.
pub(crate) fn next_subject(subject_id: Uuid) -> Option<Uuid> {
    subject_id.as_u128().checked_add(1).map(Uuid::from_u128)
}

/// The result of [`Service::check_deployment`](crate::Service::check_deployment).
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Deployment {
    /// The number of live sagas that were checked.
    pub live_sagas: u64,
    /// What the live sagas need and the program lacks. The list is empty if the program can continue all of them.
    pub gaps: Vec<Gap>,
}

/// Something that live sagas need and the program lacks, such as a handler or a version of their steps.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Gap {
    /// A description that names the sagas' kind and version, what is missing, and what to do.
    pub text: String,
    /// The number of live sagas that have this gap.
    pub sagas: u64,
    /// The id of one saga that has this gap, as an example.
    pub saga_id: Uuid,
    /// Whether the sagas can continue, but with another time limit than they have started with, as without
    /// [`Saga::KEEPS_TERMS`]. Accept such a gap if the change is meant for them too.
    pub is_change: bool,
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} (live sagas: {}, such as {})",
            self.text, self.sagas, self.saga_id
        )
    }
}

/// The steps whose functions have panicked. They need what their sagas have yet to learn, and are not called again.
type Panicked = HashSet<(&'static str, u32, &'static str)>;

/// A gap of one saga.
pub(crate) struct Found {
    /// The same for all sagas with this gap.
    what: String,
    /// What differs from saga to saga, such as the value in a parser's message.
    detail: Option<String>,
    is_change: bool,
}

impl Found {
    fn lack(what: impl Into<String>) -> Self {
        Self {
            what: what.into(),
            detail: None,
            is_change: false,
        }
    }

    fn with(self, detail: &impl fmt::Display) -> Self {
        Self {
            detail: Some(detail.to_string()),
            ..self
        }
    }
}

/// Who takes the decision for a step.
pub(crate) enum Decider {
    Saga,
    Handler(&'static str),
}

/// A definition, without its types.
pub(crate) trait Kind: Send + Sync {
    fn id(&self) -> DefinitionId;
    fn has_step(&self, name: &str) -> bool;
    fn decider_of(&self, step: &str) -> Option<Decider>;
    fn gaps(&self, saga: &PgRow, program: &Program, panicked: &mut Panicked) -> Result<Vec<Found>>;
}

pub(crate) struct Program {
    pub(crate) kinds: Vec<Arc<dyn Kind>>,
    /// By participant. `None` for another service.
    pub(crate) handlers: HashMap<&'static str, Option<Vec<Named>>>,
    /// The participant that other services can call.
    pub(crate) served: Option<&'static str>,
}

impl fmt::Debug for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Program").finish_non_exhaustive()
    }
}

impl Program {
    /// False for a saga whose definition it does not have.
    pub(crate) fn lacks_step(&self, saga: &SagaView, step: &str) -> bool {
        let kind = self.kind(&saga.kind, saga.definition_version);
        kind.is_some_and(|(kind, _)| !kind.has_step(step))
    }

    pub(crate) fn decider_of(&self, saga: &SagaView, step: &str) -> Option<Decider> {
        self.kind(&saga.kind, saga.definition_version)?
            .0
            .decider_of(step)
    }

    fn kind(&self, name: &str, version: i32) -> Option<(&dyn Kind, DefinitionId)> {
        let mut kinds = self.kinds.iter().map(|kind| (&**kind, kind.id()));
        kinds.find(|(_, id)| id.kind == name && id.version == version.cast_unsigned())
    }

    /// Also returns the commands that were rejected before, and that this program finds no gap for.
    pub(crate) async fn check(
        &self,
        conn: &mut PgConnection,
    ) -> Result<(Deployment, Vec<(Uuid, String)>)> {
        let (mut gaps, mut rejected, mut panicked) =
            (BTreeMap::<String, Gap>::new(), Vec::new(), Panicked::new());
        let (mut from, mut live_sagas) = (Some(Uuid::nil()), 0);
        while let Some(first) = from.take() {
            for saga in sqlx::query(LIVE)
                .bind(first)
                .bind(ENTRIES)
                .fetch_all(&mut *conn)
                .await?
            {
                let (saga_id, found) = (saga.try_get("id")?, self.gaps(&saga, &mut panicked)?);
                if found.iter().all(|gap| gap.is_change)
                    && saga.try_get::<Option<&str>, _>("stuck_reason")? == Some(COMMAND_REJECTED)
                {
                    rejected.push((saga_id, saga.try_get("command_id")?));
                }
                let (name, version): (&str, i32) =
                    (saga.try_get("kind")?, saga.try_get("definition_version")?);
                for Found {
                    what,
                    detail,
                    is_change,
                } in found
                {
                    let what = format!("{name} version {version}: {what}");
                    let text = detail.map_or(what.clone(), |detail| format!("{what}: {detail}"));
                    gaps.entry(what)
                        .or_insert(Gap {
                            text,
                            sagas: 0,
                            saga_id,
                            is_change,
                        })
                        .sagas += 1;
                }
                live_sagas += 1;
                from = next_subject(saga.try_get("subject_id")?);
            }
        }
        Ok((
            Deployment {
                live_sagas,
                gaps: gaps.into_values().collect(),
            },
            rejected,
        ))
    }

    /// The start refuses changed steps under a known version, also if none of its sagas is live.
    pub(crate) async fn check_versions(&self, conn: &mut PgConnection) -> Result {
        let stored = sqlx::query_as("SELECT kind, version, hash FROM saga_definitions");
        let stored: Vec<(String, i32, String)> = stored.fetch_all(conn).await?;
        for (kind, version, hash) in stored {
            if let Some((_, id)) = self.kind(&kind, version).filter(|(_, id)| id.hash != hash) {
                let version = id.version;
                return Err(StepsChanged { kind, version }.into());
            }
        }
        Ok(())
    }

    /// After a start. This program may be the fix for rejected commands, so it sends them without their backoff.
    pub(crate) async fn warn_and_resend(&self, pool: &PgPool, engine: &Engine) -> Result {
        let (deployment, rejected) = self.check(&mut *pool.acquire().await?).await?;
        for gap in deployment.gaps {
            if gap.is_change {
                tracing::warn!("this program changes live sagas: {gap}");
            } else {
                tracing::warn!("this program cannot continue live sagas: {gap}");
            }
        }
        for (saga_id, command_id) in rejected {
            engine.ask_now(saga_id, &command_id).await?;
        }
        Ok(())
    }

    fn gaps(&self, saga: &PgRow, panicked: &mut Panicked) -> Result<Vec<Found>> {
        let lack = match self.kind(saga.try_get("kind")?, saga.try_get("definition_version")?) {
            None => "it is not registered; keep its type beside the new version",
            Some((_, id)) if id.hash != saga.try_get::<&str, _>("definition_hash")? => {
                "its steps have changed; restore them, and give the new ones a new version"
            }
            Some((kind, _)) => return kind.gaps(saga, self, panicked),
        };
        Ok(vec![Found::lack(lack)])
    }

    /// `whose` names the command, and `stored` is the argument that it has had.
    fn gap_of(
        &self,
        whose: &str,
        command: &Command,
        direction: Direction,
        stored: Option<Value>,
    ) -> Option<Found> {
        let Command {
            participant, name, ..
        } = command;
        let Some(handlers) = self.handlers.get(participant) else {
            return Some(Found::lack(format!(
                "{whose} needs the participant {participant}, which is missing"
            )));
        };
        let mut handlers = handlers.as_ref()?.iter();
        let Some(named) =
            handlers.find(|named| named.name == *name && named.direction == direction)
        else {
            return Some(Found::lack(format!(
                "{whose} needs the handler {name} of {participant}, which is missing"
            )));
        };
        let check = |argument: &Value| named.handler.check(&argument.to_string()).err();
        let why = match stored {
            _ if command.needs_results() => None,
            Some(stored) => check(&stored).and(check(&upgraded(&stored, command.payload.clone()))),
            None => check(&command.payload),
        }?;
        Some(
            Found::lack(format!(
                "{whose} sends an argument that the handler {name} of {participant} cannot read"
            ))
            .with(&why),
        )
    }
}

impl<S: Saga<Command = Command>> Kind for Definition<S> {
    fn id(&self) -> DefinitionId {
        Definition::id(self)
    }

    fn has_step(&self, name: &str) -> bool {
        self.steps()
            .iter()
            .any(|it| it.name() == name && !it.is_local() && !it.is_delay())
    }

    fn decider_of(&self, name: &str) -> Option<Decider> {
        let step = self.steps().iter().find(|step| step.name() == name)?;
        step.participant()
            .filter(|_| step.has_wait_limit())
            .map(Decider::Handler)
            .or(step.is_wait().then_some(Decider::Saga))
    }

    fn gaps(&self, saga: &PgRow, program: &Program, panicked: &mut Panicked) -> Result<Vec<Found>> {
        let (at_start, learned): (Value, Option<Value>) =
            (saga.try_get("data")?, saga.try_get("learned")?);
        let lines = Lines(saga.try_get::<Json<_>, _>("lines")?.0);
        let read = read_data::<S>(&at_start, learned.as_ref(), &lines);
        let (at_start, current, mut lost) = match read {
            Ok(read) => read,
            Err(why) => return Ok(vec![Found::lack("its data cannot be read").with(&why)]),
        };
        lost.extend(lost_in_results(self, &lines, program));
        let advice = "read it with #[serde(alias)], or name it in DROPPED_FIELDS";
        let loss = |field| Found::lack(format!("its data loses the field {field}; {advice}"));
        let mut gaps: Vec<_> = lost.iter().map(loss).collect();

        let name: &str = saga.try_get("step")?;
        let Some((at, outstanding)) = self
            .steps()
            .iter()
            .enumerate()
            .find(|(_, step)| step.name() == name)
        else {
            return Ok(vec![Found::lack(format!("it has no step {name}"))]);
        };
        let goes_forward = saga.try_get::<&str, _>("direction")? == Direction::Forward.as_str();
        for (index, step) in self.steps().iter().enumerate() {
            let (key, is_later) = ((S::NAME, S::VERSION, step.name()), index > at);
            if lines.is_left_out(step.name())
                || (is_later && (!goes_forward || panicked.contains(&key) || cfg!(panic = "abort")))
            {
                continue;
            }
            let commands = catch_unwind(AssertUnwindSafe(|| {
                let runs = !is_later || step.applies_to(&current);
                let forward = (runs && goes_forward && index >= at).then(|| step.command(&current));
                let undo = (runs && outstanding.class() != Class::Retriable)
                    .then(|| step.undo_command(step.data_for_undo(&at_start, &current)));
                (forward.flatten(), undo.flatten())
            }));
            panicked.extend(commands.is_err().then_some(key));
            let ((forward, undo), name) = (commands.unwrap_or_default(), step.name());
            gaps.extend(forward.and_then(|command| {
                program.gap_of(
                    &format!("the step {name}"),
                    &command,
                    Direction::Forward,
                    None,
                )
            }));
            gaps.extend(undo.and_then(|command| {
                let stored = Arguments::of_lines(
                    lines.details(STEP_ARGUMENTS, Some(name)),
                    &command,
                    tercet_saga::Direction::Backward,
                );
                program.gap_of(
                    &format!("the undo of {name}"),
                    &command,
                    Direction::Backward,
                    stored,
                )
            }));
        }
        if goes_forward {
            let terms = lines
                .details::<Terms>(SAGA_TERMS, None)
                .into_iter()
                .collect();
            gaps.extend(changes(self.steps().get(at..).unwrap_or_default(), &terms));
        }
        Ok(gaps)
    }
}

/// Returns a saga's data at its start and now, and the stored fields that the program ignores.
fn read_data<S: Saga>(
    at_start: &Value,
    learned: Option<&Value>,
    lines: &Lines,
) -> serde_json::Result<(S::Data, S::Data, BTreeSet<String>)> {
    let (former, mut lost) = (lines.details(FORMER_DATA, None), BTreeSet::new());
    for data in former.iter().chain([at_start]).chain(learned) {
        lost.extend(lost_fields::<S>(data)?);
    }
    let current = S::Data::deserialize(learned.unwrap_or(at_start))?;
    Ok((S::Data::deserialize(at_start)?, current, lost))
}

/// Returns the fields of a saga's results and decisions that the program ignores. Another service may return more.
fn lost_in_results<S: Saga>(
    definition: &Definition<S>,
    lines: &Lines,
    program: &Program,
) -> Vec<String> {
    let is_own = |step: &&Step<S>| {
        !matches!(
            step.participant()
                .and_then(|name| program.handlers.get(name)),
            Some(None)
        )
    };
    let lost = |step: &Step<S>| {
        let decisions = lines.details::<Value>(STEP_DECISION, Some(step.name()));
        let decided = decisions
            .iter()
            .filter_map(|decision| decision.pointer("/body/result"));
        let results = lines.details::<Value>(STEP_RESULT, Some(step.name()));
        results
            .iter()
            .chain(decided)
            .flat_map(|result| step.lost_fields(result))
            .collect::<Vec<_>>()
    };
    definition
        .steps()
        .iter()
        .filter(is_own)
        .flat_map(lost)
        .collect()
}

/// Returns the limits of a saga and of its remaining steps that the program does not keep.
fn changes<S: Saga>(remaining: &[Step<S>], kept: &Terms) -> Vec<Found> {
    let mut limits = vec![("its deadline".to_owned(), kept.deadline(), S::DEADLINE)];
    limits.retain(|(_, _, stated)| !S::KEEPS_TERMS || stated.is_none());
    for step in remaining {
        let sleeps = step.is_delay() || step.has_wait_limit();
        if let Some(limit) = kept.limit(step.name())
            && (!sleeps || (!S::KEEPS_TERMS && step.fixed_limit().is_some()))
        {
            limits.push((
                format!("{}'s limit", step.name()),
                Some(limit),
                step.fixed_limit(),
            ));
        }
    }
    let text = |limit: Option<Duration>| {
        limit.map_or("not stated".to_owned(), |limit| format!("{limit:?}"))
    };
    let change = |(whose, was, is)| Found {
        what: format!("{whose} changes"),
        detail: Some(format!("it was {}, and is {}", text(was), text(is))),
        is_change: true,
    };
    limits
        .into_iter()
        .filter(|(_, was, is)| was != is)
        .map(change)
        .collect()
}
