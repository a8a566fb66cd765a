//! gRPC methods for suppliers and their items.

use desk_catalog::items::catalog;
use kit::approvals::Decision;
use kit::grpc::{Context, Reply, refused, reply};
use kit::store::{Connection, Stop};
use kit::web::Selection;
use stockmesh_office_proto::v1::supplier_service_server::SupplierService;
use stockmesh_office_proto::v1::{self as wire, SupplierState};
use stockmesh_service::page::page_size;
use tonic::{Request, Status};

use super::changes::{self, Actor, Outcome};
use super::offers;

pub struct Handlers(pub Context);

impl Handlers {
    async fn change<R: Send + 'static>(
        &self,
        request: Request<R>,
        change: fn(&Connection, &Actor, &R) -> Result<Outcome, Stop>,
    ) -> Result<Outcome, Status> {
        let (actor, request) = (Actor::of(&self.0.client(&request)?), request.into_inner());
        self.0.write(move |connection, _| change(connection, &actor, &request)).await
    }
}

impl SupplierService for Handlers {
    async fn create_supplier(
        &self,
        request: Request<wire::CreateSupplierRequest>,
    ) -> Reply<wire::CreateSupplierResponse> {
        let Outcome { supplier, change_id } = self.change(request, changes::create).await?;
        reply(wire::CreateSupplierResponse { supplier: Some(supplier), change_id })
    }

    async fn update_supplier(
        &self,
        request: Request<wire::UpdateSupplierRequest>,
    ) -> Reply<wire::UpdateSupplierResponse> {
        let Outcome { supplier, change_id } = self.change(request, changes::update).await?;
        reply(wire::UpdateSupplierResponse { supplier: Some(supplier), change_id })
    }

    async fn unblock_supplier(
        &self,
        request: Request<wire::UnblockSupplierRequest>,
    ) -> Reply<wire::UnblockSupplierResponse> {
        let Outcome { supplier, change_id } = self.change(request, changes::unblock).await?;
        reply(wire::UnblockSupplierResponse { supplier: Some(supplier), change_id })
    }

    async fn merge_suppliers(
        &self,
        request: Request<wire::MergeSuppliersRequest>,
    ) -> Reply<wire::MergeSuppliersResponse> {
        let Outcome { supplier, change_id } = self.change(request, changes::merge).await?;
        reply(wire::MergeSuppliersResponse { supplier: Some(supplier), change_id })
    }

    async fn block_supplier(&self, request: Request<wire::BlockSupplierRequest>) -> Reply<wire::BlockSupplierResponse> {
        let (by, request) = (self.0.by(&request)?, request.into_inner());
        let supplier =
            self.0.write(move |connection, _| changes::block(connection, &by, &request.supplier_id, &request.reason));
        reply(wire::BlockSupplierResponse { supplier: Some(supplier.await?) })
    }

    async fn decide_supplier_change(
        &self,
        request: Request<wire::DecideSupplierChangeRequest>,
    ) -> Reply<wire::DecideSupplierChangeResponse> {
        let (by, request) = (self.0.by(&request)?, request.into_inner());
        let decision = if request.approve { Decision::Approve } else { Decision::Reject };
        let supplier =
            self.0.write(move |connection, _| changes::decide(connection, &by, &request.change_id, decision));
        reply(wire::DecideSupplierChangeResponse { supplier: Some(supplier.await?) })
    }

    async fn withdraw_supplier_change(
        &self,
        request: Request<wire::WithdrawSupplierChangeRequest>,
    ) -> Reply<wire::WithdrawSupplierChangeResponse> {
        let (by, id) = (self.0.by(&request)?, request.into_inner().change_id);
        let supplier = self.0.write(move |connection, _| changes::decide(connection, &by, &id, Decision::Reject));
        reply(wire::WithdrawSupplierChangeResponse { supplier: Some(supplier.await?) })
    }

    async fn get_supplier(&self, request: Request<wire::GetSupplierRequest>) -> Reply<wire::GetSupplierResponse> {
        let id = request.into_inner().supplier_id;
        reply(self.0.read(move |connection, _| changes::review(connection, &id)).await?)
    }

    async fn list_suppliers(&self, request: Request<wire::ListSuppliersRequest>) -> Reply<wire::ListSuppliersResponse> {
        let wire::ListSuppliersRequest { page_size: size, page_token, state } = request.into_inner();
        let page = Selection::sorted_page(("id", false), page_size(size).map_err(refused)?, page_token);
        let page = match state {
            0 => page.and("state <> ?", &i32::from(SupplierState::Merged)),
            _ => page.and("state = ?", &state),
        };
        let read = self.0.read(move |connection, _| {
            page.select(connection, "supplier", &["id"], |row| Ok([row.message("record")?]))
        });
        let batch = read.await?;
        reply(wire::ListSuppliersResponse { suppliers: batch.rows, next_page_token: batch.next_page_token })
    }

    async fn set_supplier_items(
        &self,
        request: Request<wire::SetSupplierItemsRequest>,
    ) -> Reply<wire::SetSupplierItemsResponse> {
        let (by, request) = (self.0.by(&request)?, request.into_inner());
        catalog::fetch_new(&self.0).await;
        let changed = self.0.write(move |connection, _| offers::set(connection, &by, request)).await?;
        reply(wire::SetSupplierItemsResponse { changed })
    }

    async fn list_supplier_items(
        &self,
        request: Request<wire::ListSupplierItemsRequest>,
    ) -> Reply<wire::ListSupplierItemsResponse> {
        let wire::ListSupplierItemsRequest { page_size: size, page_token, supplier_id, item } = request.into_inner();
        let mut page = Selection::sorted_page(("supplier_id", false), page_size(size).map_err(refused)?, page_token);
        for (condition, value) in [("supplier_id = ?", supplier_id), ("item = ?", item)] {
            if !value.is_empty() {
                page = page.and(condition, &value);
            }
        }
        let read = self.0.read(move |connection, _| {
            page.select(connection, "supplier_item", &["supplier_id", "item"], |row| Ok([row.message("offer")?]))
        });
        let batch = read.await?;
        reply(wire::ListSupplierItemsResponse { items: batch.rows, next_page_token: batch.next_page_token })
    }
}
