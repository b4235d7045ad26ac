//! examples/market, built outside the workspace. Its cooling-off periods end together, at a courier with a rate limit,
//! while its two replicas are killed and replaced. The partners' records are the judge.

mod partners;

use std::{fs, net::SocketAddr, ops::Range, path::PathBuf, process::Command, time::Instant};

use futures::{StreamExt as _, stream};
use reqwest::{Method, StatusCode};
use serde_json::json;
use sqlx::AssertSqlSafe;
use tercet_testbed::{
    eventually, kafka,
    local::free_port,
    postgres::TestDatabase,
    process::{Process, ProcessOptions, Ready},
};
use uuid::Uuid;

use crate::{
    console::http,
    fixture::{self, FINISHES_WITHIN, SDK_SCHEMA, SOON, print_line},
    outside_project::{Project, read, target},
};
use partners::Partners;

const SALES: usize = 600;
/// The last ones are placed during the deployment, while the others wait for their labels.
const FIRST_SALES: usize = 560;
const LABEL_CALLS_MAX: usize = 700;

#[test]
#[ignore = "takes minutes: make market"]
fn every_order_is_sold_within_the_couriers_rate_under_kills_and_a_deployment() {
    fixture::run(Box::pin(async {
        let mut scene = Box::pin(Scene::start()).await;
        Box::pin(scene.buy(0..FIRST_SALES)).await;
        let asleep = format!(
            "wait = 'ASLEEP' AND step = 'cooling-off' OR subject_id IN ({})",
            in_a_hurry(FIRST_SALES)
        );
        scene.until(&asleep, FIRST_SALES).await;
        scene.let_time_pass("cooling-off").await;
        let began = Instant::now();

        for (labels, replica) in [(20, 0), (60, 1), (100, 0)] {
            scene.until_labels(labels).await;
            scene.replicas[replica].kill().await.unwrap();
            scene.replicas[replica] = scene.run(replica, "old").await;
        }
        let check = Command::new(scene.folder.join("new"))
            .arg("--check-deployment")
            .envs(scene.variables(0))
            .status();
        assert!(check.unwrap().success());
        scene.deploy(0).await;
        Box::pin(scene.buy(FIRST_SALES..SALES)).await;
        scene.until_labels(200).await;
        scene.let_time_pass("cooling-off").await;
        scene.until_labels(240).await;
        scene.deploy(1).await;

        // Every third buyer confirms the receipt, most of them before the sale waits for it.
        for sale in (0..SALES).step_by(3) {
            scene.request(Method::POST, sale, "/received").await;
        }
        for labels in (300..=SALES).step_by(50) {
            scene.until_labels(labels).await;
        }
        scene
            .until("status = 'COMPLETED' OR step = 'receipt'", SALES)
            .await;
        scene.let_time_pass("receipt").await;
        scene.until("status = 'COMPLETED'", SALES).await;
        assert_eq!(
            scene
                .count("saga_log WHERE entry IN ('STUCK', 'STEP_ERROR')")
                .await,
            0
        );
        scene.judge(began);
        fs::remove_dir_all(&scene.folder).unwrap();
    }));
}

fn id(sale: usize) -> Uuid {
    Uuid::from_u128(sale as u128 + 1)
}

/// Every tenth sale needs a review.
fn cents(sale: usize) -> usize {
    if sale.is_multiple_of(10) {
        60_000 + sale
    } else {
        1_000 + sale
    }
}

/// Every twentieth buyer ends the cooling-off period.
fn is_in_a_hurry(sale: usize) -> bool {
    sale % 20 == 1
}

fn in_a_hurry(sales: usize) -> String {
    let ids = (0..sales)
        .filter(|sale| is_in_a_hurry(*sale))
        .map(|sale| format!("'{}'", id(sale)));
    ids.collect::<Vec<_>>().join(", ")
}

struct Scene {
    project: Project,
    partners: Partners,
    addresses: [SocketAddr; 2],
    replicas: Vec<Process>,
    /// It has the programs and their logs, and is kept after a failure.
    folder: PathBuf,
}

impl Scene {
    async fn start() -> Self {
        let project = Project::of_example(
            "market",
            &["src"],
            TestDatabase::from_sql("empty", &[]).await,
        );
        let folder = target().join("tmp").join(kafka::unique("market"));
        fs::create_dir_all(&folder).unwrap();
        project.cargo("clippy", &["--", "-D", "warnings"]).await;
        let (saga, field) = (
            read("examples/market/src/saga.rs"),
            "    pub item: String,
",
        );
        let grown = saga.replace(
            field,
            &format!(
                "{field}    #[serde(default)]
    pub is_gift: bool,
"
            ),
        );
        assert_ne!(grown, saga);
        for (release, source) in [("old", saga), ("new", grown)] {
            project.write("src/saga.rs", &source);
            project.cargo("build", &[]).await;
            fs::copy(target().join("debug/market"), folder.join(release)).unwrap();
        }
        let mut scene = Self {
            project,
            partners: Partners::start().await,
            addresses: [(); 2].map(|()| SocketAddr::from(([127, 0, 0, 1], free_port()))),
            replicas: Vec::new(),
            folder,
        };
        scene.replicas = vec![scene.run(0, "old").await, scene.run(1, "old").await];
        scene
    }

    fn variables(&self, replica: usize) -> Vec<(String, String)> {
        let variables = [
            (
                "MARKET_DATABASE_URL",
                self.project.database.url().to_owned(),
            ),
            ("HTTP_ADDR", self.addresses[replica].to_string()),
            ("PARTNERS_URL", self.partners.url.clone()),
        ];
        variables
            .map(|(name, value)| (name.to_owned(), value))
            .into()
    }

    async fn run(&self, replica: usize, release: &str) -> Process {
        let process = Process::start(ProcessOptions {
            name: release.to_owned(),
            program: self.folder.join(release),
            arguments: Vec::new(),
            variables: self.variables(replica),
            log: self.folder.join(format!("{release}-{replica}.log")),
            ready: Ready::Tcp(self.addresses[replica]),
        });
        let mut process = process.unwrap();
        process.wait_ready(SOON).await.unwrap();
        process
    }

    async fn deploy(&mut self, replica: usize) {
        let status = self.replicas[replica].terminate(SOON).await.unwrap();
        assert!(status.success(), "{status}");
        self.replicas[replica] = self.run(replica, "new").await;
    }

    /// Repeats a request at the other replica after a 503, as a load balancer would. Returns how often it did.
    async fn request(&self, method: Method, sale: usize, path: &str) -> usize {
        for (tries, address) in self
            .addresses
            .iter()
            .cycle()
            .skip(sale % 2)
            .take(2)
            .enumerate()
        {
            let request = http().request(
                method.clone(),
                format!("http://{address}/sales/{}{path}", id(sale)),
            );
            let order = json!({ "item": format!("item {sale}"), "cents": cents(sale) });
            match request.json(&order).send().await.unwrap().status() {
                StatusCode::ACCEPTED => return tries,
                status => assert_eq!(status, StatusCode::SERVICE_UNAVAILABLE, "sale {sale}{path}"),
            }
        }
        panic!("no replica takes {path} of sale {sale}");
    }

    async fn buy(&self, sales: Range<usize>) {
        let buy = async |sale: usize| {
            for _ in 0..2 {
                assert_eq!(
                    self.request(Method::PUT, sale, "").await,
                    0,
                    "sale {sale} was refused"
                );
            }
            if cents(sale) > 50_000 {
                self.request(Method::POST, sale, "/approve").await;
            }
            if is_in_a_hurry(sale) {
                self.request(Method::POST, sale, "/ship-now").await;
            }
        };
        stream::iter(sales).for_each_concurrent(4, buy).await;
    }

    /// Ends the waits at this step together.
    async fn let_time_pass(&self, step: &str) {
        let sql = format!(
            "UPDATE {SDK_SCHEMA}.sagas SET step_since = step_since - interval '7 days', next_action_at = now()
              WHERE step = $1 AND status = 'RUNNING'"
        );
        let update = sqlx::query(AssertSqlSafe(sql)).bind(step);
        update.execute(self.project.database.pool()).await.unwrap();
    }

    async fn count(&self, rows: &str) -> usize {
        let query = sqlx::query_scalar(AssertSqlSafe(format!(
            "SELECT count(*) FROM {SDK_SCHEMA}.{rows}"
        )));
        let count: i64 = query.fetch_one(self.project.database.pool()).await.unwrap();
        count.try_into().unwrap()
    }

    async fn until(&self, condition: &str, sagas: usize) {
        let rows = format!("sagas WHERE {condition}");
        eventually(&rows, 3 * FINISHES_WITHIN, async || {
            (self.count(&rows).await == sagas).then_some(())
        })
        .await;
    }

    async fn until_labels(&self, labels: usize) {
        eventually(
            &format!("{labels} labels"),
            3 * FINISHES_WITHIN,
            async || {
                let records = self.partners.records();
                (records.label_calls - records.put_off >= labels).then_some(())
            },
        )
        .await;
    }

    fn judge(&self, began: Instant) {
        let records = self.partners.records();
        for sale in 0..SALES {
            let found =
                ["holds", "labels", "captures", "payouts"].map(|path| records.of(id(sale), path));
            let payout = json!({ "cents": cents(sale), "is_received": sale % 3 == 0 });
            let hold = format!("holds/{}", id(sale));
            assert_eq!(
                json!(found),
                json!([[cents(sale)], [format!("item {sale}")], [hold], [payout]])
            );
        }
        print_line(&format!(
            "{SALES} orders sold after {:.0?}: {} calls for labels, {} of them answered with 429",
            began.elapsed(),
            records.label_calls,
            records.put_off
        ));
        assert!(records.label_calls < LABEL_CALLS_MAX);
        assert_eq!(records.early_holds, 0);
    }
}
