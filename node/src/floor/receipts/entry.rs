//! An entry of the till's journal: one sale, return, void, payment or drawer count, made from the fact that booked it.
//!
//! Must not know: how entries are stored or shown.

use stockmesh_proto::common::v1::{LinePrice, TaxLine, Tender};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{
    CounterSaleLine, DrawerCounted, EntryBody, GiftCardLoad, SaleUnits, SoldAtCounter, TenderKind, TenderPart,
};
pub(super) use stockmesh_proto::till::parse_receipt_number as parse_number;
pub use stockmesh_proto::till::receipt_number as number_of;
use stockmesh_types::{Charge, NodeId, share};

use crate::copies::items::SoldBundle;

/// Kinds of entries. The numbers are stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, prost::Enumeration)]
#[repr(i32)]
pub(in crate::floor) enum Kind {
    Sale = 0,
    Return = 1,
    Void = 2,
    /// A payment for an order, as the desk confirmed it to a page. The node has no fact of a card's.
    Payment = 3,
    /// Money for an order that entered or left a till. It has no receipt of its own.
    OrderMoney = 4,
    /// A drawer's count, for the day's report.
    Count = 5,
}

/// Amounts are positive as in the facts; [`Entry::sign`] gives their direction.
#[derive(Clone, PartialEq, prost::Message)]
pub(in crate::floor) struct Entry {
    #[prost(enumeration = "Kind", tag = "1")]
    pub kind: i32,
    /// Id of the document. A void has that of its sale.
    #[prost(string, tag = "2")]
    pub id: String,
    /// The sale of a return, or the order of a payment.
    #[prost(string, tag = "3")]
    pub origin: String,
    /// The customer's time, which is before `booked_ms` for a file or a till without Wi-Fi.
    #[prost(int64, tag = "4")]
    pub time_ms: i64,
    #[prost(int64, tag = "5")]
    pub booked_ms: i64,
    #[prost(string, tag = "6")]
    pub person: String,
    #[prost(string, tag = "7")]
    pub currency: String,
    /// Goods that came back with a receipt have a price only if the journal has their sale.
    #[prost(message, repeated, tag = "8")]
    pub lines: Vec<CounterSaleLine>,
    /// Names of the lines' goods on that day.
    #[prost(string, repeated, tag = "9")]
    pub names: Vec<String>,
    #[prost(message, repeated, tag = "10")]
    pub bundles: Vec<SoldBundle>,
    #[prost(message, repeated, tag = "11")]
    pub loads: Vec<GiftCardLoad>,
    #[prost(message, repeated, tag = "12")]
    pub tenders: Vec<TenderPart>,
    #[prost(message, repeated, tag = "13")]
    pub taxes: Vec<TaxLine>,
    #[prost(int64, tag = "14")]
    pub fee_minor: i64,
    /// The customer keeps the refunded goods.
    #[prost(bool, tag = "15")]
    pub kept: bool,
    /// The returned goods were sold at another site.
    #[prost(bool, tag = "16")]
    pub sold_elsewhere: bool,
    /// For each line of a return, its line in the sale, from 1; 0 or missing: the dearest.
    #[prost(uint32, repeated, tag = "17")]
    pub sale_lines: Vec<u32>,
    #[prost(message, optional, tag = "18")]
    pub count: Option<DrawerCounted>,
    /// Of a payment's order, ISO 8601; may be empty.
    #[prost(string, tag = "19")]
    pub promised_date: String,
    #[prost(bool, tag = "20")]
    pub is_pickup: bool,
}

pub(super) fn charge(line: &CounterSaleLine) -> Charge {
    line.price.as_ref().map(Charge::from).unwrap_or_default()
}

/// A line's amount after discounts, as the customer saw it.
pub(super) fn shown_minor(line: &CounterSaleLine) -> i64 {
    let charge = charge(line);
    charge.owed_minor() - if charge.taxes_inside { 0 } else { charge.tax_minor() }
}

/// A line's discounts as the customer saw them, by the promotion's name; empty: given by hand.
pub(super) fn discounts(line: &CounterSaleLine) -> Vec<(&str, i64)> {
    let mut found: Vec<_> = line.promotions.iter().map(|one| (one.name.as_str(), one.discount_minor)).collect();
    let Some(price) = &line.price else { return found };
    // A price states its discount without tax, so the unexplained rest is exact only to a minor unit.
    let rate_ppm: i128 = price.taxes.iter().filter(|_| price.taxes_inside).map(|tax| i128::from(tax.rate_ppm)).sum();
    let shown = (i128::from(price.discount_minor) * (1_000_000 + rate_ppm) + 500_000) / 1_000_000;
    let rest = i64::try_from(shown).unwrap_or(0) - found.iter().map(|(_, minor)| minor).sum::<i64>();
    if found.is_empty() || (rest > 2 && found.iter().all(|(name, _)| !name.is_empty())) {
        found.push(("", rest));
    }
    found.retain(|(_, minor)| *minor != 0);
    found
}

/// The taxes of a part of a line's charge.
fn taxes_of(line: &CounterSaleLine, part: &Charge) -> Vec<TaxLine> {
    let rates = line.price.iter().flat_map(|price| &price.taxes).zip(&part.taxes);
    rates
        .map(|(rate, tax)| TaxLine { taxable_minor: tax.taxable_minor, tax_minor: tax.tax_minor, ..rate.clone() })
        .collect()
}

impl Entry {
    /// The entry of a fact, if it moves a till's money.
    pub fn of(body: &EntryBody, node: &NodeId) -> Option<Self> {
        let person = body.principal.as_ref().map(|principal| principal.id.clone()).unwrap_or_default();
        let time_ms = body.happened_ms();
        let base = Self { time_ms, booked_ms: body.time_ms, person, ..Self::default() };
        Some(match body.fact.as_ref()? {
            Fact::SoldAtCounter(sale) => base.sold(sale),
            Fact::SaleRecorded(recorded) => base.sold(recorded.sale.as_ref()?),
            Fact::SaleVoided(void) => Self { kind: Kind::Void.into(), time_ms, ..base.sold(void.sale.as_ref()?) },
            Fact::CounterRefundPaid(paid) => {
                let line = |(n, units): (usize, &SaleUnits)| CounterSaleLine {
                    stock_key: units.stock_key.clone(),
                    quantity: units.quantity,
                    price: paid.prices.get(n).cloned(),
                    ..CounterSaleLine::default()
                };
                // The principal of an approved refund is the second person.
                let asker = paid.people.as_ref().and_then(|people| people.asked_by.as_ref());
                Self {
                    kind: Kind::Return.into(),
                    id: paid.refund_id.clone(),
                    origin: paid.sale_id.clone(),
                    person: asker.map_or(&base.person, |asker| &asker.id).clone(),
                    currency: paid.currency_code.clone(),
                    lines: paid.units.iter().enumerate().map(line).collect(),
                    taxes: paid.prices.iter().flat_map(|price| price.taxes.clone()).collect(),
                    sale_lines: paid.units.iter().map(|units| units.sale_line).collect(),
                    tenders: paid.tenders(),
                    fee_minor: paid.fee_minor,
                    kept: paid.return_ids.is_empty(),
                    sold_elsewhere: paid.sale_node != node.as_str(),
                    ..base
                }
            }
            Fact::RefundPaidOffline(paid) => {
                let kind = match paid.tender() {
                    Tender::Card => TenderKind::Card,
                    Tender::Split => TenderKind::Exchange,
                    Tender::Cash | Tender::Unspecified => TenderKind::Cash,
                };
                base.order_money(paid.refund_id.clone(), &paid.currency_code, TenderPart::new(kind, -paid.amount_minor))
            }
            Fact::CashMoved(moved) if !moved.payment_id.is_empty() => {
                let id = format!("{}.{}", moved.drawer, moved.movement_id);
                base.order_money(id, &moved.currency_code, TenderPart::new(TenderKind::Cash, moved.amount_minor))
            }
            Fact::DrawerCounted(count) => Self {
                kind: Kind::Count.into(),
                id: format!("{}.{}", count.drawer, count.count_id),
                time_ms: count.counted_time_ms,
                currency: count.currency_code.clone(),
                count: Some(count.clone()),
                ..base
            },
            _ => return None,
        })
    }

    fn order_money(self, id: String, currency: &str, tender: TenderPart) -> Self {
        Self { kind: Kind::OrderMoney.into(), id, currency: currency.to_owned(), tenders: vec![tender], ..self }
    }

    pub fn sold(self, sale: &SoldAtCounter) -> Self {
        Self {
            id: sale.sale_id.clone(),
            time_ms: if sale.sold_time_ms > 0 { sale.sold_time_ms.min(self.time_ms) } else { self.time_ms },
            currency: sale.currency_code.clone(),
            lines: sale.lines.clone(),
            loads: sale.loads().to_vec(),
            tenders: sale.tenders(),
            taxes: sale.lines.iter().flat_map(|line| taxes_of(line, &charge(line))).collect(),
            ..self
        }
    }

    /// Gives returned goods their share of the sale's prices and taxes by finance's rule: those of their line, or else the dearest.
    pub fn price_return(&mut self, sale: &Self, earlier: &[Self]) {
        let mut sold: Vec<(&CounterSaleLine, u32, i64)> =
            sale.lines.iter().zip(1..).map(|(line, n)| (line, n, 0)).collect();
        let each = |of: &CounterSaleLine, other: &CounterSaleLine| {
            i128::from(charge(of).owed_minor()) * i128::from(other.quantity)
        };
        sold.sort_by(|(a, ..), (b, ..)| each(b, a).cmp(&each(a, b)));
        let mut take = |(back, named): (&CounterSaleLine, u32)| {
            let (mut left, mut parts) = (back.quantity, Vec::new());
            for (line, _, returned) in
                sold.iter_mut().filter(|(line, n, _)| line.stock_key == back.stock_key && [0, *n].contains(&named))
            {
                let quantity = left.min(line.quantity - *returned);
                if quantity > 0 {
                    let part = charge(line).part(*returned, *returned + quantity, line.quantity).net();
                    let (sales_minor, taxes) = (part.sales_minor, taxes_of(line, &part));
                    let price = LinePrice { sales_minor, taxes, taxes_inside: true, ..LinePrice::default() };
                    parts.push(CounterSaleLine { quantity, price: Some(price), ..back.clone() });
                    (left, *returned) = (left - quantity, *returned + quantity);
                }
            }
            parts.extend((left > 0).then(|| CounterSaleLine { quantity: left, ..back.clone() }));
            parts
        };
        for line in earlier.iter().filter(|one| !one.kept && !one.sold_elsewhere).flat_map(Self::numbered_lines) {
            take(line);
        }
        let named = self.numbered_lines().zip(&self.names);
        let priced: Vec<_> = named
            .flat_map(|(line, name)| take(line).into_iter().map(move |part| (part, name.clone(), line.1)))
            .collect();
        (self.lines, self.names, self.sale_lines) = priced.into_iter().collect();

        let whole: i64 = self.lines.iter().map(|line| charge(line).owed_minor().max(0)).sum();
        let spread_minor = if self.kept { self.total_minor() } else { self.fee_minor };
        let mut at = 0;
        for line in &self.lines {
            let full = charge(line);
            let to = at + full.owed_minor().max(0);
            let portion = full.portion(share(spread_minor, at, to, whole.max(1)));
            self.taxes.extend(taxes_of(line, &if self.kept { portion } else { full.less(&portion) }));
            at = to;
        }
        // Money that goes back to a card of the sale must not disclose that card's number.
        for card in self.tenders.iter_mut().filter_map(|tender| tender.card.as_mut()) {
            if sale.tenders.iter().filter_map(|paid| paid.card.as_ref()).any(|paid| paid.ending == card.ending) {
                card.sealed.clear();
            }
        }
    }

    fn numbered_lines(&self) -> impl Iterator<Item = (&CounterSaleLine, u32)> {
        self.lines.iter().zip(self.sale_lines.iter().copied().chain(std::iter::repeat(0)))
    }

    /// The id that the entries of one receipt share.
    pub fn receipt(&self) -> &str {
        self.id.strip_suffix(".r").filter(|_| self.kind() == Kind::Return).unwrap_or(&self.id)
    }

    pub fn number(&self) -> &str {
        if self.kind() == Kind::Payment { &self.origin } else { number_of(&self.id) }
    }

    /// Name of the drawer; empty: the id names none.
    pub fn till(&self) -> &str {
        self.id.split_once('.').map_or("", |(drawer, _)| drawer)
    }

    pub fn sign(&self) -> i64 {
        if matches!(self.kind(), Kind::Return | Kind::Void) { -1 } else { 1 }
    }

    pub fn total_minor(&self) -> i64 {
        self.tenders.iter().map(|tender| tender.amount_minor).sum()
    }

    /// The total without gift cards that were sold.
    pub fn goods_minor(&self) -> i64 {
        self.total_minor() - self.loads.iter().map(|load| load.amount_minor).sum::<i64>()
    }

    /// Goods of an order came back, and their price pays for a sale.
    pub fn is_order_exchange(&self) -> bool {
        self.kind() == Kind::OrderMoney && self.tenders.iter().any(|tender| tender.kind() == TenderKind::Exchange)
    }

    pub fn has_cash(&self) -> bool {
        self.tenders.iter().any(|tender| tender.kind() == TenderKind::Cash && tender.amount_minor != 0)
    }
}
