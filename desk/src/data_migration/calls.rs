//! Calls any service's method by its path, on behalf of the person who runs the migration.
//!
//! Must not know: the meaning of a call.

use kit::rpc::Services;
use kit::web::service_client::refusal;
use prost::Message;
use stockmesh_proto::coordinator::v1::{ListNodesRequest, ListNodesResponse, Node};
use stockmesh_service::all_pages;
use stockmesh_service::principal::Credentials;
use stockmesh_types::{Reason, Reject};

/// A person's client for all services.
#[derive(Clone, Copy)]
pub struct Calls<'a> {
    pub services: &'a Services,
    pub credentials: &'a Credentials,
}

impl Calls<'_> {
    /// The person's name, for services that run without certificates and trust it.
    pub fn person(&self) -> String {
        self.credentials.caller.principal().id.clone()
    }

    /// Calls a method: `stockmesh.coordinator.v1.ItemService/GetItem`.
    ///
    /// # Errors
    /// Its refusal; `NO_ANSWER`.
    pub async fn ask<A: Message + Default>(&self, method: &str, message: &impl Message) -> Result<A, Reject> {
        let package = method.split('.').nth(1).unwrap_or_default().to_owned();
        let call = self.services.call(self.credentials, (method.to_owned(), package), message.encode_to_vec().into());
        let answer = call.await.map_err(|status| refusal(&status))?;
        A::decode(answer).map_err(|_| Reject::new(Reason::NoAnswer, "the answer can't be read: update the desk"))
    }

    /// Like `ask`, but returns `None` for something that does not exist.
    pub async fn find<A: Message + Default>(
        &self,
        method: &str,
        message: &impl Message,
        unknown: Reason,
    ) -> Result<Option<A>, Reject> {
        match self.ask(method, message).await {
            Ok(answer) => Ok(Some(answer)),
            Err(reject) if reject.reason == unknown => Ok(None),
            Err(reject) => Err(reject),
        }
    }

    /// All nodes of the network.
    pub async fn nodes(&self) -> Result<Vec<Node>, Reject> {
        Ok(all_pages!(nodes, |page_token| {
            let message = ListNodesRequest { page_size: 1_000, page_token };
            let page: ListNodesResponse =
                self.ask("stockmesh.coordinator.v1.NetworkService/ListNodes", &message).await?;
            page
        }))
    }
}
