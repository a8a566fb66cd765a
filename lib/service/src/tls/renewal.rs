//! Reloads a running service's certificates and revocation list when they change. Warns in time if no renewed files appear.

use std::time::Duration;

use tokio::signal::unix::{SignalKind, signal};

use super::validity::{Reminder, Urgency};
use super::{Identity, Security, TlsError};

/// Checks the files at the interval `every` and on SIGHUP, until the future is dropped. Without certificates, SIGHUP ends the process, as when a
/// terminal is closed.
pub(crate) async fn follow(security: Security, every: Duration) {
    let Security::Mtls(identity) = security else { return };
    let mut hangup = match signal(SignalKind::hangup()) {
        Ok(hangup) => hangup,
        Err(error) => {
            tracing::error!(%error, "SIGHUP can't be taken: certificates are not renewed");
            return;
        }
    };
    let (mut refusal, mut own, mut ca) = (Refusal::default(), Reminder::default(), Reminder::default());
    let mut list_refusal = Refusal::default();
    loop {
        remind(&identity, &mut own, &mut ca);
        let asked = tokio::select! {
            _ = hangup.recv() => true,
            () = tokio::time::sleep(every) => false,
        };
        let reader = identity.clone();
        // An error means that the runtime goes down.
        let reading = tokio::task::spawn_blocking(move || (reader.renew(), reader.reload_revocations()));
        let Ok((read, list)) = reading.await else { return };
        if matches!(list, Ok(true)) {
            tracing::info!("further certificates are revoked");
        }
        if let Some(error) = list_refusal.due(list, asked) {
            tracing::warn!(%error, "the revocation list is refused, and earlier revocations stay in force; trying again");
        }
        if asked && matches!(read, Ok(false)) {
            tracing::info!("SIGHUP: the certificates are as they were");
        }
        if let Some(error) = refusal.due(read, asked) {
            tracing::warn!(%error, "the renewed certificate files are refused, and the old ones stay in use; trying again");
        }
    }
}

/// Why the files were refused at the last check.
#[derive(Default)]
struct Refusal {
    error: Option<String>,
    told: bool,
}

impl Refusal {
    /// Returns the refusal to report, if any. Certificate and key are written one after the other, and a check between the two writes fails
    /// harmlessly. So a refusal is reported only on the second check in a row, and only once. A check that a person asked for reports at once.
    fn due(&mut self, read: Result<bool, TlsError>, asked: bool) -> Option<String> {
        let Some(error) = read.err().map(|error| error.to_string()) else {
            *self = Self::default();
            return None;
        };
        let again = self.error.as_ref() == Some(&error);
        let tell = asked || (again && !self.told);
        self.told = tell || (again && self.told);
        self.error = Some(error.clone());
        tell.then_some(error)
    }
}

fn remind(identity: &Identity, own: &mut Reminder, ca: &mut Reminder) {
    let (certificates, now) = (identity.current(), identity.clock().now());
    let both = [("own", own, certificates.own), ("ca", ca, certificates.ca)];
    for (certificate, reminder, validity) in both {
        let end = validity.end_text();
        match reminder.due(validity, now) {
            None => {}
            Some(Urgency::Renew) => {
                tracing::warn!(certificate, %end, "a certificate ends soon: renew its files, which are read by themselves");
            }
            Some(Urgency::Soon) => {
                tracing::error!(certificate, %end, "a certificate is about to end, and connections with it: renew its files now");
            }
            Some(Urgency::Ended) => {
                tracing::error!(certificate, %end, "a certificate has ended: others refuse to connect. Renew its files now");
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refused_files_are_told_of_at_the_second_look_and_once() {
        let unmatched = || Err(TlsError::Unmatched);
        let mut refusal = Refusal::default();
        let mut look = |read, asked| refusal.due(read, asked).is_some();
        assert!(!look(unmatched(), false), "the key is being written");
        assert!(!look(Ok(true), false));
        assert_eq!(
            [look(unmatched(), false), look(unmatched(), false), look(unmatched(), false)],
            [false, true, false]
        );
        assert!(look(unmatched(), true), "somebody asked");
        assert!(!look(unmatched(), false));
    }
}
