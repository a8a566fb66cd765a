//! The page of the product form.

use std::collections::BTreeSet;

use kit::store::Connection;
use kit::web::request::Visitor;
use kit::web::{Cell, Column, Editor, Entries, Field, Head, Reply, Table, Tone, card, hidden, notice};
use maud::{Html, html};
use stockmesh_desk_core::items::{Format, Owner, Product};
use stockmesh_office_proto::v1::{Category, CategoryAttribute};
use stockmesh_types::Reject;

use super::sheet::{SLOTS, Sheet, shared_fields, was};
use super::{CHANGE_PRICES, PART, UNITS, similar_ids};
use crate::items::pages::components::{self, category_options, picture_address};
use crate::items::pages::item;
use crate::items::pages::review::{self, PREVIEWED, Preview};
use crate::items::{self, catalog};
use crate::prices;

const TITLE: Field = Field::hidden("title");
const STYLE: Field = Field::text("style", "Style number")
    .max_length(40)
    .optional()
    .path("product_id")
    .hint("The start of each SKU. Leave it empty to use the name.");
const FILE: Field = Field::upload("file", "Add a picture", ".jpg,.jpeg,.png,.webp,.gif")
    .optional()
    .path("pictures")
    .hint("JPEG, PNG, WebP or GIF, up to 3 MiB. Up to 20 pictures; the first is shown in lists.");
const STATUSES: [(&str, &str); 4] =
    [("", "Leave as it is"), ("active", "Active"), ("phasing_out", "Phasing out"), ("ended", "Archived")];

struct Page<'a> {
    visitor: &'a Visitor,
    sheet: &'a Sheet,
    editor: &'a Editor,
    tax_classes: BTreeSet<String>,
}

impl Page<'_> {
    /// Entries that the form carries along unseen.
    fn carried(&self, names: &[&str]) -> Html {
        html! { @for name in names { (hidden(&[(*name, self.sheet.typed.get(name))])) } }
    }

    /// A field of the item master, with the value that the form began with.
    fn tracked(&self, name: &str, input: &Html) -> Html {
        html! { (input) (self.carried(&[was(name).as_str(), format!("mixed-{name}").as_str()])) }
    }

    fn input(&self, name: &str) -> Html {
        let hint = match name {
            _ if self.sheet.typed.has(&format!("mixed-{name}")) => "Differs by variant. An entry here sets it for all.",
            "packs" => "One a line, such as case=12.",
            "kit_components" => "One a line, such as MUG-1=2.",
            "substitutes" => "One SKU a line.",
            _ => "",
        };
        let input = match name {
            "tax_class" => {
                let blank = if hint.is_empty() { "Standard" } else { "Leave as it is" };
                components::tax_input(self.editor, &[("", blank)], &self.tax_classes, hint)
            }
            _ => components::input(self.editor, name, "None", hint),
        };
        self.tracked(name, &input)
    }

    fn choice(&self, name: &str, options: &[(&str, &str)]) -> Html {
        self.tracked(name, &self.editor.field(&Field::choice(name, &components::label(name), options)))
    }

    fn attribute(&self, CategoryAttribute { name, required, choices }: &CategoryAttribute) -> Html {
        let (key, hint) = (format!("attribute.{name}"), if *required { "Needed for publishing." } else { "" });
        // A value from before the category had its choices must not vanish unseen.
        let own =
            Some(self.sheet.typed.get(&key)).filter(|own| !own.is_empty() && choices.iter().all(|one| one != own));
        let values = choices.iter().map(String::as_str).chain(own).map(|value| (value, value));
        let options: Vec<(&str, &str)> = [("", "None")].into_iter().chain(values).collect();
        let field = if choices.is_empty() { Field::text(&key, name) } else { Field::choice(&key, name, &options) };
        let field = if choices.is_empty() && !required { field.optional() } else { field };
        self.tracked(&key, &self.editor.field(&field.hint(hint)))
    }

    fn product(&self, categories: &[Category], mut asked: Vec<CategoryAttribute>) -> Html {
        for name in self.sheet.typed.fields().into_iter().filter_map(|name| name.strip_prefix("attribute.")) {
            let key = format!("attribute.{name}");
            let is_used = self.sheet.typed.has(&key) || self.sheet.typed.has(&was(&key));
            if is_used && asked.iter().all(|one| one.name != name) {
                asked.push(CategoryAttribute { name: name.to_owned(), ..CategoryAttribute::default() });
            }
        }
        let content = html! { div.body {
            div.fields {
                (self.tracked("name", &self.editor.field(&Field::text("name", "Name"))))
                @if self.sheet.is_new() { (self.editor.field(&STYLE)) }
            }
            (self.input("description"))
            div.fields {
                (self.input("brand")) (self.choice("category", &category_options(&[("", "None")], categories)))
                @for attribute in &asked { (self.attribute(attribute)) }
            }
            @if !categories.is_empty() { div { button name="do" value="update" { "Show the category’s attributes" } } }
        } };
        card("Product", content)
    }

    fn pictures(&self) -> Html {
        let content = html! { div.body {
            (self.carried(&["pictures", "was-pictures"]))
            @if self.sheet.typed.has("pictures") { ul.pictures { @for (at, id) in self.sheet.typed.get("pictures").lines().enumerate() {
                li {
                    img src=(picture_address(id, "small")) alt={ "Picture " (at + 1) };
                    @if at > 0 { button.bare name="earlier" value=(id) { "Move up" span.unseen { " picture " (at + 1) } } }
                    button.bare name="drop" value=(id) { "Remove" span.unseen { " picture " (at + 1) } }
                }
            } } }
            (self.editor.field(&FILE))
            div { button name="do" value="update" { "Upload" } }
        } };
        card("Pictures", content)
    }

    fn options(&self, may_price: bool) -> Html {
        let editor = self.editor;
        let barcodes = Field::area("all_barcodes", "Barcodes, in the order of the rows", 2).max_length(10_000);
        html! { div.body id="grid" {
            div.fields { @for (slot, example) in SLOTS.into_iter().zip(["Such as Navy, Red.", "Such as S, M, L.", ""]) {
                (editor.field(&Field::text(slot[0], "Option").max_length(40).optional().path("options")))
                (editor.field(&Field::text(slot[1], "Values, separated by commas").max_length(5_000).optional().hint(example)))
            } }
            div.fields.three {
                (editor.field(&Field::number("all_weights", "Weight of all rows (g)", 1, 10_000_000).optional()))
                @if may_price { (editor.field(&Field::money("all_prices", "Price of all rows").optional())) }
                (editor.field(&barcodes.optional()))
            }
            div { button name="do" value="update" formaction="#grid" { "Update the grid" } }
        } }
    }

    /// The rows. They have an editor of their own, since the form's lines are the parts of a bundle.
    fn grid(&self, currency: Option<&str>, refusal: Option<&Reject>) -> Html {
        let (locale, options) = (&self.visitor.locale, self.sheet.options());
        let (mut grid, mut unseen) = (Editor::new(locale), Vec::new());
        for (at, row) in self.sheet.rows.iter().enumerate() {
            let values: Vec<&str> = options.iter().map(|(_, input)| row.get(input)).collect();
            let title = if values.is_empty() { "the item".to_owned() } else { values.join(" / ") };
            grid = grid.with(&Field::hidden(&format!("variants[{at}].title")), title);
            for (name, value) in &row.0 {
                let path = format!("variants[{at}].{name}");
                let is_fixed = if row.is_new() { name.starts_with("value") } else { name == "item" || name == "state" };
                grid = grid.with(&Field::hidden(&path), value);
                unseen.extend((is_fixed || name.starts_with("was-")).then_some((path, value.as_str())));
            }
        }
        let grid = grid.with_lines("variants", &TITLE);
        refusal.into_iter().for_each(|reject| grid.refuse(reject.clone()));
        let price_label = format!("Price ({})", currency.unwrap_or_default());
        let is_new = |line: &Entries| line.get(&Field::hidden("state")).is_empty();
        let text = |line: &Entries, name: &str| Cell::text(line.get(&Field::hidden(name)));
        let mut table = Table::<Entries>::new().column("SKU", move |line| {
            if is_new(line) {
                line.cell(&Field::text("item", "SKU").max_length(64))
            } else {
                Cell::sku(line.get(&Field::hidden("item")))
            }
        });
        for (name, input) in options.iter().copied() {
            let field = Field::text(input, name).max_length(60);
            table = table.column(name, move |line| if is_new(line) { text(line, input) } else { line.cell(&field) });
        }
        let weight = Field::number("weight_grams", "Weight (g)", 0, 10_000_000).optional();
        table = table
            .column("Barcodes", |line| line.cell(&Field::text("barcodes", "Barcodes").max_length(4_000).optional()))
            .column(Column::page_only(weight.label).class("number short"), move |line| line.cell(&weight));
        if currency.is_some() {
            let price = Field::money("price", "Price").optional();
            table = table.column(Column::page_only(&price_label).class("number short"), move |line| line.cell(&price));
        }
        let table = table.column("Made", |line| match line.get(&Field::hidden("state")) {
            "published" => Cell::text("Published"),
            _ => line.cell(&Field::checkbox("made", "Made")),
        });
        let rows = table.render(locale, grid.lines());
        html! {
            div.matrix { (rows) }
            @for line in grid.lines() { (line.line_error()) }
            @for (path, value) in &unseen { (hidden(&[(path.as_str(), *value)])) }
        }
    }

    /// The fields that the rows share, by their owners.
    fn shared(&self) -> Html {
        let (typed, is_single) = (&self.sheet.typed, self.sheet.rows.len() == 1);
        let packs = typed.get("packs").lines().filter_map(|entry| entry.split_once('='));
        let packs: Vec<String> =
            packs.map(|(name, _)| format!("pack_barcodes.{}", name.trim().to_lowercase())).collect();
        let pictures: Vec<(&str, String)> =
            typed.get("pictures").lines().enumerate().map(|(at, id)| (id, format!("Picture {}", at + 1))).collect();
        let mut picture_options = vec![("", "Same as the product")];
        picture_options.extend(pictures.iter().map(|(id, name)| (*id, name.as_str())));
        let mut fields: Vec<_> = shared_fields().collect();
        fields.sort_by_key(|known| known.format == Format::Flag);
        html! { @for owner in [Owner::Finance, Owner::Logistics, Owner::Merchandising] {
            (card(crate::items::pages::components::heading(owner), html! { div.body { div.fields.three {
                @if owner == Owner::Merchandising {
                    @if typed.is_published() { (self.choice("status", &STATUSES)) }
                    @if typed.has("partial") && is_single { (self.input("variant_name")) (self.choice("picture", &picture_options)) }
                }
                @for known in fields.iter().filter(|known| known.owner == Some(owner)) { (self.input(known.name)) }
                @if owner == Owner::Logistics && is_single { @for name in &packs { (self.input(name)) } }
            } } }))
        } }
    }

    fn savebar(&self, approvers: &str) -> Html {
        let has_drafts = self.sheet.has_drafts();
        let verb = if has_drafts { "Publish" } else { "Save changes" };
        let (consequence, button) = review::announcement(&self.visitor.locale, self.editor, approvers, verb);
        html! {
            (hidden(&[("approvers", approvers)]))
            div.savebar {
                p { (consequence) }
                button name="do" value="preview" { "Preview" }
                @if has_drafts { button name="do" value="draft" { "Save as draft" } }
                button.main name="do" value="save" { (button) }
            }
        }
    }
}

/// A field that the visitor is likely to change, to announce its approvers. A change that needs others is shown as a preview first.
fn likely_field(visitor: &Visitor, sheet: &Sheet) -> &'static str {
    match items::owners_of(&visitor.credentials).first().filter(|_| !sheet.has_drafts()) {
        Some(Owner::Logistics) => "weight_grams",
        Some(Owner::Finance) => "tax_class",
        _ => "status",
    }
}

fn near_duplicates(similar: &[Product]) -> Html {
    let text = html! {
        b { "Do you have this item already?" } " These products have nearly the same name:"
        @for product in similar {
            " " a href=(item::link(&product.id)) target="_blank" { (components::title(product)) " (" (product.id) ")" }
        }
        ". Save again if yours is another one."
    };
    html! { @if !similar.is_empty() { (notice(Tone::Care, text)) } }
}

pub async fn render(
    visitor: &Visitor,
    sheet: &Sheet,
    editor: &Editor,
    preview: Option<&Preview>,
    refusal: Option<Reject>,
) -> Reply {
    let tax_classes = items::tax_classes(&visitor.client()).await.unwrap_or_default();
    let (page, typed, locale) = (Page { visitor, sheet, editor, tax_classes }, &sheet.typed, &visitor.locale);
    refusal.iter().for_each(|reject| editor.refuse(reject.clone()));
    let seen = || typed.get("similar").split_whitespace().map(str::to_owned).collect::<Vec<_>>();
    let ids = preview.map_or_else(seen, similar_ids);
    let (category, similar_text) = (typed.get("category").to_owned(), ids.join(" "));
    let read = move |connection: &Connection| {
        let mut similar = Vec::new();
        for id in &ids {
            similar.extend(items::product(connection, id)?);
        }
        Ok((items::categories(connection)?, items::attributes_of(connection, &category)?.unwrap_or_default(), similar))
    };
    let (categories, asked, similar) = visitor.desk.readers.read(read).await?;
    let skus: Vec<String> = editor.lines().iter().map(|line| line.get(&PART).to_owned()).collect();
    let names = visitor.desk.readers.read(move |connection| Ok(catalog::names(connection, skus)?)).await?;
    let hits = catalog::pick(&visitor.desk, editor.search_text()).await?;
    let approvers = match preview.filter(|preview| typed.get("do") != "draft" || !preview.approvers.is_empty()) {
        Some(preview) => preview.approvers.clone(),
        None => review::approvers_of(visitor, likely_field(visitor, sheet)).await?,
    };
    let currency = visitor.client().may(CHANGE_PRICES).then_some(prices::usual_currency(visitor).await?);
    let has_price_limit =
        visitor.desk.config.get::<prices::Settings>().limit_ppm().is_some() && !visitor.client().decides_alone();
    let is_partial = typed.has("partial");
    let may_have_parts = typed.has("was-parts") || typed.has("mixed-parts") || !typed.is_published();
    let parts_table = Table::<Entries>::new()
        .column("Part", |line| Cell::text(line.get(&PART)).note(names.get(line.get(&PART)).map_or("", String::as_str)))
        .column(Column::page_only("Units; empty: 1").class("number short"), |line| line.cell(&UNITS));
    let variants = html! {
        @if is_partial { @for slot in SLOTS { (page.carried(&slot[..2])) } } @else { (page.options(currency.is_some())) }
        (page.grid(currency.as_deref(), refusal.as_ref()))
        @if currency.is_some() { div.body {
            @if !typed.has("has_terms") { (editor.field(&Field::checkbox("taxes_inside", "Prices include tax"))) }
            p.quiet {
                "Prices are for all channels, and don’t wait for the item’s approval."
                @if has_price_limit { " A large change of price needs approval." }
            }
        } }
    };
    let content = html! {
        (page.carried(&["version", "state", "partial", "listed", "has_terms", "was-options", "style_of_skus"]))
        (hidden(&[("similar", similar_text.as_str())]))
        @if !sheet.is_new() { (page.carried(&["style"])) }
        (near_duplicates(&similar))
        @if let Some(Preview { outcomes, .. }) = preview {
            (notice(Tone::Info, "Nothing is saved yet. Check the changes, then save."))
            @if !outcomes.is_empty() { (card("Preview", review::differences(locale, &categories, outcomes, PREVIEWED))) }
        } @else if refusal.is_none() && ["save", "draft", "preview"].contains(&typed.get("do")) {
            (notice(Tone::Info, "Nothing is saved yet. The grid has new rows or SKUs: check them, then save again."))
        }
        @if is_partial { (page.carried(&["pictures", "was-pictures"])) } @else { (page.product(&categories, asked)) (page.pictures()) }
        (card("Variants", variants))
        @if may_have_parts {
            (card("Parts, if it is a bundle", page.tracked("parts", &html! {
                (editor.lines_table(parts_table)) (editor.picker("Add a part", &hits))
            })))
        }
        (page.shared())
        (card("When and why", html! { div.body { (review::terms(editor)) } }))
        (page.savebar(&approvers))
        // Makes the form one with a file even without the card of pictures, so that it has one encoding.
        @if is_partial { input type="file" name="file" hidden; }
    };
    let name = match sheet.rows.as_slice() {
        [only] if is_partial => only.get("item"),
        _ => typed.get(if typed.has("was-name") { "was-name" } else { "style" }),
    };
    let head = if sheet.is_new() { Head::new("New item") } else { Head::new(format!("Edit {name}")) };
    let head = head.line("Publishing needs a name and each variant’s weight. Drafts and pictures need no approval.");
    Ok(visitor.page(head, editor.form(&visitor.query.address_with(&visitor.path, &[]), content)))
}
