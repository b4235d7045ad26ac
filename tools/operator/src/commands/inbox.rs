//! `tercet inbox`: list, show, redrive.

use clap::{Args, Subcommand};
use tercet_client::{
    failure::{Exit, Failure},
    remote::Remote,
    screen::Screen,
    settings::Global,
    view::{DeadLetterView, WholeDeadLetterView},
};
use tercet_contracts::current::inbox::v1 as pb;

use super::payment::OperatorAction;
use crate::commands::pages::{self, Limit};

#[derive(Debug, Subcommand)]
pub enum Inbox {
    /// List the dead letters: messages that could not take effect, the newest first
    List(List),
    /// Show a whole dead letter, and what operators did about it
    Show {
        /// Its number in the list
        #[arg(value_name = "DEAD_LETTER")]
        id: i64,
    },
    /// Handle a dead letter again; it keeps its id, so that it takes effect at most once
    #[command(after_help = "\
Example:
  tercet inbox redrive 7 --reason \"1.4.2 can read it\"")]
    Redrive {
        /// Its number in the list
        #[arg(value_name = "DEAD_LETTER")]
        id: i64,
        #[command(flatten)]
        action: OperatorAction,
    },
}

#[derive(Debug, Args)]
pub struct List {
    /// Also those that have been handled since
    #[arg(long)]
    all: bool,
    #[command(flatten)]
    limit: Limit,
}

impl Inbox {
    pub async fn run(self, global: &Global, screen: &Screen) -> Result<(), Failure> {
        let remote = Remote::order(global)?;
        match self {
            Self::List(args) => args.run(&remote, screen).await,
            Self::Show { id } => show(&remote, screen, id).await,
            Self::Redrive { id, action } => {
                let message = pb::RedriveDeadLetterRequest {
                    dead_letter_id: id,
                    actor: action.actor,
                    reason: action.reason,
                };
                let redrive = async |request| remote.inbox().redrive_dead_letter(request).await;
                let answer = remote.call("RedriveDeadLetter", message, redrive).await?;
                let letter = answer.dead_letter.map(DeadLetterView::from);
                screen.list(&letter.into_iter().collect::<Vec<_>>());
                Ok(())
            }
        }
    }
}

impl List {
    async fn run(self, remote: &Remote, screen: &Screen) -> Result<(), Failure> {
        let letters = pages::collect::<_, DeadLetterView>(self.limit, async |size, page_token| {
            let message = pb::ListDeadLettersRequest {
                page_size: size,
                page_token,
                include_redriven: self.all,
            };
            let list = async |request| remote.inbox().list_dead_letters(request).await;
            let page = remote.call("ListDeadLetters", message, list).await?;
            Ok((page.dead_letters, page.next_page_token))
        })
        .await?;
        letters.print(screen);
        if let Some(letter) = letters.rows.first() {
            screen.suggest(&format!("tercet inbox show {}", letter.dead_letter_id));
        }
        Ok(())
    }
}

async fn show(remote: &Remote, screen: &Screen, id: i64) -> Result<(), Failure> {
    let message = pb::GetDeadLetterRequest { dead_letter_id: id };
    let get = async |request| remote.inbox().get_dead_letter(request).await;
    let answer = remote.call("GetDeadLetter", message, get).await;
    let answer = answer.map_err(|failure| failure.advise("tercet inbox list --all"))?;
    let letter = WholeDeadLetterView::try_from(answer);
    let letter = letter.map_err(|why| Failure::new(Exit::Failed, why))?;
    screen.one(&letter, WholeDeadLetterView::draw);
    if letter.letter.redrive_time.is_none() {
        screen.suggest(&format!("tercet inbox redrive {id} --reason WHY"));
    }
    Ok(())
}
