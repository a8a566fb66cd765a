//! Validates the legal entities and currencies that people enter in documents. A mistyped name is refused, because it would open separate
//! books. Stored documents are not checked again, so that they post as before.
//!
//! Must not know: gRPC, posting rules.

use std::collections::BTreeSet;

use stockmesh_finance_core::{Books, Settings};
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_types::{Currency, Reason, Reject};

use crate::store::{Store, StoreError};

/// Legal entity and currencies that a document names, with their fields.
#[derive(Default)]
struct Named<'a> {
    entity: Option<(&'a str, &'static str)>,
    currencies: Vec<(&'a str, String)>,
}

fn named<'a>(entity: &'a str, field: &'static str, currencies: &[(&'a str, &str)]) -> Named<'a> {
    let currencies = currencies.iter().map(|(code, field)| (*code, (*field).to_owned())).collect();
    Named { entity: Some((entity, field)), currencies }
}

impl<'a> Named<'a> {
    fn of(document: &'a Document) -> Self {
        match document {
            Document::JournalPrepared(it) => {
                named(&it.entity, "journal.entity", &[(&it.currency_code, "journal.currency_code")])
            }
            Document::SupplierInvoiceReceived(it) => {
                named(&it.entity, "invoice.entity", &[(&it.currency_code, "invoice.currency_code")])
            }
            Document::PayoutReceived(it) => {
                named(&it.entity, "payout.entity", &[(&it.currency_code, "payout.currency_code")])
            }
            Document::BankStatementReceived(it) => {
                named(&it.entity, "statement.entity", &[(&it.currency_code, "statement.currency_code")])
            }
            Document::VoucherRecorded(it) => {
                named(&it.entity, "voucher.entity", &[(&it.currency_code, "voucher.currency_code")])
            }
            Document::CustomerTermsProposed(it) => named(&it.entity, "entity", &[(&it.currency_code, "currency_code")]),
            Document::CurrencyExchanged(it) => named(
                &it.entity,
                "exchange.entity",
                &[
                    (&it.sold_currency_code, "exchange.sold_currency_code"),
                    (&it.bought_currency_code, "exchange.bought_currency_code"),
                ],
            ),
            Document::ExchangeRatesReceived(it) => {
                let base = (it.base_currency_code.as_str(), "rates.base_currency_code".to_owned());
                let rates = it.rates.iter().enumerate();
                let rates =
                    rates.map(|(n, rate)| (rate.currency_code.as_str(), format!("rates.rates[{n}].currency_code")));
                Self { entity: None, currencies: std::iter::once(base).chain(rates).collect() }
            }
            Document::CurrenciesRevalued(it) => named(&it.entity, "revaluation.entity", &[]),
            Document::PeriodSoftClosed(it) => named(&it.entity, "entity", &[]),
            Document::FiscalCalendarSet(it) => named(&it.entity, "calendar.entity", &[]),
            Document::BankRuleSet(it) => named(&it.entity, "entity", &[]),
            Document::NumbersContinued(it) => named(&it.entity, "entity", &[]),
            // They are about documents, customers and periods that are known, or refused.
            Document::JournalApproved(_)
            | Document::JournalRejected(_)
            | Document::SupplierInvoiceReleased(_)
            | Document::SupplierInvoiceRejected(_)
            | Document::SupplierPaymentPrepared(_)
            | Document::SupplierPaymentApproved(_)
            | Document::SupplierPaymentRejected(_)
            | Document::PaymentRunPrepared(_)
            | Document::PaymentRunRejected(_)
            | Document::PaymentRunExported(_)
            | Document::PaymentRunApproved(_)
            | Document::CloseItemWaived(_)
            | Document::PeriodHardClosed(_)
            | Document::PeriodReopenProposed(_)
            | Document::PeriodReopened(_)
            | Document::PayoutLineResolved(_)
            | Document::PayoutWithdrawn(_)
            | Document::BankLineResolved(_)
            | Document::BankLineMatched(_)
            | Document::BankLineUnmatched(_)
            | Document::BankStatementWithdrawn(_)
            | Document::BankOpeningBooked(_)
            | Document::SupplierInvoiceHeld(_)
            | Document::PurchasePricesAgreed(_)
            | Document::VoucherApproved(_)
            | Document::VoucherRejected(_)
            | Document::CutOffAccrued(_)
            | Document::CustomerTermsApproved(_)
            | Document::CustomerTermsRejected(_)
            | Document::DunningNoticeSent(_)
            | Document::CustomerDetailsSet(_)
            | Document::CustomerDetailsErased(_)
            | Document::SuspenseResolutionProposed(_)
            | Document::SuspenseResolutionApproved(_)
            | Document::SuspenseResolutionRejected(_)
            | Document::InvoiceRequested(_)
            | Document::VatReturnFiled(_)
            | Document::VatReturnWithdrawn(_)
            | Document::StoredValuesCorrected(_) => Self::default(),
        }
    }
}

/// Entities that the settings name.
fn declared(settings: &Settings) -> BTreeSet<String> {
    let keys = settings.functional_currencies.keys().chain(settings.invoicing.keys()).chain(&settings.entities);
    let sellers = settings.sellers.values().chain(settings.deposit_entities.values()).chain(&settings.deposit_entity);
    keys.chain(settings.transfer_markups.keys()).chain(sellers).map(ToString::to_string).collect()
}

/// Refuses unknown names. A currency already in the books is accepted whatever its code, so that wrong amounts in it can be corrected.
pub(crate) fn check_names(books: &mut Books<Store>, document: &Document) -> Result<Result<(), Reject>, StoreError> {
    let Named { entity, currencies } = Named::of(document);
    for (code, field) in currencies.into_iter().filter(|(code, _)| !code.is_empty()) {
        if let Err(reject) = Currency::entered(code)
            && !books.records().has_currency(code)?
        {
            return Ok(Err(reject.field(field)));
        }
    }
    let Some((entity, field)) = entity.filter(|(entity, _)| !entity.is_empty()) else { return Ok(Ok(())) };
    let settings = declared(books.settings());
    let known = books.records().entities()?;
    // The first one of all needs no other to be known by.
    if known.is_empty() || known.contains(entity) || settings.contains(entity) {
        return Ok(Ok(()));
    }
    let all: BTreeSet<_> = known.into_iter().chain(settings).collect();
    let message = format!(
        "{entity} has no books: there are those of {}; a new legal entity has a node first, or stands in the settings \
         (accounting.entities)",
        all.into_iter().collect::<Vec<_>>().join(", ")
    );
    Ok(Err(Reject::new(Reason::UnknownEntity, message).field(field)))
}
