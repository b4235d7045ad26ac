//! Commands to try after the demo, or while it stays up. Each works as printed.

use std::{fmt::Write as _, fs::OpenOptions, io::Write as _, os::unix::fs::OpenOptionsExt as _};

use anyhow::Context as _;
use tercet_client::{
    screen::TextStyle,
    service::{PerService, Service},
};

use super::traces::JAEGER_URL;
use crate::stack::{HTTP_ADDR, Part, Stack, http_address};

const SERVICE: &str = "tercet.order.v1.OrderService";

/// The values in the commands.
#[derive(Debug, Clone)]
pub(super) struct Suggestions {
    /// The path of this program.
    pub(super) tercet: String,
    /// The gRPC address of each.
    pub(super) services: PerService<String>,
    pub(super) gateway: String,
    pub(super) brokers: String,
    /// The variables by which the commands find the system.
    pub(super) endpoints: Vec<(String, String)>,
    pub(super) metrics: String,
    pub(super) logs: String,
    /// An order of the demo.
    pub(super) order_id: String,
}

impl Suggestions {
    pub(super) fn new(stack: &Stack, jaeger: Option<String>, order_id: Option<&str>) -> Self {
        let http = http_address(stack).map(|it| (HTTP_ADDR.to_owned(), it.to_owned()));
        let jaeger = jaeger.map(|url| (JAEGER_URL.to_owned(), url));
        let endpoints = stack.endpoints().into_iter().chain(http).chain(jaeger);
        let order = Part::Order(0);
        Self {
            tercet: std::env::current_exe()
                .map_or_else(|_| "tercet".to_owned(), |it| it.display().to_string()),
            services: PerService::from_fn(|it| stack.address(Part::of(it)).to_string()),
            gateway: stack.url(Part::Gateway),
            brokers: stack.brokers().to_owned(),
            endpoints: endpoints
                .map(|(name, value)| (name, short_url(&value)))
                .collect(),
            metrics: format!("http://{}/metrics", stack.admin_address(order)),
            logs: stack.directory().display().to_string(),
            order_id: order_id.unwrap_or("ORDER_ID").to_owned(),
        }
    }

    /// In the demo's own folder, which is removed at its end.
    fn shell_file(&self) -> String {
        format!("{}/env.sh", self.logs)
    }

    /// The variables and the function `tercet`, for another terminal. It has the databases' passwords.
    pub(super) fn write_shell_file(&self) -> anyhow::Result<()> {
        let function = format!("tercet() {{ command {} \"$@\"; }}", quoted(&self.tercet));
        let (path, text) = (
            self.shell_file(),
            format!("{}\n{function}\n", self.exports().join("\n")),
        );
        let file = OpenOptions::new()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(&path);
        let written = file.and_then(|mut it| it.write_all(text.as_bytes()));
        written.with_context(|| format!("cannot write {path}"))
    }

    /// All commands, in the order in which a new user needs them.
    pub(super) fn draw(&self, is_full: bool, style: TextStyle) -> String {
        let mut text = String::new();
        let mut section = |heading: &str, lines: &[String]| {
            let _ = writeln!(text, "\n{}", style.bold(heading));
            for line in lines {
                let _ = writeln!(text, "  {line}");
            }
        };
        let source = format!("source {}", quoted(&self.shell_file()));
        let shop =
            "make storefront   # in the repository: an example shop, with 3-D Secure".to_owned();
        section(
            "In another terminal",
            &[vec![source], self.tercet_lines(), vec![shop]].concat(),
        );
        // The longest name that `pgrep` can find on Linux: 15 characters. Only this demo's own process.
        let kill = format!(
            "kill -9 $(pgrep -P {} payment-service)   # it is restarted, and no order is lost",
            std::process::id()
        );
        section("Kill a service", &[kill]);
        if is_full {
            section("grpcurl", &self.grpcurl_lines());
            section("Addresses", &self.addresses());
            section("The variables in that file", &self.exports());
        }
        text.trim_end().to_owned()
    }

    fn exports(&self) -> Vec<String> {
        let endpoints = self.endpoints.iter();
        let export = |(service, address): (Service, &String)| {
            format!(
                "export {}=http://{address}",
                service.facts().client_url_variable
            )
        };
        let mut lines: Vec<_> = self.services.iter().map(export).collect();
        lines.extend(endpoints.map(|(name, value)| format!("export {name}={}", quoted(value))));
        lines
    }

    fn tercet_lines(&self) -> Vec<String> {
        let order_id = &self.order_id;
        vec![
            "tercet order place --customer ada --watch TEA-GREEN-100G=2 MUG-STONE=1".to_owned(),
            "tercet order place --customer ada --watch --card pm_card_chargeDeclined \
                 KETTLE-GLASS-1L=1"
                .to_owned(),
            "tercet order list".to_owned(),
            format!("tercet saga show {order_id}"),
            format!("tercet why {order_id}"),
            "tercet stock list".to_owned(),
            // A newer order may be in flight.
            "tercet audit --settle 5".to_owned(),
            "tercet doctor".to_owned(),
        ]
    }

    fn grpcurl_lines(&self) -> Vec<String> {
        let (order, order_id) = (&self.services[Service::Order], &self.order_id);
        let basket = r#"{"customer_id":"ada","currency":"EUR","payment_method":"pm_card_visa","lines":[{"sku":"TEA-GREEN-100G","quantity":2}]}"#;
        let invalid = r#"{"currency":"euro","lines":[{"sku":"","quantity":0}]}"#;
        let call = |metadata: &str, message: &str, method: &str| {
            format!("grpcurl -plaintext {metadata}-d '{message}' {order} {SERVICE}/{method}")
        };
        let keyed = |key: &str| format!("-H 'idempotency-key: {key}' ");
        vec![
            format!("grpcurl -plaintext {order} list"),
            call(&keyed("example-1"), basket, "PlaceOrder"),
            call("", &format!(r#"{{"order_id":"{order_id}"}}"#), "GetOrder"),
            call("", r#"{"page_size":5}"#, "ListOrders"),
            // Rejected: the details name every invalid field.
            call(&keyed("example-2"), invalid, "PlaceOrder"),
        ]
    }

    fn addresses(&self) -> Vec<String> {
        let services = self.services.iter();
        let services =
            services.map(|(it, address)| format!("{:<18} {address}", it.facts().program));
        let others = [
            format!("card processor     {}/sim/books", self.gateway),
            format!("Kafka              {}", self.brokers),
            format!("metrics            {}", self.metrics),
            format!("logs               {}", self.logs),
        ];
        services.chain(others).collect()
    }
}

/// What to try after a demo that has ended: with `make` if that has started it.
pub(super) fn next_steps(style: TextStyle) -> String {
    let commands = if std::env::var_os("MAKELEVEL").is_some() {
        [
            "make lab NAME=dual-write",
            "make demo ONLY=expired",
            "make demo KEEP=1",
        ]
    } else {
        [
            "tercet lab dual-write",
            "tercet demo --scenario expired",
            "tercet demo --keep",
        ]
    };
    let purposes = [
        "what happens without the outbox; docs/learn/README.md has all labs",
        "the timeline of another order",
        "keeps it running, with a web console and a playground",
    ];
    let lines = commands
        .iter()
        .zip(purposes)
        .map(|(command, purpose)| format!("  {command:<32}{}", style.dim(purpose)));
    format!(
        "\n{}\n{}",
        style.bold("Try next"),
        lines.collect::<Vec<_>>().join("\n")
    )
}

/// As one word for a shell.
fn quoted(text: &str) -> String {
    let is_plain = |it: char| it.is_ascii_alphanumeric() || "/._-".contains(it);
    if !text.is_empty() && text.chars().all(is_plain) {
        text.to_owned()
    } else {
        format!("'{}'", text.replace('\'', r"'\''"))
    }
}

/// A URL without its default parameters and needless escapes. The commands have it in quotes.
fn short_url(url: &str) -> String {
    let url = url.strip_suffix("?sslmode=prefer").unwrap_or(url);
    url.replace("%5F", "_")
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;
    use tercet_client::settings::Arguments;
    use tercet_operator::commands::Command;

    use super::*;

    fn suggestions() -> Suggestions {
        Suggestions {
            tercet: "target/debug/tercet".to_owned(),
            services: PerService::from_fn(|it| it.facts().grpc_addr.to_owned()),
            gateway: "http://127.0.0.1:8090".to_owned(),
            brokers: "127.0.0.1:19092".to_owned(),
            endpoints: vec![("TOPIC_PREFIX".to_owned(), "demo".to_owned())],
            metrics: "http://127.0.0.1:9101/metrics".to_owned(),
            logs: "/tmp/tercet-demo".to_owned(),
            order_id: "0193".to_owned(),
        }
    }

    #[test]
    fn suggested_commands_parse() {
        for line in suggestions().tercet_lines() {
            let parsed = Arguments::<Command>::try_parse_from(line.split_whitespace());
            assert!(parsed.is_ok(), "{line}: {}", parsed.unwrap_err());
        }
    }

    #[test]
    fn shell_reads_a_quoted_path_as_it_is() {
        let path = "/tmp/Zoë's $HOME `id`/env.sh";
        let script = format!("printf %s {}", quoted(path));
        let output = std::process::Command::new("sh")
            .args(["-c", &script])
            .output();
        assert_eq!(output.unwrap().stdout, path.as_bytes());
    }

    #[test]
    fn short_url_has_no_default_parameters() {
        assert_eq!(
            short_url("postgres://order_service:order%5Fservice@h:1/d?sslmode=prefer"),
            "postgres://order_service:order_service@h:1/d"
        );
        let url = "postgres://h/d?sslmode=require";
        assert_eq!(short_url(url), url);
    }

    #[test]
    fn grpcurl_messages_are_valid_json() {
        let lines = suggestions().grpcurl_lines();
        let messages = lines
            .iter()
            .filter_map(|line| line.split('\'').find(|t| t.starts_with('{')));
        let messages: Vec<serde_json::Value> = messages
            .map(|text| serde_json::from_str(text).unwrap())
            .collect();
        assert_eq!(messages.len(), 4);
        assert_eq!(messages[1]["order_id"], "0193");
    }
}
