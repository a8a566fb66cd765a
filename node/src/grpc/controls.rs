//! Limits that hold for every caller, whether the floor, a till's own program or a file sends the request.
//!
//! Money that has changed hands is always booked. Beyond a limit it raises an exception, and the desk keeps the gift cards of that request from
//! being spent until somebody else has closed it.
//! Must not know: pages.

use std::sync::Arc;
use std::time::Duration;

use stockmesh_node_core::command::PayOutLimit;
use stockmesh_node_core::{Checks, Standing};
use stockmesh_proto::common::v1::RefundLimit;
use stockmesh_proto::convert::money_text;
use stockmesh_proto::desk::v1::CheckReturnRiskRequest;
use stockmesh_proto::desk::v1::site_counter_service_client::SiteCounterServiceClient;
use stockmesh_proto::feed::v1::{SaleDetails, TenderKind};
use stockmesh_proto::node::v1::MoveCashRequest;
use stockmesh_service::access::approvals::ApprovalSettings;
use stockmesh_service::principal::Credentials;
use stockmesh_service::status::to_status;
use stockmesh_types::{NodeId, Role, is_person};
use tonic::{Extensions, Request, Status};

use super::bundles::SaleRequest;
use super::prices::Entered;
use super::{Hosted, NodeApi};
use crate::config::Config;

/// Deadline of the desk's answer about a return risk. The refund itself must fit into the rest of a device's 3 seconds.
const RISK_TIMEOUT: Duration = Duration::from_millis(1_250);
/// Why a refund within the caller's limits waits.
pub(super) const HIGH_RISK: &str = "the customer's return risk is high";

/// Marks a request that carries out a decision of the office.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FromOffice;

/// Marks the floor's request to refund goods of an order as the credit of an exchange. The floor has the amount from the coordinator.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ForExchange;

/// Marks the floor's pay-out whose cash has not left the drawer yet.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Refusable;

/// Whether the customer's return risk is high. The floor asks once for all lines of an order, before it takes their goods back.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HighRisk(pub bool);

/// The limit that a request exceeds, in words. The floor sets it for every sale, because only the floor knows a manager's approval.
#[derive(Clone, Debug)]
pub(crate) struct Excess(pub Option<String>);

#[derive(Clone, Copy, Debug)]
struct TillLimits {
    discount_percent: u8,
    gift_cards_minor: u32,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Controls {
    approvals: ApprovalSettings,
    surplus_by_office: bool,
    /// `None`: the settings describe no till.
    till: Option<TillLimits>,
}

impl Controls {
    pub fn judge(self, standing: Standing, connection: &Extensions) -> (Standing, Checks) {
        let is_owner = connection.get::<Arc<Credentials>>().is_some_and(|caller| self.approvals.decides_alone(caller));
        let checks = Checks {
            excess: connection.get::<Excess>().and_then(|excess| excess.0.clone()),
            surplus_needs_office: self.surplus_by_office && !is_owner && connection.get::<FromOffice>().is_none(),
        };
        (if is_owner { Standing::Owner } else { standing }, checks)
    }
}

/// Gift cards that a sale sells. Credit that an exchange leaves over is the customer's already.
pub(crate) fn sold_cards_minor(details: &SaleDetails) -> i64 {
    let is_exchange = details.tenders.iter().any(|part| part.kind() == TenderKind::Exchange);
    let sold = details.gift_cards.iter().filter(|load| !(load.store_credit && is_exchange));
    sold.map(|load| load.amount_minor).fold(0, i64::saturating_add)
}

impl NodeApi {
    /// With the limits of these settings.
    #[must_use]
    pub fn with_controls(self, config: &Config) -> Self {
        let counter = config.floor.as_ref().and_then(|floor| floor.counter.as_ref());
        let till = counter
            .map(|of| TillLimits { discount_percent: of.discount_percent, gift_cards_minor: of.gift_cards_minor });
        Self {
            controls: Controls { approvals: config.approvals, surplus_by_office: config.surplus_by_office, till },
            ..self
        }
    }

    /// Whether a person signs their own counts.
    pub(crate) fn decides_alone(&self, credentials: &Credentials) -> bool {
        self.controls.approvals.decides_alone(credentials)
    }

    /// Notes in a sale's request the limits that it exceeds.
    pub(super) async fn judge_sale<R: SaleRequest>(
        &self,
        request: &mut Request<R>,
        currency: &str,
        details: Option<&SaleDetails>,
    ) -> Result<(), Status>
    where
        for<'a> Entered<'a>: From<&'a R>,
    {
        let Some(till) = self.controls.till else { return Ok(()) };
        let node = request.get_ref().node();
        let (_, _, by) = self.admit(request, node).map_err(|reject| to_status(&reject))?;
        let (name, money) = (&by.principal.id, |minor| money_text(minor, currency));
        let discount = if let Some(Excess(of_floor)) = request.extensions().get() {
            of_floor.clone()
        } else {
            let roles = self.roles(request, node)?;
            let overrides = self.overrides(request, request.get_ref().into()).await?;
            let cuts = overrides.found.iter().map(|line| (line.listed_minor.saturating_sub(line.charged_minor), line));
            let cut_minor = cuts.clone().map(|(cut, _)| cut.max(0)).fold(0, i64::saturating_add);
            // A till's own program gives its own offers, which the node can't tell from discounts.
            let is_deep = is_person(&by.principal)
                && !roles.contains(&Role::StoreManager)
                && cuts.clone().any(|(cut, line)| {
                    (i128::from(cut) - 1) * 100 >= i128::from(line.listed_minor) * i128::from(till.discount_percent)
                });
            let limit = self.refund_limits().of(&roles, false);
            (is_deep || limit.is_some_and(|limit| cut_minor > limit.minor_in(currency)))
                .then(|| format!("{name} took {} off without a manager's approval", money(cut_minor)))
        };
        let (cards_minor, most) = (details.map_or(0, sold_cards_minor), i64::from(till.gift_cards_minor));
        let cards = (cards_minor > most).then(|| {
            format!(
                "{name} sold gift cards of {}, and one sale may have {}. They can't be spent until this is closed",
                money(cards_minor),
                money(most)
            )
        });
        let text = discount.into_iter().chain(cards).collect::<Vec<_>>().join(". ");
        request.extensions_mut().insert(Excess((!text.is_empty()).then_some(text)));
        Ok(())
    }

    /// Whether the customer's return risk calls for a second person. While the desk is silent, the refund limits alone decide.
    pub(crate) async fn is_risky(&self, caller: &Credentials, node: &NodeId, of: CheckReturnRiskRequest) -> bool {
        let Ok(desk) = self.gift_cards.desk() else { return false };
        if self.decides_alone(caller) || !self.nodes.get(node).is_some_and(Hosted::has_coordinator) {
            return false;
        }
        let (desk, request) =
            (desk.with_deadline(RISK_TIMEOUT), CheckReturnRiskRequest { node: node.to_string(), ..of });
        let answer = stockmesh_service::ask!(desk, SiteCounterServiceClient, check_return_risk, request);
        answer.is_ok_and(|answer| answer.is_high)
    }

    /// The same for a request's caller.
    pub(super) async fn is_risky_for<T>(&self, request: &Request<T>, node: &str, of: CheckReturnRiskRequest) -> bool {
        if let Some(HighRisk(is_high)) = request.extensions().get() {
            return *is_high;
        }
        let Ok((_, node, _)) = self.admit(request, node) else { return false };
        let Ok(caller) = Credentials::of(request, &self.security) else { return false };
        self.is_risky(&caller, &node, of).await
    }

    /// The caller's limit for a refund. At a high risk it is 0, so that any amount waits for a second person.
    pub(super) fn limit_for(&self, roles: &[Role], is_returned: bool, is_risky: bool) -> Option<RefundLimit> {
        let limit = self.refund_limits().of(roles, is_returned);
        if !is_risky {
            return limit;
        }
        // A refund that a till has paid already still counts in its day.
        Some(RefundLimit { day: limit.and_then(|limit| limit.day), ..RefundLimit::default() })
    }

    /// Whether the caller counts at a node, and may not review counts there. Blind counts hide their stock from such a person.
    pub(super) fn only_counts<T>(&self, request: &Request<T>, node: &str) -> Result<bool, Status> {
        let roles = self.roles(request, node)?;
        let judges = roles.contains(&Role::StoreManager) || roles.contains(&Role::LossPrevention);
        Ok(roles.contains(&Role::Associate) && !judges)
    }

    /// The pay-outs that the caller may make in a day: their limit for kept goods. `None`: any.
    pub(super) fn pay_out_limit(&self, request: &Request<MoveCashRequest>) -> Result<Option<PayOutLimit>, Status> {
        let MoveCashRequest { node, amount, .. } = request.get_ref();
        let refuses = request.extensions().get::<Refusable>().is_some();
        let Some(amount) = amount.as_ref().filter(|_| refuses || self.controls.till.is_some()) else { return Ok(None) };
        let roles = self.roles(request, node)?;
        let limit = self.refund_limits().of(&roles, false).filter(|_| !roles.contains(&Role::StoreManager));
        Ok(limit.map(|limit| PayOutLimit { minor: limit.minor_in(&amount.currency_code), refuses }))
    }
}
