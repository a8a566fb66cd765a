//! A year of two retailers in one group, as their nodes, coordinator and counterparties would report it. The figures come from a seed. Every amount
//! in a document is computed here, so that no mistake of finance gets into its own input.

mod abroad;

use std::collections::BTreeMap;

use stockmesh_proto::common::v1::{Money, PaymentTerms, StockKey, TaxRegime, Tender};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    AdjustReason, BankLine, BankLineMatched, BankLinePart, BankLineResolved, BankPartKind, BankStatementReceived,
    Disposition, JournalLine, JournalPrepared, LandedCost, LandedCostBasis, LandedReceipt, PayoutLine, PayoutLineKind,
    PayoutReceived, StockAdjusted, SupplierInvoiceLine, SupplierInvoiceReceived, SupplierInvoiceTax,
    SupplierPaymentLine, SupplierPaymentPrepared,
};

use abroad::Abroad;

use crate::common::facts::{
    adjusted, approved, approved_payment, cancelled, goods, inspected, key, ordered, price, received, registered,
    released_invoice, returned_order, shipped, sold, transfer_received, transfer_shipped,
};
use crate::common::keeper::Keeper;

/// Two people: one writes, the other approves.
const PREPARER: &str = "ann";
const APPROVER: &str = "bob";

/// Lines of a payout.
const PAYOUT_LINES: usize = 2_000;

/// One retailer.
pub struct Company {
    pub entity: &'static str,
    pub currency: &'static str,
    pub warehouse: &'static str,
    pub store: &'static str,
    pub channel: &'static str,
    pub country: &'static str,
    pub vat_ppm: u32,
    bank_minor: i64,
    /// Refunds that the provider takes off its next payout.
    refunds: Vec<(String, i64)>,
    /// An invoice that came too late for its month.
    late: Vec<SupplierInvoiceReceived>,
    /// Output tax of the month before, to be remitted.
    tax_minor: i64,
    /// Its shop abroad, if it has one.
    abroad: Option<Abroad>,
}

impl Company {
    pub fn all() -> [Self; 2] {
        let company = |entity, currency, [warehouse, store]: [&'static str; 2], channel, country, vat_ppm| Self {
            entity,
            currency,
            warehouse,
            store,
            channel,
            country,
            vat_ppm,
            bank_minor: 0,
            refunds: Vec::new(),
            late: Vec::new(),
            tax_minor: 0,
            abroad: None,
        };
        let exporter =
            Self { abroad: Some(Abroad::default()), ..company("uk", "GBP", ["dc-1", "st-1"], "web", "GB", 200_000) };
        [exporter, company("ie", "EUR", ["dc-2", "st-2"], "web-ie", "IE", 230_000)]
    }

    fn vat(&self, net_minor: i64) -> i64 {
        // Net amounts are multiples of 100: nothing is rounded.
        net_minor * i64::from(self.vat_ppm) / 1_000_000
    }

    fn invoice(&self, id: &str, month: &str, lines: Vec<SupplierInvoiceLine>) -> SupplierInvoiceReceived {
        let net: i64 = lines.iter().map(|line| line.net_minor).sum();
        let tax = SupplierInvoiceTax {
            jurisdiction: self.country.into(),
            rate_ppm: self.vat_ppm,
            taxable_minor: net,
            tax_minor: self.vat(net),
            irrecoverable: false,
            ..Default::default()
        };
        SupplierInvoiceReceived {
            invoice_id: id.into(),
            supplier: format!("supplier-{id}"),
            invoice_number: id.into(),
            entity: self.entity.into(),
            currency_code: self.currency.into(),
            invoice_date: format!("{month}-08"),
            due_date: format!("{month}-28"),
            posting_date: format!("{month}-09"),
            lines,
            total_minor: net + tax.tax_minor,
            taxes: vec![tax],
            credit_note: false,
            ..Default::default()
        }
    }

    /// Gives a fact this company's currency and channel.
    fn own(&self, mut fact: Fact) -> Fact {
        match &mut fact {
            Fact::StockReceived(receipt) => {
                for line in &mut receipt.lines {
                    let minor = line.cost.as_ref().unwrap().minor;
                    line.cost = Some(Money { currency_code: self.currency.into(), minor });
                }
            }
            Fact::OrderPlaced(placed) => {
                let order = placed.order.as_mut().unwrap();
                order.currency_code = self.currency.into();
                order.channel = self.channel.into();
            }
            Fact::SoldAtCounter(sale) => sale.currency_code = self.currency.into(),
            _ => {}
        }
        fact
    }
}

/// Pseudo-random numbers from a seed.
pub struct Dice(pub u64);

impl Dice {
    fn roll(&mut self, low: i64, high: i64) -> i64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        low + i64::try_from((self.0 >> 33) % u64::try_from(high - low + 1).unwrap()).unwrap()
    }
}

/// Registers the nodes.
pub fn found(keeper: &mut Keeper, companies: &[Company], first_day: &str) {
    for company in companies {
        for node in [company.warehouse, company.store] {
            keeper.send("coordinator/1", registered(node, company.entity), first_day);
        }
    }
}

/// One month of a company: `scale` times as many orders as items.
pub fn live(keeper: &mut Keeper, company: &mut Company, month: &str, scale: usize, dice: &mut Dice) {
    let id = |kind: &str, n: usize| format!("{kind}-{}-{month}-{n}", company.entity);
    let node = |name: &str| format!("node/{name}");
    let (warehouse, store) = (node(company.warehouse), node(company.store));
    let at = |day: u32| format!("{month}-{day:02}");
    let mut bank: Vec<(i64, String)> = Vec::new();

    // Goods come in against purchase orders; their suppliers bill them, one of them too late for the month.
    let items: Vec<String> = (0..4).map(|n| format!("{}-{n}", company.entity.to_uppercase())).collect();
    let mut invoices = std::mem::take(&mut company.late);
    for (n, item) in items.iter().enumerate() {
        let (units, unit_cost) = (60 * i64::try_from(scale).unwrap(), 100 * dice.roll(3, 9));
        let receipt = id("R", n);
        let Fact::StockReceived(mut fact) = received(&receipt, item, units, units * unit_cost) else { unreachable!() };
        fact.reference = id("PO", n);
        keeper.send(&warehouse, company.own(Fact::StockReceived(fact)), &at(3));
        let mut line = goods(item, units, units * unit_cost);
        line.purchase_order = id("PO", n);
        let invoice = company.invoice(&id("I", n), month, vec![line]);
        if n == 0 { company.late.push(invoice) } else { invoices.push(invoice) }
    }
    // A supplier's goods are here to be sold, and one of them is lost: nothing of the others is in the books.
    let theirs = || Some(StockKey { owner: "ACME".into(), ..key(&items[0]).unwrap() });
    let Fact::StockReceived(mut fact) = received(&id("RC", 0), &items[0], 9, 900) else { unreachable!() };
    fact.lines[0].stock_key = theirs();
    keeper.send(&warehouse, company.own(Fact::StockReceived(fact)), &at(3));
    let Fact::StockAdjusted(fact) = adjusted(&id("LOST", 0), &items[0], -1, AdjustReason::Loss) else { unreachable!() };
    keeper.send(&warehouse, Fact::StockAdjusted(StockAdjusted { stock_key: theirs(), ..fact }), &at(4));
    // Its supplier bills the lost one, at its cost.
    let line = SupplierInvoiceLine { stock_key: theirs(), quantity: 1, net_minor: 100, ..Default::default() };
    invoices.push(company.invoice(&id("IC", 0), month, vec![line]));
    // Freight of two receipts is part of their cost; nobody ordered it, so that a second person accepts it.
    let receipts = (0..2).map(|n| LandedReceipt { node: company.warehouse.into(), receipt_id: id("R", n) }).collect();
    let landed_cost =
        LandedCost { basis: LandedCostBasis::Value.into(), receipts, weights: Vec::new(), replaces: Vec::new() };
    let freight =
        SupplierInvoiceLine { net_minor: 1_300, landed_cost: Some(landed_cost), ..SupplierInvoiceLine::default() };
    let freight = company.invoice(&id("F", 0), month, vec![freight]);
    keeper.hand(PREPARER, Document::SupplierInvoiceReceived(freight.clone()));
    keeper.hand(APPROVER, released_invoice(&freight.invoice_id));
    let input_tax: i64 = invoices.iter().chain([&freight]).flat_map(|one| &one.taxes).map(|tax| tax.tax_minor).sum();
    for (n, mut invoice) in invoices.into_iter().enumerate() {
        // A late invoice belongs to this month's books.
        invoice.posting_date = at(9);
        let (invoice_id, total) = (invoice.invoice_id.clone(), invoice.total_minor);
        keeper.hand(PREPARER, Document::SupplierInvoiceReceived(invoice));
        let payment_id = id("PAY", n);
        let payment = SupplierPaymentPrepared {
            payment_id: payment_id.clone(),
            date: at(20),
            bank: "Main".into(),
            lines: vec![SupplierPaymentLine { invoice_id, amount_minor: 0 }],
        };
        keeper.hand(PREPARER, Document::SupplierPaymentPrepared(payment));
        keeper.hand(APPROVER, approved_payment(&payment_id));
        bank.push((-total, payment_id));
    }

    // Some of it goes to the store; one unit is lost on the way.
    let units = 20 * i64::try_from(scale).unwrap();
    for (n, item) in items.iter().enumerate() {
        let (shipment, transfer) = (id("T", n), id("X", n));
        keeper.send(&warehouse, transfer_shipped(&shipment, &transfer, company.store, &[(1, item, units)]), &at(5));
        let short = i64::from(n == 1);
        let came = [units - short, 0, short];
        let arrived = transfer_received(&id("B", n), &transfer, company.warehouse, (1, item), came, [0; 3]);
        keeper.send(&store, arrived, &at(6));
    }

    // Prepaid orders: most ship, some in two parcels, some are cancelled in part, some come back.
    let vat = [(company.country, TaxRegime::Vat, company.vat_ppm)];
    let mut output_tax = 0;
    let (mut captured, mut refunds) = (Vec::new(), Vec::new());
    let mut orders = Vec::new();
    for n in 0..6 * scale {
        let (units, unit_price, gone) = (dice.roll(2, 4), 100 * dice.roll(10, 30), i64::from(n % 5 == 4));
        let (order, item, net) = (id("O", n), &items[n % items.len()], units * unit_price);
        let lines = [(item.as_str(), units, price(net, 0, 0, &vat))];
        keeper.send("coordinator/1", company.own(ordered(&order, PaymentTerms::Prepaid, &lines)), &at(10));
        captured.push((order.clone(), net + company.vat(net)));
        output_tax += company.vat(net - gone * unit_price);
        if gone > 0 {
            refunds.push((order.clone(), unit_price + company.vat(unit_price)));
        }
        orders.push((n, order, item, units - gone, unit_price));
    }
    for (_, order, ..) in orders.iter().filter(|(n, ..)| n % 5 == 4) {
        keeper.send("coordinator/1", cancelled(order, 1, 1), &at(11));
    }
    for (n, order, item, units, _) in &orders {
        keeper.send(&warehouse, shipped(&id("S", *n), order, &[(1, item, 1)]), &at(12));
        if *units > 1 {
            keeper.send(&warehouse, shipped(&id("S2", *n), order, &[(1, item, units - 1)]), &at(13));
        }
    }
    for (n, order, item, _, unit_price) in orders.iter().filter(|(n, ..)| n % 6 == 2) {
        let back = id("RET", *n);
        keeper.send(&warehouse, returned_order(&back, order, 1, item, 1), &at(17));
        refunds.push((order.clone(), unit_price + company.vat(*unit_price)));
        output_tax -= company.vat(*unit_price);
    }
    for (n, _, item, ..) in orders.iter().filter(|(n, ..)| n % 6 == 2) {
        let fate = if n % 4 == 2 { Disposition::Resale } else { Disposition::WriteOff };
        keeper.send(&warehouse, inspected(&id("RET", *n), item, 1, fate), &at(18));
    }
    // The store sells over the counter, by card and for cash.
    let mut takings = [0; 2];
    for n in 0..4 * scale {
        let net = 100 * dice.roll(12, 40);
        let lines = [(items[n % items.len()].as_str(), 1, price(net, 0, 0, &vat))];
        let tender = if n % 2 == 0 { Tender::Card } else { Tender::Cash };
        keeper.send(&store, company.own(sold(&id("C", n), tender, &lines)), &at(14));
        takings[n % 2] += net + company.vat(net);
        output_tax += company.vat(net);
    }
    // The provider pays out captured payments, less the refunds of the month before.
    let sale = |(order_id, amount_minor): (String, i64), kind: PayoutLineKind| PayoutLine {
        kind: kind.into(),
        order_id,
        amount_minor,
        ..PayoutLine::default()
    };
    let back = std::mem::replace(&mut company.refunds, refunds).into_iter();
    let lines: Vec<_> = captured
        .into_iter()
        .map(|one| sale(one, PayoutLineKind::Sale))
        .chain(back.map(|(order, amount)| sale((order, -amount), PayoutLineKind::Refund)))
        .collect();
    for (n, lines) in lines.chunks(PAYOUT_LINES).enumerate() {
        let payout = PayoutReceived {
            payout_id: id("OUT", n),
            provider: "Stripe".into(),
            entity: company.entity.into(),
            currency_code: company.currency.into(),
            date: at(21),
            bank: "Main".into(),
            total_minor: lines.iter().map(|line| line.amount_minor).sum(),
            lines: lines.to_vec(),
        };
        bank.push((payout.total_minor, payout.payout_id.clone()));
        keeper.hand(PREPARER, Document::PayoutReceived(payout));
    }

    if let Some(abroad) = &mut company.abroad {
        let seller = (company.entity, company.warehouse);
        bank.push(abroad.live(keeper, seller, &items, month, (scale, dice)));
    }

    bank.push((takings.iter().sum(), "TAKINGS".into()));
    let takings_line = u32::try_from(bank.len()).unwrap();
    // The tax of the month before is remitted: the bank's line is all that there is of it.
    if company.tax_minor != 0 {
        bank.push((-company.tax_minor, "TAX OFFICE".into()));
    }
    let statement_id = id("BANK", 0);
    let line = |(amount_minor, reference): &(i64, String)| BankLine {
        date: at(22),
        amount_minor: *amount_minor,
        reference: reference.clone(),
        text: "TRANSFER".into(),
    };
    let moved: i64 = bank.iter().map(|(amount, _)| amount).sum();
    let statement = BankStatementReceived {
        statement_id: statement_id.clone(),
        bank: "Main".into(),
        entity: company.entity.into(),
        currency_code: company.currency.into(),
        from_date: at(1),
        to_date: last_day(month),
        opening_minor: company.bank_minor,
        closing_minor: company.bank_minor + moved,
        lines: bank.iter().map(line).collect(),
        ..Default::default()
    };
    company.bank_minor += moved;
    keeper.hand(PREPARER, Document::BankStatementReceived(statement));
    let part = |(kind, amount_minor): (BankPartKind, i64)| BankLinePart {
        kind: kind.into(),
        id: company.store.into(),
        amount_minor,
        ..Default::default()
    };
    let parts = [BankPartKind::CardTakings, BankPartKind::Cash].into_iter().zip(takings).map(part).collect();
    let matched =
        BankLineMatched { statement_id: statement_id.clone(), line: takings_line, parts, note: String::new() };
    keeper.hand(PREPARER, Document::BankLineMatched(matched));
    if company.tax_minor != 0 {
        let resolved = BankLineResolved {
            statement_id,
            line: u32::try_from(bank.len()).unwrap(),
            document_id: String::new(),
            account: format!("Liabilities:TaxPayable:{}", company.country),
            reason: "VAT of the month before".into(),
        };
        keeper.hand(APPROVER, Document::BankLineResolved(resolved));
    }
    company.tax_minor = output_tax - input_tax;

    // Rent is accrued by hand.
    let lines = BTreeMap::from([("Expenses:Rent", 50_000), ("Liabilities:Accruals", -50_000)]);
    let line = |(account, amount_minor): (&str, i64)| JournalLine {
        account: account.into(),
        amount_minor,
        ..JournalLine::default()
    };
    let journal = JournalPrepared {
        journal_id: id("J", 0),
        entity: company.entity.into(),
        currency_code: company.currency.into(),
        date: last_day(month),
        reason: "rent".into(),
        lines: lines.into_iter().map(line).collect(),
        reverses_journal_id: String::new(),
    };
    keeper.hand(PREPARER, Document::JournalPrepared(journal));
    keeper.hand(APPROVER, approved(&id("J", 0)));
}

pub fn last_day(month: &str) -> String {
    stockmesh_finance_core::period::Period::parse(month).unwrap().last_day().to_string()
}

/// Output tax less input tax in a company's documents of its last month, by currency.
pub fn owed_tax(company: &Company) -> Vec<i64> {
    std::iter::once(company.tax_minor).chain(company.abroad.as_ref().map(|abroad| abroad.tax_minor)).collect()
}

/// Pence and euro cents for a dollar at the end of the last month, where a company sells in dollars.
pub fn closing_rates(company: &Company) -> Option<(i64, i64)> {
    company.abroad.as_ref().map(Abroad::closing_rates)
}

/// Exchange gain of a company, in its own currency.
pub fn exchange_gain(company: &Company) -> i64 {
    company.abroad.as_ref().map_or(0, Abroad::gain_minor)
}
