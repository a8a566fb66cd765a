//! Pages for a till's drawer, which is opened with a float and counted at the end of the day. The expected amount is shown only after the count.
//!
//! Must not know: cash totals; the node computes them.

pub mod coins;
pub(super) mod steps;

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::Response;
use maud::{Html, html};
use stockmesh_node_core::documents::drawer::is_second_to;
use stockmesh_proto::convert::principal_text;
use stockmesh_proto::feed::v1::{DrawerCounted, ReplacedDrawerCount};
use stockmesh_proto::node::v1::{Drawer, SignDrawerCountRequest};
use stockmesh_service::request::new_request_id;
use stockmesh_service::web::forms::encoded;
use stockmesh_types::{Currency, Reason, Reject};

use super::frame::page::{Head, huge, page, redirect, refused, remember, step};
use super::lists::{links, nothing};
use super::people::{Person, path, second, second_fields};
use super::receipts::{percent, till_name};
use super::steps::Form;
use super::texts::{Texts, filled};
use super::till::counter::{DRAWER, drawer as chosen};
use super::{Floor, query};
use coins::pieces;

/// The method whose permission allows working with a drawer.
const METHOD: &str = "DrawerService/CountDrawer";
/// The method whose permission the second person needs.
pub(super) const SIGNS: &str = "DrawerService/SignDrawerCount";

/// The tills' drawers, with their state at the node.
pub async fn drawers(floor: &Floor, person: &Person) -> Result<Vec<Drawer>, Reject> {
    let look = |view: &crate::writer::View<'_>| Ok(view.archive.drawers());
    let known = floor.look(person, METHOD, look).await?;
    let drawer = |name: String| {
        let found = known.iter().find(|(id, _)| id.as_str() == name).map(|(id, drawer)| drawer.view(id));
        found.unwrap_or_else(|| Drawer { drawer: name, ..Drawer::default() })
    };
    Ok(floor.drawers(&person.node).into_iter().map(drawer).collect())
}

/// All drawers, or one of them.
pub async fn drawer(State(floor): State<Arc<Floor>>, person: Person, headers: HeaderMap, uri: Uri) -> Response {
    one(&floor, &person, &headers, (&query(&uri, "name"), &query(&uri, "do")), None).await
}

async fn one(
    floor: &Floor,
    person: &Person,
    headers: &HeaderMap,
    (name, does): (&str, &str),
    wrong: Option<&Reject>,
) -> Response {
    let t = person.texts;
    let found = async { Ok::<_, Reject>((drawers(floor, person).await?, floor.prices(&person.node).currency()?)) };
    let (all, currency) = match found.await {
        Ok(found) => found,
        Err(reject) => return refused(floor, person, &reject),
    };
    let now_ms = stockmesh_service::clock::now_ms();
    let wanted = all.iter().find(|drawer| drawer.drawer == name).or_else(|| all.first().filter(|_| all.len() == 1));
    let Some(drawer) = wanted else {
        let state = |drawer: &Drawer| match drawer.opened_time_ms {
            0 => t.is_closed.to_owned(),
            _ if drawer.waits => t.drawer_unsigned.to_owned(),
            opened => filled(t.open_since, &[("time", &floor.clock(&person.node).time(opened, now_ms, t))]),
        };
        let row = |drawer: &Drawer| {
            let href = format!("/drawer?name={}", encoded(&drawer.drawer));
            (href, till_name(t, &drawer.drawer), state(drawer), String::new())
        };
        let rows: Vec<_> = all.iter().map(row).collect();
        if rows.is_empty() {
            return nothing(floor, person, t.no_drawers, 0);
        }
        let main = html! { h1 { (t.drawers) } (links(&rows)) };
        return page(
            floor,
            person,
            Head { title: t.drawers, ..Head::default() },
            &main,
            &html! { a.button href="/" { (t.home) } },
        );
    };
    let at = format!("/drawer?name={}", encoded(&drawer.drawer));
    let since = floor.clock(&person.node).time(drawer.opened_time_ms, now_ms, t);
    let (main, foot) = match (drawer.opened_time_ms > 0, does) {
        (true, "in" | "out") => moves(t, drawer, &at, does == "out", &vat_rates(floor, person).await),
        (true, "count") => {
            let unsent = floor.handhelds(&person.node).iter().filter(|seen| seen.unsent > 0).count();
            counts(t, drawer, &at, currency, (unsent, now_ms))
        }
        (true, _) if drawer.waits => differs(floor, person, drawer, &at),
        (true, _) => {
            let main = html! {
                section.plate { h1 { (till_name(t, &drawer.drawer)) } p { (filled(t.open_since, &[("time", &since)])) } }
                (uses(floor, person, headers, drawer))
            };
            let foot = html! {
                a.button href=(format!("{at}&do=in")) { (t.pay_in) }
                a.button href=(format!("{at}&do=out")) { (t.pay_out) }
                a.button.main.wide href=(format!("{at}&do=count")) { (t.count_drawer) }
            };
            (main, foot)
        }
        (false, _) => opens(t, drawer, &at, &uses(floor, person, headers, drawer)),
    };
    let main = html! { @if let Some(reject) = wrong { p.said.stop role="alert" { (t.refusal(reject)) } } (main) };
    let mut answer = page(floor, person, Head { title: t.drawer, ..Head::default() }, &main, &foot);
    if wrong.is_some() {
        *answer.status_mut() = StatusCode::FORBIDDEN;
    }
    answer
}

/// The drawer that the handheld uses, where there are several.
fn uses(floor: &Floor, person: &Person, headers: &HeaderMap, drawer: &Drawer) -> Html {
    let t = person.texts;
    let several = floor.drawers(&person.node).len() > 1;
    html! {
        @if several && chosen(floor, person, headers) == drawer.drawer { p { (t.used_here) } }
        @else if several {
            form method="post" action="/drawer/use" {
                input type="hidden" name="name" value=(drawer.drawer);
                button { (t.use_here) }
            }
        }
    }
}

/// A closed drawer: its last count, and its float for the next day.
fn opens(t: &Texts, drawer: &Drawer, at: &str, uses: &Html) -> (Html, Html) {
    let main = html! {
        @match &drawer.counted {
            Some(count) => (outcome(t, count)),
            None => section.plate { h1 { (till_name(t, &drawer.drawer)) } p { (t.is_closed) } },
        }
        form #open method="post" action="/do" {
            (step("cash-open", at))
            input type="hidden" name="name" value=(drawer.drawer);
            h2 { (t.open_drawer) }
            label for="amount" { (t.float) }
            input id="amount" name="amount" inputmode="decimal" autocomplete="off" required;
            small { (t.till.till_count_all) }
        }
        @if let Some(count) = &drawer.counted { (sums(t, count)) }
        (uses)
    };
    (main, html! { button.main form="open" { (t.open_it) } })
}

/// A tax class for each rate of VAT that a purchase may bear, by that rate in parts per million.
async fn vat_rates(floor: &Floor, person: &Person) -> BTreeMap<u32, String> {
    let (Ok(hosted), Ok(today)) = (floor.hosted(&person.node), floor.today(&person.node).await) else {
        return BTreeMap::new();
    };
    // The standard class comes last, and wins among classes of its rate.
    let classes = hosted.prices.purchase_rates(today).into_iter().rev();
    classes.map(|(class, taxes)| (taxes.iter().map(|tax| tax.rate_ppm).sum(), class)).collect()
}

fn moves(t: &Texts, drawer: &Drawer, at: &str, out: bool, rates: &BTreeMap<u32, String>) -> (Html, Html) {
    let (title, safe, purchase) =
        if out { (t.pay_out, t.to_safe, t.bought) } else { (t.pay_in, t.from_safe, t.bought_back) };
    let main = html! {
        h1 { (title) }
        form #move method="post" action="/do" {
            (step("cash-move", at))
            input type="hidden" name="name" value=(drawer.drawer);
            input type="hidden" name="out" value=(if out { "yes" } else { "no" });
            label for="amount" { (t.amount) }
            input id="amount" name="amount" inputmode="decimal" autocomplete="off" required autofocus;
            label for="reason" { (t.reason) }
            select id="reason" name="reason" {
                option value="safe" { (safe) }
                @for (ppm, class) in rates.iter().rev() {
                    option value={ "purchase:" (class) } { (purchase) ", " (t.n(t.till.vat_on_receipt, percent(t, *ppm))) }
                }
                option value="purchase" { (purchase) @if !rates.is_empty() { ", " (t.till.no_vat_on_receipt) } }
                option value="other" { (t.other_reason) }
            }
            label for="note" { (t.purpose) }
            input id="note" name="note" maxlength="200" autocomplete="off";
        }
    };
    (main, html! { a.button href=(at) { (t.go_back) } button.main form="move" { (title) } })
}

/// The form of a blind count.
fn counts(t: &Texts, drawer: &Drawer, at: &str, currency: Currency, (unsent, now_ms): (usize, i64)) -> (Html, Html) {
    let places = currency.exponent();
    let main = html! {
        h1 { (t.count_pieces) }
        @if drawer.waits { p { span.care { (t.till.put_kept_back) } } }
        p { (t.till.count_from_now) }
        @if unsent > 0 { p { span.care { (t.n(t.unsent_cash, unsent)) } } }
        form #count method="post" action="/do" data-sum=(currency.code()) data-digits=(places) {
            (step("cash-count", at))
            input type="hidden" name="begun" value=(now_ms);
            input type="hidden" name="name" value=(drawer.drawer);
            ol.lines.pieces { @for value in pieces(currency) {
                li { label for=(format!("p{value}")) { (t.money(value, currency.code())) }
                    input.few id=(format!("p{value}")) name=(format!("line.{value}")) inputmode="numeric" autocomplete="off" data-value=(value); }
            } }
        }
    };
    let foot = html! {
        p.sum { (t.sum) " " output #sum { (t.money(0, currency.code())) } }
        button.main form="count" { (t.counted_all) }
    };
    (main, foot)
}

fn outcome(t: &Texts, count: &DrawerCounted) -> Html {
    let minor = count.difference_minor();
    let (head, amount) = match minor {
        0 => (t.it_fits, count.counted_minor),
        minor if minor < 0 => (t.too_little, -minor),
        minor => (t.too_much, minor),
    };
    html! { section.plate { h1 { (head) " " (huge(&t.money(amount, &count.currency_code))) } } }
}

/// The parts of the expected amount that are not 0, and that amount.
pub(super) fn breakdown(t: &Texts, count: &DrawerCounted) -> Vec<(&'static str, i64)> {
    let parts = [
        (t.float_was, count.float_minor),
        (t.cash_sales, count.sales_minor),
        (t.cash_refunds, -count.refunds_minor),
        (t.till.orders_cash, count.orders_in_minor - count.orders_out_minor),
        (t.was_paid_in, count.paid_in_minor - count.orders_in_minor),
        (t.was_paid_out, count.orders_out_minor - count.paid_out_minor),
    ];
    parts.into_iter().filter(|(_, minor)| *minor != 0).chain([(t.should_be, count.expected_minor())]).collect()
}

/// The counts that a recount replaced: who counted how much, and the difference.
pub(super) fn replaced(t: &Texts, count: &DrawerCounted) -> Vec<(String, i64)> {
    let row = |one: &ReplacedDrawerCount| {
        let (by, amount) = (principal_text(one.counted_by.as_ref()), t.money(one.counted_minor, &count.currency_code));
        (filled(t.till.counted_before, &[("person", &by), ("amount", &amount)]), one.difference_minor)
    };
    count.replaced.iter().map(row).collect()
}

fn sums(t: &Texts, count: &DrawerCounted) -> Html {
    let amount = |minor| t.money(minor, &count.currency_code);
    let [by, second] = [&count.counted_by, &count.signed_by].map(|person| principal_text(person.as_ref()));
    html! {
        ul.lines {
            @for (name, minor) in breakdown(t, count) { li { span { (name) } " " b { (amount(minor)) } } }
            li { span { (filled(t.was_counted, &[("person", &by)])) } " " b { (amount(count.counted_minor)) }
                @if !second.is_empty() { " " small { (filled(t.signed_by, &[("person", &second)])) } } }
            @for (name, minor) in replaced(t, count) { li { span { (name) } " " b { (amount(minor)) } } }
        }
    }
}

/// A count that waits for a second person.
fn differs(floor: &Floor, person: &Person, drawer: &Drawer, at: &str) -> (Html, Html) {
    let t = person.texts;
    let count = drawer.counted.clone().unwrap_or_default();
    let is_second = floor.may(person, SIGNS)
        && (is_second_to(&count, person.credentials.caller.principal())
            || floor.api.decides_alone(&person.credentials));
    let main = html! {
        (outcome(t, &count))
        p { (if count.replaced.is_empty() { t.second_signs } else { t.till.recount_is_signed }) }
        (sums(t, &count))
        form #sign method="post" action="/drawer/sign" data-scan=[(!is_second).then_some("badge")] {
            input type="hidden" name="name" value=(drawer.drawer);
            @if !is_second { (second_fields(t)) }
        }
    };
    (
        main,
        html! { a.button href=(format!("{at}&do=count")) { (t.count_it_again) } button.main form="sign" { (t.sign) } },
    )
}

/// A second person signs a count.
pub async fn sign(State(floor): State<Arc<Floor>>, person: Person, headers: HeaderMap, form: Form) -> Response {
    let name = form.get("name");
    let signed = async {
        let second = second(&floor, &person, &form).await?;
        let (node, request_id) = (person.node.to_string(), new_request_id());
        let request = SignDrawerCountRequest { node, request_id, drawer: name.to_owned() };
        floor.inside(&second, None).call(request).await.map_err(|reject| match reject.reason {
            Reason::NotAllowed | Reason::SamePerson => Reject::new(reject.reason, person.texts.till.manager_signs),
            _ => reject,
        })
    };
    match signed.await {
        Ok(_) => redirect(&format!("/drawer?name={}", encoded(name))),
        Err(reject) => one(&floor, &person, &headers, (name, ""), Some(&reject)).await,
    }
}

/// Assigns a drawer to the handheld.
pub async fn choose(State(floor): State<Arc<Floor>>, _: Person, form: Form) -> Response {
    let name = form.get("name");
    let own_page = format!("/drawer?name={}", encoded(name));
    remember(&floor, (DRAWER, name), if form.get("then").is_empty() { &own_page } else { path(form.get("then")) })
}
