//! The webhooks in `/openapi.json`.
//!
//! Version 3.0 of the format has no field for them, so they are under `x-webhooks`, like `webhooks` in 3.1. Their
//! bodies are among the document's schemas, where generators find them.

use prost_reflect::MessageDescriptor;
use serde_json::{Map, Value, json};

use super::{openapi, routes::Route};

const SCHEMAS: &str = "#/components/schemas/";
/// An event and a response may have different messages of one name, such as `Shipment`.
const PREFIX: &str = "Event";
const HEADERS: [(&str, &str); 3] = [
    ("webhook-id", "The same each time that this event is sent."),
    ("webhook-timestamp", "Of this attempt, in Unix seconds."),
    ("webhook-signature", "As in Standard Webhooks."),
];

/// Adds the events with these full names. They are in the descriptors that the routes come from.
pub(super) fn describe(document: &mut Value, routes: &[Route], events: &[String]) {
    let Some(route) = routes.first().filter(|_| !events.is_empty()) else {
        return;
    };
    let pool = route.method.parent_pool();
    let mut webhooks = Map::new();
    let mut schemas = Map::new();
    for event in events
        .iter()
        .filter_map(|name| pool.get_message_by_name(name))
    {
        for (name, mut schema) in openapi::schemas_of(&event) {
            prefix_references(&mut schema);
            schemas.insert(format!("{PREFIX}{name}"), schema);
        }
        let name = format!("{}Webhook", event.name());
        webhooks.insert(event.name().to_owned(), request(&event, &name));
        schemas.insert(name, body(&event));
    }
    if let Some(Value::Object(all)) = document.pointer_mut("/components/schemas") {
        all.extend(schemas);
    }
    if let Value::Object(fields) = document {
        fields.insert("x-webhooks".to_owned(), webhooks.into());
    }
}

fn prefix_references(schema: &mut Value) {
    match schema {
        Value::String(text) if text.starts_with(SCHEMAS) => text.insert_str(SCHEMAS.len(), PREFIX),
        Value::Array(items) => items.iter_mut().for_each(prefix_references),
        Value::Object(fields) => fields.values_mut().for_each(prefix_references),
        _ => {}
    }
}

fn request(event: &MessageDescriptor, body_name: &str) -> Value {
    let headers = HEADERS.map(|(name, description)| {
        json!({
            "name": name,
            "in": "header",
            "required": true,
            "description": description,
            "schema": {"type": "string"},
        })
    });
    let schema = json!({"$ref": format!("{SCHEMAS}{body_name}")});
    json!({"post": {
        "summary": event.name(),
        "description": openapi::comment(&event.parent_file(), event.path()),
        "security": [],
        "parameters": headers,
        "requestBody": {"required": true, "content": {"application/json": {"schema": schema}}},
        "responses": {
            "2XX": {"description": "The event has arrived."},
            "410": {"description": "Disables the endpoint until an operator enables it."},
            "429": {"description": "Throttles the endpoint. Retry-After says for how long."},
            "default": {"description": "The event is sent again later."},
        },
    }})
}

fn body(event: &MessageDescriptor) -> Value {
    json!({
        "type": "object",
        "required": ["type", "timestamp", "version", "data"],
        "additionalProperties": true,
        "properties": {
            "type": {"type": "string", "description": format!("Always `{}`.", event.full_name())},
            "timestamp": {"type": "string", "format": "date-time"},
            "version": {"type": "integer", "format": "int64", "description": "Counts the aggregate's events."},
            "data": {"$ref": format!("{SCHEMAS}{PREFIX}{}", event.name())},
        },
    })
}
