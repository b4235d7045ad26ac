//! Each library has short examples that run, and its README shows the command and its output.

use std::{fs, process::Command};

use crate::{
    fixture::program,
    layers::{entries, folders_in, root},
    readme::{answers_as_it_shows, is_shown},
};

/// Short enough to read at a glance.
const LINES_MAX: usize = 40;
/// A whole saga, in lines that are neither blank nor comments.
const WHOLE_SAGA: &str = "libs/sdk/examples/booking.rs";
const WHOLE_SAGA_LINES_MAX: usize = 100;

#[test]
fn libraries_have_short_documented_examples() {
    for library in folders_in(&root().join("libs")) {
        let readme = fs::read_to_string(library.join("README.md")).unwrap();
        let examples = entries(&library.join("examples"));
        assert!(!examples.is_empty(), "{}", library.display());
        for example in examples {
            // Fails for a folder, which could hide lines in its modules.
            let text = fs::read_to_string(&example).unwrap();
            let is_code = |line: &&str| !line.is_empty() && !line.trim_start().starts_with("//");
            let (lines, lines_max) = if example.ends_with(WHOLE_SAGA) {
                (text.lines().filter(is_code).count(), WHOLE_SAGA_LINES_MAX)
            } else {
                (text.lines().count(), LINES_MAX)
            };
            assert!(lines <= lines_max, "{}: {lines} lines", example.display());
            let name = example.file_stem().unwrap().to_str().unwrap();
            let run = format!("cargo run --example {name}\n```\n```text\n");
            assert!(readme.contains(&run), "{} is not shown", example.display());
        }
    }
}

#[test]
#[ignore = "slow: make test-all"]
fn examples_print_the_output_shown_in_the_readme() {
    // Cargo may build into another folder.
    let testbed = program("testbed").display().to_string();
    for library in folders_in(&root().join("libs")) {
        let readme = fs::read_to_string(library.join("README.md")).unwrap();
        answers_as_it_shows(&readme.replace("target/debug/testbed", &testbed));
    }
}

#[test]
fn whole_saga_completes_and_compensates() {
    let output = Command::new(program("examples/booking")).output();
    let output = output.expect("build it with `cargo build --examples`");
    assert!(output.status.success(), "{output:?}");
    let output = String::from_utf8(output.stdout).unwrap();
    let expected = "
        … trip 1 is COMPLETED; free: 1 room, 0 seat …
        book-seat refused: SOLD_OUT … book-room undone … trip 2 is COMPENSATED; free: 1 room, 0 seat";
    assert!(is_shown(&output, expected), "{output}");
}
