//! Pages of stock, incoming goods and transfers. They read the capability `stock`; the coordinator changes transfers, in the visitor's name.
//!
//! Must not know: the tables of stock, or the rules of its figures.

mod adjust;
mod adjustment;
mod components;
mod incoming;
mod item;
mod levels;
mod minimums;
mod movements;
pub(crate) mod new_transfer;
mod search;
pub(crate) mod size_grid;
mod texts;
mod transfer;
mod transfers;

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use desk_base::decisions::adjustments::{self, Valuation};
use desk_base::sales::today;
use kit::config::Config;
use kit::web::page::Destination;
use kit::web::request::Visitor;
use kit::web::{Counting, Icon, Waiting};
use kit::{Capability, Desk, StartError, TypeMap};
use stockmesh_types::Reject;

pub use self::components::{ItemFacts, coming_date, due_cell, item_cell};
pub use self::search::TransferSearch;
use self::texts as say;
pub use self::transfer::{Act as TransferAct, carry_out as change_transfer, link as transfer_link};
use crate::stock::{self, ALL_SITES, LIST_LEVELS, SET_MINIMUMS};

const LIST_INCOMING: &str = "stockmesh.office.v1.StockLevelService/ListIncomingStock";
const LIST_TRANSFERS: &str = "stockmesh.office.v1.StockLevelService/ListStockTransfers";

const fn destination(
    path: &'static str,
    title: &'static str,
    icon: Icon,
    method: &'static str,
    rank: u16,
) -> Destination {
    Destination { path, title, icon, group: say::INVENTORY, method, rank }
}

const DESTINATIONS: &[Destination] = &[
    destination(levels::ADDRESS, say::STOCK, Icon::STOCK, LIST_LEVELS, 30),
    destination(incoming::ADDRESS, say::INCOMING, Icon::INCOMING, LIST_INCOMING, 31),
    destination(transfers::ADDRESS, say::TRANSFERS, Icon::TRANSFERS, LIST_TRANSFERS, 32),
];

/// Slot in the line under the title of an item's stock: units that are set aside.
pub struct StockNoteSlot {
    pub item: String,
}

pub struct StockPages;

impl Capability for StockPages {
    fn name(&self) -> &'static str {
        "stock_pages"
    }

    fn open(&self, _: &Config, resources: &mut TypeMap) -> Result<(), StartError> {
        let valuation: Valuation = |desk, item, units| Box::pin(adjust::cost(desk, item, units));
        resources.insert(valuation);
        Ok(())
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        Router::new()
            .route(levels::ADDRESS, get(levels::show))
            .route(item::ADDRESS, get(item::show).post(item::submit))
            .route(movements::ADDRESS, get(movements::show))
            .route(adjust::ADDRESS, get(adjust::show).post(adjust::submit))
            .route(adjustments::PAGE, get(adjustment::show).post(adjustment::submit))
            .route(minimums::ADDRESS, get(minimums::show).post(minimums::submit))
            .route(incoming::ADDRESS, get(incoming::show))
            .route(transfers::ADDRESS, get(transfers::show).post(transfers::submit))
            .route(transfer::ADDRESS, get(transfer::show).post(transfer::submit))
            .route(new_transfer::ADDRESS, get(new_transfer::show).post(new_transfer::submit))
            .with_state(Arc::clone(desk))
    }

    fn destinations(&self) -> &'static [Destination] {
        DESTINATIONS
    }

    fn waiting<'a>(&self, visitor: &'a Visitor, path: &str) -> Option<Counting<'a>> {
        let client = visitor.client();
        match path {
            levels::ADDRESS if client.may_at(SET_MINIMUMS, ALL_SITES) => Some(Box::pin(out_of_stock(&visitor.desk))),
            transfers::ADDRESS if client.may(transfer::RELEASE) => Some(Box::pin(to_release(&visitor.desk))),
            _ => None,
        }
    }
}

async fn out_of_stock(desk: &Desk) -> Result<Waiting, Reject> {
    let counts = desk.readers.read(|connection| Ok(stock::counts(connection, ALL_SITES)?)).await?;
    Ok(Waiting { count: counts.out_of_stock, late: 0, label: say::WAITING_OUT })
}

async fn to_release(desk: &Desk) -> Result<Waiting, Reject> {
    let today = today(desk);
    let counts = desk.readers.read(move |connection| Ok(stock::transfer_counts(connection, today)?)).await?;
    Ok(Waiting { count: counts.requested, late: counts.late, label: say::TO_RELEASE })
}
