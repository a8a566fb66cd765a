//! The methods and messages that the desk offers as JSON.

use std::sync::LazyLock;

use prost::Message;
use stockmesh_desk_core::api::{Contract, decode, write};
use stockmesh_service::access::{add_descriptors, descriptor_sets, is_offered_by_desk};

/// Makes the methods of `proto/office/` known to the access table, to reflection and to `call`. Until then nobody may call them.
pub fn add_office_methods() {
    add_descriptors(stockmesh_office_proto::FILE_DESCRIPTOR_SET);
}

pub static CONTRACT: LazyLock<Contract> = LazyLock::new(|| {
    add_office_methods();
    let contract = Contract::read(&descriptor_sets().concat(), is_offered_by_desk);
    contract.expect("the descriptors are those of this build")
});

/// A message of the contract as JSON.
#[must_use]
pub fn json_of(full_name: &str, message: &impl Message) -> String {
    let read = CONTRACT.message(full_name).and_then(|of| decode(&of, &message.encode_to_vec()));
    read.map(|read| write(&read)).unwrap_or_default()
}
