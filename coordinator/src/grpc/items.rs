//! Changes of the catalog.

use stockmesh_coordinator_core::{Answer, validate};
use stockmesh_proto::coordinator::v1::item_service_client::ItemServiceClient;
use stockmesh_proto::coordinator::v1::item_service_server::ItemService;
use stockmesh_proto::coordinator::v1::{GetItemRequest, GetItemResponse, UpdateItemsRequest, UpdateItemsResponse};
use stockmesh_proto::raft::v1::{UpdateItems, command};
use stockmesh_service::status::to_status;
use stockmesh_types::{Reason, Reject};
use tonic::{Request, Response, Status};

use super::logged::logged;
use super::{MASTER_DATA, READERS, service};

/// Most problems that a dry run reports.
const MAX_PROBLEMS: usize = 1_000;

service!(Items);

impl ItemService for Items {
    async fn update_items(
        &self,
        request: Request<UpdateItemsRequest>,
    ) -> Result<Response<UpdateItemsResponse>, Status> {
        if request.get_ref().validate_only {
            self.asked(&request, MASTER_DATA)?;
            let message = request.into_inner();
            validate::update_items(&message).map_err(|reject| to_status(&reject))?;
            self.linearize().await?;
            let state = self.handle.state().read();
            return Ok(Response::new(state.item_problems(&message.items, message.allow_missing, MAX_PROBLEMS)));
        }
        logged!(
            self, request, MASTER_DATA, validate::update_items, ItemServiceClient::update_items,
            |message| command::Kind::UpdateItems(UpdateItems {
                items: message.items.clone(),
                allow_missing: message.allow_missing,
            }),
            Answer::ItemsUpdated { updated, created, unchanged } =>
                UpdateItemsResponse { updated, created, unchanged, problems: Vec::new() }
        )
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
