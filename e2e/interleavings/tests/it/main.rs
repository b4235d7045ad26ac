//! The bounds for `cargo test`. `make mutants ONLY=interleavings` shows with planted bugs that they can fail.

use std::{io, process::Command};

/// Whether the program succeeds, and its output.
fn run(arguments: &[&str]) -> io::Result<(bool, String)> {
    let mut program = Command::new(env!("CARGO_BIN_EXE_interleavings"));
    let run = program.args(arguments).output()?;
    let output = [run.stdout, run.stderr].concat();
    let output = String::from_utf8_lossy(&output).into_owned();
    Ok((run.status.success(), output))
}

#[test]
fn small_bound_breaks_no_rule() {
    let (is_success, output) = run(&[]).unwrap();
    assert!(is_success, "{output}");
}

#[test]
fn each_unsafe_setup_leaves_an_effect_after_compensation() {
    for (setup, cause) in [
        ("call-in-transaction", "is rolled back"),
        ("forgotten-key", "late request"),
        ("no-tombstone", "late request"),
        ("unstored-refusals", "is refused"),
    ] {
        let (is_success, output) = run(&["--setup", setup]).unwrap();
        let rule = "broken rule: the saga is COMPENSATED, and an effect is left";
        assert!(!is_success, "{output}");
        assert!(output.contains(rule) && output.contains(cause), "{output}");
    }
}
