//! Choices that reports share: the legal entity and currency, and filters whose values come from the data.
//!
//! Must not know: any report.

use std::collections::BTreeSet;

use desk_base::sales::report::NONE;
use kit::web::locale::Locale;
use kit::web::menu;
use kit::web::request::Visitor;
use maud::{Html, html};
use stockmesh_desk_core::sales::Books;

use super::texts as say;

pub fn books(entity: &str, currency_code: &str) -> Books {
    Books { entity: entity.to_owned(), currency: currency_code.to_owned() }
}

/// The entity and currency of the address; either may be empty.
pub fn wanted_books(visitor: &Visitor) -> Books {
    books(visitor.query.get("entity").trim(), visitor.query.get("currency").trim())
}

/// All books that a report has amounts for, and the ones that it shows.
pub struct BooksChoice {
    pub all: Vec<Books>,
    pub shown: Books,
}

impl BooksChoice {
    /// Shows the first books that match the address.
    pub fn new(visitor: &Visitor, found: impl IntoIterator<Item = Books>) -> Self {
        let all: Vec<Books> = found.into_iter().collect::<BTreeSet<_>>().into_iter().collect();
        let wanted = wanted_books(visitor);
        let fits = |wanted: &str, found: &str| wanted.is_empty() || wanted == found;
        let first = all.iter().find(|one| fits(&wanted.entity, &one.entity) && fits(&wanted.currency, &one.currency));
        Self { shown: first.cloned().unwrap_or(wanted), all }
    }

    pub fn shows(&self, entity: &str, currency_code: &str) -> bool {
        self.shown.entity == entity && self.shown.currency == currency_code
    }

    /// A page's days, and the books that it shows if there are others.
    pub fn line(&self, days: &str) -> String {
        if self.has_others() { format!("{days}. {}.", say::books(&self.shown)) } else { format!("{days}.") }
    }

    fn has_others(&self) -> bool {
        self.all.iter().any(|one| *one != self.shown)
    }

    /// The menu that switches to other books; empty if there are none.
    pub fn menu(&self, visitor: &Visitor) -> Html {
        let names: Vec<String> = self.all.iter().map(say::books).collect();
        let href = |one: &Books| {
            visitor.query.address_with(&visitor.path, &[("entity", one.entity.as_str()), ("currency", &one.currency)])
        };
        let links: Vec<(String, &str)> = self.all.iter().zip(&names).map(|(one, name)| (href(one), &**name)).collect();
        html! { @if self.has_others() { (menu(&say::books(&self.shown), &links)) } }
    }
}

/// The values of a filter with their labels, by label.
pub struct Options(Vec<(String, String)>);

impl Options {
    /// The current value is always among them, so that no link of a report is refused.
    pub fn new(values: impl IntoIterator<Item = String>, current: &str, label: impl Fn(&str) -> String) -> Self {
        let values: BTreeSet<String> = values.into_iter().chain([current.trim().to_owned()]).collect();
        let values = values.into_iter().filter(|value| !value.is_empty());
        let mut options: Vec<(String, String)> = values.map(|value| (value.clone(), label(&value))).collect();
        options.sort_by(|one, other| one.1.cmp(&other.1));
        Self(options)
    }

    pub fn pairs(&self) -> Vec<(&str, &str)> {
        self.0.iter().map(|(value, label)| (value.as_str(), label.as_str())).collect()
    }
}

pub fn site_name(locale: &Locale, key: &str) -> String {
    if key == NONE { say::NO_SITE.to_owned() } else { locale.site(key) }
}

pub fn channel_name(locale: &Locale, key: &str) -> String {
    locale.channel(if key == NONE { "" } else { key })
}
