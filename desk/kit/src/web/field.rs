//! Typed fields, declared once for forms and list filters: their inputs, and the checks of their values.
//!
//! Must not know: the form around a field.

use maud::{Markup, html};
use stockmesh_types::{BusinessDate, Reason, Reject};

use super::texts;

/// Maximum characters of a text, unless the field has its own limit.
const MAX_LENGTH: usize = 200;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind<'a> {
    Text,
    Area { rows: u8 },
    Search,
    Number { min: i64, max: i64 },
    Money,
    Date,
    Choice(&'a [(&'a str, &'a str)]),
    Checkbox,
    Upload { accept: &'a str },
    Hidden,
}

/// A field of a form, or a filter of a list. It is required unless it is [`Self::optional`].
#[derive(Clone, Copy, Debug)]
#[must_use]
pub struct Field<'a> {
    /// Name in forms and addresses.
    pub name: &'a str,
    /// Text above the field.
    pub label: &'a str,
    pub(super) kind: Kind<'a>,
    pub(super) hint: &'a str,
    pub(super) path: &'a str,
    pub(super) is_optional: bool,
    max_length: usize,
    pattern: Option<&'a str>,
    datalist: Option<&'a str>,
}

/// The state of one input.
pub(super) struct Input<'a> {
    pub id: &'a str,
    pub name: &'a str,
    pub value: &'a str,
    /// The accessible name of an input without a visible label.
    pub aria_label: Option<String>,
    pub described_by: Option<String>,
    pub is_invalid: bool,
    pub has_focus: bool,
}

impl<'a> Field<'a> {
    const fn new(name: &'a str, label: &'a str, kind: Kind<'a>) -> Self {
        Self {
            name,
            label,
            kind,
            hint: "",
            path: name,
            is_optional: false,
            max_length: MAX_LENGTH,
            pattern: None,
            datalist: None,
        }
    }

    /// One line of text.
    pub const fn text(name: &'a str, label: &'a str) -> Self {
        Self::new(name, label, Kind::Text)
    }

    /// Several lines of text.
    pub const fn area(name: &'a str, label: &'a str, rows: u8) -> Self {
        Self::new(name, label, Kind::Area { rows })
    }

    /// The search box of a list. Its SQL gets a pattern for `LIKE ? ESCAPE '!'`.
    pub const fn search(name: &'a str, label: &'a str) -> Self {
        Self::new(name, label, Kind::Search).optional()
    }

    /// A whole number within bounds.
    pub const fn number(name: &'a str, label: &'a str, min: i64, max: i64) -> Self {
        Self::new(name, label, Kind::Number { min, max })
    }

    /// An amount of money.
    pub const fn money(name: &'a str, label: &'a str) -> Self {
        Self::new(name, label, Kind::Money)
    }

    /// A day. A list's SQL gets it as days since 1970-01-01.
    pub const fn date(name: &'a str, label: &'a str) -> Self {
        Self::new(name, label, Kind::Date)
    }

    /// One of several values, each with its label.
    pub const fn choice(name: &'a str, label: &'a str, options: &'a [(&'a str, &'a str)]) -> Self {
        Self::new(name, label, Kind::Choice(options))
    }

    /// Yes or no.
    pub const fn checkbox(name: &'a str, label: &'a str) -> Self {
        Self::new(name, label, Kind::Checkbox).optional()
    }

    /// A file with one of these extensions, such as `.csv,.xlsx`.
    pub const fn upload(name: &'a str, label: &'a str, accept: &'a str) -> Self {
        Self::new(name, label, Kind::Upload { accept })
    }

    /// A value that the form or list carries along unseen.
    pub const fn hidden(name: &'a str) -> Self {
        Self::new(name, name, Kind::Hidden).optional()
    }

    /// Allows an empty value.
    pub const fn optional(self) -> Self {
        Self { is_optional: true, ..self }
    }

    /// Adds a hint below the field.
    pub const fn hint(self, hint: &'a str) -> Self {
        Self { hint, ..self }
    }

    /// Sets the maximum characters, in place of 200.
    pub const fn max_length(self, max_length: usize) -> Self {
        Self { max_length, ..self }
    }

    /// Lets the browser check a text against a regular expression.
    pub const fn pattern(self, pattern: &'a str) -> Self {
        Self { pattern: Some(pattern), ..self }
    }

    /// Suggests the values of the page's `datalist` with this id.
    pub const fn datalist(self, id: &'a str) -> Self {
        Self { datalist: Some(id), ..self }
    }

    /// Names the request's field that this one fills, so that a refusal of it, or of a part of it, marks this field.
    pub const fn path(self, path: &'a str) -> Self {
        Self { path, ..self }
    }

    /// Checks a value against the field's type and limits. Money is checked when its currency is known.
    pub(super) fn check(&self, value: &str) -> Result<(), Reject> {
        let invalid = |message| Err(Reject::new(Reason::InvalidValue, message));
        let checked = match self.kind {
            _ if value.is_empty() && self.is_optional => Ok(()),
            _ if value.is_empty() => Err(Reject::new(Reason::MissingField, texts::missing(self.label))),
            _ if value.chars().count() > self.max_length => {
                Err(Reject::new(Reason::TextTooLong, texts::too_long(self.label, self.max_length)))
            }
            Kind::Number { min, max } if !value.parse().is_ok_and(|number: i64| (min..=max).contains(&number)) => {
                invalid(texts::not_a_number(self.label, min, max))
            }
            Kind::Date if BusinessDate::parse(value).is_err() => invalid(texts::not_a_date(self.label)),
            Kind::Choice(options) if options.iter().all(|(option, _)| *option != value) => Err(texts::not_one_of(
                self.label,
                value,
                &options.iter().map(|(option, _)| *option).collect::<Vec<_>>(),
            )),
            _ => Ok(()),
        };
        checked.map_err(|reject| reject.field(self.name))
    }

    /// The input alone.
    pub(super) fn input(&self, input: &Input<'_>) -> Markup {
        let Input { id, name, value, aria_label, described_by, is_invalid, has_focus } = input;
        let (invalid, required) = (is_invalid.then_some("true"), !self.is_optional);
        let (kind, mode) = match self.kind {
            Kind::Hidden => return html! { input type="hidden" name=(name) value=(value); },
            Kind::Checkbox => {
                return html! { input type="checkbox" id=(id) name=(name) value="yes" checked[is_ticked(value)] aria-label=[aria_label]; };
            }
            Kind::Choice(options) => {
                return html! {
                    select id=(id) name=(name) aria-label=[aria_label] aria-describedby=[described_by] aria-invalid=[invalid] {
                        @if self.is_optional { option value="" { (texts::ANY) } }
                        @for (option, label) in options { option value=(option) selected[option == value] { (label) } }
                    }
                };
            }
            Kind::Area { rows } => {
                // Browsers drop a line break that follows the start tag.
                return html! {
                    textarea id=(id) name=(name) rows=(rows) maxlength=(self.max_length) required[required]
                        aria-describedby=[described_by] aria-invalid=[invalid] { "\n" (value) }
                };
            }
            Kind::Text => ("text", None),
            Kind::Search => ("search", None),
            Kind::Number { .. } => ("number", None),
            Kind::Money => ("text", Some("decimal")),
            Kind::Date => ("date", None),
            Kind::Upload { .. } => ("file", None),
        };
        let bounds = if let Kind::Number { min, max } = self.kind { Some((min, max)) } else { None };
        let accept = if let Kind::Upload { accept } = self.kind { Some(accept) } else { None };
        html! {
            input type=(kind) id=(id) name=(name) value=[accept.is_none().then_some(value)] inputmode=[mode] accept=[accept]
                min=[bounds.map(|(min, _)| min)] max=[bounds.map(|(_, max)| max).filter(|max| *max < i64::MAX)]
                maxlength=[matches!(kind, "text" | "search").then_some(self.max_length)]
                placeholder=[(self.kind == Kind::Search).then_some(self.label)]
                pattern=[self.pattern] list=[self.datalist] required[required] autofocus[*has_focus]
                aria-label=[aria_label] aria-describedby=[described_by] aria-invalid=[invalid];
        }
    }
}

pub(super) fn is_ticked(value: &str) -> bool {
    matches!(value, "yes" | "1")
}
