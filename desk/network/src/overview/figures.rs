//! The network's four figures for a period, each against the period before.
//!
//! Must not know: sites, tables.

use std::ops::Range;

use desk_orders::orders::list::fulfilments::Sums;
use kit::web::locale::{Locale, percent};
use kit::web::request::{Visitor, address};
use kit::web::{Field, KeyFigure};
use maud::{Html, html};
use stockmesh_types::{BusinessDate, Reason, Reject};

use super::sites::day_of;
use super::{ORDERS, texts as say};
use crate::moves::texts::{DASH, NOT_KNOWN, km};

pub(super) const PERIOD: Field = Field::hidden("period");
/// Thousandths in a share.
const PER_MILLE: i64 = 1_000;

/// Days that end today.
#[derive(Clone, Copy)]
pub(super) struct Period {
    name: &'static str,
    label: &'static str,
    days: i64,
    /// Words for the days that it is compared with. They are a week earlier at least, so that a day meets its weekday.
    before: &'static str,
}

const PERIODS: [Period; 3] = [
    Period { name: "today", label: "Today", days: 1, before: "a week ago" },
    Period { name: "7d", label: "7 days", days: 7, before: "the week before" },
    Period { name: "30d", label: "30 days", days: 30, before: "the 30 days before" },
];

impl Period {
    pub fn of(visitor: &Visitor) -> Result<Self, Reject> {
        let name = visitor.query.get(PERIOD.name);
        let found = PERIODS.into_iter().find(|period| name.is_empty() || period.name == name);
        found.ok_or_else(|| Reject::new(Reason::InvalidValue, say::NO_PERIOD).field(PERIOD.name))
    }

    /// Its time, and the time that it is compared with.
    pub fn times(self, locale: &Locale, now_ms: i64) -> [Range<i64>; 2] {
        let begin =
            |days_ago: i64| locale.first_moment(BusinessDate::from_days(day_of(locale, now_ms).days() - days_ago));
        [0, self.days.max(7)].map(|shift| begin(shift + self.days - 1)..begin(shift - 1))
    }

    pub fn picker(self, visitor: &Visitor) -> Html {
        html! { nav.segments aria-label=(say::PERIOD) { @for Period { name, label, .. } in PERIODS {
            a href=(visitor.query.address_with(&visitor.path, &[(PERIOD.name, name)])) aria-current=[(name == self.name).then_some("true")] { (label) }
        } } }
    }
}

/// A mean, rounded; `None`: there is nothing to take it of.
pub(super) fn mean(sum: i64, count: i64) -> Option<i64> {
    (count > 0).then(|| sum.saturating_add(count / 2) / count)
}

pub(super) fn figures(locale: &Locale, period: Period, now: &Sums, before: &Sums) -> [KeyFigure; 4] {
    let points = |per_mille: i64| percent(per_mille, PER_MILLE).replace('%', say::POINTS);
    let money = |minor: i64| locale.money(minor, locale.currency());
    let distance = |kilometres: i64| km(&locale.number(kilometres));
    let share = |per_mille: i64| percent(per_mille, PER_MILLE);
    // `good` is the sign of a change that is good news.
    let figure = |label: &str,
                  of: fn(&Sums) -> Option<i64>,
                  words: [&dyn Fn(i64) -> String; 2],
                  good: i64,
                  basis: String| {
        let [value, difference] = words;
        let note = match of(now).zip(of(before)).map(|(now, before)| now - before) {
            None => html! { (basis) },
            Some(0) => html! { (say::as_before(period.before)) },
            Some(change) => html! {
                b class=(if change.signum() == good { "fine" } else { "stop" }) { (if change > 0 { "+" } else { "−" }) (difference(change.abs())) }
                " " (say::versus(period.before))
            },
        };
        let missing = if now.placed > 0 && good < 0 { NOT_KNOWN } else { DASH };
        KeyFigure::new(label, of(now).map_or_else(|| missing.to_owned(), value)).note(note)
    };
    let list = |view: &str, sort: &str| address(ORDERS, &[(PERIOD.name, period.name), ("view", view), ("sort", sort)]);
    let of_orders = |part: i64, whole: i64| say::of_orders(&locale.number(part), &locale.number(whole), whole);
    let costs = match now.costed {
        0 if now.placed > 0 => say::NO_COSTS.to_owned(),
        costed if costed < now.placed => say::known_for(&of_orders(costed, now.placed)),
        _ => say::POSTAGE_AND_HANDLING.to_owned(),
    };
    [
        figure(
            say::ON_TIME,
            |sums| mean(sums.on_time * PER_MILLE, sums.shipped),
            [&share, &points],
            1,
            of_orders(now.on_time, now.shipped),
        )
        .link(list(if now.on_time < now.shipped { "late" } else { "shipped" }, "")),
        figure(
            say::SPLIT,
            |sums| mean(sums.split * PER_MILLE, sums.placed),
            [&share, &points],
            -1,
            of_orders(now.split, now.placed),
        )
        .link(list("split", "")),
        figure(say::COST_AN_ORDER, |sums| mean(sums.cost_minor, sums.costed), [&money, &money], -1, costs)
            .link(list("", "-cost")),
        figure(
            say::MEAN_DISTANCE,
            |sums| mean(sums.distance_km, sums.measured),
            [&distance, &distance],
            -1,
            say::TO_CUSTOMER.to_owned(),
        )
        .link(list("", "-distance_km")),
    ]
}

#[cfg(test)]
mod tests {
    use stockmesh_types::DAY_MS;

    use super::*;

    const SUMS: Sums = Sums {
        placed: 8,
        split: 1,
        costed: 6,
        cost_minor: 2_631,
        measured: 9,
        distance_km: 850,
        shipped: 3,
        on_time: 2,
    };

    fn shown(now: &Sums, before: &Sums) -> String {
        kit::web::figures(figures(&Locale::default(), PERIODS[1], now, before)).into_string()
    }

    #[test]
    fn each_figure_is_a_mean_of_the_orders_that_have_it_and_leads_to_them() {
        let page = shown(&SUMS, &Sums::default());
        for words in [
            ">66.7%<",
            "2 of 3 orders",
            ">12.5%<",
            "4.39",
            "known for 6 of 8 orders",
            ">94 km<",
            "period=7d&amp;view=late",
        ] {
            assert!(page.contains(words), "{words}: {page}");
        }
    }

    #[test]
    fn a_rise_is_good_news_only_for_the_share_on_time() {
        let page = shown(&SUMS, &Sums { on_time: 1, split: 0, distance_km: 900, ..SUMS });
        for words in ["fine\">+33.4 pts", "stop\">+12.5 pts", "same as the week before", "fine\">−6 km"] {
            assert!(page.contains(words), "{words}: {page}");
        }
    }

    #[test]
    fn unknown_figures_are_never_shown_as_zero() {
        let unpriced = shown(&Sums { placed: 8, ..Sums::default() }, &SUMS);
        assert_eq!((unpriced.matches(NOT_KNOWN).count(), unpriced.contains("0.00")), (2, false), "{unpriced}");
        assert_eq!(shown(&Sums::default(), &SUMS).matches(DASH).count(), 4);
    }

    #[test]
    fn a_period_ends_tonight_and_is_compared_with_whole_earlier_days() {
        let days = |period: Period| {
            period.times(&Locale::default(), 100 * DAY_MS + 5).map(|time| (time.start / DAY_MS, time.end / DAY_MS))
        };
        assert_eq!(PERIODS.map(days), [[(100, 101), (93, 94)], [(94, 101), (87, 94)], [(71, 101), (41, 71)]]);
    }
}
