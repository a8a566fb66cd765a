//! Reads and stores the settings, and the rules of segments and items.

use std::collections::BTreeSet;

use desk_base::sites;
use desk_catalog::items::catalog;
use kit::store::{Connection, StoreError, audit, columns, params};
use kit::web::Selection;
use kit::web::locale::Locale;
use kit::web::service_client::ServiceClient;
use prost::Message;
use stockmesh_desk_core::planning::{check_keys, check_rule, check_settings, default_rule, with_defaults};
use stockmesh_office_proto::v1::{
    GetPlanSettingsRequest, GetPlanSettingsResponse, ListPlanRulesRequest, ListPlanRulesResponse, PlanRule,
    PlanSettings, SegmentSummary, SetPlanRulesRequest, SetPlanRulesResponse, SetPlanSettingsRequest,
    SetPlanSettingsResponse,
};
use stockmesh_replenishment::Segment;
use stockmesh_service::page::page_size;
use stockmesh_types::{Principal, Reason, Reject};

use super::changes::request_full_plan;
use super::lists::{check_filters, only_if};
use super::{CHANGE, READ, SET_SETTINGS, authorise};
use crate::stock;

pub fn settings(connection: &Connection, locale: &Locale) -> Result<PlanSettings, StoreError> {
    let stored =
        connection.optional_with("SELECT settings FROM planning_state", params![], |row| row.message("settings"))?;
    Ok(with_defaults(stored.unwrap_or_default(), locale.currency()))
}

/// With an empty item, the rules of segments.
pub fn of_item(connection: &Connection, item: &str) -> Result<Vec<PlanRule>, StoreError> {
    connection.all_with("SELECT body FROM planning_rule WHERE item = ?1", params![item], |row| row.message("body"))
}

/// Has an item planned again after a person's change, even where it was put off or just ordered.
pub fn reconsider(connection: &Connection, item: &str) -> Result<(), StoreError> {
    connection.execute("DELETE FROM planning_hold WHERE item = ?1", params![item])?;
    connection.execute("DELETE FROM planning_order WHERE item = ?1", params![item])?;
    stock::mark_changed(connection, item)
}

pub fn unknown_item(field: &str, item: &str) -> Reject {
    Reject::new(Reason::UnknownItem, format!("there is no item {item}")).field(field)
}

pub async fn get_plan_settings(
    client: &ServiceClient,
    _: GetPlanSettingsRequest,
) -> Result<GetPlanSettingsResponse, Reject> {
    authorise(client, READ)?;
    let locale = client.desk.locale();
    let settings = client.desk.readers.read(move |connection| Ok(settings(connection, &locale)?)).await?;
    Ok(GetPlanSettingsResponse { settings: Some(settings) })
}

pub async fn set_plan_settings(
    client: &ServiceClient,
    request: SetPlanSettingsRequest,
) -> Result<SetPlanSettingsResponse, Reject> {
    let (by, locale) = (authorise(client, SET_SETTINGS)?, client.desk.locale());
    let given =
        request.settings.ok_or_else(|| Reject::new(Reason::MissingField, "settings is missing").field("settings"))?;
    check_settings(&given).map_err(|reject| reject.within("settings"))?;
    for (index, site) in given.sites.iter().enumerate() {
        let at = |field: &'static str| move |reject: Reject| reject.field(format!("settings.sites[{index}].{field}"));
        sites::known(&client.desk, &site.node).await.map_err(at("node"))?;
        check_filters(&client.desk, "", &site.warehouse).await.map_err(at("warehouse"))?;
    }
    let write = move |connection: &Connection| {
        let before = settings(connection, &locale)?;
        if ![0, before.version].contains(&given.version) {
            let message = "somebody has changed the settings meanwhile: open them again";
            return Err(Reject::new(Reason::RevisionChanged, message).field("settings.version").into());
        }
        let after = with_defaults(PlanSettings { version: before.version + 1, ..given }, locale.currency());
        connection.execute("UPDATE planning_state SET settings = ?1", params![after.encode_to_vec()])?;
        let money = |minor| locale.money(minor, locale.currency());
        audit::record_changes(
            connection,
            &by,
            "planning.settings_changed",
            "planning",
            &[
                ("automatic refills", &money(before.automatic_refill_minor), &money(after.automatic_refill_minor)),
                ("budget", &money(before.monthly_budget_minor), &money(after.monthly_budget_minor)),
                ("version", &before.version, &after.version),
            ],
        )?;
        request_full_plan(connection)?;
        Ok(SetPlanSettingsResponse { settings: Some(after) })
    };
    client.desk.writer.run(write).await
}

pub async fn list_plan_rules(
    client: &ServiceClient,
    request: ListPlanRulesRequest,
) -> Result<ListPlanRulesResponse, Reject> {
    authorise(client, READ)?;
    check_filters(&client.desk, &request.item, "").await?;
    let selection = Selection::sorted_page(("item", false), page_size(request.page_size)?, request.page_token)
        .and(only_if(!request.item.is_empty(), "item = ?"), &request.item);
    let read = move |connection: &Connection| {
        let page =
            selection.select(connection, "planning_rule", &["segment", "node"], |row| Ok([row.message("body")?]))?;
        let (stored, mut segments) = (of_item(connection, "")?, Vec::new());
        for segment in Segment::ALL {
            let rule = stored.iter().find(|rule| rule.segment == segment.code() && rule.node.is_empty());
            let items =
                connection.one("SELECT count(*) FROM planning_item WHERE segment = ?1", params![segment.code()])?;
            segments.push(SegmentSummary { rule: Some(rule.cloned().unwrap_or_else(|| default_rule(segment))), items });
        }
        Ok(ListPlanRulesResponse { rules: page.rows, next_page_token: page.next_page_token, segments })
    };
    client.desk.readers.read(read).await
}

pub async fn set_plan_rules(
    client: &ServiceClient,
    request: SetPlanRulesRequest,
) -> Result<SetPlanRulesResponse, Reject> {
    let (by, rules) = (authorise(client, CHANGE)?, request.rules);
    check_keys("rules", rules.iter().map(key))?;
    let mut items: BTreeSet<String> =
        rules.iter().flat_map(|rule| [rule.item.clone(), rule.like_item.clone()]).collect();
    items.remove("");
    let known = catalog::fresh_names(&client.desk, items).await?;
    for (index, rule) in rules.iter().enumerate() {
        let at = |reject: Reject| reject.within(&format!("rules[{index}]"));
        check_filters(&client.desk, &rule.item, &rule.node).await.and(check_rule(rule)).map_err(at)?;
        for (field, item) in [("item", &rule.item), ("like_item", &rule.like_item)] {
            if !item.is_empty() && !known.contains_key(item) {
                return Err(at(unknown_item(field, item)));
            }
        }
    }
    client.desk.writer.run(move |connection| Ok(rules.iter().try_for_each(|rule| put(connection, &by, rule))?)).await?;
    Ok(SetPlanRulesResponse {})
}

/// Item, segment and site. In an item's rule, the segment is a value.
fn key(rule: &PlanRule) -> [&str; 3] {
    [&rule.item, if rule.item.is_empty() { &rule.segment } else { "" }, &rule.node]
}

fn put(connection: &Connection, by: &Principal, rule: &PlanRule) -> Result<(), StoreError> {
    let [item, segment, node] = key(rule);
    if *rule == (PlanRule { item: item.into(), segment: segment.into(), node: node.into(), ..PlanRule::default() }) {
        let sql = "DELETE FROM planning_rule WHERE item = ?1 AND segment = ?2 AND node = ?3";
        connection.execute(sql, params![item, segment, node])?;
    } else {
        let row = columns! { item, segment, node, body: rule.encode_to_vec() };
        connection.upsert("planning_rule", &["item", "segment", "node"], row)?;
    }
    let subject = format!("{item}{segment} at {}", if node.is_empty() { "all sites" } else { node });
    audit::record(connection, by, "planning.rule_changed", &subject)?;
    if item.is_empty() { request_full_plan(connection) } else { reconsider(connection, item) }
}
