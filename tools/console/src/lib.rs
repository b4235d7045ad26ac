//! The web console, `tercet console`. It owns no data and reads no database: each page calls the services' admin
//! APIs, with the token of the person who requested it.
//!
//! A request passes `guard` (host, origin, headers), `prefix`, `visit` (who asks, with which parameters), a function of
//! `pages` or `actions`, and `templates`.

#![warn(missing_docs)]

mod actions;
mod badges;
mod command;
mod guard;
mod page;
mod pages;
mod pictures;
mod playground;
mod prefix;
mod problems;
mod refusals;
mod restored;
mod run;
mod serve;
mod server;
mod sessions;
mod state;
mod templates;
mod visit;
mod wording;

pub use playground::{Play, Playground, Reply};
pub use run::Arguments;
pub use server::Server;
pub use state::Settings;

#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct ReadmeExamples;
