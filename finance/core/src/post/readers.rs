//! Cards that a till's connected reader took. The provider pays them out one by one, so they leave the site's card takings, which banks pay by the
//! day, and wait as open items of their sale. A payout's line finds that sale by the payment's reference.

use stockmesh_proto::feed::v1::TenderPart;
use stockmesh_types::{Currency, LegalEntity, NodeId};

use crate::accounts::{PAYMENT_FEES, Role};
use crate::journal::Stamp;
use crate::records::{OfficeRecord, Price, payment_reference_key};
use crate::rules::{Amount, Line, Rule, cr, cr_general, dr, dr_general, rules};
use crate::settings::practice::{CARD_READERS, ONE_PAID_FIGURE};
use crate::tables::{Banking, Ledger, Read};

/// Stands for the provider in the keys of these references: a till does not know who runs its reader.
pub(crate) const AT_TILL: &str = "till";

rules! {
    READER_RULES;
    /// A card payment that the provider owes.
    READER_CHARGED "counter.reader/1" "Card reader," [
        dr(Role::PspClearing, Amount::Owed), cr(Role::CardClearing, Amount::Owed),
    ];
    /// A refund or void that the provider pays, and takes off a payout.
    READER_REFUNDED "counter.reader-refund/1" "Card reader," [
        dr(Role::CardClearing, Amount::Owed), cr(Role::RefundsPayable, Amount::Owed),
    ];
    /// The third decimal of a payment, which no card is charged.
    CHARGE_ROUNDED "counter.reader-rounding/1" "Rounding of a card reader," [
        dr_general(PAYMENT_FEES, Amount::Owed), cr(Role::PspClearing, Amount::Owed),
    ];
    /// The same of a refund.
    REFUND_ROUNDED "counter.reader-refund-rounding/1" "Rounding of a card reader," [
        dr(Role::RefundsPayable, Amount::Owed), cr_general(PAYMENT_FEES, Amount::Owed),
    ];
}

/// The tenders of a till's sale, void or refund.
pub(super) struct Cards<'a> {
    pub tenders: &'a [TenderPart],
    pub sale_id: &'a str,
    pub node: &'a NodeId,
    pub entity: &'a LegalEntity,
    pub currency: Currency,
}

impl Cards<'_> {
    pub(super) fn charged<B: Banking + Ledger>(&self, books: &mut B, stamp: &Stamp, about: &str) -> Read<(), B> {
        self.enter(books, [&READER_CHARGED, &CHARGE_ROUNDED], stamp, about)
    }

    pub(super) fn refunded<B: Banking + Ledger>(&self, books: &mut B, stamp: &Stamp, about: &str) -> Read<(), B> {
        self.enter(books, [&READER_REFUNDED, &REFUND_ROUNDED], stamp, about)
    }

    fn enter<B: Banking + Ledger>(
        &self,
        books: &mut B,
        [rule, rounding]: [&Rule; 2],
        stamp: &Stamp,
        about: &str,
    ) -> Read<(), B> {
        let is_practised = books.settings().practice >= CARD_READERS;
        for part in self.tenders.iter().filter(|part| is_practised && !part.reference.is_empty()) {
            // After an exchange, a refund goes to the payment of an earlier sale.
            let order_id = match books.referred(&payment_reference_key(AT_TILL, &part.reference))? {
                Some(OfficeRecord::PaymentReference(known)) => known.order_id,
                _ => {
                    books.put_payment_reference(AT_TILL, &part.reference, self.sale_id);
                    self.sale_id.to_owned()
                }
            };
            let line = |sales_minor| {
                let price = Price { sales_minor, ..Price::default() };
                [Line { node: Some(self.node), order_id: &order_id, price, ..Line::new() }]
            };
            books.enter(rule, self.entity, self.currency, stamp, about, &line(part.amount_minor))?;
            let rest_minor = part.amount_minor - self.currency.by_card_minor(part.amount_minor);
            // A marketplace names its payment like the sale, and uses no reader.
            if rest_minor != 0 && part.reference != self.sale_id && books.settings().practice >= ONE_PAID_FIGURE {
                books.enter(rounding, self.entity, self.currency, stamp, about, &line(rest_minor))?;
            }
        }
        Ok(())
    }
}
