//! The forms of a customer's billing details, and of their terms.

use std::hash::{DefaultHasher, Hash, Hasher};

use axum::response::Response;
use desk_orders::customers::pages::credit::SET_DETAILS;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::ask;
use kit::web::{Editor, Field, Head, Reply};
use maud::html;
use stockmesh_desk_core::suppliers::vat_number;
use stockmesh_proto::feed::v1::CustomerDetails;
use stockmesh_proto::finance::v1::billing_service_client::BillingServiceClient;
use stockmesh_proto::finance::v1::receivable_service_client::ReceivableServiceClient;
use stockmesh_proto::finance::v1::{ProposeCustomerTermsRequest, SetCustomerDetailsRequest};
use stockmesh_types::{Reason, Reject};

use super::customer::{self, Account};
use super::decisions::REASON;
use super::finance::{admit, plain};
use super::pay::typed;
use super::texts as say;

pub(super) const TERMS: &str = "/receivables/terms";
pub(super) const PROPOSE_TERMS: &str = "stockmesh.finance.v1.ReceivableService/ProposeCustomerTerms";

const NAME: Field = Field::text("name", say::LEGAL_NAME);
const STREET: Field = Field::text("street", say::STREET_AND_NUMBER).optional();
const CITY: Field = Field::text("city", say::TOWN).optional();
const POSTCODE: Field = Field::text("postal_code", say::POSTCODE).optional();
const COUNTRY: Field = Field::country("country_code", say::COUNTRY);
const VAT: Field = Field::text("vat_id", say::VAT_NUMBER).optional().hint(say::VAT_HINT);
const COMPANY: Field = Field::text("company_id", say::COMPANY_NUMBER).optional();
const EMAIL: Field = Field::text("email", say::EMAIL).optional();
const REFERENCE: Field = Field::text("reference", say::THEIR_REFERENCE).optional();
/// Values are those of `UntaxedReason`.
const UNTAXED: Field = Field::choice(
    "untaxed",
    say::UNTAXED,
    &[("0", say::NO_REASON), ("1", say::REVERSE_CHARGE), ("2", say::INTRA_EU), ("3", say::EXPORT), ("4", say::EXEMPT)],
);
/// Fingerprint of the details that the form began with.
const SEEN: Field = Field::hidden("seen");

pub(super) const DETAILS: [Field; 11] =
    [NAME, STREET, CITY, POSTCODE, COUNTRY, VAT, COMPANY, EMAIL, REFERENCE, UNTAXED, SEEN];

const DAYS: Field = Field::number("payment_days", say::DAYS_TO_PAY, 0, 365);
const LIMIT: Field = Field::money("limit", say::CREDIT_LIMIT).path("credit_limit_minor");

fn page(
    visitor: &Visitor,
    account: &Account,
    editor: &Editor,
    fields: &[Field<'_>],
    [title, note, button]: [&str; 3],
) -> Response {
    let content = html! {
        div.card { div.body { div.fields { @for field in fields { (editor.field(field)) } } } }
        (editor.savebar(note, button))
    };
    visitor.page(Head::new(title).line(account.line()), editor.form(&account.page(&visitor.path), content))
}

fn fingerprint(details: &CustomerDetails) -> String {
    let mut hasher = DefaultHasher::new();
    format!("{details:?}").hash(&mut hasher);
    hasher.finish().to_string()
}

fn details_page(visitor: &Visitor, account: &Account, editor: &Editor) -> Response {
    page(visitor, account, editor, &DETAILS, [say::BILLING_DETAILS, say::DETAILS_NOTE, say::SAVE_DETAILS])
}

/// The form with a customer's billing details. Without any, it starts from what was typed for the customer.
pub(super) async fn details_editor(
    visitor: &Visitor,
    customer: &str,
    stored: CustomerDetails,
) -> Result<Editor, Reject> {
    let seen = fingerprint(&stored);
    let typed =
        if stored.name.is_empty() { crate::invoices::typed_details(&visitor.desk, customer, "").await? } else { None };
    let details = typed.unwrap_or(stored);
    Ok(Editor::new(&visitor.locale)
        .with(&SEEN, seen)
        .with(&NAME, details.name)
        .with(&STREET, details.street)
        .with(&CITY, details.city)
        .with(&POSTCODE, details.postal_code)
        .with(&COUNTRY, details.country_code)
        .with(&VAT, details.vat_id)
        .with(&COMPANY, details.company_id)
        .with(&EMAIL, details.email)
        .with(&REFERENCE, details.reference)
        .with(&UNTAXED, details.untaxed.to_string()))
}

pub(super) fn read_details(editor: &Editor) -> Result<CustomerDetails, Reject> {
    let (name, country_code) = (editor.text(&NAME)?, editor.text(&COUNTRY)?);
    let vat_id = vat_number(&editor.text(&VAT)?, &country_code).map_err(|reject| editor.blame(&VAT, reject))?;
    Ok(CustomerDetails {
        name,
        street: editor.text(&STREET)?,
        city: editor.text(&CITY)?,
        postal_code: editor.text(&POSTCODE)?,
        country_code,
        vat_id,
        company_id: editor.text(&COMPANY)?,
        email: editor.text(&EMAIL)?,
        reference: editor.text(&REFERENCE)?,
        untaxed: editor.text(&UNTAXED)?.parse().unwrap_or_default(),
    })
}

pub(super) async fn show_details(visitor: Visitor) -> Reply {
    admit(&visitor, SET_DETAILS)?;
    let account = Account::of(&visitor).await?;
    let details = account.details(&visitor.client()).await?.unwrap_or_default();
    let editor = details_editor(&visitor, &account.customer, details).await?;
    Ok(details_page(&visitor, &account, &editor))
}

async fn save_details(visitor: &Visitor, account: &Account, editor: &Editor, request_id: String) -> Result<(), Reject> {
    crate::invoices::check_billable(&visitor.desk, &account.customer).await?;
    let details = read_details(editor)?;
    let client = visitor.client();
    let current = account.details(&client).await?.unwrap_or_default();
    if current != details && fingerprint(&current) != editor.get(&SEEN) {
        return Err(Reject::new(Reason::InvalidValue, say::DETAILS_CHANGED));
    }
    let message = SetCustomerDetailsRequest {
        request_id,
        customer: account.customer.clone(),
        details: Some(details),
        person: client.person(),
    };
    ask!(client, finance, BillingServiceClient::set_customer_details, message).await.map(drop).map_err(plain)
}

pub(super) async fn submit_details(visitor: Visitor, form: Form) -> Reply {
    admit(&visitor, SET_DETAILS)?;
    let (account, editor) = (Account::of(&visitor).await?, Editor::submitted(&visitor.locale, &form));
    match save_details(&visitor, &account, &editor, form.request()?).await {
        Ok(()) => {
            return Ok(visitor.finish(&account.page(customer::ADDRESS), Ok(Flash::done(say::BILLING_DETAILS_SAVED))));
        }
        Err(reject) => editor.refuse(reject),
    }
    Ok(details_page(&visitor, &account, &editor))
}

fn terms_page(visitor: &Visitor, account: &Account, editor: &Editor) -> Response {
    let client = visitor.client();
    let note = if client.decides_alone() { say::OWN_TERMS_NOTE } else { client.waits_for(say::TERMS_NOTE) };
    let texts = [say::CHANGE_TERMS, note, say::PROPOSE_TERMS];
    page(visitor, account, editor, &[DAYS, LIMIT, REASON], texts)
}

pub(super) async fn show_terms(visitor: Visitor) -> Reply {
    admit(&visitor, PROPOSE_TERMS)?;
    let account = Account::of(&visitor).await?;
    let balance = account.balance(&visitor.client()).await?;
    let limit = typed(&visitor.locale, balance.credit_limit_minor, &account.currency);
    let editor = Editor::new(&visitor.locale).with(&DAYS, balance.payment_days.to_string()).with(&LIMIT, limit);
    Ok(terms_page(&visitor, &account, &editor))
}

async fn save_terms(visitor: &Visitor, account: &Account, editor: &Editor, request_id: String) -> Result<(), Reject> {
    let client = visitor.client();
    let message = ProposeCustomerTermsRequest {
        request_id,
        entity: account.entity.clone(),
        customer: account.customer.clone(),
        currency_code: account.currency.clone(),
        payment_days: editor.number(&DAYS)? as u32,
        credit_limit_minor: editor.money(&LIMIT, &account.currency)?,
        reason: editor.text(&REASON)?,
        person: client.person(),
    };
    ask!(client, finance, ReceivableServiceClient::propose_customer_terms, message).await.map(drop).map_err(plain)
}

pub(super) async fn submit_terms(visitor: Visitor, form: Form) -> Reply {
    admit(&visitor, PROPOSE_TERMS)?;
    let (account, editor) = (Account::of(&visitor).await?, Editor::submitted(&visitor.locale, &form));
    match save_terms(&visitor, &account, &editor, form.request()?).await {
        Ok(()) => return Ok(visitor.finish(&account.page(customer::ADDRESS), Ok(Flash::done(say::TERMS_PROPOSED)))),
        Err(reject) => editor.refuse(reject),
    }
    Ok(terms_page(&visitor, &account, &editor))
}
