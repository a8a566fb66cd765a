//! `order amend` and `order move`: changes of an order after it was placed.

use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::coordinator::v1::amendment_service_client::AmendmentServiceClient;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::{AmendOrderRequest, CancelLine, GetOrderRequest, MoveOrderRequest};
use stockmesh_service::request::drawn_for;
use stockmesh_tables::typed;

use super::order_file::{LineArg, lines};
use super::orders::{cancel_line, degrees_e7};
use super::{Asking, CliError, call};

#[derive(clap::Args, Debug)]
#[command(group = clap::ArgGroup::new("change").required(true).multiple(true).args(["add", "lower", "service", "deliver_by", "pickup_at", "country"]))]
pub(super) struct AmendArgs {
    /// Order id
    order_id: String,
    /// Add a line, or more units of a line (may be repeated). The price is in the order's currency, and includes tax if the order's prices do
    #[arg(long, value_name = "ITEM=QTY@PRICE/each")]
    add: Vec<LineArg>,
    /// The desk's signature of the new lines' prices, as `stockmesh-desk price quote` shows it
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    price_signature: String,
    /// Units to take off a line (may be repeated)
    #[arg(long, value_name = "LINE=QTY", value_parser = cancel_line)]
    lower: Vec<CancelLine>,
    /// VAT on the new lines, percent, levied by the country that the order ships to. If omitted, an order at the group's tax rates gets them
    #[arg(long, value_name = "PERCENT", value_parser = typed::percent)]
    vat_percent: Option<u32>,
    /// New service, until the order is packed
    #[arg(long, value_name = "NAME")]
    service: Option<String>,
    /// Latest date of delivery (2026-12-24)
    #[arg(long, value_name = "DATE")]
    deliver_by: Option<String>,
    /// Pickup node for units that no node has yet; empty: ship them
    #[arg(long, value_name = "NODE")]
    pickup_at: Option<String>,
    /// Country of the new destination. Allowed until the order is packed
    #[arg(long, value_parser = typed::country)]
    country: Option<String>,
    /// Its postal code
    #[arg(long, default_value = "", hide_default_value = true, requires = "country")]
    postal_code: String,
    /// Latitude of the new destination in degrees
    #[arg(long, default_value_t = 0.0, allow_negative_numbers = true, requires = "country")]
    latitude: f64,
    /// Longitude of the new destination in degrees
    #[arg(long, default_value_t = 0.0, allow_negative_numbers = true, requires = "country")]
    longitude: f64,
    /// Id of this request, a UUIDv7: give it again to repeat the request
    #[arg(long, value_name = "UUID")]
    request_id: Option<String>,
}

pub(super) async fn amend(asking: &Asking, args: AmendArgs) -> Result<(), CliError> {
    let request = GetOrderRequest { order_id: args.order_id.clone() };
    let order = call!(asking, OrderServiceClient, get_order, request)?.status.and_then(|status| status.order);
    let order = order.unwrap_or_default();
    let ship_to = match args.country {
        None => None,
        Some(country_code) => Some(wire::Place {
            country_code,
            postal_code: args.postal_code,
            latitude_e7: degrees_e7(args.latitude, 90.0)?,
            longitude_e7: degrees_e7(args.longitude, 180.0)?,
        }),
    };
    let country =
        ship_to.as_ref().or(order.ship_to.as_ref()).map(|place| place.country_code.as_str()).unwrap_or_default();
    // Prices are said as the order's were.
    let inside = order.lines.iter().filter_map(|line| line.price.as_ref()).any(|price| price.taxes_inside);
    let mut add = lines(&args.add, &order.currency_code, country, args.vat_percent, inside, asking.output)?;
    // New numbers go on after the last one, so that a repeat after it was done names the same only with its request id.
    let last = order.lines.iter().map(|line| line.line).max().unwrap_or(0);
    add.iter_mut().for_each(|line| line.line += last);
    let terms = order.delivery.unwrap_or_default();
    let changed = [&args.service, &args.deliver_by, &args.pickup_at].iter().any(|of| of.is_some());
    let delivery = changed.then(|| wire::DeliveryTerms {
        service: args.service.unwrap_or(terms.service),
        deliver_by: args.deliver_by.unwrap_or(terms.deliver_by),
        pickup_node: args.pickup_at.unwrap_or(terms.pickup_node),
        ship_by: terms.ship_by,
    });
    let request = AmendOrderRequest {
        request_id: args.request_id.unwrap_or_else(|| drawn_for("--request-id")),
        order_id: args.order_id,
        lower: args.lower,
        add,
        delivery,
        ship_to,
        price_signature: args.price_signature,
    };
    asking.show("order lowered", &call!(asking, AmendmentServiceClient, amend_order, request)?)
}

#[derive(clap::Args, Debug)]
pub(super) struct MoveArgs {
    /// Order id
    order_id: String,
    /// Move work away from this node only; if omitted, from every node that works on the order
    #[arg(long, value_name = "NODE", default_value = "", hide_default_value = true, conflicts_with = "pickup_at")]
    from: String,
    /// Ship from this node, whatever the routing rule says (may be repeated); if omitted, from the best other nodes
    #[arg(long, value_name = "NODE", conflicts_with = "pickup_at")]
    to: Vec<String>,
    /// New pickup node; empty: ship the order
    #[arg(long, value_name = "NODE")]
    pickup_at: Option<String>,
    /// Id of this request, a UUIDv7: give it again to repeat the request
    #[arg(long, value_name = "UUID")]
    request_id: Option<String>,
}

pub(super) async fn move_order(asking: &Asking, args: MoveArgs) -> Result<(), CliError> {
    let MoveArgs { order_id, from, to, pickup_at, request_id } = args;
    let delivery = match pickup_at {
        None => None,
        Some(pickup_node) => {
            let request = GetOrderRequest { order_id: order_id.clone() };
            let order = call!(asking, OrderServiceClient, get_order, request)?.status.and_then(|status| status.order);
            let terms = order.and_then(|order| order.delivery).unwrap_or_default();
            Some(wire::DeliveryTerms { pickup_node, ..terms })
        }
    };
    let request = MoveOrderRequest {
        request_id: request_id.unwrap_or_else(|| drawn_for("--request-id")),
        order_id,
        from_node: from,
        delivery,
        to_nodes: to,
        ..MoveOrderRequest::default()
    };
    asking.show("order moved", &call!(asking, AmendmentServiceClient, move_order, request)?)
}
