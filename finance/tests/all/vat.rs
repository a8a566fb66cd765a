//! Tests VAT returns of a UK and a German business against a tally of their events. The tally knows the law, and nothing of the books.

mod addresses;

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use stockmesh_finance::checklist::checklist;
use stockmesh_finance::vat_return::{Detail, Figures, Return, find};
use stockmesh_finance_core::Settings;
use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::settings::practice::WHOLE_VAT_RETURNS;
use stockmesh_finance_core::vat::boxes::uk_boxes;
use stockmesh_proto::common::v1::{PaymentTerms, Place, TaxRegime, Tender};
use stockmesh_proto::feed::v1::VatSection as S;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    BankStatementReceived, CloseOutcome, CustomerDetails, CustomerDetailsSet, PaymentMove, PaymentMoved, PaymentTender,
    PayoutLine, PayoutLineKind, PayoutReceived, SupplierInvoiceLine, SupplierInvoiceReceived, SupplierInvoiceTax,
    TaxPayer, VatReturnWithdrawn,
};
use stockmesh_types::{BusinessDate, LegalEntity};

use crate::billing::issuer;
use crate::common::keeper::{Keeper, day};
use crate::common::process::offline;
use crate::common::*;

const ENTITY: &str = "uk";
const TODAY: &str = "2026-07-15";
const QUARTERS: [&str; 2] = ["2026-03", "2026-06"];
const ITEMS: [&str; 3] = ["STANDARD", "REDUCED", "ZERO"];

/// Section, country and rate.
type Heading = (S, &'static str, u32);

/// Something that counts in a return on a day.
struct Event {
    day: i64,
    heading: Heading,
    net: i64,
    tax: i64,
}

/// A kind of sale: where it goes, how it counts, and the rates of the three items.
#[derive(Clone, Copy)]
struct Market {
    section: S,
    country: &'static str,
    rates: [u32; 3],
}

struct Business {
    keeper: Keeper,
    dir: tempfile::TempDir,
    home: Market,
    currency: &'static str,
    rng: StdRng,
    /// Facts by day, with their feeds.
    facts: BTreeMap<i64, Vec<(&'static str, Fact)>>,
    events: Vec<Event>,
}

fn text(day: i64) -> String {
    BusinessDate::from_days(day).to_string()
}

fn quarter_of(on: i64) -> usize {
    usize::from(on > day("2026-03-31").days())
}

/// Rounded half to even, as orders state it.
fn tax_on(net: i64, rate_ppm: u32) -> i64 {
    let (whole, rest) = (net * i64::from(rate_ppm) / 1_000_000, net * i64::from(rate_ppm) % 1_000_000);
    whole + i64::from(rest + whole % 2 > 500_000)
}

impl Business {
    fn new(home: Market, currency: &'static str) -> Self {
        Self::of_practice(home, currency, Settings::default().practice)
    }

    fn of_practice(home: Market, currency: &'static str, practice: u32) -> Self {
        let (dir, mut seller) = (tempfile::tempdir().unwrap(), issuer());
        seller.party.country_code = home.country.into();
        let invoicing = [(LegalEntity::new(ENTITY).unwrap(), seller)].into();
        let settings = Settings { invoicing, practice, ..keeping(&[(ENTITY, currency)]) };
        let mut keeper = Keeper::new(&dir.path().join("books"), settings);
        for node in ["dc-1", "st-1"] {
            keeper.send("coordinator/1", registered(node, ENTITY), "2026-01-01");
            for item in ITEMS {
                let stock = received_in(currency, opened(&format!("{node}-{item}"), item, 1_000, 100_000));
                keeper.send(&format!("node/{node}"), stock, "2026-01-01");
            }
        }
        let rng = StdRng::seed_from_u64(79);
        Self { keeper, dir, home, currency, rng, facts: BTreeMap::new(), events: Vec::new() }
    }

    fn happens(&mut self, on: i64, feed: &'static str, mut fact: Fact) {
        match &mut fact {
            Fact::OrderPlaced(placed) => placed.order.as_mut().unwrap().currency_code = self.currency.into(),
            Fact::SoldAtCounter(sold) => sold.currency_code = self.currency.into(),
            Fact::PaymentMoved(moved) => moved.currency_code = self.currency.into(),
            _ => {}
        }
        self.facts.entry(on).or_default().push((feed, fact));
    }

    fn some_day(&mut self) -> i64 {
        // Every other one is near the quarter's end.
        let (first, days) = if self.rng.random() { ("2026-01-05", 120) } else { ("2026-03-20", 14) };
        day(first).days() + self.rng.random_range(0..days)
    }

    fn later(&mut self, than: i64) -> i64 {
        than + self.rng.random_range(1..12)
    }

    fn counts(&mut self, day: i64, heading: Heading, net: i64, sign: i64) {
        self.events.push(Event { day, heading, net: sign * net, tax: sign * tax_on(net, heading.2) });
    }

    /// A sale, or its reversal. `sold`: the day on which a reversed sale counted.
    fn counts_sale(&mut self, on: i64, (market, item, net): (Market, usize, i64), sold: Option<i64>) {
        let (rate_ppm, sign) = (market.rates[item], if sold.is_some() { -1 } else { 1 });
        self.counts(on, (market.section, market.country, rate_ppm), net, sign);
        if market.section != S::SalesTaxedAbroad {
            return;
        }
        self.counts(on, (S::OssSales, market.country, rate_ppm), net, sign);
        // The OSS corrects the quarter of the sale, and not by rate.
        if sold.is_some_and(|sold| quarter_of(sold) < quarter_of(on)) {
            self.events.last_mut().unwrap().heading = (S::OssCorrections, market.country, 0);
        }
    }

    fn till_sale(&mut self, n: u64) {
        let (on, item, net) = (self.some_day(), self.rng.random_range(0..3), self.rng.random_range(100..9_000));
        let (id, home) = (format!("T{n}"), self.home);
        let line = (ITEMS[item], 1, price(net, 0, 0, &[(home.country, TaxRegime::Vat, home.rates[item])]));
        self.happens(on, "node/st-1", sold(&id, Tender::Card, &[line]));
        self.counts_sale(on, (home, item, net), None);
        if self.rng.random_ratio(1, 3) {
            let back = self.later(on);
            self.happens(back, "node/st-1", returned_sale(&format!("R{id}"), "st-1", &id, ITEMS[item], 1));
            self.counts_sale(back, (home, item, net), Some(on));
        }
    }

    /// An order of all three items. It is paid at once, later, after dispatch or never, and then ships, is cancelled or waits.
    fn order(&mut self, n: u64, market: Market) {
        let (id, placed) = (format!("O{n}"), self.some_day());
        let nets = [0; 3].map(|_| self.rng.random_range(100..20_000_i64));
        let line = |item: usize| {
            let taxes = [(market.country, TaxRegime::Vat, market.rates[item])];
            (ITEMS[item], 1, price(nets[item], 0, 0, &taxes[..usize::from(market.rates[0] > 0)]))
        };
        let terms = if self.rng.random_ratio(1, 5) { PaymentTerms::OnAccount } else { PaymentTerms::Prepaid };
        let mut order = for_customer(ordered(&id, terms, &[0, 1, 2].map(line)), &format!("{:?}", market.section));
        let Fact::OrderPlaced(fact) = &mut order else { unreachable!() };
        fact.order.as_mut().unwrap().ship_to = Some(Place { country_code: market.country.into(), ..Place::default() });
        self.happens(placed, "coordinator/1", order);

        let (soon, end) = (self.later(placed), self.rng.random_range(0..6));
        let ended = self.later(soon);
        let (is_shipped, is_cancelled) = (end < 4, end == 4);
        let after_dispatch = is_shipped.then_some(self.later(ended));
        let paid = [Some(placed), Some(soon), after_dispatch, None][self.rng.random_range(0..4)];
        let paid = paid.filter(|_| terms == PaymentTerms::Prepaid);
        let moved = |k: u64, what: PaymentMove| PaymentMoved {
            move_id: request_id(100_000 + 2 * n + k),
            order_id: id.clone(),
            r#move: what.into(),
            ..PaymentMoved::default()
        };
        if terms == PaymentTerms::Prepaid {
            self.happens(placed, "desk/main", Fact::PaymentMoved(moved(0, PaymentMove::Followed)));
        }
        if let Some(paid) = paid {
            let total_minor = (0..3).map(|item| nets[item] + tax_on(nets[item], market.rates[item])).sum();
            let (payment_id, tender, provider) = (format!("p{n}"), PaymentTender::Card.into(), "stripe".into());
            let fact = PaymentMoved { payment_id, tender, provider, total_minor, ..moved(1, PaymentMove::Captured) };
            self.happens(paid, "desk/main", Fact::PaymentMoved(fact));
        }
        if is_shipped {
            let lines = [(1, ITEMS[0], 1), (2, ITEMS[1], 1), (3, ITEMS[2], 1)];
            self.happens(ended, "node/dc-1", shipped(&format!("S{n}"), &id, &lines));
        }
        for (item, line) in (0..3).zip(1..) {
            // The tax point is dispatch, or an earlier payment of a sale that states its VAT, be it at a rate of 0.
            let paid = paid.filter(|_| market.rates[0] > 0);
            let point = paid.into_iter().chain(is_shipped.then_some(ended)).min();
            let sale = (market, item, nets[item]);
            point.inspect(|on| self.counts_sale(*on, sale, None));
            if is_cancelled {
                self.happens(ended, "coordinator/1", cancelled(&id, line, 1));
                point.inspect(|_| self.counts_sale(ended, sale, point));
            } else if is_shipped && self.rng.random_ratio(1, 4) {
                let back = self.later(ended);
                self.happens(back, "node/dc-1", returned_order(&format!("R{n}-{line}"), &id, line, ITEMS[item], 1));
                self.counts_sale(back, sale, point);
            }
        }
    }

    fn bill(&mut self, id: &str, on: i64, (section, payer, rate_ppm): (S, TaxPayer, u32), credit_note: bool) {
        let net = self.rng.random_range(1_000..90_000);
        // Freight and duty are part of the customs value.
        let taxable_minor = if payer == TaxPayer::PostponedImport { net + 2_345 } else { net };
        let (jurisdiction, tax_minor) = (self.home.country.to_owned(), tax_on(taxable_minor, rate_ppm));
        let tax = SupplierInvoiceTax {
            jurisdiction,
            rate_ppm,
            taxable_minor,
            tax_minor,
            payer: payer.into(),
            irrecoverable: false,
        };
        let bill = SupplierInvoiceReceived {
            currency_code: self.currency.into(),
            invoice_date: text(on),
            posting_date: text(on),
            due_date: text(on + 30),
            total_minor: net + if payer == TaxPayer::Unspecified { tax_minor } else { 0 },
            taxes: if rate_ppm > 0 { vec![tax] } else { Vec::new() },
            credit_note,
            ..invoiced(id, vec![expense("Expenses:Marketing", net)])
        };
        self.keeper.hand("ann", received_invoice(bill));
        if !credit_note {
            self.keeper.hand("bob", released_invoice(id));
        }
        let country = if rate_ppm > 0 { self.home.country } else { "" };
        self.counts(on, (section, country, rate_ppm), taxable_minor, if credit_note { -1 } else { 1 });
    }

    /// Five months of trade. `abroad` is how goods from other countries are taxed.
    fn trade(&mut self, markets: &[Market], abroad: (S, TaxPayer)) {
        for n in 0..300 {
            self.till_sale(n);
            self.order(n, markets[usize::try_from(n).unwrap() % markets.len()]);
        }
        for (on, facts) in std::mem::take(&mut self.facts) {
            facts.into_iter().for_each(|(feed, fact)| self.keeper.send(feed, fact, &text(on)));
        }
        let [standard, reduced, _] = self.home.rates;
        let kinds = [
            (S::Purchases, TaxPayer::Unspecified, standard),
            (S::Purchases, TaxPayer::Unspecified, reduced),
            (S::UntaxedPurchases, TaxPayer::Unspecified, 0),
            (S::ReverseCharge, TaxPayer::ReverseCharge, standard),
            (abroad.0, abroad.1, standard),
        ];
        for n in 0..40 {
            let on = self.some_day();
            self.bill(&format!("B{n}"), on, kinds[n % kinds.len()], n % 7 == 6);
        }
    }

    /// Net and tax of a quarter's events by heading.
    fn tally(&self, quarter: usize) -> BTreeMap<Heading, (i64, i64)> {
        let mut sums = BTreeMap::<Heading, (i64, i64)>::new();
        for event in self.events.iter().filter(|event| quarter_of(event.day) == quarter) {
            let sum = sums.entry(event.heading).or_default();
            *sum = (sum.0 + event.net, sum.1 + event.tax);
        }
        sums
    }

    fn read(&self, id: &str) -> (Return, Figures, u64) {
        let (reader, sites) = (self.keeper.reader(), BTreeMap::new());
        let (found, last) =
            (find(&reader, ENTITY, id, day(TODAY)).unwrap().unwrap(), reader.place().unwrap().meta.head.number);
        let figures = found.figures(&reader, (&sites, day(TODAY)), last).unwrap().unwrap();
        // The figures come from sums, and each must be the total of the entries that are listed behind it.
        for row in &figures.rows {
            let (mut listed, mut places) = ((0, 0), Vec::new());
            let detail = Detail::Lines(&|key| *key == row.key);
            let list = found.visit(&reader, (&sites, day(TODAY)), (None, last), detail, |one| {
                if one.row.key == row.key {
                    listed = (listed.0 + one.row.base_minor, listed.1 + one.row.tax_minor);
                }
                places.push(one.stored.place);
                ControlFlow::Continue(())
            });
            assert_eq!((list.unwrap(), listed), (Ok(()), (row.base_minor, row.tax_minor)));
            assert!(places.is_sorted_by(|one, next| one < next));
        }
        (found, figures, last)
    }

    /// Compares every row of the returns of both quarters.
    fn check_rows(&self, schemes: &[&str]) {
        for (quarter, month) in QUARTERS.iter().enumerate() {
            let rows = schemes.iter().flat_map(|scheme| self.read(&format!("{scheme}-{month}")).1.rows);
            let mut got: Vec<_> = rows
                .map(|row| ((row.key.section(), row.key.country, row.key.rate_ppm), (row.base_minor, row.tax_minor)))
                .collect();
            got.sort();
            let own = self.tally(quarter).into_iter();
            let own: Vec<_> =
                own.map(|((section, country, rate), sums)| ((section, country.to_owned(), rate), sums)).collect();
            assert_eq!(got, own, "{month}");
        }
    }

    fn file(&mut self, id: &str) -> i64 {
        let (found, figures, last) = self.read(id);
        let owed_minor = figures.owed_minor();
        self.keeper.hand("ann", Document::VatReturnFiled(found.document(figures, last)));
        owed_minor
    }

    fn owes(&self, account: &str) -> i64 {
        let accounts = self.keeper.reader().balances(ENTITY).unwrap();
        let own = accounts.iter().filter(|one| one.name.starts_with(account));
        own.map(|one| one.credit_minor - one.debit_minor).sum()
    }

    /// Output and input tax that no return has taken.
    fn not_declared(&self) -> [i64; 2] {
        [self.owes("Liabilities:TaxPayable") + self.owes("Liabilities:OutputVat"), self.owes("Assets:InputTax")]
    }

    /// The details of the close's check of a month's VAT, if it fails.
    fn failure(&self, month: &str) -> Option<Vec<String>> {
        let (entity, month) = (LegalEntity::new(ENTITY).unwrap(), Period::parse(month).unwrap());
        let items = checklist(&self.keeper.reader(), &entity, month).unwrap().draft.items;
        let item = items.into_iter().find(|item| item.item == "VAT_RETURNS").unwrap();
        (item.outcome() == CloseOutcome::Fail).then_some(item.details)
    }

    /// Boxes 1, 4, 6 and 7 of the first quarter.
    fn boxes(&self) -> [i64; 4] {
        let boxes = uk_boxes(&self.read("VAT-2026-03").1.rows);
        [1, 4, 6, 7].map(|number| boxes[number - 1].amount_minor)
    }

    fn journal(&mut self, id: &str, lines: &[(&str, i64)]) {
        self.keeper.hand("ann", Document::JournalPrepared(prepared(id, "2026-01-20", lines)));
        self.keeper.hand("bob", approved(id));
    }

    /// A bill for 50.00 of clearance with 10.00 of VAT, and 94.00 of import VAT on an account.
    fn courier(&mut self, account: &str) {
        let mut bill =
            with_tax(invoiced("C-1", vec![expense("Expenses:Freight", 5_000)]), ("GB", 200_000, 1_000), false);
        bill.lines.push(expense(account, 9_400));
        bill.total_minor += 9_400;
        self.keeper.hand("ann", received_invoice(bill));
        self.keeper.hand("bob", released_invoice("C-1"));
    }

    /// Checks each month's VAT accounts, posts all facts anew, and compares.
    fn verify(self) {
        for month in 1..=7 {
            assert_eq!(self.failure(&format!("2026-0{month}")), None, "month {month}");
        }
        self.keeper.end();
        let books = self.dir.path().join("books");
        let (_, said) = offline(&["verify", "--data-dir", books.to_str().unwrap()]);
        assert!(said.contains("facts posted anew"), "{said}");
    }
}

const UK: Market = Market { section: S::Sales, country: "GB", rates: [200_000, 50_000, 0] };

fn british() -> Business {
    let export = |country| Market { section: S::Exports, country, rates: [0; 3] };
    let mut business = Business::new(UK, "GBP");
    business.trade(&[UK, UK, export("US"), UK, export("FR")], (S::Imports, TaxPayer::PostponedImport));
    business
}

#[test]
fn the_nine_boxes_of_a_uk_business_equal_its_own_tally() {
    let business = british();
    business.check_rows(&["VAT"]);
    for (quarter, month) in QUARTERS.iter().enumerate() {
        let tally = business.tally(quarter);
        let sum = |sections: &[S]| {
            let own = tally.iter().filter(|(heading, _)| sections.contains(&heading.0));
            own.fold((0, 0), |sum, (_, one)| (sum.0 + one.0, sum.1 + one.1))
        };
        // VAT Notice 700/12, sections 3 and 4.
        let due = sum(&[S::Sales, S::ReverseCharge, S::Imports]).1;
        let reclaimed = sum(&[S::Purchases, S::ReverseCharge, S::Imports]).1;
        let sales = sum(&[S::Sales, S::Exports, S::ReverseCharge]).0;
        let purchases = sum(&[S::Purchases, S::UntaxedPurchases, S::ReverseCharge, S::Imports]).0;
        let boxes = uk_boxes(&business.read(&format!("VAT-{month}")).1.rows);
        assert_eq!(
            boxes.iter().map(|one| one.amount_minor).collect::<Vec<_>>(),
            [due, 0, due, reclaimed, (due - reclaimed).abs(), sales - sales % 100, purchases - purchases % 100, 0, 0]
        );
    }
    business.verify();
}

#[test]
fn the_returns_of_a_german_business_equal_its_own_tally() {
    let home = Market { section: S::Sales, country: "DE", rates: [190_000, 70_000, 0] };
    let markets = [
        home,
        Market { section: S::SalesTaxedAbroad, country: "FR", rates: [200_000, 55_000, 21_000] },
        Market { section: S::SalesTaxedAbroad, country: "AT", rates: [200_000, 100_000, 100_000] },
        Market { section: S::BusinessSales, country: "NL", rates: [0; 3] },
        Market { section: S::Exports, country: "CH", rates: [0; 3] },
    ];
    let mut business = Business::new(home, "EUR");
    let (name, country_code, vat_id) = ("Winkel BV".into(), "NL".into(), "NL123456789B01".into());
    let details = Some(CustomerDetails { name, country_code, vat_id, ..Default::default() });
    let known = CustomerDetailsSet { customer: "BusinessSales".into(), details, ..Default::default() };
    business.keeper.hand("ann", Document::CustomerDetailsSet(known));
    business.trade(&markets, (S::Acquisitions, TaxPayer::Acquisition));
    business.check_rows(&["VAT", "OSS"]);
    assert!(business.tally(1).contains_key(&(S::OssCorrections, "FR", 0)));

    let ids = QUARTERS.iter().flat_map(|month| [format!("VAT-{month}"), format!("OSS-{month}")]);
    let filed_minor: i64 = ids.map(|id| business.file(&id)).sum();
    assert_eq!(business.owes("Liabilities:VatDue"), filed_minor);
    assert_eq!(business.not_declared(), [0, 0]);
    business.verify();
}

#[test]
fn a_return_is_filed_as_it_was_shown() {
    let (mut business, id) = (british(), "VAT-2026-03");
    let (found, shown, last) = business.read(id);
    business.bill("meanwhile", day("2026-02-10").days(), (S::Purchases, TaxPayer::Unspecified, 125_000), false);
    let filed = found.figures(&business.keeper.reader(), (&BTreeMap::new(), day(TODAY)), last).unwrap().unwrap();
    assert_ne!(business.read(id).1.rows, shown.rows);
    assert_eq!(found.document(filed, last), found.document(shown, last));
}

#[test]
fn a_filed_return_is_frozen_and_a_bank_line_pays_it() {
    let (mut business, first, second) = (british(), "VAT-2026-03", "VAT-2026-06");
    let withdraw = |id: &str| {
        let (entity, return_id, reason) = (ENTITY.into(), id.into(), "by mistake".into());
        Document::VatReturnWithdrawn(VatReturnWithdrawn { entity, return_id, reason })
    };
    business.file(first);
    business.keeper.hand("ann", withdraw(first));
    assert_eq!(business.owes("Liabilities:VatDue"), 0);

    let (before, owed_minor) = ([first, second].map(|id| business.read(id).1), business.file(first));
    let mut late_minor = 0;
    // The second is from before the first return.
    for date in ["2026-02-10", "2025-11-10"] {
        business.bill(&format!("late-{date}"), day(date).days(), (S::Purchases, TaxPayer::Unspecified, 200_000), false);
        late_minor -= business.events.last().unwrap().tax;
    }
    let [frozen, next] = [first, second].map(|id| business.read(id).1);
    assert_eq!(frozen.rows, before[0].rows);
    assert_eq!((next.late_entries, next.late_minor), (2, late_minor));
    assert_eq!(
        business.read(second).0.estimate_minor(&business.keeper.reader(), day(TODAY)).unwrap(),
        next.owed_minor()
    );
    assert_eq!(next.owed_minor(), before[1].owed_minor() + late_minor);

    assert_eq!(business.owes("Liabilities:VatDue"), owed_minor);
    let mut statement = bank_statement("May", &[(-500, "", "HMRC VAT"), (500 - owed_minor, "", "HMRC VAT")]);
    statement.lines.iter_mut().for_each(|line| line.date = "2026-05-07".into());
    let (from_date, to_date) = ("2026-05-01".into(), "2026-05-31".into());
    let statement = BankStatementReceived { from_date, to_date, ..statement };
    business.keeper.hand("ann", Document::BankStatementReceived(statement));
    business.keeper.hand("bob", resolved_bank("May", 1, "", "Liabilities:VatDue"));
    business.keeper.hand("bob", resolved_bank("May", 2, first, ""));
    assert_eq!([business.owes("Liabilities:VatDue"), business.owes("Assets:Bank")], [0, owed_minor]);
    assert!(business.keeper.offer("ann", withdraw(first)).unwrap_err().message.contains("a payment of this return"));

    business.file(second);
    assert_eq!(business.not_declared(), [0, 0]);
    business.verify();
}

#[test]
fn the_estimate_has_the_journals_that_the_return_has() {
    let (mut business, id) = (british(), "VAT-2026-06");
    let before = business.read(id).1.owed_minor();
    for (journal, other, minor) in [("trade", "Expenses:Rent", 700), ("payment", "Assets:Bank:Main", 90)] {
        let lines = [("Liabilities:TaxPayable:GB", -minor), (other, minor)];
        business.keeper.hand("ann", Document::JournalPrepared(prepared(journal, "2026-05-20", &lines)));
        business.keeper.hand("bob", approved(journal));
    }
    let (found, figures, _) = business.read(id);
    let estimate = found.estimate_minor(&business.keeper.reader(), day(TODAY)).unwrap();
    assert_eq!([figures.owed_minor(), estimate], [before + 700; 2]);
}

#[test]
fn import_vat_deposits_fees_and_journals_are_in_their_boxes() {
    let mut business = Business::new(UK, "GBP");
    business.courier("Assets:InputTax");
    assert_eq!(business.boxes(), [0, 10_400, 0, 5_000]);

    let deposit =
        SupplierInvoiceLine { deposit: true, purchase_order: "PO-1".into(), net_minor: 30_000, ..Default::default() };
    business
        .keeper
        .hand("ann", received_invoice(with_tax(invoiced("D-1", vec![deposit]), ("GB", 200_000, 6_000), false)));
    assert_eq!(business.boxes(), [0, 16_400, 0, 35_000]);
    business.keeper.send("node/dc-1", received("R1", "A", 10, 100_000), "2026-01-11");
    let bill = with_tax(invoiced("I-1", vec![goods("A", 10, 100_000)]), ("GB", 200_000, 20_000), false);
    business.keeper.hand("ann", received_invoice(bill));
    assert_eq!((business.boxes(), business.owes("Assets:SupplierDeposits")), ([0, 30_400, 0, 105_000], 0));

    let fee = PayoutLine { kind: PayoutLineKind::Fee.into(), amount_minor: -700, ..Default::default() };
    let payout = PayoutReceived {
        payout_id: "P-1".into(),
        provider: "Stripe".into(),
        entity: ENTITY.into(),
        currency_code: "GBP".into(),
        date: "2026-01-20".into(),
        bank: "Main".into(),
        lines: vec![fee],
        total_minor: -700,
    };
    business.keeper.hand("ann", Document::PayoutReceived(payout));
    business.journal("bought", &[("Expenses:It", 1_000), ("Assets:InputTax:GB", 200), ("Liabilities:Loans", -1_200)]);
    business
        .journal("sold", &[("Income:Other", -2_000), ("Liabilities:TaxPayable:GB", -400), ("Assets:Bank:Main", 2_400)]);
    business.journal("accrued", &[("Expenses:Rent", 9_000), ("Liabilities:Accruals", -9_000)]);
    assert_eq!(business.boxes(), [400, 30_600, 2_000, 106_700]);
    business.file("VAT-2026-03");
    assert_eq!(business.not_declared(), [0, 0]);
    business.verify();
}

#[test]
fn a_close_fails_on_vat_that_is_in_no_return() {
    let mut business = Business::new(UK, "GBP");
    business.journal(
        "opening",
        &[("Assets:InputTax:GB", 300), ("Liabilities:TaxPayable:GB", -900), ("Equity:RetainedEarnings", 600)],
    );
    business.journal("netted", &[("Assets:InputTax:GB", -300), ("Liabilities:TaxPayable:GB", 300)]);
    business.journal("paid", &[("Liabilities:TaxPayable:GB", 600), ("Assets:Bank:Main", -600)]);
    assert_eq!(business.failure("2026-01"), None);
    business.journal("customs", &[("Assets:InputTax:GB", 9_400), ("Assets:Bank:Main", -9_400)]);
    assert_eq!(business.failure("2026-01").unwrap()[0], "94.00 GBP on the VAT accounts is in no return");
    business.journal("undone", &[("Assets:InputTax:GB", -9_400), ("Assets:Bank:Main", 9_400)]);
    business.verify();

    // What an earlier release posted stays outside the return, and the close says so.
    let mut earlier = Business::of_practice(UK, "GBP", WHOLE_VAT_RETURNS - 1);
    earlier.courier("Assets:InputTax:GB");
    assert_eq!((earlier.boxes()[1], earlier.failure("2026-01").is_some()), (1_000, true));
}

#[test]
fn goods_from_northern_ireland_to_a_business_in_the_eu_are_in_box_8() {
    let mut business = Business::new(UK, "GBP");
    let (name, country_code, vat_id) = ("Siopa Ltd".into(), "IE".into(), "IE6388047V".into());
    let details = Some(CustomerDetails { name, country_code, vat_id, ..Default::default() });
    let known = CustomerDetailsSet { customer: "BusinessSales".into(), details, ..Default::default() };
    business.keeper.hand("ann", Document::CustomerDetailsSet(known));
    let markets = [(S::BusinessSales, "IE"), (S::Exports, "US")].map(|(section, country)| Market {
        section,
        country,
        rates: [0; 3],
    });
    business.trade(&markets, (S::Acquisitions, TaxPayer::Acquisition));
    let (found, _, last) = business.read("VAT-2026-03");
    let box_8 = |territory: &str| {
        let sites = [("dc-1".to_owned(), territory.to_owned())].into();
        uk_boxes(&found.figures(&business.keeper.reader(), (&sites, day(TODAY)), last).unwrap().unwrap().rows)[7]
            .amount_minor
    };
    let sold_minor = business.tally(0)[&(S::BusinessSales, "IE", 0)].0;
    assert_eq!(["XI", "GB"].map(box_8), [sold_minor - sold_minor % 100, 0]);
}

#[test]
fn goods_from_northern_ireland_to_a_consumer_in_the_eu_are_in_box_8() {
    let mut business = Business::new(UK, "GBP");
    let markets = [Market { section: S::SalesTaxedAbroad, country: "IE", rates: [230_000, 135_000, 0] }];
    business.trade(&markets, (S::Acquisitions, TaxPayer::Acquisition));
    let (found, _, last) = business.read("VAT-2026-03");
    let [belfast, leeds] = ["XI", "GB"].map(|territory| {
        let sites = [("dc-1".to_owned(), territory.to_owned())].into();
        found.figures(&business.keeper.reader(), (&sites, day(TODAY)), last).unwrap().unwrap().rows
    });
    let [there, here] =
        [&belfast, &leeds].map(|rows| Vec::from_iter(uk_boxes(rows).iter().map(|one| one.amount_minor)));
    let rates = belfast.iter().filter(|row| row.key.section() == S::DistanceSales).map(|row| row.key.rate_ppm);
    assert_eq!(Vec::from_iter(rates), [0, 135_000, 230_000]);
    // Box 8 is a part of box 6, and no tax moves.
    assert!((1..there[5]).contains(&there[7]), "{there:?}");
    assert_eq!((&there[..7], here[7]), (&here[..7], 0));
}
