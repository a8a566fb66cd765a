//! Groups single items into one product, whose variants they become. Each keeps its SKU, stock, barcodes and prices.

use kit::store::Connection;
use kit::web::request::{Form, Visitor};
use kit::web::{Cell, Editor, Entries, Field, Head, Reply, Table, card};
use maud::html;
use stockmesh_desk_core::items::{JOIN, Product};
use stockmesh_office_proto::v1::{ProductChange, ProductEdit};
use stockmesh_types::{Reason, Reject};

use super::review::{self, edit};
use super::{components, item};
use crate::items::{self, catalog};

pub const ADDRESS: &str = "/items/group";

const NAME: Field = Field::text("name", "Name of the product");
const ITEM: Field = Field::hidden("item");
const OPTIONS: [Field; 3] = [
    Field::text("option0", "First option").max_length(40).path("options"),
    Field::text("option1", "Second option").max_length(40).optional(),
    Field::text("option2", "Third option").max_length(40).optional(),
];
const VALUES: [&str; 3] = ["value0", "value1", "value2"];

/// The product that the others join: the first with several variants, or else the first.
fn target(products: &[Product]) -> Option<&Product> {
    products.iter().find(|product| product.variants.len() > 1).or(products.first())
}

/// Option values that the end of an SKU suggests: `HOODIE-BLUE-XL` gives Blue and XL.
fn guessed(sku: &str) -> Vec<String> {
    let parts: Vec<&str> = sku.split(['-', '_']).collect();
    let [_, .., colour, size] = parts.as_slice() else { return Vec::new() };
    let (initial, rest) = colour.split_at_checked(1).unwrap_or_default();
    vec![format!("{initial}{}", rest.to_lowercase()), (*size).to_owned()]
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(items::SUBMIT)?;
    let ids: Vec<String> = visitor.query.all("key").map(str::to_owned).collect();
    let read = move |connection: &Connection| ids.iter().map(|id| components::find(connection, id, "")).collect();
    let products: Vec<Product> = visitor.desk.readers.read(read).await?;
    let first = target(&products).cloned().unwrap_or_default();
    let names = if first.options().is_empty() { vec!["Colour", "Size"] } else { first.options() };
    let mut editor = Editor::new(&visitor.locale).with(&NAME, first.name());
    for (option, name) in OPTIONS.iter().zip(&names) {
        editor = editor.with(option, *name);
    }
    for (at, variant) in products.iter().flat_map(|product| &product.variants).enumerate() {
        let own: Vec<String> = names.iter().map(|name| variant.option(name).to_owned()).collect();
        let values = if own.iter().all(String::is_empty) { guessed(&variant.item) } else { own };
        for (name, value) in VALUES.into_iter().zip(values).chain([(ITEM.name, variant.item.clone())]) {
            editor = editor.with(&Field::hidden(&format!("variants[{at}].{name}")), value);
        }
    }
    render(&visitor, &editor.with_lines("variants", &ITEM)).await
}

fn skus(editor: &Editor) -> Vec<String> {
    editor.lines().iter().map(|line| line.get(&ITEM).to_owned()).collect()
}

async fn save(visitor: &Visitor, editor: &Editor, id: String) -> Result<(ProductChange, String), Reject> {
    let named = skus(editor);
    let read = move |connection: &Connection| named.iter().map(|sku| components::find(connection, "", sku)).collect();
    let products: Vec<Product> = visitor.desk.readers.read(read).await?;
    let too_few = || Reject::new(Reason::MissingField, "add at least two items");
    let product_id = target(&products).filter(|_| products.len() > 1).ok_or_else(too_few)?.id.clone();
    let mut options = Vec::new();
    for (option, value) in OPTIONS.iter().zip(VALUES) {
        options.extend(Some((editor.text(option)?, value)).filter(|(name, _)| !name.is_empty()));
    }
    let names: Vec<&str> = options.iter().map(|(name, _)| name.as_str()).collect();
    let mut edits = vec![edit("", "name", &editor.text(&NAME)?), edit("", "options", &names.join("\n"))];
    for line in editor.lines() {
        edits.push(edit(line.get(&ITEM), JOIN, &product_id));
        for (name, value) in &options {
            edits.push(edit(line.get(&ITEM), &format!("option.{name}"), &line.text(&Field::text(value, name))?));
        }
    }
    let product = ProductEdit { product_id: product_id.clone(), base_version: None, edits };
    let sent = review::send(visitor, id, review::request(&visitor.locale, editor, vec![product])?).await;
    Ok((sent.map_err(|reject| review::in_form(reject, skus(editor).iter().map(String::as_str)))?, product_id))
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(items::SUBMIT)?;
    let editor = Editor::submitted(&visitor.locale, &form).with_lines("variants", &ITEM);
    if editor.is_saved() {
        match save(&visitor, &editor, form.request()?).await {
            Ok((change, product_id)) => return Ok(review::finish(&visitor, &change, &item::link(&product_id))),
            Err(reject) => editor.refuse(reject),
        }
    }
    render(&visitor, &editor).await
}

async fn render(visitor: &Visitor, editor: &Editor) -> Reply {
    let named = skus(editor);
    let names = visitor.desk.readers.read(move |connection| Ok(catalog::names(connection, named)?)).await?;
    let hits = catalog::pick(&visitor.desk, editor.search_text()).await?;
    let approvers = review::approvers_of(visitor, JOIN).await?;
    let mut table = Table::<Entries>::new()
        .column("Item", |line| Cell::sku(line.get(&ITEM)).note(names.get(line.get(&ITEM)).map_or("", String::as_str)));
    for (option, value) in OPTIONS.iter().zip(VALUES) {
        let name = editor.get(option);
        if !name.is_empty() {
            table = table.column(name, move |line| line.cell(&Field::text(value, name).max_length(60)));
        }
    }
    let (consequence, button) = review::announcement(&visitor.locale, editor, &approvers, "Group the items");
    let content = html! {
        (card("Product", html! { div.body {
            (editor.field(&NAME.hint("It keeps the description, category and pictures of the first item.")))
            div.fields.three { @for option in &OPTIONS { (editor.field(option)) } }
            div { button name="do" value="update" { "Update the columns" } }
            (review::terms(editor))
        } }))
        (card("Variants", html! { (editor.lines_table(table)) (editor.picker("Add an item", &hits)) }))
        (editor.savebar(&consequence, button))
    };
    let line = "Each keeps its SKU, stock, barcodes and prices. They can't be separated again.";
    Ok(visitor.page(Head::new("Group items as variants").line(line), editor.form(ADDRESS, content)))
}
