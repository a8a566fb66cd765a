//! Dynamic messages for the services' shells, encoded and decoded by descriptor.

use prost_reflect::prost::Message;
use prost_reflect::prost_types::FileDescriptorSet;
use prost_reflect::{DescriptorPool, DynamicMessage, MessageDescriptor, ReflectMessage, Value};

/// Loads the contract from an encoded descriptor set, without its comments; `None`: the set is damaged.
#[must_use]
pub fn contract(descriptors: &[u8]) -> Option<DescriptorPool> {
    let mut set = FileDescriptorSet::decode(descriptors).ok()?;
    set.file.iter_mut().for_each(|file| file.source_code_info = None);
    DescriptorPool::from_file_descriptor_set(set).ok()
}

/// Encodes a message for sending.
#[must_use]
pub fn encode(message: &DynamicMessage) -> Vec<u8> {
    message.encode_to_vec()
}

/// Decodes a message; `None`: the bytes are not a message of this type.
#[must_use]
pub fn decode(message: &MessageDescriptor, bytes: &[u8]) -> Option<DynamicMessage> {
    DynamicMessage::decode(message.clone(), bytes).ok()
}

/// Text in a field; `None`: there is no such field, or it holds something else.
#[must_use]
pub fn text_of(message: &DynamicMessage, field: &str) -> Option<String> {
    message.get_field_by_name(field)?.as_str().map(str::to_owned)
}

/// Sets a string field.
pub fn set_text(message: &mut DynamicMessage, field: &str, text: &str) {
    if let Some(field) = message.descriptor().get_field_by_name(field) {
        // One of another type stays as it is.
        let _ = message.try_set_field(&field, Value::String(text.to_owned()));
    }
}
