//! Taxes at a counter: the group's rates at the counter's place, by the item's tax class.
//!
//! Must not know: how prices and rates reach the node.

use stockmesh_node_core::NodeState;
use stockmesh_proto::common::v1::{Place, TaxLine, TaxRegime};
use stockmesh_types::{BusinessDate, ItemId, Reason, Reject, jurisdiction};

use super::{CounterPrice, CounterTerms, SitePrices, none};

/// Tax class of an item; empty: none, or the node does not range the item.
#[must_use]
pub fn tax_class<'a>(state: &'a NodeState, item: &ItemId) -> &'a str {
    let attributes = state.item(item).and_then(|item| item.attributes.as_ref());
    attributes.map_or("", |attributes| attributes.tax_class.as_str())
}

impl CounterTerms {
    fn group_taxes(&self, class: &str, day: BusinessDate) -> Result<Vec<TaxLine>, String> {
        let own = jurisdiction(&self.tax_jurisdiction);
        let country = own.split_once('-').map_or(own.as_str(), |(country, _)| country);
        let place =
            Place { country_code: country.to_owned(), postal_code: self.postal_code.clone(), ..Place::default() };
        let taxes = self.group.tax_rates().taxes(&place, class, day).map_err(|reject| reject.message)?;
        // A region with a tax of its own must not sell at its country's rate for lack of a postal code.
        if country != own.as_str() && taxes.iter().all(|tax| tax.jurisdiction != own) {
            return Err(format!("there is no tax rate of {own} for this counter's postal code"));
        }
        Ok(taxes)
    }
}

impl SitePrices {
    /// Gives a price the group's rates. Its own rate counts only where those have none, or a sales tax, whose local parts they may lack.
    ///
    /// # Errors
    /// [`Reason::NoPrice`]: no rate applies.
    pub fn taxed(
        &self,
        price: CounterPrice,
        item: &str,
        class: &str,
        day: BusinessDate,
    ) -> Result<CounterPrice, Reject> {
        let taxes = self.0.as_ref().ok_or_else(none).and_then(|kept| {
            kept.terms.group_taxes(class, day).map_err(|why| {
                Reject::new(Reason::NoPrice, format!("the price of {item} has no tax rate, and {why}: ask a manager"))
            })
        });
        let is_vat = taxes.as_ref().is_ok_and(|taxes| taxes.iter().all(|tax| tax.regime() == TaxRegime::Vat));
        if is_vat || price.taxes.is_empty() { Ok(CounterPrice { taxes: taxes?, ..price }) } else { Ok(price) }
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::coordinator::v1::{BusinessSettings, TaxRateRow, TaxRateTable};
    use stockmesh_types::Currency;

    use super::*;
    use crate::copies::business_settings::GroupSettings;

    #[test]
    fn a_counter_takes_the_rate_of_its_place_and_day_and_never_guesses() {
        let rate = |tax_class: &str, from_date: &str, rate_ppm| TaxRateRow {
            country_code: "ES".into(),
            tax_class: tax_class.into(),
            from_date: from_date.into(),
            rate_ppm,
            ..TaxRateRow::default()
        };
        let islands = |jurisdiction: &str, rate_ppm| TaxRateRow {
            postal_code: "35".into(),
            jurisdiction: jurisdiction.into(),
            ..rate("", "", rate_ppm)
        };
        let mainland = [rate("", "", 210_000), rate("", "2027-01-01", 220_000), rate("reduced", "", 100_000)];
        let rows = mainland.into_iter().chain([islands("", 0), islands("ES-CN", 70_000)]).collect();
        let group = GroupSettings::default();
        group.publish(BusinessSettings { tax_rates: Some(TaxRateTable { rows }), ..BusinessSettings::default() });
        for (tax_jurisdiction, postal_code, class, day, expected_ppm) in [
            ("ES", "", "", "2026-12-31", Some(210_000)),
            ("ES", "", "", "2027-01-01", Some(220_000)),
            ("ES", "", "reduced", "2027-01-01", Some(100_000)),
            ("ES", "", "boks", "2027-01-01", None),
            ("ES-CN", "35001", "", "2027-01-01", Some(70_000)),
            ("ES-CN", "", "", "2027-01-01", None),
            ("FR", "", "", "2027-01-01", None),
        ] {
            let terms = CounterTerms {
                channel: "store".into(),
                currency: Currency::new("EUR").unwrap(),
                tax_jurisdiction: tax_jurisdiction.into(),
                tax_ppm: None,
                postal_code: postal_code.into(),
                group: group.clone(),
            };
            let taxes = terms.group_taxes(class, BusinessDate::parse(day).unwrap()).ok();
            let ppm = taxes.map(|taxes| taxes.iter().map(|tax| tax.rate_ppm).sum::<u32>());
            assert_eq!(ppm, expected_ppm, "{tax_jurisdiction} {postal_code} {class} {day}");
        }
    }
}
