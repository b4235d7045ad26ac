//! The contents and the positions of what templates/pictures.html draws as SVG.

pub(crate) mod charts;
pub(crate) mod lanes;
pub(crate) mod outline;
mod ruler;
pub(crate) mod steps;

use tercet_client::view::SagaLogView;
use tercet_saga::Entry;

/// Text in an SVG does not wrap, and a name may have 63 characters.
const NAME_CHARS_MAX: usize = 24;

/// The log without the `STEP_UNKNOWN` in which a close lists what it leaves out. A step that was really given up is
/// followed by the compensation.
fn step_lines(log: &[SagaLogView]) -> impl DoubleEndedIterator<Item = &SagaLogView> {
    let is = |line: &SagaLogView, entry: Entry| line.entry == entry.as_str();
    let turned_back = log.iter().position(|line| is(line, Entry::TurnedBack));
    log.iter().enumerate().filter_map(move |(index, line)| {
        (!is(line, Entry::StepUnknown) || Some(index) < turned_back).then_some(line)
    })
}

fn shortened(name: &str) -> String {
    if name.chars().count() <= NAME_CHARS_MAX {
        return name.to_owned();
    }
    name.chars().take(NAME_CHARS_MAX - 1).chain(['…']).collect()
}

/// `part` of `whole` in percent, with two decimals.
fn percent(part: f64, whole: f64) -> f64 {
    if whole > 0.0 {
        ((part / whole).clamp(0.0, 1.0) * 10_000.0).round() / 100.0
    } else {
        0.0
    }
}
