//! Sends exceptions to people: new exceptions every few minutes, or all open exceptions once a day.
//!
//! A recipient counts as notified once the mail server has accepted the mail. If the desk crashes before it records the acceptance, the mail may be
//! sent twice.

use std::sync::Arc;
use std::time::Duration;

use desk_base::mail::{Draft, Mail, html};
use kit::Desk;
use kit::approvals::{Query, list};
use kit::jobs::{Cause, Pace, Task};
use kit::store::{Connection, StoreError};
use kit::web::locale::Locale;
use kit::web::service_client::ServiceClient;
use stockmesh_desk_core::alerts::{Description, NAMED, Raised, deciders, letter, minutes, wants};
use stockmesh_desk_core::messages::Letter;
use stockmesh_proto::desk::v1::Alert;
use stockmesh_service::Caller;
use stockmesh_service::clock::now_ms;
use stockmesh_service::notes::{Words, replaced};
use stockmesh_service::principal::Credentials;
use stockmesh_types::exception::REOPENED;
use stockmesh_types::{Principal, PrincipalKind, Reject, Role, RoleGrant};

use super::gather::gather;
use super::subjects::Names;
use super::tables::{self, AlertRow, ExceptionFilter};

/// Interval for gathering and mailing exceptions, so that exceptions with one cause arrive together.
const INTERVAL: Duration = Duration::from_secs(60);
/// Maximum exceptions that one mail counts.
const MOST: usize = 10_000;
/// Exceptions that are read at a time.
const PAGE: usize = 1_000;

pub fn task(desk: &Arc<Desk>) -> Task {
    let state = (Arc::clone(desk), desk.locale());
    Task::periodic("alerts", interval(desk), state, |(desk, locale)| Box::pin(turn(desk, locale))).graceful()
}

async fn turn(desk: &Arc<Desk>, locale: &Locale) -> Result<Pace, Cause> {
    if gather(desk).await? {
        return Ok(Pace::Now);
    }
    tell(desk, locale).await?;
    Ok(Pace::Interval)
}

/// The interval to use. It is shorter when mails go to a folder, where someone expects to see them soon.
fn interval(desk: &Desk) -> Duration {
    let tries = Mail::of(desk).is_some_and(|mail| mail.settings.folder.is_some());
    if tries { Duration::from_secs(1) } else { INTERVAL }
}

/// Leaves out the words that people typed. They may name a customer, and no erasure reaches a mailbox.
fn for_mail(raised: Raised) -> Raised {
    let end = raised.text.find(REOPENED).map_or(raised.text.len(), |at| at + REOPENED.trim_end_matches(": ").len());
    Raised { text: replaced(&raised.text[..end], &Words::new()), ..raised }
}

/// The exceptions to mail to a recipient now, and the number of the last one examined; `None`: no mail is due.
fn due(
    connection: &Connection,
    kept: &AlertRow,
    today: &str,
    minute: i64,
) -> Result<Option<(Vec<Raised>, u64)>, StoreError> {
    let is_daily = !kept.alert.daily.is_empty();
    if is_daily && (kept.told_day == today || minutes(&kept.alert.daily).is_none_or(|from| minute < from)) {
        return Ok(None);
    }
    let (mut found, mut last) = (Vec::new(), if is_daily { 0 } else { kept.told });
    // Only the recipient's own exceptions count towards the limit, so that nobody else's backlog hides them.
    while found.len() < MOST {
        let page = tables::open_after(connection, last, PAGE.min(MOST - found.len()), &ExceptionFilter::default())?;
        let Some(end) = page.last() else { break };
        last = end.raised.number;
        found.extend(page.into_iter().map(|open| for_mail(open.raised)).filter(|raised| wants(&kept.alert, raised)));
    }
    Ok(Some((found, last)))
}

/// Reads from other services with these roles.
fn client(desk: &Arc<Desk>, roles: Vec<RoleGrant>) -> ServiceClient {
    let principals = vec![Principal { kind: PrincipalKind::System, id: "alerts".to_owned() }];
    ServiceClient::of(desk, Credentials { caller: Arc::new(Caller { principals }), roles })
}

/// `url` is the address of the desk's pages; empty: not known.
fn describe(locale: &Locale, names: &Names, url: &str, raised: &Raised) -> Description {
    let topic = raised.topic();
    let node =
        if raised.node.is_empty() { names.destination(&topic).unwrap_or_default() } else { raised.node.as_str() };
    let references = names.references(locale, node, &topic);
    let first = references.first().filter(|_| !url.is_empty());
    Description {
        site: locale.site(node),
        text: names.description(locale, &topic, &raised.text),
        address: first.map(|first| format!("{url}{}", first.href)).unwrap_or_default(),
        records: references.into_iter().map(|reference| reference.text).collect(),
    }
}

/// The kind of each waiting approval that the alert's roles may decide. A service that does not answer is left out.
async fn approvals(desk: &Arc<Desk>, alert: &Alert) -> Result<Vec<String>, Reject> {
    let roles: Vec<_> = deciders(alert).into_iter().map(|role| RoleGrant { role, node: None }).collect();
    if roles.is_empty() {
        return Ok(Vec::new());
    }
    let client = client(desk, roles);
    let mut pending = list(&client, &Query::pending(MOST)).await?.approvals;
    pending.retain(|one| one.has_role && (alert.node.is_empty() || alert.node == one.node));
    Ok(pending.into_iter().map(|one| one.kind).collect())
}

async fn tell(desk: &Arc<Desk>, locale: &Locale) -> Result<(), Reject> {
    let Some(mail) = Mail::of(desk) else { return Ok(()) };
    let alerts = desk.readers.read(|connection| Ok(tables::alerts(connection)?)).await?;
    let now_ms = now_ms();
    let (today, minute) = (locale.date(now_ms), minutes(&locale.clock_24(now_ms)).unwrap_or(0));
    for kept in alerts {
        let day = today.clone();
        let read = move |connection: &Connection| Ok((due(connection, &kept, &day, minute)?, kept));
        let (Some((raised, last)), kept) = desk.readers.read(read).await? else { continue };
        let approvals = approvals(desk, &kept.alert).await?;
        if !raised.is_empty() || !approvals.is_empty() {
            let url = mail.settings.url.as_ref().map_or("", |url| url.trim_end_matches('/'));
            let address = if url.is_empty() { String::new() } else { format!("{url}/today") };
            let reader = client(desk, vec![RoleGrant { role: Role::Auditor, node: None }]);
            let topics: Vec<_> = raised.iter().take(NAMED).map(|one| (one.topic(), one.text.clone())).collect();
            let names = Names::load(&reader, topics).await?;
            let id = format!("alert-{}-{last}-{today}", safe(&kept.alert.alert_id));
            let letter = letter(&raised, &approvals, &address, |one| describe(locale, &names, url, one));
            if let Err(reject) = send(mail, &kept.alert.address, &letter, id, now_ms).await {
                tracing::warn!(alert = kept.alert.alert_id, %reject, "somebody does not hear of exceptions: it is tried again");
                continue;
            }
        }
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
        html: html::part(letter),
        id,
        written_ms,
    };
    mail.send_now(&mail.form(&draft)?).await
}

#[cfg(test)]
mod tests {
    use kit::testing::{History, ROWS};

    use super::*;
    use crate::CAPABILITIES;

    fn kept(daily: &str, told: u64, day: &str) -> AlertRow {
        let alert = Alert { daily: daily.into(), node: "store-1".into(), ..Alert::default() };
        AlertRow { alert, told, told_day: day.into() }
    }

    /// Open exceptions with the numbers that meet a condition. Only 3, 7 and the last three belong to `store-1`.
    fn open(numbers: &str) -> History {
        History::of(
            CAPABILITIES,
            &format!(
                "INSERT INTO open_exception SELECT n, 'books', n, 1, iif(n > {ROWS} - 3 OR n IN (3, 7), 'store-1', 'dc-1'), '', '', 0, '', '' \
             FROM series WHERE {numbers};"
            ),
        )
    }

    fn numbers(connection: &Connection, kept: &AlertRow, minute: i64) -> Result<Option<Vec<u64>>, StoreError> {
        let found = due(connection, kept, "2026-12-24", minute)?;
        Ok(found.map(|(all, _)| all.iter().map(|one| one.number).collect()))
    }

    #[test]
    fn new_exceptions_come_at_once_and_lists_once_a_day() {
        let history = open("n IN (3, 7)");
        let numbers = |kept: AlertRow, minute| history.little(|file| numbers(file, &kept, minute));
        assert_eq!(numbers(kept("", 3, ""), 0), Some(vec![7]));
        assert_eq!(numbers(kept("07:00", 7, "2026-12-23"), 419), None, "it is too early");
        assert_eq!(numbers(kept("07:00", 7, "2026-12-23"), 420), Some(vec![3, 7]));
        assert_eq!(numbers(kept("07:00", 0, "2026-12-24"), 900), None, "they had it today");
    }

    #[test]
    fn a_mail_gets_no_typed_words() {
        let history = History::of(
            CAPABILITIES,
            "INSERT INTO open_exception (source, id, code, node, order_id, text, since_ms) VALUES \
             ('coordinator/1', '1', 1, 'store-1', '', 'late; opened again: Erin Smith rang; opened again: desk-note:0a', 0), \
             ('node/store-1', '2', 1, 'store-1', '', 'held desk-note:0b', 0);",
        );
        let (found, _) = due(&history.open(), &kept("", 0, ""), "2026-12-24", 0).unwrap().unwrap();
        assert_eq!(found.iter().map(|one| one.text.trim()).collect::<Vec<_>>(), ["late; opened again", "held"]);
    }

    #[test]
    fn a_backlog_hides_no_later_exception() {
        let history = open("true");
        assert_eq!(history.little(|file| numbers(file, &kept("", ROWS - 1, ""), 0)), Some(vec![ROWS]));
        let daily = numbers(&history.open(), &kept("07:00", 0, ""), 420).unwrap();
        assert_eq!(daily, Some(vec![3, 7, ROWS - 2, ROWS - 1, ROWS]));
        let everything = AlertRow { alert: Alert::default(), ..kept("", 5, "") };
        let (found, last) = due(&history.open(), &everything, "2026-12-24", 0).unwrap().unwrap();
        assert_eq!((found.len(), last), (MOST, MOST as u64 + 5), "the next mail goes on from there");
    }
}
