//! Watches the folder of a partner.
//!
//! ```text
//!   unchanged in two polls ── register ──▶ moved to taken/ ── book ──▶ booked | waits | moved to refused/, with a text beside it
//! ```
//!
//! Each step is stored before the next begins, and can be repeated. So a file takes effect once, even after a crash at any point.

use std::collections::BTreeMap;
use std::time::Duration;

use kit::jobs::{Cause, Pace, Task};
use kit::keys::hex;
use kit::store::Connection;
use ring::digest::{SHA256, digest};
use stockmesh_desk_core::partners::files::{Mark, complete, taken_name};
use stockmesh_formats::x12::{self, Interchange};
use stockmesh_service::clock::now_ms;
use stockmesh_service::moment;
use stockmesh_types::{Backoff, Reject};
use tokio::time::Instant;

use super::folder::{FolderError, MAX_BYTES, Visit, visit};
use super::outcome::Booked;
use super::send::Settling;
use super::tables::files::{self, File, FoundFile, State};
use super::tables::looked;
use super::{Partner, documents, silent, warehouse};
use crate::shops::site_client::is_later;

/// Maximum files booked per poll.
const MOST: usize = 100;
/// Longest wait after a failure.
const LONGEST_MS: i64 = 600_000;
/// Interval for checking whether a person asked to book a file.
const WISHES: Duration = Duration::from_secs(1);
/// Interval at which stock is compared while no files come.
const COMPARE: Duration = Duration::from_secs(300);

/// State kept between polls. Losing it is harmless.
#[derive(Default)]
struct Memory {
    files: BTreeMap<String, Mark>,
    settling: Settling,
    /// When stock was compared last.
    compared: Option<Instant>,
    /// End of the last poll; `None`: there was none, or it failed.
    polled: Option<Instant>,
}

/// Control numbers of a file with their senders.
fn controls(all: &[Interchange]) -> Vec<String> {
    all.iter().map(|of| format!("{} {}", of.sender, of.control)).collect()
}

fn has_orders_alone(all: &[Interchange]) -> bool {
    all.iter().flat_map(|of| &of.groups).flat_map(|group| &group.sets).all(|set| set.kind == "850")
}

/// Outcome of a file that a service refused. A retry would change nothing, so a person has to look.
fn refused(reject: Reject) -> Result<Booked, Reject> {
    if is_later(&reject) { Err(reject) } else { Ok(Booked::new(State::Waiting, "", reject.message)) }
}

/// Text beside a refused file.
fn told(file: &File, lines: &[stockmesh_proto::desk::v1::PartnerFileLine]) -> String {
    let mut text = format!("{} was refused.\n\n{}\n", file.name, file.why);
    for line in lines.iter().filter(|line| !line.why.is_empty()) {
        let cause = format!("{}: {}", line.about, line.why);
        if cause != file.why {
            text.push_str(&format!("\n{cause}"));
        }
    }
    text.trim_end().to_owned() + "\n"
}

/// Polls a partner's folder.
pub fn task(partner: Partner) -> Task {
    let (name, retry) = (format!("folder of partner {}", partner.name), backoff(partner.settings.every()));
    let state = (partner, Memory::default());
    Task::periodic(name, WISHES, state, |(partner, memory)| Box::pin(partner.turn(memory))).backoff(retry).warning()
}

/// Each failure doubles the time until the next poll.
fn backoff(every: Duration) -> Backoff {
    let every_ms = i64::try_from(every.as_millis()).unwrap_or(i64::MAX);
    Backoff::doubling(every_ms.saturating_mul(2), LONGEST_MS.max(every_ms))
}

impl Partner {
    /// Polls when it is time, or sooner when a person asks to book a file.
    async fn turn(&self, memory: &mut Memory) -> Result<Pace, Cause> {
        if memory.polled.is_some_and(|then| then.elapsed() < self.settings.every()) {
            let name = self.name.clone();
            let asked = self.desk.readers.read(move |connection| Ok(files::is_asked_for(connection, &name)?)).await;
            if !asked.unwrap_or(false) {
                return Ok(Pace::Interval);
            }
        }
        let trouble = self.look(memory).await.err().map(|FolderError(why)| why);
        memory.polled = trouble.is_none().then(Instant::now);
        let (name, now, why) = (self.name.clone(), now_ms(), trouble.clone().unwrap_or_default());
        // A refusal means that the desk goes down, which is no trouble of the folder.
        let _ = self.desk.writer.run(move |connection| Ok(looked(connection, &name, now, &why)?)).await;
        trouble.map_or(Ok(Pace::Interval), |why| Err(Cause(why)))
    }

    /// Polls once. Work that fails at another service is left for the next poll.
    async fn look(&self, memory: &mut Memory) -> Result<(), FolderError> {
        let visit = visit(&self.settings).await?;
        let name = self.name.clone();
        let left = self.desk.readers.read(move |connection| Ok(files::unmoved(connection, &name)?)).await;
        for mut file in left.unwrap_or_default() {
            self.later(self.put_away(&visit, &mut file).await)?;
        }
        let now = visit.list().await?;
        for name in complete(&memory.files, &now) {
            let size = now.get(&name).map_or(0, |(size, _)| *size);
            self.later(self.take(&visit, &name, size).await)?;
        }
        memory.files = now;
        let name = self.name.clone();
        let due = self.desk.readers.read(move |connection| Ok(files::due(connection, &name, MOST)?)).await;
        let due = due.unwrap_or_default();
        let is_old = due.is_empty() && memory.compared.is_some_and(|then| then.elapsed() < COMPARE);
        for file in due {
            self.later(self.go_on(&visit, file).await)?;
        }
        self.later(self.find_work(&mut memory.settling).await)?;
        self.later(self.write(&visit).await)?;
        if !is_old {
            memory.compared = Some(Instant::now());
            self.later(self.compare().await)?;
        }
        Ok(())
    }

    /// Moves a file that was found before a crash. Another file may have taken its name since.
    async fn put_away(&self, visit: &Visit, file: &mut File) -> Result<(), Reject> {
        self.settle(visit, file).await?;
        self.keep(file, true).await
    }

    /// Leaves work that another service did not answer to the next poll. FolderError with the folder ends the poll.
    fn later(&self, done: Result<(), Reject>) -> Result<(), FolderError> {
        match done {
            Err(reject) if reject.reason == super::SILENT => Err(FolderError(reject.message)),
            Err(reject) => {
                tracing::debug!(partner = self.name, %reject, "a part of a partner's work waits");
                Ok(())
            }
            Ok(()) => Ok(()),
        }
    }

    /// Registers a complete file.
    async fn take(&self, visit: &Visit, name: &str, size: u64) -> Result<(), Reject> {
        let Some(bytes) = visit.read(name).await.map_err(silent)? else { return Ok(()) };
        let hash = if size > MAX_BYTES {
            hex(digest(&SHA256, format!("{name} {size}").as_bytes()).as_ref())
        } else {
            hex(digest(&SHA256, &bytes).as_ref())
        };
        let all = x12::read(&bytes).ok().flatten().unwrap_or_default();
        let found_ms = now_ms();
        let time: String = moment::text(found_ms).chars().filter(char::is_ascii_alphanumeric).collect();
        let found = FoundFile {
            partner: self.name.clone(),
            name: name.to_owned(),
            target: taken_name(&time, &hash, name),
            hash,
            controls: controls(&all),
            found_ms,
        };
        let file = self.desk.writer.run(move |connection| Ok(files::register(connection, &found)?)).await?;
        // A partner that sends a file again may not have had the answer.
        if file.state != State::Taken {
            self.answer(file.number, &all, file.state == State::Repeated).await?;
        }
        Ok(())
    }

    async fn keep(&self, file: &File, due: bool) -> Result<(), Reject> {
        let file = file.clone();
        self.desk.writer.run(move |connection| Ok(files::update(connection, &file, due)?)).await
    }

    /// Moves a file where it belongs; `false`: it is gone.
    async fn settle(&self, visit: &Visit, file: &mut File) -> Result<bool, Reject> {
        let place = file.place();
        if file.path == place {
            return Ok(true);
        }
        if file.state == State::Refused {
            let number = file.number;
            let lines = self.desk.readers.read(move |connection| Ok(files::lines(connection, number)?)).await?;
            visit.note(&format!("{place}.txt"), &told(file, &lines)).await.map_err(silent)?;
        }
        let is_there = !file.path.is_empty() && visit.rename(&file.path, &place).await.map_err(silent)?;
        file.path = if is_there { place } else { String::new() };
        Ok(is_there)
    }

    /// Resumes a file from its current state.
    async fn go_on(&self, visit: &Visit, mut file: File) -> Result<(), Reject> {
        let is_there = self.settle(visit, &mut file).await?;
        if file.state != State::Taken {
            return self.keep(&file, false).await;
        }
        self.keep(&file, true).await?;
        let bytes = if is_there { visit.read(&file.path).await.map_err(silent)? } else { None };
        let booked = match bytes {
            None => Booked::new(State::Refused, "", "it is not in the folder any more: it must be sent again"),
            Some(bytes) if bytes.len() as u64 > MAX_BYTES => {
                let why = format!("it has more than {} MiB: have it sent in parts", MAX_BYTES / 1024 / 1024);
                Booked::new(State::Refused, "", why)
            }
            Some(bytes) if hex(digest(&SHA256, &bytes).as_ref()) != file.hash => {
                Booked::new(State::Refused, "", "it changed while it was taken: it must be sent again")
            }
            Some(bytes) => match self.book(&file, bytes).await.or_else(refused) {
                Ok(booked) => booked,
                Err(reject) => {
                    file.why = format!("it waits for another service: {}", reject.message);
                    self.keep(&file, true).await?;
                    return Err(reject);
                }
            },
        };
        let Booked { state, format, why } = booked;
        let is_open = matches!(state, State::Waiting | State::Refused);
        file = File { state, why, open: is_open, asked_by: String::new(), roles: String::new(), ..file };
        if !format.is_empty() {
            file.format = format;
        }
        // Its outcome is kept before it is moved once more.
        self.keep(&file, true).await?;
        self.settle(visit, &mut file).await?;
        self.keep(&file, false).await
    }

    async fn book(&self, file: &File, bytes: Vec<u8>) -> Result<Booked, Reject> {
        let all = match x12::read(&bytes) {
            Ok(Some(all)) => all,
            Ok(None) => return documents::book(self, file, bytes, false).await,
            Err(fault) => return Ok(Booked::new(State::Refused, "X12", fault.to_string())),
        };
        if let Some(booked) = super::suppliers::acknowledged(self, &all) {
            return Ok(booked);
        }
        let booked = if has_orders_alone(&all) {
            let is_test = all.iter().any(|of| of.is_test);
            if is_test && !file.is_asked() {
                return Ok(Booked::new(State::Waiting, "X12", "it is marked as a trial (ISA, element 15)"));
            }
            documents::book(self, file, bytes, file.is_asked()).await?
        } else {
            warehouse::book(self, file, &all).await?
        };
        // Documents that could be read are acknowledged, also where a line of them is refused.
        let is_taken = booked.state != State::Refused || self.has_lines(file.number).await?;
        self.answer(file.number, &all, is_taken).await?;
        Ok(booked)
    }

    async fn has_lines(&self, file: u64) -> Result<bool, Reject> {
        let read = move |connection: &Connection| Ok(!files::lines(connection, file)?.is_empty());
        self.desk.readers.read(read).await
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_types::Reason;

    use super::*;

    #[test]
    fn a_file_that_its_keeper_may_not_book_waits_for_another() {
        let booked = refused(Reject::new(Reason::NotAllowed, "only bookkeepers may"));
        assert_eq!(booked.unwrap(), Booked::new(State::Waiting, "", "only bookkeepers may"));
        assert!(refused(Reject::new(Reason::NoAnswer, "finance is down")).is_err(), "it is booked later");
    }

    #[test]
    fn a_folder_that_fails_is_asked_less_and_less() {
        let seconds = |every, earlier| backoff(Duration::from_secs(every)).delay_ms(earlier) / 1_000;
        assert_eq!([0, 1, 4, 98].map(|earlier| seconds(30, earlier)), [60, 120, 600, 600]);
        assert_eq!(seconds(3_600, 2), 3_600);
    }
}
