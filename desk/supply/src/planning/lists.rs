//! Lists stored proposals and risks, worded for people, and raises the largest stockouts as problems.

use desk_base::sales::{self, date_of};
use desk_base::sites;
use desk_catalog::items::catalog;
use kit::Desk;
use kit::problems::Problem;
use kit::store::{Connection, Row, StoreError, from_row, params};
use kit::web::Selection;
use kit::web::locale::Locale;
use kit::web::service_client::ServiceClient;
use stockmesh_office_proto::v1::{
    ListPlanRisksRequest, ListPlanRisksResponse, ListProposalGroupsRequest, ListProposalGroupsResponse,
    ListProposalsRequest, ListProposalsResponse, PlanRisk, Proposal, ProposalGroup, ProposalKind,
};
use stockmesh_proto::common::v1::Money;
use stockmesh_replenishment::{Action, Note, Risk, RiskKind, Source, Wording};
use stockmesh_service::page::page_size;
use stockmesh_types::{BusinessDate, ExceptionCode, ItemId, NodeId, Reject, invalid};

use super::results::{ProposalRow, source_of};
use super::{READ, authorise, rules};
use crate::suppliers;

const MAX_GROUPS: usize = 2_000;
/// Stockouts that are open as exceptions. The list of risks has them all.
const MAX_PROBLEMS: usize = 20;

/// Turns stored rows into messages.
pub struct Presenter<'a> {
    pub connection: &'a Connection,
    pub locale: &'a Locale,
}

impl Wording for Presenter<'_> {
    fn site(&self, id: &str) -> String {
        self.locale.site(id)
    }

    fn supplier(&self, id: &str) -> String {
        suppliers::name(self.connection, id).unwrap_or_else(|_| id.to_owned())
    }

    fn date(&self, day: i64) -> String {
        self.locale.short_day(BusinessDate::from_days(day))
    }

    fn money(&self, minor: i64, currency: &str) -> String {
        self.locale.money(minor, if currency.is_empty() { self.locale.currency() } else { currency })
    }
}

impl Presenter<'_> {
    pub fn name(&self, item: &str) -> Result<String, StoreError> {
        Ok(catalog::names(self.connection, [item])?.remove(item).unwrap_or_default())
    }

    pub fn proposal(&self, row: &Row<'_>) -> Result<Proposal, StoreError> {
        let ProposalRow { id, stored } = row.read()?;
        let (needs_review, proposal) = (stored.needs_review(), stored.proposal);
        let (kind, source) = source_of(&proposal);
        let cost = match (&proposal.source, proposal.cost_minor()) {
            (Source::Supplier { currency, .. }, Some(minor)) => Some(Money { currency_code: currency.clone(), minor }),
            _ => None,
        };
        let surplus = proposal.notes.iter().find_map(|note| match note {
            Note::Surplus(node, spare) => Some((node.clone(), proposal.units.min(*spare))),
            _ => None,
        });
        let (surplus_node, surplus_quantity) = surplus.unwrap_or_default();
        Ok(Proposal {
            surplus_node,
            surplus_quantity,
            proposal_id: id,
            name: self.name(&proposal.item)?,
            kind: kind.into(),
            source: source.to_owned(),
            quantity: proposal.units,
            pack_units: proposal.prices.pack(),
            cost,
            value_minor: proposal.value_minor,
            due_date: date_of(proposal.arrives),
            order_by_date: date_of(proposal.order_by),
            stockout_date: proposal.runs_out.map(date_of).unwrap_or_default(),
            arithmetic: proposal.arithmetic.to_string(),
            notes: [stored.warnings, proposal.describe_notes(self)].concat(),
            needs_review,
            weekly_demand: stored.weekly_demand,
            weekly_forecast: stored.weekly_forecast,
            item: proposal.item,
            node: proposal.site,
        })
    }

    pub fn risk(&self, row: &Row<'_>) -> Result<PlanRisk, StoreError> {
        let risk: Risk = row.json("body")?;
        let (transfer_from, transfer_to, transfer_quantity) = match risk.action.clone() {
            Action::Transfer { from, to, units } => (from, to, units),
            _ => Default::default(),
        };
        Ok(PlanRisk {
            transfer_from,
            transfer_to,
            transfer_quantity,
            kind: risk.kind.code().to_owned(),
            name: self.name(&risk.item)?,
            date: date_of(risk.day),
            quantity: risk.units,
            amount_minor: risk.amount_minor,
            description: risk.describe(self),
            action: risk.action.describe(self),
            item: risk.item,
            node: risk.site,
        })
    }
}

/// Checks a request's item and site, of which each may be empty.
pub async fn check_filters(desk: &Desk, item: &str, node: &str) -> Result<(), Reject> {
    if !item.is_empty() {
        ItemId::check(item).map_err(|reject| reject.field("item"))?;
    }
    if !node.is_empty() {
        NodeId::check(node).map_err(|reject| reject.field("node"))?;
        sites::known(desk, node).await.map_err(|reject| reject.field("node"))?;
    }
    Ok(())
}

/// A selection ignores an empty condition.
pub fn only_if(is_set: bool, condition: &'static str) -> &'static str {
    if is_set { condition } else { "" }
}

from_row! { |row| ProposalGroup { kind, source, node, proposals, urgent, to_review, value_minor, order_by_date: date_of(row.get("day")?) } }

pub async fn list_proposal_groups(
    client: &ServiceClient,
    request: ListProposalGroupsRequest,
) -> Result<ListProposalGroupsResponse, Reject> {
    authorise(client, READ)?;
    check_filters(&client.desk, "", &request.node).await?;
    let sql = "SELECT kind, source, node, count(*) AS proposals, count(*) FILTER (WHERE order_by_day <= ?2) AS urgent, \
               sum(needs_review) AS to_review, sum(value_minor) AS value_minor, min(order_by_day) AS day \
               FROM planning_proposal INDEXED BY planning_proposal_by_group WHERE ?1 IN ('', node) \
               GROUP BY kind, source, node ORDER BY day, kind, source, node LIMIT ?3";
    let today = sales::today(&client.desk).days();
    let read = move |connection: &Connection| Ok(connection.all(sql, params![request.node, today, MAX_GROUPS])?);
    Ok(ListProposalGroupsResponse { groups: client.desk.readers.read(read).await? })
}

pub async fn list_proposals(
    client: &ServiceClient,
    request: ListProposalsRequest,
) -> Result<ListProposalsResponse, Reject> {
    authorise(client, READ)?;
    let ListProposalsRequest { page_token, kind, source, node, item, only_urgent, only_to_review, .. } = request;
    check_filters(&client.desk, &item, &node).await?;
    ProposalKind::try_from(kind).map_err(|_| invalid("kind", "there is no such kind"))?;
    let selection = Selection::sorted_page(("order_by_day", false), page_size(request.page_size)?, page_token)
        .and(if kind == 0 { "kind IN (1, 2, 3)" } else { "kind = ?" }, &kind)
        .and(only_if(source.is_some(), "source = ?"), &source)
        .and(only_if(!node.is_empty(), "node = ?"), &node)
        .and(only_if(!item.is_empty(), "item = ?"), &item)
        .and(only_if(only_urgent, "order_by_day <= ?"), &sales::today(&client.desk).days())
        .and(only_if(only_to_review, "needs_review = ?"), &true);
    let from = match source {
        _ if !item.is_empty() => "planning_proposal INDEXED BY planning_proposal_by_item",
        Some(_) => "planning_proposal INDEXED BY planning_proposal_by_group",
        None => "planning_proposal INDEXED BY planning_proposal_by_day",
    };
    let locale = client.desk.locale();
    let read = move |connection: &Connection| {
        let presenter = Presenter { connection, locale: &locale };
        selection.select(connection, from, &["id"], |row| Ok([presenter.proposal(row)?]))
    };
    let page = client.desk.readers.read(read).await?;
    Ok(ListProposalsResponse { proposals: page.rows, next_page_token: page.next_page_token })
}

pub async fn list_plan_risks(
    client: &ServiceClient,
    request: ListPlanRisksRequest,
) -> Result<ListPlanRisksResponse, Reject> {
    authorise(client, READ)?;
    let ListPlanRisksRequest { page_token, kind, node, .. } = request;
    check_filters(&client.desk, "", &node).await?;
    let kinds = RiskKind::ALL.map(RiskKind::code);
    if !kind.is_empty() && !kinds.contains(&kind.as_str()) {
        return Err(invalid("kind", format!("the kind must be one of {}", kinds.join(", "))));
    }
    let selection = Selection::sorted_page(("amount_minor", true), page_size(request.page_size)?, page_token)
        .and(only_if(!kind.is_empty(), "kind = ?"), &kind)
        .and(only_if(!node.is_empty(), "node = ?"), &node);
    let locale = client.desk.locale();
    let read = move |connection: &Connection| {
        let presenter = Presenter { connection, locale: &locale };
        selection.select(connection, "planning_risk", &["item", "node", "kind"], |row| Ok([presenter.risk(row)?]))
    };
    let page = client.desk.readers.read(read).await?;
    Ok(ListPlanRisksResponse { risks: page.rows, next_page_token: page.next_page_token })
}

pub fn stockouts(connection: &Connection, locale: &Locale) -> Result<Vec<Problem>, StoreError> {
    let sql = "SELECT body, since_ms FROM planning_risk INDEXED BY planning_risk_stockouts \
               WHERE kind = 'stockout' AND amount_minor >= ?1 ORDER BY amount_minor DESC LIMIT ?2";
    connection.all_with(sql, params![rules::settings(connection, locale)?.stockout_alert_minor, MAX_PROBLEMS], |row| {
        let PlanRisk { item, node, description, action, .. } = Presenter { connection, locale }.risk(row)?;
        Ok(Problem {
            id: format!("{node} {item}"),
            code: ExceptionCode::StockoutRisk.number(),
            text: format!("{description} {action}"),
            since_ms: row.get("since_ms")?,
            node,
            order_id: String::new(),
        })
    })
}
