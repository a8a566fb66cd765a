//! Tests foreign currencies, by IAS 21, with amounts computed by hand.

use crate::common;

use common::*;
use stockmesh_finance_core::records::{Mismatch, OfficeRecord};
use stockmesh_finance_core::{Offered, Settings};
use stockmesh_proto::common::v1::PaymentTerms::{OnAccount, Prepaid};
use stockmesh_proto::feed::v1::VoucherLineKind::CustomerPaid;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    CurrenciesRevalued, CurrencyExchanged, ExchangeRate, ExchangeRatesReceived, LandedCost, LandedCostBasis,
    LandedReceipt, SupplierInvoiceLine, SupplierInvoiceReceived,
};
use stockmesh_types::{Currency, LegalEntity, Reason};

fn rates(date: &str, pounds: &str) -> Document {
    let rate = |code: &str, rate: &str| ExchangeRate { currency_code: code.into(), rate: rate.into() };
    Document::ExchangeRatesReceived(ExchangeRatesReceived {
        source: "ECB".into(),
        date: date.into(),
        base_currency_code: "EUR".into(),
        rates: vec![rate("GBP", pounds), rate("USD", "1.0842")],
    })
}

fn revalued(period: &str) -> Document {
    Document::CurrenciesRevalued(CurrenciesRevalued { entity: "uk".into(), period: period.into() })
}

/// Books in pounds, with an invoice of 1,000.00 euros of January.
fn books() -> (Ledger, Desk) {
    let mut ledger = Ledger::new();
    let own = (LegalEntity::new("uk").unwrap(), Currency::new("GBP").unwrap());
    ledger.books.keep_by(Settings { functional_currencies: [own].into(), ..Settings::default() });
    let Fact::OrderPlaced(mut fact) = ordered("O1", OnAccount, &[("A", 1, price(100_000, 0, 0, &[]))]) else {
        unreachable!("an order")
    };
    if let Some(order) = &mut fact.order {
        order.currency_code = "EUR".into();
    }
    ledger.send("node/dc-1", received("R1", "A", 1, 50_000));
    ledger.send("coordinator/1", Fact::OrderPlaced(fact));
    ledger.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 1)]));
    (ledger, Desk::default())
}

/// IAS 21.21 and 22: a month's business is valued at the mean of its daily rates, 0.85. 21.23: debts at its end are valued at the closing rate, 0.86.
/// 21.28: the difference is a gain or loss.
#[test]
fn receivables_are_valued_and_money_is_exchanged() {
    let (mut ledger, mut desk) = books();
    assert_eq!(desk.offer(&mut ledger, "ann", revalued("2026-01")).unwrap_err().reason, Reason::UnknownExchangeRate);
    expect(desk.take(&mut ledger, "ann", rates("2026-01-05", "0.84")), "");
    // The 31st is a Saturday: Friday's rate stands in for it.
    expect(desk.take(&mut ledger, "ann", rates("2026-01-30", "0.86")), "");
    expect(
        desk.take(&mut ledger, "ann", revalued("2026-01")),
        "currency.revalued/1 uk 2026-01-31/2026-01-31
         Equity:CurrencyExchange 1000
         Income:ExchangeDifferences:Unrealised -1000",
    );
    // Nothing has changed since.
    expect(desk.take(&mut ledger, "ann", revalued("2026-01")), "");

    // The customer pays, and 400.00 of it are sold for 348.00. They had been worth 0.86 each: 4.00 are gained for good.
    let mut paid = voucher("P1", "Eur", vec![order_line(CustomerPaid, "O1", 100_000)]);
    (paid.currency_code, paid.date) = ("EUR".into(), "2026-02-10".into());
    desk.take(&mut ledger, "ann", Document::VoucherRecorded(paid));
    let exchange = CurrencyExchanged {
        exchange_id: "X1".into(),
        entity: "uk".into(),
        date: "2026-02-11".into(),
        sold_currency_code: "EUR".into(),
        sold_minor: 40_000,
        sold_bank: "Eur".into(),
        bought_currency_code: "GBP".into(),
        bought_minor: 34_800,
        bought_bank: "Main".into(),
    };
    expect(
        desk.take(&mut ledger, "ann", Document::CurrencyExchanged(exchange.clone())),
        "currency.exchanged/1 uk 2026-02-11/2026-02-11
         Assets:Bank:Eur -40000
         Equity:CurrencyExchange 40000
         currency.exchanged/1 uk 2026-02-11/2026-02-11
         Assets:Bank:Main 34800
         Equity:CurrencyExchange -34800",
    );
    assert_eq!(desk.offer(&mut ledger, "bob", Document::CurrencyExchanged(exchange)), Ok(Offered::Repeated));
    // 600.00 are left: at 0.88 they are worth 528.00, and had been worth 516.00.
    desk.take(&mut ledger, "ann", rates("2026-02-27", "0.88"));
    expect(
        desk.take(&mut ledger, "ann", revalued("2026-02")),
        "currency.revalued/1 uk 2026-02-28/2026-02-28
         Equity:CurrencyExchange 1600
         Income:ExchangeDifferences:Realised -400
         Income:ExchangeDifferences:Unrealised -1200",
    );
    assert_eq!(desk.offer(&mut ledger, "ann", revalued("2026-01")).unwrap_err().reason, Reason::PeriodState);
}

/// IFRIC 22.8: revenue from an advance payment takes the rate of the payment day. A customer pays 1,000.00 euros on 7 January, at 0.80; the month's
/// mean is 0.85. At the end of the month, at 0.87, the provider owes 870.00 pounds: a gain of 70.00. The goods leave in February, at 0.90. That
/// changes only the provider's debt, by 30.00 more.
#[test]
fn a_deposit_keeps_the_rate_of_its_payment_until_it_is_earned() {
    let mut ledger = Ledger::new();
    let own = (LegalEntity::new("uk").unwrap(), Currency::new("GBP").unwrap());
    ledger.books.keep_by(Settings { functional_currencies: [own].into(), ..Settings::default() });
    let mut desk = Desk::default();
    for (date, pounds) in [("2026-01-06", "0.80"), ("2026-01-20", "0.88"), ("2026-01-30", "0.87")] {
        desk.take(&mut ledger, "ann", rates(date, pounds));
    }
    let Fact::OrderPlaced(mut fact) = ordered("O1", Prepaid, &[("A", 1, price(100_000, 0, 0, &[]))]) else {
        unreachable!("an order")
    };
    fact.order.as_mut().unwrap().currency_code = "EUR".into();
    ledger.send("coordinator/1", Fact::OrderPlaced(fact));
    expect(
        desk.take(&mut ledger, "ann", revalued("2026-01")),
        "currency.revalued/1 uk 2026-01-31/2026-01-31
         Equity:CurrencyExchange 7000
         Income:ExchangeDifferences:Unrealised -7000",
    );
    ledger.send("node/dc-1", received("R1", "A", 1, 50_000));
    let mut sent = ledger.feeds.send("node/dc-1", shipped("S1", "O1", &[(1, "A", 1)]));
    sent.body.business_date = "2026-02-10".into();
    ledger.post(&sent);
    ledger.write();
    assert!(!ledger.balances().contains_key("uk Liabilities:CustomerDeposits EUR"));
    desk.take(&mut ledger, "ann", rates("2026-02-27", "0.90"));
    expect(
        desk.take(&mut ledger, "ann", revalued("2026-02")),
        "currency.revalued/1 uk 2026-02-28/2026-02-28
         Equity:CurrencyExchange 3000
         Income:ExchangeDifferences:Unrealised -3000",
    );
}

/// Ten more of A on an order in euros, 1,000.00 in all.
fn received_in_euros() -> Fact {
    let Fact::StockReceived(mut fact) = received("R2", "A", 10, 100_000) else { unreachable!("a receipt") };
    fact.lines[0].cost.as_mut().unwrap().currency_code = "EUR".into();
    Fact::StockReceived(fact)
}

/// Books in pounds, with one of A for 50.00, and a euro at 0.80.
fn stocked_in_pounds() -> (Ledger, Desk) {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    let own = (LegalEntity::new("uk").unwrap(), Currency::new("GBP").unwrap());
    ledger.books.keep_by(Settings { functional_currencies: [own].into(), ..Settings::default() });
    ledger.send("node/dc-1", received("R1", "A", 1, 5_000));
    desk.take(&mut ledger, "ann", rates("2026-01-06", "0.80"));
    (ledger, desk)
}

/// IAS 21.21 and 21.23b: goods are measured at the rate of their arrival day, 0.80, and keep it. Their debt is monetary, and valued at the closing
/// rate, 0.86 (21.23a); the difference is a loss (21.28). The bill is for 1,010.00 euros, and the extra 10.00 (8.00 pounds) goes to the goods too.
/// The debt of 1,010.00 was worth 808.00, and is worth 868.60 at the end of the month.
#[test]
fn goods_keep_the_rate_of_their_receipt_and_the_debt_does_not() {
    let (mut ledger, mut desk) = stocked_in_pounds();
    expect(
        ledger.send("node/dc-1", received_in_euros()),
        "receipt.owed/1 uk 2026-01-07/2026-01-07
         Equity:CurrencyExchange 100000
         Liabilities:Grni -100000
         receipt.converted/1 uk 2026-01-07/2026-01-07
         Assets:Inventory:Dc-1 80000
         Equity:CurrencyExchange -80000",
    );
    let bill =
        SupplierInvoiceReceived { currency_code: "EUR".into(), ..invoiced("I-1", vec![goods("A", 10, 101_000)]) };
    expect(
        desk.take(&mut ledger, "ann", received_invoice(bill)),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Liabilities:Grni 100000
         Liabilities:AccountsPayable -100000
         Equity:CurrencyExchange 1000
         Liabilities:AccountsPayable -1000
         invoice.converted/1 uk 2026-01-10/2026-01-12
         Assets:Inventory:Dc-1 800
         Equity:CurrencyExchange -800",
    );
    desk.take(&mut ledger, "ann", rates("2026-01-30", "0.86"));
    expect(
        desk.take(&mut ledger, "ann", revalued("2026-01")),
        "currency.revalued/1 uk 2026-01-31/2026-01-31
         Equity:CurrencyExchange -6060
         Income:ExchangeDifferences:Unrealised 6060",
    );
    let balances = ledger.balances();
    assert_eq!(balances["uk Assets:Inventory:Dc-1 GBP"], 5_000 + 80_800);
    assert_eq!((balances.get("uk Assets:Inventory:Dc-1 EUR"), balances.get("uk Liabilities:Grni EUR")), (None, None));
}

/// Freight billed in pounds finds goods that were bought in euros: they are kept in pounds as well.
#[test]
fn landed_costs_find_goods_that_were_bought_in_euros() {
    let (mut ledger, mut desk) = stocked_in_pounds();
    ledger.send("node/dc-1", received_in_euros());
    let landed_cost = LandedCost {
        basis: LandedCostBasis::Value.into(),
        receipts: vec![LandedReceipt { node: "dc-1".into(), receipt_id: "R2".into() }],
        ..LandedCost::default()
    };
    let line = SupplierInvoiceLine { net_minor: 500, landed_cost: Some(landed_cost), ..SupplierInvoiceLine::default() };
    desk.take(&mut ledger, "ann", received_invoice(invoiced("F-1", vec![line])));
    expect(
        desk.take(&mut ledger, "bob", released_invoice("F-1")),
        "invoice.matched/1 uk 2026-01-10/2026-01-12
         Assets:Inventory:Dc-1 500
         Liabilities:AccountsPayable -500",
    );
}

#[test]
fn a_receipt_in_a_foreign_currency_waits_for_its_rate() {
    let (mut ledger, mut desk) = (Ledger::new(), Desk::default());
    let own = (LegalEntity::new("uk").unwrap(), Currency::new("GBP").unwrap());
    ledger.books.keep_by(Settings { functional_currencies: [own].into(), ..Settings::default() });
    ledger.send("node/dc-1", received("R1", "A", 1, 5_000));
    expect(ledger.send("node/dc-1", received_in_euros()), "");
    assert_eq!(ledger.reasons(), ["UNKNOWN_EXCHANGE_RATE whole"]);
    let posted = desk.take(&mut ledger, "ann", rates("2026-01-06", "0.80"));
    assert_eq!((posted[4].as_str(), ledger.reasons().len()), ("  Assets:Inventory:Dc-1 80000", 0), "{posted:?}");
}

/// A bank shows each side of an exchange on the statement of its account: nothing is left to be explained, and nothing is booked twice.
#[test]
fn both_sides_of_an_exchange_are_found_on_their_statements() {
    let (mut ledger, mut desk) = books();
    let exchange = CurrencyExchanged {
        exchange_id: "X1".into(),
        entity: "uk".into(),
        date: "2026-01-11".into(),
        sold_currency_code: "GBP".into(),
        sold_minor: 8_700,
        sold_bank: "Main".into(),
        bought_currency_code: "EUR".into(),
        bought_minor: 10_000,
        bought_bank: "Main".into(),
    };
    desk.take(&mut ledger, "ann", Document::CurrencyExchanged(exchange));
    let mut euros = bank_statement("B-EUR", &[(10_000, "X1", "FX"), (10_000, "X1", "FX")]);
    euros.currency_code = "EUR".into();
    for (statement, wrong) in [
        (bank_statement("B-GBP", &[(-8_701, "X1", "FX")]), vec![(Mismatch::AmountDiffers, -1)]),
        (euros, vec![(Mismatch::BookedTwice, 10_000)]),
    ] {
        let key = format!("statement:{}", statement.statement_id);
        expect(desk.take(&mut ledger, "ann", Document::BankStatementReceived(statement)), "");
        let Some(OfficeRecord::Statement(kept)) = ledger.books.records().office.get(&key) else { panic!("{key}") };
        let found: Vec<_> = kept.exceptions.iter().map(|one| (one.reason, one.amount_minor)).collect();
        assert_eq!(found, wrong, "{key}");
    }
}

#[test]
fn rates_stand_once_they_are_known() {
    let (mut ledger, mut desk) = books();
    desk.take(&mut ledger, "ann", rates("2026-01-05", "0.84"));
    assert_eq!(desk.offer(&mut ledger, "bob", rates("2026-01-05", "0.84")), Ok(Offered::Repeated));
    let other = desk.offer(&mut ledger, "bob", rates("2026-01-05", "0.85")).unwrap_err();
    assert_eq!((other.reason, other.field.as_str()), (Reason::DocumentIdReused, "rates.rates"));
    let wrong = desk.offer(&mut ledger, "bob", rates("2026-01-06", "0,84")).unwrap_err();
    assert_eq!((wrong.reason, wrong.field.as_str()), (Reason::InvalidValue, "rates.rates[0].rate"));
}
