//! `reservation …`.

use serde_json::{Value, json};
use stockmesh_proto::common::v1::Place;
use stockmesh_proto::coordinator::v1::reservation_service_client::ReservationServiceClient;
use stockmesh_proto::coordinator::v1::{
    CreateReservationRequest, ExtendReservationRequest, GetReservationRequest, ListReservationsRequest,
    ReleaseReservationRequest, Reservation, ReservationLine, ReservationState,
};
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::request::drawn_for;
use stockmesh_service::say;
use stockmesh_types::LogTime;

use super::documents::{RequestId, gather, line_of, number, word};
use super::json::{sourcing, stock_key, stock_key_text};
use super::order_file::key;
use super::orders::degrees_e7;
use super::{Asking, CliError, call};

const STATE: &str = "RESERVATION_STATE_";

#[derive(clap::Subcommand, Debug)]
pub(super) enum ReservationCommand {
    /// Reserve units for a cart; nobody else is promised them until the reservation is ordered, is released or expires
    Create(Box<CreateArgs>),
    /// Show one reservation
    Get {
        /// Reservation
        id: String,
    },
    /// List reservations, oldest first
    List {
        /// Only in this state: open, ordered, released, expired
        #[arg(long, default_value = "", hide_default_value = true)]
        state: String,
        /// Only of this channel
        #[arg(long, default_value = "", hide_default_value = true)]
        channel: String,
        /// At most this many
        #[arg(long, default_value_t = 1_000)]
        limit: usize,
    },
    /// Extend a reservation, counted from now; never shortens it, and at most to a day in all
    Extend {
        /// Reservation
        id: String,
        /// Seconds from now, 1 to 3600
        #[arg(long, default_value_t = 900)]
        seconds: u32,
        #[command(flatten)]
        request: RequestId,
    },
    /// Release the units, so that they can be promised to others
    Release {
        /// Reservation
        id: String,
        #[command(flatten)]
        request: RequestId,
    },
}

#[derive(clap::Args, Debug)]
pub(super) struct CreateArgs {
    /// Reservation id; generated if omitted
    #[arg(long, value_name = "ID")]
    id: Option<String>,
    /// ITEM=UNITS (may be repeated); at most 100 lines and 10,000 units
    #[arg(long = "line", required = true, value_name = "ITEM=UNITS")]
    lines: Vec<String>,
    /// Seconds from now until the reservation expires, 1 to 3600
    #[arg(long, default_value_t = 900)]
    seconds: u32,
    /// Keep the available units; otherwise the reservation is refused unless all can be kept
    #[arg(long)]
    partial: bool,
    /// Sales channel; the resulting order has the same channel
    #[arg(long, default_value = "web")]
    channel: String,
    /// Destination country
    #[arg(long, default_value = "GB", value_parser = stockmesh_tables::typed::country)]
    country: String,
    /// Postal code
    #[arg(long, default_value = "")]
    postal_code: String,
    /// Latitude in degrees
    #[arg(long, default_value_t = 0.0, allow_negative_numbers = true)]
    latitude: f64,
    /// Longitude in degrees
    #[arg(long, default_value_t = 0.0, allow_negative_numbers = true)]
    longitude: f64,
    #[command(flatten)]
    request: RequestId,
}

impl CreateArgs {
    fn wire(self) -> Result<CreateReservationRequest, CliError> {
        let line = |(n, text): (usize, &String)| {
            let line = line_of(text, n)?;
            let (number, quantity) = (line.line, line.quantity);
            Ok(ReservationLine { line: number, stock_key: Some(key(&line.item)), quantity, ..Default::default() })
        };
        let reservation = Reservation {
            reservation_id: self.id.unwrap_or_else(|| drawn_for("--id")),
            channel: self.channel,
            ship_to: Some(Place {
                country_code: self.country,
                postal_code: self.postal_code,
                latitude_e7: degrees_e7(self.latitude, 90.0)?,
                longitude_e7: degrees_e7(self.longitude, 180.0)?,
            }),
            lines: self.lines.iter().enumerate().map(line).collect::<Result<_, CliError>>()?,
            ..Reservation::default()
        };
        Ok(CreateReservationRequest {
            request_id: self.request.id(),
            reservation: Some(reservation),
            hold_seconds: self.seconds,
            allow_partial: self.partial,
        })
    }
}

pub(super) async fn run(asking: &Asking, command: ReservationCommand) -> Result<(), CliError> {
    let one = match command {
        ReservationCommand::Create(args) => {
            call!(asking, ReservationServiceClient, create_reservation, args.wire()?)?.reservation
        }
        ReservationCommand::Get { id } => {
            let message = GetReservationRequest { reservation_id: id };
            call!(asking, ReservationServiceClient, get_reservation, message)?.reservation
        }
        ReservationCommand::List { state, channel, limit } => {
            let state = number::<ReservationState>(&state, STATE, ReservationState::from_str_name)?;
            let all = gather(limit, async |page_size, page_token| {
                let message = ListReservationsRequest { page_size, page_token, state, channel: channel.clone() };
                let page = call!(asking, ReservationServiceClient, list_reservations, message)?;
                Ok((page.reservations, page.next_page_token))
            })
            .await?;
            let mut table = Table::new(&["reservation", "state", "channel", "asked", "kept", "expires", "order"]);
            for of in &all {
                table.push(vec![
                    of.reservation_id.clone(),
                    word(of.state().as_str_name(), STATE),
                    of.channel.clone(),
                    of.lines.iter().map(|line| line.quantity).sum::<i64>().to_string(),
                    of.lines.iter().map(kept).sum::<i64>().to_string(),
                    LogTime(of.expires_time_ms).to_string(),
                    of.order_id.clone(),
                ]);
            }
            print(asking.output, &table, &all.iter().map(as_json).collect());
            return Ok(());
        }
        ReservationCommand::Extend { id, seconds, request } => {
            let message =
                ExtendReservationRequest { request_id: request.id(), reservation_id: id, hold_seconds: seconds };
            call!(asking, ReservationServiceClient, extend_reservation, message)?.reservation
        }
        ReservationCommand::Release { id, request } => {
            let message = ReleaseReservationRequest { request_id: request.id(), reservation_id: id };
            call!(asking, ReservationServiceClient, release_reservation, message)?.reservation
        }
    };
    let one = one.unwrap_or_default();
    let mut table = Table::new(&["line", "item", "asked", "kept", "lapsed", "kept at"]);
    for line in &one.lines {
        let at: Vec<String> = line.held.iter().map(|held| format!("{} {}", held.units, held.node)).collect();
        table.push(vec![
            line.line.to_string(),
            line.stock_key.as_ref().map_or_else(String::new, stock_key_text),
            line.quantity.to_string(),
            kept(line).to_string(),
            line.lapsed.to_string(),
            at.join(", "),
        ]);
    }
    print(asking.output, &table, &as_json(&one));
    if asking.output == OutputFormat::Table {
        let state = word(one.state().as_str_name(), STATE);
        let until = LogTime(one.expires_time_ms);
        say!("\nreservation {}: {state}, its time is over on {until}", one.reservation_id);
    }
    Ok(())
}

fn kept(line: &ReservationLine) -> i64 {
    line.held.iter().map(|held| held.units).sum()
}

fn as_json(of: &Reservation) -> Value {
    let line = |line: &ReservationLine| {
        json!({
            "line": line.line,
            "stock_key": line.stock_key.as_ref().map(stock_key),
            "quantity": line.quantity,
            "kept": kept(line),
            "lapsed": line.lapsed,
            "held": line.held.iter().map(|held| json!({ "node": held.node, "units": held.units })).collect::<Vec<_>>(),
        })
    };
    json!({
        "reservation_id": of.reservation_id,
        "state": word(of.state().as_str_name(), STATE),
        "channel": of.channel,
        "created_time_ms": of.created_time_ms,
        "expires_time_ms": of.expires_time_ms,
        "ended_time_ms": of.ended_time_ms,
        "order_id": of.order_id,
        "lines": of.lines.iter().map(line).collect::<Vec<_>>(),
        "sourcing": of.sourcing.as_ref().map(sourcing),
    })
}
