//! gRPC methods for partners, used by programs and people.

use std::time::Duration;

use desk_base::order_facts::check_known;
use desk_base::people::words;
use desk_orders::orders::history::place_of;
use kit::Desk;
use kit::grpc::{Context, Reply, paging, refused, reply};
use kit::store::{Connection, Stop, audit, params};
use stockmesh_proto::desk::v1::partner_service_server::PartnerService;
use stockmesh_proto::desk::v1::{
    BookPartnerFileRequest, BookPartnerFileResponse, CountStockDifferenceRequest, CountStockDifferenceResponse,
    ListPartnerFilesRequest, ListPartnerFilesResponse, ListPartnersRequest, ListPartnersResponse,
    ListShippingOrdersRequest, ListShippingOrdersResponse, ListStockDifferencesRequest, ListStockDifferencesResponse,
    PartnerFile, PartnerState, ResendShippingOrderRequest, ResendShippingOrderResponse, SettlePartnerFileRequest,
    SettlePartnerFileResponse,
};
use stockmesh_service::clock::now_ms;
use stockmesh_service::page::encode_token;
use stockmesh_service::principal::Credentials;
use stockmesh_types::{Reason, Reject};
use tonic::{Request, Status};

use super::settings::Settings;
use super::stored::{self, Phase};
use super::tables::files::{self, File, State};
use super::tables::orders::{self, State as OrderState};
use super::tables::{standing, steps, stock};
use super::{Partner, PartnerSettings};

/// Kinds of the lists' page tokens.
const FILES: &str = "partner-files";
const ORDERS: &str = "shipping-orders";
/// Longest note.
const MAX_NOTE: usize = 500;
/// How long a caller waits for a file to be booked at their request.
const TIMEOUT: Duration = Duration::from_secs(10);

pub struct Handlers(pub Context);

fn find(connection: &Connection, number: u64) -> Result<File, Stop> {
    let unknown =
        || Reject::new(Reason::UnknownPartnerFile, format!("no partner brought a file {number}")).field("number");
    Ok(files::numbered(connection, number)?.ok_or_else(unknown)?)
}

/// A file that waits for a person.
fn open(connection: &Connection, number: u64) -> Result<File, Stop> {
    let file = find(connection, number)?;
    if file.open {
        return Ok(file);
    }
    let message = format!("file {number} is {}, and waits for nobody", file.state.word());
    Err(Reject::new(Reason::PartnerFileState, message).field("number").into())
}

fn unknown(name: &str) -> Status {
    refused(Reject::new(Reason::UnknownPartner, format!("the settings name no partner {name:?}")).field("partner"))
}

impl Handlers {
    async fn partner(&self, name: &str) -> Result<Partner, Status> {
        Partner::of(&self.0, name).await.map_err(refused)?.ok_or_else(|| unknown(name))
    }

    async fn all(&self) -> Result<PartnerSettings, Status> {
        let phases = &[Phase::Draft, Phase::Active, Phase::Paused];
        self.0.read(move |connection, desk| Ok(stored::with_file(connection, desk.config.get(), phases)?)).await
    }

    /// Refuses an empty list if the partner is unknown. A partner removed from the settings still has its files.
    async fn check_listed(&self, name: &str, found: usize) -> Result<(), Status> {
        if name.is_empty() || found > 0 || self.all().await?.contains_key(name) { Ok(()) } else { Err(unknown(name)) }
    }

    async fn view(&self, number: u64) -> Result<PartnerFile, Status> {
        let read = self.0.read(move |connection, _| {
            let file = find(connection, number)?;
            Ok(files::view(connection, file)?)
        });
        read.await
    }

    /// Waits until a file is processed, up to the callers' time limit.
    async fn done(&self, number: u64) -> Result<PartnerFile, Status> {
        let end = tokio::time::Instant::now() + TIMEOUT;
        loop {
            let read = self.0.read(move |connection, _| {
                Ok(!connection.exists("SELECT 1 FROM partner_file WHERE number = ?1 AND due = 1", params![number])?)
            });
            if read.await? || tokio::time::Instant::now() >= end {
                return self.view(number).await;
            }
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    }
}

/// All partners that have been started, by name.
pub fn list(connection: &Connection, desk: &Desk) -> Result<Vec<PartnerState>, Stop> {
    let state = |(name, settings): (&String, &Settings)| {
        let standing = standing(connection, name)?;
        Ok(PartnerState {
            partner: name.clone(),
            node: settings.warehouse.as_ref().map(|warehouse| warehouse.node.clone()).unwrap_or_default(),
            looked_time_ms: standing.looked_ms,
            trouble: standing.trouble,
            trouble_since_ms: standing.since_ms,
            waiting: files::waiting(connection, name)?,
        })
    };
    stored::with_file(connection, desk.config.get(), &[Phase::Active, Phase::Paused])?.iter().map(state).collect()
}

impl PartnerService for Handlers {
    async fn list_partners(&self, _: Request<ListPartnersRequest>) -> Reply<ListPartnersResponse> {
        reply(ListPartnersResponse { partners: self.0.read(list).await? })
    }

    async fn list_partner_files(&self, request: Request<ListPartnerFilesRequest>) -> Reply<ListPartnerFilesResponse> {
        let ListPartnerFilesRequest { partner, open_only, page_size: size, page_token } = request.into_inner();
        let (size, before) = paging::<i64>(FILES, size, &page_token)?;
        let before = before.unwrap_or(i64::MAX);
        let name = partner.clone();
        let read = self.0.read(move |connection, _| {
            let open = if open_only { "open = 1 AND" } else { "" };
            let sql = format!(
                "SELECT * FROM partner_file WHERE {open} ?1 IN ('', partner) AND number < ?2 \
                 ORDER BY number DESC LIMIT ?3"
            );
            let found: Vec<files::File> = connection.all(&sql, params![partner, before, size])?;
            let next = found.last().filter(|_| found.len() == size).map(|last| encode_token(FILES, last.number));
            let files = found.into_iter().map(|file| files::view(connection, file)).collect::<Result<_, _>>()?;
            Ok(ListPartnerFilesResponse { files, next_page_token: next.unwrap_or_default() })
        });
        let found = read.await?;
        self.check_listed(&name, found.files.len()).await?;
        reply(found)
    }

    async fn book_partner_file(&self, request: Request<BookPartnerFileRequest>) -> Reply<BookPartnerFileResponse> {
        let (credentials, number) = (self.0.credentials(&request)?, request.get_ref().number);
        let work = self.0.write(move |connection, _| {
            let (file, by) = (open(connection, number)?, credentials.caller.principal());
            if file.path.is_empty() {
                let message = format!("file {number} is not there any more: it must be sent again");
                return Err(Reject::new(Reason::PartnerFileState, message).field("number").into());
            }
            let (asked_by, roles, attempt) = (by.to_string(), words(&credentials), file.attempt + 1);
            steps::forget(connection, number)?;
            files::forget_open(connection, number)?;
            let file = File { state: State::Taken, open: false, why: String::new(), asked_by, roles, attempt, ..file };
            files::update(connection, &file, true)?;
            Ok(audit::record(connection, by, "partner.file_booked", &number.to_string())?)
        });
        work.await?;
        reply(BookPartnerFileResponse { file: Some(self.done(number).await?) })
    }

    async fn settle_partner_file(
        &self,
        request: Request<SettlePartnerFileRequest>,
    ) -> Reply<SettlePartnerFileResponse> {
        let credentials = self.0.credentials(&request)?;
        let SettlePartnerFileRequest { number, note: text } = request.into_inner();
        if text.chars().count() > MAX_NOTE {
            let message = format!("the note has more than {MAX_NOTE} characters");
            return Err(refused(Reject::new(Reason::TextTooLong, message).field("note")));
        }
        let work = self.0.write(move |connection, _| {
            let (file, by) = (open(connection, number)?, credentials.caller.principal());
            let is_booked = files::has_any(connection, number)?;
            let state = if is_booked { State::Booked } else { State::Refused };
            let told = if text.is_empty() { String::new() } else { format!(": {text}") };
            let why = format!("settled by {}{told}. Before: {}", by.id, file.why);
            files::update(connection, &File { state, why, open: false, ..file }, true)?;
            Ok(audit::record(connection, by, "partner.file_settled", &number.to_string())?)
        });
        work.await?;
        reply(SettlePartnerFileResponse { file: Some(self.view(number).await?) })
    }

    async fn list_shipping_orders(
        &self,
        request: Request<ListShippingOrdersRequest>,
    ) -> Reply<ListShippingOrdersResponse> {
        let ListShippingOrdersRequest { partner, order_id, page_size: size, page_token } = request.into_inner();
        let (size, before) = paging::<String>(ORDERS, size, &page_token)?;
        let before = before.as_deref().map_or(Ok((i64::MAX, String::new())), place_of).map_err(refused)?;
        let name = partner.clone();
        let read = self.0.read(move |connection, _| {
            check_known(connection, &order_id)?;
            let found = orders::list(connection, &partner, &order_id, (before.0, &before.1), size)?;
            // Two partners may have equal control numbers.
            let last = found.last().filter(|_| found.len() == size);
            let next = last.map(|last| encode_token(ORDERS, format!("{}\t{}", last.control, last.partner)));
            let orders = found.into_iter().map(orders::view).collect();
            Ok(ListShippingOrdersResponse { orders, next_page_token: next.unwrap_or_default() })
        });
        let found = read.await?;
        self.check_listed(&name, found.orders.len()).await?;
        reply(found)
    }

    async fn resend_shipping_order(
        &self,
        request: Request<ResendShippingOrderRequest>,
    ) -> Reply<ResendShippingOrderResponse> {
        let credentials = self.0.credentials(&request)?;
        let ResendShippingOrderRequest { partner, number } = request.into_inner();
        let work = self.0.write(move |connection, _| {
            let order = orders::get(connection, &partner, &number)?.ok_or_else(|| {
                let message = format!("{partner} got no shipping order {number}");
                Reject::new(Reason::UnknownShippingOrder, message).field("number")
            })?;
            if order.state == OrderState::Shipped {
                let message = format!("shipping order {number} is shipped");
                return Err(Reject::new(Reason::UnknownShippingOrder, message).field("number").into());
            }
            let purpose = order.purpose;
            let order = orders::write_again(connection, order, purpose, now_ms())?;
            audit::record(connection, credentials.caller.principal(), "partner.order_resent", &number)?;
            Ok(order)
        });
        let order = work.await?;
        reply(ResendShippingOrderResponse { order: Some(orders::view(order)) })
    }

    async fn list_stock_differences(
        &self,
        request: Request<ListStockDifferencesRequest>,
    ) -> Reply<ListStockDifferencesResponse> {
        let partner = request.into_inner().partner;
        let name = partner.clone();
        let mut differences = self.0.read(move |connection, _| Ok(stock::differences(connection, &partner)?)).await?;
        self.check_listed(&name, differences.len()).await?;
        let all = self.all().await?;
        for one in &mut differences {
            let settings = all.get(&one.partner);
            let warehouse = settings.and_then(|settings| settings.warehouse.as_ref());
            one.node = warehouse.map(|warehouse| warehouse.node.clone()).unwrap_or_default();
        }
        reply(ListStockDifferencesResponse { differences })
    }

    async fn count_stock_difference(
        &self,
        request: Request<CountStockDifferenceRequest>,
    ) -> Reply<CountStockDifferenceResponse> {
        let credentials = self.0.credentials(&request)?;
        let CountStockDifferenceRequest { partner, item } = request.into_inner();
        let counted =
            self.partner(&partner).await?.count(Credentials::clone(&credentials), &item).await.map_err(refused)?;
        let by = credentials.caller.principal().clone();
        let subject = format!("{partner} {item}");
        let action = "partner.difference_counted";
        self.0.write(move |connection, _| Ok(audit::record(connection, &by, action, &subject)?)).await?;
        reply(counted)
    }
}
