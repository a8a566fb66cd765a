//! Return jobs: with a receipt, with another store's receipt, for an order, or without proof of purchase.

use stockmesh_node_core::{Document, DocumentKind};
use stockmesh_proto::convert;
use stockmesh_types::{NodeId, OrderId, Reason, Reject};

use super::{Choice, Job, JobMoney, Kind, Line, Pays, key_text, line_of};
use crate::floor::orders::{BackLine, BackOrder};
use crate::floor::texts::{Texts, filled};
use crate::writer::View;

/// Terms of every return at a counter.
#[derive(Clone, Debug)]
pub struct Terms {
    /// The counter's currency and till.
    pub money: JobMoney,
    /// Reasons, in the order of the list.
    pub reasons: Vec<Choice>,
}

fn back(terms: Terms, pays: Pays) -> Job {
    Job {
        next: "/".to_owned(),
        then: "then_home",
        field: "back_n",
        receipt: "paid_back",
        money: Some(terms.money),
        choices: terms.reasons,
        pays,
        kind: Kind { priced: true, back: true, damaged: true, ..Kind::default() },
        ..Job::default()
    }
}

/// The returnable goods of a sale, with the amounts paid.
///
/// # Errors
/// [`Reason::UnknownSale`].
pub fn of_sale(view: &View<'_>, t: &Texts, sale_id: &OrderId, terms: Terms) -> Result<Job, Reject> {
    let sale = match view.archive.document(DocumentKind::Sale, sale_id) {
        Some(Document::Sale(sale)) if sale.is_known() && !sale.voided => sale,
        _ => return Err(Reject::new(Reason::UnknownSale, format!("no receipt {sale_id} is known here"))),
    };
    let mut lines: Vec<Line> = Vec::new();
    for (n, line) in sale.lines.iter().enumerate().filter(|(_, line)| line.returned < line.quantity) {
        let key = convert::stock_key(&line.stock_key, "stock_key")?;
        let left = line.quantity - line.returned;
        lines.push(Line {
            quantity: Some(left),
            price_minor: Some(line.paid_minor / line.quantity.max(1)),
            paid_minor: Some(line.payable_minor(left)),
            ..line_of(view, &key, n.to_string())
        });
    }
    // A scan takes the first line that fits, and the node books a return on the dearest.
    if lines.iter().enumerate().any(|(at, line)| lines[..at].iter().any(|other| other.key == line.key)) {
        lines.sort_by_key(|line| std::cmp::Reverse(line.price_minor));
    }
    Ok(Job {
        url: format!("/return?sale={sale_id}"),
        title: filled(t.receipt_of, &[("id", sale_id)]),
        lines,
        finish: [("do", "return".to_owned()), ("of", sale_id.to_string())].into(),
        ..back(terms, Pays::Here)
    })
}

/// The goods of another store's sale. That store states the amounts paid.
#[must_use]
pub fn of_other_store(t: &Texts, sale_id: &OrderId, store: &NodeId, terms: Terms) -> Job {
    let job = back(terms, Pays::Told);
    Job {
        url: format!("/return?sale={sale_id}&at={store}"),
        title: format!("{}, {store}", filled(t.receipt_of, &[("id", sale_id)])),
        finish: [("do", "return".to_owned()), ("of", sale_id.to_string()), ("at", store.to_string())].into(),
        kind: Kind { open: true, more: true, ..job.kind },
        ..job
    }
}

/// Goods without a receipt, at the lowest recent price.
#[must_use]
pub fn without_receipt(t: &Texts, terms: Terms) -> Job {
    let job = back(terms, Pays::Here);
    Job {
        url: "/return?none=yes".to_owned(),
        title: t.without_receipt.to_owned(),
        finish: [("do", "return".to_owned()), ("none", "yes".to_owned())].into(),
        kind: Kind { open: true, more: true, lowest: true, ..job.kind },
        ..job
    }
}

/// The goods of an order. Their refund goes to the original payment method.
#[must_use]
pub fn of_order(view: &View<'_>, t: &Texts, order: &BackOrder, terms: Terms) -> Job {
    let line = |back: &BackLine| Line {
        quantity: Some(back.quantity),
        paid_minor: back.due_minor,
        ..line_of(view, &back.stock_key, format!("{}@{}", back.line, key_text(&back.stock_key)))
    };
    let (id, title) = match order.authorisation_id.as_str() {
        "" => (order.order_id.as_str(), t.order(order.order_id.as_str())),
        id => (id, filled(t.return_of, &[("id", &id)])),
    };
    let finish = [
        ("do", "return-order".to_owned()),
        ("order", order.order_id.to_string()),
        ("authorisation", order.authorisation_id.clone()),
    ];
    let known = !order.currency_code.is_empty();
    let money = JobMoney::of(&order.currency_code).unwrap_or_else(|| terms.money.clone());
    Job {
        url: format!("/return?sale={id}"),
        title,
        lines: order.lines.iter().map(line).collect(),
        finish: finish.into(),
        ..back(Terms { money, ..terms }, if known { Pays::AsPaid } else { Pays::AsPaidLater })
    }
}
