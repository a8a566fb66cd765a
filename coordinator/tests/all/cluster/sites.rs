//! Tests that people and systems whose roles are limited to one site can act at that site and nowhere else, through any replica.

use std::collections::BTreeSet;

use stockmesh_coordinator::serve::Stop;
use stockmesh_proto::common::v1::HoldReason;
use stockmesh_proto::coordinator::v1::availability_service_client::AvailabilityServiceClient;
use stockmesh_proto::coordinator::v1::exception_service_client::ExceptionServiceClient;
use stockmesh_proto::coordinator::v1::node_recovery_service_client::NodeRecoveryServiceClient;
use stockmesh_proto::coordinator::v1::node_retirement_service_client::NodeRetirementServiceClient;
use stockmesh_proto::coordinator::v1::order_hold_service_client::OrderHoldServiceClient;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::refund_service_client::RefundServiceClient;
use stockmesh_proto::coordinator::v1::transfer_service_client::TransferServiceClient;
use stockmesh_proto::coordinator::v1::{
    AcceptDuplicatesRequest, ApproveCreditRequest, ApproveRefundRequest, ApproveRetirementRequest, CancelOrderRequest,
    CreateTransferRequest, GetEpochRequest, GetRefundsRequest, GetRetirementRequest, HoldOrderRequest, LiftHoldRequest,
    ListExceptionsRequest, PlaceOrderRequest, ProposeRetirementRequest, RecallRightsRequest, ReinstateNodeRequest,
    ReopenExceptionRequest, RequestRefundRequest, ResolveExceptionRequest, RetirementStage, Transfer, TransferLine,
};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{BoughtHere, ReturnReceived, RightsGranted};
use stockmesh_service::Security;
use stockmesh_service::access::{Access, Reach, methods, owner_grants};
use stockmesh_service::certs::DevCa;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::known_reason;
use stockmesh_types::{Principal, PrincipalKind, Reason, RoleGrant};
use tonic::Status;
use tonic::transport::Channel;

use super::group::*;

/// A group with certificates, and a CA that issues further certificates.
struct Company {
    folder: tempfile::TempDir,
    group: Group,
}

impl Company {
    async fn start() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let ca = DevCa::init(folder.path()).unwrap();
        let issue = |name: &str, principals: &[(PrincipalKind, &str)]| {
            let principals: Vec<_> =
                principals.iter().map(|(kind, id)| Principal { kind: *kind, id: (*id).to_owned() }).collect();
            Security::load(&ca.issue(name, &principals, &[]).unwrap().files, false).unwrap()
        };
        let replicas = issue("coordinator-1", &[(PrincipalKind::Coordinator, "1")]);
        // The one who sets the network up speaks for its nodes as well.
        let all = [(PrincipalKind::User, "alice"), (PrincipalKind::Node, "dc-1"), (PrincipalKind::Node, "store-1")];
        let group = Group::start_secured(10_000, replicas, issue("alice", &all)).await;
        Self { folder, group }
    }

    fn issue(&self, kind: PrincipalKind, id: &str, roles: &[&str]) -> Security {
        let roles: Vec<_> = roles.iter().map(|role| RoleGrant::parse(role).expect(role)).collect();
        let name = format!("{}-{id}-{}", kind.word(), new_request_id());
        let principal = Principal { kind, id: id.to_owned() };
        let issued = DevCa::open(self.folder.path()).unwrap().issue_with_roles(&name, &[principal], &roles, &[], 1);
        Security::load(&issued.unwrap().files, false).unwrap()
    }

    /// A person's channel to a replica.
    fn person(&self, at: usize, id: &str, roles: &[&str]) -> Channel {
        self.group.channel_as(&self.issue(PrincipalKind::User, id, roles), at)
    }

    fn system(&self, at: usize, id: &str, roles: &[&str]) -> Channel {
        self.group.channel_as(&self.issue(PrincipalKind::System, id, roles), at)
    }
}

async fn recall(channel: Channel, node: &str, quantity: i64) -> Result<(), Status> {
    let request = RecallRightsRequest {
        request_id: new_request_id(),
        node: node.to_owned(),
        stock_key: Some(key("MUG-1")),
        quantity,
    };
    AvailabilityServiceClient::new(channel).recall_rights(request).await.map(|_| ())
}

async fn propose(channel: Channel, node: &str) -> Result<(), Status> {
    let request = ProposeRetirementRequest {
        request_id: new_request_id(),
        node: node.to_owned(),
        reason: "it burnt down".to_owned(),
        person: String::new(),
    };
    NodeRetirementServiceClient::new(channel).propose_retirement(request).await.map(|_| ())
}

/// Requests a transfer from one site to another.
async fn ask_for_goods(channel: Channel, from: &str, to: &str) -> Result<(), Status> {
    let transfer = Transfer {
        transfer_id: format!("{from}-to-{to}"),
        source_node: from.to_owned(),
        destination_node: to.to_owned(),
        lines: vec![TransferLine { line: 1, stock_key: Some(key("MUG-1")), quantity: 1, ..TransferLine::default() }],
        ..Transfer::default()
    };
    let request = CreateTransferRequest { request_id: new_request_id(), transfer: Some(transfer) };
    TransferServiceClient::new(channel).create_transfer(request).await.map(|_| ())
}

async fn approve(channel: Channel, node: &str) -> Result<(), Status> {
    let request =
        ApproveRetirementRequest { request_id: new_request_id(), node: node.to_owned(), person: String::new() };
    NodeRetirementServiceClient::new(channel).approve_retirement(request).await.map(|_| ())
}

async fn accept_duplicates(channel: Channel, node: &str) -> Result<(), Status> {
    let request =
        AcceptDuplicatesRequest { request_id: new_request_id(), node: node.to_owned(), person: String::new() };
    NodeRetirementServiceClient::new(channel).accept_duplicates(request).await.map(|_| ())
}

async fn reinstate(channel: Channel, node: &str) -> Result<(), Status> {
    let request = ReinstateNodeRequest { request_id: new_request_id(), node: node.to_owned(), person: String::new() };
    NodeRetirementServiceClient::new(channel).reinstate_node(request).await.map(|_| ())
}

async fn hold(channel: Channel, order_id: &str, reason: HoldReason) -> Result<(), Status> {
    let request = HoldOrderRequest {
        request_id: new_request_id(),
        order_id: order_id.to_owned(),
        reason: reason.into(),
        ..HoldOrderRequest::default()
    };
    OrderHoldServiceClient::new(channel).hold_order(request).await.map(|_| ())
}

async fn lift(channel: Channel, order_id: &str, reason: HoldReason) -> Result<(), Status> {
    let request =
        LiftHoldRequest { request_id: new_request_id(), order_id: order_id.to_owned(), reason: reason.into() };
    OrderHoldServiceClient::new(channel).lift_hold(request).await.map(|_| ())
}

async fn resolve(channel: Channel, exception_number: u64) -> Result<(), Status> {
    let request = ResolveExceptionRequest {
        request_id: new_request_id(),
        exception_number,
        resolution: "looked into".to_owned(),
    };
    ExceptionServiceClient::new(channel).resolve_exception(request).await.map(|_| ())
}

async fn reopen(channel: Channel, exception_number: u64) -> Result<(), Status> {
    let request =
        ReopenExceptionRequest { request_id: new_request_id(), exception_number, reason: "not settled".to_owned() };
    ExceptionServiceClient::new(channel).reopen_exception(request).await.map(|_| ())
}

/// Raises an exception about dc-1 by returning goods there for an unknown order. Returns the exception's number.
pub(super) async fn exception_about_dc(group: &Group) -> u64 {
    let back = ReturnReceived {
        return_id: "R-1".to_owned(),
        order_id: "NOBODYS".to_owned(),
        line: 1,
        stock_key: Some(key("MUG-1")),
        quantity: 1,
        bought_here: BoughtHere::Unknown.into(),
        ..ReturnReceived::default()
    };
    // The feed of `stock`, and one entry more.
    let granted = RightsGranted { stock_key: Some(key("MUG-1")), granted_total: 40 };
    push(group, GrantingNode::saying("dc-1", 1, vec![Fact::RightsGranted(granted), Fact::ReturnReceived(back)])).await;
    let request = ListExceptionsRequest { node: "dc-1".to_owned(), ..ListExceptionsRequest::default() };
    let listed = ExceptionServiceClient::new(group.channel(0)).list_exceptions(request).await.unwrap().into_inner();
    listed.exceptions.first().expect("there is one").exception_number
}

async fn stage(group: &Group, node: &str) -> RetirementStage {
    let mut client = NodeRetirementServiceClient::new(group.channel(0));
    let answer = client.get_retirement(GetRetirementRequest { node: node.to_owned() }).await.unwrap();
    answer.into_inner().retirement.unwrap_or_default().stage()
}

/// Asserts that a call was refused because the role is limited to store-1, and that the refusal says so.
fn assert_elsewhere(what: &str, at: usize, answer: Result<(), Status>) {
    let refused = answer.expect_err(what);
    assert_eq!(known_reason(&refused), Some(Reason::NotAllowed), "{what} at replica {at}: {refused:?}");
    assert!(refused.message().contains("your role counts at store-1 only"), "{what} at replica {at}: {refused:?}");
}

/// Methods that the access table allows a site-bound role to call at its own site.
fn bound_to_a_site() -> BTreeSet<&'static str> {
    let coordinators = methods().filter(|(service, ..)| service.starts_with("stockmesh.coordinator."));
    let bound = coordinators.filter(|(_, _, access)| {
        matches!(access, Access::Roles(roles, Reach::OwnSite) if roles.iter().any(|role| role.is_of_a_site()))
    });
    bound.map(|(_, method, _)| method).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_role_of_one_site_does_nothing_at_another() {
    let company = Company::start().await;
    let group = &company.group;
    stock(group, &[("MUG-1", 40)]).await;
    place(group, order("S-1", "MUG-1", 1)).await;
    let about_dc = exception_about_dc(group).await;
    let everything =
        ["associate", "store-manager", "loss-prevention", "point-of-sale"].map(|role| format!("{role}@store-1"));
    let everything: Vec<&str> = everything.iter().map(String::as_str).collect();
    let boss = company.issue(PrincipalKind::User, "ann", &everything);
    for at in 0..3 {
        let boss = || group.channel_as(&boss, at);
        hold(boss(), "S-1", HoldReason::Fraud).await.expect("anybody may keep an order back");
        let epoch = NodeRecoveryServiceClient::new(boss()).get_epoch(GetEpochRequest { node: "dc-1".into() }).await;
        let retirement =
            NodeRetirementServiceClient::new(boss()).get_retirement(GetRetirementRequest { node: "dc-1".into() }).await;
        let tried = [
            ("RecallRights", recall(boss(), "dc-1", 40).await),
            ("CreateTransfer", ask_for_goods(boss(), "store-1", "dc-1").await),
            ("ProposeRetirement", propose(boss(), "dc-1").await),
            ("ApproveRetirement", approve(boss(), "dc-1").await),
            ("AcceptDuplicates", accept_duplicates(boss(), "dc-1").await),
            ("ReinstateNode", reinstate(boss(), "dc-1").await),
            ("GetRetirement", retirement.map(|_| ())),
            ("GetEpoch", epoch.map(|_| ())),
            ("LiftHold", lift(boss(), "S-1", HoldReason::Fraud).await),
            ("ResolveException", resolve(boss(), about_dc).await),
            ("ReopenException", reopen(boss(), about_dc).await),
        ];
        let covered: BTreeSet<_> = tried.iter().map(|(method, _)| *method).collect();
        assert_eq!(covered, bound_to_a_site(), "try every method that is bound to a site here");
        for (what, answer) in tried {
            assert_elsewhere(what, at, answer);
        }
        let till = company.system(at, "till", &["point-of-sale@store-1"]);
        assert_elsewhere("a till's recall", at, recall(till, "dc-1", 40).await);

        // Orders belong to no site: whoever is asked helps the customer.
        place_at(boss(), order(&format!("S-{at}-1"), "MUG-1", 1)).await.unwrap();
        let refunds = GetRefundsRequest { order_id: "S-1".into() };
        RefundServiceClient::new(boss()).get_refunds(refunds).await.expect("refunds are seen anywhere");
    }
    assert_eq!(available(group, 0, "MUG-1").await, 36, "nothing was recalled");
    assert_eq!(stage(group, "dc-1").await, RetirementStage::Unspecified);
    company.group.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_role_of_a_site_acts_there_and_roles_without_one_everywhere() {
    let company = Company::start().await;
    let group = &company.group;
    stock(group, &[("MUG-1", 40)]).await;
    place(group, order("S-1", "MUG-1", 1)).await;
    let about_dc = exception_about_dc(group).await;
    let leader = group.leader().await;
    let follower = (leader + 1) % 3;

    recall(company.system(follower, "till", &["point-of-sale@dc-1"]), "dc-1", 9).await.unwrap();
    resolve(company.person(follower, "lea", &["loss-prevention@dc-1"]), about_dc).await.unwrap();
    reopen(company.person(follower, "lea", &["loss-prevention@dc-1"]), about_dc).await.unwrap();
    for reason in [HoldReason::Payment, HoldReason::Fraud, HoldReason::Address, HoldReason::Review] {
        let ann = || company.person(follower, "ann", &["store-manager@dc-1"]);
        hold(ann(), "S-1", reason).await.unwrap();
        // Whether an order is paid or honest is not known at any site, not even where it ships from.
        let needs_more = matches!(reason, HoldReason::Payment | HoldReason::Fraud);
        let lifted = lift(ann(), "S-1", reason).await;
        assert_eq!(
            lifted.map_err(|refused| known_reason(&refused)).err(),
            needs_more.then_some(Some(Reason::NotAllowed))
        );
        if needs_more {
            lift(company.person(follower, "cleo", &["customer-service"]), "S-1", reason).await.unwrap();
        }
    }
    // Credit is finance's to judge and a person's to take on: no system's, and nobody's under finance's name.
    let credit = |channel: Channel, judged_lines| async move {
        let request = ApproveCreditRequest { request_id: new_request_id(), order_id: "S-1".into(), judged_lines };
        let refused = OrderHoldServiceClient::new(channel).approve_credit(request).await.unwrap_err();
        known_reason(&refused)
    };
    assert_eq!(credit(company.system(follower, "robot", &["controller"]), 0).await, Some(Reason::NotAllowed));
    assert_eq!(credit(company.person(follower, "carl", &["controller"]), 1).await, Some(Reason::NotAllowed));
    assert_eq!(credit(company.person(follower, "carl", &["controller"]), 0).await, Some(Reason::NotOnHold));

    propose(company.person(follower, "ann", &["store-manager@dc-1"]), "dc-1").await.unwrap();
    approve(company.person(leader, "oli", &["operator"]), "dc-1").await.unwrap();
    assert_eq!(stage(group, "dc-1").await, RetirementStage::Retired);
    company.group.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_name_in_other_letters_is_the_same_person_and_a_system_is_none() {
    let company = Company::start().await;
    let group = &company.group;
    stock(group, &[("MUG-1", 4)]).await;
    let leader = group.leader().await;
    let refused = |answer: Result<(), Status>| known_reason(&answer.unwrap_err());
    let not_a_person = [
        company.system(leader, "robot", &["store-manager", "operator"]),
        group.channel_as(&company.issue(PrincipalKind::Node, "dc-1", &[]), leader),
        group.channel_as(&company.issue(PrincipalKind::Finance, "main", &[]), leader),
    ];
    propose(company.person(leader, "dana", &["store-manager"]), "dc-1").await.unwrap();
    for at in 0..3 {
        for (id, role) in [("dana", "operator"), ("Dana", "store-manager"), ("DANA", "loss-prevention")] {
            let answer = approve(company.person(at, id, &[role]), "dc-1").await;
            assert_eq!(refused(answer), Some(Reason::SamePerson), "{id} at replica {at}");
        }
    }
    for channel in &not_a_person {
        assert_eq!(refused(approve(channel.clone(), "dc-1").await), Some(Reason::NotAllowed));
    }
    assert_eq!(stage(group, "dc-1").await, RetirementStage::Proposed);
    approve(company.person(leader, "ben", &["operator"]), "dc-1").await.unwrap();

    accept_duplicates(company.person(leader, "Dana", &["store-manager"]), "dc-1").await.unwrap();
    for at in 0..3 {
        let answer = accept_duplicates(company.person(at, "dana", &["operator"]), "dc-1").await;
        assert_eq!(refused(answer), Some(Reason::SamePerson), "at replica {at}");
    }
    for channel in &not_a_person {
        assert_eq!(refused(accept_duplicates(channel.clone(), "dc-1").await), Some(Reason::NotAllowed));
    }
    assert_eq!(stage(group, "dc-1").await, RetirementStage::DuplicatesProposed);
    accept_duplicates(company.person(leader, "ben", &["operator"]), "dc-1").await.unwrap();
    assert_eq!(stage(group, "dc-1").await, RetirementStage::DuplicatesAccepted);
    company.group.end().await;
}

/// Places and cancels an order above the refund limit of customer service. Returns the id of its pending refund.
async fn ask_for_large_refund(channel: Channel, prefix: &str) -> String {
    let order_id = format!("{prefix}-dear");
    let mut dear = order(&order_id, "MUG-1", 1);
    dear.lines[0].price.as_mut().unwrap().sales_minor = 2_000_000;
    // No site has the goods of a held order, so none has to confirm its cancellation.
    let held = PlaceOrderRequest { order: Some(dear), holds: vec![HoldReason::Credit.into()], ..Default::default() };
    let mut orders = OrderServiceClient::new(channel.clone());
    orders.place_order(held).await.unwrap();
    let cancel = CancelOrderRequest { request_id: new_request_id(), order_id: order_id.clone(), ..Default::default() };
    orders.cancel_order(cancel).await.unwrap();
    let refund_id = format!("{prefix}-refund");
    let request = RequestRefundRequest {
        request_id: new_request_id(),
        refund_id: refund_id.clone(),
        order_id,
        cancelled: true,
        ..Default::default()
    };
    let waits = RefundServiceClient::new(channel).request_refund(request).await.unwrap_err();
    assert_eq!(known_reason(&waits), Some(Reason::RefundNeedsApproval), "{waits:?}");
    refund_id
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_an_owner_who_decides_alone_approves_their_own_credit_and_refund() {
    let mut company = Company::start().await;
    stock(&company.group, &[("MUG-1", 40)]).await;
    let owner: Vec<String> = owner_grants().iter().map(ToString::to_string).collect();
    let owner: Vec<&str> = owner.iter().map(String::as_str).collect();
    for owner_decides in [false, true] {
        company.group.approvals.owner_decides = owner_decides;
        for at in 0..3 {
            company.group.stop(at, Stop::AtOnce).await;
            company.group.restart(at).await;
        }
        let leader = company.group.leader().await;
        for at in [leader, (leader + 1) % 3] {
            for (name, roles) in [("olga", &owner[..]), ("carl", &["controller", "customer-service"][..])] {
                let order_id = format!("S-{owner_decides}-{at}-{name}");
                let (order, holds) = (Some(order(&order_id, "MUG-1", 1)), vec![HoldReason::Credit.into()]);
                let (channel, held) =
                    (company.person(at, name, roles), PlaceOrderRequest { order, holds, ..Default::default() });
                OrderServiceClient::new(channel.clone()).place_order(held).await.unwrap();
                let refund_id = ask_for_large_refund(company.person(at, name, &["customer-service"]), &order_id).await;
                let request = ApproveCreditRequest { request_id: new_request_id(), order_id, judged_lines: 0 };
                let answer = OrderHoldServiceClient::new(channel.clone()).approve_credit(request).await;
                let refusal = (!owner_decides || name == "carl").then_some(Some(Reason::SamePerson));
                assert_eq!(answer.err().map(|status| known_reason(&status)), refusal, "{name} at replica {at}");
                let request = ApproveRefundRequest { request_id: new_request_id(), refund_id };
                let answer = RefundServiceClient::new(channel).approve_refund(request).await;
                assert_eq!(
                    answer.err().map(|status| known_reason(&status)),
                    refusal,
                    "{name}'s refund at replica {at}"
                );
            }
        }
    }
    company.group.end().await;
}
