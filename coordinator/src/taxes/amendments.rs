//! Computes the taxes of a placed order again when its goods or its destination change.
//!
//! An order *follows the rates* if each of its taxed lines has the rates of the table. That holds for computed taxes, and for taxes that a shop stated
//! alike, so orders need no mark. Other taxes (a reverse charge, a group without a table) are never replaced: a change that puts them in doubt raises
//! an exception.
//!
//! Must not know: sourcing, payments.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use stockmesh_coordinator_core::{State, TAX_CHANGE_LEVEL, TaxCase, tax_basis};
use stockmesh_proto::common::v1::{LinePrice, Order, OrderCharge, OrderLine, Place, TaxLine};
use stockmesh_proto::convert::check_price;
use stockmesh_proto::coordinator::v1::{AmendOrderRequest, OrderStatus};
use stockmesh_proto::prices::{set_taxes, tax_like_goods, untaxed_as_seen};
use stockmesh_proto::raft::v1::TaxChange;
use stockmesh_types::{BusinessDate, Charge, LogTime, OrderId, Quantity, Reason, Reject, levied_by, share};

use super::{Differences, Taxes, pickup_place, stated};

/// Effect of an amendment on taxes.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct AmendedTaxes {
    /// The new lines, taxed.
    pub add: Vec<OrderLine>,
    /// Change to log with the amendment; `None`: there is none.
    pub change: Option<TaxChange>,
    /// Increase of the price of the goods that stay, and of the charges, minor units.
    pub more_minor: i64,
}

/// Facts about the group that taxes depend on.
struct Group<'a> {
    class_of: &'a dyn Fn(&str) -> &'a str,
    feature_level: u32,
    today: BusinessDate,
    /// Place of the order's store, if it is picked up.
    store: Option<Place>,
}

impl Group<'_> {
    fn class(&self, line: &OrderLine) -> &str {
        (self.class_of)(line.stock_key.as_ref().map_or("", |key| &key.item))
    }
}

/// Units of each line, by its number.
type Units = BTreeMap<u32, Quantity>;

fn units(of: &Units, line: &OrderLine) -> Quantity {
    of.get(&line.line).copied().unwrap_or(0).clamp(0, line.quantity)
}

fn taxes_of(line: &OrderLine) -> &[TaxLine] {
    line.price.as_ref().map_or(&[], |price| &price.taxes)
}

/// Jurisdictions, regimes and rates, sorted.
pub(super) fn rates_of(taxes: &[TaxLine]) -> Vec<(String, i32, u32)> {
    let mut rates: Vec<_> = taxes.iter().map(|tax| (levied_by(&tax.jurisdiction), tax.regime, tax.rate_ppm)).collect();
    rates.sort();
    rates
}

/// Whether two prices have the same taxes, except for rounding.
pub(super) fn are_taxed_alike(one: &LinePrice, other: &LinePrice) -> bool {
    let (minor, other_minor) = (Charge::from(one).tax_minor(), Charge::from(other).tax_minor());
    rates_of(&one.taxes) == rates_of(&other.taxes) && minor.abs_diff(other_minor) <= 1
}

fn owed_minor(price: &Option<LinePrice>, units: Quantity, whole: Quantity) -> i64 {
    price.as_ref().map_or(0, |price| Charge::from(price).part(0, units, whole).owed_minor())
}

/// Lines with the value of some of their units, as weights for the taxes of a charge.
fn goods(lines: &[OrderLine], of: &Units) -> Vec<OrderLine> {
    let part = |line: &OrderLine| {
        let (price, units) = (line.price.clone()?, units(of, line));
        let sales_minor = share(price.sales_minor - price.discount_minor, 0, units, line.quantity);
        let price = Some(LinePrice { sales_minor, discount_minor: 0, ..price });
        (units > 0).then(|| OrderLine { price, ..OrderLine::default() })
    };
    lines.iter().filter_map(part).collect()
}

/// The price of a charge, taxed like these goods.
fn like_goods(price: &LinePrice, goods: &[OrderLine]) -> Result<LinePrice, Reject> {
    let mut new = untaxed_as_seen(price);
    tax_like_goods(&mut new, goods)?;
    check_price(&Some(new.clone()), "charges.price")?;
    Ok(new)
}

/// Charges whose taxes change with the goods. `bases`: goods that they may have been taxed like; `None`: their old taxes don't matter. A charge that
/// the shop taxed in another way keeps its taxes.
fn retax_charges(
    order: &Order,
    bases: Option<&[&[OrderLine]]>,
    goods: &[OrderLine],
) -> Result<Vec<OrderCharge>, Reject> {
    let mut changed = Vec::new();
    for charge in &order.charges {
        let Some(old) = charge.price.as_ref().filter(|price| !price.taxes.is_empty()) else { continue };
        let was_like = |goods: &&[OrderLine]| like_goods(old, goods).is_ok_and(|then| are_taxed_alike(old, &then));
        if bases.is_none_or(|bases| bases.iter().any(was_like)) {
            let new = like_goods(old, goods)?;
            changed.extend((!are_taxed_alike(old, &new)).then(|| OrderCharge { price: Some(new), ..charge.clone() }));
        }
    }
    Ok(changed)
}

/// Doubt that an amendment casts on taxes which the group can't compute.
fn doubt(order: &Order, request: &AmendOrderRequest) -> Option<String> {
    let country = |place: &Option<Place>| place.as_ref().map(|place| place.country_code.clone());
    if let (Some(old), Some(new)) = (country(&order.ship_to), country(&request.ship_to))
        && old != new
    {
        return Some(format!("the order goes to {new} now, and keeps the taxes that it stated for {old}"));
    }
    let untaxed = request.add.iter().find(|line| taxes_of(line).is_empty() && owed_minor(&line.price, 1, 1) > 0)?;
    Some(format!("line {} was added without tax, and the other lines state their own taxes", untaxed.line))
}

impl Taxes {
    /// Computes the effect of an amendment on an order's taxes. An unknown order and a repeated request are left for `apply` to answer.
    ///
    /// # Errors
    /// [`Reason::InvalidValue`]: there is no rate. [`Reason::TaxMismatch`]: a new line states other taxes, and such lines are refused.
    /// [`Reason::FeatureLevelTooLow`]: the destination has other rates, and the group can't record them yet.
    pub(crate) fn amend(
        &self,
        state: &State,
        request: &AmendOrderRequest,
        now_ms: i64,
    ) -> Result<AmendedTaxes, Reject> {
        let status = OrderId::new(&request.order_id).ok().and_then(|id| state.order(&id));
        let status = status.filter(|_| !state.remembers(&request.request_id)).unwrap_or_default();
        let class_of = |item: &str| state.tax_class(item);
        let store = status.order.as_ref().and_then(|order| pickup_place(state, order));
        let group =
            Group { store, class_of: &class_of, feature_level: state.feature_level(), today: LogTime(now_ms).date() };
        self.amend_order(&group, &status, request)
    }

    fn amend_order(
        &self,
        group: &Group<'_>,
        status: &OrderStatus,
        request: &AmendOrderRequest,
    ) -> Result<AmendedTaxes, Reject> {
        let mut amended = AmendedTaxes { add: request.add.clone(), ..AmendedTaxes::default() };
        let Some(order) = &status.order else { return Ok(amended) };
        let old_place = group.store.clone().or_else(|| order.ship_to.clone()).unwrap_or_default();
        let place = request.ship_to.as_ref().filter(|_| group.store.is_none()).unwrap_or(&old_place);
        let before: Units = status.lines.iter().map(|line| (line.line, line.ordered - line.cancelled)).collect();
        let mut after = before.clone();
        for lower in &request.lower {
            after.entry(lower.line).and_modify(|units| *units -= lower.quantity);
        }
        let days = [LogTime(order.placed_time_ms).date(), group.today];
        let fits = |line: &OrderLine, place: &Place| {
            let mut listed = days.iter().filter_map(|day| self.rates.taxes(place, group.class(line), *day).ok());
            listed.any(|listed| rates_of(&listed) == rates_of(taxes_of(line)))
        };
        // A cancelled line keeps the taxes of the destination that it had.
        let is_taxed = |line: &&OrderLine| !taxes_of(line).is_empty() && units(&before, line) > 0;
        let taxed: Vec<&OrderLine> = order.lines.iter().filter(is_taxed).collect();
        let follows = !taxed.is_empty() && taxed.iter().all(|line| fits(line, &old_place));

        let added =
            Order { lines: request.add.clone(), ship_to: Some(place.clone()), charges: Vec::new(), ..order.clone() };
        let (lines, difference) = self.compare_added(group, added)?;
        amended.add = lines;
        let mut change = TaxChange { difference, ..TaxChange::default() };
        if follows {
            for (n, line) in amended.add.iter_mut().enumerate().filter(|(_, line)| taxes_of(line).is_empty()) {
                self.tax_line(group, line, place).map_err(|reject| reject.field(format!("add[{n}].price")))?;
            }
            for old in taxed.into_iter().filter(|line| units(&after, line) > 0 && !fits(line, place)) {
                let mut line = old.clone();
                self.tax_line(group, &mut line, place).map_err(|reject| reject.field("ship_to"))?;
                let owed = |line: &OrderLine| owed_minor(&line.price, units(&after, line), line.quantity);
                amended.more_minor += owed(&line) - owed(old);
                change.lines.push(line);
            }
        } else if let Some(doubt) = doubt(order, request).filter(|_| !taxed.is_empty()) {
            change.difference = doubt;
        }
        if group.feature_level < TAX_CHANGE_LEVEL {
            if change.lines.is_empty() {
                return Ok(amended);
            }
            let message = format!(
                "the new destination has other tax rates, and changing taxes needs feature level {TAX_CHANGE_LEVEL}: raise the level, \
                 or cancel the order and place it anew"
            );
            return Err(Reject::new(Reason::FeatureLevelTooLow, message).field("ship_to"));
        }

        let changed: BTreeMap<u32, &OrderLine> = change.lines.iter().map(|line| (line.line, line)).collect();
        let lines = order.lines.iter().map(|line| changed.get(&line.line).copied().unwrap_or(line));
        let lines: Vec<OrderLine> = lines.chain(&amended.add).cloned().collect();
        after.extend(amended.add.iter().map(|line| (line.line, line.quantity)));
        let left = goods(&lines, &after);
        let changes_goods = !request.add.is_empty() || !request.lower.is_empty() || !changed.is_empty();
        if follows && changes_goods && !left.is_empty() && status.lines.iter().all(|line| line.shipped == 0) {
            // At earlier feature levels, a shortage left the charges as they were.
            let bases = [&goods(&order.lines, &before)[..], &order.lines[..]];
            change.charges = retax_charges(order, changed.is_empty().then_some(&bases[..]), &left)?;
            for new in &change.charges {
                let old = order.charges.iter().find(|old| old.charge == new.charge);
                amended.more_minor += owed_minor(&new.price, 1, 1) - old.map_or(0, |old| owed_minor(&old.price, 1, 1));
            }
        }
        // Two amendments at once could otherwise add a line at the rates of the destination that the order leaves.
        let depends = follows && (!request.add.is_empty() || request.ship_to.is_some());
        if depends || change != TaxChange::default() {
            amended.change = Some(TaxChange { order_hash: tax_basis(order), ..change });
        }
        Ok(amended)
    }

    /// Gives a line today's rates of a destination.
    fn tax_line(&self, group: &Group<'_>, line: &mut OrderLine, place: &Place) -> Result<(), Reject> {
        let rates = self.rates.taxes(place, group.class(line), group.today)?;
        set_taxes(line.price.get_or_insert_default(), &rates)?;
        // With its taxes, a line may have a coupon above its price.
        check_price(&line.price, "price")
    }

    /// Compares the taxes that new lines state with the rates, as for a new order. Returns the lines, and the difference; empty: none.
    fn compare_added(&self, group: &Group<'_>, mut added: Order) -> Result<(Vec<OrderLine>, String), Reject> {
        match (self.rates.difference(&added, group.class_of, group.today), self.differences) {
            (_, Differences::Correct) if group.feature_level >= TAX_CHANGE_LEVEL => {
                let cases = stated::correct(&self.rates, &mut added, group.class_of, group.today).unwrap_or_default();
                Ok((added.lines, TaxCase::logged(&cases, group.feature_level).join("\n")))
            }
            (None, _) | (_, Differences::Accept | Differences::Correct) => Ok((added.lines, String::new())),
            (Some(message), Differences::Flag) => Ok((added.lines, message)),
            (Some(message), Differences::Refuse) => Err(Reject::new(Reason::TaxMismatch, message).field("add")),
        }
    }
}
