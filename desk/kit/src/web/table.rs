//! Tables. Columns are declared once, and give the HTML table, the CSV file and the workbook.
//!
//! Must not know: the source of the rows.

use maud::{Html, html};

use super::locale::Locale;
use super::texts;

/// The typed content of a cell. Pages format it by locale; files keep its type.
#[derive(Clone, Debug, Default)]
pub(super) enum Value {
    #[default]
    Empty,
    Text(String),
    Decimal(String),
    Money(i64, String),
    Day(String),
    Time(i64),
    Site(String),
    Sku(String),
}

/// One cell. Links, notes and markup appear on pages only.
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Cell {
    pub(super) value: Value,
    shown: Option<Html>,
    href: Option<String>,
    pub(super) note: String,
    /// The note is an item's id.
    notes_item: bool,
}

impl Cell {
    fn of(value: Value) -> Self {
        Self { value, ..Self::default() }
    }

    /// Text, which no spreadsheet takes for a formula.
    pub fn text(text: impl Into<String>) -> Self {
        Self::of(Value::Text(text.into()))
    }

    /// An integer, or a decimal that is written like `-12.5`.
    pub fn number(number: impl ToString) -> Self {
        Self::of(Value::Decimal(number.to_string()))
    }

    /// An amount in minor units.
    pub fn money(minor: i64, currency_code: &str) -> Self {
        Self::of(Value::Money(minor, currency_code.to_owned()))
    }

    /// A day, YYYY-MM-DD; may be empty.
    pub fn day(date: &str) -> Self {
        Self::of(Value::Day(date.to_owned()))
    }

    /// A moment.
    pub fn time(time_ms: i64) -> Self {
        Self::of(Value::Time(time_ms))
    }

    /// A site by its id; may be empty. Pages and files show its name.
    pub fn site(id: &str) -> Self {
        Self::of(Value::Site(id.to_owned()))
    }

    /// An item by its id. Pages and files show its current SKU.
    pub fn sku(item: &str) -> Self {
        Self::of(Value::Sku(item.to_owned()))
    }

    /// Markup without a value for files.
    pub fn markup(markup: Html) -> Self {
        Self::default().shown(markup)
    }

    /// A checkbox that names its row, for a table within a form.
    pub fn tick(name: &str, value: &str, is_ticked: bool, label: &str) -> Self {
        Self::markup(
            html! { label.tick { input type="checkbox" name=(name) value=(value) checked[is_ticked]; (label) } },
        )
    }

    /// Shows this markup on pages in place of the value.
    pub fn shown(self, markup: Html) -> Self {
        Self { shown: Some(markup), ..self }
    }

    /// Makes the cell a link.
    pub fn link(self, href: impl Into<String>) -> Self {
        Self { href: Some(href.into()), ..self }
    }

    /// Adds small text below; may be empty.
    pub fn note(self, note: impl Into<String>) -> Self {
        Self { note: note.into(), notes_item: false, ..self }
    }

    /// Adds the current SKU of the item with this id as small text below.
    pub fn sku_note(self, item: &str) -> Self {
        Self { note: item.to_owned(), notes_item: true, ..self }
    }

    /// The note as pages show it.
    pub(super) fn note_text(&self, locale: &Locale) -> String {
        if self.notes_item { locale.sku(&self.note) } else { self.note.clone() }
    }

    /// The value as files have it.
    pub(super) fn plain(&self, locale: &Locale) -> String {
        match &self.value {
            Value::Empty => String::new(),
            Value::Text(text) | Value::Decimal(text) | Value::Day(text) => text.clone(),
            Value::Money(minor, currency_code) => Locale::plain(*minor, currency_code),
            Value::Time(time_ms) => locale.exact(*time_ms),
            Value::Site(id) => locale.site(id),
            Value::Sku(item) => locale.sku(item),
        }
    }

    /// A whole number, or minor units.
    pub(super) fn integer(&self) -> Option<i64> {
        match &self.value {
            Value::Money(minor, _) => Some(*minor),
            Value::Decimal(text) => text.parse().ok(),
            _ => None,
        }
    }

    fn render(&self, locale: &Locale) -> Html {
        let content = self.shown.clone().unwrap_or_else(|| match &self.value {
            Value::Empty => html! {},
            Value::Text(text) => html! { (text) },
            Value::Decimal(decimal) => html! { (locale.decimal(decimal)) },
            Value::Money(minor, currency_code) => html! { (locale.money(*minor, currency_code)) },
            Value::Day(date) => html! { (locale.day(date)) },
            Value::Time(time_ms) => locale.time(*time_ms),
            Value::Site(id) => html! { (locale.site(id)) },
            Value::Sku(item) => html! { (locale.sku(item)) },
        });
        html! {
            @if let Some(href) = &self.href { a href=(href) { (content) } } @else { (content) }
            @if !self.note.is_empty() { " " small { (self.note_text(locale)) } }
        }
    }
}

/// A column. A plain label converts to one that is on the page and in files.
#[derive(Clone, Copy, Debug)]
#[must_use]
pub struct Column<'a> {
    /// `None`: not on the page.
    pub(super) label: Option<&'a str>,
    /// Heading in files, and value of `sort` in addresses. `None`: not in files.
    pub(super) name: Option<&'a str>,
    pub(super) sort_sql: Option<&'static str>,
    pub(super) has_total: bool,
    class: &'static str,
    group: &'static str,
}

impl<'a> Column<'a> {
    /// A column with a label for the page, and a name for files and addresses.
    pub const fn new(label: &'a str, name: &'a str) -> Self {
        Self { label: Some(label), name: Some(name), sort_sql: None, has_total: false, class: "", group: "" }
    }

    /// A column that files leave out.
    pub const fn page_only(label: &'a str) -> Self {
        Self { name: None, ..Self::new(label, "") }
    }

    /// A column that pages leave out.
    pub const fn export_only(name: &'a str) -> Self {
        Self { label: None, ..Self::new("", name) }
    }

    /// Lets people sort a list by this SQL expression, which must never be `NULL`. Rows in memory are sorted by their cells, so any text does.
    pub const fn sort(self, sql: &'static str) -> Self {
        Self { sort_sql: Some(sql), ..self }
    }

    /// Shows the column's sum in a list's totals.
    pub const fn total(self) -> Self {
        Self { has_total: true, ..self }
    }

    /// Puts a heading above neighbouring columns with the same group.
    pub const fn group(self, group: &'static str) -> Self {
        Self { group, ..self }
    }

    /// Classes of its cells, such as `number`, `thin`, `full` or `wide-only`. Numbers and money get `number` by themselves.
    pub const fn class(self, class: &'static str) -> Self {
        Self { class, ..self }
    }
}

impl<'a> From<&'a str> for Column<'a> {
    fn from(label: &'a str) -> Self {
        Self::new(label, label)
    }
}

type CellOf<'a, R> = Box<dyn Fn(&R) -> Cell + Send + Sync + 'a>;

/// The columns for rows of type `R`. The first column on the page names the row.
#[must_use]
pub struct Table<'a, R> {
    pub(super) columns: Vec<Column<'a>>,
    cells: Vec<CellOf<'a, R>>,
}

impl<R> Default for Table<'_, R> {
    fn default() -> Self {
        Self { columns: Vec::new(), cells: Vec::new() }
    }
}

impl<'a, R> Table<'a, R> {
    /// A table without columns.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a column.
    pub fn column(mut self, column: impl Into<Column<'a>>, cell: impl Fn(&R) -> Cell + Send + Sync + 'a) -> Self {
        self.columns.push(column.into());
        self.cells.push(Box::new(cell));
        self
    }

    /// The HTML table, for a card.
    pub fn render(&self, locale: &Locale, rows: &[R]) -> Html {
        self.render_with_totals(locale, rows, &[])
    }

    /// The HTML table, with rows of totals at its foot.
    pub fn render_with_totals(&self, locale: &Locale, rows: &[R], totals: &[R]) -> Html {
        Grid { totals: self.cells(totals, |column| column.label.is_some()), ..self.grid(rows) }.render(locale)
    }

    pub(super) fn cells(&self, rows: &[R], is_used: fn(&Column<'_>) -> bool) -> Vec<Vec<Cell>> {
        let used = || self.columns.iter().zip(&self.cells).filter(|(column, _)| is_used(column));
        rows.iter().map(|row| used().map(|(_, cell)| cell(row)).collect()).collect()
    }

    pub(super) fn grid(&self, rows: &[R]) -> Grid<'a> {
        let columns = self.columns.iter().copied().filter(|column| column.label.is_some()).collect();
        Grid { columns, rows: self.cells(rows, |column| column.label.is_some()), ..Grid::default() }
    }
}

/// The cells of a page's table. It has no type parameter, so the markup is compiled once.
#[derive(Default)]
pub(super) struct Grid<'a> {
    pub columns: Vec<Column<'a>>,
    pub rows: Vec<Vec<Cell>>,
    pub totals: Vec<Vec<Cell>>,
    /// By column: the link that sorts by it, and the value of `aria-sort`.
    pub sort_links: Vec<Option<(Html, Option<&'static str>)>>,
    /// The link that ticks all rows, and each row's tick box.
    pub ticks: Option<(Html, Vec<Html>)>,
    /// Index of a refused row, with the reason.
    pub error: Option<(usize, Html)>,
}

impl Grid<'_> {
    /// Sets a list's totals. Columns without a sum stay empty, and no sum is a link.
    pub fn set_totals(&mut self, totals: Vec<Vec<Cell>>) {
        self.totals = totals;
        for row in &mut self.totals {
            for (at, cell) in row.iter_mut().enumerate() {
                match (at, self.columns[at].has_total) {
                    (0, _) => *cell = Cell::text(texts::TOTAL),
                    (_, true) => cell.href = None,
                    (_, false) => *cell = Cell::default(),
                }
            }
        }
    }

    pub fn render(&self, locale: &Locale) -> Html {
        let is_number = |cell: &Cell| matches!(cell.value, Value::Decimal(_) | Value::Money(..));
        let class = |(at, column): (usize, &Column<'_>)| {
            let has_numbers = self.rows.iter().any(|row| is_number(&row[at]));
            let divide = if at > 0 && column.group != self.columns[at - 1].group { "divide " } else { "" };
            format!("{}{divide}{}", if has_numbers { "number " } else { "" }, column.class)
        };
        let classes: Vec<String> = self.columns.iter().enumerate().map(class).collect();
        let cells = |row: &[Cell]| {
            html! {
                @for (at, cell) in row.iter().enumerate() {
                    @let label = self.columns[at].label.filter(|label| !label.is_empty());
                    @let content = cell.render(locale);
                    // Screen readers can't name a row by an empty heading.
                    @if at == 0 && !super::is_blank(&content) { th scope="row" class=(classes[at]) { (content) } }
                    @else { td class=(classes[at]) data-label=[label] { (content) } }
                }
            }
        };
        let no_tick = html! { @if self.ticks.is_some() { td.pick {} } };
        html! {
            div.scroll { table.fold {
                thead {
                    @if self.columns.iter().any(|column| !column.group.is_empty()) {
                        tr.spans {
                            (no_tick)
                            @for span in self.columns.chunk_by(|one, next| one.group == next.group) {
                                @if span[0].group.is_empty() { td colspan=(span.len()) {} }
                                @else { th.divide.number colspan=(span.len()) { (span[0].group) } }
                            }
                        }
                    }
                    tr {
                        @if let Some((all, _)) = &self.ticks { td.pick { (all) } }
                        @for (at, column) in self.columns.iter().enumerate() {
                            @match (self.sort_links.get(at), column.label.unwrap_or_default()) {
                                (Some(Some((link, order))), _) => th scope="col" class=(classes[at]) aria-sort=[order] { (link) },
                                (_, "") => td {},
                                (_, label) => th scope="col" class=(classes[at]) { (label) },
                            }
                        }
                    }
                }
                tbody {
                    @for (at, row) in self.rows.iter().enumerate() {
                        @let error = self.error.as_ref().filter(|(refused, _)| *refused == at);
                        tr class=[error.map(|_| "wrong")] {
                            @if let Some((_, ticks)) = &self.ticks { td.pick { (ticks[at]) } }
                            (cells(row))
                        }
                        @if let Some((_, error)) = error { tr.wrong.why { td.full colspan=(row.len()) { (error) } } }
                    }
                }
                @if !self.totals.is_empty() { tfoot { @for row in &self.totals { tr { (no_tick) (cells(row)) } } } }
            } }
        }
    }
}
