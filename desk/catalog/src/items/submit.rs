//! Submits a change: reviews its products, stages them in short transactions, and asks for its approvals.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use kit::Desk;
use kit::approvals::{self, Request};
use kit::store::{Connection, Stop, StoreError, audit, columns, params};
use prost::Message as _;
use ring::digest::{SHA256, digest};
use stockmesh_desk_core::items::{Format, Owner, awaited_owners, field, field_path, name_key};
use stockmesh_office_proto::v1::{
    FieldChange, FieldDifference, ProductChange, ProductChangeState, ProductEdit, ProductOutcome, ProductOutcomeState,
    SubmitProductChangeRequest, SubmitProductChangeResponse,
};
use stockmesh_service::access::judge;
use stockmesh_service::clock::now_ms;
use stockmesh_service::principal::Credentials;
use stockmesh_types::{Reason, Reject, RequestId};

use super::plan::{Plan, plan};
use super::{SUBMIT, Settings, changes, history, owners_of, products, publish};

const MAX_PRODUCTS: usize = 100_000;
/// Products of one read, and of one transaction.
const CHUNK: usize = 500;
/// Held while a change is stored in several transactions.
pub(super) const STAGING: &str = "item staging";
const MAX_SHOWN: usize = 100;
const MAX_SHOWN_PROBLEMS: usize = 1_000;
const MAX_SIMILAR: usize = 5;
/// Differences that an approval lists, and the characters of each value.
const MAX_LISTED: usize = 20;
const MAX_LISTED_CHARS: usize = 200;

/// One product of a change. Its messages are encoded, which takes a fraction of the memory.
pub(super) struct StagedRow {
    place: u32,
    product_id: String,
    state: i32,
    edit: Vec<u8>,
    outcome: Vec<u8>,
}

/// The findings about a request's products so far.
pub(super) struct Review {
    credentials: Credentials,
    is_governed: bool,
    skips_problems: bool,
    pub change: ProductChange,
    pub rows: Vec<StagedRow>,
    pub preview: Vec<ProductOutcome>,
    /// Products, SKUs and barcodes that earlier products of the request take, each with its noun.
    claims: BTreeSet<(&'static str, String)>,
    /// The first product of each new name.
    names: BTreeMap<String, String>,
    /// The awaited owners, each with the first differences that they approve.
    awaited: BTreeMap<Owner, Vec<FieldChange>>,
    authors: BTreeSet<String>,
    first_name: String,
}

fn listed(name: &str, difference: &FieldDifference) -> FieldChange {
    let label = field(&difference.field).map_or(String::new(), |field| {
        format!("{} {}", field.label, &difference.field[field.name.len()..]).trim_end().to_owned()
    });
    let subject = if difference.item.is_empty() { name } else { difference.item.as_str() };
    let short = |value: &str| -> String { value.replace('\n', ", ").chars().take(MAX_LISTED_CHARS).collect() };
    FieldChange {
        field: format!("{subject}: {label}"),
        before: short(&difference.before),
        after: short(&difference.after),
    }
}

impl Review {
    pub fn new(
        request: &SubmitProductChangeRequest,
        credentials: &Credentials,
        is_governed: bool,
        now_ms: i64,
    ) -> Result<Self, Reject> {
        if !request.validate_only {
            RequestId::new(&request.request_id).map_err(|reject| reject.field("request_id"))?;
        }
        if !(1..=MAX_PRODUCTS).contains(&request.products.len()) {
            let reason = if request.products.is_empty() { Reason::MissingField } else { Reason::TooManyLines };
            return Err(Reject::new(reason, format!("a change has 1 to {MAX_PRODUCTS} products")).field("products"));
        }
        let requester = credentials.caller.principal().to_string();
        let change = ProductChange {
            change_id: request.request_id.clone(),
            state: ProductChangeState::Preview.into(),
            requester: requester.clone(),
            requested_time_ms: now_ms,
            reason: Format::Text(200).read(&request.reason).map_err(|reject| reject.field("reason"))?,
            from_time_ms: request.from_time_ms.max(now_ms),
            ..ProductChange::default()
        };
        Ok(Self {
            credentials: credentials.clone(),
            is_governed,
            skips_problems: request.skip_problems || request.validate_only,
            change,
            rows: Vec::new(),
            preview: Vec::new(),
            claims: BTreeSet::new(),
            names: BTreeMap::new(),
            awaited: BTreeMap::new(),
            authors: BTreeSet::from([requester]),
            first_name: String::new(),
        })
    }

    /// Plans a product, and refuses it if it clashes with an earlier one of the request.
    fn claim(&mut self, connection: &Connection, edit: &ProductEdit) -> Result<(Plan, Vec<FieldDifference>), Stop> {
        let (plan, differences) = plan(connection, edit)?;
        let is_new = || products::product(connection, &edit.product_id).map(|found| found.is_none());
        let is_current = match edit.base_version {
            None => true,
            Some(0) => is_new()?,
            Some(version) => version == plan.after.version,
        };
        if !is_current {
            let what =
                if edit.base_version == Some(0) { "exists already" } else { "was changed by somebody else meanwhile" };
            return Err(Reject::new(Reason::ItemChanged, format!("{} {what}", edit.product_id))
                .field("base_version")
                .into());
        }
        let mut claims = BTreeMap::new();
        for product in plan.joined.iter().chain([&plan.after]) {
            claims.insert(("product", product.id.clone()), "product_id".to_owned());
        }
        for variant in &plan.after.variants {
            let (item, is_edited) = (&variant.item, |one: &FieldDifference| one.field.contains("barcodes"));
            for sku in [item.as_str(), variant.sku()] {
                claims.insert(("SKU", sku.to_owned()), field_path(item, "item"));
            }
            if !differences.iter().any(|one| one.item == *item && is_edited(one)) {
                continue;
            }
            for code in products::barcodes(variant) {
                let (message, path) = (format!("the barcode {code} is given twice"), field_path(item, "barcodes"));
                if claims.insert(("barcode", code), path.clone()).is_some() {
                    return Err(Reject::new(Reason::CodeInUse, message).field(path).into());
                }
            }
        }
        if let Some(((noun, key), path)) = claims.iter().find(|(claim, _)| self.claims.contains(*claim)) {
            let reject = Reject::new(Reason::DuplicateLine, format!("the {noun} {key} is given twice"));
            return Err(reject.field(path.as_str()).into());
        }
        self.claims.extend(claims.into_keys());
        Ok((plan, differences))
    }

    /// Other products with nearly the same name, in the tables or earlier in the request.
    fn similar(&mut self, connection: &Connection, plan: &Plan) -> Result<Vec<String>, StoreError> {
        let (id, key) = (&plan.after.id, name_key(plan.after.name()));
        if key.is_empty() {
            return Ok(Vec::new());
        }
        let sql = "SELECT product_id FROM item_product WHERE name_key = ?1 AND product_id <> ?2 LIMIT ?3";
        let mut found: Vec<String> = connection.all(sql, params![key, id, MAX_SIMILAR])?;
        found.retain(|other| plan.joined.iter().all(|source| source.id != *other));
        let first = self.names.entry(key).or_insert_with(|| id.clone()).clone();
        if first != *id && !found.contains(&first) && found.len() < MAX_SIMILAR {
            found.push(first);
        }
        Ok(found)
    }

    fn note_approvals(&mut self, name: &str, differences: &[FieldDifference]) {
        let own = owners_of(&self.credentials);
        for difference in differences {
            for owner in awaited_owners(std::slice::from_ref(difference), self.is_governed, &own) {
                let shown = self.awaited.entry(owner).or_default();
                if shown.len() < MAX_LISTED {
                    shown.push(listed(name, difference));
                }
            }
        }
    }

    /// Reviews the request's next product.
    pub fn add(&mut self, connection: &Connection, edit: &ProductEdit) -> Result<(), Stop> {
        let (position, product_id) =
            (self.change.products + self.change.unchanged, edit.product_id.chars().take(100).collect());
        let mut outcome = ProductOutcome { position, product_id, ..ProductOutcome::default() };
        match self.claim(connection, edit) {
            Ok((_, differences)) if differences.is_empty() => {
                self.change.unchanged += 1;
                return Ok(());
            }
            Ok((plan, differences)) => {
                if differences.iter().any(|one| one.field == "name") {
                    outcome.similar_product_ids = self.similar(connection, &plan)?;
                }
                self.note_approvals(plan.after.name(), &differences);
                self.authors.extend(history::draft_writers(connection, &plan.after.id, &differences)?);
                outcome.state = ProductOutcomeState::Pending.into();
                (outcome.name, outcome.differences) = (plan.after.name().to_owned(), differences);
            }
            Err(Stop::Reject(reject)) if self.skips_problems => {
                self.change.refused += 1;
                outcome.state = ProductOutcomeState::Refused.into();
                (outcome.problem, outcome.problem_field) = (reject.message, reject.field);
            }
            Err(Stop::Reject(reject)) => return Err(reject.within(&format!("products[{position}]")).into()),
            Err(fault) => return Err(fault),
        }
        self.change.products += 1;
        if self.first_name.is_empty() {
            self.first_name.clone_from(&outcome.name);
        }
        self.rows.push(StagedRow {
            place: position,
            product_id: outcome.product_id.clone(),
            state: outcome.state,
            edit: if outcome.problem.is_empty() { edit.encode_to_vec() } else { Vec::new() },
            outcome: outcome.encode_to_vec(),
        });
        let is_notable = !outcome.problem.is_empty() || !outcome.similar_product_ids.is_empty();
        if self.preview.len() < MAX_SHOWN + if is_notable { MAX_SHOWN_PROBLEMS } else { 0 } {
            self.preview.push(outcome);
        }
        Ok(())
    }

    /// The change as it was reviewed.
    pub fn summary(&self) -> ProductChange {
        ProductChange {
            awaited_owners: self.awaited.keys().map(|owner| owner.word().to_owned()).collect(),
            authors: self.authors.iter().cloned().collect(),
            ..self.change.clone()
        }
    }

    /// Stores the change without its rows, and returns its number.
    pub fn begin(&self, connection: &Connection, digest: &[u8]) -> Result<i64, Stop> {
        let change = ProductChange { state: ProductChangeState::Staging.into(), ..self.summary() };
        let sql = "INSERT INTO item_change (change_id, digest, state, due_ms, products, body) \
                   VALUES (?1, ?2, ?3, ?4, ?5, ?6) ON CONFLICT DO NOTHING RETURNING number";
        let number: Option<i64> = connection.optional(
            sql,
            params![
                change.change_id,
                digest,
                change.state,
                change.from_time_ms,
                change.products,
                change.encode_to_vec()
            ],
        )?;
        Ok(number.ok_or_else(being_stored)?)
    }

    /// Lets a change go ahead, once all its rows are staged.
    pub fn finish(&self, connection: &Connection, number: i64) -> Result<ProductChange, Stop> {
        let (mut change, by) = (self.summary(), self.credentials.caller.principal());
        if self.is_governed {
            change.authors = history::with_key_holders(connection, &self.authors)?;
        }
        let summary = match change.products - change.refused {
            1 => format!("Change of {}", self.first_name),
            products => format!("Change of {products} products"),
        };
        audit::record(connection, by, "items.submitted", &change.change_id)?;
        for (owner, shown) in &self.awaited {
            let request = Request {
                subject: change.change_id.clone(),
                summary: format!("{summary} ({})", owner.word()),
                link: changes::change_address(&change.change_id),
                changes: shown.clone(),
                reason: change.reason.clone(),
                ..Request::default()
            };
            approvals::request(connection, changes::rules(*owner), &request, by)?;
        }
        change.state = i32::from(match (self.awaited.is_empty(), change.products == change.refused) {
            (false, _) => ProductChangeState::Waiting,
            (true, false) => ProductChangeState::Scheduled,
            (true, true) => ProductChangeState::Done,
        });
        let is_owner = owners_of(&self.credentials).iter().any(|owner| self.awaited.contains_key(owner));
        if is_owner && approvals::approves_alone(connection, by)? {
            changes::approve(connection, &mut change, &self.credentials)?;
        }
        changes::put(connection, number, &change)?;
        Ok(change)
    }
}

pub(super) fn stage(connection: &Connection, number: i64, rows: &[StagedRow]) -> Result<(), StoreError> {
    for StagedRow { place, product_id, state, edit, outcome } in rows {
        connection.insert("item_change_row", columns! { number, place, product_id, state, edit, outcome })?;
    }
    Ok(())
}

fn being_stored() -> Reject {
    Reject::new(Reason::Overloaded, "the same change is being stored: try again")
}

/// The change that this request has made before.
pub(super) fn repeated(
    connection: &Connection,
    change: &ProductChange,
    digest: &[u8],
) -> Result<Option<ProductChange>, Stop> {
    let sql = "SELECT digest, body FROM item_change WHERE change_id = ?1";
    let known: Option<(Vec<u8>, ProductChange)> = connection
        .optional_with(sql, params![change.change_id], |row| Ok((row.get("digest")?, row.message("body")?)))?;
    match known {
        Some((other, known)) if other != digest || known.requester != change.requester => {
            Err(Reject::new(Reason::RequestIdReused, "another change has this id").field("request_id").into())
        }
        // Its desk may have died, and it would then be dropped.
        Some((_, known)) if known.state() == ProductChangeState::Staging => Err(being_stored().into()),
        known => Ok(known.map(|(_, known)| known)),
    }
}

async fn store(desk: Arc<Desk>, mut review: Review, digest: Vec<u8>) -> Result<ProductChange, Reject> {
    let mut rows = std::mem::take(&mut review.rows).into_iter();
    if rows.len() <= CHUNK {
        let whole = move |connection: &Connection| {
            let number = review.begin(connection, &digest)?;
            stage(connection, number, rows.as_slice())?;
            review.finish(connection, number)
        };
        return desk.writer.run(whole).await;
    }
    let lock = desk.lock(STAGING).await?;
    let begin = move |connection: &Connection| Ok((review.begin(connection, &digest)?, review));
    let (number, review) = lock.writer().run(begin).await?;
    while !rows.as_slice().is_empty() {
        let chunk: Vec<StagedRow> = rows.by_ref().take(CHUNK).collect();
        lock.writer().run(move |connection| Ok(stage(connection, number, &chunk)?)).await?;
    }
    lock.writer().run(move |connection| review.finish(connection, number)).await
}

/// Submits a change, or previews it. A small change that need not wait is usually done on return; its products may still be refused then.
///
/// # Errors
/// Unless problems are skipped or only previewed: the first one, with a field such as `products[0].variants[SKU].barcodes`.
pub async fn submit(
    desk: &Arc<Desk>,
    credentials: &Credentials,
    request: SubmitProductChangeRequest,
) -> Result<SubmitProductChangeResponse, Reject> {
    submit_with_author(desk, credentials, request, None).await
}

/// Like [`submit`], for edits that somebody else may have written. `author` (`kind/id`) can't approve them either.
pub async fn submit_with_author(
    desk: &Arc<Desk>,
    credentials: &Credentials,
    request: SubmitProductChangeRequest,
    author: Option<String>,
) -> Result<SubmitProductChangeResponse, Reject> {
    judge(SUBMIT, credentials)?;
    propose(desk, credentials, request, author).await
}

/// Submits for somebody who may have no role in the item master. Their change then waits for the owners of its fields.
pub async fn propose(
    desk: &Arc<Desk>,
    credentials: &Credentials,
    request: SubmitProductChangeRequest,
    author: Option<String>,
) -> Result<SubmitProductChangeResponse, Reject> {
    let mut review = Review::new(&request, credentials, desk.config.get::<Settings>().governed, now_ms())?;
    review.authors.extend(author);
    let digest = digest(&SHA256, &request.encode_to_vec()).as_ref().to_vec();
    if !request.validate_only {
        let (change, digest) = (review.change.clone(), digest.clone());
        if let Some(known) = desk.readers.read(move |connection| repeated(connection, &change, &digest)).await? {
            return Ok(SubmitProductChangeResponse { change: Some(known), preview: Vec::new() });
        }
    }
    let mut edits = request.products.into_iter();
    while !edits.as_slice().is_empty() {
        let chunk: Vec<ProductEdit> = edits.by_ref().take(CHUNK).collect();
        let read = move |connection: &Connection| {
            let mut review = review;
            chunk.iter().try_for_each(|edit| review.add(connection, edit))?;
            Ok(review)
        };
        review = desk.readers.read(read).await?;
    }
    if request.validate_only {
        return Ok(SubmitProductChangeResponse { change: Some(review.summary()), preview: review.preview });
    }
    // A task of its own, so that a caller who hangs up leaves no half-staged change.
    let stored = tokio::spawn(store(Arc::clone(desk), review, digest)).await;
    let change =
        stored.map_err(|_| Reject::new(Reason::ShuttingDown, "the office is restarting: try again in a moment"))??;
    Ok(SubmitProductChangeResponse { change: Some(publish::settle(desk, change).await?), preview: Vec::new() })
}
