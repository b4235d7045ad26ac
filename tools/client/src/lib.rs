//! A client of Tercet's services, and their answers as people read them. The `tercet` command and the web console
//! are both built on it. It connects to no database and to no broker.
//!
//! A [`remote::Remote`] calls one service, and explains a failed call as a [`failure::Failure`]. A [`view`] is an
//! answer as JSON and as text. A command prints through one [`screen::Screen`]: data to stdout, the rest to stderr.

pub mod admin;
pub mod after_sale;
pub mod amount;
pub mod checkup;
pub mod endpoints;
pub mod failure;
pub mod folder;
pub mod id_forms;
pub mod ids;
pub mod probe;
pub mod products;
pub mod references;
pub mod remote;
pub mod screen;
pub mod service;
pub mod settings;
pub mod signals;
pub mod stock;
pub mod stuck;
pub mod target;
pub mod textfile;
pub mod timeline;
pub mod view;
pub mod write_off;
