//! `order …`.

use std::path::PathBuf;

use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::refund_service_client::RefundServiceClient;
use stockmesh_proto::coordinator::v1::{
    CancelLine, CancelOrderRequest, GetOrderRequest, GetRefundsRequest, ListOrdersRequest, OrderState, OrderStatus,
    PlaceOrderRequest, QuoteOrderRequest,
};
use stockmesh_service::moment::{FORMS, parse_ms};
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::request::drawn_for;
use stockmesh_service::say;
use stockmesh_tables::typed;

use super::charges::{self, ChargeArg};
use super::order_file::{LineArg, Payment, Shortage, lines, read, set_vat};
use super::{Asking, CliError, account, call, json};

#[derive(clap::Subcommand, Debug)]
pub(super) enum OrderCommand {
    /// Place an order, from options or from a file (JSON or TOML); options given with a file apply too
    Place(Box<PlaceArgs>),
    /// Place many orders on one stream, from a JSON file: one order per line, or an array. Nothing is placed unless the whole file can be read. Safe
    /// to run again: an id is placed only once
    PlaceMany {
        /// File; each line as for `order place --file`
        file: PathBuf,
    },
    /// Show the cost and the nodes of an order, with the options of `order place`; promises nothing
    Quote(Box<PlaceArgs>),
    /// Explain an order's nodes: the original decision, the next best choices now, and the rule that excludes each other node
    Explain {
        /// Order id
        order_id: String,
    },
    /// Show one order with its promises
    Get {
        /// Order id
        order_id: String,
    },
    /// List orders, oldest first
    List {
        /// Only orders in this state
        #[arg(long, value_enum)]
        state: Option<StateArg>,
        /// At most this many
        #[arg(long, default_value_t = 100)]
        limit: usize,
    },
    /// Change an order: take units off, add lines, change its delivery; all or nothing
    Amend(Box<super::amend::AmendArgs>),
    /// Ship an order from elsewhere, or in another way, after nodes began work on it. They are asked to cancel, and may answer that it is too late
    Move(Box<super::amend::MoveArgs>),
    /// Let a moved order ship from elsewhere though its node does not answer. Two people must accept that the customer may get it twice
    AcceptDouble(super::amend::DoubleArgs),
    /// Keep an order's work from nodes until all its holds are lifted; work already at nodes goes on
    Hold(super::holds::HoldArgs),
    /// Lift a hold; lifting the last hold releases the work
    LiftHold(super::holds::LiftArgs),
    /// Lift a credit hold, overriding finance's decision or without waiting for it
    ApproveCredit(super::holds::ApproveArgs),
    /// Lift a hold for prices that differ from the price list; the person who placed the order may not do this
    ApprovePrices(super::holds::ApproveArgs),
    /// Orders on hold, the oldest first
    Held(super::holds::HeldArgs),
    /// Cancel units: everything that has not shipped, unless lines are named
    Cancel {
        /// Order id
        order_id: String,
        /// Units of one line only, LINE=QTY (may be repeated)
        #[arg(long = "line", value_name = "LINE=QTY", value_parser = cancel_line)]
        lines: Vec<CancelLine>,
        /// Id of this request, a UUIDv7: give it again to repeat the request
        #[arg(long, value_name = "UUID")]
        request_id: Option<String>,
    },
}

#[derive(clap::Args, Debug)]
pub(super) struct PlaceArgs {
    /// The whole order as JSON or TOML (order_id, ship_to.country_code, currency_code, lines[].item/quantity/sales_minor, …)
    #[arg(long, value_name = "FILE", conflicts_with = "lines", required_unless_present = "lines")]
    file: Option<PathBuf>,
    /// One line (may be repeated); @PRICE/each or @PRICE/total without tax, in major units. A bare PRICE is the unit price
    #[arg(long = "line", value_name = "ITEM=QTY@PRICE/each")]
    lines: Vec<LineArg>,
    /// Order id: give it again to repeat the order safely; generated if omitted
    #[arg(long, value_name = "ID")]
    id: Option<String>,
    /// Sales channel [default: web]
    #[arg(long)]
    channel: Option<String>,
    /// Currency, ISO 4217 [default: GBP]
    #[arg(long)]
    currency: Option<String>,
    /// Destination country [default: GB]
    #[arg(long, value_parser = typed::country)]
    country: Option<String>,
    /// Postal code
    #[arg(long)]
    postal_code: Option<String>,
    /// Latitude in degrees; without coordinates, country and postal code give a rough location
    #[arg(long, allow_negative_numbers = true)]
    latitude: Option<f64>,
    /// Longitude in degrees
    #[arg(long, allow_negative_numbers = true)]
    longitude: Option<f64>,
    /// Reference of the customer: no name, no address [default: guest]
    #[arg(long)]
    customer: Option<String>,
    /// When the customer placed it (2026-11-22T17:30:00Z); set by the coordinator when left out
    #[arg(long, value_name = FORMS, value_parser = parse_ms, allow_negative_numbers = true)]
    placed_time_ms: Option<i64>,
    /// Treatment of units that can't be promised now [default: backorder]
    #[arg(long, value_enum)]
    shortage: Option<Shortage>,
    /// Ship everything together: nothing leaves until all units are there
    #[arg(long)]
    together: bool,
    /// When the customer pays [default: prepaid]
    #[arg(long, value_enum)]
    payment: Option<Payment>,
    /// Open reservation to turn into this order: its units are promised where they are reserved
    #[arg(long, value_name = "ID", default_value = "", hide_default_value = true)]
    reservation: String,
    /// The desk's signature of the prices, as `stockmesh-desk price quote` shows it
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    price_signature: String,
    /// Initial hold (may be repeated): no node hears of the order until all holds are lifted
    #[arg(long = "hold", value_enum, value_name = "REASON")]
    holds: Vec<super::holds::ReasonArg>,
    /// Service that the customer chose, as the network data names it
    #[arg(long, value_name = "NAME")]
    service: Option<String>,
    /// Latest date of delivery (2026-12-24)
    #[arg(long, value_name = "DATE")]
    deliver_by: Option<String>,
    /// Node where the customer picks up the whole order
    #[arg(long, value_name = "NODE")]
    pickup_at: Option<String>,
    /// VAT on every line and charge, percent, levied by the country
    #[arg(long, value_name = "PERCENT", value_parser = typed::percent, group = "taxed")]
    vat_percent: Option<u32>,
    /// Apply the group's tax rates to lines and charges that name no tax
    #[arg(long, group = "taxed")]
    compute_taxes: bool,
    /// Prices of --line and --charge include tax, as the customer saw them (`prices_with_tax` in a file)
    #[arg(long, requires = "taxed", conflicts_with = "file")]
    tax_included: bool,
    /// Extra charge: delivery, gift-wrap or service (may be repeated). Taxed like the goods unless it names its own VAT
    #[arg(long = "charge", value_name = "KIND=AMOUNT[@PERCENT]")]
    charges: Vec<ChargeArg>,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(super) enum StateArg {
    Backordered,
    PartiallyPromised,
    Promised,
    PartiallyShipped,
    Shipped,
    Cancelled,
}

impl StateArg {
    fn wire(self) -> OrderState {
        match self {
            Self::Backordered => OrderState::Backordered,
            Self::PartiallyPromised => OrderState::PartiallyPromised,
            Self::Promised => OrderState::Promised,
            Self::PartiallyShipped => OrderState::PartiallyShipped,
            Self::Shipped => OrderState::Shipped,
            Self::Cancelled => OrderState::Cancelled,
        }
    }
}

pub(super) fn cancel_line(text: &str) -> Result<CancelLine, String> {
    let parsed = text
        .split_once('=')
        .and_then(|(line, quantity)| Some(CancelLine { line: line.parse().ok()?, quantity: quantity.parse().ok()? }));
    parsed.ok_or_else(|| format!("{text:?} is not of the form LINE=QTY, like 1=2"))
}

pub(super) fn degrees_e7(degrees: f64, limit: f64) -> Result<i32, CliError> {
    if !(-limit..=limit).contains(&degrees) {
        return Err(CliError::Usage(format!("{degrees} degrees is not between -{limit} and {limit}")));
    }
    // Within the range of 32 bits: 180e7 is 1,800,000,000.
    Ok((degrees * 1e7).round() as i32)
}

/// Builds the order from a file or from `--line` options, then applies the other options.
fn order_of(args: PlaceArgs, output: OutputFormat) -> Result<wire::Order, CliError> {
    let mut order = match &args.file {
        Some(path) => read(path)?,
        None => {
            let currency_code = args.currency.clone().unwrap_or_else(|| "GBP".to_owned());
            wire::Order {
                order_id: args.id.clone().unwrap_or_else(|| drawn_for("--id")),
                channel: "web".to_owned(),
                customer: Some(wire::PartyRef { id: "guest".to_owned() }),
                ship_to: Some(wire::Place { country_code: "GB".to_owned(), ..wire::Place::default() }),
                lines: lines(&args.lines, &currency_code, "", None, args.tax_included, output)?,
                currency_code,
                shortage_policy: Shortage::Backorder.wire(),
                payment_terms: Payment::Prepaid.wire(),
                ..wire::Order::default()
            }
        }
    };
    args.apply(&mut order)?;
    Ok(order)
}

impl PlaceArgs {
    /// Applies the given options to an order.
    fn apply(self, order: &mut wire::Order) -> Result<(), CliError> {
        fn set<T>(field: &mut T, given: Option<T>) {
            if let Some(given) = given {
                *field = given;
            }
        }
        set(&mut order.order_id, self.id);
        set(&mut order.channel, self.channel);
        set(&mut order.currency_code, self.currency);
        set(&mut order.customer, self.customer.map(|id| Some(wire::PartyRef { id })));
        set(&mut order.placed_time_ms, self.placed_time_ms);
        set(&mut order.shortage_policy, self.shortage.map(Shortage::wire));
        set(&mut order.payment_terms, self.payment.map(Payment::wire));
        let place = order.ship_to.get_or_insert_default();
        if self.country.is_some() || self.postal_code.is_some() {
            // The coordinates were those of another place.
            (place.latitude_e7, place.longitude_e7) = (0, 0);
        }
        set(&mut place.country_code, self.country);
        set(&mut place.postal_code, self.postal_code);
        set(&mut place.latitude_e7, self.latitude.map(|degrees| degrees_e7(degrees, 90.0)).transpose()?);
        set(&mut place.longitude_e7, self.longitude.map(|degrees| degrees_e7(degrees, 180.0)).transpose()?);
        let mut delivery = order.delivery.take().unwrap_or_default();
        set(&mut delivery.service, self.service);
        set(&mut delivery.deliver_by, self.deliver_by);
        set(&mut delivery.pickup_node, self.pickup_at);
        order.delivery = (delivery != wire::DeliveryTerms::default()).then_some(delivery);
        if self.together {
            order.lines.iter_mut().for_each(|line| line.ship_group = 1);
        }
        if let Some(rate_ppm) = self.vat_percent {
            set_vat(order, rate_ppm)?;
        }
        charges::add(order, &self.charges)
    }
}

pub(super) async fn run(asking: &Asking, command: OrderCommand) -> Result<(), CliError> {
    match command {
        OrderCommand::Place(args) => {
            let reservation_id = args.reservation.clone();
            let holds = args.holds.iter().map(|hold| hold.wire().into()).collect();
            let price_signature = args.price_signature.clone();
            let (compute_taxes, order) = (args.compute_taxes, Some(order_of(*args, asking.output)?));
            let request =
                PlaceOrderRequest { order, incarnation: 0, reservation_id, holds, compute_taxes, price_signature };
            let response = call!(asking, OrderServiceClient, place_order, request)?;
            let status = response.status.unwrap_or_default();
            let mut value = json::order_status(&status);
            value["already_placed"] = response.already_placed.into();
            print(asking.output, &lines_table(&status), &value);
            if asking.output == stockmesh_service::output::OutputFormat::Table {
                let id = status.order.as_ref().map_or("", |order| order.order_id.as_str());
                let again = if response.already_placed { ", placed before" } else { "" };
                say!("\norder {id}: {}{again}", json::state(status.state));
            }
            print_dates(asking, &status);
        }
        OrderCommand::PlaceMany { file } => super::bulk::place_many(asking, &file).await?,
        OrderCommand::Quote(args) if !args.reservation.is_empty() || !args.holds.is_empty() => {
            let message =
                "a quote promises nothing, and takes no reservation or hold: leave --reservation and --hold out";
            return Err(CliError::usage(message));
        }
        OrderCommand::Quote(args) => {
            let (compute_taxes, order) = (args.compute_taxes, Some(order_of(*args, asking.output)?));
            super::bulk::quote(
                asking,
                QuoteOrderRequest { order, compute_taxes, amendment: None, check_placement: false },
            )
            .await?;
        }
        OrderCommand::Explain { order_id } => super::explain::explain(asking, order_id).await?,
        OrderCommand::Get { order_id } => {
            let response = call!(asking, OrderServiceClient, get_order, GetOrderRequest { order_id })?;
            let status = response.status.unwrap_or_default();
            let order_id = status.order.as_ref().map(|order| order.order_id.clone()).unwrap_or_default();
            let refunds = call!(asking, RefundServiceClient, get_refunds, GetRefundsRequest { order_id })?;
            let mut value = json::order_status(&status);
            value["account"] = refunds.account.as_ref().map(account::account_json).into();
            print(asking.output, &lines_table(&status), &value);
            print_dates(asking, &status);
            account::print_account(asking, &refunds);
        }
        OrderCommand::List { state, limit } => {
            let orders = list(asking, state.map_or(OrderState::Unspecified, StateArg::wire), limit).await?;
            let mut table = Table::new(&["order", "state", "channel", "lines", "ordered", "shipped", "waiting"]);
            for status in &orders {
                let order = status.order.clone().unwrap_or_default();
                let sum = |of: fn(&stockmesh_proto::coordinator::v1::OrderLineStatus) -> i64| {
                    status.lines.iter().map(of).sum::<i64>().to_string()
                };
                table.push(vec![
                    order.order_id,
                    json::state(status.state),
                    order.channel,
                    order.lines.len().to_string(),
                    sum(|line| line.ordered),
                    sum(|line| line.shipped),
                    sum(|line| line.backordered),
                ]);
            }
            print(asking.output, &table, &orders.iter().map(json::order_status).collect());
        }
        OrderCommand::Amend(args) => super::amend::amend(asking, *args).await?,
        OrderCommand::Move(args) => super::amend::move_order(asking, *args).await?,
        OrderCommand::AcceptDouble(args) => super::amend::accept_double(asking, args).await?,
        OrderCommand::Hold(args) => super::holds::hold(asking, args).await?,
        OrderCommand::LiftHold(args) => super::holds::lift(asking, args).await?,
        OrderCommand::ApproveCredit(args) => super::holds::approve(asking, args).await?,
        OrderCommand::ApprovePrices(args) => super::holds::approve_prices(asking, args).await?,
        OrderCommand::Held(args) => super::holds::held(asking, args).await?,
        OrderCommand::Cancel { order_id, lines, request_id } => {
            let request_id = request_id.unwrap_or_else(|| drawn_for("--request-id"));
            let request = CancelOrderRequest { request_id, order_id, lines };
            let response = call!(asking, OrderServiceClient, cancel_order, request)?;
            let status = response.status.unwrap_or_default();
            let mut value = json::order_status(&status);
            value["cancelled_now"] = response.cancelled.into();
            value["requested_of_nodes"] = response.requested.into();
            print(asking.output, &lines_table(&status), &value);
            if asking.output == stockmesh_service::output::OutputFormat::Table {
                say!(
                    "\n{} units cancelled; nodes were asked to cancel {} more, and may answer that it is too late",
                    response.cancelled,
                    response.requested
                );
            }
        }
    }
    Ok(())
}

/// Today in UTC, `YYYY-MM-DD`.
pub(super) fn today() -> String {
    stockmesh_types::LogTime(stockmesh_service::clock::now_ms()).date().to_string()
}

/// Prints an order's holds, shipment dates and expected units below a table.
pub(super) fn print_dates(asking: &Asking, status: &OrderStatus) {
    if asking.output == stockmesh_service::output::OutputFormat::Table {
        let total = charges::total_with_charges(status);
        if !total.is_empty() {
            say!("the customer pays {total}");
        }
        if let Some(assumed) = status.sourcing.as_ref().map(|of| &of.place_assumed).filter(|text| !text.is_empty()) {
            say!("{assumed}");
        }
        if let Some(change) = &status.pending_change {
            say!("a change waits for {} to give the work back", change.nodes.join(", "));
        }
        for hold in &status.holds {
            say!("on hold: {}", super::holds::told(hold));
        }
        for (line, of) in status.lines.iter().flat_map(|line| line.expectations.iter().map(|of| (line.line, of))) {
            let day = if of.expected_date.is_empty() { "a day that is not known" } else { &of.expected_date };
            let with = if of.inbound_id.is_empty() { "arrived" } else { &of.inbound_id };
            say!("line {line}: {} expected at {} on {day} ({with})", of.quantity, of.node);
        }
        for of in &status.shipments {
            let by = format!("{} {}", of.carrier, of.service);
            let told = if of.release_time_ms == 0 {
                String::new()
            } else {
                format!("; it gets the work on {}", stockmesh_types::LogTime(of.release_time_ms))
            };
            say!("{} leaves on {} by {}, delivered on {}{told}", of.node, of.ship_date, by.trim(), of.delivery_date);
        }
        for late in super::late::told(status, &today()) {
            say!("late: {late}");
        }
    }
}

async fn list(asking: &Asking, state: OrderState, limit: usize) -> Result<Vec<OrderStatus>, CliError> {
    let (mut orders, mut page_token) = (Vec::new(), String::new());
    loop {
        let page_size = i32::try_from((limit - orders.len()).min(1_000)).unwrap_or(1_000);
        let request = ListOrdersRequest { page_size, page_token, state: state.into() };
        let response = call!(asking, OrderServiceClient, list_orders, request)?;
        orders.extend(response.orders);
        page_token = response.next_page_token;
        if page_token.is_empty() || orders.len() >= limit {
            orders.truncate(limit);
            return Ok(orders);
        }
    }
}

pub(super) fn lines_table(status: &OrderStatus) -> Table {
    let mut table =
        Table::new(&["line", "item", "ordered", "shipped", "waiting", "cancelled", "returned", "promised from"]);
    for line in &status.lines {
        let from: Vec<String> = line
            .allocations
            .iter()
            .map(|allocation| {
                format!(
                    "{} {} ({})",
                    allocation.quantity - allocation.cancelled,
                    allocation.node,
                    json::allocation_id(allocation)
                )
            })
            .collect();
        table.push(vec![
            line.line.to_string(),
            line.stock_key.as_ref().map_or_else(String::new, json::stock_key_text),
            line.ordered.to_string(),
            line.shipped.to_string(),
            line.backordered.to_string(),
            line.cancelled.to_string(),
            line.returned.to_string(),
            from.join(", "),
        ]);
    }
    table
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Asked {
        #[command(flatten)]
        place: PlaceArgs,
    }

    fn order(words: &[&str]) -> wire::Order {
        let asked = Asked::try_parse_from(["place"].iter().chain(words)).unwrap_or_else(|error| panic!("{error}"));
        order_of(asked.place, OutputFormat::Json).unwrap()
    }

    #[test]
    fn options_beside_a_file_count() {
        let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../lib/tables/samples/order-for-payment-option.json");
        let plain = order(&["--file", file]);
        assert_eq!((plain.payment_terms(), plain.channel.as_str()), (wire::PaymentTerms::Prepaid, "web"));
        let more = ["--payment", "on-account", "--channel", "phone", "--postal-code", "M1 1AA", "--vat-percent", "5"];
        let changed = order(&[&["--file", file][..], &more].concat());
        assert_eq!((changed.payment_terms(), changed.channel.as_str()), (wire::PaymentTerms::OnAccount, "phone"));
        let place = changed.ship_to.clone().unwrap();
        assert_eq!((place.postal_code.as_str(), place.country_code.as_str(), place.latitude_e7), ("M1 1AA", "GB", 0));
        let tax = |order: &wire::Order| order.lines[1].price.clone().unwrap().taxes[0].tax_minor;
        assert_eq!((tax(&changed), changed.lines.len()), (32, plain.lines.len()));
    }

    #[test]
    fn options_say_what_the_customer_saw_and_pays_beside_the_goods() {
        let words = ["--line", "MUG-1=1@9.99", "--id", "A1", "--vat-percent", "20", "--tax-included"];
        let order = order(&[&words[..], &["--charge", "delivery=3.99", "--charge", "gift-wrap=2.50@0"]].concat());
        let price = order.lines[0].price.clone().unwrap();
        assert_eq!((price.sales_minor, price.taxes[0].tax_minor), (833, 166));
        let told = charges::total(&order);
        assert_eq!(told, "16.48 GBP, 3.99 GBP of it for delivery, 2.50 GBP of it for gift wrap");
        let rates: Vec<_> = order.charges.iter().map(|of| of.price.clone().unwrap().taxes[0].rate_ppm).collect();
        assert_eq!(rates, [200_000, 0]);
    }

    #[test]
    fn an_order_of_options_has_the_usual_rest() {
        let order = order(&["--line", "MUG-1=3@4.95", "--id", "A1", "--country", "Germany", "--vat-percent", "17.5"]);
        let price = order.lines[0].price.clone().unwrap();
        assert_eq!(
            (price.sales_minor, price.taxes[0].tax_minor, price.taxes[0].jurisdiction.as_str()),
            (1_485, 260, "DE")
        );
        assert_eq!((order.channel.as_str(), order.currency_code.as_str(), order.delivery), ("web", "GBP", None));
    }
}
