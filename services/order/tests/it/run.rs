//! The program, run as `order-service` and as `tercet serve order`.

use std::{
    os::unix::process::CommandExt as _,
    process::{Command, Output},
};

fn run(program: &str, arguments: &[&str]) -> (i32, String) {
    let Output {
        status,
        stdout,
        stderr,
    } = Command::new(env!("CARGO_BIN_EXE_order-service"))
        .arg0(program)
        .args(arguments)
        .output()
        .unwrap();
    let text = [stdout, stderr].concat();
    (status.code().unwrap(), String::from_utf8(text).unwrap())
}

#[test]
fn help_names_the_program_as_the_user_typed_it() {
    for program in ["order-service", "tercet serve order"] {
        let (code, help) = run(program, &["--help"]);
        assert_eq!(code, 0);
        let usage = format!("Usage: {program} [OPTIONS] [COMMAND]");
        assert!(help.contains(&usage), "{help}");

        let (code, help) = run(program, &["healthcheck", "--help"]);
        assert_eq!(code, 0);
        let usage = format!("Usage: {program} healthcheck");
        assert!(help.contains(&usage), "{help}");
    }
}

#[test]
fn wrong_settings_exit_with_64_and_list_every_mistake() {
    let wrong = ["--grpc-addr=x", "--reservation-ttl-seconds=0"];
    for program in ["order-service", "tercet serve order"] {
        let (code, errors) = run(program, &wrong);
        assert_eq!(code, 64);
        assert!(errors.starts_with(&format!("{program}: ")), "{errors}");
        for setting in ["ORDER_GRPC_ADDR", "ORDER_RESERVATION_TTL_SECONDS"] {
            assert!(errors.contains(setting), "{errors}");
        }
    }
}
