//! Corrects payments that earlier rules booked wrongly or not at all. A desk restates its earlier payments once; each correction is an entry that
//! states its reason.
//!
//! Must not know: the set-off, which follows every fact.

use stockmesh_proto::convert::specified;
use stockmesh_proto::feed::v1::{PaymentMoved, PaymentTender};

use super::set_off::OpenAmounts;
use super::{CORRECTED, Of, at_site, enter, gift_cards, owed_on, settle_debt};
use crate::accounts::Role;
use crate::journal::Stamp;
use crate::period::Period;
use crate::post::incoming::fingerprint;
use crate::records::{OrderPayments, Sale, SaleId};
use crate::rules::{Account, Line};
use crate::tables::{Banking, Documents, Ledger, Nodes, Pools, Posted, Sales, Stock};

pub(super) fn correct<B: Banking + Documents + Ledger + Nodes + Pools + Sales + Stock>(
    books: &mut B,
    fact: &PaymentMoved,
    (key, sale): (SaleId, Sale),
    mut payments: OrderPayments,
    stamp: &Stamp,
) -> Posted<(), B> {
    // A desk that was restored may restate a payment again.
    let document = format!("payment-restated:{}", fact.payment_id);
    let payment = payments.payments.iter_mut().find(|payment| payment.payment_id == fact.payment_id);
    let (Some(payment), None) = (payment, books.document(&document)?) else {
        books.mark_changed_sale(&key);
        return Ok(());
    };
    let earlier_minor = payment.captured_minor - payment.refunded_minor - payment.tracked_minor;
    let of = |reason| Of { order_id: &fact.order_id, currency: sale.currency, stamp, rule: &CORRECTED, reason };
    match specified::<PaymentTender>(fact.tender, "tender")? {
        PaymentTender::GiftCard if !fact.gift_card_program.is_empty() => {
            let cards = gift_cards::program(books, &sale, &fact.gift_card_program)?;
            // Somebody may have booked the card by a voucher.
            let beyond_minor = OpenAmounts::of(books, &fact.order_id, &sale)?.beyond_minor;
            let minor = beyond_minor.max(-payment.refunded_minor).min(earlier_minor);
            if minor != 0 {
                let of = of(" was paid by a gift card");
                let holder = gift_cards::spend(books, cards, minor, &of)?;
                settle_debt(books, &of, &holder, (&key, &sale), (owed_on(&sale), minor))?;
            }
            payment.unbooked_minor = 0;
        }
        PaymentTender::GiftCard | PaymentTender::Waived => payment.unbooked_minor = payment.captured_minor,
        PaymentTender::Cash => {
            // No drawer expected this cash, so a count booked it again as a gain. Cash that lay in the safe made no gain.
            let till = at_site(books, &fact.site, Role::CashClearing)?;
            let account =
                Line { node: till.node.as_ref(), ..Line::new() }.account(Account::Is(Role::TillDifferences), "");
            let balances =
                books.balances_until(&till.entity, Period::of(books.open_day_from(&till.entity, stamp.posting)))?;
            let differences =
                balances.iter().find(|(name, currency, _)| *name == account && *currency == sale.currency);
            let minor = earlier_minor.min(differences.map_or(0, |(_, _, minor)| -minor));
            if minor > 0 {
                let of = of(" was paid in cash, which a drawer's count booked again as a gain");
                enter(books, &of, &till, (&till.entity, account), -minor)?;
            }
        }
        PaymentTender::Unspecified
        | PaymentTender::Card
        | PaymentTender::Terminal
        | PaymentTender::Transfer
        | PaymentTender::Exchange => {}
    }
    books.mark_changed_sale(&key);
    books.put_order_payments(payments);
    books.put_document(document, fingerprint(fact));
    Ok(())
}
