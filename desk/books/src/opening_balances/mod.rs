//! Opening balances, for a business that has traded before: an old system's trial balance, and the bills and invoices that are still open.
//!
//! Each becomes an ordinary document against the account of opening balances, as in `move-in`, and takes the same approval.
//! Must not know: posting rules.

mod booked;
mod documents;
mod texts;
mod trial_balance;

use std::sync::Arc;

use axum::Router;
use axum::routing::{get, post};
use kit::web::request::Visitor;
use kit::web::{Editor, Field, Head, Reply, card, link_row, tabs};
use kit::{Capability, Desk};
use maud::{Html, html};
use stockmesh_types::Reject;

use self::booked::Booked;
use self::texts as say;
use crate::bookkeeping::{CURRENCY, Chart, ENTITY, may, today};

const METHOD: &str = "stockmesh.finance.v1.JournalService/PrepareJournal";
const DATE: Field = Field::date("date", say::DATE).hint(say::DATE_HINT).path("posting_date");
const TABS: [(&str, &str); 3] = [
    (trial_balance::ADDRESS, say::BALANCES),
    (documents::BILLS, say::OPEN_BILLS),
    (documents::INVOICES, say::OPEN_INVOICES),
];

pub struct OpeningBalances;

impl Capability for OpeningBalances {
    fn name(&self) -> &'static str {
        "opening_balances"
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new()
            .route(trial_balance::ADDRESS, get(trial_balance::show).post(trial_balance::submit))
            .route(trial_balance::UPLOAD, post(trial_balance::upload))
            .route(documents::BILLS, get(documents::show).post(documents::submit))
            .route(documents::INVOICES, get(documents::show).post(documents::submit))
            .with_state(Arc::clone(desk))
    }
}

/// The card of Set-up that leads here; empty for people who keep no books.
pub fn pointer(visitor: &Visitor) -> Html {
    let rows = html! {
        ul.rows {
            (link_row("/bank", say::BANK, say::BANK_NOTE, ""))
            @for ((path, label), note) in TABS.into_iter().zip(say::TAB_NOTES) { (link_row(path, label, note, "")) }
        }
    };
    html! { @if may(visitor, METHOD) { (card(say::TITLE, rows)) } }
}

/// A form with the day and books of the last entry, which the address carries along, and the trial balance that these books have.
async fn new_form(visitor: &Visitor, chart: &Chart) -> Result<(Editor, Booked), Reject> {
    let or = |field: &Field<'_>, usual: String| {
        Some(visitor.query.get(field.name).to_owned()).filter(|given| !given.is_empty()).unwrap_or(usual)
    };
    let (entity, currency) = (or(&ENTITY, chart.first_entity()), or(&CURRENCY, chart.usual_currency(&visitor.locale)));
    let booked = Booked::load(visitor, &entity, &currency).await?;
    let date = or(&DATE, if booked.date.is_empty() { today(visitor) } else { booked.date.clone() });
    Ok((Editor::new(&visitor.locale).with(&DATE, date).with(&ENTITY, entity).with(&CURRENCY, currency), booked))
}

fn books_fields(editor: &Editor, chart: &Chart) -> Html {
    html! { div.fields.three { @for field in [DATE, chart.entity_field(), CURRENCY] { (editor.field(&field)) } } (chart.datalists()) }
}

fn page(visitor: &Visitor, path: &str, content: Html) -> Reply {
    let current = TABS.iter().position(|(known, _)| *known == path).unwrap_or(0);
    let links = TABS.map(|(path, label)| (path.to_owned(), label));
    Ok(visitor.page(
        Head::new(say::TITLE).line(say::TAB_NOTES[current]),
        html! { (tabs(say::TITLE, &links, current)) (content) },
    ))
}
