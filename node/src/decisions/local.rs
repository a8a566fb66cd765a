//! The node as decisions reach it: through its own API, in the name of a person or of the node itself.
//!
//! Must not know: the desk, the decisions file.

use std::sync::Arc;

use stockmesh_service::Caller;
use stockmesh_service::access::judge;
use stockmesh_service::principal::Credentials;
use stockmesh_service::status::to_status;
use stockmesh_types::{NodeId, Principal, PrincipalKind, Reason, Reject};
use tonic::{Request, Status};

use crate::grpc::NodeApi;
use crate::writer::View;

/// A node of this process, which executes decisions and reports what waits for one.
pub struct LocalNode {
    /// The node.
    pub node: NodeId,
    /// The API of the process that hosts it.
    pub api: NodeApi,
}

/// Builds a request from the person who decided, as the access layer would pass it on.
pub(super) fn request<T>(credentials: &Arc<Credentials>, path: &str, message: T) -> Result<Request<T>, Status> {
    let site = judge(path, credentials).map_err(|reject| to_status(&reject))?;
    let mut request = Request::new(message);
    request.extensions_mut().insert(site);
    request.extensions_mut().insert(crate::grpc::controls::FromOffice);
    request.extensions_mut().insert::<Arc<Caller>>(Arc::clone(&credentials.caller));
    request.extensions_mut().insert::<Arc<Credentials>>(Arc::clone(credentials));
    Ok(request)
}

/// The credentials with which a node acts by itself.
pub(crate) fn own_credentials(node: &NodeId) -> Arc<Credentials> {
    let principal = Principal { kind: PrincipalKind::Node, id: node.to_string() };
    Arc::new(Credentials { caller: Arc::new(Caller { principals: vec![principal] }), roles: Vec::new() })
}

impl LocalNode {
    /// Reads the state between two commands.
    pub(super) async fn read<T: Send + 'static>(
        &self,
        look: impl FnOnce(&View<'_>) -> Result<T, Reject> + Send + 'static,
    ) -> Result<T, Status> {
        let Some(hosted) = self.api.nodes().get(&self.node) else {
            return Err(to_status(&Reject::new(Reason::UnknownNode, format!("node {} is not hosted here", self.node))));
        };
        hosted.node.read(look).await.map_err(|reject| to_status(&reject))
    }
}
