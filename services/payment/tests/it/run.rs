//! The program, which is started as `payment-service` or as `tercet serve payment`.

use std::{
    os::unix::process::CommandExt as _,
    process::{Command, Output},
};

fn run_as(name: &str, argument: &str) -> Output {
    Command::new(env!("CARGO_BIN_EXE_payment-service"))
        .arg0(name)
        .arg(argument)
        .env_clear()
        .output()
        .unwrap()
}

#[test]
fn help_names_the_program_as_it_was_started() {
    for name in ["payment-service", "tercet serve payment"] {
        let help = run_as(name, "--help");
        let text = String::from_utf8(help.stdout).unwrap();
        assert_eq!(help.status.code(), Some(0));
        assert!(text.contains(&format!("Usage: {name} [OPTIONS]")), "{text}");
    }
}

#[test]
fn invalid_settings_exit_with_code_64() {
    for name in ["payment-service", "tercet serve payment"] {
        let invalid = run_as(name, "--grpc-addr=here");
        let text = String::from_utf8(invalid.stderr).unwrap();
        assert_eq!(invalid.status.code(), Some(64));
        let expected = format!("{name}: 1 setting is wrong");
        assert!(text.starts_with(&expected), "{text}");
        assert!(text.contains("PAYMENT_GRPC_ADDR (--grpc-addr)"), "{text}");
    }
}

#[test]
fn webhooks_without_a_secret_are_an_invalid_setting() {
    let invalid = run_as("payment-service", "--webhook-addr=127.0.0.1:0");
    let text = String::from_utf8(invalid.stderr).unwrap();
    assert_eq!(invalid.status.code(), Some(64));
    assert!(
        text.contains("PAYMENT_WEBHOOK_SECRET: is missing"),
        "{text}"
    );
}
