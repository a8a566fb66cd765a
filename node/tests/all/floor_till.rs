//! Tests the till's steps where a browser's day does not reach: added taxes, bad forms, and a site without a counter.

use axum::http::StatusCode;
use stockmesh_node::actor::NodeHandle;
use stockmesh_node::engine::handhelds::refused_steps;
use stockmesh_node::floor::people::Purpose;
use stockmesh_node_core::{Document, DocumentKind};
use stockmesh_service::clock::now_ms;
use stockmesh_service::request::new_request_id;
use stockmesh_service::web::forms::encoded;
use stockmesh_types::{ItemId, OrderId, StockKey};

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
