//! Imports partners' orders, payouts, bank statements and supplier invoices. The formats are the same as for the command `import`.
//!
//! Valid documents are booked. A document that can't be booked, or that differs from the books, waits for a person. So does a file of
//! unknown format. After review, the person has the file booked in their own name, differences included.

use desk_orders::orders;
use kit::store::Connection;
use kit::web::service_client::refusal;
use stockmesh_formats::kept::Kept;
use stockmesh_formats::orders::{Handlings, ShopOrder, State as ShopState};
use stockmesh_formats::{Content, Options, Understood, Unread, read_with_handling};
use stockmesh_imports::{Books, Choices, Fate as BookFate, Found, hold_back, look, take};
use stockmesh_service::Security;
use stockmesh_service::clock::now_ms;
use stockmesh_service::program::Failure;
use stockmesh_service::status::{known_reason, retry_delay};
use stockmesh_types::{Currency, LogTime, Reason, Reject};

use super::Partner;
use super::outcome::{Booked, keep_lines};
use super::settings::Kind;
use super::tables::files::{Fate, File, Line, State};

fn kind_of(content: &Content) -> Kind {
    match content {
        Content::Statements(_) => Kind::Statements,
        Content::Payouts(_) => Kind::Payouts,
        Content::Invoice(_) => Kind::Invoices,
        Content::Orders(_) => Kind::Orders,
    }
}

/// Reads the saved choices. A fault in their file counts against the partner, not against any received file.
pub async fn kept(partner: &Partner) -> Result<Kept, Reject> {
    let Some(path) = partner.settings.kept.clone() else { return Ok(Kept::default()) };
    let wrong = |why: String| Reject::new(Reason::NoAnswer, format!("{}: {why}", path.display()));
    let bytes = tokio::fs::read(&path).await.map_err(|error| wrong(error.to_string()))?;
    Kept::read(bytes).map_err(|fault| wrong(fault.to_string()))
}

/// Books a file. `accept_tests`: a person has seen that it is marked as a test, and wants it booked.
///
/// # Errors
/// A service does not answer: the file is booked later.
pub async fn book(partner: &Partner, file: &File, bytes: Vec<u8>, accept_tests: bool) -> Result<Booked, Reject> {
    let (kept, currency) = (kept(partner).await?, partner.settings.currency.as_deref());
    let mut options = Options::default();
    options.currency = currency.and_then(|code| Currency::new(code).ok());
    options.dates = partner.settings.dates.as_deref().and_then(|order| stockmesh_tables::typed::date_order(order).ok());
    options.pickup_sites.clone_from(&partner.settings.pickup);
    options.on_account.clone_from(&partner.settings.on_account);
    options.accept_tests = accept_tests;
    let with = kept.clone();
    let understood = tokio::task::spawn_blocking(move || read_with_handling(bytes, &with, &options)).await;
    let failed = |error: tokio::task::JoinError| Reject::new(Reason::NoAnswer, format!("it can't be read: {error}"));
    let (Understood { format, content, mut notes }, handlings) = match understood.map_err(failed)? {
        Ok(understood) => understood,
        Err(Unread::Unknown(fault)) => return Ok(Booked::new(State::Waiting, "", fault.to_string())),
        Err(Unread::Wrong(faults)) => return Ok(Booked::new(State::Refused, "", faults.to_string())),
    };
    let kind = kind_of(&content);
    if !partner.settings.kinds.contains(&kind) {
        let why = format!("it has {format}, and this folder may not bring {}", kind.word());
        return Ok(Booked::new(State::Refused, &format, why));
    }
    let lines = match content {
        Content::Orders(orders) => place(partner, file, orders, handlings).await?,
        other => enter(partner, file, &kept, other, &mut notes).await?,
    };
    let mut booked = keep_lines(partner, file, &format, lines).await?;
    if booked.why.is_empty() {
        booked.why = notes.join("; ");
    }
    Ok(booked)
}

async fn place(
    partner: &Partner,
    file: &File,
    orders: Vec<ShopOrder>,
    mut handlings: Handlings,
) -> Result<Vec<Line>, Reject> {
    let credentials = partner.credentials(file).await?;
    let today = LogTime(now_ms()).date();
    let mut lines = Vec::with_capacity(orders.len());
    for order in orders {
        let line = |fate, why: String| Line { place: order.line, about: format!("order {}", order.id), fate, why };
        let handling = handlings.remove(&order.id).unwrap_or_default();
        if let Some(why) = orders::import::comparison::called_off(&order.state) {
            let order_id = order.id.clone();
            let read = move |connection: &Connection| Ok(desk_base::order_facts::is_open(connection, &order_id)?);
            match partner.desk.readers.read(read).await? {
                Some(true) => lines.push(line(Fate::Waiting, why)),
                Some(false) => lines.push(line(Fate::There, String::new())),
                None => {}
            }
        }
        let request = match &order.state {
            // A later file has unpaid ones as paid.
            ShopState::History(_) | ShopState::Unpaid => continue,
            ShopState::Wrong(fault) => Err(fault.to_string()),
            ShopState::Open => orders::import::conversion::handled(&order, &handling, &partner.settings.channel, today),
        };
        let request = match request {
            Ok(request) => request,
            Err(why) => {
                lines.push(line(Fate::Waiting, why));
                continue;
            }
        };
        let notes = orders::import::conversion::notes(&handling, &request).join("; ");
        let placed = match orders::import::check_address(&partner.desk, &credentials, &request, true).await {
            Ok(()) => orders::place(&partner.desk, &credentials, request).await,
            Err(status) => Err(status),
        };
        lines.push(match placed {
            Ok(answer) if answer.already_placed => line(Fate::There, String::new()),
            Ok(_) => line(Fate::Booked, notes),
            Err(status) if known_reason(&status).is_some_and(|reason| retry_delay(reason).is_none()) => {
                line(Fate::Waiting, status.message().to_owned())
            }
            Err(status) => return Err(refusal(&status)),
        });
    }
    Ok(lines)
}

async fn books(partner: &Partner, file: &File) -> Result<Books, Reject> {
    let credentials = partner.credentials(file).await?;
    let principal = credentials.caller.principal();
    let books = Books::new(partner.desk.finance.clone(), principal.id.clone());
    // Nobody is authenticated: finance takes the name.
    if matches!(partner.desk.security, Security::InsecureDev) {
        return Ok(books);
    }
    let token = partner.desk.token_of(principal).map(|token| token.to_string()).unwrap_or_default();
    Ok(books.asked_by(credentials, token))
}

async fn enter(
    partner: &Partner,
    file: &File,
    kept: &Kept,
    content: Content,
    notes: &mut Vec<String>,
) -> Result<Vec<Line>, Reject> {
    let late = |failure: Failure| match failure {
        Failure::Status(status) => refusal(&status),
        other => Reject::new(Reason::NoAnswer, other.to_string()),
    };
    let books = books(partner, file).await?;
    let mut all = look(&books, &Choices::default(), kept, content).await.map_err(late)?;
    hold_back(&mut all, notes, |_| file.is_asked());
    let mut lines = Vec::with_capacity(all.len());
    for (found, place) in all.iter_mut().zip(1_u64..) {
        // Somebody has looked at it.
        let may_differ = file.is_asked();
        if !found.differs || may_differ {
            take(&books, found).await.map_err(late)?;
        }
        lines.push(line(found, place));
    }
    Ok(lines)
}

fn line(found: &Found, place: u64) -> Line {
    let named = if found.id.is_empty() { &found.of } else { &found.id };
    let notes = || found.notes.join("; ");
    let (fate, why) = match &found.fate {
        BookFate::New => (Fate::Waiting, format!("look at it before it is booked: {}", notes())),
        BookFate::There => (Fate::There, String::new()),
        BookFate::Taken => (Fate::Booked, notes()),
        BookFate::Wrong(why) => (Fate::Waiting, why.clone()),
    };
    Line { place, about: named.clone(), fate, why }
}
