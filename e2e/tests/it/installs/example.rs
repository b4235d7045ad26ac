//! A project that is made of a library's README: its install lines, its tables, and its block with a `main`.

use std::process::Output;

use sqlx::AssertSqlSafe;
use tercet_testbed::{eventually, postgres::TestDatabase};
use tokio::process::{Child, Command};

use crate::{
    fixture::FINISHES_WITHIN,
    layers::root,
    manual::blocks,
    outside_project::{Project, read, target},
};

pub(super) struct Example {
    pub(super) project: Project,
    name: String,
    readme: String,
}

impl Example {
    pub(super) async fn build(library: &str, schemas: &[&str]) -> Self {
        let readme = read(&format!("libs/{library}/README.md"));
        let schemas: Vec<_> = schemas.iter().copied().map(read).collect();
        let mut scripts: Vec<_> = schemas.iter().map(String::as_str).collect();
        scripts.extend(find_block(&readme, "sql", "CREATE TABLE"));
        let database = TestDatabase::from_sql("installs", &scripts).await;
        let name = format!("installed-{library}");
        let manifest = format!("[package]\nname = \"{name}\"\nedition = \"2024\"\n[workspace]");
        let project = Project::new(&manifest, database);
        project.write(
            "src/main.rs",
            find_block(&readme, "rust", "fn main").unwrap(),
        );
        let example = Self {
            project,
            name,
            readme,
        };
        example.install("cargo add").await;
        example
    }

    /// Runs the first block of install lines that has `words`, and builds. A path replaces the git URL, so that
    /// uncommitted changes count. [`crate::manual`] tries the URL.
    pub(super) async fn install(&self, words: &str) {
        let libs = root().join("libs").canonicalize().unwrap();
        for line in find_block(&self.readme, "sh", words).unwrap().lines() {
            let line = line.strip_prefix("cargo add ").unwrap();
            let mut arguments: Vec<_> = line.split(' ').collect();
            let path;
            if let ["--git", _, name, ..] = arguments[..] {
                path = libs.join(name.strip_prefix("tercet-").unwrap());
                arguments[..2].copy_from_slice(&["--path", path.to_str().unwrap()]);
            }
            // No example uses its macros, for which each project would compile sqlx a second time.
            if line.starts_with("sqlx@") {
                arguments.push("--no-default-features");
            }
            arguments.push("--quiet");
            self.project.cargo("add", &arguments).await;
        }
        self.project.cargo("build", &[]).await;
    }

    /// It runs until the drop.
    pub(super) fn start(&self, variables: &[(&str, &str)]) -> Child {
        self.command(variables).spawn().unwrap()
    }

    pub(super) async fn output(&self, variables: &[(&str, &str)]) -> Output {
        let mut command = self.command(variables);
        let output = tokio::time::timeout(FINISHES_WITHIN, command.output()).await;
        output.expect("the example exits").unwrap()
    }

    pub(super) async fn prints(&self, text: &str) {
        let output = self.output(&[]).await;
        let is_printed = String::from_utf8_lossy(&output.stdout).contains(text);
        assert!(
            output.status.success() && is_printed,
            "{}: {output:?}",
            self.name
        );
    }

    /// Waits for a row of `SELECT FROM {source}`.
    pub(super) async fn has_row(&self, source: &str) {
        eventually(source, FINISHES_WITHIN, async || {
            let query = sqlx::query(AssertSqlSafe(format!("SELECT 1 FROM {source}")));
            query
                .fetch_optional(self.project.database.pool())
                .await
                .unwrap()
        })
        .await;
    }

    fn command(&self, variables: &[(&str, &str)]) -> Command {
        let mut command = Command::new(target().join("debug").join(&self.name));
        let url = self.project.database.url();
        command.env_clear().kill_on_drop(true);
        command.envs([("DATABASE_URL", url), ("STAYS_DATABASE_URL", url)]);
        command.envs(variables.iter().copied());
        command
    }
}

fn find_block<'a>(readme: &'a str, language: &str, words: &str) -> Option<&'a str> {
    let mut all = blocks(readme).into_iter();
    let found = all.find(|it| it.language.starts_with(language) && it.text.contains(words));
    found.map(|it| it.text)
}
