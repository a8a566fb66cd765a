//! The part of the contract that only the desk uses: `stockmesh.office.v1`. An edit here rebuilds the desk, and no other service.
//!
//! A new file in `stockmesh/office/v1/` needs no other edit: its messages and services appear in [`v1`], and its methods in the desk's access table,
//! reflection, JSON API and `call`. It may import any file of the shared contract.
//!
//! Must not know: messages that another service reads. They belong to `stockmesh-proto`.

#![warn(missing_docs)]

// Generated services name it as `crate::rpc`.
#[cfg(feature = "grpc")]
use stockmesh_proto::rpc;

/// Version 1.
#[allow(missing_docs, clippy::all, clippy::pedantic)]
pub mod v1 {
    include!(concat!(env!("OUT_DIR"), "/stockmesh.office.v1.rs"));
}

/// The encoded `google.protobuf.FileDescriptorSet` of the files here. The files that they import are in [`stockmesh_proto::FILE_DESCRIPTOR_SET`].
pub const FILE_DESCRIPTOR_SET: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/office.fds"));
