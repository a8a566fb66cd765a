//! The form that amends an open order.

use kit::web::flash::Flash;
use kit::web::page::redirect;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Editor, Field, Head, Reply, card};
use maud::html;
use stockmesh_desk_core::purchases::amendment::amended;
use stockmesh_desk_core::purchases::{MAX_NOTE, is_open, line_of};
use stockmesh_office_proto::v1::{AmendPurchaseRequest, Purchase, PurchaseLineEntry};
use stockmesh_types::Reject;

use super::components::outcome;
use super::sheet::{self, EXPECTED, FREIGHT, ITEM, LINES, Sheet, VERSION};
use super::texts as say;
use crate::purchases::{self, AMEND, Actor, commands, quotes};

pub const ADDRESS: &str = "/purchase-orders/amend";
pub const REASON: Field = Field::text("reason", say::REASON).optional().max_length(MAX_NOTE);
const REPRICES: Field = Field::checkbox("reprices", say::REPRICES).hint(say::REPRICES_HINT);
const BY_SUPPLIER: Field = Field::checkbox("by_supplier", say::BY_SUPPLIER).hint(say::BY_SUPPLIER_HINT);

pub fn link(id: &str) -> String {
    address(ADDRESS, &[("id", id)])
}

async fn load(visitor: &Visitor) -> Result<Purchase, Reject> {
    Ok(commands::show(&visitor.desk, visitor.query.get("id").to_owned()).await?.purchase.unwrap_or_default())
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(AMEND)?;
    let order = load(&visitor).await?;
    if !is_open(&order) {
        return Ok(redirect(&purchases::link(&order.purchase_order_id)));
    }
    let editor = sheet::editor_of(&visitor.locale, &order)?;
    render(&visitor, &editor, &Sheet::read(&visitor, &editor, &order.supplier_id, &order.node, order.clone()).await?)
        .await
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(AMEND)?;
    let form = crate::stock::pages::size_grid::applied(&form);
    let (order, submitted) =
        (load(&visitor).await?, Editor::submitted(&visitor.locale, &form).with_lines(LINES, &ITEM));
    let sheet = Sheet::read(&visitor, &submitted, &order.supplier_id, &order.node, order.clone()).await?;
    let editor = sheet.filled_in(&form, &submitted);
    if editor.is_saved() {
        let save = async {
            // The request is worked out from the order as it stands, so that of a double click would differ from the first.
            if commands::was_carried_out(&visitor.desk, form.request()?).await? {
                return Ok(Flash::done(say::SENT_BEFORE));
            }
            let request = AmendPurchaseRequest { request_id: form.request()?, ..read(&editor, &sheet)? };
            commands::amend(&visitor.desk, Actor::of(&visitor.client()), request).await.map(|order| outcome(&order))
        };
        match save.await {
            Ok(flash) => return Ok(visitor.finish(&purchases::link(&order.purchase_order_id), Ok(flash))),
            Err(reject) => editor.refuse(reject),
        }
    }
    render(&visitor, &editor, &sheet).await
}

fn read(editor: &Editor, sheet: &Sheet) -> Result<AmendPurchaseRequest, Reject> {
    let (order, expected_date, mut lines) = (&sheet.standing, editor.text(&EXPECTED)?, sheet.entries(editor)?);
    // In a request an empty date is unchanged. Here it means the order's.
    for entry in lines.iter_mut().filter(|entry| entry.expected_date.is_empty()) {
        if line_of(order, entry.line).is_some_and(|old| !old.expected_date.is_empty()) {
            entry.expected_date.clone_from(&expected_date);
        }
    }
    for old in &order.lines {
        if lines.iter().all(|entry| entry.line != old.line) {
            lines.push(PurchaseLineEntry { line: old.line, quantity: 0, ..Default::default() });
        }
    }
    Ok(AmendPurchaseRequest {
        request_id: String::new(),
        purchase_order_id: order.purchase_order_id.clone(),
        version: editor.get(&VERSION).parse().unwrap_or(0),
        expected_date,
        lines,
        freight_minor: Some(sheet.freight_minor(editor)?),
        reason: editor.text(&REASON)?,
        reprices_received: editor.is_ticked(&REPRICES),
        by_supplier: editor.is_ticked(&BY_SUPPLIER),
    })
}

async fn render(visitor: &Visitor, editor: &Editor, sheet: &Sheet) -> Reply {
    let (order, request) = (&sheet.standing, read(editor, sheet));
    let preview = sheet::preview(visitor, sheet, move |connection, actor, order| {
        Ok(amended(order, &quotes::priced_amendment(connection, actor, order, &request?)?)?)
    });
    let preview = preview.await;
    let content = html! {
        div.split {
            (sheet.items_card(editor))
            div.stack {
                (sheet.totals_card(editor, preview.as_ref()))
                (card(say::TERMS, html! { div.body { @for field in [EXPECTED, FREIGHT, REASON, BY_SUPPLIER] { (editor.field(&field)) }
                    @if order.lines.iter().any(|line| line.received > 0) { (editor.field(&REPRICES)) } } }))
            }
        }
        (editor.savebar(say::AMEND_EFFECT, say::SUBMIT_AMENDMENT))
    };
    let head = Head::new(say::amend(&order.purchase_order_id))
        .line(say::route(&sheet.supplier.name, &visitor.locale.site(&order.node)));
    Ok(visitor.page(head, editor.form(&link(&order.purchase_order_id), content)))
}
