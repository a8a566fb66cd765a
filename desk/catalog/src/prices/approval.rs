//! Price changes as approvals.

use kit::approvals::{Kind, Request, Rules, adopt};
use kit::store::{Connection, StoreError, params};
use stockmesh_office_proto::v1::FieldChange;
use stockmesh_proto::convert::money_text;
use stockmesh_proto::desk::v1::{Price, PriceChange, PriceDifference, PriceStep};
use stockmesh_types::Reason;

use super::{SHOW, tables, texts};

/// Maximum differences in an approval.
const CHANGES: usize = 20;

pub const RULES: Rules = Rules {
    kind: Kind { name: "price_change", read: SHOW, decide: "stockmesh.desk.v1.PriceService/DecidePriceChange" },
    field: "change_id",
    not_pending: Reason::PriceChangeDecided,
    rejects_alone: true,
    requested: "prices.proposed",
    approved: "prices.approved",
    rejected: "prices.rejected",
};

fn amounts(price: &Price) -> String {
    let amount = |step: &PriceStep| match (step.from_quantity, money_text(step.each_minor, &price.currency_code)) {
        (1, each) => each,
        (quantity, each) => texts::from(quantity, &each),
    };
    let amounts: Vec<_> = price.steps.iter().map(amount).collect();
    texts::with_tax(&amounts.join(", "), price.taxes_inside, price.tax_ppm)
}

pub(super) fn field_change(difference: &PriceDifference) -> Option<FieldChange> {
    let price = difference.after.as_ref().or(difference.before.as_ref())?;
    let parts = [&price.item, &price.channel, &price.customer_group, &price.country_code, &price.currency_code]
        .map(String::as_str);
    let field = parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ");
    let [before, after] =
        [&difference.before, &difference.after].map(|price| price.as_ref().map(amounts).unwrap_or_default());
    Some(FieldChange { field, before, after })
}

/// Describes a waiting change. `base_version`: the list's version at the request.
pub fn request_of(change: &PriceChange, base_version: u64) -> Request {
    Request {
        subject: change.change_id.clone(),
        summary: format!("Change of {}", texts::prices(change.differing)),
        link: "/prices".to_owned(),
        changes: change.differences.iter().take(CHANGES).filter_map(field_change).collect(),
        base_version,
        amount: None,
        reason: change.reason.clone(),
    }
}

/// Why a change waits whatever its size: the part of its approval's summary after the colon.
pub fn doubt_of(connection: &Connection, change_id: &str) -> Result<Option<String>, StoreError> {
    let sql = "SELECT summary FROM approval WHERE kind = ?1 AND subject = ?2";
    let summary: Option<String> = connection.optional(sql, params![RULES.kind.name, change_id])?;
    Ok(summary.and_then(|summary| summary.split_once(": ").map(|(_, doubt)| doubt.to_owned())))
}

/// Records the approvals of changes that earlier releases left waiting. A migration can't, because SQL can't read their requesters.
pub fn adopt_waiting(connection: &Connection) -> Result<(), StoreError> {
    let changes = tables::waiting_without_approval(connection, RULES.kind.name)?;
    changes.iter().try_for_each(|change| adopt(connection, &RULES, &request_of(change, 0), &change.by, change.time_ms))
}
