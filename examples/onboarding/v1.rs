//! The saga's first version, which stays registered until its last saga has finished. A copy of this example does not
//! need it.

use std::time::Duration;

use tercet_sdk::{Decided, Outcome, Result, Running, Saga, Step, Uuid, saga};

use super::saga::{ASK, Address, CREATE, DELETE, MAIL, MAKE, Owner, WITHDRAW, Welcome};

pub struct Onboarding;

impl Saga for Onboarding {
    saga!(name = "onboarding", data = String); // the email address

    fn steps() -> Vec<Step<Self>> {
        let address = |email: &String| Address::new(email);
        vec![
            CREATE.with(address).undo(DELETE, address).attempts_max(3),
            ASK.with(address)
                .undo(WITHDRAW, address)
                .may_wait(Duration::from_hours(72)),
            MAKE.with_results(|_, results| Owner::new(results)).pivot(),
            MAIL.with_results(|email: &String, results| Welcome::new(email, results))
                .retriable(),
        ]
    }
}

/// Decides the approval of a saga of version 1. The SDK of that time did not store the subject of a wait, so the office
/// finds the wait only by the saga's id.
pub async fn decide(office: &Running, saga_id: Uuid, outcome: Outcome) -> Result<Decided> {
    let Some(decision) = office.decide(&format!("{saga_id}:approve")).await? else {
        return Ok(Decided::TooLate);
    };
    decision.finish(outcome.into_reply()?).await?;
    Ok(Decided::Applied)
}
