//! The list of items whose price and tax class disagree, and the two ways to mend them.

use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::{Cell, Column, Head, List, Reply, Table, Tone, export_menu, notice, post_form};
use maud::{Html, html};
use stockmesh_desk_core::cases::nth_request;
use stockmesh_types::Reject;

use super::{CHANGE, item_address};
use crate::items::catalog::variant_names;
use crate::prices::tax_differences::{Count, Difference, find, follow_classes, follow_prices};
use crate::prices::{SHOW, texts as say};

pub const ADDRESS: &str = "/prices/tax";
const CHANGE_ITEMS: &str = "stockmesh.office.v1.ProductService/SubmitProductChange";
const LIST: List = List { views: &[], filters: &[], empty: say::RATES_AGREE };

fn class_name(class: &str) -> &str {
    if class.is_empty() { say::STANDARD } else { class }
}

/// The pointer on the list of prices.
pub fn pointer(visitor: &Visitor) -> Html {
    let count = visitor.desk.get::<Count>().items();
    html! { @if count > 0 { (notice(Tone::Care, html! { (say::rates_differ(count)) " " a href=(ADDRESS) { (say::REVIEW) } })) } }
}

/// The warning on an item's prices. It is left out while the coordinator is down.
pub async fn warning(visitor: &Visitor, item: &str) -> Html {
    let found = find(&visitor.desk, Some(item.to_owned())).await.unwrap_or_default();
    html! { @for one in found {
        (notice(Tone::Care, html! { (say::rate_differs(&say::rate(one.price_ppm), &say::rate(one.class_ppm))) " " a href=(ADDRESS) { (say::REVIEW) } }))
    } }
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let (client, found) = (visitor.client(), find(&visitor.desk, None).await?);
    let items: Vec<String> = found.iter().map(|one| one.item.clone()).collect();
    let names = visitor.desk.readers.read(move |connection| Ok(variant_names(connection, items)?)).await?;
    let table = Table::<Difference>::new()
        .column(Column::new(say::ITEM, "item").sort("item"), |one| {
            Cell::sku(&one.item).link(item_address(&one.item)).note(names.get(&one.item).map_or("", String::as_str))
        })
        .column(Column::new(say::BY_PRICE, "price_rate"), |one| {
            Cell::text(say::rate(one.price_ppm)).note(one.fitting_class.as_deref().map_or(say::NO_CLASS, class_name))
        })
        .column(Column::new(say::BY_CLASS, "class_rate"), |one| {
            Cell::text(say::rate(one.class_ppm)).note(class_name(&one.class))
        });
    let buttons = |[price, class]: [&str; 2]| {
        html! {
            @if client.may(CHANGE_ITEMS) { button name="right" value="price" { (price) } " " }
            @if client.may(CHANGE) { button name="right" value="class" { (class) } }
        }
    };
    let mut list = LIST.open(&visitor, table)?.sorted_by("item")?;
    if client.may(CHANGE_ITEMS) || client.may(CHANGE) {
        list = list.bulk(ADDRESS, |one| one.item.clone(), buttons([say::PRICE_IS_RIGHT, say::CLASS_IS_RIGHT]));
    }
    let rows = list.matching(found);
    if list.is_export() {
        return list.export_rows("tax-differences", &rows).await;
    }
    let all = post_form(ADDRESS, &[("all", "yes")], buttons([say::ALL_PRICES_RIGHT, say::ALL_CLASSES_RIGHT]));
    let actions = html! { @if !rows.is_empty() { (export_menu(&visitor)) (all) } };
    let head = Head::new(say::TAX_DIFFERENCES).line(say::TAX_DIFFERENCES_LINE).actions(actions);
    Ok(visitor.page(head, list.card_of_rows(&rows, html! { a.button href="/prices" { (say::TITLE) } })?))
}

/// Mends one item, or all. Returns whether the change waits for an approval.
async fn mend(
    visitor: &Visitor,
    is_price_right: bool,
    only: Option<String>,
    request_id: String,
) -> Result<bool, Reject> {
    let (client, is_all) = (visitor.client(), only.is_none());
    let mut found = find(&visitor.desk, only).await?;
    // Rates without a class stay on the list.
    found.retain(|one| !(is_all && is_price_right) || one.fitting_class.is_some());
    match is_price_right {
        _ if found.is_empty() => Ok(false),
        true => follow_prices(&client, found, request_id).await,
        false => follow_classes(&client, found, request_id).await,
    }
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    let (is_price_right, request) = (form.get("right") == "price", form.request()?);
    visitor.may(if is_price_right { CHANGE_ITEMS } else { CHANGE })?;
    if form.get("all").is_empty() {
        let (visitor, request) = (&visitor, &request);
        let one =
            |n, item| async move { mend(visitor, is_price_right, Some(item), nth_request(request, n)).await.map(drop) };
        return Ok(visitor.finish_bulk(&form, ADDRESS, one, say::mended).await);
    }
    let outcome = mend(&visitor, is_price_right, None, request).await;
    Ok(visitor.finish(ADDRESS, outcome.map(|waits| Flash::done(if waits { say::MEND_WAITS } else { say::ALL_MENDED }))))
}
