//! Adapter for a supplier's price list: finds each row's item, and previews or stores the new terms.

use std::collections::BTreeMap;

use desk_base::sales;
use desk_catalog::items::catalog;
use desk_supply::suppliers::offers::{self, MAX_ITEMS, summary};
use desk_supply::suppliers::{self};
use kit::store::{Connection, Stop, StoreError, params};
use stockmesh_desk_core::suppliers::price_list::{Basis, FIELDS, PriceList, PriceRow};
use stockmesh_office_proto::v1::{SetSupplierItemsRequest, Supplier, SupplierItem};
use stockmesh_service::program::Failure;
use stockmesh_sheets::Sheet;
use stockmesh_tables::{Fault, Matched, Row, Schema};
use stockmesh_types::gtin::lookup_code;
use stockmesh_types::{BusinessDate, Currency};

use super::job::Job;
use super::kinds::{LIST_SUPPLIER, PRICE_BASIS, VALID_FROM};
use super::outcome::{Outcome, State};

const NO_SUPPLIER: &str = "enter the name or ID of a supplier with a currency under “Supplier”";

/// The rows of a file, each with its item.
type Rows = Sheet<(String, PriceRow)>;

/// One item of the file.
struct Update {
    lines: Vec<u64>,
    old: Option<SupplierItem>,
    new: SupplierItem,
}

/// The item that a row means. A supplier's number is never taken for our SKU, because the two may be alike by chance.
fn find_item(connection: &Connection, supplier_id: &str, row: &Row<'_>) -> Result<Option<String>, StoreError> {
    let mut found = Vec::new();
    if let Some(sku) = row.code("our_sku") {
        found.extend(catalog::names(connection, [sku])?.into_keys());
    } else {
        found.extend(suppliers::item_by_number(connection, supplier_id, &row.text("supplier_sku"))?);
    }
    if let Some(code) = row.code("barcode") {
        let items: Vec<String> =
            connection.all("SELECT item FROM item_barcode WHERE code = ?1", params![lookup_code(&code)])?;
        if !items.iter().any(|item| found.contains(item)) {
            found.extend(catalog::names(connection, items)?.into_keys());
        }
    }
    let column = ["our_sku", "barcode", "supplier_sku"].into_iter().find(|column| row.has(column));
    match found.as_slice() {
        [] => row.wrong(column.unwrap_or("our_sku"), "none of your items has this SKU, barcode or supplier's number"),
        [one, other, ..] => row.wrong("barcode", format!("the row fits both {one} and {other}")),
        [_] => {}
    }
    Ok(found.into_iter().next())
}

fn plan(
    connection: &Connection,
    supplier: &Supplier,
    list: PriceList,
    matched: Matched,
) -> Result<(Rows, Vec<Update>), Stop> {
    let mut failure = Ok(());
    let mut sheet = Sheet::read(matched, |row| {
        let item = find_item(connection, &supplier.supplier_id, row).unwrap_or_else(|error| {
            failure = Err(error);
            None
        });
        (item.clone().unwrap_or_default(), item.map(|item| (item, list.read(row))))
    });
    failure?;
    sheet.refuse_incomplete();
    let mut by_item: BTreeMap<&String, Vec<(u64, &PriceRow)>> = BTreeMap::new();
    sheet.rows.iter().for_each(|(line, (item, row))| by_item.entry(item).or_default().push((*line, row)));
    let (mut updates, mut faults) = (Vec::new(), Vec::new());
    for (item, rows) in by_item {
        let (lines, rows): (Vec<u64>, Vec<&PriceRow>) = rows.into_iter().unzip();
        let old = suppliers::offer(connection, &supplier.supplier_id, item)?;
        let blank = SupplierItem {
            item: item.clone(),
            currency_code: supplier.currency_code.clone(),
            ..SupplierItem::default()
        };
        match list.apply(old.as_ref().unwrap_or(&blank), &rows) {
            Ok(new) => updates.push(Update { lines, old, new }),
            Err(reject) => faults.extend(lines.into_iter().map(|line| Fault::line(line, &reject.message))),
        }
    }
    sheet.refuse(faults);
    updates.sort_by_key(|update| update.lines[0]);
    Ok((sheet, updates))
}

pub async fn read(job: &Job<'_>, outcome: &mut Outcome) -> Result<(), Failure> {
    let (desk, text) = (&job.visitor.desk, job.get(&LIST_SUPPLIER).to_owned());
    let supplier = desk
        .readers
        .read(move |connection| Ok(suppliers::resolve_entered(connection, &text)?))
        .await?
        .unwrap_or_default();
    let currency = Currency::new(&supplier.currency_code).map_err(|_| Failure::usage(NO_SUPPLIER))?;
    let schema =
        Schema::new(FIELDS, &job.choices()).map_err(Failure::usage)?.in_currency(&["purchase_price"], currency);
    let matched = schema.read(super::sheets::open(job)?).map_err(Failure::usage)?;
    let basis =
        Basis::named_in(job.get(&PRICE_BASIS)).or_else(|| Basis::named_in(matched.heading_of("purchase_price")?));
    let valid_from = BusinessDate::parse(job.get(&VALID_FROM)).ok();
    let (list, supplier_id) =
        (PriceList { currency, basis, valid_from, today: sales::today(desk) }, supplier.supplier_id.clone());
    outcome.note(format!("Prices are for {}, in {} without VAT", supplier.name, supplier.currency_code));
    desk_catalog::items::catch_up(desk).await;
    let (sheet, updates) = desk.readers.read(move |connection| plan(connection, &supplier, list, matched)).await?;
    outcome.add_table(&sheet.matched, &sheet.faults);
    for batch in updates.chunks(MAX_ITEMS) {
        if job.is_booking() {
            let (items, by) = (
                batch.iter().map(|update| update.new.clone()).collect(),
                job.visitor.credentials.caller.principal().clone(),
            );
            let request = SetSupplierItemsRequest { supplier_id: supplier_id.clone(), items, remove: Vec::new() };
            desk.writer.run(move |connection| offers::set(connection, &by, request)).await?;
        }
        for Update { lines, old, new } in batch {
            let (state, why) = match old {
                Some(old) if old == new => (State::There, String::new()),
                Some(old) => (State::New, format!("before: {}", summary(old))),
                None => (State::New, String::new()),
            };
            let what = format!("{}: {}", new.item, summary(new));
            outcome.add(lines.len() as u64, super::outcome::Row { state, line: lines[0], what, why });
        }
    }
    Ok(())
}
