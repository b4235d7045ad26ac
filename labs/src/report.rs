//! Runs a lab, and prints its two results side by side.

use anyhow::{Context as _, Result};
use serde::Serialize;
use tercet_client::screen::{TextStyle, Tone, wrap};

use crate::{
    kit::Server,
    lab::{Found, Lab},
};

#[derive(Debug, Serialize)]
pub(crate) struct Report {
    pub(crate) name: &'static str,
    /// Whether the naive side failed and the protected side did not.
    pub(crate) is_as_expected: bool,
    story: &'static str,
    headings: [&'static str; 2],
    cases: Vec<CaseReport>,
    in_tercet: &'static str,
    files: &'static [&'static str],
    source: String,
}

#[derive(Debug, Serialize)]
struct CaseReport {
    what: &'static str,
    results: [Found; 2],
}

impl Report {
    pub(crate) async fn of(lab: &Lab, server: &Server) -> Result<Self> {
        let mut cases = Vec::new();
        for case in lab.cases {
            let [left, right] = case.sides.map(|side| server.run(lab.schema, side));
            let results = tokio::try_join!(left, right);
            let results = results.with_context(|| format!("{}: {}", lab.name, case.what))?;
            cases.push(CaseReport {
                what: case.what,
                results: results.into(),
            });
        }
        let verdicts = |case: &CaseReport| case.results.each_ref().map(|it| it.is_correct);
        Ok(Self {
            name: lab.name,
            is_as_expected: cases.iter().all(|it| verdicts(it) == lab.expected()),
            story: lab.story,
            headings: lab.headings,
            cases,
            in_tercet: lab.in_tercet,
            files: lab.files,
            source: lab.source(),
        })
    }

    pub(crate) fn draw(&self, style: TextStyle) -> String {
        let mut lines = vec![style.bold(self.name)];
        lines.extend(wrap(self.story, style.columns()));
        for case in &self.cases {
            lines.push(String::new());
            lines.extend(wrap(case.what, style.columns()));
            lines.extend(side_by_side(self.headings, &case.results, style));
        }
        lines.push(String::new());
        lines.extend(wrap(self.in_tercet, style.columns()));
        lines.extend(self.files.iter().map(|it| format!("  {it}")));
        lines.push(style.dim(&format!("This lab: {}\n", self.source)));
        lines.join("\n")
    }
}

fn side_by_side(headings: [&str; 2], results: &[Found; 2], style: TextStyle) -> Vec<String> {
    let width = style.columns().saturating_sub(4) / 2;
    let column = |heading: &str, found: &Found| {
        let (mut symbol, tone) = if found.is_correct {
            ("✓", Tone::Good)
        } else {
            ("✗", Tone::Bad)
        };
        let mut lines = vec![(Tone::Dim, heading.to_owned())];
        for line in wrap(&found.text, width.saturating_sub(2)) {
            lines.push((
                tone,
                format!("{} {line}", std::mem::replace(&mut symbol, " ")),
            ));
        }
        lines
    };
    let (left, right) = (
        column(headings[0], &results[0]),
        column(headings[1], &results[1]),
    );
    let cell = |lines: &[(Tone, String)], row: usize, width: usize| match lines.get(row) {
        Some((tone, text)) => style.paint(*tone, &format!("{text:width$}")),
        None => " ".repeat(width),
    };
    let row = |row| format!("  {}  {}", cell(&left, row, width), cell(&right, row, 0));
    let rows = (0..left.len().max(right.len())).map(row);
    rows.map(|it| it.trim_end().to_owned()).collect()
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::labs::ALL;

    // UPDATE_GOLDEN=1 cargo test -p tercet-labs writes the file.
    #[tokio::test]
    async fn naive_sides_fail_and_protected_sides_hold() {
        let (server, mut text) = (Server::start().await.unwrap(), String::new());
        for lab in ALL {
            let report = Report::of(lab, &server).await.unwrap();
            assert!(report.is_as_expected, "{}", report.draw(TextStyle::PLAIN));
            text.push_str(&report.draw(TextStyle::PLAIN));
            text.push('\n');
        }
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/output.txt");
        if std::env::var_os("UPDATE_GOLDEN").is_some() {
            std::fs::write(path, &text).unwrap();
        }
        assert_eq!(text, std::fs::read_to_string(path).unwrap());
    }

    #[test]
    fn every_lab_names_files_that_exist_and_is_in_the_guide() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let guide = std::fs::read_to_string(root.join("docs/learn/README.md")).unwrap();
        for lab in ALL {
            for file in lab.files.iter().copied().chain([&*lab.source()]) {
                assert!(root.join(file).exists(), "{}: {file}", lab.name);
            }
            assert!(guide.contains(&lab.source()), "{}", lab.name);
        }
    }
}
