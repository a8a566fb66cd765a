//! Files of a warehouse: 945, 944, 846 and 997. Each document becomes commands to the node that represents the warehouse. The commands are
//! stored before they are sent.
//!
//! Documents are booked in the order of the file. A refused document does not affect the others.

use std::collections::{BTreeMap, BTreeSet};

use kit::store::Connection;
use kit::web::service_client::ServiceClient;
use stockmesh_desk_core::partners::stock::Theirs;
use stockmesh_desk_core::partners::work::allocation;
use stockmesh_desk_core::partners::{self as core, Command, Context, Plan};
use stockmesh_formats::x12::{self, Acknowledged, Code, Interchange, Set};
use stockmesh_proto::node::v1::Task;
use stockmesh_types::{Reason, Reject};

use super::Partner;
use super::documents::kept;
use super::outcome::{Booked, keep_lines};
use super::settings::{Kind, Warehouse};
use super::tables::files::{BESIDE, Fate, File, Line, State, booked, put_line};
use super::tables::orders::{self, State as OrderState};
use super::tables::steps::{self, Outcome, StepRow};
use super::tables::stock;
use crate::shops::site_client::{Site, is_later, renewed};

/// One document with its context.
struct Part<'a> {
    partner: &'a Partner,
    site: &'a Site<'a>,
    file: &'a File,
    part: u32,
    stamp: &'a str,
    set: &'a Set,
}

fn line(place: u64, fate: Fate, why: impl Into<String>) -> Line {
    Line { place, about: format!("line {place}"), fate, why: why.into() }
}

/// Why an interchange is not this warehouse's.
fn stranger(warehouse: &Warehouse, of: &Interchange) -> Option<String> {
    let (us, them) = (warehouse.us().ok()?, warehouse.them().ok()?);
    if of.sender != them {
        return Some(format!("it comes from {}, and this folder is that of {them}", of.sender));
    }
    if of.receiver != us {
        return Some(format!("it is for {}, and we are {us}", of.receiver));
    }
    match (of.is_test, warehouse.test) {
        (true, false) => Some("it is marked as a trial (ISA, element 15)".to_owned()),
        (false, true) => Some("it is not marked as a trial, and the settings say that they try things out".to_owned()),
        _ => None,
    }
}

/// Name of a file's format, by its documents.
fn format(all: &[Interchange]) -> String {
    let kinds: BTreeSet<&str> =
        all.iter().flat_map(|of| &of.groups).flat_map(|group| &group.sets).map(|set| set.kind.as_str()).collect();
    format!("X12 {}", kinds.into_iter().collect::<Vec<_>>().join(", "))
}

/// Barcodes of goods that no other code identifies.
fn barcodes(goods: &[&[Code]], known: &BTreeMap<String, String>, items: &BTreeSet<String>) -> Vec<String> {
    let is_told =
        |code: &Code| items.contains(&code.number) || known.get(&code.number).is_some_and(|item| items.contains(item));
    let unclear = goods.iter().filter(|codes| !codes.iter().any(is_told));
    let barcodes = unclear.flat_map(|codes| codes.iter()).filter(|code| code.is_barcode());
    barcodes.map(|code| code.number.clone()).collect()
}

/// Documents of a file, in their order.
fn sets(all: &[Interchange]) -> Vec<(&Interchange, &Set)> {
    let groups = all.iter().flat_map(|of| of.groups.iter().map(move |group| (of, group)));
    groups.flat_map(|(of, group)| group.sets.iter().map(move |set| (of, set))).collect()
}

/// Books a file.
///
/// # Errors
/// The node does not answer: the rest is booked later.
pub async fn book(partner: &Partner, file: &File, all: &[Interchange]) -> Result<Booked, Reject> {
    let format = format(all);
    let Some((warehouse, cluster)) = partner.warehouse() else {
        return Ok(Booked::new(State::Refused, &format, "the settings describe no warehouse of this partner"));
    };
    if let Some(why) = all.iter().find_map(|of| stranger(warehouse, of)) {
        return Ok(Booked::new(State::Refused, &format, why));
    }
    let client = ServiceClient::of(&partner.desk, partner.credentials(file).await?);
    let site = Site { cluster, node: &warehouse.node, client };
    for ((of, set), part) in sets(all).into_iter().zip(1_u32..) {
        Part { partner, site: &site, file, part, stamp: &of.stamp, set }.book().await?;
    }
    keep_lines(partner, file, &format, Vec::new()).await
}

impl Part<'_> {
    /// Runs work in the desk's file.
    async fn keep<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Connection) -> Result<T, kit::store::StoreError> + Send + 'static,
    ) -> Result<T, Reject> {
        self.partner.desk.writer.run(move |connection| Ok(work(connection)?)).await
    }

    /// Finishes the document with lines that need no command.
    async fn end(&self, lines: Vec<Line>) -> Result<(), Reject> {
        let (file, part) = (self.file.number, self.part);
        self.keep(move |connection| {
            lines.iter().try_for_each(|line| put_line(connection, file, line))?;
            steps::finish(connection, file, part)
        })
        .await
    }

    async fn refuse(&self, fault: &stockmesh_tables::Fault) -> Result<(), Reject> {
        let place = if fault.line == 0 { self.set.line } else { fault.line };
        self.end(vec![line(place, Fate::Refused, fault.told())]).await
    }

    async fn book(&self) -> Result<(), Reject> {
        let (file, part, set) = (self.file.number, self.part, self.set);
        let done =
            self.partner.desk.readers.read(move |connection| Ok(steps::is_done(connection, file, part)?)).await?;
        if done == Some(true) {
            return Ok(());
        }
        if let Some(broken) = &set.fault {
            return self.refuse(&broken.fault).await;
        }
        let kinds = &self.partner.settings.kinds;
        let kind = match set.kind.as_str() {
            "945" => Kind::Shipments,
            "944" => Kind::Receipts,
            "846" => Kind::Stock,
            "997" => return self.acknowledged().await,
            other => {
                let why = format!("an X12 {other} is none of 945, 944, 846 and 997");
                return self.end(vec![line(set.line, Fate::Refused, why)]).await;
            }
        };
        if !kinds.contains(&kind) {
            let why = format!("this folder may not bring {}", kind.word());
            return self.end(vec![line(set.line, Fate::Refused, why)]).await;
        }
        if kind == Kind::Stock {
            return self.stock().await;
        }
        if done.is_none() {
            let planned = if kind == Kind::Shipments { self.shipped().await? } else { self.received().await? };
            let Plan { steps, refused } = match planned {
                Ok(plan) => plan,
                Err(why) => return self.end(vec![line(set.line, Fate::Refused, why)]).await,
            };
            self.keep(move |connection| {
                for (place, why) in refused {
                    put_line(connection, file, &line(place, Fate::Refused, why))?;
                }
                steps::plan(connection, file, part, &steps)
            })
            .await?;
        }
        self.run().await
    }

    /// Text that makes document numbers unique, and that is stable across crashes.
    fn id(&self) -> String {
        format!("{}.{}.{}", self.file.hash.get(..8).unwrap_or_default(), self.file.attempt, self.part)
    }

    /// Items by other codes: from mappings that people maintain, and from barcodes that the node knows.
    async fn known(&self, goods: Vec<&[Code]>, items: &BTreeSet<String>) -> Result<BTreeMap<String, String>, Reject> {
        let mut known = kept(self.partner).await?.items;
        for barcode in barcodes(&goods, &known, items) {
            if let Some(item) = self.site.item_of(&barcode).await? {
                known.insert(barcode, item);
            }
        }
        Ok(known)
    }

    async fn lines_booked(&self) -> Result<BTreeSet<u64>, Reject> {
        let file = self.file.number;
        self.partner.desk.readers.read(move |connection| Ok(booked(connection, file)?)).await
    }

    async fn shipped(&self) -> Result<Result<Plan, String>, Reject> {
        let shipped = match x12::shipped(self.set) {
            Ok(shipped) => shipped,
            Err(fault) => return Ok(Err(fault.to_string())),
        };
        let (partner, number) = (self.partner.name.clone(), shipped.order.clone());
        let read = move |connection: &Connection| {
            Ok((orders::get(connection, &partner, &number)?, orders::parts(connection, &partner, &number)?))
        };
        let (Some(order), parts) = self.partner.desk.readers.read(read).await? else {
            return Ok(Err(format!("they got no shipping order {}", shipped.order)));
        };
        let mut tasks = self.site.tasks(&order.order_id, false).await?;
        tasks.retain(|task| parts.iter().any(|part| part.allocation == allocation(task)));
        let items: BTreeSet<String> = parts.into_iter().map(|part| part.item).collect();
        let known = self.known(shipped.lines.iter().map(|line| line.codes.as_slice()).collect(), &items).await?;
        let (id, booked) = (self.id(), self.lines_booked().await?);
        let of = Context { node: self.site.node, id: &id, known: &known, booked: &booked };
        Ok(Ok(core::shipped(&of, &shipped, &tasks)))
    }

    async fn received(&self) -> Result<Result<Plan, String>, Reject> {
        let received = match x12::received(self.set) {
            Ok(received) => received,
            Err(fault) => return Ok(Err(fault.to_string())),
        };
        let inbounds = self.site.inbounds().await?;
        let keys = inbounds.iter().flat_map(|inbound| &inbound.lines).filter_map(|line| line.stock_key.as_ref());
        let items: BTreeSet<String> = keys.map(|key| key.item.clone()).collect();
        let known = self.known(received.lines.iter().map(|line| line.codes.as_slice()).collect(), &items).await?;
        let (id, booked) = (self.id(), self.lines_booked().await?);
        let of = Context { node: self.site.node, id: &id, known: &known, booked: &booked };
        Ok(core::received(&of, &received, &inbounds))
    }

    /// Sends the remaining commands, and stores their outcomes.
    async fn run(&self) -> Result<(), Reject> {
        let (file, part) = (self.file.number, self.part);
        let read = move |connection: &Connection| Ok(steps::steps(connection, file, part)?);
        let mut all = self.partner.desk.readers.read(read).await?;
        let mut was_refused = false;
        for kept in &mut all {
            if kept.outcome == Outcome::Open {
                if was_refused {
                    (kept.outcome, kept.why) = (Outcome::LeftOut, "the command before it was refused".to_owned());
                } else {
                    // The warehouse needs no change of its order for units that it missed itself.
                    let (missed, partner) = (self.send(kept).await?, self.partner.name.clone());
                    let lower = move |connection: &Connection| {
                        missed.map_or(Ok(()), |task| {
                            orders::lower(connection, &partner, &allocation(&task), task.quantity - task.cancelled)
                        })
                    };
                    self.keep(lower).await?;
                }
                let now = kept.clone();
                self.keep(move |connection| steps::keep(connection, file, part, &now)).await?;
            }
            was_refused |= kept.outcome == Outcome::Refused;
        }
        self.finish(all).await
    }

    /// Sends one command, and returns the task if its units were short. A request that the node has forgotten may have taken effect; if so, its
    /// document exists.
    async fn send(&self, kept: &mut StepRow) -> Result<Option<Task>, Reject> {
        loop {
            let reject = match self.site.send(kept.step.command.clone()).await {
                Ok(missed) => {
                    kept.outcome = Outcome::Done;
                    return Ok(missed);
                }
                Err(reject) => reject,
            };
            let was_done = [Reason::DocumentIdReused, Reason::NothingShort, Reason::InboundClosed];
            match reject.reason {
                _ if is_later(&reject) => return Err(reject),
                Reason::RequestExpired if !kept.late => {
                    (kept.late, kept.step.command) = (true, renewed(kept.step.command.clone()));
                    let (file, part, now) = (self.file.number, self.part, kept.clone());
                    self.keep(move |connection| steps::keep(connection, file, part, &now)).await?;
                }
                reason if kept.late && was_done.contains(&reason) => {
                    kept.outcome = Outcome::Done;
                    return Ok(None);
                }
                _ => {
                    (kept.outcome, kept.why) = (Outcome::Refused, reject.message);
                    return Ok(None);
                }
            }
        }
    }

    async fn finish(&self, all: Vec<StepRow>) -> Result<(), Reject> {
        let mut lines: BTreeMap<u64, Line> = BTreeMap::new();
        for kept in &all {
            for place in &kept.step.lines {
                let fate = if kept.outcome == Outcome::Done { Fate::Booked } else { Fate::Refused };
                let now = match lines.get(place).map(|known| known.fate) {
                    None => line(*place, fate, kept.why.clone()),
                    // Its goods are booked: only the rest waits.
                    Some(Fate::Booked) if fate == Fate::Refused => {
                        let (place, about) = (place | BESIDE, format!("rest of line {place}"));
                        Line { place, about, fate, why: kept.why.clone() }
                    }
                    Some(_) => continue,
                };
                lines.insert(now.place, now);
            }
        }
        // Only a report of stock is held against it.
        let is_compared = self.partner.settings.kinds.contains(&Kind::Stock);
        let done = all.iter().filter(|kept| is_compared && kept.outcome == Outcome::Done);
        let moved = done.map(|kept| kept.step.moved.clone());
        let moved: Vec<BTreeMap<String, i64>> = moved.filter(|moved| !moved.is_empty()).collect();
        let order = self.order_after(&all).await?;
        let (file, part) = (self.file.number, self.part);
        let (partner, stamp) = (self.partner.name.clone(), self.stamp.to_owned());
        self.keep(move |connection| {
            lines.values().try_for_each(|line| put_line(connection, file, line))?;
            moved.iter().try_for_each(|moved| stock::moved(connection, &partner, &stamp, moved))?;
            if let Some((number, state)) = order {
                orders::shipped(connection, &partner, &number, state)?;
            }
            steps::finish(connection, file, part)
        })
        .await
    }

    /// State of the shipping order after a shipment.
    async fn order_after(&self, all: &[StepRow]) -> Result<Option<(String, OrderState)>, Reject> {
        let is_shipment = |kept: &StepRow| matches!(kept.step.command, Command::Ship(_) | Command::Short(_));
        if !all.iter().any(|kept| kept.outcome == Outcome::Done && is_shipment(kept)) {
            return Ok(None);
        }
        let Ok(shipped) = x12::shipped(self.set) else { return Ok(None) };
        let (partner, number) = (self.partner.name.clone(), shipped.order.clone());
        let read = move |connection: &Connection| {
            Ok((orders::get(connection, &partner, &number)?, orders::parts(connection, &partner, &number)?))
        };
        let (Some(order), parts) = self.partner.desk.readers.read(read).await? else { return Ok(None) };
        let mut tasks = match self.site.tasks(&order.order_id, false).await {
            // The goods are booked: that has to be kept.
            Err(reject) if !is_later(&reject) => return Ok(None),
            tasks => tasks?,
        };
        tasks.retain(|task| parts.iter().any(|part| part.allocation == allocation(task)));
        let state = if tasks.iter().any(|task| task.shipped + task.cancelled < task.quantity) {
            // A warehouse that ships has read the order.
            OrderState::Acknowledged
        } else if tasks.iter().any(|task| task.shipped > 0) {
            OrderState::Shipped
        } else {
            OrderState::Cancelled
        };
        Ok(Some((shipped.order, state)))
    }

    async fn acknowledged(&self) -> Result<(), Reject> {
        let answer = match Acknowledged::read(self.set) {
            Ok(answer) => answer,
            Err(fault) => return self.refuse(&fault).await,
        };
        let (file, part, partner) = (self.file.number, self.part, self.partner.name.clone());
        self.keep(move |connection| {
            let control = answer.group.parse().unwrap_or(0);
            let refusal = (!answer.is_accepted).then_some(answer.why.as_str());
            let is_known = answer.kind != "OW" || orders::acknowledge(connection, &partner, control, refusal)?;
            let told = if is_known {
                line(answer.line, Fate::Booked, "")
            } else {
                line(answer.line, Fate::Refused, format!("they got no shipping order in a file {}", answer.group))
            };
            put_line(connection, file, &told)?;
            steps::finish(connection, file, part)
        })
        .await
    }

    async fn stock(&self) -> Result<(), Reject> {
        let report = match x12::stock(self.set) {
            Ok(report) => report,
            Err(fault) => return self.refuse(&fault).await,
        };
        let levels = self.site.stock("").await?;
        let keys = levels.iter().filter_map(|level| level.stock_key.as_ref());
        let items: BTreeSet<String> = keys.map(|key| key.item.clone()).collect();
        let known = self.known(report.lines.iter().map(|line| line.codes.as_slice()).collect(), &items).await?;
        let (mut theirs, mut lines) = (BTreeMap::<String, Theirs>::new(), Vec::new());
        for of in report.lines {
            let numbers = || of.codes.iter().map(|code| code.number.as_str());
            let own = numbers().find(|number| items.contains(*number));
            let Some(item) = own.or_else(|| numbers().find_map(|number| known.get(number).map(String::as_str))) else {
                let why =
                    format!("{} is no item with stock at {}", numbers().collect::<Vec<_>>().join(", "), self.site.node);
                if of.on_hand.or(of.available).unwrap_or(0) > 0 {
                    lines.push(line(of.line, Fate::Refused, why));
                }
                continue;
            };
            let sum = |one: Option<i64>, other: Option<i64>| one.map_or(other, |one| Some(one + other.unwrap_or(0)));
            let entry = theirs.entry(item.to_owned()).or_default();
            *entry = Theirs { on_hand: sum(entry.on_hand, of.on_hand), available: sum(entry.available, of.available) };
        }
        let stamp = if report.stamp.is_empty() { self.stamp.to_owned() } else { report.stamp };
        let is_whole = self.partner.settings.warehouse.as_ref().is_some_and(|warehouse| !warehouse.partial_stock);
        let (file, part, partner, place) = (self.file.number, self.part, self.partner.name.clone(), report.line);
        self.keep(move |connection| {
            let is_latest = stock::report(connection, &partner, &stamp, &theirs, is_whole)?;
            let about = format!("stock of {} items", theirs.len());
            let why = if is_latest { "" } else { "a later report is known" };
            let fate = if is_latest { Fate::Booked } else { Fate::There };
            put_line(connection, file, &Line { place, about, fate, why: why.to_owned() })?;
            lines.iter().try_for_each(|line| put_line(connection, file, line))?;
            steps::finish(connection, file, part)
        })
        .await
    }
}
