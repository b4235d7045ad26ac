//! The invariants: each is a function without IO.

mod after_sale;
mod archive;
mod commands;
mod endings;
mod events;
mod ledger;
mod money;
mod sagas;
mod stock;
mod topics;

#[cfg(test)]
mod tests;

use std::time::Duration;

use tercet_client::service::Service;

use crate::{
    audit::{Evidence, Finding},
    endpoints::Part,
    extra_charges,
    models::Sales,
};

const ORDERS: Part = Part::Database(Service::Order);
const PAYMENTS: Part = Part::Database(Service::Payment);
const STOCK: Part = Part::Database(Service::Inventory);
const PROCESSOR: Part = Part::Gateway;
const KAFKA: Part = Part::Kafka;

const SHARED_TOPIC_REMEDY: &str = "give each installation its own TOPIC_PREFIX, and check the database URLs. Once the other one has left these topics, restart the services with TERCET_TAKE_OVER_TOPICS=true; see tercet explain staging";
/// The same for a payment with an extra charge. That breaks several invariants, whose own remedies would not end it.
const EXTRA_CHARGE: &str = "extra_charge";
/// The same for an event that was left unread under a former prefix. To publish it again would put it on the same topic.
const FORMER_PREFIX: &str = "former_prefix";

#[derive(Debug, Clone, Copy)]
pub struct Invariant {
    /// `UPPER_SNAKE`; part of the JSON output.
    pub name: &'static str,
    /// One sentence.
    pub promise: &'static str,
    /// What to do about a finding. `{order}` stands for the finding's id of that kind.
    remedy: &'static str,
    /// Without one of these, it is not checked. Of other databases, it checks those that were read.
    pub(super) needs: &'static [Part],
    /// Finds where it is broken. What changed less than the duration ago is in flight.
    pub(super) check: fn(&Evidence, &Sales, Duration) -> Vec<Finding>,
    /// Why it cannot be checked.
    pub(super) skips: fn(&Evidence) -> Option<String>,
}

impl Invariant {
    /// Adds its payment's extra charges to a finding about the card processor's records.
    pub(super) fn name_extra_charges(&self, mut finding: Finding, sales: &Sales) -> Finding {
        let payment = finding.ids.get("payment");
        match payment.and_then(|id| sales.extra_charges.get(id)) {
            Some(extra) if !extra.is_empty() && self.needs.contains(&PROCESSOR) => {
                finding.sentence =
                    format!("{}; {}", finding.sentence, extra_charges::describe(extra));
                finding.with(EXTRA_CHARGE, extra_charges::ids(extra))
            }
            _ => finding,
        }
    }

    /// What to do about one of its findings.
    pub fn remedy(&self, finding: &Finding) -> String {
        if finding.ids.contains_key(super::finding::INSTALLATION) {
            return SHARED_TOPIC_REMEDY.to_owned();
        }
        if let Some(prefix) = finding.ids.get(FORMER_PREFIX) {
            return format!(
                "if no other installation uses that prefix, stop new orders, whose events would go there too, and run the services with TOPIC_PREFIX={prefix} until order-service has read it, then change back; see tercet explain audit"
            );
        }
        if let Some(ids) = finding.ids.get(EXTRA_CHARGE) {
            return extra_charges::remedy(ids);
        }
        let ids = finding.ids.iter();
        ids.fold(self.remedy.to_owned(), |remedy, (kind, id)| {
            remedy.replace(&format!("{{{kind}}}"), id)
        })
    }
}

macro_rules! invariants {
    ($($name:ident [$($needs:ident),*]: $check:path $(as $sales:ident)? $(, unless $skips:path)?, $promise:literal, $remedy:literal;)*) => {
        /// All of them, in the order of the report.
        pub const ALL: &[Invariant] = &[$(
            Invariant {
                name: stringify!($name),
                promise: $promise,
                remedy: $remedy,
                needs: &[$($needs),*],
                check: invariants!(@check $check $(, $sales)?),
                skips: invariants!(@skips $($skips)?),
            },
        )*];
    };
    (@check $check:path) => { |evidence, _, settle| $check(evidence, settle) };
    (@check $check:path, AfterSale) => { $check };
    (@skips) => { |_| None };
    (@skips $skips:path) => { $skips };
}

invariants! {
    SAGA_ENDS_OR_IS_STUCK [ORDERS]: sagas::ends_or_is_stuck,
        "a saga finishes, waits for its customer or a pending refund, or is marked STUCK",
        "tercet why {order} names what it waits for; tercet saga retry {saga} sends its command now";
    SAGA_HAS_TIMER_OR_COMMAND [ORDERS]: sagas::has_timer_or_command,
        "a live saga has a timer or an outstanding command",
        "the row was edited: compare it with tercet saga show {saga}, and put back its command_id";
    SAGA_AGREES_WITH_ITS_ORDER [ORDERS]: sagas::agrees_with_its_order,
        "a saga that places an order leaves it CONFIRMED or, compensated, CANCELLED; one that cancels, the reverse",
        "a row was edited or deleted: put it back as tercet order history {order} shows it";
    CONFIRMED_IS_PAID_ONCE [ORDERS, PROCESSOR]: endings::paid_once,
        "CONFIRMED means one charge at the card processor over the exact total, refunded only by returns and operators",
        "after a restore, tercet recover --since TIME; else compare tercet payment get {payment} with the card processor's page";
    CONFIRMED_HAS_ITS_GOODS [ORDERS, STOCK]: endings::has_its_goods,
        "CONFIRMED means a COMMITTED reservation of exactly the basket",
        "tercet recover --since TIME takes the stock again; if the basket differs, count the unsold units, and correct only a difference with tercet stock adjust";
    CANCELLED_GAVE_MONEY_BACK [ORDERS, PAYMENTS, PROCESSOR]: endings::money_back,
        "CANCELLED means that the customer has all captured money back, and that nothing is held or can be captured any more",
        "tercet recover --since TIME refunds the rest, or records the refund that was made";
    CANCELLED_HOLDS_NOTHING [ORDERS, STOCK]: endings::keeps_no_stock,
        "CANCELLED means that no stock is reserved or sold for it",
        "tercet recover --since TIME releases or returns the stock";
    SHIPPED_AND_RETURNED_WAS_SOLD [ORDERS]: after_sale::within_the_order as AfterSale,
        "a claimed or shipped order is CONFIRMED, and its parcels and returns exceed neither its lines nor its total",
        "the row was edited: put it back as tercet order history {order} shows it";
    RETURN_REFUNDED_ONCE [ORDERS, PROCESSOR]: after_sale::refunded_once as AfterSale,
        "each return is refunded as the order says, and the rest of its amount is paid or owed",
        "after a restore, tercet recover --since TIME; else compare tercet order get {order} with all refunds on the card processor's page, also pending ones and those of operators. Only if money is still missing, tercet payment refund {payment} sends it; the finding may remain";
    RETURN_RESTOCKED_ONCE [ORDERS, STOCK]: after_sale::restocked_once as AfterSale,
        "the stock journal has the units of each completed return, unless they cannot be sold, and of no other",
        "tercet recover --since TIME; if the order still lacks the return, repeat that with its key";
    EXCHANGES_ARE_WHOLE [ORDERS]: after_sale::exchanges_are_whole as AfterSale,
        "an order with a replacement is not cancelled, and a failed exchange is refunded",
        "tercet order get {order} lists its returns and replacements: take back an unpaid one. For a failed one, tercet order link {order} RETURN_ID states what a return pays for, also a new replacement; tercet payment refund {payment} sends what is then due";
    CAPTURED_IS_CONFIRMED [ORDERS, PAYMENTS, PROCESSOR]: money::captured_is_confirmed,
        "money that was captured and not refunded belongs to a confirmed order, or its saga is still live",
        "tercet recover --since TIME refunds it, or records its lost payment; money that names no payment is refunded on the card processor's page";
    PAYMENT_CHARGED_ONCE [PROCESSOR]: money::charged_once,
        "the card processor charged a payment at most once, under the charge's own keys",
        "find out what else uses the API key; of several charges, refund all but one on the card processor's page";
    PAYMENT_REFUNDED_ONCE [PROCESSOR]: money::refunded_once,
        "a saga refunded a payment at most once, and never more was refunded than was captured",
        "tercet payment check {payment} records the refunds; ask the customer for what was too much, and report a bug";
    REFUND_UNDER_THE_PAYMENT_ID [PROCESSOR]: money::refund_key,
        "a saga's refund is sent under the payment's id, and under another key only after a refusal or an error",
        "find out what else uses the API key; tercet payment check {payment} records the refund";
    FAILED_REFUNDS_ARE_RESOLVED [PAYMENTS]: money::nothing_is_owed,
        "the customer of a refund that failed has got the money in another way",
        "before you pay, tercet why {payment} checks for an open refund, a dispute and a restore; it then advises tercet payment refund or tercet payment repaid";
    ORDERS_SHOW_FAILED_REFUNDS [ORDERS, PAYMENTS]: money::order_shows_failure,
        "an order shows a failed refund for as long as its payment owes the customer money",
        "redrive the event if tercet inbox list has it; else tercet outbox republish --service payment";
    PAYMENTS_EQUAL_THE_BOOKS [PAYMENTS, PROCESSOR]: money::books_agree,
        "a payment says the same of captured, refunded and disputed money as the card processor's records",
        "tercet payment check {payment} records refunds and disputes; if it shows no charge and its order is cancelled, tercet payment reopen {payment} refunds the charge";
    ARCHIVE_EQUALS_THE_BOOKS [PAYMENTS, PROCESSOR]: archive::equals_books,
        "the card processor has moved no money for a payment since it was archived",
        "book the difference in your own accounts: no command changes the rows in the file that tercet why {payment} names";
    LEDGER_SUMS_TO_ZERO [PAYMENTS]: ledger::sums_to_zero,
        "every transaction of the ledger sums to zero in each currency",
        "the ledger was edited: as its owner, put back the payment's entries from a backup";
    LEDGER_EQUALS_THE_PAYMENTS [PAYMENTS]: ledger::equals_payments,
        "the ledger has for each payment what was captured and not refunded, disputed and repaid",
        "the ledger or the payment was edited: compare tercet payment get {payment} with the card processor, and put back the rows from a backup that has the payment's last change";
    STOCK_EQUALS_ITS_JOURNAL [STOCK]: stock::equals_journal,
        "on_hand and reserved are the sums of the journal",
        "the stock was edited: with inventory-service stopped, set the column to the journal's present sum; then count the unsold units, and record a difference with tercet stock adjust {sku}";
    RESERVED_EQUALS_THE_HOLDS [STOCK]: stock::equals_pending,
        "reserved is the sum of the PENDING reservations",
        "the stock or a reservation was edited: with inventory-service stopped, put back the row as stock_journal has it";
    STOCK_IS_NEVER_OVERSOLD [STOCK]: stock::never_oversold,
        "on_hand is never below reserved, nor reserved below zero",
        "count the unsold units, correct the stock with tercet stock adjust {sku}, and add the constraint stock_never_oversold again";
    HOLDS_END [STOCK]: stock::expired_end,
        "a reservation that has expired is released",
        "inventory-service releases it when it runs: tercet doctor --for running";
    EVENTS_ARE_PUBLISHED []: events::published,
        "every event reaches the broker, or is quarantined",
        "if tercet outbox list has it, tercet outbox requeue {event}; else tercet doctor --for running";
    VERSIONS_HAVE_NO_GAPS [ORDERS]: events::no_gaps,
        "an aggregate's events count up one by one to the aggregate's own version",
        "rows were edited or deleted: put them back from a backup that has their last change; consumers can read the state with tercet why {aggregate}";
    COMMANDS_HAVE_ONE_OUTCOME []: events::one_outcome,
        "a command has one final outcome: its effect happened once",
        "its guard was deleted: check with tercet why {command} whether money or stock moved twice, and report a bug";
    COMMANDS_ARE_DECIDED [ORDERS]: commands::decided,
        "when a saga has finished, every command that a participant accepted has its outcome",
        "start the participant, which finishes it; a refused refund is retried, so do not pay it by hand; after a restore, then tercet recover --since TIME";
    TOPICS_HOLD_EVERY_EVENT [KAFKA]: topics::have_every_event as AfterSale, unless topics::incomplete,
        "every published event is on its topic at least once",
        "after a restore, first tercet recover --since TIME; tercet outbox republish publishes it again, with other events that consumers must skip by their ids";
    TOPICS_ARE_IN_VERSION_ORDER [ORDERS, KAFKA]: topics::in_version_order as AfterSale, unless topics::incomplete,
        "of one aggregate, each version is published after the one before it",
        "after a restore, first tercet recover --since TIME; tercet outbox republish publishes its events again, in order, with others that consumers must skip by their ids";
    PUBLISHED_IS_REMEMBERED [ORDERS, KAFKA]: topics::is_remembered, unless topics::unread,
        "a service knows every event on its topic",
        "after a restore, tercet recover --since TIME ends the case and puts the lost events on record; on a copy, tercet detach";
}
