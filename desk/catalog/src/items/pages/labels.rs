//! Barcode and shelf labels of some products, as a PDF file. Printing changes nothing, so the form is sent by GET.

use kit::store::Connection;
use kit::web::locale::Locale;
use kit::web::request::Visitor;
use kit::web::{Editor, Field, Head, Reply, Tone, attachment, card, hidden, notice};
use maud::html;
use stockmesh_desk_core::items::Product;
use stockmesh_pdf::is_printable;
use stockmesh_pdf::labels::{self, Kind, Label, LabelError, MAX_LABELS, PAPERS};
use stockmesh_proto::desk::v1::Price;
use stockmesh_types::{Reason, Reject};

use super::components::{self, counted, options_of};
use super::figures::{each_minor, level};
use crate::items;
use crate::prices::CurrentPrices;

pub const ADDRESS: &str = "/items/labels";
/// The sales channel of tills, whose price a label shows.
const STORES: &str = "store";

const KIND: Field = Field::choice("kind", "Kind", &[("barcode", "Barcode label"), ("shelf", "Shelf label")]);
const COPIES: Field = Field::number("copies", "Labels of each variant", 1, 10_000);
const START: Field = Field::number("start", "Start at label", 1, 65).hint("For a sheet that is partly used.");
const PRICED: Field = Field::checkbox("priced", "Print the price");

/// The products of the address with their published variants, or with the one that it names.
async fn chosen(visitor: &Visitor) -> Result<Vec<Product>, Reject> {
    let ids: Vec<String> = visitor.query.all("key").map(str::to_owned).collect();
    let item = visitor.query.get("item").to_owned();
    let read = move |connection: &Connection| {
        let mut products = Vec::new();
        for id in ids {
            let mut product = components::find(connection, &id, "")?.published();
            product.variants.retain(|variant| item.is_empty() || variant.item == item);
            products.push(product);
        }
        Ok(products)
    };
    visitor.desk.readers.read(read).await
}

/// The base unit of a weighed item is the gram, and its label has the price of a kilogram.
fn price_text(locale: &Locale, price: &Price, is_weighed: bool) -> String {
    let (minor, unit) =
        if is_weighed { (each_minor(price).saturating_mul(1_000), " / kg") } else { (each_minor(price), "") };
    let (code, tax) = (&price.currency_code, if price.taxes_inside { "" } else { " + tax" });
    let amount = Some(locale.money(minor, code)).filter(|text| is_printable(text));
    format!("{}{unit}{tax}", amount.unwrap_or_else(|| format!("{} {code}", Locale::plain(minor, code))))
}

async fn print(visitor: &Visitor, editor: &Editor, products: Vec<Product>, site: String) -> Result<Vec<u8>, Reject> {
    let kind = if editor.text(&KIND)? == "shelf" { Kind::Shelf } else { Kind::Barcode };
    let paper = PAPERS.iter().find(|paper| paper.id == visitor.query.get("paper"));
    let paper = *paper.ok_or_else(|| Reject::new(Reason::InvalidValue, "choose a paper").field("paper"))?;
    let (copies, start) = (editor.number(&COPIES)?, usize::try_from(editor.number(&START)?).unwrap_or(1));
    let current = CurrentPrices::for_visitor(visitor).await?.filter(|_| editor.is_ticked(&PRICED));
    let locale = visitor.locale.clone();
    let read = move |connection: &Connection| {
        let mut all = Vec::new();
        for product in &products {
            for variant in &product.variants {
                let is_weighed = variant.values.has("weighed");
                let copies =
                    if site.is_empty() || is_weighed { copies } else { level(connection, variant, &site)?.on_hand };
                let price =
                    current.as_ref().map_or(Ok(None), |current| current.get(connection, &variant.item, STORES))?;
                all.push(Label {
                    name: components::title(product).to_owned(),
                    options: options_of(product, variant),
                    sku: variant.sku().to_owned(),
                    // Every scanner knows the id, also while offline.
                    barcode: variant.values.get("barcodes").lines().next().unwrap_or(&variant.item).to_owned(),
                    price: price.map(|price| price_text(&locale, &price, is_weighed)).unwrap_or_default(),
                    unit_price: String::new(),
                    copies: usize::try_from(copies).unwrap_or(0),
                });
            }
        }
        Ok(all)
    };
    let all = visitor.desk.readers.read(read).await?;
    let made = tokio::task::spawn_blocking(move || labels::pdf(&all, kind, &paper, start)).await;
    made.map_err(|_| Reject::new(Reason::ShuttingDown, "the office is restarting: try again in a moment"))?.map_err(
        |error| {
            let field = match error {
                LabelError::Count => COPIES.name,
                LabelError::Start => START.name,
                _ => "paper",
            };
            Reject::new(Reason::InvalidValue, error.to_string()).field(field)
        },
    )
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(items::SHOW)?;
    let (query, products) = (&visitor.query, chosen(&visitor).await?);
    let variants: usize = products.iter().map(|product| product.variants.len()).sum();
    let mut sites = vec![(String::new(), "No, use the number above".to_owned())];
    sites.extend(visitor.desk.sites.all().into_iter().filter(|site| !site.is_retired).map(|site| (site.id, site.name)));
    let sites: Vec<(&str, &str)> = sites.iter().map(|(id, name)| (id.as_str(), name.as_str())).collect();
    let papers: Vec<(&str, &str)> = PAPERS.iter().map(|paper| (paper.id, paper.name)).collect();
    let site = Field::choice("site", "One for each unit on hand at a site", &sites);
    let (mut editor, mut problem) = (Editor::submitted(&visitor.locale, query), None);
    if query.get("paper").is_empty() {
        editor = editor.with(&COPIES, "1").with(&START, "1").with(&PRICED, "yes");
    } else {
        let chosen_site = editor.text(&site.optional())?;
        match print(&visitor, &editor, products, chosen_site).await {
            Ok(content) => return Ok(attachment("labels", "pdf", "application/pdf", content)),
            Err(reject) => {
                problem = Some(reject.message.clone());
                editor.refuse(reject);
            }
        }
    }
    let fields = html! { div.body {
        @for field in [KIND, Field::choice("paper", "Paper", &papers), COPIES, site, START, PRICED] { (editor.field(&field)) }
        p.quiet { "Print the file at actual size, or the barcodes may not scan. A file has up to " (MAX_LABELS) " labels." }
        div { button.main { "Download the labels" } }
    } };
    let main = html! {
        @if let Some(message) = &problem { (notice(Tone::Stop, html! { b { "No labels were made:" } " " (message) })) }
        @if variants > 0 { form.narrow action=(ADDRESS) {
            @for name in ["key", "item"] { @for value in query.all(name) { (hidden(&[(name, value)])) } }
            (card("Labels", fields))
        } }
    };
    let line = format!("For {}. Drafts get no labels.", counted(variants, "variant", "variants"));
    Ok(visitor.page(Head::new("Print labels").line(line), main))
}
