//! Sends exceptions to people: new exceptions every few minutes, or all open exceptions once a day.
//!
//! A recipient counts as notified once the mail server has accepted the mail. If the desk crashes before it records the acceptance, the mail may be
//! sent twice.

use std::sync::Arc;
use std::time::Duration;

use rusqlite::Connection;
use stockmesh_desk_core::alerts::{Raised, letter, minutes, wants};
use stockmesh_desk_core::messages::Letter;
use stockmesh_service::clock::now_ms;
use stockmesh_types::Reject;
use tokio::sync::watch;

use super::gather::gather;
use super::tables::{self, Kept, Wanted};
use crate::capability::Desk;
use crate::messages::{Draft, Mail, html_of};
use crate::web::locale::Locale;

/// Interval for gathering and mailing exceptions, so that exceptions with one cause arrive together.
const INTERVAL: Duration = Duration::from_secs(60);
/// Maximum exceptions considered for one mail.
const MOST: usize = 10_000;

/// Runs until the desk shuts down.
pub async fn work(desk: Arc<Desk>, mut stopping: watch::Receiver<bool>) {
    let locale = Locale::new(&desk.config);
    while !*stopping.borrow() {
        // An error means that the desk can't use its file: its log says why, and it ends.
        match gather(&desk).await {
            Ok(true) => continue,
            Ok(false) => drop(tell(&desk, &locale).await),
            Err(_) => {}
        }
        tokio::select! {
            () = tokio::time::sleep(interval(&desk)) => {}
            _ = stopping.wait_for(|down| *down) => {}
        }
    }
}

/// The interval to use. It is shorter when mails go to a folder, where someone expects to see them soon.
fn interval(desk: &Desk) -> Duration {
    let tries = desk.mail.as_ref().is_some_and(|mail| mail.settings.folder.is_some());
    if tries { Duration::from_secs(1) } else { INTERVAL }
}

/// The exceptions to mail to a recipient now, and the day of the digest; `None`: no mail is due.
fn due(kept: &Kept, open: &[Raised], today: &str, minute: i64) -> Option<Vec<Raised>> {
    let is_daily = !kept.alert.daily.is_empty();
    if is_daily && (kept.told_day == today || minutes(&kept.alert.daily).is_none_or(|from| minute < from)) {
        return None;
    }
    let is_new = |raised: &&Raised| is_daily || raised.number > kept.told;
    Some(open.iter().filter(is_new).filter(|raised| wants(&kept.alert, raised)).cloned().collect())
}

async fn tell(desk: &Desk, locale: &Locale) -> Result<(), Reject> {
    let Some(mail) = &desk.mail else { return Ok(()) };
    let read = |connection: &Connection| {
        let open = tables::open_after(connection, 0, MOST, &Wanted::default())?.into_iter();
        Ok((tables::alerts(connection)?, open.map(|open| open.raised).collect::<Vec<_>>()))
    };
    let (alerts, open) = desk.readers.read(read).await?;
    let (now_ms, last) = (now_ms(), open.last().map_or(0, |last| last.number));
    let (today, minute) = (locale.date(now_ms), minutes(&locale.clock_24(now_ms)).unwrap_or(0));
    for kept in alerts {
        let Some(raised) = due(&kept, &open, &today, minute) else { continue };
        if !raised.is_empty() {
            let address = mail.settings.url.as_ref().map(|url| format!("{}/today", url.trim_end_matches('/')));
            let id = format!("alert-{}-{last}-{today}", safe(&kept.alert.alert_id));
            let letter = letter(&raised, &address.unwrap_or_default());
            if let Err(reject) = send(mail, &kept.alert.address, &letter, id, now_ms).await {
                tracing::warn!(alert = kept.alert.alert_id, %reject, "somebody does not hear of exceptions: it is tried again");
                continue;
            }
        }
        // A list without an end is worked off first.
        let told = last.max(kept.told);
        if told != kept.told || (!kept.alert.daily.is_empty() && kept.told_day != today) {
            let (id, day) = (kept.alert.alert_id, today.clone());
            desk.writer.run(move |connection| Ok(tables::told(connection, &id, told, &day)?)).await?;
        }
    }
    Ok(())
}

/// Makes a name safe for use in a Message-ID.
fn safe(id: &str) -> String {
    id.chars().map(|letter| if letter.is_ascii_alphanumeric() { letter } else { '-' }).collect()
}

async fn send(mail: &Mail, address: &str, letter: &Letter, id: String, written_ms: i64) -> Result<(), Reject> {
    let draft = Draft {
        name: "",
        address,
        subject: &letter.subject,
        plain: letter.plain(),
        html: html_of(letter),
        id,
        written_ms,
    };
    mail.send_now(&mail.form(&draft)?).await
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::desk::v1::Alert;

    use super::*;

    #[test]
    fn new_exceptions_come_at_once_and_lists_once_a_day() {
        let raised =
            |number| Raised { number, code: 1, node: "store-1".into(), order_id: String::new(), text: String::new() };
        let open = [raised(3), raised(7)];
        let kept = |daily: &str, told, day: &str| Kept {
            alert: Alert { daily: daily.into(), ..Alert::default() },
            told,
            told_day: day.into(),
        };
        let numbers = |kept: Kept, minute| {
            due(&kept, &open, "2026-12-24", minute).map(|all| all.iter().map(|one| one.number).collect::<Vec<_>>())
        };
        assert_eq!(numbers(kept("", 3, ""), 0), Some(vec![7]));
        assert_eq!(numbers(kept("07:00", 7, "2026-12-23"), 419), None, "it is too early");
        assert_eq!(numbers(kept("07:00", 7, "2026-12-23"), 420), Some(vec![3, 7]));
        assert_eq!(numbers(kept("07:00", 0, "2026-12-24"), 900), None, "they had it today");
    }
}
