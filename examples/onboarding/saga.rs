//! The steps, and the declarations that the saga shares with their handlers.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use tercet_sdk::{Action, Result, Results, Saga, Step, saga, untyped::Undo};

// The undos keep the names that an earlier release has given them. A new saga uses `.undoable()` instead.
pub const CREATE: Action<Address, Contact> = Action::new("office", "create").as_step("contact");
pub const DELETE: Undo<Address, Contact> = CREATE.undo("delete");
pub const ASK: Action<Address> = Action::new("office", "ask").as_step("approve");
pub const WITHDRAW: Undo<Address> = ASK.undo("withdraw");
pub const CHECK_CREDIT: Action<Signup, Receipt> = Action::new("office", "check-credit");
pub const MAKE: Action<Owner, Workspace> = Action::new("workspaces", "make").as_step("workspace");
pub const MAIL: Action<Welcome, Receipt> = Action::new("office", "mail");
pub const FOLLOW_UP: Action<Signup, Receipt> = Action::new("office", "follow-up");

pub struct Onboarding;

impl Saga for Onboarding {
    saga!(name = "onboarding", data = Signup);
    const VERSION: u32 = 3;

    fn steps() -> Vec<Step<Self>> {
        let address = |signup: &Signup| Address::new(&signup.email);
        let is_company = |signup: &Signup| signup.company.is_some();
        vec![
            CREATE.with(address).undo(DELETE, address).attempts_max(3),
            ASK.with(address)
                .undo(WITHDRAW, address)
                .may_wait(Duration::from_hours(72)),
            CHECK_CREDIT
                .with(Signup::clone)
                .nothing_to_undo()
                .only_if(is_company),
            MAKE.with_results(|_, results| Owner::new(results)).pivot(),
            MAIL.with_results(|signup: &Signup, results| Welcome::new(&signup.email, results))
                .retriable(),
            Step::delay("first-week", Duration::from_hours(7 * 24)).only_if(is_company),
            FOLLOW_UP
                .with(Signup::clone)
                .retriable()
                .only_if(is_company),
        ]
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Signup {
    pub email: String,
    pub company: Option<String>,
}

#[derive(Serialize, Deserialize)]
pub struct Address {
    pub email: String,
}

#[derive(Serialize, Deserialize)]
pub struct Contact {
    pub id: String,
}

#[derive(Serialize, Deserialize)]
pub struct Owner {
    pub owner: Contact,
}

#[derive(Serialize, Deserialize)]
pub struct Workspace {
    pub name: String,
}

#[derive(Serialize, Deserialize)]
pub struct Welcome {
    pub email: String,
    pub workspace: Workspace,
}

/// A response of the third party from which the saga needs nothing.
#[derive(Serialize, Deserialize)]
pub struct Receipt {}

impl Address {
    pub fn new(email: &str) -> Self {
        let email = email.to_owned();
        Self { email }
    }
}

impl Owner {
    pub fn new(results: &Results) -> Result<Self> {
        let owner = results.of(CREATE)?;
        Ok(Self { owner })
    }
}

impl Welcome {
    pub fn new(email: &str, results: &Results) -> Result<Self> {
        let (email, workspace) = (email.to_owned(), results.of(MAKE)?);
        Ok(Self { email, workspace })
    }
}
