//! Parses files into tables of the old system, and records how each file was interpreted.
//!
//! Must not know: where files are stored, services.

use stockmesh_proto::coordinator::v1::Item;
use stockmesh_proto::desk::v1::{Customer, GiftCard, Price};
use stockmesh_tables::{Fault, Layout, Row, Table};

use super::fields::Names;
use super::rows::{self, Balance, Invoice, Ordered, Purchase, Stock, TypedTotal};
use super::{At, Finding, Kind, Matter, Place, Settings};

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
}

/// Rows of all files.
#[derive(Clone, Debug, Default)]
pub struct Tables {
    pub(super) items: Vec<At<Item>>,
    pub(super) prices: Vec<At<Price>>,
    pub(super) customers: Vec<At<Customer>>,
    pub(super) stock: Vec<At<Stock>>,
    pub(super) purchases: Vec<At<Purchase>>,
    pub(super) orders: Vec<At<Ordered>>,
    pub(super) balances: Vec<At<Balance>>,
    pub(super) invoices: Vec<At<Invoice>>,
    pub(super) gift_cards: Vec<At<GiftCard>>,
    pub(super) totals: Vec<At<TypedTotal>>,
}

#[cfg(test)]
impl Tables {
    /// Clears the rows' line numbers, which shift with any titles above them.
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

impl Read {
    fn wrong(&mut self, file: usize, fault: Fault) {
        let Fault { line, column, message } = fault;
        let place = Some(Place { file, line });
        self.findings.push(Finding { place, matter: Matter::Unreadable, column, message });
    }

    fn open(&mut self, bytes: Vec<u8>, names: &Names, settings: &Settings) -> Option<Table> {
        let file = self.files.len() - 1;
        match names.with_columns(|columns| columns.pick(bytes)) {
            Ok(table) => {
                let table = match settings.dates {
                    Some(order) => table.usually(order),
                    None => table,
                };
                let (mut layout, rows) = (table.layout(), table.len());
                layout.decimal = layout.decimal.filter(|_| names.has_numbers(&layout));
                let understood = &mut self.files[file];
                understood.columns = names.found(&layout);
                understood.notes = table.notes().to_vec();
                (understood.layout, understood.rows) = (layout, rows);
                Some(table)
            }
            Err(faults) => {
                faults.0.into_iter().for_each(|fault| self.wrong(file, names.told(fault, None)));
                None
            }
        }
    }

    /// Returns a table's valid rows, and records the faults of the others.
    fn rows<T>(&mut self, table: &Table, names: &Names, read: impl Fn(&Row<'_>) -> T) -> Vec<At<T>> {
        let file = self.files.len() - 1;
        let (good, faults) = table.sorted(read);
        let layout = self.files[file].layout.clone();
        faults.into_iter().for_each(|fault| self.wrong(file, names.told(fault, Some(&layout))));
        good.into_iter().map(|(line, row)| At { place: Place { file, line }, row }).collect()
    }

    fn take(&mut self, source: Source, settings: &Settings) {
        let Source { name, bytes } = source;
        let kind = kind_of(&name, settings);
        let file = self.files.len();
        self.files.push(Understood {
            name,
            kind: kind.as_ref().ok().copied(),
            rows: 0,
            layout: Layout::default(),
            columns: Vec::new(),
            notes: Vec::new(),
        });
        let kind = match kind {
            Ok(kind) => kind,
            Err(message) => return self.wrong(file, Fault::file(message)),
        };
        let names = Names::new(kind, settings);
        let Some(table) = self.open(bytes, &names, settings) else { return };
        macro_rules! rows {
            ($read:path, $to:ident) => {{
                let rows = self.rows(&table, &names, |row| $read(row, &names, settings));
                self.tables.$to.extend(rows);
            }};
        }
        match kind {
            Kind::Items => rows!(rows::item, items),
            Kind::Prices => rows!(rows::price, prices),
            Kind::Customers => rows!(rows::customer, customers),
            Kind::Stock => rows!(rows::stock, stock),
            Kind::PurchaseOrders => rows!(rows::purchase, purchases),
            Kind::Orders => rows!(rows::ordered, orders),
            Kind::Balances => rows!(rows::balance, balances),
            Kind::Invoices => rows!(rows::invoice, invoices),
            Kind::GiftCards => rows!(rows::gift_card, gift_cards),
            Kind::Totals => rows!(rows::typed_total, totals),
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
