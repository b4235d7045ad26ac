//! The points as the sources name them, and the rule that every commit has one.

use std::collections::BTreeSet;

use crate::layers::{code_below, folders_in, root};

/// The functions whose first argument is a point's name.
const AROUND: [&str; 4] = ["durable(", "around(", "around_blocking(", "commit("];
/// A handler of `tercet-participant` names the point of its commit with this constant.
const HANDLER: &str = "const CRASH_POINT:";

/// `name.before` and `name.after` of every name.
pub(super) fn in_sources() -> BTreeSet<String> {
    let sides = |name: String| ["before", "after"].map(|side| format!("{name}.{side}"));
    names().into_iter().flat_map(sides).collect()
}

fn names() -> Vec<String> {
    let sources = sources();
    // The three services do not use the SDK's own transactions, and none of their keys expires.
    let sources = sources.iter().filter(|(file, _)| {
        !file.contains("libs/sdk/") && !file.ends_with("idempotency/src/purge.rs")
    });
    sources.flat_map(|(_, it)| names_in(it)).collect()
}

/// The names in the SDK, without those of its rare work: retention, restores, and arguments that are made from results.
pub(super) fn of_sdk_sagas() -> Vec<String> {
    let mut sources = sources();
    sources.retain(|(file, _)| {
        let module = file.split_once("libs/sdk/src/");
        module.is_some_and(|(_, it)| {
            !["testing", "retention", "restore", "arguments"]
                .iter()
                .any(|other| it.starts_with(other))
        })
    });
    sources.iter().flat_map(|(_, it)| names_in(it)).collect()
}

fn names_in(code: &str) -> Vec<String> {
    // Each call counts once: `around(` is not part of the others.
    let arguments = AROUND.iter().flat_map(|call| code.split(call).skip(1));
    let values = code.split(HANDLER).skip(1).filter_map(|constant| {
        let (declaration, _) = constant.split_once(';')?;
        Some(declaration.split_once('=')?.1)
    });
    let name = |text: &str| {
        let (name, _) = text.trim_start().strip_prefix('"')?.split_once('"')?;
        Some(name.to_owned())
    };
    arguments.chain(values).filter_map(name).collect()
}

#[test]
fn names_are_found_in_calls_and_in_handlers() {
    let code = r#"const CRASH_POINT: &'static str; let other = "text";
        const CRASH_POINT: &str = "ship"; commit(name, tx); tx.commit( "save", result)"#;
    assert_eq!(names_in(code), ["save", "ship"]);
}

/// A name that is not a literal would be missing in the matrix.
#[test]
fn every_handler_names_its_crash_point() {
    for (file, code) in sources() {
        for constant in code.split(HANDLER).skip(1) {
            let declaration = constant.split(';').next().unwrap_or_default();
            let is_literal = declaration.ends_with('"') || !declaration.contains('=');
            assert!(is_literal, "{file}: {HANDLER}{declaration}");
        }
    }
}

/// A crash must identify its place, and a counter what it counts.
#[test]
fn crash_point_names_are_unique() {
    let mut names = names();
    names.sort();
    let twice: Vec<_> = names.windows(2).filter(|it| it[0] == it[1]).collect();
    assert!(twice.is_empty(), "{twice:?}");
}

/// Everything that makes data durable in production, by file; except the function itself.
fn sources() -> Vec<(String, String)> {
    let folders =
        ["libs", "libs/internal", "services", "services/shared"].map(|folder| root().join(folder));
    let packages = folders.iter().flat_map(|folder| folders_in(folder));
    packages
        .flat_map(|package| [package.join("model"), package])
        .filter(|package| package.join("src").exists())
        .filter(|package| !package.ends_with("crash-point") && !package.ends_with("testbed"))
        .flat_map(|package| code_below(&package.join("src")))
        .map(|(path, code)| (path.display().to_string(), code))
        .collect()
}

/// Every commit, and every statement that is its own transaction, goes through `durable`. Nothing
/// else has points around it, and nothing else is counted.
#[test]
fn every_commit_has_crash_points() {
    let mut wrong = Vec::new();
    let sources = sources();
    let writers: BTreeSet<&str> = functions(&sources)
        .filter(|(.., body)| changes_rows(body) && !body.contains("durable("))
        .map(|(_, name, _)| name)
        .collect();
    assert!(writers.len() > 10, "only {writers:?} were found");
    for (file, name, body) in functions(&sources) {
        // A statement on a pool, or on a connection just taken from it, commits immediately.
        let is_alone = body.contains("pool.acquire()") || runs_on_a_pool(body);
        let writes = changes_rows(body) || writers.iter().any(|writer| calls(body, writer));
        if is_alone && writes && !has_crash_point(body) {
            wrong.push(format!("{file}: {name} writes outside of `durable`"));
        }
    }
    for (file, code) in &sources {
        for (at, _) in code.match_indices("tx.commit()") {
            if !in_durable(&code[..at]) {
                wrong.push(format!("{file}: a commit outside of `durable`"));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Only a `commit` with a point's name counts: other functions have the word in theirs, too.
fn has_crash_point(body: &str) -> bool {
    let is_named = |arguments: &str| arguments.trim_start().starts_with('"');
    body.contains("durable(") || body.split("commit(").skip(1).any(is_named)
}

#[test]
fn only_a_named_commit_is_a_crash_point() {
    assert!(has_crash_point("tx.commit(\n \"save\", result)"));
    for other in ["reservation.commit()", "queue.wake_after_commit(tx)"] {
        assert!(!has_crash_point(other), "{other}");
    }
}

/// File, name and text of every async function.
fn functions(sources: &[(String, String)]) -> impl Iterator<Item = (&str, &str, &str)> {
    sources.iter().flat_map(|(file, code)| {
        code.split("async fn ").skip(1).map(|function| {
            let name = function.split(['(', '<']).next().unwrap_or_default();
            (file.as_str(), name, function)
        })
    })
}

/// Whether the text before a commit is `durable("…",`.
fn in_durable(before: &str) -> bool {
    before
        .rsplit_once("durable(")
        .is_some_and(|(_, argument)| !argument.contains(';') && argument.matches(',').count() == 1)
}

fn runs_on_a_pool(body: &str) -> bool {
    ["(pool)", "(&pool)", "(&self.pool)"].iter().any(|pool| {
        ["execute", "fetch_one", "fetch_all", "fetch_optional"]
            .iter()
            .any(|run| body.contains(&format!("{run}{pool}")))
    })
}

fn changes_rows(body: &str) -> bool {
    ["INSERT INTO", "UPDATE ", "DELETE FROM"]
        .iter()
        .any(|change| body.contains(change))
}

/// Called through its module, as in `store::name(`.
fn calls(body: &str, name: &str) -> bool {
    body.contains(&format!("::{name}("))
}
