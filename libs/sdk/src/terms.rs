//! Finds what a release changes for the sagas that have started before it.
//!
//! A saga's hash fixes only the names and the order of its steps. Their limits, conditions and arguments are code, which
//! the next release can change while the saga sleeps. So a saga that can sleep stores these *terms* for its own
//! data, at its start and whenever it learns. The check before a deployment works them out again, and names each
//! difference.

use std::{
    collections::{BTreeMap, BTreeSet},
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{Mutex, PoisonError},
};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sqlx::{
    Row as _,
    postgres::PgRow,
    types::{Json, time::OffsetDateTime},
};
use tercet_saga::{Class, Definition, Direction, Saga, Step};
use uuid::Uuid;

use crate::{command::Command, error::Result};

/// Stands for the whole saga, in the place of a step's name.
const SAGA: &str = "";
/// Marks a step whose functions could not be called.
const UNKNOWN: &str = "unknown";
/// Stands for an argument that is made from results, which do not exist at the start.
const FROM_RESULTS: &str = "from results";
const ADVICE: &str = "restore that and raise VERSION, unless it is meant for live sagas too";

/// By step, the value of each term. A term that has its default is left out.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Terms(BTreeMap<String, BTreeMap<String, String>>);

impl Terms {
    /// Returns the terms of a saga with this data, or `None` if it can neither sleep nor has a deadline.
    pub(crate) fn of<S: Saga<Command = Command>>(
        definition: &Definition<S>,
        data: &S::Data,
    ) -> Option<Self> {
        let can_sleep = |step: &Step<S>| step.is_delay() || step.has_wait_limit();
        let has_terms = S::DEADLINE.is_some() || definition.steps().iter().any(can_sleep);
        has_terms.then(|| Self::all(definition, data))
    }

    fn all<S: Saga<Command = Command>>(definition: &Definition<S>, data: &S::Data) -> Self {
        let mut terms = Self::default();
        terms.add(SAGA, owned(definition.terms()));
        for step in definition.steps() {
            let with_data = without_panic::<S, _>(step, || {
                let mut terms = owned(definition.terms_of(step, Some(data)));
                if step.applies_to(data) {
                    terms.extend(of_command("", step.command(data)));
                    terms.extend(of_command("undo's ", step.undo_command(data)));
                }
                terms
            });
            let unknown = || {
                owned(
                    [
                        definition.terms_of(step, None),
                        vec![(UNKNOWN, String::new())],
                    ]
                    .concat(),
                )
            };
            terms.add(step.name(), with_data.unwrap_or_else(unknown));
        }
        terms
    }

    fn add(&mut self, step: &str, terms: Vec<(String, String)>) {
        if !terms.is_empty() {
            self.0.insert(step.to_owned(), terms.into_iter().collect());
        }
    }

    /// Describes what differs in `new`. `matters` gets the names of a step and of one of its terms.
    fn changes(&self, new: &Self, matters: impl Fn(&str, &str) -> bool) -> Vec<String> {
        let (none, mut changes) = (BTreeMap::new(), BTreeSet::new());
        for step in self.0.keys().chain(new.0.keys()) {
            let [old, new] = [self, new].map(|terms| terms.0.get(step).unwrap_or(&none));
            // If a step runs for only one of the two, or its functions have failed, one side lacks the other terms.
            let is_comparable = [UNKNOWN, "condition"]
                .iter()
                .all(|term| old.get(*term) == new.get(*term));
            for term in old.keys().chain(new.keys()).filter(|term| *term != UNKNOWN) {
                let (was, is) = (old.get(term), new.get(term));
                let is_on_both = was.is_some() && is.is_some();
                // The check of the handlers finds out whether they can read a new field.
                let is_new_field = was.is_none() && term.contains('.');
                let whole = term.split('.').next().unwrap_or(term);
                let needs_results = [old, new]
                    .iter()
                    .any(|terms| terms.get(whole).is_some_and(|value| value == FROM_RESULTS));
                if was != is
                    && (is_comparable || is_on_both)
                    && !(is_new_field || needs_results)
                    && matters(step, term)
                {
                    changes.insert(describe(step, term, was, is));
                }
            }
        }
        changes.into_iter().collect()
    }
}

/// Describes what `definition` changes for the rest of a live saga, whose row also has its terms, `left_out` and `now`.
pub(crate) fn changes<S: Saga<Command = Command>>(
    definition: &Definition<S>,
    saga: &PgRow,
    at_start: &S::Data,
    current: &S::Data,
) -> Result<Vec<String>> {
    let (name, left_out): (&str, Vec<String>) = (saga.try_get("step")?, saga.try_get("left_out")?);
    let find = |name: &str| {
        definition
            .steps()
            .iter()
            .enumerate()
            .find(|(_, step)| step.name() == name)
    };
    let Some((at, present)) = find(name) else {
        return Ok(Vec::new());
    };
    let goes_forward = saga.try_get::<&str, _>("direction")? == Direction::Forward.as_str();
    let matters = |step: &str, term: &str| match find(step) {
        None => goes_forward || term == "pauses",
        Some(_) if left_out.iter().any(|name| name == step) => false,
        Some((index, _)) if term.starts_with("undo") => {
            present.class() != Class::Retriable && (goes_forward || index <= at)
        }
        Some((index, _)) => goes_forward && (index > at || (index == at && term != "condition")),
    };
    let mut changes = match saga.try_get::<Option<Json<Terms>>, _>("terms")? {
        Some(Json(old)) => old.changes(&Terms::all(definition, at_start), matters),
        None => changes_without_terms(definition, present, saga, at_start, current)?,
    };
    // Some functions of a step get the data of the start, and others what the saga has learned. So both count.
    if let Some(Json(old)) = saga.try_get::<Option<Json<Terms>>, _>("learned_terms")? {
        let name = |change: &str| change.split(':').next().map(str::to_owned);
        let named: Vec<_> = changes.iter().map(|change| name(change)).collect();
        let learned = old.changes(&Terms::all(definition, current), matters);
        changes.extend(
            learned
                .into_iter()
                .filter(|change| !named.contains(&name(change))),
        );
    }
    Ok(changes)
}

/// A saga without terms has started without a deadline. If it sleeps, an earlier SDK has started it, and its row shows
/// the limit.
fn changes_without_terms<S: Saga>(
    definition: &Definition<S>,
    step: &Step<S>,
    saga: &PgRow,
    at_start: &S::Data,
    current: &S::Data,
) -> Result<Vec<String>> {
    let mut changes = Vec::new();
    if let Some((term, limit)) = definition
        .terms()
        .iter()
        .find(|(term, _)| *term == "deadline")
        && saga.try_get::<&str, _>("direction")? == Direction::Forward.as_str()
    {
        changes.push(describe(SAGA, term, None, Some(limit)));
    }
    let is_stuck = saga.try_get::<Option<&str>, _>("stuck_reason")?.is_some();
    if saga.try_get::<&str, _>("wait")? != "ASLEEP" || is_stuck {
        return Ok(changes);
    }
    let timer: Option<OffsetDateTime> = saga.try_get("next_action_at")?;
    let end = definition.end_of_sleep(step, saga.try_get("step_since")?, at_start, current);
    // A timer that is due may have been brought forward.
    let now: OffsetDateTime = saga.try_get("now")?;
    let timer = timer.filter(|timer| *timer > now);
    if !step.is_delay() && !step.has_wait_limit() {
        changes.push(describe(
            step.name(),
            "limit",
            Some(&"stated".to_owned()),
            None,
        ));
    } else if let Some((was, is)) = timer
        .zip(end)
        .filter(|(was, is)| (*was - *is).whole_seconds() != 0)
    {
        changes.push(describe(
            step.name(),
            "limit",
            Some(&was.to_string()),
            Some(&is.to_string()),
        ));
    }
    Ok(changes)
}

/// Returns whether the text of a gap is one from [`changes`].
pub(crate) fn is_change(text: &str) -> bool {
    text.ends_with(ADVICE)
}

/// Describes a change. Only the text before its colon is the same for all sagas.
fn describe(step: &str, term: &str, was: Option<&String>, is: Option<&String>) -> String {
    let whose = if step == SAGA {
        "its".to_owned()
    } else {
        format!("{step}'s")
    };
    if term.contains("argument") {
        return format!("{whose} {term} changes: {ADVICE}");
    }
    let [was, is] = [was, is].map(|value| value.map_or("not stated", String::as_str));
    format!("{whose} {term} changes: it was {was}, and is {is}; {ADVICE}")
}

/// A step's functions may unwrap what its saga has yet to learn. After a panic, this process does not call them again.
fn without_panic<S: Saga, T>(step: &Step<S>, functions: impl FnOnce() -> T) -> Option<T> {
    static PANICKED: Mutex<BTreeSet<(&str, u32, &str)>> = Mutex::new(BTreeSet::new());
    let panicked = || PANICKED.lock().unwrap_or_else(PoisonError::into_inner);
    let key = (S::NAME, S::VERSION, step.name());
    if cfg!(panic = "abort") || panicked().contains(&key) {
        return None;
    }
    let result = catch_unwind(AssertUnwindSafe(functions)).ok();
    panicked().extend(result.is_none().then_some(key));
    result
}

/// An argument may be large or personal, so only a hash of each field is stored.
fn of_command(prefix: &str, command: Option<Command>) -> Vec<(String, String)> {
    let Some(command) = command else {
        return Vec::new();
    };
    let hash = |value: &Value| {
        let (hash, ..) =
            Uuid::new_v5(&Uuid::nil(), sorted(value).to_string().as_bytes()).as_fields();
        format!("{hash:x}")
    };
    let handler = format!("{}/{}", command.participant, command.name);
    let mut terms = vec![(format!("{prefix}handler"), handler)];
    match &command.payload {
        _ if command.needs_results() => {
            terms.push((format!("{prefix}argument"), FROM_RESULTS.to_owned()));
        }
        Value::Null => {}
        Value::Object(fields) => {
            let term = |(name, value)| (format!("{prefix}argument.{name}"), hash(value));
            terms.extend(fields.iter().map(term));
        }
        whole => terms.push((format!("{prefix}argument"), hash(whole))),
    }
    terms
}

/// Sorts lists and fields, because a `HashSet` or a `HashMap` has another order in each process.
fn sorted(value: &Value) -> Value {
    let mut items: Vec<Value> = match value {
        Value::Array(items) => items.iter().map(sorted).collect(),
        Value::Object(fields) => {
            let field = |(name, value)| json!([name, sorted(value)]);
            fields.iter().map(field).collect()
        }
        single => return single.clone(),
    };
    items.sort_by_cached_key(Value::to_string);
    items.into()
}

fn owned(terms: Vec<(&'static str, String)>) -> Vec<(String, String)> {
    let owned = |(name, value): (&str, _)| (name.to_owned(), value);
    terms.into_iter().map(owned).collect()
}
