//! Calls to the desk's methods by code that a command and a page share.
//!
//! Must not know: the meaning of a call.

use std::sync::Arc;

use bytes::Bytes;
use prost::Message;
use stockmesh_proto::rpc::Encoded;
use stockmesh_service::client::{MAX_ANSWER_BYTES, untyped};
use stockmesh_service::principal::Credentials;
use stockmesh_service::{Cluster, sendable};
use tonic::codegen::http::uri::PathAndQuery;
use tonic::{Request, Status};

use super::Services;
use crate::Desk;

/// A client of the desk's methods. Either way, the caller's roles are checked.
pub enum Link {
    /// From a command, over the network.
    Remote(Cluster),
    /// From a page, within the desk's process.
    Local { desk: Arc<Desk>, services: Box<Services>, credentials: Credentials },
}

impl Link {
    pub fn local(desk: &Arc<Desk>, credentials: Credentials) -> Self {
        Self::Local { desk: Arc::clone(desk), services: Box::new(Services::new(desk)), credentials }
    }

    /// Calls a method of the package `stockmesh.desk.v1`, such as `MoveInService/GetMoveIn`.
    pub async fn ask<A: Message + Default>(&self, method: &str, message: &impl Message) -> Result<A, Status> {
        sendable(message)?;
        let (path, body) = (format!("stockmesh.desk.v1.{method}"), Bytes::from(message.encode_to_vec()));
        let answer: Bytes = match self {
            Self::Remote(cluster) => {
                let to: PathAndQuery =
                    format!("/{path}").parse().map_err(|_| Status::internal("a method without a path"))?;
                let call = |channel| {
                    let (request, to) = (Request::new(body.clone()), to.clone());
                    async move { untyped(channel, MAX_ANSWER_BYTES).await?.unary(request, to, Encoded).await }
                };
                cluster.call(call).await?
            }
            Self::Local { services, credentials, .. } => {
                services.call(credentials, (path, "desk".to_owned()), body).await?
            }
        };
        A::decode(answer).map_err(|_| Status::internal("the desk's answer can't be read"))
    }
}
