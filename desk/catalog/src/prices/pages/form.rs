//! The form that changes the prices of several items at once.

use kit::store::Connection;
use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::request::{Form, Visitor};
use kit::web::{Cell, Column, Editor, Entries, Field, Head, Reply, Table, card};
use maud::html;
use stockmesh_pricing::{Market, Scope};
use stockmesh_proto::desk::v1::{ChangePricesRequest, Price, PriceStep};
use stockmesh_types::{Currency, Reason, Reject};

use super::{CHANGE, amounts, apply, currency};
use crate::items::catalog::{Among, pick_among, variant_names};
use crate::prices::{tables, texts as say, today};

pub const ADDRESS: &str = "/prices/change";

pub const REASON: Field = Field::text("reason", say::REASON);
pub const CURRENCY: Field = Field::text("currency", say::CURRENCY).max_length(3).path("currency_code");
pub const CHANNEL: Field = Field::text("channel", say::CHANNEL).optional().hint(say::CHANNEL_HINT);
pub const INSIDE: Field = Field::checkbox("inside", say::INSIDE);
pub const GROUP: Field = Field::text("group", say::GROUP).optional().hint(say::GROUP_HINT).path("customer_group");
pub const COUNTRY: Field =
    Field::country("country", say::COUNTRY).optional().hint(say::COUNTRY_HINT).path("country_code");
pub const FROM: Field = Field::date("from", say::FIRST_DAY).optional().hint(say::FIRST_DAY_HINT).path("from_date");
pub const UNTIL: Field = Field::date("until", say::LAST_DAY).optional().hint(say::LAST_DAY_HINT).path("until_date");
const ITEM: Field = Field::hidden("item");
const PRICE: Field = Field::money("price", say::NEW_PRICE);
const STEPS: Field = Field::text("steps", say::BREAKS).optional().max_length(1_000);

pub fn read_currency(terms: &Entries) -> Result<Currency, Reject> {
    Currency::entered(&terms.text(&CURRENCY)?.to_uppercase()).map_err(|reject| terms.blame(&CURRENCY, reject))
}

/// The price of one line, under the terms that all lines share.
pub fn price(locale: &Locale, terms: &Entries, line: &Entries) -> Result<Price, Reject> {
    let currency_code = read_currency(terms)?.code().to_owned();
    let mut steps = vec![PriceStep { from_quantity: 1, each_minor: line.money(&PRICE, &currency_code)? }];
    for text in line.text(&STEPS)?.split(';').map(str::trim).filter(|text| !text.is_empty()) {
        let step = text.split_once(':').and_then(|(units, each)| {
            let each_minor = locale.read_money(each, &currency_code).ok()?;
            Some(PriceStep { from_quantity: units.trim().parse().ok()?, each_minor })
        });
        steps.push(step.ok_or_else(|| line.blame(&STEPS, Reject::new(Reason::InvalidValue, say::no_break(text))))?);
    }
    Ok(Price {
        item: line.text(&ITEM)?,
        channel: terms.text(&CHANNEL)?.to_lowercase(),
        currency_code,
        from_date: terms.text(&FROM)?,
        until_date: terms.text(&UNTIL)?,
        taxes_inside: terms.is_ticked(&INSIDE),
        steps,
        tax_ppm: None,
        customer_group: terms.text(&GROUP)?.to_lowercase(),
        country_code: terms.text(&COUNTRY)?,
    })
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(CHANGE)?;
    let editor = Editor::new(&visitor.locale).with(&CURRENCY, currency(&visitor).await?).with(&INSIDE, "yes");
    render(&visitor, &editor.with_first_line(visitor.query.get("item")).with_lines("prices", &ITEM)).await
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(CHANGE)?;
    let editor = Editor::submitted(&visitor.locale, &form).with_lines("prices", &ITEM);
    if editor.is_saved() {
        match save(&visitor, &editor, form.request()?).await {
            Ok(flash) => return Ok(visitor.finish("/prices", Ok(flash))),
            Err(reject) => editor.refuse(reject),
        }
    }
    render(&visitor, &editor).await
}

async fn save(visitor: &Visitor, editor: &Editor, request_id: String) -> Result<Flash, Reject> {
    let reason = editor.text(&REASON)?;
    let prices: Vec<Price> =
        editor.lines().iter().map(|line| price(&visitor.locale, editor, line)).collect::<Result<_, _>>()?;
    if prices.is_empty() {
        return Err(Reject::new(Reason::MissingField, say::NO_LINES));
    }
    apply(visitor, ChangePricesRequest { request_id, reason, prices, ..Default::default() }).await
}

async fn render(visitor: &Visitor, editor: &Editor) -> Reply {
    let items: Vec<String> = editor.lines().iter().map(|line| line.get(&ITEM).to_owned()).collect();
    let read = move |connection: &Connection| {
        Ok((tables::list_of(connection, items.iter().map(String::as_str))?, variant_names(connection, &items)?))
    };
    let (list, names) = visitor.desk.readers.read(read).await?;
    let hits = pick_among(&visitor.desk, editor.search_text(), Among::Priced).await?;
    let (channel, day) = (editor.get(&CHANNEL).to_lowercase(), today(&visitor.desk));
    let channel =
        Scope { channel: &channel, group: &editor.get(&GROUP).to_lowercase(), country: editor.get(&COUNTRY) }.key();
    let current = |item: &str| {
        let price = list.charged(item, &Market { channel: &channel, currency: read_currency(editor).ok()?, day })?;
        Some(amounts(&visitor.locale, &price.as_ref().into()))
    };
    let lines = Table::<Entries>::new()
        .column(say::ITEM, |line| {
            Cell::sku(line.get(&ITEM)).note(names.get(line.get(&ITEM)).map_or("", String::as_str))
        })
        .column(say::CURRENT_PRICE, |line| Cell::text(current(line.get(&ITEM)).unwrap_or_else(|| say::NO_PRICE.into())))
        // Without quantity breaks, a refusal of the steps is about the price.
        .column(Column::page_only(PRICE.label).class("number short"), |line| {
            line.cell(&PRICE.path(if line.get(&STEPS).is_empty() { "steps" } else { "steps[0]" }))
        })
        .column(Column::page_only(say::BREAKS_LIKE).class("medium full"), |line| line.cell(&STEPS));
    let content = html! {
        section.card {
            h2.unseen { (say::TERMS) }
            div.body { div.fields.three {
                @for field in [REASON, CHANNEL, CURRENCY, FROM, UNTIL, INSIDE, GROUP, COUNTRY] { (editor.field(&field)) }
            } }
        }
        (card(say::ITEMS, html! { (editor.lines_table(lines)) (editor.picker(say::PICK, &hits)) }))
        (editor.savebar(&say::limit(&visitor.client()), say::CHANGE))
    };
    Ok(visitor.page(Head::new(say::CHANGE), editor.form(ADDRESS, content)))
}
