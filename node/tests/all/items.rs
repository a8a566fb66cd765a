//! Tests the item master at a site, and bundles at its counter, against a desk on loopback.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::http::StatusCode;
use serde_json::{Value, json};
use stockmesh_node::actor::NodeHandle;
use stockmesh_node::copies::items::{SiteItems, hash_of};
use stockmesh_node::copies::polling::{Round, RoundError};
use stockmesh_node::copies::prices::{CounterTerms, SitePrices};
use stockmesh_node::floor::receipts;
use stockmesh_node::grpc::{Hosted, NodeApi};
use stockmesh_node::paper::roll::Row;
use stockmesh_node_core::{Document, DocumentKind, GrantPolicy};
use stockmesh_proto::common::v1::Tender;
use stockmesh_proto::desk::v1 as desk;
use stockmesh_proto::desk::v1::site_item_service_server::{SiteItemService, SiteItemServiceServer};
use stockmesh_proto::desk::v1::site_price_service_server::{SitePriceService, SitePriceServiceServer};
use stockmesh_proto::feed::v1::CounterSaleLine;
use stockmesh_proto::node::v1 as api;
use stockmesh_proto::node::v1::counter_service_server::CounterService;
use stockmesh_proto::node::v1::node_service_server::NodeService;
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_service::server::{ServerOptions, bind, serve};
use stockmesh_service::{Cluster, Dialer, Security};
use stockmesh_types::{Currency, NodeId, OrderId, Reason};
use tonic::service::Routes;
use tonic::{Request, Response, Status};

use crate::common::NOON;
use crate::floor::{Pages, person};
use crate::host::{receipt, receipt_line, refusal, run_keeping, stock_key};

const PICTURE: &[u8] = b"\x89PNG of a hoodie";
const BARCODE: &str = "036000291452";

/// A desk that sends one change a page, and answers every request for a picture with the same one.
#[derive(Default)]
struct Desk {
    changes: Mutex<Vec<desk::SiteItem>>,
    last_request: Mutex<desk::FetchItemsRequest>,
}

impl SiteItemService for Desk {
    async fn fetch_items(
        &self,
        r: Request<desk::FetchItemsRequest>,
    ) -> Result<Response<desk::FetchItemsResponse>, Status> {
        let changes = self.changes.lock().unwrap();
        let known = r.get_ref().position.parse::<usize>().ok().filter(|at| *at <= changes.len());
        *self.last_request.lock().unwrap() = r.into_inner();
        let items: Vec<_> = changes.iter().skip(known.unwrap_or(0)).take(1).cloned().collect();
        let next = known.unwrap_or(0) + items.len();
        let (start_over, position, more) = (known.is_none(), next.to_string(), next < changes.len());
        Ok(Response::new(desk::FetchItemsResponse { items, removed: Vec::new(), start_over, position, more }))
    }

    async fn fetch_item_picture(
        &self,
        _: Request<desk::FetchItemPictureRequest>,
    ) -> Result<Response<desk::FetchItemPictureResponse>, Status> {
        Ok(Response::new(desk::FetchItemPictureResponse { content: PICTURE.to_vec() }))
    }
}

impl SitePriceService for Desk {
    async fn fetch_prices(
        &self,
        _: Request<desk::FetchPricesRequest>,
    ) -> Result<Response<desk::FetchPricesResponse>, Status> {
        let price = |(item, each_minor, tax_ppm): (&str, i64, u32)| desk::Price {
            item: item.into(),
            currency_code: "EUR".into(),
            from_date: "2020-01-01".into(),
            taxes_inside: true,
            steps: vec![desk::PriceStep { from_quantity: 1, each_minor }],
            tax_ppm: Some(tax_ppm),
            ..Default::default()
        };
        let prices = [("A", 500, 190_000), ("B", 1_000, 70_000), ("SET", 1_501, 190_000)].map(price).into();
        Ok(Response::new(desk::FetchPricesResponse {
            prices,
            start_over: true,
            needs_reason: true,
            ..Default::default()
        }))
    }
}

fn set(parts: &[(&str, i64)]) -> desk::SiteItem {
    let parts =
        parts.iter().map(|(item, units)| desk::SiteItemPart { item: (*item).to_owned(), units: *units }).collect();
    let (sku, name, barcodes) = ("SET".into(), "Gift set".into(), vec![BARCODE.into()]);
    desk::SiteItem { sku, name, parts, barcodes, ..Default::default() }
}

/// A is a hoodie. B names a picture that the desk gets wrong. SET is two of A and one of B.
fn master() -> Arc<Desk> {
    let options = [("Colour", "Navy"), ("Size", "M")];
    let options = options.map(|(name, value)| desk::SiteItemOption { name: name.into(), value: value.into() }).into();
    let item = |sku: &str, name: &str, picture: &[u8]| desk::SiteItem {
        sku: sku.into(),
        name: name.into(),
        picture: hash_of(picture),
        ..Default::default()
    };
    let hoodie = desk::SiteItem { options, ..item("A", "Hoodie", PICTURE) };
    let changes = vec![hoodie, item("B", "Cap", b"another"), set(&[("B", 1), ("A", 2)])];
    Arc::new(Desk { changes: Mutex::new(changes), ..Desk::default() })
}

/// Serves until the test's runtime ends.
async fn served(routes: Routes) -> Cluster {
    let listener = bind("127.0.0.1:0".parse().unwrap(), &Security::InsecureDev).await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(serve(
        ServerOptions::new(address, Security::InsecureDev),
        listener,
        routes,
        &[],
        std::future::pending(),
    ));
    Cluster::new(Dialer::new(Security::InsecureDev), vec![address.to_string()], Duration::from_secs(30))
}

fn opened(dir: &Path) -> SiteItems {
    SiteItems::open(&dir.join("items")).unwrap()
}

async fn refresh(items: &SiteItems, desk: &Cluster) -> Round {
    items.refresh(&NodeId::new("dc-1").unwrap(), desk, true).await
}

/// A store that keeps three units of each item for its counter, and has fetched items and prices.
struct Store {
    api: NodeApi,
    node: NodeHandle,
    pages: Pages,
    desk: Arc<Desk>,
    items: SiteItems,
    cluster: Cluster,
}

fn run(test: impl AsyncFnOnce(Store)) {
    let clock = Arc::new(AtomicI64::new(NOON));
    run_keeping(Arc::clone(&clock), GrantPolicy { floor: 3, walk_in_reserve: 0 }, async |api, node| {
        clock.store(now_ms(), Ordering::Relaxed);
        let (dir, desk) = (tempfile::tempdir().unwrap(), master());
        let routes = Routes::new(SiteItemServiceServer::from_arc(Arc::clone(&desk)));
        let cluster = served(routes.add_service(SitePriceServiceServer::from_arc(Arc::clone(&desk)))).await;
        let items = opened(dir.path());
        refresh(&items, &cluster).await.unwrap();
        let currency = Currency::new("EUR").unwrap();
        let terms = CounterTerms {
            channel: "store".into(),
            currency,
            tax_jurisdiction: "DE".into(),
            tax_ppm: None,
            postal_code: String::new(),
            group: Default::default(),
        };
        let prices = SitePrices::open(&dir.path().join("prices"), terms).unwrap();
        let id = NodeId::new("dc-1").unwrap();
        prices.refresh(&id, &cluster).await.unwrap();
        let hosted = Hosted { items: items.clone(), prices, ..api.nodes()[&id].clone() };
        let api = NodeApi::new(BTreeMap::from([(id, hosted)]), Security::InsecureDev);
        let pages = Pages::with(api.clone(), dir, "[counter]\ncurrency = \"EUR\"\ntax_jurisdiction = \"DE\"\n");
        test(Store { api, node, pages, desk, items, cluster }).await;
    });
}

impl Store {
    async fn receive_b(&self) {
        let lines = vec![receipt_line("B", 2)];
        let request = api::ReceiveStockRequest { request_id: new_request_id(), lines, ..receipt("r-1", 1) };
        self.api.receive_stock(Request::new(request)).await.unwrap();
    }

    /// Units on hand of A and of B.
    async fn on_hand(&self) -> [i64; 2] {
        let look = self.node.read(|view| {
            let of = |item: &str| -> i64 {
                view.state.cells().filter(|(key, _)| key.item.as_str() == item).map(|(_, cell)| cell.on_hand).sum()
            };
            Ok([of("A"), of("B")])
        });
        look.await.unwrap()
    }

    /// Paid for each line of sale s-1, and paid back.
    async fn money(&self) -> (Vec<i64>, i64) {
        let look = self.node.read(|view| match view.archive.document(DocumentKind::Sale, &OrderId::new("s-1")?) {
            Some(Document::Sale(sale)) => {
                Ok((sale.lines.iter().map(|line| line.paid_minor).collect(), sale.refunded_minor))
            }
            _ => Ok((Vec::new(), 0)),
        });
        look.await.unwrap()
    }
}

#[tokio::test]
async fn a_site_keeps_items_and_sound_pictures_and_follows_a_restored_desk() {
    let (dir, desk) = (tempfile::tempdir().unwrap(), master());
    let cluster = served(Routes::new(SiteItemServiceServer::from_arc(Arc::clone(&desk)))).await;
    refresh(&opened(dir.path()), &cluster).await.unwrap();

    // After a restart, the desk gives no items.
    let (restarted, other) =
        (opened(dir.path()), served(Routes::new(SitePriceServiceServer::new(Desk::default()))).await);
    assert!(matches!(refresh(&restarted, &other).await, Err(RoundError::Peer(_))));
    let found = restarted.find(["A", "B"].map(str::to_owned).into()).await;
    assert_eq!((found["A"].picture.clone(), found["B"].picture.as_str()), (hash_of(PICTURE), ""));
    assert_eq!(restarted.picture(hash_of(PICTURE)).await.as_deref(), Some(PICTURE));
    assert!(restarted.bundles().find(BARCODE).is_some());
    drop(restarted);

    let site = opened(dir.path());
    refresh(&site, &cluster).await.unwrap();
    let told = desk.last_request.lock().unwrap().clone();
    assert_eq!((told.position.as_str(), told.pictures_missing), ("3", 1));
    desk.changes.lock().unwrap().truncate(2);
    refresh(&site, &cluster).await.unwrap();
    assert!(site.bundles().find("SET").is_none(), "the restored desk never had the bundle");
}

#[test]
fn the_floor_shows_sizes_and_pictures_and_caches_them() {
    run(async |mut store| {
        let (dana, path) = (person("dana", now_ms()), format!("/picture/{}", hash_of(PICTURE)));
        let cached: Value = serde_json::from_slice(&store.pages.get(&dana, "/bundle.json").await).unwrap();
        let picked = cached["jobs"].as_object().unwrap().iter().find(|(url, _)| url.starts_with("/pick")).unwrap().1;
        for hoodie in [&store.pages.code(&dana, "A").await, &cached["codes"]["A"], &picked["lines"][0]] {
            assert_eq!((&hoodie["name"], &hoodie["picture"]), (&json!("Hoodie, Navy, M"), &json!(path)));
            assert_eq!(hoodie["options"], json!([["Colour", "Navy"], ["Size", "M"]]));
        }
        assert_eq!(cached["pictures"], json!([path]));
        assert_eq!(cached["codes"]["00036000291452"]["price_minor"], 1_501, "a bundle sells without Wi-Fi");
        assert_eq!(store.pages.get(&dana, &path).await, PICTURE);
        let page = String::from_utf8(store.pages.get(&dana, "/item?item=A").await).unwrap();
        assert!(page.contains(&path) && page.contains("<b>Navy</b>"), "{page}");
        store.receive_b().await;
        let page = String::from_utf8(store.pages.get(&dana, "/item?item=SET").await).unwrap();
        assert!(page.contains("Gift set <span class=\"huge\">2</span>"), "{page}");
    });
}

#[test]
fn a_bundle_sells_whole_or_not_at_all_and_its_parts_give_back_their_shares() {
    run(async |mut store| {
        let dana = person("dana", now_ms());
        assert_eq!(store.pages.code(&dana, BARCODE).await["item"], "SET");
        let sell = "do=sell&waits=yes&sale=s-1&tender=cash&line.SET=1&price.SET=1501";
        assert_eq!(store.pages.send(Some(&dana), sell).await.0, StatusCode::CONFLICT);
        assert_eq!(store.on_hand().await, [9, 0]);

        store.receive_b().await;
        let (status, page) = store.pages.send(Some(&dana), &format!("{sell}&line.B=1")).await;
        assert_eq!(status, StatusCode::SEE_OTHER, "{page}");
        assert_eq!((store.on_hand().await, store.money().await.0), ([7, 0], vec![376, 375, 750, 1_000]));
        let rows = receipts::of_sale(&store.pages.floor, &dana, "s-1").await.unwrap();
        assert!(rows.contains(&Row::Pair("1 × Gift set".into(), "€15.01".into())), "{rows:?}");

        // The dearer cap comes back first, whichever line is named.
        for (line, refunded) in [(2, 1_000), (3, 1_750), (0, 2_126), (1, 2_501)] {
            let (_, page) = store.pages.send(Some(&dana), &format!("do=return&of=s-1&tender=cash&line.{line}=1")).await;
            assert_eq!(store.money().await.1, refunded, "line {line}: {page}");
        }
    });
}

#[test]
fn a_till_sells_a_bundle_at_its_list_price_and_voids_it_after_its_parts_changed() {
    run(async |store| {
        store.receive_b().await;
        let (node, currency_code) = ("dc-1".to_owned(), "EUR".to_owned());
        let lines = vec![CounterSaleLine { stock_key: stock_key(BARCODE), quantity: 1, ..Default::default() }];
        let priced = store
            .api
            .price_sale(Request::new(api::PriceSaleRequest { node: node.clone(), lines, ..Default::default() }))
            .await;
        let lines = priced.unwrap().into_inner().lines;
        let sale = api::SellRequest {
            node: node.clone(),
            request_id: new_request_id(),
            sale_id: "s-1".into(),
            currency_code: currency_code.clone(),
            lines: lines.clone(),
            tender: Tender::Cash.into(),
            ..Default::default()
        };
        let mut cheap = sale.clone();
        cheap.lines[0].price = Some(Default::default());
        assert_eq!(refusal(store.api.sell(Request::new(cheap)).await).0, Some(Reason::PriceNeedsReason));
        let sold = store.api.sell(Request::new(sale.clone())).await.unwrap().into_inner();
        assert_eq!((store.on_hand().await, store.money().await.0), ([7, 1], vec![376, 375, 750]));

        store.desk.changes.lock().unwrap().push(set(&[("B", 1)]));
        refresh(&store.items, &store.cluster).await.unwrap();
        assert_eq!(store.api.sell(Request::new(sale)).await.unwrap().into_inner(), sold, "a repeat");
        let void = api::VoidSaleRequest {
            node,
            request_id: new_request_id(),
            sale_id: "s-1".into(),
            currency_code,
            lines,
            tender: Tender::Cash.into(),
            reason: "mistake".into(),
            ..Default::default()
        };
        store.api.void_sale(Request::new(void)).await.unwrap();
        assert_eq!(store.on_hand().await, [9, 2]);
    });
}
