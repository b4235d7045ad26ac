//! An operator's commands on sagas that fail, with `TERCET_SAGAS_URL` alone.

use serde_json::{Value, json};
use tercet_sdk::{
    Action, Call, Config, Local, Outcome, Result, Running, Saga, Service, Step, Uuid,
    untyped::{Command, Reply},
};
use tercet_testbed::{eventually, kafka, postgres::TestDatabase};

use crate::fixture::{self, SOON, print_line, program};

const KEY: &str = "sk_never_shown";

struct Hire;

impl Saga for Hire {
    const NAME: &str = "hire";
    type Data = Value;
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        vec![
            Step::compensatable("account", |_| Command::new("office", "run", "account"))
                .undo(|_| Command::new("office", "undo", ())),
            Step::pivot("contract", |_| Command::new("office", "run", "contract")),
            Step::retriable("mail", |_| Command::new("office", "run", "mail")),
            Step::retriable("badge", |_| Command::new("office", "run", "badge")),
        ]
    }
}

/// A fault before the pivot is an error, and one after it a refusal.
async fn run(call: Call<'_>, step: String) -> Result<Outcome<Value>> {
    let fault = sqlx::query("SELECT FROM faults WHERE subject_id = $1 AND step = $2");
    let fault = fault.bind(call.subject_id).bind(&step);
    match (fault.fetch_optional(call.db).await?, step.as_str()) {
        (None, _) => Ok(Outcome::Done(json!({ "number": 7, "accessToken": KEY }))),
        (Some(_), "account") => Err("the directory answered 403".into()),
        (Some(_), _) => Ok(Outcome::refused(
            "NO_MAILBOX",
            "the mailbox is \u{1b}[2J full",
        )),
    }
}

async fn undo(_: Call<'_>, (): ()) -> Result {
    Ok(())
}

struct Company {
    office: Running,
    staff: Running,
    _databases: [TestDatabase; 2],
}

impl Company {
    async fn start() -> Self {
        let (prefix, brokers) = (kafka::unique("hire"), kafka::brokers());
        let office_db = TestDatabase::from_sql("office", &[]).await;
        let staff_db = TestDatabase::from_sql("staff", &[]).await;
        let service = |name, database: &TestDatabase| {
            let mut config = Config::new(name, database.url(), &brokers);
            config.topic_prefix.clone_from(&prefix);
            Service::new(config)
        };
        let office = service("office", &office_db)
            .migration("CREATE TABLE faults (subject_id uuid, step text)")
            .handle(Action::new("office", "run"), run)
            .handle_undo(Action::<()>::new("office", "").undo("undo"), undo);
        let office = office.start().await.unwrap();
        let staff = service("staff", &staff_db).participant("office", office.url());
        Self {
            staff: staff.saga::<Hire>().start().await.unwrap(),
            office,
            _databases: [office_db, staff_db],
        }
    }

    /// Starts a saga whose `step` fails, and returns its subject.
    async fn hire_failing_at(&self, step: &str) -> Uuid {
        let subject = Uuid::now_v7();
        let fault = sqlx::query("INSERT INTO faults VALUES ($1, $2)");
        let fault = fault.bind(subject).bind(step);
        fault.execute(self.office.db()).await.unwrap();
        let data = json!({ "name": "Ada", "logins": [{ "api_key": KEY }] });
        self.staff.start::<Hire>(subject, data).await.unwrap();
        subject
    }

    async fn stuck_at_mail(&self) -> Uuid {
        let subject = self.hire_failing_at("mail").await;
        let saga = self.staff.finished(subject).await.unwrap();
        assert_eq!(saga.stuck_reason.as_deref(), Some("NO_MAILBOX"));
        subject
    }

    async fn stop(self) {
        self.staff.stop().await.unwrap();
        self.office.stop().await.unwrap();
    }
}

/// The `tercet` command for the orchestrator at this URL.
pub(super) struct Shell(pub(super) String);

impl Shell {
    /// The exit code, and stdout or else stderr.
    async fn run(&self, line: &str) -> (i32, String) {
        let mut command = tokio::process::Command::new(program("tercet"));
        command.args(line.split(' ')).env_clear().kill_on_drop(true);
        command.env("TERCET_SAGAS_URL", &self.0).env("USER", "ann");
        let output = command.output().await.unwrap();
        let text = if output.status.success() {
            output.stdout
        } else {
            output.stderr
        };
        let text = String::from_utf8(text).unwrap();
        // The JSON keeps its released field.
        let words = text.replace("\"order_id\"", "").to_lowercase();
        assert!(
            !words.contains("order") && !text.contains(KEY),
            "{line}: {text}"
        );
        assert!(!text.contains('\u{1b}'), "{line}: {text:?}");
        (output.status.code().unwrap(), text)
    }

    pub(super) async fn json(&self, line: &str) -> Value {
        let (exit, text) = self.run(&format!("{line} --json")).await;
        assert_eq!(exit, 0, "{line}: {text}");
        serde_json::from_str(&text).unwrap()
    }

    pub(super) async fn says(&self, line: &str, exit: i32, words: &[&str]) -> String {
        let (code, text) = self.run(line).await;
        print_line(&format!("$ tercet {line}\n{text}"));
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        assert_eq!(code, exit, "{line}: {text}");
        for word in words {
            assert!(text.contains(word), "{line}: no {word:?} in {text}");
        }
        text
    }

    /// `saga show`, as soon as it has this status.
    async fn ended(&self, subject: Uuid, status: &str) -> Value {
        eventually(status, SOON, async || {
            let saga = self.json(&format!("saga show {subject}")).await;
            (saga["status"] == status).then_some(saga)
        })
        .await
    }
}

#[test]
fn operator_finds_and_ends_sagas_that_fail() {
    fixture::run(async {
        let company = Company::start().await;
        let shell = Shell(company.staff.url());
        let (retried, skipped, closed) = tokio::join!(
            company.stuck_at_mail(),
            company.stuck_at_mail(),
            company.stuck_at_mail()
        );
        refusal_is_explained(&shell, retried).await;
        lists_select_and_count(&shell, retried).await;
        error_is_shown(&company, &shell).await;

        let repair = sqlx::query("DELETE FROM faults WHERE subject_id = $1").bind(retried);
        repair.execute(company.office.db()).await.unwrap();
        shell
            .json(&format!("saga retry {retried} --reason emptied"))
            .await;
        let saga = shell.ended(retried, "COMPLETED").await;
        assert_eq!(
            saga["sentence"],
            "The hire saga is completed: every step is done."
        );

        shell
            .json(&format!("saga skip {skipped} --reason phoned"))
            .await;
        let saga = shell.ended(skipped, "COMPLETED").await;
        assert_eq!(saga["interventions"][0]["action"], "SKIP");
        let words = ["an operator skipped mail", "mail SKIPPED", "badge DONE"];
        shell.says(&format!("saga show {skipped}"), 0, &words).await;

        let close = format!("saga close {closed} --reason left --as");
        shell
            .says(&format!("{close} undone"), 4, &["SAGA_PAST_PIVOT"])
            .await;
        shell
            .says(&format!("{close} done"), 0, &["not run mail, badge"])
            .await;
        let words = ["closed as done by ann: left", "badge NOT_RUN"];
        shell.says(&format!("saga show {closed}"), 0, &words).await;
        shell.says("saga versions", 0, &["no live sagas"]).await;
        company.stop().await;
    });
}

async fn refusal_is_explained(shell: &Shell, subject: Uuid) {
    let saga = shell.json(&format!("saga show {subject}")).await;
    assert_eq!(
        [&saga["subject_id"], &saga["order_id"]],
        [&json!(subject); 2]
    );
    let data = json!({ "name": "Ada", "logins": [{ "api_key": "[redacted]" }] });
    assert_eq!(saga["data"], data);
    assert_eq!(saga["results"]["account"]["number"], 7);
    let account = json!({
        "name": "account", "class": "COMPENSATABLE", "is_local": false, "has_undo": true, "participant": "office"
    });
    assert_eq!(saga["outline"]["steps"][0], account);
    assert_eq!(saga["outline"]["can_compensate"], false);

    let command = saga["command_id"].as_str().unwrap();
    for line in [
        format!("saga show {subject}"),
        format!("why {subject}"),
        format!("why {command}"),
    ] {
        let words = [
            "STUCK at mail because of NO_MAILBOX: the mailbox is",
            "saga retry",
            "saga skip",
        ];
        let text = shell.says(&line, 0, &words).await;
        assert!(!text.contains("compensate"), "{text}");
    }
    let why = shell.json(&format!("why {subject}")).await;
    assert_eq!(
        (&why["cause"], &why["sentence"]),
        (&json!("STUCK"), &saga["sentence"])
    );
    for line in ["why", "saga show", "saga skip --reason none"] {
        let line = format!("{line} {}", Uuid::now_v7());
        shell
            .says(&line, 3, &["neither a saga nor the subject of one"])
            .await;
    }
    shell
        .says("why nonsense", 3, &["not the id of a saga"])
        .await;
}

async fn lists_select_and_count(shell: &Shell, subject: Uuid) {
    for (options, count) in [
        (format!("--subject {subject}"), 1),
        (format!("--subject {subject} --status completed"), 0),
        ("--kind hire --definition-version 1".to_owned(), 3),
        ("--definition-version 2".to_owned(), 0),
    ] {
        let sagas = shell.json(&format!("saga list {options}")).await;
        assert_eq!(sagas.as_array().unwrap().len(), count, "{options}");
    }
    shell
        .says("saga list", 0, &[&format!("hire v1 {subject}")])
        .await;
    for line in ["saga list --subject=", "saga list --subject ada"] {
        shell.says(line, 2, &["must be a UUID"]).await;
    }
    shell.says("saga versions", 0, &["hire 1 3 3"]).await;
    shell
        .says("overview", 0, &["up", "hire v1: 3 live, 3 stuck"])
        .await;
}

async fn error_is_shown(company: &Company, shell: &Shell) {
    let subject = company.hire_failing_at("account").await;
    let show = format!("saga show {subject}");
    eventually("the error", SOON, async || {
        let saga = shell.json(&show).await;
        saga["last_errors"].get("account").map(drop)
    })
    .await;
    shell.says(&show, 0, &["last error", "answered 403"]).await;
    shell
        .says(&format!("why {subject}"), 0, &["answered 403"])
        .await;
    shell
        .says(
            &format!("saga skip {subject} --reason early"),
            4,
            &["SAGA_STATE"],
        )
        .await;
    let compensate = format!("saga compensate {subject} --reason denied");
    shell
        .says(
            &format!("{compensate} --expected-version 1000000"),
            4,
            &["SAGA_CHANGED"],
        )
        .await;
    shell.json(&compensate).await;
    let saga = shell.ended(subject, "COMPENSATED").await;
    assert_ne!(saga["failure_message"], "");
    shell
        .says(&show, 0, &["account UNDONE", "contract NOT_RUN"])
        .await;
}
