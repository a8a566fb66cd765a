//! Reads and changes promotions and their codes. Every plan passes the margin check here before it comes into force.

use desk_base::sites;
use kit::Desk;
use kit::approvals::Request;
use kit::store::{Connection, Row};
use kit::web::locale::percent;
use kit::web::service_client::ServiceClient;
use kit::web::{Batch, Selection, country_name};
use stockmesh_desk_core::promotions::{check_plan, days_of, stays_within, wrong_state};
use stockmesh_office_proto::v1::{
    self as wire, DiscountCode, FieldChange, PromotionAction, PromotionRecord, PromotionState as State,
};
use stockmesh_pricing::promotions::{Level, Rule};
use stockmesh_pricing::scope::check_group;
use stockmesh_proto::common::v1::Money;
use stockmesh_service::page::page_size;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reject, RequestId, invalid};

use super::{margins, targets, watch};
use crate::items::catalog;
use crate::prices;
use crate::promotions::changes::{self, Actor, Clearance};
use crate::promotions::{DECIDE, budgets, codes, records};

/// Margins that an approval lists.
const MAX_FINDINGS: usize = 20;

/// Held from a margin check until its plan is stored. Two offers that start at once would otherwise miss each other.
const LOCK: &str = "promotions";

fn actor(client: &ServiceClient) -> Actor {
    Actor {
        by: client.credentials().caller.principal().clone(),
        may_decide: client.may(DECIDE),
        locale: client.desk.locale(),
    }
}

pub async fn record(desk: &Desk, promotion_id: &str) -> Result<PromotionRecord, Reject> {
    let id = promotion_id.to_owned();
    desk.readers.read(move |connection| Ok(records::get(connection, &id)?.record)).await
}

pub async fn list(
    client: &ServiceClient,
    request: wire::ListPromotionsRequest,
) -> Result<wire::ListPromotionsResponse, Reject> {
    let state = request.state();
    let selection = Selection::sorted_page(("created_ms", true), page_size(request.page_size)?, request.page_token);
    let batch = client.desk.readers.read(move |connection| records::select(connection, &selection, state)).await?;
    Ok(wire::ListPromotionsResponse { promotions: batch.rows, next_page_token: batch.next_page_token })
}

pub async fn get(
    client: &ServiceClient,
    request: wire::GetPromotionRequest,
) -> Result<wire::GetPromotionResponse, Reject> {
    let read = move |connection: &Connection| {
        let promotion = Some(records::get(connection, &request.promotion_id)?.record);
        let budgets::Status { spent_minor, reserved_minor, lent_minor, uses, .. } =
            budgets::status(connection, &request.promotion_id)?;
        Ok(wire::GetPromotionResponse { promotion, spent_minor, reserved_minor, lent_minor, uses })
    };
    client.desk.readers.read(read).await
}

async fn clearance(desk: &Desk, rule: Rule, budget_minor: i64) -> Result<Clearance, Reject> {
    let (name, currency_code) = (rule.terms().name.clone(), rule.terms().currency_code.clone());
    let amount = (budget_minor > 0).then_some(Money { currency_code, minor: budget_minor });
    // A parcel's cost is not known before its order, so no margin can clear such an offer.
    if rule.level() == Level::Delivery {
        let summary = format!("Promotion {name}: {} off delivery", percent(rule.terms().percent_ppm.into(), 1_000_000));
        return Ok(Clearance::Low(Box::new(Request { summary, amount, ..Default::default() })));
    }
    let wire::GetPromotionMarginsResponse { margins, minimum_percent, checked, low, .. } =
        margins::check(desk, rule).await?;
    if low == 0 {
        return Ok(Clearance::Passed);
    }
    let shown =
        |ppm: Option<i64>, otherwise: &str| ppm.map_or_else(|| otherwise.to_owned(), |ppm| percent(ppm, 1_000_000));
    let changes = margins.iter().filter(|row| row.is_low).take(MAX_FINDINGS).map(|row| FieldChange {
        field: format!("Margin of {}", row.item),
        before: shown(row.regular_margin_ppm, "cost unknown"),
        after: shown(row.margin_ppm, "free"),
    });
    Ok(Clearance::Low(Box::new(Request {
        summary: format!("Promotion {name}: {low} of {checked} items below the {minimum_percent}% minimum margin"),
        changes: changes.collect(),
        amount,
        ..Default::default()
    })))
}

/// Refuses new codes for a started promotion that needs approval: its approver agreed to those that it had.
async fn check_new_codes(client: &ServiceClient, record: &PromotionRecord) -> Result<(), Reject> {
    if client.decides_alone() || !matches!(record.state(), State::Scheduled | State::Running | State::Paused) {
        return Ok(());
    }
    let rule = Rule::read(&records::rule_of(record))?;
    if matches!(clearance(&client.desk, rule, 0).await?, Clearance::Low(_)) {
        let message = "this promotion reduces delivery or is below the minimum margin, so new codes need approval: duplicate it, add them to the copy, and submit that";
        return Err(invalid("code", message));
    }
    Ok(())
}

/// Brings Today up to date. If it fails, the hourly check does.
async fn check_again(desk: &Desk, record: &PromotionRecord) {
    let _ = Box::pin(watch::check(desk, Some(&record.promotion_id))).await;
}

pub async fn save(
    client: &ServiceClient,
    mut request: wire::SavePromotionRequest,
) -> Result<wire::SavePromotionResponse, Reject> {
    let (desk, actor) = (&client.desk, actor(client));
    RequestId::new(&request.request_id).map_err(|reject| reject.field("request_id"))?;
    let plan = request.plan.get_or_insert_default();
    if let Some(rule) = &mut plan.rule {
        margins::normalise(rule);
        if rule.promotion_id.is_empty() {
            rule.promotion_id.clone_from(&request.request_id);
        }
    }
    let (rule, budget_minor) = (check_plan(plan).map_err(|reject| reject.within("plan"))?, plan.budget_minor);
    let terms = rule.terms().clone();
    terms
        .customer_groups
        .iter()
        .try_for_each(|group| check_group(group))
        .map_err(|reject| reject.field("plan.rule.customer_groups"))?;
    for country in &terms.countries {
        country_name(country).map_err(|reject| reject.field("plan.rule.countries"))?;
    }
    for site in &terms.sites {
        sites::known(desk, site).await.map_err(|reject| reject.field("plan.rule.sites"))?;
    }
    catalog::fetch_new(desk).await;
    let read = move |connection: &Connection| {
        targets::check_names(connection, &terms)?;
        let old = records::find(connection, &terms.promotion_id)?.map(|stored| stored.record);
        Ok((old, watch::is_low(connection, &terms.promotion_id)?))
    };
    let (old, has_fallen) = desk.readers.read(read).await.map_err(|reject| reject.within("plan.rule"))?;
    let state = old.as_ref().map_or(State::Draft, PromotionRecord::state);
    // The writer refuses any other version than the one that is compared here.
    let old = old.filter(|old| old.version == request.expected_version);
    if let Some(old) = &old
        && !request.code.is_empty()
    {
        Box::pin(check_new_codes(client, old)).await?;
    }
    let old_plan = old.and_then(|old| old.plan);
    let is_within = old_plan.is_some_and(|old| stays_within(&old, plan) && !(has_fallen && old == *plan));
    let lock = desk.lock(LOCK).await?;
    let clearance = match state {
        State::Ended => return Err(wrong_state(state)),
        State::Draft | State::Waiting if !request.start => Clearance::Unchecked,
        _ if days_of(rule.terms()).end <= prices::today(desk).days() => {
            return Err(invalid("plan.rule.until_date", "the last day has passed"));
        }
        State::Scheduled | State::Running | State::Paused if is_within => Clearance::Passed,
        _ => clearance(desk, rule, budget_minor).await?,
    };
    let saved = lock.writer().run(move |connection| changes::save(connection, &actor, request, clearance)).await?;
    if has_fallen {
        check_again(desk, &saved).await;
    }
    Ok(wire::SavePromotionResponse { promotion: Some(saved) })
}

pub async fn change_state(
    client: &ServiceClient,
    request: wire::ChangePromotionStateRequest,
) -> Result<wire::ChangePromotionStateResponse, Reject> {
    let (action, actor, record) = (request.action(), actor(client), record(&client.desk, &request.promotion_id).await?);
    let promotion = match (action, record.state()) {
        (PromotionAction::Start, State::Draft) => {
            let (request_id, plan, expected_version) = (new_request_id(), record.plan, record.version);
            save(
                client,
                wire::SavePromotionRequest { request_id, plan, expected_version, start: true, code: String::new() },
            )
            .await?
            .promotion
        }
        (PromotionAction::Start, State::Waiting | State::Scheduled | State::Running) => Some(record),
        _ => {
            client
                .desk
                .writer
                .run(move |connection| changes::step(connection, &actor, &request.promotion_id, action))
                .await?
        }
    };
    Ok(wire::ChangePromotionStateResponse { promotion })
}

pub async fn decide(
    client: &ServiceClient,
    request: wire::DecidePromotionRequest,
) -> Result<wire::DecidePromotionResponse, Reject> {
    let (actor, lock) = (actor(client), client.desk.lock(LOCK).await?);
    let id = request.promotion_id.clone();
    let waiting = client.desk.readers.read(move |connection| Ok(records::get(connection, &id)?.record.waiting)).await?;
    let mut findings = None;
    // Prices, costs or other promotions may have changed since the approver's figures were made.
    if let Some(plan) = waiting.filter(|_| request.approve) {
        let rule = Rule::read(&plan.rule.unwrap_or_default())?;
        if let Clearance::Low(low) = clearance(&client.desk, rule, plan.budget_minor).await? {
            findings = Some(*low);
        }
    }
    let decide = move |connection: &Connection| changes::decide_as_seen(connection, &actor, &request, findings);
    let decided = lock.writer().run(decide).await??;
    check_again(&client.desk, &decided).await;
    Ok(wire::DecidePromotionResponse { promotion: Some(decided) })
}

pub async fn add_codes(
    client: &ServiceClient,
    request: wire::AddDiscountCodesRequest,
) -> Result<wire::AddDiscountCodesResponse, Reject> {
    // An approval between the check and the write would let the codes in unseen.
    let (actor, lock) = (actor(client), client.desk.lock(LOCK).await?);
    let promotion = record(&client.desk, &request.promotion_id).await?;
    Box::pin(check_new_codes(client, &promotion)).await?;
    let batch = lock.writer().run(move |connection| changes::add_codes(connection, &actor, &request)).await?;
    Ok(wire::AddDiscountCodesResponse { batch })
}

pub async fn withdraw_code(
    client: &ServiceClient,
    request: wire::WithdrawDiscountCodeRequest,
) -> Result<wire::WithdrawDiscountCodeResponse, Reject> {
    let by = actor(client).by;
    client
        .desk
        .writer
        .run(move |connection| codes::withdraw(connection, &by, &request.promotion_id, &request.code))
        .await?;
    Ok(wire::WithdrawDiscountCodeResponse {})
}

/// A page of a promotion's codes. Batch 0 stands for all.
pub async fn select_codes(
    desk: &Desk,
    selection: Selection,
    promotion_id: &str,
    batch: i64,
) -> Result<Batch<DiscountCode>, Reject> {
    let selection = selection.and("promotion_id = ?", &promotion_id);
    let read = move |connection: &Connection| {
        let read = |row: &Row<'_>| {
            let (code, max_uses): (String, Option<i64>) = (row.get("code")?, row.get("uses")?);
            let (is_withdrawn, batch) = (row.get("is_withdrawn")?, row.get("batch")?);
            Ok([DiscountCode { code, max_uses: max_uses.unwrap_or(0), uses: 0, is_withdrawn, batch }])
        };
        // The key of the pages is the rest of the index.
        let mut page = match batch {
            0 => selection.select(connection, "promotion_code", &["batch", "code"], read),
            _ => selection.and("batch = ?", &batch).select(connection, "promotion_code", &["code"], read),
        }?;
        let codes: Vec<&str> = page.rows.iter().map(|row| row.code.as_str()).collect();
        let uses = budgets::code_uses(connection, &codes)?;
        page.rows.iter_mut().zip(uses).for_each(|(row, uses)| row.uses = uses);
        Ok(page)
    };
    desk.readers.read(read).await
}

pub async fn list_codes(
    client: &ServiceClient,
    request: wire::ListDiscountCodesRequest,
) -> Result<wire::ListDiscountCodesResponse, Reject> {
    record(&client.desk, &request.promotion_id).await?;
    let sort = if request.batch == 0 { "batch" } else { "code" };
    let selection = Selection::sorted_page((sort, false), page_size(request.page_size)?, request.page_token);
    let page = select_codes(&client.desk, selection, &request.promotion_id, request.batch).await?;
    Ok(wire::ListDiscountCodesResponse { codes: page.rows, next_page_token: page.next_page_token })
}
