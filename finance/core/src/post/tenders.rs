//! Tenders of a till's sales and refunds.
//!
//! A split sale's revenue is posted against the site's till clearing account, and a second entry moves cash and card payments out of
//! it. Amounts of gift cards stay there until the desk reports them (`order_payments::gift_cards`), so only the desk changes the cards' liability.
//! The credit of an exchange waits on the same account between the return and its sale.

use std::borrow::Cow;

use stockmesh_proto::common::v1::Tender;
use stockmesh_proto::convert::{MAX_AMOUNT_MINOR, specified};
use stockmesh_proto::feed::v1::{CounterRefundPaid, SoldAtCounter, TenderKind, TenderPart};
use stockmesh_proto::till::sum_minor;
use stockmesh_types::{Currency, LegalEntity, NodeId, Reason, Reject};

use crate::accounts::Role;
use crate::journal::Stamp;
use crate::records::{Price, Settlement};
use crate::rules::{Amount, Line, Rule, cr, dr_settlement, rules};
use crate::settings::Settings;
use crate::settings::practice::SPLIT_TENDERS;
use crate::tables::{Ledger, Read};

rules! {
    TENDER_RULES;
    /// Cash and card payments of a split sale; negative for its void.
    COUNTER_TENDERS "counter.tenders/1" "Tenders of" [
        dr_settlement(Amount::Owed), cr(Role::TillClearing, Amount::Owed),
    ];
}

/// The one tender of a fact.
pub(super) fn tender(wire: i32) -> Result<Settlement, Reject> {
    match specified::<Tender>(wire, "tender")? {
        Tender::Unspecified | Tender::Cash => Ok(Settlement::Cash),
        Tender::Card => Ok(Settlement::Card),
        Tender::Split => {
            Err(Reject::new(Reason::UnspecifiedEnum, "the tender is neither cash nor card").field("tender"))
        }
    }
}

fn is_split(settings: &Settings, tender: Tender) -> bool {
    tender == Tender::Split && settings.practice >= SPLIT_TENDERS
}

/// The account of each tender, with its amount.
fn accounts(parts: &[TenderPart], total_minor: i64) -> Result<Vec<(Role, i64)>, Reject> {
    if sum_minor(parts) != total_minor || parts.iter().any(|part| !(1..=MAX_AMOUNT_MINOR).contains(&part.amount_minor))
    {
        let message = format!("the tenders are not positive amounts that add up to {total_minor}");
        return Err(Reject::new(Reason::TendersDiffer, message).field("details.tenders"));
    }
    let account = |part: &TenderPart| {
        let role = match specified(part.kind, "details.tenders.kind")? {
            TenderKind::Unspecified | TenderKind::Cash => Role::CashClearing,
            TenderKind::Card => Role::CardClearing,
            TenderKind::GiftCard | TenderKind::StoreCredit | TenderKind::Exchange => Role::TillClearing,
        };
        Ok((role, part.amount_minor))
    };
    parts.iter().map(account).collect()
}

pub(super) fn refund_tenders(settings: &Settings, fact: &CounterRefundPaid) -> Result<Vec<(Role, i64)>, Reject> {
    if is_split(settings, fact.tender()) {
        return accounts(&fact.tenders(), fact.amount_minor);
    }
    Ok(vec![(tender(fact.tender)?.role(), fact.amount_minor)])
}

/// A sale without the fields that no posting depends on. Release 0.2.0 drops them, and a sale that it posted must be recognised when it comes again.
pub(super) fn as_known(fact: &SoldAtCounter) -> Cow<'_, SoldAtCounter> {
    let mut known = Cow::Borrowed(fact);
    if fact.details.is_some() && fact.tender() != Tender::Split {
        known.to_mut().details = None;
    }
    if fact.lines.iter().any(|line| !line.promotions.is_empty() || !line.bundle.is_empty()) {
        for line in &mut known.to_mut().lines {
            line.promotions.clear();
            line.bundle.clear();
        }
    }
    known
}

/// As [`as_known`], for a refund.
pub(super) fn refund_as_known(fact: &CounterRefundPaid) -> CounterRefundPaid {
    let details = fact.details.clone().filter(|_| fact.tender() == Tender::Split);
    CounterRefundPaid { details, prices: Vec::new(), ..fact.clone() }
}

/// The checked tenders of a split sale.
pub(super) struct Split<'a> {
    sale_id: &'a str,
    accounts: Vec<(Role, i64)>,
}

impl<'a> Split<'a> {
    /// `None`: one tender paid for nothing but goods.
    pub(super) fn of(settings: &Settings, fact: &'a SoldAtCounter) -> Result<Option<Self>, Reject> {
        if !is_split(settings, fact.tender()) {
            return Ok(None);
        }
        Ok(Some(Self { sale_id: &fact.sale_id, accounts: accounts(&fact.tenders(), fact.total_minor())? }))
    }

    /// `sign` is -1 for a void.
    pub(super) fn enter<B: Ledger>(
        &self,
        books: &mut B,
        (node, entity): (&NodeId, &LegalEntity),
        currency: Currency,
        stamp: &Stamp,
        about: &str,
        sign: i64,
    ) -> Read<(), B> {
        let line = |&(settlement, minor): &(Role, i64)| Line {
            node: Some(node),
            order_id: self.sale_id,
            settlement,
            price: Price { sales_minor: sign * minor, ..Price::default() },
            ..Line::new()
        };
        let lines: Vec<_> = self.accounts.iter().filter(|(role, _)| *role != Role::TillClearing).map(line).collect();
        books.enter(&COUNTER_TENDERS, entity, currency, stamp, about, &lines)
    }
}
