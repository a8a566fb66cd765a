//! Expected returns (IFRS 15.B21). The share of sales that is expected to come back is not yet revenue, and those goods do not yet count as sold. The
//! estimate covers all sales of a channel. Actual returns use up the estimate first; further returns reduce sales. People correct the estimate
//! (`vouchers`).

use stockmesh_types::{Currency, LegalEntity, NodeId, share};

use crate::journal::Stamp;
use crate::pools::ReturnsPool;
use crate::records::{IssueId, Price};
use crate::rules::{Line, Rule};
use crate::settings::WHOLE_PPM;
use crate::tables::{Ledger, Pooled, Pools, Read, Stock};
use crate::voucher_rules::{AGENCY_OWED, RETURNS_ARRIVED, RETURNS_EXPECTED};

/// Dimensions of a sale.
pub(super) struct Sold<'a> {
    pub entity: &'a LegalEntity,
    pub node: &'a NodeId,
    pub channel: &'a str,
    pub order_id: &'a str,
    pub currency: Currency,
    pub about: &'a str,
}

/// Defers the share of a sale that is expected back, if the settings name its channel.
pub(super) fn expect_returns<B: Ledger + Pools + Stock>(
    books: &mut B,
    sold: &Sold<'_>,
    prices: &[Price],
    issues: impl Iterator<Item = IssueId>,
    stamp: &Stamp,
) -> Read<(), B> {
    let Some(terms) = books.settings().expected_returns.get(sold.channel).copied() else { return Ok(()) };
    let mut cost_minor = 0;
    for id in issues {
        let issue = books.issue(&id)?;
        // Goods whose cost is kept in another currency, or not known yet, are trued up with the estimate.
        if issue.currency == Some(sold.currency) {
            cost_minor += issue.parts.iter().map(|part| part.value_minor).sum::<i64>();
        }
    }
    let known = books.expected_returns(sold.entity, sold.channel, sold.currency)?;
    let mut pool = known.unwrap_or_else(|| ReturnsPool::new(sold.entity.clone(), sold.channel, sold.currency));
    let amounts = pool.expect(&terms, net_of(prices), cost_minor);
    books.put_pooled(Pooled::Returns(pool));
    enter_estimate(books, &RETURNS_EXPECTED, sold, amounts, stamp)
}

/// Takes returns off the estimate.
pub(super) fn returns_arrive<B: Ledger + Pools>(
    books: &mut B,
    sold: &Sold<'_>,
    prices: &[Price],
    stamp: &Stamp,
) -> Read<(), B> {
    let known = books.expected_returns(sold.entity, sold.channel, sold.currency)?;
    let Some(mut pool) = known else { return Ok(()) };
    let amounts = pool.arrive(net_of(prices));
    books.put_pooled(Pooled::Returns(pool));
    enter_estimate(books, &RETURNS_ARRIVED, sold, amounts, stamp)
}

/// Posts the debt to the owners of goods sold on their behalf, less the commission. Returns have the opposite sign.
pub(super) fn owe_principals<B: Ledger>(
    books: &mut B,
    sold: &Sold<'_>,
    prices: &[Price],
    returned: bool,
    stamp: &Stamp,
) -> Read<(), B> {
    let Some(terms) = books.settings().agencies.get(sold.channel).copied() else { return Ok(()) };
    let whole = i64::from(WHOLE_PPM);
    let theirs = whole - i64::from(terms.commission_ppm.min(WHOLE_PPM));
    let owed_minor: i64 =
        prices.iter().map(|price| share(price.sales_minor - price.discount_minor, 0, theirs, whole)).sum();
    enter_estimate(books, &AGENCY_OWED, sold, (0, if returned { -owed_minor } else { owed_minor }), stamp)
}

fn enter_estimate<B: Ledger>(
    books: &mut B,
    rule: &Rule,
    sold: &Sold<'_>,
    (refund_minor, goods_minor): (i64, i64),
    stamp: &Stamp,
) -> Read<(), B> {
    let line = Line {
        node: Some(sold.node),
        channel: sold.channel,
        order_id: sold.order_id,
        price: Price { sales_minor: refund_minor, ..Price::default() },
        cost_minor: goods_minor,
        ..Line::new()
    };
    books.enter(rule, sold.entity, sold.currency, stamp, sold.about, &[line])
}

/// Sales less discounts, tax excluded.
fn net_of(prices: &[Price]) -> i64 {
    prices.iter().map(|price| price.sales_minor - price.discount_minor).sum()
}
