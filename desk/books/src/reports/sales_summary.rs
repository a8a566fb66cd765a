//! The card that sums up sales: four figures against last year, and one of them by day.
//!
//! Must not know: the page around it.

use std::collections::BTreeMap;

use desk_base::sales::{Combined, today};
use kit::web::locale::{Locale, percent};
use kit::web::request::Visitor;
use kit::web::{ChartUnit, DayChart, KeyFigure, Period, Tone, figures, notice};
use maud::{Html, html};
use stockmesh_office_proto::v1::{ListSalesResponse, SalesBy, SalesProgress};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{BusinessDate, Reject};

use super::choices::{BooksChoice, books};
use super::sales_scope::{ALL_ROWS, SalesScope};
use super::texts as say;
use crate::bookkeeping::full_day;

/// A shorter period is charted with the days before it.
const MIN_CHART_DAYS: i64 = 7;

/// After more days without a sale, last year's period counts as incomplete.
const MAX_QUIET_DAYS: i64 = 7;

type Days = BTreeMap<String, Combined>;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Measure {
    Net,
    Margin,
    Orders,
    Average,
}

/// Each with its value of `show` in addresses, its label and its basis.
const MEASURES: [(Measure, &str, &str, &str); 4] = [
    (Measure::Net, "", say::NET_SALES, say::NET_BASIS),
    (Measure::Margin, "margin", say::GROSS_MARGIN, say::MARGIN_BASIS),
    (Measure::Orders, "orders", say::ORDERS, say::ORDERS_BASIS),
    (Measure::Average, "average", say::AVERAGE, say::NET_BASIS),
];

impl Measure {
    fn of(self, sales: Combined) -> Option<i64> {
        match self {
            Self::Net => Some(sales.net_minor),
            Self::Margin => sales.margin_ppm(),
            Self::Orders => sales.orders(),
            Self::Average => sales.average_minor(),
        }
    }

    fn unit(self, currency_code: &str) -> ChartUnit<'_> {
        match self {
            Self::Net | Self::Average => ChartUnit::Money(currency_code),
            Self::Margin => ChartUnit::Ratio,
            Self::Orders => ChartUnit::Count,
        }
    }
}

pub struct SalesSummary {
    /// With the books that are shown.
    pub scope: SalesScope,
    pub now: Combined,
    /// `None`: no sales are known for those days.
    pub last_year: Option<Combined>,
    choice: BooksChoice,
    charted: Period,
    days: Days,
    days_last_year: Days,
    progress: SalesProgress,
}

fn by_day(answer: &ListSalesResponse) -> Days {
    answer.rows.iter().map(|row| (row.key.clone(), Combined::of(row))).collect()
}

fn sum(days: &Days, period: Period) -> Option<Combined> {
    days.range(period.first.to_string()..=period.last.to_string()).map(|(_, sales)| *sales).reduce(Combined::plus)
}

impl SalesSummary {
    pub async fn load(visitor: &Visitor, mut scope: SalesScope) -> Result<Self, Reject> {
        let period = scope.period;
        let charted = Period { first: period.last.plus_days(1 - period.days().max(MIN_CHART_DAYS)), ..period };
        let now = scope.during(charted).list(visitor, SalesBy::Day, ALL_ROWS).await?;
        let shown = |answer: &ListSalesResponse| {
            answer.total.as_ref().map(|total| books(&total.entity, &total.currency_code)).unwrap_or_default()
        };
        scope.books = shown(&now);
        let before = scope.during(charted.last_year()).list(visitor, SalesBy::Day, ALL_ROWS).await?;
        // The same books, unless only last year has sales.
        scope.books = shown(&before);
        let all = now.totals.iter().map(|total| books(&total.entity, &total.currency_code)).collect();
        let (days, days_last_year) = (by_day(&now), by_day(&before));
        Ok(Self {
            now: sum(&days, period).unwrap_or_default(),
            last_year: sum(&days_last_year, period.last_year()),
            choice: BooksChoice { all, shown: scope.books.clone() },
            progress: now.progress.unwrap_or_default(),
            scope,
            charted,
            days,
            days_last_year,
        })
    }

    /// The currency of the sales; without any, the country's.
    pub fn currency<'a>(&'a self, locale: &'a Locale) -> &'a str {
        if self.scope.books.currency.is_empty() { locale.currency() } else { &self.scope.books.currency }
    }

    pub fn books_menu(&self, visitor: &Visitor) -> Html {
        self.choice.menu(visitor)
    }

    /// The first day of last year's sales, if more than a week of that period lies before it.
    pub fn late_start(&self) -> Option<&str> {
        let day = self.days_last_year.keys().next().filter(|_| self.last_year.is_some())?;
        let missing = BusinessDate::parse(day).ok()?.days() - self.scope.period.last_year().first.days();
        (missing > MAX_QUIET_DAYS).then_some(day.as_str())
    }

    /// The period and the age of the figures, for the line below a title.
    pub fn line(&self, visitor: &Visitor) -> Html {
        let (locale, period, updated_ms) = (&visitor.locale, self.scope.period, self.progress.updated_time_ms);
        html! {
            (say::sales_period(&locale.period(period), period.last == today(&visitor.desk), self.last_year.is_some()))
            @if let Some(day) = self.late_start() { " " (say::last_year_begins(&full_day(locale, day))) }
            @if updated_ms > 0 { " " (say::UPDATED) " " (locale.since(updated_ms, now_ms())) "." }
        }
    }

    /// Says so if the figures are incomplete.
    pub fn notices(&self) -> Html {
        let SalesProgress { is_complete, entries_read, entries_total, trouble, .. } = &self.progress;
        html! {
            @if !trouble.is_empty() { (notice(Tone::Care, say::SALES_BEHIND)) }
            @else if !*is_complete { (notice(Tone::Info, say::sales_loading(*entries_read, *entries_total))) }
        }
    }

    fn figure(&self, locale: &Locale, measure: Measure, label: &str) -> KeyFigure {
        let written = |value: i64| match measure.unit(self.currency(locale)) {
            ChartUnit::Money(code) => locale.money(value, code),
            ChartUnit::Ratio => percent(value, 1_000_000),
            ChartUnit::Count => locale.number(value),
        };
        let now = measure.of(self.now);
        let figure = KeyFigure::new(label, now.map_or_else(|| say::NOT_KNOWN.to_owned(), written));
        match now.zip(self.last_year.and_then(|sales| measure.of(sales))) {
            Some((now, before)) if measure == Measure::Margin => figure.points_against(now, before),
            Some((now, before)) => figure.against(now, before, &written(before)),
            None => figure.note(say::NO_COMPARISON),
        }
    }

    /// Each figure opens the list by day, where the chart shows it. `is_on_list`: the card stands above that list.
    pub fn card(&self, visitor: &Visitor, is_on_list: bool) -> Html {
        let locale = &visitor.locale;
        let (currency, show) = (self.currency(locale), if is_on_list { visitor.query.get("show") } else { "" });
        let (charted, _, name, basis) = MEASURES.into_iter().find(|one| one.1 == show).unwrap_or(MEASURES[0]);
        let href = |show: &str| self.scope.address(visitor, &[("by", "day"), ("show", show)]);
        let series = |days: &Days, period: Period| -> Vec<Option<i64>> {
            let sales = |at: i64| days.get(&period.first.plus_days(at).to_string()).copied().unwrap_or_default();
            (0..period.days()).map(|at| charted.of(sales(at))).collect()
        };
        let values = series(&self.days, self.charted);
        let last_year = if self.days_last_year.is_empty() {
            Vec::new()
        } else {
            series(&self.days_last_year, self.charted.last_year())
        };
        let report = if is_on_list { String::new() } else { href("") };
        let (unit, first) = (charted.unit(currency), self.charted.first);
        let chart = DayChart { name, basis, href: &report, unit, first, values: &values, last_year: &last_year };
        let key_figures = MEASURES.map(|(measure, show, label, _)| {
            self.figure(locale, measure, label).link(href(show)).current(measure == charted)
        });
        let Combined { net_minor, imported_minor, has_history, .. } = self.now;
        let was_imported = self.last_year.is_some_and(|sales| sales.has_history);
        let [booked, imported] =
            [net_minor - imported_minor, imported_minor].map(|minor| locale.money(minor, currency));
        html! {
            section.card.double {
                h2.unseen { (say::SALES) }
                (figures(key_figures))
                (chart.render(locale))
                @if has_history || was_imported {
                    footer { small {
                        @if has_history { (say::sources(&booked, &imported)) " " }
                        @if was_imported { (say::LAST_YEAR_IMPORTED) }
                    } }
                }
            }
        }
    }
}
