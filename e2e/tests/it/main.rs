//! End-to-end tests: the services as real processes, on a real PostgreSQL and a real Kafka.
//!
//! Each test starts its own system ([`fixture`]), places orders as a client, and then reads everything that
//! is stored about them ([`evidence`]). Each system is audited before it is removed. A test of every service or
//! step takes them from `Service::ALL` and [`confirmed_order`], and has no list of its own.
//!
//! * [`age`]: no statement reads more when the databases have ten times the finished orders.
//! * [`audit`]: the audit through Stripe's API: its key, its pace, `--since`, sources that fail, and its benchmark.
//! * [`audit_without_system`]: the audit finds no system and names the addresses it tried.
//! * [`bad_input`]: a response lists everything that is wrong with a call, and nothing is stored.
//! * [`broker_outage`]: Kafka is down while orders are placed.
//! * [`cancel_timing`]: whenever a customer cancels, one saga undoes the order.
//! * [`card_processor`]: refunds that fail, disputes and 3-D Secure, from the processor to the operator.
//! * [`catalogue`]: products are changed, imported and exported while orders go on.
//! * [`circuit_breaker`]: a participant that does not respond is not called.
//! * [`commits`]: how often an order waits for the disk.
//! * [`connect`]: TLS, credentials and roles, against real servers.
//! * [`console`]: the web console in Chromium, and 500 stuck orders finished with it and with the CLI.
//! * [`crash_matrix`]: services crash at every point where a process can.
//! * [`database_trouble`]: the order service's database crashes, is read-only, is locked.
//! * [`dead_ends`]: debts, lower refunds, further parcels and withdrawn money, by gRPC, HTTP, command and console.
//! * [`dead_letters`]: a message that can never take effect, and what operators do about it.
//! * [`debezium`]: the outboxes through Debezium: its records, both switches, a lost slot, a refused event.
//! * [`demo`]: services are killed while the demo runs, and are restarted.
//! * [`demo_keep`]: the demo stays up, and another shell can use it.
//! * [`desk`]: what staff pay and count by command, judged by the card processor's records and by what can be ordered.
//! * [`doctor`]: `tercet doctor` names what is wrong with a setup.
//! * [`endings`]: every way in which an order can finish.
//! * [`every_command`]: exit codes and JSON of the `tercet` command.
//! * [`graceful_shutdown`]: SIGTERM while orders are placed.
//! * [`installations`]: a second installation and a copy take nothing from the live shop.
//! * [`installs`]: each main library's example runs in a project that has only its README's install lines.
//! * [`json`]: the orders as HTTP/JSON: roles, keys, errors, limits and streams.
//! * [`kill`]: services are killed at random while orders run.
//! * [`load`]: the measurement under load.
//! * [`logs_and_metrics`]: what the services report about an order.
//! * [`lost_replies`]: the topics are deleted with the replies on them.
//! * [`mixed`]: orders of all kinds while payment-service is killed.
//! * [`observability`]: alerts, runbooks and the dashboard on a real Prometheus; failures in the logs.
//! * [`order_history`]: the read model of all events, and `tercet tail`.
//! * [`own_saga`]: the command and the console on an orchestrator without the shop.
//! * [`participant_check`]: the check on our participants and on the one in Python, which also serves real orders.
//! * [`paused_service`]: an order service is paused while its orders continue, and resumes.
//! * [`protocol`]: docs/reference/protocol.md against the descriptors, real records and real acks.
//! * [`recover`]: `tercet recover` after the restore of each database, the restore matrix, and `tercet outbox republish`.
//! * [`recovery`]: how soon every order advances after `kill -9`.
//! * [`refund_crash`]: the payment service crashes between a refund and saving or publishing it.
//! * [`replacements`]: their chains, their limit and their race with a cancel; archive and recovery beside them.
//! * [`restored_database`]: the order service's database is restored from an old backup.
//! * [`rollback`]: a newer release has migrated the databases, and this one runs again.
//! * [`settlement`]: the processor's report against the payments and the ledger.
//! * [`startup_failures`]: a missing dependency is reported and awaited; permanent errors end the process.
//! * [`storefront`]: purchases with 3-D Secure in the example shop, in Chromium.
//! * [`tampering`]: the audit finds every changed fact.
//! * [`trace_shape`]: one order is one trace, from the client to the processor and back.
//! * [`market`]: an application outside the workspace waits for decisions, and keeps a courier's rate limit.
//! * [`trips`]: an application outside the workspace runs sagas under `kill -9`, and is split.
//! * [`unresponsive_database`]: the order service's database stops responding.
//! * [`why`]: `tercet why` names whatever delays an order.
//! * [`without_kafka`]: challenges, pending refunds and refused undos finish while Kafka is down.
//! * [`wrong_urls`]: a command for staging loses nothing of the live shop that one of its URLs names.
//!
//! Beside them: [`compose`], the system in Docker; [`chart`], the Helm chart; [`examples`], those of the
//! libraries; [`manual`], its quotations; [`layers`], the dependency rules.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "tests"
)]

mod after_sale;
mod age;
mod archive;
mod audit;
mod audit_without_system;
mod bad_input;
mod broker_outage;
mod cancel_timing;
mod card_processor;
mod catalogue;
mod chart;
mod check_all;
mod checkout;
mod circuit_breaker;
mod closed_sagas;
mod commits;
mod compose;
mod confirmed_order;
mod connect;
mod console;
mod crash_matrix;
mod database_trouble;
mod dead_ends;
mod dead_letters;
mod debezium;
mod demo;
mod demo_keep;
mod desk;
mod doctor;
mod endings;
mod every_command;
mod evidence;
mod examples;
mod exchanges;
mod extra_charge;
mod fixture;
mod graceful_shutdown;
mod installations;
mod installs;
mod json;
mod kill;
mod layers;
mod load;
mod logs_and_metrics;
mod lost_replies;
mod manual;
mod market;
mod mixed;
mod nginx;
mod observability;
mod onboarding;
mod order_history;
mod outside_project;
mod overload;
mod own_database;
mod own_outbox;
mod own_saga;
mod participant_check;
mod paused_service;
mod protocol;
mod proxy_without_route;
mod readme;
mod recover;
mod recovery;
mod refund_crash;
mod refused_calls;
#[cfg(all(target_os = "linux", target_env = "gnu"))]
mod release;
mod replacements;
mod requirements;
mod restored_database;
mod retention;
mod rollback;
mod settings_page;
mod settlement;
mod startup_failures;
mod storefront;
mod stripe;
mod tampering;
mod test_features;
mod trace_shape;
mod trips;
mod unresponsive_database;
mod watch_order;
mod webhooks;
mod why;
mod without_kafka;
mod wrong_urls;
