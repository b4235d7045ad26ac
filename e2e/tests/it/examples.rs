//! Each library has examples that run, and its README shows the command and its output.

use std::{fs, process::Command};

use crate::{
    fixture::program,
    layers::{entries, libraries},
    readme::{answers_as_it_shows, is_shown},
};

#[test]
fn libraries_have_documented_examples() {
    for library in libraries() {
        let readme = fs::read_to_string(library.join("README.md")).unwrap();
        let examples = entries(&library.join("examples"));
        assert!(!examples.is_empty(), "{}", library.display());
        for example in examples {
            let name = example.file_stem().unwrap().to_str().unwrap();
            let run = format!("cargo run --example {name}\n```\n```text\n");
            assert!(readme.contains(&run), "{} is not shown", example.display());
        }
    }
}

#[test]
#[ignore = "slow: make test-all"]
fn examples_print_the_output_shown_in_the_readme() {
    for library in libraries() {
        let readme = fs::read_to_string(library.join("README.md")).unwrap();
        answers_as_it_shows(&readme);
    }
}

#[test]
fn whole_saga_completes_and_compensates() {
    let output = Command::new(program("examples/booking")).output();
    let output = output.unwrap();
    assert!(output.status.success(), "{output:?}");
    let output = String::from_utf8(output.stdout).unwrap();
    let expected = "
        … trip 1 is COMPLETED; free: 1 room, 0 seat …
        book-seat refused: SOLD_OUT … book-room undone … trip 2 is COMPENSATED; free: 1 room, 0 seat";
    assert!(is_shown(&output, expected), "{output}");
}
