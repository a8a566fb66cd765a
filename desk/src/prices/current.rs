//! Today's prices in the list's usual currency, for the pages of other capabilities.

use kit::store::{Connection, StoreError};
use kit::web::request::Visitor;
use stockmesh_pricing::Market;
use stockmesh_proto::desk::v1::Price;
use stockmesh_types::{BusinessDate, Currency, Reject};

use super::{SHOW, currency, tables, today};

pub struct CurrentPrices {
    currency: Currency,
    day: BusinessDate,
}

impl CurrentPrices {
    /// `None`: the visitor may not see prices.
    pub async fn for_visitor(visitor: &Visitor) -> Result<Option<Self>, Reject> {
        if !visitor.client().may(SHOW) {
            return Ok(None);
        }
        Ok(Some(Self { currency: Currency::new(&currency(visitor).await?)?, day: today(&visitor.desk) }))
    }

    /// The price that a channel charges. With an empty channel, only prices for all channels count.
    pub fn get(&self, connection: &Connection, item: &str, channel: &str) -> Result<Option<Price>, StoreError> {
        let list = tables::list_of(connection, [item])?;
        let market = Market { channel, currency: self.currency, day: self.day };
        Ok(list.charged(item, &market).map(|price| price.as_ref().into()))
    }
}
