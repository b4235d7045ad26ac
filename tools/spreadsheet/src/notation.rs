//! Decides between two ways to read a column: `1,234` and `01/02/2026` are read like the values that have only
//! one meaning.

use crate::{Problem, problem::Cell};

pub(crate) trait Notation: Copy + PartialEq {
    const BOTH: [Self; 2];
    /// The option that selects one.
    const OPTION: &'static str;
    /// The name of such a value, and how to write one.
    const EXPECTED: (&'static str, &'static str);
    /// The possible meanings of an ambiguous value, and how to decide.
    const AMBIGUOUS: (&'static str, &'static str);
    fn describe(self) -> &'static str;
}

#[derive(Debug, Clone)]
pub(crate) struct Choice<N> {
    /// With the option or the value that decided.
    decided: Option<(N, String)>,
}

impl<N: Notation> Choice<N> {
    pub(crate) fn new(given: Option<N>) -> Self {
        Self {
            decided: given.map(|notation| (notation, N::OPTION.to_owned())),
        }
    }

    pub(crate) fn get(&self) -> Option<N> {
        self.decided.as_ref().map(|(notation, _)| *notation)
    }

    /// Nothing if the value is ambiguous so far.
    pub(crate) fn read<T: PartialEq>(
        &mut self,
        cell: Cell<'_>,
        parse: impl Fn(N) -> Option<T>,
    ) -> Result<Option<T>, Problem> {
        if let Some(value) = self.get().and_then(&parse) {
            return Ok(Some(value));
        }
        let (notation, value) = match N::BOTH.map(|it| Some((it, parse(it)?))) {
            [None, None] => return Err(cell.problem(N::EXPECTED.0, N::EXPECTED.1)),
            [Some((_, one)), Some((_, other))] => return Ok((one == other).then_some(one)),
            [Some(only), None] | [None, Some(only)] => only,
        };
        if let Some((decided, by)) = &self.decided {
            let what = format!(
                "has {}, but {by} has {}",
                notation.describe(),
                decided.describe()
            );
            return Err(cell.problem(&what, "use one notation for the whole file"));
        }
        self.decided = Some((notation, format!("{} in row {}", cell.quoted(), cell.row)));
        Ok(Some(value))
    }
}

pub(crate) fn ambiguous<N: Notation>(cell: Cell<'_>) -> Problem {
    let (meanings, remedy) = N::AMBIGUOUS;
    cell.problem(&format!("{meanings}, and no other row decides it"), remedy)
}
