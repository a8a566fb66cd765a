//! Parses files into tables of the old system, and records how each file was interpreted.
//!
//! Must not know: where files are stored, services.

use std::sync::Arc;

use stockmesh_proto::coordinator::v1::Item;
use stockmesh_proto::desk::v1::{Customer, GiftCard, Price};
use stockmesh_sheets::prices::{self, Defaults};
use stockmesh_sheets::purchases::{self, Joined, PurchaseRow};
use stockmesh_sheets::stock::{self, Sites};
use stockmesh_sheets::{Options, Sheet, items};
use stockmesh_tables::{Fault, Faults, Layout, Matched, Opened, Row, Schema, Table};
use stockmesh_types::BusinessDate;

use super::rows::{self, Balance, Invoice, Ordered, Stock, TypedTotal};
use super::{At, Finding, Kind, Matter, Place, Settings, fields, plain};

/// Extensions of files that hold tables.
const TABLES: [&str; 6] = ["csv", "tsv", "tab", "txt", "xlsx", "xlsm"];

/// A file.
#[derive(Clone, Debug)]
pub struct Source {
    /// Name without its folder.
    pub name: String,
    /// Content.
    pub bytes: Vec<u8>,
}

/// How a file was understood.
#[derive(Clone, Debug)]
pub struct Understood {
    /// Name.
    pub name: String,
    /// The file's table; `None`: the file is not a known table.
    pub kind: Option<Kind>,
    /// Rows below the heading.
    pub rows: usize,
    /// Separators, dates and the like.
    pub layout: Layout,
    /// Each column's name in our terms and in the file.
    pub columns: Vec<(&'static str, String)>,
    /// Notes on skipped rows.
    pub notes: Vec<String>,
    /// The cells, from which bad rows are written; `None`: the file holds no table.
    pub(super) table: Option<Arc<Table>>,
}

impl Understood {
    /// The rows that have these faults, as CSV; `None`: the file holds no table.
    #[must_use]
    pub fn bad_rows(&self, faults: &[Fault]) -> Option<String> {
        Some(self.table.as_ref()?.bad_rows(faults))
    }
}

/// Rows of all files.
#[derive(Clone, Debug, Default)]
pub struct Tables {
    pub(super) items: Vec<At<Item>>,
    pub(super) prices: Vec<At<Price>>,
    pub(super) customers: Vec<At<Customer>>,
    pub(super) stock: Vec<At<Stock>>,
    pub(super) purchases: Vec<At<PurchaseRow>>,
    pub(super) orders: Vec<At<Ordered>>,
    pub(super) balances: Vec<At<Balance>>,
    pub(super) invoices: Vec<At<Invoice>>,
    pub(super) gift_cards: Vec<At<GiftCard>>,
    pub(super) totals: Vec<At<TypedTotal>>,
}

impl Tables {
    pub(super) fn purchase_orders(&self) -> Vec<Joined<Place>> {
        purchases::join(self.purchases.iter().map(|at| (at.place, &at.row)))
    }

    /// Clears the rows' line numbers, which shift with any titles above them.
    #[cfg(test)]
    pub(super) fn without_lines(&mut self) {
        fn forget<T>(rows: &mut [At<T>]) {
            rows.iter_mut().for_each(|at| at.place.line = 0);
        }
        let Self { items, prices, customers, stock, purchases, orders, balances, invoices, gift_cards, totals } = self;
        forget(items);
        forget(prices);
        forget(customers);
        forget(stock);
        forget(purchases);
        forget(orders);
        forget(balances);
        forget(invoices);
        forget(gift_cards);
        forget(totals);
    }
}

/// Files that were read.
#[derive(Clone, Debug, Default)]
pub struct Read {
    /// Files.
    pub files: Vec<Understood>,
    /// Their valid rows.
    pub tables: Tables,
    /// Everything that can't be read.
    pub findings: Vec<Finding>,
}

/// Whether a file of this name is read. Settings, reports and programs' temporary files are not.
fn is_table(name: &str) -> bool {
    let ending = name.rsplit_once('.').map(|(_, ending)| ending.to_lowercase());
    let is_ours = name.to_lowercase().starts_with("move-in");
    ending.is_some_and(|ending| TABLES.contains(&ending.as_str())) && !is_ours && !name.starts_with(['.', '~'])
}

/// The tables that a file holds: as the settings say, or by its name.
fn kind_of(name: &str, settings: &Settings) -> Result<Kind, String> {
    let named = settings.kinds_of(name);
    let fits = if named.is_empty() { Kind::of_name(name) } else { named };
    let words = |kinds: &[Kind]| kinds.iter().map(|kind| kind.word()).collect::<Vec<_>>().join(", ");
    match fits.as_slice() {
        [kind] => Ok(*kind),
        [] => Err(format!(
            "nobody can tell its table by its name: name it like one of {}, or under [files] of the settings",
            words(&Kind::ALL)
        )),
        several => Err(format!("it may be {}: name it under [files] of the settings", words(several))),
    }
}

/// Adds to a fault what the settings can do about it.
fn with_way_out(mut fault: Fault, kind: Kind) -> Fault {
    let meaning = fault.message.split_once("can mean ").and_then(|(_, rest)| rest.split(' ').next());
    if meaning.is_some_and(|meaning| BusinessDate::parse(meaning).is_ok()) {
        fault.message.push_str(", or say in the settings which is first: dates = \"day first\"");
    }
    if fault.message.ends_with("this line must name it") {
        fault.message.push_str(&format!(", or the settings under [columns.{}]", kind.word()));
    }
    if kind == Kind::Stock && fault.message.starts_with("column site is missing") {
        fault
            .message
            .push_str(". A column for each site is read if the network or [sites] of the settings has its name");
    }
    fault
}

/// Reads a table that only a migration has.
fn own<T>(opened: Opened, kind: Kind, options: &Options, read: impl Fn(&Row<'_>) -> T) -> Result<Sheet<T>, Faults> {
    let matched = Schema::new(fields::of(kind), &options.choices)?.read(opened)?;
    Ok(Sheet::read(matched, |row| (String::new(), Some(read(row)))))
}

impl Read {
    /// Records a finding about the last file.
    fn find(&mut self, matter: Matter, fault: Fault) {
        let Fault { line, column, message } = fault;
        let place = Some(Place { file: self.files.len() - 1, line });
        self.findings.push(Finding { place, matter, column, message });
    }

    /// Records how the last file was read and what is wrong with it, and returns its valid rows.
    fn rows<T, U>(&mut self, kind: Kind, sheet: Sheet<T>, convert: impl Fn(T) -> U) -> Vec<At<U>> {
        let Sheet { matched: Matched { table, mut columns, claimed, passed_over, warnings }, rows, faults, .. } = sheet;
        faults.into_iter().for_each(|fault| self.find(Matter::Unreadable, with_way_out(fault, kind)));
        warnings.into_iter().for_each(|warning| self.find(Matter::Look, warning));
        let is_ignored = |heading: &&String| fields::ignored(kind).iter().any(|field| plain(field) == plain(heading));
        for heading in passed_over.iter().filter(is_ignored) {
            let other = match kind {
                Kind::Items => "item import",
                Kind::PurchaseOrders => "purchase import",
                _ => "import-stock",
            };
            self.find(Matter::Look, Fault::file(format!("column {heading} is left out: only `{other}` reads it")));
        }
        columns.extend(claimed.into_iter().map(|(_, heading)| ("units", heading)));
        let mut layout = Layout { others: passed_over, ..table.layout() };
        layout.decimal = layout.decimal.filter(|_| kind != Kind::Customers);
        let file = self.files.len() - 1;
        let understood = &mut self.files[file];
        (understood.columns, understood.layout) = (columns, layout);
        (understood.rows, understood.notes) = (table.len(), table.notes().to_vec());
        understood.table = Some(Arc::new(table));
        rows.into_iter().map(|(line, row)| At { place: Place { file, line }, row: convert(row) }).collect()
    }

    fn table(&mut self, kind: Kind, bytes: Vec<u8>, settings: &Settings) -> Result<(), Faults> {
        let (opened, options) = (Opened::read(bytes)?, &settings.options(kind));
        macro_rules! keep {
            ($to:ident, $sheet:expr, $convert:expr) => {{
                let rows = self.rows(kind, $sheet, $convert);
                self.tables.$to.extend(rows);
            }};
            ($to:ident, $read:expr) => {
                keep!($to, own(opened, kind, options, $read)?, std::convert::identity)
            };
        }
        match kind {
            Kind::Items => {
                let mut sheet = items::read(opened, options)?;
                let usual = Some(settings.weight_grams).filter(|grams| *grams != 0);
                sheet.weigh(|_| true, usual, "weight_grams in the settings");
                keep!(items, sheet, rows::item);
            }
            Kind::Prices => {
                let (currency, taxes_inside) = (Some(settings.currency), settings.taxes_inside);
                let sheet =
                    prices::read(opened, options, &Defaults { currency, channel: String::new(), taxes_inside })?;
                keep!(prices, sheet, |price| rows::price(price, settings));
            }
            Kind::Stock => {
                let mut sheet = stock::read(opened, options, settings.currency, Sites::All(&settings.site_names()))?;
                let unknown = sheet.rows.iter().filter_map(|(line, row)| {
                    rows::node_of(&row.site, settings).err().map(|why| sheet.fault(*line, "site", why))
                });
                let unknown: Vec<Fault> = unknown.collect();
                sheet.refuse(unknown);
                keep!(stock, sheet, |row| rows::stock(row, settings));
            }
            Kind::Customers => keep!(customers, |row| rows::customer(row, settings, options)),
            // An order that was opened without one of its rows could not get it later.
            Kind::PurchaseOrders => {
                let mut sheet =
                    purchases::read(opened, options, settings.currency, |site| rows::node_of(site, settings))?;
                sheet.refuse_incomplete();
                keep!(purchases, sheet, std::convert::identity);
            }
            Kind::Orders => {
                let matched = Schema::new(fields::of(kind), &options.choices)?.read(opened)?;
                let mut sheet = Sheet::grouped(matched, "order", |row| rows::ordered(row, settings, options));
                sheet.refuse_incomplete();
                keep!(orders, sheet, std::convert::identity);
            }
            Kind::Balances => keep!(balances, |row| rows::balance(row, settings)),
            Kind::Invoices => keep!(invoices, |row| rows::invoice(row, settings, options)),
            Kind::GiftCards => keep!(gift_cards, |row| rows::gift_card(row, settings)),
            Kind::Totals => keep!(totals, |row| rows::typed_total(row, settings)),
        }
        Ok(())
    }

    fn take(&mut self, source: Source, settings: &Settings) {
        let Source { name, bytes } = source;
        let kind = kind_of(&name, settings);
        self.files.push(Understood {
            name,
            kind: kind.as_ref().ok().copied(),
            rows: 0,
            layout: Layout::default(),
            columns: Vec::new(),
            notes: Vec::new(),
            table: None,
        });
        let kind = match kind {
            Ok(kind) => kind,
            Err(message) => return self.find(Matter::Unreadable, Fault::file(message)),
        };
        if let Err(Faults(faults)) = self.table(kind, bytes, settings) {
            faults.into_iter().for_each(|fault| self.find(Matter::Unreadable, with_way_out(fault, kind)));
        }
    }
}

/// Reads the files of a folder, in the order of their names.
#[must_use]
pub fn read(mut sources: Vec<Source>, settings: &Settings) -> Read {
    sources.retain(|source| is_table(&source.name) || !settings.kinds_of(&source.name).is_empty());
    sources.sort_by(|one, other| one.name.cmp(&other.name));
    let mut read = Read::default();
    sources.into_iter().for_each(|source| read.take(source, settings));
    read
}
