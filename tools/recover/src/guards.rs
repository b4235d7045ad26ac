//! The wrong database looks like one that has lost everything. These checks tell them apart before anything is done.

use std::time::Duration;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use tercet_client::{
    call,
    failure::{Exit, Failure},
    service::{PerService, Service},
};
use tercet_connect::{
    Variables,
    kafka::{KafkaSettings, Verdict},
};
use tercet_contracts::{
    admin::v1::FindIdRequest, inventory::v1::GetReservationRequest, order::v1::GetOrderRequest,
    payment::v1::GetPaymentRequest,
};
use tercet_inspect::{
    endpoints::Endpoints,
    installation::{WITH_GROUP, verdict},
};
use tercet_model::{
    installation::{Installation, OWN_ID, is_foreign},
    outbox,
};
use tercet_order_model::{OrderState, pause::placed_at};
use time::{OffsetDateTime, format_description::well_known::Rfc3339};
use tokio::time::{Instant, sleep};
use uuid::Uuid;

use crate::{
    execute::CALLS_MAX,
    facts::{Databases, Facts},
    plan::Case,
    services::Services,
    step::Step,
    topics::Latest,
};

pub(crate) const ON_A_COPY: &str =
    "on a copy, run tercet detach instead; see tercet explain staging";
const MEMBERS_EVERY: Duration = Duration::from_secs(1);

/// The databases' own events must have gone to the topics that are read.
pub(crate) async fn check_prefix(databases: &mut Databases, prefix: &str) -> Result<(), Failure> {
    for service in Service::ALL {
        let read = service.topic(prefix);
        let used = outbox::used_topic(&mut databases.0[service], &read).await;
        let used = used.map_err(|it| Failure::unreachable(it.into()))?;
        if let Some(used) = used.filter(|it| *it != read) {
            return Err(wrong_topic(
                service,
                format!("the {service} database publishes to {used}, not to {read}"),
            ));
        }
    }
    Ok(())
}

/// A topic that only other installations have written belongs to them.
pub(crate) fn check_topics(
    topics: &Latest,
    ours: &PerService<Installation>,
    prefix: &str,
) -> Result<(), Failure> {
    for service in Service::ALL {
        let (named, ours) = (&topics.installations[service], ours[service].id.to_string());
        if let Some(other) = named.first().filter(|_| !named.contains(&ours)) {
            let topic = service.topic(prefix);
            let what = format!(
                "{topic} belongs to installation {other}, and the {service} database to {ours}"
            );
            return Err(wrong_topic(service, what));
        }
    }
    Ok(())
}

/// A backup has the older rows. So two databases that both have rows share an order, unless they belong to two
/// installations.
pub(crate) fn check_together(all: &[Facts]) -> Result<(), Failure> {
    let new = || {
        all.iter()
            .filter(|it| it.recovered.is_empty() && !it.is_moving)
    };
    for service in [Service::Payment, Service::Inventory] {
        let has_row = |it: &Facts| it.version(service).is_some();
        if new().any(|it| it.order.is_some() && lacks_row(it, service))
            && new().any(|it| it.order.is_none() && has_row(it))
            && !all.iter().any(|it| it.order.is_some() && has_row(it))
        {
            let what =
                format!("the order database and the {service} database have no order in common");
            return Err(wrong_database(service, what));
        }
    }
    Ok(())
}

/// No database can have lost a whole row of an order that was finished before `start`, or placed before the database
/// was created.
pub(crate) fn check_ages(
    cases: &[Case],
    start: OffsetDateTime,
    ours: &PerService<Installation>,
) -> Result<(), Failure> {
    let new = cases.iter().map(|it| &it.facts);
    let new: Vec<_> = new
        .filter(|it| it.recovered.is_empty() && !it.is_foreign())
        .collect();
    let text = |at: OffsetDateTime| at.format(&Rfc3339).unwrap_or_default();
    for service in Service::ALL {
        let lacking = new.iter().filter(|it| lacks_row(it, service));
        let lacking: Vec<_> = lacking.map(|it| (placed_at(it.id), it.id)).collect();
        let Some(&(at, id)) = lacking.iter().min() else {
            continue;
        };
        let created = ours[service].created_at;
        if at < created {
            let what = format!(
                "the {service} database was created at {}, so it is no backup of the one that had order {id}",
                text(created)
            );
            return Err(wrong_database(service, what).advise("restore a backup into it"));
        }
        if at < start {
            let (count, at) = (
                lacking.iter().filter(|(at, _)| *at < start).count(),
                text(at),
            );
            let what = format!(
                "the {service} database lacks rows of {count} orders from before --since; the oldest is {id} of {at}"
            );
            return Err(wrong_database(service, what)
                .advise("if the loss began earlier, give that time as --since"));
        }
    }
    Ok(())
}

/// A database has lost nothing since its mark was noticed. So a later order that it lacks is in another database with
/// the same identity, also if no service runs on that one now.
pub(crate) fn check_marks(cases: &[Case], ours: &PerService<Installation>) -> Result<(), Failure> {
    for service in Service::ALL {
        let Some(marked_at) = ours[service].marked_at else {
            continue;
        };
        let is_elsewhere = |it: &&Facts| {
            let exists = it.published.contains_key(&service)
                || (service == Service::Order && !it.is_foreign());
            exists && it.version(service).is_none() && placed_at(it.id) > marked_at
        };
        if let Some(Facts { id, .. }) = cases.iter().map(|it| &it.facts).find(is_elsewhere) {
            let what = format!(
                "the original is still running, or has run since the {service} database was restored: it has placed order {id}"
            );
            return Err(wrong_database(service, what).advise(ON_A_COPY).advise(format!(
                "if the original is lost for good, stop {service}-service, run tercet recover --mark {service} --yes, and start it: such orders then count as lost"
            )));
        }
    }
    Ok(())
}

pub(crate) fn lacks_row(facts: &Facts, service: Service) -> bool {
    let state = facts
        .order
        .as_ref()
        .map(tercet_order_model::recovery::Order::state);
    let must_exist = service == Service::Order
        || facts.published.contains_key(&service)
        || matches!(
            state,
            Some(Some(OrderState::Confirmed | OrderState::Cancelling))
        );
    let is_free = facts.order.as_ref().is_some_and(|it| it.card_minor == 0);
    must_exist && !(is_free && service == Service::Payment) && facts.version(service).is_none()
}

/// To a copy, all newer orders of its original look lost. Returns whether Kafka shows that only services on these
/// databases use the topics.
pub(crate) async fn check_original(
    databases: &mut Databases,
    endpoints: &Endpoints,
    wait: Duration,
) -> Result<bool, Failure> {
    let kafka = KafkaSettings::read(&Variables::from_env()).map_err(anyhow::Error::from)?;
    // An instance that was killed stays a member until its session ends.
    let until = Instant::now() + wait.min(kafka.dead_member_gone());
    let mut is_certain = true;
    for service in WITH_GROUP {
        let mut rival = None;
        loop {
            let found = verdict(endpoints, service, &mut databases.0[service]).await;
            match found.map_err(Failure::unreachable)? {
                Verdict::Rival(instance) => rival = Some(instance),
                // Kafka may have failed to answer, which does not show that the original has stopped.
                Verdict::Unknown if rival.is_some() => {}
                other => {
                    is_certain &= other == Verdict::Ours;
                    break;
                }
            }
            if let Some(instance) = rival.as_ref().filter(|_| Instant::now() >= until) {
                let what = format!(
                    "the original is still running: {instance} uses another {service} database"
                );
                return Err(wrong_database(service, what)
                    .advise(ON_A_COPY)
                    .advise("if this database replaces the original, stop that instance"));
            }
            sleep(MEMBERS_EVERY).await;
        }
    }
    Ok(is_certain)
}

/// The running service must lack each row that a step takes for lost. A copy of its database, or a standby that
/// lags, passes [`check_ages`] and not this.
pub(crate) async fn check_services(cases: &[Case], services: &Services) -> Result<(), Failure> {
    let mut lost = Vec::new();
    for case in cases {
        let presumed = case.actions().filter_map(|step| match step {
            Step::RestorePayment(_) | Step::RefundLostPayment(..) => Some(Service::Payment),
            Step::ReserveAndCommit => Some(Service::Inventory),
            _ => None,
        });
        let order = case.facts.order.is_none().then_some(Service::Order);
        let presumed = presumed.chain(order);
        lost.extend(presumed.filter_map(|it| Some((it, case.facts.id_in(it)?))));
    }
    let checks = stream::iter(lost).map(|(service, id)| check_lost(services, service, id));
    checks.buffer_unordered(CALLS_MAX).try_collect().await
}

/// Another shop's service lacks the lost rows too, and would get their undos. A service that is down, or of an earlier
/// release, does not say its identity.
pub(crate) async fn check_identities(
    services: &Services,
    ours: &PerService<Installation>,
) -> Result<(), Failure> {
    for service in Service::ALL {
        let request = FindIdRequest {
            id: OWN_ID.to_owned(),
        };
        let found = call!(services[service], admin.find_id, request).await;
        let (theirs, ours) = (found.unwrap_or_default().id, ours[service].id);
        if is_foreign(Some(&theirs), ours) {
            let what = format!(
                "{service}-service belongs to installation {theirs}, and the database that was read to {ours}"
            );
            let advice = format!("check TERCET_{}", service.variable("URL"));
            return Err(wrong_database(service, what).advise(advice));
        }
    }
    Ok(())
}

async fn check_lost(services: &Services, service: Service, id: Uuid) -> Result<(), Failure> {
    let (remote, text) = (&services[service], id.to_string());
    let found = match service {
        Service::Order => {
            let request = GetOrderRequest {
                order_id: text,
                ..Default::default()
            };
            call!(remote, order_service.get_order, request)
                .await
                .map(drop)
        }
        Service::Payment => {
            let request = GetPaymentRequest { payment_id: text };
            call!(remote, payment_service.get_payment, request)
                .await
                .map(drop)
        }
        Service::Inventory => {
            let request = GetReservationRequest {
                reservation_id: text,
            };
            call!(remote, stock.get_reservation, request)
                .await
                .map(drop)
        }
    };
    match found {
        Err(failure) if failure.exit == Exit::NotFound => Ok(()),
        Err(failure) => Err(failure),
        Ok(()) => {
            let what =
                format!("{service}-service has {id}, and the database that was read does not");
            Err(wrong_database(service, what))
        }
    }
}

fn wrong_database(service: Service, what: String) -> Failure {
    let variable = service.variable("DATABASE_URL");
    let advice = format!("check that {variable} names the database that {service}-service uses");
    Failure::new(Exit::Refused, what).advise(advice)
}

fn wrong_topic(service: Service, what: String) -> Failure {
    let advice =
        format!("check that TOPIC_PREFIX and KAFKA_BROKERS are those of {service}-service");
    wrong_database(service, what).advise(advice)
}
