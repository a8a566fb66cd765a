//! Prices at the counter: from the desk's list, or from a table that head office sends. The table is read again when it changes.
//!
//! Must not know: sales.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::SystemTime;

use stockmesh_node_core::NodeState;
use stockmesh_proto::common::v1::{TaxLine, TaxRegime};
use stockmesh_proto::desk::v1::SiteItem;
use stockmesh_service::files::{self, FileError};
use stockmesh_sheets::fields::PRICES;
use stockmesh_tables::{Choices, Fault, Faults, Opened, Schema, Table};
use stockmesh_types::{BusinessDate, Currency, ItemId, NodeId, Reason, Reject};

use crate::config::floor::CounterSettings;
use crate::copies::items::taxed_prices;
use crate::copies::prices::{Basket, CounterPrice, DayPrices, PricedBasket, SitePrices};
use crate::floor::Floor;

/// Fields of a price list that a counter's table can't obey.
const TERMS: [&str; 6] = ["currency", "channel", "from", "until", "from_quantity", "tax_included"];

/// Prices at the counter: from a table if one is configured, or else from the desk's list. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Prices {
    table: Option<Arc<Kept>>,
    desk: SitePrices,
}

/// The prices of one day.
#[derive(Clone, Debug)]
pub struct DayList {
    prices: DayPrices,
    desk: SitePrices,
    day: BusinessDate,
}

impl DayList {
    /// Price of an item of a tax class, with its taxes.
    ///
    /// # Errors
    /// [`Reason::NoPrice`].
    pub fn of(&self, item: &ItemId, class: &str) -> Result<CounterPrice, Reject> {
        let missing = || Reject::new(Reason::NoPrice, format!("{item} has no price: ask a manager"));
        let price = self.prices.get(item.as_str()).cloned().ok_or_else(missing)?;
        self.desk.taxed(price, item.as_str(), class, self.day)
    }

    /// The reduction that every unit of an item gets at a time.
    pub(in crate::floor) fn offer(
        &self,
        item: &str,
        price: &CounterPrice,
        now_ms: i64,
    ) -> Option<crate::copies::promotions::UnitOffer> {
        self.desk.unit_offer(item, price, now_ms)
    }

    pub(in crate::floor) fn basket_offers(
        &self,
        item: &str,
        now_ms: i64,
    ) -> Option<crate::copies::promotions::BasketOffers> {
        self.desk.promotions()?.basket_offers(&stockmesh_pricing::promotions::Line::new(item, 1, 0), now_ms)
    }

    pub(in crate::floor) fn multibuy(
        &self,
        item: &str,
        price: &CounterPrice,
        now_ms: i64,
    ) -> Option<crate::copies::promotions::Multibuy> {
        self.desk.multibuy(item, price, now_ms)
    }

    pub(in crate::floor) fn online_offers(&self, item: &str, price: &CounterPrice, now_ms: i64) -> Vec<String> {
        self.desk.online_offers(item, price, now_ms)
    }

    /// Whether the counter has a tax rate for goods of a class that have no price.
    pub(in crate::floor) fn has_rate(&self, class: &str) -> bool {
        self.desk.taxed(self.desk.unlisted(&self.prices), "", class, self.day).is_ok()
    }

    /// All prices, without the group's tax rates.
    pub(in crate::floor) fn untaxed(&self) -> &DayPrices {
        &self.prices
    }

    /// Prices of a bundle and its parts, with their taxes.
    pub(in crate::floor) fn of_bundle(&self, state: &NodeState, bundle: &SiteItem) -> DayPrices {
        taxed_prices(&[bundle], state, &self.prices, &self.desk, self.day)
    }
}

#[derive(Debug)]
struct Kept {
    path: PathBuf,
    settings: CounterSettings,
    currency: Currency,
    /// The list, and the modification time of its file.
    list: Mutex<(Option<SystemTime>, DayPrices)>,
}

fn table(opened: Opened) -> Result<Table, Faults> {
    let matched = Schema::new(PRICES, &Choices::default())?.requiring(&["tax_percent"]).read(opened)?;
    if let Some(heading) = TERMS.iter().find_map(|field| matched.heading_of(field)) {
        let message = format!("column {heading} is not read at a counter: take it out, or use the desk's price list");
        return Err(Fault::line(matched.table.heading_line(), message).into());
    }
    Ok(matched.table)
}

fn read(kept: &Kept) -> Result<DayPrices, String> {
    let Kept { path, settings, currency, list: _ } = kept;
    let regime = if settings.tax_included { TaxRegime::Vat } else { TaxRegime::SalesTax };
    let wrong = |faults: Faults| FileError::wrong(path, faults).to_string();
    let table = table(files::opened(path).map_err(|error| error.to_string())?).map_err(wrong)?;
    let rows = table.rows(|row| {
        let rate_ppm = row.must("tax_percent", row.percent("tax_percent"));
        let jurisdiction = settings.tax_jurisdiction.clone();
        let tax = TaxLine { jurisdiction, regime: regime.into(), rate_ppm, ..TaxLine::default() };
        let minor = row.must("price", row.amount("price", *currency));
        let price = CounterPrice { steps: vec![(1, minor)], taxes: vec![tax], taxes_inside: settings.tax_included };
        (row.must("item", row.code("item")), price)
    });
    rows.map(|rows| Arc::new(rows.into_iter().collect())).map_err(wrong)
}

fn written(path: &Path) -> Option<SystemTime> {
    std::fs::metadata(path).and_then(|metadata| metadata.modified()).ok()
}

impl Prices {
    /// Uses the table in the settings, if any.
    ///
    /// # Errors
    /// An invalid currency.
    pub fn new(settings: Option<&CounterSettings>) -> Result<Self, Reject> {
        let Some((settings, path)) = settings.and_then(|settings| Some((settings, settings.prices.clone()?))) else {
            return Ok(Self::default());
        };
        let currency = Currency::entered(&settings.currency)?;
        // Older than any file: the first look reads it.
        let list = Mutex::new((Some(SystemTime::UNIX_EPOCH), DayPrices::default()));
        let table = Some(Arc::new(Kept { path, settings: settings.clone(), currency, list }));
        Ok(Self { table, ..Self::default() })
    }

    /// These prices, combined with a site's list from the desk.
    #[must_use]
    pub fn at(&self, desk: &SitePrices) -> Self {
        Self { table: self.table.clone(), desk: desk.clone() }
    }

    /// Currency of all prices.
    ///
    /// # Errors
    /// [`Reason::NoPrice`] at a site that sells nothing.
    pub fn currency(&self) -> Result<Currency, Reject> {
        let none = |_| Reject::new(Reason::NoPrice, "no prices are set up here: sell at the till");
        self.table.as_ref().map_or_else(|| self.desk.currency().map_err(none), |kept| Ok(kept.currency))
    }

    /// The prices for a day. If the table can't be read, the previous table stays in use.
    pub async fn list(&self, day: BusinessDate) -> DayList {
        DayList { prices: self.of_day(day).await, desk: self.desk.clone(), day }
    }

    async fn of_day(&self, day: BusinessDate) -> DayPrices {
        let Some(kept) = self.table.clone() else { return self.desk.of_day(day) };
        let looked = tokio::task::spawn_blocking(move || {
            let now = written(&kept.path);
            let mut list = kept.list.lock().unwrap_or_else(PoisonError::into_inner);
            if list.0 != now {
                list.0 = now;
                match read(&kept) {
                    Ok(fresh) => list.1 = fresh,
                    Err(error) => tracing::warn!(%error, "the price list can't be read: the one before stays in use"),
                }
            }
            Arc::clone(&list.1)
        });
        looked.await.unwrap_or_default()
    }

    /// Price of an item of a tax class on a day.
    ///
    /// # Errors
    /// [`Reason::NoPrice`].
    pub async fn of(&self, item: &ItemId, class: &str, day: BusinessDate) -> Result<CounterPrice, Reject> {
        self.currency()?;
        self.list(day).await.of(item, class)
    }
}

impl Floor {
    /// Prices a till's basket, and holds its promotions for the sale.
    pub(crate) async fn price_basket(&self, node: &NodeId, basket: &Basket) -> Result<PricedBasket, Reject> {
        let prices = self.prices(node);
        prices.currency()?;
        let table = if prices.table.is_some() { Some(prices.of_day(self.today(node).await?).await) } else { None };
        self.hosted(node)?.price_basket(basket, table).await
    }

    /// Releases the promotions of a basket that was cleared or parked.
    pub(crate) async fn release_basket(&self, node: &NodeId, sale_id: &str) -> Result<(), Reject> {
        self.hosted(node)?.release_basket(sale_id).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_new_list_counts_and_a_broken_one_does_not() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("prices.csv");
        let settings = CounterSettings {
            prices: Some(file.clone()),
            currency: "GBP".into(),
            tax_jurisdiction: "GB".into(),
            tax_included: true,
            channel: "store".into(),
            tax_ppm: None,
            postal_code: String::new(),
            seller: Vec::new(),
            card_terminal: None,
            drawers: Vec::new(),
            discount_percent: 20,
            gift_cards_minor: 200_000,
        };
        std::fs::write(&file, "item,price,tax_percent\nMUG,8.95,20\nTEA,6.50,0\n").unwrap();
        let prices = Prices::new(Some(&settings)).unwrap();
        let day = BusinessDate::from_days(20_000);
        let of = async |item: &str| {
            let price = prices.of(&ItemId::new(item).unwrap(), "", day).await;
            price.map(|price| (price.each_minor(3), price.taxes[0].rate_ppm))
        };
        assert_eq!((of("MUG").await, of("TEA").await), (Ok((895, 200_000)), Ok((650, 0))));
        assert_eq!(of("POT").await.unwrap_err().reason, Reason::NoPrice);
        let later = |text: &str, seconds| {
            std::fs::write(&file, text).unwrap();
            let time = SystemTime::now() + std::time::Duration::from_secs(seconds);
            std::fs::File::options().write(true).open(&file).unwrap().set_modified(time).unwrap();
        };
        later("SKU,Name,Retail price,VAT rate\nMUG,A mug,9.95,20\n", 5);
        assert_eq!(of("MUG").await, Ok((995, 200_000)));
        later("item,price,tax_percent,from\nMUG,12.00,20,2099-01-01\n", 7);
        assert_eq!(of("MUG").await, Ok((995, 200_000)));
        later("no table", 10);
        assert_eq!(of("MUG").await, Ok((995, 200_000)));
        assert_eq!(
            Prices::default().of(&ItemId::new("MUG").unwrap(), "", day).await.unwrap_err().reason,
            Reason::NoPrice
        );
    }
}
