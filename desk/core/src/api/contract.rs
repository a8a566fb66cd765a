//! The contract's methods, messages and comments, read from its descriptor set.

use std::collections::BTreeMap;

use prost_reflect::{EnumDescriptor, Kind, MessageDescriptor, MethodDescriptor};
use stockmesh_json::{Described, Schema, describe};

use super::addresses::Address;
use super::required::REQUIRED;

/// Packages whose methods are offered. When message names clash, the earlier package keeps the short name.
const PACKAGES: [&str; 5] = ["common", "coordinator", "desk", "finance", "office"];

/// Public methods and their messages.
#[derive(Clone, Debug)]
pub struct Contract {
    schema: Schema,
    methods: BTreeMap<String, MethodDescriptor>,
}

/// Path of a method: `stockmesh.coordinator.v1.OrderService/GetOrder`.
fn path_of(method: &MethodDescriptor) -> String {
    format!("{}/{}", method.parent_service().full_name(), method.name())
}

fn package_of(full_name: &str) -> &str {
    full_name.split('.').nth(1).unwrap_or_default()
}

impl Contract {
    /// Reads an encoded descriptor set; `None`: it is damaged. `is_offered` selects methods by path. Streaming methods are left out.
    #[must_use]
    pub fn read(descriptors: &[u8], is_offered: impl Fn(&str) -> bool) -> Option<Self> {
        let schema = Schema::read(descriptors)?;
        let mut methods = BTreeMap::new();
        for service in schema.pool().services().filter(|service| PACKAGES.contains(&package_of(service.full_name()))) {
            for method in service.methods() {
                let streams = method.is_client_streaming() || method.is_server_streaming();
                if !streams && is_offered(&path_of(&method)) {
                    methods.insert(format!("{}/{}", service.name(), method.name()), method);
                }
            }
        }
        Some(Self { schema, methods })
    }

    /// The method with a short name: `OrderService/GetOrder`.
    #[must_use]
    pub fn method(&self, name: &str) -> Option<&MethodDescriptor> {
        self.methods.get(name)
    }

    /// Every method, by its short name.
    pub fn methods(&self) -> impl Iterator<Item = (&str, &MethodDescriptor)> {
        self.methods.iter().map(|(name, method)| (name.as_str(), method))
    }

    /// A method's gRPC path, and the package of its service: `coordinator`.
    #[must_use]
    pub fn path(method: &MethodDescriptor) -> (String, String) {
        (path_of(method), package_of(method.parent_service().full_name()).to_owned())
    }

    /// A message by its full name.
    #[must_use]
    pub fn message(&self, full_name: &str) -> Option<MessageDescriptor> {
        self.schema.pool().get_message_by_name(full_name)
    }

    /// The comment at a path of a file; empty: there is none.
    #[must_use]
    pub fn comment(&self, file: &str, path: &[i32]) -> &str {
        self.schema.comment(file, path)
    }

    /// Every field of a message, including the fields of nested messages.
    #[must_use]
    pub fn describe(&self, message: &MessageDescriptor) -> Vec<Described> {
        describe(&self.schema, message)
    }

    /// Paths of a message's row in [`REQUIRED`].
    pub(super) fn required(&self, message: &MessageDescriptor) -> Vec<&'static str> {
        let name = self.name_of(message);
        REQUIRED.iter().filter(|(known, _)| *known == name).flat_map(|&(_, paths)| paths.split(' ')).collect()
    }

    /// Whether a request is refused without the field at a path such as `order.lines.quantity`, if it has the object around that field.
    #[must_use]
    pub fn is_required(&self, message: &MessageDescriptor, path: &str) -> bool {
        if self.required(message).contains(&path) {
            return true;
        }
        let Some((first, rest)) = path.split_once('.') else { return false };
        match message.get_field_by_name(first).map(|field| field.kind()) {
            Some(Kind::Message(inner)) => self.is_required(&inner, rest),
            _ => false,
        }
    }

    /// Description of a readable address. A nested part of a response, such as the parcels of an order, has its own description.
    #[must_use]
    pub fn about(&self, address: &Address, method: &MethodDescriptor) -> String {
        let part = address.answer.split_once('.').and_then(|(outer, inner)| {
            let outer = method.output().get_field_by_name(outer)?;
            outer.kind().as_message().and_then(|message| message.get_field_by_name(inner))
        });
        let about = match part {
            Some(field) => self.comment(field.parent_file().name(), field.path()),
            None => self.comment(method.parent_file().name(), method.path()),
        };
        about.to_owned()
    }

    /// Name of a message in API documents, prefixed with its package if an earlier package has a message of the same name.
    #[must_use]
    pub fn name_of(&self, message: &MessageDescriptor) -> String {
        self.short_name(message.full_name(), message.name())
    }

    /// Name of an enumeration in documents.
    #[must_use]
    pub fn name_of_enum(&self, of: &EnumDescriptor) -> String {
        self.short_name(of.full_name(), of.name())
    }

    fn short_name(&self, full_name: &str, name: &str) -> String {
        let package = package_of(full_name);
        for earlier in PACKAGES.iter().take_while(|known| **known != package) {
            let other = format!("stockmesh.{earlier}.v1.{name}");
            if self.schema.pool().get_message_by_name(&other).is_some()
                || self.schema.pool().get_enum_by_name(&other).is_some()
            {
                let (first, rest) = package.split_at(1.min(package.len()));
                return format!("{}{rest}{name}", first.to_uppercase());
            }
        }
        name.to_owned()
    }
}
