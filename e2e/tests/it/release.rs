//! `make release` refuses a program that would not start on the oldest system that the manual names.

use std::process::Command;

use crate::layers::root;

#[test]
fn program_that_needs_a_newer_glibc_is_refused() {
    let check = |allowed: &str| {
        Command::new(root().join("scripts/check-symbols.sh"))
            .arg(std::env::current_exe().unwrap())
            .args([allowed, "UNUSED_1.0"])
            .output()
            .unwrap()
    };
    // Versions are compared as numbers: as text, 2.9 would be newer than 2.34, and 2.100 older.
    let refused = check("GLIBC_2.9");
    assert!(!refused.status.success());
    assert!(String::from_utf8_lossy(&refused.stderr).contains("needs GLIBC_2."));
    let accepted = check("GLIBC_2.100");
    assert!(accepted.status.success(), "{accepted:?}");
}
