//! The scale below the lanes, with its ticks on round times.

use serde_json::{Value, json};

use super::percent;

/// More labels would overlap on a phone.
const STEPS_MAX: u32 = 4;
/// Each with its length in seconds, and the steps that look round in it.
const UNITS: [(&str, f64, &[u32]); 5] = [
    ("ms", 0.001, &[1, 2, 5, 10, 20, 50, 100, 200, 500]),
    ("s", 1.0, &[1, 2, 5, 10, 15, 30]),
    ("min", 60.0, &[1, 2, 5, 10, 15, 30]),
    ("h", 3_600.0, &[1, 2, 3, 6, 12]),
    ("days", 86_400.0, &[2, 5, 10, 20, 50, 100, 200, 500]),
];

/// From 0 to at most `total` seconds.
pub(super) fn ticks(total: f64) -> Vec<Value> {
    let mut steps = UNITS
        .iter()
        .flat_map(|(unit, length, steps)| steps.iter().map(move |step| (unit, length, step)));
    let step =
        steps.find(|(_, length, step)| total < **length * f64::from(**step * (STEPS_MAX + 1)));
    let later = step.into_iter().flat_map(|(unit, length, step)| {
        let counts = (1..=STEPS_MAX).map(move |number| number * step);
        let seconds = move |count: u32| length * f64::from(count);
        counts
            .filter(move |count| seconds(*count) <= total)
            .map(move |count| json!({ "x": percent(seconds(count), total), "label": label(count, unit) }))
    });
    [json!({ "x": 0.0, "label": "0" })]
        .into_iter()
        .chain(later)
        .collect()
}

fn label(count: u32, unit: &str) -> String {
    match unit {
        "ms" if count >= 1_000 => format!("{} s", f64::from(count) / 1_000.0),
        _ => format!("{count} {unit}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ticks_fall_on_round_times() {
        for (total, expected) in [
            (0.0, "0"),
            (0.037, "0, 10 ms, 20 ms, 30 ms"),
            (1.6, "0, 500 ms, 1 s, 1.5 s"),
            (32.8, "0, 10 s, 20 s, 30 s"),
            (200.0, "0, 1 min, 2 min, 3 min"),
            (700_000.0, "0, 2 days, 4 days, 6 days, 8 days"),
        ] {
            let ticks = ticks(total);
            let labels: Vec<_> = ticks
                .iter()
                .map(|it| it["label"].as_str().unwrap())
                .collect();
            assert_eq!(labels.join(", "), expected);
        }
    }
}
