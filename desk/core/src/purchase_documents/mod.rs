//! A purchase order as its supplier may see it, and its files: CSV, UBL 2.1 and X12 850.
//!
//! Files, mails and the supplier's page are made from [`OrderDocument`], which has no field for limits, approvers, customers or a waiting amendment.
//! Must not know: how a document reaches the supplier.

#[cfg(test)]
mod tests;
mod ubl;
mod x12;

use rust_decimal::Decimal;
use stockmesh_office_proto::v1::{Purchase, PurchaseLine, PurchaseState};
use stockmesh_proto::desk::v1::PostalAddress;
use stockmesh_tables::csv_field;
use stockmesh_types::money::share;
use stockmesh_types::{Currency, Reason, Reject};

use crate::purchases::{due_date, unit_cost};

/// A document's request to the supplier.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Purpose {
    /// Nothing: the order is not approved and placed.
    #[default]
    Draft,
    /// Deliver the goods.
    Order,
    /// Replace the version that was sent before.
    Revision,
    /// Deliver nothing more. Quantities are cut to those received.
    Closure,
    /// Deliver nothing.
    Cancellation,
}

/// The buyer, the supplier or the receiving site.
#[derive(Clone, Debug, Default)]
pub struct Party {
    /// Legal or site name.
    pub name: String,
    /// May be empty, as may the fields below.
    pub address: PostalAddress,
    /// With its country prefix.
    pub vat_number: String,
    /// For questions about the order.
    pub email: String,
    /// Likewise.
    pub phone: String,
}

/// A line of a document.
#[derive(Clone, Debug, Default)]
pub struct DocumentLine {
    /// Number within the order.
    pub line: u32,
    /// The buyer's SKU.
    pub item: String,
    /// The supplier's number; may be empty.
    pub supplier_item: String,
    /// The item's name, or else its SKU.
    pub name: String,
    /// Base units; 0: the line is cancelled.
    pub quantity: i64,
    /// Base units in the version that was sent before, if there is one.
    pub previous_quantity: Option<i64>,
    /// Base units that have arrived.
    pub received: i64,
    /// Base units in a pack, at least 1.
    pub pack_size: i64,
    /// Price of a base unit, in major units.
    pub unit_price: Decimal,
    /// Cost of the whole line.
    pub cost_minor: i64,
    /// Delivery date, ISO 8601.
    pub date: String,
}

/// One revision of a purchase order. Amounts exclude tax.
#[derive(Clone, Debug, Default)]
pub struct OrderDocument {
    /// Its purpose.
    pub purpose: Purpose,
    /// The order's number.
    pub number: String,
    /// From 1.
    pub revision: u32,
    /// Day of the order, ISO 8601.
    pub order_date: String,
    /// Day of this revision, ISO 8601.
    pub issue_date: String,
    /// ISO 4217.
    pub currency_code: String,
    /// Orders and pays.
    pub buyer: Party,
    /// Delivers and bills.
    pub supplier: Party,
    /// Receives the goods.
    pub site: Party,
    /// The buyer's account at the supplier; may be empty.
    pub account_number: String,
    /// The supplier's quote or confirmation; may be empty.
    pub supplier_reference: String,
    /// Days from invoice to payment; 0: not stated.
    pub payment_days: u32,
    /// Such as `DAP Leeds`; may be empty.
    pub delivery_terms: String,
    /// In the order of their numbers.
    pub lines: Vec<DocumentLine>,
    /// Agreed freight.
    pub freight_minor: i64,
    /// Note to the supplier; may be empty.
    pub note: String,
    /// The buyer's standard terms; may be empty.
    pub terms: String,
}

impl OrderDocument {
    /// The parts that an order itself gives. `previous` is the latest earlier revision that was sent: lines removed since then get quantity 0.
    #[must_use]
    pub fn new(order: &Purchase, previous: Option<&Purchase>) -> Self {
        let purpose = match order.state() {
            _ if !order.is_placed => Purpose::Draft,
            PurchaseState::Cancelled => Purpose::Cancellation,
            PurchaseState::Closed => Purpose::Closure,
            _ if previous.is_some() => Purpose::Revision,
            _ => Purpose::Order,
        };
        let has_ended = matches!(purpose, Purpose::Closure | Purpose::Cancellation);
        let quantity_in =
            |of: &Purchase, line: u32| of.lines.iter().find(|one| one.line == line).map(|one| one.quantity);
        let document_line = |line: &PurchaseLine| {
            let ordered = quantity_in(order, line.line).unwrap_or(0);
            let quantity = if has_ended { line.received.min(ordered) } else { ordered };
            DocumentLine {
                line: line.line,
                item: line.item.clone(),
                supplier_item: line.supplier_item.clone(),
                name: line.item.clone(),
                quantity,
                previous_quantity: previous
                    .or(has_ended.then_some(order))
                    .map(|of| quantity_in(of, line.line).unwrap_or(0)),
                received: line.received,
                pack_size: line.pack_size.max(1),
                unit_price: unit_cost(line, &order.currency_code),
                cost_minor: share(line.cost_minor, 0, quantity, line.quantity.max(1)),
                date: due_date(order, line).to_owned(),
            }
        };
        let removed = previous.iter().flat_map(|of| &of.lines).filter(|line| quantity_in(order, line.line).is_none());
        let mut lines: Vec<_> = order.lines.iter().chain(removed).map(document_line).collect();
        lines.sort_by_key(|line| line.line);
        Self {
            purpose,
            number: order.purchase_order_id.clone(),
            revision: order.revision.max(1),
            currency_code: order.currency_code.clone(),
            supplier_reference: order.supplier_reference.clone(),
            lines,
            freight_minor: if purpose == Purpose::Cancellation { 0 } else { order.freight_minor },
            note: order.note.clone(),
            ..Self::default()
        }
    }

    /// The cost of all lines.
    #[must_use]
    pub fn goods_minor(&self) -> i64 {
        self.lines.iter().map(|line| line.cost_minor).fold(0, i64::saturating_add)
    }

    /// Lines and freight.
    #[must_use]
    pub fn total_minor(&self) -> i64 {
        self.goods_minor().saturating_add(self.freight_minor)
    }

    /// A file's name without its extension. A revision never overwrites the file before it.
    #[must_use]
    pub fn file_stem(&self) -> String {
        match self.purpose {
            Purpose::Draft => format!("{}-draft", self.number),
            Purpose::Order => self.number.clone(),
            Purpose::Revision | Purpose::Closure => format!("{}-revision-{}", self.number, self.revision),
            Purpose::Cancellation => format!("{}-cancelled", self.number),
        }
    }

    /// The warning that heads the document; empty for a first order.
    #[must_use]
    pub fn warning(&self) -> &'static str {
        match self.purpose {
            Purpose::Draft => "DRAFT. This is not an order. Do not deliver.",
            Purpose::Order => "",
            Purpose::Revision => "Revised order. It replaces all earlier versions. Do not deliver twice.",
            Purpose::Closure => "The rest of this order is cancelled. Do not deliver more.",
            Purpose::Cancellation => "This order is cancelled. Do not deliver.",
        }
    }

    fn amount(&self, minor: i64) -> Decimal {
        Decimal::new(minor, Currency::new(&self.currency_code).as_ref().map_or(0, Currency::exponent))
    }

    /// A program that reads the file would overlook a draft's warning.
    fn refuse_draft(&self) -> Result<(), Reject> {
        if self.purpose == Purpose::Draft {
            let message = format!("{} is not approved and placed yet, so it exists only as a draft PDF", self.number);
            return Err(Reject::new(Reason::PurchaseOrderState, message));
        }
        Ok(())
    }

    /// One row for each line, which repeats the fields of the order.
    ///
    /// # Errors
    /// It is a draft.
    pub fn csv(&self) -> Result<String, Reject> {
        self.refuse_draft()?;
        let action = match self.purpose {
            Purpose::Draft | Purpose::Order => "new",
            Purpose::Revision | Purpose::Closure => "replace",
            Purpose::Cancellation => "cancel",
        };
        let address = stockmesh_proto::address::lines(&self.site.address).join(", ");
        // The byte order mark tells spreadsheets that this is UTF-8.
        let mut text = "\u{feff}purchase_order,revision,action,order_date,buyer,account,line,supplier_item,item,description,units,pack_size,\
                        unit_price,line_amount,currency,delivery_date,deliver_to,address,order_freight,note\r\n".to_owned();
        for of in &self.lines {
            let order: [&dyn ToString; 6] =
                [&self.number, &self.revision, &action, &self.order_date, &self.buyer.name, &self.account_number];
            let goods: [&dyn ToString; 6] =
                [&of.line, &of.supplier_item, &of.item, &of.name, &of.quantity, &of.pack_size];
            let price: [&dyn ToString; 3] = [&of.unit_price, &self.amount(of.cost_minor), &self.currency_code];
            let delivery: [&dyn ToString; 5] =
                [&of.date, &self.site.name, &address, &self.amount(self.freight_minor), &self.note];
            let fields = order.into_iter().chain(goods).chain(price).chain(delivery);
            text += &fields.map(|field| csv_field(&field.to_string())).collect::<Vec<_>>().join(",");
            text += "\r\n";
        }
        Ok(text)
    }
}
