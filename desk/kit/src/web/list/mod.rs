//! List pages: views, filters, sort and paging, all kept in the address, and the export of all matching rows.
//!
//! A list declares its filters in a [`List`] and its columns in a [`Table`]. Its rows come from a function of the [`Selection`], which
//! either runs [`Selection::select`] on the desk's store or asks another service; or they are in memory. Must not know: any table.

mod bulk;
mod memory;
mod sql;
#[cfg(test)]
mod tests;

use maud::{Html, html};
use stockmesh_types::Reject;

use self::bulk::{BulkForm, KeyOf};
pub use self::sql::{Batch, Selection};
use super::field::{Input, Kind};
use super::locale::Locale;
use super::request::{Form, Visitor, address};
use super::table::Grid;
use super::{Cell, Column, ExportFormat, Field, Icon, Reply, Table, hidden, period, texts};

/// Earlier pages that an address remembers. Beyond them, the way back leads to the first page.
const TRAIL: usize = 8;

/// A filter with its condition, in which `?` stands for the value.
type Filter<'a> = (Field<'a>, &'static str);

/// The views and filters of a list. SQL conditions are empty where the source reads the [`Selection`] itself.
pub struct List {
    /// Tabs, each with its name in addresses, its label and its condition. The first is the default.
    pub views: &'static [(&'static str, &'static str, &'static str)],
    /// Filters, each with its condition, in which `?` stands for the value.
    pub filters: &'static [(Field<'static>, &'static str)],
    /// Text of a list without any rows.
    pub empty: &'static str,
}

impl List {
    /// Reads the visitor's address.
    ///
    /// # Errors
    /// A view, filter, sort or export that the list does not have.
    pub fn open<'a, R>(&'static self, visitor: &'a Visitor, table: Table<'a, R>) -> Result<ListPage<'a, R>, Reject> {
        self.open_with(visitor, table, &[])
    }

    /// Like [`Self::open`], with more filters, whose choices are known only at run time.
    ///
    /// # Errors
    /// As [`Self::open`].
    pub fn open_with<'a, R>(
        &'static self,
        visitor: &'a Visitor,
        table: Table<'a, R>,
        more: &[(Field<'a>, &'static str)],
    ) -> Result<ListPage<'a, R>, Reject> {
        self.open_at((&visitor.path, &visitor.query, &visitor.locale), table, more)
    }

    fn open_at<'a, R>(
        &'static self,
        (path, query, locale): (&'a str, &'a Form, &'a Locale),
        table: Table<'a, R>,
        more: &[Filter<'a>],
    ) -> Result<ListPage<'a, R>, Reject> {
        let mut filters: Vec<Filter<'a>> = self.filters.to_vec();
        filters.extend_from_slice(more);
        let selection = Selection::read(self, &filters, &table.columns, query, locale)?;
        let controls = Controls { list: self, filters, path, query, locale, selection, counts: Vec::new(), bulk: None };
        Ok(ListPage { controls, table, totals: Vec::new(), key: None })
    }
}

/// A list as one address selects it.
pub struct ListPage<'a, R> {
    controls: Controls<'a>,
    table: Table<'a, R>,
    totals: Vec<Vec<Cell>>,
    key: Option<KeyOf<'a, R>>,
}

impl<'a, R> ListPage<'a, R> {
    /// Sorts by a column unless the address has its own order: `net`, or `-net` for the largest first. Call it before [`Self::selection`].
    ///
    /// # Errors
    /// No column of this name can be sorted.
    pub fn sorted_by(mut self, name: &str) -> Result<Self, Reject> {
        let default = sql::sort(&self.table.columns, name)?;
        self.controls.selection.sort = self.controls.selection.sort.or(default);
        Ok(self)
    }

    /// Shows a number on the tab of each named view.
    #[must_use]
    pub fn counts(mut self, counts: &[(&'static str, i64)]) -> Self {
        self.controls.counts = counts.to_vec();
        self
    }

    /// Shows the totals of all matching rows at the foot of each page, a row for each currency. Only columns with [`Column::total`] are filled.
    #[must_use]
    pub fn totals(mut self, totals: &[R]) -> Self {
        self.totals = self.table.grid(totals).rows;
        self
    }

    /// The rows to load.
    #[must_use]
    pub fn selection(&self) -> Selection {
        self.controls.selection.clone()
    }

    /// Whether the address asks for a file.
    #[must_use]
    pub fn is_export(&self) -> bool {
        self.controls.selection.export.is_some()
    }

    /// Exports all matching rows as a file with this name. `load` is called for one batch after the other.
    ///
    /// # Errors
    /// The refusal of `load`; too many rows.
    pub async fn export<F>(&self, name: &str, load: impl Fn(Selection) -> F) -> Reply
    where
        F: Future<Output = Result<Batch<R>, Reject>>,
    {
        let mut selection = self.selection();
        let format = selection.export.unwrap_or(ExportFormat::Csv);
        let mut export = self.table.begin_export(self.controls.locale, format).await?;
        loop {
            let Batch { rows, next_page_token } = load(selection.clone()).await?;
            export = export.append(self.table.export_cells(&rows)).await?;
            if next_page_token.is_empty() {
                return Ok(export.finish(name).await?);
            }
            selection.page_token = next_page_token;
        }
    }

    /// The list's card. `first_step` is the one action that a list without any rows offers.
    pub fn card(&self, batch: &Batch<R>, first_step: Html) -> Html {
        self.controls.card(self.grid(&batch.rows), &batch.next_page_token, &first_step)
    }

    fn grid(&self, rows: &[R]) -> Grid<'a> {
        let mut grid = self.table.grid(rows);
        grid.set_totals(self.totals.clone());
        if let Some(key) = &self.key {
            self.controls.add_ticks(&mut grid, &rows.iter().map(key).collect::<Vec<_>>());
        }
        let shown = self.table.columns.iter().enumerate().filter(|(_, column)| column.label.is_some());
        grid.sort_links = shown.map(|(at, column)| self.controls.sort_link(at, column)).collect();
        grid
    }
}

/// Tabs, filters, sort links and pager. Their links keep the page's own parameters too.
struct Controls<'a> {
    list: &'static List,
    filters: Vec<Filter<'a>>,
    path: &'a str,
    query: &'a Form,
    locale: &'a Locale,
    selection: Selection,
    counts: Vec<(&'static str, i64)>,
    bulk: Option<BulkForm>,
}

impl Controls<'_> {
    /// The first page, with one parameter changed; an empty value removes it.
    fn link(&self, name: &str, value: &str) -> String {
        self.query.address_with(self.path, &[(name, value)])
    }

    fn card(&self, grid: Grid<'_>, next_page_token: &str, first_step: &Html) -> Html {
        let visible = self.filters.iter().map(|(field, _)| field).filter(|field| field.kind != Kind::Hidden);
        let (search, others): (Vec<&Field<'_>>, Vec<&Field<'_>>) =
            visible.partition(|field| field.kind == Kind::Search);
        let mut set: Vec<&str> = search.iter().chain(&others).map(|field| field.name).collect();
        // A hidden filter may have one of these names, and is never cleared.
        set.extend(
            period::PARAMETERS.into_iter().filter(|name| self.filters.iter().all(|(field, _)| field.name != *name)),
        );
        set.retain(|name| !self.query.get(name).trim().is_empty());
        let cleared = address(self.path, &self.query.kept(&set));
        let is_default_view = self.list.views.first().is_none_or(|(name, ..)| *name == self.selection.view);
        let content = html! {
            @if !grid.rows.is_empty() { (grid.render(self.locale)) }
            @else if !set.is_empty() { div.empty { p { (texts::NO_MATCH) } a.button href=(cleared) { (texts::CLEAR_FILTERS) } } }
            @else if !is_default_view { div.empty { p { (texts::EMPTY_VIEW) } a.button href=(self.link("view", "")) { (texts::SHOW_ALL) } } }
            @else { div.empty { p { (self.list.empty) } (first_step) } }
            (self.foot(grid.rows.len(), next_page_token))
        };
        let bulk = self.bulk.as_ref().filter(|_| !grid.rows.is_empty());
        html! {
            div.card {
                (self.tabs())
                div.filters {
                    @for field in &search {
                        form.search action=(self.path) {
                            (Icon::SEARCH) (hidden(&self.query.kept(&[field.name]))) (self.input(field))
                        }
                    }
                    (self.chips(&others))
                    @if !set.is_empty() { a.more href=(cleared) { (texts::CLEAR_ALL) } }
                    // Folded tables have no headings to sort by.
                    @if grid.sort_links.iter().any(Option::is_some) {
                        details.menu.last {
                            summary.button { (Icon::SORT) (texts::SORT) }
                            div { @for (link, _) in grid.sort_links.iter().flatten() { (link) } }
                        }
                    }
                }
                @if let Some(bulk) = bulk { form.list method="post" action=(bulk.action) { (content) } }
                @else { div.list { (content) } }
            }
        }
    }

    fn tabs(&self) -> Html {
        html! {
            @if !self.list.views.is_empty() {
                nav.tabs aria-label=(texts::VIEWS) {
                    @for (name, label, _) in self.list.views {
                        a href=(self.link("view", name)) aria-current=[(*name == self.selection.view).then_some("true")] {
                            (label)
                            @if let Some((_, count)) = self.counts.iter().find(|(view, _)| view == name) {
                                " " span.count { (self.locale.number(*count)) }
                            }
                        }
                    }
                }
            }
        }
    }

    fn input(&self, field: &Field<'_>) -> Html {
        let (id, name, value) = (&format!("filter-{}", field.name), field.name, self.selection.get(field));
        let aria_label = (field.kind == Kind::Search).then(|| field.label.to_owned());
        let input = Input { id, name, value, aria_label, described_by: None, is_invalid: false, has_focus: false };
        field.optional().input(&input, self.locale)
    }

    /// A chip for each filter that is set, and the menu that sets them.
    fn chips(&self, fields: &[&Field<'_>]) -> Html {
        let names: Vec<&str> = fields.iter().map(|field| field.name).collect();
        let shown = |field: &Field<'_>| match (field.kind, self.selection.get(field)) {
            (Kind::Date, date) => self.locale.day(date),
            (_, value) => field.label_of(value, self.locale).unwrap_or_else(|| value.to_owned()),
        };
        html! {
            @for field in fields.iter().filter(|field| !self.selection.get(field).is_empty()) {
                span.chip {
                    (field.label) " " b { (shown(field)) }
                    a href=(self.link(field.name, "")) aria-label=(texts::remove_filter(field.label)) { (Icon::CROSS) }
                }
            }
            @if !fields.is_empty() {
                details.menu.left {
                    summary.chip.add { (Icon::PLUS) (texts::ADD_FILTER) }
                    div { form.body action=(self.path) {
                        (hidden(&self.query.kept(&names)))
                        @for field in fields {
                            div.field { label for={ "filter-" (field.name) } { (field.label) } (self.input(field)) }
                        }
                        button { (texts::APPLY_FILTERS) }
                    } }
                }
            }
        }
    }

    fn sort_link(&self, at: usize, column: &Column<'_>) -> Option<(Html, Option<&'static str>)> {
        let name = column.name.filter(|_| column.sort_sql.is_some())?;
        let (next, state) = match self.selection.sort.filter(|sort| sort.column == at).map(|sort| sort.is_descending) {
            Some(false) => (format!("-{name}"), Some(("ascending", Icon::ASCENDING))),
            Some(true) => (name.to_owned(), Some(("descending", Icon::DESCENDING))),
            None => (name.to_owned(), None),
        };
        let link = html! {
            a href=(self.link("sort", &next)) { (column.label.unwrap_or_default()) @if let Some((_, icon)) = state { (icon) } }
        };
        Some((link, state.map(|(order, _)| order)))
    }

    /// The bulk actions and the pager. Page tokens only lead forward, so the address keeps those of the pages before.
    fn foot(&self, rows: usize, next_page_token: &str) -> Html {
        let current = self.selection.page_token.as_str();
        let mut trail: Vec<&str> = self.query.all("back").collect();
        trail.drain(..trail.len().saturating_sub(TRAIL));
        let page = |token: &str, trail: &[&str]| {
            let mut parameters = self.query.kept(&[]);
            parameters.extend(trail.iter().map(|token| ("back", *token)).chain([("page_token", token)]));
            address(self.path, &parameters)
        };
        let previous = (!current.is_empty())
            .then(|| trail.split_last().map_or_else(|| page("", &[]), |(last, rest)| page(last, rest)));
        let next = (!next_page_token.is_empty()).then(|| page(next_page_token, &[&trail[..], &[current]].concat()));
        let button = |href: Option<String>, relation: &str, label: &str, icon: Icon| {
            html! {
                @if let Some(href) = href { a.button.square href=(href) rel=(relation) aria-label=(label) { (icon) } }
                @else { button.square disabled aria-label=(label) { (icon) } }
            }
        };
        html! {
            @if previous.is_some() || next.is_some() || (self.bulk.is_some() && rows > 0) {
                div.foot { (self.bulk_bar()) nav.pager aria-label=(texts::PAGES) {
                    p { (texts::rows_shown(rows)) }
                    (button(previous, "prev", if trail.is_empty() { texts::FIRST_PAGE } else { texts::PREVIOUS_PAGE }, Icon::LEFT))
                    (button(next, "next", texts::NEXT_PAGE, Icon::RIGHT))
                } }
            }
        }
    }
}
