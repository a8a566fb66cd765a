//! Tests that roles decide who may call a method. The rules for all rows are tested in `desk/connect/src/api/access_tests.rs`: only the desk has them all.

use std::sync::Arc;

use stockmesh_service::Caller;
use stockmesh_service::access::{APPROVERS, Access, Reach, Site, access_of, judge, methods};
use stockmesh_service::principal::Credentials;
use stockmesh_types::{NodeId, Principal, PrincipalKind, Reason, Role, RoleGrant};

fn person(roles: &[&str]) -> Credentials {
    let principals = vec![Principal { kind: PrincipalKind::User, id: "ann".to_owned() }];
    let roles = roles.iter().map(|role| RoleGrant::parse(role).expect(role)).collect();
    Credentials { caller: Arc::new(Caller { principals }), roles }
}

#[test]
fn every_word_of_the_callers_is_a_role() {
    let proto = include_str!("../../../../proto/stockmesh/common/v1/access.proto");
    let quoted: Vec<&str> = proto.split('"').skip(1).step_by(2).filter(|text| !text.contains("proto")).collect();
    let wrong: Vec<&str> = quoted
        .iter()
        .flat_map(|words| words.split_whitespace())
        .filter(|word| Role::from_word(word).is_none())
        .collect();
    assert!(quoted.len() > 20 && wrong.is_empty(), "{wrong:?}");
    let approvers = access_of("stockmesh.coordinator.v1.RefundService/ApproveRefund");
    assert_eq!(approvers, Some(Access::Roles(APPROVERS, Reach::NoSite)), "the limits name the same people");
}

#[test]
fn roles_decide_what_people_may_call_and_where() {
    const SELL: &str = "stockmesh.node.v1.CounterService/Sell";
    const APPROVE: &str = "stockmesh.finance.v1.JournalService/ApproveJournal";
    const ORDER: &str = "stockmesh.coordinator.v1.OrderService/PlaceOrder";
    const RECALL: &str = "stockmesh.coordinator.v1.AvailabilityService/RecallRights";
    const RETIRE: &str = "stockmesh.coordinator.v1.NodeRetirementService/ProposeRetirement";
    let nodes = |names: &[&str]| Some(Site::Nodes(names.iter().map(|name| NodeId::new(name).unwrap()).collect()));
    let everywhere = Some(Site::Everywhere);
    for (roles, path, expected) in [
        (&["associate"][..], SELL, &everywhere),
        (&["associate@store-1"], SELL, &nodes(&["store-1"])),
        (&["associate@store-1", "store-manager@store-2"], SELL, &nodes(&["store-1", "store-2"])),
        (&["associate@store-1", "store-manager@store-1"], SELL, &nodes(&["store-1"])),
        (&["associate@store-1", "point-of-sale"], SELL, &everywhere),
        // A role that does not fit adds nothing to one that does.
        (&["associate@store-1", "controller"], SELL, &nodes(&["store-1"])),
        (&["controller"], SELL, &None),
        (&[], SELL, &None),
        (&["controller"], APPROVE, &everywhere),
        (&["ap-clerk"], APPROVE, &None),
        (&["order-router"], ORDER, &everywhere),
        // Orders belong to no site; the rights of a node do.
        (&["associate@store-1"], ORDER, &everywhere),
        (&["point-of-sale@store-1"], RECALL, &nodes(&["store-1"])),
        (&["store-manager@store-1", "planner"], RECALL, &everywhere),
        (&["store-manager@store-1", "operator"], RETIRE, &everywhere),
        (&["loss-prevention@store-1"], RETIRE, &nodes(&["store-1"])),
        (&["auditor"], ORDER, &None),
        (&[], "stockmesh.coordinator.v1.ClusterService/GetClusterStatus", &everywhere),
        (&["operator"], "stockmesh.raft.v1.RaftService/Send", &None),
        (&["operator"], "stockmesh.raft.v1.RaftService/Nothing", &None),
    ] {
        let judged = judge(path, &person(roles));
        assert_eq!(judged.as_ref().ok(), expected.as_ref(), "{roles:?} at {path}: {judged:?}");
    }
}

#[test]
fn a_refusal_says_who_asked_what_they_have_and_who_may() {
    let refused = judge("stockmesh.node.v1.LabourService/SetCapacity", &person(&["associate@store-1"])).unwrap_err();
    assert_eq!(refused.reason, Reason::NotAllowed);
    for part in ["user/ann", "associate@store-1", "store-manager"] {
        assert!(refused.message.contains(part), "{refused}");
    }
}

#[test]
fn a_role_of_one_site_does_not_count_at_another() {
    let site = Site::Nodes(vec![NodeId::new("store-1").unwrap()]);
    site.check(&NodeId::new("store-1").unwrap()).unwrap();
    let refused = site.check(&NodeId::new("store-2").unwrap()).unwrap_err();
    assert!(refused.reason == Reason::NotAllowed && refused.message.contains("store-1"), "{refused}");
    let refused = site.check_everywhere("a hold for fraud").unwrap_err();
    assert!(refused.message.contains("store-1 only") && refused.message.contains("a hold for fraud"), "{refused}");
    Site::Everywhere.check(&NodeId::new("store-2").unwrap()).unwrap();
    Site::Everywhere.check_everywhere("a hold for fraud").unwrap();
}

#[test]
fn services_pass_and_say_themselves_what_they_take() {
    let service = |kind| {
        let principals = vec![Principal { kind, id: "dc-1".to_owned() }];
        Credentials { caller: Arc::new(Caller { principals }), roles: Vec::new() }
    };
    let node = service(PrincipalKind::Node);
    assert_eq!(judge("stockmesh.feed.v1.FeedService/Push", &node).unwrap(), Site::Everywhere);
    // The desk has names and addresses. Other services get what its methods for services give them.
    for kind in [PrincipalKind::Node, PrincipalKind::Coordinator, PrincipalKind::Finance, PrincipalKind::Desk] {
        for (name, method, access) in methods().filter(|(name, ..)| name.starts_with("stockmesh.desk.")) {
            let judged = judge(&format!("{name}/{method}"), &service(kind));
            let is_for_people = matches!(access, Access::Roles(..));
            assert_eq!(judged.is_err(), is_for_people, "{kind:?} at {name}/{method}: {judged:?}");
        }
    }
    judge("stockmesh.desk.v1.DeskService/GetDeskStatus", &service(PrincipalKind::Desk))
        .expect("a copy looks at its desk");
    judge("stockmesh.desk.v1.SiteService/FetchRecipients", &node).expect("a site fetches names for its own orders");
}

#[test]
fn whoever_an_exception_is_for_may_close_it() {
    for service in ["stockmesh.node.v1.ExceptionService", "stockmesh.coordinator.v1.ExceptionService"] {
        let Some(Access::Roles(roles, _)) = access_of(&format!("{service}/ResolveException")) else {
            panic!("{service}")
        };
        for code in stockmesh_types::ExceptionCode::ALL {
            let owner = Role::named(code.owner_role()).unwrap();
            assert!(roles.contains(&owner), "{} is for {owner:?}, who can't close it at {service}", code.code());
        }
    }
}

#[test]
fn an_exception_of_a_payment_is_seen_and_closed_at_the_desk() {
    use stockmesh_types::ExceptionCode::{PaymentDisputed, PaymentMissing, RefundNotPaid};
    for method in ["ListPaymentProblems", "ClosePaymentProblem"] {
        let Some(Access::Roles(roles, _)) = access_of(&format!("stockmesh.desk.v1.PaymentService/{method}")) else {
            panic!("{method}")
        };
        for code in [PaymentMissing, RefundNotPaid, PaymentDisputed] {
            let owner = Role::named(code.owner_role()).unwrap();
            assert!(roles.contains(&owner), "{} is for {owner:?}, who can't call {method}", code.code());
        }
    }
}
