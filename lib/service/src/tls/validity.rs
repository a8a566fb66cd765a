//! Validity period of a certificate, and the time at which its expiry needs attention.

use jiff::Timestamp;
use x509_parser::prelude::{FromDer, X509Certificate};

const DAY: i64 = 86_400;

/// First and last second of a certificate, since 1970-01-01T00:00:00Z.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Validity {
    /// First second.
    pub begin: i64,
    /// Last second.
    pub end: i64,
}

/// How close the expiry is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Urgency {
    /// Time to renew: within 30 days, or the last quarter of a shorter life.
    Renew,
    /// A quarter of the renewal period is left.
    Soon,
    /// It has ended.
    Ended,
}

impl Validity {
    /// Reads the validity of a DER certificate; `None` when it can't be parsed.
    #[must_use]
    pub fn of(der: &[u8]) -> Option<Self> {
        let (_, certificate) = X509Certificate::from_der(der).ok()?;
        let validity = certificate.validity();
        Some(Self { begin: validity.not_before.timestamp(), end: validity.not_after.timestamp() })
    }

    /// Whether the certificate has expired at `now`. Expiry is checked on every call. The start is checked only in the handshake, because once passed
    /// it stays in the past.
    #[must_use]
    pub fn has_ended(self, now: i64) -> bool {
        now > self.end
    }

    /// Formats the expiry in UTC.
    #[must_use]
    pub fn end_text(self) -> String {
        Timestamp::from_second(self.end).map_or_else(|_| self.end.to_string(), |end| end.to_string())
    }

    /// `None`: the expiry is far off.
    pub(crate) fn urgency(self, now: i64) -> Option<Urgency> {
        // Certificates that are renewed by machines live for days, and are renewed at two thirds of their life.
        let ahead = (30 * DAY).min((self.end - self.begin) / 4);
        let left = self.end - now;
        match left {
            _ if self.has_ended(now) => Some(Urgency::Ended),
            _ if left <= ahead / 4 => Some(Urgency::Soon),
            _ if left <= ahead => Some(Urgency::Renew),
            _ => None,
        }
    }
}

/// Schedules expiry reminders: at once when the urgency rises, then daily, and hourly after the expiry.
#[derive(Debug, Default)]
pub(crate) struct Reminder {
    told: Option<(Validity, Urgency, i64)>,
}

impl Reminder {
    /// Returns the urgency to report now, if a reminder is due.
    pub(crate) fn due(&mut self, validity: Validity, now: i64) -> Option<Urgency> {
        let urgency = validity.urgency(now)?;
        let pause = if urgency == Urgency::Ended { DAY / 24 } else { DAY };
        let known = self.told.is_some_and(|(of, as_urgent, at)| {
            of == validity && as_urgent >= urgency && (at..at.saturating_add(pause)).contains(&now)
        });
        if known {
            return None;
        }
        self.told = Some((validity, urgency, now));
        Some(urgency)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urgency_grows_towards_the_end_and_short_lives_are_measured_by_themselves() {
        let year = Validity { begin: 0, end: 397 * DAY };
        let short = Validity { begin: 0, end: DAY };
        for (validity, left, urgency) in [
            (year, 31 * DAY, None),
            (year, 30 * DAY, Some(Urgency::Renew)),
            (year, 7 * DAY, Some(Urgency::Soon)),
            (year, 0, Some(Urgency::Soon)),
            (year, -1, Some(Urgency::Ended)),
            (short, 8 * 3600, None),
            (short, 5 * 3600, Some(Urgency::Renew)),
            (short, 3600, Some(Urgency::Soon)),
        ] {
            assert_eq!(validity.urgency(validity.end - left), urgency, "{left} s left");
        }
    }

    #[test]
    fn people_are_reminded_daily_at_once_when_it_gets_worse_and_hourly_after_the_end() {
        let validity = Validity { begin: 0, end: 397 * DAY };
        let mut reminder = Reminder::default();
        let mut told = Vec::new();
        for hour in 0..24 * 32 {
            let now = validity.end - 31 * DAY + hour * 3600 + 1;
            told.extend(reminder.due(validity, now));
        }
        let count = |urgency| told.iter().filter(|told| **told == urgency).count();
        assert_eq!((count(Urgency::Renew), count(Urgency::Soon), count(Urgency::Ended)), (23, 8, 24));
        let renewed = Validity { begin: 0, end: 800 * DAY };
        assert_eq!(reminder.due(renewed, validity.end), None);
    }
}
