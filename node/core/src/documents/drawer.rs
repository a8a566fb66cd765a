//! The stored record of a till's drawer: its last count, and the cash that has moved since.
//!
//! Drawers are derived from facts alone. Sale and refund numbers begin with the drawer's name and a dot (`till-1.m3k9x2`). So each fact identifies
//! its drawer, and the sale and refund commands need not know of drawers. Cash is totalled only after a drawer has been opened.
//!
//! Cash that moves during or after a count belongs to the next count. It lies in the drawer when the next float is counted, so it is taken off that
//! float. Cash from before a count that is reported after it shows as a gain in that count, and as an equal loss in the next.
//!
//! Must not know: limits, second persons.

use std::collections::BTreeMap;

use stockmesh_proto::common::v1::Tender;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{CashMoved, CashReason, DrawerCounted, SoldAtCounter, TenderKind};
use stockmesh_proto::node::v1::Drawer;
use stockmesh_proto::till::sum_of_kind;
use stockmesh_types::{LogTime, OrderId, Reason, Reject};

/// Longest name of a drawer.
const MAX_NAME: usize = 16;
/// Most movements that a drawer remembers. Of more between the start of a count and the next opening, the oldest count twice.
const MAX_RECENT: usize = 256;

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

/// The drawer for the cash of an order's payment: the one that the payment's id names, else the first open one, else the first one.
#[must_use]
pub fn drawer_for(drawers: Vec<(OrderId, DrawerDocument)>, payment_id: &str, currency_code: &str) -> Option<OrderId> {
    let named = drawer_of(payment_id);
    let fitting = drawers.into_iter().filter(|(_, drawer)| drawer.since.currency_code == currency_code);
    fitting.min_by_key(|(id, drawer)| (named.as_ref() != Some(id), !drawer.is_open(), id.clone())).map(|(id, _)| id)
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

/// The updated drawers whose cash the facts moved.
pub(crate) fn moved<'f>(
    facts: impl Iterator<Item = &'f Fact>,
    time: LogTime,
    known: impl Fn(&OrderId) -> Option<DrawerDocument>,
) -> BTreeMap<OrderId, DrawerDocument> {
    let mut drawers: BTreeMap<OrderId, DrawerDocument> = BTreeMap::new();
    for (id, cash) in facts.filter_map(cash_of) {
        let mut drawer = match drawers.remove(&id).or_else(|| known(&id)) {
            Some(drawer) => drawer,
            None if matches!(cash, Cash::Moved(_)) => DrawerDocument::default(),
            None => continue,
        };
        drawer.take(&cash, time);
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

    fn take(&mut self, cash: &Cash<'_>, time: LogTime) {
        let (since, mut one) = (&mut self.since, DrawerCounted { counted_time_ms: time.0, ..DrawerCounted::default() });
        match *cash {
            // A drawer has one currency: other money lies elsewhere.
            Cash::Sold(_, currency, _) | Cash::Refunded(_, currency) if currency != since.currency_code => return,
            Cash::Sold(minor, _, time_ms) => {
                one.sales_minor = minor;
                one.counted_time_ms = if time_ms > 0 { time_ms.min(time.0) } else { time.0 };
            }
            Cash::Refunded(minor, _) => one.refunds_minor = minor,
            Cash::Moved(moved) => {
                since.drawer.clone_from(&moved.drawer);
                since.currency_code.clone_from(&moved.currency_code);
                let minor = moved.amount_minor;
                if moved.reason() == CashReason::Float {
                    let carried = self.recent.drain(..).map(|one| one.expected_minor()).fold(0, i64::saturating_add);
                    (since.float_minor, since.opened_time_ms) = (minor.saturating_sub(carried), time.0.max(1));
                    return;
                }
                (one.paid_in_minor, one.paid_out_minor) = (minor.max(0), minor.saturating_neg().max(0));
                if !moved.payment_id.is_empty() {
                    (one.orders_in_minor, one.orders_out_minor) = (one.paid_in_minor, one.paid_out_minor);
                }
            }
            Cash::Counted(counted) => {
                (since.float_minor, since.opened_time_ms, since.counted_time_ms) = (0, 0, counted.counted_time_ms);
                add(since, counted, -1);
                self.recent.retain(|one| one.counted_time_ms > counted.counted_time_ms);
                (self.counted, self.waits) = (Some(counted.clone()), false);
                return;
            }
        }
        add(since, &one, 1);
        let is_earlier = |count: &&mut DrawerCounted| one.counted_time_ms < count.counted_time_ms;
        if let Some(waiting) = self.counted.as_mut().filter(|_| self.waits).filter(is_earlier) {
            add(waiting, &one, 1);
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
