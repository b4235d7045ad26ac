//! The tools take tables, steps and states from the model crates.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

use tercet_order_model::{Service, saga::StepInfo};

use super::{
    code_below, dependencies, folders_in, is_package, package_name, root,
    schemas::{is_state, tables_of, words_after},
};
use crate::test_features::crates;

/// Paths below `tools` that may have SQL, steps and states.
const EXCEPTIONS: [&str; 2] = [
    // The benchmark fills tables, and its baseline does an order's work in plain SQL.
    "harness/src/load",
    // Kafka Connect has a state RUNNING too.
    "inspect/src/debezium.rs",
];

#[test]
fn tools_have_no_sql_step_name_or_state_of_a_service() {
    let tables: BTreeSet<String> = Service::ALL.into_iter().flat_map(tables_of).collect();
    let (top, mut wrong) = (root().join("tools"), Vec::new());
    let exceptions = EXCEPTIONS.map(|it| top.join(it));
    for (file, code) in tools().flat_map(|tool| code_of(&tool)) {
        if !exceptions.iter().any(|it| file.starts_with(it)) {
            let is_rust = file.extension().is_some_and(|it| it == "rs");
            let texts = if is_rust { literals(&code) } else { vec![code] };
            let shown = file.strip_prefix(&top).unwrap().display();
            let found = violations(&texts, &tables).into_iter();
            wrong.extend(found.map(|it| format!("tools/{shown}: {it}")));
        }
    }
    assert!(exceptions.iter().all(|it| it.exists()), "{exceptions:?}");
    assert!(
        wrong.is_empty(),
        "use the model crates:\n{}",
        wrong.join("\n")
    );
}

#[test]
fn sql_steps_and_states_are_detected() {
    let code = r##"
        let quote = '"'; // "CHARGED"
        let a = format!("SELECT \"id\"
                           FROM refunds JOIN pg_locks");
        const HEADINGS: &[&str] = &["CAPTURED", "REFUNDED"];
        let b = r#"UPDATE sagas SET "step" = $1"#;
        match step { "charge-payment" => "COMPENSATING", _ => "the order is CONFIRMED" }
        fn f<'a>(it: &'a str) -> bool { it == "EXPIRED" || it == "orders from payments" }
    "##;
    let tables = Service::ALL.into_iter().flat_map(tables_of).collect();
    assert_eq!(
        violations(&literals(code), &tables),
        [
            "SQL on refunds",
            "SQL on sagas",
            "the step charge-payment",
            "the state COMPENSATING",
            "the state EXPIRED"
        ]
    );
}

#[test]
fn model_crates_use_neither_tonic_nor_kafka() {
    let lock = fs::read_to_string(root().join("Cargo.lock")).unwrap();
    assert!(needed_by("tercet-inspect", &lock).contains("rdkafka"));
    for service in Service::ALL {
        let needed = needed_by(&format!("tercet-{service}-model"), &lock);
        assert!(needed.contains("sqlx-postgres"), "{service}: {needed:?}");
        for heavy in ["tonic", "rdkafka"] {
            assert!(
                !needed.contains(heavy),
                "the model of {service} needs {heavy}"
            );
        }
    }
}

#[test]
fn sdk_needs_nothing_of_the_shop_and_participant_no_service_kit() {
    let lock = fs::read_to_string(root().join("Cargo.lock")).unwrap();
    let libraries = super::libraries_and_helpers();
    let libraries: Vec<String> = libraries.iter().map(|it| package_name(it)).collect();
    let mut others = needed_by("tercet-sdk", &lock);
    assert!(others.contains("tercet-participant"));
    others.retain(|it| it.starts_with("tercet") && !libraries.contains(&it.replace('-', "_")));
    assert_eq!(others, BTreeSet::new());
    // The lock file also has what only its feature `protocol` needs.
    let built = crates("--package tercet-participant --edges normal");
    let has = |name: &str| built.iter().any(|line| line.starts_with(name));
    assert!(has("tercet-outbox") && !has("tercet-service-kit"));
}

#[test]
fn console_depends_on_no_tool_but_the_client() {
    let tools: Vec<String> = tools().map(|it| package_name(&it)).collect();
    let mut used = dependencies(&root().join("tools/console"));
    used.retain(|it| tools.contains(it));
    assert_eq!(used, ["tercet_client"]);
}

fn tools() -> impl Iterator<Item = PathBuf> {
    let folders = folders_in(&root().join("tools")).into_iter();
    folders.filter(|it| is_package(it))
}

/// Without comments, tests and their fixtures.
fn code_of(tool: &Path) -> Vec<(PathBuf, String)> {
    let mut files = code_below(&tool.join("src"));
    files.retain(|(file, _)| !file.ends_with("fixture.rs"));
    files
}

fn violations(texts: &[String], tables: &BTreeSet<String>) -> Vec<String> {
    let mut found = Vec::new();
    for text in texts {
        let named = words_after(&["FROM", "JOIN", "INTO", "UPDATE", "TABLE"], text);
        let named = named.filter(|it| tables.contains(*it));
        found.extend(named.map(|table| format!("SQL on {table}")));
        if StepInfo::find(text).is_some() {
            found.push(format!("the step {text}"));
        }
        if is_state(text) {
            found.push(format!("the state {text}"));
        }
    }
    found
}

/// The contents of the string literals in Rust code, without the headings of tables: REFUNDED is one, too.
fn literals(mut code: &str) -> Vec<String> {
    let mut found = Vec::new();
    while let Some(first) = code.chars().next() {
        code = if let Some(rest) = code.strip_prefix("//") {
            rest.split_once('\n').map_or("", |(_, rest)| rest)
        } else if let Some(rest) = code.strip_prefix("'\"'").or(code.strip_prefix("'\\\"'")) {
            rest
        } else if let Some(rest) = code.strip_prefix("const HEADINGS") {
            rest.split_once(';').unwrap().1
        } else if let Some(rest) = code.strip_prefix("r#\"") {
            let (text, rest) = rest.split_once("\"#").unwrap();
            found.push(text.to_owned());
            rest
        } else if let Some(rest) = code.strip_prefix('"') {
            let mut is_escaped = false;
            let is_end = |it| {
                let is_end = it == '"' && !is_escaped;
                is_escaped = it == '\\' && !is_escaped;
                is_end
            };
            let (text, rest) = rest.split_once(is_end).unwrap();
            found.push(text.to_owned());
            rest
        } else {
            &code[first.len_utf8()..]
        };
    }
    found
}

/// All packages that `package` needs, directly or not, according to `Cargo.lock`.
fn needed_by(package: &str, lock: &str) -> BTreeSet<String> {
    let (mut needed, mut open) = (BTreeSet::new(), vec![package.to_owned()]);
    while let Some(name) = open.pop() {
        let heading = format!("\nname = \"{name}\"\n");
        let entries = lock
            .split("[[package]]")
            .filter(|it| it.starts_with(&heading));
        let lines = entries.flat_map(str::lines);
        let names = lines.filter_map(|it| it.strip_prefix(" \"")?.split([' ', '"']).next());
        open.extend(
            names
                // The lock file also has dev-dependencies. `test_features.rs` checks that this is only one.
                .filter(|it| *it != "tercet-test-features")
                .map(str::to_owned)
                .filter(|it| needed.insert(it.clone())),
        );
    }
    needed
}
