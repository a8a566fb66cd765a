//! Checks and places the orders of a file. The command `run` and the page Imports share this.

use std::collections::BTreeSet;

use futures::future::join_all;
use kit::rpc::Link;
use stockmesh_formats::orders::{Handling, Handlings, ShopOrder, State};
use stockmesh_proto::common::v1::Order;
use stockmesh_proto::desk::v1::{
    CheckOrdersRequest, CheckOrdersResponse, GetOrderStoryRequest, GetOrderStoryResponse, PlaceOrderForCustomerRequest,
    PlaceOrderForCustomerResponse,
};
use stockmesh_service::clock::now_ms;
use stockmesh_service::program::Failure;
use stockmesh_service::status::{known_reason, retry_delay};
use stockmesh_types::{LogTime, OrderId, Reason};
use tonic::Status;

use super::comparison::called_off;
use super::{AT_ONCE, conversion};

/// Orders that are checked at the same time.
const TOGETHER: usize = 4;

/// Outcome of importing an order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fate {
    /// Would be placed.
    New,
    /// Placed by this run.
    Placed,
    /// Placed earlier.
    There,
    /// Already finished in the shop.
    History(&'static str),
    /// Not paid yet.
    Unpaid,
    /// Can't be imported, with the reason.
    Wrong(String),
}

impl Fate {
    pub fn word(&self) -> &'static str {
        match self {
            Self::New => "new",
            Self::Placed => "placed",
            Self::There => "there already",
            Self::History(_) => "history",
            Self::Unpaid => "unpaid",
            Self::Wrong(_) => "problem",
        }
    }

    pub fn why(&self) -> &str {
        match self {
            Self::New | Self::Placed | Self::There | Self::Unpaid => "",
            Self::History(why) => why,
            Self::Wrong(why) => why,
        }
    }
}

pub struct Row {
    pub order: ShopOrder,
    pub fate: Fate,
    /// The request that places the order, if it can be placed.
    request: Option<PlaceOrderForCustomerRequest>,
    pub notes: Vec<String>,
}

fn row(shop: ShopOrder, handling: &Handling, channel: &str) -> Row {
    let (fate, request) = match &shop.state {
        State::History(why) => (Fate::History(why), None),
        State::Unpaid => (Fate::Unpaid, None),
        State::Wrong(fault) => (Fate::Wrong(fault.to_string()), None),
        State::Open => match conversion::handled(&shop, handling, channel, LogTime(now_ms()).date()) {
            Ok(request) => (Fate::New, Some(PlaceOrderForCustomerRequest { is_from_file: true, ..request })),
            Err(why) => (Fate::Wrong(format!("line {}: {why}", shop.line)), None),
        },
    };
    let notes = request.as_ref().map_or_else(|| handling.notes.clone(), |request| conversion::notes(handling, request));
    Row { order: shop, fate, request, notes }
}

/// Makes an order that the shop called off a problem while it is open here.
async fn check_called_off(link: &Link, row: &mut Row) -> Result<(), Failure> {
    let Some(why) = called_off(&row.order.state) else { return Ok(()) };
    let request = GetOrderStoryRequest { order_id: row.order.id.clone() };
    match link.ask::<GetOrderStoryResponse>("OrderStoryService/GetOrderStory", &request).await {
        Ok(answer) => {
            let lines = answer.story.unwrap_or_default().lines;
            if lines.iter().any(|line| line.left + line.cancelled < line.ordered) {
                row.fate = Fate::Wrong(why);
            }
        }
        // The caller may not read orders, or the desk has not heard of this one yet.
        Err(status) => {
            refused(status)?;
            row.notes.push("the shop called it off after it was placed here: cancel it if it is still open".to_owned());
        }
    }
    Ok(())
}

/// Asks which orders were placed before, and which items are not known.
async fn check(link: &Link, rows: &mut [Row]) -> Result<(), Failure> {
    let is_new = |row: &&mut Row| row.fate == Fate::New;
    let items: BTreeSet<&str> = rows.iter().flat_map(|row| &row.order.lines).map(|line| line.item.as_str()).collect();
    let items: Vec<String> = items.into_iter().filter(|item| !item.is_empty()).map(str::to_owned).collect();
    let is_asked = |row: &&Row| {
        row.fate == Fate::New || (called_off(&row.order.state).is_some() && OrderId::check(&row.order.id).is_ok())
    };
    let ids: Vec<String> = rows.iter().filter(is_asked).map(|row| row.order.id.clone()).collect();
    let (mut placed, mut unknown) = (BTreeSet::new(), BTreeSet::new());
    let questions = ids.chunks(AT_ONCE).map(|ids| (ids.to_vec(), Vec::new()));
    for (order_ids, items) in questions.chain(items.chunks(AT_ONCE).map(|items| (Vec::new(), items.to_vec()))) {
        let request = CheckOrdersRequest { order_ids, items, ..CheckOrdersRequest::default() };
        let answer = link.ask::<CheckOrdersResponse>("OrderFileService/CheckOrders", &request).await?;
        placed.extend(answer.placed_order_ids);
        unknown.extend(answer.unknown_items);
    }
    for row in rows.iter_mut().filter(is_new) {
        let missing = row.order.lines.iter().find(|line| unknown.contains(&line.item));
        if placed.contains(&row.order.id) {
            row.fate = Fate::There;
            row.notes.clear();
        } else if let Some(line) = missing {
            let why = format!("line {}: item {} of {:?} is not in the catalog", line.line, line.item, line.name);
            row.fate = Fate::Wrong(why);
        }
    }
    for row in rows.iter_mut().filter(|row| placed.contains(&row.order.id)) {
        check_called_off(link, row).await?;
    }
    Ok(())
}

/// A refusal is the order's outcome; a service that does not answer ends the import.
fn refused(status: Status) -> Result<Fate, Failure> {
    if known_reason(&status).is_some_and(|reason| retry_delay(reason).is_none()) {
        return Ok(Fate::Wrong(status.message().to_owned()));
    }
    Err(status.into())
}

/// Has the desk make the checks of [`place`], or compare the order with the one that was placed.
async fn preview(link: &Link, row: &mut Row, hold_readdressed: bool) -> Result<(), Failure> {
    let mut order = row.request.clone();
    // The file leaves out lines that were shipped, so only the address can be compared.
    if let Some(placed) =
        order.as_mut().and_then(|of| of.order.as_mut()).filter(|_| row.fate == Fate::There && row.order.sent > 0)
    {
        placed.lines.clear();
    }
    let request = CheckOrdersRequest { order, hold_readdressed, ..CheckOrdersRequest::default() };
    if let Err(status) = link.ask::<CheckOrdersResponse>("OrderFileService/CheckOrders", &request).await {
        row.fate = refused(status)?;
    }
    Ok(())
}

/// Compares the address of a placed order whose goods the file no longer tells, as after a part of a line was shipped or refunded.
async fn check_address_alone(link: &Link, row: &mut Row, hold_readdressed: bool) -> Result<(), Failure> {
    let order = Some(PlaceOrderForCustomerRequest {
        order: Some(Order {
            order_id: row.order.id.clone(),
            ship_to: Some(conversion::place(&row.order)),
            ..Order::default()
        }),
        recipient: Some(conversion::details(&row.order.recipient)),
        ..PlaceOrderForCustomerRequest::default()
    });
    let request = CheckOrdersRequest { order, hold_readdressed, ..CheckOrdersRequest::default() };
    match link.ask::<CheckOrdersResponse>("OrderFileService/CheckOrders", &request).await {
        Err(status) if known_reason(&status) == Some(Reason::OrderIdReused) => row.fate = refused(status)?,
        // An order that was never placed keeps its own problem.
        Err(status) => drop(refused(status)?),
        Ok(_) => {}
    }
    Ok(())
}

async fn place(link: &Link, row: &mut Row) -> Result<(), Failure> {
    let Some(request) = &row.request else { return Ok(()) };
    row.fate = match link.ask::<PlaceOrderForCustomerResponse>("CustomerService/PlaceOrderForCustomer", request).await {
        Ok(answer) if answer.already_placed => Fate::There,
        Ok(_) => Fate::Placed,
        Err(status) => refused(status)?,
    };
    Ok(())
}

/// The orders of a file, each with the fate that the file alone decides.
pub fn rows(orders: Vec<ShopOrder>, mut handlings: Handlings, channel: &str) -> Vec<Row> {
    let with_handling = |order: ShopOrder| {
        let handling = handlings.remove(&order.id).unwrap_or_default();
        row(order, &handling, channel)
    };
    orders.into_iter().map(with_handling).collect()
}

/// Checks the orders, and with `book` places the new ones. After a failure, the rows say which were placed.
pub async fn run(link: &Link, rows: &mut [Row], book: bool) -> Result<(), Failure> {
    check(link, rows).await?;
    for rows in rows.chunks_mut(TOGETHER) {
        let asked = rows.iter_mut().filter(|row| row.fate == Fate::There || (row.fate == Fate::New && !book));
        join_all(asked.map(|row| preview(link, row, book))).await.into_iter().collect::<Result<(), _>>()?;
    }
    let is_unread = |order: &ShopOrder| matches!(order.state, State::Wrong(_)) && !order.recipient.lines.is_empty();
    for row in rows.iter_mut().filter(|row| is_unread(&row.order)) {
        check_address_alone(link, row, book).await?;
    }
    if book {
        for row in rows.iter_mut().filter(|row| row.fate == Fate::New) {
            place(link, row).await?;
        }
    }
    Ok(())
}
