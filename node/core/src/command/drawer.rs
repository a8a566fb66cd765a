//! MoveCash, ExpectOrderCash, CountDrawer, SignDrawerCount: manage a till's drawer, from the opening float to the final count.
//!
//! A count is blind: the expected amount is revealed only in the reply. A difference above the node's limit waits for a second person, and the drawer
//! may be recounted meanwhile. A recount is not blind, so it always waits, and lists the counts before it. A count is reported to finance when it is
//! final, and again if late cash restates it.
//!
//! Must not know: sales and refunds; drawers are updated from their facts ([`crate::documents::drawer`]).

use stockmesh_proto::common::v1::{LinePrice, TaxLine};
use stockmesh_proto::convert::money_text;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{CashMoved, CashPieces, CashReason, DrawerCounted, ReplacedDrawerCount};
use stockmesh_proto::node::v1::{CountDrawerResponse, Drawer, MoveCashResponse, SignDrawerCountResponse};
use stockmesh_proto::prices::set_taxes;
use stockmesh_types::person::is_person;
use stockmesh_types::{HOUR_MS, Money, OrderId, Reason, Reject};

use super::refund_limits::{add_today, given_today};
use crate::documents::drawer::is_second_to;
use crate::documents::{Document, DocumentKind, DrawerDocument};
use crate::draft::Draft;
use crate::effects::{Answer, Context};
use crate::outbound::Given;

/// Longest count. A form that is older was left open, and is filled in now.
const LONGEST_COUNT_MS: i64 = HOUR_MS;
/// Most recounts of one session: the drawer's record must fit into one value of the store.
const MAX_RECOUNTS: usize = 9;

/// Puts cash into a drawer, or takes it out.
#[derive(Clone, Debug, PartialEq)]
pub struct MoveCash {
    /// Business id of the movement.
    pub movement_id: OrderId,
    /// Drawer.
    pub drawer: OrderId,
    /// Amount: positive comes in, negative goes out.
    pub amount: Money,
    /// Reason; a float opens the drawer.
    pub reason: CashReason,
    /// Purpose in words.
    pub note: String,
    /// Rates of the VAT that a purchase's receipt shows.
    pub rates: Vec<TaxLine>,
    /// The caller's limit; `None`: no limit.
    pub limit: Option<PayOutLimit>,
}

/// Cash that a caller may take out of all drawers of the site on one business date, for whatever reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PayOutLimit {
    /// Minor units.
    pub minor: i64,
    /// The cash is still in the drawer, so more is refused. Otherwise it is booked, and raises an exception.
    pub refuses: bool,
}

impl PayOutLimit {
    /// Adds a pay-out to the caller's day. Returns the excess in words. Cash that is paid in takes nothing off: nobody saw it.
    fn spend(self, context: &Context, draft: &mut Draft<'_>, amount: Money) -> Result<Option<String>, Reject> {
        let (code, out_minor) = (amount.currency.code(), amount.minor.saturating_neg());
        let before_minor = given_today(context, draft, Given::PayOuts, code).unwrap_or(self.minor);
        let total_minor = before_minor.saturating_add(out_minor);
        let [total, limit] = [total_minor, self.minor].map(|minor| money_text(minor, code));
        let is_above = total_minor > self.minor;
        if is_above && self.refuses {
            let message = format!("this makes {total} of pay-outs today, and your limit is {limit}");
            return Err(Reject::new(Reason::RefundLimitExceeded, message).field("amount"));
        }
        add_today(context, draft, Given::PayOuts, (code, out_minor));
        let name = &context.principal.id;
        Ok(is_above.then(|| format!("{name} took {total} out of drawers today, and may take {limit} alone")))
    }
}

/// Makes a drawer expect cash that the desk recorded for an order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExpectOrderCash {
    /// Business id of the movement.
    pub movement_id: OrderId,
    /// Payment at the desk.
    pub payment_id: OrderId,
    /// Drawer; `None`: the cash is in the site's safe.
    pub drawer: Option<OrderId>,
    /// Amount: positive came in, negative went out.
    pub amount: Money,
    /// When the desk recorded it, milliseconds since 1970-01-01T00:00:00Z; `None`: now.
    pub time_ms: Option<i64>,
}

/// Enters the count of a drawer.
#[derive(Clone, Debug, PartialEq)]
pub struct CountDrawer {
    /// Business id of the count.
    pub count_id: OrderId,
    /// Drawer.
    pub drawer: OrderId,
    /// Money that was found.
    pub counted: Money,
    /// Breakdown into coins and notes.
    pub pieces: Vec<CashPieces>,
    /// When the counting began, milliseconds since 1970-01-01T00:00:00Z; 0: now.
    pub begun_ms: i64,
}

/// Signs a drawer count that waits for a second person.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignDrawerCount {
    /// Drawer.
    pub drawer: OrderId,
}

fn closed(drawer: &OrderId) -> Reject {
    Reject::new(Reason::DrawerClosed, format!("drawer {drawer} is closed: open it with its float")).field("drawer")
}

fn check_currency(known: &DrawerDocument, given: Money, field: &str) -> Result<(), Reject> {
    let code = &known.since.currency_code;
    if code.is_empty() || code == given.currency.code() {
        return Ok(());
    }
    let message = format!("the drawer has {code}, {} was given", given.currency);
    Err(Reject::new(Reason::CurrencyMismatch, message).field(format!("{field}.currency_code")))
}

fn seen(draft: &Draft<'_>, drawer: &OrderId) -> Option<Drawer> {
    draft.drawer(drawer).map(|known| known.view(drawer))
}

/// An amount together with the cash that the open drawers should hold, minor units.
fn with_open_drawers(draft: &Draft<'_>, amount: Money) -> i64 {
    let drawers = draft.archive().drawers().into_iter().map(|(_, drawer)| drawer);
    let open = drawers.filter(|drawer| drawer.is_open() && drawer.since.currency_code == amount.currency.code());
    open.map(|drawer| drawer.since.expected_minor().max(0)).fold(amount.minor, i64::saturating_add)
}

/// Describes a float that is neither the cash of the last count nor the float before it. No count would miss the rest.
fn low_float(context: &Context, draft: &Draft<'_>, known: &DrawerDocument, float: Money) -> Option<String> {
    let (last, margin) = (known.counted.as_ref()?, draft.state().rules().cash_difference_minor);
    let since_minor = known.recent.iter().map(DrawerCounted::expected_minor).fold(0, i64::saturating_add);
    let own_minor = float.minor.saturating_sub(since_minor);
    let is_usual =
        [float.minor, own_minor].iter().any(|minor| minor.saturating_sub(last.float_minor).saturating_abs() <= margin);
    let [opened, counted, before] =
        [float.minor, last.counted_minor, last.float_minor].map(|minor| money_text(minor, &last.currency_code));
    let name = &context.principal.id;
    (!is_usual && last.counted_minor.saturating_sub(own_minor) > margin).then(|| {
        format!("{name} opened a drawer with {opened}. Its last count was {counted}, and its last float {before}")
    })
}

impl MoveCash {
    pub(super) fn execute(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { movement_id, drawer, amount, reason, note, rates, limit } = self;
        let known = draft.drawer(&drawer).unwrap_or_default();
        check_currency(&known, amount, "amount")?;
        match reason {
            CashReason::Float if known.is_open() => {
                let message = format!("drawer {drawer} is open: count it before it gets another float");
                return Err(Reject::new(Reason::DrawerOpen, message).field("drawer"));
            }
            CashReason::Float => {}
            // A device without Wi-Fi may report cash of a session that is counted by now.
            _ if !known.is_open() && draft.till_ms.and_then(|ms| known.closed_at(ms)).is_none() => {
                return Err(closed(&drawer));
            }
            _ => {}
        }
        let excess =
            limit.filter(|_| amount.minor < 0).map_or(Ok(None), |limit| limit.spend(context, draft, amount))?;
        let is_limited_float = reason == CashReason::Float && limit.is_some();
        let excess = excess.or_else(|| low_float(context, draft, &known, amount).filter(|_| is_limited_float));
        let mut price =
            LinePrice { sales_minor: amount.minor.saturating_abs(), taxes_inside: true, ..LinePrice::default() };
        set_taxes(&mut price, &rates)?;
        let is_first = reason == CashReason::Float && known.since.currency_code.is_empty();
        draft.say(Fact::CashMoved(CashMoved {
            taxes: price.taxes,
            drawers_minor: if is_first { with_open_drawers(draft, amount) } else { 0 },
            movement_id: movement_id.to_string(),
            drawer: drawer.to_string(),
            amount_minor: amount.minor,
            currency_code: amount.currency.code().to_owned(),
            reason: reason.into(),
            note,
            payment_id: String::new(),
        }));
        if let Some(excess) = excess {
            draft.report_excess(&context.principal, &excess);
        }
        draft.count_cash();
        Ok(Answer::CashMoved(Box::new(MoveCashResponse { drawer: seen(draft, &drawer) })))
    }
}

impl ExpectOrderCash {
    /// The cash has moved already, so nothing is refused. A closed drawer expects it at its next count.
    pub(super) fn execute(self, draft: &mut Draft<'_>) -> Answer {
        let Self { movement_id, payment_id, drawer, amount, time_ms: _ } = self;
        let currency_code = amount.currency.code().to_owned();
        let drawer =
            drawer.filter(|id| draft.drawer(id).is_some_and(|known| known.since.currency_code == currency_code));
        draft.say(Fact::CashMoved(CashMoved {
            movement_id: movement_id.to_string(),
            drawer: drawer.as_ref().map(ToString::to_string).unwrap_or_default(),
            amount_minor: amount.minor,
            currency_code,
            reason: CashReason::Safe.into(),
            payment_id: payment_id.to_string(),
            ..CashMoved::default()
        }));
        draft.count_cash();
        Answer::CashMoved(Box::new(MoveCashResponse { drawer: drawer.and_then(|id| seen(draft, &id)) }))
    }
}

/// The counts that a recount replaces.
fn replaced_by_recount(waiting: &DrawerCounted) -> Result<Vec<ReplacedDrawerCount>, Reject> {
    if waiting.replaced.len() >= MAX_RECOUNTS {
        let message = format!("the drawer was counted again {MAX_RECOUNTS} times: have the last count signed");
        return Err(Reject::new(Reason::InvalidValue, message).field("drawer"));
    }
    let last = ReplacedDrawerCount {
        counted_minor: waiting.counted_minor,
        difference_minor: waiting.difference_minor(),
        counted_by: waiting.counted_by.clone(),
        counted_time_ms: waiting.counted_time_ms,
    };
    Ok(waiting.replaced.iter().cloned().chain([last]).collect())
}

impl CountDrawer {
    pub(super) fn execute(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { count_id, drawer, counted, pieces, begun_ms } = self;
        let known = draft.drawer(&drawer).filter(DrawerDocument::is_open).ok_or_else(|| closed(&drawer))?;
        check_currency(&known, counted, "counted")?;
        let now_ms = draft.meta.time.0;
        let is_plausible = ((now_ms - LONGEST_COUNT_MS).max(known.since.opened_time_ms)..now_ms).contains(&begun_ms);
        let count = DrawerCounted {
            count_id: count_id.to_string(),
            counted_minor: counted.minor,
            pieces,
            counted_by: Some((&context.principal).into()),
            revision: 1,
            replaced: known.counted.as_ref().filter(|_| known.waits).map_or(Ok(Vec::new()), replaced_by_recount)?,
            ..known.until(if is_plausible { begun_ms } else { now_ms })
        };
        if known.waits || count.difference_minor().saturating_abs() > draft.state().rules().cash_difference_minor {
            if !known.waits {
                draft.report_unsigned(&drawer);
            }
            let waiting = DrawerDocument { counted: Some(count), waits: true, ..known };
            draft.put_document(DocumentKind::Drawer, &drawer, Document::Drawer(Box::new(waiting)));
        } else {
            draft.say(Fact::DrawerCounted(count));
            draft.count_cash();
        }
        Ok(Answer::DrawerCounted(Box::new(CountDrawerResponse { drawer: seen(draft, &drawer) })))
    }
}

impl SignDrawerCount {
    pub(super) fn execute(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { drawer } = self;
        let waiting = draft.drawer(&drawer).filter(|known| known.waits).and_then(|known| known.counted);
        let Some(count) = waiting else {
            let message = format!("no count of drawer {drawer} waits for a second person");
            return Err(Reject::new(Reason::DrawerNotPending, message).field("drawer"));
        };
        let second = &context.principal;
        if !is_person(second) || (!is_second_to(&count, second) && context.standing != crate::Standing::Owner) {
            let message =
                format!("{} counted the drawer, or is no person: somebody else signs the difference", second.id);
            return Err(Reject::new(Reason::SamePerson, message));
        }
        let count = DrawerCounted { signed_by: Some(second.into()), ..count };
        draft.end_unsigned(&drawer);
        // A sale that arrived meanwhile may have explained it.
        draft.judge_count(&count);
        draft.say(Fact::DrawerCounted(count));
        draft.count_cash();
        Ok(Answer::DrawerSigned(Box::new(SignDrawerCountResponse { drawer: seen(draft, &drawer) })))
    }
}
