//! The node's gRPC API: checks access, routes each request to its node, and builds the answers.
//!
//! People, systems and the node itself may call. The coordinator's facts are accepted only over the coordinator link.
//!
//! Must not know: stock. Requests become commands in [`parse`], answers come from the actor.

mod asking;
mod baskets;
mod bundles;
pub(crate) mod controls;
mod counter_returns;
mod drawers;
mod figures;
mod gift_cards;
mod inbound;
mod links;
mod operators;
mod outbound;
mod parcel;
pub mod parse;
mod parse_bins;
mod parse_outbound;
pub mod parse_stock;
mod parse_tenders;
mod prices;
mod print;
mod recipients;
mod refunds;
mod stock;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, PoisonError, RwLock};

use prost::Message;
use sha2::{Digest, Sha256};
use stockmesh_node_core::command::Command;
use stockmesh_node_core::views::TaskFilter;
use stockmesh_node_core::{Answer, BodyHash, Context, Key, RequestStamp, Standing};
use stockmesh_proto::common::v1::ReturnReason;
use stockmesh_proto::convert::specified;
use stockmesh_proto::node::v1::count_service_server::CountServiceServer;
use stockmesh_proto::node::v1::exception_service_server::ExceptionServiceServer;
use stockmesh_proto::node::v1::inbound_service_server::InboundServiceServer;
use stockmesh_proto::node::v1::node_service_server::{NodeService, NodeServiceServer};
use stockmesh_proto::node::v1::node_store_service_server::NodeStoreServiceServer;
use stockmesh_proto::node::v1::recovery_service_server::RecoveryServiceServer;
use stockmesh_proto::node::v1::stock_service_server::StockServiceServer;
use stockmesh_proto::node::v1::*;
use stockmesh_service::access::{RefundLimits, Site};
use stockmesh_service::page::{decode_token, encode_token, page_size};
use stockmesh_service::principal::Credentials;
use stockmesh_service::reasons::ReturnReasons;
use stockmesh_service::status::{internal, to_status};
use stockmesh_service::{Caller, MAX_MESSAGE_BYTES, Security};
use stockmesh_types::{ItemId, NodeId, OrderId, PrincipalKind, Reason, Reject, RequestId, Role, StockKey};
use tonic::service::Routes;
use tonic::{Extensions, Request, Response, Status};

use self::controls::Controls;
use crate::actor::{By, NodeHandle};
use crate::backup::folder::bytes_of;
use crate::copies::business_settings::GroupSettings;
use crate::copies::prices::SitePrices;
use crate::copies::recipients::Recipients;
use crate::copies::sites::Sites;
use crate::engine::handhelds::Step;
use crate::gift_cards::GiftCards;
use crate::links::PeerLinks;
use crate::recovery::Recovery;
use crate::writer::{View, WriterHandle};
use links::{desk_status, link_status};

/// Longest encoded request: its record must fit into one value of the store.
const MAX_REQUEST_BYTES: usize = 48 * 1024;

/// A node of this process.
#[derive(Clone, Debug)]
pub struct Hosted {
    /// Its actor.
    pub node: NodeHandle,
    /// Its links; none while it recovers.
    pub links: Links,
    /// Its recovery.
    pub recovery: Arc<Recovery>,
    /// Where its store is.
    pub store: Arc<StorePlace>,
    /// Names and addresses of its orders, where it has a desk.
    pub recipients: Option<Recipients>,
    /// Badges of its people; none without a desk.
    pub badges: crate::copies::badges::Badges,
    /// Prices of its counter; none without a desk.
    pub prices: SitePrices,
    /// Its copy of the item master; empty without a desk.
    pub items: crate::copies::items::SiteItems,
}

/// Links of a node, which start when it is opened.
pub type Links = Arc<RwLock<Vec<PeerLinks>>>;

/// Folder and settings of a store.
#[derive(Clone, Debug, Default)]
pub struct StorePlace {
    /// Its folder.
    pub dir: PathBuf,
    /// Consumers in the config.
    pub peers: Vec<String>,
    /// Days that entries are kept.
    pub retention_days: u32,
    /// The store's writer; none in a test without a store.
    pub writer: Option<WriterHandle>,
}

impl StorePlace {
    /// Bytes of its files.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        bytes_of(&self.dir)
    }

    /// Free bytes on the store's disk; 0 if unknown.
    #[must_use]
    pub fn free_bytes(&self) -> u64 {
        crate::store::space::disk(self.dir.clone())().unwrap_or(0)
    }
}

/// The service.
#[derive(Clone, Debug)]
pub struct NodeApi {
    nodes: Arc<BTreeMap<NodeId, Hosted>>,
    security: Security,
    settings: GroupSettings,
    return_reasons: Arc<ReturnReasons>,
    sites: Sites,
    gift_cards: GiftCards,
    controls: Controls,
}

/// Requests that change something.
trait Change: Message {
    /// Distinguishes requests of different methods that have the same bytes.
    const METHOD: &'static str;
    fn node(&self) -> &str;
    fn request_id(&self) -> &str;
    fn command(&self, request: RequestId) -> Result<Command, Reject>;
}

macro_rules! changes {
    ($($request:ty => $parse:path,)*) => {
        $(impl Change for $request {
            const METHOD: &'static str = stringify!($request);
            fn node(&self) -> &str { &self.node }
            fn request_id(&self) -> &str { &self.request_id }
            fn command(&self, request: RequestId) -> Result<stockmesh_node_core::Command, Reject> { $parse(self, request) }
        })*
    };
}

use changes;

changes! {
    ReceiveStockRequest => parse::receive,
    SellAtCounterRequest => parse::sell,
    PickItemsRequest => parse::pick,
    PackItemsRequest => parse::pack,
    ShipItemsRequest => parse_outbound::ship,
    DeclineAllocationRequest => parse::decline,
    AdjustStockRequest => parse::adjust,
    ReceiveReturnRequest => parse::receive_return,
    InspectReturnRequest => parse::inspect_return,
    MoveStockRequest => parse_stock::move_stock,
    PutAwayStockRequest => parse_stock::put_away,
    RecallUnitsRequest => parse_stock::recall,
    SetBinsRequest => parse_stock::set_bins,
    ExpireLotsRequest => parse_stock::expire_lots,
    ResolveExceptionRequest => parse_stock::resolve_exception,
    CloseInboundRequest => parse_stock::close_inbound,
    ResolveReceiptDifferenceRequest => parse_stock::resolve_difference,
    ReverseReceiptRequest => parse_stock::reverse_receipt,
    RequestCountRequest => parse_stock::request_count,
    StartCountRequest => parse_stock::start_count,
    RecordCountRequest => parse_stock::record_count,
    FinishCountRequest => parse_stock::finish_count,
    ReviewCountRequest => parse_stock::review_count,
    CancelCountRequest => parse_stock::cancel_count,
}

/// Builds the stamp that distinguishes a repeated request from a different request with the same id.
fn stamp(id: &str, method: &str, request: &[u8]) -> Result<RequestStamp, Reject> {
    let id = RequestId::new(id).map_err(|reject| reject.field("request_id"))?;
    let bytes = request.len();
    if bytes > MAX_REQUEST_BYTES {
        let message = format!("the request has {bytes} bytes, at most {MAX_REQUEST_BYTES}: send fewer lines");
        return Err(Reject::new(Reason::TooManyLines, message));
    }
    Ok(RequestStamp { id, body: BodyHash(digest(method, request)) })
}

/// The first 16 bytes of the hash of an encoded request.
fn digest(method: &str, request: &[u8]) -> [u8; 16] {
    let mut hasher = Sha256::new();
    hasher.update(method);
    hasher.update(request);
    let hash: [u8; 32] = hasher.finalize().into();
    let mut body = [0; 16];
    body.copy_from_slice(&hash[..16]);
    body
}

/// Package of the services that a process answers.
pub const PACKAGE: &str = "stockmesh.node.v1";

/// All routes that a process serves.
#[must_use]
pub fn routes(api: NodeApi) -> Routes {
    let api = Arc::new(api);
    macro_rules! limited {
        ($server:ty) => {
            <$server>::from_arc(Arc::clone(&api))
                .max_decoding_message_size(MAX_MESSAGE_BYTES)
                .max_encoding_message_size(MAX_MESSAGE_BYTES)
        };
    }
    let routes = Routes::new(limited!(NodeServiceServer))
        .add_service(limited!(StockServiceServer))
        .add_service(limited!(InboundServiceServer))
        .add_service(limited!(CountServiceServer))
        .add_service(limited!(ExceptionServiceServer))
        .add_service(limited!(counter_service_server::CounterServiceServer))
        .add_service(limited!(transfer_service_server::TransferServiceServer))
        .add_service(limited!(fulfillment_service_server::FulfillmentServiceServer))
        .add_service(limited!(pickup_service_server::PickupServiceServer))
        .add_service(limited!(return_service_server::ReturnServiceServer))
        .add_service(limited!(kit_service_server::KitServiceServer))
        .add_service(limited!(labour_service_server::LabourServiceServer))
        .add_service(limited!(drawer_service_server::DrawerServiceServer))
        .add_service(limited!(NodeStoreServiceServer<NodeApi>))
        .add_service(limited!(RecoveryServiceServer));
    api.with_notes(routes.into_axum_router(), false).into()
}

impl NodeApi {
    /// Creates the API for the nodes of a process.
    #[must_use]
    pub fn new(nodes: BTreeMap<NodeId, Hosted>, security: Security) -> Self {
        Self {
            nodes: Arc::new(nodes),
            gift_cards: GiftCards::default(),
            controls: Controls::default(),
            security,
            settings: GroupSettings::default(),
            return_reasons: Arc::default(),
            sites: Sites::default(),
        }
    }

    /// Connects the desk's gift cards.
    #[must_use]
    pub fn with_gift_cards(self, gift_cards: GiftCards) -> Self {
        Self { gift_cards, ..self }
    }

    /// Replaces the default refund limits.
    #[must_use]
    pub fn with_settings(self, settings: GroupSettings) -> Self {
        Self { settings, ..self }
    }

    /// Replaces the default reasons for returns and refunds.
    #[must_use]
    pub fn with_return_reasons(self, reasons: ReturnReasons) -> Self {
        Self { return_reasons: Arc::new(reasons), ..self }
    }

    /// Replaces the empty directory of sites.
    #[must_use]
    pub fn with_sites(self, sites: Sites) -> Self {
        Self { sites, ..self }
    }

    /// Names and addresses of all sites.
    #[must_use]
    pub fn sites(&self) -> &Sites {
        &self.sites
    }

    /// Limits of refunds by role.
    #[must_use]
    pub fn refund_limits(&self) -> Arc<RefundLimits> {
        self.settings.refund_limits()
    }

    /// Reasons of returns and refunds.
    #[must_use]
    pub fn return_reasons(&self) -> &[stockmesh_proto::common::v1::ReturnReason] {
        self.return_reasons.all()
    }

    /// The nodes of the process.
    #[must_use]
    pub fn nodes(&self) -> &BTreeMap<NodeId, Hosted> {
        &self.nodes
    }

    /// Checks that the caller may call, and returns the requested node and the caller.
    fn admit<T>(&self, request: &Request<T>, node: &str) -> Result<(&Hosted, NodeId, By), Reject> {
        self.admit_caller(Caller::of(request, &self.security)?, request.extensions(), node)
    }

    fn admit_caller(
        &self,
        caller: Caller,
        connection: &Extensions,
        node: &str,
    ) -> Result<(&Hosted, NodeId, By), Reject> {
        let id = NodeId::new(node).map_err(|reject| reject.field("node"))?;
        let Some(hosted) = self.nodes.get(&id) else {
            let message = format!("node {id} is not hosted here: ListHostedNodes names those that are");
            return Err(Reject::new(Reason::UnknownNode, message).field("node"));
        };
        if !caller.is(PrincipalKind::Node, id.as_str()) {
            caller.require(&[PrincipalKind::User, PrincipalKind::System])?;
            // A role may count at some nodes only.
            connection.get::<Site>().map_or(Ok(()), |site| site.check(&id))?;
        }
        let credentials = connection.get::<Arc<Credentials>>();
        let grants = credentials.map_or(&[][..], |credentials| &credentials.roles);
        let here = grants.iter().filter(|grant| grant.node.as_ref().is_none_or(|node| *node == id));
        let roles: Vec<Role> = here.map(|grant| grant.role).collect();
        // A certificate may name a person and the system at which they work: the person answers for what is done.
        let person = caller.principals.iter().find(|principal| principal.kind == PrincipalKind::User);
        let principal = person.unwrap_or(caller.principal()).clone();
        let (standing, checks) = self.controls.judge(Standing::of(&principal, &roles), connection);
        Ok((hosted, id, By { principal, standing, step: connection.get::<Step>().cloned(), checks }))
    }

    /// Dry run: answers as if a receipt were booked, and books nothing.
    async fn check_receipt(
        &self,
        request: &Request<ReceiveStockRequest>,
    ) -> Result<Response<ReceiveStockResponse>, Status> {
        let prepared = || {
            let body = request.get_ref();
            let (hosted, _, by) = self.admit(request, &body.node)?;
            let id = RequestId::new(&body.request_id).map_err(|reject| reject.field("request_id"))?;
            Ok((hosted, by, parse::receive(body, id)?))
        };
        let (hosted, By { principal, standing, step: _, checks }, command) =
            prepared().map_err(|reject: Reject| to_status(&reject))?;
        let checked = hosted.node.read(move |view| {
            let context = Context {
                now: view.now,
                business_date: view.state.date_of(view.now),
                principal,
                standing,
                request: None,
                checks,
            };
            view.state.check(&context, command, view.archive)
        });
        match checked.await.map_err(|reject| to_status(&reject))? {
            Answer::StockReceived(response) => Ok(Response::new(response)),
            other => Err(internal(&format!("an answer of another kind: {other:?}"))),
        }
    }

    /// Whether a request is a repeat. A repeat gets its original answer, whatever has changed since.
    async fn is_repeat<R: Change>(&self, request: &Request<R>) -> Result<bool, Status> {
        let body = request.get_ref();
        let id = RequestId::new(body.request_id()).map_err(|reject| to_status(&reject.field("request_id")))?;
        let look = move |view: &View<'_>| Ok(view.archive.get(&Key::Request(id).encode()).is_some());
        self.look(request, body.node(), look).await
    }

    /// Looks up the reason for a return or refund in the list.
    async fn return_reason<R: Change>(
        &self,
        request: &Request<R>,
        (field, code): (&str, &str),
        with_return: bool,
    ) -> Result<ReturnReason, Status> {
        match self.return_reasons.find(code, with_return) {
            Ok(reason) => Ok(reason),
            // The list had it then.
            Err(_) if self.is_repeat(request).await? => Ok(ReturnReason::default()),
            Err(reject) => Err(to_status(&reject.field(field))),
        }
    }

    async fn change<R: Change>(&self, request: &Request<R>) -> Result<Answer, Status> {
        self.change_with(request, |_| {}).await
    }

    /// Runs a change whose command needs more than the caller's name.
    async fn change_with<R: Change>(
        &self,
        request: &Request<R>,
        complete: impl FnOnce(&mut Command),
    ) -> Result<Answer, Status> {
        let prepared = || {
            let body = request.get_ref();
            let (hosted, node, by) = self.admit(request, body.node())?;
            let stamp = stamp(body.request_id(), R::METHOD, &body.encode_to_vec())?;
            Ok((hosted, node, by, stamp, body.command(stamp.id)?))
        };
        let (hosted, node, by, stamp, mut command) = prepared().map_err(|reject| to_status(&reject))?;
        complete(&mut command);
        hosted.hide_in(&mut command, &node).await?;
        hosted.node.command(by, Some(stamp), command).await.map_err(|reject| to_status(&reject))
    }
}

/// Implements a mutating method whose command has one kind of answer.
macro_rules! change_method {
    ($self:ident, $request:ident, $answer:ident) => {
        match $self.change(&$request).await? {
            Answer::$answer(response) => Ok(Response::new(response)),
            other => Err(internal(&format!("an answer of another kind: {other:?}"))),
        }
    };
}

/// As `change_method`, for a boxed answer.
macro_rules! boxed_change_method {
    ($self:ident, $request:ident, $answer:ident) => {
        match $self.change(&$request).await? {
            Answer::$answer(response) => Ok(Response::new(*response)),
            other => Err(internal(&format!("an answer of another kind: {other:?}"))),
        }
    };
}

use {boxed_change_method, change_method};

/// Parses the enum value that filters a list; `None`: any.
fn filter<T: TryFrom<i32>>(value: i32, field: &str) -> Result<Option<T>, Reject> {
    if value == 0 { Ok(None) } else { specified(value, field).map(Some) }
}

/// A field that may be left out.
fn optional<T>(text: &str, read: impl FnOnce(&str) -> Result<T, Reject>) -> Result<Option<T>, Reject> {
    if text.is_empty() { Ok(None) } else { read(text).map(Some) }
}

impl NodeService for NodeApi {
    async fn receive_stock(&self, r: Request<ReceiveStockRequest>) -> Result<Response<ReceiveStockResponse>, Status> {
        if r.get_ref().validate_only {
            return self.check_receipt(&r).await;
        }
        change_method!(self, r, StockReceived)
    }

    async fn sell_at_counter(
        &self,
        r: Request<SellAtCounterRequest>,
    ) -> Result<Response<SellAtCounterResponse>, Status> {
        match self.sell_or_ask(&r).await? {
            Answer::Sell(SellResponse { sale_id, outcome: _, levels }) => {
                Ok(Response::new(SellAtCounterResponse { sale_id, levels }))
            }
            other => Err(internal(&format!("an answer of another kind: {other:?}"))),
        }
    }

    async fn pick_items(&self, r: Request<PickItemsRequest>) -> Result<Response<PickItemsResponse>, Status> {
        change_method!(self, r, Picked)
    }

    async fn pack_items(&self, r: Request<PackItemsRequest>) -> Result<Response<PackItemsResponse>, Status> {
        change_method!(self, r, Packed)
    }

    async fn ship_items(&self, r: Request<ShipItemsRequest>) -> Result<Response<ShipItemsResponse>, Status> {
        change_method!(self, r, Shipped)
    }

    async fn decline_allocation(
        &self,
        r: Request<DeclineAllocationRequest>,
    ) -> Result<Response<DeclineAllocationResponse>, Status> {
        change_method!(self, r, Declined)
    }

    async fn adjust_stock(&self, r: Request<AdjustStockRequest>) -> Result<Response<AdjustStockResponse>, Status> {
        change_method!(self, r, Adjusted)
    }

    async fn receive_return(
        &self,
        r: Request<ReceiveReturnRequest>,
    ) -> Result<Response<ReceiveReturnResponse>, Status> {
        self.return_reason(&r, ("reason", &r.get_ref().reason), true).await?;
        change_method!(self, r, ReturnReceived)
    }

    async fn inspect_return(
        &self,
        r: Request<InspectReturnRequest>,
    ) -> Result<Response<InspectReturnResponse>, Status> {
        change_method!(self, r, ReturnInspected)
    }

    async fn list_tasks(&self, request: Request<ListTasksRequest>) -> Result<Response<ListTasksResponse>, Status> {
        let prepared = || {
            let body = request.get_ref();
            let (hosted, ..) = self.admit(&request, &body.node)?;
            let order_id = match body.order_id.as_str() {
                "" => None,
                text => Some(OrderId::new(text).map_err(|reject| reject.field("order_id"))?),
            };
            let after: u64 = decode_token("tasks", &body.page_token)?.unwrap_or(0);
            let filter = TaskFilter { open_only: body.open_only, order_id, pickup_only: body.pickup_only };
            Ok((hosted, after, page_size(body.page_size)?, filter))
        };
        let (hosted, after, limit, filter) = prepared().map_err(|reject: Reject| to_status(&reject))?;
        let page = hosted.node.tasks(after, limit, filter).await.map_err(|reject| to_status(&reject))?;
        let next_page_token = page.next_after.map(|after| encode_token("tasks", after)).unwrap_or_default();
        Ok(Response::new(ListTasksResponse { tasks: page.tasks, next_page_token }))
    }

    async fn list_stock(&self, request: Request<ListStockRequest>) -> Result<Response<ListStockResponse>, Status> {
        let prepared = || {
            let body = request.get_ref();
            let (hosted, ..) = self.admit(&request, &body.node)?;
            let item = match body.item.as_str() {
                "" => None,
                text => Some(ItemId::new(text).map_err(|reject| reject.field("item"))?),
            };
            let after = decode_token::<String>("stock", &body.page_token)?;
            let after = after.map(|text| parse::stock_key_of_token(&text)).transpose()?;
            Ok((hosted, after, page_size(body.page_size)?, item))
        };
        let (hosted, after, limit, item): (_, Option<StockKey>, _, _) =
            prepared().map_err(|reject: Reject| to_status(&reject))?;
        let is_counter = self.only_counts(&request, &request.get_ref().node)?;
        let page = hosted.node.read(move |view| {
            view.state.check_item(item.as_ref())?;
            let page = view.state.stock(after.as_ref(), limit, item.as_ref());
            stock::check_not_blind(view, is_counter, page.levels.iter().map(|level| &level.stock_key))?;
            Ok(page)
        });
        let page = page.await.map_err(|reject| to_status(&reject))?;
        let token = |key: StockKey| encode_token("stock", parse::token_of_stock_key(&key));
        let next_page_token = page.next_after.map(token).unwrap_or_default();
        Ok(Response::new(ListStockResponse { levels: page.levels, next_page_token }))
    }

    async fn get_node_status(
        &self,
        request: Request<GetNodeStatusRequest>,
    ) -> Result<Response<GetNodeStatusResponse>, Status> {
        let named = &request.get_ref().node;
        let only = self.nodes.keys().next().filter(|_| self.nodes.len() == 1);
        let node = only.filter(|_| named.is_empty()).map_or(named.as_str(), NodeId::as_str);
        let (hosted, id, _) = self.admit(&request, node).map_err(|reject| to_status(&reject))?;
        let mut links: Vec<_> =
            hosted.links.read().unwrap_or_else(PoisonError::into_inner).iter().map(link_status).collect();
        links.extend(hosted.recipients.as_ref().map(desk_status));
        let status = hosted.node.read(move |view| {
            let offset = |&(from_time_ms, seconds): &(i64, i32)| UtcOffset { from_time_ms, seconds };
            Ok(GetNodeStatusResponse {
                utc_offsets: view.state.days().offsets.iter().map(offset).collect(),
                node: id.to_string(),
                epoch: view.state.identity().epoch.0,
                feed_seq: view.head.seq,
                feed_hash: view.head.hash.to_string(),
                links,
                open_tasks: view.state.open_tasks() as u64,
                recovering: view.recovering.is_some(),
                stock_keys: view.state.stock_keys() as u64,
            })
        });
        status.await.map(Response::new).map_err(|reject| to_status(&reject))
    }

    async fn list_hosted_nodes(
        &self,
        request: Request<ListHostedNodesRequest>,
    ) -> Result<Response<ListHostedNodesResponse>, Status> {
        let caller = Caller::of(&request, &self.security).map_err(|reject| to_status(&reject))?;
        let kinds = [PrincipalKind::User, PrincipalKind::System, PrincipalKind::Node];
        caller.require(&kinds).map_err(|reject| to_status(&reject))?;
        Ok(Response::new(ListHostedNodesResponse { nodes: self.nodes.keys().map(ToString::to_string).collect() }))
    }
}
