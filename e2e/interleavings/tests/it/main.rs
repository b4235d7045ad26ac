//! The bound for `make test`. `make mutants ONLY=interleavings` shows that it can fail.

use std::process::Command;

#[test]
fn small_bound_breaks_no_rule() {
    let run = Command::new(env!("CARGO_BIN_EXE_interleavings"))
        .output()
        .unwrap();
    let output = [run.stdout, run.stderr].concat();
    assert!(run.status.success(), "{}", String::from_utf8_lossy(&output));
}
