//! The forms for one bill or invoice that was open when the books began.

use desk_orders::customers;
use desk_supply::suppliers;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::service_client::ask;
use kit::web::{Editor, Field, Reply, card_with, more};
use maud::html;
use stockmesh_desk_core::data_migration::OPENING;
use stockmesh_proto::feed::v1::{
    SupplierInvoiceLine, SupplierInvoiceReceived, VoucherLine, VoucherLineKind, VoucherRecorded,
};
use stockmesh_proto::finance::v1::payable_service_client::PayableServiceClient;
use stockmesh_proto::finance::v1::voucher_service_client::VoucherServiceClient;
use stockmesh_proto::finance::v1::{GetVoucherRequest, ReceiveInvoiceRequest, RecordVoucherRequest, VoucherState};
use stockmesh_types::{Reason, Reject};

use super::booked::PREFIX;
use super::{DATE, METHOD, books_fields, new_form, page, texts as say};
use crate::bookkeeping::{CURRENCY, Chart, ENTITY, admit, document_id, plain, read_currency, read_date};

pub const BILLS: &str = "/setup/opening/bills";
pub const INVOICES: &str = "/setup/opening/invoices";

const SUPPLIER: Field = Field::text("supplier", say::SUPPLIER).datalist("suppliers");
const CUSTOMER: Field = Field::text("customer", say::CUSTOMER).hint(say::CUSTOMER_HINT);
const NUMBER: Field = Field::text("number", say::NUMBER).max_length(40).path("invoice_number");
const DOCUMENT_DATE: Field = Field::date("dated", say::DOCUMENT_DATE).path("invoice_date");
const DUE: Field = Field::date("due", say::DUE).path("due_date");
const AMOUNT: Field = Field::money("amount", say::AMOUNT).path("total_minor");
const CREDIT: Field = Field::checkbox("credit", say::IS_CREDIT);

async fn save_bill(visitor: &Visitor, editor: &Editor, request_id: String) -> Result<(), Reject> {
    let (client, name, currency_code) = (visitor.client(), editor.text(&SUPPLIER)?, read_currency(editor)?);
    let supplier = visitor.desk.readers.read(move |connection| Ok(suppliers::resolve(connection, &name)?)).await?;
    let supplier =
        supplier.ok_or_else(|| editor.blame(&SUPPLIER, Reject::new(Reason::UnknownSupplier, say::NO_SUPPLIER)))?;
    let total_minor = editor.money(&AMOUNT, &currency_code)?;
    let bill = SupplierInvoiceReceived {
        invoice_id: document_id(PREFIX, &request_id),
        supplier: supplier.supplier_id,
        invoice_number: editor.text(&NUMBER)?,
        entity: editor.text(&ENTITY)?,
        invoice_date: read_date(visitor, editor, &DOCUMENT_DATE)?,
        due_date: editor.text(&DUE)?,
        posting_date: read_date(visitor, editor, &DATE)?,
        lines: vec![SupplierInvoiceLine { net_minor: total_minor, account: OPENING.to_owned(), ..Default::default() }],
        credit_note: editor.is_ticked(&CREDIT),
        currency_code,
        total_minor,
        ..Default::default()
    };
    let message = ReceiveInvoiceRequest { request_id, invoice: Some(bill), person: client.person(), dry_run: false };
    ask!(client, finance, PayableServiceClient::receive_invoice, message).await.map(drop)
}

/// The id of an invoice's voucher. It follows from the number, so that finance takes an invoice once, unless it was rejected.
async fn free_id(visitor: &Visitor, number: &str) -> Result<String, Reject> {
    let (client, mut attempt) = (visitor.client(), 0);
    loop {
        attempt += 1;
        let voucher_id = format!("{PREFIX}-{number}.{attempt}");
        match ask!(
            client,
            finance,
            VoucherServiceClient::get_voucher,
            GetVoucherRequest { voucher_id: voucher_id.clone() }
        )
        .await
        {
            Err(reject) if reject.reason == Reason::UnknownVoucher => return Ok(voucher_id),
            Ok(known) if known.voucher.as_ref().is_some_and(|voucher| voucher.state() == VoucherState::Rejected) => {}
            known => {
                return Err(known.err().unwrap_or_else(|| Reject::new(Reason::DocumentIdReused, say::ENTERED_ALREADY)));
            }
        }
    }
}

async fn save_invoice(visitor: &Visitor, editor: &Editor, request_id: String) -> Result<(), Reject> {
    let (client, number, currency_code) = (visitor.client(), editor.text(&NUMBER)?, read_currency(editor)?);
    let found = customers::pages::find(&visitor.desk, &editor.text(&CUSTOMER)?).await?;
    let [customer] = found.as_slice() else {
        return Err(editor.blame(&CUSTOMER, Reject::new(Reason::UnknownCustomer, say::NO_CUSTOMER)));
    };
    // Finance keeps receivables by order, so the number must be an id.
    let order_id = number.to_uppercase().replace(|letter: char| !letter.is_ascii_alphanumeric(), "-");
    let voucher_id = free_id(visitor, &order_id).await.map_err(|reject| editor.blame(&NUMBER, reject))?;
    let line = VoucherLine {
        kind: VoucherLineKind::ReceivableOpening.into(),
        amount_minor: editor.money(&AMOUNT, &currency_code)?,
        order_id,
        customer: customer.customer_id.clone(),
        due_date: editor.text(&DUE)?,
        ..VoucherLine::default()
    };
    let voucher = VoucherRecorded {
        voucher_id,
        entity: editor.text(&ENTITY)?,
        date: read_date(visitor, editor, &DATE)?,
        bank: String::new(),
        reason: format!("invoice {number} was open when these books began"),
        lines: vec![line],
        currency_code,
    };
    let message = RecordVoucherRequest { request_id, voucher: Some(voucher), person: client.person() };
    ask!(client, finance, VoucherServiceClient::record_voucher, message).await.map(drop)
}

async fn render(visitor: &Visitor, editor: &Editor, chart: &Chart) -> Reply {
    let (fields, title, waiting): (&[Field<'_>], _, _) = if visitor.path == BILLS {
        (&[SUPPLIER, NUMBER, AMOUNT, DOCUMENT_DATE, DUE, CREDIT], say::OPEN_BILLS, "/payables/bills?view=blocked")
    } else {
        (&[CUSTOMER, NUMBER, AMOUNT, DUE], say::OPEN_INVOICES, "/journal/manual")
    };
    let choices = visitor.desk.readers.read(|connection| Ok(suppliers::choices(connection)?)).await?;
    let content = html! {
        div.body {
            div.fields.three { @for field in fields { (editor.field(field)) } }
            datalist id="suppliers" { @for (_, name) in &choices { option value=(name) {} } }
        }
        div.body { (books_fields(editor, chart)) }
    };
    let form = html! { (card_with(title, more(waiting, say::SEE_WAITING), content)) (editor.savebar(say::DOCUMENT_NOTE, say::ENTER)) };
    page(visitor, &visitor.path, editor.form(&visitor.path, form))
}

pub async fn show(visitor: Visitor) -> Reply {
    admit(&visitor, METHOD)?;
    let chart = Chart::load(&visitor).await;
    render(&visitor, &new_form(&visitor, &chart).await?.0, &chart).await
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    admit(&visitor, METHOD)?;
    let (editor, request) = (Editor::submitted(&visitor.locale, &form), form.request()?);
    let saved = if visitor.path == BILLS {
        save_bill(&visitor, &editor, request).await
    } else {
        save_invoice(&visitor, &editor, request).await
    };
    if let Err(reject) = saved {
        editor.refuse(plain(reject));
        return render(&visitor, &editor, &Chart::load(&visitor).await).await;
    }
    let next = address(&visitor.path, &[DATE, ENTITY, CURRENCY].map(|field| (field.name, editor.get(&field))));
    Ok(visitor.finish(&next, Ok(Flash::done(say::entered(editor.get(&NUMBER), editor.is_ticked(&CREDIT))))))
}
