//! docs/getting-started.md, "With Docker" and "Your own products": each command runs as written and prints the output shown below it.

use std::fs;

use crate::{layers::root, readme::answers_as_it_shows};

/// Runs the section on products, with the shell function that its table gives for this kind of system.
pub(crate) fn products_section_runs(system: &str, exports: &str) {
    let section = section("Your own products\n");
    let row = section
        .lines()
        .find(|it| it.starts_with(&format!("| `{system}`")));
    // The demo's file has the function.
    let mut words = row.expect(system).split('`');
    let function = words
        .find(|it| it.starts_with("tercet()"))
        .unwrap_or_default();
    answers_as_it_shows(&section.replacen(
        "```sh\n",
        &format!("```sh\n{exports}\n{function}\n"),
        1,
    ));
}

fn section(heading: &str) -> String {
    let readme = fs::read_to_string(root().join("docs/getting-started.md")).unwrap();
    let mut sections = readme.split("\n## ");
    sections
        .find(|section| section.starts_with(heading))
        .expect(heading)
        .to_owned()
}

#[test]
#[ignore = "needs the system in Docker: make compose-e2e"]
fn readme_commands_print_the_shown_output() {
    answers_as_it_shows(&section("With Docker\n"));
    products_section_runs("make up", "");
}
