//! Three bar charts of the last hour, with a column for each minute.

use serde_json::{Value, json};
use tercet_client::view::figure;
use tercet_contracts::order::v1::Minute;

use super::percent;

/// A name, a CSS class, and a minute's part of the column. The first is at the bottom.
type Series = (&'static str, &'static str, fn(&Minute) -> f64);

/// Not named like the states: an order that was cancelled later has succeeded here, and is missing from the sales.
const ENDINGS: &[Series] = &[
    ("succeeded", "good", |it| it.confirmed_count.into()),
    ("failed", "bad", |it| it.cancelled_count.into()),
    ("unfinished", "warn", |it| it.unfinished_count.into()),
];
const LATENCY: &[Series] = &[
    ("median", "strong", |it| it.latency_p50_seconds),
    ("p99", "light", |it| {
        it.latency_p99_seconds - it.latency_p50_seconds
    }),
];
const BACKLOG: &[Series] = &[("unfinished", "warn", |it| it.backlog_count.into())];

pub(crate) fn of(minutes: &[Minute]) -> Vec<Value> {
    let count =
        |(name, _, part): &Series| format!("{} {name}", minutes.iter().map(part).sum::<f64>());
    let endings: Vec<_> = ENDINGS.iter().map(count).collect();
    let seconds = |value| figure("_seconds", value);
    let latest = minutes.iter().rfind(|it| it.latency_p99_seconds > 0.0);
    let latency = latest.map_or_else(
        || "No order has finished".to_owned(),
        |it| {
            let (median, p99) = (
                seconds(it.latency_p50_seconds),
                seconds(it.latency_p99_seconds),
            );
            format!("Latest minute with orders: median {median}, p99 {p99}")
        },
    );
    let backlog = minutes.last().map_or(0, |it| it.backlog_count);
    vec![
        chart("Checkouts", &endings.join(", "), minutes, ENDINGS, |it| {
            it.to_string()
        }),
        chart("Latency", &latency, minutes, LATENCY, seconds),
        chart(
            "Backlog",
            &format!("{backlog} unfinished now"),
            minutes,
            BACKLOG,
            |it| it.to_string(),
        ),
    ]
}

fn chart(
    title: &str,
    summary: &str,
    minutes: &[Minute],
    series: &[Series],
    unit: impl Fn(f64) -> String,
) -> Value {
    let height = |minute: &Minute| series.iter().map(|(_, _, part)| part(minute)).sum::<f64>();
    let highest = minutes.iter().map(height).fold(0.0, f64::max);
    let top = axis_top(highest);
    let mut bars = Vec::new();
    for (column, minute) in minutes.iter().enumerate() {
        let mut sum = 0.0;
        for (_, tone, part) in series.iter().filter(|(_, _, part)| part(minute) > 0.0) {
            sum += part(minute);
            let (y, height) = (percent(top - sum, top), percent(part(minute), top));
            bars.push(json!({ "x": column, "y": y, "height": height, "tone": tone }));
        }
    }
    let ticks = [top, top / 2.0, 0.0].map(|it| if it > 0.0 { unit(it) } else { "0".to_owned() });
    let legend = series
        .iter()
        .map(|(name, tone, _)| json!({ "name": name, "tone": tone }));
    json!({
        "title": title,
        "summary": summary,
        "highest": unit(highest),
        "ticks": ticks,
        "columns": minutes.len(),
        "bars": bars,
        "legend": legend.collect::<Vec<_>>(),
    })
}

/// The next round number whose half is round too. Counts and seconds both get whole halves from 2 on.
fn axis_top(highest: f64) -> f64 {
    if highest <= 0.0 {
        return 2.0;
    }
    let unit = 10_f64.powf((highest / 2.0).log10().floor()).max(0.001);
    let top = (highest / 2.0 / unit).ceil() * unit * 2.0;
    if highest >= 1.0 { top.max(2.0) } else { top }
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn endings_are_stacked_below_the_highest_minute() {
        let minute = |confirmed_count, cancelled_count| Minute {
            confirmed_count,
            cancelled_count,
            ..Default::default()
        };
        let chart = &of(&[minute(3, 1), minute(0, 0), minute(2, 0)])[0];
        assert_eq!(chart["summary"], "5 succeeded, 1 failed, 0 unfinished");
        assert_eq!(chart["ticks"], json!(["4", "2", "0"]));
        assert_eq!(
            [1.0, 7.0, 130.0].map(|it| axis_top(it).to_string()),
            ["2", "8", "140"]
        );
        assert_eq!(
            chart["bars"],
            json!([
                { "x": 0, "y": 25.0, "height": 75.0, "tone": "good" },
                { "x": 0, "y": 0.0, "height": 25.0, "tone": "bad" },
                { "x": 2, "y": 50.0, "height": 50.0, "tone": "good" },
            ])
        );
    }
}
