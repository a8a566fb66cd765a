//! Finds items by the words of their names, also to attach an unknown barcode to one.

use axum::response::Response;
use maud::{Html, html};
use stockmesh_service::web::forms::encoded;
use stockmesh_types::{ItemId, Reject, StockKey};

use super::{count_button, item_address};
use crate::floor::frame::visit::{Visit, fields};
use crate::floor::jobs::{Line, line_of};
use crate::floor::people::path;
use crate::floor::texts::filled;
use crate::writer::View;

const MOST_FOUND: usize = 50;

/// Items whose name or SKU has every word of the query.
async fn found(visit: &Visit) -> Result<Vec<Line>, Reject> {
    let words: Vec<String> = visit.query("q").to_lowercase().split_whitespace().take(8).map(str::to_owned).collect();
    let given = visit.floor.items(&visit.person).given_skus().await;
    let look = move |view: &View<'_>| {
        let fitting = view.state.items().take_while(|_| !words.is_empty()).filter(|(id, item)| {
            let text = format!("{id} {} {}", given.get(id.as_str()).map_or("", String::as_str), item.description)
                .to_lowercase();
            words.iter().all(|word| text.contains(word.as_str()))
        });
        Ok(fitting.take(MOST_FOUND).map(|(id, _)| line_of(view, &StockKey::of(id.clone()), String::new())).collect())
    };
    let mut found: Vec<Line> = visit.look("StockService/ListHoldings", look).await?;
    visit.describe(found.iter_mut().collect()).await;
    Ok(found)
}

/// The search field with its results. `kept` are parameters that a new search keeps.
fn results(visit: &Visit, title: &str, kept: &[&str], found: &[Line], address: impl Fn(&str) -> String) -> Html {
    let (t, query) = (visit.t, visit.query("q"));
    html! {
        form.plate action=(visit.uri.path()) {
            h1 { (title) }
            @for name in kept { input type="hidden" name=(name) value=(visit.query(name)); }
            label for="q" { (t.stock.name_or_sku) }
            div.field { input id="q" name="q" value=(query) autocomplete="off" enterkeyhint="search"; button { (t.find) } }
        }
        @if found.is_empty() && !query.is_empty() { p { (filled(t.stock.nothing_found, &[("query", &query)])) } }
        ul.work { @for goods in found {
            li { a href=(address(&goods.item)) {
                b { @if !goods.appearance.picture.is_empty() { img src=(goods.appearance.picture) alt=""; } (goods.name) } " "
                small { (goods.appearance.sku_of(&goods.item)) } " " span.count { (goods.shown(goods.spare)) }
            } }
        } }
        @if found.len() == MOST_FOUND { p { (t.stock.more_found) } }
    }
}

pub(super) async fn find(visit: Visit) -> Result<Response, Reject> {
    let (t, found) = (&visit.t.stock, found(&visit).await?);
    let items = found.iter().map(|goods| goods.item.as_str()).collect::<Vec<_>>().join("|");
    let foot = html! {
        @if !found.is_empty() { (count_button(&visit, &visit.t.n(visit.t.counts.count_these, found.len()), ("items", &items))) }
        @else if !visit.query("q").is_empty() { a.button href={ "/pickup?who=" (encoded(&visit.query("q"))) } { (t.find_pickup) } }
    };
    Ok(visit.page(
        visit.t.receiving.find_item,
        &results(&visit, visit.t.receiving.find_item, &[], &found, item_address),
        &foot,
    ))
}

/// An unknown barcode: first the choice of its item, then the confirmation.
pub(super) async fn barcode(visit: Visit) -> Result<Response, Reject> {
    let (t, code, then) = (&visit.t.stock, visit.query("code"), visit.query("then"));
    let title = filled(t.unknown_barcode, &[("code", &code)]);
    let Ok(item) = ItemId::new(&visit.query("item")) else {
        let found = found(&visit).await?;
        let address =
            |item: &str| format!("/barcode?code={}&then={}&item={}", encoded(&code), encoded(&then), encoded(item));
        let main = html! { (results(&visit, &title, &["code", "then"], &found, address)) p { (t.attach_how) } };
        return Ok(visit.page(&title, &main, &html! {}));
    };
    let mut goods =
        visit.look("NodeService/ReceiveStock", |view| Ok(line_of(view, &StockKey::of(item), String::new()))).await?;
    visit.describe(vec![&mut goods]).await;
    let then = if then.is_empty() { item_address(&goods.item) } else { path(&then).to_owned() };
    let main = html! {
        section.plate { h1 { (goods.name) } p { (goods.appearance.sku_of(&goods.item)) } (goods.appearance.markup()) }
        p { (filled(t.attach_effect, &[("code", &code)])) }
    };
    let foot = html! {
        form method="post" action="/do" { (fields("barcode", &then, &[("item", &goods.item), ("code", &code)])) button.main { (visit.t.receiving.attach_barcode) } }
    };
    Ok(visit.page(&title, &main, &foot))
}
