//! The page lists exactly the commands, acks and events that the `.proto` files define.

use std::collections::BTreeSet;

use prost_reflect::{DescriptorPool, MessageDescriptor};
use tercet_contracts::FILE_DESCRIPTOR_SET;

use super::page;

const CONTEXT: &str = "tercet.saga.v1.CommandContext";
const ACK: &str = "tercet.saga.v1.CommandAck";

fn contracts() -> DescriptorPool {
    DescriptorPool::decode(FILE_DESCRIPTOR_SET).unwrap()
}

fn has_field(message: &MessageDescriptor, name: &str, of_type: &str) -> bool {
    let kind = message.get_field_by_name(name).map(|field| field.kind());
    kind.is_some_and(|kind| kind.as_message().map(MessageDescriptor::full_name) == Some(of_type))
}

#[test]
fn page_lists_every_command() {
    let mut commands = BTreeSet::new();
    for service in contracts().services() {
        for method in service.methods() {
            let name = format!("{}/{}", service.full_name(), method.name());
            let is_command = has_field(&method.input(), "context", CONTEXT);
            assert_eq!(
                has_field(&method.output(), "ack", ACK),
                is_command,
                "{name}"
            );
            commands.extend(is_command.then_some(name));
        }
    }
    // It has a section of its own.
    assert!(commands.remove("tercet.saga.v1.ParticipantService/Execute"));
    assert_eq!(page::column("Commands", "RPC"), commands);
    let replies = page::column("Commands", "replies");
    assert!(replies.is_subset(&page::column("Events", "event")));
}

#[test]
fn page_lists_every_field_and_state_of_contexts_and_acks() {
    let contracts = contracts();
    let outcome = "tercet.saga.v1.DecidedOutcome";
    for (heading, message) in [("Context", CONTEXT), ("Stored outcome", outcome)] {
        let message = contracts.get_message_by_name(message).unwrap();
        let fields = message.fields().map(|field| field.name().to_owned());
        assert_eq!(page::column(heading, "field"), fields.collect());
    }
    let states = contracts.get_enum_by_name(&format!("{ACK}.State")).unwrap();
    let states = states.values().filter(|state| state.number() != 0);
    let states = states.map(|state| state.name().to_owned());
    assert_eq!(page::column("Acks", "state"), states.collect());
}

#[test]
fn every_event_has_its_fields_on_the_page_and_a_sample() {
    let contracts = contracts();
    let events = contracts.all_messages().filter(|message| {
        message.package_name() == "tercet.events.v1"
            && has_field(message, "occurred_at", "google.protobuf.Timestamp")
    });
    let mut names = BTreeSet::new();
    for event in events {
        let row = page::row("Events", "event", event.name());
        let mut listed = BTreeSet::from_iter(row.names("fields"));
        listed.insert("occurredAt");
        for aggregate in row.names("aggregate") {
            let key = page::row("Topics", "aggregate", aggregate).name("key");
            listed.extend([key, "orderId"]);
        }
        let fields: Vec<_> = event.fields().collect();
        let defined = fields.iter().map(prost_reflect::FieldDescriptor::json_name);
        assert_eq!(listed, defined.collect(), "{}", event.name());
        let sample = format!("proto/samples/{}.json", event.name());
        assert!(
            crate::layers::root().join(&sample).is_file(),
            "{sample} is missing: add the event to proto/tests/samples.rs"
        );
        names.insert(event.name().to_owned());
    }
    assert_eq!(page::column("Events", "event"), names);
}
