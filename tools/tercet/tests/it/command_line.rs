//! Usage errors and completions of every command. No command reaches a running system.

use std::process::{Command, Output};

use clap::CommandFactory as _;
use serde_json::Value;
use tercet_cli::commands;
use tercet_client::settings::Arguments;

const TERCET: &str = env!("CARGO_BIN_EXE_tercet");

/// Every command and group of commands, with the words that name it.
fn commands() -> Vec<(String, clap::Command)> {
    let mut all = vec![(String::new(), Arguments::<commands::Command>::command())];
    let mut next = 0;
    while let Some((words, command)) = all.get(next).cloned() {
        all.extend(
            command
                .get_subcommands()
                .map(|it| (format!("{words} {}", it.get_name()), it.clone())),
        );
        next += 1;
    }
    all
}

fn tercet(line: &str, output: &str) -> Output {
    let variables = [
        ("USER", "ann"),
        ("TERCET_TIMEOUT_SECONDS", "9"),
        ("TERCET_OUTPUT", output),
    ];
    Command::new(TERCET)
        .args(line.split_whitespace())
        .envs(variables)
        .output()
        .unwrap()
}

fn text(bytes: &[u8]) -> &str {
    str::from_utf8(bytes).unwrap()
}

#[test]
#[ignore = "slow: make test-all"]
fn usage_error_of_every_command_is_json_with_exit_code_2() {
    for (words, _) in commands() {
        for (option, variable) in [
            ("--json", "table"),
            ("-o json", "table"),
            ("--output=jsonl", "table"),
            ("", "json"),
        ] {
            let output = tercet(&format!("{words} --wrong {option}"), variable);
            assert_eq!(
                (output.status.code(), text(&output.stdout)),
                (Some(2), ""),
                "{words}"
            );
            let json: Value = serde_json::from_slice(&output.stderr).expect(&words);
            assert_eq!(json["error"]["kind"], "USAGE");
            assert_eq!(
                json["error"]["message"],
                "unexpected argument '--wrong' found"
            );
        }
    }
}

#[test]
fn usage_line_of_every_command_lists_only_required_options() {
    for (words, command) in commands() {
        let is_incomplete = command.get_arguments().any(clap::Arg::is_required_set);
        let mistake = if is_incomplete { "" } else { "--wrong" };
        let output = tercet(&format!("{words} --color never {mistake}"), "table");
        assert_eq!(output.status.code(), Some(2), "{words}");
        let start = format!("Usage: tercet{words} ");
        let usage = text(&output.stderr)
            .lines()
            .find(|it| it.starts_with(&start))
            .expect(&words);
        let listed = usage.split(' ').filter_map(|it| it.strip_prefix("--"));
        let required = command.get_arguments().filter(|it| it.is_required_set());
        assert!(
            listed.eq(required.filter_map(clap::Arg::get_long)),
            "{usage}"
        );
    }
}

#[test]
fn get_and_show_are_the_same_command_everywhere() {
    for (words, command) in commands() {
        let name = |verb| command.find_subcommand(verb).map(clap::Command::get_name);
        assert_eq!(name("get"), name("show"), "tercet{words}");
    }
}

#[test]
fn bash_completes_every_command_and_option() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, tercet("completions bash", "json").stdout).unwrap();
    let press_tab = r#"source "$0"; COMP_WORDS=(tercet $1 ""); COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
                       _tercet tercet "" ""; echo "${COMPREPLY[@]}""#;
    for (words, command) in commands() {
        let bash = Command::new("bash")
            .args(["-c", press_tab])
            .arg(file.path())
            .arg(&words)
            .output()
            .unwrap();
        let offered: Vec<_> = text(&bash.stdout)
            .split_whitespace()
            .map(|it| it.trim_start_matches("--"))
            .collect();
        let options = command.get_arguments().filter_map(clap::Arg::get_long);
        for word in command
            .get_subcommands()
            .map(clap::Command::get_name)
            .chain(options)
            .chain(["json"])
        {
            assert!(
                offered.contains(&word),
                "tercet{words}: no {word} in {offered:?}"
            );
        }
    }
}

#[test]
fn scripts_of_the_other_shells_name_every_command() {
    for shell in ["zsh", "fish", "powershell", "elvish"] {
        let script = tercet(&format!("completions {shell}"), "table").stdout;
        for (words, command) in commands() {
            assert!(
                text(&script).contains(command.get_name()),
                "{shell}:{words}"
            );
        }
    }
}

#[test]
fn name_of_an_order_is_not_called_wrong_while_its_service_is_down() {
    for command in ["saga list --subject", "saga show", "order get"] {
        let line = format!("{command} deadbeef --order-url http://127.0.0.1:1");
        let output = tercet(&line, "table");
        assert_eq!(output.status.code(), Some(5), "{line}: {output:?}");
    }
}

/// Its client's threads use OpenSSL, which by default frees its state at the exit. Then about one run in thirty crashes.
#[test]
#[ignore = "slow: make test-all"]
fn command_that_gives_up_on_kafka_exits_without_a_crash() {
    let closed = std::net::TcpListener::bind("127.0.0.1:0")
        .unwrap()
        .local_addr();
    let mut command = Command::new(TERCET);
    command
        .args(["topic", "create", "--wait", "1"])
        .env("KAFKA_BROKERS", closed.unwrap().to_string())
        .stderr(std::process::Stdio::null());
    for _ in 0..15 {
        for mut child in [(); 15].map(|()| command.spawn().unwrap()) {
            let status = child.wait().unwrap();
            assert_eq!(status.code(), Some(5), "{status}");
        }
    }
}
