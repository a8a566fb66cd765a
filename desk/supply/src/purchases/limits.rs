//! The approval limit and its exchange rates, which only two people can change.

use kit::web::service_client::ServiceClient;
use std::collections::BTreeSet;

pub use desk_catalog::promotions::known_rates;
use desk_catalog::promotions::stock_values;
use kit::Desk;
use kit::approvals::{self, Decision, Kind, Rules};
use kit::store::{Connection, Stop, StoreError, columns, params};
use kit::web::locale::Locale;
use kit::web::service_client::soon;
use prost::Message;
use stockmesh_desk_core::purchases::limits as rules;
use stockmesh_office_proto::v1::{
    ChangePurchaseLimitsRequest, DecidePurchaseLimitsRequest, FieldChange, GetPurchaseLimitsResponse, PurchaseLimits,
};
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::convert::required;
use stockmesh_types::{Currency, Reason, Reject, RequestId, is_person};

use super::Actor;

/// The page of the limits.
pub const ADDRESS: &str = "/purchase-orders/limits";
/// Method that reads them.
pub const GET: &str = "stockmesh.office.v1.PurchaseService/GetPurchaseLimits";
/// Method that requests a change.
pub const CHANGE: &str = "stockmesh.office.v1.PurchaseService/ChangePurchaseLimits";
/// Method that approves it.
pub const DECIDE: &str = "stockmesh.office.v1.PurchaseService/DecidePurchaseLimits";

pub(super) const RULES: Rules = Rules {
    kind: Kind { name: "purchase_limit", read: GET, decide: DECIDE },
    field: "change_id",
    not_pending: Reason::StepTaken,
    rejects_alone: true,
    requested: "purchase_limit.requested",
    approved: "purchase_limit.approved",
    rejected: "purchase_limit.rejected",
};

/// The limits that two people last approved, or else those of the settings.
pub(super) fn in_force(connection: &Connection, actor: &Actor) -> Result<PurchaseLimits, StoreError> {
    let sql = "SELECT body FROM purchase_limit WHERE state = 'approved' ORDER BY id DESC LIMIT 1";
    if let Some(limits) = connection.optional_with(sql, params![], |row| row.message("body"))? {
        return Ok(limits);
    }
    // One person can change the company's currency until it trades, which must not change what the limit is worth.
    let first = connection.optional("SELECT currency_code FROM purchase_commitment ORDER BY id LIMIT 1", params![])?;
    let currency_code: String = first.unwrap_or_else(|| actor.locale.currency().to_owned());
    let unit_minor = Currency::new(&currency_code).map_or(0, |currency| 10_i64.pow(currency.exponent()));
    let limit = Money { currency_code, minor: i64::from(actor.default_limit) * unit_minor };
    Ok(PurchaseLimits { limit: Some(limit), ..PurchaseLimits::default() })
}

/// The limits in force, each as its name and its value in words.
pub async fn in_words(client: &ServiceClient) -> Result<Vec<FieldChange>, Reject> {
    let actor = Actor::of(client);
    let read = move |connection: &Connection| {
        let limits = PurchaseLimits { rates: Vec::new(), ..in_force(connection, &actor)? };
        Ok(differences(&actor.locale, &PurchaseLimits::default(), &limits))
    };
    client.desk.readers.read(read).await
}

/// The limits in force, and the change that waits.
pub fn read(connection: &Connection, actor: &Actor) -> Result<GetPurchaseLimitsResponse, StoreError> {
    let pending =
        connection.optional_with("SELECT * FROM purchase_limit WHERE state = 'pending'", params![], |row| {
            let (change_id, requester) = (row.get("change_id")?, row.get("requester")?);
            Ok(GetPurchaseLimitsResponse { limits: None, pending: Some(row.message("body")?), change_id, requester })
        })?;
    Ok(GetPurchaseLimitsResponse { limits: Some(in_force(connection, actor)?), ..pending.unwrap_or_default() })
}

/// The values that differ, in words.
pub fn differences(locale: &Locale, before: &PurchaseLimits, after: &PurchaseLimits) -> Vec<FieldChange> {
    let limit = |of: &PurchaseLimits| {
        of.limit.as_ref().map(|limit| locale.money(limit.minor, &limit.currency_code)).unwrap_or_default()
    };
    let mut changes = vec![FieldChange { field: "Limit".to_owned(), before: limit(before), after: limit(after) }];
    for code in before.rates.iter().chain(&after.rates).map(|rate| &rate.currency_code).collect::<BTreeSet<_>>() {
        let rate = |of: &PurchaseLimits| {
            let found = of.rates.iter().find(|rate| rate.currency_code == *code).zip(of.limit.as_ref());
            found.map(|(rate, limit)| format!("{} {}", rate.rate, limit.currency_code)).unwrap_or_default()
        };
        changes.push(FieldChange { field: format!("1 {code}"), before: rate(before), after: rate(after) });
    }
    for name in before.buyers.iter().chain(&after.buyers).map(|buyer| &buyer.name).collect::<BTreeSet<_>>() {
        let own = |of: &PurchaseLimits| {
            let found = of.buyers.iter().find(|buyer| buyer.name == *name).zip(of.limit.as_ref());
            found.map(|(buyer, limit)| locale.money(buyer.minor, &limit.currency_code)).unwrap_or_default()
        };
        changes.push(FieldChange { field: format!("Limit of {name}"), before: own(before), after: own(after) });
    }
    changes.retain(|change| change.before != change.after);
    changes
}

/// Requests new limits, in place of any that wait. Returns whether they wait. `may_decide`: the actor has the role to approve.
pub fn change(
    connection: &Connection,
    actor: &Actor,
    request: &ChangePurchaseLimitsRequest,
    may_decide: bool,
) -> Result<bool, Stop> {
    if !is_person(&actor.by) {
        return Err(Reject::new(
            Reason::NotAllowed,
            "only a person can request limits: anybody may hold a system's key",
        )
        .into());
    }
    let change_id = RequestId::new(&request.request_id).map_err(|reject| reject.field("request_id"))?.to_string();
    let (limits, now) = (required(&request.limits, "limits")?, read(connection, actor)?);
    let body = limits.encode_to_vec();
    match connection
        .optional::<Vec<u8>, _>("SELECT body FROM purchase_limit WHERE change_id = ?1", params![change_id])?
    {
        Some(earlier) if earlier == body => return Ok(now.change_id == change_id),
        Some(_) => {
            return Err(Reject::new(Reason::RequestIdReused, "this id has other limits").field("request_id").into());
        }
        None => rules::check(limits).map_err(|reject| reject.within("limits"))?,
    }
    let changes = differences(&actor.locale, &now.limits.unwrap_or_default(), limits);
    if changes.is_empty() {
        return Err(Reject::new(Reason::InvalidValue, "these limits are in force already").field("limits").into());
    }
    if now.pending.is_some() {
        decide(connection, actor, &DecidePurchaseLimitsRequest { change_id: now.change_id, approve: false })?;
    }
    connection
        .insert("purchase_limit", columns! { change_id, state: "pending", requester: actor.by.to_string(), body })?;
    let (summary, link) = ("Approval limit for purchase orders".to_owned(), ADDRESS.to_owned());
    let approval = approvals::Request { subject: change_id.clone(), summary, link, changes, ..Default::default() };
    approvals::request(connection, &RULES, &approval, &actor.by)?;
    let is_alone = may_decide && approvals::approves_alone(connection, &actor.by)?;
    if is_alone {
        decide(connection, actor, &DecidePurchaseLimitsRequest { change_id, approve: true })?;
    }
    Ok(!is_alone)
}

/// Approves or rejects the change that waits.
pub fn decide(connection: &Connection, actor: &Actor, request: &DecidePurchaseLimitsRequest) -> Result<(), Stop> {
    let (decision, state) =
        if request.approve { (Decision::Approve, "approved") } else { (Decision::Reject, "rejected") };
    approvals::decide(connection, &RULES, &request.change_id, decision, &actor.by)?;
    Ok(connection.update("purchase_limit", &["change_id"], columns! { change_id: request.change_id, state })?)
}

/// Gives the actor finance's average costs of some items, and its latest rate of a foreign currency.
pub async fn with_finance(
    desk: &Desk,
    mut actor: Actor,
    currency_code: &str,
    items: BTreeSet<String>,
) -> Result<Actor, Reject> {
    let costs = Box::pin(stock_values(desk, &items, currency_code)).await;
    actor.lacks_costs = costs.is_err();
    actor.stock_values = costs.unwrap_or_default();
    let reader = actor.clone();
    let limits = desk.readers.read(move |connection| Ok(in_force(connection, &reader)?)).await?;
    let own = limits.limit.unwrap_or_default().currency_code;
    if currency_code.is_empty() || own == currency_code || desk.config.finance.is_empty() {
        return Ok(actor);
    }
    let known = soon(known_rates(desk, [currency_code, &own])).await.unwrap_or_default();
    Ok(Actor { market_rate: rules::market_rate(&known, currency_code, &own, actor.today), ..actor })
}
