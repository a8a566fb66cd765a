//! The stored record of a till's drawer: its last count, and the cash that has moved since.
//!
//! Drawers are derived from facts alone. Sale and refund numbers begin with the drawer's name and a dot (`till-1.m3k9x2`). So each fact identifies
//! its drawer, and the sale and refund commands need not know of drawers. Cash is totalled only after a drawer has been opened.
//!
//! Cash that moves during or after a count belongs to the next count. It lies in the drawer when the next float is counted, so it is taken off that
//! float. Cash goes by the time at which it moved: if it is reported after its count, it restates that count.
//!
//! Must not know: limits.

use std::collections::BTreeMap;

use stockmesh_proto::common::v1::Tender;
use stockmesh_proto::convert::principal;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{CashMoved, CashReason, DrawerCounted, SoldAtCounter, TenderKind};
use stockmesh_proto::node::v1::Drawer;
use stockmesh_proto::till::sum_of_kind;
use stockmesh_types::{LogTime, OrderId, Principal, Reason, Reject, is_second_person};

/// Longest name of a drawer.
const MAX_NAME: usize = 16;
/// Most movements that a drawer remembers. Of more between the start of a count and the next opening, the oldest count twice.
const MAX_RECENT: usize = 256;
/// Most counts that late cash can restate. Older cash belongs to the next count.
const MAX_CLOSED: usize = 14;
/// Cash counts as part of a float only if it moved this long before it: the times of a device's steps vary with the network.
const OPENING_MARGIN_MS: i64 = 60_000;

/// The drawer of a till.
#[derive(Clone, PartialEq, prost::Message)]
pub struct DrawerDocument {
    /// Cash since the last count; `opened_time_ms` is 0 while the drawer is closed, and `counted_time_ms` is that count's.
    #[prost(message, required, tag = "1")]
    pub since: DrawerCounted,
    /// Last count.
    #[prost(message, optional, tag = "2")]
    pub counted: Option<DrawerCounted>,
    /// The last count waits for a second person, and is not in the feed yet.
    #[prost(bool, tag = "3")]
    pub waits: bool,
    /// The latest movements since the last count and the opening, each with its time as `counted_time_ms`.
    #[prost(message, repeated, tag = "4")]
    pub recent: Vec<DrawerCounted>,
    /// The latest final counts, oldest first.
    #[prost(message, repeated, tag = "5")]
    pub closed: Vec<DrawerCounted>,
}

/// Checks the name of a drawer.
///
/// # Errors
/// [`Reason::InvalidValue`].
pub fn drawer_name(text: &str) -> Result<OrderId, Reject> {
    let is_sound = (1..=MAX_NAME).contains(&text.len())
        && !text.starts_with('-')
        && text.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-');
    let wrong = || {
        let message =
            format!("drawer {text:?} is not 1 to {MAX_NAME} characters of a-z 0-9 -, the first a letter or digit");
        Reject::new(Reason::InvalidValue, message).field("drawer")
    };
    if is_sound { OrderId::new(text).map_err(|_| wrong()) } else { Err(wrong()) }
}

/// Whether a count has two people behind it if `signer` signs: somebody else counted, or the signer's recount of somebody else's count balances.
#[must_use]
pub fn is_second_to(count: &DrawerCounted, signer: &Principal) -> bool {
    let mut before = count.replaced.iter().filter_map(|one| principal(one.counted_by.as_ref()?));
    count.counted_by.as_ref().and_then(principal).is_none_or(|last| is_second_person(&last, signer))
        || (count.difference_minor() == 0 && before.any(|one| is_second_person(&one, signer)))
}

/// Cash that a fact moved.
enum Cash<'a> {
    /// Sales, less voided ones, and the customer's time; 0: now.
    Sold(i64, &'a str, i64),
    /// Refunds.
    Refunded(i64, &'a str),
    /// Beside sales.
    Moved(&'a CashMoved),
    /// The drawer was counted.
    Counted(&'a DrawerCounted),
}

fn is_cash(tender: i32) -> bool {
    // Finance books a tender that is not stated as cash, too.
    matches!(Tender::try_from(tender), Ok(Tender::Unspecified | Tender::Cash))
}

/// The drawer of a document.
fn drawer_of(number: &str) -> Option<OrderId> {
    let (name, _) = number.split_once('.')?;
    drawer_name(name).ok()
}

/// The drawer for the cash of an order's payment: the one that the payment's id names, else the site's only one, or its only open one.
#[must_use]
pub fn drawer_for(drawers: Vec<(OrderId, DrawerDocument)>, payment_id: &str, currency_code: &str) -> Option<OrderId> {
    let named = drawer_of(payment_id);
    let fitting = drawers.into_iter().filter(|(_, drawer)| drawer.since.currency_code == currency_code);
    let mut ranked: Vec<_> =
        fitting.map(|(id, drawer)| ((named.as_ref() == Some(&id), drawer.is_open()), id)).collect();
    ranked.sort();
    let (rank, id) = ranked.pop()?;
    // A guess would show a gain at one till, and a loss at another.
    ranked.last().is_none_or(|(next, _)| *next < rank).then_some(id)
}

fn sold(sale: &SoldAtCounter, sign: i64) -> Option<(OrderId, Cash<'_>)> {
    let (drawer, minor) = (drawer_of(&sale.sale_id)?, sum_of_kind(&sale.tenders(), TenderKind::Cash));
    let time_ms = if sign > 0 { sale.sold_time_ms } else { 0 };
    (minor != 0).then(|| (drawer, Cash::Sold(sign * minor, &sale.currency_code, time_ms)))
}

/// Cash that a fact moved, and its drawer.
fn cash_of(fact: &Fact) -> Option<(OrderId, Cash<'_>)> {
    match fact {
        Fact::SoldAtCounter(sale) => sold(sale, 1),
        Fact::SaleRecorded(recorded) => sold(recorded.sale.as_ref()?, 1),
        Fact::SaleVoided(voided) => sold(voided.sale.as_ref()?, -1),
        Fact::CounterRefundPaid(paid) => {
            let (drawer, minor) = (drawer_of(&paid.refund_id)?, sum_of_kind(&paid.tenders(), TenderKind::Cash));
            (minor != 0).then(|| (drawer, Cash::Refunded(minor, &paid.currency_code)))
        }
        Fact::RefundPaidOffline(paid) if is_cash(paid.tender) => {
            Some((drawer_of(&paid.refund_id)?, Cash::Refunded(paid.amount_minor, &paid.currency_code)))
        }
        Fact::CashMoved(moved) => Some((drawer_name(&moved.drawer).ok()?, Cash::Moved(moved))),
        Fact::DrawerCounted(counted) => Some((drawer_name(&counted.drawer).ok()?, Cash::Counted(counted))),
        _ => None,
    }
}

/// The updated drawers whose cash the facts moved. `till_ms`: the time that the facts state.
pub(crate) fn moved<'f>(
    facts: impl Iterator<Item = &'f Fact>,
    time: LogTime,
    till_ms: Option<i64>,
    known: impl Fn(&OrderId) -> Option<DrawerDocument>,
) -> BTreeMap<OrderId, DrawerDocument> {
    let mut drawers: BTreeMap<OrderId, DrawerDocument> = BTreeMap::new();
    for (id, cash) in facts.filter_map(cash_of) {
        let mut drawer = match drawers.remove(&id).or_else(|| known(&id)) {
            Some(drawer) => drawer,
            None if matches!(cash, Cash::Moved(_)) => DrawerDocument::default(),
            None => continue,
        };
        drawer.take(&cash, time, till_ms);
        drawers.insert(id, drawer);
    }
    drawers
}

/// Adds the movements of `other` to `sums`, or with a `sign` of -1 takes them off.
fn add(sums: &mut DrawerCounted, other: &DrawerCounted, sign: i64) {
    for (sum, minor) in [
        (&mut sums.sales_minor, other.sales_minor),
        (&mut sums.refunds_minor, other.refunds_minor),
        (&mut sums.paid_in_minor, other.paid_in_minor),
        (&mut sums.paid_out_minor, other.paid_out_minor),
        (&mut sums.orders_in_minor, other.orders_in_minor),
        (&mut sums.orders_out_minor, other.orders_out_minor),
    ] {
        *sum = sum.saturating_add(minor.saturating_mul(sign));
    }
}

/// Takes late cash that lay in the drawer at a session's opening off its float.
fn lower_float(session: &mut DrawerCounted, one: &DrawerCounted) {
    if one.counted_time_ms < session.opened_time_ms - OPENING_MARGIN_MS {
        session.float_minor = session.float_minor.saturating_sub(one.expected_minor());
    }
}

impl DrawerDocument {
    /// Whether the drawer was opened and not counted since.
    #[must_use]
    pub fn is_open(&self) -> bool {
        self.since.opened_time_ms > 0
    }

    /// The API view. `name` is the drawer's name.
    #[must_use]
    pub fn view(&self, name: &OrderId) -> Drawer {
        Drawer {
            drawer: name.to_string(),
            currency_code: self.since.currency_code.clone(),
            opened_time_ms: self.since.opened_time_ms,
            counted: self.counted.clone(),
            waits: self.waits,
        }
    }

    /// The cash that had moved by a time.
    pub(crate) fn until(&self, time_ms: i64) -> DrawerCounted {
        let mut sums = DrawerCounted { counted_time_ms: time_ms, ..self.since.clone() };
        self.recent.iter().filter(|one| one.counted_time_ms > time_ms).for_each(|one| add(&mut sums, one, -1));
        sums
    }

    /// Position of the final count that cash of a time belongs to.
    pub(crate) fn closed_at(&self, time_ms: i64) -> Option<usize> {
        let is_known = time_ms >= self.closed.first()?.opened_time_ms;
        self.closed.iter().position(|count| time_ms < count.counted_time_ms).filter(|_| is_known)
    }

    /// The next revision of the final count that late cash has changed since `before`.
    pub(crate) fn restated_since(&self, before: &Self) -> Option<DrawerCounted> {
        let id = |count: &DrawerCounted| (count.count_id.clone(), count.counted_time_ms, count.revision);
        let (now, then) =
            self.closed.iter().zip(&before.closed).find(|(now, then)| now != then && id(now) == id(then))?;
        let (revision, earlier_difference_minor) = (then.revision + 1, then.difference_minor());
        Some(DrawerCounted { revision, earlier_difference_minor, ..now.clone() })
    }

    fn take(&mut self, cash: &Cash<'_>, time: LogTime, till_ms: Option<i64>) {
        let closed_at = till_ms.and_then(|time_ms| self.closed_at(time_ms));
        let counted_time_ms = till_ms.unwrap_or(time.0);
        let (since, mut one) = (&mut self.since, DrawerCounted { counted_time_ms, ..DrawerCounted::default() });
        match *cash {
            // A drawer has one currency: other money lies elsewhere.
            Cash::Sold(_, currency, _) | Cash::Refunded(_, currency) if currency != since.currency_code => return,
            Cash::Sold(minor, _, time_ms) => {
                one.sales_minor = minor;
                one.counted_time_ms = if time_ms > 0 { time_ms.min(time.0) } else { counted_time_ms };
            }
            Cash::Refunded(minor, _) => one.refunds_minor = minor,
            Cash::Moved(moved) => {
                since.drawer.clone_from(&moved.drawer);
                since.currency_code.clone_from(&moved.currency_code);
                let minor = moved.amount_minor;
                if moved.reason() == CashReason::Float {
                    let carried = self.recent.drain(..).map(|one| one.expected_minor()).fold(0, i64::saturating_add);
                    let opened_ms = counted_time_ms.max(since.counted_time_ms).max(1);
                    (since.float_minor, since.opened_time_ms) = (minor.saturating_sub(carried), opened_ms);
                    return;
                }
                (one.paid_in_minor, one.paid_out_minor) = (minor.max(0), minor.saturating_neg().max(0));
                if !moved.payment_id.is_empty() {
                    (one.orders_in_minor, one.orders_out_minor) = (one.paid_in_minor, one.paid_out_minor);
                }
            }
            Cash::Counted(counted) if counted.revision > 1 => {
                let known = self.closed.iter_mut().chain(self.counted.as_mut().filter(|_| !self.waits));
                let is_same = |known: &&mut DrawerCounted| {
                    (&known.count_id, known.counted_time_ms) == (&counted.count_id, counted.counted_time_ms)
                };
                return known.filter(is_same).for_each(|known| known.clone_from(counted));
            }
            Cash::Counted(counted) => {
                self.closed.extend((counted.revision > 0).then(|| counted.clone()));
                self.closed.drain(..self.closed.len().saturating_sub(MAX_CLOSED));
                (since.float_minor, since.opened_time_ms, since.counted_time_ms) = (0, 0, counted.counted_time_ms);
                add(since, counted, -1);
                self.recent.retain(|one| one.counted_time_ms > counted.counted_time_ms);
                (self.counted, self.waits) = (Some(counted.clone()), false);
                return;
            }
        }
        if let Some(count) = closed_at.map(|at| &mut self.closed[at]) {
            lower_float(count, &one);
            return add(count, &one, 1);
        }
        // Only cash since a known count can have been in the float.
        let is_since = till_ms.is_some() && (1..=one.counted_time_ms).contains(&since.counted_time_ms);
        let is_earlier = |count: &&mut DrawerCounted| one.counted_time_ms < count.counted_time_ms;
        let waiting = self.counted.as_mut().filter(|_| self.waits).filter(is_earlier);
        for session in [&mut *since].into_iter().chain(waiting) {
            add(session, &one, 1);
            if is_since {
                lower_float(session, &one);
            }
        }
        if one.counted_time_ms >= since.counted_time_ms {
            self.recent.push(one);
            self.recent.drain(..self.recent.len().saturating_sub(MAX_RECENT));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_leave_room_for_the_number_behind_them() {
        for (name, sound) in [
            ("till-1", true),
            ("1", true),
            ("", false),
            ("-1", false),
            ("Till", false),
            ("a.b", false),
            ("seventeen-letters", false),
        ] {
            assert_eq!(drawer_name(name).is_ok(), sound, "{name}");
        }
        assert_eq!(drawer_of("till-1.m3k9x2").unwrap().as_str(), "till-1");
        assert_eq!((drawer_of("m3k9x2"), drawer_of("2026-11-21"), drawer_of("A.1")), (None, None, None));
    }
}
