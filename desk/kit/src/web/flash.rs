//! The outcome of a submitted form, shown on the next page (a flash message). A reload does not resubmit the form. The URL holds only the request's
//! id, so a crafted URL can't put its own text on the page.

use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};

use axum::http::Uri;
use maud::{Markup, html};
use stockmesh_types::Reject;

use super::page::sentence;
use super::request::{Visitor, query};

/// Maximum flashes remembered; the oldest is dropped first.
const MOST: usize = 2_000;
/// Query parameter that holds the request's id.
pub const FLASH: &str = "said";

/// How something ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tone {
    /// Success.
    Fine,
    /// Partial success, or waiting for someone.
    Care,
    /// Failure.
    Stop,
}

/// An undo form: its target, and its hidden fields.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Undo {
    /// Address.
    pub action: String,
    /// Fields.
    pub fields: Vec<(String, String)>,
}

/// The outcome of a form.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Flash {
    /// How it ended.
    pub tone: Tone,
    /// The event, in a few words.
    pub text: String,
    /// More about it; may be empty.
    pub rest: String,
    /// The undo form, if there is one.
    pub undo: Option<Undo>,
}

impl Flash {
    /// It was done.
    #[must_use]
    pub fn done(text: impl Into<String>) -> Self {
        Self { tone: Tone::Fine, text: text.into(), rest: String::new(), undo: None }
    }

    /// It was refused.
    #[must_use]
    pub fn refused(text: impl Into<String>, reject: &Reject) -> Self {
        Self { tone: Tone::Stop, text: text.into(), rest: sentence(&reject.message), undo: None }
    }

    /// Adds details.
    #[must_use]
    pub fn with(self, rest: impl Into<String>) -> Self {
        Self { rest: rest.into(), ..self }
    }

    /// The banner at the top of a page.
    #[must_use]
    pub fn strip(&self) -> Markup {
        let Self { tone, text, rest, undo } = self;
        let (role, class, mark) = match tone {
            Tone::Fine => ("status", "fine", "✓ "),
            Tone::Care => ("status", "care", ""),
            Tone::Stop => ("alert", "stop", ""),
        };
        html! {
            div.said role=(role) {
                span class=(class) { (mark) (text) } " " (rest)
                @if let Some(Undo { action, fields }) = undo {
                    form method="post" action=(action) {
                        @for (name, value) in fields { input type="hidden" name=(name) value=(value); }
                        button.quiet { "Undo" }
                    }
                }
            }
        }
    }
}

/// Recent flashes, by request and person.
#[derive(Default)]
pub struct Flashes(Mutex<VecDeque<(String, String, Flash)>>);

impl Flashes {
    /// Remembers a flash for the person who asked.
    pub fn keep(&self, request: &str, visitor: &Visitor, flash: Flash) {
        let mut flashes = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        flashes.retain(|(known, ..)| known != request);
        if flashes.len() >= MOST {
            flashes.pop_front();
        }
        flashes.push_back((request.to_owned(), visitor.name().to_owned(), flash));
    }

    /// The banner that a URL asks for, if the flash belongs to this person.
    #[must_use]
    pub fn strip(&self, uri: &Uri, visitor: &Visitor) -> Markup {
        let request = query(uri, FLASH).unwrap_or_default();
        let flashes = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let found = flashes.iter().find(|(known, by, _)| *known == request && by == visitor.name());
        html! { @if let Some((.., flash)) = found { (flash.strip()) } }
    }
}
