//! The state of a form between requests: typed entries, repeating lines, and the refusal that marks a field.
//!
//! The browser holds all state. Each button submits the whole form, and the answer shows all entries again. `office.js` does the same
//! in the background while somebody types in a form with lines.
//! Must not know: the meaning of a field.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, OnceLock};

use maud::{Html, html};
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject, RequestId};

use super::field::{Field, Input, Kind, is_ticked};
use super::locale::Locale;
use super::problem::for_people;
use super::request::Form;
use super::service_client::is_down;
use super::{Cell, Column, Hit, Icon, Table, Tone, hidden, notice, row, texts};

/// Maximum lines of a form. They must fit the limit on a form's size.
const MAX_LINES: usize = 200;
/// The picker's search box.
const FIND: &str = "find";
/// The picker's buttons, whose value is the key of the new line.
const ADD: &str = "add";

type Values = BTreeMap<String, String>;

/// State that a form shares with its lines.
struct Shared {
    locale: Locale,
    /// Keeps the ids of several forms on one page apart.
    number: u32,
    reject: OnceLock<Reject>,
    /// Id of the element that the refusal marked, known once that is rendered.
    marked: OnceLock<String>,
}

/// Entries of a form, or of one of its lines.
pub struct Entries {
    shared: Arc<Shared>,
    values: Values,
    /// Path of a line, such as `prices[2]`; empty for the form itself.
    path: String,
    /// The key of a line.
    key: String,
    /// A line's name in the labels of its inputs, if its key is no item's.
    title: OnceLock<String>,
    /// The line was just added, and its first input gets the focus.
    is_new: bool,
}

/// Whether a refused field is `path`, or a part of it.
fn is_within(field: &str, path: &str) -> bool {
    field.strip_prefix(path).is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
}

impl Entries {
    /// A value as it was typed, without surrounding blanks and unchecked.
    #[must_use]
    pub fn get(&self, field: &Field<'_>) -> &str {
        self.raw(field.name).trim()
    }

    /// The checked value of a text, date, choice or hidden field.
    ///
    /// # Errors
    /// The value is missing or does not fit; the refusal names the field.
    pub fn text(&self, field: &Field<'_>) -> Result<String, Reject> {
        field.check_in(self.get(field), &self.shared.locale).map_err(|reject| self.blame(field, reject))?;
        Ok(self.get(field).to_owned())
    }

    /// The value of a number field; 0 for an empty optional one.
    ///
    /// # Errors
    /// As [`Self::text`].
    pub fn number(&self, field: &Field<'_>) -> Result<i64, Reject> {
        Ok(self.text(field)?.parse().unwrap_or(0))
    }

    /// The value of a money field, in minor units.
    ///
    /// # Errors
    /// As [`Self::text`]. An empty optional field is refused too: look at [`Self::get`] first.
    pub fn money(&self, field: &Field<'_>, currency_code: &str) -> Result<i64, Reject> {
        self.shared.locale.read_money(&self.text(field)?, currency_code).map_err(|reject| self.blame(field, reject))
    }

    /// The value of a time field as a minute of the day, 1 to 1,440; 0 for an empty optional one.
    ///
    /// # Errors
    /// As [`Self::text`].
    pub fn minute(&self, field: &Field<'_>) -> Result<u32, Reject> {
        let text = self.text(field)?;
        match text.split_once(':').map(|(hour, minute)| (hour.parse::<u32>(), minute.parse::<u32>())) {
            Some((Ok(0), Ok(0))) => Ok(24 * 60),
            Some((Ok(hour @ ..24), Ok(minute @ ..60))) => Ok(hour * 60 + minute),
            _ if text.is_empty() => Ok(0),
            _ => Err(self.blame(field, Reject::new(Reason::InvalidValue, texts::not_a_time(field.label)))),
        }
    }

    /// Whether a checkbox is ticked.
    #[must_use]
    pub fn is_ticked(&self, field: &Field<'_>) -> bool {
        is_ticked(self.get(field))
    }

    /// Makes a refusal name this field.
    #[must_use]
    pub fn blame(&self, field: &Field<'_>, reject: Reject) -> Reject {
        reject.field(self.name(field.name))
    }

    /// The field with its label, hint and error.
    pub fn field(&self, field: &Field<'_>) -> Html {
        let (id, error) = (self.id(field.name), self.error(field));
        let note = format!("{id}-note");
        let input = self.input(field, None, (error.is_some() || !field.hint.is_empty()).then(|| note.clone()));
        html! {
            @if field.kind == Kind::Hidden { (input) } @else {
                div.field {
                    @if field.kind == Kind::Checkbox { label.tick { (input) (field.label) } } @else {
                        label for=(id) { (field.label) @if field.is_optional { " " small { (texts::OPTIONAL) } } }
                        (input)
                    }
                    @if let Some(reject) = error { (self.error_text(&note, reject)) }
                    @else if !field.hint.is_empty() { small id=(note) { (field.hint) } }
                }
            }
        }
    }

    /// The input of a line, for a column of [`Editor::lines_table`].
    pub fn cell(&self, field: &Field<'_>) -> Cell {
        let described_by = self.error(field).map(|_| self.id("error"));
        Cell::markup(self.input(field, Some(texts::of(field.label, &self.title())), described_by))
    }

    /// The refusal of one of a line's inputs, once they are rendered. For lines outside [`Editor::lines_table`], which shows it by itself.
    #[must_use]
    pub fn line_error(&self) -> Html {
        let is_marked = self.shared.marked.get().is_some_and(|id| id.starts_with(&self.id("")));
        let reject = self.shared.reject.get().filter(|_| is_marked);
        html! { @if let Some(reject) = reject { p.body { (self.error_text(&self.id("error"), reject)) } } }
    }

    fn input(&self, field: &Field<'_>, aria_label: Option<String>, described_by: Option<String>) -> Html {
        let (id, name) = (&self.id(field.name), &self.name(field.name));
        let (value, is_invalid) = (self.raw(field.name), self.error(field).is_some());
        let has_focus = self.is_new && !field.is_optional;
        field.input(&Input { id, name, value, aria_label, described_by, is_invalid, has_focus }, &self.shared.locale)
    }

    fn title(&self) -> String {
        self.title.get().cloned().unwrap_or_else(|| self.shared.locale.sku(&self.key))
    }

    fn raw(&self, name: &str) -> &str {
        self.values.get(name).map_or("", String::as_str)
    }

    fn name(&self, name: &str) -> String {
        if self.path.is_empty() { name.to_owned() } else { format!("{}.{name}", self.path) }
    }

    fn id(&self, name: &str) -> String {
        format!("f{}-{}", self.shared.number, self.name(name).replace(['[', ']', '.'], "-"))
    }

    /// The refusal, if it is about this field. A field outside the lines also stands for the same field of every line.
    fn error(&self, field: &Field<'_>) -> Option<&Reject> {
        let reject = self.shared.reject.get().filter(|_| field.kind != Kind::Hidden)?;
        let in_line = reject.field.split_once("].").filter(|_| self.path.is_empty()).map(|(_, rest)| rest);
        let is_named =
            |path| is_within(&reject.field, &self.name(path)) || in_line.is_some_and(|rest| is_within(rest, path));
        let id = self.id(field.name);
        ((is_named(field.name) || is_named(field.path)) && *self.shared.marked.get_or_init(|| id.clone()) == id)
            .then_some(reject)
    }

    fn message(&self, reject: &Reject) -> String {
        self.shared.locale.with_site_names(&for_people(&reject.message))
    }

    fn error_text(&self, id: &str, reject: &Reject) -> Html {
        html! { span.error id=(id) { (Icon::ALERT) (self.message(reject)) } }
    }
}

/// A form: its entries, its lines, and its refusal.
pub struct Editor {
    entries: Entries,
    /// Name of the lines, and of the hidden field that identifies a line.
    line_names: Option<(&'static str, &'static str)>,
    lines: Vec<Entries>,
}

impl Deref for Editor {
    type Target = Entries;

    fn deref(&self) -> &Entries {
        &self.entries
    }
}

impl Editor {
    /// An empty form.
    #[must_use]
    pub fn new(locale: &Locale) -> Self {
        Self::submitted(locale, &Form::default())
    }

    /// A form as the browser sent it.
    #[must_use]
    pub fn submitted(locale: &Locale, form: &Form) -> Self {
        static FORMS: AtomicU32 = AtomicU32::new(0);
        let number = FORMS.fetch_add(1, Ordering::Relaxed);
        let shared = Shared { locale: locale.clone(), number, reject: OnceLock::new(), marked: OnceLock::new() };
        let values = form.fields().map(|(name, value)| (name.to_owned(), value.replace("\r\n", "\n"))).collect();
        let entries = Entries {
            shared: Arc::new(shared),
            values,
            path: String::new(),
            key: String::new(),
            title: OnceLock::new(),
            is_new: false,
        };
        Self { entries, line_names: None, lines: Vec::new() }
    }

    /// A form as it was sent, with its refusal; without one, an empty form.
    #[must_use]
    pub fn retry(locale: &Locale, refused: Option<(&Form, &Reject)>) -> Self {
        let Some((form, reject)) = refused else { return Self::new(locale) };
        let editor = Self::submitted(locale, form);
        editor.refuse(reject.clone());
        editor
    }

    /// Sets a value; `yes` ticks a checkbox.
    #[must_use]
    pub fn with(mut self, field: &Field<'_>, value: impl Into<String>) -> Self {
        self.entries.values.insert(field.name.to_owned(), value.into());
        self
    }

    /// Begins with a line for each key, such as the ticked rows of a list. Call it before [`Self::with_lines`], with the same `name` and `key`.
    #[must_use]
    pub fn with_keys<'k>(mut self, name: &str, key: &Field<'_>, keys: impl IntoIterator<Item = &'k str>) -> Self {
        for (at, value) in keys.into_iter().enumerate() {
            self.entries.values.insert(format!("{name}[{at}].{}", key.name), value.to_owned());
        }
        self
    }

    /// Begins with a line for this key, unless it is empty. Call it before [`Self::with_lines`].
    #[must_use]
    pub fn with_first_line(self, key: &str) -> Self {
        self.with(&Field::hidden(ADD), key)
    }

    /// Gives the form repeating lines, and carries out its Add or Remove button. `name` is the request's repeated field, so that refusals
    /// find their line. `key` is the hidden field that the picker fills.
    #[must_use]
    pub fn with_lines(mut self, name: &'static str, key: &Field<'static>) -> Self {
        let mut numbered: BTreeMap<usize, Values> = BTreeMap::new();
        for (path, value) in &self.values {
            let line = path.strip_prefix(name).and_then(|rest| rest.strip_prefix('[')?.split_once("]."));
            if let Some((Ok(at), field)) = line.map(|(at, field)| (at.parse(), field)) {
                numbered.entry(at).or_default().insert(field.to_owned(), value.clone());
            }
        }
        if let Ok(at) = self.raw("remove").parse::<usize>() {
            numbered.remove(&at);
        }
        let mut lines: Vec<Values> = numbered.into_values().collect();
        let (old, added) = (lines.len(), self.raw(ADD));
        lines.extend((!added.is_empty()).then(|| Values::from([(key.name.to_owned(), added.to_owned())])));
        if lines.len() > MAX_LINES {
            lines.truncate(MAX_LINES);
            self.refuse(Reject::new(Reason::TooManyLines, texts::too_many_lines(MAX_LINES)));
        }
        let line = |(at, values): (usize, Values)| {
            let key = values.get(key.name).cloned().unwrap_or_default();
            Entries {
                shared: Arc::clone(&self.shared),
                values,
                path: format!("{name}[{at}]"),
                key,
                title: OnceLock::new(),
                is_new: at >= old,
            }
        };
        self.lines = lines.into_iter().enumerate().map(line).collect();
        self.line_names = Some((name, key.name));
        self
    }

    /// Fills a field of a line that was just added. Call it after [`Self::with_lines`].
    #[must_use]
    pub fn with_default(mut self, field: &Field<'_>, value: &str) -> Self {
        for line in self.lines.iter_mut().filter(|line| line.is_new) {
            line.values.insert(field.name.to_owned(), value.to_owned());
        }
        self
    }

    /// Names lines for screen readers, where their keys mean nothing to people. Call it before [`Self::lines_table`].
    pub fn name_lines(&self, name: impl Fn(&Entries) -> Option<String>) {
        for (line, title) in self.lines.iter().filter_map(|line| Some((line, name(line)?))) {
            line.title.get_or_init(|| title);
        }
    }

    /// The lines, in their order.
    #[must_use]
    pub fn lines(&self) -> &[Entries] {
        &self.lines
    }

    /// Whether the button of [`Self::savebar`] was pressed, and nothing is refused yet.
    #[must_use]
    pub fn is_saved(&self) -> bool {
        self.raw("do") == "save" && self.shared.reject.get().is_none()
    }

    /// The text in the picker.
    #[must_use]
    pub fn search_text(&self) -> &str {
        self.raw(FIND).trim()
    }

    /// Notes a refusal, which the form then shows. The first one counts.
    pub fn refuse(&self, reject: Reject) {
        self.shared.reject.get_or_init(|| reject);
    }

    /// The lines with their Remove buttons, for a card. The first column names the line; inputs come from [`Entries::cell`].
    pub fn lines_table(&self, table: Table<'_, Entries>) -> Html {
        let Some((_, key)) = self.line_names.filter(|_| !self.lines.is_empty()) else { return html! {} };
        let mut grid = table.grid(&self.lines);
        grid.columns.push(Column::page_only("").class("thin remove"));
        for (at, (cells, line)) in grid.rows.iter_mut().zip(&self.lines).enumerate() {
            cells.push(Cell::markup(html! {
                (hidden(&[(&line.name(key), &line.key)]))
                button.bare.square name="remove" value=(at) aria-label=(texts::remove(&line.title())) { (Icon::CROSS) }
            }));
            let Some(reject) = self.shared.reject.get().filter(|reject| is_within(&reject.field, &line.path)) else {
                continue;
            };
            // A field above the lines may have taken the refusal.
            if self.shared.marked.get_or_init(|| line.id("error")).starts_with(&line.id("")) {
                grid.error = Some((at, self.error_text(&line.id("error"), reject)));
            }
        }
        grid.render(&self.shared.locale)
    }

    /// The search box that adds lines, with the hits for [`Self::search_text`]. Hits that are lines already are left out.
    pub fn picker(&self, label: &str, hits: &[Hit]) -> Html {
        self.picker_with(label, html! {}, hits)
    }

    /// Like [`Self::picker`], with more choices above the hits.
    pub fn picker_with(&self, label: &str, choices: Html, hits: &[Hit]) -> Html {
        let new: Vec<&Hit> = hits.iter().filter(|hit| self.lines.iter().all(|line| line.key != hit.key)).collect();
        // The box is ready for the next search once its last hit is added.
        let text = if new.is_empty() && !self.raw(ADD).is_empty() { "" } else { self.search_text() };
        html! {
            div.picker {
                div.joined {
                    span.search {
                        (Icon::SEARCH)
                        input type="search" name=(FIND) value=(text) maxlength="200" autocomplete="off" aria-label=(label) placeholder=(label)
                            autofocus[self.raw("do") == FIND || !self.raw("remove").is_empty()];
                    }
                    button name="do" value=(FIND) { (texts::FIND) }
                }
                (choices)
                @if !new.is_empty() {
                    ul.rows {
                        @for hit in new {
                            (row(&hit.title, &hit.note, html! {
                                button name=(ADD) value=(hit.key) { (Icon::PLUS) (texts::ADD) span.unseen { " " (hit.title) } }
                            }))
                        }
                    }
                } @else if hits.is_empty() && !self.search_text().is_empty() { p.quiet { (texts::nothing_found(self.search_text())) } }
            }
        }
    }

    /// The bar at the lower edge: the consequence, and the button that saves.
    pub fn savebar(&self, consequence: &str, button: &str) -> Html {
        html! { div.savebar { p { (consequence) } button.main name="do" value="save" { (button) } } }
    }

    /// A GET form in one line, which chooses the content of a page.
    pub fn chooser(&self, action: &str, fields: &[Field<'_>]) -> Html {
        html! { form.row.chooser action=(action) { @for field in fields { (self.field(field)) } button { (texts::SHOW) } } }
    }

    /// The POST form around its content, with the request id and the refusal's notice.
    pub fn form(&self, action: &str, content: Html) -> Html {
        let reject = self.shared.reject.get();
        // A request without an answer may have been carried out: the same id finds out.
        let sent = RequestId::new(self.raw("request")).ok().filter(|_| reject.is_none_or(is_down));
        let request = sent.map_or_else(new_request_id, |id| id.to_string());
        // Users' text is escaped, so only an input can match.
        let has_file = content.clone().into_string().contains("<input type=\"file\"");
        let has_lines = self.line_names.is_some();
        html! {
            @if let Some(reject) = reject {
                @let message = self.message(reject);
                (notice(Tone::Stop, html! {
                    b { (texts::NOT_SAVED) } " "
                    @if let Some(id) = self.shared.marked.get() { a href={ "#" (id) } { (message) } } @else { (message) }
                    " " (texts::ENTRIES_KEPT)
                }))
            }
            // Unfinished lines must not keep the browser from adding or removing others.
            form.stack method="post" action=(action) enctype=[has_file.then_some("multipart/form-data")] novalidate[has_lines] data-live[has_lines && !has_file] {
                (hidden(&[("request", &request)]))
                // Enter presses a form's first button.
                @if has_lines { button.unseen name="do" value="update" tabindex="-1" { (texts::UPDATE) } }
                (content)
            }
        }
    }
}
