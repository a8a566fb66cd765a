//! Content of a parcel on the command line. People name allocations or a whole order, and may add a lot, a bin and serial numbers.
//!
//! A lot or a bin can be given only for a parcel of one line. A serial number is matched to the line whose item has that serial number at this node.
//! So one command can give all serial numbers for a parcel of several lines.
//!
//! Must not know: how the parcel is shipped.

use std::collections::BTreeMap;

use clap::Args;
use stockmesh_proto::common::v1 as common;
use stockmesh_proto::node::v1::stock_service_client::StockServiceClient;
use stockmesh_proto::node::v1::{ListSerialsRequest, ShipLine, Task};
use stockmesh_service::ask;
use stockmesh_types::{AllocationId, StockKey};

use super::Failure;
use super::client::Client;
use super::lines::{AllocationLine, wire};

/// Units.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct LeavingUnits {
    /// Lot of the units [default: first expired first out]
    #[arg(long, default_value = "", hide_default_value = true)]
    pub(crate) lot: String,
    /// Bin that the units are in [default: any]
    #[arg(long, default_value = "", hide_default_value = true)]
    pub(crate) bin: String,
    /// Serial number of a unit (may be repeated)
    #[arg(long = "serial", value_name = "NUMBER")]
    pub(crate) serials: Vec<String>,
}

/// A parcel line being built.
struct Leaving {
    line: ShipLine,
    /// The line's item, if known.
    item: Option<String>,
}

impl Leaving {
    fn lacks_serials(&self) -> bool {
        let named: usize = self.line.units.iter().map(|group| group.serials.len()).sum();
        i64::try_from(named).is_ok_and(|named| named < self.line.quantity)
    }

    fn group(&mut self) -> &mut common::UnitGroup {
        if self.line.units.is_empty() {
            self.line.units.push(common::UnitGroup::default());
        }
        &mut self.line.units[0]
    }
}

/// The remaining lines of an order at this node.
pub(crate) async fn lines_of_order(client: &Client, order: &str) -> Result<Vec<AllocationLine>, Failure> {
    let open = client.all_tasks(true, order.to_owned(), false, 200).await?;
    if open.is_empty() {
        let nothing = anyhow::anyhow!("nothing is left to ship of order {order} here: see `tasks --order {order}`");
        return Err(Failure::Other(nothing));
    }
    let line = |task: &Task| -> Result<AllocationLine, Failure> {
        let allocation = stockmesh_proto::convert::allocation_id(&task.allocation, "allocation")?;
        Ok(AllocationLine { allocation, quantity: task.quantity - task.shipped - task.cancelled })
    };
    open.iter().map(line).collect()
}

/// Builds the request's lines, with the units that were named.
pub(crate) async fn ship_lines(
    client: &Client,
    lines: Vec<AllocationLine>,
    substitutes: &[(AllocationId, StockKey)],
    named: &LeavingUnits,
) -> Result<Vec<ShipLine>, Failure> {
    let leaving = |line: AllocationLine| {
        let substitute = substitutes.iter().find(|(allocation, _)| *allocation == line.allocation);
        let line = ShipLine {
            allocation: Some(line.allocation.into()),
            quantity: line.quantity,
            substitute: substitute.and_then(|(_, key)| wire(key)),
            units: Vec::new(),
        };
        Leaving { item: line.substitute.as_ref().map(|key| key.item.clone()), line }
    };
    let unknown =
        |(allocation, _): &&(AllocationId, StockKey)| !lines.iter().any(|line| line.allocation == *allocation);
    if let Some((allocation, _)) = substitutes.iter().find(unknown) {
        return Err(Failure::Usage(format!("--substitute names {allocation}, which is not shipped")));
    }
    let mut leaving: Vec<Leaving> = lines.iter().copied().map(leaving).collect();
    let LeavingUnits { lot, bin, serials } = named;
    if let [only] = leaving.as_mut_slice() {
        if !(lot.is_empty() && bin.is_empty() && serials.is_empty()) {
            let group = only.group();
            (group.lot, group.bin, group.serials) = (lot.clone(), bin.clone(), serials.clone());
        }
    } else if !(lot.is_empty() && bin.is_empty()) {
        let message = "--lot and --bin are about one line: ship it alone, with one --line";
        return Err(Failure::Usage(message.to_owned()));
    } else if !serials.is_empty() {
        share_out(client, &mut leaving, serials).await?;
    }
    Ok(leaving.into_iter().map(|leaving| leaving.line).collect())
}

/// Assigns each serial number to a line whose item has that serial number at this node.
async fn share_out(client: &Client, leaving: &mut [Leaving], serials: &[String]) -> Result<(), Failure> {
    let tasks = client.all_tasks(true, String::new(), false, usize::MAX).await?;
    for leaving in leaving.iter_mut().filter(|leaving| leaving.item.is_none()) {
        let task = tasks.iter().find(|task| task.allocation == leaving.line.allocation);
        leaving.item = task.and_then(|task| task.stock_key.as_ref()).map(|key| key.item.clone());
    }
    let node = client.node().await?;
    let mut here: BTreeMap<(String, &str), bool> = BTreeMap::new();
    for serial in serials {
        for item in leaving.iter().filter_map(|leaving| leaving.item.clone()) {
            if here.contains_key(&(item.clone(), serial.as_str())) {
                continue;
            }
            let (node, of) = (node.clone(), item.clone());
            let request = ListSerialsRequest { node, item: of, serial: serial.clone(), ..Default::default() };
            let found = ask!(client.cluster, StockServiceClient, list_serials, request)?;
            here.insert((item, serial.as_str()), !found.serials.is_empty());
        }
        let fits = |leaving: &&mut Leaving| {
            let known = leaving.item.clone().and_then(|item| here.get(&(item, serial.as_str())).copied());
            known == Some(true) && leaving.lacks_serials()
        };
        let Some(line) = leaving.iter_mut().find(fits) else {
            let message = format!("serial number {serial} is of no line of the parcel that lacks one");
            return Err(Failure::Usage(message));
        };
        line.group().serials.push(serial.clone());
    }
    Ok(())
}
