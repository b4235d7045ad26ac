//! The manual's quotations match their sources, and its install lines work.

use std::{collections::BTreeSet, fs, path::PathBuf, process::Command};

use crate::{
    layers::{entries, folders_in, root},
    readme::has_in_order,
};

/// So that code neither wraps nor scrolls on a laptop, in the book or on a code host.
const COLUMNS_MAX: usize = 86;

/// A fenced block. A quotation follows a line `<!-- from: PATH -->`.
pub(crate) struct Block<'a> {
    source: Option<&'a str>,
    pub(crate) language: &'a str,
    pub(crate) text: &'a str,
}

#[test]
fn quoted_blocks_match_their_sources() {
    let mut count = 0;
    for (page, text) in pages() {
        for block in blocks(&text) {
            let Some(source) = block.source else { continue };
            let code = fs::read_to_string(root().join(source)).expect(source);
            let (page, quoted) = (page.display(), block.text);
            assert!(
                is_quoted(&code, quoted),
                "{page}: {source} no longer has\n{quoted}"
            );
            count += 1;
        }
    }
    assert!(count > 30, "only {count} quotations were found");
}

#[test]
fn chapters_have_a_diagram_and_only_quoted_code() {
    for (page, text) in chapters() {
        let page = page.display();
        assert!(text.contains("```mermaid\nsequenceDiagram"), "{page}");
        let (lesson, _) = text.split_once("\n## Exercises").unwrap();
        for block in blocks(lesson) {
            let is_own = matches!(block.language, "sh" | "mermaid");
            assert!(is_own || block.source.is_some(), "{page}: {}", block.text);
        }
    }
}

/// A quotation may leave lines out, but a reader who copies a listing needs all of them.
#[test]
fn each_listing_is_one_whole_block_of_a_chapter() {
    let chapters = chapters();
    let shown: Vec<_> = chapters.iter().flat_map(|(_, text)| blocks(text)).collect();
    let sources = shown.iter().filter_map(|block| block.source);
    let listings: BTreeSet<_> = sources
        .filter(|source| source.starts_with("mini/"))
        .collect();
    assert!(listings.len() >= 20, "{listings:?}");
    for listing in listings {
        let code = fs::read_to_string(root().join(listing)).unwrap();
        let copies = shown.iter().filter(|block| block.text == code.trim_end());
        assert_eq!(copies.count(), 1, "whole copies of {listing}");
    }
}

#[test]
fn code_in_chapters_fits_the_width_of_the_book() {
    for (page, text) in chapters() {
        let mut code = blocks(&text);
        code.retain(|block| matches!(block.language, "rust" | "sql"));
        for line in code.iter().flat_map(|block| block.text.lines()) {
            assert!(
                line.chars().count() <= COLUMNS_MAX,
                "{}: more than {COLUMNS_MAX} columns in\n{line}",
                page.display()
            );
        }
    }
}

#[test]
fn changed_or_reordered_quotation_is_detected() {
    let code = "begin();\n    insert(1);\n    commit();";
    assert!(is_quoted(code, "begin();\n// …\ncommit();"));
    for wrong in [
        "insert(2);",
        "begin();\ncommit();",
        "commit();\n…\nbegin();",
    ] {
        assert!(!is_quoted(code, wrong), "{wrong}");
    }
}

#[test]
fn no_library_claims_to_be_in_a_registry() {
    let texts = library_readmes();
    assert!(!texts.contains("docs.rs/tercet") && !texts.contains("= \"0.1\""));
}

/// Each line is run in a new project, which must then resolve. The commit is the clone's last one.
#[test]
#[ignore = "slow: make test-all"]
fn install_lines_work_from_a_git_url() {
    let texts = library_readmes();
    let lines: BTreeSet<_> = texts
        .lines()
        .filter(|line| line.starts_with("cargo add "))
        .collect();
    assert!(lines.len() >= 3, "{lines:?}");

    let project = tempfile::tempdir().unwrap();
    let script = format!(
        "cargo init --lib --vcs none --name reader\n{}\ncargo generate-lockfile",
        Vec::from_iter(lines).join("\n")
    );
    let clone = root().canonicalize().unwrap();
    let output = Command::new("bash")
        .args(["-euc", &script])
        .current_dir(&project)
        .env("TERCET", format!("file://{}", clone.display()))
        .output()
        .unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{errors}");
}

fn library_readmes() -> String {
    let libraries = crate::layers::libraries().into_iter();
    let folders = libraries.chain([root().join("libs")]);
    folders
        .map(|folder| fs::read_to_string(folder.join("README.md")).unwrap())
        .collect()
}

fn pages() -> Vec<(PathBuf, String)> {
    let folders = ["docs", "services"].map(|top| folders_in(&root().join(top)));
    let folders = folders.concat();
    let files = folders.iter().flat_map(|folder| entries(folder));
    files
        .filter(|file| file.extension().is_some_and(|it| it == "md"))
        .map(|file| (file.clone(), fs::read_to_string(file).unwrap()))
        .collect()
}

fn chapters() -> Vec<(PathBuf, String)> {
    let mut chapters = pages();
    chapters
        .retain(|(page, text)| page.to_string_lossy().contains("docs/learn/") && is_chapter(text));
    assert_eq!(chapters.len(), 9);
    chapters
}

fn is_chapter(text: &str) -> bool {
    text.trim_start_matches("# ").starts_with(char::is_numeric)
}

pub(crate) fn blocks(page: &str) -> Vec<Block<'_>> {
    // Every other part is within a fence, and begins with its language.
    let parts: Vec<_> = page.split("```").collect();
    let pairs = parts.chunks_exact(2).map(|pair| {
        let before = pair[0].trim_end().lines().next_back().unwrap_or_default();
        let marker = before.trim().strip_prefix("<!-- from: ");
        let (language, text) = pair[1].split_once('\n').unwrap();
        Block {
            source: marker.and_then(|it| it.strip_suffix(" -->")),
            language,
            text: text.trim_end(),
        }
    });
    pairs.collect()
}

/// White space may differ, and a line with only `…`, also as a comment, leaves something out.
fn is_quoted(source: &str, quoted: &str) -> bool {
    let lines: Vec<_> = quoted.lines().collect();
    let parts = lines.split(|line| line.trim_matches([' ', '/', '-']) == "…");
    has_in_order(source, parts.map(|part| part.join(" ")))
}

/// Pages is off in a new repository and in every fork, whose first push must not fail.
#[test]
fn book_is_published_only_where_pages_is_on() {
    let workflow = include_str!(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../.github/workflows/book.yml"
    ));
    let workflow: serde_yaml_ng::Value = serde_yaml_ng::from_str(workflow).unwrap();
    let jobs = &workflow["jobs"];
    assert_eq!(jobs["build"]["if"], "github.event.repository.has_pages");
    assert_eq!(jobs["publish"]["needs"], "build");
}
