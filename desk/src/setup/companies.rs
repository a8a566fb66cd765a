//! The companies of a business, and the form for a further one, such as a subsidiary abroad.

use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Editor, Field, Head, Reply, Tone, card, link_row, notice};
use maud::html;
use stockmesh_desk_core::usual_rates;
use stockmesh_office_proto::v1::{BusinessCompany, BusinessEntity, BusinessProfile, UpdateBusinessRequest};
use stockmesh_types::Reject;

use super::change::{self, Part};
use super::forms::{company_fields, or_usual, read_company};
use super::pages::{self, VERSION};
use super::{ADDRESS, CHANGE, COMPANIES, SHOW, texts as say};

const CURRENCY: Field =
    Field::text("currency_code", say::CURRENCY).optional().max_length(3).hint(say::ENTITY_CURRENCY_HINT);

fn page(visitor: &Visitor, business: &BusinessProfile, editor: &Editor) -> Reply {
    let (id, allowed) = (visitor.query.get("id"), Part::Company.check(&visitor.client()));
    let row = |href: &str, company: &Option<BusinessCompany>, currency: &str| {
        let BusinessCompany { name, address, .. } = company.clone().unwrap_or_default();
        link_row(href, name, visitor.locale.country(&address.unwrap_or_default().country_code), currency)
    };
    let companies = html! { ul.rows {
        (row(&format!("{ADDRESS}/company"), &business.company, &business.currency_code))
        @for entity in &business.entities { (row(&address(COMPANIES, &[("id", &entity.legal_entity)]), &entity.company, &entity.currency_code)) }
    } };
    let (title, button) =
        if id.is_empty() { (say::NEW_COMPANY, say::ADD_COMPANY) } else { (say::EDIT_COMPANY, say::SAVE) };
    let fields = html! { div.body { (editor.field(&VERSION)) @for field in company_fields().chain([CURRENCY]) { (editor.field(&field)) } } };
    let form = html! { div.narrow { (card(title, fields)) } (editor.savebar(say::COMPANY_EFFECT, button)) };
    let main = html! {
        @if business.currency_code.is_empty() {
            (notice(Tone::Info, html! { a href={ (ADDRESS) "/company" } { (say::step("company").2) } }))
        } @else {
            div.narrow { (card(say::COMPANIES, companies)) }
            @match allowed {
                Ok(()) => { (editor.form(&address(COMPANIES, &[("id", id)]), form)) }
                Err(reject) => { (notice(Tone::Neutral, reject.message)) }
            }
        }
    };
    let back = html! { a.button href=(ADDRESS) { (say::CONTINUE) } };
    Ok(visitor.page(Head::new(say::COMPANIES).line(say::COMPANIES_HELP).actions(back), main))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let business = change::business(&visitor.desk).await?;
    if business.changing {
        return Ok(pages::after_restart(&visitor));
    }
    let mut editor = Editor::new(&visitor.locale).with(&VERSION, business.version.to_string());
    let chosen = business.entities.iter().find(|entity| entity.legal_entity == visitor.query.get("id"));
    for (name, value) in chosen.map(change::entity_values).unwrap_or_default() {
        editor = editor.with(&Field::hidden(name), value);
    }
    page(&visitor, &business, &editor)
}

async fn set(visitor: &Visitor, editor: &Editor) -> Result<BusinessProfile, Reject> {
    let company = read_company(editor)?;
    let usual = company.address.as_ref().and_then(|address| usual_rates::country(&address.country_code));
    let currency_code = or_usual(editor, &CURRENCY, usual.map(|usual| usual.currency_code))?.to_uppercase();
    let entity =
        BusinessEntity { legal_entity: visitor.query.get("id").to_owned(), company: Some(company), currency_code };
    let request =
        UpdateBusinessRequest { base_version: pages::seen_version(editor), entity: Some(entity), ..Default::default() };
    change::change(&visitor.client(), request).await.map_err(|reject| {
        let field = reject.field.trim_start_matches("entity.").to_owned();
        reject.field(field)
    })
}

pub async fn save(visitor: Visitor, form: Form) -> Reply {
    visitor.may(CHANGE)?;
    Part::Company.check(&visitor.client())?;
    let editor = Editor::submitted(&visitor.locale, &form);
    let reject = match set(&visitor, &editor).await {
        Ok(business) if business.changing => return Ok(pages::finish(&visitor, &business, Flash::done(say::SAVED))),
        Ok(_) => return Ok(visitor.finish(COMPANIES, Ok(Flash::done(say::SAVED)))),
        Err(reject) => reject,
    };
    let business = change::business(&visitor.desk).await?;
    page(&visitor, &business, &pages::refused(editor, reject, pages::settled_version(&business)))
}
