//! The days, site, channel and item whose sales a page shows. Links carry all of them, so that a list adds up to the figure that leads to it.
//!
//! Must not know: the layout of pages.

use kit::web::Period;
use kit::web::request::{Visitor, address};
use stockmesh_desk_core::sales::Books;
use stockmesh_office_proto::v1::{ListSalesRequest, ListSalesResponse, SalesBy, SalesFigures, SalesRow};
use stockmesh_types::Reject;

use super::choices::wanted_books;
use super::sales_list::ADDRESS;
use crate::sales::report::{self, Query};

/// A limit that no list reaches.
pub const ALL_ROWS: usize = 1_000_000;

#[derive(Clone)]
pub struct SalesScope {
    pub period: Period,
    /// Empty, like the next two: all.
    pub site: String,
    pub channel: String,
    pub item: String,
    pub books: Books,
}

impl SalesScope {
    pub const DEFAULT_PERIOD: &'static str = "30d";

    /// All channels and items at a site, in the period and books of the address.
    pub fn new(visitor: &Visitor, site: &str) -> Result<Self, Reject> {
        let (period, books) = (Period::of(visitor, Self::DEFAULT_PERIOD)?, wanted_books(visitor));
        Ok(Self { period, site: site.to_owned(), channel: String::new(), item: String::new(), books })
    }

    pub(super) fn during(&self, period: Period) -> Self {
        Self { period, ..self.clone() }
    }

    pub(super) fn request(&self, by: SalesBy) -> ListSalesRequest {
        ListSalesRequest {
            from_date: self.period.first.to_string(),
            to_date: self.period.last.to_string(),
            by: by.into(),
            node: self.site.clone(),
            channel: self.channel.clone(),
            item: self.item.clone(),
            entity: self.books.entity.clone(),
            currency_code: self.books.currency.clone(),
            ..ListSalesRequest::default()
        }
    }

    /// The first rows: days by date, others by net sales.
    pub async fn list(&self, visitor: &Visitor, by: SalesBy, limit: usize) -> Result<ListSalesResponse, Reject> {
        let mut query = Query::new(&visitor.credentials, &self.request(by))?;
        query.limit = limit;
        report::list(&visitor.desk, query).await
    }

    /// The address of the list of these sales, with some parameters changed. A named period keeps its name.
    pub fn address(&self, visitor: &Visitor, changes: &[(&str, &str)]) -> String {
        let Self { site, channel, item, books: Books { entity, currency }, .. } = self;
        let mut parameters = ["period", "from", "to"].map(|name| (name, visitor.query.get(name))).to_vec();
        let own = [("site", site), ("channel", channel), ("item", item), ("entity", entity), ("currency", currency)];
        parameters.extend(own.map(|(name, value)| (name, value.as_str())));
        parameters.retain(|(name, _)| changes.iter().all(|(changed, _)| changed != name));
        address(ADDRESS, &[changes, parameters.as_slice()].concat())
    }
}

/// Sales of the books and of imported history together, as comparisons with last year need them.
#[derive(Clone, Copy, Default)]
pub struct Combined {
    pub units: i64,
    pub net_minor: i64,
    pub margin_minor: i64,
    /// Net sales whose cost is known: the base of the margin.
    pub costed_minor: i64,
    /// Part of the net sales that is not in the books.
    pub imported_minor: i64,
    pub has_history: bool,
    orders: i64,
    /// Some history came without order numbers.
    lacks_orders: bool,
}

impl Combined {
    pub fn of(row: &SalesRow) -> Self {
        let (booked, imported) = (row.booked.unwrap_or_default(), row.imported.unwrap_or_default());
        let net_minor = booked.net_minor + imported.net_minor;
        Self {
            units: booked.units_sold + imported.units_sold,
            net_minor,
            margin_minor: booked.margin_minor + imported.margin_minor,
            costed_minor: net_minor - imported.uncosted_minor,
            imported_minor: imported.net_minor,
            has_history: imported != SalesFigures::default(),
            orders: booked.orders + imported.orders,
            lacks_orders: imported.units_sold > 0 && imported.orders == 0,
        }
    }

    pub(super) fn plus(self, other: Self) -> Self {
        Self {
            units: self.units + other.units,
            net_minor: self.net_minor + other.net_minor,
            margin_minor: self.margin_minor + other.margin_minor,
            costed_minor: self.costed_minor + other.costed_minor,
            imported_minor: self.imported_minor + other.imported_minor,
            has_history: self.has_history || other.has_history,
            orders: self.orders + other.orders,
            lacks_orders: self.lacks_orders || other.lacks_orders,
        }
    }

    pub(super) fn orders(self) -> Option<i64> {
        (!self.lacks_orders).then_some(self.orders)
    }

    pub(super) fn margin_ppm(self) -> Option<i64> {
        let ppm = || i128::from(self.margin_minor) * 1_000_000 / i128::from(self.costed_minor);
        (self.costed_minor > 0).then(ppm).and_then(|ppm| i64::try_from(ppm).ok())
    }

    pub(super) fn average_minor(self) -> Option<i64> {
        self.orders().filter(|orders| *orders > 0).map(|orders| (self.net_minor + orders / 2).div_euclid(orders))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn history_without_costs_or_orders_distorts_neither_margin_nor_average() {
        let figures = SalesFigures { units_sold: 3, net_minor: 1_000, ..SalesFigures::default() };
        let booked = Some(SalesFigures { orders: 2, margin_minor: 400, ..figures });
        let booked = Combined::of(&SalesRow { booked, ..SalesRow::default() });
        let imported = Some(SalesFigures { uncosted_minor: 1_000, ..figures });
        let both = booked.plus(Combined::of(&SalesRow { imported, ..SalesRow::default() }));
        assert_eq!((booked.average_minor(), booked.has_history), (Some(500), false));
        assert_eq!((both.net_minor, both.margin_ppm(), both.average_minor()), (2_000, Some(400_000), None));
    }
}
