//! Reads a carrier's rate card, in any of three shapes:
//!
//! ```text
//!   a row for each rate       Zone, From, To, Price
//!   a column for each zone    Weight, Mainland, Highlands     with rows such as "Days" and "Each further kg"
//!   a column for each weight  Zone, Countries, 1 kg, 2 kg, Extra kg
//! ```
//!
//! Must not know: pages, the store.

use stockmesh_proto::coordinator::v1::{WeightStep, Zone};
use stockmesh_tables::{Columns, Fault, Faults, Opened, Qualifier, Row, Unmapped};
use stockmesh_types::Currency;

use crate::document::{is_same_title, new_name, shown};
use crate::routing::entries::{self, Weight};
use crate::routing::review::covers;
use crate::routing::words::weight;

pub const MAX_STEPS: usize = 50;
const MAX_ZONES: usize = 100;
const MAX_ROWS: usize = 20_000;

/// The meaning of a column, or of a row whose weight is a word.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Meaning {
    Zone,
    Service,
    From,
    UpTo,
    Price,
    Countries,
    Postcodes,
    Days,
    Further,
    Note,
}

/// Facts about a zone beside its rates.
const DETAILS: [Meaning; 4] = [Meaning::Countries, Meaning::Postcodes, Meaning::Days, Meaning::Further];
/// Headings as letters alone, without units and currencies.
const HEADINGS: [(Meaning, &str); 10] = [
    (Meaning::Zone, "zone|zones|zonename|destination|region|area"),
    (Meaning::Service, "service|servicename|product"),
    (Meaning::From, "from|weightfrom|fromweight|min|minweight|weightmin|minimumweight|over"),
    (
        Meaning::UpTo,
        "weight|to|upto|weightto|toweight|weightupto|uptoweight|max|maxweight|weightmax|maximumweight|weightband|band|weightnotover|weightuptoandincluding",
    ),
    (Meaning::Price, "price|rate|cost|charge|amount|tariff|netprice|priceexvat|priceexclvat|priceperparcel"),
    (Meaning::Countries, "country|countries|countrycode|countrycodes"),
    (Meaning::Postcodes, "postcode|postcodes|postalcode|postalcodes|postcodeareas|zip|zips|zipcodes"),
    (Meaning::Days, "days|transit|transitdays|daysintransit|transittime|deliverydays"),
    (
        Meaning::Further,
        "extra|eachextra|perextra|further|eachfurther|additional|eachadditional|peradditional|per|priceper|rateper|priceperextra|priceperadditional|perthereafter|thereafter",
    ),
    (Meaning::Note, "note|notes|comment|comments|carrier|currency|description"),
];

/// A zone as a file states it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CardZone {
    /// Empty if the card has no zones.
    pub title: String,
    pub countries: Vec<String>,
    pub prefixes: Vec<String>,
    pub days: Option<u32>,
    pub steps: Vec<WeightStep>,
    pub further_kg_minor: i64,
    /// The first weight that has no price.
    unpriced: Option<i64>,
}

fn meaning(text: &str, currency: Currency) -> Option<Meaning> {
    let text = text.to_lowercase();
    let is_filler = |word: &&str| entries::is_unit(word) || word.eq_ignore_ascii_case(currency.code());
    let words: String = text.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !is_filler(word)).collect();
    let found = HEADINGS.iter().find(|(_, names)| names.split('|').any(|name| name == words));
    // The price of a further pound is not that of a kilogram.
    let is_kg = entries::unit(&text).is_some_and(|grams| grams >= 1_000.0);
    let found = found.filter(|(meaning, _)| *meaning != Meaning::Further || is_kg);
    let is_unit = words.is_empty() && entries::unit(&text).is_some();
    found
        .map(|(meaning, _)| *meaning)
        .or(is_unit.then_some(Meaning::UpTo))
        .or(text.starts_with('#').then_some(Meaning::Note))
}

/// `2 kg`, `up to 2kg`, `0-2 kg`: the lower bound, if one is stated, and the upper.
fn band(text: &str, unit: Option<f64>) -> Result<(Option<Weight>, Weight), String> {
    let lower = text.to_lowercase().replace(['–', '—'], "-");
    let openings = ["up to", "not over", "max", "<=", "≤", "<"];
    let rest = openings.iter().find_map(|words| lower.strip_prefix(words)).unwrap_or(&lower);
    let (from, up_to) =
        rest.split_once('-').or_else(|| rest.split_once(" to ")).map_or((None, rest), |(from, to)| (Some(from), to));
    let from = from.map(|from| entries::weight(from, entries::unit(up_to).or(unit))).transpose()?;
    Ok((from, entries::weight(up_to, unit)?))
}

/// Checks that a rate follows the earlier ones without a gap, an overlap or a lower price.
pub fn check_step(earlier: &[WeightStep], from: Option<Weight>, step: &WeightStep) -> Result<(), String> {
    let last = earlier.last().copied().unwrap_or_default();
    let (reached, up_to) = (weight(last.up_to_grams), weight(step.up_to_grams));
    match from {
        _ if earlier.len() == MAX_STEPS => Err(format!("a zone has at most {MAX_STEPS} weights")),
        _ if step.price_minor < 0 => Err("the price is below 0".to_owned()),
        Some(from) if from.grams > step.up_to_grams => {
            Err(format!("the weights from {} to {up_to} go down", weight(from.grams)))
        }
        Some(from) if from.grams < last.up_to_grams => {
            Err(format!("the weights from {} overlap with those up to {reached}", weight(from.grams)))
        }
        Some(from) if from.grams > last.up_to_grams + from.step => {
            Err(format!("there is a gap: no price between {reached} and {}", weight(from.grams)))
        }
        _ if step.up_to_grams <= last.up_to_grams => Err(format!("{up_to} is not above {reached}: weights must rise")),
        _ if step.price_minor < last.price_minor => Err(format!("the price falls: {up_to} costs less than {reached}")),
        _ => Ok(()),
    }
}

impl CardZone {
    fn add_rate(&mut self, row: &Row<'_>, column: &str, currency: Currency, (from, up_to): (Option<Weight>, Weight)) {
        // Cards end a zone's rates with empty cells or dashes.
        if ["", "-", "–", "n/a"].contains(&row.text(column).to_lowercase().as_str()) {
            self.unpriced.get_or_insert(up_to.grams);
            return;
        }
        let Some(price_minor) = row.amount(column, currency) else { return };
        let step = WeightStep { up_to_grams: up_to.grams, price_minor };
        let gap = self.unpriced.take().map(|grams| format!("there is a gap: no price up to {}", weight(grams)));
        if let Some(message) = gap.or_else(|| check_step(&self.steps, from, &step).err()) {
            row.wrong(column, message);
        }
        if self.steps.len() < MAX_STEPS {
            self.steps.push(step);
        }
    }

    /// Reads a cell that describes the zone. Its rows may repeat it, but not differ.
    fn describe(&mut self, row: &Row<'_>, column: &str, currency: Currency, meaning: Meaning) {
        fn settle<T: Default + PartialEq>(known: &mut T, read: T) -> Result<(), String> {
            if *known != T::default() && *known != read {
                return Err("it differs from an earlier row of this zone".to_owned());
            }
            *known = read;
            Ok(())
        }
        let text = row.text(column);
        let outcome = match meaning {
            _ if text.is_empty() => Ok(()),
            Meaning::Countries => entries::countries(&text).and_then(|read| settle(&mut self.countries, read)),
            Meaning::Postcodes if self.countries.is_empty() => {
                settle(&mut self.prefixes, entries::listed_prefixes(&text))
            }
            Meaning::Postcodes => {
                entries::prefixes(&text, &self.countries).and_then(|read| settle(&mut self.prefixes, read))
            }
            Meaning::Days => {
                // Of `2-3 days`, only the later day can be promised.
                let last = text.rsplit(|letter: char| !letter.is_ascii_digit()).find(|digits| !digits.is_empty());
                let days = last
                    .and_then(|days| days.parse().ok())
                    .filter(|days| *days <= 60 && !text.to_lowercase().contains('h'));
                days.map_or_else(
                    || Err(format!("{text:?} is no number of days up to 60")),
                    |days| settle(&mut self.days, Some(days)),
                )
            }
            Meaning::Further => {
                row.amount(column, currency).map_or(Ok(()), |read| settle(&mut self.further_kg_minor, read))
            }
            _ => Ok(()),
        };
        if let Err(message) = outcome {
            row.wrong(column, message);
        }
    }
}

/// The columns of a card, each by its position as text.
struct Card {
    currency: Currency,
    /// Columns with a known heading, and the unit of weight that it names.
    known: Vec<(String, Meaning, Option<f64>)>,
    /// Columns of prices, with their heading. It names a zone, or a weight if no column has the weights.
    prices: Vec<(String, String)>,
    zones: Vec<CardZone>,
}

impl Card {
    fn column(&self, meaning: Meaning) -> Option<(String, Option<f64>)> {
        self.known.iter().find(|(_, known, _)| *known == meaning).map(|(column, _, unit)| (column.clone(), *unit))
    }

    fn text(&self, row: &Row<'_>, meaning: Meaning) -> String {
        self.column(meaning).map(|(column, _)| row.text(&column)).unwrap_or_default()
    }

    fn zone(&mut self, title: &str) -> &mut CardZone {
        let at = self.zones.iter().position(|zone| is_same_title(&zone.title, title)).unwrap_or(self.zones.len());
        if at == self.zones.len() {
            self.zones.push(CardZone { title: title.to_owned(), ..CardZone::default() });
        }
        &mut self.zones[at]
    }

    fn is_band(&self, row: &Row<'_>) -> bool {
        band(&self.text(row, Meaning::UpTo), Some(1.0)).is_ok()
    }

    /// The weights of a row; `None` after a fault.
    fn weights(&self, row: &Row<'_>, column: &str, unit: Option<f64>) -> Option<(Option<Weight>, Weight)> {
        let (mut from, up_to) = band(&row.text(column), unit).map_err(|message| row.wrong(column, message)).ok()?;
        if let Some((column, own)) = self.column(Meaning::From).filter(|(column, _)| row.has(column)) {
            from = Some(
                entries::weight(&row.text(&column), own.or(unit))
                    .map_err(|message| row.wrong(&column, message))
                    .ok()?,
            );
        }
        Some((from, up_to))
    }

    /// The zone that a row names, with all that the row says of it. An empty name stands for the zone above, as in merged cells.
    fn zone_of(&mut self, row: &Row<'_>, above: &mut String) -> &mut CardZone {
        let area = [Meaning::Countries, Meaning::Postcodes].map(|meaning| self.text(row, meaning)).join(" ");
        let title =
            if self.column(Meaning::Zone).is_some() { self.text(row, Meaning::Zone) } else { area.trim().to_owned() };
        if !title.is_empty() {
            *above = title;
        }
        let (details, currency) = (DETAILS.map(|meaning| (meaning, self.column(meaning))), self.currency);
        let zone = self.zone(above);
        for (meaning, column) in details {
            if let Some((column, _)) = column {
                zone.describe(row, &column, currency, meaning);
            }
        }
        zone
    }

    fn read(&mut self, row: &Row<'_>, above: &mut String) {
        let (currency, prices) = (self.currency, self.prices.clone());
        // Cards end with footnotes, which fill only their first cell.
        let mut columns = self.known.iter().map(|(column, ..)| column).chain(prices.iter().map(|(column, _)| column));
        if columns.all(|column| column == "0" || !row.has(column)) && !self.is_band(row) {
            return;
        }
        let Some((weights, unit)) = self.column(Meaning::UpTo) else {
            let zone = self.zone_of(row, above);
            for (column, heading) in &prices {
                match band(heading, None) {
                    Ok(band) => zone.add_rate(row, column, currency, band),
                    Err(message) => row.wrong(column, message),
                }
            }
            return;
        };
        let label = meaning(&row.text(&weights), currency).filter(|one| DETAILS.contains(one) || *one == Meaning::Note);
        let band = if label.is_none() { self.weights(row, &weights, unit) } else { None };
        let is_long = self.column(Meaning::Price).is_some();
        for (column, heading) in &prices {
            let zone = if is_long { self.zone_of(row, above) } else { self.zone(heading) };
            match (label, band) {
                (Some(meaning), _) => zone.describe(row, column, currency, meaning),
                (None, Some(band)) => zone.add_rate(row, column, currency, band),
                (None, None) => {}
            }
        }
    }
}

/// The zones of a card. If it has a column of services, only the rows of `service` are read.
pub fn read(opened: Opened, currency: Currency, service: &str) -> Result<Vec<CardZone>, Faults> {
    let of_headings = |meanings: &[Meaning]| {
        let names =
            HEADINGS.iter().filter(|(meaning, _)| meanings.contains(meaning)).flat_map(|(_, names)| names.split('|'));
        names
            .flat_map(|name| ["", "kg", "g", "lb", "lbs", "oz"].map(|unit| format!("{name}{unit}")))
            .collect::<Vec<_>>()
            .join("|")
    };
    let (needed, optional) =
        (of_headings(&[Meaning::UpTo, Meaning::Zone, Meaning::Countries]), of_headings(&[Meaning::Price]));
    let columns = Columns { needed: &[&needed], optional: &[&optional], numbers: &[], dates: &[] };
    let unmapped = Unmapped::find(opened, &columns)?;
    let mut card = Card { currency, known: Vec::new(), prices: Vec::new(), zones: Vec::new() };
    let mut faults = Vec::new();
    for (at, heading) in unmapped.headings().into_iter().enumerate().filter(|(_, heading)| !heading.is_empty()) {
        match meaning(heading, currency) {
            Some(Meaning::Note) if heading.eq_ignore_ascii_case("currency") => {
                let other = unmapped.values(at).find(|code| !code.eq_ignore_ascii_case(currency.code()));
                faults.extend(
                    other.map(|code| Fault::file(format!("its prices are in {code}, and must be in {currency}"))),
                );
            }
            Some(Meaning::Note) => {}
            Some(meaning) if card.column(meaning).is_some() => {
                faults.push(Fault::file(format!(
                    "the column {heading:?} means the same as an earlier one: remove one of them"
                )));
            }
            Some(meaning) => card.known.push((at.to_string(), meaning, entries::unit(heading))),
            None => card.prices.push((at.to_string(), heading.to_owned())),
        }
    }
    if let Some((price, _)) = card.column(Meaning::Price).filter(|_| card.column(Meaning::UpTo).is_some()) {
        let unread = card.prices.iter().filter_map(|(column, _)| column.parse().ok());
        faults.extend(unread.filter_map(|at| unmapped.question(at, Qualifier::OF_AMOUNTS)));
        card.prices = vec![(price, String::new())];
    } else if card.column(Meaning::UpTo).is_none() {
        card.prices.retain(|(_, heading)| {
            heading.contains(|letter: char| letter.is_ascii_digit()) || entries::unit(heading).is_some()
        });
    } else if card.column(Meaning::Zone).or(card.column(Meaning::Countries)).is_some() {
        card.prices.clear();
    }
    if card.prices.len() > MAX_ZONES {
        faults.push(Fault::file(format!("a rate card has at most {MAX_ZONES} columns of prices")));
    } else if card.prices.is_empty() {
        faults.push(Fault::file("no weights and prices were found: name the columns like Zone, Up to (kg), Price"));
    }
    if !faults.is_empty() {
        return Err(Faults(faults));
    }
    let known = card.known.iter().filter(|(_, meaning, _)| *meaning != Meaning::Price);
    let known = known.map(|(column, meaning, _)| (column, *meaning == Meaning::Further));
    let mapped = known.chain(card.prices.iter().map(|(column, _)| (column, true)));
    let table =
        unmapped.map(mapped.map(|(column, is_number)| (column.clone(), column.parse().ok(), is_number)).collect());
    if table.len() > MAX_ROWS {
        return Err(Fault::file(format!("a rate card has at most {MAX_ROWS} rows")).into());
    }
    let (mut zone_above, mut service_above) = (String::new(), String::new());
    table.rows(|row| {
        service_above =
            Some(card.text(row, Meaning::Service)).filter(|name| !name.is_empty()).unwrap_or(service_above.clone());
        if (service_above.is_empty() || is_same_title(&service_above, service)) && card.zones.len() <= MAX_ZONES {
            card.read(row, &mut zone_above);
        }
    })?;
    let fault = match card.zones.iter().find(|zone| zone.steps.is_empty()) {
        _ if card.zones.len() > MAX_ZONES => format!("a service has at most {MAX_ZONES} zones"),
        _ if card.zones.is_empty() && !service_above.is_empty() => format!("no row is of the service {service:?}"),
        _ if card.zones.is_empty() => "it has no rates".to_owned(),
        Some(zone) => format!("the zone {:?} has no price", zone.title),
        None => return Ok(card.zones),
    };
    Err(Fault::file(fault).into())
}

/// Adds a zone before the first that would hide it.
pub fn insert(zones: &mut Vec<Zone>, zone: Zone) {
    let at = zones.iter().position(|earlier| covers(earlier, &zone) && !covers(&zone, earlier));
    zones.insert(at.unwrap_or(zones.len()), zone);
}

/// The zones of a service after an import. Addresses and days that the card does not state are those of the old zone of that name, or else `usual`.
pub fn zones(card: Vec<CardZone>, old: &[Zone], usual: &Zone) -> Vec<Zone> {
    let mut zones: Vec<Zone> = Vec::new();
    let mut card: Vec<_> = card
        .into_iter()
        .map(|read| {
            let named = old.iter().position(|zone| is_same_title(&shown(&zone.title, &zone.name), &read.title));
            (named.or((read.title.is_empty() && old.len() == 1).then_some(0)), read)
        })
        .collect();
    // Old zones keep their order, which decides where they overlap.
    card.sort_by_key(|(known, _)| known.unwrap_or(usize::MAX));
    for (known, CardZone { title, countries, prefixes, days, steps, further_kg_minor, unpriced: _ }) in card {
        let mut zone = known.map_or(usual, |at| &old[at]).clone();
        if known.is_none() {
            let is_taken = |name: &str| zones.iter().chain(old).any(|other| other.name == name);
            zone.name = new_name(if title.is_empty() { "main" } else { &title }, is_taken);
            // Carriers call zones `AB` or `ROW`, so a short name is not taken for a country's code.
            let named = entries::countries(&title).ok().filter(|_| title.len() > 3 || title == "UK");
            zone.countries = named.unwrap_or(zone.countries);
            zone.title = title.chars().take(60).collect();
        }
        if !countries.is_empty() {
            zone.countries = countries;
        }
        if !prefixes.is_empty() {
            zone.postal_prefixes = prefixes;
        }
        insert(&mut zones, Zone { transit_days: days.unwrap_or(zone.transit_days), steps, further_kg_minor, ..zone });
    }
    zones
}
