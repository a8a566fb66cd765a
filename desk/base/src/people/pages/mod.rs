//! Pages: signing in, Settings → People, one's own account, and the audit log.

mod account;
pub mod audit;
mod list;
mod new;
mod password;
mod reveal;
mod roles;
mod second_factor;
mod sign_in;
mod welcome;

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use kit::Desk;
use kit::web::locale::Locale;
use kit::web::page::Destination;
use kit::web::request::address;
use kit::web::{Editor, Field, Icon};
use maud::Html;

use super::accounts::SET_PASSWORD;
use super::texts as say;

const PEOPLE: &str = "/settings/people";
const NEW: &str = "/settings/people/new";
const ACCOUNT: &str = "/settings/people/account";
const OWN_ACCOUNT: &str = "/account";
const WELCOME: &str = "/welcome";
const AUDIT: &str = "/settings/audit";

/// Methods behind the pages. All that change an account have the callers of `UpdateAccount`.
const SHOW: &str = "stockmesh.office.v1.PeopleService/ListPeople";
const CHANGE: &str = "stockmesh.office.v1.PeopleService/UpdateAccount";
const CHANGE_OWN: &str = "stockmesh.office.v1.PeopleService/ChangeOwnPassword";
const SHOW_AUDIT: &str = "stockmesh.office.v1.AuditService/ListAuditEntries";

pub const DESTINATIONS: &[Destination] = &[
    Destination { path: PEOPLE, title: say::PEOPLE, icon: Icon::PEOPLE, group: say::SETTINGS, method: SHOW, rank: 81 },
    Destination {
        path: AUDIT,
        title: say::AUDIT,
        icon: Icon::AUDIT,
        group: say::SETTINGS,
        method: SHOW_AUDIT,
        rank: 86,
    },
];

pub fn routes(desk: &Arc<Desk>) -> Router {
    Router::new()
        .route(PEOPLE, get(list::show))
        .route(NEW, get(new::show).post(new::submit))
        .route(ACCOUNT, get(account::show).post(account::act))
        .route(OWN_ACCOUNT, get(password::show_own).post(password::change_own))
        .route(SET_PASSWORD, get(password::open_link).post(password::use_link))
        .route(WELCOME, get(welcome::show).post(welcome::submit))
        .route(AUDIT, get(audit::show))
        .with_state(Arc::clone(desk))
        .merge(sign_in::routes(desk))
        .merge(second_factor::routes(desk))
}

fn account_address(name: &str) -> String {
    address(ACCOUNT, &[("name", name)])
}

/// A password or PIN in a form that keeps no entries.
fn secret_field(name: &str, label: &str, autocomplete: &str, hint: &str) -> Html {
    Editor::new(&Locale::default()).field(&Field::password(name, label).autocomplete(autocomplete).hint(hint))
}
