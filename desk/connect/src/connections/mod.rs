//! Connections: the health of everything that the desk talks to, and the work that waits at each.
//!
//! It stores nothing. Its actions are the methods of shops, payments, parcels, mail, partners and webhooks. Must not know: secrets.

mod actions;
mod backlog;
mod health;
mod pages;
mod texts;

use std::sync::Arc;

use axum::Router;
use kit::grpc::{Context, Reply, refused, reply};
use kit::web::page::Destination;
use kit::web::request::Visitor;
use kit::web::{Counting, Icon, Waiting};
use kit::{Capability, Desk};
use stockmesh_office_proto::v1::connection_service_server::{ConnectionService, ConnectionServiceServer};
use stockmesh_office_proto::v1::{ListConnectionsRequest, ListConnectionsResponse};
use stockmesh_types::Reject;
use tonic::Request;
use tonic::service::RoutesBuilder;

pub struct Connections;

const ADDRESS: &str = "/settings/connections";
const SHOW: &str = "stockmesh.office.v1.ConnectionService/ListConnections";

struct Handlers(Context);

impl ConnectionService for Handlers {
    async fn list_connections(&self, request: Request<ListConnectionsRequest>) -> Reply<ListConnectionsResponse> {
        let client = self.0.client(&request)?;
        reply(ListConnectionsResponse { connections: health::list(&client).await.map_err(refused)? })
    }
}

async fn count(visitor: &Visitor) -> Result<Waiting, Reject> {
    let all = health::list(&visitor.client()).await?;
    Ok(Waiting {
        count: all.iter().map(|one| i64::from(health::needs_attention(one))).sum(),
        late: 0,
        label: texts::TO_CHECK,
    })
}

impl Capability for Connections {
    fn name(&self) -> &'static str {
        "connections"
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(ConnectionServiceServer::new(Handlers(desk.into())));
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        pages::routes(desk)
    }

    fn purpose(&self, path: &str) -> Option<&'static str> {
        (path == ADDRESS).then_some("Web shops, partners and other systems")
    }

    fn destinations(&self) -> &'static [Destination] {
        &[Destination {
            path: ADDRESS,
            title: texts::CONNECTIONS,
            icon: Icon::CONNECTIONS,
            group: "Settings",
            method: SHOW,
            rank: 82,
        }]
    }

    fn waiting<'a>(&self, visitor: &'a Visitor, path: &str) -> Option<Counting<'a>> {
        (path == ADDRESS).then(|| Box::pin(count(visitor)) as Counting<'a>)
    }
}
