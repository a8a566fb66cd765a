//! Imports suppliers' invoices. Their lines are matched with received goods, by purchase order and line, or by item.

use std::collections::BTreeMap;

use stockmesh_formats::invoices::{Invoice, InvoiceLine};
use stockmesh_formats::kept::{Kept, Supplier};
use stockmesh_formats::payouts::id_of;
use stockmesh_proto::common::v1::StockKey;
use stockmesh_proto::feed::v1::{SupplierInvoiceLine, SupplierInvoiceReceived, SupplierInvoiceTax, TaxPayer};
use stockmesh_proto::finance::v1 as wire;
use stockmesh_proto::finance::v1::payable_service_client::PayableServiceClient;
use stockmesh_service::program::Failure;
use stockmesh_service::status::known_reason;
use stockmesh_types::{ItemId, Reason};

use super::{Books, Choices, Document, Fate, Found, ask, decimal_of, gather, parts, refusal, request_id};

/// Account of charges beside the goods.
const CHARGES: &str = "Expenses:Freight";
/// Tax categories for which the buyer owes the tax.
const OWED_BY_BUYER: [(&str, TaxPayer); 2] = [("AE", TaxPayer::ReverseCharge), ("K", TaxPayer::Acquisition)];

/// Finds the received goods that a line bills: by purchase order line, or else by our item number.
fn received<'a>(line: &InvoiceLine, item: Option<&str>, grni: &'a [wire::GrniItem]) -> Option<&'a wire::GrniItem> {
    let of_order =
        || grni.iter().filter(|one| one.purchase_order == line.purchase_order && !line.purchase_order.is_empty());
    let number = line.order_line.parse::<u32>().ok().filter(|number| *number > 0);
    let is_item = |one: &&wire::GrniItem| one.stock_key.as_ref().map(|key| key.item.as_str()) == item && item.is_some();
    let by_number = number.and_then(|number| of_order().find(|one| one.order_line == number));
    by_number.or_else(|| of_order().find(is_item))
}

/// Converts the lines to the form that the books use.
///
/// # Errors
/// A message for every line that can't be identified.
fn lines(
    invoice: &Invoice,
    grni: &[wire::GrniItem],
    kept: &Kept,
    account: &str,
    claim: bool,
) -> Result<Vec<SupplierInvoiceLine>, Vec<String>> {
    let (billed, charges) = invoice.billed();
    if invoice.is_credit_note && account.is_empty() && !claim {
        let why = "a credit note: say --claim for goods that were sent back, or its account with --account";
        return Err(vec![why.to_owned()]);
    }
    let mut wrong = Vec::new();
    let mut goods: BTreeMap<(String, u32, String), SupplierInvoiceLine> = BTreeMap::new();
    let mut others: Vec<SupplierInvoiceLine> = Vec::new();
    for line in billed {
        let net_minor = line.net_minor;
        if invoice.is_credit_note {
            let account = account.to_owned();
            others.push(SupplierInvoiceLine { account, net_minor, supplier_claim: claim, ..Default::default() });
            continue;
        }
        // The buyer's item number on an invoice may be no item id at all, such as `BOX 12`.
        let ours = Some(line.buyer_item.as_str()).filter(|item| ItemId::check(item).is_ok());
        let item = ours.or_else(|| kept.item(&[&line.buyer_item, &line.gtin, &line.seller_item, &line.name]));
        let found = received(&line, item, grni);
        let number = line.order_line.parse().unwrap_or(0);
        let key = match found {
            Some(one) => one.stock_key.clone().map(|key| (one.order_line, key)),
            // Goods that did not arrive yet.
            None if !line.purchase_order.is_empty() => item.map(|item| {
                let key = StockKey { item: item.to_owned(), ..StockKey::default() };
                (number, key)
            }),
            None => None,
        };
        match (key, line.pieces()) {
            (Some((order_line, key)), Some(quantity)) => {
                let place = (line.purchase_order.clone(), order_line, key.item.clone());
                let sum = goods.entry(place).or_insert_with(|| SupplierInvoiceLine {
                    purchase_order: line.purchase_order.clone(),
                    order_line,
                    stock_key: Some(key),
                    ..SupplierInvoiceLine::default()
                });
                sum.quantity += quantity;
                sum.net_minor += net_minor;
            }
            (Some(_), None) => wrong.push(format!(
                "line {}: {} {} of {:?} are no single units: enter the invoice with `invoices receive`",
                line.line, line.quantity, line.unit, line.name
            )),
            (None, _) if account.is_empty() => wrong.push(format!(
                "line {}: {:?} is on no purchase order with goods: say its account with --account, or its item under [items] in the file of --kept",
                line.line, line.name
            )),
            (None, _) => others.push(SupplierInvoiceLine { account: account.to_owned(), net_minor, ..Default::default() }),
        }
    }
    for charge in charges {
        let account = if account.is_empty() { CHARGES } else { account }.to_owned();
        others.push(SupplierInvoiceLine { account, net_minor: charge.net_minor, ..Default::default() });
    }
    if wrong.is_empty() { Ok(goods.into_values().chain(others).collect()) } else { Err(wrong) }
}

/// Reference, legal entity and account of the supplier.
fn supplier(choices: &Choices, invoice: &Invoice, kept: &Kept) -> Result<Supplier, String> {
    let seller = &invoice.seller;
    let known = kept.suppliers.get(&seller.tax_id).or_else(|| kept.suppliers.get(&seller.name));
    let known = known.cloned().unwrap_or_default();
    let or = |given: &str, kept: String| if given.is_empty() { kept } else { given.to_owned() };
    let supplier = Supplier {
        supplier: or(&choices.supplier, known.supplier),
        entity: or(&choices.entity, known.entity),
        account: or(&choices.account, known.account),
    };
    let named = if seller.tax_id.is_empty() { &seller.name } else { &seller.tax_id };
    if supplier.supplier.is_empty() {
        return Err(format!("say who {:?} is with --supplier, or keep it: [suppliers.{named:?}]", seller.name));
    }
    if supplier.entity.is_empty() {
        return Err("say which legal entity owes it: --entity, or in the file of --kept".to_owned());
    }
    Ok(supplier)
}

/// Converts the taxes, with notes on those that the buyer owes. Finance puts in their rates.
fn taxes(invoice: &Invoice) -> (Vec<SupplierInvoiceTax>, Vec<String>) {
    let jurisdiction = invoice.levied_by();
    // A negative amount without tax explains why another rate applies to more than the lines come to.
    let taxes =
        invoice.taxes.iter().filter(|tax| tax.tax_minor != 0 || tax.taxable_minor < 0).map(|tax| SupplierInvoiceTax {
            jurisdiction: jurisdiction.clone(),
            rate_ppm: tax.rate_ppm,
            taxable_minor: tax.taxable_minor,
            tax_minor: tax.tax_minor,
            ..SupplierInvoiceTax::default()
        });
    let (mut taxes, mut notes): (Vec<_>, _) = (taxes.collect(), Vec::new());
    for tax in invoice.taxes.iter().filter(|tax| tax.tax_minor == 0 && tax.taxable_minor > 0) {
        if let Some((_, payer)) = OWED_BY_BUYER.into_iter().find(|(category, _)| *category == tax.category) {
            let (taxable_minor, payer) = (tax.taxable_minor, payer.into());
            taxes.push(SupplierInvoiceTax { taxable_minor, payer, ..SupplierInvoiceTax::default() });
            let net = decimal_of(taxable_minor, invoice.currency.code());
            notes
                .push(format!("the buyer owes the VAT on {net}: it is booked as due and reclaimed, at your own rates"));
        }
    }
    (taxes, notes)
}

pub(super) async fn found(books: &Books, choices: &Choices, kept: &Kept, invoice: Invoice) -> Result<Found, Failure> {
    let (currency, total_minor) = (invoice.currency, invoice.total_minor);
    let (taxes, mut notes) = taxes(&invoice);
    let prepaid_minor = if invoice.is_credit_note { 0 } else { invoice.prepaid_minor.min(total_minor).max(0) };
    if prepaid_minor != 0 {
        let paid = decimal_of(prepaid_minor, currency.code());
        notes.push(format!("{paid} of it was paid before: payments pay only the rest"));
    }
    let due = invoice.due.unwrap_or(invoice.date);
    if invoice.due.is_none() {
        notes.push(format!("it names no day of payment: it is due on {due}"));
    }
    let mut found = Found {
        id: invoice.number.clone(),
        of: invoice.seller.name.clone(),
        date: invoice.date.to_string(),
        amount_minor: if invoice.is_credit_note { -total_minor } else { total_minor },
        currency,
        lines: invoice.lines.len(),
        fate: Fate::New,
        notes,
        differs: prepaid_minor != invoice.prepaid_minor,
        document: None,
        previewed: 0,
        held: None,
    };
    if total_minor == 0 {
        return Ok(found.wrong("its total is 0: there is nothing to book"));
    }
    let Supplier { supplier, entity, account } = match supplier(choices, &invoice, kept) {
        Ok(supplier) => supplier,
        Err(why) => return Ok(found.wrong(why)),
    };
    found.id = id_of(&format!("{supplier}-{}", invoice.number));
    let request = wire::GetInvoiceRequest { invoice_id: found.id.clone() };
    match ask!(books, PayableServiceClient, get_invoice, request) {
        Ok(known) => {
            let known = known.invoice.and_then(|invoice| invoice.invoice).unwrap_or_default();
            found.fate = Fate::There;
            let stated = (total_minor, invoice.is_credit_note, currency.code());
            if (known.total_minor.abs(), known.credit_note, known.currency_code.as_str()) != stated {
                let kind = if known.credit_note { "a credit note" } else { "an invoice" };
                let total = decimal_of(known.total_minor.abs(), &known.currency_code);
                found =
                    found.wrong(format!("the books have {kind} of this number over {total} {}", known.currency_code));
            }
            return Ok(found);
        }
        Err(status) if known_reason(&status) == Some(Reason::UnknownInvoice) => {}
        Err(status) => return Err(status.into()),
    }
    let mut orders: Vec<&str> = invoice.lines.iter().map(|line| line.purchase_order.as_str()).collect();
    orders.sort_unstable();
    orders.dedup();
    let mut grni = Vec::new();
    for order in orders.into_iter().filter(|order| !order.is_empty()) {
        let request = wire::ListGrniRequest {
            entity: entity.clone(),
            purchase_order: order.to_owned(),
            ..wire::ListGrniRequest::default()
        };
        let items = gather(|page_size, page_token| {
            let asked = wire::ListGrniRequest { page_size, page_token, ..request.clone() };
            async move {
                let page = ask!(books, PayableServiceClient, list_grni, asked)?;
                Ok((page.items, page.next_page_token))
            }
        });
        match items.await {
            Ok(items) => grni.extend(items),
            // It has received nothing. The dry run says whether it may have books.
            Err(status) if known_reason(&status) == Some(Reason::UnknownEntity) => break,
            Err(status) => return Ok(found.wrong(refusal(status.into())?)),
        }
    }
    let lines = match lines(&invoice, &grni, kept, &account, choices.claim) {
        Ok(lines) => lines,
        Err(wrong) => return Ok(found.wrong(wrong.join("; "))),
    };
    if !invoice.is_credit_note && !grni.is_empty() && lines.iter().all(|line| line.stock_key.is_none()) {
        found.differs = true;
        found.notes.push(
            "its purchase order has received goods that are not billed, and none of its lines names them: booked to an account, they \
             would be a cost twice. If it bills them, enter it with `invoices receive`"
                .to_owned(),
        );
    }
    found.document = Some(Document::Invoice(SupplierInvoiceReceived {
        invoice_id: found.id.clone(),
        supplier,
        invoice_number: invoice.number.clone(),
        entity,
        currency_code: currency.to_string(),
        invoice_date: invoice.date.to_string(),
        due_date: due.to_string(),
        posting_date: choices.posting_date.clone(),
        lines: parts::invoice(lines),
        taxes,
        total_minor,
        credit_note: invoice.is_credit_note,
        prepaid_minor,
        ..Default::default()
    }));
    Ok(found)
}

pub(super) async fn submit(
    books: &Books,
    fact: SupplierInvoiceReceived,
    dry_run: bool,
) -> Result<Vec<String>, Failure> {
    let currency = fact.currency_code.clone();
    let (request_id, person) = (request_id(dry_run), books.person.clone());
    let request = wire::ReceiveInvoiceRequest { request_id, invoice: Some(fact), person, dry_run };
    let taken = ask!(books, PayableServiceClient, receive_invoice, request)?.invoice.unwrap_or_default();
    let block = |block: &wire::InvoiceBlock| {
        format!("blocked: {} {}: {}", block.reason, decimal_of(block.amount_minor, &currency), block.detail)
    };
    Ok(taken.blocks.iter().map(block).collect())
}

#[cfg(test)]
mod tests {
    use stockmesh_formats::{Content, understand};

    use super::*;

    fn invoice(change: impl Fn(String) -> String) -> Invoice {
        let text = include_str!("../../formats/samples/invoice-ubl.xml").to_owned();
        match understand(change(text).into(), &Kept::default(), None).unwrap().content {
            Content::Invoice(invoice) => *invoice,
            other => panic!("{other:?}"),
        }
    }

    /// The first line bills line 7 of our order PO-1.
    fn ordered(text: String) -> String {
        let order = "<cac:OrderReference><cbc:ID>PO-1</cbc:ID></cac:OrderReference><cac:AccountingSupplierParty>";
        text.replace("<cac:AccountingSupplierParty>", order).replace("6171175.1", "7")
    }

    fn goods(order_line: u32, item: &str) -> wire::GrniItem {
        let stock_key = Some(StockKey { item: item.into(), ..StockKey::default() });
        wire::GrniItem { purchase_order: "PO-1".into(), order_line, stock_key, ..wire::GrniItem::default() }
    }

    #[test]
    fn lines_are_found_among_received_goods_and_others_need_an_account() {
        let (grni, kept) = ([goods(6, "MUG-1"), goods(7, "TEA-1")], Kept::default());
        let wrong = lines(&invoice(ordered), &grni, &kept, "", false).unwrap_err();
        assert!(
            wrong.len() == 1 && wrong[0].contains("\"Porto + Versandkosten\" is on no purchase order"),
            "{wrong:?}"
        );
        let read = lines(&invoice(ordered), &grni, &kept, "Expenses:Freight", false).unwrap();
        assert_eq!(read.iter().map(|line| line.net_minor).collect::<Vec<_>>(), [28_879, 2_607]);
        assert_eq!((read[0].order_line, read[0].quantity, read[1].account.as_str()), (7, 1, "Expenses:Freight"));
        // By our number of the item, also before it arrives.
        let kept = Kept { items: [("246".to_owned(), "MUG-1".to_owned())].into(), ..Kept::default() };
        let other = |text: String| ordered(text).replace("<cbc:LineID>7<", "<cbc:LineID>x<");
        let read = lines(&invoice(other), &grni, &kept, "Expenses:Freight", false).unwrap();
        assert_eq!(read[0].order_line, 6);
        let read = lines(&invoice(other), &[], &kept, "Expenses:Freight", false).unwrap();
        assert_eq!(read[0].stock_key.as_ref().map(|key| key.item.as_str()), Some("MUG-1"));
    }

    #[test]
    fn a_number_that_is_no_item_id_goes_to_the_account_unless_it_is_mapped() {
        let mut boxes = invoice(ordered);
        boxes.lines[0].buyer_item = "BOX 12".into();
        assert!(lines(&boxes, &[], &Kept::default(), "", false).unwrap_err()[0].contains("[items]"));
        let read = lines(&boxes, &[], &Kept::default(), "Expenses:Packaging", false).unwrap();
        assert!(read.iter().all(|line| line.account == "Expenses:Packaging"), "{read:?}");
        let kept = Kept { items: [("BOX 12".to_owned(), "BOX-12".to_owned())].into(), ..Kept::default() };
        let read = lines(&boxes, &[], &kept, "Expenses:Packaging", false).unwrap();
        assert_eq!(read[0].stock_key.as_ref().map(|key| key.item.as_str()), Some("BOX-12"));
    }

    #[test]
    fn a_credit_note_says_what_it_is_for() {
        let credit = |text: String| text.replace(">380<", ">381<");
        let kept = Kept::default();
        assert!(lines(&invoice(credit), &[], &kept, "", false).unwrap_err()[0].contains("--claim"));
        let claims = lines(&invoice(credit), &[], &kept, "", true).unwrap();
        assert!(claims.iter().all(|line| line.supplier_claim && line.account.is_empty()));
    }
}
