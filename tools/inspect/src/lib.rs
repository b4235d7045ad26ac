//! Inspects a Tercet system through its databases and topics, so that it also works while services are down.
//!
//! [`why`] explains where one order is, [`audit`] checks that all of them add up, and [`doctor`] checks a setup.
//! They connect to the [`endpoints`], and read the services' [`records`] and the servers' [`health`].

pub mod audit;
pub mod connect;
pub mod debezium;
pub mod doctor;
pub mod ending;
pub mod exchange;
mod extra_charges;

#[cfg(test)]
mod fixture;
pub mod health;
pub mod history;
pub mod installation;
pub mod models;
pub mod records;
pub mod same_database;
pub mod schema;
pub mod topics;
pub mod why;

pub use tercet_client::endpoints;
