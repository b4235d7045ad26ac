//! The program as a user starts it: its name in texts, and its exit codes.

use std::{
    os::unix::process::CommandExt as _,
    process::{Command, Output},
};

fn run_as(name: &str, arguments: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_inventory-service"))
        .arg0(name)
        .args(arguments)
        .output()
        .unwrap()
}

#[test]
fn help_shows_the_name_that_the_user_typed() {
    for name in ["inventory-service", "tercet serve inventory"] {
        for (arguments, usage) in [
            (&["--help"][..], format!("Usage: {name} [OPTIONS]")),
            (
                &["healthcheck", "--help"],
                format!("Usage: {name} healthcheck"),
            ),
        ] {
            let output = run_as(name, arguments);
            let text = String::from_utf8(output.stdout).unwrap();
            assert!(output.status.success() && text.contains(&usage), "{text}");
        }
    }
}

#[test]
fn wrong_settings_exit_with_64_and_show_the_name() {
    for name in ["inventory-service", "tercet serve inventory"] {
        let output = run_as(name, &["--grpc-addr=here", "--migrate=maybe"]);
        let text = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(64), "{text}");
        assert!(text.starts_with(&format!("{name}: 2 settings ")), "{text}");
    }
}

#[test]
fn default_database_is_not_used_beside_another_one() {
    for (flag, address, mode, missing) in [
        ("database", "staging", "auto", Some("MIGRATE_URL")),
        ("database", "staging", "only", Some("MIGRATE_URL")),
        ("database", "staging", "off", None),
        ("database", "localhost:15434", "auto", None),
        ("migrate", "staging", "auto", Some("DATABASE_URL")),
        ("migrate", "staging", "only", None),
    ] {
        let url = format!("--{flag}-url=postgres://{address}/inventory");
        let mut command = Command::new(env!("CARGO_BIN_EXE_inventory-service"));
        // With another wrong setting, it never connects.
        command.env_clear().env("OUTBOX_PUBLISHER", "nobody");
        let output = command.args([&url, "--migrate", mode]).output().unwrap();
        let text = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(64), "{text}");
        let found = text.split_once(": is missing");
        let found = found.and_then(|(before, _)| before.rsplit("INVENTORY_").next());
        assert_eq!(found, missing, "{url} {mode}: {text}");
    }
}
