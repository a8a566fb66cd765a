//! `reservation create`.

use stockmesh_proto::common::v1::Place;
use stockmesh_proto::coordinator::v1::reservation_service_client::ReservationServiceClient;
use stockmesh_proto::coordinator::v1::{CreateReservationRequest, Reservation, ReservationLine};
use stockmesh_service::request::drawn_for;

use super::documents::{RequestId, line_of};
use super::order_file::key;
use super::orders::degrees_e7;
use super::{Asking, CliError, call};

#[derive(clap::Subcommand, Debug)]
pub(super) enum ReservationCommand {
    /// Reserve units for a cart; nobody else is promised them until the reservation is ordered, is released or expires
    Create(Box<CreateArgs>),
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
    let ReservationCommand::Create(args) = command;
    let reservation = call!(asking, ReservationServiceClient, create_reservation, args.wire()?)?.reservation;
    asking.show("reservation", &reservation.unwrap_or_default())
}
