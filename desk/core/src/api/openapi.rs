//! The OpenAPI 3.1 document of all offered methods, with descriptions from the proto comments.

use std::collections::{BTreeMap, BTreeSet};

use prost_reflect::{EnumDescriptor, FieldDescriptor, Kind, MessageDescriptor, MethodDescriptor};
use serde_json::{Map, Value, json};
use stockmesh_json::{BEYOND_2_53, field_name, first_sentence, word};

use super::addresses::{ADDRESSES, Address, PLAIN};
use super::contract::Contract;

/// Full name of the message that webhooks send.
const EVENT: &str = "stockmesh.desk.v1.Event";

const ABOUT: &str = "Orders, stock, customers and books of the network. Addresses under \"shop\" are for what shops use most; \
every other method is `POST /v1/Service/Method`. Sign requests with `Authorization: Bearer KEY`, the key of a system. \
Errors are problem details (RFC 9457) with a stable `reason` and the `field` at fault. 64-bit integers are JSON numbers. \
`GET` gives an `ETag`: with `If-None-Match` an answer that is the same is 304, without a body.";

const KEY_ABOUT: &str = "Any text of up to 255 characters that names this request. For 24 hours a repeat with the same key and body takes \
effect once: another body is refused with 422, and a repeat while the first is under way with 409.";

const MATCH_ABOUT: &str = "The `ETag` that `GET` gave for what is changed. If it has another version by now, the request is refused with 412.";

/// A document that is being written.
struct Writing<'a> {
    contract: &'a Contract,
    schemas: BTreeMap<String, Value>,
}

/// The document, without the addresses of servers.
#[must_use]
pub fn document(contract: &Contract, version: &str) -> Value {
    let mut writing = Writing { contract, schemas: BTreeMap::new() };
    let mut paths = Map::new();
    for address in ADDRESSES {
        let Some(method) = contract.method(address.method) else { continue };
        let operation = writing.readable(address, method);
        let path = paths.entry(address.path).or_insert_with(|| json!({}));
        path[address.verb.to_lowercase()] = operation;
    }
    let mut tags = BTreeSet::from(["shop"]);
    for (name, method) in contract.methods() {
        tags.insert(name.split('/').next().unwrap_or_default());
        paths.insert(format!("/v1/{name}"), json!({ "post": writing.plain(name, method) }));
    }
    let webhooks = writing.webhooks();
    let tags: Vec<_> = tags.into_iter().map(|tag| json!({ "name": tag })).collect();
    json!({
        "openapi": "3.1.0",
        "info": { "title": "Stockmesh", "version": version, "description": ABOUT },
        "security": [{ "key": [] }],
        "tags": tags,
        "paths": paths,
        "webhooks": webhooks,
        "components": {
            "securitySchemes": { "key": { "type": "http", "scheme": "bearer" } },
            "parameters": {
                "IdempotencyKey": {
                    "name": "Idempotency-Key", "in": "header", "description": KEY_ABOUT,
                    "schema": { "type": "string", "maxLength": 255 },
                },
                "IfMatch": { "name": "If-Match", "in": "header", "description": MATCH_ABOUT, "schema": { "type": "string" } },
            },
            "responses": { "Problem": {
                "description": "4xx: the request is refused, and changed nothing. 5xx: its outcome is unknown; repeat it.",
                "content": { "application/problem+json": { "schema": { "$ref": "#/components/schemas/Problem" } } },
            } },
            "schemas": with_problem(writing.schemas),
        },
    })
}

fn with_problem(mut schemas: BTreeMap<String, Value>) -> BTreeMap<String, Value> {
    let text = |about: &str| json!({ "type": "string", "description": about });
    let problem = json!({
        "type": "object",
        "description": "Problem details (RFC 9457).",
        "required": ["type", "title", "status", "detail", "reason", "field"],
        "properties": {
            "type": text("about:blank"),
            "title": text("Name of the status."),
            "status": { "type": "integer", "description": "HTTP status." },
            "detail": text("For people: what is wrong, and what to do next."),
            "reason": text("For programs: a stable code, such as UNKNOWN_ORDER."),
            "field": text("Path of the field at fault, such as order.lines[2].quantity; empty: none in particular."),
        },
    });
    schemas.insert("Problem".to_owned(), problem);
    schemas
}

fn reference(name: &str) -> Value {
    json!({ "$ref": format!("#/components/schemas/{name}") })
}

fn content(schema: &Value) -> Value {
    json!({ "application/json": { "schema": schema } })
}

/// Marks the field at a path below a schema as required. A mark beside a `$ref` holds in that place only.
fn require(schema: &mut Value, message: &MessageDescriptor, path: &str) {
    let Some((first, rest)) = path.split_once('.') else {
        let mut names = schema["required"].as_array().cloned().unwrap_or_default();
        names.push(path.into());
        schema["required"] = names.into();
        return;
    };
    let Some(field) = message.get_field_by_name(first) else { return };
    let Kind::Message(inner) = field.kind() else { return };
    let property = &mut schema["properties"][first];
    require(if field.is_list() { &mut property["items"] } else { property }, &inner, rest);
}

/// Headers that a request with a body may have.
fn headers(address: &Address, method: &MethodDescriptor) -> Vec<Value> {
    let edits = address.version_field(&method.input()).map(|_| "IfMatch");
    let names = std::iter::once("IdempotencyKey").chain(edits);
    names.map(|name| json!({ "$ref": format!("#/components/parameters/{name}") })).collect()
}

impl Writing<'_> {
    fn about(&self, method: &MethodDescriptor) -> &str {
        self.contract.comment(method.parent_file().name(), method.path())
    }

    /// Required paths of a message: those that a readable address takes from its URL, and the others. That address shares the message's
    /// schema, so the schema can require only the others.
    fn required(&self, message: &MessageDescriptor) -> (Vec<&'static str>, Vec<&'static str>) {
        let is_body = |address: &&Address| {
            let is_request = self.contract.method(address.method).is_some_and(|method| method.input() == *message);
            is_request && address.has_body() && address.body.is_empty()
        };
        let in_url: Vec<&str> = ADDRESSES.iter().filter(is_body).flat_map(Address::path_names).collect();
        self.contract.required(message).into_iter().partition(|path| in_url.contains(path))
    }

    fn operation(
        &self,
        tag: &str,
        id: &str,
        method: &MethodDescriptor,
        parameters: Vec<Value>,
        answer: &Value,
    ) -> Value {
        let about = self.about(method);
        json!({
            "tags": [tag],
            "operationId": id,
            "summary": first_sentence(about),
            "description": about,
            "parameters": parameters,
            "responses": {
                "200": { "description": "Done.", "content": content(answer) },
                "default": { "$ref": "#/components/responses/Problem" },
            },
        })
    }

    /// `POST /v1/Service/Method`.
    fn plain(&mut self, name: &str, method: &MethodDescriptor) -> Value {
        let (mut request, answer) = (self.message(&method.input()), self.message(&method.output()));
        let (in_url, _) = self.required(&method.input());
        for path in in_url {
            require(&mut request, &method.input(), path);
        }
        let tag = name.split('/').next().unwrap_or_default();
        let mut operation = self.operation(tag, &name.replace('/', "_"), method, headers(&PLAIN, method), &answer);
        operation["requestBody"] = json!({ "required": true, "content": content(&request) });
        operation
    }

    fn readable(&mut self, address: &Address, method: &MethodDescriptor) -> Value {
        let request = method.input();
        let mut parameters = Vec::new();
        for name in address.path_names() {
            let about =
                self.field_at(&request, address.field(name)).map(|field| self.comment(&field)).unwrap_or_default();
            parameters.push(json!({
                "name": name, "in": "path", "required": true, "description": about, "schema": { "type": "string" },
            }));
        }
        if address.has_body() {
            parameters.extend(headers(address, method));
        } else {
            parameters.extend(self.query(address, &request));
        }
        let answer = self.part(&method.output(), address.answer);
        let mut operation = self.operation("shop", address.name, method, parameters, &answer);
        let about = self.contract.about(address, method);
        operation["summary"] = first_sentence(&about).into();
        operation["description"] = about.into();
        if address.has_body() {
            let body = match request.get_field_by_name(address.body) {
                Some(field) => self.one(&field),
                None => self.message(&request),
            };
            let (_, paths) = self.required(&request);
            let is_required = paths.iter().any(|path| !path.contains('.'));
            operation["requestBody"] = json!({ "required": is_required, "content": content(&body) });
        }
        operation
    }

    fn query(&mut self, address: &Address, request: &MessageDescriptor) -> Vec<Value> {
        let in_path: Vec<&str> = address.path_names().map(|name| address.field(name)).collect();
        let aliases = address.query_names();
        let own = request.fields().filter(|field| {
            let is_named = aliases.iter().any(|(_, of)| *of == field.name()) || in_path.contains(&field.name());
            !is_named && !matches!(field.kind(), Kind::Message(_))
        });
        let own: Vec<FieldDescriptor> = own.collect();
        let parameter = |name: &str, path: &str| {
            let (outer, field) = (request.get_field_by_name(path.split('.').next()?)?, self.field_at(request, path)?);
            let one = self.scalar(&field);
            let schema = if outer.is_list() { json!({ "type": "array", "items": one }) } else { one };
            let (about, is_required) = (self.comment(&field), self.contract.is_required(request, outer.name()));
            Some(
                json!({ "name": name, "in": "query", "required": is_required, "description": about, "schema": schema }),
            )
        };
        let own = own.iter().filter_map(|field| parameter(field.name(), field.name()));
        own.chain(aliases.iter().filter_map(|&(name, path)| parameter(name, path))).collect()
    }

    fn field_at(&self, message: &MessageDescriptor, path: &str) -> Option<FieldDescriptor> {
        let (first, rest) = path.split_once('.').unwrap_or((path, ""));
        let field = message.get_field_by_name(first)?;
        match field.kind() {
            Kind::Message(inner) if !rest.is_empty() => self.field_at(&inner, rest),
            _ => Some(field),
        }
    }

    fn comment(&self, field: &FieldDescriptor) -> String {
        self.contract.comment(field.parent_file().name(), field.path()).to_owned()
    }

    /// A part of an answer, as `write_part` gives it.
    fn part(&mut self, message: &MessageDescriptor, path: &str) -> Value {
        let Some(field) = self.field_at(message, path) else { return self.message(message) };
        if !field.is_list() && matches!(field.kind(), Kind::Message(_)) {
            return self.kind(&field);
        }
        let (name, schema) = (field.name().to_owned(), self.kind(&field));
        json!({ "type": "object", "properties": { name: schema } })
    }

    /// The schema of a message, by reference.
    fn message(&mut self, message: &MessageDescriptor) -> Value {
        let name = self.contract.name_of(message);
        if !self.schemas.contains_key(&name) {
            // Stands there before its fields do: messages may hold each other.
            self.schemas.insert(name.clone(), Value::Null);
            let mut properties = Map::new();
            for field in message.fields() {
                let is_data = field_name(&field) != field.name();
                let mut schema = if is_data { json!({ "type": "object" }) } else { self.kind(&field) };
                let about = if is_data { "Content, by the type.".to_owned() } else { self.comment(&field) };
                schema["description"] = about.into();
                properties.insert(field_name(&field), schema);
            }
            let about = self.contract.comment(message.parent_file().name(), message.path());
            let mut schema = json!({ "type": "object", "description": about, "properties": properties });
            let (_, paths) = self.required(message);
            for path in paths {
                require(&mut schema, message, path);
            }
            self.schemas.insert(name.clone(), schema);
        }
        reference(&name)
    }

    fn enumeration(&mut self, of: &EnumDescriptor) -> Value {
        let name = self.contract.name_of_enum(of);
        if !self.schemas.contains_key(&name) {
            let file = of.parent_file().name().to_owned();
            let words: Vec<_> = of.values().map(|value| word(of, value.name())).collect();
            let told = of.values().map(|value| {
                let about = self.contract.comment(&file, value.path());
                format!("`{}`: {about}", word(of, value.name()))
            });
            let about = self.contract.comment(&file, of.path());
            let about = std::iter::once(about.to_owned()).chain(told).collect::<Vec<_>>().join("\n\n");
            self.schemas.insert(name.clone(), json!({ "type": "string", "enum": words, "description": about }));
        }
        reference(&name)
    }

    /// The schema of a field, without its comment.
    fn kind(&mut self, field: &FieldDescriptor) -> Value {
        let one = self.one(field);
        if field.is_list() { json!({ "type": "array", "items": one }) } else { one }
    }

    /// The schema of one value of a field.
    fn one(&mut self, field: &FieldDescriptor) -> Value {
        match field.kind() {
            Kind::Message(message) => self.message(&message),
            Kind::Enum(of) => self.enumeration(&of),
            _ => self.scalar(field),
        }
    }

    /// The schema of one value of a non-message field.
    fn scalar(&self, field: &FieldDescriptor) -> Value {
        match field.kind() {
            Kind::Bool => json!({ "type": "boolean" }),
            Kind::Bytes => json!({ "type": "string", "contentEncoding": "base64" }),
            Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => json!({ "type": "integer", "format": "int32" }),
            Kind::Uint32 | Kind::Fixed32 => json!({ "type": "integer", "format": "int64", "minimum": 0 }),
            Kind::Enum(of) => {
                let words: Vec<_> = of.values().map(|value| word(&of, value.name())).collect();
                json!({ "type": "string", "enum": words })
            }
            Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 | Kind::Uint64 | Kind::Fixed64
                if !BEYOND_2_53.contains(&field.full_name()) =>
            {
                json!({ "type": "integer", "format": "int64" })
            }
            _ => json!({ "type": "string" }),
        }
    }

    /// Events that webhooks send, by their type.
    fn webhooks(&mut self) -> Map<String, Value> {
        let Some(event) = self.contract.message(EVENT) else { return Map::new() };
        let envelope = self.message(&event);
        let mut webhooks = Map::new();
        for field in event.fields().filter(|field| field.containing_oneof().is_some()) {
            let (kind, about) = (field.name().replacen('_', ".", 1), self.comment(&field));
            let data = self.kind(&field);
            let schema = json!({ "allOf": [envelope, { "type": "object", "properties": { "data": data } }] });
            let taken =
                json!({ "2XX": { "description": "Taken. Every other status, redirects included, is a failure." } });
            let post = json!({
                "operationId": format!("event_{}", field.name()), "tags": ["shop"], "security": [],
                "summary": first_sentence(&about), "requestBody": { "content": content(&schema) }, "responses": taken,
            });
            webhooks.insert(kind, json!({ "post": post }));
        }
        webhooks
    }
}
