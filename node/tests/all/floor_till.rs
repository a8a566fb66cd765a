//! Tests the till's steps where a browser's day does not reach: added taxes, bad forms, limits, blind counts, and a site without a counter.

use std::sync::Arc;

use axum::http::StatusCode;
use stockmesh_node::actor::NodeHandle;
use stockmesh_node::engine::handhelds::refused_steps;
use stockmesh_node::floor::people::{Person, Purpose};
use stockmesh_node_core::{Document, DocumentKind};
use stockmesh_service::clock::now_ms;
use stockmesh_service::principal::Credentials;
use stockmesh_service::request::new_request_id;
use stockmesh_service::web::forms::encoded;
use stockmesh_types::{ItemId, OrderId, RoleGrant, StockKey};

use crate::common::allocation;
use crate::floor::{Pages, person, run, run_on};

async fn on_hand(node: &NodeHandle) -> i64 {
    node.read(|view| Ok(view.state.cell(&StockKey::of(ItemId::new("A")?)).unwrap().on_hand)).await.unwrap()
}

#[test]
fn a_late_sale_is_booked_as_it_was_paid_whatever_price_tax_and_drawer_are_now() {
    run_on(Pages::with_counter, async |mut pages, node| {
        // The device added 5 % to 4.00; the list has 10.00 and 7.5 %.
        let form = "do=sell&sale=till-1.1&line.A=1&shown.A=400&paid.A=420&pay.0=420&kind.0=cash";
        let (_, page) = pages.send(Some(&person("dana", now_ms())), form).await;
        let sale = node.read(|view| Ok(view.archive.document(DocumentKind::Sale, &OrderId::new("till-1.1")?))).await;
        let Ok(Some(Document::Sale(sale))) = sale else { panic!("{page}") };
        assert_eq!(sale.lines[0].paid_minor, 420);
    });
}

#[test]
fn a_sale_and_its_return_that_release_0_2_0_queued_are_booked() {
    run_on(Pages::with_counter, async |mut pages, node| {
        let (dana, before) = (person("dana", now_ms()), on_hand(&node).await);
        let ticket = encoded(&pages.floor.tickets.issue(Purpose::Steps, &dana));
        for (number, fields) in [
            (1, "do=sell&sale=till-1.1&line.A=2&price.A=400&typed.A=1&why=damaged&agreed="),
            (2, "do=return&of=till-1.1&line.0=1&reason=changed-mind&drawer=till-1"),
        ] {
            let form = format!("{fields}&tender=cash&handheld=h1&number={number}&made={}&ticket={ticket}", now_ms());
            let (status, answer) = pages.send(Some(&dana), &form).await;
            assert_eq!(status, StatusCode::OK, "{answer}");
        }
        let sale = node.read(|view| Ok(view.archive.document(DocumentKind::Sale, &OrderId::new("till-1.1")?))).await;
        let Ok(Some(Document::Sale(sale))) = sale else { panic!("no sale") };
        assert_eq!((sale.lines[0].paid_minor, sale.refundable_tenders()[0].amount_minor), (860, 430));
        assert_eq!(on_hand(&node).await, before - 1);
    });
}

#[test]
fn a_bad_sale_is_refused_with_its_reason() {
    run_on(Pages::with_counter, async |mut pages, node| {
        let (dana, before) = (person("dana", now_ms()), on_hand(&node).await);
        for (fields, words) in [
            ("tender=cash", "drawer is closed"),
            ("tender=card&off.A=201&why=x", "manager"),
            ("tender=card&off.A=201&why=x&agreed=made-up", "manager"),
            ("tender=card&off.A=200", "say why"),
            ("tender=card&percent=-1", "between 0 and 100"),
            ("pay.0=1075&kind.0=shells", "no way to pay"),
            ("pay.0=1074&kind.0=card", "10.75"),
        ] {
            let (_, page) =
                pages.send(Some(&dana), &format!("do=sell&waits=yes&sale=till-1.1&line.A=1&{fields}")).await;
            assert!(page.contains(words), "{fields}: {page}");
        }
        assert_eq!(on_hand(&node).await, before);
    });
}

#[test]
fn a_refused_step_keeps_no_gift_card_number() {
    run_on(Pages::with_counter, async |mut pages, node| {
        let dana = person("dana", now_ms());
        let ticket = encoded(&pages.floor.tickets.issue(Purpose::Steps, &dana));
        let form =
            format!("do=sell&line.A=x&card.0=6000111122223333&handheld=h1&number=1&made={}&ticket={ticket}", now_ms());
        pages.send(Some(&dana), &form).await;
        let kept = node.read(|view| Ok(refused_steps(view.archive))).await.unwrap();
        assert_eq!(kept[0].1.form, "do=sell&line.A=x");
    });
}

#[test]
fn a_site_without_a_counter_takes_returns_and_restocks_no_defective_goods() {
    run(async |mut pages, node| {
        let dana = person("dana", now_ms());
        let work = node.read(|view| Ok(view.state.open_allocation(allocation(1)).unwrap().clone())).await.unwrap();
        let (order, line) = (&work.order_id, work.line);
        pages.send(Some(&dana), &format!("do=ship&order={order}&line.{}=2", allocation(1))).await;
        assert!(String::from_utf8(pages.get(&dana, "/").await).unwrap().contains("href=\"/return\""));
        let page = String::from_utf8(pages.get(&dana, &format!("/return?sale={order}")).await).unwrap();
        let (_, key) = page.split_once(&format!("name=\"line.{line}@")).expect(&page);
        let (key, before) = (encoded(key.split('"').next().unwrap()), on_hand(&node).await);
        for (reason, restocked) in [("defective", 0), ("changed-mind", 1)] {
            let form = format!("do=return-order&order={order}&reason={reason}&line.{line}@{key}=1");
            let (status, page) = pages.send(Some(&dana), &form).await;
            assert_eq!((status, on_hand(&node).await), (StatusCode::SEE_OTHER, before + restocked), "{page}");
        }
    });
}

#[test]
fn an_associate_pays_out_up_to_their_limit_in_a_day() {
    run_on(Pages::with_counter, async |mut pages, _| {
        let dana = person("dana", now_ms());
        let (status, page) = pages.send(Some(&dana), "do=cash-open&name=till-1&amount=900").await;
        assert_eq!(status, StatusCode::SEE_OTHER, "{page}");
        let out = || format!("do=cash-move&name=till-1&out=yes&reason=safe&amount=30&request={}", new_request_id());
        let first = out();
        for form in [&first, &first] {
            let (status, page) = pages.send(Some(&dana), form).await;
            assert_eq!(status, StatusCode::SEE_OTHER, "a repeat counts once: {page}");
        }
        let (_, page) = pages.send(Some(&dana), &out()).await;
        assert!(page.contains("50.00 a day"), "{page}");
    });
}

#[test]
fn a_blind_count_hides_the_stock_and_its_difference_until_it_is_closed() {
    async fn text(pages: &mut Pages, person: &Person, path: &str) -> String {
        String::from_utf8(pages.get(person, path).await).unwrap()
    }
    run(async |mut pages, node| {
        let manager = |name| {
            let person = person(name, now_ms());
            let roles = RoleGrant::parse("store-manager@dc-1").into_iter().collect();
            let credentials = Arc::new(Credentials { caller: Arc::clone(&person.credentials.caller), roles });
            Person { credentials, ..person }
        };
        let (mona, max) = (manager("mona"), manager("max"));
        let shown = async |pages: &mut Pages| {
            let (item, found) = (text(pages, &mona, "/item?item=A").await, text(pages, &mona, "/find?q=a").await);
            let cached = pages.code(&mona, "A").await["available"] == 3;
            [item.contains("3 available"), item.contains("<b>9</b>"), found.contains(">3</span>"), cached]
        };
        assert_eq!(shown(&mut pages).await, [true; 4]);
        pages.send(Some(&mona), "do=count-new&items=A").await;
        let counts = node.read(|view| Ok(view.state.site().list_counts(None, 1, None).entries)).await.unwrap();
        let id = &counts[0].count_id;
        for choice in ["damaged", "write-off"] {
            let (_, page) =
                pages.send(Some(&mona), &format!("do=breakage&item=A|new||&quantity=99&choice={choice}")).await;
            assert!(page.contains("Not that many are on record") && !page.contains("9 units"), "{choice}: {page}");
        }
        for step in ["count&line.1=70", "count-finish"] {
            assert_eq!(shown(&mut pages).await, [false; 4]);
            let (status, page) = pages.send(Some(&mona), &format!("do={step}&count={id}")).await;
            assert_eq!(status, StatusCode::SEE_OTHER, "{page}");
        }
        let review = format!("/count/review?id={id}");
        assert!(!text(&mut pages, &mona, &review).await.contains("Expected 9"));
        assert!(text(&mut pages, &max, &review).await.contains("Expected 9"));
        let open = node.read(|view| Ok(view.state.site().list_exceptions(None, 1, None).entries)).await.unwrap();
        let raised = open[0].raised.clone().unwrap();
        assert_eq!((raised.quantity, raised.description.contains("61")), (0, false));
        pages.send(Some(&max), &format!("do=count-review&count={id}&exception={}", raised.exception_id)).await;
        assert!(text(&mut pages, &mona, "/item?item=A").await.contains("<b>70</b>"));
    });
}
