//! `order place`, `order quote` and `order get`.

use std::path::PathBuf;

use serde_json::json;
use stockmesh_proto::common::v1 as wire;
use stockmesh_proto::coordinator::v1::order_service_client::OrderServiceClient;
use stockmesh_proto::coordinator::v1::order_stream_service_client::OrderStreamServiceClient;
use stockmesh_proto::coordinator::v1::refund_service_client::RefundServiceClient;
use stockmesh_proto::coordinator::v1::{
    CancelLine, GetOrderRequest, GetRefundsRequest, PlaceOrderRequest, QuoteOrderRequest,
};
use stockmesh_service::moment::{FORMS, parse_ms};
use stockmesh_service::output::OutputFormat;
use stockmesh_service::output::print_json;
use stockmesh_service::request::drawn_for;
use stockmesh_tables::typed;

use super::charges::{self, ChargeArg};
use super::order_file::{LineArg, Payment, Shortage, lines, read, set_vat};
use super::{Asking, CliError, VERBS, call};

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
    /// Show one order with its promises
    Get {
        /// Order id
        order_id: String,
    },
    /// Change an order: take units off, add lines, change its delivery; all or nothing
    Amend(Box<super::amend::AmendArgs>),
    /// Ship an order from elsewhere, or in another way, after nodes began work on it. They are asked to cancel, and may answer that it is too late
    Move(Box<super::amend::MoveArgs>),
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
    holds: Vec<HoldArg>,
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
enum HoldArg {
    /// Payment is not confirmed yet
    Payment = wire::HoldReason::Payment as isize,
    /// The order is being screened for fraud
    Fraud = wire::HoldReason::Fraud as isize,
    /// The order exceeds the customer's credit, or credit is not approved yet
    Credit = wire::HoldReason::Credit as isize,
    /// The address is in doubt
    Address = wire::HoldReason::Address as isize,
    /// Somebody wants to review the order
    Review = wire::HoldReason::Review as isize,
    /// The desk has not signed the prices
    Price = wire::HoldReason::Price as isize,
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
            let holds = args.holds.iter().map(|hold| *hold as i32).collect();
            let price_signature = args.price_signature.clone();
            let (compute_taxes, order) = (args.compute_taxes, Some(order_of(*args, asking.output)?));
            let request =
                PlaceOrderRequest { order, incarnation: 0, reservation_id, holds, compute_taxes, price_signature };
            asking.show("order placed", &call!(asking, OrderServiceClient, place_order, request)?)?;
        }
        OrderCommand::PlaceMany { file } => super::bulk::place_many(asking, &file).await?,
        OrderCommand::Quote(args) if !args.reservation.is_empty() || !args.holds.is_empty() => {
            let message =
                "a quote promises nothing, and takes no reservation or hold: leave --reservation and --hold out";
            return Err(CliError::usage(message));
        }
        OrderCommand::Quote(args) => {
            let (compute_taxes, order) = (args.compute_taxes, order_of(*args, asking.output)?);
            let args = json!({ "currency": order.currency_code });
            let request =
                QuoteOrderRequest { order: Some(order), compute_taxes, amendment: None, check_placement: false };
            VERBS.show_with(
                "quote",
                &call!(asking, OrderStreamServiceClient, quote_order, request)?,
                &args,
                asking.output,
            )?;
        }
        OrderCommand::Get { order_id } => {
            let response = call!(asking, OrderServiceClient, get_order, GetOrderRequest { order_id })?;
            let status = response.status.unwrap_or_default();
            let order_id = status.order.as_ref().map(|order| order.order_id.clone()).unwrap_or_default();
            let refunds = call!(asking, RefundServiceClient, get_refunds, GetRefundsRequest { order_id })?;
            if asking.output == OutputFormat::Json {
                let mut order = VERBS.json("OrderStatus", &status)?;
                order["account"] = VERBS.json("GetRefundsResponse", &refunds)?["account"].take();
                print_json(&format!("{order:#}"));
            } else {
                asking.show("order", &status)?;
                asking.show("account", &refunds)?;
            }
        }
        OrderCommand::Amend(args) => super::amend::amend(asking, *args).await?,
        OrderCommand::Move(args) => super::amend::move_order(asking, *args).await?,
    }
    Ok(())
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
        let owed = |charge: &wire::OrderCharge| VERBS.json("OrderCharge", charge).unwrap()["owed_minor"].clone();
        assert_eq!(order.charges.iter().map(owed).collect::<Vec<_>>(), [399, 250]);
        let rates: Vec<_> = order.charges.iter().map(|of| of.price.clone().unwrap().taxes[0].rate_ppm).collect();
        assert_eq!(rates, [200_000, 0]);
    }

    #[test]
    fn an_order_says_what_is_late() {
        use stockmesh_proto::coordinator::v1::{OrderLineStatus, OrderStatus, PlannedShipment};
        let late = |wanted_by: &str, delivery_date: &str, shipped| {
            let delivery = Some(wire::DeliveryTerms { deliver_by: wanted_by.into(), ..Default::default() });
            let status = OrderStatus {
                order: Some(wire::Order { delivery, ..Default::default() }),
                shipments: vec![PlannedShipment { delivery_date: delivery_date.into(), ..Default::default() }],
                lines: vec![OrderLineStatus { ordered: 3, shipped, ..Default::default() }],
                ..Default::default()
            };
            VERBS.json("OrderStatus", &status).unwrap()["late"].as_array().unwrap().len()
        };
        assert_eq!(late("", "2020-12-23", 1), 0);
        assert_eq!(late("2999-12-23", "2999-12-23", 1), 0);
        assert_eq!(late("2999-12-22", "2999-12-23", 1), 1, "the shipment");
        assert_eq!(late("2020-12-23", "2020-12-23", 1), 1, "open units");
        assert_eq!(late("2020-12-22", "2020-12-23", 1), 2);
        assert_eq!(late("2020-12-22", "2020-12-23", 3), 1, "nothing is open any more");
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
