//! `tercet demo --keep` as a new user sees it: a second shell with the file that it writes.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
    process::Child,
};

use serde_json::Value;
use tercet_testbed::{eventually, kafka::unique, local::built, postgres};
use tokio::process::Command;

use crate::{
    compose::readme::products_section_runs,
    fixture::{self, FINISHES_WITHIN, program},
};

#[test]
#[ignore = "slow: make test-all"]
fn sourced_file_is_enough_for_another_shell() {
    fixture::run(async {
        let demo = Demo::start();
        let printed = demo.printed().await;
        // Its own audit and that of the other shell read the same topics.
        assert!(!printed.contains("skipped"), "{printed}");
        for words in [
            "outbox row: PaymentCharged",
            "kill -9 payment-service",
            "inbox row: ",
            "make storefront",
        ] {
            assert!(printed.contains(words), "{words}: {printed}");
        }
        let console = printed
            .lines()
            .find_map(|it| it.strip_prefix("Web console: "));
        let orders = reqwest::get(format!("{}/orders", console.expect(&printed))).await;
        assert!(
            orders
                .unwrap()
                .text()
                .await
                .unwrap()
                .contains("CARD_DECLINED")
        );
        let exports = exports(&printed);

        let script = format!("{exports}\nprintf %s \"$ORDER_HTTP_ADDR\"");
        let address = Command::new("bash").args(["-c", &script]).output().await;
        let address = String::from_utf8(address.unwrap().stdout).unwrap();
        let url = format!("http://{address}/v1/products");
        assert!(printed.contains(&url), "{url}: {printed}");
        let rebound = reqwest::Client::new()
            .get(&url)
            .header("host", "other.example");
        assert_eq!(rebound.send().await.unwrap().status(), 421);
        let products = reqwest::get(url).await.unwrap().text().await.unwrap();
        assert!(products.contains("MUG-STONE"), "{products}");

        let audit = ask(&exports, "audit --settle 0").await;
        assert_eq!(audit["clean"], true, "{audit:#}");
        let verdicts = audit["verdicts"].as_array().unwrap();
        let skipped = verdicts.iter().find(|it| it.get("skipped").is_some());
        assert_eq!(skipped, None);

        let doctor = ask(&exports, "doctor --for running").await;
        let mut checks = doctor["checks"].as_array().unwrap().iter();
        assert_eq!(checks.find(|check| check["level"] != "OK"), None);
    });
}

#[test]
#[ignore = "needs grpcurl: make test-all"]
fn readme_commands_sell_own_products_on_the_demo() {
    fixture::run(async {
        let demo = Demo::start();
        let grpcurl =
            built("grpcurl").map(|it| format!("grpcurl() {{ '{}' \"$@\"; }}", it.display()));
        let shell = [exports(&demo.printed().await), grpcurl.unwrap_or_default()];
        products_section_runs("make demo KEEP=1", &shell.join("\n"));
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn each_card_of_the_playground_does_what_it_says() {
    // With the order's end, and a word on its page.
    let cards = [
        ("Approved", "CONFIRMED", "PaymentCharged"),
        (
            "Declined: the stock is released",
            "CANCELLED",
            "CARD_DECLINED",
        ),
        ("Charged, but the response is lost", "CONFIRMED", " retry<"),
        (
            "Times out, and is charged by the retry",
            "CONFIRMED",
            " retry<",
        ),
        (
            "3-D Secure, which the customer passes",
            "CONFIRMED",
            "PaymentChallenged",
        ),
        (
            "Held, but the capture is refused",
            "CANCELLED",
            "capture · refused",
        ),
    ];
    fixture::run(async {
        let demo = Demo::start();
        let printed = demo.printed().await;
        let url = printed
            .lines()
            .find_map(|it| it.strip_prefix("Playground:  "));
        let (url, exports) = (url.expect(&printed), exports(&printed));
        let page = async |url: &str| reqwest::get(url).await.unwrap().text().await.unwrap();
        let playground = page(url).await;
        assert_eq!(playground.matches("<option>").count(), cards.len());
        assert!(playground.contains("make demo JAEGER=1"));

        for (card, state, words) in cards {
            let form = [("play", "order"), ("card", card)];
            let request = reqwest::Client::new().post(url).form(&form);
            let placed = request.header("sec-fetch-site", "same-origin").send().await;
            let order_url = placed
                .unwrap()
                .error_for_status()
                .unwrap()
                .url()
                .to_string();
            let get = format!("order get {}", order_url.rsplit('/').next().unwrap());
            eventually(card, FINISHES_WITHIN, async || {
                let has_ended = ask(&exports, &get).await["state"] == state;
                let text = page(&order_url).await.replace(" retries", " retry");
                (has_ended && text.contains(words)).then_some(())
            })
            .await;
            assert!(page(&order_url).await.contains("/playground#traces"));
        }
        // It compares each order with the card processor's records.
        let audit = ask(&exports, "audit --settle 30").await;
        assert_eq!(audit["clean"], true, "{audit:#}");
    });
}

/// The line that the demo prints for another terminal.
fn exports(printed: &str) -> String {
    let mut lines = printed.lines().map(str::trim);
    lines
        .find(|it| it.starts_with("source "))
        .expect(printed)
        .to_owned()
}

/// Asked to shut down when dropped, and awaited.
pub(crate) struct Demo {
    process: Child,
    log: PathBuf,
}

impl Demo {
    pub(crate) fn start() -> Self {
        Self::start_with("--keep", &[])
    }

    pub(crate) fn start_with(option: &str, variables: &[(&str, String)]) -> Self {
        let log = Path::new(env!("CARGO_TARGET_TMPDIR")).join(unique("kept-demo.log"));
        let file = File::create(&log).unwrap();
        let process = std::process::Command::new(program("tercet"))
            .args(["demo", option, "--postgres-url", &postgres::server_url()])
            .envs(variables.iter().cloned())
            .stdout(file.try_clone().unwrap())
            .stderr(file)
            .spawn();
        Self {
            process: process.unwrap(),
            log,
        }
    }

    /// Of one of its own processes.
    pub(crate) fn pid_of(&self, program: &str) -> u32 {
        let mut pgrep = std::process::Command::new("pgrep");
        let found = pgrep
            .args(["-P", &self.process.id().to_string(), "-f", program])
            .output();
        String::from_utf8(found.unwrap().stdout)
            .unwrap()
            .trim()
            .parse()
            .unwrap()
    }

    /// Its output when it stays up.
    pub(crate) async fn printed(&self) -> String {
        eventually("the demo stays up", FINISHES_WITHIN, async || {
            let printed = fs::read_to_string(&self.log).ok()?;
            printed.contains("Stays up until Ctrl-C").then_some(printed)
        })
        .await
    }
}

impl Drop for Demo {
    fn drop(&mut self) {
        let pid = self.process.id().to_string();
        let _ = std::process::Command::new("kill").arg(pid).status();
        let _ = self.process.wait();
        let _ = fs::remove_file(&self.log);
    }
}

/// The output of `tercet` in a shell with these lines.
async fn ask(exports: &str, arguments: &str) -> Value {
    let script = format!("{exports}\ntercet {arguments} --json");
    let mut shell = Command::new("bash");
    shell.arg("-c").arg(script);
    let output = shell.output().await.unwrap();
    serde_json::from_slice(&output.stdout).unwrap_or_else(|error| {
        panic!("{error}: {}", String::from_utf8_lossy(&output.stderr));
    })
}
