//! Line icons on a grid of 20 by 20. They are decoration: a word or a label always stands beside them.

use maud::{ToHtml, html};

/// An icon, as the data of an SVG path.
#[derive(Clone, Copy, Debug)]
pub struct Icon(&'static str);

impl ToHtml for Icon {
    fn append_html_to(&self, output: &mut maud::Output) {
        output.push(html! { svg.icon viewBox="0 0 20 20" aria-hidden="true" { path d=(self.0) {} } });
    }
}

#[rustfmt::skip]
impl Icon {
    pub const TODAY: Self = Self("M2.5 11l2.5-7h10l2.5 7v5.5h-15zM2.5 11H7l1 2h4l1-2h4.5");
    pub const ORDERS: Self = Self("M4.5 7h11l1 10.5h-13zM7.3 9.5v-4a2.7 2.7 0 0 1 5.4 0v4");
    pub const PRICES: Self = Self("M3 3h6.6l8 8-6.6 6.6-8-8zM6.8 6.8h.1");
    pub const SITES: Self = Self("M2.5 8l1.7-4.7h11.6L17.5 8zM4 8v9h12V8M8.2 17v-5h3.6v5");
    pub const NETWORK: Self = Self("M7.8 4.7a2.2 2.2 0 1 0 4.4 0a2.2 2.2 0 1 0 -4.4 0M2.3 15a2.2 2.2 0 1 0 4.4 0a2.2 2.2 0 1 0 -4.4 0M13.3 15a2.2 2.2 0 1 0 4.4 0a2.2 2.2 0 1 0 -4.4 0M9 6.7L5.5 13M11 6.7l3.5 6.3M6.7 15h6.6");
    pub const BOOKS: Self = Self("M4 9h12v8.3H4zM6.7 9V6a3.3 3.3 0 0 1 6.6 0v3");
    pub const MAIL: Self = Self("M2.5 4.5h15v11h-15zM2.5 5l7.5 6 7.5-6");
    pub const OVERVIEW: Self = Self("M3 3h5.5v8H3zM11.5 3H17v4h-5.5zM11.5 10H17v7h-5.5zM3 14h5.5v3H3z");
    pub const RETURNS: Self = Self("M7 3.5l-3.8 3.8L7 11M3.5 7.3H12a4.6 4.6 0 0 1 0 9.2H7.5");
    pub const CUSTOMERS: Self = Self("M6.7 6.5a3.3 3.3 0 1 0 6.6 0a3.3 3.3 0 1 0 -6.6 0M3.8 17.3c.4-6 12-6 12.4 0");
    pub const STOCK: Self = Self("M2.5 10.3H10V17H2.5zM10 10.3h7.5V17H10zM6.2 10.3V3.5h7.6v6.8");
    pub const INCOMING: Self = Self("M10 2.5V10M7 7.2l3 3 3-3M6.5 5H3v12h14V5h-3.5M3 13h14");
    pub const TRANSFERS: Self = Self("M3 6.2h13.5m-3-3l3 3-3 3M17 13.8H3.5m3-3l-3 3 3 3");
    pub const ROUTING: Self = Self("M2.5 10H7l4-5h6.5m-2.5-2.5L17.5 5 15 7.5M7 10l4 5h6.5M15 12.5l2.5 2.5-2.5 2.5");
    pub const CARRIERS: Self = Self("M7 5h10.5v10H7zM12.2 5v3.5M1.5 7.5h3M2.5 10h2M1.5 12.5h3");
    pub const COUNTS: Self = Self("M7 4H4v13.5h12V4h-3M7 2.5h6v3H7zM7.3 11.5l2 2 3.5-4");
    pub const ITEMS: Self = Self("M10 2.5l7 3.7v7.6l-7 3.7-7-3.7V6.2zM3 6.2l7 3.8 7-3.8M10 10v7.5");
    pub const PROMOTIONS: Self = Self("M15.5 4.5l-11 11M3.6 5.8a2.2 2.2 0 1 0 4.4 0a2.2 2.2 0 1 0 -4.4 0M12 14.2a2.2 2.2 0 1 0 4.4 0a2.2 2.2 0 1 0 -4.4 0");
    pub const PLANNING: Self = Self("M2.5 14.5l4.7-5 3.3 3 7-7M13 5.5h4.5V10");
    pub const PURCHASE_ORDERS: Self = Self("M4.5 2.5h7.3l3.7 3.7v11.3h-11zM7.5 10h5M7.5 13.5h5");
    pub const REPORTS: Self = Self("M3 3v14h14M7.3 13.5V10M11.3 13.5V5.5M15.3 13.5V8");
    pub const INBOX: Self = Self("M4.5 2.5h11v15l-2.75-1.5-2.75 1.5-2.75-1.5-2.75 1.5zM7.5 7h5M7.5 11h5");
    pub const PAYABLES: Self = Self("M2.5 10a7.5 7.5 0 1 0 15 0a7.5 7.5 0 1 0 -15 0M7.3 12.7l5.4-5.4M8.3 7.3h4.4v4.4");
    pub const RECEIVABLES: Self = Self("M2.5 10a7.5 7.5 0 1 0 15 0a7.5 7.5 0 1 0 -15 0M12.7 7.3l-5.4 5.4M7.3 8.3v4.4h4.4");
    pub const BANK: Self = Self("M2.5 7.5L10 3l7.5 4.5zM4.5 10v4.5M8.2 10v4.5M11.8 10v4.5M15.5 10v4.5M2.5 17h15");
    pub const PEOPLE: Self = Self("M2.5 4h15v12h-15zM5.8 8.6a1.5 1.5 0 1 0 3 0a1.5 1.5 0 1 0 -3 0M4.8 13.3c.6-2 4.4-2 5 0M12.5 8.3H15M12.5 11.5H15");
    pub const CONNECTIONS: Self = Self("M7.3 2.5v4M12.7 2.5v4M4.8 6.5h10.4V9a5.2 5.2 0 0 1-10.4 0zM10 14.2v3.5");
    pub const IMPORTS: Self = Self("M10 12.5V3M6.3 6.5L10 2.8l3.7 3.7M3 12.5V17h14v-4.5");
    pub const SUPPLIERS: Self = Self("M3.5 14H2V4.5h9.5V14H8M11.5 7.5H15l3 3.3V14h-1.2M3.8 14.7a1.9 1.9 0 1 0 3.8 0a1.9 1.9 0 1 0 -3.8 0M12.7 14.7a1.9 1.9 0 1 0 3.8 0a1.9 1.9 0 1 0 -3.8 0");
    pub const SALES: Self = Self("M2.5 15l4.5-5.5 3.5 3L17.5 4M2.5 17.5h15");
    pub const PERFORMANCE: Self = Self("M4.2 15.7a7.5 7.5 0 1 1 11.6 0zM10 11.5l3.2-4");
    pub const JOURNAL: Self = Self("M4 15.5v-11a2 2 0 0 1 2-2h10v11H6a2 2 0 0 0 0 4h10v-4M7.5 6.5h5");
    pub const RETENTION: Self = Self("M2.5 3.5h15v4h-15zM4 7.5v9h12v-9M8 11h4");
    pub const AUDIT: Self = Self("M10 2.5l6.5 2.3v5c0 3.7-2.6 6.3-6.5 7.7-3.9-1.4-6.5-4-6.5-7.7v-5zM7.3 10l2 2 3.5-4");
    pub const SETTINGS: Self = Self("M3 6h7.5M14.5 6H17M3 14h2.5M9.5 14H17M10.5 6a2 2 0 1 0 4 0a2 2 0 1 0 -4 0M5.5 14a2 2 0 1 0 4 0a2 2 0 1 0 -4 0");
    pub const SETUP: Self = Self("M4.5 17.5V3H16l-2.5 3.7L16 10.5H4.5");
    pub const BOX: Self = Self("M5 3h10a2 2 0 0 1 2 2v10a2 2 0 0 1-2 2H5a2 2 0 0 1-2-2V5a2 2 0 0 1 2-2M7 10h6");
    pub const EXPORT: Self = Self("M10 3v9.5M6.3 9l3.7 3.7L13.7 9M3 12.5V17h14v-4.5");
    pub const SEARCH: Self = Self("M3.2 8.8a5.6 5.6 0 1 0 11.2 0a5.6 5.6 0 1 0 -11.2 0M13 13l4.3 4.3");
    pub const MENU: Self = Self("M3 5h14M3 10h14M3 15h14");
    pub const CROSS: Self = Self("M5 5l10 10M15 5L5 15");
    pub const PLUS: Self = Self("M10 4v12M4 10h12");
    pub const DOWN: Self = Self("M5.5 8l4.5 4.5L14.5 8");
    pub const LEFT: Self = Self("M12 5l-5 5 5 5");
    pub const RIGHT: Self = Self("M8 5l5 5-5 5");
    pub const ASCENDING: Self = Self("M10 16V4M5.5 8.5L10 4l4.5 4.5");
    pub const DESCENDING: Self = Self("M10 4v12M5.5 11.5L10 16l4.5-4.5");
    pub const SORT: Self = Self("M6.5 16V4m-3 3l3-3 3 3M13.5 4v12m-3-3l3 3 3-3");
    pub const CHECK: Self = Self("M4 10.5l4 4 8-9");
    pub const CLOCK: Self = Self("M2.5 10a7.5 7.5 0 1 0 15 0a7.5 7.5 0 1 0 -15 0M10 5.7V10l3 1.8");
    pub const INFO: Self = Self("M2.5 10a7.5 7.5 0 1 0 15 0a7.5 7.5 0 1 0 -15 0M10 9.4V14M10 6.2v.1");
    pub const WARNING: Self = Self("M10 3l8 13.8H2zM10 8.3v3.6M10 14.3v.1");
    pub const ALERT: Self = Self("M2.5 10a7.5 7.5 0 1 0 15 0a7.5 7.5 0 1 0 -15 0M10 6v4.6M10 13.8v.1");
}
