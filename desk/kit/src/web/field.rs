//! Typed fields, declared once for forms and list filters: their inputs, and the checks of their values.
//!
//! Must not know: the form around a field.

use maud::{Html, html};
use stockmesh_types::{BusinessDate, Reason, Reject};

use super::locale::Locale;
use super::names::{countries, country_name};
use super::texts;

/// Maximum characters of a text, unless the field has its own limit.
const MAX_LENGTH: usize = 200;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind<'a> {
    Text,
    Area {
        rows: u8,
    },
    Search,
    Number {
        min: i64,
        max: i64,
    },
    Money,
    Date,
    Time,
    Choice(&'a [(&'a str, &'a str)]),
    /// `None`: any known site.
    Site(Option<&'a [String]>),
    Channel(&'a [String]),
    Country,
    Password,
    Checkbox,
    Upload {
        accept: &'a str,
    },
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
    suggested_by: Option<&'a str>,
    autocomplete: Option<&'a str>,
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
            suggested_by: None,
            autocomplete: None,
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

    /// A time of day, `14:30`.
    pub const fn time(name: &'a str, label: &'a str) -> Self {
        Self::new(name, label, Kind::Time)
    }

    /// One of several values, each with its label.
    pub const fn choice(name: &'a str, label: &'a str, options: &'a [(&'a str, &'a str)]) -> Self {
        Self::new(name, label, Kind::Choice(options))
    }

    /// The id of a known site, chosen by name. Retired sites are offered too, as filters need them; forms narrow it with [`Self::among`].
    pub const fn site(name: &'a str, label: &'a str) -> Self {
        Self::new(name, label, Kind::Site(None))
    }

    /// Narrows a site field to these sites, such as [`Visitor::open_sites`](super::request::Visitor::open_sites).
    pub const fn among(self, ids: &'a [String]) -> Self {
        Self { kind: Kind::Site(Some(ids)), ..self }
    }

    /// One of these sales channels, chosen by name.
    pub const fn channel(name: &'a str, label: &'a str, codes: &'a [String]) -> Self {
        Self::new(name, label, Kind::Channel(codes))
    }

    /// The ISO 3166-1 code of a country, chosen by name.
    pub const fn country(name: &'a str, label: &'a str) -> Self {
        Self::new(name, label, Kind::Country)
    }

    /// A secret, which no page shows again. Read it with [`Form::get`](super::request::Form::get), which keeps its blanks.
    pub const fn password(name: &'a str, label: &'a str) -> Self {
        Self::new(name, label, Kind::Password)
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

    /// Suggests, while somebody types, the `option`s with which this address answers the parameter `q`.
    pub const fn suggested_by(self, address: &'a str) -> Self {
        Self { suggested_by: Some(address), autocomplete: Some("off"), ..self }
    }

    /// Tells password managers the field's purpose, such as `new-password`.
    pub const fn autocomplete(self, purpose: &'a str) -> Self {
        Self { autocomplete: Some(purpose), ..self }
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

    /// Like [`Self::check`], and also refuses an unknown site, channel or country.
    pub(super) fn check_in(&self, value: &str, locale: &Locale) -> Result<(), Reject> {
        self.check(value)?;
        let checked = match self.kind {
            _ if value.is_empty() => Ok(()),
            Kind::Site(among) => locale.sites.get(value).and_then(|site| match among {
                Some(ids) if !ids.contains(&site.id) => {
                    Err(Reject::new(Reason::InvalidValue, texts::not_offered(&site.name)))
                }
                _ => Ok(()),
            }),
            Kind::Channel(codes) if codes.iter().all(|code| code != value) => {
                Err(Reject::new(Reason::InvalidValue, texts::no_such("channel", value)))
            }
            Kind::Country => country_name(value).map(drop),
            _ => Ok(()),
        };
        checked.map_err(|reject| reject.field(self.name))
    }

    /// Values with their labels; `None`: the field offers no choice.
    fn options(&self, locale: &Locale) -> Option<Vec<(String, String)>> {
        let owned = |(value, label): (&str, &str)| (value.to_owned(), label.to_owned());
        Some(match self.kind {
            Kind::Choice(options) => options.iter().copied().map(owned).collect(),
            Kind::Site(None) => locale.sites.all().into_iter().map(|site| (site.id, site.name)).collect(),
            Kind::Site(Some(ids)) => ids.iter().map(|id| (id.clone(), locale.site(id))).collect(),
            Kind::Channel(codes) => codes.iter().map(|code| (code.clone(), locale.channel(code))).collect(),
            Kind::Country => countries().map(owned).collect(),
            _ => return None,
        })
    }

    /// The label of a choice.
    pub(super) fn label_of(&self, value: &str, locale: &Locale) -> Option<String> {
        self.options(locale)?.into_iter().find(|(option, _)| option == value).map(|(_, label)| label)
    }

    /// The input alone.
    pub(super) fn input(&self, input: &Input<'_>, locale: &Locale) -> Html {
        let Input { id, name, value, aria_label, described_by, is_invalid, has_focus } = input;
        let (invalid, required) = (is_invalid.then_some("true"), !self.is_optional);
        let (kind, mode) = match self.kind {
            Kind::Hidden => return html! { input type="hidden" name=(name) value=(value); },
            Kind::Checkbox => {
                return html! { input type="checkbox" id=(id) name=(name) value="yes" checked[is_ticked(value)] aria-label=[aria_label]; };
            }
            Kind::Choice(_) | Kind::Site(_) | Kind::Channel(_) | Kind::Country => {
                let options = self.options(locale).unwrap_or_default();
                // The first of many sites or countries must not be taken unseen.
                let is_open = options.len() > 1 && options.iter().all(|(option, _)| option.as_str() != *value);
                let blank = match self.kind {
                    Kind::Country if self.is_optional => Some(texts::CHOOSE),
                    _ if self.is_optional => Some(texts::ANY),
                    Kind::Choice(_) => None,
                    _ => is_open.then_some(texts::CHOOSE),
                };
                return html! {
                    select id=(id) name=(name) aria-label=[aria_label] aria-describedby=[described_by] aria-invalid=[invalid] {
                        @if let Some(blank) = blank { option value="" { (blank) } }
                        @for (option, label) in &options { option value=(option) selected[option.as_str() == *value] { (label) } }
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
            Kind::Password => ("password", None),
            Kind::Search => ("search", None),
            Kind::Number { .. } => ("number", None),
            Kind::Money => ("text", Some("decimal")),
            Kind::Time => ("time", None),
            Kind::Date => ("date", None),
            Kind::Upload { .. } => ("file", None),
        };
        let bounds = if let Kind::Number { min, max } = self.kind { Some((min, max)) } else { None };
        let accept = if let Kind::Upload { accept } = self.kind { Some(accept) } else { None };
        let own_list = self.suggested_by.map(|_| format!("{id}-options"));
        html! {
            input type=(kind) id=(id) name=(name) value=[(!matches!(kind, "file" | "password")).then_some(value)] inputmode=[mode] accept=[accept]
                min=[bounds.map(|(min, _)| min)] max=[bounds.map(|(_, max)| max).filter(|max| *max < i64::MAX)]
                maxlength=[matches!(kind, "text" | "search").then_some(self.max_length)]
                placeholder=[(self.kind == Kind::Search).then_some(self.label)]
                pattern=[self.pattern] list=[own_list.as_deref().or(self.datalist)] data-suggested-by=[self.suggested_by]
                autocomplete=[self.autocomplete] required[required] autofocus[*has_focus]
                aria-label=[aria_label] aria-describedby=[described_by] aria-invalid=[invalid];
            @if let Some(list) = &own_list { datalist id=(list) {} }
        }
    }
}

pub(super) fn is_ticked(value: &str) -> bool {
    matches!(value, "yes" | "1")
}
