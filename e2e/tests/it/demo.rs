//! Services are killed while `tercet demo` runs and while it is kept up. They are restarted, the
//! restart is printed, and every order finishes as expected.

use std::{fs::File, process::Stdio, time::Duration};

use rand::{RngExt as _, seq::SliceRandom as _};
use serde_json::Value;
use tercet_order_model::Service;
use tercet_testbed::{
    eventually,
    local::{LocalPostgres, PostgresOptions},
    postgres,
};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader, Lines},
    process::{Child, ChildStderr, Command},
    time::{sleep, timeout},
};

use crate::fixture::{self, print_line};

/// Delay before each kill. The longest order waits for its reservation to expire after three
/// seconds.
const PAUSE_MAX_MS: u64 = 700;
const HANGS_AFTER: Duration = Duration::from_mins(3);

#[test]
fn killed_services_restart_and_every_order_finishes() {
    fixture::run(async {
        let _permit = fixture::reserve_system().await;
        let mut demo = Demo::start(&postgres::server_url());
        demo.says("✓ services").await;
        let mut victims = Service::ALL.map(|it| it.facts().program);
        victims.shuffle(&mut rand::rng());
        for victim in victims {
            let pause = rand::rng().random_range(0..PAUSE_MAX_MS);
            sleep(Duration::from_millis(pause)).await;
            demo.kill9(victim).await;
        }
        for victim in victims {
            demo.tells_of(victim).await;
        }

        demo.says("Stays up until Ctrl-C").await;
        // One scenario has killed it, too.
        demo.lines.clear();
        demo.kill9("payment-service").await;
        demo.tells_of("payment-service").await;
        let children = demo.children(".").await;
        let report = demo.ends_by_ctrl_c().await;

        let endings = report["scenarios"].as_array().unwrap();
        let good = endings.iter().filter(|ending| ending["ok"] == true);
        assert_eq!((good.count(), endings.len()), (13, 13), "{report:#}");
        assert_eq!(report["audit"]["clean"], true, "{report:#}");
        assert!(children.lines().count() >= Service::ALL.len(), "{children}");
        let left = shell(&format!("ps -o args= -p {}", children.replace('\n', ","))).await;
        assert_eq!(left, "");
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn demo_creates_no_login_with_a_public_password() {
    fixture::run(async {
        let _permit = fixture::reserve_system().await;
        let server = LocalPostgres::start(PostgresOptions::default())
            .await
            .unwrap();
        let pool = sqlx::PgPool::connect(server.url()).await.unwrap();
        let logins = async || {
            let names =
                "SELECT rolname::text FROM pg_roles WHERE rolcanlogin AND rolname <> 'postgres'";
            sqlx::query_scalar::<_, String>(names)
                .fetch_all(&pool)
                .await
                .unwrap()
        };
        let mut demo = Demo::start(server.url());
        demo.says("Stays up until Ctrl-C").await;
        let names = logins().await;
        assert_eq!(names.len(), 2 * Service::ALL.len());
        for name in names {
            let url = postgres::url_of(server.url(), "postgres", Some(&name)).unwrap();
            let refused = tercet_connect::postgres::connect(&url).await.unwrap_err();
            assert!(
                refused.to_string().contains("check the password"),
                "{refused}"
            );
        }
        assert_eq!(demo.ends_by_ctrl_c().await["audit"]["clean"], true);
        assert_eq!(logins().await, [""; 0]);
        // The tests can still use that server.
        postgres::create_roles(server.url()).await.unwrap();
        assert_eq!(logins().await.len(), 2 * Service::ALL.len());
    });
}

/// A running `tercet demo --keep`.
struct Demo {
    process: Child,
    talk: Lines<BufReader<ChildStderr>>,
    /// Its output that no test has waited for yet.
    lines: Vec<String>,
    report: tempfile::NamedTempFile,
}

impl Demo {
    fn start(server_url: &str) -> Self {
        let report = tempfile::NamedTempFile::new().unwrap();
        let mut command = Command::new(fixture::program("tercet"));
        command.args(["demo", "--keep", "--json"]);
        command.args(["--postgres-url", server_url]);
        command.env_remove("TERCET_OUTPUT").kill_on_drop(true);
        command.stdout(File::create(report.path()).unwrap());
        let mut process = command.stderr(Stdio::piped()).spawn().unwrap();
        Self {
            talk: BufReader::new(process.stderr.take().unwrap()).lines(),
            process,
            lines: Vec::new(),
            report,
        }
    }

    /// Waits for a line that contains these words. Each line is matched once.
    async fn says(&mut self, words: &str) {
        let matches = |line: &String| line.contains(words);
        while !self.lines.iter().any(matches) {
            let line = timeout(HANGS_AFTER, self.talk.next_line()).await;
            let line = line
                .unwrap_or_else(|_| panic!("never printed: {words}"))
                .unwrap();
            let line = line.unwrap_or_else(|| panic!("ended and never printed: {words}"));
            self.lines.push(line);
        }
        for line in self.lines.extract_if(.., |line| matches(line)) {
            print_line(&format!("demo: {line}"));
        }
    }

    async fn tells_of(&mut self, victim: &str) {
        let line = format!("{victim} was killed (SIGKILL); restarted, ready after ");
        self.says(&line).await;
    }

    /// The README uses `pgrep`. This kills only processes of this demo, never of another one.
    async fn kill9(&self, service: &str) {
        let victim = eventually("it is running", HANGS_AFTER, async || {
            // There are two order services.
            Some(self.children(service).await.lines().next()?.to_owned())
        });
        let victim = victim.await;
        print_line(&format!("demo: kill -9 {service}"));
        shell(&format!("kill -9 {victim}")).await;
    }

    /// The IDs of the demo's processes whose command line matches `pattern`.
    async fn children(&self, pattern: &str) -> String {
        let demo = self.process.id().unwrap();
        shell(&format!("pgrep -P {demo} -f '{pattern}'")).await
    }

    /// The demo's JSON report.
    async fn ends_by_ctrl_c(mut self) -> Value {
        shell(&format!("kill -INT {}", self.process.id().unwrap())).await;
        let status = timeout(HANGS_AFTER, self.process.wait()).await;
        let status = status.expect("it hangs").unwrap();
        let mut why = String::new();
        let mut talk = self.talk.into_inner();
        talk.read_to_string(&mut why).await.unwrap();
        assert!(status.success(), "{status}: {why}");
        serde_json::from_reader(self.report.reopen().unwrap()).unwrap()
    }
}

async fn shell(line: &str) -> String {
    let output = Command::new("sh").args(["-c", line]).output().await;
    String::from_utf8(output.unwrap().stdout)
        .unwrap()
        .trim()
        .to_owned()
}
