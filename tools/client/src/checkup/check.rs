//! One thing that was checked.

use clap::ValueEnum;
use serde::Serialize;

/// The intended use of Tercet.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum Purpose {
    /// make demo: everything as processes, no Docker
    Demo,
    /// make test: also a real Kafka
    Tests,
    /// docker compose up
    Compose,
    /// The system that runs now
    Running,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Level {
    Ok,
    /// It works, or may not be needed.
    Warning,
    /// It does not work.
    Problem,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Check {
    #[serde(rename = "way")]
    pub purpose: Purpose,
    pub name: String,
    pub level: Level,
    pub found: String,
    /// Empty if there is nothing to do.
    pub remedy: String,
}

impl Check {
    pub fn ok(purpose: Purpose, name: impl Into<String>, found: impl Into<String>) -> Self {
        Self {
            purpose,
            name: name.into(),
            level: Level::Ok,
            found: found.into(),
            remedy: String::new(),
        }
    }

    pub fn warning(
        purpose: Purpose,
        name: impl Into<String>,
        found: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Self {
        Self {
            level: Level::Warning,
            remedy: remedy.into(),
            ..Self::ok(purpose, name, found)
        }
    }

    pub fn problem(
        purpose: Purpose,
        name: impl Into<String>,
        found: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Self {
        Self {
            level: Level::Problem,
            ..Self::warning(purpose, name, found, remedy)
        }
    }
}
