//! The work that waits at a connection, in one shape for all kinds. It is read by the lists of the capabilities, in the visitor's name.

use kit::web::page::sentence;
use stockmesh_office_proto::v1::ConnectionKind as Kind;
use stockmesh_proto::desk::v1 as api;
use stockmesh_types::Reject;

use super::actions::{Action, Calls};
use super::texts as say;

/// Entries of each list that are shown.
pub const MAX: i32 = 100;

/// An order, payment, parcel or file that waits.
#[derive(Default)]
pub struct Work {
    pub title: String,
    /// Order to link to; empty: none.
    pub order_id: String,
    /// Cause and details, a line each.
    pub lines: Vec<String>,
    pub since_ms: i64,
    /// Subject of the actions.
    pub subject: String,
    pub actions: &'static [Action],
}

/// The method that lists a kind's work; `None`: it has no such list.
pub fn method(kind: Kind) -> Option<&'static str> {
    match kind {
        Kind::Shop => Some("stockmesh.desk.v1.ShopService/ListShopOrders"),
        Kind::Payments => Some("stockmesh.desk.v1.PaymentService/ListPaymentCommands"),
        Kind::Carrier => Some("stockmesh.desk.v1.ParcelService/ListParcels"),
        Kind::Partner => Some("stockmesh.desk.v1.PartnerService/ListPartnerFiles"),
        _ => None,
    }
}

fn shop_order(order: api::ShopOrder) -> Work {
    Work {
        title: say::order(if order.order_id.is_empty() { &order.id } else { &order.order_id }),
        order_id: order.order_id,
        lines: vec![order.trouble],
        since_ms: order.failed_time_ms,
        subject: order.id,
        actions: &[Action::RetryOrder, Action::CloseOrder],
    }
}

fn parcel(parcel: api::Parcel) -> Work {
    Work {
        title: say::order(&parcel.order_id),
        order_id: parcel.order_id,
        lines: vec![parcel.problem.to_lowercase().replace('_', " "), parcel.trouble],
        since_ms: parcel.delivery_time_ms.max(parcel.created_time_ms),
        subject: parcel.number.to_string(),
        actions: &[Action::CloseParcel],
    }
}

fn file(file: api::PartnerFile) -> Work {
    let open = file.lines.iter().filter(|line| matches!(line.state.as_str(), "waiting" | "refused"));
    Work {
        title: say::file(&file.name),
        lines: [file.why].into_iter().chain(open.map(|line| format!("{}: {}", line.about, line.why))).collect(),
        since_ms: file.found_time_ms,
        subject: file.number.to_string(),
        actions: &[Action::BookFile, Action::SettleFile],
        ..Work::default()
    }
}

async fn of_partner(calls: &Calls<'_>, method: &str, partner: &str) -> Result<Vec<Work>, Reject> {
    let request = api::ListPartnerFilesRequest {
        partner: partner.to_owned(),
        open_only: true,
        page_size: MAX,
        ..Default::default()
    };
    let files = calls.call::<api::ListPartnerFilesResponse>(method, request).await?.files;
    let mut all: Vec<Work> = files.into_iter().map(file).collect();
    let request =
        api::ListShippingOrdersRequest { partner: partner.to_owned(), page_size: 1_000, ..Default::default() };
    let orders = calls
        .call::<api::ListShippingOrdersResponse>("stockmesh.desk.v1.PartnerService/ListShippingOrders", request)
        .await?
        .orders;
    all.extend(orders.into_iter().filter(|order| order.state == "rejected").map(|order| Work {
        title: say::rejected(&order.number),
        order_id: order.order_id,
        lines: vec![order.why],
        since_ms: order.sent_time_ms,
        subject: order.number,
        actions: &[Action::ResendOrder],
    }));
    let request = api::ListStockDifferencesRequest { partner: partner.to_owned() };
    let stock = calls
        .call::<api::ListStockDifferencesResponse>("stockmesh.desk.v1.PartnerService/ListStockDifferences", request)
        .await?;
    all.extend(stock.differences.into_iter().take(MAX as usize).map(|one| Work {
        title: say::stock_of(&one.item),
        lines: vec![say::differs(one.ours, one.theirs, &one.reported)],
        since_ms: one.since_time_ms,
        subject: one.item,
        actions: &[Action::CountStock],
        ..Work::default()
    }));
    Ok(all)
}

/// The work at a connection; `None`: its kind has no list, or the visitor may not read it.
pub async fn of(calls: &Calls<'_>, kind: Kind, name: &str) -> Result<Option<Vec<Work>>, Reject> {
    let Some(method) = method(kind).filter(|method| calls.visitor.client().may(method)) else { return Ok(None) };
    Ok(Some(match kind {
        Kind::Shop => {
            let request = api::ListShopOrdersRequest {
                shop: name.to_owned(),
                problems: true,
                page_size: MAX,
                ..Default::default()
            };
            calls
                .call::<api::ListShopOrdersResponse>(method, request)
                .await?
                .orders
                .into_iter()
                .map(shop_order)
                .collect()
        }
        Kind::Carrier => {
            let request = api::ListParcelsRequest { problems: true, page_size: MAX, ..Default::default() };
            calls.call::<api::ListParcelsResponse>(method, request).await?.parcels.into_iter().map(parcel).collect()
        }
        Kind::Payments => {
            let request = api::ListPaymentCommandsRequest { page_size: MAX, ..Default::default() };
            let commands = calls.call::<api::ListPaymentCommandsResponse>(method, request).await?.commands;
            let failing =
                commands.into_iter().filter(|command| command.state == "waiting" && !command.trouble.is_empty());
            let work = |command: api::PaymentCommand| Work {
                title: say::payment(
                    &sentence(&command.kind),
                    &calls.visitor.locale.money(command.amount_minor, &command.currency_code),
                    &command.order_id,
                ),
                order_id: command.order_id,
                lines: vec![command.trouble],
                since_ms: command.created_time_ms,
                subject: command.number.to_string(),
                actions: &[Action::RetryPayment],
            };
            failing.map(work).collect()
        }
        _ => of_partner(calls, method, name).await?,
    }))
}
