//! The letterhead of each legal entity, and its form. The form and the method are checked by the same fields.

use axum::response::Response;
use desk_base::sites;
use desk_catalog::items;
use kit::Desk;
use kit::store::{Connection, StoreError, audit, columns, params};
use kit::web::flash::Flash;
use kit::web::request::{Visitor, address};
use kit::web::upload::Upload;
use kit::web::{Editor, Field, Head, Reply, card};
use maud::html;
use prost::Message;
use stockmesh_office_proto::v1::Letterhead;
use stockmesh_proto::desk::v1::PostalAddress;
use stockmesh_types::{Principal, Reason, Reject};

use super::{Document, SET_LETTERHEAD, texts as say};
use crate::purchases;

pub const MIGRATION: &str = "
CREATE TABLE letterhead (
    legal_entity TEXT PRIMARY KEY,
    body BLOB NOT NULL                 -- stockmesh.office.v1.Letterhead, its logo as JPEG
) STRICT;
";

/// It is opened from an order, which names the entity and serves as a preview.
pub const ADDRESS: &str = "/purchase-orders/letterhead";
const MAX_LOGO_BYTES: usize = 2 << 20;
const LOGO_PIXELS: u32 = 900;
const MAX_STREET_LINES: usize = 4;

const FIELDS: [Field; 11] = [
    Field::text("name", "Company name"),
    Field::area("address.lines", "Street", 2).optional().max_length(200),
    Field::text("address.city", "Town").optional(),
    Field::text("address.postal_code", "Postcode").optional(),
    Field::text("address.region", "County or state").optional(),
    Field::country("address.country_code", "Country").optional(),
    Field::text("vat_number", "VAT number").optional(),
    Field::text("company_number", "Company number").optional(),
    Field::text("email", "E-mail").optional().hint("Suppliers' replies go here."),
    Field::text("phone", "Phone").optional(),
    Field::area("terms", "Standard terms", 5).optional().max_length(4_000).hint("Printed at the end of every order."),
];
const LOGO: Field =
    Field::upload("logo", "New logo", ".png,.jpg,.jpeg,.webp").optional().hint("PNG, JPEG or WebP, up to 2 MiB.");
const REMOVE_LOGO: Field = Field::checkbox("remove_logo", "Remove the current logo");

/// The values of [`FIELDS`].
fn values(letterhead: &Letterhead) -> [String; 11] {
    let Letterhead { name, address, vat_number, company_number, email, phone, terms, logo: _ } = letterhead.clone();
    let PostalAddress { lines, city, postal_code, region, country_code } = address.unwrap_or_default();
    [name, lines.join("\n"), city, postal_code, region, country_code, vat_number, company_number, email, phone, terms]
}

fn entered(editor: &Editor, logo: Vec<u8>) -> Letterhead {
    let [name, street, city, postal_code, region, country_code, vat_number, company_number, email, phone, terms] =
        FIELDS.map(|field| editor.get(&field).to_owned());
    let address = Some(PostalAddress {
        lines: street.lines().map(str::to_owned).collect(),
        city,
        postal_code,
        region,
        country_code,
    });
    Letterhead { name, address, vat_number, company_number, email, phone, terms, logo }
}

fn editor_of(desk: &Desk, letterhead: &Letterhead) -> Editor {
    FIELDS
        .iter()
        .zip(values(letterhead))
        .fold(Editor::new(&desk.locale()), |editor, (field, value)| editor.with(field, value))
}

pub fn find(connection: &Connection, legal_entity: &str) -> Result<Option<Letterhead>, StoreError> {
    connection.optional_with("SELECT body FROM letterhead WHERE legal_entity = ?1", params![legal_entity], |row| {
        row.message("body")
    })
}

pub fn all(connection: &Connection) -> Result<Vec<Letterhead>, StoreError> {
    connection.all_with("SELECT body FROM letterhead ORDER BY legal_entity", params![], |row| row.message("body"))
}

async fn checked(desk: &Desk, letterhead: Letterhead) -> Result<Letterhead, Reject> {
    let invalid = |field: &str, why: &str| Reject::new(Reason::InvalidValue, why).field(field);
    let editor = editor_of(desk, &letterhead);
    FIELDS.iter().try_for_each(|field| editor.text(field).map(drop))?;
    let mut letterhead = entered(&editor, letterhead.logo);
    if letterhead.address.as_ref().is_some_and(|address| address.lines.len() > MAX_STREET_LINES) {
        return Err(invalid("address.lines", say::TOO_MANY_LINES));
    }
    if !letterhead.email.is_empty() && letterhead.email.parse::<lettre::Address>().is_err() {
        return Err(invalid("email", say::NO_EMAIL));
    }
    if !letterhead.logo.is_empty() {
        items::check_picture(&letterhead.logo).map_err(|why| invalid("logo", &why))?;
        let picture = Some(std::mem::take(&mut letterhead.logo)).filter(|picture| picture.len() <= MAX_LOGO_BYTES);
        let jpeg = tokio::task::spawn_blocking(move || items::shrink(&picture?, LOGO_PIXELS).ok()).await;
        letterhead.logo = jpeg.ok().flatten().ok_or_else(|| invalid("logo", say::NO_PICTURE))?;
    }
    Ok(letterhead)
}

pub async fn set(desk: &Desk, by: Principal, legal_entity: String, letterhead: Letterhead) -> Result<(), Reject> {
    let letterhead = checked(desk, letterhead).await.map_err(|reject| reject.within("letterhead"))?;
    if sites::list(desk).await?.iter().all(|site| site.legal_entity != legal_entity) {
        return Err(Reject::new(Reason::InvalidValue, say::NO_ENTITY).field("legal_entity"));
    }
    let store = move |connection: &Connection| {
        let before = find(connection, &legal_entity)?.unwrap_or_default();
        let [before, after] = [&before, &letterhead]
            .map(|of| values(of).into_iter().filter(|value| !value.is_empty()).collect::<Vec<_>>().join(", "));
        connection.upsert(
            "letterhead",
            &["legal_entity"],
            columns! { legal_entity, body: letterhead.encode_to_vec() },
        )?;
        Ok(audit::record_changes(connection, &by, "letterhead.set", &legal_entity, &[("text", &before, &after)])?)
    };
    desk.writer.run(store).await
}

fn page(visitor: &Visitor, document: &Document, editor: &Editor) -> Response {
    let fields = html! { div.body {
        @for field in &FIELDS { (editor.field(field)) }
        (editor.field(&LOGO))
        @if !document.letterhead.logo.is_empty() { (editor.field(&REMOVE_LOGO)) }
    } };
    let content =
        html! { div.narrow { (card(say::COMPANY, fields)) } (editor.savebar(say::LETTERHEAD_EFFECT, say::SAVE)) };
    visitor
        .page(Head::new(say::LETTERHEAD), editor.form(&address(ADDRESS, &[("id", &document.content.number)]), content))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SET_LETTERHEAD)?;
    let document = Document::load(&visitor.desk, visitor.query.get("id")).await?;
    Ok(page(&visitor, &document, &editor_of(&visitor.desk, &document.letterhead)))
}

pub async fn save(visitor: Visitor, Upload { file, form, .. }: Upload) -> Reply {
    visitor.may(SET_LETTERHEAD)?;
    let document = Document::load(&visitor.desk, visitor.query.get("id")).await?;
    let (editor, by) = (Editor::submitted(&visitor.locale, &form), visitor.credentials.caller.principal().clone());
    let logo = if file.is_empty() && !editor.is_ticked(&REMOVE_LOGO) { document.letterhead.logo.clone() } else { file };
    match set(&visitor.desk, by, document.legal_entity.clone(), entered(&editor, logo)).await {
        Ok(()) => {
            Ok(visitor.finish(&purchases::link(&document.content.number), Ok(Flash::done(say::LETTERHEAD_SAVED))))
        }
        Err(reject) => {
            let field = reject.field.trim_start_matches("letterhead.").to_owned();
            editor.refuse(reject.field(field));
            Ok(page(&visitor, &document, &editor))
        }
    }
}
