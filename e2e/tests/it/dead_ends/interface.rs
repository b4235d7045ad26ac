//! The same calls and reads over gRPC, HTTP, the command and the console.

use std::fmt;

use reqwest::{RequestBuilder, StatusCode};
use serde_json::{Value, json};
use tercet_contracts::order::v1::{self as pb, Order, shipment::State};
use tercet_testbed::{eventually, retry_transient};
use tonic::{Response, Status};
use uuid::Uuid;

use crate::{
    console::http,
    fixture::{FINISHES_WITHIN, Fixture, after_sale::answer},
};

const UNREACHABLE_EXIT: i32 = 5;
const NO_VARIABLES: &[(&str, &str)] = &[];

#[derive(Debug, Clone, Copy)]
pub(super) enum Interface {
    Grpc,
    Http,
    Command,
    Console,
}

impl Interface {
    pub(super) const ALL: [Self; 4] = [Self::Grpc, Self::Http, Self::Command, Self::Console];
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Verb {
    Claim,
    Ship,
    Return,
    Replace,
}

impl Verb {
    /// The word after `tercet order`, which is also that of the HTTP route.
    fn word(self) -> String {
        format!("{self:?}").to_lowercase()
    }

    fn console_action(self) -> &'static str {
        match self {
            Self::Claim => "claim-order",
            Self::Ship => "ship-order",
            Self::Return => "return-lines",
            Self::Replace => "replace-order",
        }
    }
}

/// How a debt is paid.
#[derive(Debug, Clone, Copy)]
pub(super) enum Settlement {
    Refund,
    Repayment,
}

/// A part of a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Choice {
    /// Of the order's only line.
    Units(i64),
    Tracking(&'static str),
    Delivered,
    Undeliverable,
    Extra,
    Replaces(&'static str),
    /// In cents.
    Amount(i64),
    AcceptWithdrawn,
}

impl Choice {
    /// As a field of the request, in ProtoJSON.
    fn field(self, sku: &str) -> (&'static str, Value) {
        match self {
            Self::Units(quantity) => ("lines", json!([{ "sku": sku, "quantity": quantity }])),
            Self::Tracking(number) => ("trackingNumber", json!(number)),
            Self::Delivered => ("state", json!("STATE_DELIVERED")),
            Self::Undeliverable => ("state", json!("STATE_UNDELIVERABLE")),
            Self::Extra => ("extra", json!(true)),
            Self::Replaces(number) => ("replacesTrackingNumber", json!(number)),
            Self::Amount(minor) => ("amountMinor", json!(minor)),
            Self::AcceptWithdrawn => ("acceptWithdrawn", json!(true)),
        }
    }

    /// As a field of the console's form, which is named like the command's option. A flag has no value.
    fn option(self, sku: &str) -> (&'static str, Option<String>) {
        match self {
            Self::Units(quantity) => ("value", Some(format!("{sku}={quantity}"))),
            Self::Tracking(number) => ("tracking", Some(number.to_owned())),
            Self::Delivered => ("delivered", None),
            Self::Undeliverable => ("undeliverable", None),
            Self::Extra => ("extra", None),
            Self::Replaces(number) => ("replaces", Some(number.to_owned())),
            Self::Amount(minor) => (
                "amount",
                Some(format!("{}.{:02}", minor / 100, minor % 100)),
            ),
            Self::AcceptWithdrawn => ("accept-withdrawn", None),
        }
    }
}

/// The shop's staff, who use one interface.
pub(super) struct Staff<'a> {
    pub(super) interface: Interface,
    pub(super) fixture: &'a Fixture,
    pub(super) http_address: &'a str,
    pub(super) console_url: &'a str,
}

impl fmt::Display for Staff<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.interface)
    }
}

struct Call<'a> {
    verb: Verb,
    order: &'a Order,
    choices: &'a [Choice],
    key: String,
}

impl Call<'_> {
    fn claim(&self) -> pb::ClaimOrderRequest {
        pb::ClaimOrderRequest {
            order_id: self.order.order_id.clone(),
            accept_withdrawn: self.choices.contains(&Choice::AcceptWithdrawn),
            ..Default::default()
        }
    }

    fn report(&self) -> pb::ReportShipmentRequest {
        let mut request = pb::ReportShipmentRequest {
            order_id: self.order.order_id.clone(),
            lines: self.units(),
            extra: self.choices.contains(&Choice::Extra),
            ..Default::default()
        };
        for choice in self.choices {
            match *choice {
                Choice::Tracking(number) => number.clone_into(&mut request.tracking_number),
                Choice::Replaces(number) => {
                    number.clone_into(&mut request.replaces_tracking_number);
                }
                Choice::Delivered => request.set_state(State::Delivered),
                Choice::Undeliverable => request.set_state(State::Undeliverable),
                _ => {}
            }
        }
        request
    }

    fn return_lines(&self) -> pb::ReturnLinesRequest {
        let amount_minor = self.choices.iter().find_map(|choice| match *choice {
            Choice::Amount(minor) => Some(minor),
            _ => None,
        });
        pb::ReturnLinesRequest {
            order_id: self.order.order_id.clone(),
            lines: self.units(),
            amount_minor,
            ..Default::default()
        }
    }

    fn replacement(&self) -> pb::PlaceOrderRequest {
        let lines = self.units().into_iter().map(|units| pb::OrderLine {
            sku: units.sku,
            quantity: units.quantity,
            ..Default::default()
        });
        pb::PlaceOrderRequest {
            replaces_order_id: self.order.order_id.clone(),
            currency: self.order.currency.clone(),
            lines: lines.collect(),
            ..Default::default()
        }
    }

    fn units(&self) -> Vec<pb::Units> {
        let units = self.choices.iter().filter_map(|choice| match *choice {
            Choice::Units(quantity) => Some(pb::Units {
                sku: self.order.lines[0].sku.clone(),
                quantity,
            }),
            _ => None,
        });
        units.collect()
    }

    /// For HTTP, where the path has the order's id.
    fn body(&self) -> Value {
        let mut body = match self.verb {
            Verb::Replace => json!({ "replacesOrderId": self.order.order_id, "currency": "EUR" }),
            _ => json!({}),
        };
        for choice in self.choices {
            let (name, value) = choice.field(&self.order.lines[0].sku);
            body[name] = value;
        }
        body
    }

    fn options(&self) -> Vec<(&'static str, Option<String>)> {
        let sku = &self.order.lines[0].sku;
        let options = self.choices.iter().map(|choice| choice.option(sku));
        options.collect()
    }
}

impl Staff<'_> {
    pub(super) async fn does(&self, verb: Verb, order: &Order, choices: &[Choice]) {
        let done = self.tries(verb, order, choices).await;
        done.unwrap_or_else(|refusal| panic!("{self}: {verb:?} {choices:?}: {refusal}"));
    }

    /// Repeats the call until it is accepted or refused. A refusal's text has its reason.
    pub(super) async fn tries(
        &self,
        verb: Verb,
        order: &Order,
        choices: &[Choice],
    ) -> Result<(), String> {
        let call = Call {
            verb,
            order,
            choices,
            key: Uuid::now_v7().to_string(),
        };
        match self.interface {
            Interface::Grpc => Box::pin(self.call_by_grpc(&call)).await,
            Interface::Http => Box::pin(self.call_by_http(&call)).await,
            Interface::Command => Box::pin(self.call_by_command(&call)).await,
            Interface::Console => Box::pin(self.call_by_console(&call)).await,
        }
    }

    /// Pays a debt of 10.00 EUR. payment-service has no JSON API, so the staff that uses HTTP does that over gRPC.
    pub(super) async fn settles_debt(&self, how: Settlement, order: &Order) {
        let (word, action) = match how {
            Settlement::Refund => ("refund", "refund"),
            Settlement::Repayment => ("repaid", "record-repayment"),
        };
        let id = &order.payment_id;
        // A repeat after a lost response may be refused, so the payment shows whether it has worked.
        let answer = match (self.interface, how) {
            (Interface::Command, _) => {
                let refund_id = format!("--id {}", Uuid::now_v7());
                let once = if word == "refund" { &refund_id } else { "" };
                let line = format!("payment {word} {id} 10.00 --reason settled {once}");
                self.tercet(line.trim_end()).await.map(drop)
            }
            (Interface::Console, _) => {
                let query = [("id", id.clone()), ("value", "10.00".to_owned())];
                self.confirm(action, &query).await
            }
            (_, Settlement::Refund) => return self.fixture.refund_part(order, 1_000).await,
            (_, Settlement::Repayment) => return self.fixture.repay_part(order, 1_000).await,
        };
        let what = format!("{self}: the debt is paid after {answer:?}");
        eventually(&what, FINISHES_WITHIN, async || {
            let payment = self.fixture.payment(order).await?;
            let paid = match how {
                Settlement::Refund => payment.refunded_minor,
                Settlement::Repayment => payment.repaid_minor,
            };
            (paid == 1_000 && payment.owed_minor == 0).then_some(())
        })
        .await;
    }

    /// The order must have a field with its value where programs read it, and a text where people do.
    pub(super) async fn reads(&self, order: &Order, expected: (&str, &str)) {
        let id = &order.order_id;
        let shown = match self.interface {
            Interface::Grpc => Ok(format!("{:?}", self.fixture.sale(order).await)),
            Interface::Http => get(&format!("http://{}/v1/orders/{id}", self.http_address)).await,
            Interface::Command => self.tercet(&format!("order get {id}")).await,
            Interface::Console => get(&format!("{}/orders/{id}", self.console_url)).await,
        };
        self.assert_has(&shown.unwrap(), expected);
    }

    /// The same for the list of unclaimed orders that wait for the warehouse.
    pub(super) async fn reads_in_the_list(&self, expected: (&str, &str)) {
        let remote = self.fixture.api.order_service();
        let list = async || {
            let request = remote.request(pb::ListWaitingOrdersRequest {
                page_size: 50,
                ..Default::default()
            });
            remote.order_service().list_waiting_orders(request).await
        };
        let shown = match self.interface {
            Interface::Grpc => answer(list).await.map(|page| format!("{page:?}")),
            Interface::Http => {
                get(&format!("http://{}/v1/orders:waiting", self.http_address)).await
            }
            Interface::Command => self.tercet("order waiting --limit all").await,
            Interface::Console => get(&format!("{}/shipping", self.console_url)).await,
        };
        self.assert_has(&shown.unwrap(), expected);
    }

    pub(super) fn words<'a>(&self, of_command: &'a str, of_console: &'a str) -> &'a str {
        match self.interface {
            Interface::Console => of_console,
            _ => of_command,
        }
    }

    fn assert_has(&self, shown: &str, (field, text): (&str, &str)) {
        let expected = match self.interface {
            Interface::Grpc | Interface::Http => field,
            Interface::Command | Interface::Console => text,
        };
        let is_shown = letters_and_digits(shown).contains(&letters_and_digits(expected));
        assert!(is_shown, "{self}: {expected:?} is not in {shown}");
    }

    async fn call_by_grpc(&self, call: &Call<'_>) -> Result<(), String> {
        let remote = self.fixture.api.order_service();
        let send = async || -> Result<Response<()>, Status> {
            let mut orders = remote.order_service();
            Ok(match call.verb {
                Verb::Claim => {
                    let request = remote.request(call.claim());
                    orders.claim_order(request).await?.map(drop)
                }
                Verb::Ship => {
                    let request = remote.request(call.report());
                    orders.report_shipment(request).await?.map(drop)
                }
                Verb::Return => {
                    let request = remote.keyed(call.return_lines(), &call.key).unwrap();
                    orders.return_lines(request).await?.map(drop)
                }
                Verb::Replace => {
                    let request = remote.keyed(call.replacement(), &call.key).unwrap();
                    orders.place_order(request).await?.map(drop)
                }
            })
        };
        answer(send).await
    }

    async fn call_by_http(&self, call: &Call<'_>) -> Result<(), String> {
        let orders = format!("http://{}/v1/orders", self.http_address);
        let url = match call.verb {
            Verb::Replace => orders,
            verb => format!("{orders}/{}:{}", call.order.order_id, verb.word()),
        };
        let body = call.body();
        let post = || {
            let request = http().post(&url).json(&body);
            request.header("Idempotency-Key", &call.key)
        };
        send(post, StatusCode::OK).await.map(drop)
    }

    async fn call_by_command(&self, call: &Call<'_>) -> Result<(), String> {
        let mut words = vec![format!(
            "order {} {}",
            call.verb.word(),
            call.order.order_id
        )];
        words.extend(call.options().into_iter().map(|option| match option {
            ("value", Some(lines)) => lines,
            (name, Some(value)) => format!("--{name} {value}"),
            (name, None) => format!("--{name}"),
        }));
        if matches!(call.verb, Verb::Return | Verb::Replace) {
            words.push(format!("--key {}", call.key));
        }
        self.tercet(&words.join(" ")).await.map(drop)
    }

    /// Returns the output, also as the error of a command that fails.
    async fn tercet(&self, arguments: &str) -> Result<String, String> {
        let what = format!("`{arguments}` reaches the system");
        let (exit, output) = eventually(&what, FINISHES_WITHIN, async || {
            let ended = self.fixture.tercet(arguments, NO_VARIABLES).await;
            let is_early = ended.1.contains("IDEMPOTENCY_KEY_IN_FLIGHT");
            (ended.0 != UNREACHABLE_EXIT && !is_early).then_some(ended)
        })
        .await;
        if exit == 0 { Ok(output) } else { Err(output) }
    }

    async fn call_by_console(&self, call: &Call<'_>) -> Result<(), String> {
        let mut query = vec![("id", call.order.order_id.clone())];
        for (name, value) in call.options() {
            query.push((name, value.unwrap_or_else(|| "yes".to_owned())));
        }
        self.confirm(call.verb.console_action(), &query).await
    }

    /// Opens the preview and confirms it. As in a browser, only what the preview's form has is sent.
    async fn confirm(&self, action: &str, query: &[(&str, String)]) -> Result<(), String> {
        let url = format!("{}/actions/{action}", self.console_url);
        loop {
            let preview = send(|| http().get(&url).query(query), StatusCode::OK).await?;
            let mut form = hidden_fields(&preview);
            form.extend([("actor", "ann"), ("reason", "the customer has called")]);
            let sends = std::cell::Cell::new(0);
            let post = || {
                sends.set(sends.get() + 1);
                let request = http().post(&url).form(&form);
                request.header("sec-fetch-site", "same-origin")
            };
            match send(post, StatusCode::SEE_OTHER).await {
                // By an event, or by the first send if that had no answer.
                Err(page) if page.contains("changed since you looked") && sends.get() == 1 => {}
                Err(page) if !page.contains("changed since you looked") => return Err(page),
                _ => return Ok(()),
            }
        }
    }
}

async fn get(url: &str) -> Result<String, String> {
    send(|| http().get(url), StatusCode::OK).await
}

/// Repeats the request while the service is too slow for it. Returns the body, also as the error.
async fn send(request: impl Fn() -> RequestBuilder, success: StatusCode) -> Result<String, String> {
    let call = async || {
        let response = request().send().await.unwrap();
        let status = response.status();
        let body = response.text().await.unwrap();
        if matches!(status.as_u16(), 503 | 504) {
            Err(body)
        } else {
            Ok((status, body))
        }
    };
    let (status, body) = retry_transient(|_| true, call).await.unwrap();
    if status == success {
        Ok(body)
    } else {
        Err(body)
    }
}

/// Their names and values. The values of these tests have no character that HTML escapes.
fn hidden_fields(page: &str) -> Vec<(&str, &str)> {
    let inputs = page.split("<input type=\"hidden\" name=\"").skip(1);
    let fields = inputs.map(|input| {
        let (name, rest) = input.split_once("\" value=\"").unwrap();
        (name, rest.split_once('"').unwrap().0)
    });
    fields.collect()
}

/// In lower case and without HTML tags, so that `owed_minor 5` is found in `"owedMinor":"5"`.
fn letters_and_digits(text: &str) -> String {
    let parts = text.split('<');
    let parts = parts.map(|part| part.split_once('>').map_or(part, |(_tag, rest)| rest));
    let characters = parts.flat_map(str::chars);
    let kept: String = characters.filter(char::is_ascii_alphanumeric).collect();
    kept.to_lowercase()
}
