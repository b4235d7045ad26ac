//! The timeline of one order: when something happened, who did it, and what it was.
//!
//! Every timeline comes from a [`TimelineBuilder`], whether its facts were read from databases or from services.

mod builder;
mod events;
mod saga_log;

use std::fmt::Write as _;

use serde::{Serialize, Serializer};
use time::OffsetDateTime;

pub use builder::{Form, TimelineBuilder};
pub use events::history_cut;
pub use saga_log::resend_count;

use crate::{
    screen::{TextStyle, Tone, wrap},
    service::Service,
};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Who {
    Client,
    /// The order service.
    Order,
    /// The saga, in the order service.
    Saga,
    /// The inventory service.
    Inventory,
    /// The payment service.
    Payment,
    /// The card processor.
    Gateway,
    #[serde(rename = "person")]
    Operator,
}

impl Who {
    pub fn of(service: Service) -> Self {
        match service {
            Service::Order => Self::Order,
            Service::Payment => Self::Payment,
            Service::Inventory => Self::Inventory,
        }
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Client => "client",
            Self::Order => "order",
            Self::Saga => "saga",
            Self::Inventory => "inventory",
            Self::Payment => "payment",
            Self::Gateway => "gateway",
            Self::Operator => "operator",
        }
    }
}

/// One thing that happened.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Moment {
    /// By the clock of the database that stored it.
    #[serde(serialize_with = "rfc3339")]
    pub at: OffsetDateTime,
    pub who: Who,
    pub what: String,
    #[serde(skip)]
    pub tone: Tone,
}

impl Moment {
    pub fn new(at: OffsetDateTime, who: Who, what: impl Into<String>) -> Self {
        Self {
            at,
            who,
            what: what.into(),
            tone: Tone::Plain,
        }
    }

    #[must_use]
    pub fn toned(mut self, tone: Tone) -> Self {
        self.tone = tone;
        self
    }
}

/// Moments, sorted by time.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[serde(transparent)]
pub struct Timeline {
    moments: Vec<Moment>,
}

impl Timeline {
    /// Moments of the same time keep their order.
    pub fn new(mut moments: Vec<Moment>) -> Self {
        moments.sort_by_key(|moment| moment.at);
        Self { moments }
    }

    pub fn moments(&self) -> &[Moment] {
        &self.moments
    }

    pub fn draw(&self, style: TextStyle) -> String {
        let Some(start) = self.moments.first().map(|moment| moment.at) else {
            return style.dim("nothing has happened yet");
        };
        let mut text = String::new();
        for moment in &self.moments {
            let offset = format!("{:+9.3} s", (moment.at - start).as_seconds_f64());
            let who = format!("{:<9}", moment.who.name());
            let mut lines = wrap(&moment.what, style.columns().saturating_sub(INDENT)).into_iter();
            let first = style.paint(moment.tone, &lines.next().unwrap_or_default());
            let _ = writeln!(
                text,
                "{}  {}  {first}",
                style.dim(&offset),
                style.name(&who)
            );
            for line in lines {
                let _ = writeln!(text, "{:INDENT$}{}", "", style.paint(moment.tone, &line));
            }
        }
        text.trim_end().to_owned()
    }
}

/// Columns before the text: offset, two blanks, who, two blanks.
const INDENT: usize = 11 + 2 + 9 + 2;

fn rfc3339<S: Serializer>(time: &OffsetDateTime, serializer: S) -> Result<S::Ok, S::Error> {
    time::serde::rfc3339::serialize(time, serializer)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: i64) -> OffsetDateTime {
        OffsetDateTime::UNIX_EPOCH + time::Duration::milliseconds(ms)
    }

    #[test]
    fn moments_are_drawn_sorted_by_time() {
        let timeline = Timeline::new(vec![
            Moment::new(at(1_250), Who::Payment, "card declined"),
            Moment::new(at(0), Who::Order, "placed"),
            Moment::new(at(0), Who::Saga, "started"),
        ]);
        assert_eq!(
            timeline.draw(TextStyle::PLAIN),
            "   +0.000 s  order      placed\n   \
                +0.000 s  saga       started\n   \
                +1.250 s  payment    card declined"
        );
    }

    #[test]
    fn long_text_is_wrapped_below_its_start() {
        let what = "did not answer in time, and did not say why either";
        let timeline = Timeline::new(vec![Moment::new(at(0), Who::Gateway, what)]);
        assert_eq!(
            timeline.draw(TextStyle::PLAIN.on_columns(60)),
            "   +0.000 s  gateway    did not answer in time, and did not\n                        say why either"
        );
    }

    #[test]
    fn empty_timeline_says_so() {
        let drawn = Timeline::default().draw(TextStyle::PLAIN);
        assert_eq!(drawn, "nothing has happened yet");
    }
}
