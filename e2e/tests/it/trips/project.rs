//! A copy of the example outside the workspace, and the guide that quotes it.

use tercet_testbed::postgres::TestDatabase;

use crate::outside_project::{Project, read};

const MAIN: &str = "examples/trips/src/main.rs";
const GUIDE: &str = "docs/guides/saga-in-your-app.md";

pub(super) async fn copy() -> Project {
    let migration = read("examples/trips/migrations/1_trips.sql");
    let database = TestDatabase::from_sql("trips", &[migration.as_str()]).await;
    let project = Project::of_example("trips", &["src", "migrations"], database);
    project.write("src/bin/trips-split.rs", &split_main());
    project
}

/// The application after the guide's change of one line.
fn split_main() -> String {
    let (guide, main) = (read(GUIDE), read(MAIN));
    let (_, rest) = guide.split_once("```diff\n-").unwrap();
    let (diff, _) = rest.split_once("\n```").unwrap();
    let (before, after) = diff.split_once("\n+").unwrap();
    assert_eq!((diff.lines().count(), main.matches(before).count()), (2, 1));
    main.replace(before, after)
}

#[test]
fn guide_has_all_wiring_in_25_lines_and_splits_with_one() {
    let (guide, main) = (read(GUIDE), read(MAIN));
    let marker = format!("<!-- from: {MAIN} -->\n```rust\n");
    let blocks = guide.split(marker.as_str()).skip(1);
    let lines = blocks.flat_map(|it| it.lines().take_while(|line| *line != "```"));
    let wiring: Vec<&str> = lines.map(str::trim).filter(|it| *it != "// …").collect();
    assert!(wiring.len() <= 25, "{wiring:#?}");
    let words = ["tercet", "sagas", "config", "trips::", "BookTrip"];
    for line in main.lines() {
        let is_wiring = words.iter().any(|word| line.contains(word));
        assert!(!is_wiring || wiring.contains(&line.trim()), "{line}");
    }
    assert!(!split_main().contains("local_participant"));
}
