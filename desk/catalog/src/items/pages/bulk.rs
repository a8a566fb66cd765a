//! Sets some fields of many products: the ticked ones, or all that match the list's filters. The preview comes first.

use kit::store::{Connection, params};
use kit::web::flash::Flash;
use kit::web::page::redirect;
use kit::web::request::{Form, Visitor};
use kit::web::{Editor, Field, Head, Reply, card, hidden};
use maud::html;
use stockmesh_desk_core::items::field;
use stockmesh_office_proto::v1::{FieldEdit, ProductEdit, SubmitProductChangeRequest};
use stockmesh_types::{Reason, Reject};

use super::components::{category_options, input, products, tax_input};
use super::list::{self, Filters};
use super::review::{self, FROM, PREVIEWED, Preview, edit};
use crate::items;

pub const ADDRESS: &str = "/items/bulk";
/// Products of one change.
const MOST: usize = 100_000;
const KEEP: &str = "Leave as it is";
/// The entry that clears a field.
const CLEAR: &str = "-";

const FIELDS: [&str; 7] = ["category", "tax_class", "brand", "customs_code", "origin", "weight_grams", "abc_class"];
const STATUSES: [(&str, &str); 5] = [
    ("", KEEP),
    ("active", "Active, which publishes drafts"),
    ("phasing_out", "Phasing out"),
    ("ended", "Archived"),
    ("removed", "Delete drafts"),
];
const STATUS: Field = Field::choice("status", "Status", &STATUSES).hint("Archived items keep their stock and history.");
/// The entries and the number of products of the last preview.
const SEEN: Field = Field::hidden("seen");

async fn chosen(visitor: &Visitor, filters: &Filters) -> Result<Vec<String>, Reject> {
    if visitor.query.get("all").is_empty() {
        return Ok(visitor.query.all("key").map(str::to_owned).collect());
    }
    filters.matching(visitor, MOST + 1).await
}

/// Whether a new status is meant for a variant: ending a product must not publish its drafts.
fn takes(status: &str, before: &str) -> bool {
    match status {
        "active" => true,
        "removed" => before == "draft",
        _ => matches!(before, "active" | "phasing_out"),
    }
}

async fn request(visitor: &Visitor, editor: &Editor, ids: Vec<String>) -> Result<SubmitProductChangeRequest, Reject> {
    let mut shared: Vec<FieldEdit> = Vec::new();
    for name in FIELDS {
        match editor.get(&Field::hidden(name)) {
            "" => {}
            CLEAR => shared.push(edit("", name, "")),
            typed => {
                field(name).map(|known| known.format.read(typed)).transpose().map_err(|reject| reject.field(name))?;
                shared.push(edit("", name, typed));
            }
        }
    }
    let status = editor.text(&STATUS.optional())?;
    if shared.is_empty() && status.is_empty() {
        return Err(Reject::new(Reason::MissingField, "fill in at least one field"));
    }
    let read = move |connection: &Connection| {
        let mut all = Vec::new();
        for product_id in ids {
            let mut edits = shared.clone();
            if !status.is_empty() {
                let sql = "SELECT item, lifecycle FROM catalog_item WHERE product_id = ?1 AND product_id <> '' ORDER BY place";
                connection.each(sql, params![product_id], |row| {
                    if takes(&status, &row.get::<String>("lifecycle")?) {
                        edits.push(edit(&row.get::<String>("item")?, "status", &status));
                    }
                    Ok(())
                })?;
            }
            all.push(ProductEdit { product_id, base_version: None, edits });
        }
        Ok(all)
    };
    let request = review::request(&visitor.locale, editor, visitor.desk.readers.read(read).await?)?;
    Ok(SubmitProductChangeRequest { skip_problems: true, ..request })
}

fn fingerprint(editor: &Editor, count: usize) -> String {
    let names = FIELDS.into_iter().chain([STATUS.name, FROM.name]);
    let typed: Vec<&str> = names.map(|name| editor.get(&Field::hidden(name))).collect();
    format!("{count}|{}", typed.join("|"))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(items::SUBMIT)?;
    let editor = Editor::new(&visitor.locale).with(&STATUS, visitor.query.get("status"));
    let has_entries = !editor.get(&STATUS).is_empty();
    respond(&visitor, &editor, has_entries, None).await
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(items::SUBMIT)?;
    let id = form.request()?;
    // Other products may match by now, so the request can't be built again.
    if review::is_sent(&visitor, &id).await? {
        return Ok(visitor.finish(&items::change_address(&id), Ok(Flash::done("This form was sent already"))));
    }
    let editor = Editor::submitted(&visitor.locale, &form);
    respond(&visitor, &editor, true, editor.is_saved().then_some(id)).await
}

/// Saves under the id `saved` if the visitor has seen the preview of these entries, and shows the form otherwise.
async fn respond(visitor: &Visitor, editor: &Editor, has_entries: bool, saved: Option<String>) -> Reply {
    let (locale, filters) = (&visitor.locale, Filters::load(visitor).await?);
    let ids = chosen(visitor, &filters).await?;
    if ids.is_empty() {
        return Ok(redirect(list::ADDRESS));
    }
    let (count, seen) = (ids.len(), fingerprint(editor, ids.len()));
    let mut preview: Option<Preview> = None;
    if has_entries {
        let saved = saved.filter(|_| editor.get(&SEEN) == seen);
        let refusal = match (request(visitor, editor, ids).await, saved) {
            (Ok(request), Some(id)) => match review::send(visitor, id, request).await {
                Ok(change) => return Ok(review::finish(visitor, &change, list::ADDRESS)),
                Err(reject) => Some(reject),
            },
            (Ok(request), None) => review::preview(visitor, request).await.map(|found| preview = Some(found)).err(),
            (Err(reject), _) => Some(reject),
        };
        refusal.into_iter().for_each(|reject| editor.refuse(reject));
    }
    let categories = category_options(&[("", KEEP), (CLEAR, "No category")], &filters.categories);
    let tax_classes = items::tax_classes(&visitor.client()).await.unwrap_or_default();
    let content = html! {
        (card("New values", html! { div.body {
            p.quiet { "Empty fields stay as they are, and a dash clears a text. Values apply to all variants." }
            div.fields.three {
                (editor.field(&STATUS)) (editor.field(&Field::choice("category", "Category", &categories)))
                (tax_input(editor, &[("", KEEP), (CLEAR, "Standard")], &tax_classes, ""))
                @for name in &FIELDS[2..] { (input(editor, name, KEEP, "")) }
            }
            (review::terms(editor))
            div { button.main[preview.is_none()] name="do" value="preview" { "Preview" } }
        } }))
        @if let Some(Preview { change, outcomes, approvers }) = &preview {
            @let changing = change.products - change.refused;
            (card("Preview", html! {
                p.body {
                    (products(changing)) " will change."
                    @if change.refused > 0 { " Refused: " (products(change.refused)) "." }
                    @if change.unchanged > 0 { " Unchanged: " (products(change.unchanged)) "." }
                }
                (review::refusals(locale, outcomes))
                (review::differences(locale, &filters.categories, outcomes, PREVIEWED))
            }))
            @if changing > 0 {
                @let verb = format!("Change {}", products(changing));
                @let (consequence, button) = review::announcement(locale, editor, approvers, &verb);
                (hidden(&[(SEEN.name, seen.as_str())])) (editor.savebar(&consequence, button))
            }
        }
    };
    let here = visitor.query.address_with(ADDRESS, &[("request", ""), ("list", ""), ("status", "")]);
    let head = Head::new(format!("Change {}", products(count))).line("You see a preview before anything changes.");
    Ok(visitor.page(head, editor.form(&here, content)))
}
