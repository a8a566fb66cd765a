//! Changes of the price list: previewed, applied at once, or kept until a second person decides.

use futures::future::BoxFuture;
use std::sync::Arc;
use stockmesh_pricing::Price;

use kit::Desk;
use kit::approvals::{self, Decision};
use kit::store::{Connection, Stop, StoreError, audit, decode};
use stockmesh_desk_core::prices::{ApprovedPrices, Changed, MOST, Wanted, change as put_into, needs_second};
use stockmesh_pricing::Scope;
use stockmesh_proto::desk::v1::{ChangePricesRequest, ChangePricesResponse, PriceChange, PriceChangeState, PriceFault};
use stockmesh_service::clock::now_ms;
use stockmesh_service::principal::Credentials;
use stockmesh_types::{BusinessDate, Principal, Reason, Reject, RequestId};

use super::approval::{RULES, request_of};
use super::{Settings, catalog, doubts, holds, tables, tax_differences, texts, today};

/// Maximum differences in a response.
pub const SHOWN: usize = 200;
/// Maximum length of a reason, in characters.
const MAX_REASON: usize = 200;

/// A resource that promotions provide: whether setting and withdrawing these prices takes a started promotion below the minimum margin.
pub struct MarginCheck(pub fn(&Desk, Vec<Price>, Vec<Price>) -> Undercut<'_>);
type Undercut<'a> = BoxFuture<'a, Result<bool, Reject>>;

/// Writes each changed price to the audit log, under its item.
fn log(connection: &Connection, by: &Principal, changed: &[Changed]) -> Result<(), StoreError> {
    let (time_ms, by) = (now_ms(), by.to_string());
    for one in changed {
        let item = one.after.as_ref().or(one.before.as_ref()).map_or("", |price| price.item.as_str());
        let Some(mut change) = super::approval::field_change(&one.into()) else { continue };
        change.field = change.field.replacen(item, "price", 1);
        audit::record_values(connection, time_ms, &by, "price.changed", item, &[change])?;
    }
    Ok(())
}

fn check(request: &ChangePricesRequest) -> Result<(), Reject> {
    let ChangePricesRequest { request_id, reason, prices, withdrawn, check_only, .. } = request;
    if !check_only {
        RequestId::new(request_id).map_err(|reject| reject.field("request_id"))?;
    }
    if reason.chars().count() > MAX_REASON || reason.chars().any(char::is_control) {
        let message = format!("the reason has more than {MAX_REASON} characters, or some that are not shown");
        return Err(Reject::new(Reason::TextTooLong, message).field("reason"));
    }
    match prices.len() + withdrawn.len() {
        0 => Err(Reject::new(Reason::MissingField, "name prices to set or to withdraw").field("prices")),
        count if count > MOST => {
            let message = format!("{count} prices, and a change has at most {MOST}");
            Err(Reject::new(Reason::TooManyLines, message).field("prices"))
        }
        _ => Ok(()),
    }
}

/// The request field of a price, given its index among all the request's prices.
fn field(request: &ChangePricesRequest, at: usize) -> String {
    match at.checked_sub(request.prices.len()) {
        None => format!("prices[{at}]"),
        Some(at) => format!("withdrawn[{at}]"),
    }
}

/// The API view of a change.
fn told(request: &ChangePricesRequest, by: &Principal, state: PriceChangeState, changed: &[Changed]) -> PriceChange {
    let count = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
    PriceChange {
        change_id: request.request_id.clone(),
        state: state.into(),
        by: by.to_string(),
        time_ms: now_ms(),
        reason: request.reason.trim().to_owned(),
        differing: count(changed.len()),
        unchanged: count((request.prices.len() + request.withdrawn.len()).saturating_sub(changed.len())),
        differences: changed.iter().take(SHOWN).map(Into::into).collect(),
        ..PriceChange::default()
    }
}

/// Prices that a change would change now, and the approved prices of its items.
fn look(connection: &Connection, wanted: &Wanted) -> Result<(Vec<Changed>, ApprovedPrices), StoreError> {
    let approved = tables::approved_of(connection, wanted.items())?;
    Ok((put_into(&mut tables::list_of(connection, wanted.items())?, &approved, wanted), approved))
}

/// Index of a withdrawn price that is not in the list.
fn gone(connection: &Connection, wanted: &Wanted) -> Result<Option<usize>, StoreError> {
    let list = tables::list_of(connection, wanted.withdrawn.iter().map(|price| price.item.as_str()))?;
    let is_gone = |price: &Price| !list.of_item(&price.item).iter().any(|known| known.is_same(price));
    Ok(wanted.withdrawn.iter().position(is_gone))
}

/// Refuses to withdraw a price that does not exist.
fn check_withdrawn(connection: &Connection, wanted: &Wanted) -> Result<(), Stop> {
    match gone(connection, wanted)? {
        None => Ok(()),
        Some(at) => {
            let message =
                format!("the list has no price of {} for this channel, currency and days", wanted.withdrawn[at].item);
            Err(Reject::new(Reason::UnknownPrice, message).field(format!("withdrawn[{at}]")).into())
        }
    }
}

/// Makes a change, or keeps it for a second person. `doubt`: why it waits whatever its size.
pub(super) fn take(
    connection: &Connection,
    request: &ChangePricesRequest,
    wanted: &Wanted,
    by: &Principal,
    limit_ppm: Option<u32>,
    doubt: Option<&str>,
) -> Result<PriceChange, Stop> {
    if let Some(known) = tables::find(connection, &request.request_id)? {
        if known.digest != tables::digest_of(request) || known.change.by != by.to_string() {
            let message = format!("change {} was another one", request.request_id);
            return Err(Reject::new(Reason::RequestIdReused, message).field("request_id").into());
        }
        return Ok(whole(connection, known.number, known.change)?);
    }
    check_withdrawn(connection, wanted)?;
    let (changed, approved) = look(connection, wanted)?;
    let waits = doubt.is_some() || needs_second(&changed, limit_ppm);
    let state = if waits { PriceChangeState::Waiting } else { PriceChangeState::Done };
    let change = told(request, by, state, &changed);
    // The history has the differences of a change that is done.
    let kept = if waits { change.clone() } else { PriceChange { differences: Vec::new(), ..change.clone() } };
    // Withdrawn prices keep their days: without a first day they would be others on the day of the approval.
    let waiting = waits.then(|| ChangePricesRequest {
        withdrawn: wanted.withdrawn.iter().map(Into::into).collect(),
        ..request.clone()
    });
    let number = tables::add(connection, &kept, &tables::digest_of(request), waiting.as_ref())?;
    if waits {
        let mut approval = request_of(&change, tables::version(connection)?);
        if let Some(doubt) = doubt {
            approval.summary = format!("{}: {doubt}", approval.summary);
        }
        approvals::request(connection, &RULES, &approval, by)?;
    } else {
        tables::put(connection, number, &changed)?;
        // Without a limit every change counts as approved, so a limit that is set later starts from the list of that day.
        let is_first = |one: &Changed| one.after.as_ref().is_some_and(|price| approved.is_first(price));
        tables::approve(connection, changed.iter().filter(|one| limit_ppm.is_none() || is_first(one)))?;
        holds::look_again(connection)?;
        let summary = format!("Change of {}", texts::prices(change.differing));
        let values: [(&str, &dyn std::fmt::Display, &dyn std::fmt::Display); 2] =
            [(audit::SUMMARY, &"", &summary), ("reason", &"", &change.reason)];
        audit::record_changes(connection, by, "prices.changed", &request.request_id, &values)?;
        log(connection, by, &changed)?;
    }
    Ok(change)
}

/// A change with its differences.
pub(super) fn whole(connection: &Connection, number: i64, change: PriceChange) -> Result<PriceChange, StoreError> {
    if change.state() != PriceChangeState::Done {
        return Ok(change);
    }
    Ok(PriceChange { differences: tables::differences(connection, number, SHOWN)?, ..change })
}

/// Why a change waits whatever its size.
async fn find_doubt(desk: &Desk, wanted: &Wanted, by: &Principal, limit_ppm: u32) -> Result<Option<String>, Reject> {
    // Otherwise a promotion could pass its check at a price that is then taken back.
    let check_margins = desk.get::<MarginCheck>().0;
    if check_margins(desk, wanted.prices.clone(), wanted.withdrawn.clone()).await? {
        return Ok(Some("a promotion would fall below the minimum margin".to_owned()));
    }
    let (wanted, by) = (wanted.clone(), by.clone());
    // An owner who decides alone would approve it anyway, so needs no answer from finance.
    let read = move |connection: &Connection| {
        Ok(if approvals::approves_alone(connection, &by)? { None } else { Some(look(connection, &wanted)?) })
    };
    let Some((changed, approved)) = desk.readers.read(read).await? else { return Ok(None) };
    doubts::find(desk, &changed, &approved, limit_ppm).await
}

/// The SKU of an item that a request would take below its cost.
pub(super) async fn below_cost(desk: &Desk, request: &ChangePricesRequest) -> Result<Option<String>, Reject> {
    let (wanted, _) = Wanted::read(request, today(desk));
    let (changed, _) = desk.readers.read(move |connection: &Connection| Ok(look(connection, &wanted)?)).await?;
    doubts::below_cost(desk, &changed).await
}

/// Changes the list, or says what a change would do.
///
/// # Errors
/// The request's first fault, unless the request is only a check; [`Reason::NoAnswer`] while the catalog is unreachable.
pub async fn change(
    desk: &Arc<Desk>,
    credentials: &Credentials,
    mut request: ChangePricesRequest,
) -> Result<ChangePricesResponse, Reject> {
    check(&request)?;
    let skus = request.prices.iter_mut().chain(&mut request.withdrawn).map(|price| &mut price.item).collect();
    crate::items::catalog::resolve_skus(desk, skus).await?;
    let (wanted, mut faults) = Wanted::read(&request, today(desk));
    let unknown = catalog::unknown(desk, credentials, wanted.items()).await?;
    if !unknown.is_empty() {
        let given = request.prices.iter().chain(&request.withdrawn).enumerate();
        let wrong = given.filter(|(_, price)| unknown.contains(&price.item)).map(|(at, price)| {
            let message = format!("item {} is not in the catalog", price.item);
            (at, Reject::new(Reason::UnknownItem, message).field("item"))
        });
        faults.extend(wrong);
        faults.sort_by_key(|(at, _)| *at);
    }
    let by = credentials.caller.principal().clone();
    if request.check_only {
        let look = move |connection: &Connection| {
            let (changed, _) = look(connection, &wanted)?;
            Ok(told(&request, &by, PriceChangeState::Draft, &changed))
        };
        let change = Some(desk.readers.read(look).await?);
        let fault = |(at, reject): (usize, Reject)| PriceFault {
            at: u32::try_from(at).unwrap_or(u32::MAX),
            message: reject.message,
        };
        return Ok(ChangePricesResponse { change, faults: faults.into_iter().map(fault).collect() });
    }
    if let Some((at, reject)) = faults.into_iter().next() {
        return Err(reject.within(&field(&request, at)));
    }
    let limit_ppm = desk.config.get::<Settings>().limit_ppm();
    let today = today(desk);
    let doubt = match limit_ppm {
        Some(limit_ppm) => Box::pin(find_doubt(desk, &wanted, &by, limit_ppm)).await?,
        None => None,
    };
    let rated: Vec<_> = wanted.prices.iter().filter(|price| price.tax_ppm.is_some()).cloned().collect();
    let rated = Box::pin(tax_differences::new_rates(desk, rated)).await?;
    let take = move |connection: &Connection| {
        let change = take(connection, &request, &wanted, &by, limit_ppm, doubt.as_deref())?;
        if change.state() == PriceChangeState::Waiting && approvals::approves_alone(connection, &by)? {
            return decide(connection, &change.change_id, true, &by, today);
        }
        Ok(change)
    };
    let change = desk.writer.run(take).await?;
    // The prices are saved, and a class that did not follow is on Today.
    if let Err(reject) = Box::pin(tax_differences::follow_rates(desk, credentials, rated)).await {
        tracing::info!(change = change.change_id, why = reject.message, "tax classes do not follow the prices' rates");
    }
    Ok(ChangePricesResponse { change: Some(change), faults: Vec::new() })
}

/// Re-reads a pending change. Prices without a first day begin today.
///
/// # Errors
/// [`Reason::PriceChangeOutdated`]: a part of it would be lost.
fn read_again(connection: &Connection, kept: &[u8], today: BusinessDate) -> Result<Wanted, Stop> {
    let request: ChangePricesRequest = decode(kept)?;
    let outdated = |at: usize, why: &str| {
        let message = format!("{}: {why}. Reject the change, and ask for it anew", field(&request, at));
        Reject::new(Reason::PriceChangeOutdated, message).field("change_id")
    };
    let (wanted, faults) = Wanted::read(&request, today);
    if let Some((at, reject)) = faults.first() {
        return Err(outdated(*at, &reject.message).into());
    }
    let is_over = |price: &Price| price.period.until.is_some_and(|until| until < today);
    if let Some(at) = wanted.prices.iter().position(is_over) {
        return Err(outdated(at, &format!("the last day of {} is over", wanted.prices[at].item)).into());
    }
    match gone(connection, &wanted)? {
        None => Ok(wanted),
        Some(at) => {
            let why = format!("the list no longer has this price of {}", wanted.withdrawn[at].item);
            Err(outdated(request.prices.len() + at, &why).into())
        }
    }
}

/// An item among a waiting change's listed differences whose price has changed since the request.
pub(super) fn outdated_item(connection: &Connection, change: &PriceChange) -> Result<Option<String>, StoreError> {
    let prices = change.differences.iter().filter_map(|one| one.after.as_ref().or(one.before.as_ref()));
    let scoped: Vec<_> = prices.map(|price| (price, Scope::from(price).key())).collect();
    let prices =
        scoped.iter().map(|(price, scope)| (price.item.as_str(), scope.as_str(), price.currency_code.as_str()));
    Ok(tables::changed_since(connection, RULES.kind.name, &change.change_id, prices)?.map(str::to_owned))
}

/// Approves a pending change as the second person, or rejects it. Its requester may reject it too.
pub(super) fn decide(
    connection: &Connection,
    change_id: &str,
    approve: bool,
    by: &Principal,
    today: BusinessDate,
) -> Result<PriceChange, Stop> {
    let known = tables::find(connection, change_id)?.ok_or_else(|| {
        Reject::new(Reason::UnknownPriceChange, format!("there is no change {change_id:?} of prices"))
            .field("change_id")
    })?;
    let mut change = PriceChange { decided_by: by.to_string(), decided_time_ms: now_ms(), ..known.change };
    if !approve {
        approvals::decide(connection, &RULES, change_id, Decision::Reject, by)?;
        change.state = PriceChangeState::Rejected.into();
        tables::decide(connection, &change)?;
        return Ok(change);
    }
    approvals::check(connection, &RULES, change_id, Decision::Approve, by)?;
    let wanted = read_again(connection, &known.request, today)?;
    let prices = wanted.prices.iter().chain(&wanted.withdrawn);
    let prices = prices.map(|price| (price.item.as_str(), price.channel.as_str(), price.currency.code()));
    if let Some(item) = tables::changed_since(connection, RULES.kind.name, change_id, prices)? {
        return Err(Reject::new(Reason::PriceChangeOutdated, texts::outdated(item)).field("change_id").into());
    }
    let (changed, _) = look(connection, &wanted)?;
    approvals::decide(connection, &RULES, change_id, Decision::Approve, by)?;
    tables::put(connection, known.number, &changed)?;
    log(connection, by, &changed)?;
    tables::approve(connection, &changed)?;
    change.state = PriceChangeState::Done.into();
    change.differing = u32::try_from(changed.len()).unwrap_or(u32::MAX);
    change.differences.clear();
    tables::decide(connection, &change)?;
    holds::look_again(connection)?;
    Ok(whole(connection, known.number, change)?)
}
