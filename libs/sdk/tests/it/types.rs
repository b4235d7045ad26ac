//! Mistakes that do not compile. rustc checks them against the SDK that cargo has built for this test.

#[allow(dead_code, reason = "it only has to compile")]
mod program;

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::{self, Command},
};

const PROGRAM: &str = include_str!("types/program.rs");

/// The correct text, its replacement, and what the error must contain. Only names and types, as rustc's sentences change.
const MISTAKES: [(&str, &str, &[&str]); 8] = [
    // A name.
    ("CHARGE.with", "CHRAGE.with", &["E0425", "`CHRAGE`"]),
    // The argument of a step, of its undo, and of its handler.
    (
        "i64::from(*cents)",
        "*cents",
        &["expected `i64`, found `u32`"],
    ),
    (
        "_charged: i64",
        "_charged: u32",
        &["E0631", ", i64)", ", u32)"],
    ),
    ("_cents: i64", "_cents: u32", &["E0631", ", i64)", ", u32)"]),
    // A wait has a decision of its type, and no handler.
    ("Done(true)", "Done(1)", &["E0308", "bool"]),
    ("handle(CHARGE,", "handle(REVIEW,", &["E0308", "Wait<bool>"]),
    // The result that a handler returns, and that a later step reads.
    (
        "<Uuid>> {\n    Ok(Outcome::Done(call.subject_id",
        "<String>> {\n    Ok(Outcome::Done(call.id",
        &["E0271", "Outcome<Uuid>", "Outcome<String>"],
    ),
    (
        "Action<Uuid>",
        "Action<String>",
        &["E0308", "String", "Uuid"],
    ),
];

/// The newest first. Cargo keeps builds with other features and from other compilers, and does not tell a test its own.
fn builds_of_the_sdk() -> Vec<PathBuf> {
    let files = fs::read_dir(env::current_exe().unwrap().parent().unwrap()).unwrap();
    let mut builds: Vec<_> = files
        .map(Result::unwrap)
        .filter(|it| {
            it.file_name()
                .to_string_lossy()
                .starts_with("libtercet_sdk-")
        })
        .map(|it| it.path())
        .filter(|it| it.extension() == Some("rlib".as_ref()))
        .collect();
    builds.sort_by_cached_key(|it| it.metadata().and_then(|it| it.modified()).ok());
    builds.reverse();
    builds
}

/// Checks the types, and generates no code. The error is rustc's output.
fn check(source: &str, sdk: &Path) -> Result<(), String> {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("types-{}", process::id()));
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join("program.rs"), source).unwrap();
    let beside_cargo =
        Some(Path::new(env!("CARGO")).with_file_name("rustc")).filter(|it| it.exists());
    let output = Command::new(beside_cargo.unwrap_or_else(|| "rustc".into()))
        .args(["program.rs", "--edition=2024", "--crate-type=lib"])
        .args(["--emit=metadata", "--cap-lints=allow", "--color=never"])
        .arg("--diagnostic-width=300")
        .arg(format!("--extern=tercet_sdk={}", sdk.display()))
        .arg(format!("-Ldependency={}", sdk.parent().unwrap().display()))
        .current_dir(&folder)
        .output()
        .unwrap();
    fs::remove_dir_all(folder).unwrap();
    if output.status.success() {
        return Ok(());
    }
    Err(String::from_utf8(output.stderr).unwrap())
}

#[test]
fn wrong_name_argument_or_result_does_not_compile() {
    let mut errors = Vec::new();
    let fits = |sdk: &PathBuf| check(PROGRAM, sdk).map_err(|it| errors.push(it)).is_ok();
    let Some(sdk) = builds_of_the_sdk().into_iter().find(fits) else {
        panic!("the correct program compiles with no build of the SDK: {errors:#?}");
    };
    for (correct, wrong, words) in MISTAKES {
        assert_eq!(PROGRAM.matches(correct).count(), 1, "{correct}");
        let error = check(&PROGRAM.replace(correct, wrong), &sdk).expect_err(wrong);
        assert!(
            words.iter().all(|it| error.contains(it)),
            "{words:?} in {error}"
        );
    }
}
