//! Tells a node about suppliers and the stock of other sites, and hands its staff's findings to the item master and to purchasing.

use std::sync::Arc;

use desk_catalog::items;
use desk_supply::purchases::{Actor, unordered};
use desk_supply::suppliers;
use kit::Desk;
use kit::grpc::{Reply, refused, reply};
use kit::store::{Connection, Stop, params};
use stockmesh_office_proto::v1::{
    FieldEdit, ProductChangeState, ProductEdit, PurchaseState, SubmitProductChangeRequest, SupplierState,
};
use stockmesh_proto::desk::v1::site_finding::About;
use stockmesh_proto::desk::v1::site_goods_service_server::SiteGoodsService;
use stockmesh_proto::desk::v1::{
    FetchItemStockRequest, FetchItemStockResponse, FetchSuppliersRequest, FetchSuppliersResponse, FindingState,
    FoundBarcode, ReportFindingRequest, ReportFindingResponse, SiteFinding, SiteStock, SiteSupplier, UnorderedDelivery,
};
use stockmesh_service::Caller;
use stockmesh_service::principal::Credentials;
use stockmesh_types::gtin::is_gtin;
use stockmesh_types::{Principal, Reason, Reject, RequestId};
use tonic::Request;

use super::grpc::Handlers;

/// A finding without its subject.
#[derive(Clone)]
struct Origin {
    finding_id: String,
    node: String,
    by: Principal,
}

fn answer(state: FindingState) -> ReportFindingResponse {
    ReportFindingResponse { state: state.into(), ..Default::default() }
}

/// The state of a barcode, with the edit that adds it if no change has asked for that yet.
fn barcode_state(
    connection: &Connection,
    change_id: &str,
    found: FoundBarcode,
) -> Result<(FindingState, Option<ProductEdit>), Stop> {
    let FoundBarcode { item, code } = found;
    if items::item_of_barcode(connection, &code)?.as_ref() == Some(&item) {
        return Ok((FindingState::Approved, None));
    }
    match items::change(connection, change_id).map(|(_, change)| change.state()) {
        Ok(ProductChangeState::Done | ProductChangeState::Rejected | ProductChangeState::Withdrawn) => {
            return Ok((FindingState::Rejected, None));
        }
        Ok(_) => return Ok((FindingState::Waiting, None)),
        Err(Stop::Reject(_)) => {}
        Err(fault) => return Err(fault),
    }
    let known = items::product_id_of(connection, &item)?.zip(items::variant(connection, &item)?);
    let Some((product_id, variant)) = known.filter(|(_, variant)| variant.is_published() && is_gtin(&code)) else {
        return Ok((FindingState::Rejected, None));
    };
    let value = format!("{}\n{code}", variant.values.get("barcodes")).trim().to_owned();
    let edits = vec![FieldEdit { item, field: "barcodes".to_owned(), value }];
    Ok((FindingState::Waiting, Some(ProductEdit { product_id, base_version: None, edits })))
}

async fn barcode(desk: &Arc<Desk>, origin: Origin, found: FoundBarcode) -> Result<ReportFindingResponse, Reject> {
    let change_id = origin.finding_id.clone();
    let (state, edit) = desk.readers.read(move |connection| barcode_state(connection, &change_id, found)).await?;
    if let Some(edit) = edit {
        let (request_id, reason) = (origin.finding_id, format!("Scanned at {}", desk.locale().site(&origin.node)));
        let request = SubmitProductChangeRequest { request_id, reason, products: vec![edit], ..Default::default() };
        let credentials = Credentials { caller: Arc::new(Caller { principals: vec![origin.by] }), roles: Vec::new() };
        items::propose(desk, &credentials, request, None).await?;
    }
    Ok(answer(state))
}

async fn delivery(desk: &Desk, origin: Origin, goods: UnorderedDelivery) -> Result<ReportFindingResponse, Reject> {
    let Origin { finding_id, node, by } = origin.clone();
    let actor = Actor::new(desk, &by);
    let order = match desk
        .readers
        .read(move |connection| unordered::find(connection, &origin.finding_id, &origin.node))
        .await?
    {
        Some(order) => order,
        None => {
            desk.writer.run(move |connection| unordered::submit(connection, &actor, &finding_id, &node, &goods)).await?
        }
    };
    let state = match order.state() {
        PurchaseState::Draft | PurchaseState::Waiting => FindingState::Waiting,
        PurchaseState::Rejected | PurchaseState::Cancelled => FindingState::Rejected,
        _ => FindingState::Approved,
    };
    Ok(ReportFindingResponse { purchase_order_id: order.purchase_order_id, ..answer(state) })
}

impl SiteGoodsService for Handlers {
    async fn fetch_suppliers(&self, request: Request<FetchSuppliersRequest>) -> Reply<FetchSuppliersResponse> {
        self.node(&request, &request.get_ref().node).map_err(refused)?;
        let known = request.into_inner().version;
        let read = self.0.read(move |connection, _| {
            let version = suppliers::revision(connection)?.to_string();
            if version == known {
                return Ok(FetchSuppliersResponse { version, suppliers: Vec::new() });
            }
            let sql = "SELECT reference, id, name, state FROM supplier_reference JOIN supplier ON id = supplier_id \
                       ORDER BY name_key, reference LIMIT 5000";
            let suppliers = connection.all_with(sql, params![], |row| {
                let (reference, state): (String, SupplierState) = (row.get("reference")?, row.enumeration("state")?);
                let active = state == SupplierState::Active && reference == row.get::<String>("id")?;
                Ok(SiteSupplier { reference, name: row.get("name")?, active })
            })?;
            Ok(FetchSuppliersResponse { version, suppliers })
        });
        reply(read.await?)
    }

    async fn fetch_item_stock(&self, request: Request<FetchItemStockRequest>) -> Reply<FetchItemStockResponse> {
        self.node(&request, &request.get_ref().node).map_err(refused)?;
        let FetchItemStockRequest { node, item } = request.into_inner();
        let sql = "SELECT node, available FROM stock_level INDEXED BY stock_level_item \
                   WHERE item = ?1 AND node <> '' AND node <> ?2 AND available > 0 AND is_lost = 0 \
                   ORDER BY available DESC, node LIMIT 20";
        let read = self.0.read(move |connection, _| {
            let mut found: Vec<SiteStock> = connection.all_with(sql, params![item, node], |row| {
                Ok(SiteStock { node: row.get("node")?, available: row.get("available")? })
            })?;
            // A till must not send its customer to a site that is paused or closed.
            let (mut closed, now_ms) = (desk_base::sites::profiles(connection)?, stockmesh_service::clock::now_ms());
            closed.retain(|site| desk_base::sites::closure_at(&site.closures, now_ms).is_some());
            found.retain(|stock| closed.iter().all(|site| site.node != stock.node));
            Ok(found)
        });
        reply(FetchItemStockResponse { sites: read.await? })
    }

    async fn report_finding(&self, request: Request<ReportFindingRequest>) -> Reply<ReportFindingResponse> {
        self.node(&request, &request.get_ref().node).map_err(refused)?;
        let ReportFindingRequest { node, finding } = request.into_inner();
        let SiteFinding { finding_id, person, about } = finding.unwrap_or_default();
        RequestId::new(&finding_id).map_err(|reject| refused(reject.field("finding.finding_id")))?;
        let Some((by, about)) = Principal::parse(&format!("user/{person}")).zip(about) else {
            return Err(refused(
                Reject::new(Reason::MissingField, "name the person, and a barcode or a delivery").field("finding"),
            ));
        };
        let origin = Origin { finding_id, node, by };
        let outcome = match about {
            About::Barcode(found) => barcode(&self.0, origin, found).await,
            About::Delivery(goods) => delivery(&self.0, origin, goods).await,
        };
        match outcome {
            // A rule names its field. Other refusals pass, and the node asks again.
            Err(reject) if !reject.field.is_empty() => {
                reply(ReportFindingResponse { message: reject.message, ..answer(FindingState::Rejected) })
            }
            outcome => reply(outcome.map_err(refused)?),
        }
    }
}
