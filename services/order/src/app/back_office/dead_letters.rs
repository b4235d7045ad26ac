//! Dead letters: list them, show one, process one again, or discard it.

use std::time::Duration;

use tercet_inbox::dead_letters::{self, DeadLetter, Entry, OperatorAction, Redriven};

use crate::{
    app::{App, split_page},
    domain::Remark,
    error::{DeadLetterError, Error},
};

/// Older ones cannot be redriven: the inbox rows that detect duplicates may have been purged.
pub(crate) const REDRIVE_AGE_MAX: Duration = dead_letters::AGE_MAX;
/// A hundred years.
const ANY_AGE: Duration = Duration::from_hours(100 * 365 * 24);

#[derive(Clone, Copy, Debug)]
pub(crate) struct ListDeadLetters {
    pub include_redriven: bool,
    /// The last one of the previous page.
    pub after: Option<i64>,
    pub page_size: u32,
}

#[derive(Clone, Debug)]
pub(crate) struct DeadLetterPage {
    pub dead_letters: Vec<DeadLetter>,
    /// Where the next page starts; `None` on the last page.
    pub next: Option<i64>,
}

#[derive(Clone, Debug)]
pub(crate) struct DeadLetterAction {
    pub id: i64,
    pub actor: Remark,
    pub reason: Remark,
}

impl App {
    pub(crate) async fn list_dead_letters(
        &self,
        request: ListDeadLetters,
    ) -> Result<DeadLetterPage, Error> {
        self.run_to_completion(move |app| async move {
            let mut conn = app.pool.acquire().await?;
            let limit = i64::from(request.page_size) + 1;
            let all = request.include_redriven;
            let after = request.after;
            let found = dead_letters::list_summaries(&mut conn, all, after, limit).await?;
            let (dead_letters, has_more) = split_page(found, request.page_size);
            let last = dead_letters.last().filter(|_| has_more);
            Ok(DeadLetterPage {
                next: last.map(|last| last.id),
                dead_letters,
            })
        })
        .await
    }

    /// With the log of its redrives, oldest first.
    pub(crate) async fn get_dead_letter(&self, id: i64) -> Result<(DeadLetter, Vec<Entry>), Error> {
        self.run_to_completion(move |app| async move {
            let mut conn = app.pool.acquire().await?;
            let found = dead_letters::find(&mut conn, id).await?;
            let letter = found.ok_or(DeadLetterError::NotFound(id))?;
            let log = dead_letters::log(&mut conn, id, i64::MAX).await?;
            Ok((letter, log))
        })
        .await
    }

    /// The message keeps its id. If it was processed in the meantime, this does nothing and succeeds.
    pub(crate) async fn redrive_dead_letter(
        &self,
        request: DeadLetterAction,
    ) -> Result<DeadLetter, Error> {
        let id = request.id;
        self.run_to_completion(move |app| async move {
            app.redrive(id, request.actor.as_str(), request.reason.as_str())
                .await
        })
        .await?;
        Ok(self.get_dead_letter(id).await?.0)
    }

    pub(crate) async fn discard_dead_letter(
        &self,
        request: DeadLetterAction,
    ) -> Result<DeadLetter, Error> {
        let id = request.id;
        self.run_to_completion(move |app| async move {
            let (actor, reason) = (request.actor.as_str(), request.reason.as_str());
            Ok(dead_letters::discard(&app.pool, id, OperatorAction { actor, reason }).await?)
        })
        .await?;
        Ok(self.get_dead_letter(id).await?.0)
    }

    pub(crate) async fn redrive(&self, id: i64, actor: &str, reason: &str) -> Result<(), Error> {
        let action = OperatorAction { actor, reason };
        let letter = dead_letters::find(&mut *self.pool.acquire().await?, id).await?;
        // A webhook may be sent twice, but must not get lost.
        let age_max = match letter {
            Some(letter) if letter.envelope.topic == self.order_topic => ANY_AGE,
            _ => REDRIVE_AGE_MAX,
        };
        match dead_letters::redrive(&self.pool, &self.consumers, id, age_max, action).await? {
            Redriven::Poison(why) => Err(DeadLetterError::StillPoison { id, why }.into()),
            _ => Ok(()),
        }
    }
}
