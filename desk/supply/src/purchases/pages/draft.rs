//! The form of a new order or a draft.

use kit::web::flash::Flash;
use kit::web::page::redirect;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Editor, Field, Head, Reply, Tone, card, facts, notice};
use maud::{Html, html};
use stockmesh_desk_core::purchases::{MAX_NOTE, MAX_REFERENCE, is_editable};
use stockmesh_office_proto::v1::{Purchase, PurchaseDraft, PurchaseState, SavePurchaseRequest, Supplier};
use stockmesh_types::Reject;

use super::components::{outcome, state_badge};
use super::sheet::{self, FREIGHT, ITEM, LINES, Sheet, VERSION};
use super::texts as say;
use crate::purchases::{self, Actor, SAVE, commands, quotes};
use crate::suppliers;

pub const ADDRESS: &str = "/purchase-orders/edit";

const SUPPLIER: Field = Field::text("supplier_id", say::SUPPLIER);
const SITE: Field = Field::site("node", say::DELIVER_TO);
const EXPECTED: Field = sheet::EXPECTED.optional().hint(say::EXPECTED_HINT);
pub const REFERENCE: Field = Field::text("supplier_reference", say::REFERENCE).optional().max_length(MAX_REFERENCE);
const NOTE: Field = Field::area("note", say::NOTE, 2).optional().max_length(MAX_NOTE).hint(say::NOTE_HINT);

pub fn link(id: &str) -> String {
    address(ADDRESS, &[("id", id)])
}

async fn sheet_of(visitor: &Visitor, editor: &Editor) -> Result<Sheet, Reject> {
    Sheet::read(visitor, editor, editor.get(&SUPPLIER), editor.get(&SITE), Purchase::default()).await
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SAVE)?;
    let (query, sites) = (&visitor.query, visitor.open_sites(SAVE));
    let editor = match query.get("id").to_owned() {
        id if id.is_empty() => Editor::new(&visitor.locale)
            .with(&SUPPLIER, query.get("supplier"))
            .with(&SITE, if let [only] = sites.as_slice() { only } else { query.get("site") })
            .with_keys(LINES, &ITEM, query.all("key"))
            .with_lines(LINES, &ITEM),
        id => {
            let order = visitor.desk.readers.read(move |connection| purchases::get(connection, &id)).await?;
            if !is_editable(&order) {
                return Ok(redirect(&purchases::link(&order.purchase_order_id)));
            }
            sheet::editor_of(&visitor.locale, &order)?
                .with(&SUPPLIER, order.supplier_id)
                .with(&SITE, order.node)
                .with(&REFERENCE, order.supplier_reference)
                .with(&NOTE, order.note)
        }
    };
    render(&visitor, &editor, &sheet_of(&visitor, &editor).await?).await
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SAVE)?;
    let form = crate::stock::pages::size_grid::applied(&form);
    let submitted = Editor::submitted(&visitor.locale, &form).with_lines(LINES, &ITEM);
    let sheet = sheet_of(&visitor, &submitted).await?;
    let (editor, submit) = (sheet.filled_in(&form, &submitted), form.get("do") == "submit");
    if submit || editor.is_saved() {
        let save = async {
            let request = SavePurchaseRequest {
                request_id: form.request()?,
                purchase_order_id: visitor.query.get("id").to_owned(),
                version: form.number(VERSION.name).unwrap_or(0),
                draft: Some(read(&visitor, &editor, &sheet)?),
                submit,
            };
            commands::save(&visitor.desk, Actor::of(&visitor.client()), request).await
        };
        match save.await {
            Ok(order) => {
                let flash = if submit { outcome(&order) } else { Flash::done(say::DRAFT_SAVED) };
                return Ok(visitor.finish(&purchases::link(&order.purchase_order_id), Ok(flash)));
            }
            Err(reject) => editor.refuse(reject),
        }
    }
    render(&visitor, &editor, &sheet).await
}

fn read(visitor: &Visitor, editor: &Editor, sheet: &Sheet) -> Result<PurchaseDraft, Reject> {
    Ok(PurchaseDraft {
        supplier_id: editor.text(&SUPPLIER)?,
        node: editor.text(&SITE.among(&visitor.open_sites(SAVE)))?,
        expected_date: editor.text(&EXPECTED)?,
        lines: sheet.entries(editor)?,
        freight_minor: sheet.freight_minor(editor)?,
        supplier_reference: editor.text(&REFERENCE)?,
        note: editor.text(&NOTE)?,
    })
}

fn terms_card(visitor: &Visitor, editor: &Editor, supplier: &Supplier) -> Html {
    let minimum = html! { @if supplier.minimum_order_minor > 0 { (visitor.locale.money(supplier.minimum_order_minor, &supplier.currency_code)) } };
    let agreed = facts(&[
        (say::CURRENCY, &supplier.currency_code),
        (say::PAYMENT_TERMS, &say::net_days(supplier.payment_days)),
        (say::MINIMUM, &minimum),
    ]);
    let content = html! {
        @if !supplier.supplier_id.is_empty() { (agreed) }
        div.body { (editor.field(&FREIGHT)) (editor.field(&REFERENCE)) (editor.field(&NOTE)) }
    };
    card(say::TERMS, content)
}

async fn render(visitor: &Visitor, editor: &Editor, sheet: &Sheet) -> Reply {
    let (id, draft) = (visitor.query.get("id"), read(visitor, editor, sheet));
    let preview = sheet::preview(visitor, sheet, move |connection, actor, empty| {
        quotes::priced(connection, actor, empty.clone(), &draft?)
    })
    .await;
    let approved = visitor.desk.readers.read(|connection| Ok(suppliers::choices(connection)?)).await?;
    let mut options: Vec<(&str, &str)> = approved.iter().map(|(id, name)| (id.as_str(), name.as_str())).collect();
    // The first of several suppliers must not be taken unseen.
    if options.len() > 1 && options.iter().all(|(id, _)| *id != editor.get(&SUPPLIER)) {
        options.insert(0, ("", say::CHOOSE));
    }
    let sites = visitor.open_sites(SAVE);
    let fields = [Field::choice(SUPPLIER.name, SUPPLIER.label, &options), SITE.among(&sites), EXPECTED];
    // Lines first, so that the refusal of a line's date does not mark the order's.
    let items = sheet.items_card(editor);
    let needs_approval = preview.as_ref().is_some_and(|preview| preview.needs_approval);
    let content = html! {
        @if options.is_empty() { (notice(Tone::Care, html! { (say::NO_SUPPLIERS) " " a href="/suppliers/new" { (say::ADD_SUPPLIER) } })) }
        div.split {
            div.stack {
                section.card { h2.unseen { (say::DELIVERY) } div.body { div.fields.three { @for field in &fields { (editor.field(field)) } } } }
                (items)
            }
            div.stack { (sheet.totals_card(editor, preview.as_ref())) (terms_card(visitor, editor, &sheet.supplier)) }
        }
        div.savebar {
            p { (say::DRAFT_EFFECT) }
            button name="do" value="save" { (say::SAVE_DRAFT) }
            button.main name="do" value="submit" { @if needs_approval { (say::SUBMIT_FOR_APPROVAL) } @else { (say::SUBMIT) } }
        }
    };
    let head = Head::new(if id.is_empty() { say::NEW } else { id }).badges(state_badge(PurchaseState::Draft, false));
    Ok(visitor.page(head, editor.form(&link(id), content)))
}
