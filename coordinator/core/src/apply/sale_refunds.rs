//! Forwards refund requests between nodes, for a counter sale that one node made and another node refunds. Requests and answers pass through the log,
//! but are not stored in the state.
//!
//! The selling node decides each request, because it also refunds its own sales while its link is cut. So the coordinator's state needs no record of
//! sales.
//!
//! Must not know: prices, limits.

use stockmesh_proto::common::v1::Money;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{
    CounterRefundPaid, RefundDecided, ReturnAuthorised, SaleRefund, SaleRefundJudged, SaleRefundStep,
};
use stockmesh_proto::till::money_parts;
use stockmesh_types::{Reason, Reject};

use super::Tx;

/// Feature level from which a refund's lines and tenders are passed on. Replicas of earlier releases drop them.
const LINES_LEVEL: u32 = 6;

impl Tx<'_> {
    /// Forwards a node's request to refund another node's sale, or the withdrawal of that request. Refuses the request if no node can judge it.
    pub(super) fn sale_refund_asked(&mut self, node: u32, refund_id: &str, sale: &SaleRefund) {
        let refund = SaleRefund { refund_id: refund_id.to_owned(), ..sale.clone() };
        if let Err(Reject { reason, message, .. }) = self.pass_to_seller(node, refund)
            && sale.step() == SaleRefundStep::Asked
        {
            self.answer_refund(node, refund_id, (false, None), (reason.code().to_owned(), message));
        }
    }

    /// Forwards a refund paid for another node's sale, with or without asking. The selling node counts the refund against the sale's price.
    pub(super) fn sale_refund_paid(&mut self, node: u32, fact: &CounterRefundPaid) {
        // Earlier releases don't say which goods it was for: finance compares them.
        if fact.units.is_empty() || fact.sale_node == self.state.nodes[node].id.as_str() {
            return;
        }
        let refund = SaleRefund {
            refund_id: fact.refund_id.clone(),
            sale_id: fact.sale_id.clone(),
            sale_node: fact.sale_node.clone(),
            units: fact.units.clone(),
            step: SaleRefundStep::Paid.into(),
            amount_minor: fact.amount_minor.saturating_add(fact.fee_minor),
            currency_code: fact.currency_code.clone(),
            tenders: money_parts(&fact.tenders()),
            tenders_may_differ: fact.details.as_ref().is_none_or(|details| !details.override_by.is_empty()),
            ..SaleRefund::default()
        };
        // Of a sale that no node has made, the payer has told people.
        let _ = self.pass_to_seller(node, refund);
    }

    fn pass_to_seller(&mut self, node: u32, mut refund: SaleRefund) -> Result<(), Reject> {
        if self.state.feature_level() < 4 {
            return Ok(());
        }
        if self.state.feature_level() < LINES_LEVEL {
            refund.units.iter_mut().for_each(|units| units.sale_line = 0);
            (refund.tenders, refund.tenders_may_differ) = (Vec::new(), false);
        }
        let known = self.state.nodes.known(&refund.sale_node, "sale_node").map_err(|reject| {
            let shown: String = refund.sale_node.chars().take(80).collect();
            Reject { message: format!("there is no node {shown:?}: check the store on the receipt"), ..reject }
        });
        let seller = &self.state.nodes[known?];
        if seller.marks.gone {
            let message = format!("node {} was given up as lost: nobody knows its sales", seller.id);
            return Err(Reject::new(Reason::NodeLost, message));
        }
        let destination = seller.destination;
        let sale = Some(SaleRefund { node: self.state.nodes[node].id.to_string(), ..refund });
        self.emit(destination, Fact::ReturnAuthorised(ReturnAuthorised { sale, ..ReturnAuthorised::default() }));
        Ok(())
    }

    /// Forwards the selling node's decision to the refunding node.
    pub(super) fn sale_refund_judged(&mut self, fact: &SaleRefundJudged) {
        let is_awaited = |refund: &&SaleRefund| refund.step() != SaleRefundStep::GivenUp;
        let Some(refund) = fact.refund.as_ref().filter(is_awaited).filter(|_| self.state.feature_level() >= 4) else {
            return;
        };
        if let Ok(node) = self.state.nodes.known(&refund.node, "refund.node") {
            let why = (fact.reason.clone(), fact.message.clone());
            self.answer_refund(node, &refund.refund_id, (fact.approved, fact.amount.clone()), why);
        }
    }

    fn answer_refund(
        &mut self,
        node: u32,
        refund_id: &str,
        (approved, amount): (bool, Option<Money>),
        (reason, message): (String, String),
    ) {
        let refund_id = refund_id.to_owned();
        let decided = RefundDecided { refund_id, approved, amount, reason, message, ..RefundDecided::default() };
        let destination = self.state.nodes[node].destination;
        self.emit(destination, Fact::RefundDecided(decided));
    }
}
