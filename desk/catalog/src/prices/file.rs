//! Joins the rows of a price list into prices with quantity breaks, and has them checked. The command and the page share this.
//!
//! Must not know: the price list that the desk has stored.

use std::collections::BTreeMap;

use stockmesh_pricing::Scope;
use stockmesh_proto::desk::v1::{ChangePricesResponse, Price, PriceChange};
use stockmesh_sheets::prices::{self, Defaults};
use stockmesh_sheets::{Options, Sheet};
use stockmesh_tables::{Fault, Faults, Opened};

/// For the help of command lines.
pub const HELP: &str = "Columns: item, price; and where they are needed:
  currency        ISO 4217 code
  channel         sales channel; empty: every channel without a price of its own
  customer_group, customer_country
                  only for this group, or for this country (like DE); empty: for all
  from, until     first and last day; empty: from today, until another price begins
  from_quantity   units from which on the price counts: one row for each
  tax_included    no: taxes are added to the price
  tax_percent     tax that counters take; empty: that of the price before
Usual headings such as SKU and Retail price are recognised, and so is a Shopify products export. Other columns are passed over and named.";

/// Reads a price list: CSV or a workbook.
///
/// # Errors
/// The file holds no price list.
pub fn read(opened: Opened, options: &Options, defaults: &Defaults) -> Result<Sheet<Price>, Faults> {
    let mut sheet = prices::read(opened, options, defaults)?;
    if sheet.rows.is_empty() && sheet.faults.is_empty() {
        return Err(Fault::file("there is no price below the heading").into());
    }
    let (_, conflicts) = joined(&sheet.rows);
    sheet.refuse(conflicts);
    Ok(sheet)
}

/// Joins the rows of each price. Returns the prices, each with its first line, and the rows that contradict an earlier one.
fn joined(rows: &[(u64, Price)]) -> (Vec<(u64, Price)>, Vec<Fault>) {
    let mut places = BTreeMap::new();
    let (mut prices, mut faults): (Vec<(u64, Price)>, Vec<Fault>) = (Vec::new(), Vec::new());
    for (line, price) in rows {
        let key = (Scope::from(price).key(), [&price.item, &price.currency_code, &price.from_date, &price.until_date]);
        let at = *places.entry(key).or_insert(prices.len());
        let Some((first, known)) = prices.get_mut(at) else {
            prices.push((*line, price.clone()));
            continue;
        };
        if known.steps.iter().any(|step| price.steps.iter().any(|new| new.from_quantity == step.from_quantity)) {
            faults.push(Fault::line(*line, format!("{} has this price on line {first} already", price.item)));
        } else if (known.taxes_inside, known.tax_ppm) != (price.taxes_inside, price.tax_ppm) {
            faults.push(Fault::line(*line, format!("{} has other taxes on line {first}", price.item)));
        } else {
            known.steps.extend(price.steps.iter().copied());
            known.steps.sort_by_key(|step| step.from_quantity);
        }
    }
    (prices, faults)
}

/// Has `look` check the prices, and returns those to book with what they would change. `None`: the sheet's faults stop the import.
///
/// If it `skips` bad rows, an item that has one keeps all its prices as they are: half of its quantity breaks would be a price that nobody set.
///
/// # Errors
/// The errors of `look`.
pub async fn checked<E, Looking: Future<Output = Result<ChangePricesResponse, E>>>(
    sheet: &mut Sheet<Price>,
    skips: bool,
    look: impl Fn(Vec<Price>) -> Looking,
) -> Result<Option<(Vec<Price>, PriceChange)>, E> {
    let check = async |sheet: &Sheet<Price>| -> Result<_, E> {
        let (lines, prices): (Vec<u64>, Vec<Price>) = joined(&sheet.rows).0.into_iter().unzip();
        if prices.is_empty() {
            return Ok((None, Vec::new()));
        }
        let ChangePricesResponse { change, faults } = look(prices.clone()).await?;
        let line = |at: u32| lines.get(at as usize).copied().unwrap_or(0);
        let faults = faults.into_iter().map(|fault| Fault::line(line(fault.at), fault.message));
        Ok((Some((prices, change.unwrap_or_default())), faults.collect()))
    };
    let (checked, is_accepted) = sheet.check(skips, check).await?;
    Ok(checked.filter(|_| is_accepted))
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::desk::v1::PriceFault;
    use stockmesh_types::Currency;

    use super::*;

    fn sheet(text: &str, currency: &str) -> Result<Sheet<Price>, Faults> {
        let defaults = Defaults { currency: Currency::new(currency).ok(), channel: String::new(), taxes_inside: true };
        read(Opened::read(text.into()).unwrap(), &Options::default(), &defaults)
    }

    fn steps(price: &Price) -> Vec<(i64, i64)> {
        price.steps.iter().map(|step| (step.from_quantity, step.each_minor)).collect()
    }

    #[test]
    fn rows_of_one_price_are_its_amounts_by_quantity() {
        let text = "Price list 2027\n\nItem;Price;From quantity;Until;Tax percent\nMUG-1;9,95;;31.12.2026;20\nMUG-1;8,50;10;31.12.2026;20\nTEA;1.006,50;;;\n";
        let (read, _) = joined(&sheet(text, "GBP").unwrap().rows);
        assert_eq!((read.len(), read[0].0, read[1].0), (2, 4, 6));
        assert_eq!((steps(&read[0].1), steps(&read[1].1)), (vec![(1, 995), (10, 850)], vec![(1, 100_650)]));
        let mug = &read[0].1;
        assert_eq!((mug.until_date.as_str(), mug.from_date.as_str(), mug.tax_ppm), ("2026-12-31", "", Some(200_000)));
    }

    #[test]
    fn every_fault_is_told_with_its_line() {
        let told = |text: &str, currency: &str| {
            sheet(text, currency).map_or_else(|faults| faults, |read| Faults(read.faults)).to_string()
        };
        let both = told("item,price\nMUG,9.95x\n,5.00\n", "GBP");
        assert!(both.contains("line 2, price") && both.contains("line 3, item"), "{both}");
        assert!(told("item,price\nMUG,9.95\n", "").contains("line 2, currency"));
        assert!(told("item,price\nMUG,9.95\nMUG,9.90\n", "GBP").contains("line 3: MUG has this price on line 2"));
        assert!(told("item,price\n", "GBP").contains("no price"));
    }

    #[tokio::test]
    async fn an_item_with_a_bad_row_is_skipped_whole_or_stops_the_import() {
        let look = |prices: Vec<Price>| async move {
            let unknown = (0..).zip(&prices).filter(|(_, price)| price.item == "POT");
            let faults = unknown.map(|(at, _)| PriceFault { at, message: "not in the catalog".into() }).collect();
            Ok::<_, ()>(ChangePricesResponse { change: None, faults })
        };
        let mut stopped = sheet("item,price\nMUG,1\nPOT,2\n", "GBP").unwrap();
        assert_eq!(checked(&mut stopped, false, look).await, Ok(None));
        assert_eq!(Faults(stopped.faults).to_string(), "line 3: not in the catalog");
        let mut skipped = sheet("item,price\nMUG,1\nPOT,2\nTEA,3\nMUG,4\n", "GBP").unwrap();
        let (prices, _) = checked(&mut skipped, true, look).await.unwrap().unwrap();
        assert_eq!(prices.iter().map(|price| price.item.as_str()).collect::<Vec<_>>(), ["TEA"]);
        assert_eq!(skipped.faults.iter().map(|fault| fault.line).collect::<Vec<_>>(), [2, 3, 5]);
    }
}
