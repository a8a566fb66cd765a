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

use kit::config::{Config, Section};
use kit::problems::{Problem, Source};
use kit::{Capability, Desk, StartError, TypeMap};

pub use delivery::{Attachment, Draft, Mail, Outcome, Session};
pub use oauth::{NEEDS_PERSON, NO_TOKEN};
pub use settings::Settings;

/// Cause and start of the mail server's outage, as the desk that sends the mails sees it.
pub fn outage(desk: &Desk) -> Option<(String, i64)> {
    if !desk.fleet.holds_lease() {
        return desk.fleet.of_holder("mail");
    }
    Mail::of(desk)?.trouble().map(|trouble| (trouble.why, trouble.since_ms))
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
        serde_json::json!(outage(desk))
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
