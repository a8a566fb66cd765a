//! Treasury staff of the finance office. They handle vouchers, currencies and customers who buy on account. They also let a month close without a
//! feed that is unreachable.
//!
//! Must not know: how the documents are posted. The state of documents is read from the office's feed, as other consumers read it.

use std::collections::{BTreeMap, BTreeSet};

use rand::RngExt;
use rand::rngs::StdRng;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    CurrenciesRevalued, CurrencyExchanged, CustomerDetails, CustomerDetailsSet, CustomerTermsApproved,
    CustomerTermsProposed, CutOffAccrued, DunningNoticeSent, ExchangeRate, ExchangeRatesReceived, JournalApproved,
    JournalPrepared, VoucherApproved, VoucherLine, VoucherLineKind, VoucherRecorded, VoucherRejected, VoucherTender,
};
use stockmesh_types::BusinessDate;

use super::{SITES, one_of};

/// A legal entity and a month.
type Period = (String, String);

/// Documents that may have follow-up documents.
#[derive(Default)]
pub(super) struct Treasury {
    /// Vouchers that nobody else has decided about.
    vouchers: Vec<String>,
    /// Customers whose terms somebody proposed, by entity.
    proposed: Vec<(String, String)>,
    journals: BTreeMap<String, Period>,
    posted: Vec<(String, Period)>,
}

/// Documents and months that await a decision, according to finance's lists.
#[derive(Default)]
pub(super) struct Waiting {
    pub(super) vouchers: BTreeSet<String>,
    /// Soft-closed months.
    pub(super) months: BTreeSet<Period>,
}

fn month(date: &str) -> String {
    date.get(..7).unwrap_or_default().to_owned()
}

impl Treasury {
    pub(super) fn hear(&mut self, document: &Document) {
        match document {
            Document::VoucherRecorded(one) => self.vouchers.push(one.voucher_id.clone()),
            Document::VoucherApproved(VoucherApproved { voucher_id, .. })
            | Document::VoucherRejected(VoucherRejected { voucher_id, .. }) => {
                self.vouchers.retain(|known| known != voucher_id);
            }
            Document::CustomerTermsProposed(one) => self.proposed.push((one.entity.clone(), one.customer.clone())),
            Document::CustomerTermsApproved(one) => {
                self.proposed.retain(|(entity, customer)| (entity, customer) != (&one.entity, &one.customer));
            }
            Document::JournalPrepared(JournalPrepared { journal_id, entity, date, .. }) => {
                self.journals.insert(journal_id.clone(), (entity.clone(), month(date)));
            }
            Document::JournalApproved(JournalApproved { journal_id, .. }) => {
                self.posted.extend(self.journals.remove(journal_id).map(|period| (journal_id.clone(), period)));
            }
            _ => {}
        }
    }

    /// Drops documents and months that no longer await a decision.
    pub(super) fn look(&mut self, waiting: &Waiting) {
        self.vouchers.retain(|voucher| waiting.vouchers.contains(voucher));
        self.posted.retain(|(_, period)| waiting.months.contains(period));
    }

    /// Draws a document to submit; `first` prepares, and `second` decides.
    pub(super) fn draw<'a>(
        &self,
        random: &mut StdRng,
        today: BusinessDate,
        number: u64,
        (first, second): (&'a str, &'a str),
        orders: &[String],
    ) -> Option<(&'a str, Document)> {
        let date = today.to_string();
        let (site, entity) = *one_of(random, &SITES)?;
        let entity = entity.to_owned();
        let minor = random.random_range(1..9_000);
        let reason = || "as agreed".to_owned();
        Some(match random.random_range(0..24) {
            0..6 => (first, {
                let mut voucher = voucher(random, number, site, entity, date, minor)?;
                if random.random_range(0..3) == 0 {
                    voucher.lines = exchange(random, orders, minor)?;
                }
                Document::VoucherRecorded(voucher)
            }),
            6..9 => {
                let voucher_id = one_of(random, &self.vouchers)?.clone();
                (second, Document::VoucherApproved(VoucherApproved { voucher_id, note: String::new() }))
            }
            9 => {
                let voucher_id = one_of(random, &self.vouchers)?.clone();
                (second, Document::VoucherRejected(VoucherRejected { voucher_id, reason: reason() }))
            }
            10..14 => (first, Document::ExchangeRatesReceived(rates(random, today))),
            14..16 => {
                let exchange = CurrencyExchanged {
                    exchange_id: format!("x-{number}"),
                    entity,
                    date,
                    sold_currency_code: "GBP".to_owned(),
                    sold_minor: minor,
                    sold_bank: "Main".to_owned(),
                    bought_currency_code: "EUR".to_owned(),
                    bought_minor: minor * 115 / 100 + 1,
                    bought_bank: "Euro".to_owned(),
                };
                (first, Document::CurrencyExchanged(exchange))
            }
            16..18 => (first, Document::CurrenciesRevalued(CurrenciesRevalued { entity, period: month(&date) })),
            18 => {
                let (journal_id, (entity, period)) = one_of(random, &self.posted)?.clone();
                let participant = format!("node/{site}");
                let accrued = CutOffAccrued { entity, period, participant, journal_id, reason: reason() };
                (second, Document::CutOffAccrued(accrued))
            }
            19..21 => {
                let terms = CustomerTermsProposed {
                    entity,
                    customer: "c-1".to_owned(),
                    currency_code: "GBP".to_owned(),
                    payment_days: random.random_range(0..60),
                    credit_limit_minor: minor * 100,
                    reason: reason(),
                };
                (first, Document::CustomerTermsProposed(terms))
            }
            21..23 => {
                let (entity, customer) = one_of(random, &self.proposed)?.clone();
                let approved = CustomerTermsApproved { entity, customer, currency_code: "GBP".to_owned(), seen: None };
                (second, Document::CustomerTermsApproved(approved))
            }
            _ => {
                let (customer, currency_code) = ("c-1".to_owned(), "GBP".to_owned());
                let level = random.random_range(1..4);
                if level == 1 {
                    let details = CustomerDetails {
                        name: format!("Customer {number}"),
                        country_code: "GB".to_owned(),
                        ..CustomerDetails::default()
                    };
                    let set = CustomerDetailsSet { customer, details: Some(details), date: String::new() };
                    return Some((first, Document::CustomerDetailsSet(set)));
                }
                (first, Document::DunningNoticeSent(DunningNoticeSent { entity, customer, currency_code, level, date }))
            }
        })
    }
}

/// A voucher: money of tills and customers, or an expected loss.
fn voucher(
    random: &mut StdRng,
    number: u64,
    site: &str,
    entity: String,
    date: String,
    amount_minor: i64,
) -> Option<VoucherRecorded> {
    use VoucherLineKind::{
        CashBanked, CreditLossExpected, CustomerPaidOnAccount, StockWrittenDown, TillOver, TillShort,
    };
    let kinds = [TillOver, TillShort, CashBanked, CustomerPaidOnAccount, CreditLossExpected, StockWrittenDown];
    let kind = *one_of(random, &kinds)?;
    let is_banked = matches!(kind, CashBanked | CustomerPaidOnAccount);
    let at_a_node = !matches!(kind, CustomerPaidOnAccount | CreditLossExpected);
    let line = VoucherLine {
        kind: kind.into(),
        amount_minor,
        node: if at_a_node { site.to_owned() } else { String::new() },
        customer: if kind == CustomerPaidOnAccount { "c-1".to_owned() } else { String::new() },
        ..VoucherLine::default()
    };
    Some(VoucherRecorded {
        voucher_id: format!("v-{number}"),
        entity,
        currency_code: "GBP".to_owned(),
        date,
        bank: if is_banked { "Main".to_owned() } else { String::new() },
        reason: "the till was counted".to_owned(),
        lines: vec![line],
    })
}

/// Goods of one order were exchanged for those of another; or a price was lowered after the sale.
fn exchange(random: &mut StdRng, orders: &[String], amount_minor: i64) -> Option<Vec<VoucherLine>> {
    let mut line = |kind: VoucherLineKind| {
        let order_id = one_of(random, orders)?.clone();
        Some(VoucherLine { kind: kind.into(), amount_minor, order_id, ..VoucherLine::default() })
    };
    if amount_minor % 3 == 0 {
        return Some(vec![VoucherLine { channel: "web".to_owned(), ..line(VoucherLineKind::PriceAdjusted)? }]);
    }
    let paid = VoucherLine { tender: VoucherTender::Psp.into(), ..line(VoucherLineKind::OrderExchanged)? };
    Some(vec![line(VoucherLineKind::RefundExchanged)?, paid])
}

/// Exchange rates of today or of the month's end. They are the same for everybody, like a central bank's.
fn rates(random: &mut StdRng, today: BusinessDate) -> ExchangeRatesReceived {
    let (month_of, mut date) = (|day: BusinessDate| month(&day.to_string()), today);
    if random.random_range(0..2) == 0 {
        while month_of(BusinessDate::from_days(date.days() + 1)) == month_of(today) {
            date = BusinessDate::from_days(date.days() + 1);
        }
    }
    rates_of(date)
}

/// The day for which a fact in suspense says that it needs a rate.
pub(super) fn asked_for(descriptions: impl IntoIterator<Item = String>) -> Option<BusinessDate> {
    let days = descriptions.into_iter().filter_map(|description| {
        let (_, day) = description.split_once("is known for ")?;
        BusinessDate::parse(day.get(..10)?).ok()
    });
    days.min()
}

pub(super) fn rates_of(date: BusinessDate) -> ExchangeRatesReceived {
    let rate = |currency_code: &str, rate: String| ExchangeRate { currency_code: currency_code.to_owned(), rate };
    let moves = date.days().rem_euclid(50);
    ExchangeRatesReceived {
        source: "ECB".to_owned(),
        date: date.to_string(),
        base_currency_code: "EUR".to_owned(),
        rates: vec![rate("GBP", format!("0.8{:02}", 30 + moves)), rate("USD", format!("1.0{:02}", 40 + moves))],
    }
}
