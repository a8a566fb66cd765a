//! The three-way match of a bill that is being entered: ordered, received and billed, line by line. Finance decides whether a difference blocks it.

use desk_supply::purchases;
use kit::web::locale::Locale;
use kit::web::request::Visitor;
use kit::web::{Cell, Table, Tone, badge, card};
use maud::{Html, html};
use stockmesh_office_proto::v1::{Purchase, PurchaseLine};
use stockmesh_proto::feed::v1::{SupplierInvoiceLine, SupplierInvoiceReceived};
use stockmesh_proto::finance::v1::payable_service_client::PayableServiceClient;
use stockmesh_proto::finance::v1::{GrniItem, ListGrniRequest};
use stockmesh_types::Reject;

use super::finance::gather;
use super::lists::OPEN_PAGES;
use super::texts as say;

/// A purchase order, and its receipts that have no bill.
#[derive(Default)]
pub(crate) struct OrderMatch {
    /// Empty if only finance knows the order.
    pub order: Purchase,
    /// The bill that those receipts come to.
    pub unbilled: SupplierInvoiceReceived,
}

fn item(line: &SupplierInvoiceLine) -> &str {
    line.stock_key.as_ref().map_or("", |key| &key.item)
}

/// A bill names each line of the order once.
fn bill_of(receipts: Vec<GrniItem>) -> SupplierInvoiceReceived {
    let GrniItem { supplier, entity, currency_code, .. } = receipts.first().cloned().unwrap_or_default();
    let mut lines: Vec<SupplierInvoiceLine> = Vec::new();
    for receipt in receipts.into_iter().filter(|one| one.entity == entity && one.currency_code == currency_code) {
        let GrniItem { purchase_order, order_line, stock_key, quantity, amount_minor: net_minor, .. } = receipt;
        match lines.iter_mut().find(|line| line.order_line == order_line && line.stock_key == stock_key) {
            Some(line) => (line.quantity, line.net_minor) = (line.quantity + quantity, line.net_minor + net_minor),
            None => lines.push(SupplierInvoiceLine {
                purchase_order,
                order_line,
                stock_key,
                quantity,
                net_minor,
                ..Default::default()
            }),
        }
    }
    lines.sort_by_key(|line| line.order_line);
    SupplierInvoiceReceived { supplier, entity, currency_code, lines, ..Default::default() }
}

impl OrderMatch {
    /// Empty for an empty id.
    pub async fn load(visitor: &Visitor, id: &str) -> Result<Self, Reject> {
        if id.is_empty() {
            return Ok(Self::default());
        }
        let (client, id) = (visitor.client(), id.to_owned());
        let message = ListGrniRequest { purchase_order: id.clone(), ..Default::default() };
        let receipts = gather!(client, PayableServiceClient::list_grni, message, items, OPEN_PAGES).await?;
        let order = visitor.desk.readers.read(move |connection| Ok(purchases::find(connection, &id)?)).await?;
        Ok(Self { order: order.filter(|order| order.is_placed).unwrap_or_default(), unbilled: bill_of(receipts.rows) })
    }

    /// A receipt may name no line of the order.
    pub fn ordered(&self, line: &SupplierInvoiceLine) -> Option<&PurchaseLine> {
        self.order
            .lines
            .iter()
            .find(|ordered| ordered.item == item(line) && [0, ordered.line].contains(&line.order_line))
    }

    /// The cost of a line's units at the price of the order.
    pub fn cost_minor(&self, line: &SupplierInvoiceLine) -> Option<i64> {
        let ordered = self.ordered(line)?;
        let (cost, units) = (i128::from(ordered.cost_minor), i128::from(ordered.quantity));
        (cost * i128::from(line.quantity) + units / 2).checked_div(units)?.try_into().ok()
    }

    fn unbilled_units(&self, line: &SupplierInvoiceLine) -> i64 {
        let receipts =
            self.unbilled.lines.iter().filter(|one| one.order_line == line.order_line && item(one) == item(line));
        receipts.map(|one| one.quantity).sum()
    }

    fn verdict(&self, locale: &Locale, line: &SupplierInvoiceLine, currency: &str) -> Html {
        let missing = line.quantity - self.unbilled_units(line);
        let price = match self.cost_minor(line).map(|cost| line.net_minor.saturating_sub(cost)) {
            None => badge(Tone::Care, say::NOT_ORDERED),
            _ if !self.order.currency_code.eq_ignore_ascii_case(currency) => badge(Tone::Care, say::OTHER_CURRENCY),
            Some(above @ 1..) => badge(Tone::Care, &say::above_order(&locale.money(above, currency))),
            Some(below @ ..0) => badge(Tone::Info, &say::below_order(&locale.money(below.saturating_neg(), currency))),
            Some(0) => html! { @if missing <= 0 { (badge(Tone::Fine, say::LINE_AGREES)) } },
        };
        html! { @if missing > 0 { (badge(Tone::Care, &say::units_missing(missing))) " " } (price) }
    }

    /// Empty without an order.
    pub(super) fn card(&self, locale: &Locale, lines: &[SupplierInvoiceLine], currency: &str) -> Html {
        let goods: Vec<SupplierInvoiceLine> = lines.iter().filter(|line| line.stock_key.is_some()).cloned().collect();
        let table = Table::<SupplierInvoiceLine>::new()
            .column(say::ITEM, |line| Cell::sku(item(line)))
            .column(say::UNITS_ORDERED, |line| match self.ordered(line) {
                Some(ordered) => {
                    Cell::number(ordered.quantity).note(locale.money(ordered.cost_minor, &self.order.currency_code))
                }
                None => Cell::number(0),
            })
            .column(say::UNITS_RECEIVED, |line| {
                let unbilled = self.unbilled_units(line);
                let received = self.ordered(line).map_or(0, |ordered| ordered.received).max(unbilled);
                Cell::number(received).note(if unbilled < received {
                    say::units_unbilled(unbilled)
                } else {
                    String::new()
                })
            })
            .column(say::UNITS_BILLED, |line| Cell::number(line.quantity).note(locale.money(line.net_minor, currency)))
            .column(say::MATCH, |line| Cell::markup(self.verdict(locale, line, currency)));
        let title = say::three_way_match(&self.order.purchase_order_id);
        html! { @if !goods.is_empty() && !self.order.lines.is_empty() { (card(&title, table.render(locale, &goods))) } }
    }
}
