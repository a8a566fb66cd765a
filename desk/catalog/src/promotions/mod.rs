//! Stored promotions and their codes, for the capabilities that price baskets.
//!
//! ```text
//!   draft ── start ──┬────────────────────────────▶ scheduled ──▶ running ◀──▶ paused ──▶ ended
//!                    └─ low margin ─▶ waiting ── controller ─┘
//! ```
//!
//! Must not know: prices, budgets spent, sales. `promotions::service` checks margins and has the methods.

pub mod budgets;
pub(crate) mod changes;
pub(crate) mod codes;
mod costs;
mod item_card;
mod live;
pub mod pages;
pub(crate) mod records;
pub mod service;
mod taxes;

use kit::approvals::Source;
use kit::config::Config;
use kit::restore_log::{Entry, Replay};
use kit::store::{Connection, StoreError};
use kit::web::request::address;
use kit::web::service_client::ServiceClient;
use kit::{Capability, StartError, TypeMap};
use stockmesh_office_proto::v1::PromotionAction;

pub use codes::{code, open_codes};
pub(crate) use costs::{LOWER_MARGIN, MARGIN_PAGE, SET_MARGIN};
pub use costs::{
    SupplierCost, UnitCost, known_rates, minimum_margin_percent, set_minimum_margin, stock_values, unit_costs,
};
pub use item_card::item_card;
pub use live::{Live, PromotionRun, Run, categories_of, compile, limits, live, runs, version};
pub(crate) use taxes::TaxRates;

/// Its callers see promotions, and test baskets.
pub(crate) const READ: &str = "stockmesh.office.v1.PromotionService/ListPromotions";
/// Its callers also see margins and results, which reveal costs.
pub(crate) const FIGURES: &str = "stockmesh.office.v1.PromotionService/GetPromotionMargins";
/// Its callers change promotions, and see their codes.
pub(crate) const CHANGE: &str = "stockmesh.office.v1.PromotionService/SavePromotion";
pub(crate) const DECIDE: &str = "stockmesh.office.v1.PromotionService/DecidePromotion";
pub(crate) const PAGE: &str = "/promotions/promotion";

const MIGRATION: &str = "
CREATE TABLE promotion (
    promotion_id TEXT PRIMARY KEY,
    name TEXT NOT NULL,
    stage INTEGER NOT NULL,            -- stockmesh.office.v1.PromotionState, whatever the dates say
    from_ms INTEGER NOT NULL,          -- start of its first day
    until_ms INTEGER NOT NULL,         -- end of its last day
    created_ms INTEGER NOT NULL,
    budget_minor INTEGER,              -- here and in the next two: NULL is no limit
    uses INTEGER,
    uses_per_customer INTEGER,
    request_id TEXT NOT NULL,          -- of the last save
    approval TEXT NOT NULL,            -- subject of the last approval
    body BLOB NOT NULL                 -- stockmesh.office.v1.PromotionRecord
) STRICT;
CREATE INDEX promotion_by_stage ON promotion (stage, until_ms);
CREATE INDEX promotion_by_creation ON promotion (created_ms, promotion_id);

-- Times in which a plan was or will be in force. A pause or a change ends a run.
CREATE TABLE promotion_run (
    promotion_id TEXT NOT NULL,
    from_ms INTEGER NOT NULL,
    until_ms INTEGER NOT NULL,         -- exclusive
    uplift_percent INTEGER NOT NULL,
    body BLOB NOT NULL,                -- stockmesh.desk.v1.Promotion
    PRIMARY KEY (promotion_id, from_ms)
) STRICT;
CREATE INDEX promotion_run_by_end ON promotion_run (until_ms);

CREATE TABLE promotion_code (
    code TEXT PRIMARY KEY,
    promotion_id TEXT NOT NULL,
    batch INTEGER NOT NULL,
    uses INTEGER,                      -- NULL: no limit
    is_withdrawn INTEGER NOT NULL DEFAULT 0
) STRICT, WITHOUT ROWID;
CREATE INDEX promotion_code_by_batch ON promotion_code (promotion_id, batch, code);
CREATE INDEX promotion_code_open ON promotion_code (promotion_id, code) WHERE uses IS NULL;

CREATE TABLE promotion_batch (
    promotion_id TEXT NOT NULL,
    batch INTEGER NOT NULL,
    request_id TEXT NOT NULL,
    codes INTEGER NOT NULL,
    request BLOB NOT NULL,             -- stockmesh.office.v1.AddDiscountCodesRequest
    PRIMARY KEY (promotion_id, batch)
) STRICT;
CREATE UNIQUE INDEX promotion_batch_by_request ON promotion_batch (promotion_id, request_id);

-- One row.
CREATE TABLE promotion_state (
    version INTEGER NOT NULL,
    minimum_margin_percent INTEGER NOT NULL
) STRICT;
INSERT INTO promotion_state VALUES (0, 0);
";

pub(crate) fn link(promotion_id: &str) -> String {
    address(PAGE, &[("id", promotion_id)])
}

/// A resource that orders provide: the channels that orders came through, and the groups that customers are in.
pub struct Audiences {
    pub channels: fn(&Connection) -> Result<Vec<String>, StoreError>,
    pub groups: fn(&Connection) -> Result<Vec<String>, StoreError>,
}

pub struct Promotions;

impl Capability for Promotions {
    fn name(&self) -> &'static str {
        "promotions"
    }

    fn migrations(&self) -> &'static [&'static str] {
        &[MIGRATION]
    }

    fn fills_itself(&self) -> bool {
        true
    }

    fn open(&self, _: &Config, resources: &mut TypeMap) -> Result<(), StartError> {
        resources.insert(live::Cache::default());
        Ok(())
    }

    fn approvals<'a>(&self, _: &'a ServiceClient) -> Vec<Source<'a>> {
        vec![Source::stored(&changes::APPROVAL), Source::stored(&LOWER_MARGIN)]
    }

    fn replay(&self, with: &Replay<'_>, entry: &Entry) -> Result<(), kit::store::Stop> {
        if let Some((id, code)) = entry.of::<(String, String)>(codes::WITHDRAWN) {
            return codes::withdraw(with.connection, &with.by, &id, &code);
        }
        let Some((id, has_ended)) = entry.of::<(String, bool)>(changes::STOPPED) else { return Ok(()) };
        let actor = changes::Actor {
            by: with.by.clone(),
            may_decide: false,
            locale: kit::web::locale::Locale::new(with.config),
        };
        let action = if has_ended { PromotionAction::End } else { PromotionAction::Pause };
        changes::step(with.connection, &actor, &id, action).map(drop)
    }

    fn audit_name(
        &self,
        connection: &kit::store::Connection,
        _: &kit::web::service_client::ServiceClient,
        entry: &stockmesh_office_proto::v1::AuditEntry,
    ) -> Result<Option<String>, kit::store::StoreError> {
        let (id, rest) = entry.subject.split_once(':').unwrap_or((&entry.subject, ""));
        let found = if entry.action.starts_with("promotion.") { records::find(connection, id)? } else { None };
        Ok(found.map(|stored| format!("{}{rest}", records::latest_rule(&stored.record).name)))
    }
}
