//! Reports: sales by day, channel, site and item; the statements, taxes and stock value of the books; and the journal that their figures lead to.
//!
//! Each page shows a method of finance or of `sales` in the viewer's name, and stores nothing but the retail calendar's rules.
//! Must not know: posting rules, the overview.

mod accounts;
mod choices;
mod entry;
mod journal;
mod months;
pub(crate) mod rate_link;
mod retail_calendar;
mod sales_list;
mod sales_scope;
mod sales_summary;
mod statements;
mod stock_value;
mod tax;
mod texts;

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use desk_base::sales::report::LIST;
use desk_catalog::items::catalog::{ProductLabel, product_labels};
use kit::web::page::Destination;
use kit::web::request::{Visitor, address};
use kit::web::{Head, Icon, Reply, card, link_row};
use kit::{Capability, Desk};
use maud::html;
use stockmesh_types::Reject;

pub(crate) use self::accounts::account_name;
pub(crate) use self::journal::{description as entry_description, entries as journal_entries};
pub use self::sales_scope::SalesScope;
pub use self::sales_summary::SalesSummary;
pub use self::stock_value::{ADDRESS as STOCK_VALUE, SHOW as GET_STOCK_VALUE, values as stock_values};
use self::texts as say;
pub(crate) use self::texts::MONTHS;
pub use self::texts::rate as tax_rate;

/// Method that opens an order's page.
pub const GET_ORDER: &str = "stockmesh.desk.v1.OrderStoryService/GetOrderStory";
const INDEX: &str = "/reports";

pub struct Reports;

impl Capability for Reports {
    fn name(&self) -> &'static str {
        "reports"
    }

    fn migrations(&self) -> &'static [&'static str] {
        retail_calendar::MIGRATIONS
    }

    fn fills_itself(&self) -> bool {
        true
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new()
            .route(sales_list::ADDRESS, get(sales_list::show))
            .route(retail_calendar::ADDRESS, get(retail_calendar::show).post(retail_calendar::save))
            .route(INDEX, get(index))
            .route(statements::INCOME, get(statements::income))
            .route(statements::BALANCE, get(statements::balance))
            .route(tax::ADDRESS, get(tax::show))
            .route(STOCK_VALUE, get(stock_value::show))
            .route(journal::ADDRESS, get(journal::show))
            .with_state(Arc::clone(desk))
    }

    #[rustfmt::skip]
    fn destinations(&self) -> &'static [Destination] {
        &[
            Destination { path: sales_list::ADDRESS, title: "Sales report", icon: Icon::SALES, group: "Reports", method: LIST, rank: 50 },
            Destination { path: INDEX, title: say::REPORTS, icon: Icon::REPORTS, group: "Reports", method: statements::GET_INCOME, rank: 52 },
            Destination { path: journal::ADDRESS, title: say::JOURNAL, icon: Icon::JOURNAL, group: "Finance", method: journal::SHOW, rank: 63 },
        ]
    }
}

async fn index(visitor: Visitor) -> Reply {
    visitor.may(statements::GET_INCOME)?;
    let main = html! {
        div.thirds.packed {
            @for (title, reports) in say::INDEX {
                (card(title, html! { ul.rows { @for (href, name, note) in reports { (link_row(href, name, note, Icon::RIGHT)) } } }))
            }
        }
    };
    Ok(visitor.page(
        Head::new(say::REPORTS)
            .line(say::REPORTS_LINE)
            .actions(html! { a.button href="/vat/periods" { (say::FINANCIAL_YEAR) } }),
        main,
    ))
}

/// Names of items by SKU, as far as the catalog has the items.
pub async fn item_names(desk: &Desk, items: Vec<String>) -> Result<BTreeMap<String, String>, Reject> {
    desk.readers.read(move |connection| Ok(desk_catalog::items::catalog::names(connection, items)?)).await
}

/// A product in a report.
pub struct ProductName {
    pub name: String,
    /// The SKU of its only variant, or their number.
    pub note: String,
    /// The id of its only variant.
    pub only_item: Option<String>,
}

/// Names by product id. An item that is not in the catalog is its own product.
pub async fn product_names(visitor: &Visitor, ids: Vec<String>) -> Result<BTreeMap<String, ProductName>, Reject> {
    let wanted = ids.clone();
    let mut labels = visitor.desk.readers.read(move |connection| Ok(product_labels(connection, wanted)?)).await?;
    let mut names = BTreeMap::new();
    for id in ids {
        let unknown = || ProductLabel { name: String::new(), variants: 1, item: id.clone() };
        let ProductLabel { name, variants, item } = labels.remove(&id).unwrap_or_else(unknown);
        let sku = visitor.locale.sku(&item);
        let note = if variants == 1 { sku.clone() } else { format!("{variants} variants") };
        let name = if name.is_empty() { sku } else { name };
        names.insert(id, ProductName { name, note, only_item: (variants == 1).then_some(item) });
    }
    Ok(names)
}

/// An item's name, or its SKU if it has none.
pub fn item_name<'a>(name: Option<&'a String>, item: &'a str) -> &'a str {
    name.map(String::as_str).filter(|name| !name.is_empty()).unwrap_or(item)
}

/// The address of an item's page, if the visitor may open it.
pub(crate) fn item_address(visitor: &Visitor, item: &str) -> Option<String> {
    visitor.client().may(desk_supply::stock::LIST_LEVELS).then(|| address("/stock/item", &[("item", item)]))
}
