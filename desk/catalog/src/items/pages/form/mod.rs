//! The form that creates and changes a product, with its variants, pictures and prices.
//!
//! Saving takes up to three steps: drafts, which apply at once; the change of what is published, which may wait; and the prices. So new variants
//! have their prices before they go on sale, and a rejected publication loses nothing that was typed.

mod sheet;
mod view;

use axum::response::Response;
use kit::store::Connection;
use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::request::Visitor;
use kit::web::upload::Upload;
use kit::web::{Editor, Field, Reply, Tone};
use stockmesh_desk_core::cases::nth_request;
use stockmesh_desk_core::items::Product;
use stockmesh_office_proto::v1::{FieldEdit, ProductEdit, SubmitProductChangeRequest};
use stockmesh_proto::desk::v1::{ChangePricesRequest, Price, PriceChangeState, PriceStep};
use stockmesh_types::{Reason, Reject};

use self::sheet::{Edits, MAX_ROWS, Sheet};
use super::figures::each_minor;
use super::review::{self, Preview, REASON};
use super::{item, list};
use crate::items;
use crate::prices::{self, CurrentPrices};

pub const NEW: &str = "/items/new";
pub const EDIT: &str = "/items/edit";
const CHANGE_PRICES: &str = "stockmesh.desk.v1.PriceService/ChangePrices";

const PART: Field = Field::hidden("part");
const UNITS: Field = Field::number("units", "Units", 1, 10_000).optional();

/// The sheet's entries for the kit's inputs, with a bundle's parts as the lines.
fn editor_of(locale: &Locale, sheet: &Sheet) -> Editor {
    let entries = sheet.typed.0.iter();
    let editor = entries.fold(Editor::new(locale), |editor, (name, value)| editor.with(&Field::hidden(name), value));
    editor.with_lines("parts", &PART)
}

/// The price of each row for all channels; none for a visitor who may not set prices.
async fn current_prices(visitor: &Visitor, sheet: &Sheet) -> Result<Vec<Option<Price>>, Reject> {
    let current = CurrentPrices::for_visitor(visitor).await?.filter(|_| visitor.client().may(CHANGE_PRICES));
    let Some(current) = current else { return Ok(Vec::new()) };
    let skus: Vec<String> = sheet.rows.iter().map(|row| row.get("item").to_owned()).collect();
    let read = move |connection: &Connection| {
        Ok(skus.iter().map(|sku| current.get(connection, sku, "")).collect::<Result<Vec<_>, _>>()?)
    };
    visitor.desk.readers.read(read).await
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(items::SUBMIT)?;
    let product = if visitor.path == NEW { Product::default() } else { item::find(&visitor).await? };
    let only = product.variant(visitor.query.get("item").trim()).map(std::slice::from_ref);
    // The variants of a very large product are edited one by one, or by a file.
    let variants = only.unwrap_or(&product.variants[..product.variants.len().min(MAX_ROWS)]);
    let mut sheet = Sheet::of(&product, variants);
    let prices = current_prices(&visitor, &sheet).await?;
    for (row, price) in sheet.rows.iter_mut().zip(&prices) {
        if let Some(price) = price {
            row.start("price", &visitor.locale.decimal(&Locale::plain(each_minor(price), &price.currency_code)));
        }
    }
    sheet.typed.set("taxes_inside", "yes");
    sheet.typed.set("has_terms", if prices.iter().any(Option::is_some) { "yes" } else { "" });
    let parts = sheet.typed.get("parts").to_owned();
    for (at, (part, units)) in parts.lines().filter_map(|entry| entry.split_once('=')).enumerate() {
        sheet.typed.set(&format!("parts[{at}].part"), part);
        sheet.typed.set(&format!("parts[{at}].units"), units);
    }
    view::render(&visitor, &sheet, &editor_of(&visitor.locale, &sheet), None, None).await
}

/// Stores the form's file, and carries out the buttons of its pictures.
async fn update_pictures(visitor: &Visitor, sheet: &mut Sheet, file: Vec<u8>) -> Result<(), Reject> {
    let mut ids: Vec<String> = sheet.typed.get("pictures").lines().map(str::to_owned).collect();
    ids.retain(|id| id != sheet.typed.get("drop"));
    if let Some(at) = ids.iter().position(|id| id == sheet.typed.get("earlier")) {
        ids.swap(at, at.saturating_sub(1));
    }
    if !file.is_empty() {
        let stored = visitor.desk.writer.run(move |connection| items::add_picture(connection, &file)).await;
        let id = stored.map_err(|reject| reject.field("file"))?;
        if !ids.contains(&id) {
            ids.push(id);
        }
    }
    sheet.typed.set("pictures", &ids.join("\n"));
    Ok(())
}

/// The prices that were changed. Each keeps its quantity breaks and its tax, and a first price takes the tax of the other variants.
async fn new_prices(visitor: &Visitor, sheet: &Sheet, editor: &Editor) -> Result<Vec<Price>, Reject> {
    let (current, currency_code) = (current_prices(visitor, sheet).await?, prices::usual_currency(visitor).await?);
    let mut changed = Vec::new();
    for (at, (row, own)) in sheet.rows.iter().zip(&current).enumerate() {
        if !row.is_made() || !row.is_changed("price") {
            continue;
        }
        let amount = match row.get("price") {
            "" => Err(Reject::new(Reason::MissingField, "enter a price, or withdraw it under Prices")),
            typed => visitor.locale.read_money(typed, &currency_code),
        };
        let each_minor = amount.map_err(|reject| reject.field(format!("variants[{at}].price")))?;
        let mut steps = vec![PriceStep { from_quantity: 1, each_minor }];
        steps.extend(own.iter().flat_map(|price| price.steps.iter().skip(1).copied()));
        let terms = own.as_ref().or_else(|| current.iter().flatten().next());
        changed.push(Price {
            item: row.get("item").to_owned(),
            currency_code: currency_code.clone(),
            // An earlier day would put the price behind the present one.
            from_date: review::later_day(&visitor.locale, editor).unwrap_or_default(),
            taxes_inside: terms.map_or(sheet.typed.has("taxes_inside"), |terms| terms.taxes_inside),
            tax_ppm: own.as_ref().and_then(|terms| terms.tax_ppm),
            steps,
            ..Price::default()
        });
    }
    Ok(changed)
}

/// Sets the prices, and adds their outcome to the flash.
async fn set_prices(visitor: &Visitor, request: ChangePricesRequest, flash: Flash) -> Flash {
    let rest = match prices::change_list(&visitor.desk, &visitor.credentials, request).await {
        Ok(answer) if answer.change.as_ref().is_some_and(|change| change.state() == PriceChangeState::Waiting) => {
            "The new prices wait for a second person.".to_owned()
        }
        Ok(_) if flash.rest.is_empty() => return flash.with("The new prices are set."),
        Ok(_) => return flash,
        Err(reject) => format!("The prices were not set: {}.", reject.message),
    };
    Flash { tone: Tone::Care, rest, ..flash }
}

enum Outcome {
    Saved(Response),
    /// The preview has news, which the person must see first.
    Shown(Box<Preview>),
}

/// The near-duplicates of a preview, as the form remembers them.
fn similar_ids(preview: &Preview) -> Vec<String> {
    preview.outcomes.iter().flat_map(|outcome| outcome.similar_product_ids.clone()).collect()
}

/// Carries out the button `save`, `draft` or `preview`.
async fn save(visitor: &Visitor, sheet: &Sheet, editor: &Editor, id: &str) -> Result<Outcome, Reject> {
    let (typed, locale) = (&sheet.typed, &visitor.locale);
    if sheet.is_new() && !typed.has("name") {
        return Err(Reject::new(Reason::MissingField, "enter a name").field("name"));
    }
    let (Edits { all, new_drafts, mut publication }, prices) =
        (sheet.edits()?, new_prices(visitor, sheet, editor).await?);
    if typed.get("do") == "draft" {
        publication.clear();
    }
    let (product_id, version) = (typed.get("style"), typed.get("version").parse::<u64>().unwrap_or(0));
    let request = |edits: Vec<FieldEdit>, base_version: Option<u64>| {
        review::request(locale, editor, vec![ProductEdit { product_id: product_id.to_owned(), base_version, edits }])
    };
    let (whole, second_id) = ([all.as_slice(), publication.as_slice()].concat(), nth_request(id, 1));
    if !review::is_sent(visitor, id).await? && !review::is_sent(visitor, &second_id).await? {
        let preview = review::preview(visitor, request(whole.clone(), Some(version))?).await?;
        if let Some(refused) = preview.outcomes.iter().find(|outcome| !outcome.problem.is_empty()) {
            let reject = Reject::new(Reason::InvalidValue, refused.problem.as_str());
            return Err(reject.field(refused.problem_field.as_str()));
        }
        let is_news = |found: &str, name: &str| !found.is_empty() && found != typed.get(name);
        let has_news = is_news(&preview.approvers, "approvers") || is_news(&similar_ids(&preview).join(" "), "similar");
        if has_news || typed.get("do") == "preview" {
            return Ok(Outcome::Shown(Box::new(preview)));
        }
    }
    let (drafts, rest, base_version) = if typed.is_published() {
        let next = version.saturating_add(u64::from(!new_drafts.is_empty()));
        (new_drafts, whole, Some(next))
    } else {
        (all, publication, None)
    };
    let mut page =
        if sheet.rows.iter().any(|row| row.is_made()) { item::link(product_id) } else { list::ADDRESS.to_owned() };
    let (mut flash, has_drafts) = (Flash::done("Saved"), !drafts.is_empty());
    if has_drafts {
        let now = SubmitProductChangeRequest { from_time_ms: 0, ..request(drafts, Some(version))? };
        let change = review::send(visitor, id.to_owned(), now).await?;
        if !review::is_applied(&change) {
            let flash = review::flash(locale, &change)
                .with("Nothing is published or priced yet: edit the item once this is done.");
            return Ok(Outcome::Saved(visitor.finish(&items::change_address(id), Ok(flash))));
        }
    }
    if !rest.is_empty() {
        match review::send(visitor, second_id, request(rest, base_version)?).await {
            Ok(change) => {
                flash = review::flash(locale, &change);
                if change.refused > 0 {
                    page = items::change_address(&change.change_id);
                }
            }
            Err(reject) if has_drafts => flash = Flash::refused("Only the drafts are saved", &reject),
            Err(reject) => return Err(reject),
        }
    }
    if !prices.is_empty() {
        let (request_id, reason) = (nth_request(id, 2), editor.text(&REASON)?);
        flash =
            set_prices(visitor, ChangePricesRequest { request_id, reason, prices, ..Default::default() }, flash).await;
    }
    Ok(Outcome::Saved(visitor.finish(&page, Ok(flash))))
}

/// Words a refusal for the form. After a colleague's change the form takes the new version, so that saving again works.
async fn reword(visitor: &Visitor, sheet: &mut Sheet, reject: Reject) -> Result<Reject, Reject> {
    let reject = review::in_form(reject, sheet.rows.iter().map(|row| row.get("item")));
    let id = sheet.typed.get("style").to_owned();
    let found = visitor.desk.readers.read(move |connection| Ok(items::product(connection, &id)?)).await?;
    if sheet.is_new() && found.is_some() {
        let message = format!("the style number {} belongs to another product", sheet.typed.get("style"));
        return Ok(Reject::new(Reason::ItemExists, message).field("style"));
    }
    let Some(product) = found.filter(|_| reject.field == "base_version") else { return Ok(reject) };
    sheet.typed.set("version", &product.version.to_string());
    let message = "somebody else changed this item meanwhile. Preview shows what you would replace, and saving again \
                   sets only the fields that you changed";
    Ok(Reject::new(Reason::ItemChanged, message))
}

pub async fn submit(visitor: Visitor, Upload { file, form, .. }: Upload) -> Reply {
    visitor.may(items::SUBMIT)?;
    let (id, mut sheet) = (form.request()?, Sheet::submitted(form.fields()));
    let pictured = update_pictures(&visitor, &mut sheet, file).await;
    let refreshed = sheet.refresh().and_then(|is_remade| pictured.map(|()| is_remade));
    let editor = editor_of(&visitor.locale, &sheet);
    let parts = editor.lines().iter().map(|line| match line.get(&UNITS) {
        "" => format!("{}=1", line.get(&PART)),
        units => format!("{}={units}", line.get(&PART)),
    });
    let parts = parts.collect::<Vec<_>>().join("\n");
    sheet.typed.set("parts", &parts);
    let outcome = match refreshed {
        Ok(false) if ["save", "draft", "preview"].contains(&form.get("do")) => {
            save(&visitor, &sheet, &editor, &id).await.map(Some)
        }
        other => other.map(|_| None),
    };
    match outcome {
        Ok(Some(Outcome::Saved(answer))) => Ok(answer),
        Ok(Some(Outcome::Shown(preview))) => view::render(&visitor, &sheet, &editor, Some(&*preview), None).await,
        Ok(None) => view::render(&visitor, &sheet, &editor, None, None).await,
        Err(reject) => {
            let reject = reword(&visitor, &mut sheet, reject).await?;
            view::render(&visitor, &sheet, &editor, None, Some(reject)).await
        }
    }
}
