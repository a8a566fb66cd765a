//! Pages of promotions: the list, the form, and a promotion's results, margins, test basket and codes.
//!
//! Must not know: how a discount or a margin is computed.

mod codes;
mod description;
mod detail;
mod form;
mod form_fields;
mod list;
mod margins;
mod products;
mod results;
mod test_basket;

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use kit::web::Icon;
use kit::web::page::Destination;
use kit::{Capability, Desk};

use crate::promotions::{PAGE, READ};

const DESTINATIONS: &[Destination] = &[
    Destination {
        path: list::ADDRESS,
        title: "Promotions",
        icon: Icon::PROMOTIONS,
        group: "Catalogue",
        method: READ,
        rank: 41,
    },
    Destination {
        path: margins::SETTING,
        title: "Minimum margin",
        icon: Icon::PROMOTIONS,
        group: "Settings",
        method: margins::SET,
        rank: 89,
    },
];

pub struct PromotionPages;

impl Capability for PromotionPages {
    fn name(&self) -> &'static str {
        "promotion_pages"
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new()
            .route(list::ADDRESS, get(list::show))
            .route(PAGE, get(detail::show).post(detail::act))
            .route(form::ADDRESS, get(form::show).post(form::submit))
            .route(margins::ADDRESS, get(margins::show))
            .route(margins::SETTING, get(margins::show_setting).post(margins::save_setting))
            .route(test_basket::ADDRESS, get(test_basket::show).post(test_basket::submit))
            .route(codes::ADDRESS, get(codes::show).post(codes::submit))
            .route(results::SHOP_CODES, get(results::show_shop_codes))
            .with_state(Arc::clone(desk))
    }

    fn purpose(&self, path: &str) -> Option<&'static str> {
        (path == margins::SETTING).then_some("The margin below which a price or promotion needs approval")
    }

    fn destinations(&self) -> &'static [Destination] {
        DESTINATIONS
    }
}
