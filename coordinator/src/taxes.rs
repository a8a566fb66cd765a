//! Applies the configured tax rates to orders. Taxes are calculated on request; taxes that a shop supplies are compared with the rates.
//!
//! A file of rates is read when the replica starts. Without one, the replicated rates apply. Both have future rates as well, each with its first day.
//!
//! Must not know: sourcing.

mod amendments;
mod stated;
mod untaxed;

use std::path::PathBuf;

use serde::Deserialize;
use stockmesh_coordinator_core::{State, TaxCase, validate};
use stockmesh_proto::common::v1::{Order, Place, TaxLine, TaxRegime};
use stockmesh_proto::coordinator::v1::TaxRateTable;
use stockmesh_proto::tax_rates::{TaxRate, TaxRates};
use stockmesh_service::files::{self, FileError};
use stockmesh_tables::{Columns, Row};
use stockmesh_types::{BusinessDate, LogTime, Reason, Reject, jurisdiction};

pub(crate) use amendments::AmendedTaxes;

/// Columns of the file of rates.
const FILE: Columns = Columns {
    needed: &["country", "percent"],
    optional: &["postal_codes", "class", "from", "levied_by", "sales_tax"],
    numbers: &["percent"],
    dates: &["from"],
};

/// The first feature level that can record a tax difference with an order.
const NOTED_LEVEL: u32 = 4;
/// So many of the first sites say whether a business is in the EU.
const HOME_SITES: usize = 16;

/// Settings of taxes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TaxSettings {
    /// Table of tax rates. None: the rates that `SetBusinessSettings` set, if any.
    #[serde(default)]
    pub rates: Option<PathBuf>,
    /// Treatment of orders whose taxes differ from the rates by more than a minor unit a line.
    #[serde(default)]
    pub differences: Differences,
    /// Treatment of orders that state no tax where the rates give one.
    #[serde(default)]
    pub untaxed: Untaxed,
}

/// Treatment of orders that state no tax where the rates give one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Untaxed {
    /// They are placed as they are.
    Accept,
    /// They are placed as they are, with an exception for the controller.
    #[default]
    Flag,
    /// They are taxed by the rates.
    Compute,
}

/// Treatment of orders whose taxes differ from the rates.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Differences {
    /// Their VAT becomes that of the rates, with an exception for each item. Their total stays.
    #[default]
    Correct,
    /// They are placed.
    Accept,
    /// They are placed, with an exception for the controller.
    Flag,
    /// They are refused.
    Refuse,
}

/// Tax rates, and the treatment of differences.
#[derive(Clone, Debug, Default)]
pub struct Taxes {
    rates: TaxRates,
    differences: Differences,
    untaxed: Untaxed,
}

impl Taxes {
    /// Reads the rates.
    ///
    /// # Errors
    /// The file can't be read, or something is wrong with it.
    pub fn read(settings: &TaxSettings) -> Result<Self, FileError> {
        let rows = settings.rates.as_ref().map(|path| files::rows(path, &FILE, rates)).transpose()?;
        Ok(Self {
            rates: rows.into_iter().flatten().flatten().collect(),
            differences: settings.differences,
            untaxed: settings.untaxed,
        })
    }

    /// Whether the group has tax rates.
    pub(crate) fn has_rates(&self) -> bool {
        !self.rates.is_empty()
    }

    /// Whether an order needs the rates although nobody asked for its taxes.
    pub(crate) fn needs_rates(&self, order: &Order) -> bool {
        self.differences != Differences::Accept || (self.untaxed != Untaxed::Accept && untaxed::has_untaxed(order))
    }

    /// The same treatment of orders, with other rates.
    pub(crate) fn with_rates(&self, rates: TaxRates) -> Self {
        Self { rates, ..*self }
    }

    pub(crate) fn table(&self) -> TaxRateTable {
        TaxRateTable::from(&self.rates)
    }

    /// Calculates an order's taxes on request or as the settings say, and compares the stated taxes with the rates. `now_ms` is used if the order has
    /// no placement time.
    ///
    /// # Errors
    /// [`Reason::InvalidValue`]: there is no rate. [`Reason::TaxMismatch`]: the taxes differ, and such orders are refused.
    pub(crate) fn judge(&self, state: &State, order: &mut Order, compute: bool, now_ms: i64) -> Result<Judged, Reject> {
        if self.rates.is_empty() && !compute {
            return Ok(Judged::default());
        }
        let day = LogTime(if order.placed_time_ms == 0 { now_ms } else { order.placed_time_ms }).date();
        let store = pickup_place(state, order);
        let (home, case) = if store.is_none() { self.unrated(state, order, compute, day) } else { (None, None) };
        // The rates read the place from the order, which must keep its own.
        let Some(place) = store.or(home) else { return self.judge_at(state, order, compute, day, case) };
        let own = order.ship_to.replace(place);
        let judged = self.judge_at(state, order, compute, day, case);
        order.ship_to = own;
        judged
    }

    /// For an order without any tax whose destination has no rates, and that is no export: the place at whose rates it is taxed, and its case.
    fn unrated(
        &self,
        state: &State,
        order: &Order,
        compute: bool,
        day: BusinessDate,
    ) -> (Option<Place>, Option<TaxCase>) {
        let is_bare = untaxed::has_untaxed(order) && untaxed::prices(order).all(|price| price.taxes.is_empty());
        let to = order.ship_to.as_ref().filter(|_| is_bare && self.untaxed != Untaxed::Accept);
        let Some(to) = to.filter(|to| self.rates.taxes(to, "", day).is_err()) else { return (None, None) };
        let nodes = state.list_nodes(0, HOME_SITES).items;
        untaxed::unrated(
            &self.rates,
            order,
            to,
            nodes.into_iter().filter_map(|node| node.place),
            compute || self.untaxed == Untaxed::Compute,
            day,
        )
    }

    fn judge_at(
        &self,
        state: &State,
        order: &mut Order,
        compute: bool,
        day: BusinessDate,
        case: Option<TaxCase>,
    ) -> Result<Judged, Reject> {
        let (class_of, level) = (|item: &str| state.tax_class(item), state.feature_level());
        // An order that was placed before gets its first answer, whatever the rates are by now.
        let known = state.order_totals(&order.order_id).is_some();
        let corrects = self.differences == Differences::Correct && level >= NOTED_LEVEL;
        let mut corrected = if corrects { stated::correct(&self.rates, order, class_of, day) } else { None };
        let mut judged = Judged { is_changed: compute || corrected.is_some(), difference: String::new() };
        let taxed = match self.untaxed {
            _ if compute && self.rates.is_empty() => {
                let message =
                    "this group has no tax rates: a controller can set them, or an operator can name a file of them";
                Err(Reject::new(Reason::InvalidValue, message).field("compute_taxes"))
            }
            // With its taxes, an order may have a coupon above its price.
            _ if compute => self.rates.tax(order, class_of, day).and_then(|()| validate::order(order)),
            Untaxed::Accept => Ok(()),
            Untaxed::Flag | Untaxed::Compute => {
                match untaxed::taxed(&self.rates, order, class_of, day) {
                    Ok(Some(taxed)) if self.untaxed == Untaxed::Compute => {
                        corrected.get_or_insert_default().extend(untaxed::cases(order, &taxed));
                        (*order, judged.is_changed) = (taxed, true);
                    }
                    Ok(Some(taxed)) => judged.difference = untaxed::missing(order, &taxed),
                    Ok(None) => {}
                    // Nobody asked for taxes, so an order that may be paid already is not refused.
                    Err(reject) => judged.difference = format!("the order states no tax, and {}", reject.message),
                }
                Ok(())
            }
        };
        if known {
            return Ok(Judged { difference: String::new(), ..judged });
        }
        taxed?;
        let compares = matches!(self.differences, Differences::Flag | Differences::Refuse);
        match compares.then(|| self.rates.difference(order, class_of, day)).flatten() {
            Some(message) if self.differences == Differences::Refuse => {
                return Err(Reject::new(Reason::TaxMismatch, message).field("order.lines"));
            }
            Some(message) => judged.difference = message,
            None => {}
        }
        let cases: Vec<TaxCase> = corrected.into_iter().flatten().chain(case).collect();
        let mut lines = TaxCase::logged(&cases, level);
        lines.extend(Some(judged.difference).filter(|text| !text.is_empty()));
        judged.difference = if level < NOTED_LEVEL { String::new() } else { lines.join("\n") };
        Ok(judged)
    }
}

/// The outcome of [`Taxes::judge`].
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Judged {
    /// The order may have other taxes than were sent.
    pub is_changed: bool,
    /// The difference to record with the order; empty: none.
    pub difference: String,
}

/// The place of the store where an order is picked up, which is where it is taxed. `None`: it ships, or the store names no country.
fn pickup_place(state: &State, order: &Order) -> Option<Place> {
    let node = &order.delivery.as_ref().filter(|terms| !terms.pickup_node.is_empty())?.pickup_node;
    state.node_place(node).filter(|place| !place.country_code.is_empty())
}

/// The rates of a row, one per postal code prefix.
fn rates(row: &Row<'_>) -> Vec<TaxRate> {
    let country_code = row.must("country", row.country("country").map(|country| country.code().to_owned()));
    let levied_by = row.text("levied_by");
    let regime = if row.yes("sales_tax") == Some(true) { TaxRegime::SalesTax } else { TaxRegime::Vat };
    let tax = TaxLine {
        jurisdiction: if levied_by.is_empty() { country_code.clone() } else { jurisdiction(&levied_by) },
        regime: regime.into(),
        rate_ppm: row.must("percent", row.percent("percent")),
        ..TaxLine::default()
    };
    let class = row.text("class").to_lowercase();
    let from = row.day("from").unwrap_or_else(|| BusinessDate::from_days(0));
    let postal_codes = row.codes("postal_codes").unwrap_or_else(|| vec![String::new()]);
    let rate = |postal_code| TaxRate {
        country_code: country_code.clone(),
        postal_code,
        class: class.clone(),
        from,
        tax: tax.clone(),
    };
    postal_codes.into_iter().map(rate).collect()
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::common::v1::{LinePrice, OrderLine, PartyRef, PaymentTerms, StockKey};

    use super::*;

    pub(super) fn packaged() -> TaxRates {
        let file = include_bytes!("../../deploy/config/tax-rates.csv").to_vec();
        let table = FILE.read(file).map_err(|faults| faults.to_string()).unwrap();
        let rows = table.rows(rates).map_err(|faults| faults.to_string()).unwrap();
        rows.into_iter().flatten().collect()
    }

    /// A mug for 10.00 with 3 % of VAT.
    fn order() -> Order {
        let regime = TaxRegime::Vat.into();
        let tax = TaxLine { jurisdiction: "GB".into(), regime, rate_ppm: 30_000, taxable_minor: 1_000, tax_minor: 30 };
        let price = Some(LinePrice { sales_minor: 1_000, taxes: vec![tax], ..LinePrice::default() });
        let stock_key = Some(StockKey { item: "MUG-1".into(), ..StockKey::default() });
        let lines = vec![OrderLine { line: 1, stock_key, quantity: 1, price, ..OrderLine::default() }];
        let ship_to = Some(Place { country_code: "GB".into(), ..Place::default() });
        Order {
            order_id: "o-1".into(),
            channel: "web".into(),
            customer: Some(PartyRef { id: "c-1".into() }),
            currency_code: "GBP".into(),
            payment_terms: PaymentTerms::Prepaid.into(),
            ship_to,
            lines,
            ..Order::default()
        }
    }

    #[test]
    fn settings_say_what_becomes_of_other_taxes() {
        // 2026-12-24.
        let now_ms = 1_798_070_400_000;
        let judge = |differences, compute, order: &mut Order| {
            let taxes = Taxes { rates: packaged(), differences, untaxed: Untaxed::Flag };
            taxes
                .judge(&State::new(), order, compute, now_ms)
                .map(|judged| judged.difference)
                .map_err(|reject| reject.reason)
        };
        assert_eq!(judge(Differences::Accept, false, &mut order()), Ok(String::new()));
        assert_eq!(judge(Differences::Refuse, false, &mut order()), Err(Reason::TaxMismatch));
        // A group of an earlier level can't note it.
        assert_eq!(judge(Differences::Flag, false, &mut order()), Ok(String::new()));
        let mut untaxed = order();
        untaxed.lines[0].price.as_mut().unwrap().taxes.clear();
        assert_eq!(judge(Differences::Refuse, false, &mut untaxed), Ok(String::new()));
        assert_eq!(judge(Differences::Refuse, true, &mut untaxed), Ok(String::new()));
        assert_eq!(untaxed.lines[0].price.as_ref().unwrap().taxes[0].tax_minor, 200);
        untaxed.lines[0].price = Some(LinePrice {
            sales_minor: 1_200,
            manufacturer_coupon_minor: 1_200,
            taxes_inside: true,
            ..LinePrice::default()
        });
        assert!(judge(Differences::Accept, true, &mut untaxed).is_err(), "the coupon is above the price without tax");
        let none = Taxes::default().judge(&State::new(), &mut order(), true, now_ms);
        assert_eq!(none.unwrap_err().field, "compute_taxes");
    }

    #[test]
    fn an_order_without_tax_is_taxed_only_where_the_settings_say_so_and_the_rates_know_its_country() {
        let tax_of = |untaxed, country: &str| {
            let mut order = order();
            order.ship_to.as_mut().unwrap().country_code = country.into();
            order.lines[0].price = Some(LinePrice { sales_minor: 1_200, taxes_inside: true, ..LinePrice::default() });
            let taxes = Taxes { rates: packaged(), differences: Differences::Accept, untaxed };
            let judged = taxes.judge(&State::new(), &mut order, false, 1_798_070_400_000).unwrap();
            (judged.is_changed, order.lines[0].price.as_ref().unwrap().taxes.first().map(|tax| tax.tax_minor))
        };
        assert_eq!(tax_of(Untaxed::Compute, "GB"), (true, Some(200)));
        assert_eq!([tax_of(Untaxed::Compute, "AU"), tax_of(Untaxed::Flag, "GB")], [(false, None); 2]);
    }

    #[test]
    fn a_destination_without_rates_is_untaxed_without_a_word_only_if_it_is_an_export() {
        let place = |at: &str| Place { country_code: at[..2].into(), postal_code: at[2..].into(), ..Place::default() };
        for (site, to, taxes_inside, taxed_in, is_case) in [
            ("DE", "FR", true, "DE", true),
            ("DE", "FR", false, "DE", true),
            ("GB BT1", "FR", false, "GB", true),
            ("DE", "CH", true, "", false),
            ("GB", "FR", true, "", false),
            ("GB", "ZZ", true, "", true),
        ] {
            let mut order = order();
            order.lines[0].price = Some(LinePrice { sales_minor: 1_190, taxes_inside, ..LinePrice::default() });
            let day = BusinessDate::parse("2026-12-24").unwrap();
            let (home, case) = untaxed::unrated(&packaged(), &order, &place(to), [place(site)].into_iter(), true, day);
            let found = (home.unwrap_or_default().country_code, case.map(|case| case.id));
            assert_eq!(found, (taxed_in.to_owned(), is_case.then(|| to.to_owned())), "{site} to {to}");
        }
    }

    #[test]
    fn an_item_without_tax_is_a_case_only_among_goods_that_state_theirs() {
        let cases = |mut order: Order| {
            let price = Some(LinePrice { sales_minor: 1_200, taxes_inside: true, ..LinePrice::default() });
            let stock_key = Some(StockKey { item: "HAT".into(), ..StockKey::default() });
            order.lines.push(OrderLine { line: 2, stock_key, quantity: 1, price, ..OrderLine::default() });
            let taxed = untaxed::taxed(&packaged(), &order, |_| "", BusinessDate::parse("2026-12-24").unwrap());
            Vec::from_iter(untaxed::cases(&order, &taxed.unwrap().unwrap()).into_iter().map(|case| case.id))
        };
        assert_eq!(cases(order()), ["HAT"]);
        assert!(cases(Order { lines: Vec::new(), ..order() }).is_empty());
    }

    #[test]
    fn the_file_of_the_package_has_rates() {
        let rates = packaged();
        let ppm = |country: &str, postal_code: &str, class: &str, day: &str| {
            let place = Place { country_code: country.into(), postal_code: postal_code.into(), ..Place::default() };
            let taxes = rates.taxes(&place, class, BusinessDate::parse(day).unwrap()).unwrap();
            taxes.iter().map(|tax| tax.rate_ppm).collect::<Vec<_>>()
        };
        assert_eq!(ppm("GB", "SW1A 1AA", "", "2026-12-24"), [200_000]);
        assert_eq!(ppm("GB", "", "books", "2026-12-24"), [0]);
        assert_eq!(ppm("DE", "", "", "2020-12-31"), [160_000]);
        assert_eq!(ppm("DE", "", "food", "2021-01-01"), [70_000]);
    }
}
