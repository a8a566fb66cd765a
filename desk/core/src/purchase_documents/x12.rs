//! X12 850, version 4010. A revision replaces the whole order, and a cancellation repeats its lines.

use rust_decimal::Decimal;
use stockmesh_formats::orders::Person;
use stockmesh_formats::x12::{Document, parts, plain, short};
use stockmesh_proto::desk::v1::PostalAddress;
use stockmesh_types::{Reason, Reject};

use super::{OrderDocument, Party, Purpose};

fn person(party: &Party) -> Person {
    let PostalAddress { lines, city, postal_code, region, country_code: country } = party.address.clone();
    Person { name: party.name.clone(), lines, city, postal_code, region, country, ..Person::default() }
}

/// An identifier is refused rather than shortened or respelled: it might then name something else.
fn exact(id: &str, most: usize) -> Result<&str, Reject> {
    let unfit = || format!("X12 can't carry the number \"{id}\": it allows {most} plain characters, without * ~ >");
    if short(id, most) == id { Ok(id) } else { Err(Reject::new(Reason::InvalidValue, unfit())) }
}

impl OrderDocument {
    /// The document, without its envelope.
    ///
    /// # Errors
    /// It is a draft, or an order or item number does not fit.
    pub fn x12(&self) -> Result<Document, Reject> {
        self.refuse_draft()?;
        let purpose = match self.purpose {
            Purpose::Draft | Purpose::Order => "00",
            Purpose::Revision | Purpose::Closure => "05",
            Purpose::Cancellation => "01",
        };
        let mut document = Document::new("850");
        document.add(&["BEG", purpose, "SA", exact(&self.number, 22)?, "", &self.order_date.replace('-', "")]);
        document.add(&["CUR", "BY", &self.currency_code]);
        for (qualifier, text) in [("11", short(&self.account_number, 30)), ("VN", short(&self.supplier_reference, 30))]
        {
            if !text.is_empty() {
                document.add(&["REF", qualifier, &text]);
            }
        }
        if self.freight_minor > 0 {
            // This element has two implied decimals in every currency.
            let hundredths = (self.amount(self.freight_minor) * Decimal::ONE_HUNDRED).round();
            document.add(&["SAC", "C", "D240", "", "", &hundredths.to_string()]);
        }
        if self.payment_days > 0 {
            document.add(&["ITD", "01", "3", "", "", "", "", &self.payment_days.to_string()]);
        }
        let notes = [&self.delivery_terms, &self.note].map(|text| parts(&plain(text), 264)).concat();
        if !notes.is_empty() {
            document.add(&["N9", "L1", "NOTE"]);
            notes.iter().for_each(|note| document.add(&["MSG", note]));
        }
        for (role, party) in [("BT", &self.buyer), ("VN", &self.supplier), ("ST", &self.site)] {
            document.party(role, &person(party));
        }
        self.x12_lines(&mut document)?;
        Ok(document)
    }

    fn x12_lines(&self, document: &mut Document) -> Result<(), Reject> {
        let (mut count, is_cancelled) = (0, self.purpose == Purpose::Cancellation);
        for line in &self.lines {
            let quantity = line.previous_quantity.filter(|_| is_cancelled).unwrap_or(line.quantity);
            if quantity == 0 {
                continue;
            }
            let (number, quantity, price) =
                (line.line.to_string(), quantity.to_string(), line.unit_price.normalize().to_string());
            let (ours, theirs) = (exact(&line.item, 48)?, exact(&line.supplier_item, 48)?);
            let qualifier = if theirs.is_empty() { "" } else { "VN" };
            document.add(&["PO1", &number, &quantity, "EA", &price, "PE", "BP", ours, qualifier, theirs]);
            document.add(&["PID", "F", "", "", "", &short(&line.name, 80)]);
            document.add(&["DTM", "002", &line.date.replace('-', "")]);
            count += 1;
        }
        document.add(&["CTT", &count.to_string()]);
        if !is_cancelled {
            document.add(&["AMT", "TT", &self.amount(self.total_minor()).to_string()]);
        }
        Ok(())
    }
}
