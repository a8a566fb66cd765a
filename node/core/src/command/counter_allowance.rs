//! AllowAtCounter: a customer keeps goods of a counter sale, and gets a part of their price back.
//!
//! If the goods are returned later, their refund is reduced by that amount.
//!
//! Must not know: people's refund limits.

use stockmesh_proto::common::v1 as common;
use stockmesh_types::{Money, OrderId, Reason, Reject};

use super::counter_goods::{CounterReturnLine, kept_lines};
use super::counter_refund::{CounterTerms, give_or_wait};
use crate::documents::{CounterRefund, Document, DocumentKind};
use crate::draft::Draft;
use crate::effects::{Answer, Context};

/// Pays a customer for goods that they keep.
#[derive(Clone, Debug, PartialEq)]
pub struct AllowAtCounter {
    /// Refund, unique at the node.
    pub refund_id: OrderId,
    /// Till document of this node.
    pub sale_id: OrderId,
    /// Goods that the refund is for.
    pub lines: Vec<CounterReturnLine>,
    /// Amount, positive.
    pub amount: Money,
    /// How it is paid.
    pub tender: common::Tender,
    /// Reason and people.
    pub terms: CounterTerms,
}

impl AllowAtCounter {
    pub(super) fn execute(self, context: &Context, draft: &mut Draft<'_>) -> Result<Answer, Reject> {
        let Self { refund_id, sale_id, lines, amount, tender, terms } = self;
        draft.check_new_document(DocumentKind::Refund, &refund_id, "return_id")?;
        let is_of_marketplace = matches!(draft.document(DocumentKind::Sale, &sale_id), Some(Document::Sale(sale)) if sale.is_of_marketplace());
        if terms.has_happened && !is_of_marketplace {
            let message = "a return that has happened names what was paid back for goods that came back";
            return Err(Reject::new(Reason::InvalidValue, message).field("has_happened"));
        }
        let counter = CounterRefund {
            sale_id: sale_id.to_string(),
            sale_node: draft.node().to_string(),
            lines: kept_lines(lines),
            kept: true,
            tender: tender.into(),
            ..CounterRefund::default()
        };
        let refund = terms.refund(context, counter, amount);
        give_or_wait(context, draft, &refund_id, refund, terms.limit.as_ref().filter(|_| !terms.has_happened))
    }
}
