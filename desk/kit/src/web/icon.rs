//! Line icons on a grid of 20 by 20. They are decoration: a word or a label always stands beside them.

#![allow(missing_docs, reason = "the names say it all")]

use maud::{Markup, Render, html};

/// An icon, as the data of an SVG path.
#[derive(Clone, Copy, Debug)]
pub struct Icon(&'static str);

impl Render for Icon {
    fn render(&self) -> Markup {
        html! { svg.icon viewBox="0 0 20 20" aria-hidden="true" { path d=(self.0) {} } }
    }
}

#[rustfmt::skip]
impl Icon {
    pub const TODAY: Self = Self("M2.5 11l2.5-7h10l2.5 7v5.5h-15zM2.5 11H7l1 2h4l1-2h4.5");
    pub const ORDERS: Self = Self("M4.5 7h11l1 10.5h-13zM7.3 9.5v-4a2.7 2.7 0 0 1 5.4 0v4");
    pub const PRICES: Self = Self("M3 3h6.6l8 8-6.6 6.6-8-8zM6.8 6.8h.1");
    pub const SITES: Self = Self("M2.5 8l1.7-4.7h11.6L17.5 8zM4 8v9h12V8M8.2 17v-5h3.6v5");
    pub const BOOKS: Self = Self("M4 9h12v8.3H4zM6.7 9V6a3.3 3.3 0 0 1 6.6 0v3");
    pub const MAIL: Self = Self("M2.5 4.5h15v11h-15zM2.5 5l7.5 6 7.5-6");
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
