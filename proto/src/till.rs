//! Amounts and tenders of a till's sales and refunds, the same for facts with and without details. Nodes, finance and the desk use this code.

use crate::common::v1::{LinePrice, Tender};
use crate::feed::v1::{CounterRefundPaid, EntryBody, GiftCardLoad, SoldAtCounter, TenderKind, TenderPart};

/// Price that the customer pays for a line, tax included, minor units.
#[must_use]
pub fn paid_minor(price: &LinePrice) -> i64 {
    let LinePrice { sales_minor, discount_minor, manufacturer_coupon_minor, taxes, taxes_inside: _ } = price;
    let net = sales_minor.saturating_sub(*discount_minor).saturating_sub(*manufacturer_coupon_minor);
    taxes.iter().fold(net, |sum, tax| sum.saturating_add(tax.tax_minor)).max(0)
}

/// The number that a till prints for a document's id: `3-0042` for `till-1.3-0042.k7fq`. An id of another form is its own number.
#[must_use]
pub fn receipt_number(id: &str) -> &str {
    let mut parts = id.split('.');
    parts.nth(1).filter(|number| parse_receipt_number(number).is_some() && parts.next().is_some()).unwrap_or(id)
}

/// Series and count of a receipt's number, as people type it: `3-0042`, `3 42`.
#[must_use]
pub fn parse_receipt_number(text: &str) -> Option<(u32, u32)> {
    let (series, count) = text.split_once(['-', ' '])?;
    Some((series.trim().parse().ok()?, count.trim().parse().ok()?))
}

/// Sum of tenders, minor units.
#[must_use]
pub fn sum_minor<'a>(parts: impl IntoIterator<Item = &'a TenderPart>) -> i64 {
    parts.into_iter().fold(0, |sum, part| sum.saturating_add(part.amount_minor))
}

/// Sum of the tenders of one kind, minor units.
#[must_use]
pub fn sum_of_kind(parts: &[TenderPart], kind: TenderKind) -> i64 {
    sum_minor(parts.iter().filter(|part| part.kind() == kind))
}

/// The one tender that stands for these parts.
#[must_use]
pub fn summary(parts: &[TenderPart]) -> Tender {
    let are_all = |kind| parts.iter().all(|part| part.kind() == kind);
    if are_all(TenderKind::Cash) {
        Tender::Cash
    } else if are_all(TenderKind::Card) {
        Tender::Card
    } else {
        Tender::Split
    }
}

/// An amount in one tender, as parts. A tender that is not stated is cash.
#[must_use]
pub fn whole(tender: Tender, minor: i64) -> Vec<TenderPart> {
    let kind = match tender {
        Tender::Unspecified | Tender::Cash => TenderKind::Cash,
        Tender::Card => TenderKind::Card,
        Tender::Split => return Vec::new(),
    };
    if minor == 0 { Vec::new() } else { vec![TenderPart::new(kind, minor)] }
}

/// The parts in cash and by card, as another site needs to know them.
#[must_use]
pub fn money_parts(parts: &[TenderPart]) -> Vec<TenderPart> {
    let money = parts.iter().filter(|part| matches!(part.kind(), TenderKind::Cash | TenderKind::Card));
    money.map(|part| TenderPart { card_text: String::new(), ..part.clone() }).collect()
}

impl EntryBody {
    /// When the fact happened, milliseconds since 1970-01-01T00:00:00Z.
    #[must_use]
    pub fn happened_ms(&self) -> i64 {
        if self.happened_time_ms > 0 { self.happened_time_ms } else { self.time_ms }
    }
}

impl TenderPart {
    /// An amount of one kind.
    #[must_use]
    pub fn new(kind: TenderKind, amount_minor: i64) -> Self {
        Self { kind: kind.into(), amount_minor, ..Self::default() }
    }

    /// Change that the customer got, minor units.
    #[must_use]
    pub fn change_minor(&self) -> i64 {
        self.tendered_minor.saturating_sub(self.amount_minor).max(0)
    }
}

impl SoldAtCounter {
    /// Gift cards that were sold or topped up.
    #[must_use]
    pub fn loads(&self) -> &[GiftCardLoad] {
        self.details.as_ref().map(|details| details.gift_cards.as_slice()).unwrap_or_default()
    }

    /// Price of goods and gift cards, tax included, minor units.
    #[must_use]
    pub fn total_minor(&self) -> i64 {
        let goods = self.lines.iter().filter_map(|line| line.price.as_ref()).map(paid_minor);
        goods.chain(self.loads().iter().map(|load| load.amount_minor)).fold(0, i64::saturating_add)
    }

    /// Tenders, which add up to the total.
    #[must_use]
    pub fn tenders(&self) -> Vec<TenderPart> {
        match &self.details {
            Some(details) if !details.tenders.is_empty() => details.tenders.clone(),
            _ => whole(self.tender(), self.total_minor()),
        }
    }
}

impl CounterRefundPaid {
    /// Tenders, which add up to the amount.
    #[must_use]
    pub fn tenders(&self) -> Vec<TenderPart> {
        match &self.details {
            Some(details) if !details.tenders.is_empty() => details.tenders.clone(),
            _ => whole(self.tender(), self.amount_minor),
        }
    }
}
