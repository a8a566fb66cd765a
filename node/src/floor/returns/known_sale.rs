//! A sale whose goods come back: from this node's records, or from the desk's if another store made it.
//!
//! The desk's copy may be a moment behind. It only shows amounts and names tenders: the selling node decides.
//! Must not know: pages.

use stockmesh_node_core::documents::SaleDocument;
use stockmesh_node_core::{Document, DocumentKind};
use stockmesh_proto::feed::v1::{SaleUnits, TenderKind, TenderPart};
use stockmesh_types::{LogTime, OrderId, Reason, Reject};

use crate::floor::people::Person;
use crate::floor::steps::Form;
use crate::floor::{Floor, desk};
use crate::writer::View;

pub(in crate::floor) const REFUNDS: &str = "CounterService/ReturnAtCounter";

pub(in crate::floor) struct KnownSale {
    pub document: SaleDocument,
    /// Its tenders, if it can be voided: it is this store's and of today, it was no exchange, and nothing of it has come back.
    pub voidable: Option<Vec<TenderPart>>,
    pub is_elsewhere: bool,
}

/// The line of the sale that a form's line stands for. Forms of earlier releases name an item by its first line.
pub(in crate::floor) fn sale_line(form: &Form, index: usize) -> u32 {
    if form.get("by_line") == "yes" { u32::try_from(index + 1).unwrap_or(0) } else { 0 }
}

impl KnownSale {
    /// `store` is empty for this one.
    pub async fn find(floor: &Floor, person: &Person, id: &str, store: &str) -> Result<Self, Reject> {
        let id = OrderId::new(id).map_err(|reject| reject.field("of"))?;
        if !["", person.node.as_str()].contains(&store) {
            floor.judged(person, REFUNDS)?;
            let found = desk::purchases(floor, person, id.as_str()).await.into_iter().find(|one| one.node == store);
            let document = found.and_then(|one| Some(SaleDocument::replayed(one.sale.as_ref()?, &one.refunds)));
            let document =
                document.ok_or_else(|| Reject::new(Reason::UnknownSale, person.texts.till.receipt_out_of_reach))?;
            return Ok(Self { document, voidable: None, is_elsewhere: true });
        }
        let look = move |view: &View<'_>| match view.archive.document(DocumentKind::Sale, &id) {
            Some(Document::Sale(document)) if document.voided => {
                Err(Reject::new(Reason::SaleIsVoided, "this sale was voided"))
            }
            Some(Document::Sale(document)) if document.is_known() => {
                let is_today = |time_ms| view.state.date_of(LogTime(time_ms)) == view.state.date_of(view.now);
                let fact = document.fact(id.as_str()).filter(|fact| is_today(fact.sold_time_ms) && !document.returned);
                let voidable = fact
                    .map(|fact| fact.tenders())
                    .filter(|parts| parts.iter().all(|part| part.kind() != TenderKind::Exchange));
                Ok(Self { document, voidable, is_elsewhere: false })
            }
            _ => Err(Reject::new(Reason::UnknownSale, format!("no receipt {id} is known here"))),
        };
        floor.look(person, REFUNDS, look).await
    }

    /// The units in a form, each with its refund before any fee.
    pub fn refunds(&self, form: &Form) -> Result<Vec<(SaleUnits, i64)>, Reject> {
        let (mut after, mut found) = (self.document.clone(), Vec::new());
        for (at, quantity) in [form.lines("line")?, form.lines("bad")?].concat().into_iter().filter(|(_, n)| *n != 0) {
            let line =
                at.parse().ok().and_then(|at: usize| Some((at, self.document.lines.get(at)?))).filter(|_| quantity > 0);
            let (index, line) = line.ok_or_else(|| {
                Reject::new(Reason::InvalidValue, format!("the receipt has no {quantity} units on line {at}"))
                    .field("line")
            })?;
            let units = SaleUnits { stock_key: line.stock_key.clone(), quantity, sale_line: sale_line(form, index) };
            let before_minor = after.refundable_minor();
            after.take_all_back(std::slice::from_ref(&units))?;
            found.push((units, after.refundable_minor() - before_minor));
        }
        Ok(found)
    }

    pub fn due_minor(&self, form: &Form) -> Result<i64, Reject> {
        Ok(self.refunds(form)?.iter().map(|(_, minor)| minor).sum())
    }

    /// The sale's tenders that an amount goes back to. Another store's gift cards are not known here.
    pub fn original(&self, mut minor: i64) -> Vec<TenderPart> {
        let mut parts = self.document.refundable_tenders();
        parts.retain_mut(|part| {
            part.amount_minor = if self.is_elsewhere && part.card.is_some() { 0 } else { part.amount_minor.min(minor) };
            minor -= part.amount_minor;
            part.amount_minor > 0
        });
        parts
    }
}
