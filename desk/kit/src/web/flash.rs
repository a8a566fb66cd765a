//! The outcome of a submitted form, shown on the next page (a flash message). A reload does not resubmit the form. The URL holds only the request's
//! id, so a crafted URL can't put its own text on the page.

use std::sync::Arc;

use axum::response::{IntoResponse, Response};
use maud::{Html, html};
use serde::{Deserialize, Serialize};
use stockmesh_service::request::new_request_id;
use stockmesh_types::Reject;

use super::page::{bare, redirect};
use super::problem::for_people;
use super::request::Visitor;
use super::{Tone, hidden, notice, texts};
use crate::Desk;
use crate::fleet::Stash;

/// Recent flashes, by request and person.
const FLASHES: Stash<Flash> = Stash::new("flash", 3_600_000, 2_000);
/// Query parameter that holds the request's id.
const FLASH: &str = "said";
/// Most reasons in the report of a bulk action.
const MAX_REASONS: usize = 10;

/// An undo form: its target, and its hidden fields.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Undo {
    /// Address.
    pub action: String,
    /// Fields.
    pub fields: Vec<(String, String)>,
}

/// The outcome of a form.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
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
        Self { tone: Tone::Stop, text: text.into(), rest: for_people(&reject.message), undo: None }
    }

    /// The outcome of several calls. `done` words the number of successes.
    ///
    /// # Errors
    /// The first refusal, if no call succeeded.
    pub fn tally(answers: &[Result<(), Reject>], done: impl Fn(usize) -> String) -> Result<Self, Reject> {
        let count = answers.iter().filter(|answer| answer.is_ok()).count();
        match answers.iter().find_map(|answer| answer.as_ref().err()) {
            None => Ok(Self::done(done(count))),
            Some(reject) if count == 0 => Err(reject.clone()),
            Some(reject) => {
                let rest = texts::others_failed(answers.len() - count, &for_people(&reject.message));
                Ok(Self { tone: Tone::Care, rest, ..Self::done(done(count)) })
            }
        }
    }

    /// The outcome of one action on several named records, with the reason for each that was refused. `done` words the number of successes.
    pub(super) fn report(answers: &[(String, Result<(), Reject>)], done: impl Fn(usize) -> String) -> Self {
        let mut reasons: Vec<(&str, Vec<&str>)> = Vec::new();
        for (name, answer) in answers {
            let Err(reject) = answer else { continue };
            match reasons.iter().position(|(message, _)| *message == reject.message) {
                Some(at) => reasons[at].1.push(name.as_str()),
                None => reasons.push((reject.message.as_str(), vec![name.as_str()])),
            }
        }
        let refused: usize = reasons.iter().map(|(_, names)| names.len()).sum();
        let mut rest = Vec::new();
        for (message, names) in reasons.iter().take(MAX_REASONS) {
            rest.push(format!("{}: {}", texts::names(names.iter().copied()), for_people(message)));
        }
        rest.extend((reasons.len() > MAX_REASONS).then(|| texts::MORE_REASONS.to_owned()));
        let (tone, text) = match (answers.len() - refused, refused) {
            (0, _) => (Tone::Stop, texts::NOT_DONE.to_owned()),
            (count, 0) => (Tone::Fine, done(count)),
            (count, _) => (Tone::Care, texts::partly_done(&done(count), refused)),
        };
        Self { tone, text, rest: rest.join(" "), undo: None }
    }

    /// Adds details.
    #[must_use]
    pub fn with(self, rest: impl Into<String>) -> Self {
        Self { rest: rest.into(), ..self }
    }

    /// The banner at the top of a page.
    #[must_use]
    pub fn strip(&self) -> Html {
        let Self { tone, text, rest, undo } = self;
        let content = html! {
            b { (text) @if !rest.is_empty() && !text.ends_with(['.', ':']) { "." } } " " (rest)
            @if let Some(Undo { action, fields }) = undo {
                form method="post" action=(action) {
                    @for (name, value) in fields { (hidden(&[(name, value)])) }
                    button.more { (texts::UNDO) }
                }
            }
        };
        notice(*tone, content)
    }
}

/// A flash in its response, with its key.
#[derive(Clone)]
struct PendingFlash(Arc<Desk>, String, Flash);

/// Stores a response's flash before the browser can ask for it.
pub(super) async fn keep(response: &mut Response) {
    let Some(PendingFlash(desk, key, flash)) = response.extensions_mut().remove() else { return };
    if FLASHES.put(&desk, &key, flash.clone()).await.is_err() {
        // The next page could not tell the outcome.
        *response = bare(&flash.text, html! { (flash.strip()) p { a href="/" { (texts::HOME) } } }).into_response();
    }
}

impl Visitor {
    /// The flash that the visitor's address asks for, if it belongs to this person.
    pub(super) async fn load_flash(&self) -> Option<Arc<Flash>> {
        let request = Some(self.query.get(FLASH)).filter(|request| !request.is_empty())?;
        let flash = FLASHES.get(&self.desk, &format!("{request} {}", self.name())).await.ok()??;
        // Another desk may have served the form.
        self.outdate_counts();
        Some(Arc::new(flash))
    }

    /// Ends a POST: redirects to `back`, and shows the outcome there.
    #[must_use]
    pub fn finish(&self, back: &str, outcome: Result<Flash, Reject>) -> Response {
        let key = new_request_id();
        let mut flash = outcome.unwrap_or_else(|reject| Flash::refused(texts::NOT_DONE, &reject));
        flash.rest = self.locale.with_site_names(&flash.rest);
        self.outdate_counts();
        let mut response = redirect(&format!("{back}{}{FLASH}={key}", if back.contains('?') { '&' } else { '?' }));
        response.extensions_mut().insert(PendingFlash(Arc::clone(&self.desk), format!("{key} {}", self.name()), flash));
        response
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_types::Reason;

    use super::*;

    #[test]
    fn several_calls_end_with_one_outcome() {
        let refused = || Err(Reject::new(Reason::UnknownOrder, "there is none"));
        let tally = |answers: &[Result<(), Reject>]| Flash::tally(answers, |count| format!("{count} moved"));
        assert_eq!(tally(&[Ok(()), Ok(())]).unwrap(), Flash::done("2 moved"));
        let partly = Flash { tone: Tone::Care, ..Flash::done("1 moved").with("1 failed: There is none.") };
        assert_eq!(tally(&[Ok(()), refused()]).unwrap(), partly);
        assert_eq!(tally(&[refused()]).unwrap_err().message, "there is none");
    }

    #[test]
    fn a_bulk_action_names_each_refused_record_with_its_reason() {
        let answer = |name: &str, refusal: &str| {
            let refused = Err(Reject::new(Reason::InvalidValue, refusal));
            (name.to_owned(), if refusal.is_empty() { Ok(()) } else { refused })
        };
        let answers =
            [answer("A", ""), answer("B", "it has shipped"), answer("C", "it is held"), answer("D", "it has shipped")];
        let report =
            |range: std::ops::Range<usize>| Flash::report(&answers[range], |count| format!("{count} cancelled"));
        assert_eq!(report(0..1), Flash::done("1 cancelled"));
        let partly = Flash::done("1 cancelled, 3 not").with("B and D: It has shipped. C: It is held.");
        assert_eq!(report(0..4), Flash { tone: Tone::Care, ..partly });
        assert_eq!(report(2..3), Flash { tone: Tone::Stop, ..Flash::done("Not done").with("C: It is held.") });
    }
}
