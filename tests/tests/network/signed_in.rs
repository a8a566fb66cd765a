//! Tests that every method answers a store's staff as the access table prescribes, whether they sign in at the desk or use a certificate.

use stockmesh_proto::desk::v1::CreateAccountRequest;
use stockmesh_proto::desk::v1::account_service_client::AccountServiceClient;
use stockmesh_service::access::{Access, add_descriptors, methods};
use stockmesh_service::certs::DevCa;
use stockmesh_service::status::reason_of;
use stockmesh_service::{Dialer, Security};
use stockmesh_sim::network::ServiceKind;
use stockmesh_types::{Principal, PrincipalKind, RoleGrant};
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::Channel;
use tonic_prost::ProstCodec;

use crate::customers::ask;
use crate::world::World;

const PASSWORD: &str = "one-of-the-long-passwords";
const FORM: &str = "content-type: application/x-www-form-urlencoded\r\n";
const SERVICES: [(&str, ServiceKind); 4] = [
    ("stockmesh.coordinator.v1.", ServiceKind::Coordinator),
    ("stockmesh.finance.v1.", ServiceKind::Finance),
    ("stockmesh.desk.v1.", ServiceKind::Desk),
    ("stockmesh.office.v1.", ServiceKind::Desk),
];

/// Creates an account for a person, and signs them in. Returns the header with their cookie.
pub async fn sign_in(world: &World, name: &str, role: &str) -> String {
    let (roles, password) = (vec![role.to_owned()], PASSWORD.to_owned());
    let request = &CreateAccountRequest { name: name.to_owned(), roles, password, ..Default::default() };
    let create = |channel| async move { AccountServiceClient::new(channel).create_account(request.clone()).await };
    world.clients.desk().call(create).await.unwrap();
    let answer = ask(world, "POST /sign-in", FORM, &format!("name={name}&password={PASSWORD}")).await;
    let cookie = answer.lines().find_map(|line| line.strip_prefix("set-cookie: ")).expect(&answer);
    format!("cookie: {}\r\n", cookie.split(';').next().unwrap())
}

fn is_forbidden(answer: &str) -> bool {
    answer.starts_with("HTTP/1.1 403")
}

/// Whether an empty request of a method is refused for its caller's roles.
async fn is_refused(channel: &Channel, path: &str) -> bool {
    let mut client = tonic::client::Grpc::new(channel.clone());
    client.ready().await.unwrap();
    let path = PathAndQuery::try_from(format!("/{path}")).unwrap();
    let answer = client.unary(tonic::Request::new(()), path, ProstCodec::<(), ()>::default()).await;
    answer.is_err_and(|status| reason_of(&status).as_deref() == Some("NOT_ALLOWED"))
}

#[tokio::test(flavor = "multi_thread")]
async fn people_of_a_store_get_the_answers_of_the_table_by_pages_json_and_grpc() {
    add_descriptors(stockmesh_office_proto::FILE_DESCRIPTOR_SET);
    let world = World::start_with_desk().await;
    let ca = DevCa::open(&world.network.dir().join("certificates")).unwrap();
    let addresses = world.network.addresses();
    for (name, role) in [("ann", "associate@store-1"), ("sam", "store-manager@store-1")] {
        let (cookie, grant) = (sign_in(&world, name, role).await, RoleGrant::parse(role).unwrap());
        let principal = Principal { kind: PrincipalKind::User, id: name.to_owned() };
        let issued = ca.issue_with_roles(name, &[principal], std::slice::from_ref(&grant), &[], 1).unwrap();
        let dialer = Dialer::new(Security::load(&issued.files, false).unwrap());
        let json = format!("{cookie}content-type: application/json\r\n");
        let (mut refused, mut admitted) = (0, 0);
        for (package, kind) in SERVICES {
            let (_, _, address, _) = addresses.iter().find(|(_, of, ..)| *of == kind).unwrap();
            let channel = dialer.channel(address).unwrap();
            for (service, method, access) in methods() {
                let Some(short) = service.strip_prefix(package) else { continue };
                let path = format!("{service}/{method}");
                let may = match access {
                    Access::Everyone => true,
                    Access::Roles(roles, _) => roles.contains(&grant.role),
                    Access::Services => false,
                };
                let answer = ask(&world, &format!("POST /v1/{short}/{method}"), &json, "{}").await;
                let is_offered = !answer.contains("UNKNOWN_METHOD");
                if !may {
                    assert!(is_forbidden(&answer) || !is_offered, "{role} calls {path} by the desk: {answer}");
                    assert!(is_refused(&channel, &path).await, "{role} calls {path}");
                    refused += 1;
                } else if is_offered {
                    // A request that names no site may be about all of them.
                    assert_eq!(is_forbidden(&answer), is_refused(&channel, &path).await, "{role}, {path}: {answer}");
                    admitted += usize::from(!is_forbidden(&answer));
                }
            }
        }
        println!("{role}: {refused} methods refused, {admitted} admitted");
        assert!(refused > 100 && admitted > 10, "{role}: {refused} refused, {admitted} admitted");

        let books = "entity=retail&period=2026-01";
        for page in ["/books", "/books/accounts", "/books/entries"] {
            let answer = ask(&world, &format!("GET {page}?{books}"), &cookie, "").await;
            assert!(is_forbidden(&answer), "{role} sees {page}: {answer}");
        }
        let answer = ask(&world, "GET /sites?site=dc-1", &cookie, "").await;
        assert!(is_forbidden(&answer), "{role} sees figures of another site: {answer}");
    }

    // The same method, for their own site and for another one.
    let cookie = sign_in(&world, "mia", "store-manager@store-1").await;
    let json = format!("{cookie}content-type: application/json\r\n");
    for (node, is_theirs) in [("store-1", true), ("dc-1", false)] {
        let body = serde_json::json!({ "node": node }).to_string();
        let answer = ask(&world, "POST /v1/DecisionService/ListDecisions", &json, &body).await;
        assert_eq!(is_forbidden(&answer), !is_theirs, "{node}: {answer}");
    }
}
