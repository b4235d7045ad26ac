//! `/openapi.json`, from the descriptors and their comments.

use std::collections::BTreeMap;

use http::Method;
use prost_reflect::{FieldDescriptor, FileDescriptor, Kind, MessageDescriptor};
use serde_json::{Map, Value, json};

use super::routes::Route;

/// Its name, and the methods that need it.
pub(super) type Header = (&'static str, &'static [&'static str]);

/// Values of `google.api.FieldBehavior`.
const REQUIRED: i32 = 2;
const OUTPUT_ONLY: i32 = 3;

pub(super) fn document(routes: &[Route], headers: &[Header]) -> Value {
    let mut schemas = Schemas(Map::from_iter([("ErrorResponse".to_owned(), error())]));
    let mut paths = BTreeMap::<_, Map<_, _>>::new();
    for route in routes {
        let verb = route.verb.as_str().to_lowercase();
        paths
            .entry(&route.template)
            .or_default()
            .insert(verb, schemas.operation(route, headers));
    }
    let title = routes
        .first()
        .map(|it| it.method.parent_service().full_name());
    json!({
        "openapi": "3.0.3",
        "info": {"title": title, "version": env!("CARGO_PKG_VERSION")},
        "paths": paths,
        "security": [{}, {"token": []}],
        "components": {
            "schemas": schemas.0,
            "securitySchemes": {"token": {"type": "http", "scheme": "bearer", "bearerFormat": "JWT"}},
        },
    })
}

/// The schemas of a message and of all that it contains, by their names.
pub(super) fn schemas_of(message: &MessageDescriptor) -> Map<String, Value> {
    let mut schemas = Schemas(Map::new());
    schemas.message(message);
    schemas.0
}

/// By their names.
struct Schemas(Map<String, Value>);

impl Schemas {
    fn operation(&mut self, route: &Route, headers: &[Header]) -> Value {
        let (method, mut parameters, mut in_body) = (&route.method, Vec::new(), 0);
        let parameter = |name: &str, location, schema| {
            let required = location != "query";
            json!({"name": name, "in": location, "required": required, "schema": schema})
        };
        for field in method.input().fields() {
            if route.has_variable(field.name()) {
                parameters.push(parameter(field.name(), "path", self.field(&field)));
            } else if route.verb == Method::GET {
                parameters.push(parameter(field.json_name(), "query", self.field(&field)));
            } else {
                in_body += 1;
            }
        }
        for (name, _) in headers.iter().filter(|(_, it)| it.contains(&method.name())) {
            parameters.push(parameter(name, "header", json!({"type": "string"})));
        }
        let content = |schema| json!({"application/json": {"schema": schema}});
        let response = self.message(&method.output());
        // oapi-codegen has a type of this name for the whole HTTP response.
        let taken = format!("{}Response", method.name());
        if let Some(Value::Object(schema)) = self.0.get_mut(&taken) {
            schema.insert(
                "x-go-name".to_owned(),
                json!(format!("{}Result", method.name())),
            );
        }
        let success = if method.is_server_streaming() {
            let description = format!(
                "The data of each event is a {}, or an ErrorResponse if its type is `error`.",
                method.output().name()
            );
            // Without a schema, generated clients return nothing. With this one, they return all events as one text.
            let text = json!({"schema": {"type": "string"}});
            json!({"description": description, "content": {"text/event-stream": text}})
        } else {
            json!({"description": "Success.", "content": content(response)})
        };
        let operation = json!({
            "operationId": method.name(),
            "tags": [method.parent_service().name()],
            "description": comment(&method.parent_file(), method.path()),
            "parameters": parameters,
            "responses": {
                "200": success,
                "default": {"description": "An error.", "content": content(reference("ErrorResponse"))},
            },
        });
        if in_body == 0 {
            return operation;
        }
        let input = method.input();
        let is_in_body = |field: &FieldDescriptor| !route.has_variable(field.name());
        // So a generated client that sends no body keeps working when a request gains its first optional field.
        let mut fields = input.fields().filter(is_in_body);
        let is_required = fields.any(|field| has_behavior(&field, REQUIRED));
        let body = self.fields_of(&input, is_in_body);
        let body = json!({"required": is_required, "content": content(body)});
        with(operation, "requestBody", body)
    }

    fn message(&mut self, message: &MessageDescriptor) -> Value {
        self.fields_of(message, |_| true)
    }

    fn fields_of(
        &mut self,
        message: &MessageDescriptor,
        is_listed: impl Fn(&FieldDescriptor) -> bool,
    ) -> Value {
        let name = message
            .full_name()
            .trim_start_matches(message.package_name())
            .replace('.', "");
        if !self.0.contains_key(&name) {
            // First, because a message may contain itself.
            self.0.insert(name.clone(), Value::Null);
            let fields = || message.fields().filter(&is_listed);
            let properties: Map<_, _> = fields()
                .map(|it| (it.json_name().to_owned(), self.field(&it)))
                .collect();
            let required = fields().filter(|it| has_behavior(it, REQUIRED));
            let required: Vec<_> = required.map(|it| it.json_name().to_owned()).collect();
            let mut schema = json!({"type": "object", "properties": properties});
            if !required.is_empty() {
                schema = with(schema, "required", required);
            }
            // A response may gain fields. That is the format's default, but openapi-generator assumes the opposite.
            schema = with(schema, "additionalProperties", !name.ends_with("Request"));
            self.0.insert(name.clone(), schema);
        }
        reference(&name)
    }

    fn field(&mut self, field: &FieldDescriptor) -> Value {
        let mut schema = match field.kind() {
            Kind::Message(it) if field.is_map() => {
                let value = self.field(&it.map_entry_value_field());
                json!({"type": "object", "additionalProperties": value})
            }
            Kind::Message(it) => match it.full_name() {
                "google.protobuf.Timestamp" => json!({"type": "string", "format": "date-time"}),
                "google.protobuf.Duration" => json!({"type": "string"}),
                _ if field.is_list() => self.message(&it),
                _ => return self.message(&it),
            },
            Kind::Enum(it) => {
                let names: Vec<_> = it.values().map(|it| it.name().to_owned()).collect();
                json!({"type": "string", "enum": names})
            }
            Kind::Bool => json!({"type": "boolean"}),
            Kind::String => json!({"type": "string"}),
            Kind::Bytes => json!({"type": "string", "format": "byte"}),
            Kind::Float | Kind::Double => json!({"type": "number"}),
            Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => {
                json!({"type": "integer", "format": "int32"})
            }
            Kind::Uint32 | Kind::Fixed32 => json!({"type": "integer", "minimum": 0}),
            Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 | Kind::Uint64 | Kind::Fixed64 => {
                json!({"type": "string", "format": "int64", "pattern": "^-?[0-9]{1,20}$"})
            }
        };
        if field.is_list() {
            schema = json!({"type": "array", "items": schema});
        }
        if has_behavior(field, OUTPUT_ONLY) {
            schema = with(schema, "readOnly", true);
        }
        with(
            schema,
            "description",
            comment(&field.parent_file(), field.path()),
        )
    }
}

fn error() -> Value {
    json!({"type": "object", "required": ["error"], "additionalProperties": true, "properties": {"error": {
        "type": "object",
        "additionalProperties": true,
        "required": ["code", "status", "reason", "message", "details"],
        "properties": {
            "code": {"type": "integer", "description": "The HTTP status."},
            "status": {"type": "string", "description": "The gRPC code."},
            "reason": {"type": "string", "description": "For programs."},
            "message": {"type": "string"},
            "details": {"type": "array", "items": {"type": "object"}, "description": "Messages of google.rpc."},
        },
    }}})
}

fn reference(name: &str) -> Value {
    json!({"$ref": format!("#/components/schemas/{name}")})
}

fn with(mut object: Value, name: &str, value: impl Into<Value>) -> Value {
    if let Value::Object(fields) = &mut object {
        fields.insert(name.to_owned(), value.into());
    }
    object
}

fn has_behavior(field: &FieldDescriptor, wanted: i32) -> bool {
    let options = field.options();
    let behaviors = options
        .extensions()
        .filter(|(it, _)| it.full_name() == "google.api.field_behavior");
    let mut behaviors = behaviors.filter_map(|(_, it)| it.as_list()).flatten();
    behaviors.any(|it| it.as_enum_number() == Some(wanted))
}

pub(super) fn comment(file: &FileDescriptor, path: &[i32]) -> String {
    let source = file.file_descriptor_proto().source_code_info.iter();
    let found = source
        .flat_map(|it| &it.location)
        .find(|it| it.path == path);
    found
        .map_or("", |it| it.leading_comments().trim())
        .replace("\n ", "\n")
}
