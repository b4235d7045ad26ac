//! The commands in a README work: each `sh` block with a `text` block below it runs as written and
//! prints that text.

use std::process::Command;

use crate::layers::root;

/// Printed between two outputs.
const NEXT: &str = "-- next --";
/// In a README's output: any text.
const ANYTHING: char = '…';

/// Runs the commands that `text` shows, and compares their output.
#[track_caller]
pub(crate) fn answers_as_it_shows(text: &str) {
    let shown = shown(text);
    assert!(!shown.is_empty(), "no command with its answer in:\n{text}");

    // One shell, as for a reader: later lines use variables of earlier ones.
    let lines = shown.iter().map(|(lines, _)| *lines);
    let between = format!("\necho '{NEXT}'\n");
    let script = lines.collect::<Vec<_>>().join(&between);
    let output = Command::new("bash")
        .args(["-c", &format!("exec 2>&1\n{script}")])
        .current_dir(root())
        .output()
        .unwrap();

    let output = String::from_utf8(output.stdout).unwrap();
    let answers: Vec<&str> = output.split(NEXT).collect();
    assert_eq!(answers.len(), shown.len(), "{output}");
    for ((lines, shown), answer) in shown.iter().zip(answers) {
        assert!(is_shown(answer, shown), "{lines}\nanswered:\n{answer}");
    }
}

/// Commands and their output: an `sh` block with a `text` block below it.
fn shown(text: &str) -> Vec<(&str, &str)> {
    // Every other part is within a fence and begins with its language.
    let fenced = text.split("\n```").skip(1).step_by(2);
    let blocks: Vec<(&str, &str)> = fenced.filter_map(|block| block.split_once('\n')).collect();
    let pairs = blocks.windows(2).filter_map(|pair| match pair {
        [("sh", lines), ("text", answer)] => Some((*lines, *answer)),
        _ => None,
    });
    pairs.collect()
}

/// Whether `answer` contains `shown`, in which `…` stands for any text.
pub(crate) fn is_shown(answer: &str, shown: &str) -> bool {
    has_in_order(answer, shown.split(ANYTHING))
}

/// Whether `text` contains the pieces one after the other. White space may differ.
pub(crate) fn has_in_order(text: &str, pieces: impl IntoIterator<Item: AsRef<str>>) -> bool {
    let text = words(text);
    let mut rest = text.as_str();
    pieces.into_iter().all(|piece| {
        let found = rest.split_once(&words(piece.as_ref()));
        rest = found.map_or("", |(_, after)| after);
        found.is_some()
    })
}

/// Ignores layout.
fn words(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn output_may_differ_only_at_ellipses() {
    let answer = "{\n  \"id\": \"42\",\n  \"state\": \"CONFIRMED\"\n}\n";
    assert!(is_shown(
        answer,
        "{ \"id\": \"…\", \"state\": \"CONFIRMED\" }"
    ));
    assert!(!is_shown(
        answer,
        "{ \"id\": \"…\", \"state\": \"CANCELLED\" }"
    ));
    assert!(!is_shown(answer, "{ \"state\": \"CONFIRMED\" … \"id\""));
}
