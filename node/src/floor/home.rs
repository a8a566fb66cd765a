//! The home page, and the "more" page for occasional tasks.

use std::sync::Arc;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use maud::{Html, html};

use super::drawer::SIGNS;
use super::frame::page::{Head, page, refused};
use super::packing::parcels::late_labels;
use super::people::Person;
use super::texts::{LANGUAGES, Texts, filled};
use super::till::counter::APPROVES;
use super::waiting::{Stage, Waiting, look};
use super::warehouse::{LEADS, batch_rows};
use super::{Floor, handheld, held};
use crate::warehouse::{equipment, refills};
use crate::writer::View;

/// A kind of work on the home page.
struct Entry {
    href: &'static str,
    name: &'static str,
    small: String,
    count: usize,
}

/// Splits the orders at a stage by whether they leave with the next van or later.
fn by_van(t: &Texts, waiting: &Waiting, stage: Stage, time: Option<&str>) -> String {
    let next = waiting.next_cut_off_ms();
    let now = waiting.at(stage).filter(|order| order.cut_off_ms.is_some() && order.cut_off_ms <= next).count();
    t.by_van(now, waiting.at(stage).count() - now, time)
}

fn entries(floor: &Floor, person: &Person, waiting: &Waiting) -> Vec<Entry> {
    let (t, clock) = (person.texts, floor.clock(&person.node));
    let time = waiting.next_cut_off_ms().map(|time| clock.time(time, waiting.now_ms, t));
    let late = waiting.deliveries.iter().filter(|delivery| delivery.late).count();
    let first = waiting.deliveries.iter().map(|delivery| delivery.expected_date.as_str()).find(|date| !date.is_empty());
    let (aside, staged) = (waiting.at(Stage::SetAside).count(), waiting.pickups.len());
    let loose: i64 = waiting.loose.iter().map(|holding| holding.quantity).sum();
    let own = floor.unfinished_refunds.of(person);
    let amount = own.first().map(|(_, amount)| amount.clone()).unwrap_or_default();
    let all = [
        (
            "ReturnService/GetRefund",
            Entry { href: "/refund?own=yes", name: t.till.refund_to_finish, small: amount, count: own.len() },
        ),
        (
            SIGNS,
            Entry { href: "/drawer", name: t.drawer_unsigned, small: String::new(), count: waiting.unsigned_drawers },
        ),
        (
            "ExceptionService/ListExceptions",
            Entry {
                href: "/refused",
                name: t.put_right,
                small: t.refused_wait.to_owned(),
                count: waiting.refused.len(),
            },
        ),
        (APPROVES, Entry { href: "/refund", name: t.refunds_wait, small: String::new(), count: waiting.refunds }),
        (
            "NodeService/PickItems",
            Entry {
                href: "/pick",
                name: t.pick,
                small: by_van(t, waiting, Stage::Pick, time.as_deref()),
                count: waiting.at(Stage::Pick).count(),
            },
        ),
        (
            "NodeService/ShipItems",
            Entry {
                href: "/pack",
                name: t.pack,
                small: by_van(t, waiting, Stage::Pack, time.as_deref()),
                count: waiting.at(Stage::Pack).count(),
            },
        ),
        (
            "NodeService/ReceiveStock",
            Entry {
                href: "/receive",
                name: t.receive,
                small: t.deliveries(late, first, &clock.day(waiting.now_ms)),
                count: waiting.deliveries.len(),
            },
        ),
        (
            "PickupService/HandOverPickup",
            Entry { href: "/pickup", name: t.pickup, small: t.pickups(aside, staged), count: aside + staged },
        ),
        (
            "CountService/RecordCount",
            Entry {
                href: "/count",
                name: t.count,
                small: waiting.counts.first().map(|count| count.reference.clone()).unwrap_or_default(),
                count: waiting.counts.len(),
            },
        ),
        (
            "CountService/ReviewCount",
            Entry { href: "/count", name: t.counts.review_counts, small: String::new(), count: waiting.reviews.len() },
        ),
        (
            "StockService/PutAwayStock",
            Entry { href: "/put-away", name: t.put_away, small: t.n(t.loose, loose), count: waiting.loose.len() },
        ),
    ];
    let theirs = all.into_iter().filter(|(method, entry)| entry.count > 0 && floor.may(person, method));
    theirs.map(|(_, entry)| entry).collect()
}

fn list(entries: &[Entry]) -> Html {
    html! {
        ul.work {
            @for (n, Entry { href, name, small, count }) in entries.iter().enumerate() {
                li { a.main[n == 0] href=(href) { b { (name) } " " small { (small) } " " span.count { (count) } } }
            }
        }
    }
}

/// The first page.
pub async fn home(State(floor): State<Arc<Floor>>, person: Person, headers: HeaderMap) -> Response {
    let (t, handheld) = (person.texts, handheld(&headers));
    let read = move |view: &View<'_>| {
        Ok((look(view, &handheld), refills::due(view).len(), !equipment::read(view.archive).trolleys.is_empty()))
    };
    let (waiting, refills, has_trolleys) = match floor.look(&person, "NodeService/ListTasks", read).await {
        Ok(found) => found,
        Err(reject) => return refused(&floor, &person, &reject),
    };
    let mut entries = entries(&floor, &person, &waiting);
    if refills > 0 && floor.may(&person, "StockService/PutAwayStock") {
        // Before the picks that need them.
        let at = entries.iter().position(|entry| entry.href == "/pick").unwrap_or(0);
        entries.insert(
            at,
            Entry {
                href: "/refill",
                name: t.warehouse.refill,
                small: t.warehouse.refill_why.to_owned(),
                count: refills,
            },
        );
    }
    let own = waiting.loads.iter().filter(|load| load.batch.picker == person.name()).count();
    let own: Vec<_> = batch_rows(t, &waiting, person.name()).into_iter().take(own).collect();
    let late = late_labels(&floor, &person).await.len();
    if late > 0 {
        let small = t.labels_came.to_owned();
        entries.push(Entry { href: "/parcel", name: t.carrier_labels, small, count: late });
    }
    let count = held::count(&floor, &person).await;
    if count > 0 {
        entries.push(Entry { href: "/held", name: t.held.held, small: t.held.not_for_sale.to_owned(), count });
    }
    let next = waiting.soonest().and_then(|order| {
        let (clock, time) = (floor.clock(&person.node), order.cut_off_ms?);
        let (at, until) = (clock.time(time, waiting.now_ms, t), t.until(time, waiting.now_ms));
        let text = if order.fetched { t.next_pickup } else { t.next_van };
        Some(filled(text, &[("time", &at), ("until", &until)]))
    });
    let main = html! {
        form.plate.scan action="/scan" {
            h1 { (t.scan_anything) }
            label for="code" { (t.scan_what) }
            div.field {
                input id="code" name="code" autocomplete="off" autocapitalize="none" enterkeyhint="go" data-takes="codes" autofocus;
                button { (t.open) }
            }
        }
        @if !own.is_empty() { (super::lists::links(&own)) }
        section {
            h2 { (next.as_deref().unwrap_or(if entries.is_empty() { t.nothing_waits } else { t.to_do })) }
            (list(&entries))
        }
    };
    let sells = floor.settings.counter.is_some() && floor.may(&person, "CounterService/Sell");
    let foot = html! {
        @if sells { a.button href="/sell" { (t.sell) } }
        @if floor.may(&person, super::returns::RECEIVES) { a.button href="/return" { (t.take_back) } }
        @if has_trolleys && floor.may(&person, LEADS) { a.button href="/board" { (t.warehouse.board) } }
        a.button href="/more" { (t.more) }
    };
    let site = floor.api.sites().name(person.node.as_str());
    let head = Head { title: &site, home: true, taken: waiting.taken, keep: true };
    page(&floor, &person, head, &main, &foot)
}

/// The page of occasional tasks.
pub async fn more(State(floor): State<Arc<Floor>>, person: Person) -> Response {
    let t = person.texts;
    let pages = [
        ("NodeService/ListTasks", "/day", t.end_of_day),
        ("FulfillmentService/CreateLabel", "/parcel", t.print_again),
        ("FulfillmentService/CreateLabel", "/manifest", t.warehouse.manifests),
        (LEADS, "/board", t.warehouse.board),
        ("NodeService/ListTasks", "/transfer", t.transfers.transfers),
        ("DrawerService/CountDrawer", "/drawer", t.drawer),
        (super::receipts::SELLS, "/sales", t.receipts.recent_sales),
        (super::receipts::SELLS, "/report", t.receipts.day_report),
        ("StockService/ListHoldings", "/find", t.receiving.find_item),
        ("NodeService/ReceiveStock", "/receive", t.receive),
        ("StockService/PutAwayStock", "/put-away", t.put_away),
        ("CountService/ListCounts", "/count", t.counts.counts),
        ("StockService/ListHoldings", "/held", t.held.held),
        ("StockService/ListBins", "/bins", t.where_it_is),
        (LEADS, "/equipment", t.warehouse.equipment),
        ("NodeService/ListTasks", "/scanner", t.scanner),
        (super::receipts::MANAGES, "/tills", t.till.tills),
        (super::receipts::MANAGES, "/printer", t.receipts.printer),
    ];
    let has_counter = floor.settings.counter.is_some();
    let has_carrier = super::packing::parcels::desk_has_carrier(&floor, &person).await;
    let shown = |method: &str, href: &str| {
        floor.may(&person, method)
            && (has_carrier || href != "/manifest")
            && (has_counter || !["/drawer", "/sales", "/report", "/tills", "/printer"].contains(&href))
    };
    let main = html! {
        h1 { (filled(t.signed_in, &[("name", &person.name())])) }
        ul.work {
            @for (_, href, name) in pages.iter().filter(|(method, href, _)| shown(method, href)) {
                li { a href=(href) { b { (name) } } }
            }
        }
        form.field method="post" action="/language" {
            span { (t.language) }
            @for other in LANGUAGES.into_iter().filter(|other| other.tag != t.tag) {
                button name="tag" value=(other.tag) lang=(other.tag) { (other.own_name) }
            }
        }
    };
    let foot = html! { form method="post" action="/sign-out" { button { (t.sign_out) } } };
    page(&floor, &person, Head { title: t.more, keep: true, ..Head::default() }, &main, &foot)
}

/// Shows a scanner's raw input: its terminator, its characters, and the separator within GS1 codes.
pub async fn scanner(State(floor): State<Arc<Floor>>, person: Person) -> Response {
    let t = person.texts;
    let main = html! {
        section.plate { h1 { (t.scan_to_check) " " span.huge.long #read { "–" } } p #verdict { (t.scan_long) } }
        p { (t.scanner_help) }
    };
    let foot = html! { a.button.main href="/" { (t.home) } };
    page(&floor, &person, Head { title: t.scanner, ..Head::default() }, &main, &foot)
}
