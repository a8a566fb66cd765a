//! Refunds that other nodes give for this node's sales. The sale's document records them, so that its goods are refunded only once, and no
//! tender gets back more than it paid, whichever counter they come back to.
//!
//! Must not know: facts, people's refund limits.

use prost::Message;
use stockmesh_proto::convert::money_text;
use stockmesh_proto::feed::v1::{SaleRefund, SaleRefundStep, SaleUnits, TenderPart};
use stockmesh_proto::till::money_parts;
use stockmesh_types::{Reason, Reject};

use super::sale::{LineShare, RefundElsewhere, SaleDocument};
use super::tenders::{add, deduct, excess_minor, filled};

/// Limits on the number and bytes of one sale's refunds by other nodes: the sale's document must fit into one value of the store.
const MAX_ELSEWHERE: usize = 64;
const MAX_ELSEWHERE_BYTES: usize = 32 * 1024;

impl SaleDocument {
    fn place_of(&self, refund: &SaleRefund) -> Option<usize> {
        self.elsewhere.iter().position(|one| (&one.node, &one.refund_id) == (&refund.node, &refund.refund_id))
    }

    /// Applies the next step of another node's refund. Returns the amount that it uses up, and the amount overpaid, minor units. After an error, drop
    /// the document.
    ///
    /// # Errors
    /// The refusals of [`Self::grant`], and [`Reason::UnspecifiedEnum`].
    pub fn take_step(&mut self, refund: &SaleRefund) -> Result<(i64, i64), Reject> {
        match refund.step() {
            SaleRefundStep::Asked => Ok((self.grant(refund)?, 0)),
            SaleRefundStep::GivenUp => {
                self.give_up(refund);
                Ok((0, 0))
            }
            SaleRefundStep::Paid => Ok((refund.amount_minor, self.note_paid(refund)?)),
            SaleRefundStep::Unspecified => {
                Err(Reject::new(Reason::UnspecifiedEnum, "the step of the refund is not stated"))
            }
        }
    }

    /// Sets the price of goods aside for another node's refund. Returns the amount, minor units; a repeat returns the same. After an error, drop the
    /// document.
    ///
    /// # Errors [`Reason::ExceedsReturnable`], [`Reason::RefundExceedsCharge`], and faults of the named goods.
    pub fn grant(&mut self, refund: &SaleRefund) -> Result<i64, Reject> {
        if let Some(at) = self.place_of(refund) {
            return Ok(self.elsewhere[at].minor);
        }
        let bytes: usize = self.elsewhere.iter().map(Message::encoded_len).sum();
        if self.elsewhere.len() >= MAX_ELSEWHERE || bytes + 2 * refund.encoded_len() > MAX_ELSEWHERE_BYTES {
            let times = self.elsewhere.len();
            let message = format!(
                "goods came back to other nodes {times} times, or too many of them at once: refund the rest here"
            );
            return Err(Reject::new(Reason::TooManyDocuments, message));
        }
        let before = self.refundable_minor();
        let lines_before = Vec::from_iter(self.lines.iter().map(|line| (line.returned, line.returned_minor())));
        self.take_all_back(&refund.units).map_err(|reject| self.told_where(reject))?;
        let minor = self.refundable_minor() - before;
        if minor <= 0 {
            let message = "nothing is left of what was paid for these goods";
            return Err(self.told_where(Reject::new(Reason::RefundExceedsCharge, message)));
        }
        self.refunded_minor += minor;
        let tenders = if refund.step() == SaleRefundStep::Paid { Vec::new() } else { self.set_aside(refund, minor)? };
        let SaleRefund { node, refund_id, units, .. } = refund.clone();
        let shares = (0..).zip(&self.lines).zip(lines_before).map(|((index, line), (units, minor))| LineShare {
            index,
            units: line.returned - units,
            minor: line.returned_minor() - minor,
        });
        let lines = shares.filter(|share| share.units > 0).collect();
        self.elsewhere.push(RefundElsewhere { node, refund_id, units, minor, tenders, lines });
        Ok(minor)
    }

    /// Sets aside the cash and card amounts that a refund of `minor` asks for, so that no other counter pays them out meanwhile.
    fn set_aside(&mut self, refund: &SaleRefund, minor: i64) -> Result<Vec<TenderPart>, Reject> {
        if self.details.is_none() || refund.tenders_may_differ {
            return Ok(Vec::new());
        }
        let tenders = money_parts(&filled(&refund.tenders, &self.refundable, minor));
        let excess = excess_minor(&tenders, &self.refundable);
        if excess > 0 {
            let excess = money_text(excess, &self.currency_code);
            let message =
                format!("{excess} of this was not paid that way, or has gone back already: begin the return again");
            return Err(self.told_where(Reject::new(Reason::RefundTenderDiffers, message)));
        }
        tenders.iter().for_each(|part| deduct(&mut self.refundable, part));
        Ok(tenders)
    }

    fn release(&mut self, tenders: &[TenderPart]) {
        tenders.iter().for_each(|part| add(&mut self.refundable, part, part.amount_minor));
    }

    /// Adds to a reject where the goods were returned before.
    fn told_where(&self, reject: Reject) -> Reject {
        match self.elsewhere.last() {
            None => reject,
            Some(RefundElsewhere { node, refund_id, .. }) => {
                Reject { message: format!("{}; the last ones to {node}, refund {refund_id}", reject.message), ..reject }
            }
        }
    }

    /// Forgets a refund that another node abandoned. Its goods may be returned again.
    pub fn give_up(&mut self, refund: &SaleRefund) {
        let Some(at) = self.place_of(refund) else { return };
        let RefundElsewhere { units, minor, tenders, lines, .. } = self.elsewhere.remove(at);
        self.refunded_minor -= minor;
        self.release(&tenders);
        for LineShare { index, units, minor } in &lines {
            self.lines.get_mut(*index as usize).into_iter().for_each(|line| line.give_up(*units, *minor));
        }
        for SaleUnits { stock_key, quantity, sale_line } in units.into_iter().filter(|_| lines.is_empty()) {
            let mut left = quantity;
            for line in self.dearest_first(&stock_key, sale_line).into_iter().rev() {
                let here = left.min(line.returned);
                line.returned -= here;
                left -= here;
            }
        }
        self.returned = self.lines.iter().any(|line| line.returned > 0);
    }

    /// Records a refund that another node paid, with or without an answer. Returns the amount overpaid, for the goods or else in a
    /// tender, minor units. After an error, drop the document.
    ///
    /// # Errors
    /// The refusals of [`Self::grant`].
    pub fn note_paid(&mut self, refund: &SaleRefund) -> Result<i64, Reject> {
        if self.place_of(refund).is_some_and(|at| self.elsewhere[at].units != refund.units) {
            // The customer had left with some of the goods that were asked about, before the answer came.
            self.give_up(refund);
        }
        let due = self.grant(refund)?;
        let paid = refund.amount_minor.min(due);
        if let Some(at) = self.place_of(refund) {
            // Less than the price may have been asked for: the rest is still due.
            self.elsewhere[at].minor = paid;
            self.elsewhere[at].lines.clear();
            self.refunded_minor += paid - due;
            let set_aside = std::mem::take(&mut self.elsewhere[at].tenders);
            self.release(&set_aside);
        }
        let is_bound = self.details.is_some() && !refund.tenders_may_differ;
        let in_tenders = if is_bound { excess_minor(&refund.tenders, &self.refundable) } else { 0 };
        refund.tenders.iter().for_each(|part| deduct(&mut self.refundable, part));
        Ok((refund.amount_minor - paid).max(in_tenders))
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::common::v1::{LinePrice, StockKey};
    use stockmesh_proto::feed::v1::{CounterSaleLine, SoldAtCounter};

    use super::*;

    fn key() -> Option<StockKey> {
        Some(StockKey { item: "MUG".into(), grade: 1, ..StockKey::default() })
    }

    /// One mug for 12.00, and two for 20.00 together.
    fn sale() -> SaleDocument {
        let line = |quantity, sales_minor| CounterSaleLine {
            stock_key: key(),
            quantity,
            price: Some(LinePrice { sales_minor, ..LinePrice::default() }),
            ..CounterSaleLine::default()
        };
        let lines = vec![line(2, 2_000), line(1, 1_200)];
        SaleDocument::sold(&SoldAtCounter { sale_id: "T-1".into(), lines, ..SoldAtCounter::default() })
    }

    fn refund(id: &str, quantity: i64, amount_minor: i64) -> SaleRefund {
        let units = vec![SaleUnits { stock_key: key(), quantity, sale_line: 0 }];
        SaleRefund { refund_id: id.into(), node: "store-2".into(), units, amount_minor, ..SaleRefund::default() }
    }

    #[test]
    fn goods_are_paid_back_once_the_dearest_first() {
        let mut sale = sale();
        assert_eq!(sale.grant(&refund("r-1", 1, 0)), Ok(1_200));
        assert_eq!(sale.grant(&refund("r-1", 1, 0)), Ok(1_200), "a repeat");
        assert_eq!(sale.grant(&refund("r-2", 2, 0)), Ok(2_000));
        let reject = sale.grant(&refund("r-3", 1, 0)).unwrap_err();
        assert_eq!(reject.reason, Reason::ExceedsReturnable);
        assert!(reject.message.ends_with("the last ones to store-2, refund r-2"), "{reject}");
        assert_eq!((sale.refunded_minor, sale.refundable_minor()), (3_200, 0));
    }

    #[test]
    fn refunds_elsewhere_fit_into_the_document() {
        let one = refund("r-1", 1, 0);
        let long = SaleRefund { units: vec![one.units[0].clone(); 5_000], ..one };
        assert_eq!(sale().grant(&long).unwrap_err().reason, Reason::TooManyDocuments);
    }

    #[test]
    fn a_refund_that_is_given_up_leaves_nothing_behind() {
        let mut before = sale();
        before.grant(&refund("r-1", 2, 0)).unwrap();
        let mut after = before.clone();
        after.grant(&refund("r-2", 1, 0)).unwrap();
        after.give_up(&refund("r-2", 1, 0));
        assert_eq!(after, before);
        after.give_up(&refund("r-1", 2, 0));
        assert_eq!(after, sale());
    }

    #[test]
    fn the_dearest_mug_is_still_paid_for_if_its_refund_was_given_up_after_another() {
        let mut sale = sale();
        assert_eq!(["r-1", "r-2"].map(|id| sale.grant(&refund(id, 1, 0))), [Ok(1_200), Ok(1_000)]);
        sale.give_up(&refund("r-1", 1, 0));
        assert_eq!(sale.refundable_minor(), 0);
        assert_eq!(sale.grant(&refund("r-3", 2, 0)), Ok(2_200));
    }

    #[test]
    fn a_refund_that_was_paid_without_asking_is_held_against_the_price() {
        let mut known = sale();
        // A first mug for 12.00 as on the receipt, a second one for 15.00 in place of 10.00, and half the price of a third.
        assert_eq!(known.note_paid(&refund("r-1", 1, 1_200)), Ok(0));
        assert_eq!(known.note_paid(&refund("r-2", 1, 1_500)), Ok(500));
        assert_eq!(known.note_paid(&refund("r-3", 1, 500)), Ok(0));
        assert_eq!((known.refunded_minor, known.refundable_minor()), (2_700, 500));
        assert_eq!(known.note_paid(&refund("r-4", 1, 1_000)).unwrap_err().reason, Reason::ExceedsReturnable);
    }

    /// The request was for three mugs. The till got no answer, and refunded one.
    #[test]
    fn goods_that_did_not_come_back_after_all_are_still_with_the_customer() {
        let mut known = sale();
        assert_eq!(known.grant(&refund("r-1", 3, 0)), Ok(3_200));
        assert_eq!(known.note_paid(&refund("r-1", 1, 1_200)), Ok(0));
        assert_eq!((known.refunded_minor, known.refundable_minor()), (1_200, 0));
        assert_eq!(known.grant(&refund("r-2", 2, 0)), Ok(2_000));
    }
}
