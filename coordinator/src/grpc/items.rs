//! Changes of the catalog.

use stockmesh_coordinator_core::{Answer, validate};
use stockmesh_proto::coordinator::v1::item_service_client::ItemServiceClient;
use stockmesh_proto::coordinator::v1::item_service_server::ItemService;
use stockmesh_proto::coordinator::v1::{
    GetItemRequest, GetItemResponse, Item, UpdateItemsRequest, UpdateItemsResponse,
};
use stockmesh_proto::raft::v1::{UpdateItems, command};
use stockmesh_service::clock::now_ms;
use stockmesh_service::governed::unsigned;
use stockmesh_service::status::to_status;
use stockmesh_types::{Reason, Reject};
use tonic::{Request, Response, Status};

use super::{Context, ITEM_WRITERS, READERS, command_of, other_answer, service};

/// Most problems that a dry run reports.
const MAX_PROBLEMS: usize = 1_000;

service!(Items);

impl Context {
    /// The number of items, if the catalog has all of them exactly so. An unsigned request for such items is answered from this read and never
    /// logged: by its turn in the log, it could undo a signed change.
    pub(super) async fn unchanged_items(&self, items: &[Item]) -> Result<Option<u32>, Status> {
        self.linearize().await?;
        let effect = self.handle.state().read().item_problems(items, false, 1);
        Ok((effect.updated == 0 && effect.problems.is_empty()).then_some(effect.unchanged))
    }
}

impl ItemService for Items {
    async fn update_items(
        &self,
        request: Request<UpdateItemsRequest>,
    ) -> Result<Response<UpdateItemsResponse>, Status> {
        let asked = self.asked(&request, ITEM_WRITERS)?;
        let message = request.into_inner();
        validate::update_items(&message).map_err(|reject| to_status(&reject))?;
        if message.validate_only {
            self.linearize().await?;
            let state = self.handle.state().read();
            return Ok(Response::new(state.item_problems(&message.items, message.allow_missing, MAX_PROBLEMS)));
        }
        if let Err(refusal) = self.item_signatures.check(&message, now_ms()) {
            let unchanged = self.unchanged_items(&message.items).await?.ok_or_else(|| to_status(&refusal))?;
            return Ok(Response::new(UpdateItemsResponse { unchanged, ..UpdateItemsResponse::default() }));
        }
        self.await_leader().await;
        if !self.leads() {
            let forward = |channel, request| async move { ItemServiceClient::new(channel).update_items(request).await };
            return self.forward(&asked, message, forward).await;
        }
        let update = UpdateItems { items: message.items.clone(), allow_missing: message.allow_missing };
        let command = command_of(&asked, &message.request_id, &unsigned(&message), command::Kind::UpdateItems(update));
        match self.submit(command).await? {
            Answer::ItemsUpdated { updated, created, unchanged } => {
                Ok(Response::new(UpdateItemsResponse { updated, created, unchanged, problems: Vec::new() }))
            }
            other => Err(other_answer(&other)),
        }
    }

    async fn get_item(&self, request: Request<GetItemRequest>) -> Result<Response<GetItemResponse>, Status> {
        self.asked(&request, READERS)?;
        self.linearize().await?;
        let name = request.into_inner().item;
        let found = self.handle.state().read().item(&name);
        let (item, nodes_to_tell) = found.ok_or_else(|| {
            let shown: String = name.chars().take(80).collect();
            to_status(&Reject::new(Reason::UnknownItem, format!("there is no item {shown:?}")).field("item"))
        })?;
        Ok(Response::new(GetItemResponse { item: Some(item), nodes_to_tell }))
    }
}
