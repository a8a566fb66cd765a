//! Settings of a migration (a "move"), read from `move-in.toml` beside the files. They hold values that the files lack, and the old system's names
//! for nodes, taxes and the like.

use std::collections::BTreeMap;

use serde::Deserialize;
use stockmesh_sheets::Options;
use stockmesh_tables::{Choices, CountryCode, DateOrder, Day, Fault, document, typed};
use stockmesh_types::{BusinessDate, Currency};

use super::{Kind, plain};

/// Name of the file.
pub const FILE_NAME: &str = "move-in.toml";
/// Maximum length of a move's name, which prefixes document numbers.
const MAX_NAME: usize = 24;

/// The file as it is written.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct Written {
    name: String,
    date: Day,
    currency: String,
    entity: String,
    country: Option<CountryCode>,
    channel: String,
    program: String,
    dates: String,
    tax_percent: Option<f64>,
    tax_added: bool,
    tax_not_declared: bool,
    weight_grams: i64,
    blanks: String,
    make_skus: bool,
    invoice_prefix: String,
    files: BTreeMap<String, Vec<String>>,
    columns: BTreeMap<String, BTreeMap<String, String>>,
    sites: BTreeMap<String, String>,
    accounts: BTreeMap<String, String>,
}

/// Settings of a move.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// The move's name, which prefixes document numbers.
    pub name: String,
    /// Last day of the old books.
    pub date: BusinessDate,
    /// Default currency of amounts.
    pub currency: Currency,
    /// Legal entity; empty: the only one of the network.
    pub entity: String,
    /// Default country of addresses; may be empty.
    pub country: String,
    /// Default sales channel of orders.
    pub channel: String,
    /// Default program of gift cards.
    pub program: String,
    /// Order of days and months where a file does not show it.
    pub dates: Option<DateOrder>,
    /// Default tax rate of order lines, parts per million.
    pub tax_ppm: Option<u32>,
    /// Prices include tax.
    pub taxes_inside: bool,
    /// The old books declared the tax of paid orders that are still open.
    pub tax_declared: bool,
    /// Default weight of items; 0: none.
    pub weight_grams: i64,
    /// Replacement for blanks in codes; empty: codes with blanks are refused.
    pub blanks: String,
    /// Makes a SKU for each variant of a shop that has none of its own.
    pub make_skus: bool,
    /// The network's sites; empty: it was not asked.
    pub nodes: Vec<String>,
    /// Prefix for customer invoice numbers, for when orders use the same numbers.
    pub invoice_prefix: String,
    files: Vec<(Kind, String)>,
    columns: BTreeMap<(Kind, String), String>,
    sites: BTreeMap<String, String>,
    accounts: BTreeMap<String, String>,
}

impl Settings {
    /// Default settings with the given day and currency.
    #[must_use]
    pub fn new(date: BusinessDate, currency: Currency) -> Self {
        Self {
            name: "move-in".to_owned(),
            date,
            currency,
            entity: String::new(),
            country: String::new(),
            channel: "web".to_owned(),
            program: "Main".to_owned(),
            dates: None,
            tax_ppm: None,
            taxes_inside: true,
            tax_declared: true,
            weight_grams: 0,
            blanks: String::new(),
            make_skus: false,
            nodes: Vec::new(),
            invoice_prefix: String::new(),
            files: Vec::new(),
            columns: BTreeMap::new(),
            sites: BTreeMap::new(),
            accounts: BTreeMap::new(),
        }
    }

    /// Reads the file. `today` and `currency` are the defaults.
    ///
    /// # Errors
    /// The fault, with its line where it has one.
    pub fn read(bytes: Vec<u8>, today: BusinessDate, currency: Option<Currency>) -> Result<Self, Fault> {
        let written: Written = document(bytes)?;
        written.settings(today, currency).map_err(Fault::file)
    }

    /// Assigns a file to a table. `columns` are fields with their headings, and `sites` are names with their nodes.
    pub fn assign(&mut self, file: &str, kind: Kind, columns: Vec<(String, String)>, sites: Vec<(String, String)>) {
        self.files.push((kind, file.to_owned()));
        self.columns.extend(columns.into_iter().map(|(field, heading)| ((kind, field), heading)));
        self.sites.extend(sites.into_iter().map(|(name, node)| (plain(&name), node)));
    }

    /// The tables that the settings assign to a file.
    pub(super) fn kinds_of(&self, file: &str) -> Vec<Kind> {
        self.files.iter().filter(|(_, name)| name.eq_ignore_ascii_case(file)).map(|(kind, _)| *kind).collect()
    }

    /// Rules for reading the files of a table.
    pub(super) fn options(&self, kind: Kind) -> Options {
        let columns = self.columns.iter().filter(|((of, _), _)| *of == kind);
        let columns = columns.map(|((_, field), column)| (field.clone(), column.clone())).collect();
        Options {
            // The report shows doubts before anything is booked.
            choices: Choices { columns, dates: self.dates, is_lenient: true },
            ignored: super::fields::ignored(kind),
            make_skus: self.make_skus,
            blanks: self.blanks.clone(),
            has_settings: true,
        }
    }

    /// Every name by which a file may call a site.
    pub(super) fn site_names(&self) -> Vec<String> {
        self.sites.keys().chain(self.sites.values()).chain(&self.nodes).cloned().collect()
    }

    /// The node for a site name used in the files.
    pub(super) fn site(&self, name: &str) -> String {
        self.sites.get(&plain(name)).cloned().unwrap_or_else(|| name.to_lowercase())
    }

    /// Number of an invoice to a customer in the books.
    pub(super) fn invoice(&self, number: &str) -> String {
        format!("{}{number}", self.invoice_prefix)
    }

    /// Maps an old account to an account of the books, or to the name of the file that itemises it.
    pub(super) fn account<'a>(&'a self, old: &'a str) -> Option<&'a str> {
        let known = self.accounts.get(&plain(old)).map(String::as_str);
        known.or_else(|| old.contains(':').then_some(old))
    }
}

impl Written {
    fn settings(self, today: BusinessDate, currency: Option<Currency>) -> Result<Settings, String> {
        let Self {
            name,
            date,
            currency: code,
            entity,
            country,
            channel,
            program,
            dates,
            tax_percent,
            tax_added,
            tax_not_declared,
            weight_grams,
            blanks,
            make_skus,
            invoice_prefix,
            files,
            columns,
            sites,
            accounts,
        } = self;
        let currency = match code.as_str() {
            "" => currency.ok_or("it names no currency: write one like currency = \"GBP\"")?,
            code => Currency::entered(&code.to_uppercase()).map_err(|reject| reject.message)?,
        };
        let date = match String::from(date).as_str() {
            "" => today,
            date => BusinessDate::parse(date).map_err(|reject| reject.message)?,
        };
        let usual = Settings::new(date, currency);
        let or = |given: String, usual: String| if given.is_empty() { usual } else { given };
        let name = or(name, usual.name);
        if name.len() > MAX_NAME || !name.bytes().all(|letter| letter.is_ascii_alphanumeric() || letter == b'-') {
            return Err(format!("name {name:?} is not 1 to {MAX_NAME} letters, digits and dashes"));
        }
        let dates = match dates.as_str() {
            "" => None,
            word => Some(typed::date_order(word)?),
        };
        let tax_ppm = tax_percent.map(|percent| typed::percent(&percent.to_string())).transpose()?;
        let kind = |word: &str| {
            let known = Kind::ALL.into_iter().find(|kind| plain(kind.word()) == plain(word));
            let all = || Kind::ALL.map(Kind::word).join(", ");
            known.ok_or_else(|| format!("{word:?} is no table: there are {}", all()))
        };
        let mut of_files = Vec::new();
        for (word, names) in files {
            let kind = kind(&word)?;
            of_files.extend(names.into_iter().map(|name| (kind, name)));
        }
        let mut of_columns = BTreeMap::new();
        for (word, fields) in columns {
            let kind = kind(&word)?;
            for (field, column) in fields {
                let known = super::fields::of(kind).iter().find(|known| known.is_called(&field));
                let all = || super::fields::of(kind).iter().map(|known| known.name()).collect::<Vec<_>>().join(", ");
                let field = known.ok_or_else(|| format!("{word} have no field {field:?}: there are {}", all()))?;
                of_columns.insert((kind, field.name().to_owned()), column);
            }
        }
        let by_plain = |names: BTreeMap<String, String>| {
            names.into_iter().map(|(old, new)| (plain(&old), new)).collect::<BTreeMap<_, _>>()
        };
        Ok(Settings {
            name,
            entity,
            country: country.map(String::from).unwrap_or_default(),
            channel: or(channel, usual.channel),
            program: or(program, usual.program),
            dates,
            tax_ppm,
            taxes_inside: !tax_added,
            tax_declared: !tax_not_declared,
            weight_grams,
            blanks,
            make_skus,
            invoice_prefix,
            files: of_files,
            columns: of_columns,
            sites: by_plain(sites),
            accounts: by_plain(accounts),
            ..usual
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Settings, String> {
        let today = BusinessDate::parse("2027-01-31").unwrap();
        Settings::read(text.into(), today, Currency::new("GBP").ok()).map_err(|fault| fault.to_string())
    }

    #[test]
    fn a_file_of_settings_is_read_and_mistakes_are_told() {
        let text = "name = \"old-erp\"\ndate = 2027-01-30\ncurrency = \"eur\"\ntax_percent = 19\ndates = \"day first\"\n\
                    [files]\nstock = [\"ware.xlsx\"]\n[columns.items]\nitem = \"Nummer\"\n\
                    [sites]\n\"Filiale 12\" = \"store-12\"\n[accounts]\n\"1200\" = \"Assets:Bank:Main\"\n";
        let settings = read(text).unwrap();
        assert_eq!((settings.currency.code(), settings.date.to_string().as_str()), ("EUR", "2027-01-30"));
        assert_eq!((settings.tax_ppm, settings.dates), (Some(190_000), Some(DateOrder::DayFirst)));
        assert_eq!(
            (settings.kinds_of("Ware.xlsx"), settings.options(Kind::Items).choices.columns),
            (vec![Kind::Stock], vec![("item".to_owned(), "Nummer".to_owned())])
        );
        assert_eq!((settings.site("FILIALE 12").as_str(), settings.site("Store-1").as_str()), ("store-12", "store-1"));
        assert_eq!((settings.account("1200"), settings.account("1300")), (Some("Assets:Bank:Main"), None));
        for (text, wrong) in [
            ("name = \"old erp\"\n", "letters, digits and dashes"),
            ("curency = \"GBP\"\n", "curency"),
            ("[columns.items]\nsku_no = \"A\"\n", "items have no field \"sku_no\": there are item, "),
            ("[files]\nware = [\"a.csv\"]\n", "\"ware\" is no table: there are items, "),
        ] {
            let told = read(text).unwrap_err();
            assert!(told.contains(wrong), "{told}");
        }
    }
}
