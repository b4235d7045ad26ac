//! `tercet explain`: the manual, for someone who has only the program.

use serde::Serialize;
use tercet_client::{
    failure::{Exit, Failure},
    screen::{Record, Screen, Tone},
};

use tercet_inspect::audit::{Finding, invariants};

/// Names and Markdown texts.
const PAGES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/pages.rs"));
/// How the first heading of a table with definitions begins.
const KINDS: [&str; 8] = [
    "reason", "cause", "state", "entry", "code", "action", "variable", "word",
];
/// A name that is less similar is not suggested.
const SIMILARITY_MIN: f64 = 0.6;

#[derive(Serialize)]
struct Explanation {
    name: String,
    text: String,
}

#[derive(Serialize)]
struct Page {
    name: &'static str,
    title: &'static str,
}

impl Record for Page {
    const HEADINGS: &'static [&'static str] = &["NAME", "PAGE"];
    const EMPTY: &'static str = "no pages";

    fn cells(&self) -> Vec<(String, Tone)> {
        vec![
            (self.name.to_owned(), Tone::Plain),
            (self.title.to_owned(), Tone::Dim),
        ]
    }
}

pub(crate) fn list(screen: &Screen) {
    let pages = PAGES.iter().map(|(name, text)| {
        let title = text.lines().next().unwrap_or_default();
        let title = title.trim_start_matches("# ");
        let title = if title == *name { "" } else { title };
        Page { name, title }
    });
    screen.list(&pages.collect::<Vec<_>>());
}

/// Prints the page with this name, and the rows of tables that define it as a code.
pub(crate) fn print(asked: &str, screen: &Screen) -> Result<(), Failure> {
    let wanted = comparable(page_name(asked));
    let (mut names, mut texts) = (Vec::new(), Vec::new());
    for (name, text) in entries().filter(|(name, _)| comparable(name) == wanted) {
        names.push(name);
        texts.push(with_commands_for_links(text.trim_end()));
    }
    let explanation = Explanation {
        name: (*names.first().ok_or_else(|| unknown(asked))?).to_owned(),
        text: texts.join("\n\n"),
    };
    screen.one(&explanation, |it, _| it.text.clone());
    Ok(())
}

fn entries() -> impl Iterator<Item = (&'static str, String)> {
    let pages = PAGES.iter().map(|(name, text)| (*name, (*text).to_owned()));
    let invariants = invariants::ALL.iter().map(|it| {
        let ids = Finding::about("order", "ORDER", "")
            .with("saga", "SAGA")
            .with("payment", "PAYMENT");
        let remedy = it.remedy(
            &ids.with("sku", "SKU")
                .with("event", "EVENT")
                .with("command", "COMMAND")
                .with("aggregate", "ID"),
        );
        let text = format!(
            "**the audit checks:** {}\n**what to do:** {remedy}\nMore: tercet explain audit",
            it.promise
        );
        (it.name, text)
    });
    pages
        .chain(PAGES.iter().flat_map(|(name, text)| codes(name, text)))
        .chain(invariants)
}

/// The names in the first column of the tables that define them, each with its row. A code may have several meanings,
/// so the heading says where it stands.
fn codes(page: &str, text: &'static str) -> Vec<(&'static str, String)> {
    let (mut codes, mut headings) = (Vec::new(), Vec::new());
    for line in text.lines() {
        let Some(row) = line.strip_prefix('|') else {
            headings.clear();
            continue;
        };
        let cells: Vec<_> = row.split('|').map(str::trim).collect();
        if headings.is_empty() {
            headings = cells;
        } else if let Some(kind) = headings
            .first()
            .and_then(|it| it.split(' ').next())
            .filter(|it| KINDS.contains(it))
        {
            let facts = headings.iter().zip(&cells).filter(|it| !it.1.is_empty());
            let facts = facts.map(|(heading, cell)| format!("**{heading}:** {cell}\n"));
            let text = format!("{}More: tercet explain {page}", facts.collect::<String>());
            let (first, is_word) = (cells.first().copied().unwrap_or_default(), kind == "word");
            let names = first.split(if is_word { ',' } else { '`' }).map(str::trim);
            codes.extend(
                names
                    .filter(|it| is_code(it) || (is_word && !it.starts_with('-')))
                    .map(|it| (it, text.clone())),
            );
        }
    }
    codes
}

fn is_code(word: &str) -> bool {
    !word.is_empty() && word.chars().all(|it| it.is_ascii_uppercase() || it == '_')
}

/// Of a name, or of a path such as `docs/operate/connect.md#kafka`. A page that was merged into another leads there.
fn page_name(path: &str) -> &str {
    let path = path.split('#').next().unwrap_or_default().trim();
    let path = path.trim_end_matches("/README.md").trim_end_matches(".md");
    let name = path.rsplit('/').next().unwrap_or_default();
    match name.to_ascii_lowercase().as_str() {
        "chaos" | "interleavings" => "testing",
        _ => name,
    }
}

fn comparable(name: &str) -> String {
    name.to_lowercase().replace(['_', '-', ' '], "")
}

/// Links to other pages become the commands that print them.
fn with_commands_for_links(text: &str) -> String {
    let (mut done, mut rest) = (String::new(), text);
    while let Some((before, after)) = rest.split_once("](")
        && let Some((before, label)) = before.rsplit_once('[')
        && let Some((target, after)) = after.split_once(')')
    {
        let name = page_name(target);
        let is_page = !target.contains("://") && PAGES.iter().any(|page| page.0 == name);
        let link = if is_page {
            format!("{label} (tercet explain {name})")
        } else {
            format!("[{label}]({target})")
        };
        done.extend([before, &link]);
        rest = after;
    }
    done + rest
}

fn unknown(asked: &str) -> Failure {
    let wanted = comparable(page_name(asked));
    let similarity = |name| strsim::normalized_levenshtein(&comparable(name), &wanted);
    let nearest = entries().map(|(name, _)| (similarity(name), name));
    let nearest = nearest.max_by(|a, b| a.0.total_cmp(&b.0));
    let mut failure = Failure::new(Exit::NotFound, format!("the manual has no {asked:?}"));
    if let Some((_, name)) = nearest.filter(|it| it.0 >= SIMILARITY_MIN) {
        failure = failure.advise(format!("tercet explain {name}"));
    }
    failure
        .advise("tercet explain lists the pages")
        .advise("the card processor's own codes: https://docs.stripe.com/declines/codes")
}
