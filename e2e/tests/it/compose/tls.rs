//! The system in Docker with TLS and JWTs.

use std::fs;

use crate::{layers::root, readme::answers_as_it_shows};

#[test]
#[ignore = "needs the system in Docker: make compose-e2e"]
fn access_page_commands_print_the_shown_output() {
    answers_as_it_shows(&fs::read_to_string(root().join("docs/operate/access.md")).unwrap());
}
