//! docs/reference/settings.md is made from the programs' `--help`, and has every variable that their code reads.

use std::{collections::BTreeSet, fmt::Write as _, fs, process::Command};

use tercet_order_model::Service;

use crate::{
    fixture::program,
    layers::{code_below, folders_in, root},
};

const INTRODUCTION: &str = "# Settings

`make settings` writes this page from the programs' `--help`, which also has their flags. A flag overrides its variable.

The text below a table names the settings that are only variables. [Connect](../operate/connect.md), [access](../operate/access.md) and \
[retention](../operate/retention.md) explain them. A name that begins with `_` replaces the end of the one before it, and \
`OTEL_EXPORTER_OTLP_TRACES_…`, such as `OTEL_EXPORTER_OTLP_TRACES_ENDPOINT`, works like `OTEL_EXPORTER_OTLP_…`.

A service of [the SDK](../../libs/sdk/README.md) has no `--help`. One named `trips` reads `TRIPS_DATABASE_URL`, \
`TRIPS_MIGRATE_URL`, `TRIPS_GRPC_ADDR`, `TRIPS_ADMIN_ADDR`, `TRIPS_POOL_SIZE`, `TRIPS_HANDLER_TIMEOUT_MS`, `TRIPS_STATEMENT_TIMEOUT_MS`, `TRIPS_ISOLATION` and `TRIPS_RETENTION_DAYS`.

The chart's settings are in [values.yaml](../../deploy/helm/tercet/values.yaml), and \
Compose's ports in [docker-compose.yml](../../docker-compose.yml).
";
const PREFIXES: &str =
    "AUTH CONSOLE GATEWAY GRPC INVENTORY KAFKA ORDER OTEL OUTBOX PAYMENT RETENTION TERCET";

/// What a program's help says about variables.
#[derive(Clone, Default)]
struct Section {
    rows: Vec<Row>,
    paragraphs: Vec<String>,
}

#[derive(Clone, PartialEq)]
struct Row {
    variable: String,
    default: String,
    meaning: String,
    /// The subcommands that have it. Empty if all do.
    commands: BTreeSet<String>,
}

#[test]
fn page_is_what_the_programs_say() {
    let mut services = Service::ALL.map(|it| Section::of(it.facts().program));
    let mut shared = services[0].clone();
    for service in &services {
        shared.rows.retain(|it| service.rows.contains(it));
        (shared.paragraphs).retain(|it| service.paragraphs.contains(it));
    }
    let mut page = INTRODUCTION.to_owned() + &shared.draw("Every service");
    for (service, own) in Service::ALL.iter().zip(&mut services) {
        own.rows.retain(|it| !shared.rows.contains(it));
        own.paragraphs.retain(|it| !shared.paragraphs.contains(it));
        page += &own.draw(service.facts().program);
    }
    for name in ["tercet", "gateway-sim"] {
        page += &Section::of(name).draw(name);
    }
    let path = root().join("docs/reference/settings.md");
    if std::env::var_os("UPDATE_SAMPLES").is_some() {
        fs::write(&path, &page).unwrap();
    }
    assert_eq!(fs::read_to_string(path).unwrap(), page, "run make settings");
}

/// A name that the code puts together is found by its prefix.
#[test]
fn page_has_every_variable_of_the_code() {
    let page = fs::read_to_string(root().join("docs/reference/settings.md")).unwrap();
    let packages =
        ["libs", "libs/internal", "services", "tools"].map(|it| folders_in(&root().join(it)));
    let sources = packages.iter().flatten().map(|it| it.join("src"));
    let code = sources
        .filter(|it| it.is_dir())
        .flat_map(|it| code_below(&it));
    let mut read = BTreeSet::new();
    for (_, code) in code.filter(|(_, it)| it.contains("Variables") || it.contains("variables")) {
        let literals = code.split('"').filter(|it| is_variable(it));
        read.extend(literals.map(str::to_owned));
    }
    assert!(read.contains("AUTH_JWT_CLOCK_SKEW_SECONDS"), "{read:?}");
    let is_shortened = |name: &str, at: usize| {
        let (start, end) = name.split_at(at);
        page.contains(&format!("{start}_")) && page.contains(&format!(", {end},"))
    };
    read.retain(|name| {
        !page.contains(name)
            && !name
                .match_indices('_')
                .any(|(at, _)| is_shortened(name, at))
    });
    assert!(read.is_empty(), "no --help names {read:?}");
}

fn is_variable(word: &str) -> bool {
    let prefix = word.split_once('_').unwrap_or_default().0;
    let is_placeholder = ["ORDER_ID", "PAYMENT_ID"].contains(&word);
    PREFIXES.split(' ').any(|it| it == prefix)
        && !is_placeholder
        && word.chars().all(|it| it.is_ascii_uppercase() || it == '_')
}

impl Section {
    fn of(name: &str) -> Self {
        let mut section = Self::default();
        section.read(name, &[]);
        let rows = &section.rows;
        let is_new = |word: &str| is_variable(word) && rows.iter().all(|it| it.variable != word);
        let is_boundary = |it: char| !it.is_alphanumeric() && it != '_';
        (section.paragraphs).retain(|it| it.split(is_boundary).any(is_new));
        section
    }

    /// Reads the help of a command, and then of its subcommands.
    fn read(&mut self, name: &str, command: &[&str]) {
        let mut help = Command::new(program(name));
        let help = help.args(command).arg("--help").env_clear().output();
        let help = String::from_utf8(help.unwrap().stdout).unwrap();
        // Within an option, an empty line is indented, except before a list of values.
        let help = help.replace("\n\n          ", "\n          \n          ");
        let mut subcommands = Vec::new();
        for paragraph in help.trim_end().split("\n\n") {
            let (title, entries) = paragraph.split_once('\n').unwrap_or((paragraph, ""));
            let entry = if title.ends_with(':') {
                entries
            } else {
                paragraph
            };
            if entry.trim_start().starts_with(['-', '<', '[']) {
                self.add(Row::of(entry, command));
            } else if title == "Commands:"
                || command.is_empty() && name == "tercet" && entry != paragraph
            {
                let names = entry
                    .lines()
                    .filter_map(|it| it.strip_prefix("  ")?.split(' ').next());
                subcommands.extend(names.filter(|it| it.starts_with(char::is_lowercase)));
            } else if !["Usage:", "Examples:"]
                .iter()
                .any(|it| title.starts_with(it))
                && self.paragraphs.iter().all(|it| it != paragraph)
            {
                self.paragraphs.push(paragraph.to_owned());
            }
        }
        // `serve` has the services' settings.
        for subcommand in subcommands
            .into_iter()
            .filter(|it| !["help", "serve"].contains(it))
        {
            self.read(name, &[command, &[subcommand]].concat());
        }
    }

    fn add(&mut self, row: Option<Row>) {
        // Its default is the name of who runs the program.
        let Some(row) = row.filter(|it| it.variable != "USER") else {
            return;
        };
        match self.rows.iter_mut().find(|it| it.variable == row.variable) {
            Some(known) if known.commands.is_empty() => {}
            Some(known) => known.commands.extend(row.commands),
            None => self.rows.push(row),
        }
    }

    fn draw(&self, title: &str) -> String {
        let mut text = format!("\n## {title}\n\n| variable | default | meaning |\n|---|---|---|\n");
        for row in &self.rows {
            let Row {
                variable,
                default,
                meaning,
                ..
            } = row;
            let commands: Vec<_> = row.commands.iter().map(|it| format!("`{it}`")).collect();
            let used = if commands.is_empty() { "" } else { ". For " };
            let commands = commands.join(", ");
            writeln!(
                text,
                "| `{variable}` | {default} | {meaning}{used}{commands} |"
            )
            .unwrap();
        }
        for paragraph in &self.paragraphs {
            // A list is laid out with spaces.
            let fence = if paragraph.contains("\n  ") {
                ["```text\n", "\n```"]
            } else {
                ["", ""]
            };
            writeln!(text, "\n{}", fence.join(paragraph)).unwrap();
        }
        text
    }
}

impl Row {
    /// `None` for an option without a variable.
    fn of(option: &str, command: &[&str]) -> Option<Self> {
        let lines: Vec<_> = option.lines().skip(1).map(str::trim).collect();
        let note = |name: &str| {
            let mut lines = lines.iter();
            lines.find_map(|it| it.strip_prefix(name)?.strip_suffix(']'))
        };
        let sentences = lines.iter().copied().take_while(|it| !it.is_empty());
        let mut meaning = sentences.collect::<Vec<_>>().join(" ").replace('|', "\\|");
        let listed = lines
            .iter()
            .filter_map(|it| it.strip_prefix("- ")?.split(':').next());
        let listed = listed.collect::<Vec<_>>().join(", ");
        let values = note("[possible values: ").unwrap_or(&listed);
        if values.split(", ").any(|it| !meaning.contains(it)) {
            write!(meaning, ". Values: {values}").unwrap();
        }
        Some(Self {
            variable: note("[env: ")?.trim_end_matches('=').to_owned(),
            default: note("[default: ")
                .map(|it| format!("`{it}`"))
                .unwrap_or_default(),
            meaning,
            commands: command.iter().take(1).map(ToString::to_string).collect(),
        })
    }
}
