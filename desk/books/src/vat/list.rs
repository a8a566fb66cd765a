//! The list of VAT returns, and the card of the overview that shows what is due.

use desk_base::sales::today;
use kit::web::request::Visitor;
use kit::web::service_client::{ask, soon};
use kit::web::{Cell, Column, Head, Reply, Table, Tone, badge, card_with, link_row, more};
use maud::{Html, html};
use stockmesh_proto::finance::v1::vat_service_client::VatServiceClient;
use stockmesh_proto::finance::v1::{ListVatReturnsRequest, VatReturn, VatReturnState};
use stockmesh_types::Reject;

use super::{LIST, periods, show, texts as say};
use crate::bookkeeping::full_day;

pub const ADDRESS: &str = "/vat";
/// Most returns on the overview.
const MAX_DUE: usize = 5;

/// The latest first.
async fn load(visitor: &Visitor) -> Result<Vec<VatReturn>, Reject> {
    let client = visitor.client();
    let mut returns = soon(ask!(client, finance, VatServiceClient::list_vat_returns, ListVatReturnsRequest::default()))
        .await?
        .returns;
    returns.sort_by(|one, other| other.to_period.cmp(&one.to_period));
    Ok(returns)
}

pub fn status(visitor: &Visitor, head: &VatReturn) -> Html {
    let is_late = !head.due_date.is_empty() && head.due_date < today(&visitor.desk).to_string();
    let (tone, text) = match (head.state(), head.open_minor) {
        (VatReturnState::Unspecified | VatReturnState::Running, _) => (Tone::Neutral, say::RUNNING),
        (VatReturnState::ToFile, _) | (VatReturnState::Filed, 1..) if is_late => (Tone::Stop, say::OVERDUE),
        (VatReturnState::ToFile, _) => (Tone::Care, say::TO_FILE),
        (VatReturnState::Filed, 0) => (Tone::Fine, say::SETTLED),
        (VatReturnState::Filed, 1..) => (Tone::Care, say::UNPAID),
        (VatReturnState::Filed, _) => (Tone::Neutral, say::UNREFUNDED),
    };
    badge(tone, text)
}

fn has_entities(returns: &[VatReturn]) -> bool {
    returns.iter().any(|one| one.entity != returns[0].entity)
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(LIST)?;
    let (locale, returns) = (&visitor.locale, load(&visitor).await?);
    let entity =
        if has_entities(&returns) { Column::new(say::ENTITY, "entity") } else { Column::export_only("entity") };
    let table = Table::<VatReturn>::new()
        .column(say::RETURN, |one| Cell::text(say::title(locale, one)).link(show::link(one)))
        .column(entity, |one| Cell::text(&one.entity))
        .column(say::STATUS, |one| Cell::markup(status(&visitor, one)))
        .column(say::DUE, |one| Cell::text(full_day(locale, &one.due_date)))
        .column(say::TO_PAY, |one| {
            Cell::money(one.owed_minor, &one.currency_code).note(if one.state() == VatReturnState::Filed {
                ""
            } else {
                say::ESTIMATE
            })
        });
    let main = html! { div.card {
        @if returns.is_empty() { p.empty { (say::NO_RETURNS) } } @else { div.list { (table.render(locale, &returns)) } }
    } };
    let actions = html! { @if visitor.client().may(super::rates::RECEIVE) { a.button href=(super::rates::ADDRESS) { (say::ENTER_RATE) } } a.button href=(periods::ADDRESS) { (say::PERIODS) } };
    Ok(visitor.page(Head::new(say::RETURNS).line(say::RETURNS_LINE).actions(actions), main))
}

/// The returns that are not settled, the earliest first; empty for a business that has none.
///
/// # Errors
/// Finance does not answer.
pub async fn due_card(visitor: &Visitor) -> Result<Html, Reject> {
    let (locale, returns) = (&visitor.locale, load(visitor).await?);
    let open = returns.iter().filter(|one| one.state() != VatReturnState::Filed || one.open_minor != 0);
    let mut open: Vec<&VatReturn> = open.take(MAX_DUE).collect();
    open.reverse();
    let row = |one: &VatReturn| {
        let is_filed = one.state() == VatReturnState::Filed;
        let amount = locale.money(if is_filed { one.open_minor } else { one.owed_minor }, &one.currency_code);
        let note = html! {
            (status(visitor, one)) " " @if !is_filed { (say::ESTIMATE) } br;
            @if has_entities(&returns) { (one.entity) ". " }
            @if !one.due_date.is_empty() && one.open_minor >= 0 { (say::due_on(&full_day(locale, &one.due_date))) }
        };
        link_row(&show::link(one), say::title(locale, one), note, html! { (amount) })
    };
    Ok(html! { @if !open.is_empty() {
        (card_with(say::VAT, more(ADDRESS, say::ALL_RETURNS), html! { ul.rows.fill { @for one in open { (row(one)) } } }))
    } })
}
