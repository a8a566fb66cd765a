//! Outgoing mail: the settings, the HTML part, and delivery to a mail server or a folder.
//!
//! Must not know: recipients, or when a mail is due.

mod delivery;
#[cfg(test)]
mod fake;
pub mod html;
mod oauth;
mod settings;
#[cfg(test)]
mod tests;

use std::sync::atomic::Ordering;

use kit::config::{Config, Section};
use kit::problems::{Problem, Source};
use kit::{Capability, Desk, StartError, TypeMap};

pub use delivery::{Attachment, Draft, Mail, Outcome, Session};
pub use oauth::{NEEDS_PERSON, NO_TOKEN};
pub use settings::Settings;

/// The time of a desk's last try, and the outage that it met.
type LastTry = (i64, Option<(String, i64)>);

fn last_try(desk: &Desk) -> Option<LastTry> {
    let mail = Mail::of(desk)?;
    Some((mail.tried_ms.load(Ordering::Relaxed), mail.trouble().map(|trouble| (trouble.why, trouble.since_ms))))
}

/// Cause and start of the mail server's outage, as the desk that tried last sees it.
pub fn outage(desk: &Desk) -> Option<(String, i64)> {
    desk.fleet.of_others("mail").into_iter().chain(last_try(desk)).max()?.1
}

pub struct OutgoingMail;

impl Capability for OutgoingMail {
    fn name(&self) -> &'static str {
        "mail"
    }

    fn settings(&self) -> Option<Section> {
        Some(Section::optional("mail", Settings::check))
    }

    fn open(&self, config: &Config, resources: &mut TypeMap) -> Result<(), StartError> {
        resources.insert(Mail::open(config.get::<Option<Settings>>().as_ref())?);
        Ok(())
    }

    fn report(&self, desk: &Desk) -> serde_json::Value {
        serde_json::json!(last_try(desk))
    }

    fn problems(&self, desk: &Desk) -> Vec<Source> {
        let outage = outage(desk).map(|(why, since_ms)| {
            Problem::delivery("mail".to_owned(), format!("mails are not taken: {why}"), since_ms)
        });
        match outage {
            // Waiting mends nothing, so there is no grace.
            Some(one) if one.text.contains(NEEDS_PERSON) => vec![Source::deliveries(move |_| Ok(vec![one.clone()]))],
            outage => vec![Source::outage(outage)],
        }
    }
}
