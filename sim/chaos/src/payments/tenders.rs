//! Gift cards and cash at the desk: the balances of its own cards, and its messages to drawers.

use std::collections::BTreeMap;

use stockmesh_desk_core::payments::{Amounts, Kind, Payment, drawer_cash};
use stockmesh_proto::common::v1::{Principal, PrincipalKind};
use stockmesh_proto::entry::Head;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    EntryBody, OfficeFact, OrderCash, PaymentMoved, PaymentTender, VoucherLine, VoucherLineKind, VoucherRecorded,
    VoucherTender,
};
use stockmesh_types::{FeedId, LogTime};

use super::super::ledger::Ledger;
use super::super::workload::request_id;
use super::super::{Checked, Mutant};
use super::Payments;

/// Program of the desk's gift cards.
const PROGRAM: &str = "Main";
/// Sum of their balances at the start, minor units.
const OPENING_MINOR: i64 = 1_000_000_000;

/// Messages to drawers by site and id. A site takes each id once.
pub(super) type DrawerMessages = BTreeMap<(String, String), OrderCash>;

/// Whether the desk keeps the balance of a payment's gift card. The other cards are another system's.
pub(in super::super) fn is_own_card(asked_minor: i64) -> bool {
    asked_minor % 3 != 0
}

fn held_minor(payment: &Payment) -> i64 {
    payment.amounts.captured_minor - payment.amounts.refunded_minor
}

/// Books the opening balances of the gift cards. The voucher has a feed of its own, so that the office's work is the same as without it.
pub(in super::super) fn move_cards_in(ledger: &mut Ledger, now_ms: i64) -> Checked {
    let line = VoucherLine {
        kind: VoucherLineKind::GiftCardSold.into(),
        amount_minor: OPENING_MINOR,
        program: PROGRAM.to_owned(),
        tender: VoucherTender::Opening.into(),
        ..VoucherLine::default()
    };
    let date = LogTime(now_ms).date().to_string();
    let voucher = VoucherRecorded {
        voucher_id: "gift-cards".to_owned(),
        entity: "uk".to_owned(),
        currency_code: "GBP".to_owned(),
        date: date.clone(),
        bank: String::new(),
        reason: "opening balances".to_owned(),
        lines: vec![line],
    };
    let body = EntryBody {
        time_ms: now_ms,
        business_date: date,
        principal: Some(Principal { kind: PrincipalKind::User.into(), id: "ann".to_owned() }),
        request_id: request_id(now_ms, u64::from(u32::MAX)),
        fact: Some(Fact::OfficeFact(OfficeFact {
            document: Some(Document::VoucherRecorded(voucher)),
            ..OfficeFact::default()
        })),
        ..EntryBody::default()
    };
    let (feed, mut head) =
        (FeedId { participant: "office/move-in".to_owned(), destination: String::new(), epoch: 1 }, Head::START);
    ledger.post(now_ms, &feed, &[head.append(&feed, &body)])?;
    ledger.write()
}

impl Payments {
    /// Names the program in a movement of a gift card that the desk keeps.
    pub(super) fn name_program(&mut self, moved: &mut PaymentMoved) {
        let payment = self.kept.orders.get_mut(&moved.order_id).and_then(|paid| paid.payment(&moved.payment_id));
        let is_own = payment.is_some_and(|payment| is_own_card(payment.amounts.asked_minor));
        if moved.tender() == PaymentTender::GiftCard && is_own && self.mutant != Mutant::DeskHidesGiftCards {
            PROGRAM.clone_into(&mut moved.gift_card_program);
        }
    }

    /// Sends the change of a cash payment to its site.
    pub(super) fn tell_drawer(&mut self, before: &Amounts, payment: &Payment) {
        if let Some((id, cash)) = drawer_cash(before, payment).filter(|_| self.mutant != Mutant::DeskTellsNoDrawer) {
            self.to_drawers.entry((payment.site.clone(), id)).or_insert(cash);
        }
    }

    /// Messages to a site's drawer.
    pub(in super::super) fn drawer_messages(&self, site: &str) -> Vec<OrderCash> {
        self.to_drawers.iter().filter(|((to, _), _)| to == site).map(|(_, cash)| cash.clone()).collect()
    }

    /// Payments of a kind, for orders that were placed or for those that never were.
    fn of_kind(&self, kind: Kind, is_placed: bool) -> impl Iterator<Item = &Payment> {
        let orders = self.kept.orders.values().filter(move |paid| paid.is_told == is_placed);
        orders.flat_map(|paid| &paid.payments).filter(move |payment| payment.kind == kind)
    }

    /// Cash that a site holds for such orders, minor units.
    pub(in super::super) fn cash_minor(&self, site: &str, is_placed: bool) -> i64 {
        self.of_kind(Kind::Cash, is_placed).filter(|payment| payment.site == site).map(held_minor).sum()
    }

    /// Sum of the balances of the desk's gift cards, minor units. Amounts for orders that were never placed count as unspent.
    pub(in super::super) fn card_balances_minor(&self) -> i64 {
        let own = self.of_kind(Kind::GiftCard, true).filter(|payment| is_own_card(payment.amounts.asked_minor));
        OPENING_MINOR - own.map(held_minor).sum::<i64>()
    }

    /// Orders whose payments the desk keeps.
    pub(in super::super) fn orders(&self) -> Vec<String> {
        self.kept.orders.keys().cloned().collect()
    }
}
