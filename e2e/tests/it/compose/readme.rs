//! The README's order, and docs/getting-started.md, "With Docker", "Break it" and "Your own products": each command runs as written and prints the output shown below it.

use std::{collections::BTreeSet, fs};

use serde_json::Value;
use tercet_client::service::Service;
use tercet_testbed::eventually;

use crate::{
    fixture::{self, SOON},
    layers::root,
    readme::answers_as_it_shows,
    trace_shape::jaeger,
};

const GETTING_STARTED: &str = "docs/getting-started.md";

/// Runs the section on products, with the shell function that its table gives for this kind of system.
pub(crate) fn products_section_runs(system: &str, exports: &str) {
    let section = section(GETTING_STARTED, "Your own products\n");
    let row = section
        .lines()
        .find(|it| it.starts_with(&format!("| `{system}`")));
    // The demo's file has the function.
    let mut words = row.expect(system).split('`');
    let function = words
        .find(|it| it.starts_with("tercet()"))
        .unwrap_or_default();
    answers_as_it_shows(&section.replacen(
        "```sh\n",
        &format!("```sh\n{exports}\n{function}\n"),
        1,
    ));
}

pub(super) fn section(page: &str, heading: &str) -> String {
    let readme = fs::read_to_string(root().join(page)).unwrap();
    let mut sections = readme.split("\n## ");
    sections
        .find(|section| section.starts_with(heading))
        .expect(heading)
        .to_owned()
}

#[test]
fn every_order_of_the_pages_has_its_own_key() {
    let pages = ["README.md", GETTING_STARTED, "docs/operate/access.md"];
    let pages = pages.map(|it| fs::read_to_string(root().join(it)).unwrap());
    let (text, mut keys) = (pages.concat().to_lowercase(), BTreeSet::new());
    for rest in text.split("idempotency-key: ").skip(1) {
        assert!(keys.insert(rest.split(['\'', '"']).next()), "{rest:.30}");
    }
}

#[test]
#[ignore = "needs the system in Docker: make compose-e2e"]
fn readme_commands_print_the_shown_output() {
    answers_as_it_shows(&section(GETTING_STARTED, "With Docker\n"));
    products_section_runs("make up", "");
}

/// It kills a service, so `make compose-e2e` runs it alone.
#[test]
#[ignore = "needs the system in Docker: make compose-e2e"]
fn order_is_confirmed_after_a_kill() {
    answers_as_it_shows(&section(GETTING_STARTED, "Break it\n"));
}

#[test]
#[ignore = "needs the system in Docker: make compose-e2e"]
fn order_of_the_readme_has_a_trace_with_all_services() {
    let section = section("README.md", "One order, and its trace\n");
    answers_as_it_shows(&section);
    let page = section.split(' ').find(|word| word.contains("/search?"));
    let (jaeger, _) = page.unwrap().split_once("/search?").unwrap();
    let json = async |url: &str| reqwest::get(url).await.ok()?.json::<Value>().await.ok();
    fixture::run(async {
        let orders = json("http://localhost:8081/v1/orders?customerId=ada")
            .await
            .unwrap();
        let id = orders["orders"][0]["orderId"].as_str().unwrap();
        let names_order = |span: &jaeger::Span| span.attributes.values().any(|it| it == id);
        eventually("the trace has all services", SOON, async || {
            let place = "tercet.order.v1.OrderService/PlaceOrder";
            let traces = jaeger::with_span(jaeger, "order-service", place).await;
            let spans = traces.iter().find(|it| it.iter().any(names_order))?;
            let has =
                |service: &Service| spans.iter().any(|it| it.service == service.facts().program);
            Service::ALL.iter().all(has).then_some(())
        })
        .await;
    });
}
