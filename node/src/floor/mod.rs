//! The floor: web pages for staff who work with handhelds at a site. Every node serves them, even while its links are down.
//!
//! ```text
//!   handheld ── pages, jobs ──> waiting, jobs: one read of the node's state
//!            ── steps ────────> steps ──> inside: the node's own methods, as the person
//! ```
//!
//! An offline handheld keeps working from its stored data: jobs ([`frame::bundle`]), pages (`frame/sw.js`), and numbered steps, which are people's actions
//! (`frame/send.js`). Its steps take effect in order and exactly once, even days later.
//!
//! Must not be here: a decision about stock. The node's methods decide, under the access table.
//!
//! A job is a folder with its pages, steps, texts and scripts: `till`, `drawer`, `returns`, `receipts`, `desk`, `receiving`, `stock`, `counts`,
//! `held`, `picking`, `packing`, `pickups`, `transfers`, `warehouse`.
//!
//! Reading order of what they share: [`people`], [`waiting`], [`home`], [`jobs`], [`steps`], [`scan`], [`frame`], [`texts`].

pub mod clock;
mod counts;
pub mod day;
mod desk;
pub mod drawer;
pub mod frame;
mod held;
pub mod home;
pub mod inside;
pub mod items;
pub mod jobs;
pub mod lists;
pub mod pace;
mod packing;
pub mod people;
pub mod picking;
pub mod pickups;
pub mod receipts;
mod receiving;
pub mod returns;
pub mod scan;
pub mod steps;
mod stock;
pub mod texts;
pub mod till;
pub mod transfers;
pub mod waiting;
mod warehouse;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

use anyhow::Context as _;
use axum::Router;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use serde_json::json;
use stockmesh_service::Cluster;
use stockmesh_service::access::judge;
use stockmesh_service::clock::now_ms;
use stockmesh_service::web::forms::{cookie, pairs};
use stockmesh_service::web::{Headers, PageTls, serve};
use stockmesh_types::{BusinessDate, NodeId, Reason, Reject};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tonic::service::Routes;

use crate::backup::folder::Folder;
use crate::config::NodeSettings;
use crate::config::floor::FloorSettings;
use crate::engine::opened_ms;
use crate::grpc::{Hosted, NodeApi, PACKAGE};
use crate::paper::printers::Printer;
use crate::writer::View;
use clock::SiteClock;
use frame::visit::shows;
use inside::Inside;
use people::{Person, Tickets, signed_in};
use receipts::journal::Journal;
use till::devices::Terminal;
use till::prices::Prices;
use till::third_party::Tills;

/// Cookie with the random name that a handheld chose.
const HANDHELD: &str = "floor_handheld";
/// Most handhelds remembered for the end-of-day page.
const MOST_HANDHELDS: usize = 1_000;
/// Headers of every response. Only the site's own scripts run, and nothing is loaded from third parties.
const HEADERS: Headers = &[
    (
        "content-security-policy",
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; worker-src 'self'; \
         manifest-src 'self'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'",
    ),
    ("x-content-type-options", "nosniff"),
    ("referrer-policy", "same-origin"),
    ("cache-control", "no-store"),
];

/// The last known state of a handheld.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Seen {
    /// Person who worked with it.
    pub person: String,
    /// Site.
    pub node: NodeId,
    /// When, milliseconds since 1970-01-01T00:00:00Z.
    pub time_ms: i64,
    /// Steps that it had not sent.
    pub unsent: u64,
}

/// State of all pages.
pub struct Floor {
    /// Settings.
    pub settings: FloorSettings,
    /// The nodes of this process.
    pub api: NodeApi,
    routes: Routes,
    /// Signs tickets.
    pub tickets: Tickets,
    prices: Prices,
    pinned_keys: till::catalog::PinnedKeys,
    card_turns: till::attempts::Turns,
    unfinished_refunds: returns::refunds::Unfinished,
    /// The label printer, if any.
    pub printer: Option<Printer>,
    /// The office printer, if any.
    pub office_printer: Option<Printer>,
    /// The card terminal, if the node controls one.
    pub terminal: Option<Box<dyn Terminal>>,
    /// The coordinator, for orders of other sites; `None`: the node works alone.
    pub network: Option<Cluster>,
    /// The desk, for customers, orders and mail; `None`: the node has none.
    desk: Option<Cluster>,
    /// Empty without a counter.
    journals: BTreeMap<NodeId, Journal>,
    /// Tills that call by JSON.
    tills: Tills,
    /// The people on each job.
    pub team: frame::team::Team,
    /// Units that people have picked and packed lately.
    pub pace: pace::Pace,
    clocks: BTreeMap<NodeId, SiteClock>,
    seen: Mutex<BTreeMap<String, Seen>>,
}

impl Floor {
    /// Creates the floor, with its ticket key in `data_dir`.
    ///
    /// # Errors
    /// Invalid settings, or an unreadable ticket key or till key.
    pub fn new(
        settings: FloorSettings,
        nodes: &[NodeSettings],
        data_dir: &Path,
        api: NodeApi,
        routes: Routes,
        network: Option<Cluster>,
    ) -> anyhow::Result<Self> {
        let now = now_ms();
        let clock = |node: &NodeSettings| {
            let overrun = node.day_ends_minutes_after_midnight.map_or(0, i64::from);
            (node.id.clone(), SiteClock::of(node.time_zone.as_deref(), now).with_overrun(overrun))
        };
        let office_printer = settings.office_printer.as_deref().map(Printer::office).transpose()?;
        let terminal = settings.counter.as_ref().and_then(|counter| counter.card_terminal);
        let mut journals = BTreeMap::new();
        for node in api.nodes().keys().filter(|_| settings.counter.is_some()) {
            journals.insert(node.clone(), Journal::open(&Folder::new(data_dir, node).receipts)?);
        }
        Ok(Self {
            desk: None,
            journals,
            tickets: Tickets::open(&data_dir.join("floor.key"))?,
            prices: Prices::new(settings.counter.as_ref())?,
            printer: settings.label_printer.clone().map(Printer::Labels).or_else(|| office_printer.clone()),
            office_printer,
            terminal: terminal.map(till::devices::terminal),
            network,
            tills: Tills::open(&settings.tills)?,
            clocks: nodes.iter().map(clock).collect(),
            team: frame::team::Team::default(),
            pace: pace::Pace::new(now),
            pinned_keys: till::catalog::PinnedKeys::new(data_dir),
            card_turns: till::attempts::Turns::default(),
            unfinished_refunds: returns::refunds::Unfinished::default(),
            seen: Mutex::default(),
            settings,
            api,
            routes,
        })
    }

    /// Lets the counter call the desk.
    #[must_use]
    pub fn with_desk(self, desk: Option<Cluster>) -> Self {
        Self { desk, ..self }
    }

    /// A node of this process.
    ///
    /// # Errors
    /// [`Reason::UnknownNode`].
    pub fn hosted(&self, node: &NodeId) -> Result<&Hosted, Reject> {
        let unknown = || Reject::new(Reason::UnknownNode, format!("node {node} is not here any more: sign in again"));
        self.api.nodes().get(node).ok_or_else(unknown)
    }

    /// The label printer of a packing station, or else the site's.
    #[must_use]
    pub fn printer_at(&self, station: &str) -> Option<Printer> {
        self.settings.stations.get(station).cloned().map(Printer::Labels).or_else(|| self.printer.clone())
    }

    /// Prices at the counter of a site.
    #[must_use]
    pub fn prices(&self, node: &NodeId) -> Prices {
        self.api.nodes().get(node).map_or_else(|| self.prices.clone(), |hosted| self.prices.at(&hosted.prices))
    }

    /// Whether the node's links to the coordinator are up in both directions.
    #[must_use]
    pub fn is_linked(&self, node: &NodeId) -> bool {
        self.api.nodes().get(node).is_some_and(Hosted::has_coordinator)
    }

    /// The clock of a site.
    #[must_use]
    pub fn clock(&self, node: &NodeId) -> &SiteClock {
        static UTC: std::sync::LazyLock<SiteClock> = std::sync::LazyLock::new(|| SiteClock::of(None, 0));
        self.clocks.get(node).unwrap_or(&UTC)
    }

    /// Business date of a site.
    ///
    /// # Errors
    /// When the node is shutting down.
    pub async fn today(&self, node: &NodeId) -> Result<BusinessDate, Reject> {
        self.hosted(node)?.node.read(|view| Ok(view.state.date_of(view.now))).await
    }

    /// Tax class of an item at a site.
    pub(crate) async fn tax_class(&self, node: &NodeId, item: stockmesh_types::ItemId) -> Result<String, Reject> {
        self.hosted(node)?
            .node
            .read(move |view| Ok(crate::copies::prices::tax_class(view.state, &item).to_owned()))
            .await
    }

    /// The node's methods, for one request of a person.
    #[must_use]
    pub fn inside(&self, person: &Person, step: Option<crate::engine::handhelds::Step>) -> Inside {
        Inside {
            routes: self.routes.clone(),
            credentials: Arc::clone(&person.credentials),
            step,
            agreed: None,
            excess: None,
            is_exchange: false,
            is_refusable: false,
            is_risky: None,
        }
    }

    /// Whether a person may call a method at their site. Each page or button requires the permission for one method.
    #[must_use]
    pub fn may(&self, person: &Person, method: &str) -> bool {
        self.judged(person, method).is_ok()
    }

    /// Amount that a person may give away without approval, as a refund for goods that the customer keeps or as a discount. `None`: any.
    #[must_use]
    pub fn may_give(&self, person: &Person, currency_code: &str) -> Option<i64> {
        self.api.refund_limits().of(&person.roles(), false).map(|limit| limit.minor_in(currency_code))
    }

    fn judged(&self, person: &Person, method: &str) -> Result<(), Reject> {
        judge(&format!("{PACKAGE}.{method}"), &person.credentials)?.check(&person.node)
    }

    /// Reads the node's state for a page that requires the permission for a method.
    ///
    /// # Errors
    /// [`Reason::NotAllowed`], or a reject of `look`.
    pub async fn look<T: Send + 'static>(
        &self,
        person: &Person,
        method: &str,
        look: impl FnOnce(&View<'_>) -> Result<T, Reject> + Send + 'static,
    ) -> Result<T, Reject> {
        self.judged(person, method)?;
        self.hosted(&person.node)?.node.read(look).await
    }

    /// The last known state of a site's handhelds.
    #[must_use]
    pub fn handhelds(&self, node: &NodeId) -> Vec<Seen> {
        let seen = self.seen.lock().unwrap_or_else(PoisonError::into_inner);
        seen.values().filter(|seen| seen.node == *node).cloned().collect()
    }

    fn note(&self, handheld: String, seen: Seen) {
        let mut all = self.seen.lock().unwrap_or_else(PoisonError::into_inner);
        if all.len() >= MOST_HANDHELDS && !all.contains_key(&handheld) {
            all.retain(|_, known| known.unsent > 0);
        }
        if all.len() < MOST_HANDHELDS {
            all.insert(handheld, seen);
        }
    }
}

/// Name of the requesting handheld; empty: it has none yet.
#[must_use]
pub fn handheld(headers: &HeaderMap) -> String {
    let sound = |name: &String| name.len() <= 32 && name.bytes().all(|byte| byte.is_ascii_alphanumeric());
    cookie(headers, HANDHELD).filter(sound).unwrap_or_default()
}

/// A query parameter; empty: absent.
#[must_use]
pub fn query(uri: &Uri, name: &str) -> String {
    let found = pairs(uri.query().unwrap_or_default()).find(|(known, _)| known == name);
    found.map(|(_, value)| value.trim().to_owned()).unwrap_or_default()
}

/// Every page.
pub fn router(floor: &Arc<Floor>) -> Router {
    Router::new()
        .route("/sign-in", get(people::ask).post(people::enter))
        .route("/sign-out", post(people::leave))
        .route("/language", post(people::speak))
        .route("/", get(home::home))
        .route("/more", get(home::more))
        .route("/scan", get(scan::scan))
        .route("/pick", get(lists::pick))
        .route("/pack", get(packing::pack))
        .route("/station", post(packing::choose_station))
        .merge(warehouse::routes())
        .merge(stock::routes())
        .route("/receive", shows(receiving::show))
        .route("/receive/close", shows(receiving::close))
        .route("/receive/unordered", shows(receiving::unordered))
        .route("/count", shows(counts::show))
        .route("/count/review", shows(counts::review))
        .route("/held", shows(held::show))
        .route("/picture/{hash}", get(items::picture))
        .merge(till::routes())
        .route("/agree", post(till::counter::agree))
        .route("/refund", get(returns::refunds::refunds).post(returns::refunds::decide))
        .route("/drawer", get(drawer::drawer))
        .route("/drawer/sign", post(drawer::sign))
        .route("/drawer/use", post(drawer::choose))
        .route("/pickup", get(pickups::pickups))
        .route("/set-aside", get(pickups::set_aside))
        .route("/parcel", get(packing::parcels::parcel))
        .route("/label.pdf", get(packing::parcels::label))
        .route("/slip.pdf", get(packing::parcels::slip))
        .route("/customs.pdf", get(packing::parcels::customs))
        .route("/bag.pdf", get(pickups::bag))
        .route("/transfer", get(transfers::transfers).post(transfers::request))
        .route("/team", post(frame::team::report))
        .route("/refused", get(day::refused))
        .route("/day", get(day::end))
        .route("/scanner", get(home::scanner))
        .route("/do", post(steps::take))
        .route("/terminal", post(pay))
        .route("/link", get(link))
        .route("/bundle.json", get(frame::bundle::bundle))
        .route("/code.json", get(frame::bundle::code))
        .route("/v1/{service}/{method}", post(till::third_party::call))
        .route("/shell", get(frame::bundle::shell))
        .merge(receipts::routes())
        .merge(desk::routes())
        .merge(frame::statics::routes())
        .fallback(nothing_there)
        .with_state(Arc::clone(floor))
}

/// Serves until shutdown.
///
/// # Errors
/// The address is in use, or the certificate is unusable.
pub async fn start(floor: Floor, stopping: watch::Receiver<bool>) -> anyhow::Result<impl Future<Output = ()> + Send> {
    let FloorSettings { listen, cert, key, .. } = &floor.settings;
    let tls = match (cert, key) {
        (Some(cert), Some(key)) => Some(PageTls::open(cert, key)?),
        _ => None,
    };
    let listener = TcpListener::bind(listen).await.with_context(|| format!("the floor can't listen on {listen}"))?;
    tracing::info!(address = %listener.local_addr()?, secure = tls.is_some(), "the floor is open");
    let floor = Arc::new(floor);
    let pages = serve(floor.api.with_notes(router(&floor), true), HEADERS, listener, tls, stopping.clone());
    Ok(async move {
        let cards = till::attempts::follow(&floor, stopping.clone());
        tokio::join!(
            pages,
            cards,
            receipts::follow(&floor, stopping.clone()),
            receiving::office::follow(&floor, stopping)
        );
    })
}

/// Returns the node's status for each page's status bar, and records the handheld's unsent steps for the end-of-day page. A node that lost its store
/// also reports when it was reopened.
async fn link(State(floor): State<Arc<Floor>>, headers: HeaderMap, uri: Uri) -> Response {
    let Some(person) = signed_in(&floor, &headers) else { return StatusCode::UNAUTHORIZED.into_response() };
    let (name, unsent) = (handheld(&headers), query(&uri, "unsent").parse().unwrap_or(0));
    if !name.is_empty() {
        let (node, time_ms) = (person.node.clone(), now_ms());
        floor.note(name, Seen { person: person.name().to_owned(), node, time_ms, unsent });
    }
    let reopened = match floor.hosted(&person.node) {
        Ok(hosted) => hosted.node.read(|view| Ok(opened_ms(view.archive))).await.ok(),
        Err(_) => None,
    };
    json_answer(&json!({ "linked": floor.is_linked(&person.node), "reopened": reopened }))
}

/// Charges a sale at the card terminal.
async fn pay(State(floor): State<Arc<Floor>>, person: Person, form: steps::Form) -> Response {
    let charged = || {
        floor.judged(&person, "CounterService/Sell")?;
        let none = || Reject::new(Reason::InvalidValue, "the node knows no card terminal: take the card at the till");
        floor.terminal.as_ref().ok_or_else(none)?.charge(form.get("sale"), form.number("amount")?)
    };
    json_answer(&match charged() {
        Ok(()) => json!({ "ok": true }),
        Err(reject) => json!({ "ok": false, "said": person.texts.refusal(&reject) }),
    })
}

fn json_answer(value: &impl serde::Serialize) -> Response {
    let text = serde_json::to_string(value).unwrap_or_default();
    ([(header::CONTENT_TYPE, "application/json")], text).into_response()
}

async fn nothing_there(State(floor): State<Arc<Floor>>, request: Request) -> Response {
    let Some(person) = signed_in(&floor, request.headers()) else { return StatusCode::NOT_FOUND.into_response() };
    let message = format!("there is nothing at {}", request.uri().path());
    let mut answer = frame::page::refused(&floor, &person, &Reject::new(Reason::InvalidValue, message));
    *answer.status_mut() = StatusCode::NOT_FOUND;
    answer
}
