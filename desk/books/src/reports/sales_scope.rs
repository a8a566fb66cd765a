//! The days, site, channel and item whose sales a page shows. Links carry all of them, so that a list adds up to the figure that leads to it.
//!
//! Must not know: the layout of pages.

use desk_base::sales::report::{self, Query};
use kit::web::Period;
use kit::web::request::{Visitor, address};
use stockmesh_desk_core::sales::Books;
use stockmesh_office_proto::v1::{ListSalesRequest, ListSalesResponse, SalesBy};
use stockmesh_types::Reject;

use super::choices::wanted_books;
use super::sales_list::ADDRESS;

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
