//! The page `/items/import`: the upload, and the progress of an accepted import. Mapping and preview are those of all imports.

use axum::http::HeaderValue;
use desk_catalog::{items, prices};
use desk_connect::shops;
use kit::web::page::redirect;
use kit::web::request::{Form, Visitor, address};
use kit::web::upload::Upload;
use kit::web::{
    Editor, Field, Head, KeyFigure, Reply, Tone, badge, card, card_with, figures, hidden, link_row, notice, row, steps,
};
use maud::{Html, html};
use stockmesh_office_proto::v1::{ProductImport, ProductImportPreview, ProductImportStep as Step};

use super::{IMPORT, KIND, SHOW, tables, texts as say};
use crate::imports::pages::{SAMPLE, latest, receive};
use crate::imports::{preview, texts as common};

pub const ADDRESS: &str = "/items/import";
const FILE: Field = Field::upload("file", common::FILE, "").hint(say::FILE_HINT);
/// Earlier imports on the page. The page Imports has all.
const LATEST: usize = 10;

pub fn address_of(import_id: &str) -> String {
    address(ADDRESS, &[("id", import_id)])
}

/// The figures of a preview.
pub fn summary(visitor: &Visitor, preview: &ProductImportPreview) -> Html {
    let locale = &visitor.locale;
    let figure = |label: &str, count: u64| KeyFigure::new(label, common::number(locale, count));
    let counts = figures([
        figure(say::NEW_PRODUCTS, preview.new_products),
        figure(say::CHANGED_PRODUCTS, preview.changed_products),
        figure(say::UNCHANGED_PRODUCTS, preview.unchanged_products),
        figure(say::PRICES, preview.prices),
    ]);
    let owners = preview.awaited_owners.join(" and ");
    let is_alone = {
        let approvals = visitor.desk.config.get::<kit::approvals::Settings>();
        approvals.one_person || approvals.decides_alone(&visitor.credentials)
    };
    let limit_ppm = visitor.desk.config.get::<prices::Settings>().limit_ppm();
    let content = html! {
        (counts)
        ul.rows {
            @for total in &preview.stock {
                @let units = common::count(locale, total.units.unsigned_abs(), "unit");
                @let note = say::stock_note(&units, &common::count(locale, total.items, "item"));
                (row(say::stock_at(&locale.site(&total.node)), note, locale.money(total.value_minor, &preview.currency_code)))
            }
            @if !preview.new_suppliers.is_empty() {
                (row(say::NEW_SUPPLIERS, preview.new_suppliers.join(", "), common::number(locale, preview.new_suppliers.len() as u64)))
            }
            @if preview.supplier_items > 0 { (row(say::SUPPLIER_ITEMS, "", common::number(locale, preview.supplier_items))) }
            @if preview.minimums > 0 { (row(say::MINIMUMS, "", common::number(locale, preview.minimums))) }
            (row(say::NEW_CATEGORIES, "", common::number(locale, preview.new_categories)))
            (row(say::PICTURES, "", common::number(locale, preview.pictures)))
        }
        @if preview.prices > 0 && limit_ppm.is_some() && !is_alone { footer { small { (say::PRICES) ": " (prices::limit(&visitor.client())) } } }
    };
    html! {
        @if !owners.is_empty() && !is_alone { (notice(Tone::Care, say::needs_approval(&owners))) }
        @if !preview.new_suppliers.is_empty() && !is_alone { (notice(Tone::Care, say::SUPPLIERS_NEED_APPROVAL)) }
        (card(say::SUMMARY, content))
        (preview::list_card(visitor, say::SIMILAR, preview.similar.iter().map(String::as_str)))
    }
}

async fn upload_page(visitor: &Visitor, editor: &Editor) -> Reply {
    let form = html! {
        (hidden(&[(preview::KIND, KIND)]))
        div.body { (editor.field(&FILE)) }
        footer {
            button.main { (common::PREVIEW) }
            a href=(address(SAMPLE, &[("kind", KIND)])) { (say::SAMPLE) }
            small { (common::NOTHING_YET) }
        }
    };
    let earlier: Vec<_> = latest(visitor).await?.into_iter().filter(|one| one.kind == KIND).take(LATEST).collect();
    let list = html! {
        ul.rows { @for one in &earlier {
            @let state = if one.is_finished { common::DONE } else { common::NOT_FINISHED };
            (link_row(&address_of(&one.import_id), &one.name, visitor.locale.time(one.time_ms), state))
        } }
    };
    let content = html! {
        div.narrow {
            (editor.form(ADDRESS, card_with(say::UPLOAD, steps(&common::STEPS, 0), form)))
            @if !earlier.is_empty() { (card(say::EARLIER, list)) }
        }
    };
    Ok(visitor.page(Head::new(say::TITLE).line(say::LINE), content))
}

fn progress_row(visitor: &Visitor, import: &ProductImport, step: Step, label: &str, done: u64, all: u64) -> Html {
    let (tone, word) = match import.step() {
        Step::Stopped => (Tone::Stop, say::LEFT_OUT),
        _ if done == all => (Tone::Fine, common::DONE),
        now if now < step => (Tone::Neutral, say::LATER),
        now if now == step && import.waits_for.is_empty() => (Tone::Info, say::UNDER_WAY),
        now if now == step => (Tone::Care, say::WAITING),
        _ if done < all => (Tone::Care, say::INCOMPLETE_STEP),
        _ => (Tone::Fine, common::DONE),
    };
    let counts = say::part_of(&common::number(&visitor.locale, done), &common::number(&visitor.locale, all));
    html! { @if all > 0 { (row(label, counts, badge(tone, word))) } }
}

fn progress_page(visitor: &Visitor, import: &ProductImport) -> Reply {
    let (locale, client, step) = (&visitor.locale, visitor.client(), import.step());
    let waits = html! {
        (locale.with_site_names(&say::waits(&import.waits_for))) " " (say::CARRIES_ON) " "
        @if step == Step::Products { a href=(items::change_address(&import.product_change_id)) { (say::VIEW_CHANGE) } }
        @if step == Step::Prices && client.may(prices::SHOW) { a href="/prices" { (say::VIEW_PRICES) } }
    };
    let state = match step {
        Step::Stopped => notice(Tone::Stop, say::STOPPED),
        Step::Done if import.problem_count == 0 => notice(Tone::Fine, say::FINISHED),
        Step::Done => notice(Tone::Care, html! { (say::FINISHED) " " (say::PARTLY) }),
        _ if import.waits_for.is_empty() => notice(Tone::Info, common::BOOKING),
        _ => notice(Tone::Care, waits),
    };
    let parts = [
        (Step::Products, say::step(Step::Products), import.products_done, import.products),
        (Step::Prices, say::SUPPLIER_ITEMS, import.supplier_items_done, import.supplier_items),
        (Step::Prices, say::MINIMUMS, import.minimums_done, import.minimums),
        (Step::Prices, say::step(Step::Prices), import.prices_done, import.prices),
        (Step::Stock, say::step(Step::Stock), import.stock_rows_done, import.stock_rows),
        (Step::Pictures, say::step(Step::Pictures), import.pictures_done, import.pictures),
    ];
    let rows = html! {
        ul.rows { @for (part, label, done, all) in parts { (progress_row(visitor, import, part, label, done, all)) } }
    };
    let unlisted = import.problem_count.saturating_sub(import.problems.len() as u64);
    let more = (unlisted > 0).then(|| say::unlisted(unlisted));
    let problems = preview::list_card(visitor, say::LEFT_OUT, import.problems.iter().chain(&more).map(String::as_str));
    let actions = html! {
        a.button href="/items" { (say::VIEW_ITEMS) }
        @if client.may(IMPORT) { a.button href=(ADDRESS) { (common::ANOTHER) } }
    };
    let line = say::begun(import.importer.trim_start_matches("user/"), &locale.day(&locale.date(import.time_ms)));
    let head =
        Head::new(if import.name.is_empty() { say::TITLE } else { import.name.as_str() }).line(line).actions(actions);
    let mut page = visitor.page(head, html! { (state) (card(say::PROGRESS, rows)) (problems) });
    if step < Step::Done {
        let seconds = if import.waits_for.is_empty() { "2" } else { "20" };
        page.headers_mut().insert("refresh", HeaderValue::from_static(seconds));
    }
    Ok(page)
}

pub async fn show(visitor: Visitor) -> Reply {
    let id = visitor.query.get("id").to_owned();
    if id.is_empty() {
        visitor.may(IMPORT)?;
        return upload_page(&visitor, &Editor::new(&visitor.locale)).await;
    }
    visitor.may(SHOW)?;
    let import = visitor.desk.readers.read(move |connection| tables::get(connection, &id)).await?;
    progress_page(&visitor, &import)
}

pub async fn upload(visitor: Visitor, upload: Upload) -> Reply {
    visitor.may(IMPORT)?;
    let editor = Editor::submitted(&visitor.locale, &upload.form);
    match receive(&visitor, upload).await {
        Ok(id) => Ok(redirect(&preview::address_of(&id))),
        Err(reject) => {
            editor.refuse(reject);
            upload_page(&visitor, &editor).await
        }
    }
}

/// Previews the products that only a connected shop has, as if they had been uploaded.
pub async fn from_shop(visitor: Visitor, _: Form) -> Reply {
    visitor.may(IMPORT)?;
    visitor.may(shops::setup::SHOW)?;
    let shop = visitor.query.get("name");
    let form = [(preview::KIND.to_owned(), KIND.to_owned())].into_iter().collect();
    let upload =
        Upload { file: shops::setup::export(&visitor.desk, shop).await?, name: format!("Products of {shop}"), form };
    Ok(redirect(&preview::address_of(&receive(&visitor, upload).await?)))
}
