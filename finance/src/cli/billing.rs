//! Commands for invoices and credit notes to customers.

use std::path::PathBuf;

use clap::{Subcommand, ValueEnum};
use serde_json::{Value, json};
use stockmesh_proto::bills::{CREDIT_NOTE_MARK, CREDIT_NOTES_AFTER};
use stockmesh_proto::feed::v1::{CustomerDetails, UntaxedReason};
use stockmesh_proto::finance::v1 as wire;
use stockmesh_proto::finance::v1::billing_service_client::BillingServiceClient;
use stockmesh_service::output::{OutputFormat, Table, print, print_document};
use stockmesh_service::{Cluster, ask};

use super::client::{Failure, gather};
use super::desk::{Listing, Once};
use super::show::{more, note};
use crate::money::decimal_of;

fn document_number(text: &str) -> Result<u64, std::num::ParseIntError> {
    match text.strip_prefix(CREDIT_NOTE_MARK) {
        Some(place) => place.parse().map(|place| CREDIT_NOTES_AFTER.saturating_add(place)),
        None => text.parse(),
    }
}

/// Invoices to customers
#[derive(Subcommand, Debug)]
pub(super) enum BillingCommand {
    /// List invoices and credit notes, oldest first
    List {
        /// Only this legal entity's
        #[arg(long, default_value = "")]
        entity: String,
        /// Only this customer's
        #[arg(long, default_value = "")]
        customer: String,
        /// Only this order's
        #[arg(long, default_value = "", value_name = "ID")]
        order: String,
        /// Only documents from this day on (2026-03-31)
        #[arg(long, default_value = "", value_name = "DATE")]
        from: String,
        #[command(flatten)]
        listing: Listing,
    },
    /// One document with its lines, or as an electronic invoice
    Get {
        /// Legal entity that issued it
        entity: String,
        /// Its number, without the entity's prefix: 12, or CN-12
        #[arg(value_parser = document_number)]
        number: u64,
        /// Write it as an electronic invoice (EN 16931, as in Factur-X and ZUGFeRD) to this file; `-`: to standard output
        #[arg(long, value_name = "FILE")]
        xml: Option<PathBuf>,
    },
    /// Account of an order in the books: charged, cancelled, refunded, paid and open
    Order {
        /// Order
        order: String,
    },
    /// Recipients of invoices
    #[command(subcommand)]
    Customer(CustomerCommand),
}

/// Details of a customer
#[derive(Subcommand, Debug)]
pub(super) enum CustomerCommand {
    /// Show the current details
    Get {
        /// Customer, as orders name them
        customer: String,
    },
    /// Replace all details: omitted fields are cleared. The details apply to later invoices
    Set(Box<Details>),
}

/// Reason for charging no VAT
#[derive(Clone, Copy, Debug, ValueEnum)]
enum Untaxed {
    /// The customer owes the VAT
    ReverseCharge,
    /// Goods go to a business in another member state of the EU
    IntraCommunity,
    /// Goods leave the EU
    Export,
    /// The supply is exempt
    Exempt,
}

/// All details
#[derive(clap::Args, Clone, Debug)]
pub(super) struct Details {
    /// Customer, as orders name them
    customer: String,
    /// Legal name
    #[arg(long)]
    name: String,
    /// Street and number
    #[arg(long, default_value = "")]
    street: String,
    /// Town
    #[arg(long, default_value = "")]
    city: String,
    /// Postal code
    #[arg(long, default_value = "", value_name = "CODE")]
    postal_code: String,
    /// Country
    #[arg(long, value_name = "ISO 3166-1", value_parser = stockmesh_tables::typed::country)]
    country: String,
    /// VAT number, with its country prefix: GB123456789
    #[arg(long, default_value = "", value_name = "ID")]
    vat_id: String,
    /// Company registration number
    #[arg(long, default_value = "", value_name = "ID")]
    company_id: String,
    /// Where electronic invoices go
    #[arg(long, default_value = "")]
    email: String,
    /// Reference that the customer asks for, such as a purchasing department or an authority's routing id
    #[arg(long, default_value = "")]
    reference: String,
    /// Reason for lines without VAT
    #[arg(long, value_enum)]
    untaxed: Option<Untaxed>,
    #[command(flatten)]
    once: Once,
}

pub(super) async fn call(cluster: &Cluster, command: BillingCommand, output: OutputFormat) -> Result<(), Failure> {
    match command {
        BillingCommand::List { entity, customer, order, from, listing } => {
            let request =
                wire::ListBillsRequest { entity, customer, order_id: order, from_date: from, ..Default::default() };
            let (bills, next) = gather(listing.limit, listing.page_token, async |page_size, page_token| {
                let asked = wire::ListBillsRequest { page_size, page_token, ..request.clone() };
                let page = ask!(cluster, BillingServiceClient, list_bills, asked)?;
                Ok((page.bills, page.next_page_token))
            })
            .await?;
            let rows: Vec<Value> = bills.iter().map(head_json).collect();
            print(output, &heads(&bills), &json!({ "bills": rows, "next_page_token": next }));
            more(output, &next);
        }
        BillingCommand::Get { entity, number, xml } => {
            let request = wire::GetBillRequest { entity, number, electronic: xml.is_some(), ..Default::default() };
            let answer = ask!(cluster, BillingServiceClient, get_bill, request)?;
            match xml {
                None => show(output, &answer),
                Some(path) if path.as_os_str() == "-" => print_document(&format!("{}\n", answer.electronic_invoice)),
                Some(path) => {
                    let failed = |error| Failure::other(format!("{}: {error}", path.display()));
                    std::fs::write(&path, &answer.electronic_invoice).map_err(failed)?;
                    note(output, &format!("written to {}", path.display()));
                }
            }
        }
        BillingCommand::Order { order } => {
            let request = wire::GetOrderAccountRequest { order_id: order };
            account(output, &request.order_id, &ask!(cluster, BillingServiceClient, get_order_account, request)?);
        }
        BillingCommand::Customer(CustomerCommand::Get { customer }) => {
            let request = wire::GetCustomerDetailsRequest { customer };
            let answer = ask!(cluster, BillingServiceClient, get_customer_details, request)?;
            customer_details(output, &request.customer, answer.details.as_ref());
        }
        BillingCommand::Customer(CustomerCommand::Set(given)) => {
            let untaxed = match given.untaxed {
                None => UntaxedReason::Unspecified,
                Some(Untaxed::ReverseCharge) => UntaxedReason::ReverseCharge,
                Some(Untaxed::IntraCommunity) => UntaxedReason::IntraCommunity,
                Some(Untaxed::Export) => UntaxedReason::Export,
                Some(Untaxed::Exempt) => UntaxedReason::Exempt,
            };
            let details = CustomerDetails {
                name: given.name,
                street: given.street,
                city: given.city,
                postal_code: given.postal_code,
                country_code: given.country,
                vat_id: given.vat_id,
                company_id: given.company_id,
                email: given.email,
                reference: given.reference,
                untaxed: untaxed.into(),
            };
            let request = wire::SetCustomerDetailsRequest {
                request_id: given.once.id(),
                customer: given.customer,
                details: Some(details),
                person: given.once.person,
            };
            customer_details(
                output,
                &request.customer,
                ask!(cluster, BillingServiceClient, set_customer_details, request)?.details.as_ref(),
            );
        }
    }
    Ok(())
}

fn account(output: OutputFormat, order: &str, answer: &wire::GetOrderAccountResponse) {
    let account = answer.account.unwrap_or_default();
    let amounts = [
        ("charged", account.charged_minor),
        ("cancelled", account.cancelled_minor),
        ("allowed", account.allowed_minor),
        ("returned", account.returned_minor),
        ("received", account.received_minor),
        ("refunded", account.refunded_minor),
        ("open", account.open_minor),
    ];
    let mut table = Table::new(&[
        "order",
        "currency",
        "charged",
        "cancelled",
        "allowed",
        "returned",
        "received",
        "refunded",
        "open",
    ]);
    let mut row = vec![order.to_owned(), answer.currency_code.clone()];
    row.extend(amounts.map(|(_, minor)| decimal_of(minor, &answer.currency_code)));
    table.push(row);
    let (currency, is_paid_at_desk) = (&answer.currency_code, answer.is_paid_at_desk);
    let mut value = json!({ "order_id": order, "currency": currency, "is_paid_at_desk": is_paid_at_desk });
    for (name, minor) in amounts {
        value[format!("{name}_minor")] = minor.into();
    }
    print(output, &table, &value);
}

fn kind(bill: &wire::Bill) -> &'static str {
    match bill.kind() {
        wire::BillKind::Unspecified => "",
        wire::BillKind::Invoice => "invoice",
        wire::BillKind::ProForma => "pro forma",
        wire::BillKind::CreditNote => "credit note",
    }
}

fn heads(bills: &[wire::Bill]) -> Table {
    let mut table =
        Table::new(&["entity", "document", "kind", "date", "due", "customer", "order", "currency", "amount", "tax"]);
    for bill in bills {
        let name = if bill.customer_name.is_empty() { "(no details)" } else { &bill.customer_name };
        table.push(vec![
            bill.entity.clone(),
            bill.bill_id.clone(),
            kind(bill).to_owned(),
            bill.date.clone(),
            bill.due_date.clone(),
            format!("{} {name}", bill.customer),
            bill.order_id.clone(),
            bill.currency_code.clone(),
            decimal_of(bill.owed_minor, &bill.currency_code),
            decimal_of(bill.tax_minor, &bill.currency_code),
        ]);
    }
    table
}

fn head_json(bill: &wire::Bill) -> Value {
    json!({
        "entity": bill.entity, "bill_id": bill.bill_id, "number": bill.number, "kind": kind(bill), "date": bill.date,
        "supplied_date": bill.supplied_date, "due_date": bill.due_date, "customer": bill.customer,
        "customer_name": bill.customer_name, "order_id": bill.order_id, "currency": bill.currency_code,
        "owed_minor": bill.owed_minor, "tax_minor": bill.tax_minor, "entry_number": bill.entry_number,
        "about": bill.about, "corrects": bill.corrects,
    })
}

fn show(output: OutputFormat, answer: &wire::GetBillResponse) {
    let bill = answer.bill.clone().unwrap_or_default();
    let mut table = Table::new(&["item", "units", "sales", "discount", "coupon", "tax", "owed"]);
    let amount = |minor| decimal_of(minor, &bill.currency_code);
    let mut lines = Vec::with_capacity(answer.lines.len());
    for line in &answer.lines {
        let tax_minor: i64 = line.taxes.iter().map(|tax| tax.tax_minor).sum();
        let rates: Vec<String> = line
            .taxes
            .iter()
            .map(|tax| format!("{} {} %", tax.jurisdiction, f64::from(tax.rate_ppm) / 10_000.0))
            .collect();
        table.push(vec![
            if line.item.is_empty() { bill.about.clone() } else { line.item.clone() },
            line.quantity.to_string(),
            amount(line.sales_minor),
            amount(line.discount_minor),
            amount(line.coupon_minor),
            format!("{} ({})", amount(tax_minor), rates.join(", ")),
            amount(line.sales_minor - line.discount_minor - line.coupon_minor + tax_minor),
        ]);
        let taxes: Vec<Value> = line
            .taxes
            .iter()
            .map(|tax| {
                json!({
                    "jurisdiction": tax.jurisdiction, "vat": tax.vat, "rate_ppm": tax.rate_ppm,
                    "taxable_minor": tax.taxable_minor, "tax_minor": tax.tax_minor,
                })
            })
            .collect();
        lines.push(json!({
            "item": line.item, "quantity": line.quantity, "sales_minor": line.sales_minor,
            "discount_minor": line.discount_minor, "coupon_minor": line.coupon_minor, "taxes": taxes,
        }));
    }
    if matches!(output, OutputFormat::Table) {
        print(output, &heads(std::slice::from_ref(&bill)), &Value::Null);
        let of = if bill.corrects.is_empty() { String::new() } else { format!(", of {}", bill.corrects.join(", ")) };
        note(output, &format!("{}{of}; journal entry {}", bill.about, bill.entry_number));
    }
    let details = answer.customer_details.as_ref().map(details_json);
    print(output, &table, &json!({ "bill": head_json(&bill), "lines": lines, "customer_details": details }));
}

fn untaxed(details: &CustomerDetails) -> &'static str {
    match details.untaxed() {
        UntaxedReason::Unspecified => "",
        UntaxedReason::ReverseCharge => "reverse-charge",
        UntaxedReason::IntraCommunity => "intra-community",
        UntaxedReason::Export => "export",
        UntaxedReason::Exempt => "exempt",
    }
}

fn details_json(details: &CustomerDetails) -> Value {
    json!({
        "name": details.name, "street": details.street, "city": details.city, "postal_code": details.postal_code,
        "country": details.country_code, "vat_id": details.vat_id, "company_id": details.company_id,
        "email": details.email, "reference": details.reference, "untaxed": untaxed(details),
    })
}

fn customer_details(output: OutputFormat, customer: &str, details: Option<&CustomerDetails>) {
    let mut table =
        Table::new(&["customer", "name", "address", "VAT number", "company", "email", "reference", "untaxed"]);
    if let Some(details) = details {
        let town = format!("{} {}", details.postal_code, details.city);
        let address = [details.street.as_str(), town.trim(), &details.country_code];
        table.push(vec![
            customer.to_owned(),
            details.name.clone(),
            address.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", "),
            details.vat_id.clone(),
            details.company_id.clone(),
            details.email.clone(),
            details.reference.clone(),
            untaxed(details).to_owned(),
        ]);
    }
    print(output, &table, &json!({ "customer": customer, "details": details.map(details_json) }));
    if details.is_none() {
        note(
            output,
            &format!("nobody has said who customer {customer} is: give their details (`billing customer set`)"),
        );
    }
}
