//! Runs `stockmesh up` in real processes, from an empty folder.

use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use stockmesh::business::{Business, Machine};
use stockmesh::folder::Folder;
use stockmesh::launcher::{LAUNCHER, OPERATOR, security};
use stockmesh::settings::local;
use stockmesh_office_proto::v1::launcher_service_client::LauncherServiceClient;
use stockmesh_office_proto::v1::site_directory_service_client::SiteDirectoryServiceClient;
use stockmesh_office_proto::v1::{
    AddBusinessSiteRequest, AddBusinessSitesRequest, BusinessProfile, BusinessSite, GetBusinessRequest,
    GetRecoveryKeyRequest, NewBusinessSite, SetSiteDetailsRequest, SiteDetails, SiteUpdate, UpdateBusinessRequest,
};
use stockmesh_proto::common::v1::{NodeKind, Place};
use stockmesh_proto::coordinator::v1::network_data_service_client::NetworkDataServiceClient;
use stockmesh_proto::coordinator::v1::network_service_client::NetworkServiceClient;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::{
    GetNetworkDataRequest, ListNodesRequest, ListOrdersRequest, Node, NodeCosts, RegisterNodeRequest,
};
use stockmesh_proto::desk::v1::PostalAddress;
use stockmesh_service::Dialer;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::known_reason;
use stockmesh_types::{Country, Reason};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader, Lines};
use tokio::net::TcpStream;
use tokio::process::{Child, ChildStdout, Command};
use tonic::Code;
use tonic::transport::Channel;

fn stockmesh(verb: &str, dir: &Path) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_stockmesh"));
    command.env("XDG_STATE_HOME", env!("CARGO_TARGET_TMPDIR"));
    command.arg(verb).arg("--data").arg(dir).kill_on_drop(true);
    command
}

async fn status(dir: &Path) -> (bool, String) {
    let output = stockmesh("status", dir).output().await.unwrap();
    (output.status.success(), String::from_utf8(output.stdout).unwrap())
}

struct Up {
    child: Child,
    lines: Lines<BufReader<ChildStdout>>,
}

impl Up {
    fn start(dir: &Path) -> Self {
        let mut child = stockmesh("up", dir).stdout(Stdio::piped()).spawn().unwrap();
        let lines = BufReader::new(child.stdout.take().unwrap()).lines();
        Self { child, lines }
    }

    /// Waits for a line with these words, and returns its rest.
    async fn says(&mut self, words: &str) -> String {
        loop {
            let line = self.lines.next_line().await.unwrap().unwrap_or_else(|| panic!("it ended before {words:?}"));
            println!("{line}");
            if let Some((_, rest)) = line.split_once(words) {
                return rest.to_owned();
            }
        }
    }
}

fn signal(pid: u32, signal: Signal) {
    kill(Pid::from_raw(pid.try_into().unwrap()), signal).unwrap();
}

fn client(folder: &Folder, certificate: &str) -> LauncherServiceClient<Channel> {
    let address = local(Business::load(folder).unwrap().unwrap().machine.launcher_port);
    LauncherServiceClient::new(Dialer::new(security(folder, certificate).unwrap()).channel(&address).unwrap())
}

/// The business, once no change is being applied.
async fn settled(client: &mut LauncherServiceClient<Channel>) -> BusinessProfile {
    loop {
        let business = client.get_business(GetBusinessRequest::default()).await.unwrap().into_inner().business.unwrap();
        if !business.changing && business.new_sites.is_empty() {
            return business;
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

fn pid(business: &BusinessProfile, name: &str) -> u32 {
    business.processes.iter().find(|process| process.name == name).unwrap().pid
}

/// Sends a request to the pages, and returns the status code and the cookie that the answer sets.
async fn ask(host: &str, request: &str) -> (String, String) {
    let (mut stream, mut answer) = (TcpStream::connect(host).await.unwrap(), String::new());
    stream.write_all(request.as_bytes()).await.unwrap();
    stream.read_to_string(&mut answer).await.unwrap();
    let cookie = answer.lines().find_map(|line| line.strip_prefix("set-cookie: ")?.split(';').next());
    (answer.split(' ').nth(1).unwrap().to_owned(), cookie.unwrap_or_default().to_owned())
}

/// Posts the owner's form.
async fn welcome(host: &str, token: &str, name: &str) -> (String, String) {
    let password = "four+words+are+enough";
    let form = format!("token={token}&name={name}&password={password}&repeated={password}");
    let request = format!(
        "POST /welcome HTTP/1.1\r\nhost: {host}\r\norigin: http://{host}\r\nconnection: close\r\n\
         content-type: application/x-www-form-urlencoded\r\ncontent-length: {}\r\n\r\n{form}",
        form.len()
    );
    ask(host, &request).await
}

/// Chooses currency and time zone, and adds a store.
async fn set_up(folder: &Folder) -> BusinessProfile {
    let mut desk = client(folder, "desk");
    let first = settled(&mut desk).await;
    let update = |base_version, currency: &str| UpdateBusinessRequest {
        base_version,
        currency_code: currency.into(),
        time_zone: "Europe/London".into(),
        ..UpdateBusinessRequest::default()
    };
    let answer = desk.update_business(update(1, "EUR")).await.unwrap().into_inner().business.unwrap();
    assert!(answer.changing && pid(&answer, "desk") == pid(&first, "desk"), "the desk restarts after the answer");
    let stale = desk.update_business(update(1, "GBP")).await.unwrap_err();
    assert_eq!(known_reason(&stale), Some(Reason::RevisionChanged));
    // Nothing is priced or booked yet.
    desk.update_business(update(2, "GBP")).await.unwrap();

    let site = BusinessSite {
        node: "leeds".into(),
        name: "Leeds".into(),
        kind: NodeKind::Store.into(),
        address: Some(PostalAddress {
            lines: vec!["12 Sample Arcade".into()],
            city: "Leeds".into(),
            postal_code: "LS1 0ZZ".into(),
            region: String::new(),
            country_code: "GB".into(),
        }),
        ..BusinessSite::default()
    };
    for _ in 0..2 {
        desk.add_business_site(AddBusinessSiteRequest { site: Some(site.clone()) }).await.unwrap();
    }
    let business = settled(&mut desk).await;
    assert_eq!((business.version, business.sites.len(), business.currency_code.as_str()), (4, 1, "GBP"));
    assert_eq!(pid(&business, "coordinator-1"), pid(&first, "coordinator-1"));
    assert_ne!(pid(&business, "desk"), pid(&first, "desk"));
    TcpStream::connect(business.sites[0].floor_url.trim_start_matches("http://")).await.unwrap();
    let of_a_site = client(folder, "node-leeds").update_business(update(4, "EUR")).await.unwrap_err();
    assert_eq!(of_a_site.code(), Code::PermissionDenied);
    business
}

/// An operator's file that passes the check, but with which the desk can't start.
async fn a_change_is_undone(folder: &Folder) {
    let own = folder.overrides().join("desk.toml");
    stockmesh::folder::write(&own, "[payments]\nprovider = 'stripe'\nkey = '/nonexistent/stripe.key'").unwrap();
    let mut launcher = client(folder, LAUNCHER);
    let request = UpdateBusinessRequest { base_version: 4, time_zone: "Europe/Dublin".into(), ..Default::default() };
    launcher.update_business(request).await.unwrap();
    let business = settled(&mut launcher).await;
    assert!(business.undone.contains("desk did not start"), "{}", business.undone);
    assert_eq!(business.time_zone, "Europe/London");
    assert!(status(folder.root()).await.0);
    std::fs::remove_file(own).unwrap();
}

/// A paused service holds the restarts up, as a busy machine does.
async fn a_slow_restart_is_answered_and_forms_wait_for_it(folder: &Folder, host: &str, cookie: &str) {
    let forms_answer = async |code: &str| {
        for form in ["approvals", "company", "companies"] {
            let request =
                format!("GET /setup/{form} HTTP/1.1\r\nhost: {host}\r\ncookie: {cookie}\r\nconnection: close\r\n\r\n");
            assert_eq!(ask(host, &request).await.0, code, "{form}");
        }
    };
    let mut launcher = client(folder, LAUNCHER);
    let before = settled(&mut launcher).await;
    let finance = pid(&before, "finance");
    signal(finance, Signal::SIGSTOP);
    let one_person = Some(!before.one_person);
    let request = UpdateBusinessRequest { base_version: before.version, one_person, ..Default::default() };
    let answer = launcher.update_business(request).await.unwrap().into_inner().business.unwrap();
    assert!(answer.changing && pid(&answer, "finance") == finance, "the answer waited for finance");
    forms_answer("202").await;
    signal(finance, Signal::SIGCONT);
    let after = settled(&mut launcher).await;
    assert_eq!((Some(after.one_person), after.undone.as_str()), (one_person, ""));
    forms_answer("200").await;
}

/// A channel to one of the business's services, with every role.
fn operator(folder: &Folder, port: impl Fn(&Machine) -> u16) -> Channel {
    let address = local(port(&Business::load(folder).unwrap().unwrap().machine));
    Dialer::new(security(folder, OPERATOR).unwrap()).channel(&address).unwrap()
}

fn address(postal_code: &str) -> Option<PostalAddress> {
    Some(PostalAddress { country_code: "GB".into(), postal_code: postal_code.into(), ..PostalAddress::default() })
}

/// Registers a store in Inverness as release 0.3.0 did, and asks for two more sites.
async fn ask_for_sites(folder: &Folder) {
    let (latitude_e7, longitude_e7) = Country::entered("GB").unwrap().town_e7();
    let costs = NodeCosts {
        handling_per_shipment_minor: 300,
        handling_per_unit_minor: 12,
        parcel_fixed_minor: 350,
        parcel_per_kg_minor: 45,
        parcel_per_kg_1000km_minor: 60,
    };
    let node = Node {
        node: "inverness".into(),
        kind: NodeKind::Store.into(),
        place: Some(Place { country_code: "GB".into(), postal_code: "IV1 1HT".into(), latitude_e7, longitude_e7 }),
        legal_entity: "MAIN".into(),
        costs: Some(costs),
        ..Node::default()
    };
    let mut network = NetworkServiceClient::new(operator(folder, |machine| machine.replica_ports[0]));
    network.register_node(RegisterNodeRequest { request_id: new_request_id(), node: Some(node) }).await.unwrap();

    let site = |node: &str, postal_code: &str| {
        let (kind, address) = (NodeKind::ThirdPartyLogistics.into(), address(postal_code));
        let site = BusinessSite { node: node.into(), name: node.to_uppercase(), kind, address, ..Default::default() };
        let update = SiteUpdate { group: Some("South".into()), shipments_per_day: Some(40), ..SiteUpdate::default() };
        NewBusinessSite { site: Some(site), update: Some(update) }
    };
    let mut launcher = client(folder, "desk");
    for (postal_code, refused, new) in [("D02 X285", 1, 0), ("NR2 1NH", 0, 2)] {
        let sites = vec![site("truro", "TR1 2HE"), site("norwich", postal_code)];
        let answer = launcher.add_business_sites(AddBusinessSitesRequest { sites, validate_only: false }).await;
        let answer = answer.unwrap().into_inner();
        assert_eq!((answer.refusals.len(), answer.business.unwrap().new_sites.len()), (refused, new));
    }
}

/// After a crash, the sites that were asked for are whole, and all lie at their addresses without costs.
async fn sites_are_finished(folder: &Folder) {
    let business = settled(&mut client(folder, "desk")).await;
    assert_eq!((business.sites.len(), &business.site_problems), (3, &Vec::new()));
    assert!(pid(&business, "node-norwich") > 0);
    let coordinator = operator(folder, |machine| machine.replica_ports[0]);
    let data = NetworkDataServiceClient::new(coordinator.clone()).get_network_data(GetNetworkDataRequest {}).await;
    assert_eq!(data.unwrap().into_inner().data.unwrap().groups[0].nodes, ["truro", "norwich"]);

    let details = Some(SiteDetails { name: "Penzance".into(), address: address("TR18 2NG"), time_zone: String::new() });
    let moved = SetSiteDetailsRequest { node: "leeds".into(), details, expected_version: 0 };
    SiteDirectoryServiceClient::new(operator(folder, |machine| machine.desk_port))
        .set_site_details(moved)
        .await
        .unwrap();
    loop {
        let nodes = NetworkServiceClient::new(coordinator.clone()).list_nodes(ListNodesRequest::default()).await;
        let nodes = nodes.unwrap().into_inner().nodes;
        let north: Vec<i32> = nodes.iter().map(|node| node.place.as_ref().unwrap().latitude_e7 / 10_000_000).collect();
        if north == [50, 57, 50, 52] {
            return assert!(nodes.iter().all(|node| node.costs.unwrap_or_default() == NodeCosts::default()));
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

async fn scenario(dir: &Path) {
    let folder = Folder::new(dir).unwrap();
    let mut up = Up::start(dir);
    let link = up.says("owner's account: http://").await;
    let (host, token) = link.split_once("/welcome?token=").unwrap();
    assert_eq!(std::fs::metadata(folder.state()).unwrap().permissions().mode() & 0o777, 0o600);
    let second = stockmesh("up", dir).output().await.unwrap();
    assert!(String::from_utf8_lossy(&second.stderr).contains("already runs"), "{second:?}");

    assert_eq!(welcome(host, "guessed", "eve").await.0, "404");
    let (code, cookie) = welcome(host, token, "dana").await;
    assert_eq!(code, "303");
    assert_eq!(welcome(host, token, "eve").await.0, "404", "the link works once");

    let business = set_up(&folder).await;
    signal(pid(&business, "node-leeds"), Signal::SIGKILL);
    up.says("node-leeds stopped").await;
    up.says("node-leeds is running again").await;
    let (is_well, said) = status(dir).await;
    assert!(is_well && said.contains("failures: 1") && said.contains("recovery key is not confirmed"), "{said}");
    let of_a_site = client(&folder, "node-leeds").get_recovery_key(GetRecoveryKeyRequest {}).await.unwrap_err();
    assert_eq!(of_a_site.code(), Code::PermissionDenied);
    a_change_is_undone(&folder).await;
    ask_for_sites(&folder).await;

    // No service outlives the launcher, or the next start would find its ports and folders taken.
    up.child.kill().await.unwrap();
    let (is_well, said) = status(dir).await;
    assert!(!is_well && said.contains("not running"), "{said}");
    let mut up = Up::start(dir);
    assert_eq!(up.says("Stockmesh is open: ").await, format!("http://{host}/"));
    sites_are_finished(&folder).await;
    a_slow_restart_is_answered_and_forms_wait_for_it(&folder, host, &cookie).await;
    assert!(status(dir).await.0);
    signal(up.child.id().unwrap(), Signal::SIGTERM);
    assert!(up.child.wait().await.unwrap().success());
    assert!(TcpStream::connect(host).await.is_err());
}

#[tokio::test]
async fn a_business_begins_in_an_empty_folder_gets_a_site_and_survives_its_services() {
    let dir = tempfile::tempdir().unwrap();
    tokio::time::timeout(Duration::from_secs(300), Box::pin(scenario(dir.path()))).await.expect("it hangs");
}

/// The orders show each rule that they can meet, leave from every site but the paused one, and some are split.
async fn require_chain(dir: &Path) {
    let folder = Folder::new(dir).unwrap();
    let address = local(Business::load(&folder).unwrap().unwrap().machine.replica_ports[0]);
    let channel = Dialer::new(security(&folder, OPERATOR).unwrap()).channel(&address).unwrap();
    let orders = OrderServiceClient::new(channel).list_orders(ListOrdersRequest::default()).await.unwrap().into_inner();
    let decisions: Vec<_> = orders.orders.into_iter().filter_map(|order| order.sourcing).collect();
    let sites: BTreeSet<_> = decisions.iter().flat_map(|one| &one.chosen).map(|cost| cost.node.as_str()).collect();
    assert_eq!(sites, BTreeSet::from(["bath", "daventry", "glasgow", "london", "truro", "warehouse", "york"]));
    let rules: BTreeSet<_> = decisions.iter().map(|one| one.rule.as_str()).filter(|rule| !rule.is_empty()).collect();
    assert_eq!(rules.len(), 5, "{rules:?}");
    assert!(decisions.iter().filter(|one| one.chosen.len() > 1).count() >= 3);
}

#[tokio::test]
async fn an_interrupted_sample_goes_on_and_a_finished_one_is_kept() {
    let dir = tempfile::tempdir().unwrap();
    tokio::time::timeout(Duration::from_secs(900), Box::pin(interrupted_sample(dir.path()))).await.expect("it hangs");
}

async fn interrupted_sample(dir: &Path) {
    let sample = || {
        let mut child = stockmesh("up", dir).arg("--sample").stdout(Stdio::piped()).spawn().unwrap();
        Up { lines: BufReader::new(child.stdout.take().unwrap()).lines(), child }
    };
    let stop = async |mut up: Up| {
        signal(up.child.id().unwrap(), Signal::SIGTERM);
        assert!(up.child.wait().await.unwrap().success());
    };
    let mut up = sample();
    up.says("Items and prices").await;
    stop(up).await;

    let checkpoint = std::fs::read(dir.join("sample.partial")).unwrap();

    let mut up = sample();
    up.says("goes on").await;
    assert!(!up.says("Sample, step ").await.starts_with(['1', '2']));
    up.says("The sample shop is open: ").await;
    stop(up).await;

    // Any step may be the one that is interrupted just before its end.
    let mut checkpoint: serde_json::Value = serde_json::from_slice(&checkpoint).unwrap();
    checkpoint["steps_done"] = 0.into();
    std::fs::write(dir.join("sample.partial"), checkpoint.to_string()).unwrap();
    let mut up = sample();
    up.says("Sample, step 1 ").await;
    let url = up.says("The sample shop is open: ").await;
    let password = up.says("password ").await;
    let file = dir.join("sample.json");
    assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    assert!(std::fs::read_to_string(&file).unwrap().contains(&password));
    assert!(!dir.join("owner-link").exists());
    require_chain(dir).await;
    stop(up).await;

    let mut up = Up::start(dir);
    assert_eq!(up.says("The sample shop is open: ").await, url);
    assert_eq!(up.says("password ").await, password);
    stop(up).await;
}
