//! Network data in a snapshot: one section of tagged records, omitted if no data was ever set.

use std::sync::Arc;

use prost::Message;
use stockmesh_proto::common::v1::Principal;
use stockmesh_proto::coordinator::v1::{NetworkData, NodeClosures};

use super::schedule::Schedule;
use super::{ParcelCost, Planned, Terms};
use crate::State;
use crate::codec::{Reader, Saved, Writer, Wrong};

/// One record, by its tag.
pub(crate) enum NetworkDataRecord {
    Data(u64, Box<NetworkData>),
    Planned((u32, u32), Planned),
    /// When the node of a planned shipment gets the work.
    Release((u32, u32), i64),
    Load((i64, u32), u32),
    Busy((i64, u32, i64), i64),
    Bid((u32, u32), i64),
    /// This and the following records exist from feature level 7 on.
    Cost((u32, u32), ParcelCost),
    Author(Principal, i64),
    /// The count of changes, and the next beginning or end.
    Schedule(u64, i64),
    Closures(u32, NodeClosures),
    Peak(u32, i64),
}

impl Saved for NetworkDataRecord {
    fn write(&self, to: &mut Writer) {
        match self {
            Self::Data(version, data) => {
                to.u8(0);
                to.u64(*version);
                to.slice(&data.encode_to_vec());
            }
            Self::Planned((order, node), planned) => {
                // `release_ms` and `cost` are records of their own, for those that have one.
                let Planned {
                    ship_day,
                    delivery_day,
                    cut_off_ms,
                    release_ms: _,
                    carrier,
                    service,
                    open,
                    left,
                    cost: _,
                } = planned;
                to.u8(1);
                [order, node, open].into_iter().for_each(|number| to.u32(*number));
                [ship_day, delivery_day, cut_off_ms].into_iter().for_each(|number| to.i64(*number));
                to.slice(carrier.as_bytes());
                to.slice(service.as_bytes());
                to.u8(u8::from(*left));
            }
            Self::Release((order, node), release_ms) => {
                to.u8(4);
                to.u32(*order);
                to.u32(*node);
                to.i64(*release_ms);
            }
            Self::Load((day, node), load) => {
                to.u8(2);
                to.i64(*day);
                to.u32(*node);
                to.u32(*load);
            }
            Self::Busy((day, node, cut_off_ms), busy_ms) => {
                to.u8(5);
                to.i64(*day);
                to.u32(*node);
                to.i64(*cut_off_ms);
                to.i64(*busy_ms);
            }
            Self::Bid((key, node), minor) => {
                to.u8(3);
                to.u32(*key);
                to.u32(*node);
                to.i64(*minor);
            }
            Self::Cost((order, node), ParcelCost { postage_minor, handling_minor, distance_km }) => {
                to.u8(6);
                [order, node, distance_km].into_iter().for_each(|number| to.u32(*number));
                to.i64(*postage_minor);
                to.i64(*handling_minor);
            }
            Self::Author(principal, time_ms) => {
                to.u8(7);
                to.slice(&principal.encode_to_vec());
                to.i64(*time_ms);
            }
            Self::Schedule(changes, next_ms) => {
                to.u8(8);
                to.u64(*changes);
                to.i64(*next_ms);
            }
            Self::Closures(node, closures) => {
                to.u8(9);
                to.u32(*node);
                to.slice(&closures.encode_to_vec());
            }
            Self::Peak(key, units) => {
                to.u8(10);
                to.u32(*key);
                to.i64(*units);
            }
        }
    }

    fn read(from: &mut Reader<'_>) -> Result<Self, Wrong> {
        Ok(match from.u8()? {
            0 => {
                let version = from.u64()?;
                let data = NetworkData::decode(from.slice()?).map_err(|error| error.to_string())?;
                Self::Data(version, Box::new(data))
            }
            1 => {
                let (order, node, open) = (from.u32()?, from.u32()?, from.u32()?);
                let planned = Planned {
                    ship_day: from.i64()?,
                    delivery_day: from.i64()?,
                    cut_off_ms: from.i64()?,
                    release_ms: 0,
                    carrier: from.shared_text()?,
                    service: from.shared_text()?,
                    open,
                    left: from.flag()?,
                    cost: ParcelCost::default(),
                };
                Self::Planned((order, node), planned)
            }
            2 => Self::Load((from.i64()?, from.u32()?), from.u32()?),
            3 => Self::Bid((from.u32()?, from.u32()?), from.i64()?),
            5 => Self::Busy((from.i64()?, from.u32()?, from.i64()?), from.i64()?),
            4 => Self::Release((from.u32()?, from.u32()?), from.i64()?),
            6 => {
                let (at, distance_km) = ((from.u32()?, from.u32()?), from.u32()?);
                Self::Cost(at, ParcelCost { postage_minor: from.i64()?, handling_minor: from.i64()?, distance_km })
            }
            7 => Self::Author(Principal::decode(from.slice()?).map_err(|error| error.to_string())?, from.i64()?),
            8 => Self::Schedule(from.u64()?, from.i64()?),
            9 => Self::Closures(from.u32()?, NodeClosures::decode(from.slice()?).map_err(|error| error.to_string())?),
            10 => Self::Peak(from.u32()?, from.i64()?),
            other => return Err(format!("{other} is no tag of network data")),
        })
    }
}

impl State {
    /// All records of network data, in a fixed order.
    pub(crate) fn network_data_records(&self) -> impl Iterator<Item = NetworkDataRecord> + '_ {
        // Shipments by time are worked out again.
        let (terms, planned, bids) = (self.network.terms(), self.network.all_planned(), self.network.bids());
        let (loads, busy) = (self.network.loads(), self.network.busy());
        let data = (terms.version > 0).then(|| NetworkDataRecord::Data(terms.version, Box::new(terms.data.clone())));
        let later = planned.iter().filter(|(_, planned)| planned.release_ms > 0);
        let priced = planned.iter().filter(|(_, planned)| planned.cost != ParcelCost::default());
        let Schedule { closures, peaks, changes, next_ms } = &self.network.schedule;
        let closures = closures.iter().map(|(node, all)| (*node, NodeClosures { closures: all.to_vec() }));
        data.into_iter()
            .chain(planned.iter().map(|(at, planned)| NetworkDataRecord::Planned(*at, planned.clone())))
            .chain(later.map(|(at, planned)| NetworkDataRecord::Release(*at, planned.release_ms)))
            .chain(busy.iter().map(|(at, busy_ms)| NetworkDataRecord::Busy(*at, *busy_ms)))
            .chain(loads.iter().map(|(at, load)| NetworkDataRecord::Load(*at, *load)))
            .chain(bids.iter().map(|(at, minor)| NetworkDataRecord::Bid(*at, *minor)))
            .chain(priced.map(|(at, planned)| NetworkDataRecord::Cost(*at, planned.cost)))
            .chain(
                self.network.author.clone().map(|(principal, time_ms)| NetworkDataRecord::Author(principal, time_ms)),
            )
            .chain(((*changes, *next_ms) != (0, 0)).then_some(NetworkDataRecord::Schedule(*changes, *next_ms)))
            .chain(closures.map(|(node, closures)| NetworkDataRecord::Closures(node, closures)))
            .chain(peaks.iter().map(|(key, units)| NetworkDataRecord::Peak(*key, *units)))
    }

    /// Restores one record. `None` if a referenced record is missing.
    pub(crate) fn restore_network_data(&mut self, record: NetworkDataRecord) -> Option<()> {
        match record {
            NetworkDataRecord::Data(version, data) => self.network.set_terms(Arc::new(Terms::of(version, *data))),
            NetworkDataRecord::Planned((order, node), mut planned) => {
                self.orders.has(order).then_some(())?;
                self.nodes.get(node)?;
                (planned.carrier, planned.service) = self.network.terms().names(&planned.carrier, &planned.service);
                self.put_planned(order, node, planned);
            }
            NetworkDataRecord::Release((order, node), release_ms) => {
                let planned = self.network.planned(order, node)?.clone();
                self.put_planned(order, node, Planned { release_ms, ..planned });
            }
            NetworkDataRecord::Load((day, node), load) => {
                self.nodes.get(node)?;
                self.network.restore_load((day, node), load);
            }
            NetworkDataRecord::Busy(at, busy_ms) => {
                self.nodes.get(at.1)?;
                self.network.restore_busy(at, busy_ms);
            }
            NetworkDataRecord::Bid((key, node), minor) => {
                self.keys.get(key)?;
                self.nodes.get(node)?;
                self.network.set_bid((key, node), minor);
            }
            NetworkDataRecord::Cost((order, node), cost) => {
                let planned = self.network.planned(order, node)?.clone();
                self.put_planned(order, node, Planned { cost, ..planned });
            }
            NetworkDataRecord::Author(principal, time_ms) => self.network.author = Some((principal, time_ms)),
            NetworkDataRecord::Schedule(changes, next_ms) => {
                (self.network.schedule.changes, self.network.schedule.next_ms) = (changes, next_ms);
            }
            NetworkDataRecord::Closures(node, all) => {
                self.nodes.get(node)?;
                self.network.schedule.set_closures(node, all.closures);
            }
            NetworkDataRecord::Peak(key, units) => {
                self.keys.get(key)?;
                self.network.schedule.raise_peak(key, units);
            }
        }
        Some(())
    }
}
