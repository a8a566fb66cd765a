//! Goods sold at a till are refunded once, whichever counter takes them back. If refunds exceed the price, the selling node detects and reports
//! it. Node and finance agree on the amount still due.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_finance_core::records::counter_key;
use stockmesh_node_core::{Archive, Document, DocumentKind};
use stockmesh_proto::common::v1::ExceptionCode;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{RefundRequested, SaleRefundStep, SoldAtCounter};
use stockmesh_types::{Charge, OrderId};

use super::super::site::Site;
use super::super::world::World;
use super::super::{Broken, Checked};

const PAYABLE: &str = "Liabilities:RefundsPayable";
/// Allowed rounding difference, minor units. The till rounds up the price of part of a line, while finance rounds each of its amounts.
const ROUNDING_MINOR: i64 = 3;

/// A till document and its node.
type TillDocument = (String, String);

/// A till sale.
#[derive(Debug, Default)]
struct Sale {
    paid_minor: i64,
    refunded_minor: i64,
    lines: i64,
    /// Two of its lines are of the same goods.
    alike: bool,
    /// People at the selling node were told that too much was refunded.
    told: bool,
    /// The selling node can't know everything about the sale, or may rightly see it differently.
    apart: bool,
}

impl Sale {
    fn of(sale: &SoldAtCounter) -> Self {
        let paid =
            sale.lines.iter().filter_map(|line| line.price.as_ref()).map(|price| Charge::from(price).owed_minor());
        let keys: BTreeSet<_> = sale.lines.iter().map(|line| format!("{:?}", line.stock_key)).collect();
        let (lines, alike) = (sale.lines.len() as i64, keys.len() != sale.lines.len());
        Self { paid_minor: paid.sum(), lines, alike, ..Self::default() }
    }
}

fn sales(world: &World) -> BTreeMap<TillDocument, Sale> {
    let facts = || world.sites.iter().flat_map(|site| site.shown.iter().map(move |shown| (site, &shown.fact)));
    let mut sales: BTreeMap<TillDocument, Sale> = BTreeMap::new();
    for (site, fact) in facts() {
        let sale = match fact {
            Fact::SoldAtCounter(sale) => Some(sale),
            Fact::SaleRecorded(fact) => fact.sale.as_ref(),
            _ => None,
        };
        sales.extend(sale.map(|sale| ((site.name.clone(), sale.sale_id.clone()), Sale::of(sale))));
    }
    let paid_for: BTreeSet<(&str, &String)> = facts()
        .filter_map(|(site, fact)| if let Fact::CounterRefundPaid(fact) = fact { Some((site, fact)) } else { None })
        .flat_map(|(site, fact)| fact.return_ids.iter().map(|id| (site.name.as_str(), id)))
        .collect();
    let ended: BTreeSet<(&str, &String)> = facts()
        .filter_map(|(site, fact)| match fact {
            Fact::RefundRequested(fact) => Some((site, fact)),
            _ => None,
        })
        .filter(|(_, fact)| fact.sale.as_ref().is_some_and(|sale| sale.step() != SaleRefundStep::Asked))
        .map(|(site, fact)| (site.name.as_str(), &fact.refund_id))
        .collect();
    for (site, fact) in facts() {
        let (node, sale_id) = match fact {
            Fact::CounterRefundPaid(fact) => (&fact.sale_node, Some(&fact.sale_id)),
            Fact::ReturnReceived(fact) => (&fact.sale_node, Some(&fact.sale_id)),
            Fact::RefundRequested(RefundRequested { sale: Some(asked), .. }) => {
                (&asked.sale_node, Some(&asked.sale_id))
            }
            Fact::ExceptionRaised(fact) => (&site.name, Some(&fact.document_id)),
            Fact::SaleVoided(fact) => (&site.name, fact.sale.as_ref().map(|sale| &sale.sale_id)),
            _ => continue,
        };
        let key = sale_id.map(|sale_id| (node.clone(), sale_id.clone()));
        let Some(sale) = key.and_then(|key| sales.get_mut(&key)) else { continue };
        match fact {
            Fact::CounterRefundPaid(fact) => {
                sale.refunded_minor += fact.amount_minor;
                // An allowance is for one of two lines of the same goods: the till and finance choose for themselves.
                sale.apart |= sale.alike && fact.return_ids.is_empty();
            }
            // The node of the sale hears of goods at other counters when they are paid.
            Fact::ReturnReceived(fact) => {
                sale.apart |= *node != site.name && !paid_for.contains(&(site.name.as_str(), &fact.return_id));
            }
            // The dearest of the same goods may be kept for another node, whose customer left. An amount stays kept for a till that neither
            // paid nor gave up.
            Fact::RefundRequested(fact) => {
                sale.apart |= sale.alike || !ended.contains(&(site.name.as_str(), &fact.refund_id));
            }
            Fact::ExceptionRaised(fact) => sale.told |= fact.code() == ExceptionCode::RefundExceeded,
            _ => (sale.paid_minor, sale.apart) = (0, true),
        }
    }
    // Another node lost its store: only the coordinator, and the node of the sale, heard of the goods.
    for shown in world.sites.iter().flat_map(|site| &site.only_heard) {
        let (node, sale_id) = match &shown.fact {
            Fact::CounterRefundPaid(fact) => (&fact.sale_node, &fact.sale_id),
            Fact::ReturnReceived(fact) => (&fact.sale_node, &fact.sale_id),
            _ => continue,
        };
        if let Some(sale) = sales.get_mut(&(node.clone(), sale_id.clone())) {
            sale.apart = true;
        }
    }
    sales
}

/// Amount that the selling node owes for returned goods.
fn due_at_node(site: &Site, sale_id: &str) -> Option<i64> {
    let overlay = site.engine.as_ref()?.archive();
    let archive: &dyn Archive = &overlay;
    match archive.document(DocumentKind::Sale, &OrderId::new(sale_id).ok()?)? {
        Document::Sale(sale) if sale.is_known() => Some(sale.refundable_minor()),
        _ => None,
    }
}

pub(super) fn at_rest(world: &mut World) -> Checked {
    let broken = |what: String| Err(Broken { invariant: "till_refunds_within_price", what });
    let sales = sales(world);
    let waiting: BTreeSet<String> = world
        .ledger
        .waiting()
        .into_iter()
        .filter_map(|waiting| match waiting.fact {
            Fact::ReturnReceived(fact) => Some(counter_key(&fact.sale_node, &fact.sale_id)),
            Fact::CounterRefundPaid(fact) => Some(counter_key(&fact.sale_node, &fact.sale_id)),
            _ => None,
        })
        .collect();
    let mut due: BTreeMap<String, i64> = BTreeMap::new();
    for posting in world.ledger.records().entries.iter().flat_map(|entry| &entry.postings) {
        if posting.account == PAYABLE && !posting.order_id.is_empty() {
            *due.entry(posting.order_id.clone()).or_default() -= posting.amount_minor;
        }
    }
    for ((node, sale_id), sale) in sales {
        let Some(site) = world.sites.iter().find(|site| site.name == node) else { continue };
        // A lost store may have forgotten refunds elsewhere.
        if site.epochs.len() > 1 {
            continue;
        }
        if sale.refunded_minor > sale.paid_minor && !sale.told {
            return broken(format!("{sale_id} of {node}: more went back than was paid, and nobody was told: {sale:?}"));
        }
        let (ours, theirs) = (due_at_node(site, &sale_id), due.get(&sale_id).copied().unwrap_or(0));
        let is_apart = sale.apart || sale.told || waiting.contains(&counter_key(&node, &sale_id));
        if !is_apart && ours.is_some_and(|ours| (ours - theirs).abs() > ROUNDING_MINOR * sale.lines) {
            return broken(format!(
                "{sale_id}: {node} owes {ours:?} for returned goods, {theirs} in finance: {sale:?}"
            ));
        }
    }
    Ok(())
}
