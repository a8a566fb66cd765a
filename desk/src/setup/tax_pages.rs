//! Tax rates: their list, the offer of a country's usual rates, and the form of one rate.

use std::collections::BTreeSet;

use desk_base::launcher;
use desk_books::reports::tax_rate;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Cell, Column, Editor, Field, Head, List, Reply, Table, Tone, card, export_menu, notice, post_form};
use maud::{Html, html};
use stockmesh_desk_core::usual_rates::{self, AS_OF, COUNTRIES, SOURCE};
use stockmesh_proto::common::v1::TaxRegime;
use stockmesh_proto::coordinator::v1::TaxRateRow;
use stockmesh_tables::typed;
use stockmesh_types::{Reason, Reject};

use super::pages::{self, VERSION};
use super::rates::{Tables, rate_key, rate_text};
use super::{ADDRESS, RATE, SET_RATES, SHOW, TAX, checklist, texts as say};

const LIST: List = List { views: &[], filters: &[(Field::search("q", say::FILTER), "")], empty: say::NO_RATES };
/// Stands for all countries of the EU.
const EU: &str = "EU";

/// The rate that a form replaces, by its [`rate_key`].
const KEY: Field = Field::hidden("rate");
const COUNTRY: Field = Field::country("country_code", say::COUNTRY);
const PERCENT: Field = Field::text("percent", say::PERCENT).max_length(10).path("rate_ppm");
const CLASS: Field = Field::text("tax_class", say::CLASS).optional().max_length(32).hint(say::CLASS_HINT);
const FROM: Field = Field::date("from_date", say::FROM).optional().hint(say::FROM_HINT);
const REGIME: Field = Field::choice("regime", say::KIND, &[("vat", say::VAT), ("sales", say::SALES_TAX)]);
const AUTHORITY: Field = Field::text("jurisdiction", say::AUTHORITY).optional().hint(say::AUTHORITY_HINT);
const POSTAL_CODE: Field = Field::text("postal_code", say::POSTAL_PREFIX).optional().hint(say::POSTAL_PREFIX_HINT);

#[rustfmt::skip]
fn table(visitor: &Visitor, may_edit: bool) -> Table<'_, TaxRateRow> {
    let country = move |row: &TaxRateRow| {
        let authority = if row.jurisdiction == row.country_code { "" } else { row.jurisdiction.as_str() };
        let cell = Cell::text(visitor.locale.country(&row.country_code)).note(format!("{authority} {}", row.postal_code).trim());
        if may_edit { cell.link(address(RATE, &[(KEY.name, &rate_key(row))])) } else { cell }
    };
    Table::<TaxRateRow>::new()
        .column(Column::new(say::COUNTRY, "country").sort("country"), country)
        .column(Column::new(say::CLASS, "class").sort("class"), |row| Cell::text(if row.tax_class.is_empty() { say::STANDARD } else { row.tax_class.as_str() }))
        .column(Column::new(say::FROM, "from").sort("from"), |row| if row.from_date.is_empty() { Cell::default() } else { Cell::day(&row.from_date) })
        .column(Column::new(say::RATE, "rate"), |row| Cell::text(rate_text(row)))
}

/// The card for a country that the business is in, and that has no rate.
fn offer(visitor: &Visitor, code: &str) -> Html {
    let usual = usual_rates::country(code).map(|country| country.rates());
    let buttons = html! {
        button name="do" value="untaxed" { (say::CHARGE_NONE) } " "
        @if usual.is_some() { button.main name="do" value="usual" { (say::USE_USUAL) } }
        @else { a.button.main href=(address(RATE, &[(COUNTRY.name, code)])) { (say::ADD_RATE) } }
    };
    let country = visitor.locale.country(code);
    card(
        &if usual.is_some() { say::usual_of(&country) } else { say::no_rate_for(&country) },
        html! {
            @if let Some(rows) = &usual { (table(visitor, false).render(&visitor.locale, rows)) }
            div.body { p { @if usual.is_some() { (say::usual_source(&visitor.locale.day(AS_OF), SOURCE)) } @else { (say::NO_USUAL) } } }
            footer { (post_form(TAX, &[("country", code)], buttons)) }
        },
    )
}

fn shipping_card(visitor: &Visitor, tables: &Tables) -> Html {
    let open = COUNTRIES.iter().filter(|country| !tables.has_rates(country.code));
    let options: Vec<(&str, &str)> =
        open.map(|country| (country.code, country.name)).chain([(EU, say::ALL_EU)]).collect();
    let field = Editor::new(&visitor.locale).field(&Field::choice("country", say::COUNTRY, &options));
    card(
        say::SHIPPED_TO,
        html! { div.body {
            p { (say::SHIPPED_TO_HELP) " " (say::usual_source(&visitor.locale.day(AS_OF), SOURCE)) }
            (post_form(TAX, &[], html! { div.stack { (field) div { button name="do" value="usual" { (say::ADD_USUAL) } } } }))
        } },
    )
}

pub async fn list(visitor: Visitor) -> Reply {
    visitor.may(SHOW)?;
    let client = visitor.client();
    let tables = Tables::load(&client).await?;
    let business = launcher::business(&visitor.desk).await?.unwrap_or_default();
    let may_edit = client.may(SET_RATES) && tables.rates_file.is_none();
    let list = LIST.open(&visitor, table(&visitor, may_edit))?.sorted_by("country")?;
    let rows = list.matching(tables.rates.clone());
    if list.is_export() {
        return list.export_rows("tax-rates", &rows).await;
    }
    let (rates, untaxed) = (list.card_of_rows(&rows, html! {})?, checklist::untaxed(&business, &tables));
    let main = html! {
        @if let Some(file) = &tables.rates_file { (notice(Tone::Neutral, say::set_in(file))) }
        @if may_edit { @for code in &untaxed { (offer(&visitor, code)) } }
        @if !may_edit || !tables.rates.is_empty() || untaxed.is_empty() {
            (rates)
            @if may_edit { (shipping_card(&visitor, &tables)) }
        }
    };
    let countries: BTreeSet<&str> = tables.rates.iter().map(|row| row.country_code.as_str()).collect();
    let actions = html! {
        (export_menu(&visitor)) @if may_edit { a.button href=(RATE) { (say::ADD_RATE) } } a.button href=(ADDRESS) { (say::CONTINUE) }
    };
    let line = html! {
        @if countries.is_empty() { (say::step("tax").1) } @else { (say::rates_for(countries.len())) ". " (say::PLACED_KEEP) }
    };
    Ok(visitor.page(Head::new(say::step("tax").0).line(line).actions(actions), main))
}

/// The usual rates of a country or of the EU; or rates of 0 for the classes that items usually have.
fn offered(code: &str, is_untaxed: bool) -> Vec<TaxRateRow> {
    if is_untaxed {
        let row =
            |class: &str| TaxRateRow { country_code: code.into(), tax_class: class.into(), ..TaxRateRow::default() };
        return ["", "reduced", "zero"].map(row).into();
    }
    let chosen = COUNTRIES.iter().filter(|country| country.code == code || (code == EU && country.code != "GB"));
    chosen.flat_map(|country| country.rates()).collect()
}

/// Adds rates only for countries without any, so it can overwrite nobody's work.
pub async fn add_usual(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SET_RATES)?;
    let (client, mut rows) = (visitor.client(), offered(form.get("country"), form.get("do") == "untaxed"));
    let tables = Tables::load(&client).await?;
    rows.retain(|row| !tables.has_rates(&row.country_code));
    let done = Flash::done(if rows.is_empty() { say::NOTHING_ADDED } else { say::RATES_ADDED });
    let after = Tables { rates: [tables.rates.clone(), rows].concat(), ..tables.clone() };
    let outcome = tables.replace(&client, after, tables.version).await;
    Ok(visitor.finish(TAX, outcome.map(|()| done)))
}

fn form_page(visitor: &Visitor, editor: &Editor) -> Reply {
    let is_new = editor.get(&KEY).is_empty();
    let fields = [VERSION, KEY, COUNTRY, PERCENT, CLASS, FROM, REGIME, AUTHORITY, POSTAL_CODE];
    let content = html! {
        div.narrow { (card(say::RATE, html! { div.body { @for field in &fields { (editor.field(field)) } } })) }
        div.savebar {
            p { (say::PLACED_KEEP) }
            button.main name="do" value="save" { (say::SAVE) }
            @if !is_new { button name="do" value="remove" formnovalidate { (say::REMOVE) } }
        }
    };
    let head = Head::new(if is_new { say::ADD_RATE } else { say::EDIT_RATE }).line(say::RATE_HELP);
    Ok(visitor.page(head, editor.form(RATE, content)))
}

pub async fn edit(visitor: Visitor) -> Reply {
    visitor.may(SET_RATES)?;
    let (tables, key) = (Tables::load(&visitor.client()).await?, visitor.query.get(KEY.name));
    let mut editor = Editor::new(&visitor.locale)
        .with(&VERSION, tables.version.to_string())
        .with(&KEY, key)
        .with(&COUNTRY, visitor.query.get(COUNTRY.name));
    if !key.is_empty() {
        let row = tables.rates.into_iter().find(|row| rate_key(row) == key);
        let row = row.ok_or_else(|| Reject::new(Reason::RevisionChanged, say::RATE_GONE))?;
        editor = editor
            .with(&REGIME, if row.regime() == TaxRegime::SalesTax { "sales" } else { "vat" })
            .with(&PERCENT, tax_rate(row.rate_ppm).trim_end_matches('%'))
            .with(&AUTHORITY, if row.jurisdiction == row.country_code { String::new() } else { row.jurisdiction })
            .with(&COUNTRY, row.country_code)
            .with(&CLASS, row.tax_class)
            .with(&FROM, row.from_date)
            .with(&POSTAL_CODE, row.postal_code);
    }
    form_page(&visitor, &editor)
}

fn read(editor: &Editor) -> Result<TaxRateRow, Reject> {
    let country_code = editor.text(&COUNTRY)?;
    let percent = typed::percent(&format!("{}%", editor.text(&PERCENT)?.trim_end_matches('%')));
    let regime = if editor.text(&REGIME)? == "sales" { TaxRegime::SalesTax } else { TaxRegime::Vat };
    Ok(TaxRateRow {
        country_code,
        rate_ppm: percent.map_err(|why| editor.blame(&PERCENT, Reject::new(Reason::InvalidValue, why)))?,
        // Items at the standard rate have no class.
        tax_class: Some(editor.text(&CLASS)?.to_lowercase()).filter(|class| class != "standard").unwrap_or_default(),
        from_date: editor.text(&FROM)?,
        jurisdiction: editor.text(&AUTHORITY)?.to_uppercase(),
        postal_code: editor.text(&POSTAL_CODE)?,
        regime: regime.into(),
    })
}

async fn store(visitor: &Visitor, tables: &Tables, editor: &Editor) -> Result<(), Reject> {
    let mut after = tables.clone();
    after.rates.retain(|row| rate_key(row) != editor.get(&KEY));
    if editor.is_saved() {
        let row = read(editor)?;
        // The coordinator refuses a second rate for the same cases, unless it is this one, sent twice.
        after.rates.retain(|known| (rate_key(known), rate_text(known)) != (rate_key(&row), rate_text(&row)));
        after.rates.push(row);
    }
    tables.replace(&visitor.client(), after, pages::seen_version(editor)).await
}

pub async fn save(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SET_RATES)?;
    let (tables, editor) = (Tables::load(&visitor.client()).await?, Editor::submitted(&visitor.locale, &form));
    let outcome = store(&visitor, &tables, &editor).await;
    match outcome {
        Ok(()) => Ok(visitor.finish(TAX, Ok(Flash::done(if editor.is_saved() { say::SAVED } else { say::REMOVED })))),
        Err(reject) => form_page(&visitor, &pages::refused(editor, reject, tables.version)),
    }
}
