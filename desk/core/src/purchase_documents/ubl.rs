//! UBL 2.1: `Order`, `OrderChange` and `OrderCancellation`. The schemas fix the sequence of elements; `tests/checkers/check_orders.py` validates it.

use quick_xml::escape::escape;
use stockmesh_proto::desk::v1::PostalAddress;
use stockmesh_types::Reject;

use super::{DocumentLine, OrderDocument, Party, Purpose};

const NAMESPACE: &str = "urn:oasis:names:specification:ubl:schema:xsd";

/// A basic element; nothing if its value is blank.
fn value(name: &str, text: impl ToString) -> String {
    // XML can't hold these characters, even escaped.
    let is_forbidden = |one: char| (one.is_control() && one != '\n') || matches!(one, '\u{fffe}' | '\u{ffff}');
    match text.to_string().replace(is_forbidden, " ").trim() {
        "" => String::new(),
        text => format!("<cbc:{name}>{}</cbc:{name}>\n", escape(text)),
    }
}

/// An aggregate element; nothing if it is empty.
fn group(name: &str, children: &[String]) -> String {
    let children = children.concat();
    if children.is_empty() { children } else { format!("<cac:{name}>\n{children}</cac:{name}>\n") }
}

fn address(name: &str, of: &PostalAddress) -> String {
    let street = value("StreetName", of.lines.first().map_or("", String::as_str));
    let town =
        value("CityName", &of.city) + &value("PostalZone", &of.postal_code) + &value("CountrySubentity", &of.region);
    let more = of.lines.iter().skip(1).map(|line| group("AddressLine", &[value("Line", line)])).collect();
    group(name, &[street, town, more, group("Country", &[value("IdentificationCode", &of.country_code)])])
}

fn party(of: &Party) -> String {
    let mut parts = vec![group("PartyName", &[value("Name", &of.name)]), address("PostalAddress", &of.address)];
    if !of.vat_number.is_empty() {
        parts.push(group(
            "PartyTaxScheme",
            &[value("CompanyID", &of.vat_number), group("TaxScheme", &[value("ID", "VAT")])],
        ));
    }
    parts.push(group("Contact", &[value("Telephone", &of.phone), value("ElectronicMail", &of.email)]));
    group("Party", &parts)
}

impl OrderDocument {
    fn money(&self, name: &str, amount: rust_decimal::Decimal) -> String {
        format!("<cbc:{name} currencyID=\"{}\">{amount}</cbc:{name}>\n", escape(&self.currency_code))
    }

    fn ubl_line(&self, line: &DocumentLine) -> String {
        let status = match line.previous_quantity {
            None => "",
            Some(_) if line.quantity == 0 => "Cancelled",
            Some(0) => "Added",
            Some(_) => "Revised",
        };
        let item = [
            value("PackSizeNumeric", line.pack_size),
            value("Name", &line.name),
            group("BuyersItemIdentification", &[value("ID", &line.item)]),
            group("SellersItemIdentification", &[value("ID", &line.supplier_item)]),
        ];
        let parts = [
            value("ID", line.line),
            value("LineStatusCode", status),
            format!("<cbc:Quantity unitCode=\"EA\">{}</cbc:Quantity>\n", line.quantity),
            self.money("LineExtensionAmount", self.amount(line.cost_minor)),
            group("Delivery", &[group("RequestedDeliveryPeriod", &[value("EndDate", &line.date)])]),
            group("Price", &[self.money("PriceAmount", line.unit_price)]),
            group("Item", &item),
        ];
        group("OrderLine", &[group("LineItem", &parts)])
    }

    /// Delivery, terms, totals and lines.
    fn ubl_goods(&self) -> String {
        let money = |name, minor| self.money(name, self.amount(minor));
        let site = group("DeliveryLocation", &[value("Name", &self.site.name), address("Address", &self.site.address)]);
        let mut xml =
            group("Delivery", &[site]) + &group("DeliveryTerms", &[value("SpecialTerms", &self.delivery_terms)]);
        if self.payment_days > 0 {
            xml += &group("PaymentTerms", &[value("Note", format!("Net {} days", self.payment_days))]);
        }
        if self.freight_minor > 0 {
            let reason = value("ChargeIndicator", true) + &value("AllowanceChargeReason", "Freight");
            xml += &group("AllowanceCharge", &[reason, money("Amount", self.freight_minor)]);
        }
        let totals = [
            money("LineExtensionAmount", self.goods_minor()),
            money("TaxExclusiveAmount", self.total_minor()),
            money("ChargeTotalAmount", self.freight_minor),
            money("PayableAmount", self.total_minor()),
        ];
        xml += &group("AnticipatedMonetaryTotal", &totals);
        xml.extend(self.lines.iter().map(|line| self.ubl_line(line)));
        xml
    }

    /// The XML file.
    ///
    /// # Errors
    /// It is a draft.
    pub fn ubl(&self) -> Result<String, Reject> {
        self.refuse_draft()?;
        let notes = [self.warning(), &self.note, &self.terms].map(|note| value("Note", note)).concat();
        let head = notes + &value("DocumentCurrencyCode", &self.currency_code);
        let reference = group("OrderReference", &[value("ID", &self.number)]);
        let buyer = [value("SupplierAssignedAccountID", &self.account_number), party(&self.buyer)];
        let parties = group("BuyerCustomerParty", &buyer) + &group("SellerSupplierParty", &[party(&self.supplier)]);
        let (root, body) = match self.purpose {
            Purpose::Draft | Purpose::Order => {
                let quote = group("QuotationDocumentReference", &[value("ID", &self.supplier_reference)]);
                ("Order", [head, quote, parties, self.ubl_goods()].concat())
            }
            Purpose::Revision | Purpose::Closure => {
                let sequence = value("SequenceNumberID", self.revision);
                ("OrderChange", [sequence, head, reference, parties, self.ubl_goods()].concat())
            }
            Purpose::Cancellation => {
                ("OrderCancellation", [value("CancellationNote", self.warning()), reference, parties].concat())
            }
        };
        let id = value("UBLVersionID", "2.1") + &value("ID", self.file_stem()) + &value("IssueDate", &self.issue_date);
        Ok(format!(
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<{root} xmlns=\"{NAMESPACE}:{root}-2\" \
             xmlns:cac=\"{NAMESPACE}:CommonAggregateComponents-2\" xmlns:cbc=\"{NAMESPACE}:CommonBasicComponents-2\">\n{id}{body}</{root}>\n"
        ))
    }
}
