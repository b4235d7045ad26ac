//! The result of independent arrivals.

use std::{collections::BTreeMap, ops::Range, time::Duration};

use anyhow::ensure;
use serde::Serialize;
use tercet_client::screen::TextStyle;

use super::{
    Percentiles,
    calls::{OfferedOrder, State},
    report::line,
    round::rate,
    usage::Usage,
};

/// In the first moments of a load, no order can be confirmed yet.
const LEAD_IN_MAX: Duration = Duration::from_secs(1);

/// The calls that were planned in a period, and what became of them.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
pub(super) struct Summary {
    /// The mean rate of the arrivals.
    pub(super) rate: u32,
    pub(super) seconds: f64,
    /// Each is accepted, refused or failed.
    pub(super) offered: usize,
    pub(super) refused: usize,
    pub(super) failed: usize,
    /// The number of failed calls by error.
    pub(super) errors: BTreeMap<String, usize>,
    /// Each is confirmed, cancelled or unfinished.
    pub(super) accepted: usize,
    pub(super) confirmed: usize,
    pub(super) cancelled: usize,
    pub(super) unfinished: usize,
    /// Confirmations that arrived within the period, after its lead-in.
    pub(super) confirmed_per_second: f64,
    /// Of accepted orders, from the planned moment of sending until the generator reads the result.
    pub(super) latency_ms: Percentiles,
    /// From the planned moment until the generator began the call.
    pub(super) sent_late_ms: Percentiles,
    pub(super) processes: Vec<Usage>,
}

impl Summary {
    /// Without `rate` and `processes`.
    pub(super) fn of(calls: &[OfferedOrder], period: &Range<Duration>, now: Duration) -> Self {
        let duration = period.end.saturating_sub(period.start);
        let lead_in = LEAD_IN_MAX.min(duration / 5);
        let counted = period.start + lead_in..period.end;
        let confirmations = calls
            .iter()
            .filter(|it| matches!(it.state, State::Confirmed(at) if counted.contains(&at)));
        let calls = calls.iter().filter(|it| period.contains(&it.planned));
        let mut summary = Self {
            seconds: duration.as_secs_f64(),
            offered: calls.clone().count(),
            confirmed_per_second: rate(
                confirmations.count(),
                duration.saturating_sub(lead_in).as_secs_f64(),
            ),
            latency_ms: Percentiles::of(calls.clone().filter_map(|it| it.latency(now)).collect()),
            sent_late_ms: Percentiles::of(calls.clone().map(|it| it.late).collect()),
            ..Self::default()
        };
        for call in calls {
            *match &call.state {
                State::Sent => summary.errors.entry("no response".to_owned()).or_default(),
                State::Failed(error) => summary.errors.entry(error.clone()).or_default(),
                State::Refused => &mut summary.refused,
                State::Accepted => &mut summary.unfinished,
                State::Confirmed(_) => &mut summary.confirmed,
                State::Cancelled(_) => &mut summary.cancelled,
            } += 1;
        }
        summary.failed = summary.errors.values().sum();
        summary.accepted = summary.confirmed + summary.cancelled + summary.unfinished;
        summary
    }

    pub(super) fn ensure_finished(&self) -> anyhow::Result<()> {
        let (unfinished, accepted) = (self.unfinished, self.accepted);
        ensure!(
            unfinished == 0,
            "{unfinished} of {accepted} accepted orders did not finish in time"
        );
        Ok(())
    }

    /// For a line of progress.
    pub(super) fn brief(&self) -> String {
        let Self {
            confirmed_per_second,
            latency_ms: Percentiles { p50, p99, .. },
            refused,
            failed,
            ..
        } = self;
        format!(
            "{confirmed_per_second:.0} confirmed per second, p50 {p50:.0} ms, p99 {p99:.0} ms, {refused} refused, {failed} failed"
        )
    }

    pub(super) fn draw(&self, style: TextStyle) -> String {
        let per_second = |what: &str, count: usize| {
            let value = format!("{:.0}", rate(count, self.seconds));
            line(
                style,
                &format!("{what} per second"),
                &value,
                &format!("{count} in {:.0} s", self.seconds),
            )
        };
        let ms = |what: &str, it: Percentiles| {
            line(
                style,
                what,
                &format!("{:.1} ms", it.p50),
                &format!("p95 {:.1}, p99 {:.1}", it.p95, it.p99),
            )
        };
        let mut lines = vec![
            per_second("offered", self.offered),
            per_second("accepted", self.accepted),
            per_second("refused", self.refused),
            line(style, "failed calls", &self.failed.to_string(), ""),
        ];
        lines.extend(
            self.errors
                .iter()
                .map(|(error, count)| line(style, "", &count.to_string(), error)),
        );
        let Self {
            confirmed,
            cancelled,
            unfinished,
            ..
        } = self;
        let endings = format!(
            "in the end: {confirmed} confirmed, {cancelled} cancelled, {unfinished} unfinished"
        );
        lines.extend([
            line(
                style,
                "confirmed per second",
                &format!("{:.0}", self.confirmed_per_second),
                &endings,
            ),
            ms("latency of accepted orders", self.latency_ms),
            ms("sent late by", self.sent_late_ms),
            draw_usage(&self.processes, style),
        ]);
        lines.join("\n")
    }
}

pub(super) fn draw_usage(processes: &[Usage], style: TextStyle) -> String {
    let lines = processes.iter().map(|usage| {
        let cpu = usage
            .cpu_percent
            .map_or("–".to_owned(), |it| format!("{it:.0} %"));
        let memory = usage.memory_mb.map(|it| {
            format!(
                "memory {:.0} → {:.0} MB, peak {:.0}",
                it.start, it.end, it.peak
            )
        });
        line(
            style,
            &format!("CPU of {}", usage.process),
            &cpu,
            &memory.unwrap_or_default(),
        )
    });
    lines.collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::{
        super::calls::tests::{call, ms},
        *,
    };

    #[test]
    fn calls_count_by_their_plan_and_confirmations_by_their_arrival() {
        let calls = [
            call(0, State::Confirmed(ms(5_000))), // before the period, confirmed in it
            call(2_000, State::Confirmed(ms(2_100))), // in the lead-in
            call(3_000, State::Confirmed(ms(3_200))),
            call(4_000, State::Cancelled(ms(4_300))),
            call(5_000, State::Refused),
            call(6_000, State::Failed("INTERNAL".to_owned())),
            call(7_000, State::Sent),
            call(8_000, State::Accepted),
            call(10_900, State::Confirmed(ms(11_300))), // confirmed after it
            call(11_000, State::Refused),
        ];
        let it = Summary::of(&calls, &(ms(2_000)..ms(11_000)), ms(20_000));
        assert_eq!(
            (it.offered, it.accepted, it.refused, it.failed),
            (8, 5, 1, 2)
        );
        assert_eq!((it.confirmed, it.cancelled, it.unfinished), (3, 1, 1));
        let figures = (
            it.confirmed_per_second,
            it.latency_ms.p50,
            it.latency_ms.p99,
        );
        assert_eq!(figures, (0.25, 300.0, 12_000.0));
        assert!(it.draw(TextStyle::PLAIN).contains("1  INTERNAL"));
        assert!(it.ensure_finished().is_err());
    }
}
