//! The tables of docs/learn/follow-one-order.md match the code.

use std::{fs, path::Path};

const FILES_MAX: usize = 20;

#[test]
fn guide_names_few_files_and_functions_that_exist() {
    let docs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/learn");
    let guide = fs::read_to_string(docs.join("follow-one-order.md")).unwrap();
    let rows = guide.lines().map(|line| line.split(" | ").collect());
    let rows: Vec<Vec<&str>> = rows
        .filter(|cells: &Vec<&str>| cells.len() == 4 && cells[0] != "| #")
        .collect();
    assert!((1..=FILES_MAX).contains(&rows.len()), "{}", rows.len());
    for cells in rows {
        let file = cells[1].split(['(', ')']).nth(1).unwrap();
        let code = fs::read_to_string(docs.join(file));
        let code = code.unwrap_or_else(|error| panic!("{file}: {error}"));
        for function in cells[2].split(", ").map(|it| it.trim_matches('`')) {
            let is_defined = |next| code.contains(&format!("fn {function}{next}"));
            assert!(is_defined('(') || is_defined('<'), "{file}: no {function}");
        }
    }
}
