//! One price of the list: the goods, channel, currency and days that it is for, and its amounts by quantity.
//!
//! Must not know: other prices.

use stockmesh_proto::convert::MAX_AMOUNT_MINOR;
use stockmesh_proto::desk::v1 as wire;
use stockmesh_types::{BusinessDate, Currency, ItemId, MAX_QUANTITY, Reject, invalid};

use crate::scope::Scope;

/// Maximum quantity breaks of a price.
pub const MAX_STEPS: usize = 20;
/// Maximum length of a channel's name, in characters.
const MAX_CHANNEL: usize = 32;
/// 100 % in parts per million.
pub(crate) const WHOLE_PPM: u32 = 1_000_000;

/// Days on which a price applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Period {
    /// First day.
    pub from: BusinessDate,
    /// Last day; `None`: open-ended.
    pub until: Option<BusinessDate>,
}

impl Period {
    /// Whether the period contains a day.
    #[must_use]
    pub fn has(&self, day: BusinessDate) -> bool {
        self.from <= day && self.until.is_none_or(|until| day <= until)
    }

    /// Number of days; the largest possible number for an open-ended period.
    #[must_use]
    pub fn length(&self) -> i64 {
        self.until.map_or(i64::MAX, |until| until.days() - self.from.days() + 1)
    }
}

/// Price of a base unit, from some quantity on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Step {
    /// Base units.
    pub from_quantity: i64,
    /// Minor units for each.
    pub each_minor: i64,
}

/// A price, identified by item, channel, currency and period.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Price {
    /// Item.
    pub item: String,
    /// Sales channel, or the key of a narrower [`Scope`]; empty: every channel without a price of its own.
    pub channel: String,
    /// Currency.
    pub currency: Currency,
    /// Days.
    pub period: Period,
    /// Whether customers see the price with tax included.
    pub taxes_inside: bool,
    /// Amounts by quantity, the first from 1 unit on.
    pub steps: Vec<Step>,
    /// Tax rate that counters charge, in parts per million; `None`: the rate in their settings.
    pub tax_ppm: Option<u32>,
}

pub(crate) fn day(text: &str, field: &str) -> Result<Option<BusinessDate>, Reject> {
    if text.is_empty() {
        return Ok(None);
    }
    BusinessDate::parse(text).map(Some).map_err(|reject| reject.field(field))
}

/// Checks the name of a sales channel.
///
/// # Errors
/// [`Reason::InvalidValue`].
pub fn check_channel(channel: &str) -> Result<(), Reject> {
    let is_letter = |letter: u8| letter.is_ascii_lowercase() || letter.is_ascii_digit() || letter == b'-';
    if channel.len() <= MAX_CHANNEL && channel.bytes().all(is_letter) {
        return Ok(());
    }
    let shown: String = channel.chars().take(40).collect();
    Err(invalid("channel", format!("channel {shown:?} is not of 1 to {MAX_CHANNEL} characters of a-z 0-9 -")))
}

fn steps(steps: &[wire::PriceStep]) -> Result<Vec<Step>, Reject> {
    let refuse = |message: String| Err(invalid("steps", message));
    let read: Vec<Step> = steps
        .iter()
        .map(|wire::PriceStep { from_quantity, each_minor }| Step {
            from_quantity: *from_quantity,
            each_minor: *each_minor,
        })
        .collect();
    if read.len() > MAX_STEPS {
        return refuse(format!("{} prices by quantity, at most {MAX_STEPS}", read.len()));
    }
    if read.first().is_none_or(|first| first.from_quantity != 1) {
        return refuse("the price of a single unit is missing".to_owned());
    }
    if let Some(step) = read.iter().find(|step| !(0..=MAX_AMOUNT_MINOR).contains(&step.each_minor)) {
        return refuse(format!("a price of {} minor units: it is 0 to {MAX_AMOUNT_MINOR}", step.each_minor));
    }
    for (one, next) in read.iter().zip(read.iter().skip(1)) {
        let quantity = next.from_quantity;
        if quantity <= one.from_quantity || quantity > MAX_QUANTITY {
            return refuse(format!("the price from {quantity} units on stands behind that from {}", one.from_quantity));
        }
        if next.each_minor > one.each_minor {
            return refuse(format!("a unit costs more from {quantity} units on than below"));
        }
    }
    Ok(read)
}

impl Price {
    /// Reads a price. A price without a first day begins `today`.
    ///
    /// # Errors
    /// The price is invalid; the reject names the field.
    pub fn read(price: &wire::Price, today: BusinessDate) -> Result<Self, Reject> {
        let read = Self::read_terms(price, today)?;
        if let Some(ppm) = price.tax_ppm.filter(|ppm| *ppm > WHOLE_PPM) {
            return Err(invalid("tax_ppm", format!("a tax of {ppm} ppm is above 100 %")));
        }
        Ok(Self { steps: steps(&price.steps)?, ..read })
    }

    /// Reads the fields that identify a price, and ignores its amounts.
    ///
    /// # Errors
    /// The price is invalid; the reject names the field.
    pub fn read_terms(price: &wire::Price, today: BusinessDate) -> Result<Self, Reject> {
        let wire::Price { item, currency_code, from_date, until_date, taxes_inside, tax_ppm, .. } = price;
        ItemId::check(item).map_err(|reject| reject.field("item"))?;
        let scope = Scope::from(price);
        scope.check()?;
        let currency = Currency::entered(currency_code)?;
        let from = day(from_date, "from_date")?.unwrap_or(today);
        let until = day(until_date, "until_date")?;
        if let Some(until) = until.filter(|until| *until < from) {
            return Err(invalid("until_date", format!("the last day {until} is before the first, {from}")));
        }
        Ok(Self {
            item: item.clone(),
            channel: scope.key(),
            currency,
            period: Period { from, until },
            taxes_inside: *taxes_inside,
            steps: Vec::new(),
            tax_ppm: *tax_ppm,
        })
    }

    /// Whether two prices are for the same item, channel, currency and days: one takes the place of the other.
    #[must_use]
    pub fn is_same(&self, other: &Self) -> bool {
        (&self.item, &self.channel, self.currency, self.period)
            == (&other.item, &other.channel, other.currency, other.period)
    }

    /// Whether two prices charge customers the same.
    #[must_use]
    pub fn costs_the_same(&self, other: &Self) -> bool {
        (self.taxes_inside, &self.steps, self.tax_ppm) == (other.taxes_inside, &other.steps, other.tax_ppm)
    }

    /// Price of a base unit when `quantity` units are bought.
    #[must_use]
    pub fn each_minor(&self, quantity: i64) -> i64 {
        let reached = self.steps.iter().take_while(|step| step.from_quantity <= quantity).last();
        reached.or(self.steps.first()).map_or(0, |step| step.each_minor)
    }
}

impl From<&Price> for wire::Price {
    fn from(price: &Price) -> Self {
        let Price { item, channel, currency, period, taxes_inside, steps, tax_ppm } = price;
        let Scope { channel, group, country } = Scope::of(channel);
        let step = |step: &Step| wire::PriceStep { from_quantity: step.from_quantity, each_minor: step.each_minor };
        Self {
            item: item.clone(),
            channel: channel.to_owned(),
            customer_group: group.to_owned(),
            country_code: country.to_owned(),
            currency_code: currency.code().to_owned(),
            from_date: period.from.to_string(),
            until_date: period.until.map(|until| until.to_string()).unwrap_or_default(),
            taxes_inside: *taxes_inside,
            steps: steps.iter().map(step).collect(),
            tax_ppm: *tax_ppm,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mug() -> wire::Price {
        let step = |from_quantity, each_minor| wire::PriceStep { from_quantity, each_minor };
        wire::Price {
            item: "MUG-1".into(),
            currency_code: "GBP".into(),
            taxes_inside: true,
            steps: vec![step(1, 900), step(10, 800)],
            ..wire::Price::default()
        }
    }

    fn read(price: &wire::Price) -> Result<Price, Reject> {
        Price::read(price, BusinessDate::parse("2026-12-24").unwrap())
    }

    #[test]
    fn a_price_comes_back_as_it_was_told() {
        let price = read(&mug()).unwrap();
        assert_eq!([1, 9, 10, 500].map(|units| price.each_minor(units)), [900, 900, 800, 800]);
        let told = wire::Price::from(&price);
        assert_eq!((told.from_date.as_str(), told.until_date.as_str()), ("2026-12-24", ""), "it begins today");
        assert_eq!(read(&told).unwrap(), price);
    }

    #[test]
    fn each_fault_names_its_field() {
        /// A field, and a way to spoil it.
        type Case = (&'static str, fn(&mut wire::Price));
        let cases: [Case; 15] = [
            ("channel", |price| price.channel = "web/trade/".into()),
            ("customer_group", |price| price.customer_group = "a/b".into()),
            ("country_code", |price| price.country_code = "de".into()),
            ("item", |price| price.item = "a b".into()),
            ("channel", |price| price.channel = "Web shop".into()),
            ("currency_code", |price| price.currency_code = "GPB".into()),
            ("from_date", |price| price.from_date = "tomorrow".into()),
            ("until_date", |price| price.until_date = "2026-12-23".into()),
            ("steps", |price| price.steps.clear()),
            ("steps", |price| price.steps[0].from_quantity = 2),
            ("steps", |price| price.steps[0].each_minor = -1),
            ("steps", |price| price.steps[1].from_quantity = 1),
            ("steps", |price| price.steps[1].each_minor = 901),
            ("steps", |price| price.steps = vec![price.steps[0]; 21]),
            ("tax_ppm", |price| price.tax_ppm = Some(1_000_001)),
        ];
        for (n, (field, spoil)) in cases.into_iter().enumerate() {
            let mut price = mug();
            spoil(&mut price);
            assert_eq!(read(&price).unwrap_err().field, field, "case {n}");
        }
    }
}
