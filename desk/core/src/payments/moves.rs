//! Money movements of a payment, as reported to finance: each movement once, with the resulting total.

use stockmesh_proto::common::v1::Money;
use stockmesh_proto::feed::v1::{OrderCash, PaymentMove, PaymentMoved, PaymentTender};

use super::forwards::arrived_minor;
use super::ledger::{Amounts, Command, Kind, Outcome, Payment, Verb};
use super::overpaid::OVERPAID;
use super::provider_refunds::AT_PROVIDER;

/// Refund that changed a payment.
#[derive(Clone, Copy, Debug, Default)]
pub struct Refund<'a> {
    /// The provider's reference; may be empty.
    pub reference: &'a str,
    /// Cause of the command.
    pub cause: &'a str,
}

/// The movement that announces that the desk tracks an order's payments from now on.
#[must_use]
pub fn followed(order_id: &str) -> PaymentMoved {
    PaymentMoved { order_id: order_id.to_owned(), r#move: PaymentMove::Followed.into(), ..PaymentMoved::default() }
}

fn going_back(cause: &str) -> PaymentMove {
    if cause == OVERPAID { PaymentMove::Returned } else { PaymentMove::Refunded }
}

/// The movement of a completed forward. `commands`: all commands of its order, including this command.
#[must_use]
pub fn forwarded(command: &Command, commands: &[Command], currency_code: &str) -> PaymentMoved {
    PaymentMoved {
        order_id: command.order_id.clone(),
        payment_id: command.payment_id.clone(),
        tender: PaymentTender::Exchange.into(),
        r#move: going_back(&command.cause).into(),
        currency_code: currency_code.to_owned(),
        amount_minor: command.amount_minor,
        total_minor: arrived_minor(commands, &command.payment_id),
        ..PaymentMoved::default()
    }
}

/// Movements that lead from earlier amounts of a payment to the present ones. The caller gives each an id.
#[must_use]
pub fn moves(before: &Amounts, payment: &Payment, refund: Refund<'_>) -> Vec<PaymentMoved> {
    let after = &payment.amounts;
    let tender = match payment.kind {
        Kind::Card => PaymentTender::Card,
        Kind::GiftCard => PaymentTender::GiftCard,
        // Invoiced by finance.
        Kind::Account => return Vec::new(),
        Kind::Cash => PaymentTender::Cash,
        Kind::Terminal => PaymentTender::Terminal,
        Kind::Transfer => PaymentTender::Transfer,
        Kind::Waived => PaymentTender::Waived,
    };
    let back = going_back(refund.cause);
    let all = [
        (PaymentMove::Captured, before.captured_minor, after.captured_minor),
        (PaymentMove::Fee, before.fee_minor, after.fee_minor),
        (back, before.refunded_minor, after.refunded_minor),
        (PaymentMove::Disputed, before.disputed_minor, after.disputed_minor),
    ];
    let moved = all.into_iter().filter(|(_, before, after)| before != after);
    moved
        .map(|(what, before_minor, total_minor)| PaymentMoved {
            order_id: payment.order_id.clone(),
            payment_id: payment.payment_id.clone(),
            tender: tender.into(),
            r#move: what.into(),
            provider: payment.provider.clone(),
            reference: payment.reference.clone(),
            refund_reference: if what == back { refund.reference.to_owned() } else { String::new() },
            site: payment.site.clone(),
            currency_code: payment.currency_code.clone(),
            amount_minor: total_minor - before_minor,
            total_minor,
            for_drawer: payment.kind == Kind::Cash,
            at_provider: what == back && refund.cause == AT_PROVIDER,
            ..PaymentMoved::default()
        })
        .collect()
}

/// Cash that came into a site or left it since `before`, with an id that stays the same when a restored desk records that cash again.
#[must_use]
pub fn drawer_cash(before: &Amounts, payment: &Payment) -> Option<(String, OrderCash)> {
    let Payment { payment_id, kind, currency_code, amounts: after, .. } = payment;
    let minor = (after.captured_minor - after.refunded_minor) - (before.captured_minor - before.refunded_minor);
    (*kind == Kind::Cash && minor != 0).then(|| {
        let amount = Some(Money { currency_code: currency_code.clone(), minor });
        let id = format!("cash:{payment_id}:{}:{}", after.captured_minor, after.refunded_minor);
        (id, OrderCash { payment_id: payment_id.clone(), amount })
    })
}

/// The report of a gift card program's total: the sum of its cards' balances.
#[must_use]
pub fn cards_totalled(program: &str, currency_code: &str, total_minor: i64) -> PaymentMoved {
    PaymentMoved {
        r#move: PaymentMove::CardsTotalled.into(),
        gift_card_program: program.to_owned(),
        currency_code: currency_code.to_owned(),
        total_minor,
        ..PaymentMoved::default()
    }
}

/// Reports an order again, so that finance can correct what earlier releases booked: first its payments without a provider, then the order itself.
#[must_use]
pub fn restatement(order_id: &str, payments: &[Payment]) -> Vec<PaymentMoved> {
    let own = payments.iter().filter(|payment| matches!(payment.kind, Kind::GiftCard | Kind::Cash | Kind::Waived));
    let moved = own.flat_map(|payment| moves(&Amounts::default(), payment, Refund::default()));
    let captures = moved.filter(|moved| moved.r#move() == PaymentMove::Captured);
    captures
        .chain([followed(order_id)])
        .map(|moved| PaymentMoved { amount_minor: 0, restated: true, ..moved })
        .collect()
}

/// Restates a payment's refunded total after the provider refused a refund; `None` for any other answer. A lost desk may have reported that
/// refund as paid before it bounced. Finance books by totals, so it reverses such a refund and otherwise books nothing.
#[must_use]
pub fn restated(payment: &Payment, command: &Command, outcome: &Outcome) -> Option<PaymentMoved> {
    if command.verb != Verb::Refund || !matches!(outcome, Outcome::Refused { .. } | Outcome::Disputed { .. }) {
        return None;
    }
    let if_paid = Amounts { refunded_minor: payment.amounts.refunded_minor + command.amount_minor, ..payment.amounts };
    let moved = moves(&if_paid, payment, Refund { reference: "", cause: &command.cause }).pop()?;
    Some(PaymentMoved { amount_minor: 0, ..moved })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_amount_moves_by_itself() {
        let amounts = Amounts { captured_minor: 5_000, fee_minor: 95, ..Amounts::default() };
        let mut payment =
            Payment { payment_id: "p-1".into(), provider: "stripe".into(), amounts, ..Payment::default() };
        let told = |before: &Amounts, payment: &Payment, refund: Refund<'_>| -> Vec<(PaymentMove, i64, i64)> {
            let moves = moves(before, payment, refund);
            moves.iter().map(|one| (one.r#move(), one.amount_minor, one.total_minor)).collect()
        };
        let none = Refund::default();
        let captured = told(&Amounts::default(), &payment, none);
        assert_eq!(captured, [(PaymentMove::Captured, 5_000, 5_000), (PaymentMove::Fee, 95, 95)]);
        let before = payment.amounts;
        payment.amounts.refunded_minor = 1_200;
        assert_eq!(told(&before, &payment, Refund { reference: "re_1", cause: "refund r-1" }).len(), 1);
        assert_eq!(told(&before, &payment, Refund { reference: "", cause: OVERPAID })[0].0, PaymentMove::Returned);
        // It came back to the provider.
        assert_eq!(told(&payment.amounts, &Payment { amounts: before, ..payment.clone() }, none)[0].1, -1_200);
        assert!(told(&payment.amounts, &payment, none).is_empty());
        let invoiced = Payment { kind: Kind::Account, ..payment };
        assert!(moves(&Amounts::default(), &invoiced, none).is_empty());
    }

    #[test]
    fn a_refused_refund_restates_the_total_and_moves_no_money() {
        let amounts = Amounts { captured_minor: 5_000, refunded_minor: 700, ..Amounts::default() };
        let payment = Payment { payment_id: "p-1".into(), provider: "stripe".into(), amounts, ..Payment::default() };
        let refund = Command {
            number: 3,
            order_id: "o-1".into(),
            payment_id: "p-1".into(),
            verb: Verb::Refund,
            amount_minor: 1_200,
            last: false,
            cause: "refund r-1".into(),
            step: crate::payments::Step::Refused,
            key: "k-3".into(),
            reference: String::new(),
            attempts: 1,
            next_ms: 0,
            trouble: String::new(),
            created_ms: 0,
        };
        let refused = Outcome::Refused { why: "the card is closed".into() };
        let moved = restated(&payment, &refund, &refused).expect("a restatement");
        assert_eq!((moved.r#move(), moved.amount_minor, moved.total_minor), (PaymentMove::Refunded, 0, 700));
        assert_eq!(restated(&payment, &refund, &Outcome::Refunded { reference: "re_1".into(), minor: 1_200 }), None);
        assert_eq!(restated(&payment, &Command { verb: Verb::Capture, ..refund }, &refused), None);
    }
}
