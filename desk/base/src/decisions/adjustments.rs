//! Adjustments of stock that are worth more than a threshold wait for a second person, whether they add units or remove them.
//!
//! The approval is the same decision, sent under the same id by that person.
//! Must not know: costs. A later capability provides the [`Valuation`].

use std::pin::Pin;
use std::sync::Arc;

use kit::Desk;
use kit::approvals::{self, Kind, Request, Rules, Source};
use kit::store::{Connection, Row, Stop, StoreError, columns, params};
use kit::web::request::address;
use kit::web::service_client::ServiceClient;
use prost::Message;
use serde::Deserialize;
use stockmesh_office_proto::v1::Approval;
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::convert::{principal, principal_text};
use stockmesh_proto::desk::v1::Decision;
use stockmesh_proto::feed::v1::site_decision::About;
use stockmesh_proto::feed::v1::{SiteDecision, StockCorrection};
use stockmesh_service::access::judge;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{NodeId, Principal, Reason, Reject};

use super::kinds::{self, ADJUST_STOCK};

/// Path of the page where an adjustment is decided.
pub const PAGE: &str = "/stock/adjustment";

const RULES: Rules = Rules {
    kind: Kind { name: "stock_adjustment", read: ADJUST_STOCK, decide: ADJUST_STOCK },
    field: "decision_id",
    not_pending: Reason::RevisionChanged,
    rejects_alone: true,
    requested: "adjustment.requested",
    approved: "adjustment.approved",
    rejected: "adjustment.rejected",
};

/// A resource: the cost of so many units of an item, in minor units of the business's currency. `None`: it has no known cost.
pub type Valuation = fn(Arc<Desk>, String, i64) -> Pin<Box<dyn Future<Output = Result<Option<i64>, Reject>> + Send>>;

/// The table `[adjustments]` of the settings file.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Settings {
    /// Value of an adjustment that one person makes alone.
    pub alone_minor: u32,
}

impl Default for Settings {
    fn default() -> Self {
        Self { alone_minor: 50_000 }
    }
}

/// An adjustment that waits.
pub struct Pending {
    /// As its requester would have sent it.
    pub decision: Decision,
    pub correction: StockCorrection,
    pub summary: String,
    /// Unsigned; `None`: not known.
    pub value_minor: Option<i64>,
}

/// The unsigned value of an adjustment, and whether it is above the threshold. One of unknown value may be.
pub async fn value(desk: &Arc<Desk>, correction: &StockCorrection) -> Result<(Option<i64>, bool), Reject> {
    let item = correction.stock_key.clone().unwrap_or_default().item;
    let units = correction.quantity.saturating_sub(correction.seen).saturating_abs();
    let minor = desk.get::<Valuation>()(Arc::clone(desk), item, units).await?;
    Ok((minor, minor.is_none_or(|minor| minor > i64::from(desk.config.get::<Settings>().alone_minor))))
}

fn from_row(row: &Row<'_>) -> Result<Pending, StoreError> {
    let decision: Decision = row.message("details")?;
    let correction = match decision.decision.clone().and_then(|made| made.about) {
        Some(About::Correction(correction)) => correction,
        _ => StockCorrection::default(),
    };
    Ok(Pending { decision, correction, summary: row.get("summary")?, value_minor: row.get("value_minor")? })
}

pub fn pending(connection: &Connection, decision_id: &str) -> Result<Option<Pending>, StoreError> {
    let sql = "SELECT * FROM stock_adjustment WHERE decision_id = ?1 AND is_pending = 1";
    connection.optional_with(sql, params![decision_id], from_row)
}

/// Has an adjustment wait. A repeat changes nothing.
pub async fn request(
    client: &ServiceClient,
    (node, decision_id): (&str, String),
    correction: StockCorrection,
    (summary, value_minor): (String, Option<i64>),
) -> Result<(), Reject> {
    judge(ADJUST_STOCK, client.credentials())?.check(&NodeId::new(node)?)?;
    let (about, by) = (About::Correction(correction), client.credentials().caller.principal().clone());
    kinds::check(&about)?;
    let made = Decision {
        decision_id: decision_id.clone(),
        node: node.to_owned(),
        decision: Some(SiteDecision { about: Some(about) }),
        by: Some((&by).into()),
        time_ms: now_ms(),
        ..Decision::default()
    };
    let amount = money(&client.desk, value_minor);
    let work = move |connection: &Connection| {
        if connection.exists("SELECT 1 FROM stock_adjustment WHERE decision_id = ?1", params![decision_id])? {
            return Ok(());
        }
        let details = made.encode_to_vec();
        connection
            .insert("stock_adjustment", columns! { decision_id, details, summary, value_minor, is_pending: true })?;
        let link = address(PAGE, &[("id", &decision_id)]);
        let request = Request { subject: decision_id, summary, link, amount, ..Request::default() };
        Ok(approvals::request(connection, &RULES, &request, &by)?)
    };
    client.desk.writer.run(work).await
}

/// Ends the wait. An approval must be followed by its decision, in the same transaction.
pub fn decide(connection: &Connection, id: &str, decision: approvals::Decision, by: &Principal) -> Result<(), Stop> {
    approvals::decide(connection, &RULES, id, decision, by)?;
    Ok(connection.update("stock_adjustment", &["decision_id"], columns! { decision_id: id, is_pending: false })?)
}

/// Lets an adjustment go to its site: as the approval of one that waits, or because it needs none.
pub(super) fn authorise(connection: &Connection, made: &Decision, is_above: bool, by: &Principal) -> Result<(), Stop> {
    match pending(connection, &made.decision_id)? {
        Some(Pending { decision, .. }) if (&decision.node, &decision.decision) == (&made.node, &made.decision) => {
            decide(connection, &made.decision_id, approvals::Decision::Approve, by)
        }
        Some(_) => Err(Reject::new(Reason::RequestIdReused, "another adjustment waits under this id").into()),
        None if is_above && !approvals::approves_alone(connection, by)? => {
            let message = "an adjustment of this value needs a second person: request it on the item's page";
            Err(Reject::new(Reason::NeedsManager, message).field("quantity").into())
        }
        None => Ok(()),
    }
}

fn money(desk: &Desk, minor: Option<i64>) -> Option<Money> {
    minor.map(|minor| Money { currency_code: desk.locale().currency().to_owned(), minor })
}

/// Not the kit's stored records, which have no site: a store's own managers would not see them.
pub(super) fn source(client: &ServiceClient) -> Source<'_> {
    let approval = |Pending { decision, summary, value_minor, correction: _ }| Approval {
        summary,
        amount: money(&client.desk, value_minor),
        requester: principal_text(decision.by.as_ref()),
        requested_time_ms: decision.time_ms,
        is_own: decision.by.as_ref().and_then(principal).is_some_and(|by| !client.is_second_by_role(&by)),
        link: address(PAGE, &[("id", &decision.decision_id)]),
        node: decision.node,
        subject: decision.decision_id,
        ..Approval::default()
    };
    Source::fetched(&RULES.kind, async move {
        let sql = "SELECT * FROM stock_adjustment WHERE is_pending = 1";
        let all = client.desk.readers.read(move |connection| Ok(connection.all_with(sql, params![], from_row)?));
        Ok(all.await?.into_iter().map(approval).collect())
    })
}
