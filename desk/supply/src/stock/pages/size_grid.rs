//! A product's variants as a grid of quantities, in a form with lines of items. The grid is another view of those lines: a changed cell adds,
//! changes or removes its line.

use std::collections::BTreeMap;

use desk_catalog::items::catalog::{self, ProductVariants};
use kit::Desk;
use kit::store::Connection;
use kit::web::request::Form;
use kit::web::{Editor, Field, Icon, hidden, row};
use maud::{Html, html};
use stockmesh_desk_core::items::compare_option_values;
use stockmesh_types::Reject;

use super::texts as say;

/// The buttons that open a grid, by one of its items, or close it.
const BUTTON: Field = Field::hidden("grid");
const OPEN: Field = Field::hidden("open_grid");
const CLOSE: &str = "close";
const ITEM: Field = Field::hidden("item");
const QUANTITY: Field = Field::hidden("quantity");

/// The form with its changed cells written into its `lines`.
pub fn applied(form: &Form) -> Form {
    let mut lines: BTreeMap<usize, BTreeMap<String, String>> = BTreeMap::new();
    let mut fields = Vec::new();
    for (name, value) in form.fields() {
        match name.strip_prefix("lines[").and_then(|rest| rest.split_once("].")).map(|(at, field)| (at.parse(), field))
        {
            Some((Ok(at), field)) => _ = lines.entry(at).or_default().insert(field.to_owned(), value.to_owned()),
            _ if name == "remove" => {}
            _ => fields.push((name.to_owned(), value.to_owned())),
        }
    }
    if let Some(at) = form.number("remove") {
        lines.remove(&at);
    }
    let mut lines: Vec<_> = lines.into_values().collect();
    for (item, typed) in form.fields().filter_map(|(name, value)| Some((name.strip_prefix("cell.")?, value.trim()))) {
        if typed == form.get(&format!("was.{item}")) {
            continue;
        }
        let at = lines.iter().position(|line| line.get(ITEM.name).is_some_and(|own| own == item));
        match (at, matches!(typed, "" | "0")) {
            (Some(at), true) => _ = lines.remove(at),
            (Some(at), false) => _ = lines[at].insert(QUANTITY.name.to_owned(), typed.to_owned()),
            (None, true) => {}
            (None, false) => {
                lines.push(
                    [(ITEM, item), (QUANTITY, typed)].map(|(field, value)| (field.name.into(), value.into())).into(),
                );
            }
        }
    }
    for (at, line) in lines.into_iter().enumerate() {
        fields.extend(line.into_iter().map(|(name, value)| (format!("lines[{at}].{name}"), value)));
    }
    fields.into_iter().collect()
}

/// The open grid, and the products of a picker's hits.
pub struct SizeGrid {
    open: Option<ProductVariants>,
    offered: Vec<ProductVariants>,
}

impl SizeGrid {
    pub async fn read(desk: &Desk, editor: &Editor, found: &[String]) -> Result<Self, Reject> {
        let chosen = Some(editor.get(&BUTTON)).filter(|item| !item.is_empty()).unwrap_or(editor.get(&OPEN)).to_owned();
        let items = found.to_vec();
        let read = move |connection: &Connection| {
            let open =
                if matches!(chosen.as_str(), "" | CLOSE) { None } else { catalog::variants_of(connection, &chosen)? };
            let mut offered: Vec<ProductVariants> = Vec::new();
            for item in &items {
                if open.iter().chain(&offered).flat_map(|product| &product.variants).all(|(known, _)| known != item) {
                    offered.extend(catalog::variants_of(connection, item)?);
                }
            }
            offered.retain(|product| !product.variants.is_empty());
            Ok(Self { open: open.filter(|product| !product.variants.is_empty()), offered })
        };
        desk.readers.read(read).await
    }

    /// The buttons that open a grid, for the picker.
    pub fn offers(&self) -> Html {
        html! { @if !self.offered.is_empty() { ul.rows { @for product in &self.offered {
            (row(&product.product_name, say::variants(product.variants.len()), html! {
                button name=(BUTTON.name) value=(product.variants[0].0) { (say::ENTER_BY_SIZE) span.unseen { " " (product.product_name) } }
            }))
        } } } }
    }

    /// The open grid. It stands above the lines, so that it keeps its place while they grow.
    pub fn render(&self, editor: &Editor) -> Html {
        let Some(ProductVariants { product_name, option_names, variants }) = &self.open else { return html! {} };
        let last = option_names.len().saturating_sub(1);
        let across = option_names.iter().position(|name| name.to_lowercase().contains("size")).unwrap_or(last);
        let mut rows: BTreeMap<String, BTreeMap<&str, &str>> = BTreeMap::new();
        for (item, values) in variants {
            let others: Vec<&str> =
                values.iter().enumerate().filter(|(at, _)| *at != across).map(|(_, value)| value.as_str()).collect();
            rows.entry(others.join(", ")).or_default().insert(values.get(across).map_or("", String::as_str), item);
        }
        let mut columns: Vec<&str> = rows.values().flat_map(|cells| cells.keys().copied()).collect();
        columns.sort_by(|one, other| compare_option_values(one, other).then(one.cmp(other)));
        columns.dedup();
        let quantity = |item: &str| {
            editor.lines().iter().find(|line| line.get(&ITEM) == item).map_or("", |line| line.get(&QUANTITY))
        };
        let first = rows.values().next().and_then(|cells| columns.iter().find_map(|column| cells.get(column))).copied();
        html! { div.size-grid {
            div.body { div.row {
                b { (product_name) } (hidden(&[(OPEN.name, &variants[0].0)]))
                button.last name=(BUTTON.name) value=(CLOSE) { (Icon::CHECK) (say::GRID_DONE) }
            } }
            div.scroll { table {
                thead { tr { th scope="col" { span.unseen { (say::ITEM) } } @for column in &columns { th scope="col" { (column) } } } }
                tbody { @for (label, cells) in &rows { tr {
                    th scope="row" { @if label.is_empty() { (say::QUANTITY) } @else { (label) } }
                    @for column in &columns { td { @if let Some(item) = cells.get(column) {
                        input type="number" min="0" name={ "cell." (item) } value=(quantity(item)) aria-label={ (label) " " (column) }
                            autofocus[first == Some(*item) && !editor.get(&BUTTON).is_empty()];
                        (hidden(&[(&format!("was.{item}"), quantity(item))]))
                    } } }
                } } }
            } }
        } }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_changed_cells_change_lines() {
        let line = |at: usize, item: &str| format!("lines[{at}].item={item}&lines[{at}].quantity=5&");
        let lines: String = ["gone", "S", "M", "L"].iter().enumerate().map(|(at, item)| line(at, item)).collect();
        let cells = "cell.S=0&was.S=5&cell.M=7&was.M=5&cell.L=4&was.L=4&cell.XL=2&was.XL=&remove=0";
        let form = applied(&kit::web::request::pairs(&(lines + cells)).collect());
        let shown = |at: usize| {
            format!("{} {}", form.get(&format!("lines[{at}].item")), form.get(&format!("lines[{at}].quantity")))
        };
        assert_eq!([0, 1, 2, 3].map(shown), ["M 7", "L 5", "XL 2", " "]);
    }
}
