//! Bad input, method by method: a response lists everything that is wrong with a call, and nothing
//! of it is stored.
//!
//! A [`table`] contains a valid request and the ways to spoil it. They are sent to real services
//! byte by byte ([`wire`]), and all databases are compared before and after ([`digest`]).

mod admin;
mod after_sale;
mod catalogue;
mod checkout;
mod command;
mod digest;
mod every_method;
mod fuzz;
mod history;
mod inbox;
mod inventory;
mod known;
mod order;
mod payment;
mod sagas;
mod table;
mod wire;

use std::collections::{BTreeMap, BTreeSet};

use prost_reflect::{DescriptorPool, MessageDescriptor};
use tercet_contracts::FILE_DESCRIPTOR_SET;
use tercet_harness::stack::Part;
use tercet_order_model::Service;

use crate::fixture::{self, Fixture, print_line};
pub(crate) use digest::Digest;
use known::KnownData;
use table::MethodTable;
use wire::Wire;

#[test]
fn bad_input_reports_every_error_and_changes_nothing() {
    fixture::run(async {
        let fixture = Fixture::start("bad-input", |options| options).await;
        let known = KnownData::make(&fixture).await;
        fixture.published().await;

        let tables = tables(&known);
        let methods: BTreeSet<&str> = tables.iter().map(|sheet| sheet.method).collect();
        assert!(
            requests().keys().eq(&methods),
            "a table for every method: {methods:?}"
        );
        let (mut wrong, mut calls) = (Vec::new(), 0);
        let mut before = Digest::of(&fixture.pools).await;
        for sheet in &tables {
            let wire = Wire::connect(fixture.stack.address(part_of(sheet.method))).await;
            for case in &sheet.cases {
                if let Err(why) = case.judge(wire.call(case.call.clone()).await) {
                    wrong.push(format!("{}, {}: {why}", sheet.method, case.what));
                }
            }
            calls += sheet.cases.len();
            let after = Digest::of(&fixture.pools).await;
            for change in before.changes(&after) {
                wrong.push(format!("{} changed {change}", sheet.method));
            }
            before = after;
        }
        print_line(&format!(
            "bad input: {calls} calls of {} methods",
            methods.len()
        ));
        assert!(
            wrong.is_empty(),
            "{} of {calls}:\n{}",
            wrong.len(),
            wrong.join("\n")
        );
        fixture.close().await;
    });
}

fn tables(known: &KnownData) -> Vec<MethodTable> {
    let services = [
        admin::tables,
        admin::bulk_tables,
        catalogue::tables,
        order::tables,
        history::tables,
        sagas::tables,
        inbox::tables,
        payment::tables,
        checkout::tables,
        after_sale::tables,
        after_sale::replacement_tables,
        after_sale::webhook_tables,
        after_sale::command_tables,
        inventory::tables,
    ];
    let mut tables: Vec<MethodTable> = services.iter().flat_map(|tables| tables(known)).collect();
    tables.iter_mut().for_each(every_method::add);
    tables
}

/// The descriptors of all methods of our services.
fn requests() -> BTreeMap<String, MessageDescriptor> {
    let contracts = DescriptorPool::decode(FILE_DESCRIPTOR_SET).unwrap();
    let mut requests = BTreeMap::new();
    // Only the SDK's services have these.
    for service in contracts
        .services()
        .filter(|it| !matches!(it.name(), "ParticipantService" | "WaitService"))
    {
        for method in service.methods() {
            let name = format!("{}/{}", service.full_name(), method.name());
            requests.insert(name, method.input());
        }
    }
    requests
}

/// The service that implements a method.
fn part_of(method: &str) -> Part {
    match method.split('.').nth(1).unwrap() {
        "catalogue" | "saga" | "inbox" | "bulk" | "admin" => Part::Order(0),
        package => {
            Part::of(Service::named(package).unwrap_or_else(|| panic!("whose is {method}?")))
        }
    }
}
