//! Times, money and numbers, as the readers of these pages write them. A locale is a row of [`LOCALES`]; the texts of pages are English.

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use maud::{Html, html};
use stockmesh_service::clock;
use stockmesh_types::{BusinessDate, Currency, Money, Reason, Reject};

use super::{Period, SiteDirectory, SkuDirectory, texts};
use crate::config::Config;
use crate::notes::Notes;
use crate::readers::Readers;

/// A country's formatting conventions.
#[derive(Debug, PartialEq, Eq)]
struct Terms {
    /// As browsers name it.
    tag: &'static str,
    /// Thousands separator.
    group: char,
    /// Decimal separator.
    point: char,
    /// `Dec 7` in place of `7 Dec`.
    month_first: bool,
    /// `5:00 pm` in place of `17:00`.
    half_days: bool,
    /// Currency symbols, the country's own first. All other currencies are shown with their code.
    signs: &'static [(&'static str, &'static str)],
}

/// Known locales, the default first.
const LOCALES: &[Terms] = &[
    Terms {
        tag: "en-GB",
        group: ',',
        point: '.',
        month_first: false,
        half_days: false,
        signs: &[("GBP", "£"), ("EUR", "€"), ("USD", "US$")],
    },
    Terms {
        tag: "en-IE",
        group: ',',
        point: '.',
        month_first: false,
        half_days: false,
        signs: &[("EUR", "€"), ("GBP", "£"), ("USD", "US$")],
    },
    Terms {
        tag: "en-US",
        group: ',',
        point: '.',
        month_first: true,
        half_days: true,
        signs: &[("USD", "$"), ("EUR", "€"), ("GBP", "£")],
    },
];

/// The default locale.
pub const USUAL: &str = LOCALES[0].tag;

/// Days around today in which a day of another year is clear without its year.
const NEAR_DAYS: i64 = 90;

/// A locale, a time zone, the names of sites and the SKUs of items. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Locale {
    terms: &'static Terms,
    zone: TimeZone,
    /// The business's currency, if the settings name one.
    currency: Option<Currency>,
    /// The clock. The default locale has none, and takes every day for a near one.
    now: Option<fn() -> i64>,
    pub(super) sites: SiteDirectory,
    skus: SkuDirectory,
    pub(super) notes: Option<Notes>,
}

/// Refuses a locale that is not known here.
///
/// # Errors
/// `INVALID_VALUE`, listing the known locales.
pub fn check(tag: &str) -> Result<(), Reject> {
    if LOCALES.iter().any(|known| known.tag == tag) {
        return Ok(());
    }
    let known: Vec<_> = LOCALES.iter().map(|known| known.tag).collect();
    Err(Reject::new(Reason::InvalidValue, format!("locale {tag:?} is none of {}", known.join(", "))))
}

fn grouped(digits: &str, group: char) -> String {
    let mut grouped = String::with_capacity(digits.len() + digits.len() / 3);
    for (n, digit) in digits.chars().enumerate() {
        if n > 0 && (digits.len() - n).is_multiple_of(3) {
            grouped.push(group);
        }
        grouped.push(digit);
    }
    grouped
}

impl Default for Locale {
    fn default() -> Self {
        Self {
            terms: &LOCALES[0],
            zone: TimeZone::UTC,
            currency: None,
            now: None,
            sites: SiteDirectory::default(),
            skus: SkuDirectory::default(),
            notes: None,
        }
    }
}

impl Locale {
    /// Builds the locale from the settings, which were checked when the desk started. It knows no sites: [`Desk::locale`](crate::Desk::locale) does.
    #[must_use]
    pub fn new(config: &Config) -> Self {
        let (zone, tag) =
            config.pages.as_ref().map_or(("UTC", USUAL), |pages| (pages.time_zone.as_str(), pages.locale.as_str()));
        let terms = LOCALES.iter().find(|known| known.tag == tag).unwrap_or(&LOCALES[0]);
        let zone = TimeZone::get(zone).unwrap_or(TimeZone::UTC);
        let currency = config.pages.as_ref().and_then(|pages| Currency::new(pages.currency.as_deref()?).ok());
        Self {
            terms,
            zone,
            currency,
            now: Some(clock::now_ms),
            sites: SiteDirectory::default(),
            skus: SkuDirectory::default(),
            notes: None,
        }
    }

    pub(crate) fn with_sites(self, sites: &SiteDirectory) -> Self {
        Self { sites: sites.clone(), ..self }
    }

    pub(crate) fn with_notes(self, readers: &Readers) -> Self {
        Self { notes: Some(Notes(readers.clone())), ..self }
    }

    pub(crate) fn with_skus(self, skus: &SkuDirectory) -> Self {
        Self { skus: skus.clone(), ..self }
    }

    /// The current SKU of the item with this id.
    #[must_use]
    pub fn sku(&self, item: &str) -> String {
        self.skus.get(item).unwrap_or_else(|| item.to_owned())
    }

    /// ISO 4217 code of the business's currency, or else of the country's.
    #[must_use]
    pub fn currency(&self) -> &str {
        self.currency.as_ref().map_or(self.terms.signs.first().map_or("", |(code, _)| *code), Currency::code)
    }

    /// Formats a decimal number for people. Other text stays unchanged.
    #[must_use]
    pub fn decimal(&self, text: &str) -> String {
        let (sign, digits) = text.strip_prefix('-').map_or(("", text), |digits| ("−", digits));
        let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
        if whole.is_empty() || !whole.bytes().chain(fraction.bytes()).all(|byte| byte.is_ascii_digit()) {
            return text.to_owned();
        }
        let whole = grouped(whole, self.terms.group);
        let point = if fraction.is_empty() { String::new() } else { format!("{}{fraction}", self.terms.point) };
        format!("{sign}{whole}{point}")
    }

    /// A whole number.
    #[must_use]
    pub fn number(&self, number: i64) -> String {
        self.decimal(&number.to_string())
    }

    /// An amount that is written as a decimal, with the sign of its currency.
    #[must_use]
    pub fn amount(&self, decimal: &str, currency_code: &str) -> String {
        let number = self.decimal(decimal);
        let (minus, digits) = number.strip_prefix('−').map_or(("", number.as_str()), |digits| ("−", digits));
        let sign = self.terms.signs.iter().find(|(code, _)| *code == currency_code);
        match sign {
            Some((_, sign)) => format!("{minus}{sign}{digits}"),
            None => format!("{minus}{currency_code}\u{a0}{digits}"),
        }
    }

    /// Money.
    #[must_use]
    pub fn money(&self, minor: i64, currency_code: &str) -> String {
        match Currency::new(currency_code) {
            Ok(currency) => self.amount(&Money { currency, minor }.major().to_string(), currency_code),
            // Nothing was said of a currency: an amount of an empty list.
            Err(_) => self.number(minor),
        }
    }

    /// Money as a plain decimal, for files that other programs read.
    #[must_use]
    pub fn plain(minor: i64, currency_code: &str) -> String {
        Currency::new(currency_code)
            .map_or_else(|_| minor.to_string(), |currency| Money { currency, minor }.major().to_string())
    }

    /// Reads an amount that somebody entered: `5`, `5.00`, `£1,005.00`.
    ///
    /// # Errors
    /// `INVALID_VALUE`, naming the field `amount`.
    pub fn read_money(&self, text: &str, currency_code: &str) -> Result<i64, Reject> {
        let wrong = || {
            let shown: String = text.chars().take(40).collect();
            let message = format!(
                "{shown:?} is no amount of {currency_code}: write it like {}",
                self.money(1_250, currency_code)
            );
            Reject::new(Reason::InvalidValue, message).field("amount")
        };
        let currency = Currency::new(currency_code)?;
        let sign =
            self.terms.signs.iter().find(|(code, _)| *code == currency_code).map_or(currency_code, |(_, sign)| *sign);
        let digits = text.trim();
        let digits = digits.strip_prefix(sign).unwrap_or(digits).trim();
        if digits.starts_with(['-', '−']) {
            return Err(Reject::new(Reason::InvalidValue, "the amount can't be negative").field("amount"));
        }
        let (whole, fraction) = digits.split_once(self.terms.point).unwrap_or((digits, ""));
        let mut groups = whole.split(self.terms.group);
        let first = groups.next().unwrap_or_default();
        let rest: Vec<_> = groups.collect();
        let is_whole = !first.is_empty() && rest.iter().all(|group| group.len() == 3);
        let places = usize::try_from(currency.exponent()).unwrap_or(0);
        if !is_whole || (!rest.is_empty() && first.len() > 3) || fraction.len() > places {
            return Err(wrong());
        }
        let all = format!("{first}{}{fraction:0<places$}", rest.concat());
        if !all.bytes().all(|byte| byte.is_ascii_digit()) {
            return Err(wrong());
        }
        all.parse().map_err(|_| wrong())
    }

    fn at(&self, time_ms: i64, form: &str) -> String {
        let moment = Timestamp::from_millisecond(time_ms);
        moment.map_or_else(
            |_| String::new(),
            |moment| moment.to_zoned_datetime(self.zone.clone()).strftime(form).to_string(),
        )
    }

    fn clock_form(&self) -> &'static str {
        if self.terms.half_days { "%-I:%M %P" } else { "%H:%M" }
    }

    /// The time of day for programs: `07:30`.
    #[must_use]
    pub fn clock_24(&self, time_ms: i64) -> String {
        self.at(time_ms, "%H:%M")
    }

    fn day_form(&self) -> &'static str {
        if self.terms.month_first { "%b %-d" } else { "%-d %b" }
    }

    /// The local day of a moment, YYYY-MM-DD.
    #[must_use]
    pub fn date(&self, time_ms: i64) -> String {
        self.at(time_ms, "%Y-%m-%d")
    }

    /// The first moment of a local day, milliseconds since 1970-01-01T00:00:00Z.
    #[must_use]
    pub fn first_moment(&self, day: BusinessDate) -> i64 {
        let start = day.to_string().parse::<Date>().and_then(|date| date.to_zoned_datetime(self.zone.clone()));
        start.map_or(day.days() * 86_400_000, |start| start.timestamp().as_millisecond())
    }

    /// A moment for machines, to the second.
    #[must_use]
    pub fn exact(&self, time_ms: i64) -> String {
        self.at(time_ms, "%Y-%m-%dT%H:%M:%S%:z")
    }

    /// The time of day.
    #[must_use]
    pub fn clock(&self, time_ms: i64) -> String {
        self.at(time_ms, self.clock_form())
    }

    /// A day, YYYY-MM-DD, as people say it: `Fri 11 Dec`, with its year if that is another one and the day is not near. Other text stays as it is.
    #[must_use]
    pub fn day(&self, date: &str) -> String {
        let Ok(day) = date.parse::<Date>() else { return date.to_owned() };
        let today = self.now.and_then(|now| self.date(now()).parse::<Date>().ok()).unwrap_or(day);
        let is_near = day.year() == today.year() || day.duration_since(today).as_hours().abs() <= NEAR_DAYS * 24;
        let year = if is_near { "" } else { " %Y" };
        day.strftime(&format!("%a {}{year}", self.day_form())).to_string()
    }

    /// A day without its weekday: `11 Dec`.
    #[must_use]
    pub fn short_day(&self, day: BusinessDate) -> String {
        let date = day.to_string();
        date.parse::<Date>().map_or(date, |day| day.strftime(self.day_form()).to_string())
    }

    /// A period with its year: `10 Nov to 9 Dec 2026`.
    #[must_use]
    pub fn period(&self, period: Period) -> String {
        let Period { first, last } = period;
        let with_year = |day: BusinessDate| format!("{} {}", self.short_day(day), day.civil().0);
        if first == last {
            return with_year(last);
        }
        let start = if first.civil().0 == last.civil().0 { self.short_day(first) } else { with_year(first) };
        texts::from_to(&start, &with_year(last))
    }

    /// A month, YYYY-MM: `November 2026`.
    #[must_use]
    pub fn month(&self, period: &str) -> String {
        let read = format!("{period}-01").parse::<Date>();
        read.map_or_else(|_| period.to_owned(), |day| day.strftime("%B %Y").to_string())
    }

    fn marked(&self, time_ms: i64, text: &str) -> Html {
        html! { time datetime=(self.exact(time_ms)) { (text) } }
    }

    /// A moment with its day.
    #[must_use]
    pub fn time(&self, time_ms: i64) -> Html {
        let form = format!("%a {} {}", self.day_form(), self.clock_form());
        self.marked(time_ms, &self.at(time_ms, &form))
    }

    /// Days from a moment to now, by the calendar of the zone; below 0: it is yet to come.
    fn days_since(&self, time_ms: i64, now_ms: i64) -> i32 {
        let day =
            |time_ms| Timestamp::from_millisecond(time_ms).map(|at| at.to_zoned_datetime(self.zone.clone()).date());
        let (Ok(then), Ok(now)) = (day(time_ms), day(now_ms)) else { return i32::MAX };
        then.until(now).map_or(i32::MAX, |span| span.get_days())
    }

    /// A moment for a narrow column, relative to now.
    #[must_use]
    pub fn brief(&self, time_ms: i64, now_ms: i64) -> Html {
        self.marked(time_ms, &self.near(time_ms, now_ms, "Today"))
    }

    /// A moment for use in a sentence: `since today 10:46`.
    #[must_use]
    pub fn since(&self, time_ms: i64, now_ms: i64) -> Html {
        self.marked(time_ms, &self.near(time_ms, now_ms, "today"))
    }

    fn near(&self, time_ms: i64, now_ms: i64, today: &str) -> String {
        let (clock, day) = (self.clock_form(), self.day_form());
        let form = match self.days_since(time_ms, now_ms) {
            0 => format!("{today} {clock}"),
            1..=6 => format!("%a {clock}"),
            days if days < 300 => format!("{day} {clock}"),
            _ => format!("{day} %Y"),
        };
        self.at(time_ms, &form)
    }

    /// A future moment: only the time if it is today, otherwise the day and the time.
    #[must_use]
    pub fn until_text(&self, time_ms: i64, now_ms: i64) -> String {
        let clock = self.clock(time_ms);
        if self.days_since(time_ms, now_ms) == 0 { clock } else { self.at(time_ms, "%a ") + &clock }
    }

    /// Like `until_text`, as markup.
    #[must_use]
    pub fn until(&self, time_ms: i64, now_ms: i64) -> Html {
        self.marked(time_ms, &self.until_text(time_ms, now_ms))
    }
}

/// A share to a tenth of a percent: `52.4%`; a dash if the whole is 0.
#[must_use]
pub fn percent(part: i64, whole: i64) -> String {
    if whole == 0 {
        return texts::NOT_KNOWN.to_owned();
    }
    let (above, below) = (i128::from(part).abs(), i128::from(whole).abs());
    let tenths = (2_000 * above + below) / (2 * below);
    let sign = if tenths > 0 && (part < 0) != (whole < 0) { "−" } else { "" };
    format!("{sign}{}.{}%", tenths / 10, tenths % 10)
}

/// A duration in its largest unit, plus the next unit if it is short: `49 min`, `2 h 14 min`, `3 days`.
#[must_use]
pub fn length(ms: i64) -> String {
    let minutes = ms.max(0) / 60_000;
    match minutes {
        0 => "under a minute".to_owned(),
        1..60 => format!("{minutes} min"),
        60..600 if minutes % 60 > 0 => format!("{} h {} min", minutes / 60, minutes % 60),
        60..2_880 => format!("{} h", minutes / 60),
        _ => format!("{} days", minutes / 1_440),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn locale(tag: &str) -> Locale {
        let terms = LOCALES.iter().find(|known| known.tag == tag).unwrap();
        Locale { terms, zone: TimeZone::get("Europe/London").unwrap(), ..Locale::default() }
    }

    #[test]
    fn money_is_written_and_read_by_locale() {
        let (british, american) = (locale("en-GB"), locale("en-US"));
        for (minor, code, here, there) in [
            (123_450, "GBP", "£1,234.50", "£1,234.50"),
            (-24_000, "USD", "−US$240.00", "−$240.00"),
            (1_234, "JPY", "JPY\u{a0}1,234", "JPY\u{a0}1,234"),
            (0, "EUR", "€0.00", "€0.00"),
            (5, "GBP", "£0.05", "£0.05"),
        ] {
            assert_eq!((british.money(minor, code), american.money(minor, code)), (here.to_owned(), there.to_owned()));
        }
        for (text, minor) in
            [("5", 500), (" 5.5 ", 550), ("£1,005.00", 100_500), ("1234567.89", 123_456_789), ("£ 0.05", 5)]
        {
            assert_eq!(british.read_money(text, "GBP").unwrap(), minor, "{text}");
        }
        for wrong in ["", "£", "5,00", "1,2345", "5.001", "-5", "five", "1,23,456", "5.0.0", "99999999999999999999"] {
            assert_eq!(british.read_money(wrong, "GBP").unwrap_err().field, "amount", "{wrong}");
        }
        for negative in ["-5", "£-5", "−£5.00"] {
            assert_eq!(british.read_money(negative, "GBP").unwrap_err().message, "the amount can't be negative");
        }
    }

    #[test]
    fn percentages_are_rounded_half_away_from_zero() {
        let shares = [(2, 3), (-1, 2_000), (-1, 3_000), (1, -4), (1, 0)].map(|(part, whole)| percent(part, whole));
        assert_eq!(shares, ["66.7%", "−0.1%", "0.0%", "−25.0%", "–"]);
    }

    #[test]
    fn a_day_of_another_year_has_its_year_unless_it_is_near() {
        // 2026-12-11.
        let british = Locale { now: Some(|| 1_797_008_400_000), ..locale("en-GB") };
        let days = ["2020-01-01", "2026-01-01", "2027-01-01", "2027-12-01"].map(|date| british.day(date));
        assert_eq!(days, ["Wed 1 Jan 2020", "Thu 1 Jan", "Fri 1 Jan", "Wed 1 Dec 2027"]);
    }

    #[test]
    fn times_are_those_of_the_zone() {
        let (british, american) = (locale("en-GB"), locale("en-US"));
        // 2026-12-11T17:00Z, a Friday; the summer's is an hour ahead.
        let friday = 1_797_008_400_000;
        let text = |markup: Html| markup.into_string();
        assert_eq!(british.clock(friday), "17:00");
        assert_eq!(american.clock(friday), "5:00 pm");
        assert!(text(american.time(friday)).contains(">Fri Dec 11 5:00 pm<"));
        assert_eq!(british.day("2026-12-11"), "Fri 11 Dec");
        let summer_day = BusinessDate::parse("2026-06-15").unwrap();
        assert_eq!(british.first_moment(summer_day), summer_day.days() * 86_400_000 - 3_600_000);
        assert_eq!(british.month("2026-11"), "November 2026");
        assert!(text(british.brief(friday, friday + 1)).contains(">Today 17:00<"));
        assert!(text(british.until(friday, friday - 86_400_000)).contains(">Fri 17:00<"));
        assert_eq!(british.date(friday - 180 * 86_400_000 + 6 * 3_600_000), "2026-06-15");
        for (ms, shown) in
            [(1, "under a minute"), (49 * 60_000, "49 min"), (8_040_000, "2 h 14 min"), (3 * 86_400_000, "3 days")]
        {
            assert_eq!(length(ms), shown);
        }
    }
}
