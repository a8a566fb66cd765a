//! Counter prices from the desk's price list, available even with the link cut.
//!
//! ```text
//!   desk ══ FetchPrices ══▶ file ──▶ list ──▶ pages of the floor, PriceSale
//!     ▲                      │                     │
//!     └── price overrides, with a reason ◀─── Sell, RecordSale
//! ```
//!
//! A sale that departs from the list price, other than by the node's own promotions, is an override. The node keeps the override until the desk has it.
//! Must not know: stock, who may sell.

mod basket;
mod fetch;
mod file;
mod rates;
mod tax;
pub(crate) mod till;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError, RwLock};

use stockmesh_pricing::{Difference, Market, Price, PriceList, Scope, Terms, differences};
use stockmesh_proto::common::v1::{LinePrice, OrderLine, TaxLine, TaxRegime};
use stockmesh_proto::desk::v1::PriceOverride;
use stockmesh_proto::feed::v1::CounterSaleLine;
use stockmesh_proto::prices::set_taxes;
use stockmesh_types::{BusinessDate, Currency, Principal, Reason, Reject, jurisdiction};

pub(crate) use basket::{Basket, BasketLine, Manual, PricedBasket, PricedLine};
pub use tax::tax_class;

use super::business_settings::GroupSettings;
use super::promotions::{Offer, SitePromotions};
use super::side_file::{FileError, SideFile};

/// Terms of a counter.
#[derive(Clone, Debug)]
pub struct CounterTerms {
    /// Sales channel whose prices apply.
    pub channel: String,
    /// Currency.
    pub currency: Currency,
    /// Authority that taxes sales.
    pub tax_jurisdiction: String,
    /// Tax rate for prices that name no rate, parts per million.
    pub tax_ppm: Option<u32>,
    /// Postal code of the counter; may be empty.
    pub postal_code: String,
    /// Source of tax rates where neither the price nor `tax_ppm` gives one.
    pub group: GroupSettings,
}

impl CounterTerms {
    /// Country of the tax jurisdiction; empty: it names none.
    pub(crate) fn country(&self) -> String {
        let own = jurisdiction(&self.tax_jurisdiction);
        let country = own.split('-').next().filter(|country| Scope { country, ..Scope::default() }.check().is_ok());
        country.unwrap_or_default().to_owned()
    }

    fn scope(&self, group: &str) -> String {
        Scope { channel: &self.channel, group, country: &self.country() }.key()
    }

    fn taxes(&self, tax_ppm: Option<u32>, taxes_inside: bool) -> Vec<TaxLine> {
        let regime = if taxes_inside { TaxRegime::Vat } else { TaxRegime::SalesTax };
        let jurisdiction = self.tax_jurisdiction.clone();
        let tax = |rate_ppm| TaxLine { jurisdiction, regime: regime.into(), rate_ppm, ..TaxLine::default() };
        tax_ppm.or(self.tax_ppm).map(tax).into_iter().collect()
    }
}

/// Price of an item at the counter.
#[derive(Clone, Debug, PartialEq)]
pub struct CounterPrice {
    /// Prices of a base unit in minor units, each with the minimum quantity at which it applies. The first step starts at 1.
    pub steps: Vec<(i64, i64)>,
    /// Rates of its taxes.
    pub taxes: Vec<TaxLine>,
    /// Customers see the price with taxes included.
    pub taxes_inside: bool,
}

impl CounterPrice {
    /// Price of a base unit, in minor units, when `quantity` units are bought.
    #[must_use]
    pub fn each_minor(&self, quantity: i64) -> i64 {
        let reached = self.steps.iter().take_while(|(from, _)| *from <= quantity).last();
        reached.or(self.steps.first()).map_or(0, |(_, minor)| *minor)
    }

    /// Price of a line at `each_minor` per base unit.
    ///
    /// # Errors
    /// [`Reason::AmountTooLarge`].
    pub fn line(&self, quantity: i64, each_minor: i64) -> Result<LinePrice, Reject> {
        let sales_minor = each_minor.saturating_mul(quantity);
        let mut price = LinePrice { sales_minor, taxes_inside: self.taxes_inside, ..LinePrice::default() };
        set_taxes(&mut price, &self.taxes)?;
        Ok(price)
    }
}

/// Prices of a day, by item. Those that name no tax rate have no taxes yet: see [`SitePrices::taxed`].
pub type DayPrices = Arc<BTreeMap<String, CounterPrice>>;

/// The list as it is now.
#[derive(Debug, Default)]
struct Listed {
    list: PriceList,
    needs_reason: bool,
}

#[derive(Debug)]
struct Kept {
    terms: CounterTerms,
    /// Scope key of customers without a group.
    scope: String,
    side: SideFile,
    listed: RwLock<Arc<Listed>>,
    /// Prices of the last day that was asked for, with the list that they come from.
    day: Mutex<Option<(Arc<Listed>, BusinessDate, DayPrices)>>,
}

/// Prices of a node's counter. Cheap to clone; by default there are none.
#[derive(Clone, Debug, Default)]
pub struct SitePrices(Option<Arc<Kept>>, Option<Arc<SitePromotions>>);

impl Kept {
    fn listed(&self) -> Arc<Listed> {
        Arc::clone(&self.listed.read().unwrap_or_else(PoisonError::into_inner))
    }

    fn market(&self, day: BusinessDate) -> Market<'_> {
        Market { channel: &self.scope, currency: self.terms.currency, day }
    }

    fn counter_price(&self, price: &Price) -> CounterPrice {
        CounterPrice {
            steps: price.steps.iter().map(|step| (step.from_quantity, step.each_minor)).collect(),
            taxes: self.terms.taxes(price.tax_ppm, price.taxes_inside),
            taxes_inside: price.taxes_inside,
        }
    }

    fn of_day(&self, day: BusinessDate) -> DayPrices {
        let listed = self.listed();
        let mut kept = self.day.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((of, known, prices)) = &*kept
            && Arc::ptr_eq(of, &listed)
            && *known == day
        {
            return Arc::clone(prices);
        }
        let mut prices = BTreeMap::new();
        for Price { item, .. } in listed.list.iter() {
            if prices.contains_key(item) {
                continue;
            }
            if let Some(charged) = listed.list.charged(item, &self.market(day)) {
                prices.insert(item.clone(), self.counter_price(&charged));
            }
        }
        let prices = Arc::new(prices);
        *kept = Some((listed, day, Arc::clone(&prices)));
        prices
    }
}

fn none() -> Reject {
    Reject::new(Reason::NoPrice, "this node has no price list: give the price")
}

/// The second person who approved a sale's prices. The floor's pages attach this to a request after checking badge and PIN. External callers can't.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Agreed(pub Principal);

/// The parts of a sale that concern its prices.
#[derive(Clone, Copy, Debug)]
pub struct Sale<'a> {
    /// Till document.
    pub sale_id: &'a str,
    /// Lines.
    pub lines: &'a [CounterSaleLine],
    /// ISO 4217 code.
    pub currency_code: &'a str,
    /// Why the prices differ from the list.
    pub reason: &'a str,
    /// `kind/id` of the seller.
    pub by: &'a str,
    /// `kind/id` of the second person who approved the prices; empty: none.
    pub agreed_by: &'a str,
    /// When, milliseconds since 1970-01-01T00:00:00Z.
    pub time_ms: i64,
    /// Business date.
    pub day: BusinessDate,
}

impl SitePrices {
    /// Opens or creates the file. An unreadable file is replaced, because the desk has the prices.
    ///
    /// # Errors
    /// SQLite or the disk failed.
    pub fn open(path: &Path, terms: CounterTerms) -> Result<Self, FileError> {
        let (side, listed) = file::open(path, &terms.channel)?;
        let listed = RwLock::new(Arc::new(listed));
        Ok(Self(Some(Arc::new(Kept { scope: terms.scope(""), terms, side, listed, day: Mutex::default() })), None))
    }

    pub(crate) fn with_promotions(self, promotions: Arc<SitePromotions>) -> Self {
        Self(self.0, Some(promotions))
    }

    pub(crate) fn promotions(&self) -> Option<&SitePromotions> {
        self.1.as_deref()
    }

    /// Whether there is a list.
    #[must_use]
    pub fn is_set_up(&self) -> bool {
        self.0.is_some()
    }

    /// Currency of the counter.
    ///
    /// # Errors
    /// [`Reason::NoPrice`]: there is no list.
    pub fn currency(&self) -> Result<Currency, Reject> {
        self.0.as_ref().map(|kept| kept.terms.currency).ok_or_else(none)
    }

    /// Prices of a day.
    #[must_use]
    pub fn of_day(&self, day: BusinessDate) -> DayPrices {
        self.0.as_ref().map(|kept| kept.of_day(day)).unwrap_or_default()
    }

    /// Price of an item of a tax class on a day.
    ///
    /// # Errors
    /// [`Reason::NoPrice`].
    pub fn of(&self, item: &str, class: &str, day: BusinessDate) -> Result<CounterPrice, Reject> {
        let kept = self.0.as_ref().ok_or_else(none)?;
        let listed = kept.listed();
        let missing = || Reject::new(Reason::NoPrice, format!("{item} has no price: ask a manager"));
        let charged = listed.list.charged(item, &kept.market(day)).ok_or_else(missing)?;
        self.taxed(kept.counter_price(&charged), item, class, day)
    }

    /// Price of an item for a customer group, perhaps without taxes yet; `None` also for no group. `rates` gives the item's taxes at this counter.
    pub(crate) fn of_group(
        &self,
        item: &str,
        group: &str,
        day: BusinessDate,
        rates: impl FnOnce() -> Option<Vec<TaxLine>>,
    ) -> Option<CounterPrice> {
        let kept = self.0.as_ref().filter(|_| !group.is_empty())?;
        let (listed, scope) = (kept.listed(), kept.terms.scope(group));
        let market = Market { channel: &scope, ..kept.market(day) };
        let mut list: PriceList = listed.list.of_item(item).iter().cloned().collect();
        if let Some(rates) = rates() {
            list.set_tax_rate(item, rates.iter().map(|tax| tax.rate_ppm).sum());
        }
        let tax_ppm = listed.list.find(item, &market)?.price.tax_ppm;
        Some(kept.counter_price(&Price { tax_ppm, ..list.charged(item, &market)?.into_owned() }))
    }

    /// A price without steps, for goods that `list` lacks. It includes tax if the list's prices do.
    pub(crate) fn unlisted(&self, list: &DayPrices) -> CounterPrice {
        let taxes_inside = list.values().next().is_none_or(|price| price.taxes_inside);
        let taxes = self.0.as_ref().map(|kept| kept.terms.taxes(None, taxes_inside)).unwrap_or_default();
        CounterPrice { steps: Vec::new(), taxes, taxes_inside }
    }

    /// Finds the prices of a sale that differ from the list. `refuses`: the sale has not happened yet, so it is refused if the desk requires a reason
    /// and none is given. Unlisted goods count as overrides only if the desk requires reasons.
    ///
    /// # Errors
    /// [`Reason::PriceNeedsReason`], [`Reason::InvalidCurrency`].
    pub fn overrides(&self, sale: &Sale<'_>, refuses: bool) -> Result<Vec<PriceOverride>, Reject> {
        self.overrides_of(sale, &Offer::default(), refuses)
    }

    /// Like [`Self::overrides`], but the amounts of the sale's verified offer count as listed.
    pub(crate) fn overrides_of(
        &self,
        sale: &Sale<'_>,
        offer: &Offer,
        refuses: bool,
    ) -> Result<Vec<PriceOverride>, Reject> {
        let Some(kept) = &self.0 else { return Ok(Vec::new()) };
        let (listed, currency) = (kept.listed(), Currency::entered(sale.currency_code)?);
        if listed.list.is_empty() {
            return Ok(Vec::new());
        }
        let line = |(line, sold): (u32, &CounterSaleLine)| OrderLine {
            line,
            stock_key: sold.stock_key.clone(),
            quantity: sold.quantity,
            price: sold.price.clone(),
            ..OrderLine::default()
        };
        let lines: Vec<OrderLine> = (0..).zip(sale.lines).map(line).collect();
        let terms = Terms { channel: &kept.scope, currency, day: sale.day, discount_ppm: 0 };
        let found = differences(&listed.list, &terms, &lines);
        let changed = found.into_iter().filter_map(|difference| {
            let Difference { line, item, told_minor, listed_minor } = difference;
            let at = usize::try_from(line).ok()?;
            let listed_minor = offer.lines.get(at).and_then(|offered| offered.total_minor()).or(listed_minor);
            let quantity = sale.lines.get(at).filter(|_| listed_minor != Some(told_minor))?.quantity;
            Some(PriceOverride {
                override_id: format!("{}/{line}", sale.sale_id),
                sale_id: sale.sale_id.to_owned(),
                item,
                quantity,
                currency_code: currency.code().to_owned(),
                listed_minor: listed_minor.or(listed.needs_reason.then_some(0))?,
                charged_minor: told_minor,
                reason: sale.reason.trim().to_owned(),
                by: sale.by.to_owned(),
                agreed_by: sale.agreed_by.to_owned(),
                time_ms: sale.time_ms,
            })
        });
        let changed: Vec<PriceOverride> = changed.collect();
        match changed.first() {
            Some(first) if refuses && listed.needs_reason && first.reason.is_empty() => {
                let message = format!("the list has another price of {}, or none: say why (price_reason)", first.item);
                Err(Reject::new(Reason::PriceNeedsReason, message).field("price_reason"))
            }
            _ => Ok(changed),
        }
    }

    /// Keeps overrides of a sale for the desk.
    pub async fn report(&self, overrides: Vec<PriceOverride>) {
        let Some(kept) = self.0.as_ref().filter(|_| !overrides.is_empty()) else { return };
        // The sale has taken place all the same.
        if let Err(error) = kept.side.with(move |connection| file::report(connection, &overrides)).await {
            tracing::error!(%error, "the desk will not hear of a price that was entered");
        }
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::common::v1::StockKey;
    use stockmesh_proto::desk::v1 as wire;

    use super::file::Fetched;
    use super::*;

    fn terms(tax_ppm: Option<u32>) -> CounterTerms {
        let currency = Currency::new("GBP").unwrap();
        let (postal_code, group) = (String::new(), GroupSettings::default());
        CounterTerms { channel: "store".into(), currency, tax_jurisdiction: "GB".into(), tax_ppm, postal_code, group }
    }

    fn price(item: &str, steps: &[(i64, i64)]) -> wire::Price {
        let step = |(from_quantity, each_minor): &(i64, i64)| wire::PriceStep {
            from_quantity: *from_quantity,
            each_minor: *each_minor,
        };
        wire::Price {
            item: item.into(),
            currency_code: "GBP".into(),
            from_date: "2026-12-01".into(),
            taxes_inside: true,
            steps: steps.iter().map(step).collect(),
            ..wire::Price::default()
        }
    }

    fn line(item: &str, quantity: i64, price: Option<LinePrice>) -> CounterSaleLine {
        let stock_key = Some(StockKey { item: item.into(), ..StockKey::default() });
        CounterSaleLine { stock_key, quantity, price, ..CounterSaleLine::default() }
    }

    fn listed(prices: &SitePrices, item: &str, quantity: i64, together: i64, day: BusinessDate) -> CounterSaleLine {
        let price = prices.of(item, "", day).unwrap();
        line(item, quantity, price.line(quantity, price.each_minor(together)).ok())
    }

    fn opened(dir: &Path, tax_ppm: Option<u32>) -> SitePrices {
        SitePrices::open(&dir.join("prices"), terms(tax_ppm)).unwrap()
    }

    #[tokio::test]
    async fn a_counter_knows_its_prices_after_a_restart_without_the_desk() {
        let dir = tempfile::tempdir().unwrap();
        let day = BusinessDate::parse("2026-12-24").unwrap();
        let prices = opened(dir.path(), Some(200_000));
        assert_eq!(prices.of("MUG", "", day).unwrap_err().reason, Reason::NoPrice);
        let fetched = Fetched {
            start_over: true,
            prices: vec![
                price("MUG", &[(1, 999), (10, 900)]),
                wire::Price { customer_group: "trade".into(), ..price("MUG", &[(1, 700)]) },
            ],
            position: "1 a".into(),
            needs_reason: true,
            ..Fetched::default()
        };
        prices.take(fetched).await.unwrap();
        drop(prices);

        let prices = opened(dir.path(), Some(200_000));
        let sold = [4, 6].map(|quantity| listed(&prices, "MUG", quantity, 10, day));
        let paid = |line: &CounterSaleLine| {
            let price = line.price.as_ref().unwrap();
            (price.sales_minor, price.taxes[0].tax_minor)
        };
        assert_eq!([paid(&sold[0]), paid(&sold[1])], [(3_000, 600), (4_500, 900)], "ten mugs are cheaper");
        assert_eq!(prices.of_day(day)["MUG"].each_minor(1), 999);
        assert_eq!(prices.of_group("MUG", "trade", day, || None).unwrap().steps[0], (1, 700));

        let sale = |reason, lines| Sale {
            sale_id: "t-1",
            lines,
            currency_code: "GBP",
            reason,
            by: "user/ann",
            agreed_by: "",
            time_ms: 5,
            day,
        };
        assert!(prices.overrides(&sale("", &sold), true).unwrap().is_empty());
        let cheap = [line("MUG", 1, Some(LinePrice { sales_minor: 500, ..LinePrice::default() }))];
        let refused = prices.overrides(&sale("", &cheap), true).unwrap_err();
        assert_eq!(refused.reason, Reason::PriceNeedsReason);
        assert_eq!(prices.overrides(&sale("", &cheap), false).unwrap().len(), 1, "a sale that has happened is booked");
        let unlisted = [line("POT", 1, Some(LinePrice { sales_minor: 500, ..LinePrice::default() }))];
        assert_eq!(prices.overrides(&sale("", &unlisted), true).unwrap_err().reason, Reason::PriceNeedsReason);
        let told = prices.overrides(&sale("scratched", &cheap), true).unwrap();
        assert_eq!((told[0].listed_minor, told[0].charged_minor), (999, 500));
        prices.report(told.clone()).await;
        prices.report(told).await;
        let waiting = prices.waiting().await.unwrap();
        assert_eq!((waiting.len(), waiting[0].sale_id.as_str(), waiting[0].reason.as_str()), (1, "t-1", "scratched"));
        let (confirmed, before) = (vec!["t-1/0".into()], prices.of_day(day));
        prices
            .take(Fetched { position: "1 a".into(), confirmed, needs_reason: true, ..Fetched::default() })
            .await
            .unwrap();
        assert!(Arc::ptr_eq(&before, &prices.of_day(day)), "a confirmed override reloads no price");
        assert!(prices.waiting().await.unwrap().is_empty() && !prices.of_day(day).is_empty());

        // Another rate is no guess of ours.
        assert_eq!(opened(dir.path(), None).of("MUG", "", day).unwrap_err().reason, Reason::NoPrice);
    }

    #[tokio::test]
    async fn a_till_keeps_the_quantity_price_during_an_offer() {
        let dir = tempfile::tempdir().unwrap();
        let day = BusinessDate::parse("2026-12-24").unwrap();
        let prices = opened(dir.path(), Some(0));
        let offer = wire::Price { until_date: "2026-12-24".into(), ..price("VASE", &[(1, 1_200)]) };
        let list = vec![price("VASE", &[(1, 1_400), (6, 900)]), offer];
        prices.take(Fetched { start_over: true, prices: list, ..Fetched::default() }).await.unwrap();
        assert_eq!(prices.of_day(day)["VASE"].steps, [(1, 1_200), (6, 900)]);
        let lines = [listed(&prices, "VASE", 6, 6, day)];
        assert_eq!(lines[0].price.as_ref().unwrap().sales_minor, 5_400);
        let (sale_id, currency_code, by) = ("t-1", "GBP", "user/ann");
        let sale = Sale { sale_id, lines: &lines, currency_code, reason: "", by, agreed_by: "", time_ms: 5, day };
        assert_eq!(prices.overrides(&sale, true).unwrap(), [], "it is the price of the list");
    }
}
