//! `tercet product import` and `export`.

use std::{
    fs::{File, Permissions},
    io::{self, Read, Write},
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
};

use anyhow::Context as _;
use clap::Args;
use serde::Serialize;
use serde_json::json;
use tercet_client::{
    admin::AcceptRestored,
    failure::{Exit, Failure},
    remote::Remote,
    screen::Screen,
    settings::{Global, Output, user_name},
    stock::CountOptions,
};

use super::pages::Limit;
use crate::catalogue::{
    export::export,
    file::{Format, Options, ProductFile, Remarks},
    import, overlooked_products, products_for,
    summary::Summary,
};

const STANDARD_STREAM: &str = "-";
const ROWS_BETWEEN_NOTES: usize = 1_000;

#[derive(Debug, Args)]
#[command(after_help = "\
The file has the columns sku, name and price, and optionally currency, stock, location and retired. With only sku
and stock, or sku and price, it changes existing products. Or it is an export of Shopify or WooCommerce. Stock is
a count, not a change. Products that the file does not have stay as they are. If a row is wrong,
nothing is written. Exit code 1 also if a count was left out because of a sale. More: tercet explain catalogue

Examples:
  tercet product import products.csv --dry-run
  tercet product import products_export.csv --currency EUR --yes
  tercet product import items.xlsx --column sku='Product Code' --column stock=Counted")]
pub struct Import {
    /// The CSV file or .xlsx workbook; - for standard input
    file: PathBuf,
    #[command(flatten)]
    options: Options,
    #[command(flatten)]
    counts: CountOptions,
    /// Only show what would change
    #[arg(long)]
    dry_run: bool,
    /// Import without asking
    #[arg(long, conflicts_with = "dry_run")]
    yes: bool,
    /// Why you do it; stored with each change
    #[arg(long, default_value = "import")]
    reason: String,
    /// Who you are
    #[arg(long, env = "USER", default_value_t = user_name())]
    actor: String,
    #[command(flatten)]
    restored: AcceptRestored,
    #[command(flatten)]
    limit: Limit,
}

#[derive(Debug, Args)]
pub struct Export {
    /// The CSV file to write or to replace; - for standard output
    #[arg(default_value = STANDARD_STREAM)]
    file: PathBuf,
}

#[derive(Serialize)]
struct Report<'a> {
    format: Format,
    remarks: &'a Remarks,
    notes: &'a [String],
    ignored_columns: &'a [String],
    #[serde(flatten)]
    summary: &'a Summary,
}

impl<'a> Report<'a> {
    fn new(file: &'a ProductFile, summary: &'a Summary) -> Self {
        Self {
            format: file.format(),
            remarks: &file.remarks,
            notes: &file.notes,
            ignored_columns: file.ignored_columns(),
            summary,
        }
    }
}

impl Import {
    pub(super) async fn run(self, global: &Global, screen: &Screen) -> Result<(), Failure> {
        let order_service = Remote::order(global)?;
        let mut file = self.read(&order_service, screen).await?;
        let import = import::Import {
            order_service,
            inventory: self.restored.apply(&Remote::inventory(global)?),
            actor: self.actor,
            reason: self.reason,
            counts: self.counts,
            listed_max: self.limit.rows(),
        };
        // Also with --yes: the services check every batch before the first one is written.
        let progress = screen.progress_of("comparing", file.count);
        let preview = import.preview(&file, &progress).await?;
        let warnings =
            overlooked_products(&import.order_service, &preview.new_products, &file).await?;
        drop(progress);
        let more = warnings.len().saturating_sub(import.listed_max);
        let more = (more > 0).then(|| format!("{more} more of these; --limit all lists them"));
        for warning in warnings.into_iter().take(import.listed_max).chain(more) {
            screen.message(&screen.message_style().warn(&format!("warning: {warning}")));
        }
        if self.dry_run || !preview.has_changes() {
            screen.one(&Report::new(&file, &preview), |_, style| {
                preview.draw(style)
            });
            screen.note("nothing was changed");
            return if self.dry_run {
                Ok(())
            } else {
                check_all_counted(&preview)
            };
        }
        screen.message(&preview.draw(screen.message_style()));
        let question = match preview.raised.count {
            0 => "Import these changes?",
            _ => "Are these counts newer than the last sale? Import these changes?",
        };
        if !self.yes && !screen.confirm(question) {
            let what = "the import was not confirmed, and nothing was changed";
            return Err(Failure::usage(what).advise("add --yes to import without a question"));
        }
        file.refresh(products_for(&import.order_service, &file).await?);
        let progress = screen.progress_of("importing", file.count);
        let done = import
            .apply(&file, &preview, &progress)
            .await
            .map_err(|failure| {
                failure.advise("a part may be imported: the same command imports the rest")
            })?;
        progress.done("");
        screen.one(&Report::new(&file, &done), |_, style| done.totals(style));
        screen.suggest("tercet product list");
        check_all_counted(&done)
    }

    /// Fails unless the file has products, and all of them are valid.
    async fn read(&self, order_service: &Remote, screen: &Screen) -> Result<ProductFile, Failure> {
        let (name, input): (String, Box<dyn Read + Send>) =
            if self.file == Path::new(STANDARD_STREAM) {
                ("the input".to_owned(), Box::new(io::stdin()))
            } else {
                let name = self.file.display().to_string();
                let file = File::open(&self.file).with_context(|| format!("cannot open {name}"))?;
                (name, Box::new(file))
            };
        let progress = screen.progress("reading the file");
        let file = ProductFile::read(input, &self.options, |row| {
            if row % ROWS_BETWEEN_NOTES == 0 {
                progress.note(&format!("row {row}"));
            }
        });
        let mut file = file.map_err(|error| Failure::unreadable(&name, error))?;
        file.check(products_for(order_service, &file).await?)?;
        // Also before a refusal, which they may explain.
        for note in &file.notes {
            screen.message(
                &screen
                    .message_style()
                    .warn(&format!("warning: {name}: {note}")),
            );
        }
        file.problems.check(&name)?;
        progress.done(&format!("{}, products: {}", file.format(), file.count));
        for line in file.remarks.lines() {
            screen.message(&format!("  {line}"));
        }
        if !file.ignored_columns().is_empty() {
            screen.message(&format!(
                "  ignored columns: {}",
                file.ignored_columns().join(", ")
            ));
        }
        if !file.suggestion().is_empty() {
            screen.message(&format!(
                "    not read, but perhaps meant: {}",
                file.suggestion()
            ));
        }
        if file.count == 0 && file.is_partial {
            let failure = Failure::new(Exit::Failed, format!("no product has a SKU of {name}"));
            return Err(failure.advise(
                "new products need the columns name and price; --column says what they are called",
            ));
        } else if file.count == 0 {
            let failure = Failure::new(Exit::Failed, format!("{name} has no products"));
            return Err(failure.advise("add a row for each product below the header; one that is not published creates none"));
        }
        Ok(file)
    }
}

fn check_all_counted(summary: &Summary) -> Result<(), Failure> {
    if summary.outdated.count == 0 {
        return Ok(());
    }
    let what = format!(
        "the stock of {} has changed meanwhile, and its count was not written",
        summary.outdated.list()
    );
    let advice = "all else is imported; compare with tercet stock get SKU, and correct it with tercet stock adjust";
    Err(Failure::new(Exit::Failed, what).advise(advice))
}

impl Export {
    pub(super) async fn run(self, global: &Global, screen: &Screen) -> Result<(), Failure> {
        let ending = self
            .file
            .extension()
            .unwrap_or_default()
            .to_ascii_lowercase();
        if ["xlsx", "xlsm", "xlsb", "xls", "ods", "numbers"]
            .iter()
            .any(|it| ending == *it)
        {
            let failure = Failure::usage(
                "the export is CSV, and a spreadsheet would refuse it under that name",
            );
            return Err(failure.advise(
                "give it the ending .csv; a spreadsheet opens that, and may save it as .xlsx",
            ));
        }
        let (order_service, inventory) = (Remote::order(global)?, Remote::inventory(global)?);
        let progress = screen.progress("exporting");
        if self.file == Path::new(STANDARD_STREAM) {
            if screen.output() != Output::Table {
                return Err(Failure::usage("the export is CSV, not JSON")
                    .advise("name a file to write it to"));
            }
            let mut pipe = Pipe { is_closed: false };
            let exported = export(&order_service, &inventory, &mut pipe, &progress).await;
            return if pipe.is_closed {
                Ok(())
            } else {
                exported.map(drop)
            };
        }
        let name = self.file.display();
        let cannot_write = || format!("cannot write {name}");
        // A link, a pipe or a device must not be replaced.
        let count = if self.file.symlink_metadata().is_ok_and(|it| !it.is_file()) {
            let file = File::create(&self.file).with_context(cannot_write)?;
            export(&order_service, &inventory, file, &progress).await?
        } else {
            // Renamed last, so that a failed export leaves an earlier file whole.
            let partial = tempfile::Builder::new()
                .permissions(Permissions::from_mode(0o666))
                .tempfile_in(self.file.parent().unwrap_or(Path::new(".")))
                .with_context(cannot_write)?;
            let count = export(&order_service, &inventory, partial.as_file(), &progress).await?;
            partial.persist(&self.file).with_context(cannot_write)?;
            count
        };
        drop(progress);
        let report = json!({ "file": name.to_string(), "products": count });
        screen.one(&report, |_, _| format!("{name}: {count} products"));
        Ok(())
    }
}

/// Standard output. A closed pipe is not an error: the reader has seen enough.
struct Pipe {
    is_closed: bool,
}

impl Write for Pipe {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let mut stdout = io::stdout().lock();
        let written = stdout.write_all(bytes).and_then(|()| stdout.flush());
        self.is_closed |= matches!(&written, Err(it) if it.kind() == io::ErrorKind::BrokenPipe);
        written.map(|()| bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
