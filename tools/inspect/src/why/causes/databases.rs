//! Locks, databases that do not answer or commit, and unknown ids.

use std::{mem::replace, time::Duration};

use tercet_client::{service::Service, view::span};
use tercet_postgres_check::Fault;

use super::{Also, Cause, Diagnosis, Facts, Finding, Live, order_name, overload};
use crate::{
    health::connection_limit_remedy,
    records::When,
    why::{
        facts::Lock,
        id::{self, Id},
    },
};

/// A row is locked for milliseconds at a time; a longer lock blocks others.
const LONG: Duration = Duration::from_secs(1);
const QUERY_CHARS: usize = 160;

pub(super) fn open_lock(facts: &Facts) -> Option<Finding> {
    let live = Live::of(facts);
    let services = match (&facts.found, live) {
        (None, _) => Service::ALL.to_vec(),
        // A participant's lock matters while that participant must act.
        (Some(_), Some(live)) => [Service::Order].into_iter().chain(live.service()).collect(),
        // An order that has finished needs none of its rows.
        (Some(_), None) if facts.order().is_some() => return None,
        (Some(_), None) => vec![Service::Order],
    };
    services.into_iter().find_map(|service| {
        let mut locks = facts.rows(service)?.locks.iter();
        // A role sees the start of its own transactions only. For another's, the saga's wait stands in. A lock on
        // the whole table matters at any age: it is why nothing is known.
        let lock = locks.find(|lock| {
            let hides_order = lock.row.is_none() && facts.order().is_none();
            let since = lock.since.or(live.map(|live| live.saga.step_since));
            hides_order || since.is_none_or(|since| since.age() >= LONG)
        })?;
        Some(describe(facts, live, service, lock))
    })
}

fn describe(facts: &Facts, live: Option<Live<'_>>, service: Service, lock: &Lock) -> Finding {
    let (pid, database) = (lock.pid, format!("{service} database"));
    let user = lock.username.as_deref().unwrap_or("unknown user");
    let application = lock.application.as_deref().filter(|name| !name.is_empty());
    let client = application.map_or_else(|| user.to_owned(), |name| format!("{user}, {name}"));
    let waiting = match live {
        Some(live) => format!("{} {}", order_name(facts), live.waits()),
        None => format!("{} cannot be looked up", facts.asked),
    };
    let what = match &lock.row {
        Some(row) => format!("the row {row} of {}", lock.table),
        None => format!("the whole table {}", lock.table),
    };
    let (clause, fact) = match lock.since.and_then(When::ago).map(span) {
        Some(since) => {
            let state = lock.state.as_deref().unwrap_or("in an unknown state");
            let query = lock.query.as_deref().unwrap_or_default();
            let query = query.split_whitespace().collect::<Vec<_>>().join(" ");
            let query: String = query.chars().take(QUERY_CHARS).collect();
            (
                format!("has held {what} in the {database} for {since}: {query}"),
                format!("pid {pid} is {state}, its transaction began {since} ago"),
            )
        }
        None => (
            format!("holds {what} in the {database}"),
            "this database role may not see since when and by which statement: use a member of \
             pg_monitor"
                .to_owned(),
        ),
    };
    let sentence = format!("{waiting}, and pid {pid} ({client}) {clause}");
    let source = format!("{database}, pg_locks and pg_stat_activity");
    let mut finding = Finding::new(Cause::LockHeld, sentence).because(fact, source);
    if !lock.waiting.is_empty() {
        let pids: Vec<String> = lock.waiting.iter().map(i32::to_string).collect();
        let fact = format!("waiting for it now: pid {}", pids.join(", "));
        finding = finding.because(fact, format!("{database}, pg_blocking_pids"));
    }
    finding
        .next("statements that wait for it fail after 2 s (lock_timeout of the service's role) and are retried; all continues once it ends")
        .advise(format!(
            "let its owner end that transaction; or roll it back, unless it is a commit that waits for a standby, in \
             the {database}: SELECT pg_terminate_backend({pid}) FROM pg_stat_activity WHERE pid = {pid} \
             AND xact_start < now() - interval '1 s' AND wait_event IS DISTINCT FROM 'SyncRep'"
        ))
}

pub(super) fn unknown_id(facts: &Facts) -> Option<Finding> {
    // Behind a lock nothing can be looked up.
    if facts.found.is_some() || open_lock(facts).is_some() {
        return None;
    }
    let asked = &facts.asked;
    let id = id::parse(asked).0;
    if let (Id::Gateway(_), Err(why)) = (&id, &facts.parts.gateway) {
        let sentence =
            format!("Only the card processor knows {asked}, and it does not answer: {why}.");
        let finding = Finding::new(Cause::GatewayDown, sentence);
        return Some(finding.advise("correct PAYMENT_GATEWAY_URL or PAYMENT_GATEWAY_KEY"));
    }
    let may_know = match id {
        // The card processor's id of a dispute.
        Id::Key if asked.starts_with("dp_") || asked.starts_with("du_") => &Service::ALL[..],
        // Only order-service has sagas and keys.
        Id::Key | Id::Command(_) => &[Service::Order],
        Id::Uuid(..) | Id::Gateway(_) => &Service::ALL,
    };
    let unanswered = may_know
        .iter()
        .find_map(|it| Some((*it, facts.no_answer(*it)?)));
    if unanswered.is_none() && may_know.iter().any(|it| facts.not_read(*it).is_some()) {
        return None;
    }
    Some(match (unanswered, overload(facts).filter(|_| matches!(id, Id::Key))) {
        (None, Some(why)) => Finding::new(
            Cause::UnknownId,
            format!(
                "No order has the idempotency key {asked}. Its call may have been answered with \
                 OVERLOADED: {why}."
            ),
        )
        .advise("repeat the call with the same key; a refused call stores nothing"),
        (None, None) => Finding::new(
            Cause::UnknownId,
            format!(
                "{asked} is no order, saga, payment, refund, reservation, event, command or \
                 idempotency key in these databases."
            ),
        )
        .advise("tercet order list shows the newest orders")
        .advise(
            "are these the databases of that order? By default, events are kept for 7 days \
             (RETENTION_OUTBOX_DAYS), and keys until their order is archived",
        ),
        (Some((service, why)), _) => Finding::new(
            Cause::DatabaseDown,
            format!("Whether {asked} exists is not known: the {service} database does not answer: {why}."),
        )
        .advise(start(service, why)),
    })
}

pub(super) fn down(facts: &Facts) -> Option<Finding> {
    let order = order_name(facts);
    let finding = |sentence| Finding::new(Cause::DatabaseDown, sentence);
    if let Some(why) = facts.no_answer(Service::Order) {
        let sentence = format!("{order} was not read: the order database does not answer: {why}.");
        let next = "if order-service cannot reach it either: nothing until it can; then the sagas' timers continue";
        return Some(
            finding(sentence)
                .next(next)
                .advise(start(Service::Order, why)),
        );
    }
    let live = Live::of(facts)?;
    let service = live.service()?;
    let (why, waits) = (facts.no_answer(service)?, live.waits());
    let sentence = format!("{order} {waits}, and the {service} database does not answer: {why}.");
    let finding = finding(sentence).next(live.next_action());
    Some(finding.advise(start(service, why)))
}

/// Without the order's row: a database answers, but was not read. So it is not down, and the id is not unknown.
pub(super) fn not_read(facts: &Facts) -> Option<Finding> {
    let sentence = if facts.found.is_some() {
        format!(
            "{} was not read: {}.",
            order_name(facts),
            facts.not_read(Service::Order)?
        )
    } else {
        let why = Service::ALL.into_iter().find_map(|it| facts.not_read(it))?;
        format!("Whether {} exists is not known: {why}.", facts.asked)
    };
    let advice =
        "run this again; tercet doctor --for running checks the databases' schemas and grants";
    Some(Finding::new(Cause::Unexplained, sentence).advise(advice))
}

/// Makes what a database withholds the answer. What the rules have found is only its effect. A commit that waits for a
/// standby holds locks and is not visible yet, so their advice may even do harm.
pub(in crate::why) fn add_stall(
    diagnosis: &mut Diagnosis,
    service: Service,
    cause: Cause,
    fault: Fault,
) {
    let sentence = format!("The {service} database answers, but {}.", fault.what);
    let former = Also {
        cause: replace(&mut diagnosis.cause, cause),
        sentence: replace(&mut diagnosis.sentence, sentence),
    };
    if former.cause != Cause::UnknownId && !former.cause.is_normal() {
        diagnosis.also.insert(0, former);
    }
    diagnosis.next = vec!["all continues once that has ended".to_owned()];
    diagnosis.advice = vec![fault.remedy];
}

fn start(service: Service, why: &str) -> String {
    if let Some(remedy) = connection_limit_remedy(why) {
        return remedy.to_owned();
    }
    let variable = service.variable("DATABASE_URL");
    format!(
        "if that reason is the server's own answer, remove its cause; otherwise start the {service} database, unless a standby has taken over from it; or repair the network to it, or correct {variable}"
    )
}
