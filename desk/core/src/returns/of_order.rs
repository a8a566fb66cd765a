//! The returns of one order, as a pure function of its facts and its authorisations.
//!
//! Goods belong to the authorisation that their receipt names, or else to one that expected them at that time. Other goods form one return for each
//! site and day. A refund belongs to the receipt that it names, or else to the earliest unrefunded units of its line.
//! Must not know: tables.

use std::collections::BTreeMap;

use stockmesh_office_proto::v1::{ListedReturn, ListedReturnLine, ListedReturnState, ReturnSource};
use stockmesh_proto::common::v1::{OrderLine, StockKey};
use stockmesh_proto::coordinator::v1::{ReturnAuthorisation, ReturnAuthorisationState};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{BoughtHere, ReturnReceived};
use stockmesh_types::{BusinessDate, share};

use super::{add_refund, awaits_inspection, inspect, is_received, received_line, return_id};
use crate::order_list::{by_time, ordered_lines, refunded_minor};
use crate::other_units::ShippedUnits;
use crate::payments::claims;
use crate::story::Told;

/// Position of a return, and of one of its lines.
type Place = (usize, usize);

/// A refund of returned goods, committed by the coordinator or paid by an offline site.
struct Refund<'a> {
    node: &'a str,
    receipt_id: &'a str,
    line: u32,
    quantity: i64,
    currency_code: &'a str,
    minor: i64,
    reason_code: &'a str,
    time_ms: i64,
}

fn refund_of(told: &Told) -> Option<Refund<'_>> {
    match told.body.fact.as_ref()? {
        Fact::RefundCommitted(refund) if refund.with_return => {
            let amount = refund.amount.as_ref()?;
            Some(Refund {
                node: &refund.node,
                receipt_id: &refund.return_id,
                line: refund.line,
                quantity: refund.quantity,
                currency_code: &amount.currency_code,
                minor: amount.minor,
                reason_code: &refund.reason_code,
                time_ms: told.body.time_ms,
            })
        }
        Fact::RefundPaidOffline(refund) if !refund.return_id.is_empty() => Some(Refund {
            node: node_of(told),
            receipt_id: &refund.return_id,
            line: refund.line,
            quantity: refund.quantity,
            currency_code: &refund.currency_code,
            minor: refund.amount_minor,
            reason_code: &refund.reason_code,
            time_ms: told.body.time_ms,
        }),
        _ => None,
    }
}

fn node_of(told: &Told) -> &str {
    told.participant.strip_prefix("node/").unwrap_or_default()
}

fn item_of(key: Option<&StockKey>) -> &str {
    key.map_or("", |key| key.item.as_str())
}

/// Builds the returns of an order, without their customer. `authorisations`: the order's, the oldest first.
#[must_use]
pub fn of_order(facts: &[Told], authorisations: &[ReturnAuthorisation], today: BusinessDate) -> Vec<ListedReturn> {
    let (sorted, ordered, shipped) = (by_time(facts), ordered_lines(facts), ShippedUnits::of(facts));
    let mut builder = Builder::new(authorisations);
    for &told in &sorted {
        if let Some(Fact::ReturnReceived(back)) = &told.body.fact {
            let is_other_item = ordered.get(&back.line).is_some_and(|line| {
                !line.allow_substitution && item_of(line.stock_key.as_ref()) != item_of(back.stock_key.as_ref())
            });
            let is_wrong = is_other_item || shipped.excludes(told);
            builder.receive(told, back, is_wrong && back.bought_here() != BoughtHere::Compared);
        }
    }
    builder.add_expected_lines(&ordered);
    let mut unplaced = Vec::new();
    for &told in &sorted {
        if let Some(Fact::ReturnInspected(inspected)) = &told.body.fact
            && let Some(&(row, line)) = builder.receipts.get(&(node_of(told), inspected.return_id.as_str()))
        {
            inspect(&mut builder.rows[row].lines[line], told.body.time_ms, inspected);
        }
        let Some(refund) = refund_of(told) else { continue };
        match builder.receipts.get(&(refund.node, refund.receipt_id)).copied() {
            Some((row, line)) if builder.rows[row].lines[line].line == refund.line => {
                builder.credit((row, line), &refund, refund.quantity, refund.minor);
            }
            _ => unplaced.push(refund),
        }
    }
    for refund in &unplaced {
        builder.spread(refund);
    }
    // Free goods, goods of an unknown order, and goods that were refunded without a return are owed nothing.
    let is_owed = claims(facts)
        .is_some_and(|claims| claims.account.returned_minor + claims.account.allowed_minor > refunded_minor(&claims));
    for (at, row) in builder.rows.iter_mut().enumerate() {
        finish(row, authorisations.get(at).is_some_and(is_cancelled), is_owed, today);
    }
    builder.rows
}

fn is_cancelled(authorisation: &ReturnAuthorisation) -> bool {
    authorisation.state() == ReturnAuthorisationState::Cancelled
}

/// Returns under construction.
struct Builder<'a> {
    authorisations: &'a [ReturnAuthorisation],
    /// One for each authorisation, at its position; then the others.
    rows: Vec<ListedReturn>,
    /// Units that each authorisation still expects, by order line.
    outstanding: Vec<BTreeMap<u32, i64>>,
    /// Returns without an authorisation, by site and business date.
    visits: BTreeMap<(&'a str, &'a str), usize>,
    /// Lines by site and the site's return number.
    receipts: BTreeMap<(&'a str, &'a str), Place>,
    /// Lines that may be refunded, by order line, in the order in which they take a refund.
    refundable: BTreeMap<u32, Vec<Place>>,
}

impl<'a> Builder<'a> {
    fn new(authorisations: &'a [ReturnAuthorisation]) -> Self {
        let row = |authorisation: &ReturnAuthorisation| ListedReturn {
            return_id: authorisation.authorisation_id.clone(),
            number: authorisation.authorisation_id.clone(),
            source: ReturnSource::Order.into(),
            node: authorisation.node.clone(),
            order_id: authorisation.order_id.clone(),
            authorisation_id: authorisation.authorisation_id.clone(),
            valid_until: authorisation.valid_until.clone(),
            opened_time_ms: authorisation.created_time_ms,
            ..ListedReturn::default()
        };
        let units = |authorisation: &ReturnAuthorisation| -> BTreeMap<u32, i64> {
            authorisation.lines.iter().map(|line| (line.line, line.quantity)).collect()
        };
        Self {
            authorisations,
            rows: authorisations.iter().map(row).collect(),
            outstanding: authorisations.iter().map(units).collect(),
            visits: BTreeMap::new(),
            receipts: BTreeMap::new(),
            refundable: BTreeMap::new(),
        }
    }

    fn receive(&mut self, told: &'a Told, back: &'a ReturnReceived, wrong_goods: bool) {
        let (node, time_ms) = (node_of(told), told.body.time_ms);
        let at = self.authorisation_of(back, time_ms).unwrap_or_else(|| self.visit(told, back));
        let place = (at, self.rows[at].lines.len());
        self.rows[at].lines.push(ListedReturnLine { wrong_goods, ..received_line(node, time_ms, back) });
        self.receipts.insert((node, back.return_id.as_str()), place);
        if wrong_goods {
            return;
        }
        self.refundable.entry(back.line).or_default().push(place);
        if let Some(units) = self.outstanding.get_mut(at).and_then(|lines| lines.get_mut(&back.line)) {
            *units -= back.quantity;
        }
    }

    fn authorisation_of(&self, back: &ReturnReceived, time_ms: i64) -> Option<usize> {
        let named = self.authorisations.iter().position(|one| one.authorisation_id == back.authorisation_id);
        named.or_else(|| {
            self.authorisations.iter().zip(&self.outstanding).position(|(one, outstanding)| {
                let was_open = one.created_time_ms <= time_ms && (!is_cancelled(one) || time_ms <= one.closed_time_ms);
                was_open && outstanding.get(&back.line).is_some_and(|units| *units > 0)
            })
        })
    }

    fn visit(&mut self, told: &'a Told, back: &ReturnReceived) -> usize {
        let node = node_of(told);
        let at = *self.visits.entry((node, told.body.business_date.as_str())).or_insert(self.rows.len());
        if at == self.rows.len() {
            self.rows.push(ListedReturn {
                return_id: return_id(node, &back.return_id),
                number: back.return_id.clone(),
                source: ReturnSource::Order.into(),
                order_id: back.order_id.clone(),
                opened_time_ms: told.body.time_ms,
                ..ListedReturn::default()
            });
        }
        at
    }

    /// Adds the authorised units that have not come back. An exchange may have refunded them, so they take refunds too: cancelled ones last.
    fn add_expected_lines(&mut self, ordered: &BTreeMap<u32, &OrderLine>) {
        let mut positions: Vec<usize> = (0..self.authorisations.len()).collect();
        positions.sort_by_key(|at| is_cancelled(&self.authorisations[*at]));
        for at in positions {
            for (&line, &quantity) in self.outstanding[at].iter().filter(|(_, units)| **units > 0) {
                let item = item_of(ordered.get(&line).and_then(|line| line.stock_key.as_ref())).to_owned();
                self.refundable.entry(line).or_default().push((at, self.rows[at].lines.len()));
                self.rows[at].lines.push(ListedReturnLine { line, item, quantity, ..ListedReturnLine::default() });
            }
        }
    }

    /// Spreads a refund over the unrefunded units of its line. Units beyond them wait for their receipt, which may be on its way.
    fn spread(&mut self, refund: &Refund<'_>) {
        let mut done = 0;
        for (row, line) in self.refundable.get(&refund.line).cloned().unwrap_or_default() {
            let open = self.rows[row].lines[line].quantity - self.rows[row].lines[line].refunded_quantity;
            let units = open.min(refund.quantity - done);
            if units > 0 {
                self.credit((row, line), refund, units, share(refund.minor, done, done + units, refund.quantity));
                done += units;
            }
        }
    }

    fn credit(&mut self, (row, line): Place, refund: &Refund<'_>, units: i64, minor: i64) {
        let row = &mut self.rows[row];
        add_refund(row, refund.time_ms, refund.currency_code, minor);
        let line = &mut row.lines[line];
        line.refunded_quantity = (line.refunded_quantity + units).min(line.quantity);
        if line.reason_code.is_empty() {
            refund.reason_code.clone_into(&mut line.reason_code);
        }
    }
}

/// Sets a return's state, site and units. `is_owed`: the order's account owes a refund for returned goods.
fn finish(row: &mut ListedReturn, is_cancelled: bool, is_owed: bool, today: BusinessDate) {
    let is_expired = BusinessDate::parse(&row.valid_until).is_ok_and(|last_day| last_day < today);
    let awaits_refund =
        |line: &ListedReturnLine| is_received(line) && !line.wrong_goods && line.refunded_quantity < line.quantity;
    let to_inspect = row.lines.iter().find(|line| awaits_inspection(line));
    let first_received = row.lines.iter().find(|line| is_received(line));
    let state = if to_inspect.is_some() {
        ListedReturnState::ToInspect
    } else if is_owed && row.lines.iter().any(awaits_refund) {
        ListedReturnState::ToRefund
    } else if !is_cancelled && !is_expired && !row.lines.iter().all(is_received) {
        ListedReturnState::Expected
    } else if first_received.is_some() {
        ListedReturnState::Done
    } else if is_cancelled {
        ListedReturnState::Cancelled
    } else {
        ListedReturnState::Expired
    };
    if let Some(line) = to_inspect.or(first_received) {
        row.node.clone_from(&line.node);
    }
    row.units = row.lines.iter().map(|line| line.quantity).sum();
    row.set_state(state);
}
