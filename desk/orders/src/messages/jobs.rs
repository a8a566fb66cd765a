//! Writes and sends messages, in the background.
//!
//! The next mail does not wait until the outcome of the last is stored. After a crash, the mails sent since the last commit go twice, under the
//! same Message-ID: at most those of one turn.

use std::sync::Arc;
use std::time::Duration;

use desk_base::mail::{Draft, Mail, NEEDS_PERSON, Outcome, Session, html};
use kit::Desk;
use kit::jobs::{Cause, Pace, Task, idle_end_ms};
use kit::store::Connection;
use stockmesh_desk_core::webhooks::RETRY;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Reject, RejectKind};
use tokio::task::JoinSet;

use super::backorders::Round;
use super::tables::{self, LATE, MessageRow, NOBODY, REFUSED, SENT};
use super::{content, schedule};
use crate::orders::history::Stories;

/// Interval for polling new facts and due messages.
const INTERVAL: Duration = Duration::from_millis(500);
/// Connections at a time.
const LANES: usize = 4;
/// Messages of one turn.
const TURN: usize = 40;
/// Age at which an undelivered message is given up.
const GIVEN_UP_MS: i64 = 5 * 24 * 3_600_000;
/// First retry delay of a mail that may have arrived. Slow servers will have delivered it by then.
const UNCLEAR_MS: i64 = 5 * 60_000;
/// For how long messages are listed.
const KEPT_MS: i64 = 182 * 24 * 3_600_000;
/// Interval for deleting older messages.
const TIDYING_MS: i64 = 3_600_000;

/// `None`: no mail is configured. A mail in flight is finished before a shutdown.
pub fn task(desk: &Arc<Desk>) -> Option<Task> {
    Mail::of(desk)?;
    let state = (Stories::new(desk), 0, Round::default());
    let task = Task::periodic("messages", INTERVAL, state, |(stories, tidied_ms, round)| {
        Box::pin(turn(stories, tidied_ms, round))
    });
    Some(task.graceful())
}

/// Checks for new facts and sends due messages.
async fn turn(stories: &Stories, tidied_ms: &mut i64, round: &mut Round) -> Result<Pace, Cause> {
    let desk = &stories.desk;
    let Some(mail) = Mail::of(desk) else { return Ok(Pace::Interval) };
    let now_ms = now_ms();
    if now_ms - *tidied_ms > TIDYING_MS {
        *tidied_ms = now_ms;
        desk.writer.run(move |connection| Ok(tables::tidy(connection, now_ms - KEPT_MS)?)).await?;
    }
    let more = schedule::look(desk, mail).await?;
    let begins_round = round.is_due(now_ms);
    round.advance(desk).await?;
    if !mail.may_try(now_ms) {
        return Ok(Pace::now_if(more));
    }
    let due = desk.readers.read(move |connection| Ok(tables::due(connection, now_ms, TURN)?)).await?;
    let lanes = due.chunks(TURN.div_ceil(LANES)).map(|rows| send(stories, mail, rows));
    let ended = futures::future::join_all(lanes).await;
    ended.into_iter().collect::<Result<(), _>>()?;
    if more || !due.is_empty() || !begins_round || !round.is_finished(now_ms) {
        return Ok(Pace::now_if(more || (due.len() == TURN && mail.may_try(now_ms))));
    }
    let soon = idle_end_ms();
    let has_scheduled = move |connection: &Connection| {
        Ok(!tables::due(connection, soon, 1)?.is_empty() || !tables::looks(connection, soon, 1)?.is_empty())
    };
    Ok(Pace::idle_unless(desk.readers.read(has_scheduled).await?))
}

/// Sends messages one after the other, and waits until their outcomes are stored.
async fn send(stories: &Stories, mail: &Mail, rows: &[MessageRow]) -> Result<(), Reject> {
    let mut writes = JoinSet::new();
    let sent = deliver(stories, mail, rows, &mut writes).await;
    writes.join_all().await.into_iter().chain([sent]).collect()
}

async fn deliver(
    stories: &Stories,
    mail: &Mail,
    rows: &[MessageRow],
    writes: &mut JoinSet<Result<(), Reject>>,
) -> Result<(), Reject> {
    let mut open: Option<Session> = None;
    for row in rows {
        if *stories.desk.stopping.borrow() {
            break;
        }
        let Some(message) = formed(stories, mail, row).await? else { continue };
        // A desk that has lost its lease or its database must not send more.
        while let Some(Ok(stored)) = writes.try_join_next() {
            stored?;
        }
        let mut session = match open.take() {
            Some(session) => session,
            None => match mail.connect().await {
                Ok(session) => session,
                Err(why) => {
                    mail.note(Some(&why), now_ms());
                    if why.contains(NEEDS_PERSON) {
                        stories.desk.writer.run(move |connection| Ok(tables::hold(connection, &why)?)).await?;
                    }
                    return Ok(());
                }
            },
        };
        let outcome = session.send(&message).await;
        mail.note(outcome.outage(), now_ms());
        let is_outage = outcome.outage().is_some();
        let is_taken = outcome == Outcome::Taken;
        let (desk, before, tried) = (Arc::clone(&stories.desk), row.clone(), after(row, outcome, now_ms()));
        writes.spawn(async move { keep(&desk, &before, tried).await });
        if is_taken {
            open = Some(session);
        } else {
            session.end().await;
        }
        if is_outage {
            return Ok(());
        }
    }
    if let Some(session) = open {
        session.end().await;
    }
    Ok(())
}

async fn keep(desk: &Desk, before: &MessageRow, after: MessageRow) -> Result<(), Reject> {
    let before = before.clone();
    desk.writer.run(move |connection| Ok(tables::note(connection, &before, &after)?)).await
}

fn ended(row: &MessageRow, state: &str, trouble: String, now_ms: i64) -> MessageRow {
    MessageRow { state: state.to_owned(), trouble, ended_ms: now_ms, next_ms: 0, ..row.clone() }
}

/// A message that waited for a new OAuth secret is never too old: getting one can take longer than any outage.
fn is_given_up(row: &MessageRow, now_ms: i64) -> bool {
    now_ms - row.created_ms > GIVEN_UP_MS && !row.trouble.contains(NEEDS_PERSON)
}

/// The message's state after a try.
fn after(row: &MessageRow, outcome: Outcome, now_ms: i64) -> MessageRow {
    let tries = row.tries + 1;
    let later = |trouble: String, least_ms: i64| match RETRY.next_ms(row.tries) {
        Some(delay) => MessageRow { tries, next_ms: now_ms + delay.max(least_ms), trouble, ..row.clone() },
        None => MessageRow { tries, ..ended(row, LATE, trouble, now_ms) },
    };
    match outcome {
        Outcome::Taken => MessageRow { tries, ..ended(row, SENT, String::new(), now_ms) },
        Outcome::Refused(trouble) => MessageRow { tries, ..ended(row, REFUSED, trouble, now_ms) },
        // A blocked mail steps back, so that it holds up no others if it alone is the cause.
        Outcome::Later(trouble) | Outcome::Blocked(trouble) => later(trouble, 0),
        Outcome::Unclear(trouble) => later(trouble, UNCLEAR_MS),
        // It is no fault of this mail.
        Outcome::Silent(trouble) => MessageRow { trouble, ..row.clone() },
    }
}

/// The mail of a message; `None`: it is not sent.
async fn formed(stories: &Stories, mail: &Mail, row: &MessageRow) -> Result<Option<lettre::Message>, Reject> {
    let now_ms = now_ms();
    if is_given_up(row, now_ms) {
        keep(&stories.desk, row, ended(row, LATE, row.trouble.clone(), now_ms)).await?;
        return Ok(None);
    }
    let (state, trouble) = match content::letter(stories, mail, row).await {
        Ok(Some(content::Addressed { name, address, letter })) => {
            let draft = Draft {
                name: &name,
                address: &address,
                subject: &letter.subject,
                plain: letter.plain(),
                html: html::part(&letter),
                id: format!("{}-{}", row.number, row.created_ms),
                written_ms: row.created_ms,
            };
            match mail.form(&draft) {
                Ok(message) => return Ok(Some(message)),
                Err(reject) => (REFUSED, reject.message),
            }
        }
        Ok(None) => (NOBODY, String::new()),
        Err(reject) if reject.reason.kind() == RejectKind::Unavailable => return Err(reject),
        Err(reject) => (REFUSED, reject.message),
    };
    keep(&stories.desk, row, ended(row, state, trouble, now_ms)).await?;
    Ok(None)
}

#[cfg(test)]
mod tests {
    use stockmesh_desk_core::messages::Kind;

    use super::*;

    #[test]
    fn a_mail_that_is_not_taken_is_tried_for_days() {
        let mut row = MessageRow {
            number: 1,
            order_id: "O-1".into(),
            kind: Kind::Shipped,
            about: String::new(),
            days: String::new(),
            state: tables::WAITING.into(),
            tries: 0,
            created_ms: 0,
            next_ms: 0,
            ended_ms: 0,
            trouble: String::new(),
        };
        let held = MessageRow { trouble: format!("Microsoft {NEEDS_PERSON}"), ..row.clone() };
        assert_eq!([&row, &held].map(|row| is_given_up(row, GIVEN_UP_MS + 1)), [true, false]);
        let unclear = after(&row, Outcome::Unclear("broke".into()), 0);
        assert_eq!((unclear.next_ms, unclear.state.as_str()), (UNCLEAR_MS, "waiting"));
        let silent = after(&row, Outcome::Silent("down".into()), 9);
        assert_eq!((silent.tries, silent.next_ms, silent.state.as_str()), (0, 0, "waiting"));
        let blocked = after(&row, Outcome::Blocked("policy".into()), 9);
        assert!(blocked.state == "waiting" && blocked.next_ms > 9, "{blocked:?}");
        let mut times = 0;
        while row.state == "waiting" {
            row = after(&row, Outcome::Later("full".into()), row.next_ms);
            times += 1;
        }
        assert_eq!((times, row.state.as_str()), (10, "late"));
        assert!(row.ended_ms > 3 * 24 * 3_600_000, "{row:?}");
        assert_eq!(after(&row, Outcome::Taken, 5).state, "sent");
    }
}
