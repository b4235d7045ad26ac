//! Other releases of the example: its first one, and three with a mistake. They run inside the test, on its databases.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use tercet_sdk::{
    Action, Call, Config, Deployment, Local, Outcome, Outside,
    untyped::{Command, Reply},
};
use tercet_sdk::{Result, Running, Saga, Service, Step, json};
use tercet_testbed::postgres::TestDatabase;

use super::{
    office::{self, Crm},
    saga::{
        ASK, Address, CHECK_CREDIT, CREATE, DELETE, FOLLOW_UP, MAIL, MAKE, Onboarding, Owner,
        Receipt, Signup, WITHDRAW, Welcome, Workspace,
    },
    scene::Scene,
};
use crate::fixture::NEVER;

#[derive(Clone, Copy, Debug)]
pub(super) enum Release {
    First,
    /// Both versions are registered, and a handler takes the new version's argument.
    ChangedArgument,
    /// The handler of a removed step is deleted.
    DeletedHandler,
    /// An optional field of the data is renamed.
    RenamedField,
}

pub(super) struct Deployed {
    pub(super) signups: Running,
    pub(super) office: Running,
}

impl Release {
    pub(super) async fn check(self, scene: &Scene) -> Deployment {
        let office = |config| self.office(config, scene);
        let whole = self.signups(scene).local_participant("office", office);
        whole.check_deployment().await.unwrap()
    }

    pub(super) async fn deploy(self, scene: &Scene) -> Deployed {
        let office = self.office(scene.config("office", &scene.office), scene);
        let office = office.start().await.unwrap();
        let signups = self.signups(scene).participant("office", office.url());
        let signups = signups.start().await.unwrap();
        Deployed { signups, office }
    }

    fn signups(self, scene: &Scene) -> Service {
        let service = Service::new(scene.config("signups", &scene.signups))
            .participant("workspaces", format!("http://{}", scene.workspaces))
            .saga::<First>();
        match self {
            Self::First => service,
            Self::ChangedArgument => service.saga::<Onboarding>().saga::<Next<WITH_AMOUNT>>(),
            Self::DeletedHandler => service.saga::<Onboarding>().saga::<Next<WITHOUT_CHECK>>(),
            Self::RenamedField => service.saga::<Renamed>(),
        }
    }

    fn office(self, config: Config, scene: &Scene) -> Service {
        let crm = Crm {
            url: scene.crm.url.clone(),
            client: reqwest::Client::new(),
            calls: Outside::new().timeout(NEVER),
        };
        let without_check = Service::new(config.clone())
            .state(crm.clone())
            .handle_outside(CREATE, &crm.calls, office::create)
            .handle_outside_undo(DELETE, &crm.calls, office::delete)
            .handle(ASK, office::ask)
            .handle_undo(WITHDRAW, office::withdraw)
            .handle_outside(MAIL, &crm.calls, office::mail)
            .handle_outside(FOLLOW_UP, &crm.calls, office::mail);
        let check = |call, credit| office::post_once(call, "/credit-checks", credit);
        match self {
            Self::First | Self::DeletedHandler => without_check,
            Self::ChangedArgument => without_check.handle_outside(CHECK_AMOUNT, &crm.calls, check),
            Self::RenamedField => office::service(config, &crm),
        }
    }
}

impl Deployed {
    pub(super) async fn stop(self) {
        self.signups.stop().await.unwrap();
        self.office.stop().await.unwrap();
    }
}

/// In place of the participant in Python.
pub(super) async fn workspaces(scene: &Scene) -> (Running, TestDatabase) {
    async fn make(_: Call<'_>, Owner { owner }: Owner) -> Result<Outcome<Workspace>> {
        Ok(Outcome::Done(Workspace { name: owner.id }))
    }
    let database = TestDatabase::from_sql("empty", &[]).await;
    let mut config = scene.config("workspaces", &database);
    config.grpc_addr = scene.workspaces;
    let service = Service::new(config).handle(MAKE, make);
    (service.start().await.unwrap(), database)
}

/// The saga's first version, whose first steps have no declarations.
pub(super) struct First;

impl Saga for First {
    const NAME: &str = "onboarding";
    type Data = String;
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        fn office(handler: &'static str, email: &str) -> Command {
            Command::new("office", handler, json!({ "email": email }))
        }
        vec![
            Step::compensatable("contact", |email: &String| office("create", email))
                .undo(|email: &String| office("delete", email)),
            Step::compensatable("approve", |email: &String| office("ask", email))
                .undo(|email: &String| office("withdraw", email))
                .may_wait(Duration::from_hours(72)),
            MAKE.with_results(|_, results| Owner::new(results)).pivot(),
            MAIL.with_results(|email: &String, results| Welcome::new(email, results))
                .retriable(),
        ]
    }
}

const WITH_AMOUNT: u32 = Onboarding::VERSION + 1;
const WITHOUT_CHECK: u32 = Onboarding::VERSION + 2;
/// A second declaration of one name, which the compiler cannot notice.
const CHECK_AMOUNT: Action<Credit, Receipt> = Action::new("office", "check-credit");

#[derive(Serialize, Deserialize)]
struct Credit {
    amount: u32,
}

struct Next<const VERSION: u32>;

impl<const VERSION: u32> Saga for Next<VERSION> {
    const NAME: &str = "onboarding";
    const VERSION: u32 = VERSION;
    type Data = Signup;
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        let check = || {
            CHECK_AMOUNT
                .with(|_| Credit { amount: 500 })
                .nothing_to_undo()
        };
        let change = |step: Step<Onboarding>| match step.name() {
            "check-credit" => (VERSION == WITH_AMOUNT).then(check),
            _ => Some(step.for_version()),
        };
        Onboarding::steps().into_iter().filter_map(change).collect()
    }
}

/// If it ran the stored sagas, their companies would get a workspace without a credit check.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Renamed {
    email: String,
    employer: Option<String>,
}

impl Saga for Renamed {
    const NAME: &str = "onboarding";
    const VERSION: u32 = Onboarding::VERSION;
    const KEEPS_FIELDS: bool = Onboarding::KEEPS_FIELDS;
    type Data = Self;
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        let address = |it: &Self| Address::new(&it.email);
        let is_company = |it: &Self| it.employer.is_some();
        let signup = |it: &Self| Signup {
            email: it.email.clone(),
            company: it.employer.clone(),
        };
        vec![
            CREATE.with(address).undo(DELETE, address),
            ASK.with(address)
                .undo(WITHDRAW, address)
                .may_wait(Duration::from_hours(72)),
            CHECK_CREDIT
                .with(signup)
                .nothing_to_undo()
                .only_if(is_company),
            MAKE.with_results(|_, results| Owner::new(results)).pivot(),
            MAIL.with_results(|it: &Self, results| Welcome::new(&it.email, results))
                .retriable(),
            Step::delay("first-week", Duration::from_hours(7 * 24)).only_if(is_company),
            FOLLOW_UP.with(signup).retriable().only_if(is_company),
        ]
    }
}
