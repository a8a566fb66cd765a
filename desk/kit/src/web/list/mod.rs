//! List pages: views, filters, sort and paging, all kept in the address, and the export of all matching rows.
//!
//! A list declares its filters in a [`List`] and its columns in a [`Table`]. Its rows come from a function of the [`Selection`], which
//! either runs [`Selection::select`] on the desk's store or asks another service. Must not know: any table.

mod sql;
#[cfg(test)]
mod tests;

use maud::{Markup, html};
use stockmesh_types::Reject;

pub use self::sql::{Batch, Selection};
use super::field::{Input, Kind};
use super::request::{Form, Visitor, address};
use super::table::Grid;
use super::{Column, ExportFormat, Field, Icon, Reply, Table, hidden, texts};

/// Earlier pages that an address remembers. Beyond them, the way back leads to the first page.
const TRAIL: usize = 8;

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
        let selection = Selection::read(self, &table.columns, &visitor.query)?;
        Ok(ListPage { controls: Controls { list: self, visitor, selection }, table })
    }
}

/// A list as one address selects it.
pub struct ListPage<'a, R> {
    controls: Controls<'a>,
    table: Table<'a, R>,
}

impl<R> ListPage<'_, R> {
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
        let mut export = self.table.begin_export(&self.controls.visitor.locale, format).await?;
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
    pub fn card(&self, batch: &Batch<R>, first_step: Markup) -> Markup {
        self.controls.card(self.table.grid(&batch.rows), &batch.next_page_token, &first_step)
    }
}

/// Tabs, filters, sort links and pager.
struct Controls<'a> {
    list: &'static List,
    visitor: &'a Visitor,
    selection: Selection,
}

impl Controls<'_> {
    /// The address's view, filters and sort, without the page and without the names in `except`.
    fn parameters(&self, except: &[&str]) -> Vec<(&str, &str)> {
        let query: &Form = &self.visitor.query;
        let names = self.list.filters.iter().map(|(field, _)| field.name).chain(["view", "sort"]);
        let kept = names.filter(|name| !except.contains(name)).map(|name| (name, query.get(name).trim()));
        kept.filter(|(_, value)| !value.is_empty()).collect()
    }

    /// The first page, with one parameter changed; an empty value removes it.
    fn link(&self, name: &str, value: &str) -> String {
        address(&self.visitor.path, &[self.parameters(&[name]), vec![(name, value)]].concat())
    }

    fn card(&self, mut grid: Grid<'_>, next_page_token: &str, first_step: &Markup) -> Markup {
        let visible = self.list.filters.iter().map(|(field, _)| field).filter(|field| field.kind != Kind::Hidden);
        let (search, others): (Vec<&Field<'_>>, Vec<&Field<'_>>) =
            visible.partition(|field| field.kind == Kind::Search);
        let set = search.iter().chain(&others).filter(|field| !self.selection.get(field).is_empty());
        let set: Vec<&str> = set.map(|field| field.name).collect();
        let cleared = address(&self.visitor.path, &self.parameters(&set));
        let is_default_view = self.list.views.first().is_none_or(|(name, ..)| *name == self.selection.view);
        grid.sort_links = grid.columns.iter().map(|column| self.sort_link(column)).collect();
        html! {
            div.card {
                @if !self.list.views.is_empty() {
                    nav.tabs aria-label=(texts::VIEWS) {
                        @for (name, label, _) in self.list.views {
                            a href=(self.link("view", name)) aria-current=[(*name == self.selection.view).then_some("true")] { (label) }
                        }
                    }
                }
                div.filters {
                    @for field in &search {
                        form.search action=(self.visitor.path) {
                            (Icon::SEARCH) (hidden(&self.parameters(&[field.name]))) (self.input(field))
                        }
                    }
                    (self.filters(&others))
                    @if !set.is_empty() { a.more href=(cleared) { (texts::CLEAR_ALL) } }
                    // Folded tables have no headings to sort by.
                    @if grid.sort_links.iter().any(Option::is_some) {
                        details.menu.last {
                            summary.button { (Icon::SORT) (texts::SORT) }
                            div { @for (link, _) in grid.sort_links.iter().flatten() { (link) } }
                        }
                    }
                }
                div.list {
                    @if !grid.rows.is_empty() { (grid.render(&self.visitor.locale)) }
                    @else if !set.is_empty() { div.empty { p { (texts::NO_MATCH) } a.button href=(cleared) { (texts::CLEAR_FILTERS) } } }
                    @else if !is_default_view { div.empty { p { (texts::EMPTY_VIEW) } a.button href=(self.link("view", "")) { (texts::SHOW_ALL) } } }
                    @else { div.empty { p { (self.list.empty) } (first_step) } }
                    (self.pager(grid.rows.len(), next_page_token))
                }
            }
        }
    }

    fn input(&self, field: &Field<'_>) -> Markup {
        let (id, name, value) = (&format!("filter-{}", field.name), field.name, self.selection.get(field));
        let aria_label = (field.kind == Kind::Search).then(|| field.label.to_owned());
        let input = Input { id, name, value, aria_label, described_by: None, is_invalid: false, has_focus: false };
        field.optional().input(&input)
    }

    /// A chip for each filter that is set, and the menu that sets them.
    fn filters(&self, fields: &[&Field<'_>]) -> Markup {
        let names: Vec<&str> = fields.iter().map(|field| field.name).collect();
        let shown = |field: &Field<'_>| match (field.kind, self.selection.get(field)) {
            (Kind::Date, date) => self.visitor.locale.day(date),
            (Kind::Choice(options), value) => {
                options.iter().find(|(option, _)| *option == value).map_or(value, |(_, label)| label).to_owned()
            }
            (_, value) => value.to_owned(),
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
                    div { form.body action=(self.visitor.path) {
                        (hidden(&self.parameters(&names)))
                        @for field in fields {
                            div.field { label for={ "filter-" (field.name) } { (field.label) } (self.input(field)) }
                        }
                        button { (texts::APPLY_FILTERS) }
                    } }
                }
            }
        }
    }

    fn sort_link(&self, column: &Column<'_>) -> Option<(Markup, Option<&'static str>)> {
        let (name, sql) = column.name.zip(column.sort_sql)?;
        let (next, state) = match self.selection.sort {
            Some((current, false)) if current == sql => (format!("-{name}"), Some(("ascending", Icon::ASCENDING))),
            Some((current, true)) if current == sql => (name.to_owned(), Some(("descending", Icon::DESCENDING))),
            _ => (name.to_owned(), None),
        };
        let link = html! {
            a href=(self.link("sort", &next)) { (column.label.unwrap_or_default()) @if let Some((_, icon)) = state { (icon) } }
        };
        Some((link, state.map(|(order, _)| order)))
    }

    /// Page tokens only lead forward, so the address keeps those of the pages before.
    fn pager(&self, rows: usize, next_page_token: &str) -> Markup {
        let current = self.selection.page_token.as_str();
        let mut trail: Vec<&str> = self.visitor.query.all("back").collect();
        trail.drain(..trail.len().saturating_sub(TRAIL));
        let page = |token: &str, trail: &[&str]| {
            let mut parameters = self.parameters(&[]);
            parameters.extend(trail.iter().map(|token| ("back", *token)).chain([("page_token", token)]));
            address(&self.visitor.path, &parameters)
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
            @if previous.is_some() || next.is_some() {
                div.foot { nav.pager aria-label=(texts::PAGES) {
                    p { (texts::rows_shown(rows)) }
                    (button(previous, "prev", if trail.is_empty() { texts::FIRST_PAGE } else { texts::PREVIOUS_PAGE }, Icon::LEFT))
                    (button(next, "next", texts::NEXT_PAGE, Icon::RIGHT))
                } }
            }
        }
    }
}
