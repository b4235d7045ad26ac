//! `tercet reconcile`: the card processor's settlement report against the payments.

use std::{
    fs::File,
    io::{BufWriter, Seek as _},
    path::{Path, PathBuf},
};

use anyhow::Context as _;
use clap::Args;
use secrecy::SecretString;
use tercet_client::{
    failure::{Exit, Failure},
    remote::Remote,
    screen::Screen,
    service::Service,
    settings::{Global, Output},
    textfile::MetricsFile,
};
use tercet_inspect::{
    connect,
    endpoints::{SIMULATOR_KEY, SIMULATOR_URL},
    schema,
};
use tercet_processor::{Api, Rate};
use tercet_reconcile::{Bound, Reconciliation, Sides, settlement::Options};

use super::payment::{OperatorAction, reopen};

#[derive(Debug, Args)]
#[command(after_help = "\
The report is Stripe's \"Itemized balance change from activity\" or the Dashboard's balance history, as it was
downloaded or as a spreadsheet saved it: CSV or .xlsx. --fetch needs none. The itemized report's columns:
  balance_transaction_id, created_utc or created, currency, gross, reporting_category
  to identify every row: payment_metadata[payment_id], refund_metadata[refund_id]
  or else: payment_intent_id, charge_id or source_id
  for converted payments: customer_facing_amount, customer_facing_currency
Exit code 1 if anything differs, was not checked, or cannot be read. More: tercet explain reconcile

Nothing is corrected, with one exception: if the card processor captured money after its payment was closed,
the payment is reopened (tercet payment reopen), and payment-service refunds the money.")]
pub struct Reconcile {
    /// The settlement report; - for standard input
    #[arg(long, value_name = "FILE", required_unless_present = "fetch")]
    report: Option<PathBuf>,

    /// Instead of a report, read the card processor's balance transactions between --from and --until
    #[arg(long, conflicts_with = "report", requires = "from", requires = "until")]
    fetch: bool,

    /// The card processor, for --fetch
    #[arg(long = "gateway", value_name = "URL", env = "PAYMENT_GATEWAY_URL", default_value = SIMULATOR_URL)]
    gateway_url: String,

    /// Its API key; one that can only read is enough
    #[arg(long, value_name = "KEY", env = "PAYMENT_GATEWAY_KEY", default_value = SIMULATOR_KEY)]
    #[arg(hide_env_values = true, hide_default_value = true)]
    gateway_key: SecretString,

    #[command(flatten)]
    rate: Rate,
    /// The payment service's database
    #[arg(long = "payment-database", value_name = "URL", env = "PAYMENT_DATABASE_URL",
          default_value = Service::Payment.facts().database_url,
          hide_default_value = true, hide_env_values = true)]
    payment_database: String,
    /// From when on the report is complete: a day or a time in --time-zone or else in UTC, RFC 3339, or an age such as 26h
    /// [default: its first row]
    #[arg(long, value_name = "TIME")]
    from: Option<Bound>,
    /// Until when, exclusive [default: its last row]
    #[arg(long, value_name = "TIME")]
    until: Option<Bound>,
    /// Only compare, and reopen no payment
    #[arg(long)]
    dry_run: bool,
    /// Also write the differences, and what was not compared, to this file, for a spreadsheet
    #[arg(long, value_name = "FILE")]
    csv: Option<PathBuf>,
    #[command(flatten)]
    options: Options,
    #[command(flatten)]
    metrics: MetricsFile,
}

impl Reconcile {
    pub async fn run(self, global: &Global, screen: &Screen) -> Result<(), Failure> {
        self.check_arguments()?;
        let result = self.compare(screen).await?;
        if let Some(path) = &self.csv {
            let write = || result.write_csv(File::create(path)?);
            write().with_context(|| format!("cannot write {}", path.display()))?;
        }
        let published = self.metrics.publish("reconcile", &result.metrics()?).await;
        if screen.output() == Output::Table {
            screen.data(&result.draw(screen.style())?);
        } else {
            screen
                .large_json(&result.json())
                .context("cannot print the result")?;
        }
        if !self.dry_run {
            refund_late_charges(&result, global, screen).await?;
        }
        published?;
        let Some(problem) = result.problem() else {
            return Ok(());
        };
        let failure = Failure::new(Exit::Failed, problem);
        Err(result.advice().into_iter().fold(failure, Failure::advise))
    }

    fn check_arguments(&self) -> Result<(), Failure> {
        let zone = self.options.time_zone.as_ref();
        let bounds = self.from.zip(self.until);
        if bounds.is_some_and(|(from, until)| from.instant(zone) > until.instant(zone)) {
            return Err(Failure::usage("--from is after --until"));
        }
        let csv = self.csv.as_ref().and_then(|path| path.canonicalize().ok());
        if csv.is_some() && csv == self.report.as_ref().and_then(|it| it.canonicalize().ok()) {
            return Err(
                Failure::usage("--csv would overwrite the report").advise("give it another file")
            );
        }
        Ok(())
    }

    async fn compare(&self, screen: &Screen) -> Result<Reconciliation, Failure> {
        let mut sides = match &self.report {
            Some(path) => self.read_report(path, screen)?,
            None => self.fetch_report(screen).await?,
        };
        let progress = screen.progress("reading the payments");
        let read = async {
            let mut database = connect::database(&self.payment_database).await?;
            schema::require_support(Service::Payment, &mut database).await?;
            sides.read_payments(&self.payment_database, &progress).await
        };
        let read = read.await;
        drop(progress);
        read.map_err(|error| {
            if error.is::<sqlx::Error>() {
                return Failure::unreachable(error.context("cannot read the payment database"));
            }
            error.into()
        })?;
        let progress = screen.progress_of("comparing", sides.count);
        Ok(sides.compare([self.from, self.until], &progress)?)
    }

    async fn fetch_report(&self, screen: &Screen) -> Result<Sides, Failure> {
        let progress = screen.progress("reading the balance transactions");
        let zone = self.options.time_zone.as_ref();
        let period = [self.from, self.until].map(|it| it.map(|it| it.instant(zone)));
        let mut file = tempfile::tempfile().context("cannot create a temporary file")?;
        let api = Api::new(&self.gateway_url, self.gateway_key.clone(), self.rate)?;
        let written = api.write_report(period, BufWriter::new(&file)).await;
        written.map_err(Failure::unreachable)?;
        file.rewind().context("cannot read a temporary file")?;
        let sides = Sides::read_report(file, &self.options, &progress);
        sides.map_err(|error| Failure::unreadable("the balance transactions", error))
    }

    fn read_report(&self, path: &Path, screen: &Screen) -> Result<Sides, Failure> {
        let (name, progress) = (path.display(), screen.progress("reading the report"));
        let sides = if path == Path::new("-") {
            Sides::read_report(std::io::stdin(), &self.options, &progress)
        } else {
            let file = File::open(path).with_context(|| format!("cannot open {name}"))?;
            Sides::read_report(file, &self.options, &progress)
        };
        sides.map_err(|error| Failure::unreadable(name, error))
    }
}

/// Reopens the payments of late charges. Payment-service asks the card processor before it refunds anything:
/// the report alone is no proof.
async fn refund_late_charges(
    result: &Reconciliation,
    global: &Global,
    screen: &Screen,
) -> Result<(), Failure> {
    let remote = Remote::payment(global)?;
    for finding in result.findings() {
        let finding = finding?;
        let Some(late) = finding.late_charge() else {
            continue;
        };
        let action = OperatorAction {
            actor: "tercet reconcile".to_owned(),
            reason: format!("the settlement report has {}", late.transaction),
        };
        reopen(&remote, late.payment_id, action).await?;
        let message = format!(
            "{} was captured late, and will be refunded",
            late.payment_id
        );
        screen.message(&screen.message_style().bad(&message));
    }
    Ok(())
}
