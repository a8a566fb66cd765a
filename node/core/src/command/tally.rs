//! Totals of counter refunds that have no sale at this node to add them up.
//!
//! Must not know: people's refund limits.

use sha2::{Digest, Sha256};
use stockmesh_proto::common::v1::Principal as WirePrincipal;
use stockmesh_types::{LogTime, OrderId, Principal, PrincipalKind};

use crate::documents::{Document, DocumentKind, OrderRefunds};
use crate::draft::Draft;
use crate::effects::Context;

/// A total. It is stored like an order's, under a hash: its names together may be longer than an id.
pub(super) struct Tally(OrderId);

impl Tally {
    fn named(names: &[&str]) -> Option<Self> {
        let hash = Sha256::digest(names.join("\n").as_bytes());
        let number = hash.iter().take(16).fold(0_u128, |number, byte| (number << 8) | u128::from(*byte));
        OrderId::new(&format!("tally-{number:032x}")).ok().map(Self)
    }

    /// This node's refunds of another node's sale; `None`: there is no sale, or it is this node's.
    pub(super) fn of_sale(draft: &Draft<'_>, sale_node: &str, sale_id: &str) -> Option<Self> {
        if sale_id.is_empty() || sale_node == draft.node().as_str() {
            return None;
        }
        Self::named(&[sale_node, sale_id])
    }

    /// One person's refunds without a receipt, on the day of `time_ms` or else today. A till's count for the cashier that it names.
    pub(super) fn of_day(
        context: &Context,
        draft: &Draft<'_>,
        cashier: &str,
        time_ms: Option<i64>,
        currency_code: &str,
    ) -> Option<Self> {
        let cashier = cashier.trim();
        // A person gets no second limit by naming somebody else.
        let person = if context.principal.kind == PrincipalKind::User || cashier.is_empty() {
            context.principal.clone()
        } else {
            Principal { kind: PrincipalKind::User, id: cashier.into() }
        };
        let date = draft.state().date_of(LogTime(time_ms.unwrap_or(i64::MAX).min(context.now.0))).to_string();
        Self::named(&[WirePrincipal::from(&person).limit_key().as_str(), date.as_str(), currency_code])
    }

    pub(super) fn minor(&self, draft: &Draft<'_>) -> i64 {
        match draft.document(DocumentKind::RefundedOrder, &self.0) {
            Some(Document::RefundedOrder(refunds)) => refunds.returned_minor,
            _ => 0,
        }
    }

    pub(super) fn add(&self, draft: &mut Draft<'_>, minor: i64) {
        let refunds = OrderRefunds { kept_minor: 0, returned_minor: self.minor(draft).saturating_add(minor) };
        draft.put_document(DocumentKind::RefundedOrder, &self.0, Document::RefundedOrder(refunds));
    }
}
