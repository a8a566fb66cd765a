//! Pages of planning: proposals, an item's forecast, risks, rules and settings. They call the methods of `planning`.
//!
//! Must not know: the tables of planning, or how a quantity is computed.

mod accepted;
mod forecast;
mod groups;
mod item;
mod proposals;
mod risks;
mod rule;
mod rules;
mod settings;
mod texts;

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use kit::web::locale::Locale;
use kit::web::page::Destination;
use kit::web::request::Visitor;
use kit::web::{Cell, Field, Icon, tabs};
use kit::{Capability, Desk};
use maud::{Html, html};

use self::texts as say;
use crate::planning::READ;

const SITE: Field = Field::site("site", say::SITE);

const DESTINATIONS: &[Destination] = &[Destination {
    path: groups::ADDRESS,
    title: say::PLANNING,
    icon: Icon::PLANNING,
    group: say::PURCHASING,
    method: READ,
    rank: 44,
}];

pub struct PlanningPages;

impl Capability for PlanningPages {
    fn name(&self) -> &'static str {
        "planning_pages"
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new()
            .route(groups::ADDRESS, get(groups::show).post(groups::submit))
            .route(proposals::ADDRESS, get(proposals::show).post(proposals::submit))
            .route(accepted::ADDRESS, get(accepted::show))
            .route(item::ADDRESS, get(item::show).post(item::submit))
            .route(risks::ADDRESS, get(risks::show))
            .route(rules::ADDRESS, get(rules::show))
            .route(rule::ADDRESS, get(rule::show).post(rule::submit))
            .route(settings::ADDRESS, get(settings::show).post(settings::submit))
            .route(settings::SITE_ADDRESS, get(settings::show_site).post(settings::submit_site))
            .with_state(Arc::clone(desk))
    }

    fn destinations(&self) -> &'static [Destination] {
        DESTINATIONS
    }
}

fn sections(visitor: &Visitor) -> Html {
    let links = [
        (groups::ADDRESS, say::PROPOSALS),
        (risks::ADDRESS, say::RISKS),
        (rules::ADDRESS, say::RULES),
        (settings::ADDRESS, say::SETTINGS),
    ];
    let current = links.iter().position(|(path, _)| *path == visitor.path).unwrap_or(0);
    tabs(say::PLANNING, &links.map(|(path, title)| (path.to_owned(), title)), current)
}

fn edit_button(href: Option<String>, subject: &str) -> Cell {
    Cell::markup(
        html! { @if let Some(href) = href { a.button href=(href) { (say::EDIT) span.unseen { " " (subject) } } } },
    )
}

/// An amount in the company's currency, in which 0 means that the item has no known cost.
fn value(locale: &Locale, minor: i64) -> String {
    if minor == 0 { "–".to_owned() } else { locale.money(minor, locale.currency()) }
}

/// A number for an optional field, in which 0 is empty.
fn unless_zero(number: impl Into<i64>) -> String {
    Some(number.into()).filter(|number| *number != 0).map(|number| number.to_string()).unwrap_or_default()
}
