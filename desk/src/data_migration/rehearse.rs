//! A rehearsal (dry run): the files are compared with the network, and the services check their documents. Nothing is changed.

use std::collections::{BTreeMap, BTreeSet};

use desk_catalog::items::catalog;
use desk_orders::orders::import::AT_ONCE;
use futures::{StreamExt, stream};
use kit::rpc::Link;
use stockmesh_desk_core::data_migration::{
    Finding, Known, Matter, Missing, Piece, Place, Report, Settings, Source, Step, check, documents, missing, pieces,
    read, totals,
};
use stockmesh_proto::desk::v1::{
    CheckMoveDocumentsRequest, CheckMoveDocumentsResponse, CheckOrdersRequest, CheckOrdersResponse,
    FindMoveRowsRequest, FindMoveRowsResponse, GetCustomerRequest, GetCustomerResponse, GetMoveInRequest,
    GetMoveInResponse, MoveDocument, MoveOutcome, MoveRow, MoveRowState,
};
use stockmesh_service::program::Failure;
use stockmesh_service::status::known_reason;
use stockmesh_types::Reason;

/// End of a finding about a record that exists already.
pub const KEPT: &str = ", and stays as it is";
/// Rows per request.
const ROWS: usize = 1_000;
/// Customers looked up at a time.
const TOGETHER: usize = 16;
/// Documents per request.
const DOCUMENTS: usize = 20;

/// A folder that was rehearsed.
pub struct Rehearsed {
    pub settings: Settings,
    pub report: Report,
    /// Documents that are not booked.
    pub steps: Vec<Step>,
    /// Rows already booked with the same values.
    pub booked: usize,
    /// Rows of the files, by the key under which they are booked.
    pub rows: BTreeMap<String, Vec<Place>>,
    /// The network's state; the default value if it was not queried.
    pub network: GetMoveInResponse,
}

impl Rehearsed {
    /// Whether nothing is wrong, and no total differs.
    pub fn is_right(&self) -> bool {
        self.report.wrong().is_empty() && self.report.differing() == 0
    }
}

async fn known_items(link: &Link, items: Vec<String>) -> Result<Vec<String>, Failure> {
    // The desk's own catalog needs no role that takes orders, which a merchandiser lacks.
    if let Link::Local { desk, .. } = link {
        return Ok(catalog::fresh_names(desk, items.into_iter().collect()).await?.into_keys().collect());
    }
    let mut known = Vec::new();
    for items in items.chunks(AT_ONCE) {
        let request = CheckOrdersRequest { items: items.to_vec(), ..CheckOrdersRequest::default() };
        let unknown = link.ask::<CheckOrdersResponse>("OrderFileService/CheckOrders", &request).await?.unknown_items;
        known.extend(items.iter().filter(|item| !unknown.contains(item)).cloned());
    }
    Ok(known)
}

async fn known(link: &Link, network: &GetMoveInResponse, missing: Missing) -> Result<Known, Failure> {
    let GetMoveInResponse { nodes, accounts, balances, .. } = network.clone();
    let mut known = Known {
        is_asked: true,
        nodes: nodes.into_iter().map(|node| (node.node, node.legal_entity)).collect(),
        accounts,
        balances,
        ..Known::default()
    };
    let Missing { items, customers } = missing;
    known.items.extend(known_items(link, items.into_iter().collect()).await?);
    let find = |customer_id: String| async move {
        let request = GetCustomerRequest { customer_id: customer_id.clone() };
        match link.ask::<GetCustomerResponse>("CustomerService/GetCustomer", &request).await {
            Ok(_) => Ok(Some(customer_id)),
            Err(status) if known_reason(&status) == Some(Reason::UnknownCustomer) => Ok(None),
            Err(status) => Err(Failure::from(status)),
        }
    };
    let mut found = stream::iter(customers).map(find).buffer_unordered(TOGETHER);
    while let Some(customer) = found.next().await {
        known.customers.extend(customer?);
    }
    Ok(known)
}

/// The documents' legal entity: the entity in the settings, or else the network's only entity.
fn entity(settings: &Settings, known: &Known) -> Result<String, Failure> {
    let all: BTreeSet<&String> = known.nodes.values().collect();
    match (settings.entity.as_str(), all.into_iter().collect::<Vec<_>>().as_slice()) {
        ("", [only]) => Ok((*only).clone()),
        ("", []) => Ok(String::new()),
        ("", several) => {
            let several = several.iter().map(|entity| entity.as_str()).collect::<Vec<_>>().join(", ");
            Err(Failure::usage(format!(
                "the network has the legal entities {several}: name one as entity in move-in.toml"
            )))
        }
        (named, _) => Ok(named.to_owned()),
    }
}

/// The unbooked parts, the number of booked parts, and the rows that changed after booking.
async fn unbooked(
    link: &Link,
    move_id: &str,
    pieces: Vec<Piece>,
) -> Result<(Vec<Piece>, usize, Vec<Finding>), Failure> {
    let (mut new, mut booked, mut changed) = (Vec::new(), 0, Vec::new());
    let mut pieces = pieces.into_iter().peekable();
    while pieces.peek().is_some() {
        let some: Vec<Piece> = pieces.by_ref().take(ROWS).collect();
        let rows = some.iter().map(|piece| MoveRow { key: piece.key.clone(), content: piece.content.clone() });
        let request = FindMoveRowsRequest { move_id: move_id.to_owned(), rows: rows.collect() };
        let states = link.ask::<FindMoveRowsResponse>("MoveInService/FindMoveRows", &request).await?.states;
        for (piece, state) in some.into_iter().zip(states) {
            match MoveRowState::try_from(state).unwrap_or_default() {
                MoveRowState::Unspecified | MoveRowState::New => new.push(piece),
                MoveRowState::Booked => booked += 1,
                MoveRowState::Changed => {
                    let message = format!("{} is booked with other values: change it where it stands now", piece.key);
                    let place = piece.places.first().copied();
                    changed.push(Finding { place, matter: Matter::Changed, column: String::new(), message });
                }
            }
        }
    }
    Ok((new, booked, changed))
}

/// The services' findings about documents, attached to the affected rows.
async fn asked(link: &Link, steps: &[Step], places: &BTreeMap<String, Vec<Place>>) -> Result<Vec<Finding>, Failure> {
    let mut found = Vec::new();
    for step in steps {
        // Documents of many rows go alone.
        let is_long = step.documents.iter().any(|document| document.rows.len() > DOCUMENTS);
        let (size, mut left) = (if is_long { 1 } else { DOCUMENTS }, step.documents.as_slice());
        while !left.is_empty() {
            let documents = &left[..size.min(left.len())];
            let request = CheckMoveDocumentsRequest { documents: documents.to_vec() };
            let answer = link.ask::<CheckMoveDocumentsResponse>("MoveInService/CheckMoveDocuments", &request).await?;
            found.extend(answer.outcomes.iter().flat_map(|outcome| findings(outcome, documents, places)));
            left = &left[(answer.checked as usize).clamp(1, documents.len())..];
        }
    }
    Ok(found)
}

fn findings(outcome: &MoveOutcome, documents: &[MoveDocument], places: &BTreeMap<String, Vec<Place>>) -> Vec<Finding> {
    let MoveOutcome { document_id, message, row, kept, .. } = outcome;
    let document = documents.iter().find(|document| document.document_id == *document_id);
    let first = document.and_then(|document| document.rows.first()).map(|row| row.key.as_str()).unwrap_or_default();
    let place = places.get(if row.is_empty() { first } else { row.as_str() }).and_then(|all| all.first()).copied();
    let finding = |matter, message: String| Finding { place, matter, column: String::new(), message };
    let refused = (!message.is_empty()).then(|| finding(Matter::Refused, message.clone()));
    let kept = kept.iter().map(|kept| finding(Matter::Look, format!("{kept}{KEPT}")));
    refused.into_iter().chain(kept).collect()
}

/// Rehearses a folder. Without the network, only the files are checked.
pub async fn rehearse(link: Option<&Link>, mut settings: Settings, sources: Vec<Source>) -> Result<Rehearsed, Failure> {
    let mut network = GetMoveInResponse::default();
    if let Some(link) = link {
        let request = GetMoveInRequest { move_id: settings.name.clone() };
        network = link.ask::<GetMoveInResponse>("MoveInService/GetMoveIn", &request).await?;
        settings.nodes = network.nodes.iter().map(|node| node.node.clone()).collect();
    }
    let read = read(sources, &settings);
    let known = match link {
        Some(link) => known(link, &network, missing(&read.tables)).await?,
        None => Known::default(),
    };
    let entity = entity(&settings, &known)?;
    let (pieces, mut found) = pieces(&read.tables, &settings, &entity, &known.accounts);
    found.extend(check(&read, &settings, &known));
    let (totals, unnamed) = totals(&read.tables, &pieces, &settings, &known);
    found.extend(unnamed);
    let rows: BTreeMap<String, Vec<Place>> =
        pieces.iter().map(|piece| (piece.key.clone(), piece.places.clone())).collect();
    let (mut new, mut booked) = (pieces, 0);
    if let Some(link) = link {
        let changed;
        (new, booked, changed) = unbooked(link, &settings.name, new).await?;
        found.extend(changed);
    }
    let wrong = Report::new(&read, found.clone(), Vec::new()).wrong();
    new.retain(|piece| !piece.places.iter().any(|place| wrong.contains(place)));
    let mut steps = documents(new.clone(), &settings, &entity);
    if let Some(link) = link {
        let asked = asked(link, &steps, &rows).await?;
        let refused: BTreeSet<Place> =
            asked.iter().filter(|finding| finding.matter.is_wrong()).filter_map(|finding| finding.place).collect();
        if !refused.is_empty() {
            new.retain(|piece| !piece.places.iter().any(|place| refused.contains(place)));
            steps = documents(new, &settings, &entity);
        }
        found.extend(asked);
    }
    let report = Report::new(&read, found, totals);
    Ok(Rehearsed { settings, report, steps, booked, rows, network })
}
