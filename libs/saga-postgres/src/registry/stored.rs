//! A saga's row with the types of its definition.

use tercet_saga::{Definition, Entry, Instance, LogEntry, Saga, Saved, Transition, Unrunnable};
use time::OffsetDateTime;

use crate::{
    error::Error,
    participants::SagaRef,
    store::{FORMER_DATA, History, Note, STEP_RESULT, SagaRow, State, read_data},
};

/// A saga as it was before a transition.
pub(super) struct Stored<S: Saga> {
    pub(super) saga: SagaRef,
    pub(super) before: Instance<S::Data>,
    pub(super) now: OffsetDateTime,
    pub(super) was_quarantined: bool,
    saved_at: OffsetDateTime,
    pub(super) history: History,
    pub(super) former_data: Vec<(String, S::Data)>,
}

impl<S: Saga> Stored<S> {
    pub(super) fn read(row: SagaRow) -> Result<Self, Error> {
        let state @ State {
            was_quarantined,
            saved_at,
            ..
        } = row.state?;
        let mut before = state.typed::<S>()?;
        // The quarantine may have moved the timer beyond the step's deadline, and the outcome may have come in time.
        // So the timer counts as one that no engine has fired: the saga then asks before it gives up.
        if was_quarantined && before.next_action_at.is_some_and(|at| at <= row.now) {
            before.next_action_at = Some(before.step_since);
        }
        let parse = |(step, json): &(String, String)| {
            read_data::<S>(before.saga_id, "former data", json).map(|data| (step.clone(), data))
        };
        let former_data = row.history.former_data.iter().map(parse);
        Ok(Self {
            former_data: former_data.collect::<Result<_, _>>()?,
            saga: row.saga,
            before,
            now: row.now,
            history: row.history,
            was_quarantined,
            saved_at,
        })
    }

    pub(super) fn by<'a>(&'a self, definition: &'a Definition<S>) -> Saved<'a, S> {
        Saved::new(definition, &self.before)
            .at(self.saved_at)
            .left_out(&self.history.left_out)
            .blocked(self.history.was_blocked)
            .restored(self.history.was_restored)
            .behind(self.history.is_behind)
            .terms(&self.history.terms)
            .results(&self.history.results)
            .former_data(&self.former_data)
    }

    /// Moves on to the end of a transition, so that another one can follow it in the same commit. Returns a line with
    /// the former data, if the transition has changed the data and an undo may need that.
    pub(super) fn follow(
        &mut self,
        definition: &Definition<S>,
        transition: &Transition<S>,
        notes: &[Note],
    ) -> Result<Option<Note>, Error> {
        for note in notes.iter().filter(|note| note.entry == STEP_RESULT) {
            (self.history.results).insert(note.step.clone(), serde_json::from_str(&note.detail)?);
        }
        let left_out = transition.log.iter().filter(|line| line.is_left_out());
        (self.history.left_out).extend(left_out.map(|line| line.step.clone()));
        let (mut note, former) = (None, self.before.current());
        if definition.needs_former_data() && former != transition.instance.current() {
            note = Some(self.note(FORMER_DATA, serde_json::to_string(former)?));
            (self.former_data).push((self.before.step.clone(), former.clone()));
        }
        self.before = transition.instance.clone();
        Ok(note)
    }

    pub(super) fn note(&self, entry: &'static str, detail: String) -> Note {
        Note {
            entry,
            step: self.before.step.clone(),
            direction: self.before.direction,
            command_id: self.before.command_id.clone(),
            detail,
        }
    }

    pub(super) fn unrunnable(&self, source: Unrunnable) -> Error {
        let saga_id = self.saga.saga_id;
        Error::Unrunnable { saga_id, source }
    }
}

/// The timeline's entry for the end of a quarantine.
pub(super) fn end_of_quarantine<D>(instance: &Instance<D>) -> LogEntry {
    LogEntry {
        entry: Entry::Unstuck,
        step: instance.step.clone(),
        direction: instance.direction,
        command_id: instance.command_id.clone(),
        detail: "it can be run again".to_owned(),
    }
}
