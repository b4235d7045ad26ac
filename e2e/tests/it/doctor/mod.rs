//! `tercet doctor` over setups that are really wrong: the command names the problem and the remedy,
//! and its exit code reports whether there is a problem.

mod command;
mod database_faults;
mod loops;
mod machine;
mod old_postgres;
mod replication;
mod running;
mod stopped_work;
mod withheld;
