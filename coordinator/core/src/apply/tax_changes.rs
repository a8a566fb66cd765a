//! Changes the taxes of a placed order, as part of an amendment. The leader computes the taxes, because only replicas' settings hold the rates.
//! A shortage needs no rates: it only splits charges anew between those of the order's own lines.
//!
//! Must not know: tax rates.

use std::collections::BTreeMap;

use prost::Message;
use sha2::{Digest, Sha256};
use stockmesh_proto::common::v1::{LinePrice, Order, OrderCharge, OrderLine, TaxLine};
use stockmesh_proto::convert::check_price;
use stockmesh_proto::feed::v1::OrderTaxChanged;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::prices::{tax_like_goods, untaxed_as_seen};
use stockmesh_proto::raft::v1::TaxChange;
use stockmesh_proto::tax_rates::states_vat;
use stockmesh_types::{ExceptionCode, Reason, Reject, share};

use super::Tx;
use crate::State;
use crate::logged::has_charges;

/// First feature level at which an amendment changes the taxes of existing lines and charges.
pub const TAX_CHANGE_LEVEL: u32 = 5;
/// First feature level at which a difference of taxes can be about something other than its order.
const CASES_LEVEL: u32 = 7;
/// First feature level at which a shortage changes the taxes of charges.
const SHORTAGE_LEVEL: u32 = 7;

/// A difference of taxes that later orders will have too, and that is therefore one exception for all of them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TaxCase {
    /// Kind of its cause: `item`, `channel` or `country`.
    pub kind: &'static str,
    /// Id of its cause.
    pub id: String,
    /// The difference, in one line.
    pub text: String,
}

impl TaxCase {
    /// The `difference` of a command: a line for each case, with tabs between its parts. Earlier levels have one text about the order.
    #[must_use]
    pub fn logged(cases: &[Self], feature_level: u32) -> Vec<String> {
        let line = |Self { kind, id, text }: &Self| {
            if feature_level < CASES_LEVEL { text.clone() } else { format!("{kind}\t{id}\t{text}") }
        };
        cases.iter().take(if feature_level < CASES_LEVEL { 1 } else { usize::MAX }).map(line).collect()
    }
}

/// The `order_hash` of a [`TaxChange`] that was computed from this order.
#[must_use]
pub fn tax_basis(order: &Order) -> Vec<u8> {
    Sha256::digest(order.encode_to_vec()).to_vec()
}

/// Refuses taxes that were computed before another amendment took effect.
pub(super) fn check_basis(order: &Order, change: &TaxChange) -> Result<(), Reject> {
    if change.order_hash == tax_basis(order) {
        return Ok(());
    }
    let message = format!("order {} changed meanwhile: look at it, and send this as a new request", order.order_id);
    Err(Reject::new(Reason::OrderChanged, message).field("order_id"))
}

fn set_prices(order: &mut Order, fact: &OrderTaxChanged) {
    let prices: BTreeMap<_, _> = fact.lines.iter().map(|line| (line.line, &line.price)).collect();
    for line in &mut order.lines {
        if let Some(price) = prices.get(&line.line) {
            line.price.clone_from(price);
        }
    }
    for charge in &mut order.charges {
        if let Some(new) = fact.charges.iter().find(|new| new.charge == charge.charge) {
            charge.price.clone_from(&new.price);
        }
    }
}

/// A charge whose VAT is split between rates, split anew like these goods at the same total; `None`: it stays.
fn split_anew(charge: &OrderCharge, goods: &[OrderLine]) -> Option<OrderCharge> {
    let old = charge.price.as_ref().filter(|price| price.taxes.len() > 1 && states_vat(price))?;
    let is_known = |tax: &TaxLine| {
        old.taxes.iter().any(|known| (&known.jurisdiction, known.rate_ppm) == (&tax.jurisdiction, tax.rate_ppm))
    };
    let mut new = untaxed_as_seen(&LinePrice { taxes_inside: true, ..old.clone() });
    tax_like_goods(&mut new, goods).ok()?;
    let is_new = !new.taxes.is_empty() && new.taxes != old.taxes && new.taxes.iter().all(is_known);
    let price = Some(new);
    (is_new && check_price(&price, "price").is_ok()).then(|| OrderCharge { price, ..charge.clone() })
}

impl Tx<'_> {
    /// Taxes the charges of orders that lost units to a shortage like the goods that are left.
    pub(super) fn split_charges(&mut self) {
        let orders = std::mem::take(&mut self.short_orders);
        // A restore finds the changes that were made.
        if self.state.feature_level() < SHORTAGE_LEVEL || self.state.recovery.restore.waits() {
            return;
        }
        for order in orders {
            let record = &self.state.orders[order];
            if !has_charges(record.order()) {
                continue;
            }
            let mut body = State::order_body(record);
            let lines = self.state.orders.lines_of(record);
            let left: BTreeMap<u32, i64> = lines.map(|(_, line)| (line.line, line.ordered - line.cancelled)).collect();
            let part = |line: &OrderLine| {
                let (price, units) = (line.price.clone()?, *left.get(&line.line).filter(|units| **units > 0)?);
                let sales_minor = share(price.sales_minor - price.discount_minor, 0, units, line.quantity.max(units));
                Some(OrderLine {
                    price: Some(LinePrice { sales_minor, discount_minor: 0, ..price }),
                    ..OrderLine::default()
                })
            };
            let goods: Vec<OrderLine> = body.lines.iter().filter_map(part).collect();
            let charges: Vec<OrderCharge> =
                body.charges.iter().filter_map(|charge| split_anew(charge, &goods)).collect();
            if !charges.is_empty() {
                self.change_taxes(order, &mut body, &TaxChange { charges, ..TaxChange::default() });
                self.change_body(order, &body);
            }
        }
    }

    /// Puts new taxes into an order's body, and tells finance and desks. The caller stores the body.
    pub(crate) fn change_taxes(&mut self, order: u32, body: &mut Order, change: &TaxChange) {
        let TaxChange { order_hash: _, lines, charges, difference } = change;
        // The first shipment earns the charges, and may have been reported after the leader looked.
        let is_earned = self.state.orders.lines_of(&self.state.orders[order]).any(|(_, line)| line.shipped > 0);
        let charges = if is_earned { Vec::new() } else { charges.clone() };
        if !lines.is_empty() || !charges.is_empty() {
            let (order_id, ship_to) = (body.order_id.clone(), body.ship_to.clone());
            let fact = OrderTaxChanged { order_id, ship_to, lines: lines.clone(), charges };
            set_prices(body, &fact);
            self.emit_finance(&Fact::OrderTaxChanged(fact));
        }
        self.raise_tax_difference(&body.order_id, difference);
    }

    /// Raises the exceptions of a logged difference. An open [`TaxCase`] names the latest order.
    pub(crate) fn raise_tax_difference(&mut self, order_id: &str, difference: &str) {
        for line in difference.lines() {
            let case = line.split_once('\t').and_then(|(kind, rest)| Some((kind, rest.split_once('\t')?)));
            let case = case.filter(|_| self.state.feature_level() >= CASES_LEVEL);
            let (kind, (id, text)) = case.unwrap_or(("order", (order_id, line)));
            self.raise_incident(ExceptionCode::TaxesDiffer, "", (kind, id, 0), None, 0, text.to_owned());
        }
    }

    /// Restores a change of taxes that came after the backup, with the destination that it was made for.
    pub(crate) fn tax_change_found(&mut self, fact: &OrderTaxChanged) {
        let Some(order) = self.state.orders.by_id(&fact.order_id) else { return };
        let mut body = State::order_body(&self.state.orders[order]);
        body.ship_to.clone_from(&fact.ship_to);
        set_prices(&mut body, fact);
        self.change_body(order, &body);
    }
}
