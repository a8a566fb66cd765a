//! Orders of connected shops: updates to send to the shop, and changes in the shop to apply to the network.
//!
//! An order's story is compared with the shop's copy of the order. Each comparison yields at most one step. The shop stores the names of the parcels
//! and refunds reported to it, or lists their contents, so nothing is reported twice, even after a crash or restore.
//!
//! Must not know: how shops are reached.

mod bundles;
mod details;
mod refunds;

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_proto::convert::money_text;
use stockmesh_proto::desk::v1::{OrderStory, StoryLine, StoryParcel};

use crate::payments::{Grant, named_refund};

pub use bundles::next_with_bundles;
pub use details::{OrderDetails, reconcile};
pub use refunds::{RefundedLine, ShopRefund, Unbooked};

/// How long a parcel waits for its tracking number, milliseconds. An unresponsive carrier delivers its label later.
const LABEL_MS: i64 = 30 * 60_000;
/// Names of the refunds that have no grant.
const CANCELLED_ORDER: &str = "cancelled order";
const CANCELLED_UNITS: &str = "cancelled units";
/// Problem text for open units that a shop has taken from the network, but may still owe its customer.
const MOVED: &str = "the shop has open goods at a location that is not mapped, or has closed their fulfilment: move them \
                     back or reopen the order there, or else cancel them here before they ship";

/// An order as it stands in a shop.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InShop {
    /// The shop cancelled the order. Its refund may have failed.
    pub cancelled: bool,
    /// Units of each line that are not cancelled, by the shop's id of the line.
    pub lines: BTreeMap<String, i64>,
    /// The order has lines that the shop supplies itself, such as gift cards.
    pub has_own_lines: bool,
    /// Parcels reported to the shop, by name. False: the shop lacks the tracking number.
    pub parcels: BTreeMap<String, bool>,
    /// Parcels that the shop has as shipped without a tracking number. It takes one when the parcel is reported again.
    pub untracked: BTreeSet<String>,
    /// Amounts that the shop refunded, by refund name, minor units.
    pub refunds: BTreeMap<String, i64>,
    /// Overpayment according to the shop's own balance, minor units.
    pub overpaid_minor: i64,
    /// Price of the remaining lines, with delivery if any of them are shipped, minor units.
    pub price_minor: i64,
    /// Captured and not refunded, minor units.
    pub held_minor: i64,
    /// Authorised at a payment provider, and neither captured nor released, minor units.
    pub authorised_minor: i64,
    /// The shop released an authorisation, and awaits another payment.
    pub lost_authorisation: bool,
    /// `None`: the shop's own additions, new addresses and refunds are left to a person.
    pub details: Option<OrderDetails>,
}

impl InShop {
    fn refunded_minor(&self, name: &str) -> i64 {
        self.refunds.get(name).copied().unwrap_or(0)
    }
}

/// A shipped parcel.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShopParcel {
    /// Its name: node and shipment.
    pub name: String,
    /// Tracking number; empty: it has none.
    pub tracking: String,
    /// Page with its tracking; may be empty.
    pub url: String,
    /// Contents, by the shop's ids of lines.
    pub units: BTreeMap<String, i64>,
    /// Carrier; may be empty.
    pub carrier: String,
    /// When it left, milliseconds since 1970-01-01T00:00:00Z.
    pub left_ms: i64,
}

/// An update for a shop.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum News {
    /// A parcel left.
    Shipped(ShopParcel),
    /// The order is ready for pickup.
    Ready,
    /// Nothing of the order will be supplied.
    Cancelled,
    /// Remaining units of lines, by the shop's line ids.
    Reduced(BTreeMap<String, i64>),
    /// The customer gets money back.
    Refunded {
        /// Name of the refund.
        name: String,
        /// Amount that is still to be paid back, minor units.
        minor: i64,
        /// The shop's id of the line that it is for; empty: cancelled goods, or a charge.
        line: String,
    },
}

/// Units of a line that the shop cancelled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShopCancelled {
    /// Units to cancel in the network.
    pub units: i64,
    /// Units that the shop has cancelled in all.
    pub in_all: i64,
}

/// The next step for an order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Next {
    /// None: both sides agree.
    Nothing,
    /// Look again at this time, milliseconds since 1970-01-01T00:00:00Z.
    Later(i64),
    /// Tell the shop.
    Tell(News),
    /// Cancel units of lines in the network, because the shop did.
    Cancel(BTreeMap<u32, ShopCancelled>),
    /// Add the shop's line with this id in the network. If that is refused, take the other step.
    Add(String, Box<Next>),
    /// A person has to act, for this reason.
    Differs(String),
}

/// An order of a shop as the network has it.
#[derive(Clone, Copy, Debug)]
pub struct Sold<'a> {
    /// Its story.
    pub story: &'a OrderStory,
    /// Its refunds.
    pub grants: &'a [Grant],
    /// Price of cancelled goods that get no grant, because the order is not prepaid, minor units. The shop may capture it all the same.
    pub ungranted_minor: i64,
    /// The shop's ids of its lines; that of line 1 comes first. Empty for a line that the shop lacks.
    pub lines: &'a [String],
    /// Units that the shop had cancelled at the last cancel request to the network, by line.
    pub asked: &'a BTreeMap<u32, i64>,
}

/// Name of a parcel in shops.
fn name_of(parcel: &StoryParcel) -> String {
    format!("{} {}", parcel.node, parcel.shipment_id)
}

fn report(parcel: &StoryParcel, units: BTreeMap<String, i64>) -> Next {
    let (name, tracking, url) = (name_of(parcel), parcel.tracking.clone(), parcel.tracking_url.clone());
    let (carrier, left_ms) = (parcel.carrier.clone(), parcel.left_time_ms);
    Next::Tell(News::Shipped(ShopParcel { name, tracking, url, units, carrier, left_ms }))
}

/// A refund, unless nothing is owed.
fn refund(name: &str, minor: i64) -> Option<Next> {
    (minor > 0).then(|| Next::Tell(News::Refunded { name: name.to_owned(), minor, line: String::new() }))
}

/// An order whose authorisation the shop released.
fn unpaid(shop: &InShop) -> Option<Next> {
    let why =
        "the shop released the customer's authorisation, as it does when an order is edited: collect the payment there";
    shop.lost_authorisation.then(|| Next::Differs(why.to_owned()))
}

impl Sold<'_> {
    /// Lines known to the shop, with the shop's ids. Any other lines were added in the network.
    fn lines(&self) -> impl Iterator<Item = (&StoryLine, &String)> {
        let id = |line: &StoryLine| self.lines.get(usize::try_from(line.line).ok()?.checked_sub(1)?);
        self.story.lines.iter().filter_map(move |line| Some((line, id(line).filter(|id| !id.is_empty())?)))
    }

    /// Whether some of the order's goods have yet to ship.
    #[must_use]
    pub fn is_open(&self) -> bool {
        self.story.lines.iter().any(|line| line.left + line.cancelled < line.ordered)
    }

    fn parcels(&self) -> impl Iterator<Item = &StoryParcel> {
        self.story.parcels.iter().filter(|parcel| parcel.left_time_ms > 0)
    }

    /// The tracking number of each parcel that left, and its units by the shop's ids of lines.
    fn contents(&self) -> Vec<(&str, BTreeMap<String, i64>)> {
        let units = |parcel: &StoryParcel| {
            let of_line = |line| parcel.units.iter().filter(|of| of.line == line).map(|of| of.quantity).sum::<i64>();
            self.lines().map(|(line, id)| (id.clone(), of_line(line.line))).filter(|(_, units)| *units > 0).collect()
        };
        self.parcels().map(|parcel| (parcel.tracking.as_str(), units(parcel))).collect()
    }

    /// Units cancelled in the shop but not in the network, excluding units whose cancellation was already requested.
    fn cancelled_there(&self, shop: &InShop) -> BTreeMap<u32, ShopCancelled> {
        let open = self.lines().map(|(line, id)| {
            let wanted = if shop.cancelled { 0 } else { shop.lines.get(id).copied().unwrap_or(0) };
            let in_all = line.ordered - wanted;
            let known = self.asked.get(&line.line).copied().unwrap_or(0).max(line.cancelled);
            // Goods that left are not cancelled any more.
            let units = (in_all - known).min(line.ordered - line.cancelled - line.left);
            (line.line, ShopCancelled { units, in_all })
        });
        open.filter(|(_, of)| of.units > 0).collect()
    }

    /// The first parcel not yet reported to the shop.
    fn shipped(&self, shop: &InShop, now_ms: i64) -> Option<Next> {
        let mut told: BTreeMap<&String, i64> = BTreeMap::new();
        let (all, mut untold) = (self.contents(), self.contents());
        if let Some(details) = &shop.details {
            details.deduct(&mut untold);
        }
        for ((parcel, (_, contents)), (_, units)) in self.parcels().zip(&all).zip(untold) {
            for (id, quantity) in contents {
                *told.entry(id).or_default() += quantity;
            }
            let name = name_of(parcel);
            let tracking = &parcel.tracking;
            let takes_late_tracking = shop.details.as_ref().is_some_and(|details| details.takes_late_tracking);
            if takes_late_tracking && shop.parcels.get(&name) == Some(&false) && !tracking.is_empty() {
                return Some(report(parcel, contents.clone()));
            }
            let fulfilments =
                shop.details.iter().filter(|_| !takes_late_tracking).flat_map(|details| &details.fulfilments);
            let lacks_it = |of: &&ShopParcel| of.tracking.is_empty() && !of.name.is_empty() && of.units == *contents;
            if let Some(bare) = fulfilments.clone().find(lacks_it)
                && units.is_empty()
                && fulfilments.clone().all(|of| of.tracking != *tracking)
            {
                let (tracking, url) = (tracking.clone(), parcel.tracking_url.clone());
                let tracked = ShopParcel { name: bare.name.clone(), tracking, url, ..ShopParcel::default() };
                return Some(Next::Tell(News::Shipped(tracked)));
            }
            if units.is_empty() || shop.parcels.get(&name) == Some(&true) {
                continue;
            }
            let is_gone = |id: &String| shop.cancelled || told[id] > shop.lines.get(id).copied().unwrap_or(0);
            if units.keys().any(is_gone) {
                return Some(Next::Differs(format!(
                    "shipment {} of {} left with goods that the shop had cancelled",
                    parcel.shipment_id, parcel.node
                )));
            }
            let until_ms = parcel.left_time_ms + LABEL_MS;
            if tracking.is_empty() && !parcel.fetched_by_customer && !takes_late_tracking && now_ms < until_ms {
                return Some(Next::Later(until_ms));
            }
            return Some(report(parcel, units));
        }
        None
    }

    /// The first parcel that got its tracking number after it was reported.
    fn tracked(&self, shop: &InShop) -> Option<Next> {
        let is_late = |parcel: &&StoryParcel| !parcel.tracking.is_empty() && shop.untracked.contains(&name_of(parcel));
        self.parcels().find(is_late).map(|parcel| report(parcel, BTreeMap::new()))
    }

    /// Units that the network cancelled and the shop did not.
    fn cancelled(&self, shop: &InShop) -> Option<Next> {
        // Staff have undone their cancellation. Repeating it would refund a customer who expects the goods.
        let is_reopened = |(line, id): (&StoryLine, &String)| {
            let asked = self.asked.get(&line.line).copied().unwrap_or(0).min(line.cancelled);
            shop.lines.get(id).is_some_and(|there| (line.ordered - asked + 1..=line.ordered).contains(there))
        };
        if shop.details.is_some() && self.lines().any(is_reopened) {
            let why = "the shop had cancelled goods, and has them open again: cancel them there, and place a new order";
            return Some(Next::Differs(why.to_owned()));
        }
        let is_over = self.story.lines.iter().all(|line| line.cancelled >= line.ordered);
        if is_over && shop.parcels.is_empty() && !shop.has_own_lines {
            return Some(Next::Tell(News::Cancelled));
        }
        let reduced = self.lines().filter_map(|(line, id)| {
            let (left, there) = (line.ordered - line.cancelled, shop.lines.get(id).copied().unwrap_or(0));
            // More than was ordered are units that the shop added.
            (there > left && there <= line.ordered).then(|| (id.clone(), left))
        });
        let reduced: BTreeMap<String, i64> = reduced.collect();
        if reduced.is_empty() {
            return None;
        }
        // A shop releases the authorisation of an order that is edited, and the remaining goods would ship unpaid.
        if shop.authorised_minor > 0 {
            return Some(Next::Differs(format!(
                "units were cancelled, and {} are authorised but not captured: capture the whole amount in the shop, and \
                 leave the order's edit and refund to the desk",
                self.money(shop.authorised_minor)
            )));
        }
        Some(Next::Tell(News::Reduced(reduced)))
    }

    /// The most that the shop can owe for cancelled goods, minor units. It may have refunded them on its own.
    ///
    /// The shop's balance can be too low: it sets refunds of returns off against an overpayment, and keeps the delivery charge when no goods remain.
    fn excess_minor(&self, shop: &InShop) -> i64 {
        let others = self.grants.iter().filter(|grant| !grant.cancelled);
        let others_minor: i64 = others.map(|grant| shop.refunded_minor(&grant.cause)).sum();
        shop.overpaid_minor.max(shop.held_minor + others_minor - shop.price_minor)
    }

    /// The first granted refund that the shop has not paid.
    fn refunded(&self, shop: &InShop) -> Option<Next> {
        self.grants.iter().find_map(|grant| {
            let minor = grant.amount_minor - grant.credited_minor - shop.refunded_minor(&grant.cause);
            let minor = if grant.cancelled { minor.min(self.excess_minor(shop)) } else { minor };
            let line = self.line_of(grant).cloned().unwrap_or_default();
            (minor > 0).then(|| Next::Tell(News::Refunded { name: grant.cause.clone(), minor, line }))
        })
    }

    /// The shop's id of the line that a grant refunds.
    fn line_of(&self, grant: &Grant) -> Option<&String> {
        let is_named = |id: &str| {
            let rest = grant.cause.strip_prefix(&named_refund(id, ""));
            rest.is_some_and(|node| node.is_empty() || node.starts_with(" of "))
        };
        let refund = self.story.refunds.iter().find(|refund| !grant.cancelled && is_named(&refund.refund_id))?;
        self.lines().find(|(line, _)| line.line == refund.line).map(|(_, id)| id)
    }

    /// Money that the shop captured for units that the network cancelled, although they were to be paid on shipment.
    fn overcharged(&self, shop: &InShop) -> Option<Next> {
        let minor = (self.ungranted_minor - shop.refunded_minor(CANCELLED_UNITS)).min(self.excess_minor(shop));
        // The shop's staff refund what they cancel.
        let by_network = |line: &StoryLine| line.cancelled > self.asked.get(&line.line).copied().unwrap_or(0);
        if minor <= 0 || !self.story.lines.iter().any(by_network) {
            return None;
        }
        let is_ours = |name: &String| name == CANCELLED_UNITS || self.grants.iter().any(|grant| grant.cause == *name);
        if self.asked.is_empty() && shop.refunds.keys().all(is_ours) {
            return refund(CANCELLED_UNITS, minor);
        }
        Some(Next::Differs(format!(
            "up to {} are owed for cancelled units, but the order was also refunded or reduced in the shop: refund what \
             is still owed there",
            self.money(minor)
        )))
    }

    /// Money that the shop still holds for a cancelled order. A cancellation succeeds even if the payment provider fails.
    fn withheld(&self, shop: &InShop) -> Option<Next> {
        // Staff may have chosen to refund later, or not at all.
        if shop.held_minor > 0 && shop.details.as_ref().is_some_and(|details| !details.cancelled_by_desk) {
            let held = self.money(shop.held_minor);
            let why = format!(
                "the shop cancelled the order, and has not refunded {held}: refund it there, or here. If it was never collected, record a refund there, and pay nothing"
            );
            return self.refunded(shop).or(Some(Next::Differs(why)));
        }
        refund(CANCELLED_ORDER, shop.held_minor).or_else(|| {
            let why = format!(
                "the order is cancelled, but the shop has not released {} of its payment: release or refund that amount \
                 at the payment provider",
                self.money(shop.authorised_minor)
            );
            (shop.authorised_minor > 0).then_some(Next::Differs(why))
        })
    }

    fn money(&self, minor: i64) -> String {
        money_text(minor, &self.story.currency_code)
    }

    /// Goods that the shop added to the order after the network took it.
    fn added(&self, shop: &InShop) -> Option<Next> {
        let more = |id: &String, units: i64| {
            let line = self.lines().find(|(_, known)| *known == id);
            units > line.map_or(0, |(line, _)| line.ordered)
        };
        let is_more = shop.lines.iter().any(|(id, units)| more(id, *units));
        let why = "the shop added goods after the order was taken: add them to the order here, or take them out there";
        is_more.then(|| Next::Differs(why.to_owned()))
    }
}

/// The next step for an order.
#[must_use]
pub fn next(sold: &Sold<'_>, shop: &InShop, now_ms: i64) -> Next {
    let mut cancelled = sold.cancelled_there(shop);
    if !cancelled.is_empty() {
        for (line, id) in sold.lines() {
            if !shop.cancelled && shop.details.as_ref().is_some_and(|details| details.elsewhere.contains(id)) {
                cancelled.remove(&line.line);
            }
        }
        return if cancelled.is_empty() { Next::Differs(MOVED.to_owned()) } else { Next::Cancel(cancelled) };
    }
    if let Some(step) = sold.shipped(shop, now_ms) {
        return step;
    }
    if shop.cancelled {
        return sold.withheld(shop).unwrap_or(Next::Nothing);
    }
    let step = sold.cancelled(shop).or_else(|| sold.refunded(shop)).or_else(|| sold.overcharged(shop));
    let step = step.or_else(|| shop.details.as_ref()?.remaining(sold));
    // A late tracking number comes last, so that a shop that refuses it still gets its refunds.
    step.or_else(|| sold.added(shop)).or_else(|| unpaid(shop)).or_else(|| sold.tracked(shop)).unwrap_or(Next::Nothing)
}

#[cfg(test)]
mod tests;
