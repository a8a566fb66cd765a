//! The form of each legal entity's financial year and VAT periods.

use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::service_client::{ask, soon};
use kit::web::{Editor, Field, Head, Reply, card, tabs};
use maud::html;
use stockmesh_proto::feed::v1::FiscalCalendar;
use stockmesh_proto::finance::v1::vat_service_client::VatServiceClient;
use stockmesh_proto::finance::v1::{ListFiscalCalendarsRequest, SetFiscalCalendarRequest};
use stockmesh_types::Reject;

use super::{FILE, LIST, list, texts as say};
use crate::reports::MONTHS;

pub const ADDRESS: &str = "/vat/periods";
const ENTITY: Field = Field::hidden("entity");
const YEAR: Field = Field::choice("year", say::YEAR_START, MONTHS);
const PERIODS: Field = Field::choice("periods", say::VAT_PERIODS, say::VAT_PERIOD_CHOICES);

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(LIST)?;
    let client = visitor.client();
    let calendars = soon(ask!(client, finance, VatServiceClient::list_fiscal_calendars, ListFiscalCalendarsRequest {}))
        .await?
        .calendars;
    let at = calendars.iter().position(|one| one.entity == visitor.query.get(ENTITY.name)).unwrap_or(0);
    let Some(FiscalCalendar { entity, year_first_month, vat_months, vat_first_month }) = calendars.get(at) else {
        return Ok(visitor.page(Head::new(say::PERIODS).line(say::NO_ENTITY), html! {}));
    };
    let periods = format!("{vat_months} {}", (vat_first_month - 1) % vat_months + 1);
    let editor = Editor::new(&visitor.locale)
        .with(&ENTITY, entity)
        .with(&YEAR, year_first_month.to_string())
        .with(&PERIODS, periods);
    let links: Vec<(String, &str)> =
        calendars.iter().map(|one| (address(ADDRESS, &[(ENTITY.name, &one.entity)]), &*one.entity)).collect();
    let fields = html! { div.body { @for field in [ENTITY, YEAR, PERIODS] { (editor.field(&field)) } } };
    let content = html! {
        div.narrow { (card(say::PERIODS, fields)) }
        @if client.may(FILE) { (editor.savebar(say::PERIODS_NOTE, say::SAVE)) }
    };
    let main = html! { @if links.len() > 1 { (tabs(say::ENTITY, &links, at)) } (editor.form(ADDRESS, content)) };
    Ok(visitor.page(Head::new(say::PERIODS), main))
}

async fn set(visitor: &Visitor, form: &Form) -> Result<Flash, Reject> {
    let (client, editor) = (visitor.client(), Editor::submitted(&visitor.locale, form));
    let numbers = format!("{} {}", editor.text(&YEAR)?, editor.text(&PERIODS)?);
    let mut numbers = numbers.split(' ').map(|number| number.parse().unwrap_or_default());
    let [year_first_month, vat_months, vat_first_month] = std::array::from_fn(|_| numbers.next().unwrap_or_default());
    let calendar =
        Some(FiscalCalendar { entity: editor.text(&ENTITY)?, year_first_month, vat_months, vat_first_month });
    let message = SetFiscalCalendarRequest { request_id: form.request()?, calendar, person: client.person() };
    ask!(client, finance, VatServiceClient::set_fiscal_calendar, message).await.map(|_| Flash::done(say::SAVED))
}

pub async fn save(visitor: Visitor, form: Form) -> Reply {
    visitor.may(FILE)?;
    Ok(visitor.finish(list::ADDRESS, set(&visitor, &form).await))
}
