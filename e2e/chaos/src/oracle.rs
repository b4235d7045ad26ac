//! Compares the orders that exist with the clients' record.

use std::collections::BTreeMap;

use tercet_contracts::order::v1::Order;

use crate::clients::{Answer, Entry, Loss, customer_id, ending};

/// The violations, each with its customer. Orders that are still in progress are judged only by their existence.
pub(crate) fn judge(entries: &[Entry], orders: &[Order]) -> Vec<String> {
    let mut by_customer = BTreeMap::<&str, Vec<&Order>>::new();
    for order in orders {
        by_customer
            .entry(&order.customer_id)
            .or_default()
            .push(order);
    }
    let mut violations = Vec::new();
    for (number, entry) in entries.iter().enumerate() {
        let customer = customer_id(number);
        let found = by_customer.remove(customer.as_str()).unwrap_or_default();
        if let Some(what) = violation(entry, &found).or_else(|| entry.unexcused_problem()) {
            violations.push(format!("{customer} ({}): {what}", entry.kind.name));
        }
    }
    let strangers = by_customer.into_keys();
    violations.extend(strangers.map(|it| format!("{it}: an order that no client has sent")));
    violations
}

fn violation(entry: &Entry, found: &[&Order]) -> Option<String> {
    let order = match (&entry.answer, found) {
        (_, [_, _, ..]) => return Some(format!("the order exists {} times", found.len())),
        (Answer::Acknowledged(_), _) if entry.loss == Some(Loss::Order) => return None,
        (Answer::Acknowledged(id), _) if found.iter().all(|it| it.order_id != *id) => {
            return Some(format!("the acknowledged order {id} is lost"));
        }
        (Answer::Refused, [order]) => {
            return Some(format!("the refused order exists as {}", order.order_id));
        }
        (_, []) => return None,
        (_, [order]) => order,
    };
    let (id, now) = (&order.order_id, ending(order));
    if let Some(seen) = entry.ending.as_deref().filter(|seen| now != Some(seen)) {
        let now = now.unwrap_or("in progress");
        return Some(format!("{id} was shown as {seen}, and is now {now}"));
    }
    let wrong = now.filter(|it| !entry.kind.may_end(it) && entry.loss.is_none())?;
    Some(format!("{id} ended as {wrong}"))
}

#[cfg(test)]
mod tests {
    use tercet_contracts::order::v1::{CancelReason, order::State};
    use tokio::time::Instant;

    use super::*;
    use crate::clients::KINDS;

    fn paid(answer: Answer) -> Entry {
        Entry {
            answer,
            ..Entry::new(&KINDS[0], Instant::now())
        }
    }

    fn confirmed(id: &str) -> Order {
        Order {
            order_id: id.to_owned(),
            customer_id: customer_id(0),
            state: State::Confirmed.into(),
            ..Default::default()
        }
    }

    fn cancelled(reason: &str) -> Order {
        let mut order = confirmed("a");
        order.set_state(State::Cancelled);
        order.cancel_reason = Some(CancelReason {
            reason: reason.to_owned(),
            ..Default::default()
        });
        order
    }

    #[test]
    fn answer_decides_how_often_an_order_may_exist() {
        let orders = [confirmed("a"), confirmed("b")];
        let allowed = |answer: Answer| {
            [0, 1, 2].map(|count| judge(&[paid(answer.clone())], &orders[..count]).is_empty())
        };
        assert_eq!(
            allowed(Answer::Acknowledged("a".into())),
            [false, true, false]
        );
        assert_eq!(allowed(Answer::Acknowledged("c".into())), [false; 3]);
        assert_eq!(allowed(Answer::Refused), [true, false, false]);
        assert_eq!(allowed(Answer::Unknown), [true, true, false]);
        assert_eq!(judge(&[], &orders[..1]).len(), 1);
    }

    #[test]
    fn restore_excuses_only_what_its_database_can_lose() {
        let orders = [cancelled("COMMAND_REJECTED"), confirmed("b")];
        let allowed = |loss| {
            let entry = [Entry {
                loss,
                ..paid(Answer::Acknowledged("a".into()))
            }];
            [0, 1, 2].map(|count| judge(&entry, &orders[..count]).is_empty())
        };
        assert_eq!(allowed(None), [false; 3]);
        assert_eq!(allowed(Some(Loss::Ending)), [false, true, false]);
        assert_eq!(allowed(Some(Loss::Order)), [true, true, false]);
    }

    #[test]
    fn ending_must_suit_the_kind_and_never_change() {
        let mut entries = [paid(Answer::Acknowledged("a".into()))];
        assert!(judge(&entries, &[cancelled("TIME_IS_UP")]).is_empty());
        assert_eq!(
            judge(&entries, &[cancelled("COMMAND_REJECTED")]),
            ["chaos-0 (paid): a ended as COMMAND_REJECTED"]
        );
        entries[0].ending = Some("confirmed".into());
        assert_eq!(
            judge(&entries, &[cancelled("TIME_IS_UP")]),
            ["chaos-0 (paid): a was shown as confirmed, and is now TIME_IS_UP"]
        );
    }
}
