//! The libraries as users get them. In the workspace, another crate may turn on a feature that a library lacks.

mod example;
mod kafka;

use std::panic::AssertUnwindSafe;

use futures::FutureExt as _;

use crate::{fixture, outside_project::read, test_features::crates};
use example::Example;

const OUTBOX: &str = "libs/outbox/schema.sql";
const INBOX: &str = "libs/inbox/schema/inbox.sql";
const GUARD: &str = "libs/command-guard/schema.sql";

#[test]
fn each_library_alone_has_all_codecs_and_not_sqlx_time() {
    let mut checked = Vec::new();
    for library in libraries() {
        for line in crates(&format!("--package tercet-{library} --edges normal")) {
            let words: Vec<_> = line.split([' ', ',']).collect();
            let is_right = match words[0] {
                // snappy and lz4 need no feature.
                "rdkafka-sys" => words.contains(&"libz") && words.contains(&"zstd"),
                // With it, `query!` no longer returns chrono's types. examples/trips has such a query.
                "sqlx" => !words.contains(&"time"),
                _ => continue,
            };
            assert!(is_right, "tercet-{library} has {line}");
            checked.push(library.clone());
        }
    }
    for library in ["inbox", "outbox", "sdk"] {
        assert_eq!(
            checked.iter().filter(|it| *it == library).count(),
            2,
            "{library}"
        );
    }
}

#[test]
#[ignore = "takes minutes: make installs"]
#[expect(clippy::disallowed_methods, reason = "the Makefile's switch")]
fn readme_examples_run_with_only_their_install_lines() {
    let only = std::env::var("TERCET_INSTALLS").unwrap_or_default();
    let mut chosen = libraries();
    chosen.retain(|it| read(&format!("libs/{it}/README.md")).contains("\ncargo add "));
    chosen.retain(|it| only.is_empty() || only.split(',').any(|name| name == it));
    assert!(!chosen.is_empty(), "no library {only} with install lines");
    fixture::run(async {
        let mut failed = Vec::new();
        for library in &chosen {
            let run = AssertUnwindSafe(Box::pin(check(library)));
            if run.catch_unwind().await.is_err() {
                failed.push(library);
            }
        }
        assert!(
            failed.is_empty(),
            "the examples of {failed:?} failed: see above"
        );
    });
}

async fn check(library: &str) {
    let build = |schemas: &'static [&'static str]| Box::pin(Example::build(library, schemas));
    match library {
        "command-guard" => {
            let example = build(&[GUARD]).await;
            example.prints("Charged").await;
            example
                .has_row("command_guards g WHERE g::text LIKE '%Charged%'")
                .await;
        }
        "idempotency" => {
            let example = build(&["libs/idempotency/schema.sql"]).await;
            example.prints("order 7").await;
            example.has_row("idempotency_keys").await;
        }
        "inbox" => {
            let example = build(&[INBOX, "libs/inbox/schema/purge_index.sql"]).await;
            Box::pin(kafka::check_inbox(&example)).await;
        }
        "outbox" => Box::pin(kafka::check_outbox(&build(&[OUTBOX]).await)).await,
        "participant" => {
            let example = build(&[GUARD, OUTBOX]).await;
            example.prints("Accepted").await;
            example
                .has_row("shipments JOIN outbox_events ON aggregate_id = order_id::text")
                .await;
        }
        // It has its own assertions.
        "saga" => build(&[]).await.prints("").await,
        "saga-postgres" => {
            let example = build(&["libs/saga-postgres/schema.sql", INBOX]).await;
            let _running = example.start(&[]);
            example.has_row("sagas WHERE status = 'COMPENSATED'").await;
        }
        "sdk" => {
            let example = build(&[]).await;
            example.prints("COMPLETED").await;
            example.has_row("bookings WHERE room = 'attic'").await;
        }
        _ => panic!("the README of {library} has install lines: check its example's effect here"),
    }
}

fn libraries() -> Vec<String> {
    let folders = crate::layers::libraries().into_iter();
    folders
        .map(|it| it.file_name().unwrap().to_str().unwrap().to_owned())
        .collect()
}
