//! The tables and states that the migrations define, and their agreement with the models and the console.

use std::{collections::BTreeSet, fs, sync::LazyLock};

use tercet_inspect::models::model;
use tercet_model::archive::{GUARDS, Log};
use tercet_order_model::Service;
use tercet_order_model::domain::ShipmentState;

use super::{entries, root};

/// The names of columns and fields that hold a state.
const STATE_FIELDS: [&str; 3] = ["state", "status", "direction"];

/// The sections of docs/operate/retention.md about tables that `tercet archive` leaves alone.
const NOT_ARCHIVED: [&str; 3] = [
    "Deleted by the services",
    "Rows that are kept",
    "Tables that do not grow with orders",
];

/// Each column and value of the migrations' `column IN ('A', 'B')`, as their CHECK constraints have them.
static ALLOWED: LazyLock<BTreeSet<(String, String)>> = LazyLock::new(|| {
    let sql = Service::ALL.map(migrations).join(" ");
    let mut allowed = BTreeSet::new();
    for (at, operator) in sql.match_indices(" IN (") {
        let column = words(&sql[..at]).rfind(|it| *it != "NOT").unwrap();
        let (list, _) = sql[at + operator.len()..].split_once(')').unwrap();
        let values = list.split('\'').skip(1).step_by(2);
        allowed.extend(values.map(|it| (column.to_owned(), it.to_owned())));
    }
    allowed
});

/// Otherwise `tercet why` would miss a lock, or `tercet archive` would fail.
#[test]
fn models_name_only_tables_of_their_service() {
    for service in Service::ALL {
        let tables = tables_of(service);
        for table in archived(service).chain(model(service).tables.iter().copied()) {
            assert!(tables.contains(table), "{service} has no table {table}");
        }
    }
}

/// Otherwise it would grow for ever.
#[test]
fn every_table_of_a_participant_is_archived_or_kept_deliberately() {
    let kept = documented_as_not_archived();
    for service in Service::participants() {
        let (events, _) = model(service).event_rows();
        let archived: BTreeSet<&str> = archived(service).chain([GUARDS.0, events]).collect();
        for table in tables_of(service) {
            assert!(
                archived.contains(&*table) || kept.contains(&table),
                "add {table} to the archive rules or logs of {service}'s model, or to one of {NOT_ARCHIVED:?} in \
                 docs/operate/retention.md"
            );
        }
    }
}

/// A comparison with a misspelt or renamed state is never true, and hides a part of the page.
#[test]
fn templates_compare_only_with_states_that_exist() {
    let mut count = 0;
    for file in entries(&root().join("tools/console/templates")) {
        let template = fs::read_to_string(&file).unwrap();
        for (field, value) in comparisons(&template) {
            let file = file.display();
            assert!(can_have(field, value), "{file}: no {field} is {value}");
            count += 1;
        }
    }
    assert!(count > 10, "only {count} comparisons were found");
}

#[test]
fn unknown_states_in_templates_are_detected() {
    let template = r#"
        {% if it.state == "CHARGED" or saga.status != 'RUNING' %}{{ ui.badge("STUCK") }}{% endif %}
        {% if it.state not in ["", "VOIDED", "REDRIVE"] and it.kind == "place-order" %}
        {{ "A" if job.action == "REDRIVE" else "B" if job.action=="PENDING" }}"#;
    let mut unknown = comparisons(template);
    unknown.retain(|(field, value)| !can_have(field, value));
    unknown.sort_unstable();
    let expected = [
        ("action", "PENDING"),
        ("state", "REDRIVE"),
        ("status", "RUNING"),
    ];
    assert_eq!(unknown, expected);
}

pub(super) fn is_state(text: &str) -> bool {
    // The column of a saga's wait has no constraint.
    text.parse::<tercet_saga::Wait>().is_ok()
        || STATE_FIELDS.iter().any(|column| is_allowed(column, text))
}

/// The tables that a service's migrations create.
pub(super) fn tables_of(service: Service) -> BTreeSet<String> {
    let sql = migrations(service)
        .replace("RETURNS TABLE", "")
        .replace("TABLE %I", "")
        .replace("OLD TABLE", "")
        .replace("IF EXISTS", "");
    words_after(&["TABLE"], &sql).map(str::to_owned).collect()
}

pub(super) fn words_after<'a>(keywords: &[&str], text: &'a str) -> impl Iterator<Item = &'a str> {
    let pairs = words(text).zip(words(text).skip(1));
    pairs.filter_map(|(first, second)| keywords.contains(&first).then_some(second))
}

fn words(text: &str) -> impl DoubleEndedIterator<Item = &str> {
    let words = text.split(|it: char| !it.is_alphanumeric() && it != '_');
    words.filter(|it| !it.is_empty())
}

/// In one line, without comments.
fn migrations(service: Service) -> String {
    let files = entries(&root().join("migrations").join(service.facts().name));
    let texts = files.iter().map(|it| fs::read_to_string(it).unwrap());
    let sql = texts.collect::<Vec<_>>().join("\n");
    let code = sql.lines().filter_map(|line| line.split("--").next());
    let code: Vec<&str> = code.flat_map(str::split_whitespace).collect();
    code.join(" ")
}

fn is_allowed(column: &str, value: &str) -> bool {
    ALLOWED.contains(&(column.to_owned(), value.to_owned()))
}

/// The tables of a model's archive rules and logs.
fn archived(service: Service) -> impl Iterator<Item = &'static str> {
    let model = model(service);
    let of_orders = model.archive_rules.iter().flat_map(|it| it.tables).copied();
    let rows = of_orders.chain(model.all_logs().flat_map(Log::rows));
    rows.map(|(table, _)| table)
}

/// The code spans in the first column of each section's table, or in its text if it has no table.
fn documented_as_not_archived() -> BTreeSet<String> {
    let page = fs::read_to_string(root().join("docs/operate/retention.md")).unwrap();
    let mut tables = BTreeSet::new();
    for heading in NOT_ARCHIVED {
        let (_, rest) = page.split_once(&format!("# {heading}\n")).expect(heading);
        let lines = rest.lines().take_while(|line| !line.starts_with('#'));
        let has_table = lines.clone().any(|line| line.starts_with('|'));
        let cells = lines.filter_map(|line| line.split('|').nth(usize::from(has_table)));
        let names = cells.flat_map(|cell| cell.split('`').skip(1).step_by(2));
        tables.extend(names.map(str::to_owned));
    }
    tables
}

/// Each field and literal in capitals of `field == "A"`, `field != "A"` and `field in ["A", "B"]`.
fn comparisons(template: &str) -> Vec<(&str, &str)> {
    const QUOTES: [char; 2] = ['"', '\''];
    let operators = ["==", "!=", " in "].into_iter();
    let mut found = Vec::new();
    for (at, operator) in operators.flat_map(|it| template.match_indices(it)) {
        let right = template[at + operator.len()..].trim_start();
        let (literals, count) = match right.chars().next() {
            Some('[' | '(') => (right.split([']', ')']).next().unwrap(), usize::MAX),
            Some('"' | '\'') => (right, 1),
            _ => continue,
        };
        let field = words(&template[..at]).rfind(|it| *it != "not").unwrap();
        let literals = literals.split(QUOTES).skip(1).step_by(2).take(count);
        let is_capital = |it: char| it.is_ascii_uppercase() || it == '_';
        let capitals = literals.filter(|it| !it.is_empty() && it.chars().all(is_capital));
        found.extend(capitals.map(|value| (field, value)));
    }
    found
}

fn can_have(field: &str, value: &str) -> bool {
    match field {
        // Any other reason is a participant's own text.
        "waiting_reason" => value == tercet_saga::OUTCOME_PENDING,
        // The inbox stores it as SKIPPED with a detail.
        "entry" if value == "DISCARD" => true,
        // A parcel is stored as JSON, so no constraint lists its states.
        "state" if serde_json::from_value::<ShipmentState>(value.into()).is_ok() => true,
        _ if STATE_FIELDS.contains(&field) => is_state(value),
        _ => is_allowed(field, value),
    }
}
