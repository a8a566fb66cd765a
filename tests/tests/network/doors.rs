//! Tests access to the services: all three offer health checks and reflection to any gRPC client, and admit no client without a certificate.

use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::{GetOrderRequest, PlaceOrderRequest};
use stockmesh_proto::finance::v1::GetTrialBalanceRequest;
use stockmesh_proto::finance::v1::ledger_service_client::LedgerServiceClient;
use stockmesh_proto::node::v1::fulfillment_service_client::FulfillmentServiceClient;
use stockmesh_proto::node::v1::node_service_client::NodeServiceClient;
use stockmesh_proto::node::v1::return_service_client::ReturnServiceClient;
use stockmesh_proto::node::v1::{
    GetFulfillmentOrderRequest, GetPickListRequest, GetRefundRequest, GetReturnRequest, ListStockRequest,
    PrintPackingSlipRequest, PrintPickListRequest,
};
use stockmesh_service::access::{Access, Reach, methods};
use stockmesh_service::certs::DevCa;
use stockmesh_service::status::reason_of;
use stockmesh_service::{Dialer, Security};
use stockmesh_sim::network::{DESK, ServiceKind};
use stockmesh_types::{Principal, PrincipalKind, Role, RoleGrant};
use tonic::Status;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::{Certificate, Channel, ClientTlsConfig, Endpoint};
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_client::HealthClient;
use tonic_prost::ProstCodec;
use tonic_reflection::pb::v1::ServerReflectionRequest;
use tonic_reflection::pb::v1::server_reflection_client::ServerReflectionClient;
use tonic_reflection::pb::v1::server_reflection_request::MessageRequest;
use tonic_reflection::pb::v1::server_reflection_response::MessageResponse;

use crate::world::{World, web_order};

async fn health(channel: Channel, service: &str) -> Result<ServingStatus, tonic::Status> {
    let request = HealthCheckRequest { service: service.to_owned() };
    Ok(HealthClient::new(channel).check(request).await?.into_inner().status())
}

pub async fn listed_services(channel: Channel) -> Vec<String> {
    let question = ServerReflectionRequest {
        host: String::new(),
        message_request: Some(MessageRequest::ListServices(String::new())),
    };
    let mut client = ServerReflectionClient::new(channel);
    let answers = client.server_reflection_info(tokio_stream::iter([question])).await.expect("reflection answers");
    let answer = answers.into_inner().message().await.expect("reflection answers").expect("one answer");
    match answer.message_response {
        Some(MessageResponse::ListServicesResponse(list)) => list.service.into_iter().map(|one| one.name).collect(),
        other => panic!("{other:?}"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn services_introduce_themselves_and_let_in_only_whom_they_know() {
    let world = World::start().await;
    let certificates = world.network.dir().join("certificates");
    let ca = DevCa::open(&certificates).unwrap();
    let alice = Principal { kind: PrincipalKind::User, id: "alice".to_owned() };
    let alice = ca.issue("alice", &[alice], &[]).unwrap().files;
    let alice = Dialer::new(Security::load(&alice, false).unwrap());

    for (name, kind, address, _) in world.network.addresses() {
        let channel = alice.channel(&address).unwrap();
        let service = match kind {
            ServiceKind::Coordinator => "stockmesh.coordinator.v1.OrderService",
            ServiceKind::Node => "stockmesh.node.v1.NodeService",
            ServiceKind::Finance => "stockmesh.finance.v1.LedgerService",
            ServiceKind::Desk => "stockmesh.desk.v1.OrderStoryService",
        };
        for service in ["", service] {
            let status = health(channel.clone(), service).await;
            assert!(matches!(status, Ok(ServingStatus::Serving)), "{name} {service:?}: {status:?}");
        }
        assert!(listed_services(channel).await.contains(&service.to_owned()), "{name} does not describe {service}");

        // The right CA and no certificate; no TLS at all.
        let ca_pem = std::fs::read(certificates.join("ca.pem")).unwrap();
        let tls = ClientTlsConfig::new().ca_certificate(Certificate::from_pem(ca_pem));
        let endpoint = Endpoint::from_shared(format!("https://{address}")).unwrap();
        let nobody = endpoint.tls_config(tls).unwrap().connect_lazy();
        let plain = Dialer::new(Security::InsecureDev).channel(&address).unwrap();
        for (who, channel) in [("no certificate", nobody), ("plain text", plain)] {
            let refused = health(channel, "").await;
            assert!(refused.is_err(), "{name} let in {who}: {refused:?}");
        }
    }

    // A node is known, and still may not place orders.
    let node = Security::load(&ca.files_of("node-dc-1"), false).unwrap();
    let leader = world.network.wait_for_leader(None).await.unwrap();
    let addresses = world.network.addresses();
    let (_, _, address, _) = addresses.iter().find(|(name, ..)| *name == leader).expect("the leader has an address");
    let mut orders = OrderServiceClient::new(Dialer::new(node).channel(address).unwrap());
    let request = PlaceOrderRequest { order: Some(web_order("NODE-1", &[("X", 1)])), ..Default::default() };
    let refused = orders.place_order(request).await.unwrap_err();
    assert_eq!(reason_of(&refused).as_deref(), Some("NOT_ALLOWED"), "{refused:?}");

    // A desk looks orders up for the people who ask there.
    let principal = Principal { kind: PrincipalKind::Desk, id: DESK.to_owned() };
    let issued = ca.issue_with_roles("desk", &[principal], &[], &[], 1).unwrap();
    let desk = Security::load(&issued.files, false).unwrap();
    let mut orders = OrderServiceClient::new(Dialer::new(desk).channel(address).unwrap());
    let refused = orders.get_order(GetOrderRequest { order_id: "NO-SUCH-ORDER".into() }).await.unwrap_err();
    assert_eq!(reason_of(&refused).as_deref(), Some("UNKNOWN_ORDER"), "{refused:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn people_do_what_their_roles_say_where_they_say_it() {
    let world = World::start().await;
    let ca = DevCa::open(&world.network.dir().join("certificates")).unwrap();
    let addresses = world.network.addresses();
    let channel = |name: &str, roles: &[&str], to: &str| {
        let principal = Principal { kind: PrincipalKind::User, id: name.to_owned() };
        let roles: Vec<_> = roles.iter().map(|role| RoleGrant::parse(role).expect(role)).collect();
        let issued = ca.issue_with_roles(&format!("{name}-{to}"), &[principal], &roles, &[], 1).unwrap();
        let (_, _, address, _) = addresses.iter().find(|(name, ..)| name.contains(to)).expect(to);
        Dialer::new(Security::load(&issued.files, false).unwrap()).channel(address).unwrap()
    };
    let stock_at = |channel: Channel, node: &str| {
        let request = ListStockRequest { node: node.to_owned(), ..Default::default() };
        async move { NodeServiceClient::new(channel).list_stock(request).await }
    };
    stock_at(channel("ann", &["associate@store-1"], "store-1"), "store-1").await.expect("an associate sees her store");
    let elsewhere = stock_at(channel("ann", &["associate@store-1"], "dc-1"), "dc-1").await.unwrap_err();
    assert!(reason_of(&elsewhere).as_deref() == Some("NOT_ALLOWED"), "{elsewhere:?}");
    assert!(elsewhere.message().contains("store-1"), "{elsewhere:?}");
    let nobody = stock_at(channel("bob", &[], "store-1"), "store-1").await.unwrap_err();
    assert!(nobody.message().contains("no role"), "{nobody:?}");

    let balance = |channel: Channel| async move {
        LedgerServiceClient::new(channel).get_trial_balance(GetTrialBalanceRequest::default()).await
    };
    balance(channel("carl", &["auditor"], "finance")).await.expect("an auditor reads the books");
    let refused = balance(channel("ann", &["associate@store-1"], "finance")).await.unwrap_err();
    assert_eq!(reason_of(&refused).as_deref(), Some("NOT_ALLOWED"), "{refused:?}");
}

/// Tries the reads at dc-1 that check a document's id before they check the caller. They must be refused too. Returns each refusal with the read's
/// name.
async fn refused_reads(channel: &Channel) -> Vec<(&'static str, Status)> {
    let (node, order_id) = ("dc-1".to_owned(), "O-1".to_owned());
    let mut work = FulfillmentServiceClient::new(channel.clone());
    let mut returns = ReturnServiceClient::new(channel.clone());
    let order = GetFulfillmentOrderRequest { node: node.clone(), order_id: order_id.clone() };
    let picked = GetPickListRequest { node: node.clone(), order_id: order_id.clone(), ..Default::default() };
    let printed = PrintPickListRequest { node: node.clone(), order_id: order_id.clone(), ..Default::default() };
    let slip = PrintPackingSlipRequest { node: node.clone(), order_id, ..Default::default() };
    let returned = GetReturnRequest { node: node.clone(), return_id: "R-1".to_owned() };
    let refund = GetRefundRequest { node, refund_id: "F-1".to_owned() };
    vec![
        ("GetFulfillmentOrder", work.get_fulfillment_order(order).await.unwrap_err()),
        ("GetPickList", work.get_pick_list(picked).await.unwrap_err()),
        ("PrintPickList", work.print_pick_list(printed).await.unwrap_err()),
        ("PrintPackingSlip", work.print_packing_slip(slip).await.unwrap_err()),
        ("GetReturn", returns.get_return(returned).await.unwrap_err()),
        ("GetRefund", returns.get_refund(refund).await.unwrap_err()),
    ]
}

/// Each method of a node is refused to people and systems of another site.
#[tokio::test(flavor = "multi_thread")]
async fn nothing_that_a_node_offers_is_open_to_roles_of_another_site() {
    let world = World::start().await;
    let ca = DevCa::open(&world.network.dir().join("certificates")).unwrap();
    let addresses = world.network.addresses();
    let (_, _, address, _) = addresses.iter().find(|(.., nodes)| nodes.contains(&"dc-1".to_owned())).unwrap();
    let roles = Role::ALL.iter().filter(|role| role.is_of_a_site());
    let roles: Vec<_> = roles.map(|role| RoleGrant::parse(&format!("{}@store-1", role.word())).unwrap()).collect();
    let mut tried = 0;
    for kind in [PrincipalKind::User, PrincipalKind::System] {
        let principal = Principal { kind, id: "ann".to_owned() };
        let issued = ca.issue_with_roles(&format!("{}-elsewhere", kind.word()), &[principal], &roles, &[], 1).unwrap();
        let channel = Dialer::new(Security::load(&issued.files, false).unwrap()).channel(address).unwrap();
        let reads = refused_reads(&channel).await;
        for (method, refused) in &reads {
            assert_eq!(reason_of(refused).as_deref(), Some("NOT_ALLOWED"), "{method}: {refused:?}");
        }
        for (service, method, access) in methods().filter(|(service, ..)| service.starts_with("stockmesh.node.")) {
            // It names the nodes of the process, and no request says which.
            if method == "ListHostedNodes" || reads.iter().any(|(read, _)| *read == method) {
                continue;
            }
            assert!(matches!(access, Access::Roles(_, Reach::OwnSite)), "{service}/{method}: {access:?}");
            let mut client = tonic::client::Grpc::new(channel.clone());
            client.ready().await.unwrap();
            let path = PathAndQuery::try_from(format!("/{service}/{method}")).unwrap();
            // Every request names its node in field 1, like this message its text.
            let named = tonic::Request::new("dc-1".to_owned());
            let refused = client.unary(named, path, ProstCodec::<String, ()>::default()).await.unwrap_err();
            assert_eq!(reason_of(&refused).as_deref(), Some("NOT_ALLOWED"), "{service}/{method}: {refused:?}");
            tried += 1;
        }
    }
    assert!(tried > 100, "{tried}");
}
