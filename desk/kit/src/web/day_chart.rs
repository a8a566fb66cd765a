//! The large chart of a figure by day: this year solid, last year dashed, from zero. By week, a forecast may follow as a band.
//!
//! Lines stretch with the card, and labels are placed in percent, so that text keeps its size. Must not know: the figure's meaning.

use maud::{Html, html};
use stockmesh_types::{BusinessDate, Currency};

use super::locale::{Locale, percent};
use super::{Period, texts};

/// Height of the plot in pixels.
const HEIGHT: f64 = 168.0;
/// Most steps of the vertical axis that the values may span.
const STEPS: i128 = 4;

/// Unit of a chart's values.
#[derive(Clone, Copy, Debug)]
pub enum ChartUnit<'a> {
    /// Whole things.
    Count,
    /// Minor units of this currency.
    Money(&'a str),
    /// Parts per million.
    Ratio,
}

impl ChartUnit<'_> {
    /// The value of one piece, one pound or one percent.
    fn one(self) -> i128 {
        match self {
            Self::Count => 1,
            Self::Money(code) => 10_i128.pow(Currency::new(code).map_or(0, |currency| currency.exponent())),
            Self::Ratio => 10_000,
        }
    }

    fn exact(self, locale: &Locale, value: Option<i64>) -> String {
        match (self, value) {
            (_, None) => texts::NOT_KNOWN.to_owned(),
            (Self::Count, Some(count)) => locale.number(count),
            (Self::Money(code), Some(minor)) => locale.money(minor, code),
            (Self::Ratio, Some(ppm)) => percent(ppm, 1_000_000),
        }
    }

    /// A label of the axis: `£20k`.
    fn short(self, locale: &Locale, value: i128) -> String {
        let whole = value / self.one();
        let fits = |(size, _): &(i128, &str)| whole != 0 && whole % size == 0;
        let (size, suffix) = [(1_000_000, "m"), (1_000, "k")].into_iter().find(fits).unwrap_or((1, ""));
        let digits = (whole / size).to_string();
        match self {
            Self::Count => locale.decimal(&digits) + suffix,
            Self::Money(code) => locale.amount(&digits, code) + suffix,
            Self::Ratio => locale.decimal(&digits) + suffix + "%",
        }
    }
}

/// A chart with its legend, for a card.
pub struct DayChart<'a> {
    /// Name of the figure.
    pub name: &'a str,
    /// Its basis, such as `Per day, after refunds, excl. VAT`.
    pub basis: &'a str,
    /// Address of the table with the same values; may be empty.
    pub href: &'a str,
    /// Unit of the values.
    pub unit: ChartUnit<'a>,
    /// Day of the first value.
    pub first: BusinessDate,
    /// A value for each day; `None`: not known.
    pub values: &'a [Option<i64>],
    /// Values of the same weekdays last year; may be empty.
    pub last_year: &'a [Option<i64>],
}

/// A coming week's forecast.
#[derive(Clone, Copy, Debug)]
pub struct Expected {
    /// Lower end of the likely range.
    pub low: i64,
    /// The mean, in thousandths.
    pub mean_thousandths: i64,
    /// Upper end of the likely range.
    pub high: i64,
}

/// Round values of the vertical axis, which enclose zero and all values. There are at least two.
fn ticks(values: &[i64], one: i128) -> Vec<i128> {
    let (low, high) = values
        .iter()
        .fold((0, one), |(low, high): (i128, i128), value| (low.min(i128::from(*value)), high.max(i128::from(*value))));
    let mut round = (0..20).flat_map(|power| [1, 2, 5].map(|digit: i128| digit * 10_i128.pow(power) * one));
    let step = round.find(|step| step * STEPS >= high - low).unwrap_or(high - low);
    (low.div_euclid(step)..=(high + step - 1) / step).map(|count| count * step).collect()
}

impl DayChart<'_> {
    fn day(&self, at: usize) -> BusinessDate {
        self.first.plus_days(at as i64)
    }

    fn before(&self, at: usize) -> Option<i64> {
        self.last_year.get(at).copied().flatten()
    }

    /// The chart in words, for screen readers.
    fn summary(&self, locale: &Locale, known: &[(usize, i64)]) -> String {
        let period = Period { first: self.first, last: self.day(self.values.len().saturating_sub(1)) };
        let mut sentences = vec![texts::per_day(self.name, &locale.period(period))];
        if let Some(&(at, value)) = known.iter().max_by_key(|(_, value)| *value) {
            sentences
                .push(texts::highest(&locale.day(&self.day(at).to_string()), &self.unit.exact(locale, Some(value))));
        }
        let above: Vec<bool> = known.iter().filter_map(|&(at, value)| Some(value > self.before(at)?)).collect();
        if !above.is_empty() {
            sentences.push(texts::above_last_year(above.iter().filter(|is_above| **is_above).count(), above.len()));
        }
        sentences.join(" ")
    }

    fn tooltip(&self, locale: &Locale, at: usize) -> String {
        let text = format!("{}: {}", locale.day(&self.day(at).to_string()), self.unit.exact(locale, self.values[at]));
        match self.before(at) {
            Some(before) => texts::and_last_year(&text, &self.unit.exact(locale, Some(before))),
            None => text,
        }
    }

    /// The legend and the plot.
    pub fn render(&self, locale: &Locale) -> Html {
        self.plot(locale, None)
    }

    /// Takes the values as weeks, and continues them with a forecast.
    pub fn render_weeks(&self, locale: &Locale, forecast: &[Expected]) -> Html {
        self.plot(locale, Some(forecast))
    }

    fn week_tooltip(&self, locale: &Locale, at: usize, forecast: &[Expected]) -> String {
        let exact = |value| self.unit.exact(locale, value);
        let value = match at.checked_sub(self.values.len()).and_then(|ahead| forecast.get(ahead)) {
            Some(week) => texts::likely(&exact(Some(week.low)), &exact(Some(week.high))),
            None => exact(self.values.get(at).copied().flatten()),
        };
        texts::week_of(&locale.short_day(self.day(7 * at)), &value)
    }

    fn plot(&self, locale: &Locale, weekly: Option<&[Expected]>) -> Html {
        let (past, forecast) = (self.values.len(), weekly.unwrap_or_default());
        let (days, step) = (past + forecast.len(), if weekly.is_some() { 7 } else { 1 });
        let ahead = || (past..days).zip(forecast);
        let highs = ahead().map(|(at, week)| (at, week.high.max((week.mean_thousandths + 999) / 1000)));
        let band: Vec<(usize, i64)> = highs.chain(ahead().rev().map(|(at, week)| (at, week.low))).collect();
        let tooltip =
            |at| weekly.map_or_else(|| self.tooltip(locale, at), |weeks| self.week_tooltip(locale, at, weeks));
        let mine: Vec<(usize, i64)> = (0..past).filter_map(|at| Some((at, self.values[at]?))).collect();
        let others: Vec<(usize, i64)> = (0..days).filter_map(|at| Some((at, self.before(at)?))).collect();
        let ticks =
            ticks(&mine.iter().chain(&others).chain(&band).map(|point| point.1).collect::<Vec<_>>(), self.unit.one());
        let (low, high) = (ticks[0] as f64, ticks[ticks.len() - 1] as f64);
        let y = |value: i128| HEIGHT * (high - value as f64) / (high - low);
        let gap = 100.0 / (days.max(2) - 1) as f64;
        let x = |at: usize| if days > 1 { at as f64 * gap } else { 50.0 };
        let (pixels, share) = (|y: f64| format!("{y:.1}"), |x: f64| format!("{x:.2}%"));
        let line = |points: &[(usize, i64)]| {
            let pairs: Vec<String> =
                points.iter().map(|&(at, value)| format!("{:.2} {:.1}", x(at), y(value.into()))).collect();
            format!("M{}", pairs.join("L"))
        };
        let mean = |(at, week): (usize, &Expected)| {
            format!("{:.2} {:.1}", x(at), y(0) + (y(1) - y(0)) * week.mean_thousandths as f64 / 1000.0)
        };
        let summary = match weekly {
            Some(_) => format!("{}. {}. {}.", self.name, tooltip(past.saturating_sub(1)), tooltip(past)),
            None => self.summary(locale, &mine),
        };
        let quarters = days.saturating_sub(1).min(4);
        let labelled = (0..=quarters).map(|n| (n, n * days.saturating_sub(1) / quarters.max(1)));
        let anchor = |n: usize| {
            if quarters == 0 || (0 < n && n < quarters) {
                "middle"
            } else if n == 0 {
                "start"
            } else {
                "end"
            }
        };
        let key = |class: &str, label: &str| html! { span { svg.key aria-hidden="true" { path class=(class) d="M0 5h16" {} } (label) } " " };
        html! {
            p.legend {
                (key("mine", if others.is_empty() { self.name } else { texts::THIS_YEAR }))
                @if !others.is_empty() { (key("others", texts::LAST_YEAR)) }
                @if !band.is_empty() { (key("mine expected", texts::FORECAST)) }
                span.wide-only { (self.basis) }
                @if !self.href.is_empty() { " " a.more.last href=(self.href) { (texts::VIEW_REPORT) } }
            }
            div.plot { svg.chart height=(pixels(HEIGHT)) role="img" aria-label=(summary) {
                @for tick in ticks.iter().copied() {
                    line class=(if tick == 0 { "axis" } else { "grid" }) x2="100%" y1=(pixels(y(tick) + 0.5)) y2=(pixels(y(tick) + 0.5)) {}
                    text x="-10" y=(pixels(y(tick) + 4.0)) text-anchor="end" { (self.unit.short(locale, tick)) }
                }
                svg viewBox=(format!("0 0 100 {HEIGHT}")) preserveAspectRatio="none" {
                    @if others.len() > 1 { path.others d=(line(&others)) {} }
                    @if !band.is_empty() {
                        path.band d={ (line(&band)) "z" } {}
                        path.mine.expected d={ "M" (ahead().map(mean).collect::<Vec<_>>().join("L")) } {}
                    }
                    @if mine.len() > 1 {
                        path.area d=(format!("{}V{:.1}H{:.2}z", line(&mine), y(0), x(mine[0].0))) {}
                        path.mine d=(line(&mine)) {}
                    }
                }
                @if let Some((at, value)) = mine.last().copied() { circle.dot cx=(share(x(at))) cy=(pixels(y(value.into()))) r="5" {} }
                @for (n, at) in labelled {
                    text class=[(n % 2 == 1 && n < quarters).then_some("wide-only")] x=(share(x(at))) y=(pixels(HEIGHT + 20.0)) text-anchor=(anchor(n)) {
                        (locale.short_day(self.day(step * at)))
                    }
                }
                @for at in 0..days {
                    @let left = (x(at) - gap / 2.0).max(0.0);
                    rect.hit x=(share(left)) width=(share((x(at) + gap / 2.0).min(100.0) - left)) height=(pixels(HEIGHT)) {
                        title { (tooltip(at)) }
                    }
                }
            } }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn render(values: &[Option<i64>], last_year: &[Option<i64>]) -> String {
        let (first, unit) = (BusinessDate::parse("2026-11-26").unwrap(), ChartUnit::Money("GBP"));
        let chart = DayChart { name: "Net sales", basis: "", href: "", unit, first, values, last_year };
        chart.render(&Locale::default()).into_string()
    }

    #[test]
    fn the_axis_has_round_steps_and_includes_zero() {
        assert_eq!(ticks(&[3_691_200], 100), [0, 1_000_000, 2_000_000, 3_000_000, 4_000_000]);
        assert_eq!(ticks(&[-3, 12], 1), [-5, 0, 5, 10, 15]);
        assert_eq!(ticks(&[], 100), [0, 100]);
        assert!(ticks(&[i64::MIN, i64::MAX], 1).len() < 8);
    }

    #[test]
    fn a_chart_says_in_words_what_it_shows() {
        let chart = render(&[Some(1_946_000), Some(3_691_200), None], &[Some(2_000_000), Some(2_948_000)]);
        let summary = "Net sales per day, 26 Nov to 28 Nov 2026. Highest on Fri 27 Nov at £36,912.00. Above last year on 1 of 2 days.";
        for part in [summary, ">£40k<", "Fri 27 Nov: £36,912.00, last year £29,480.00", "Sat 28 Nov: –"] {
            assert!(chart.contains(part), "{part}: {chart}");
        }
        for short in [render(&[], &[]), render(&[Some(0)], &[])] {
            assert!(!short.contains("NaN") && !short.contains("Last year"), "{short}");
        }
    }
}
