//! The confirmed rate and the latency over the offered load, as SVG.

use std::collections::BTreeMap;

use super::results::Results;
use crate::load::summary::Summary;

const TITLE: &str = "Confirmed orders and latency over offered load";
/// The picture has a background of its own, because a page's theme may differ from the system's.
const STYLE: &str = "svg{font:13px sans-serif;color:#1f2328}rect{fill:#fff}text{fill:currentColor}\
line{stroke:#d8dee4}.capacity{stroke:currentColor;stroke-dasharray:2 4}\
polyline{fill:none;stroke:currentColor;stroke-width:2}circle{fill:currentColor}\
.a{color:#0969da}.b{color:#bc4c00}.b polyline{stroke-dasharray:6 3}\
@media(prefers-color-scheme:dark){svg{color:#e6edf3}rect{fill:#0d1117}line:not(.capacity){stroke:#30363d}\
.a{color:#58a6ff}.b{color:#f0883e}}";
const LEFT: f64 = 70.0;
const RIGHT: f64 = 630.0;
const PANEL_HEIGHT: f64 = 170.0;
const UPPER_TOP: f64 = 70.0;
const LOWER_TOP: f64 = 310.0;

/// A label, a CSS class, and the value of a load.
type Series = (&'static str, &'static str, fn(&Summary) -> f64);

/// `None` without at least two rates. Of several loads at one rate, the last one is drawn.
pub(super) fn draw(results: &Results) -> Option<String> {
    // A short step with a long latency ends before its confirmed rate is steady.
    let is_too_short = |it: &Summary| {
        it.latency_ms.p99 / 1_000.0 > it.seconds / 4.0 && results.capacity_steps.contains(it)
    };
    let loads = results
        .loads()
        .filter(|it| it.accepted > 0 && !is_too_short(it));
    let loads: BTreeMap<u32, &Summary> = loads.map(|it| (it.rate, it)).collect();
    let loads: Vec<&Summary> = loads.into_values().collect();
    if loads.len() < 2 {
        return None;
    }
    let x = Axis::logarithmic(loads.iter().map(|it| f64::from(it.rate)), LEFT, RIGHT);
    let bottom = LOWER_TOP + PANEL_HEIGHT;
    let most = loads
        .iter()
        .map(|it| it.confirmed_per_second)
        .fold(1.0, f64::max);
    let rates = Axis::linear(most, UPPER_TOP + PANEL_HEIGHT, UPPER_TOP);
    let latencies = loads
        .iter()
        .flat_map(|it| [it.latency_ms.p50, it.latency_ms.p99]);
    let latencies = Axis::logarithmic(latencies, bottom, LOWER_TOP);
    let description = loads
        .iter()
        .map(|it| format!("At {} per second: {}.", it.rate, it.brief()));
    let mut parts = vec![
        r#"<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 720 535" role="img" aria-labelledby="title desc">"#.to_owned(),
        format!(r#"<title id="title">{TITLE}</title>"#),
        format!(r#"<desc id="desc">{}</desc>"#, description.collect::<Vec<_>>().join(" ")),
        format!(r#"<style>{STYLE}</style><rect width="720" height="535"/>"#),
        format!(r#"<text x="{LEFT}" y="26" font-size="16" font-weight="bold">{TITLE}</text>"#),
        panel("Confirmed per second", &x, &rates, &loads, &[("confirmed", "a", |it| it.confirmed_per_second)]),
        panel(
            "Latency of accepted orders, ms (logarithmic)",
            &x,
            &latencies,
            &loads,
            &[("p50", "a", |it| it.latency_ms.p50), ("p99", "b", |it| it.latency_ms.p99)],
        ),
        text(LEFT.midpoint(RIGHT), bottom + 42.0, "middle", "Orders offered per second (logarithmic)"),
    ];
    if let Some(capacity) = results
        .capacity
        .filter(|_| !results.capacity_steps.is_empty())
    {
        let at = x.position(capacity.into());
        for top in [UPPER_TOP, LOWER_TOP] {
            let end = top + PANEL_HEIGHT;
            parts.push(format!(
                r#"<line class="capacity" x1="{at:.1}" x2="{at:.1}" y1="{top}" y2="{end}"/>"#
            ));
        }
        parts.push(text(
            at + 6.0,
            UPPER_TOP + PANEL_HEIGHT - 8.0,
            "start",
            &format!("capacity: {capacity}"),
        ));
    }
    Some(parts.join("\n") + "\n</svg>")
}

fn panel(title: &str, x: &Axis, y: &Axis, loads: &[&Summary], series: &[Series]) -> String {
    let (bottom, top) = (y.from, y.to);
    let mut parts = vec![text(LEFT, top - 12.0, "start", title)];
    for &tick in &x.ticks {
        let at = x.position(tick);
        parts.push(format!(
            r#"<line x1="{at:.1}" x2="{at:.1}" y1="{top}" y2="{bottom}"/>"#
        ));
        parts.push(text(at, bottom + 18.0, "middle", &tick.to_string()));
    }
    for &tick in &y.ticks {
        let at = y.position(tick);
        parts.push(format!(
            r#"<line x1="{LEFT}" x2="{RIGHT}" y1="{at:.1}" y2="{at:.1}"/>"#
        ));
        parts.push(text(LEFT - 8.0, at + 4.0, "end", &tick.to_string()));
    }
    let mut label_y = f64::MAX;
    for (label, class, value) in series {
        let points = loads
            .iter()
            .map(|it| (x.position(it.rate.into()), y.position(value(it))));
        let line: Vec<_> = points
            .clone()
            .map(|(x, y)| format!("{x:.1},{y:.1}"))
            .collect();
        parts.push(format!(
            r#"<g class="{class}"><polyline points="{}"/>"#,
            line.join(" ")
        ));
        parts.extend(
            points
                .clone()
                .map(|(x, y)| format!(r#"<circle cx="{x:.1}" cy="{y:.1}" r="3"/>"#)),
        );
        let (last_x, last_y) = points.clone().next_back().unwrap_or_default();
        // Above the previous label, also where two lines end at the same height.
        label_y = (last_y + 4.0).min(label_y - 14.0);
        parts.push(text(last_x + 10.0, label_y, "start", label) + "</g>");
    }
    parts.join("\n")
}

fn text(x: f64, y: f64, anchor: &str, text: &str) -> String {
    format!(r#"<text x="{x:.1}" y="{y:.1}" text-anchor="{anchor}">{text}</text>"#)
}

/// Its first tick is at the coordinate `from`, and its last one at `to`.
struct Axis {
    ticks: Vec<f64>,
    scale: fn(f64) -> f64,
    from: f64,
    to: f64,
}

impl Axis {
    /// From 0 to at least `most`.
    fn linear(most: f64, from: f64, to: f64) -> Self {
        let step = round_numbers()
            .find(|step| step * 5.0 >= most)
            .unwrap_or(most);
        let ticks = (0..=5)
            .map(|it| f64::from(it) * step)
            .take_while(|it| it - step < most);
        Self {
            ticks: ticks.collect(),
            scale: |it| it,
            from,
            to,
        }
    }

    fn logarithmic(values: impl Iterator<Item = f64>, from: f64, to: f64) -> Self {
        let (least, most) = values.fold((f64::MAX, 1.0), |(least, most), it| {
            (it.min(least), it.max(most))
        });
        let first = round_numbers()
            .take_while(|it| *it <= least)
            .last()
            .unwrap_or(1.0);
        let last = round_numbers()
            .find(|it| *it >= most && *it > first)
            .unwrap_or(most);
        let ticks = round_numbers().filter(|it| (first..=last).contains(it));
        Self {
            ticks: ticks.collect(),
            scale: |it| it.max(1.0).ln(),
            from,
            to,
        }
    }

    fn position(&self, value: f64) -> f64 {
        let scaled = |tick: Option<&f64>| (self.scale)(tick.copied().unwrap_or_default());
        let (first, last) = (scaled(self.ticks.first()), scaled(self.ticks.last()));
        self.from + (self.to - self.from) * ((self.scale)(value) - first) / (last - first)
    }
}

/// 1, 2, 5, 10, 20, …
fn round_numbers() -> impl Iterator<Item = f64> {
    (0..8).flat_map(|power| [1, 2, 5].map(|it| f64::from(it * 10_u32.pow(power))))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::Percentiles;

    fn results(loads: &[(u32, f64, f64)]) -> Results {
        let step = |&(rate, confirmed_per_second, p50): &(u32, f64, f64)| Summary {
            rate,
            seconds: 4.0,
            accepted: 1,
            confirmed_per_second,
            latency_ms: Percentiles {
                p50,
                p95: p50,
                p99: p50 * 10.0,
            },
            ..Summary::default()
        };
        Results {
            capacity: Some(1_000),
            capacity_steps: loads.iter().map(step).collect(),
            ..Results::default()
        }
    }

    #[test]
    fn points_are_sorted_and_placed_on_their_axes() {
        let svg = draw(&results(&[
            (10_000, 500.0, 100.0),
            (100, 100.0, 10.0),
            (2_000, 1.0, 101.0), // too short for its latency
            (1_000, 500.0, 10.0),
        ]))
        .unwrap();
        for expected in [
            r#"points="70.0,206.0 350.0,70.0 630.0,70.0""#,
            r#"points="70.0,480.0 350.0,480.0 630.0,395.0""#,
            r#"points="70.0,395.0 350.0,395.0 630.0,310.0""#,
            r#"class="capacity" x1="350.0""#,
            "At 100 per second: 100 confirmed per second, p50 10 ms, p99 100 ms",
        ] {
            assert!(svg.contains(expected), "{expected} is not in {svg}");
        }
    }

    #[test]
    fn one_rate_has_no_plot_and_zeros_are_drawn() {
        assert_eq!(draw(&results(&[(100, 1.0, 1.0), (100, 2.0, 2.0)])), None);
        let svg = draw(&results(&[(1, 0.0, 0.0), (2, 0.0, 0.0)])).unwrap();
        assert!(!svg.contains("NaN") && !svg.contains("inf"), "{svg}");
    }
}
