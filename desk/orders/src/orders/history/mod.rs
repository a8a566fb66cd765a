//! Stories of orders: each order's history with its parcels, and the search by number, customer or tracking number.
//!
//! `stockmesh_desk_core::story` rebuilds a story from the order's facts for each request.
//! Must not know: payments, pages.

mod grpc;
mod queries;

use std::sync::Arc;

use kit::{Capability, Desk};
use stockmesh_proto::desk::v1::order_story_service_server::OrderStoryServiceServer;
use stockmesh_service::MAX_MESSAGE_BYTES;
use tonic::service::RoutesBuilder;

pub use grpc::{Stories, place_of};
pub use queries::{find, story_of};

pub struct OrderStories;

impl Capability for OrderStories {
    fn name(&self) -> &'static str {
        "stories"
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        let service = OrderStoryServiceServer::new(grpc::Stories::new(desk));
        routes.add_service(service.max_decoding_message_size(MAX_MESSAGE_BYTES));
    }
}
