//! The lines and totals of the forms for drafts and amendments.
//!
//! A line's cost is filled in, and a hidden field remembers that. A cost that nobody changed follows the quantity's price break.

use desk_catalog::items::catalog;
use kit::store::{Connection, Stop, params};
use kit::web::locale::Locale;
use kit::web::request::{Form, Visitor};
use kit::web::{Cell, Column, Editor, Entries, Field, Hit, MAX_HITS, Table, Tone, card_with, notice};
use maud::{Html, html};
use stockmesh_desk_core::purchases::amendment::price_at;
use stockmesh_desk_core::purchases::line_of;
use stockmesh_desk_core::purchases::pricing::{Price, Quotes, line_cost_minor};
use stockmesh_office_proto::v1::{Purchase, PurchaseLineEntry, PurchaseVerdict, Supplier};
use stockmesh_types::{MAX_QUANTITY, Reason, Reject};

use super::components::{per_unit, totals};
use super::texts as say;
use crate::purchases::{self, Actor, limits, quotes};
use crate::stock::pages::size_grid::SizeGrid;
use crate::stock::pages::{ItemFacts, item_cell};
use crate::suppliers;

// Fields are named as in the requests, so that refusals mark them.
pub const LINES: &str = "lines";
pub const ITEM: Field = Field::hidden("item");
pub const VERSION: Field = Field::hidden("version");
pub const EXPECTED: Field = Field::date("expected_date", say::EXPECTED);
pub const FREIGHT: Field = Field::money("freight", say::FREIGHT).optional().path("freight_minor");
const NUMBER: Field = Field::hidden("line");
const QUANTITY: Field = Field::number("quantity", say::QUANTITY, 1, MAX_QUANTITY);
const COST: Field = Field::money("cost", say::UNIT_COST).optional().path("line_cost_minor");
const FILLED_IN: Field = Field::hidden("filled_in");
const DATE: Field = Field::date("due", say::OWN_DATE).optional().path("expected_date");
/// Lines that the kit's forms take.
const MAX_LINES: usize = 200;

fn with_line_value(editor: Editor, at: usize, field: &Field<'_>, value: String) -> Editor {
    editor.with(&Field::hidden(&format!("{LINES}[{at}].{}", field.name)), value)
}

/// A form with an order's lines, date, freight and version.
pub fn editor_of(locale: &Locale, order: &Purchase) -> Result<Editor, Reject> {
    if order.lines.len() > MAX_LINES {
        return Err(Reject::new(Reason::TooManyLines, say::TOO_LONG_FOR_FORM));
    }
    let mut editor = Editor::new(locale)
        .with(&VERSION, order.version.to_string())
        .with(&EXPECTED, &order.expected_date)
        .with(&FREIGHT, Locale::plain(order.freight_minor, &order.currency_code));
    for (at, line) in order.lines.iter().enumerate() {
        let cost = per_unit(line.cost_minor, line.quantity, &order.currency_code);
        let is_usual = order.is_placed || line.list_cost_minor == Some(line.cost_minor);
        for (field, value) in [
            (ITEM, line.item.clone()),
            (NUMBER, line.line.to_string()),
            (QUANTITY, line.quantity.to_string()),
            (DATE, line.expected_date.clone()),
            (FILLED_IN, if is_usual { cost.clone() } else { String::new() }),
            (COST, cost),
        ] {
            editor = with_line_value(editor, at, &field, value);
        }
    }
    Ok(editor.with_lines(LINES, &ITEM))
}

fn is_overridden(line: &Entries) -> bool {
    !line.get(&COST).is_empty() && line.get(&COST) != line.get(&FILLED_IN)
}

/// The expected result of submitting the form.
pub struct Preview {
    pub needs_approval: bool,
    why: String,
}

/// Checks the order that a form describes against the limit; `None`: the form is not complete yet.
pub async fn preview(
    visitor: &Visitor,
    sheet: &Sheet,
    after: impl FnOnce(&Connection, &Actor, &Purchase) -> Result<Purchase, Stop> + Send + 'static,
) -> Option<Preview> {
    let (desk, locale, before) = (&visitor.desk, visitor.locale.clone(), sheet.standing.clone());
    let items = sheet.quotes.keys().cloned().collect();
    let actor = limits::with_finance(desk, Actor::of(&visitor.client()), sheet.currency(), items).await.ok()?;
    let read = move |connection: &Connection| {
        let after = after(connection, &actor, &before)?;
        let assessment = purchases::assess(connection, &actor, &before, &after)?;
        let needs_approval = assessment.verdict() != PurchaseVerdict::WithinLimit;
        Ok(Preview { needs_approval, why: purchases::verdict_text(&locale, &after, &assessment) })
    };
    desk.readers.read(read).await.ok()
}

/// The supplier's terms, names and stock of a form's items.
pub struct Sheet {
    /// With the order's currency. It has no id until one is chosen.
    pub supplier: Supplier,
    /// The order that is amended; empty for a draft.
    pub standing: Purchase,
    site: String,
    locale: Locale,
    quotes: Quotes,
    items: ItemFacts,
    /// SKUs for the picker: the matches, or else the supplier's first items.
    offered: Vec<String>,
    phasing_out: Vec<String>,
    grid: SizeGrid,
}

impl Sheet {
    pub async fn read(
        visitor: &Visitor,
        editor: &Editor,
        supplier_id: &str,
        site: &str,
        standing: Purchase,
    ) -> Result<Self, Reject> {
        let (desk, locale, actor) = (&visitor.desk, visitor.locale.clone(), Actor::of(&visitor.client()));
        let (supplier_id, text) = (supplier_id.to_owned(), editor.search_text().to_owned());
        let mut offered: Vec<String> = catalog::pick(desk, &text).await?.into_iter().map(|hit| hit.key).collect();
        let chosen: Vec<String> = editor.lines().iter().map(|line| line.get(&ITEM).to_owned()).collect();
        let (ordered_in, own) = (standing.currency_code.clone(), locale.currency().to_owned());
        let read = move |connection: &Connection| {
            let mut supplier = suppliers::resolve(connection, &supplier_id)?.unwrap_or_default();
            let currencies = [ordered_in, supplier.currency_code];
            supplier.currency_code = currencies.into_iter().find(|code| !code.is_empty()).unwrap_or(own);
            if text.is_empty() {
                let sql = "SELECT item FROM supplier_item WHERE supplier_id = ?1 ORDER BY item LIMIT ?2";
                let listed: Vec<String> =
                    connection.all(sql, params![supplier.supplier_id, chosen.len() + MAX_HITS])?;
                offered.extend(listed.into_iter().filter(|item| !chosen.contains(item)).take(MAX_HITS));
            } else if offered.is_empty() {
                offered.extend(suppliers::item_by_number(connection, &supplier.supplier_id, &text)?);
            }
            let quotes = quotes::read(connection, &actor, &supplier, [chosen, offered.clone()].concat())?;
            let phasing_out = catalog::phasing_out(connection, &quotes.keys().map(String::as_str).collect::<Vec<_>>())?;
            Ok((supplier, quotes, offered, phasing_out))
        };
        let (supplier, quotes, offered, phasing_out) = desk.readers.read(read).await?;
        let items = ItemFacts::read(desk, quotes.keys().cloned().collect(), vec![site.to_owned()]).await?;
        let grid = SizeGrid::read(desk, editor, &offered).await?;
        Ok(Self { supplier, standing, site: site.to_owned(), locale, quotes, items, offered, phasing_out, grid })
    }

    fn currency(&self) -> &str {
        &self.supplier.currency_code
    }

    fn pack(&self, item: &str) -> i64 {
        self.quotes.get(item).map_or(1, |quote| quote.prices.pack())
    }

    /// The list price of the nearest quantity that can be ordered.
    fn list_price(&self, item: &str, quantity: i64) -> Option<Price> {
        let prices = &self.quotes.get(item)?.prices;
        let quantity = prices.round_up(quantity.max(1));
        Some(Price { quantity, cost_minor: prices.cost_minor(quantity)? })
    }

    /// A line's price unless it is overridden: as ordered, or else as listed.
    fn usual_price(&self, line: &Entries) -> Option<Price> {
        match line_of(&self.standing, line.get(&NUMBER).parse().unwrap_or(0)) {
            Some(old) => Some(price_at(old, line.number(&QUANTITY).unwrap_or(0), &self.quotes)),
            None => self.list_price(line.get(&ITEM), line.number(&QUANTITY).unwrap_or(0)),
        }
    }

    fn unit(&self, price: Price) -> String {
        per_unit(price.cost_minor, price.quantity, self.currency())
    }

    /// The submitted form, after [`size_grid::applied`](crate::stock::pages::size_grid::applied), with the usual price in each line that has no cost of its own.
    pub fn filled_in(&self, form: &Form, submitted: &Editor) -> Editor {
        let mut editor = Editor::submitted(&self.locale, form);
        let kept = submitted.lines().len().saturating_sub(usize::from(!form.get("add").is_empty()));
        for (at, line) in submitted.lines().iter().enumerate().take(kept).filter(|(_, line)| !is_overridden(line)) {
            let cost = self.usual_price(line).map(|price| self.unit(price)).unwrap_or_default();
            editor = with_line_value(with_line_value(editor, at, &COST, cost.clone()), at, &FILLED_IN, cost);
        }
        editor.with_lines(LINES, &ITEM)
    }

    fn entry(&self, line: &Entries) -> Result<PurchaseLineEntry, Reject> {
        let quantity = line.number(&QUANTITY)?;
        let cost = || {
            let as_money = line.money(&COST, self.currency()).ok().map(|minor| minor.saturating_mul(quantity));
            let finer = || line_cost_minor(line.get(&COST), quantity, self.currency());
            as_money
                .or_else(finer)
                .ok_or_else(|| line.blame(&COST, Reject::new(Reason::InvalidValue, say::NO_UNIT_COST)))
        };
        Ok(PurchaseLineEntry {
            line: line.get(&NUMBER).parse().unwrap_or(0),
            item: line.text(&ITEM)?,
            quantity,
            line_cost_minor: is_overridden(line).then(cost).transpose()?,
            expected_date: line.text(&DATE)?,
        })
    }

    pub fn entries(&self, editor: &Editor) -> Result<Vec<PurchaseLineEntry>, Reject> {
        editor.lines().iter().map(|line| self.entry(line)).collect()
    }

    pub fn freight_minor(&self, editor: &Editor) -> Result<i64, Reject> {
        if editor.get(&FREIGHT).is_empty() { Ok(0) } else { editor.money(&FREIGHT, self.currency()) }
    }

    fn amount_minor(&self, line: &Entries) -> Option<i64> {
        let entry = self.entry(line).ok()?;
        entry.line_cost_minor.or_else(|| Some(self.usual_price(line)?.times(entry.quantity)))
    }

    /// The list price, where the cost is another or is not filled in yet.
    fn cost_note(&self, line: &Entries) -> String {
        match self.list_price(line.get(&ITEM), line.number(&QUANTITY).unwrap_or(0)).map(|price| self.unit(price)) {
            Some(listed) if listed == line.get(&COST) => String::new(),
            Some(listed) => say::list_price(&self.locale.amount(&listed, self.currency())),
            None => say::NOT_LISTED.to_owned(),
        }
    }

    fn hit(&self, item: &str) -> Hit {
        let price = self.list_price(item, 1).map(|price| self.locale.amount(&self.unit(price), self.currency()));
        let note = say::offer(&self.locale.sku(item), price.as_deref().unwrap_or(say::NOT_LISTED), self.pack(item));
        let title = Some(self.items.name(item)).filter(|name| !name.is_empty()).unwrap_or(item).to_owned();
        Hit { key: item.to_owned(), title, note, href: String::new() }
    }

    pub fn items_card(&self, editor: &Editor) -> Html {
        let (wide, short) = ("number wide-only", "number short");
        let mut table = Table::<Entries>::new()
            .column(say::ITEM, |line| item_cell(line.get(&ITEM), self.items.name(line.get(&ITEM))));
        if self.standing.is_placed || editor.lines().iter().any(|line| !line.get(&DATE).is_empty()) {
            table = table.column(say::OWN_DATE, |line| line.cell(&DATE));
        } else {
            table = table
                .column(Column::page_only(say::AVAILABLE).class(wide), |line| {
                    self.items.available(line.get(&ITEM), &self.site)
                })
                .column(Column::page_only(say::PACK).class(wide), |line| Cell::number(self.pack(line.get(&ITEM))));
        }
        let table = table
            .column(Column::page_only(say::QUANTITY).class(short), |line| line.cell(&QUANTITY))
            .column(Column::page_only(say::UNIT_COST).class(short), |line| line.cell(&COST).note(self.cost_note(line)))
            .column(Column::page_only(say::AMOUNT).class("number"), |line| {
                self.amount_minor(line).map(|minor| Cell::money(minor, self.currency())).unwrap_or_default()
            });
        let units = editor.lines().iter().filter_map(|line| line.number(&QUANTITY).ok()).sum();
        let size =
            html! { @if units > 0 { " " small { (say::size(editor.lines().len(), &self.locale.number(units))) } } };
        let hits: Vec<Hit> = self.offered.iter().map(|item| self.hit(item)).collect();
        let is_ordered = |item: &&String| editor.lines().iter().any(|line| line.get(&ITEM) == *item);
        let content = html! {
            @for item in self.phasing_out.iter().filter(is_ordered) {
                div.body { (notice(Tone::Care, say::phasing_out(&self.hit(item).title))) }
            }
            (self.grid.render(editor))
            (editor.lines_table(table)) (editor.picker_with(say::PICK, self.grid.offers(), &hits)) (editor.field(&VERSION))
            @for line in editor.lines() { (line.field(&NUMBER)) (line.field(&FILLED_IN)) }
        };
        card_with(say::ITEMS, size, content)
    }

    pub fn totals_card(&self, editor: &Editor, preview: Option<&Preview>) -> Html {
        let goods_minor = editor.lines().iter().filter_map(|line| self.amount_minor(line)).fold(0, i64::saturating_add);
        let is_unread = |line: &Entries| !line.get(&QUANTITY).is_empty() && self.amount_minor(line).is_none();
        let is_incomplete = editor.lines().iter().any(is_unread) || self.freight_minor(editor).is_err();
        let content = html! {
            (totals(&self.locale, goods_minor, self.freight_minor(editor).unwrap_or(0), self.currency()))
            @if is_incomplete { div.body { (notice(Tone::Care, say::TOTAL_INCOMPLETE)) } }
            @if let Some(Preview { needs_approval, why }) = preview {
                @let (tone, title) = if *needs_approval { (Tone::Care, say::NEEDS_APPROVAL) } else { (Tone::Fine, say::NEEDS_NO_APPROVAL) };
                div.body { (notice(tone, html! { b { (title) } br; (why) })) }
            }
        };
        card_with(say::TOTALS, html! { button.more.last name="do" value="update" { (say::RECALCULATE) } }, content)
    }
}
