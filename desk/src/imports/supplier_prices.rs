//! Adapter for a price list of one or several suppliers: finds each row's supplier and item, and previews or stores the new terms.

use std::collections::BTreeMap;

use desk_base::sales;
use desk_catalog::items::catalog;
use desk_supply::suppliers::offers::{self, MAX_ITEMS, summary};
use desk_supply::suppliers::{self, by_name};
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
const EACH_SUPPLIER: &str = "Prices are for the supplier of each row, in its currency without VAT";

/// The rows of a file, each with its supplier's id and its item.
type Rows = Sheet<(String, String, PriceRow)>;

/// One item of the file.
struct Update {
    lines: Vec<u64>,
    supplier_name: String,
    old: Option<SupplierItem>,
    new: SupplierItem,
}

/// The item that a row means. A supplier's number is never taken for our SKU, because the two may be alike by chance.
fn find_item(connection: &Connection, supplier_id: &str, row: &Row<'_>) -> Result<Option<String>, StoreError> {
    let mut found = Vec::new();
    if let Some(sku) = row.code("our_sku") {
        found.extend(catalog::names(connection, [catalog::item_of_sku(connection, &sku)?])?.into_keys());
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

/// The supplier that a row names, or else the one of the whole list.
fn find_supplier(
    connection: &Connection,
    usual: Option<&Supplier>,
    row: &Row<'_>,
) -> Result<Option<Supplier>, StoreError> {
    if !row.has("supplier") {
        if usual.is_none() {
            row.wrong("supplier", "it is empty: fill it in, or enter a supplier in the options");
        }
        return Ok(usual.cloned());
    }
    let name = row.text("supplier");
    let why = match by_name::find(connection, &name) {
        Ok(Some(supplier)) if !supplier.currency_code.is_empty() => return Ok(Some(supplier)),
        Ok(Some(_)) => format!("{name} has no currency yet: complete its details under Suppliers"),
        Ok(None) => format!("no supplier is called {name}: add it under Suppliers"),
        Err(Stop::Reject(reject)) => reject.message,
        Err(Stop::Fault(fault)) => return Err(fault),
    };
    row.wrong("supplier", why);
    Ok(None)
}

/// `list` gets each supplier's own currency.
fn plan(
    connection: &Connection,
    usual: Option<&Supplier>,
    list: PriceList,
    matched: Matched,
) -> Result<(Rows, Vec<Update>), Stop> {
    let list_of = |supplier: &Supplier| PriceList {
        currency: Currency::new(&supplier.currency_code).unwrap_or(list.currency),
        ..list
    };
    let (mut failure, mut found) = (Ok(()), BTreeMap::<String, Supplier>::new());
    let find = |row: &Row<'_>| -> Result<Option<(Supplier, String)>, StoreError> {
        let Some(supplier) = find_supplier(connection, usual, row)? else { return Ok(None) };
        Ok(find_item(connection, &supplier.supplier_id, row)?.map(|item| (supplier, item)))
    };
    let mut sheet = Sheet::read(matched, |row| match find(row) {
        Ok(Some((supplier, item))) => {
            let (key, id) = (format!("{item} from {}", supplier.name), supplier.supplier_id.clone());
            let price = list_of(&supplier).read(row);
            found.insert(id.clone(), supplier);
            (key, Some((id, item, price)))
        }
        Ok(None) => (String::new(), None),
        Err(fault) => {
            failure = Err(fault);
            (String::new(), None)
        }
    });
    failure?;
    sheet.refuse_incomplete();
    let mut by_item: BTreeMap<[&String; 2], Vec<(u64, &PriceRow)>> = BTreeMap::new();
    sheet.rows.iter().for_each(|(line, (id, item, row))| by_item.entry([id, item]).or_default().push((*line, row)));
    let (mut updates, mut faults) = (Vec::new(), Vec::new());
    for ([id, item], rows) in by_item {
        let (lines, rows): (Vec<u64>, Vec<&PriceRow>) = rows.into_iter().unzip();
        let (supplier, old) = (&found[id], suppliers::offer(connection, id, item)?);
        let blank = SupplierItem {
            supplier_id: id.clone(),
            item: item.clone(),
            currency_code: supplier.currency_code.clone(),
            ..SupplierItem::default()
        };
        match list_of(supplier).apply(old.as_ref().unwrap_or(&blank), &rows) {
            Ok(new) => updates.push(Update { lines, supplier_name: supplier.name.clone(), old, new }),
            Err(reject) => faults.extend(lines.into_iter().map(|line| Fault::line(line, &reject.message))),
        }
    }
    sheet.refuse(faults);
    updates.sort_by_key(|update| (update.new.supplier_id.clone(), update.lines[0]));
    Ok((sheet, updates))
}

pub async fn read(job: &Job<'_>, outcome: &mut Outcome) -> Result<(), Failure> {
    let (desk, text) = (&job.visitor.desk, job.get(&LIST_SUPPLIER).to_owned());
    let usual = desk.readers.read(move |connection| Ok(suppliers::resolve_entered(connection, &text)?)).await?;
    let usual = usual.filter(|supplier| !supplier.currency_code.is_empty());
    let currency = match &usual {
        Some(supplier) => Currency::new(&supplier.currency_code)?,
        None => job.currency()?,
    };
    let schema =
        Schema::new(FIELDS, &job.choices()).map_err(Failure::usage)?.in_currency(&["purchase_price"], currency);
    let matched = schema.read(super::sheets::open(job)?).map_err(Failure::usage)?;
    let names_suppliers = matched.heading_of("supplier").is_some();
    match usual.as_ref().filter(|_| !names_suppliers) {
        Some(supplier) => outcome.note(format!("Prices are for {}, in {currency} without VAT", supplier.name)),
        None if names_suppliers => outcome.note(EACH_SUPPLIER.to_owned()),
        None => return Err(Failure::usage(NO_SUPPLIER)),
    }
    let basis =
        Basis::named_in(job.get(&PRICE_BASIS)).or_else(|| Basis::named_in(matched.heading_of("purchase_price")?));
    let valid_from = BusinessDate::parse(job.get(&VALID_FROM)).ok();
    let list = PriceList { currency, basis, valid_from, today: sales::today(desk) };
    desk_catalog::items::catch_up(desk).await;
    let (sheet, updates) = desk.readers.read(move |connection| plan(connection, usual.as_ref(), list, matched)).await?;
    outcome.add_table(&sheet.matched, &sheet.faults);
    let of_suppliers = updates.chunk_by(|one, next| one.new.supplier_id == next.new.supplier_id);
    let batches: Vec<&[Update]> = of_suppliers.flat_map(|all| all.chunks(MAX_ITEMS)).collect();
    for batch in batches {
        if job.is_booking() {
            let (items, by) = (
                batch.iter().map(|update| update.new.clone()).collect(),
                job.visitor.credentials.caller.principal().clone(),
            );
            let supplier_id = batch[0].new.supplier_id.clone();
            let request = SetSupplierItemsRequest { supplier_id, items, remove: Vec::new() };
            desk.writer.run(move |connection| offers::set(connection, &by, request)).await?;
        }
        for Update { lines, supplier_name, old, new } in batch {
            let (state, why) = match old {
                Some(old) if old == new => (State::There, String::new()),
                Some(old) => (State::New, format!("before: {}", summary(old))),
                None => (State::New, String::new()),
            };
            let from = if names_suppliers { format!(" from {supplier_name}") } else { String::new() };
            let what = format!("{}{from}: {}", new.item, summary(new));
            outcome.add(lines.len() as u64, super::outcome::Row { state, line: lines[0], what, why });
        }
    }
    Ok(())
}
