//! The answer, for people and for programs.

use std::{fmt::Write as _, time::Duration};

use serde::Serialize;
use tercet_client::screen::{TextStyle, hanging, wrap};
use uuid::Uuid;

use super::{cause::Cause, id::Kind};

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Diagnosis {
    /// The id that was given.
    pub asked: String,
    /// Its kind; nothing if it is not known.
    pub kind: Option<Kind>,
    pub order_id: Option<Uuid>,
    pub cause: Cause,
    /// One sentence.
    pub sentence: String,
    pub evidence: Vec<Evidence>,
    /// The next automatic actions, and their times.
    pub next: Vec<String>,
    /// An operator's options.
    pub advice: Vec<String>,
    /// Other causes that hold as well.
    pub also: Vec<Also>,
}

/// A fact and where it was read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Evidence {
    pub fact: String,
    pub source: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Also {
    pub cause: Cause,
    pub sentence: String,
}

/// A diagnosis and how long it took.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Report {
    #[serde(flatten)]
    pub diagnosis: Diagnosis,
    pub took_ms: u64,
    /// Nothing is waited for beyond this.
    pub within_ms: u64,
}

impl Report {
    pub fn new(diagnosis: Diagnosis, took: Duration, within: Duration) -> Self {
        let ms = |span: Duration| u64::try_from(span.as_millis()).unwrap_or(u64::MAX);
        Self {
            diagnosis,
            took_ms: ms(took),
            within_ms: ms(within),
        }
    }

    pub fn draw(&self, style: TextStyle) -> String {
        let diagnosis = &self.diagnosis;
        let code = diagnosis.cause.code();
        let mut text = match diagnosis.cause {
            Cause::Compensating => style.warn(&code),
            cause if cause.is_normal() => style.good(&code),
            _ => style.bad(&code),
        };
        let also = diagnosis.also.iter();
        let also = also.map(|it| format!("{}: {}", it.cause.code(), it.sentence));
        let parts = [
            &*diagnosis.next,
            &diagnosis.advice,
            &also.collect::<Vec<_>>(),
        ];
        text.push_str(&draw_body(
            &diagnosis.sentence,
            &diagnosis.evidence,
            parts,
            style,
        ));
        let took = format!("read in {} ms", self.took_ms);
        let _ = write!(text, "\n{}", style.dim(&took));
        text
    }
}

/// What follows the line with the cause.
pub fn draw_body(
    sentence: &str,
    evidence: &[Evidence],
    [next, advice, also]: [&[String]; 3],
    style: TextStyle,
) -> String {
    let mut text = String::new();
    for line in wrap(sentence, style.columns()) {
        let _ = write!(text, "\n{}", style.bold(&line));
    }
    text.push('\n');
    let mut part = |heading: &str, lines: Vec<String>| {
        if !lines.is_empty() {
            let _ = writeln!(text, "\n{}\n{}", style.dim(heading), lines.join("\n"));
        }
    };
    let line = |line: &String| format!("  {}", hanging(line, 4, style));
    let evidence = evidence.iter().map(|Evidence { fact, source }| {
        format!("{}  {}", line(fact), style.dim(&format!("[{source}]")))
    });
    part("because", evidence.collect());
    part("what happens next", next.iter().map(line).collect());
    part("what you can do", advice.iter().map(line).collect());
    part("also", also.iter().map(line).collect());
    text
}
