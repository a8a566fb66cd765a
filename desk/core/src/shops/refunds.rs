//! Books the refunds that a shop made by itself, each once.
//!
//! Such a refund is for things that the network never had, or pays a grant that is still open, or becomes refunds of the network. Their ids begin with
//! the shop's id of the refund. So the coordinator refuses a repeat, and the shop is never asked to pay them.

use std::collections::BTreeMap;

use stockmesh_proto::coordinator::v1::{GetRefundsResponse, LineRefunds, Refund, RequestRefundRequest};
use stockmesh_proto::desk::v1::StoryLine;
use stockmesh_types::share;

use super::{CANCELLED_ORDER, CANCELLED_UNITS, InShop, OrderDetails, Sold};
use crate::bundles::Bundle;
use crate::payments::{Grant, named_refund};

/// A refund in a shop.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShopRefund {
    /// The shop's id, unique among all its orders, up to 20 characters.
    pub id: String,
    /// The name that the desk gave it; empty: the shop made it.
    pub name: String,
    /// Paid or being paid, minor units.
    pub minor: i64,
    /// The payment provider has not finished it.
    pub is_pending: bool,
    /// The goods that it names.
    pub lines: Vec<RefundedLine>,
    /// It names the delivery charge.
    pub has_delivery: bool,
}

/// Goods that a refund names.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RefundedLine {
    /// The shop's id of the line.
    pub id: String,
    /// Their price, minor units.
    pub minor: i64,
    /// Their number; 0: it only lowers their price.
    pub units: i64,
    /// Units that the shop says have come back.
    pub returned: i64,
}

/// The part of a shop's refund that the books lack.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Unbooked {
    /// Beginning of the ids of its refunds in the network.
    prefix: String,
    /// Number of those refunds in the desk's facts.
    parts: usize,
    /// Minor units.
    pub minor: i64,
    /// The most of that amount that may be for cancelled goods.
    cancelled_minor: i64,
    /// Amounts that the whole refund names, by the network's lines.
    lines: BTreeMap<u32, i64>,
    has_delivery: bool,
    /// Units of the order, by line. Empty: it is for cancelled goods alone.
    ordered: BTreeMap<u32, i64>,
    /// Some goods have yet to ship, so more can be booked later.
    pub is_early: bool,
}

/// The grants of an order, set off against the shop's own refunds.
#[derive(Default)]
pub(super) struct Settlement {
    /// The amounts that the shop has paid by itself count as credited.
    pub grants: Vec<Grant>,
    pub unbooked: Vec<Unbooked>,
    /// The shop's refunds for goods that are still part of the order's price, minor units.
    pub allowed_minor: i64,
    pub problem: Option<String>,
}

fn owed_minor(grant: &Grant, shop: &InShop) -> i64 {
    (grant.amount_minor - grant.credited_minor - shop.refunded_minor(&grant.cause)).max(0)
}

/// Credits up to an amount to the open grants for cancelled goods, or to the others. Returns the amount used.
fn set_off<'a>(
    grants: impl IntoIterator<Item = &'a mut Grant>,
    shop: &InShop,
    cancelled: bool,
    most_minor: i64,
) -> i64 {
    grants.into_iter().filter(|grant| grant.cancelled == cancelled).fold(0, |used, grant| {
        let minor = owed_minor(grant, shop).min(most_minor - used).max(0);
        grant.credited_minor += minor;
        used + minor
    })
}

/// Consecutive open grants that add up to an amount, which staff have then paid by hand.
fn equal_run<'a>(grants: &'a mut [Grant], shop: &InShop, minor: i64) -> &'a mut [Grant] {
    let count = grants.len();
    let mut runs = (1..=count).flat_map(|to| (0..to).map(move |from| from..to));
    let run = runs.find(|run| grants[run.clone()].iter().map(|grant| owed_minor(grant, shop)).sum::<i64>() == minor);
    &mut grants[run.unwrap_or_default()]
}

/// Whether an amount is the price of some of a line's shipped units, but not of all.
fn is_price_of_some(line: &StoryLine, minor: i64) -> bool {
    if line.total_minor <= 0 || !(1..=line.total_minor).contains(&minor) {
        return false;
    }
    let units = share(line.ordered, 0, minor, line.total_minor);
    let fits = |units: i64| (share(line.total_minor, 0, units, line.ordered) - minor).abs() <= units;
    [units, units + 1].into_iter().any(|units| (1..line.left).contains(&units) && fits(units))
}

/// The network's lines for goods of a refund, each with its share of the amount.
fn spread<'a>(sold: &Sold<'a>, bundles: &[Bundle], named: &RefundedLine) -> Vec<(&'a StoryLine, i64)> {
    let Some((first, _)) = sold.lines().find(|(_, id)| **id == named.id) else { return Vec::new() };
    let parts = bundles.iter().filter(|bundle| bundle.ordered.line == first.line).flat_map(|bundle| &bundle.parts);
    let is_named = |line: &&StoryLine| line.line == first.line || parts.clone().any(|part| part.line == line.line);
    let lines: Vec<&StoryLine> = sold.story.lines.iter().filter(is_named).collect();
    let (whole, mut to) = (lines.iter().map(|line| line.total_minor).sum::<i64>().max(1), 0);
    let shares = lines.into_iter().map(|line| {
        to += line.total_minor;
        (line, share(named.minor, to - line.total_minor, to, whole))
    });
    shares.collect()
}

pub(super) fn settle(
    sold: &Sold<'_>,
    bundles: &[Bundle],
    charged_minor: i64,
    shop: &InShop,
    details: &OrderDetails,
) -> Settlement {
    let mut settled = Settlement { grants: sold.grants.to_vec(), ..Settlement::default() };
    let (all, of_shop) = (&sold.story.lines, format!("shop/{}/", sold.story.channel));
    for grant in settled.grants.iter_mut().filter(|grant| grant.cause.starts_with(&named_refund(&of_shop, ""))) {
        grant.credited_minor = grant.amount_minor;
    }
    let received_minor = shop.held_minor + details.refunds.iter().map(|refund| refund.minor).sum::<i64>();
    // Money that the books never had, such as for units that were removed before the order was taken.
    let mut surplus_minor = received_minor
        - details.own_minor
        - (charged_minor - sold.ungranted_minor)
        - shop.refunded_minor(CANCELLED_UNITS);
    let first_id = sold.lines.first().and_then(|id| id.rsplit('/').next()).unwrap_or_default();
    let swap_prefix = format!("{of_shop}s{first_id}/");
    let swaps = sold.grants.iter().filter(|grant| grant.cause.starts_with(&named_refund(&swap_prefix, "")));
    surplus_minor += swaps.clone().map(|grant| grant.amount_minor).sum::<i64>();
    let is_cancelling = all.iter().any(|line| {
        sold.asked.get(&line.line).is_some_and(|asked| *asked > line.cancelled)
            && line.left + line.cancelled < line.ordered
    });
    let is_over = all.iter().all(|line| line.cancelled >= line.ordered);
    let mut returned = BTreeMap::<u32, i64>::new();
    let mut refunded = BTreeMap::<&str, i64>::new();
    for refund in &details.refunds {
        refund.lines.iter().for_each(|named| *refunded.entry(&named.id).or_default() += named.units);
        if !["", CANCELLED_ORDER].contains(&refund.name.as_str()) {
            continue;
        }
        let (mut lines, mut outside_minor, mut cancelled_minor) = (BTreeMap::new(), 0, 0);
        let (mut is_back, mut awaits_goods) = (false, false);
        for named in &refund.lines {
            let shares = spread(sold, bundles, named);
            outside_minor += if shares.is_empty() { named.minor } else { 0 };
            for (line, minor) in shares {
                *lines.entry(line.line).or_default() += minor;
                let units = returned.entry(line.line).or_default();
                *units = (*units + named.returned).min(line.left);
                is_back |= line.returned > 0;
                awaits_goods |= named.returned > 0 && line.returned < *units;
                // An allowance lowers only the last units' refund, so it guards against a second one only if it covers all.
                let shipped = refunded[named.id.as_str()] - line.cancelled;
                awaits_goods |= named.units > 0 && (line.returned + 1..line.left).contains(&shipped);
                cancelled_minor += if line.cancelled > 0 && named.returned.min(line.left) == 0 { minor } else { 0 };
            }
        }
        // Staff may type the price of some units, and name none.
        let guessed = sold.lines().filter(|(line, id)| {
            let minor = match refund.lines.iter().find(|named| named.id == **id) {
                Some(named) if named.units == 0 => named.minor,
                None if refund.lines.is_empty() && !refund.has_delivery => refund.minor,
                _ => 0,
            };
            all.iter().all(|line| line.cancelled == 0) && is_price_of_some(line, minor)
        });
        let guessed: Vec<(&StoryLine, &String)> = guessed.collect();
        if !guessed.is_empty() {
            is_back |= guessed.iter().any(|(line, _)| line.returned > 0);
            awaits_goods |= !is_back;
        }
        let names_cancelled = cancelled_minor > 0;
        if is_over || (refund.lines.is_empty() && !refund.has_delivery) {
            cancelled_minor = refund.minor;
        }
        let prefix = format!("{of_shop}{}/", refund.id);
        let booked: Vec<&Grant> =
            sold.grants.iter().filter(|of| of.cause.starts_with(&named_refund(&prefix, ""))).collect();
        let mut minor = refund.minor - booked.iter().map(|grant| grant.amount_minor).sum::<i64>();
        if minor < 0 {
            let why = format!("{} of a refund failed in the shop after it was booked", sold.money(-minor));
            settled.problem = Some(why);
            // Paying it again books nothing.
            surplus_minor = surplus_minor.max(0) - minor;
            continue;
        }
        let outside_minor = outside_minor.max(surplus_minor).clamp(0, minor);
        (minor, surplus_minor) = (minor - outside_minor, surplus_minor - outside_minor);
        let mut for_cancelled: i64 = booked.iter().filter(|of| of.cancelled).map(|of| of.amount_minor).sum();
        if !names_cancelled && !is_cancelling {
            let run = equal_run(&mut settled.grants, shop, minor);
            let paid_minor = set_off(&mut *run, shop, true, minor);
            (minor, for_cancelled) =
                (minor - paid_minor - set_off(run, shop, false, minor), for_cancelled + paid_minor);
        }
        let paid_minor = set_off(&mut settled.grants, shop, true, minor.min(cancelled_minor - for_cancelled));
        (minor, for_cancelled) = (minor - paid_minor, for_cancelled + paid_minor);
        // Grants wait for nothing, so a refund that may be theirs must hold them back.
        if is_back || (is_cancelling && !names_cancelled) {
            minor -= set_off(&mut settled.grants, shop, false, minor);
        } else if awaits_goods {
            // A person has decided that the customer keeps them, perhaps for an amount that is rounded otherwise.
            let ids = refund.lines.iter().map(|named| &named.id).chain(guessed.iter().map(|(_, id)| *id));
            let is_named = |id: &String| ids.clone().any(|named| named == id);
            let allowances = settled.grants.iter_mut().filter(|grant| sold.line_of(grant).is_some_and(is_named));
            let paid_minor = set_off(allowances, shop, false, minor);
            (minor, awaits_goods) = (minor - paid_minor, paid_minor == 0);
        }
        settled.allowed_minor += refund.minor - outside_minor - for_cancelled;
        if minor > 0 && awaits_goods {
            // Booked as goods that the customer keeps, they could be refunded again when they arrive.
            let why = format!(
                "the shop refunded {} for shipped goods: receive the return here. If the customer keeps them, choose Refund without return for them. Nothing is paid twice",
                sold.money(minor)
            );
            settled.problem = Some(why);
        } else if minor > 0 && !refund.is_pending && !is_cancelling {
            settled.unbooked.push(Unbooked {
                prefix,
                parts: booked.len(),
                minor,
                cancelled_minor: cancelled_minor - for_cancelled,
                lines,
                has_delivery: refund.has_delivery,
                ordered: all.iter().map(|line| (line.line, line.ordered)).collect(),
                is_early: sold.is_open(),
            });
        }
    }
    // Money for cancelled goods may pay for others that the shop added, or supplies itself. It is then owed no more, though none went back.
    let is_part = |line: &StoryLine| bundles.iter().flat_map(|bundle| &bundle.parts).any(|part| part.line == line.line);
    let added_here = all.iter().filter(|line| !is_part(line) && sold.lines().all(|(known, _)| known.line != line.line));
    let minor = -surplus_minor - added_here.map(|line| line.total_minor).sum::<i64>();
    let is_handed_over = sold.lines().any(|(line, id)| line.cancelled > 0 && details.elsewhere.contains(id));
    if minor > 0 && details.is_paid && (is_handed_over || !sold.asked.is_empty()) && !is_cancelling {
        let swap = Unbooked { parts: swaps.count(), prefix: swap_prefix, is_early: true, ..Unbooked::default() };
        settled.unbooked.push(Unbooked { minor, cancelled_minor: minor, ..swap });
    }
    settled
}

impl Unbooked {
    fn booked<'a>(&'a self, account: &'a GetRefundsResponse) -> impl Iterator<Item = &'a Refund> {
        account.refunds.iter().filter(|refund| refund.refund_id.starts_with(&self.prefix))
    }

    /// Whether the coordinator has parts of it that the desk's facts lack.
    #[must_use]
    pub fn is_stale(&self, account: &GetRefundsResponse) -> bool {
        self.booked(account).count() != self.parts
    }

    /// A refund of up to an amount on a line: for units that came back, or else for units that the customer keeps.
    fn of_line(&self, line: &LineRefunds, most_minor: i64) -> Option<RequestRefundRequest> {
        let ordered = *self.ordered.get(&line.line).filter(|ordered| **ordered > 0 && line.charged_minor > 0)?;
        let minor = most_minor.min(self.minor).min(line.refundable_minor).clamp(0, line.charged_minor);
        let price =
            |from: i64, units: i64| share(line.charged_minor, from.min(ordered), (from + units).min(ordered), ordered);
        let (done, units) = (line.refunded_with_return, share(ordered, 0, minor, line.charged_minor));
        let (back, kept) = ((line.returned.min(line.shipped) - done).max(0), (line.shipped - line.returned).max(0));
        let with_return = back > 0 && (units > 0 || kept == 0);
        let (quantity, room_minor) = if with_return {
            (units.clamp(1, back), price(done, units.clamp(1, back)))
        } else {
            let quantity = (units + i64::from(price(0, units) < minor)).min(kept);
            (quantity, price(0, quantity).min(line.refundable_minor - price(done, back)))
        };
        let amount_minor = minor.min(room_minor);
        Some(RequestRefundRequest { line: line.line, quantity, with_return, amount_minor, ..Default::default() })
    }

    /// The next refund to commit, without its request and order ids; `None`: the order has no room for one.
    #[must_use]
    pub fn next(&self, account: &GetRefundsResponse) -> Option<RequestRefundRequest> {
        let up_to = |minor: i64| RequestRefundRequest { amount_minor: minor.min(self.minor), ..Default::default() };
        let cancelled = RequestRefundRequest {
            cancelled: true,
            ..up_to(self.cancelled_minor.min(account.cancelled_refundable_minor))
        };
        let named = account.lines.iter().filter_map(|line| {
            let counts = |refund: &&Refund| refund.line == line.line || (refund.cancelled && line.cancelled > 0);
            let booked = self.booked(account).filter(counts).filter_map(|refund| refund.amount.as_ref());
            self.of_line(line, self.lines.get(&line.line)? - booked.map(|amount| amount.minor).sum::<i64>())
        });
        let charges =
            account.charges.iter().map(|of| RequestRefundRequest { charge: of.charge, ..up_to(of.refundable_minor) });
        let charges = charges.filter(|_| !self.ordered.is_empty());
        let mut others: Vec<_> = account.lines.iter().filter_map(|line| self.of_line(line, self.minor)).collect();
        others.sort_by_key(|refund| !refund.with_return);
        let delivery = charges.clone().filter(|_| self.has_delivery);
        let mut all = [cancelled].into_iter().chain(named).chain(delivery).chain(others).chain(charges);
        let refund_id = format!("{}{}", self.prefix, self.parts + 1);
        all.find(|refund| refund.amount_minor > 0).map(|refund| RequestRefundRequest { refund_id, ..refund })
    }
}
