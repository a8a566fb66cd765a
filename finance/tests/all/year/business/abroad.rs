//! A retailer's sales to customers abroad, in a foreign currency. Sales are prepaid, carry sales tax, and are paid out to an account in that
//! currency. Half of the account is transferred home each month. Exchange gains and losses are computed here by IAS 21.21 to 28 and IFRIC 22, in
//! whole cents, without finance's own code. Prices are multiples of ten, so that nothing is rounded.

use stockmesh_proto::common::v1::{PaymentTerms, TaxRegime};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    BankLine, BankLineResolved, BankStatementReceived, CurrenciesRevalued, CurrencyExchanged, Disposition,
    ExchangeRate, ExchangeRatesReceived, PayoutLine, PayoutLineKind, PayoutReceived,
};

use super::{APPROVER, Dice, PREPARER, last_day};
use crate::common::facts::{inspected, ordered, price, returned_order, shipped};
use crate::common::keeper::Keeper;

const CURRENCY: &str = "USD";
const CHANNEL: &str = "web-us";
const BANK: &str = "Usd";
const STATE: &str = "US-NY";
const TAX_PPM: u32 = 100_000;
/// A dollar is always worth this many more euro cents than pence.
const EUR_ABOVE_GBP: i64 = 12;

/// The shop abroad of one company.
#[derive(Default)]
pub struct Abroad {
    bank_minor: i64,
    /// Refunds that the provider takes off its next payout.
    refunds: Vec<PayoutLine>,
    /// Sales tax of the month before, to be remitted.
    pub tax_minor: i64,
    /// Dollars earned less dollars sold.
    left_minor: i64,
    /// Earnings in pence at the rates of their days, less the pence that dollars were sold for.
    cost_minor: i64,
    /// Pence for a dollar at the end of the last month.
    closing: i64,
}

fn tax(net_minor: i64) -> i64 {
    net_minor / 10
}

fn line(kind: PayoutLineKind, order_id: &str, amount_minor: i64) -> PayoutLine {
    PayoutLine { kind: kind.into(), order_id: order_id.into(), amount_minor, ..PayoutLine::default() }
}

impl Abroad {
    /// Exchange gain since the beginning (IAS 21.28): the present value of the dollars less their value when they came.
    pub fn gain_minor(&self) -> i64 {
        self.left_minor * self.closing / 100 - self.cost_minor
    }

    /// Pence and euro cents for a dollar at the end of the last month.
    pub fn closing_rates(&self) -> (i64, i64) {
        (self.closing, self.closing + EUR_ABOVE_GBP)
    }

    /// Simulates one month. Returns the amount transferred to the home account, and its reference.
    pub fn live(
        &mut self,
        keeper: &mut Keeper,
        (entity, warehouse): (&str, &str),
        items: &[String],
        month: &str,
        (scale, dice): (usize, &mut Dice),
    ) -> (i64, String) {
        let id = |kind: &str, n: usize| format!("{kind}-usd-{month}-{n}");
        let at = |day: u32| format!("{month}-{day:02}");
        let node = format!("node/{warehouse}");

        // Two days of the month have a rate: their mean is that of the month.
        let rates = [dice.roll(74, 82), dice.roll(74, 82)];
        for (pence, date) in rates.into_iter().zip([at(10), last_day(month)]) {
            let rate = |code: &str, cents| ExchangeRate { currency_code: code.into(), rate: format!("0.{cents}") };
            let document = ExchangeRatesReceived {
                source: "Federal Reserve".into(),
                date,
                base_currency_code: CURRENCY.into(),
                rates: vec![rate("GBP", pence), rate("EUR", pence + EUR_ABOVE_GBP)],
            };
            keeper.hand(PREPARER, Document::ExchangeRatesReceived(document));
        }

        let mut payout = std::mem::take(&mut self.refunds);
        let (mut earned, mut owed_tax, mut paid_ahead) = (0, 0, 0);
        for n in 0..2 * scale {
            let (order, item, unit_price) = (id("O", n), &items[n % items.len()], 1_000 * dice.roll(2, 5));
            let net = 2 * unit_price;
            let lines = [(item.as_str(), 2, price(net, 0, 0, &[(STATE, TaxRegime::SalesTax, TAX_PPM)]))];
            let Fact::OrderPlaced(mut placed) = ordered(&order, PaymentTerms::Prepaid, &lines) else { unreachable!() };
            let wire = placed.order.as_mut().unwrap();
            (wire.currency_code, wire.channel) = (CURRENCY.into(), CHANNEL.into());
            keeper.send("coordinator/1", Fact::OrderPlaced(placed), &at(15));
            keeper.send(&node, shipped(&id("S", n), &order, &[(1, item, 2)]), &at(16));
            payout.push(line(PayoutLineKind::Sale, &order, net + tax(net)));
            (earned, owed_tax) = (earned + net, owed_tax + tax(net));
            paid_ahead += net + tax(net);
            if n % 4 == 0 {
                keeper.send(&node, returned_order(&id("RET", n), &order, 1, item, 1), &at(19));
                keeper.send(&node, inspected(&id("RET", n), item, 1, Disposition::Resale), &at(20));
                self.refunds.push(line(PayoutLineKind::Refund, &order, -unit_price - tax(unit_price)));
                (earned, owed_tax) = (earned - unit_price, owed_tax - tax(unit_price));
            }
        }

        let mut bank: Vec<(i64, String)> = Vec::new();
        for (n, lines) in payout.chunks(super::PAYOUT_LINES).enumerate() {
            let payout = PayoutReceived {
                payout_id: id("OUT", n),
                provider: "Stripe".into(),
                entity: entity.into(),
                currency_code: CURRENCY.into(),
                date: at(21),
                bank: BANK.into(),
                total_minor: lines.iter().map(|line| line.amount_minor).sum(),
                lines: lines.to_vec(),
            };
            bank.push((payout.total_minor, payout.payout_id.clone()));
            keeper.hand(PREPARER, Document::PayoutReceived(payout));
        }
        // Half of the account goes home, at a penny less than the rate.
        let held: i64 = self.bank_minor + bank.iter().map(|(amount, _)| amount).sum::<i64>();
        let sold = held / 2 / 1_000 * 1_000;
        let brought = sold * (rates[0] - 1) / 100;
        let exchange = CurrencyExchanged {
            exchange_id: id("FX", 0),
            entity: entity.into(),
            date: at(22),
            sold_currency_code: CURRENCY.into(),
            sold_minor: sold,
            sold_bank: BANK.into(),
            bought_currency_code: "GBP".into(),
            bought_minor: brought,
            bought_bank: "Main".into(),
        };
        keeper.hand(PREPARER, Document::CurrencyExchanged(exchange));
        bank.push((-sold, id("FX", 0)));
        self.state(keeper, entity, month, &bank);

        self.tax_minor = owed_tax;
        self.left_minor += earned - sold;
        // Prepayments have the rate of their day (IFRIC 22.8); tax and refunds are of the month.
        self.cost_minor += paid_ahead * rates[0] / 100 + (earned - paid_ahead) * (rates[0] + rates[1]) / 200 - brought;
        self.closing = rates[1];
        let revalued = CurrenciesRevalued { entity: entity.into(), period: month.into() };
        keeper.hand(PREPARER, Document::CurrenciesRevalued(revalued));
        (brought, id("FX", 0))
    }

    /// Sends the account's bank statement. The previous month's tax is remitted from this account.
    fn state(&mut self, keeper: &mut Keeper, entity: &str, month: &str, booked: &[(i64, String)]) {
        let remitted = (self.tax_minor != 0).then(|| (-self.tax_minor, "TAX OFFICE".to_owned()));
        let date = format!("{month}-23");
        let lines: Vec<_> = booked
            .iter()
            .chain(&remitted)
            .map(|(amount_minor, reference)| BankLine {
                date: date.clone(),
                amount_minor: *amount_minor,
                reference: reference.clone(),
                text: "WIRE".into(),
            })
            .collect();
        let closing_minor = self.bank_minor + lines.iter().map(|line| line.amount_minor).sum::<i64>();
        let statement_id = format!("BANK-usd-{month}");
        let statement = BankStatementReceived {
            statement_id: statement_id.clone(),
            bank: BANK.into(),
            entity: entity.into(),
            currency_code: CURRENCY.into(),
            from_date: format!("{month}-01"),
            to_date: last_day(month),
            opening_minor: self.bank_minor,
            closing_minor,
            lines,
            ..Default::default()
        };
        self.bank_minor = closing_minor;
        keeper.hand(PREPARER, Document::BankStatementReceived(statement));
        if remitted.is_some() {
            let resolved = BankLineResolved {
                statement_id,
                line: u32::try_from(booked.len() + 1).unwrap(),
                document_id: String::new(),
                account: format!("Liabilities:TaxPayable:{STATE}"),
                reason: "sales tax of the month before".into(),
            };
            keeper.hand(APPROVER, Document::BankLineResolved(resolved));
        }
    }
}
