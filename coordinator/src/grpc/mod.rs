//! The gRPC layer: checks access, routes requests to the leader, and encodes answers.
//!
//! A handler checks the caller and the request's shape, hands the request to the driver, and waits. A caller that goes away loses only the answer. A
//! follower answers reads itself, and forwards writes to the leader with the caller's principal. Business rules are in the core.
//!
//! The replica that the client called checks roles, including site roles. Forwarded requests carry a name and no roles.

mod acknowledgements;
mod amendments;
mod availability;
mod availability_stream;
mod backup;
mod business_settings;
mod catalog;
mod cluster;
mod exceptions;
mod explanations;
mod feed_reads;
mod feeds;
mod figures;
mod holds;
mod items;
mod logged;
mod members;
mod network;
mod network_data;
mod order_stream;
mod orders;
mod policy;
mod raft;
mod recovery;
mod refund_approvals;
mod refunds;
mod replica;
mod reservations;
mod restore;
mod searches;
mod sessions;
mod silence;
mod supply;
mod transfers;

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use sha2::{Digest, Sha256};
use stockmesh_coordinator_core::Answer;
use stockmesh_proto::common::v1::Order;
use stockmesh_proto::coordinator::v1::AmendOrderRequest;
use stockmesh_proto::coordinator::v1::amendment_service_server::AmendmentServiceServer;
use stockmesh_proto::coordinator::v1::availability_service_server::AvailabilityServiceServer;
use stockmesh_proto::coordinator::v1::availability_stream_service_server::AvailabilityStreamServiceServer;
use stockmesh_proto::coordinator::v1::backup_service_server::BackupServiceServer;
use stockmesh_proto::coordinator::v1::business_settings_service_server::BusinessSettingsServiceServer;
use stockmesh_proto::coordinator::v1::catalog_service_server::CatalogServiceServer;
use stockmesh_proto::coordinator::v1::cluster_service_server::ClusterServiceServer;
use stockmesh_proto::coordinator::v1::exception_service_server::ExceptionServiceServer;
use stockmesh_proto::coordinator::v1::explanation_service_server::ExplanationServiceServer;
use stockmesh_proto::coordinator::v1::grant_policy_service_server::GrantPolicyServiceServer;
use stockmesh_proto::coordinator::v1::group_restore_service_server::GroupRestoreServiceServer;
use stockmesh_proto::coordinator::v1::item_service_server::ItemServiceServer;
use stockmesh_proto::coordinator::v1::member_service_server::MemberServiceServer;
use stockmesh_proto::coordinator::v1::network_data_service_server::NetworkDataServiceServer;
use stockmesh_proto::coordinator::v1::network_service_server::NetworkServiceServer;
use stockmesh_proto::coordinator::v1::node_recovery_service_server::NodeRecoveryServiceServer;
use stockmesh_proto::coordinator::v1::node_retirement_service_server::NodeRetirementServiceServer;
use stockmesh_proto::coordinator::v1::order_hold_service_server::OrderHoldServiceServer;
use stockmesh_proto::coordinator::v1::order_service_server::OrderServiceServer;
use stockmesh_proto::coordinator::v1::order_stream_service_server::OrderStreamServiceServer;
use stockmesh_proto::coordinator::v1::refund_service_server::RefundServiceServer;
use stockmesh_proto::coordinator::v1::reservation_service_server::ReservationServiceServer;
use stockmesh_proto::coordinator::v1::supply_service_server::SupplyServiceServer;
use stockmesh_proto::coordinator::v1::transfer_service_server::TransferServiceServer;
use stockmesh_proto::feed::v1::feed_service_server::FeedServiceServer;
use stockmesh_proto::raft::v1::raft_service_server::RaftServiceServer;
use stockmesh_proto::raft::v1::replica_service_server::ReplicaServiceServer;
use stockmesh_proto::raft::v1::{Command, command};
use stockmesh_service::access::approvals::ApprovalSettings;
use stockmesh_service::access::owner_grants;
use stockmesh_service::access::{Site, services_of};
use stockmesh_service::principal::{Credentials, from_uri};
use stockmesh_service::status::{explain, is_unsent, not_leader, reason_of, to_status};
use stockmesh_service::{Caller, Channels, Dialer, MAX_MESSAGE_BYTES, Security, clock};
use stockmesh_types::{NodeId, Principal, PrincipalKind, Reason, Reject, Role};
use tokio::sync::watch;
use tonic::metadata::{Ascii, MetadataValue};
use tonic::service::Routes;
use tonic::transport::Channel;
use tonic::{Request, Response, Status};

use crate::business_settings::{ReplicaSettings, SettingsInForce};
use crate::driver::Handle;
use crate::governed::{DeskSignatures, SignatureCheck};
use crate::taxes::{AmendedTaxes, Judged};
use crate::transport::MAX_RAFT_BYTES;

pub use acknowledgements::report_acknowledgements;
pub use silence::watch_nodes;

/// Metadata key of a forwarded request: the original principal, written as in a certificate. Trusted only from coordinators.
const ON_BEHALF_OF: &str = "stockmesh-on-behalf-of";
/// Metadata key for that principal's roles, comma-separated. Sent only if the answer depends on the roles.
const ROLES: &str = "stockmesh-roles";
/// How long a request waits for a leader to be elected.
const LEADER_PATIENCE: Duration = Duration::from_secs(2);
/// How long the leader may take to answer a forwarded request.
const FORWARD_PATIENCE: Duration = Duration::from_secs(10);

/// Callers that may place, cancel and read orders.
const ORDERS: &[PrincipalKind] = &[PrincipalKind::User, PrincipalKind::System];
/// Callers that may read one order. The desk tells people when awaited goods are expected, and a site accepts returns for any order.
const ORDER_READERS: &[PrincipalKind] =
    &[PrincipalKind::User, PrincipalKind::System, PrincipalKind::Desk, PrincipalKind::Node];
/// Callers that may change master data.
const MASTER_DATA: &[PrincipalKind] = &[PrincipalKind::User, PrincipalKind::System];
/// Callers that may create, update and range items. The desk publishes approved changes in its own name.
const ITEM_WRITERS: &[PrincipalKind] = &[PrincipalKind::User, PrincipalKind::System, PrincipalKind::Desk];
/// Callers that may change nodes. The desk moves a site to its new address in its own name.
const NODE_WRITERS: &[PrincipalKind] = ITEM_WRITERS;
/// Callers that may order and move goods. The desk places approved purchase orders and refills in its own name.
const SUPPLY_WRITERS: &[PrincipalKind] = ITEM_WRITERS;
/// Callers that may read data that is not personal.
const READERS: &[PrincipalKind] = &[
    PrincipalKind::User,
    PrincipalKind::System,
    PrincipalKind::Node,
    PrincipalKind::Finance,
    PrincipalKind::Coordinator,
    PrincipalKind::Desk,
];

/// Shared state of the handlers.
pub struct Context {
    handle: Handle,
    security: Security,
    channels: Channels,
    sessions: sessions::Sessions,
    feed_reads: Arc<feed_reads::FeedReads>,
    /// Searches for quotes, for explanations and trials, and for orders in a state.
    quotes: searches::Searches,
    studies: searches::Searches,
    lists: searches::Searches,
    /// Held while a step is taken that may need a second person.
    signing: tokio::sync::Mutex<()>,
    /// Turns true when the process goes down: streams end.
    shutdown: watch::Receiver<bool>,
    settings: ReplicaSettings,
    return_reasons: stockmesh_service::reasons::ReturnReasons,
    approvals: ApprovalSettings,
    prices: crate::prices::Prices,
    item_signatures: SignatureCheck,
    purchase_signatures: SignatureCheck,
    /// Held while a refund is checked and logged, in groups where `apply` does not check it.
    refunds: tokio::sync::Mutex<()>,
}

/// The authorised caller.
struct Asked {
    principal: Principal,
    /// Roles, where the answer depends on them.
    roles: Vec<Role>,
    /// Another replica forwarded the request, so it is not forwarded again.
    forwarded: bool,
}

impl Context {
    /// For the replica behind `handle`.
    ///
    /// # Errors
    /// The operating system refuses a runtime.
    pub fn new(
        handle: Handle,
        security: Security,
        shutdown: watch::Receiver<bool>,
        settings: ReplicaSettings,
        return_reasons: stockmesh_service::reasons::ReturnReasons,
        approvals: ApprovalSettings,
        DeskSignatures { prices, items, purchases }: DeskSignatures,
    ) -> std::io::Result<Arc<Self>> {
        let channels = Channels::new(Dialer::of(PrincipalKind::Coordinator, &security));
        let state = handle.state();
        Ok(Arc::new(Self {
            feed_reads: Arc::new(feed_reads::FeedReads::new()?),
            quotes: searches::Searches::quotes(state.clone()),
            studies: searches::Searches::studies(state.clone()),
            lists: searches::Searches::lists(state.clone()),
            handle,
            security,
            channels,
            sessions: sessions::Sessions::default(),
            signing: tokio::sync::Mutex::default(),
            shutdown,
            settings,
            return_reasons,
            approvals,
            prices,
            item_signatures: items,
            purchase_signatures: purchases,
            refunds: tokio::sync::Mutex::default(),
        }))
    }

    /// Tax rates and refund limits. It locks the state: don't call it while holding that lock.
    fn in_force(&self) -> Arc<SettingsInForce> {
        self.settings.in_force(&self.handle.state().read())
    }

    /// Taxes an order according to the request and the settings.
    fn tax(&self, order: &mut Order, compute: bool) -> Result<Judged, Reject> {
        // Most orders state their taxes, and need no rates.
        if !compute && !self.settings.needs_rates(order) {
            return Ok(Judged::default());
        }
        let now_ms = clock::now_ms();
        let state = self.handle.state().read();
        self.settings.in_force(&state).taxes.judge(&state, order, compute, now_ms)
    }

    /// Effect of an amendment on the taxes of its order, as the order is now.
    async fn amended_taxes(&self, request: &AmendOrderRequest) -> Result<AmendedTaxes, Status> {
        self.linearize().await?;
        let now_ms = clock::now_ms();
        let state = self.handle.state().read();
        self.settings.in_force(&state).taxes.amend(&state, request, now_ms).map_err(|reject| to_status(&reject))
    }

    /// An order's initial holds: the holds that the caller named, plus a price hold unless the desk signed the prices.
    fn holds(&self, order: &Order, price_signature: &str, mut named: Vec<i32>) -> Vec<i32> {
        if self.prices.is_governed() {
            let level = || self.handle.state().read().feature_level();
            let now_ms = clock::now_ms();
            named.extend(self.prices.hold(order, price_signature, now_ms, level));
        }
        named
    }

    /// Checks the caller of a request that belongs to no site. Refuses a site role if the access table limits such roles to their own site for this
    /// method.
    fn asked<T>(&self, request: &Request<T>, kinds: &[PrincipalKind]) -> Result<Asked, Status> {
        let asked = self.identified(request, kinds)?;
        Site::of(request).check_everywhere("this").map_err(|reject| to_status(&reject))?;
        Ok(asked)
    }

    /// Checks the caller of a request about a node. A site role counts only at its own site.
    fn asked_at<T>(&self, request: &Request<T>, kinds: &[PrincipalKind], node: &str) -> Result<Asked, Status> {
        let asked = self.identified(request, kinds)?;
        let site = Site::of(request);
        if site != Site::Everywhere {
            let node = NodeId::new(node).map_err(|reject| reject.field("node"));
            node.and_then(|node| site.check(&node)).map_err(|reject| to_status(&reject))?;
        }
        Ok(asked)
    }

    /// Checks the caller of any request. The handler must still check the caller against the request's [`Site`]. A coordinator replica may forward
    /// another caller's request.
    fn identified<T>(&self, request: &Request<T>, kinds: &[PrincipalKind]) -> Result<Asked, Status> {
        let caller = Caller::of(request, &self.security).map_err(|reject| to_status(&reject))?;
        self.asker(caller, request.metadata().get(ON_BEHALF_OF), kinds)
    }

    /// The caller, or the principal on whose behalf a replica calls.
    fn asker(
        &self,
        caller: Caller,
        named: Option<&MetadataValue<Ascii>>,
        kinds: &[PrincipalKind],
    ) -> Result<Asked, Status> {
        let Some(named) = named else {
            caller.require(kinds).map_err(|reject| to_status(&reject))?;
            let principal = caller.principals.iter().find(|principal| kinds.contains(&principal.kind));
            let principal = principal.unwrap_or(caller.principal()).clone();
            return Ok(Asked { principal, roles: Vec::new(), forwarded: false });
        };
        if !caller.is(PrincipalKind::Coordinator, &self.group()) {
            let reject = Reject::new(Reason::NotAllowed, "only a replica of this group may ask on behalf of another");
            return Err(to_status(&reject));
        }
        if matches!(self.security, Security::InsecureDev) {
            return Ok(Asked { principal: Principal::insecure(), roles: Vec::new(), forwarded: true });
        }
        let principal = named.to_str().ok().and_then(from_uri).ok_or_else(|| {
            to_status(&Reject::new(Reason::Unauthenticated, "the request names no principal that it was forwarded for"))
        })?;
        let original = Caller { principals: vec![principal.clone()] };
        original.require(kinds).map_err(|reject| to_status(&reject))?;
        Ok(Asked { principal, roles: Vec::new(), forwarded: true })
    }

    /// Checks the caller, and returns its roles too. A caller without a known role counts as a till. Such a caller is a service, or a person whose
    /// request came through a replica of an earlier release.
    fn asked_with_roles<T>(&self, request: &Request<T>, kinds: &[PrincipalKind]) -> Result<Asked, Status> {
        let mut asked = self.asked(request, kinds)?;
        let forwarded = request.metadata().get(ROLES).filter(|_| asked.forwarded);
        asked.roles = match forwarded.and_then(|roles| roles.to_str().ok()) {
            Some(words) => words.split(',').filter_map(Role::from_word).collect(),
            None => {
                let credentials = Credentials::of(request, &self.security).map_err(|reject| to_status(&reject))?;
                credentials.roles.iter().map(|grant| grant.role).collect()
            }
        };
        if asked.roles.is_empty() {
            asked.roles.push(Role::PointOfSale);
        }
        Ok(asked)
    }

    /// Whether the caller is an owner who needs no second person. A forwarded request has lost the sites of its roles, so a method that asks this
    /// must check for a second person before it forwards.
    fn decides_alone<T>(&self, request: &Request<T>, asked: &Asked) -> Result<bool, Status> {
        if asked.forwarded {
            // Replicas of earlier releases forward the approval of a refund unchecked, with its roles.
            let has_roles = asked.roles.is_empty() || owner_grants().iter().all(|one| asked.roles.contains(&one.role));
            let is_person = asked.principal.kind == PrincipalKind::User;
            return Ok(self.approvals != ApprovalSettings::default() && is_person && has_roles);
        }
        let credentials = Credentials::of(request, &self.security).map_err(|reject| to_status(&reject))?;
        Ok(self.approvals.decides_alone(&credentials))
    }

    fn group(&self) -> String {
        self.handle.identity().group.to_string()
    }

    fn leads(&self) -> bool {
        self.handle.status().leads
    }

    /// Address of a present or former member.
    fn address(&self, replica: u64) -> Option<String> {
        let board = self.handle.board();
        let record = board.members.directory.get(replica)?;
        (!record.address.is_empty()).then(|| record.address.clone())
    }

    fn leader_address(&self) -> Option<String> {
        self.address(self.handle.status().leader_id)
    }

    /// The status for a reject; `NOT_LEADER` names the leader.
    fn refuse(&self, reject: &Reject) -> Status {
        if reject.reason == Reason::NotLeader {
            not_leader(self.leader_address().as_deref())
        } else {
            to_status(reject)
        }
    }

    /// Waits until a leader is known, for as long as an election may take.
    async fn await_leader(&self) {
        if self.handle.status().leader_id != 0 {
            return;
        }
        let mut status = self.handle.watch_status();
        // Nobody leads in time, or the driver is gone: the next call says so.
        let _ = tokio::time::timeout(LEADER_PATIENCE, status.wait_for(|now| now.leader_id != 0)).await;
    }

    fn channel(&self, address: &str) -> Result<Channel, Status> {
        self.channels.get(address).map_err(|error| Status::internal(error.to_string()))
    }

    /// Sends the same request to the leader, on behalf of the caller.
    async fn forward<Q, R, F, Fut>(&self, asked: &Asked, message: Q, call: F) -> Result<Response<R>, Status>
    where
        F: FnOnce(Channel, Request<Q>) -> Fut,
        Fut: Future<Output = Result<Response<R>, Status>>,
    {
        let (leader, channel, request) = self.leader_for(asked)?;
        let request = request.map(|()| message);
        let answer = tokio::select! {
            answer = tokio::time::timeout(FORWARD_PATIENCE, call(channel, request)) => answer,
            // It may be cut off, and stay silent: those who elected another need not wait for it.
            () = self.follows_another(leader.id) => return Err(leader.silent("it does not lead any more")),
        };
        match answer {
            Ok(Ok(response)) => Ok(Response::new(response.into_inner())),
            Ok(Err(status)) => Err(leader.refused(&status)),
            Err(_) => Err(leader.silent("in time")),
        }
    }

    /// The leader to forward to, and a request that names the original caller.
    fn leader_for(&self, asked: &Asked) -> Result<(ForwardedTo, Channel, Request<()>), Status> {
        let id = self.handle.status().leader_id;
        let address = self.address(id).filter(|_| id != self.handle.identity().replica_id);
        let (Some(address), false) = (address, asked.forwarded) else {
            return Err(not_leader(self.leader_address().as_deref()));
        };
        let mut request = Request::new(());
        let principal = MetadataValue::try_from(stockmesh_service::principal::uri_of(&asked.principal))
            .map_err(|_| Status::internal("a principal that is no metadata value"))?;
        request.metadata_mut().insert(ON_BEHALF_OF, principal);
        if !asked.roles.is_empty() {
            let words: Vec<_> = asked.roles.iter().map(|role| role.word()).collect();
            let words = MetadataValue::try_from(words.join(","));
            let words = words.map_err(|_| Status::internal("roles that are no metadata value"))?;
            request.metadata_mut().insert(ROLES, words);
        }
        request.set_timeout(FORWARD_PATIENCE);
        let channel = self.channel(&address)?;
        Ok((ForwardedTo { id, address }, channel, request))
    }

    /// Waits until this replica follows another leader.
    async fn follows_another(&self, leader: u64) {
        // The driver is gone: another leader counts as well.
        let _ = self.handle.watch_status().wait_for(|now| now.leader_id != leader).await;
    }

    /// Logs a command and waits for its outcome.
    async fn submit(&self, command: Command) -> Result<Answer, Status> {
        self.handle.submit(command).await.map_err(|reject| self.refuse(&reject))
    }

    /// Waits until everything that is committed now has been applied here.
    async fn linearize(&self) -> Result<(), Status> {
        self.handle.linearize().await.map_err(|reject| self.refuse(&reject))
    }
}

/// The leader to which a request was forwarded.
struct ForwardedTo {
    id: u64,
    address: String,
}

impl ForwardedTo {
    /// The status when the leader gave no answer about the request: the outcome is unknown.
    fn silent(&self, why: &str) -> Status {
        let message = format!("the leader at {} did not answer ({why}): repeat with the same id", self.address);
        to_status(&Reject::new(Reason::OutcomeUnknown, message))
    }

    /// Passes on the leader's refusal, if it gives a reason.
    fn refused(&self, status: &Status) -> Status {
        if reason_of(status).is_some() {
            return Status::with_details(status.code(), status.message(), status.details().to_vec().into());
        }
        // The leader is down, and never got the request.
        if is_unsent(status) { not_leader(None) } else { self.silent(&explain(status)) }
    }
}

/// A client's command, with the hash that identifies a retry.
fn command_of<M: prost::Message>(asked: &Asked, request_id: &str, request: &M, kind: command::Kind) -> Command {
    Command {
        principal: Some((&asked.principal).into()),
        request_id: request_id.to_owned(),
        request_hash: Sha256::digest(request.encode_to_vec()).to_vec(),
        kind: Some(kind),
    }
}

/// A command that the coordinator issues itself.
fn own_command(group: String, kind: command::Kind) -> Command {
    let principal = Principal { kind: PrincipalKind::Coordinator, id: group };
    Command { principal: Some((&principal).into()), kind: Some(kind), ..Command::default() }
}

/// `apply` returned an answer of the wrong kind for the command. This is a bug in this build, not the caller's fault.
fn other_answer(answer: &Answer) -> Status {
    stockmesh_service::status::internal(&format!("a command was answered with {answer:?}"))
}

/// The handlers of one service: they share the context.
macro_rules! service {
    ($name:ident) => {
        pub(super) struct $name(pub(super) std::sync::Arc<super::Context>);

        impl std::ops::Deref for $name {
            type Target = super::Context;
            fn deref(&self) -> &super::Context {
                &self.0
            }
        }
    };
}
pub(crate) use service;

/// Every service of a coordinator replica, and their names for health.
#[must_use]
pub fn routes(context: &Arc<Context>) -> (Routes, Vec<&'static str>) {
    macro_rules! limited {
        ($server:ident, $service:expr) => {
            $server::new($service)
                .max_decoding_message_size(MAX_MESSAGE_BYTES)
                .max_encoding_message_size(MAX_MESSAGE_BYTES)
        };
    }
    let routes = Routes::new(limited!(OrderServiceServer, orders::Orders(context.clone())))
        .add_service(limited!(CatalogServiceServer, catalog::Catalog(context.clone())))
        .add_service(limited!(NetworkServiceServer, network::Network(context.clone())))
        .add_service(limited!(NetworkDataServiceServer, network_data::NetworkDataHandlers(context.clone())))
        .add_service(limited!(AmendmentServiceServer, amendments::Amendments(context.clone())))
        .add_service(limited!(OrderHoldServiceServer, holds::OrderHolds(context.clone())))
        .add_service(limited!(AvailabilityServiceServer, availability::Availability(context.clone())))
        .add_service(limited!(OrderStreamServiceServer, order_stream::OrderStreams::new(context.clone())))
        .add_service(limited!(
            AvailabilityStreamServiceServer,
            availability_stream::AvailabilityStreams::new(context.clone())
        ))
        .add_service(limited!(BackupServiceServer, backup::Backups(context.clone())))
        .add_service(limited!(
            BusinessSettingsServiceServer,
            business_settings::BusinessSettingsHandlers(context.clone())
        ))
        .add_service(limited!(ClusterServiceServer, cluster::Cluster(context.clone())))
        .add_service(limited!(MemberServiceServer, members::MemberHandlers(context.clone())))
        .add_service(limited!(ReplicaServiceServer, replica::Replicas(context.clone())))
        .add_service(limited!(GrantPolicyServiceServer, policy::GrantPolicies(context.clone())))
        .add_service(limited!(GroupRestoreServiceServer, restore::GroupRestores(context.clone())))
        .add_service(limited!(NodeRecoveryServiceServer, recovery::Recoveries(context.clone())))
        .add_service(limited!(NodeRetirementServiceServer, recovery::Retirements(context.clone())))
        .add_service(limited!(ItemServiceServer, items::Items(context.clone())))
        .add_service(limited!(ReservationServiceServer, reservations::Reservations(context.clone())))
        .add_service(limited!(ExplanationServiceServer, explanations::Explanations(context.clone())))
        .add_service(limited!(SupplyServiceServer, supply::Supply(context.clone())))
        .add_service(limited!(TransferServiceServer, transfers::Transfers(context.clone())))
        .add_service(limited!(RefundServiceServer, refunds::Refunds(context.clone())))
        .add_service(limited!(ExceptionServiceServer, exceptions::Exceptions(context.clone())))
        .add_service(limited!(FeedServiceServer, feeds::Feeds(context.clone())))
        .add_service(
            RaftServiceServer::new(raft::Raft::new(context.clone()))
                .max_decoding_message_size(MAX_RAFT_BYTES)
                .max_encoding_message_size(MAX_RAFT_BYTES),
        );
    (routes, services_of(&["stockmesh.coordinator.v1", "stockmesh.feed.v1", "stockmesh.raft.v1"]))
}
