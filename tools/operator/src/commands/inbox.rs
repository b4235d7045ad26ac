//! `tercet inbox`: list, show, redrive, discard. It calls order-service, or works on the database of `--database-url`.

use std::time::Duration;

use clap::{Args, Subcommand};
use sqlx::PgConnection;
use tercet_admin::dead_letters::{view, whole_view};
use tercet_client::{
    call,
    failure::{Exit, Failure},
    remote::{PAGE_SIZE_MAX, Remote},
    screen::Screen,
    settings::Global,
    view::{DeadLetterView, WholeDeadLetterView},
};
use tercet_contracts::inbox::v1 as pb;
use tercet_inbox::dead_letters::{self, DeadLetter, Redriven};
use tokio::time::{Instant, sleep};

use super::{
    database::{Database, OWN_SERVICE, Tables, answer},
    pages::{self, Limit, Rows},
    payment::OperatorAction,
};

const POLL_EVERY: Duration = Duration::from_millis(200);
const WAIT_SECONDS: u64 = 60;

#[derive(Debug, Subcommand)]
#[allow(private_interfaces, reason = "other crates only parse and run it")]
pub enum Inbox {
    /// List the dead letters: messages that could not take effect, the newest first
    List(List),
    /// Show a whole dead letter, and what operators did about it
    #[command(alias = "get")]
    Show {
        /// Its number in the list
        #[arg(value_name = "DEAD_LETTER")]
        id: i64,
        #[command(flatten)]
        database: Database,
    },
    /// Handle a dead letter again; it keeps its id, so that it takes effect at most once
    #[command(after_help = "\
With --database-url, the service's consumer handles it: within about ten seconds, or at its next start.

Example:
  tercet inbox redrive 7 --reason \"1.4.2 can read it\"")]
    Redrive {
        /// Its number in the list
        #[arg(value_name = "DEAD_LETTER")]
        id: i64,
        #[command(flatten)]
        action: OperatorAction,
        #[command(flatten)]
        database: Database,
        /// How long to wait for the consumer's result, 60 by default; with 0, only store the request
        #[arg(long, value_name = "SECONDS", requires = "database_url")]
        wait: Option<u64>,
    },
    /// Give up a dead letter that can never be handled, which ends its alert; its content stays
    Discard {
        /// Its number in the list
        #[arg(value_name = "DEAD_LETTER")]
        id: i64,
        #[command(flatten)]
        action: OperatorAction,
        #[command(flatten)]
        database: Database,
    },
}

#[derive(Debug, Args)]
pub struct List {
    /// Also those that have been handled since
    #[arg(long)]
    all: bool,
    #[command(flatten)]
    limit: Limit,
    #[command(flatten)]
    database: Database,
}

impl Inbox {
    pub async fn run(self, global: &Global, screen: &Screen) -> Result<(), Failure> {
        match self {
            Self::List(args) => args.run(global, screen).await,
            Self::Show { id, database } => show(id, &database, global, screen).await,
            Self::Discard {
                id,
                action,
                database,
            } => {
                let letter = discard(id, action, &database, global, screen).await?;
                screen.list(letter.map(DeadLetterView::from).as_slice());
                Ok(())
            }
            Self::Redrive {
                id,
                action,
                database,
                wait,
            } => {
                let letter = if database.is_given() {
                    let wait = wait.unwrap_or(WAIT_SECONDS);
                    Some(request_redrive(id, &action, &database, wait, screen).await?)
                } else {
                    redrive(id, action, &Remote::order(global)?).await?
                };
                screen.list(letter.map(DeadLetterView::from).as_slice());
                Ok(())
            }
        }
    }
}

impl List {
    async fn run(self, global: &Global, screen: &Screen) -> Result<(), Failure> {
        let letters = if self.database.is_given() {
            self.read().await?
        } else {
            self.call(&Remote::order(global)?)
                .await
                .map_err(suggest_database)?
        };
        letters.print(screen);
        if let Some(letter) = letters.rows.first() {
            let (id, arguments) = (letter.dead_letter_id, self.database.arguments());
            screen.suggest(&format!("tercet inbox show {id}{arguments}"));
        }
        Ok(())
    }

    async fn call(&self, remote: &Remote) -> Result<Rows<DeadLetterView>, Failure> {
        pages::collect::<_, DeadLetterView>(self.limit, async |size, page_token| {
            let message = pb::ListDeadLettersRequest {
                page_size: size,
                page_token,
                include_redriven: self.all,
            };
            let page = call!(remote, inbox.list_dead_letters, message).await?;
            Ok((page.dead_letters, page.next_page_token))
        })
        .await
    }

    async fn read(&self) -> Result<Rows<DeadLetterView>, Failure> {
        let (_, mut inbox) = self.database.connect(Tables::INBOX).await?;
        let size = self.limit.one_more().min(PAGE_SIZE_MAX.into());
        let mut rows: Vec<DeadLetterView> = Vec::new();
        while rows.len() <= self.limit.rows() {
            let before = rows.last().map(|it| it.dead_letter_id);
            let page = answer(dead_letters::list_summaries(
                &mut inbox, self.all, before, size,
            ))
            .await?;
            if page.is_empty() {
                break;
            }
            rows.extend(page.iter().map(view).map(DeadLetterView::from));
        }
        Ok(Rows::cut(rows, self.limit))
    }
}

async fn show(
    id: i64,
    database: &Database,
    global: &Global,
    screen: &Screen,
) -> Result<(), Failure> {
    let whole = if database.is_given() {
        let (_, mut inbox) = database.connect(Tables::INBOX).await?;
        let letter = find(&mut inbox, id, database).await?;
        whole_view(
            letter,
            answer(dead_letters::log(&mut inbox, id, i64::MAX)).await?,
        )
    } else {
        let remote = Remote::order(global)?;
        let message = pb::GetDeadLetterRequest { dead_letter_id: id };
        let whole = call!(remote, inbox.get_dead_letter, message).await;
        whole.map_err(|failure| suggest_database(failure).advise("tercet inbox list --all"))?
    };
    let letter = WholeDeadLetterView::try_from(whole);
    let letter = letter.map_err(|why| Failure::new(Exit::Failed, why))?;
    screen.one(&letter, WholeDeadLetterView::draw);
    if letter.letter.redrive_time.is_none() {
        let arguments = database.arguments();
        screen.suggest(&format!(
            "tercet inbox redrive {id} --reason WHY{arguments}"
        ));
    }
    Ok(())
}

async fn redrive(
    id: i64,
    action: OperatorAction,
    remote: &Remote,
) -> Result<Option<pb::DeadLetter>, Failure> {
    let message = pb::RedriveDeadLetterRequest {
        dead_letter_id: id,
        actor: action.actor,
        reason: action.reason,
    };
    let redriven = call!(remote, inbox.redrive_dead_letter, message).await;
    Ok(redriven.map_err(suggest_database)?.dead_letter)
}

async fn discard(
    id: i64,
    action: OperatorAction,
    database: &Database,
    global: &Global,
    screen: &Screen,
) -> Result<Option<pb::DeadLetter>, Failure> {
    if database.is_given() {
        let action = checked(&action)?;
        let (_, mut inbox) = database.connect_to_change(Tables::INBOX, screen).await?;
        answer(dead_letters::discard(&mut inbox, id, action)).await?;
        return Ok(Some(view(&find(&mut inbox, id, database).await?)));
    }
    let message = pb::DiscardDeadLetterRequest {
        dead_letter_id: id,
        actor: action.actor,
        reason: action.reason,
    };
    let remote = Remote::order(global)?;
    let discarded = call!(remote, inbox.discard_dead_letter, message).await;
    Ok(discarded.map_err(suggest_database)?.dead_letter)
}

fn checked(action: &OperatorAction) -> Result<dead_letters::OperatorAction<'_>, Failure> {
    let (actor, reason) = (action.actor.as_str(), action.reason.as_str());
    if actor.trim().is_empty() || reason.trim().is_empty() {
        return Err(Failure::usage("--actor and --reason must not be empty"));
    }
    Ok(dead_letters::OperatorAction { actor, reason })
}

async fn request_redrive(
    id: i64,
    action: &OperatorAction,
    database: &Database,
    wait_seconds: u64,
    screen: &Screen,
) -> Result<pb::DeadLetter, Failure> {
    let action = checked(action)?;
    let (_, mut inbox) = database.connect_to_change(Tables::INBOX, screen).await?;
    let letter = find(&mut inbox, id, database).await?;
    if letter.redriven_at.is_some() {
        return Ok(view(&letter));
    }
    let request = answer(dead_letters::request_redrive(&mut inbox, id, action)).await?;
    let (consumer, started) = (&letter.consumer, Instant::now());
    screen.note(&format!("redrive requested from the consumer {consumer}"));
    if wait_seconds == 0 {
        return Ok(view(&letter));
    }
    while started.elapsed().as_secs() < wait_seconds {
        sleep(POLL_EVERY).await;
        match answer(request.result(&mut inbox)).await? {
            Some(Redriven::Poison(why)) => {
                let what = format!("dead letter {id} still cannot be processed: {why}");
                return Err(Failure::new(Exit::Refused, what));
            }
            Some(_) => return Ok(view(&find(&mut inbox, id, database).await?)),
            None => {}
        }
    }
    let what = format!("the consumer {consumer} has logged no result within {wait_seconds} s");
    Err(Failure::new(Exit::Unreachable, what)
        .advise(
            "the request stays stored: check that the service runs, with Tercet 0.1.10 or later",
        )
        .advise(format!("tercet inbox show {id}{}", database.arguments())))
}

async fn find(
    inbox: &mut PgConnection,
    id: i64,
    database: &Database,
) -> Result<DeadLetter, Failure> {
    answer(dead_letters::find(inbox, id)).await?.ok_or_else(|| {
        let what = tercet_inbox::Error::NoDeadLetter { id }.to_string();
        let list = format!("tercet inbox list --all{}", database.arguments());
        Failure::new(Exit::NotFound, what).advise(list)
    })
}

/// Only order-service has an API for its dead letters.
fn suggest_database(mut failure: Failure) -> Failure {
    if failure.exit == Exit::Unreachable {
        failure.advice.push(OWN_SERVICE.to_owned());
    } else if failure.has_reason("UNIMPLEMENTED") {
        failure.advice = vec![OWN_SERVICE.to_owned()];
    }
    failure
}
