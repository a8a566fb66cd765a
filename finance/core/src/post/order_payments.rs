//! Payments of orders, as a desk reports them: captures, refunds, disputes, and the provider's fees.
//!
//! ```text
//!   owed for the order ── captured ──▶ in transit from the provider ── payout ──▶ bank
//!                                        │ disputed, fees
//!   owed to the customer ◀── paid back ──┘
//! ```
//!
//! The desk reports running totals for each payment. So if a restored desk reports a movement again, nothing more is posted. The provider's payout
//! for such an order clears the money in transit, whether it arrives before or after the desk's report (`office/payouts`).
//!
//! Once a desk reports an order, finance believes the desk alone about that order's money ([`set_off`]).

mod gift_cards;
mod restated;
mod set_off;
mod unassigned;

use std::collections::BTreeMap;

use stockmesh_proto::convert::{MAX_AMOUNT_MINOR, currency, specified};
use stockmesh_proto::feed::v1::{PaymentMove, PaymentMoved, PaymentTender};
use stockmesh_types::{Currency, LegalEntity, NodeId, OrderId, Reason, Reject, RequestId};

use super::drawers::note_order_cash;
use super::incoming::{Incoming, check_desk, fingerprint, is_new_document, registered};
use super::office::payouts::cleared;
use crate::accounts::{CHARGEBACK_LOSS, DISPUTES, PAYMENT_FEES, Role, chart_line, part};
use crate::journal::{Posting, Stamp};
use crate::outcome::Wait;
use crate::records::{DeskMoney, OrderPayment, OrderPayments, Sale, SaleId, Settlement, Stage, order_key};
use crate::rules::{Account, Line, Rule};
use crate::settings::practice;
use crate::tables::{Banking, Documents, Ledger, Nodes, Pools, Posted, Read, Sales, Stock};

pub(super) use set_off::set_order_off;
pub use unassigned::UNASSIGNED_RULES;
pub(super) use unassigned::follow_unassigned;

/// A desk begins to track an order's payments: earlier payouts are moved to payments in transit.
static FOLLOWED: Rule = Rule { name: "payment.followed/1", title: "Paid out before its capture was told:", lines: &[] };
/// A customer paid.
static CAPTURED: Rule = Rule { name: "payment.captured/1", title: "Captured for", lines: &[] };
/// A refund was paid.
static REFUNDED: Rule = Rule { name: "payment.refunded/1", title: "Paid back for", lines: &[] };
/// A customer's overpayment was returned.
static RETURNED: Rule = Rule { name: "payment.returned/1", title: "Paid back, beyond the price of", lines: &[] };
/// A refund is paid through the order whose returned goods paid for this order.
static FORWARDED: Rule = Rule { name: "payment.forwarded/1", title: "Owed on the exchanged order, for", lines: &[] };
/// A customer disputes a payment, or lost the dispute.
static DISPUTED: Rule = Rule { name: "payment.disputed/1", title: "Disputed for", lines: &[] };
/// The provider's fee.
static FEE: Rule = Rule { name: "payment.fee/1", title: "Fee of the provider for", lines: &[] };
/// Earlier rules booked a payment wrongly.
static CORRECTED: Rule =
    Rule { name: "books.payment-corrected/1", title: "Corrected by the present rules:", lines: &[] };

pub(super) fn payment_moved<B: Banking + Documents + Ledger + Nodes + Pools + Sales + Stock>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &PaymentMoved,
) -> Posted<(), B> {
    check_desk(incoming)?;
    if books.settings().practice < practice::PAYMENTS_AT_DESK {
        return Ok(());
    }
    RequestId::new(&fact.move_id).map_err(|reject| reject.field("move_id"))?;
    let document = format!("payment-move:{}", fact.move_id);
    // Practice 11 did not know these fields. A movement that it posted must be recognised when it comes again.
    let plain = &PaymentMoved {
        gift_card_program: String::new(),
        for_drawer: false,
        restated: false,
        at_provider: false,
        ..fact.clone()
    };
    let believes_desk = books.settings().practice >= practice::DESK_BELIEVED;
    let fact = if believes_desk { fact } else { plain };
    if believes_desk && fact.r#move() == PaymentMove::CardsTotalled {
        if is_new_document(books, &document, plain)? {
            gift_cards::cards_totalled(books, incoming.source, fact)?;
            books.put_document(document, fingerprint(plain));
        }
        return Ok(());
    }
    let is_of_card =
        matches!(fact.r#move(), PaymentMove::CardAtTill | PaymentMove::CardExpired | PaymentMove::CardWrittenOff);
    if is_of_card && books.settings().practice >= practice::SPLIT_TENDERS {
        return gift_cards::card_moved(books, incoming, fact);
    }
    let id = OrderId::new(&fact.order_id)?;
    if !is_new_document(books, &document, plain)? {
        return Ok(());
    }
    let (key, stamp) = (order_key(id.as_str()), incoming.stamp()?);
    let Some(sale) = books.sale(&key)? else {
        return Err(Wait::partner(Stage::Whole, "ORDER_NOT_KNOWN", key, format!("waits for order {id}")).into());
    };
    match (specified::<PaymentMove>(fact.r#move, "move")?, books.order_payments(id.as_str())?) {
        (PaymentMove::Followed, None) => follow(books, incoming.body.time_ms, (key, sale), &id, &stamp)?,
        (_, Some(payments)) if fact.restated => restated::correct(books, fact, (key, sale), payments, &stamp)?,
        // It is known, or its payments began before the desk told of them.
        (PaymentMove::Followed, Some(_)) | (_, None) => {}
        (what, Some(payments)) => take(books, (what, fact), (key, sale), payments, &stamp)?,
    }
    books.put_document(document, fingerprint(plain));
    Ok(())
}

/// Begins to track an order's payments. Earlier payouts have cleared the customer's debt. Their money now counts as in transit until the desk reports
/// its capture.
fn follow<B: Banking + Ledger + Sales>(
    books: &mut B,
    time_ms: i64,
    (key, mut sale): (SaleId, Sale),
    id: &OrderId,
    stamp: &Stamp,
) -> Read<(), B> {
    let payouts = std::mem::take(&mut sale.money.payouts);
    let (mut postings, mut transit_minor) = (Vec::new(), 0);
    for paid in &payouts {
        let (minor, transit) = (paid.amount_minor, chart_line(Role::PaymentsInTransit).name.to_owned());
        postings.extend([(cleared(paid.kind, ""), minor), (transit, -minor)].map(|(account, amount_minor)| Posting {
            account,
            amount_minor,
            order_id: id.to_string(),
            ..Posting::default()
        }));
        transit_minor -= minor;
    }
    let about = format!("{} order {id}", FOLLOWED.title);
    books.enter_postings(FOLLOWED.name, &sale.entity, sale.currency, stamp, about, postings)?;
    books.put_order_payments(OrderPayments {
        time_ms,
        order_id: id.to_string(),
        entity: sale.entity.clone(),
        currency: sale.currency,
        since: stamp.posting,
        payments: Vec::new(),
        forwards: BTreeMap::new(),
        payouts,
        transit_minor,
    });
    sale.money.at_desk = Some(DeskMoney::default());
    books.put_sale(key, sale);
    Ok(())
}

/// The payment of a movement, which may be new.
fn payment_of<'a>(payments: &'a mut OrderPayments, fact: &PaymentMoved) -> &'a mut OrderPayment {
    let known = payments.payments.iter().position(|payment| payment.payment_id == fact.payment_id);
    let at = known.unwrap_or_else(|| {
        payments.payments.push(OrderPayment { payment_id: fact.payment_id.clone(), ..OrderPayment::default() });
        payments.payments.len() - 1
    });
    let payment = &mut payments.payments[at];
    payment.provider = if fact.provider.is_empty() { String::new() } else { part(&fact.provider) };
    payment.reference.clone_from(&fact.reference);
    payment
}

/// Takes a movement of money.
fn take<B: Banking + Ledger + Nodes + Pools + Sales + Stock>(
    books: &mut B,
    (what, fact): (PaymentMove, &PaymentMoved),
    (key, mut sale): (SaleId, Sale),
    mut payments: OrderPayments,
    stamp: &Stamp,
) -> Posted<(), B> {
    let tender = specified::<PaymentTender>(fact.tender, "tender")?;
    OrderId::new(&fact.payment_id).map_err(|reject| reject.field("payment_id"))?;
    if currency(&fact.currency_code, "currency_code")? != sale.currency {
        let message = format!("order {} is in {}, its payment in {}", fact.order_id, sale.currency, fact.currency_code);
        return Err(Reject::new(Reason::CurrencyMismatch, message).field("currency_code").into());
    }
    if !(0..=MAX_AMOUNT_MINOR).contains(&fact.total_minor) {
        let message = format!("the total is {}: it is 0 to {MAX_AMOUNT_MINOR} minor units", fact.total_minor);
        return Err(Reject::new(Reason::InvalidValue, message).field("total_minor").into());
    }
    if tender == PaymentTender::Exchange {
        return forward(books, (what, fact), (key, sale), payments, stamp);
    }
    let is_own_card = tender == PaymentTender::GiftCard && !fact.gift_card_program.is_empty();
    let cards = is_own_card.then(|| gift_cards::program(books, &sale, &fact.gift_card_program)).transpose()?;
    let untaken_minor = payments.untaken_fee_minor().max(0);
    let payment = payment_of(&mut payments, fact);
    let known_minor = match what {
        PaymentMove::Unspecified
        | PaymentMove::Followed
        | PaymentMove::CardsTotalled
        | PaymentMove::CardAtTill
        | PaymentMove::CardExpired
        | PaymentMove::CardWrittenOff
        | PaymentMove::Captured => &mut payment.captured_minor,
        PaymentMove::Refunded | PaymentMove::Returned => &mut payment.refunded_minor,
        PaymentMove::Fee => &mut payment.fee_minor,
        PaymentMove::Disputed => &mut payment.disputed_minor,
    };
    let moved_minor = fact.total_minor - *known_minor;
    *known_minor = fact.total_minor;
    let (provider, reference) = (payment.provider.clone(), payment.reference.clone());
    let at_desk = sale.money.at_desk.get_or_insert_default();
    // Money comes in by captures, and goes out by all others.
    let (rule, in_minor) = match what {
        PaymentMove::Unspecified
        | PaymentMove::Followed
        | PaymentMove::CardsTotalled
        | PaymentMove::CardAtTill
        | PaymentMove::CardExpired
        | PaymentMove::CardWrittenOff
        | PaymentMove::Captured => {
            at_desk.captured_minor += moved_minor;
            (&CAPTURED, moved_minor)
        }
        PaymentMove::Refunded | PaymentMove::Returned => {
            at_desk.refunded_minor += moved_minor;
            (if what == PaymentMove::Returned { &RETURNED } else { &REFUNDED }, -moved_minor)
        }
        PaymentMove::Disputed => (&DISPUTED, -moved_minor),
        // Payouts may have had a part of it before.
        PaymentMove::Fee => (&FEE, untaken_minor - payments.untaken_fee_minor().max(0)),
    };
    if tender == PaymentTender::Waived && books.settings().practice >= practice::ONE_PAID_FIGURE {
        // Earlier practices did not count their waivers.
        sale.money.waived_minor = (sale.money.waived_minor + in_minor).max(0);
    }
    if fact.at_provider && books.settings().practice >= practice::ONE_PAID_FIGURE {
        sale.money.at_provider_minor = (sale.money.at_provider_minor - in_minor).max(0);
    }
    if !provider.is_empty() && !reference.is_empty() {
        books.put_payment_reference(&provider, &reference, &payments.order_id);
    }
    let of = Of { order_id: &fact.order_id, currency: sale.currency, stamp, rule, reason: "" };
    let holder = match tender {
        PaymentTender::Unspecified | PaymentTender::Card => {
            payments.transit_minor += in_minor;
            Some(MoneyHolder::of(&sale, Role::PaymentsInTransit))
        }
        PaymentTender::Cash => {
            let till = at_site(books, &fact.site, Role::CashClearing)?;
            if let Some(site) = till.node.as_ref().filter(|_| fact.for_drawer) {
                note_order_cash(books, (site, &fact.payment_id), sale.currency, stamp.posting, (in_minor, 0))?;
            }
            Some(till)
        }
        PaymentTender::Transfer => Some(MoneyHolder::of(&sale, Role::TransferClearing)),
        PaymentTender::Terminal => Some(at_site(books, &fact.site, Role::CardClearing)?),
        PaymentTender::GiftCard => match cards {
            Some(cards) => {
                gift_cards::note_spent(books, &cards, in_minor, &stamp.source)?;
                Some(gift_cards::spend(books, cards, in_minor, &of)?)
            }
            // A voucher books the card of another system.
            None => None,
        },
        // A refund for the same order is set off against the amount that nobody pays.
        PaymentTender::Waived if what == PaymentMove::Refunded => Some(MoneyHolder::of(&sale, owed_on(&sale))),
        PaymentTender::Waived | PaymentTender::Exchange => None,
    };
    let payment = payment_of(&mut payments, fact);
    if is_own_card || fact.for_drawer {
        payment.tracked_minor += in_minor;
    }
    if holder.is_none() && what == PaymentMove::Captured && books.settings().practice >= practice::DESK_BELIEVED {
        payment.unbooked_minor += in_minor;
    }
    if let Some(holder) = holder.filter(|_| in_minor != 0) {
        match what {
            PaymentMove::Disputed => dispute(books, &of, &holder, in_minor)?,
            PaymentMove::Fee => {
                enter(books, &of, &holder, (&holder.entity, format!("{PAYMENT_FEES}:{provider}")), in_minor)?;
            }
            PaymentMove::Unspecified
            | PaymentMove::Followed
            | PaymentMove::CardsTotalled
            | PaymentMove::CardAtTill
            | PaymentMove::CardExpired
            | PaymentMove::CardWrittenOff
            | PaymentMove::Captured
            | PaymentMove::Returned => {
                settle_debt(books, &of, &holder, (&key, &sale), (owed_on(&sale), in_minor))?;
            }
            PaymentMove::Refunded => {
                settle_debt(books, &of, &holder, (&key, &sale), (Role::RefundsPayable, in_minor))?;
            }
        }
    }
    books.put_order_payments(payments);
    books.put_sale(key, sale);
    Ok(())
}

/// Posts a change of the disputed amount. It falls when the dispute is won, or settles a refund. If a voucher has written the dispute off by then,
/// that loss is reversed.
fn dispute<B: Ledger>(books: &mut B, of: &Of<'_>, holder: &MoneyHolder, in_minor: i64) -> Read<(), B> {
    let mut recovered_minor = 0;
    if in_minor > 0 && books.settings().practice >= practice::DESK_BELIEVED {
        let open_minor = books.open_on(&holder.entity, DISPUTES, of.currency, of.order_id)?;
        recovered_minor = in_minor - open_minor.clamp(0, in_minor);
    }
    for (account, minor) in [(DISPUTES, in_minor - recovered_minor), (CHARGEBACK_LOSS, recovered_minor)] {
        if minor != 0 {
            enter(books, of, holder, (&holder.entity, account.to_owned()), minor)?;
        }
    }
    Ok(())
}

/// Moves money back to the order whose refund paid for this order. The customer is owed it on that order again.
fn forward<B: Banking + Ledger + Sales + Stock>(
    books: &mut B,
    (what, fact): (PaymentMove, &PaymentMoved),
    (key, mut sale): (SaleId, Sale),
    mut payments: OrderPayments,
    stamp: &Stamp,
) -> Posted<(), B> {
    let (old_id, old_key) = (&fact.payment_id, order_key(&fact.payment_id));
    if !matches!(what, PaymentMove::Refunded | PaymentMove::Returned) || old_key == key {
        let message = "money of an exchange only goes back, and to another order";
        return Err(Reject::new(Reason::InvalidValue, message).field("tender").into());
    }
    let Some(mut old) = books.sale(&old_key)? else {
        return Err(Wait::partner(Stage::Whole, "ORDER_NOT_KNOWN", old_key, format!("waits for order {old_id}")).into());
    };
    if old.currency != sale.currency {
        let message =
            format!("order {old_id} is in {}, the money that goes back to it in {}", old.currency, sale.currency);
        return Err(Reject::new(Reason::CurrencyMismatch, message).field("currency_code").into());
    }
    let minor = fact.total_minor - payments.forwards.insert(old_id.clone(), fact.total_minor).unwrap_or(0);
    sale.money.at_desk.get_or_insert_default().refunded_minor += minor;
    old.money.elsewhere_minor -= minor;
    if minor != 0 {
        let holder = MoneyHolder { order_id: Some(old_id.clone()), ..MoneyHolder::of(&old, Role::RefundsPayable) };
        let of = Of { order_id: &fact.order_id, currency: sale.currency, stamp, rule: &FORWARDED, reason: "" };
        let owed = if what == PaymentMove::Returned { owed_on(&sale) } else { Role::RefundsPayable };
        settle_debt(books, &of, &holder, (&key, &sale), (owed, -minor))?;
    }
    books.put_order_payments(payments);
    books.put_sale(old_key, old);
    books.put_sale(key, sale);
    Ok(())
}

/// The account that has the customer's debt for an order.
fn owed_on(sale: &Sale) -> Role {
    match sale.settlement {
        Settlement::Receivable => Role::AccountsReceivable,
        Settlement::Deposit | Settlement::Psp | Settlement::Cash | Settlement::Card => Role::PspClearing,
    }
}

/// Holder of the money that moved, and its account.
struct MoneyHolder {
    entity: LegalEntity,
    role: Role,
    node: Option<NodeId>,
    /// Program of a gift card; empty: none.
    program: String,
    /// Order under which the account holds the money; none: the movement's order.
    order_id: Option<String>,
}

impl MoneyHolder {
    /// An account of the entity that took an order.
    fn of(sale: &Sale, role: Role) -> Self {
        Self { entity: sale.entity.clone(), role, node: None, program: String::new(), order_id: None }
    }
}

/// Money in the till of a site.
fn at_site<B: Nodes>(books: &mut B, site: &str, role: Role) -> Posted<MoneyHolder, B> {
    let node = NodeId::new(site).map_err(|reject| reject.field("site"))?;
    let entity = registered(books, &node, Stage::Whole)?.entity;
    Ok(MoneyHolder { entity, role, node: Some(node), program: String::new(), order_id: None })
}

/// Entries of a movement.
struct Of<'a> {
    order_id: &'a str,
    currency: Currency,
    stamp: &'a Stamp,
    rule: &'static Rule,
    /// End of a correction's description; empty: none.
    reason: &'a str,
}

/// Posts an amount (positive in, negative out) against the debts of the order's sellers. Each seller takes up to its open amount, and the first
/// seller takes the rest.
fn settle_debt<B: Ledger + Sales + Stock>(
    books: &mut B,
    of: &Of<'_>,
    holder: &MoneyHolder,
    (key, sale): (&SaleId, &Sale),
    (role, in_minor): (Role, i64),
) -> Read<(), B> {
    let (name, entities) = (chart_line(role).name, sellers(books, key, sale)?);
    let open = entities.iter().map(|entity| books.open_on(entity, name, of.currency, of.order_id));
    let parts = spread(&open.collect::<Result<Vec<_>, _>>()?, in_minor);
    for (entity, part_minor) in entities.iter().zip(parts).filter(|(_, part_minor)| *part_minor != 0) {
        enter(books, of, holder, (entity, name.to_owned()), part_minor)?;
    }
    Ok(())
}

/// Splits an amount into parts. Each part is at most its open amount of the same sign, and the first part takes the rest.
fn spread(open: &[i64], mut left_minor: i64) -> Vec<i64> {
    let part = |open_minor: &i64| {
        let part_minor = (*open_minor).clamp(left_minor.min(0), left_minor.max(0));
        left_minor -= part_minor;
        part_minor
    };
    let mut parts: Vec<i64> = open.iter().map(part).collect();
    if let Some(first) = parts.first_mut() {
        *first += left_minor;
    }
    parts
}

/// Legal entities that may own an order's money: the holder of deposits, and the entities whose goods left.
fn sellers<B: Sales + Stock>(books: &mut B, key: &SaleId, sale: &Sale) -> Read<Vec<LegalEntity>, B> {
    let mut found = Vec::new();
    for number in &sale.lines {
        let line = books.sale_line(key, *number)?;
        for supply in line.iter().flat_map(|line| &line.supplies) {
            let seller = books.issue(&supply.issue)?.seller().clone();
            if !found.contains(&seller) {
                found.push(seller);
            }
        }
    }
    found.retain(|seller| *seller != sale.entity);
    // Prepaid money is all with the one that took the order.
    let at = if sale.settlement == Settlement::Deposit { 0 } else { found.len() };
    found.insert(at, sale.entity.clone());
    Ok(found)
}

/// Posts an amount (positive in, negative out) against an account of an entity.
fn enter<B: Ledger>(
    books: &mut B,
    of: &Of<'_>,
    holder: &MoneyHolder,
    (entity, account): (&LegalEntity, String),
    in_minor: i64,
) -> Read<(), B> {
    let program = holder.program.as_str();
    let name =
        |role, node, counterparty| Line { node, counterparty, program, ..Line::new() }.account(Account::Is(role), "");
    let posting = |account: String, node: Option<&NodeId>, amount_minor| {
        let (node, order_id) = (node.map(ToString::to_string).unwrap_or_default(), of.order_id.to_owned());
        Posting { account, amount_minor, node, order_id, ..Posting::default() }
    };
    let mut money = posting(name(holder.role, holder.node.as_ref(), None), holder.node.as_ref(), in_minor);
    if let Some(order_id) = &holder.order_id {
        money.order_id.clone_from(order_id);
    }
    let debt = posting(account, None, -in_minor);
    let about = || format!("{} order {}{}", of.rule.title, of.order_id, of.reason);
    let Of { currency, stamp, rule, .. } = *of;
    if *entity == holder.entity {
        return books.enter_postings(rule.name, entity, currency, stamp, about(), vec![money, debt]);
    }
    let owed = posting(name(Role::Intercompany, None, Some(entity)), None, -in_minor);
    let claim = posting(name(Role::Intercompany, None, Some(&holder.entity)), None, in_minor);
    books.enter_postings(rule.name, &holder.entity, currency, stamp, about(), vec![money, owed])?;
    books.enter_postings(rule.name, entity, currency, stamp, about(), vec![claim, debt])
}
