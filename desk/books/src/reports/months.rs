//! Whole months, as finance's statements cover them. The address has them as `first=2026-01&last=2026-03`.
//!
//! Must not know: any report.

use desk_base::sales::today;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::{ask, soon};
use kit::web::{Icon, Period, hidden};
use maud::{Html, html};
use stockmesh_proto::finance::v1::ListFiscalCalendarsRequest;
use stockmesh_proto::finance::v1::vat_service_client::VatServiceClient;
use stockmesh_types::{BusinessDate, Reason, Reject};

use super::texts as say;

/// The journal lists no longer period.
const MAX_DAYS: i64 = 3_660;

/// A day's month: `2026-11`.
pub fn month(day: BusinessDate) -> String {
    let (year, month, _) = day.civil();
    format!("{year:04}-{month:02}")
}

/// The first month of a financial year, 1 to 12.
#[derive(Clone, Copy)]
pub struct YearStart(i64);

impl YearStart {
    /// That of the legal entity in the visitor's address, or else of the first one.
    pub async fn of(visitor: &Visitor) -> Result<Self, Reject> {
        let (client, entity) = (visitor.client(), visitor.query.get("entity").trim());
        let found =
            soon(ask!(client, finance, VatServiceClient::list_fiscal_calendars, ListFiscalCalendarsRequest {})).await?;
        let own = found.calendars.iter().find(|one| entity.is_empty() || one.entity == entity);
        Ok(Self(own.map_or(1, |own| own.year_first_month.into())))
    }
}

/// The months that a report shows unless the address names others. They end with the current month.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Span {
    /// The report is as of one month's end.
    Month = 1,
    Quarter = 3,
    Year = 12,
}

impl Span {
    fn current(self, today: BusinessDate, year: YearStart) -> Period {
        Period {
            first: today.month_start(-(today.civil().1 - year.0).rem_euclid(self as i64)),
            last: today.month_end(),
        }
    }

    fn previous(self, today: BusinessDate, year: YearStart) -> Period {
        self.current(self.current(today, year).first.plus_days(-1), year)
    }

    /// The months of the visitor's address, from the first day to the last.
    pub fn period(self, visitor: &Visitor, year: YearStart) -> Result<Period, Reject> {
        self.read(&visitor.query, today(&visitor.desk), year)
    }

    fn read(self, query: &Form, today: BusinessDate, year: YearStart) -> Result<Period, Reject> {
        let refusal = |name: &str| Reject::new(Reason::InvalidDate, say::BAD_MONTHS).field(name);
        let day = |name: &str| match query.get(name).trim() {
            "" => Ok(None),
            text => BusinessDate::parse(&format!("{text}-01")).map(Some).map_err(|_| refusal(name)),
        };
        let usual = self.current(day("last")?.unwrap_or(today), year);
        let period = Period { first: day("first")?.filter(|_| self != Self::Month).unwrap_or(usual.first), ..usual };
        if (1..=MAX_DAYS).contains(&period.days()) { Ok(period) } else { Err(refusal("last")) }
    }

    /// The menu that chooses other months.
    pub fn picker(self, visitor: &Visitor, period: Period, year: YearStart) -> Html {
        let (today, query, is_range) = (today(&visitor.desk), &visitor.query, self != Self::Month);
        let presets = [Self::Month, Self::Quarter, Self::Year]
            .map(|span| [span.current(today, year), span.previous(today, year)]);
        let presets = presets.into_iter().flatten().zip(say::MONTH_PRESETS);
        let href = |preset: Period| {
            let (first, last) = (month(preset.first), month(preset.last));
            query.address_with(&visitor.path, &[("first", if is_range { first.as_str() } else { "" }), ("last", &last)])
        };
        let input = |name: &str, label: &str, day: BusinessDate| {
            html! { div.field {
                label for=(name) { (label) }
                input id=(name) name=(name) type="month" value=(month(day)) pattern="[0-9]{4}-[0-9]{2}" required;
            } }
        };
        html! {
            details.menu {
                summary.button { (say::months(&visitor.locale, period)) (Icon::DOWN) }
                div {
                    @for (preset, label) in presets { a href=(href(preset)) { (label) } }
                    form.body action=(visitor.path) {
                        (hidden(&["entity", "currency", "group"].map(|name| (name, query.get(name)))))
                        @if is_range { (input("first", say::FIRST_MONTH, period.first)) }
                        (input("last", if is_range { say::LAST_MONTH } else { say::END_OF_MONTH }, period.last))
                        button { (say::SHOW) }
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_cover_whole_months_and_refuse_others() {
        let today = BusinessDate::parse("2028-02-10").unwrap();
        let days = |period: Period| format!("{} {}", period.first, period.last);
        for (span, query, expected) in [
            (Span::Year, "", Ok("2028-01-01 2028-02-29")),
            (Span::Quarter, "last=2027-12", Ok("2027-10-01 2027-12-31")),
            (Span::Year, "first=2027-04&last=2028-03", Ok("2027-04-01 2028-03-31")),
            (Span::Month, "first=2028-01&last=2027-04", Ok("2027-04-01 2027-04-30")),
            (Span::Year, "first=2028-03&last=2028-02", Err("last")),
            (Span::Year, "first=March", Err("first")),
        ] {
            let found = span.read(&Form::of(&format!("/?{query}").parse().unwrap()), today, YearStart(1));
            let found = found.map(days).map_err(|reject| reject.field);
            assert_eq!(found, expected.map(str::to_owned).map_err(str::to_owned), "{query}");
        }
        assert_eq!(days(Span::Quarter.previous(today, YearStart(1))), "2027-10-01 2027-12-31");
        assert_eq!(days(Span::Year.previous(today, YearStart(10))), "2026-10-01 2027-09-30");
    }
}
