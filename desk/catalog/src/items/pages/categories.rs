//! The list of categories, and the form of one with the attributes that it asks for.

use kit::keys::hex;
use kit::store::{Connection, params};
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Cell, Column, Editor, Field, Head, List, Reply, Table, card, export_menu};
use maud::html;
use prost::Message as _;
use ring::digest::{SHA256, digest};
use stockmesh_office_proto::v1::{Category, CategoryAttribute, SetCategoryRequest};
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject};

use super::components::{all_categories, category_options, counted, sections};
use super::list;
use crate::items;

pub const LIST_ADDRESS: &str = "/items/categories";
pub const ADDRESS: &str = "/items/category";
const MAX_ATTRIBUTES: usize = 50;
/// Empty rows for further attributes.
const SPARE: usize = 3;

const LIST: List =
    List { views: &[], filters: &[(Field::search("q", "Filter categories"), "")], empty: "No categories yet" };
const ID: Field = Field::hidden("id");
/// The fingerprint of the category that the form began with.
const WAS: Field = Field::hidden("was");
const NAME: Field = Field::text("name", "Name").max_length(100).path("category.name");
const PARENT: Field = Field::hidden("parent");

pub async fn list(visitor: Visitor) -> Reply {
    visitor.may(items::SHOW)?;
    let read = |connection: &Connection| {
        let mut rows: Vec<(Category, i64)> = Vec::new();
        for category in items::categories(connection)? {
            let sql = "SELECT count(*) FROM item_product WHERE category_id = ?1";
            let count = connection.one(sql, params![category.category_id])?;
            rows.push((category, count));
        }
        Ok(rows)
    };
    let (rows, may_edit) = (visitor.desk.readers.read(read).await?, visitor.client().may(items::SET_CATEGORY));
    let line = format!(
        "{}. Each also asks for the attributes of those above it.",
        counted(rows.len(), "category", "categories")
    );
    let link = |path: &str, category: &Category| address(path, &[("category", category.category_id.as_str())]);
    let table = Table::<(Category, i64)>::new()
        .column(Column::new("Category", "category").sort("category"), |(category, _)| {
            Cell::text(&category.path).link(link(if may_edit { ADDRESS } else { list::ADDRESS }, category))
        })
        .column("Attributes", |(category, _)| {
            Cell::text(category.attributes.iter().map(|one| one.name.as_str()).collect::<Vec<_>>().join(", "))
        })
        .column(Column::new("Products", "products").sort("products"), |(category, count)| {
            Cell::number(*count).link(link(list::ADDRESS, category))
        });
    let page = LIST.open(&visitor, table)?;
    let rows = page.matching(rows);
    if page.is_export() {
        return page.export_rows("categories", &rows).await;
    }
    let new = html! { @if may_edit { a.button href=(ADDRESS) { "New category" } } };
    let head = Head::new("Categories").line(line).actions(html! { (export_menu(&visitor)) (new) });
    let card = page.card_of_rows(&rows, new)?;
    Ok(visitor.page(head, html! { (sections(&visitor)) (card) }))
}

fn fingerprint(category: Option<&Category>) -> String {
    let stored = category.map(|category| Category { path: String::new(), ..category.clone() });
    stored.map_or_else(String::new, |stored| hex(digest(&SHA256, &stored.encode_to_vec()).as_ref()))
}

/// Names of the inputs of an attribute's row: its name, its choices, and whether it is required.
fn row_names(at: usize) -> [String; 3] {
    ["name", "choices", "required"].map(|name| format!("{name}-{at}"))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(items::SET_CATEGORY)?;
    let (all, id) = (all_categories(&visitor).await?, visitor.query.get("category"));
    let known = all.iter().find(|category| category.category_id == id);
    if known.is_none() && !id.is_empty() {
        return Err(Reject::new(Reason::UnknownItem, "there is no such category").into());
    }
    let category = known.cloned().unwrap_or_else(|| Category { category_id: new_request_id(), ..Category::default() });
    let mut editor = Editor::new(&visitor.locale).with(&WAS, fingerprint(known)).with(&ID, category.category_id);
    editor = editor.with(&NAME, category.name).with(&PARENT, category.parent_id);
    for (at, CategoryAttribute { name, required, choices }) in category.attributes.into_iter().enumerate() {
        let values = [name, choices.join("\n"), String::from(if required { "yes" } else { "" })];
        for (input, value) in row_names(at).iter().zip(values) {
            editor = editor.with(&Field::hidden(input), value);
        }
    }
    render(&visitor, &editor).await
}

async fn save(visitor: &Visitor, editor: &Editor, remove: bool) -> Result<(), Reject> {
    let (mut attributes, mut places) = (Vec::new(), Vec::new());
    for at in 0..MAX_ATTRIBUTES {
        let [name, choices, required] = row_names(at).map(|input| editor.get(&Field::hidden(&input)).to_owned());
        let choices = choices.lines().map(str::trim).filter(|choice| !choice.is_empty()).map(str::to_owned).collect();
        if !name.is_empty() {
            attributes.push(CategoryAttribute { name, required: !required.is_empty(), choices });
            places.push(at);
        }
    }
    let (category_id, parent_id, name) = (editor.text(&ID)?, editor.text(&PARENT)?, editor.text(&NAME)?);
    let category = Category { category_id, parent_id, name, attributes, path: String::new() };
    let (was, by) = (editor.text(&WAS)?, visitor.credentials.caller.principal().clone());
    let write = move |connection: &Connection| {
        let (own, others): (Vec<_>, Vec<_>) =
            items::categories(connection)?.into_iter().partition(|one| one.category_id == category.category_id);
        let stored = fingerprint(own.first());
        let is_repeat = if remove { own.is_empty() } else { stored == fingerprint(Some(&category)) };
        if stored != was && !is_repeat {
            let message = "somebody else changed this category meanwhile: open it again to see their change";
            return Err(Reject::new(Reason::ItemChanged, message).into());
        }
        if !remove && others.iter().any(|one| one.parent_id == category.parent_id && one.name == category.name) {
            return Err(Reject::new(Reason::DuplicateLine, "this category exists already").field(NAME.name).into());
        }
        items::set_category(connection, SetCategoryRequest { category: Some(category), remove }, &by)
    };
    visitor.desk.writer.run(write).await.map_err(|reject| {
        let in_row = places.iter().enumerate().find_map(|(n, at)| {
            reject.field.strip_prefix(format!("category.attributes[{n}].").as_str()).map(|name| format!("{name}-{at}"))
        });
        let field = in_row.unwrap_or_else(|| reject.field.clone());
        reject.field(field)
    })
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(items::SET_CATEGORY)?;
    let (editor, remove) = (Editor::submitted(&visitor.locale, &form), form.get("do") == "remove");
    if let Err(reject) = save(&visitor, &editor, remove).await {
        editor.refuse(reject);
        return render(&visitor, &editor).await;
    }
    Ok(visitor.finish(LIST_ADDRESS, Ok(Flash::done(if remove { "Category deleted" } else { "Category saved" }))))
}

async fn render(visitor: &Visitor, editor: &Editor) -> Reply {
    let mut others = all_categories(visitor).await?;
    others.retain(|category| category.category_id != editor.get(&ID));
    let (parents, is_new) = (category_options(&[("", "None")], &others), editor.get(&WAS).is_empty());
    let last = (0..MAX_ATTRIBUTES).rfind(|at| !editor.get(&Field::hidden(&row_names(*at)[0])).is_empty());
    let rows = (last.map_or(0, |at| at + 1) + SPARE).min(MAX_ATTRIBUTES);
    let content = html! {
        (editor.field(&ID)) (editor.field(&WAS))
        (card("Category", html! { div.body { div.fields {
            (editor.field(&NAME))
            (editor.field(&Field::choice(PARENT.name, "Inside", &parents).path("category.parent_id")))
        } } }))
        (card("Attributes", html! { @for names in (0..rows).map(row_names) { div.body { div.fields.three {
            (editor.field(&Field::text(&names[0], "Attribute, such as Material").max_length(40).optional()))
            (editor.field(&Field::area(&names[1], "Allowed values, one a line", 2).max_length(10_000).optional()))
            (editor.field(&Field::checkbox(&names[2], "Needed for publishing")))
        } } } }))
        div.savebar {
            p { "Takes effect at once. Published products are not checked again." }
            button.main name="do" value="save" { "Save category" }
            @if !is_new { button name="do" value="remove" { "Delete" } }
        }
    };
    Ok(visitor.page(Head::new(if is_new { "New category" } else { "Edit category" }), editor.form(ADDRESS, content)))
}
