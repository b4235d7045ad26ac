//! Which databases `tercet detach` may change. Each function returns whether there is something to do.

use tercet_client::service::Service;
use tercet_model::detach::Usage;

/// What was read from one database.
#[derive(Debug, Default)]
pub(super) struct Found {
    pub(super) is_marked: bool,
    /// The topic of the new prefix, if the database has published there.
    pub(super) kept_topic: Option<String>,
    pub(super) has_sold_under_mark: bool,
    pub(super) usage: Usage,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Refusal {
    NotMarked,
    Published(String),
    SoldUnderMark,
    InUse(String),
    SoldSinceDetach,
}

impl Refusal {
    /// The end of a sentence about the database, and the remedy if its URL is right.
    pub(super) fn explain(&self) -> (String, &'static str) {
        match self {
            Self::NotMarked => (
                "is not marked as a copy: it is an original, or is detached already".to_owned(),
                "for the copy of a disk, see tercet explain staging",
            ),
            Self::Published(topic) => (
                format!("has published to {topic}"),
                "set TOPIC_PREFIX to a new prefix for the copy",
            ),
            Self::SoldUnderMark => (
                "has sold under its mark, as a live shop does after a move".to_owned(),
                "if it is a copy, restore it again, and detach it before its services start",
            ),
            Self::InUse(clients) => (
                format!("is in use by {clients}"),
                "stop its services, and connect without a pooler",
            ),
            Self::SoldSinceDetach => (
                "has sold since it was detached".to_owned(),
                "--set-aside-sales sets those orders aside in turn; first cancel those that must be refunded",
            ),
        }
    }
}

/// An original has the mark too after its own restore. But it keeps its topic, sells, and its service runs.
pub(super) fn detach(service: Service, found: &Found) -> Result<bool, Refusal> {
    if !found.is_marked {
        // An interrupted run has detached it.
        if service.is_participant() && !found.usage.was_opened && found.usage.aggregates == 0 {
            return Ok(false);
        }
        return Err(Refusal::NotMarked);
    }
    if let Some(topic) = &found.kept_topic {
        return Err(Refusal::Published(topic.clone()));
    }
    if found.has_sold_under_mark {
        return Err(Refusal::SoldUnderMark);
    }
    unless_in_use(found)
}

/// For a database whose rows from before its detach were found.
pub(super) fn undo(found: &Found, sets_aside_sales: bool) -> Result<bool, Refusal> {
    if found.usage.aggregates > 0 && !sets_aside_sales {
        return Err(Refusal::SoldSinceDetach);
    }
    unless_in_use(found)
}

fn unless_in_use(found: &Found) -> Result<bool, Refusal> {
    if found.usage.clients.is_empty() {
        return Ok(true);
    }
    Err(Refusal::InUse(found.usage.clients.join(", ")))
}

#[cfg(test)]
mod tests {
    use super::{Refusal::*, *};

    fn found(was_opened: bool, aggregates: i64) -> Found {
        let mut found = Found::default();
        (found.usage.was_opened, found.usage.aggregates) = (was_opened, aggregates);
        found
    }

    #[test]
    fn only_an_unused_copy_under_a_new_prefix_is_emptied() {
        use Service::{Order, Payment};
        assert_eq!(detach(Payment, &found(false, 0)), Ok(false));
        assert_eq!(detach(Order, &found(false, 0)), Err(NotMarked));
        // Stopped originals: in service, without a sale, and migrated from a release without an identity.
        for original in [found(true, 5), found(true, 0), found(false, 5)] {
            assert_eq!(detach(Payment, &original), Err(NotMarked));
        }
        let mut marked = found(true, 5);
        marked.is_marked = true;
        assert_eq!(detach(Order, &marked), Ok(true));
        marked.usage.clients.push("o-1".into());
        assert_eq!(detach(Order, &marked), Err(InUse("o-1".into())));
        marked.has_sold_under_mark = true;
        assert_eq!(detach(Order, &marked), Err(SoldUnderMark));
        marked.kept_topic = Some("live".into());
        assert_eq!(detach(Order, &marked), Err(Published("live".into())));
    }

    #[test]
    fn undo_takes_later_sales_only_on_request() {
        let mut shop = found(true, 1);
        assert_eq!(undo(&shop, false), Err(SoldSinceDetach));
        assert_eq!(undo(&shop, true), Ok(true));
        shop.usage.clients.push("o-1".into());
        assert_eq!(undo(&shop, true), Err(InUse("o-1".into())));
    }
}
