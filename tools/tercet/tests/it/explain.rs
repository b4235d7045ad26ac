//! `tercet explain`, in a folder without the repository.

use std::{collections::BTreeSet, fs, path::Path, process::Command};

use clap::ValueEnum as _;
use tercet_inspect::why::Cause;

/// The exit code, and all that was printed.
fn explain(arguments: &[&str]) -> (i32, String) {
    let folder = tempfile::tempdir().unwrap();
    let output = Command::new(env!("CARGO_BIN_EXE_tercet"))
        .current_dir(&folder)
        .env_remove("TERCET_OUTPUT")
        .arg("explain")
        .args(arguments)
        .output()
        .unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    (output.status.code().unwrap(), text)
}

#[test]
fn every_error_reason_and_alert_is_explained() {
    let docs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs");
    let (_, list) = explain(&[]);
    for folder in ["errors", "runbooks"] {
        for page in fs::read_dir(docs.join(folder)).unwrap() {
            let path = page.unwrap().path();
            let name = path.file_stem().unwrap().to_str().unwrap();
            if name != "README" {
                let (exit, text) = explain(&[name]);
                assert_eq!(
                    (exit, text.lines().next()),
                    (0, Some(&*format!("# {name}")))
                );
                assert!(list.contains(name), "{name}");
            }
        }
    }
}

#[test]
fn every_cause_of_why_has_its_advice() {
    for cause in Cause::value_variants() {
        let (exit, text) = explain(&[&cause.code()]);
        assert!(exit == 0 && text.contains("**what to do:** "), "{text}");
    }
}

#[test]
fn reason_of_a_cancellation_is_found_in_its_row() {
    let (_, text) = explain(&["NOT_HELD"]);
    assert!(text.contains("The reservation had ended"), "{text}");
    assert!(!text.contains("OUT_OF_STOCK"), "{text}");
}

#[test]
fn name_is_understood_as_people_type_it() {
    let page = explain(&["REFUND_TOO_LARGE"]);
    for name in ["refund-too-large", "docs/errors/REFUND_TOO_LARGE.md"] {
        assert_eq!(explain(&[name]), page);
    }
    let (exit, text) = explain(&["REFUND_TO_LARGE"]);
    assert_eq!(exit, 3);
    assert!(text.contains("tercet explain REFUND_TOO_LARGE"), "{text}");
}

#[test]
fn moved_and_merged_pages_keep_their_names() {
    for (former, present) in [
        ("docs/connect.md", "connect"),
        ("chaos", "testing"),
        ("interleavings", "testing"),
    ] {
        let page = explain(&[present]);
        assert_eq!(page.0, 0, "{present}");
        assert_eq!(explain(&[former]), page);
    }
}

#[test]
fn code_with_two_meanings_says_where_each_stands() {
    let (_, text) = explain(&["INSUFFICIENT_FUNDS"]);
    let positions = ["a cancelled order", "a pending refund"].map(|it| text.find(it));
    assert!(
        positions[0].is_some() && positions[0] < positions[1],
        "{text}"
    );
}

#[test]
fn words_of_the_glossary_and_guarantees_of_the_audit_are_explained() {
    for (name, words) in [
        ("undo", "reverses"),
        ("Dead letter", "never"),
        ("glossary", "pivot"),
        ("HOLDS_END", "released"),
    ] {
        assert!(explain(&[name]).1.contains(words), "{name}");
    }
}

/// What follows these in the sources is stored or printed.
const BEFORE_A_CODE: [&str; 8] = [
    "=> \"",
    " = \"",
    "from_code(\"",
    "Failure::new(\"",
    "Reason::new(\"",
    "refused(\"",
    "undecided(\"",
    "record(&mut tx, \"",
];
/// Variables, placeholders of options, and kinds of ids.
#[rustfmt::skip]
const NO_CODES: [&str; 20] = [
    "PAYMENT_", "PAYMENT_GATEWAY_KEY", "TERCET_", "TERCET_ORCHESTRATOR_TOKEN", "INVENTORY_", "USER", "SCREAMING_SNAKE_CASE",
    "ORDER_ID", "SECONDS", "SERVICE", "TIME", "TOKEN", "EUR", "ORDER", "PAYMENT", "STOCK", "ORDER_", "MIGRATE_URL", "PREFIX",
    "FOLDER",
];

#[test]
fn every_code_in_the_sources_is_explained() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let folders = [
        "services",
        "libs/saga/src",
        "libs/saga-postgres/src",
        "libs/inbox/src",
        "libs/command-guard/src",
        "tools/recover/src",
    ];
    let (mut paths, mut codes) = (folders.map(|it| root.join(it)).to_vec(), BTreeSet::new());
    while let Some(path) = paths.pop() {
        let name = path.file_name().unwrap().to_str().unwrap();
        if path.is_dir() && !name.contains("test") {
            paths.extend(fs::read_dir(&path).unwrap().map(|it| it.unwrap().path()));
        } else if path.extension().is_some_and(|it| it == "rs")
            && !name.contains("test")
            && name != "settings.rs"
        {
            let text = fs::read_to_string(&path).unwrap();
            let code = text.split("#[cfg(test)]").next().unwrap();
            let literals = BEFORE_A_CODE.iter().flat_map(|it| code.split(it).skip(1));
            let literals = literals.map(|it| it.split('"').next().unwrap().to_owned());
            codes.extend(literals.filter(|it| {
                it.len() > 2 && it.chars().all(|it| it.is_ascii_uppercase() || it == '_')
            }));
        }
    }
    assert!(
        codes.len() > 100 && codes.contains("CANNOT_CONNECT"),
        "{codes:?}"
    );
    codes.retain(|code| !NO_CODES.contains(&code.as_str()) && explain(&[code]).0 != 0);
    assert!(
        codes.is_empty(),
        "add them to docs/reference/codes.md: {codes:?}"
    );
}

#[test]
fn links_to_pages_become_commands() {
    let (_, text) = explain(&["runbooks"]);
    assert!(text.contains("ServiceDown (tercet explain ServiceDown)"));
}
