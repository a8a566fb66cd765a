//! Tests a generated year of two legal entities in three currencies, with returns, transfers, landed costs, late invoices and taxes. Every month
//! closes without a waiver, the books match the raw feeds, and exports are written for third-party programs.
//!
//! `STOCKMESH_YEAR_SCALE=50` makes it fifty times as large; `STOCKMESH_YEAR_OUT=DIR` keeps the exports, for
//! `tests/checkers/check_books.py`.

mod business;

use std::collections::BTreeSet;
use std::path::Path;

use business::{Company, Dice, closing_rates, exchange_gain, found, live, owed_tax};
use rusqlite::Connection;
use stockmesh_finance::consolidation::group_books;
use stockmesh_finance::export::export;
use stockmesh_finance::fold::fold;
use stockmesh_finance::metrics::{DEFINITIONS, Question, figures};
use stockmesh_finance::queries::{QUERIES, run};
use stockmesh_finance::store::{Dimension, FILE_NAME, Reader, Steps, Store, open_reader, verify};
use stockmesh_finance::tax_report::tax_report;
use stockmesh_finance_core::Settings;
use stockmesh_finance_core::period::Period;
use stockmesh_finance_core::sections::Total;
use stockmesh_finance_core::settings::LandedTerms;
use stockmesh_finance_core::statements::{amount_of, balance_sheet, income_statement};
use stockmesh_proto::finance::v1::ExportFormat;
use stockmesh_types::{Currency, LegalEntity};

use crate::common::keeper::{Keeper, day};

const YEAR: i32 = 2025;

fn scale() -> usize {
    std::env::var("STOCKMESH_YEAR_SCALE").ok().and_then(|text| text.parse().ok()).unwrap_or(1)
}

fn settings() -> Settings {
    let mut settings = Settings::default();
    settings.payables.invoice_days = 40;
    settings.payables.price_tolerance_ppm = 0;
    settings.deposit_entities.insert("web-ie".into(), LegalEntity::new("ie").unwrap());
    let own = |entity, currency| (LegalEntity::new(entity).unwrap(), Currency::new(currency).unwrap());
    settings.functional_currencies = [own("uk", "GBP"), own("ie", "EUR")].into();
    settings.presentation_currency = Some(Currency::new("GBP").unwrap());
    settings.consignors = ["ACME".to_owned()].into();
    // The items whose freight is billed: a fiftieth is expected, and something else is billed.
    let items = ["UK-0", "UK-1", "IE-0", "IE-1"].map(str::to_owned).to_vec();
    let freight = LandedTerms { cost_ppm: 20_000, items, ..LandedTerms::default() };
    settings.landed_costs = [("freight".to_owned(), freight)].into();
    settings
}

fn write_exports(dir: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    let reader = open_reader(dir).unwrap();
    for (name, format) in [
        ("books.beancount", ExportFormat::Beancount),
        ("books.hledger", ExportFormat::Hledger),
        ("books.csv", ExportFormat::Csv),
        ("books.parquet", ExportFormat::Parquet),
        ("books.xlsx", ExportFormat::Xlsx),
    ] {
        let mut bytes = Vec::new();
        export(&reader, &|_| Ok(()), format, "", |piece| {
            bytes.extend(piece);
            Ok(())
        })
        .unwrap();
        assert!(!bytes.is_empty(), "{name}");
        std::fs::write(to.join(name), bytes).unwrap();
    }
}

/// Tax that each company owes its tax offices, by month.
type Owed = Vec<(&'static str, Period, Vec<i64>)>;

fn months() -> Vec<String> {
    (1..=12).map(|month| format!("{YEAR}-{month:02}")).collect()
}

/// Expected figures of a year, from the generators of its documents.
struct Year {
    owed: Owed,
    /// Gains less losses of exchange rates, each company's in its own currency.
    gains: Vec<(&'static str, i64)>,
    /// Pence and euro cents per dollar at the end of the year.
    closing_rates: (i64, i64),
}

/// Simulates the year, and closes every month.
fn keep_year(dir: &Path) -> Year {
    let (mut keeper, mut companies, mut dice) = (Keeper::new(dir, settings()), Company::all(), Dice(YEAR as u64));
    found(&mut keeper, &companies, &format!("{YEAR}-01-01"));
    let mut owed = Vec::new();
    for month in &months() {
        let period = Period::parse(month).unwrap();
        for company in &mut companies {
            live(&mut keeper, company, month, scale(), &mut dice);
            owed.push((company.entity, period, owed_tax(company)));
        }
        // The month ends: nodes say so, and the coordinator has gone on.
        let next = period.next().first_day().to_string();
        found(&mut keeper, &companies, &next);
        for company in &companies {
            for node in [company.warehouse, company.store] {
                keeper.mark(node, period.last_day());
            }
            assert_eq!(keeper.failing(company.entity, month), [], "{month} of {}", company.entity);
            keeper.soft_close("ann", company.entity, month);
            keeper.hard_close("bob", company.entity, month).unwrap();
        }
    }
    keeper.end();
    let gains = companies.iter().map(|company| (company.entity, exchange_gain(company))).collect();
    let closing_rates = companies.iter().find_map(closing_rates).unwrap();
    Year { owed, gains, closing_rates }
}

/// Checks the year's consolidated statements, which are in pounds whatever the books' currencies. They tie each month, add up over the months, and
/// value all assets at the year-end rates.
fn check_group(reader: &Reader, (pence, cents): (i64, i64)) {
    let statements = |from: &str, to: &str| {
        let months = (Period::parse(from).unwrap(), Period::parse(to).unwrap());
        let (currency, rows) = group_books(reader, months, months.1.last_day()).unwrap().unwrap().unwrap();
        let sheet = balance_sheet(&rows).unwrap();
        assert_eq!((currency.as_str(), sheet.difference_minor), ("GBP", 0), "{from} to {to}");
        let income = income_statement(&rows).unwrap();
        let results = [Total::GrossProfit, Total::Profit, Total::ComprehensiveIncome].map(|of| amount_of(&income, of));
        (amount_of(&sheet.lines, Total::Assets), results)
    };
    let months = months();
    let (assets, whole) = statements(&months[0], &months[11]);
    let sum = months
        .iter()
        .map(|month| statements(month, month).1)
        .fold([0; 3], |sum, one| [sum[0] + one[0], sum[1] + one[1], sum[2] + one[2]]);
    assert_eq!(sum, whole);
    assert_ne!(whole[1], whole[2], "rates changed, and so did what the group has in euros");
    let balances = reader.balances("").unwrap();
    // Debts between entities are no assets of the group.
    let owned =
        balances.iter().filter(|one| one.name.starts_with("Assets:") && !one.name.starts_with("Assets:Intercompany"));
    let expected: i64 = owned
        .map(|account| (account.debit_minor - account.credit_minor, account.currency.to_string()))
        .map(|(minor, currency)| match currency.as_str() {
            "GBP" => minor,
            "EUR" => minor * pence / cents,
            _ => minor * pence / 100,
        })
        .sum();
    let accounts = i64::try_from(balances.len()).unwrap();
    assert!((assets - expected).abs() <= accounts, "{assets} {expected}");
}

/// The sums give what the postings give, are made anew for an earlier release's file, and `verify` sees a fault in each table.
fn check_sums(dir: &Path, reader: &Reader) {
    let (from, to) = (day("2025-02-11"), day("2025-11-12"));
    let steps = Steps { from, to, days: 2 };
    let file = Connection::open(dir.join(FILE_NAME)).unwrap();
    let sql = "SELECT CAST(julianday(posting_date) - julianday(?1) AS INTEGER) / 2, node, count(DISTINCT order_id) FROM journal \
               WHERE rule LIKE 'shipment.revenue/%' AND posting_date BETWEEN ?1 AND ?2 GROUP BY 1, 2";
    let mut select = file.prepare(sql).unwrap();
    let rows = select.query_map([from.to_string(), to.to_string()], |row| {
        Ok(((row.get::<_, u16>(0)?.into(), row.get(1)?), row.get(2)?))
    });
    assert_eq!(reader.orders_shipped("", &steps).unwrap(), rows.unwrap().map(Result::unwrap).collect());
    let total = |by| {
        let margins = reader.margins("", from, to, by).unwrap().into_values().flatten();
        margins.map(|(_, margin)| margin.margin_minor()).sum::<i64>()
    };
    let by_site: i64 = reader.site_sales("", &steps).unwrap().values().map(|(_, gross)| gross).sum();
    assert_eq!([by_site, total(Dimension::Node), total(Dimension::Channel)], [total(Dimension::Item); 3]);

    let tables = [
        ("posting_day", "amount_minor"),
        ("shipment_day", "shipments"),
        ("tax_sum", "tax_minor"),
        ("site_day", "numerator"),
        ("return_progress", "units_left"),
    ];
    for (table, column) in tables {
        file.execute(&format!("UPDATE {table} SET {column} = {column} + 1"), []).unwrap();
    }
    let checks: Vec<_> = verify(reader, |_| {}).unwrap().findings.iter().map(|finding| finding.check).collect();
    assert_eq!(checks, ["sums"; 5]);
    for table in tables.map(|(table, _)| table).iter().chain(&["sums_end"]) {
        file.execute(&format!("DROP TABLE {table}"), []).unwrap();
    }
    drop(Store::open(dir, &reader.finance_id().unwrap()).unwrap());
    assert_eq!(reader.site_sales("", &steps).unwrap().values().map(|(_, gross)| gross).sum::<i64>(), by_site);
    assert_eq!(verify(reader, |_| {}).unwrap().findings, []);
}

#[test]
fn twelve_months_close_and_the_books_hold() {
    let dir = tempfile::tempdir().unwrap();
    let Year { owed, gains, closing_rates } = keep_year(dir.path());
    let reader = open_reader(dir.path()).unwrap();
    let checked = verify(&reader, |_| {}).unwrap();
    assert_eq!(checked.findings, []);
    let again = fold(&reader, dir.path(), |_, _| {}).unwrap();
    assert_eq!((again.findings.as_slice(), again.impossible.as_str()), (&[][..], ""));

    check_group(&reader, closing_rates);
    // The tax owed is the sum of the documents.
    for (entity, period, expected) in owed {
        let report = tax_report(&reader, entity, period, period).unwrap();
        let totals: Vec<_> = report.totals.values().map(|one| (one.owed_minor(), one.difference_minor())).collect();
        let expected: Vec<_> = expected.into_iter().map(|minor| (minor, 0)).collect();
        assert_eq!(totals, expected, "{period} of {entity}: {report:#?}");
    }
    // So are exchange gains and losses: income, which is a credit.
    let balances = reader.balances("").unwrap();
    assert!(gains.iter().any(|(_, gain)| *gain != 0), "{gains:?}");
    for (entity, gain) in gains {
        let differences = balances.iter().filter(|account| {
            account.entity == entity && account.name.starts_with(stockmesh_finance_core::accounts::EXCHANGE_DIFFERENCES)
        });
        let booked: i64 = differences.map(|account| account.credit_minor - account.debit_minor).sum();
        assert_eq!(booked, gain, "{entity}");
    }
    let currencies: BTreeSet<_> = balances.iter().map(|account| account.currency.to_string()).collect();
    assert_eq!(currencies.into_iter().collect::<Vec<_>>(), ["EUR", "GBP", "USD"]);
    for query in QUERIES.iter() {
        run(&reader, query.sql).unwrap_or_else(|error| panic!("{}: {error}", query.name));
    }
    let answered = |name: &str| {
        let query = QUERIES.iter().find(|query| query.name == name).unwrap();
        run(&reader, query.sql).unwrap().1.len()
    };
    assert_eq!(answered("manual-journals"), 24);
    assert!(answered("taxes") >= 24 && answered("closed-balances") > 24 && answered("open-orders") > 0);

    let [first, last] = [0, 11].map(|month| Period::parse(&months()[month]).unwrap());
    let question = Question::of_months(first, last, "");
    let wanted: Vec<_> = DEFINITIONS.iter().collect();
    let found = figures(&reader, &wanted, &question).unwrap();
    let told: BTreeSet<&str> = found
        .iter()
        .filter(|(definition, figures)| figures.iter().any(|figure| figure.value(definition.unit).is_some()))
        .map(|(definition, _)| definition.id.as_str())
        .collect();
    let silent: Vec<&str> = DEFINITIONS.iter().map(|one| one.id.as_str()).filter(|id| !told.contains(id)).collect();
    // Nothing was posted on freight accounts, and two rest on what the books don't have.
    assert_eq!(silent, ["return-reasons", "fulfilment-cost-per-order", "supplier-on-time"]);
    let figure = |id: &str| {
        let (definition, figures) = found.iter().find(|(definition, _)| definition.id == id).unwrap();
        figures[0].value(definition.unit).unwrap().to_string()
    };
    assert_eq!(figure("manual-journals"), "24");
    assert_eq!(figure("fill-rate"), "100.0");
    // The last parcel leaves on the 13th of what was ordered on the 10th; returns are inspected a day after they came.
    assert_eq!(figure("return-processing-time"), "24.0");

    check_sums(dir.path(), &reader);

    let out = std::env::var_os("STOCKMESH_YEAR_OUT").map_or_else(|| dir.path().join("exports"), Into::into);
    write_exports(dir.path(), &out);
}
