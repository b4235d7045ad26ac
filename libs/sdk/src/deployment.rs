//! Checks whether a program can continue the live sagas: it must read their data, have their remaining handlers,
//! and keep [their terms](crate::terms).

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    fmt,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
};

use serde::Deserialize as _;
use serde_json::Value;
use sqlx::{PgConnection, PgPool, Row as _, postgres::PgRow};
use tercet_participant::Direction;
use tercet_saga::{
    COMMAND_REJECTED, Class, Definition, DefinitionId, STEP_LEFT_OUT, Saga, lost_fields,
};
use tercet_saga_postgres::{
    Engine, Error::StepsChanged, FORMER_DATA, LEARNED_TERMS, SAGA_TERMS, admin::SagaView,
};
use uuid::Uuid;

use crate::{command::Command, error::Result, participant::Named, terms};

/// In the order of the index of live sagas.
const LIVE: &str = "
    SELECT *, clock_timestamp() AS now, ARRAY(SELECT step FROM saga_log WHERE saga_id = sagas.id AND entry = $2) AS left_out,
           (SELECT detail::jsonb FROM saga_log WHERE saga_id = sagas.id AND entry = $3 LIMIT 1) AS terms,
           (SELECT detail::jsonb FROM saga_log WHERE saga_id = sagas.id AND entry = $4 ORDER BY seq DESC LIMIT 1) AS learned_terms,
           ARRAY(SELECT detail::jsonb FROM saga_log WHERE saga_id = sagas.id AND entry = $5) AS former_data
      FROM sagas
     WHERE status IN ('RUNNING', 'COMPENSATING') AND subject_id >= $1 ORDER BY subject_id LIMIT 500";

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

/// Something that live sagas need and the program lacks, such as a handler, a version of their steps, or the limit that
/// they have started with.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Gap {
    /// A description that names the sagas' kind and version, what is missing, and what to do.
    pub text: String,
    /// The number of live sagas that have this gap.
    pub sagas: u64,
    /// The id of one saga that has this gap, as an example.
    pub saga_id: Uuid,
    /// Whether the sagas can continue, but with another limit, condition, handler or argument than they have started
    /// with. Accept such a gap if the change is meant for them too.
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

/// A definition, without its types.
pub(crate) trait Kind: Send + Sync {
    fn id(&self) -> DefinitionId;
    fn has_step(&self, name: &str) -> bool;
    fn gaps(&self, saga: &PgRow, program: &Program, panicked: &mut Panicked)
    -> Result<Vec<String>>;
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
                .bind(STEP_LEFT_OUT)
                .bind(SAGA_TERMS)
                .bind(LEARNED_TERMS)
                .bind(FORMER_DATA)
                .fetch_all(&mut *conn)
                .await?
            {
                let (saga_id, found) = (saga.try_get("id")?, self.gaps(&saga, &mut panicked)?);
                if found.iter().all(|text| terms::is_change(text))
                    && saga.try_get::<Option<&str>, _>("stuck_reason")? == Some(COMMAND_REJECTED)
                {
                    rejected.push((saga_id, saga.try_get("command_id")?));
                }
                for text in found {
                    // A parser's message has the value, which differs from saga to saga.
                    let key = text.split([':']).take(2).collect();
                    gaps.entry(key)
                        .or_insert(Gap {
                            is_change: terms::is_change(&text),
                            text,
                            sagas: 0,
                            saga_id,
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

    fn gaps(&self, saga: &PgRow, panicked: &mut Panicked) -> Result<Vec<String>> {
        let (name, version): (&str, i32) =
            (saga.try_get("kind")?, saga.try_get("definition_version")?);
        let gaps = match self.kind(name, version) {
            None => vec!["it is not registered; keep its type beside the new version".to_owned()],
            Some((_, id)) if id.hash != saga.try_get::<&str, _>("definition_hash")? => {
                vec![
                    "its steps have changed; restore them, and give the new ones a new version"
                        .to_owned(),
                ]
            }
            Some((kind, _)) => kind.gaps(saga, self, panicked)?,
        };
        Ok(gaps
            .iter()
            .map(|it| format!("{name} version {version}: {it}"))
            .collect())
    }

    fn gap_of(&self, command: &Command, direction: Direction) -> Option<String> {
        let Command {
            participant, name, ..
        } = command;
        let Some(handlers) = self.handlers.get(participant) else {
            return Some(format!(
                "needs the participant {participant}, which is missing"
            ));
        };
        let Some(named) = handlers
            .as_ref()?
            .iter()
            .find(|it| it.name == *name && it.direction == direction)
        else {
            return Some(format!(
                "needs the handler {name} of {participant}, which is missing"
            ));
        };
        let why = named
            .handler
            .check(&command.payload.to_string())
            .err()
            .filter(|_| !command.needs_results())?;
        Some(format!(
            "sends an argument that the handler {name} of {participant} cannot read: {why}"
        ))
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

    fn gaps(
        &self,
        saga: &PgRow,
        program: &Program,
        panicked: &mut Panicked,
    ) -> Result<Vec<String>> {
        let (at_start, learned): (Value, Option<Value>) =
            (saga.try_get("data")?, saga.try_get("learned")?);
        let current = learned.as_ref().unwrap_or(&at_start);
        let former: Vec<Value> = saga.try_get("former_data")?;
        let read = || {
            let forms = former.iter().chain([&at_start]).chain(&learned);
            let lost =
                forms.map(|data| S::Data::deserialize(data).and_then(|_| lost_fields::<S>(data)));
            serde_json::Result::Ok((
                S::Data::deserialize(&at_start)?,
                S::Data::deserialize(current)?,
                lost.collect::<serde_json::Result<Vec<_>>>()?,
            ))
        };
        let (at_start, current, lost) = match read() {
            Ok(read) => read,
            Err(why) => return Ok(vec![format!("its data cannot be read: {why}")]),
        };
        let lost: HashSet<_> = lost.into_iter().flatten().collect();
        let advice = "read it with #[serde(alias)], or name it in DROPPED_FIELDS";
        let mut gaps: Vec<_> = lost
            .iter()
            .map(|it| format!("its data loses the field {it}; {advice}"))
            .collect();

        let (name, left_out): (&str, Vec<String>) =
            (saga.try_get("step")?, saga.try_get("left_out")?);
        let Some((at, outstanding)) = self
            .steps()
            .iter()
            .enumerate()
            .find(|(_, it)| it.name() == name)
        else {
            return Ok(vec![format!("it has no step {name}")]);
        };
        let goes_forward = saga.try_get::<&str, _>("direction")? == Direction::Forward.as_str();
        for (index, step) in self.steps().iter().enumerate() {
            let key = (S::NAME, S::VERSION, step.name());
            let is_later = index > at;
            if left_out.iter().any(|it| it == step.name())
                || (is_later && (!goes_forward || panicked.contains(&key) || cfg!(panic = "abort")))
            {
                continue;
            }
            let commands = catch_unwind(AssertUnwindSafe(|| {
                let runs = !is_later || step.applies_to(&current);
                let forward = (runs && goes_forward && index >= at).then(|| step.command(&current));
                let undo = (runs && outstanding.class() != Class::Retriable)
                    .then(|| step.undo_command(step.data_for_undo(&at_start, &current)));
                [
                    (forward.flatten(), Direction::Forward, "step"),
                    (undo.flatten(), Direction::Backward, "undo of"),
                ]
            }));
            panicked.extend(commands.is_err().then_some(key));
            for (command, direction, what) in commands.into_iter().flatten() {
                let gap = command.and_then(|it| program.gap_of(&it, direction));
                gaps.extend(gap.map(|it| format!("the {what} {} {it}", step.name())));
            }
        }
        // A change to a handler that is missing, or to data that is lost, would only repeat that gap.
        if gaps.is_empty() {
            return terms::changes(self, saga, &at_start, &current);
        }
        Ok(gaps)
    }
}
