//! Cards that a till's connected reader took. The provider pays them out one by one, so they leave the site's card takings, which banks pay by the
//! day, and wait as open items of their sale. A payout's line finds that sale by the payment's reference.

use stockmesh_proto::feed::v1::TenderPart;
use stockmesh_types::{Currency, LegalEntity, NodeId};

use crate::accounts::Role;
use crate::journal::Stamp;
use crate::records::{OfficeRecord, Price, payment_reference_key};
use crate::rules::{Amount, Line, Rule, cr, dr, rules};
use crate::settings::practice::CARD_READERS;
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
        self.enter(books, &READER_CHARGED, stamp, about)
    }

    pub(super) fn refunded<B: Banking + Ledger>(&self, books: &mut B, stamp: &Stamp, about: &str) -> Read<(), B> {
        self.enter(books, &READER_REFUNDED, stamp, about)
    }

    fn enter<B: Banking + Ledger>(&self, books: &mut B, rule: &Rule, stamp: &Stamp, about: &str) -> Read<(), B> {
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
            let price = Price { sales_minor: part.amount_minor, ..Price::default() };
            let line = Line { node: Some(self.node), order_id: &order_id, price, ..Line::new() };
            books.enter(rule, self.entity, self.currency, stamp, about, &[line])?;
        }
        Ok(())
    }
}
