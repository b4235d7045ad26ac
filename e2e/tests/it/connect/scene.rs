//! Restarts services with other variables, and waits for what they report.

use tercet_contracts::order::v1::order::State;
use tercet_harness::stack::Part;
use tercet_testbed::eventually;
use tokio::process::Command;

use crate::fixture::{Fixture, SOON, canaries, participants_then_order, print_line, program};

pub(super) const ORDER: Part = Part::Order(0);
pub(super) const BASKET: [(&str, i64); 1] = [("TEA-GREEN-100G", 1)];

impl Fixture {
    /// Restarts a part with further variables and an empty log. An empty value removes a variable.
    pub(super) async fn restart_with(
        &mut self,
        part: Part,
        variables: &[(impl AsRef<str>, impl AsRef<str>)],
    ) {
        for (name, value) in variables {
            let value = Some(value.as_ref()).filter(|it| !it.is_empty());
            self.stack.set_variable(part, name.as_ref(), value).unwrap();
        }
        self.stack.kill9(part).await.unwrap();
        canaries::assert_none_in(&part.to_string(), &self.log_of(part));
        std::fs::write(self.stack.log(part), "").unwrap();
        self.stack.restart_unready(part).await.unwrap();
    }

    pub(super) fn log_of(&self, part: Part) -> String {
        std::fs::read_to_string(self.stack.log(part)).unwrap()
    }

    /// Waits for a log line with these words.
    pub(super) async fn logs(&self, part: Part, words: &str) {
        eventually(&format!("{part} logs {words:?}"), SOON, async || {
            self.log_of(part).contains(words).then_some(())
        })
        .await;
        print_line(&format!("{part} logs: {words}"));
    }

    /// Waits until `/readyz` has these words, and returns its status.
    pub(crate) async fn reports(&self, part: Part, words: &str) -> u16 {
        let status = eventually(&format!("{part} reports {words:?}"), SOON, async || {
            let answer = self.readyz(part, "").await?;
            let status = answer.status().as_u16();
            answer.text().await.ok()?.contains(words).then_some(status)
        })
        .await;
        print_line(&format!("{part} /readyz {status}: {words}"));
        status
    }

    /// Waits until no check of `/readyz` fails.
    pub(super) async fn is_healthy(&self, part: Part) {
        self.passes(part, "?all").await;
    }

    pub(super) async fn passes(&self, part: Part, query: &str) {
        eventually(&format!("{part} is healthy"), SOON, async || {
            self.readyz(part, query)
                .await?
                .status()
                .is_success()
                .then_some(())
        })
        .await;
    }

    async fn readyz(&self, part: Part, query: &str) -> Option<reqwest::Response> {
        let url = format!("http://{}/readyz{query}", self.stack.admin_address(part));
        let client = tercet_connect::http::clear_text()
            .no_proxy()
            .build()
            .unwrap();
        client.get(url).send().await.ok()
    }

    /// All services are healthy, an order is confirmed, and its events are published.
    pub(super) async fn confirms_an_order(&self) {
        for part in participants_then_order() {
            self.is_healthy(part).await;
        }
        let order = self.api.place("pm_card_visa", &BASKET).await;
        assert_eq!(
            self.api.ended(&order.order_id).await.state(),
            State::Confirmed
        );
        self.published().await;
    }

    /// Runs `tercet` without `USER`, and returns its exit code and all its output in one line.
    pub(crate) async fn tercet(
        &self,
        arguments: &str,
        variables: &[(impl AsRef<str>, impl AsRef<str>)],
    ) -> (i32, String) {
        // A space in the path of the run directory does not end an argument.
        let directory = self.stack.directory().to_str().unwrap();
        let arguments = arguments.replace(directory, "<directory>");
        let words = arguments.split(' ');
        let mut command = Command::new(program("tercet"));
        command
            .args(words.map(|word| word.replace("<directory>", directory)))
            .current_dir(directory)
            .env_remove("USER")
            .envs(self.operator_variables());
        command.envs(
            variables
                .iter()
                .map(|(name, value)| (name.as_ref(), value.as_ref())),
        );
        let output = command.kill_on_drop(true).output().await.unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        (
            output.status.code().unwrap(),
            text.split_whitespace().collect::<Vec<_>>().join(" "),
        )
    }
}
