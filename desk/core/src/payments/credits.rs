//! Refunds that pay for another order, because the goods were exchanged or sent again.

use super::claims::Claims;
use super::forwards::Source;

/// A refund that pays for another order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Credit {
    /// Order that is refunded.
    pub order_id: String,
    /// Name of its refund, as [`super::refund_cause`] gives it.
    pub cause: String,
    /// Amount, minor units.
    pub amount_minor: i64,
}

/// The parts of an order's price that refunds pay, in refund order. Their sum never exceeds the price.
#[must_use]
pub fn credits(price_minor: i64, refunds: impl IntoIterator<Item = Credit>) -> Vec<Credit> {
    let mut left_minor = price_minor;
    let part = |refund: Credit| {
        let amount_minor = refund.amount_minor.min(left_minor).max(0);
        left_minor -= amount_minor;
        Credit { amount_minor, ..refund }
    };
    refunds.into_iter().map(part).collect()
}

impl Claims {
    /// Notes the parts of this order's price that refunds pay.
    pub fn take_credits(&mut self, parts: &[Credit]) {
        for Credit { order_id, amount_minor, .. } in parts.iter().filter(|part| part.amount_minor > 0) {
            self.credit_minor += amount_minor;
            match self.sources.iter_mut().find(|source| source.order_id == *order_id) {
                Some(source) => source.amount_minor += amount_minor,
                None => {
                    let (order_id, amount_minor) = (order_id.clone(), *amount_minor);
                    self.sources.push(Source { order_id, amount_minor, ..Source::default() });
                }
            }
        }
    }

    /// Records how much each refund of this order pays towards another order's price.
    pub fn credit_refunds(&mut self, order_id: &str, parts: &[Credit]) {
        for grant in &mut self.grants {
            let of_grant = parts.iter().filter(|part| part.order_id == order_id && part.cause == grant.cause);
            grant.credited_minor += of_grant.map(|part| part.amount_minor).sum::<i64>();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goods for 15.00 replace two others, which had cost 12.00 each.
    #[test]
    fn refunds_pay_no_more_than_the_price() {
        let refund = |order: &str| Credit { order_id: order.into(), cause: "refund f-1".into(), amount_minor: 1_200 };
        let parts = credits(1_500, [refund("o-1"), refund("o-2"), refund("o-3")]);
        assert_eq!(parts.iter().map(|part| part.amount_minor).collect::<Vec<_>>(), [1_200, 300, 0]);
        assert_eq!(credits(-5, [refund("o-1")])[0].amount_minor, 0);
    }
}
