//! The day's report, added up from the journal.
//!
//! A drawer is counted blind. While one with cash of the day is open, nobody sees tenders. Only managers see the other amounts then, since sales
//! less the card terminal's total would give the cash away.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::State;
use axum::http::Uri;
use axum::response::Response;
use maud::html;
use stockmesh_proto::convert::principal_text;
use stockmesh_proto::feed::v1::{DrawerCounted, TenderKind};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{BusinessDate, Reject};

use super::entry::{Entry, Kind, discounts};
use super::journal::select;
use super::layout::{TaxTable, long_date, tender_name, till_name};
use super::{MANAGES, SELLS, letterhead};
use crate::floor::drawer::{breakdown, replaced};
use crate::floor::frame::page::{Head, page, refused};
use crate::floor::people::Person;
use crate::floor::texts::{Texts, filled};
use crate::floor::{Floor, query};
use crate::paper::roll::{Row, to_html};

/// Signed sums of entries in one currency, minor units.
#[derive(Default)]
struct Totals<'a> {
    /// Number and amount of sales, refunds and voids, with tax and without gift cards.
    goods: BTreeMap<Kind, (u64, i64)>,
    cards_sold: i64,
    /// Store credit that was left of exchanges.
    credit_given: i64,
    orders: i64,
    /// Refunds whose tax only the books know.
    untaxed: i64,
    discounts: BTreeMap<&'a str, i64>,
    tenders: BTreeMap<TenderKind, i64>,
    taxes: TaxTable,
}

fn add(sum: &mut i64, minor: i64) {
    *sum = sum.saturating_add(minor);
}

impl<'a> Totals<'a> {
    fn add(&mut self, entry: &'a Entry) {
        let sign = entry.sign();
        for tender in &entry.tenders {
            add(self.tenders.entry(tender.kind()).or_default(), sign * tender.amount_minor);
        }
        if entry.is_order_exchange() {
            let (count, amount) = self.goods.entry(Kind::Return).or_default();
            *count += 1;
            add(amount, entry.total_minor());
            return add(&mut self.untaxed, entry.total_minor());
        }
        if matches!(entry.kind(), Kind::Payment | Kind::OrderMoney) {
            return add(&mut self.orders, entry.total_minor());
        }
        if !entry.lines.is_empty() || entry.loads.is_empty() {
            let (count, amount) = self.goods.entry(entry.kind()).or_default();
            *count += 1;
            add(amount, sign * entry.goods_minor());
        }
        for load in &entry.loads {
            add(
                if load.store_credit { &mut self.credit_given } else { &mut self.cards_sold },
                sign * load.amount_minor,
            );
        }
        if entry.kind() == Kind::Return && entry.lines.iter().all(|line| line.price.is_none()) {
            add(&mut self.untaxed, -entry.total_minor());
        }
        for (name, minor) in entry.lines.iter().flat_map(discounts) {
            add(self.discounts.entry(name).or_default(), sign * minor);
        }
        self.taxes.add(entry);
    }

    fn net_minor(&self) -> i64 {
        self.goods.values().map(|(_, minor)| *minor).fold(0, i64::saturating_add)
    }

    fn documents(&self, t: &Texts) -> Vec<(String, i64)> {
        let r = &t.receipts;
        let kinds = [(Kind::Sale, r.n_sales), (Kind::Return, r.n_refunds), (Kind::Void, r.n_voids)].into_iter();
        kinds.filter_map(|(kind, text)| self.goods.get(&kind).map(|(n, minor)| (t.n(text, n), *minor))).collect()
    }

    fn beside_sales(&self, t: &Texts) -> Vec<(String, i64)> {
        let r = &t.receipts;
        named([(r.cards_sold, self.cards_sold), (r.credit_given, self.credit_given), (r.order_payments, self.orders)])
    }

    fn by_tender(&self, t: &Texts) -> Vec<(String, i64)> {
        named(self.tenders.iter().map(|(kind, minor)| (tender_name(t, *kind), *minor)))
    }
}

/// Leaves out amounts of 0.
fn named<'a>(amounts: impl IntoIterator<Item = (&'a str, i64)>) -> Vec<(String, i64)> {
    amounts.into_iter().filter(|(_, minor)| *minor != 0).map(|(name, minor)| (name.to_owned(), minor)).collect()
}

/// The report of entries in one currency.
pub(super) fn rows(t: &Texts, entries: &[Entry], currency: &str, shows_tenders: bool) -> Vec<Row> {
    let (r, mut all) = (&t.receipts, Totals::default());
    let [mut tills, mut people] = [(); 2].map(|()| BTreeMap::<String, Totals<'_>>::new());
    for entry in entries {
        // Cash for an order counts by the drawer's fact.
        if entry.kind() != Kind::Payment || !entry.has_cash() {
            all.add(entry);
            tills.entry(till_name(t, entry.till())).or_default().add(entry);
        }
        if entry.kind() != Kind::OrderMoney || entry.is_order_exchange() {
            people.entry(entry.person.clone()).or_default().add(entry);
        }
    }
    let money = |minor| t.money(minor, currency);
    let pairs = |amounts: Vec<(String, i64)>| -> Vec<Row> {
        amounts.into_iter().map(|(name, minor)| Row::Pair(name, money(minor))).collect()
    };
    let mut rows = Vec::new();
    let mut section = |name: &str, body: Vec<Row>| {
        if !body.is_empty() {
            rows.extend([Row::Rule, Row::Heading(name.to_owned())].into_iter().chain(body));
        }
    };
    let net = vec![
        Row::Total(r.net_sales.to_owned(), money(all.net_minor())),
        Row::Detail(r.without_tax.to_owned(), money(all.net_minor().saturating_sub(all.taxes.tax_minor()))),
    ];
    section(r.sales, [pairs(all.documents(t)), net, pairs(all.beside_sales(t))].concat());
    if shows_tenders {
        let taken = Row::Total(r.total.to_owned(), money(all.tenders.values().copied().fold(0, i64::saturating_add)));
        section(r.tenders, [pairs(all.by_tender(t)), vec![taken]].concat());
    }
    section(r.tax, [all.taxes.rows(t, currency, false), pairs(named([(r.untaxed, all.untaxed)]))].concat());
    let given = all.discounts.iter().map(|(name, minor)| (if name.is_empty() { r.manual } else { *name }, *minor));
    section(r.discounts, pairs(named(given)));
    for (heading, groups) in [(r.by_till, tills), (r.by_person, people)] {
        let mut body = Vec::new();
        for (name, sums) in groups {
            let given = named([(r.discounts, sums.discounts.values().copied().fold(0, i64::saturating_add))]);
            let tenders = if shows_tenders { sums.by_tender(t) } else { Vec::new() };
            body.push(Row::Pair(name, money(sums.net_minor())));
            let details = [sums.documents(t), given, sums.beside_sales(t), tenders].concat();
            body.extend(details.into_iter().map(|(name, minor)| Row::Detail(name, money(minor))));
        }
        section(heading, body);
    }
    rows
}

/// A drawer's cash from its opening to its count.
fn count_rows(t: &Texts, count: &DrawerCounted, time: &str) -> Vec<Row> {
    let (r, money) = (&t.receipts, |minor| t.money(minor, &count.currency_code));
    let heading = filled(r.cash_count, &[("till", &till_name(t, &count.drawer)), ("time", &time)]);
    let mut rows = vec![Row::Rule, Row::Heading(heading)];
    rows.extend(breakdown(t, count).into_iter().map(|(name, minor)| Row::Pair(name.to_owned(), money(minor))));
    let by = filled(t.was_counted, &[("person", &principal_text(count.counted_by.as_ref()))]);
    rows.extend([
        Row::Pair(by, money(count.counted_minor)),
        Row::Total(r.over_short.to_owned(), money(count.difference_minor())),
    ]);
    rows.extend(replaced(t, count).into_iter().map(|(name, minor)| Row::Pair(name, money(minor))));
    rows.extend(count.signed_by.as_ref().map(|second| Row::Centre(filled(t.signed_by, &[("person", &second.id)]))));
    rows
}

/// Title and rows of a day's report, as a person may see them.
pub(super) async fn of_day(floor: &Floor, person: &Person, day: &str) -> Result<(String, Vec<Row>), Reject> {
    floor.judged(person, SELLS)?;
    let (t, date) = (person.texts, BusinessDate::parse(day)?.to_string());
    let read = floor.journal(&person.node).await?.with(move |file| {
        let has_gap: bool = file.query_row("SELECT gap_until >= ?1 FROM state", [&date], |row| row.get(0))?;
        Ok((select(file, "WHERE day = ?1", [&date])?, has_gap))
    });
    let (entries, has_gap) = read.await?;
    let (counts, mut entries): (Vec<_>, Vec<_>) = entries.into_iter().partition(|entry| entry.kind() == Kind::Count);
    let mut drawers = floor.look(person, SELLS, |view| Ok(view.archive.drawers())).await?;
    let clock = floor.clock(&person.node);
    // The journal has a count only once it is signed.
    let unsigned = drawers.iter().filter(|(_, drawer)| drawer.waits).filter_map(|(_, drawer)| drawer.counted.clone());
    let unsigned: Vec<_> = unsigned.filter(|count| clock.business_day(count.counted_time_ms) == day).collect();
    drawers.retain(|(name, drawer)| {
        let counted_ms = drawer.counted.as_ref().map_or(0, |count| count.counted_time_ms);
        let from_ms = drawer.since.opened_time_ms.max(counted_ms);
        let is_inside = |entry: &Entry| entry.has_cash() && entry.till() == name.as_str() && entry.booked_ms >= from_ms;
        drawer.is_open() && entries.iter().any(is_inside)
    });
    let (r, is_manager) = (&t.receipts, floor.may(person, MANAGES));
    let mut all = vec![Row::Centre(t.n(r.as_of, letterhead(floor, person).moment(now_ms())))];
    let has_unsent = floor.handhelds(&person.node).iter().any(|seen| seen.unsent > 0);
    for (applies, text) in [(has_gap, r.may_lack), (has_unsent, r.unsent), (entries.is_empty(), r.no_sales)] {
        all.extend(applies.then(|| Row::Centre(text.to_owned())));
    }
    let hidden = if is_manager { r.tenders_hidden } else { r.amounts_hidden };
    all.extend(drawers.iter().map(|(name, _)| Row::Centre(t.n(hidden, till_name(t, name.as_str())))));
    if drawers.is_empty() || is_manager {
        entries.sort_by(|a, b| a.currency.cmp(&b.currency));
        for same in entries.chunk_by(|a, b| a.currency == b.currency) {
            all.extend(rows(t, same, &same[0].currency, drawers.is_empty()));
        }
    }
    for (count, ms) in counts.iter().filter_map(|entry| Some((entry.count.as_ref()?, entry.time_ms))) {
        all.extend(count_rows(t, count, &clock.time(ms, ms, t)));
    }
    for count in &unsigned {
        all.extend(count_rows(t, count, &clock.time(count.counted_time_ms, count.counted_time_ms, t)));
        all.push(Row::Centre(t.drawer_unsigned.to_owned()));
    }
    Ok((format!("{}, {}", r.day_report, long_date(t, day)), all))
}

pub(super) async fn report(State(floor): State<Arc<Floor>>, person: Person, uri: Uri) -> Response {
    let (r, today) = (&person.texts.receipts, floor.clock(&person.node).business_day(now_ms()));
    let day = Some(query(&uri, "day")).filter(|day| !day.is_empty()).unwrap_or_else(|| today.clone());
    let (title, rows) = match of_day(&floor, &person, &day).await {
        Ok(report) => report,
        Err(reject) => return refused(&floor, &person, &reject),
    };
    let main = html! {
        h1 { (title) }
        form.field action="/report" {
            label for="day" { (r.day) }
            input id="day" type="date" name="day" value=(day) max=(today) required;
            button { (r.show) }
        }
        div.report { (to_html(&rows)) }
    };
    let foot = html! {
        a.button href="/drawer" { (person.texts.drawer) }
        button.main type="button" data-print={ "day=" (day) } { (r.print) }
    };
    page(&floor, &person, Head { title: &title, ..Head::default() }, &main, &foot)
}
