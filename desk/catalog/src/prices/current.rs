//! Today's prices in the list's usual currency, for the pages of other capabilities.

use kit::store::{Connection, StoreError, params};
use kit::web::request::Visitor;
use stockmesh_pricing::Market;
use stockmesh_proto::desk::v1::Price;
use stockmesh_types::{BusinessDate, Currency, Reject};

use super::{SHOW, currency, tables, today};

/// The business's own currency if the list has prices in it, so that one price for abroad hides no others. Otherwise that of the latest price.
pub async fn usual_currency(visitor: &Visitor) -> Result<String, Reject> {
    let (latest, own) = (currency(visitor).await?, visitor.locale.currency().to_owned());
    let read = move |connection: &Connection| {
        let sql = "SELECT 1 FROM price WHERE currency = ?1 AND withdrawn = 0 LIMIT 1";
        Ok(if latest != own && connection.exists(sql, params![own])? { own } else { latest })
    };
    visitor.desk.readers.read(read).await
}

pub struct CurrentPrices {
    pub currency: Currency,
    pub day: BusinessDate,
}

impl CurrentPrices {
    /// `None`: the visitor may not see prices.
    pub async fn for_visitor(visitor: &Visitor) -> Result<Option<Self>, Reject> {
        if !visitor.client().may(SHOW) {
            return Ok(None);
        }
        Ok(Some(Self { currency: Currency::new(&usual_currency(visitor).await?)?, day: today(&visitor.desk) }))
    }

    /// The price that a channel charges. With an empty channel, only prices for all channels count.
    pub fn get(&self, connection: &Connection, item: &str, channel: &str) -> Result<Option<Price>, StoreError> {
        let list = tables::list_of(connection, [item])?;
        let market = Market { channel, currency: self.currency, day: self.day };
        Ok(list.charged(item, &market).map(|price| price.as_ref().into()))
    }

    /// The open-ended price for all channels, also while an offer displaces it.
    pub fn regular(&self, connection: &Connection, item: &str) -> Result<Option<Price>, StoreError> {
        let list = tables::list_of(connection, [item])?;
        let general = list.of_item(item).iter().filter(|one| one.channel.is_empty() && one.currency == self.currency);
        let regular = general.filter(|one| one.period.until.is_none() && one.period.from <= self.day);
        Ok(regular.max_by_key(|one| one.period.from.days()).map(Price::from))
    }
}
