//! Customers who buy on account.

use std::collections::BTreeSet;

use stockmesh_finance_core::accounts::{Role, chart_line};
use stockmesh_finance_core::settings::Receivables as Terms;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{CustomerTermsApproved, CustomerTermsProposed, DunningNoticeSent};
use stockmesh_proto::finance::v1::receivable_service_server::ReceivableService;
use stockmesh_proto::finance::v1::{
    ApproveCustomerTermsRequest, ApproveCustomerTermsResponse, CheckCreditRequest, CheckCreditResponse,
    CustomerBalance, GetReceivablesAgeingRequest, GetReceivablesAgeingResponse, ListOpenReceivablesRequest,
    ListOpenReceivablesResponse, OpenReceivable, ProposeCustomerTermsRequest, ProposeCustomerTermsResponse,
    RecordDunningNoticeRequest, RecordDunningNoticeResponse,
};
use stockmesh_service::clock::now_ms;
use stockmesh_service::page::{decode_token, encode_token, page_size};
use stockmesh_types::{BusinessDate, Currency, LegalEntity, LogTime, PartyId, Reason, Reject};
use tonic::{Request, Response, Status};

use super::desk::Desk;
use super::readers::{day, refused};
use crate::customers::{on_order, read, settings};
use crate::receivables::{Balance, CustomerId, Refusal, Standing, due_date, due_parts, terms_of};
use crate::store::{Reader, StoreError};

/// The service of customers who buy on account.
#[derive(Clone)]
pub struct Receivables {
    desk: Desk,
}

fn today() -> BusinessDate {
    LogTime(now_ms()).date()
}

fn wire(
    (entity, currency_code, customer): CustomerId,
    balance: &Balance,
    on_order_minor: i64,
    settings: &Terms,
) -> CustomerBalance {
    let Standing { terms, level, noticed_level } = balance.standing(settings);
    let known = balance.customer.as_ref();
    let [days_1_30_minor, days_31_60_minor, days_61_90_minor, days_over_90_minor] = balance.overdue_minor;
    let notice = known.and_then(|known| known.notice).filter(|_| noticed_level > 0);
    CustomerBalance {
        entity,
        customer,
        currency_code,
        open_minor: balance.open_minor,
        current_minor: balance.current_minor,
        days_1_30_minor,
        days_31_60_minor,
        days_61_90_minor,
        days_over_90_minor,
        payment_days: terms.payment_days,
        credit_limit_minor: terms.credit_limit_minor,
        has_limit: known.is_some_and(|known| known.terms.is_some()),
        available_minor: terms.credit_limit_minor.saturating_sub(balance.open_minor).saturating_sub(on_order_minor),
        on_order_minor,
        dunning_level: level,
        noticed_level,
        noticed_date: notice.map(|notice| notice.date.to_string()).unwrap_or_default(),
        terms_proposed_by: known
            .and_then(|known| known.proposed.as_ref())
            .map(|one| one.by.clone())
            .unwrap_or_default(),
    }
}

/// Balances of receivables accounts, less the open amounts of orders.
fn unassigned(reader: &Reader, entity: &str) -> Result<Vec<CustomerBalance>, StoreError> {
    let name = chart_line(Role::AccountsReceivable).name;
    let mut rows = Vec::new();
    for account in reader.balances(entity)?.into_iter().filter(|account| account.name == name) {
        let currency_code = account.currency.to_string();
        let open = reader.open_by_order(&account.entity, name)?;
        let by_order = open.get(&currency_code).map_or(0, |(_, minor)| *minor);
        let open_minor = account.debit_minor - account.credit_minor - by_order;
        if open_minor != 0 {
            let entity = account.entity;
            rows.push(CustomerBalance { entity, currency_code, open_minor, ..CustomerBalance::default() });
        }
    }
    Ok(rows)
}

impl Receivables {
    /// Behind a desk.
    #[must_use]
    pub fn new(desk: Desk) -> Self {
        Self { desk }
    }

    /// One customer's position today, and why a further amount would be refused.
    async fn customer(
        &self,
        entity: &str,
        customer: &str,
        currency_code: &str,
        amount_minor: i64,
    ) -> Result<(CustomerBalance, Option<Refusal>), Status> {
        let entity = LegalEntity::new(entity).map_err(|reject| refused(reject.field("entity")))?.to_string();
        let customer = PartyId::new(customer).map_err(|reject| refused(reject.field("customer")))?.to_string();
        let currency = Currency::new(currency_code).map_err(|reject| refused(reject.field("currency_code")))?;
        let id = (entity.clone(), currency.to_string(), customer.clone());
        let read =
            move |reader: &Reader| Ok((read(reader, &entity, &customer, today())?, on_order(reader, &customer)?));
        let ((mut found, settings), on_order) = self.desk.readers.read(read).await?;
        let balance = found.remove(&id).unwrap_or_default();
        let on_order = on_order.get(&(id.1.clone(), id.2.clone())).map_or(0, |one| one.amount_minor);
        let refusal = balance.refusal(on_order, amount_minor, &settings);
        Ok((wire(id, &balance, on_order, &settings), refusal))
    }
}

impl ReceivableService for Receivables {
    async fn get_receivables_ageing(
        &self,
        request: Request<GetReceivablesAgeingRequest>,
    ) -> Result<Response<GetReceivablesAgeingResponse>, Status> {
        self.desk.readers.allow(&request)?;
        let GetReceivablesAgeingRequest { entity, as_of_date, only_to_remind } = request.into_inner();
        self.desk.readers.check_entity(&entity).await?;
        let as_of = if as_of_date.is_empty() { today() } else { day(&as_of_date, "as_of_date")? };
        let wanted = entity.clone();
        let read = move |reader: &Reader| {
            Ok((read(reader, &entity, "", as_of)?, unassigned(reader, &entity)?, on_order(reader, "")?))
        };
        let ((mut found, settings), unassigned, on_order) = self.desk.readers.read(read).await?;
        // Customers with orders and without a balance have a row as well.
        let known: BTreeSet<_> =
            found.keys().map(|(_, currency, customer)| (currency.clone(), customer.clone())).collect();
        for ((currency, customer), first) in on_order.iter().filter(|(at, _)| !known.contains(*at)) {
            if wanted.is_empty() || *wanted == *first.entity.as_str() {
                found.insert((first.entity.to_string(), currency.clone(), customer.clone()), Balance::default());
            }
        }
        let customers = found.into_iter().map(|(id, balance)| {
            let on_order = on_order.get(&(id.1.clone(), id.2.clone())).map_or(0, |one| one.amount_minor);
            wire(id, &balance, on_order, &settings)
        });
        let wanted = |one: &CustomerBalance| !only_to_remind || one.dunning_level > one.noticed_level;
        Ok(Response::new(GetReceivablesAgeingResponse { customers: customers.filter(wanted).collect(), unassigned }))
    }

    async fn list_open_receivables(
        &self,
        request: Request<ListOpenReceivablesRequest>,
    ) -> Result<Response<ListOpenReceivablesResponse>, Status> {
        const KIND: &str = "open-receivables";
        self.desk.readers.allow(&request)?;
        let ListOpenReceivablesRequest { page_size: size, page_token, entity, customer, as_of_date } =
            request.into_inner();
        self.desk.readers.check_entity(&entity).await?;
        let as_of = if as_of_date.is_empty() { today() } else { day(&as_of_date, "as_of_date")? };
        let size = page_size(size).map_err(refused)?;
        let token = decode_token::<String>(KIND, &page_token).map_err(refused)?.unwrap_or_default();
        let after: Vec<String> = token.splitn(3, '\t').map(str::to_owned).collect();
        let read = move |reader: &Reader| {
            let part = |n: usize| after.get(n).map(String::as_str).unwrap_or_default();
            let page = reader.open_receivables((part(0), part(1), part(2)), size, &entity, &customer)?;
            Ok((page, reader.customers(&entity)?, settings(reader)?))
        };
        let (page, customers, settings) = self.desk.readers.read(read).await?;
        let receivable = |order: crate::store::OpenOrder| {
            let known = customers.iter().find(|one| {
                one.customer == order.customer
                    && one.entity.as_str() == order.entity
                    && one.currency.code() == order.currency
            });
            // That of the oldest invoice that is not paid.
            let terms = terms_of(known, &settings);
            let due = due_parts(&order, terms).last().map_or(due_date(order.since, terms), |(due, _)| *due);
            OpenReceivable {
                entity: order.entity,
                customer: order.customer,
                order_id: order.order_id,
                currency_code: order.currency,
                since: order.since.to_string(),
                due_date: due.to_string(),
                overdue_days: as_of.days() - due.days(),
                amount_minor: order.amount_minor,
            }
        };
        let receivables: Vec<_> = page.rows.into_iter().map(receivable).collect();
        let next = receivables
            .last()
            .filter(|_| page.more)
            .map(|last| encode_token(KIND, format!("{}\t{}\t{}", last.entity, last.currency_code, last.order_id)));
        Ok(Response::new(ListOpenReceivablesResponse { receivables, next_page_token: next.unwrap_or_default() }))
    }

    async fn check_credit(
        &self,
        request: Request<CheckCreditRequest>,
    ) -> Result<Response<CheckCreditResponse>, Status> {
        self.desk.readers.allow_asking(&request)?;
        let CheckCreditRequest { entity, customer, currency_code, amount_minor } = request.into_inner();
        if amount_minor < 0 {
            let message = format!("{amount_minor} minor units: an order adds 0 or more");
            return Err(refused(Reject::new(Reason::AmountNegative, message).field("amount_minor")));
        }
        let (balance, refusal) = self.customer(&entity, &customer, &currency_code, amount_minor).await?;
        let (allowed, reason) = (refusal.is_none(), refusal.map(|refusal| refusal.to_string()).unwrap_or_default());
        Ok(Response::new(CheckCreditResponse { allowed, reason, balance: Some(balance) }))
    }

    async fn propose_customer_terms(
        &self,
        request: Request<ProposeCustomerTermsRequest>,
    ) -> Result<Response<ProposeCustomerTermsResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let ProposeCustomerTermsRequest {
            request_id,
            entity,
            customer,
            currency_code,
            payment_days,
            credit_limit_minor,
            reason,
            person: _,
        } = request.into_inner();
        let fact = CustomerTermsProposed {
            entity: entity.clone(),
            customer: customer.clone(),
            currency_code: currency_code.clone(),
            payment_days,
            credit_limit_minor,
            reason,
        };
        self.desk.hand_in(request_id, author, Document::CustomerTermsProposed(fact)).await?;
        let balance = Some(self.customer(&entity, &customer, &currency_code, 0).await?.0);
        Ok(Response::new(ProposeCustomerTermsResponse { balance }))
    }

    async fn approve_customer_terms(
        &self,
        request: Request<ApproveCustomerTermsRequest>,
    ) -> Result<Response<ApproveCustomerTermsResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let ApproveCustomerTermsRequest { request_id, entity, customer, currency_code, person: _ } =
            request.into_inner();
        let fact = CustomerTermsApproved {
            entity: entity.clone(),
            customer: customer.clone(),
            currency_code: currency_code.clone(),
        };
        self.desk.hand_in(request_id, author, Document::CustomerTermsApproved(fact)).await?;
        let balance = Some(self.customer(&entity, &customer, &currency_code, 0).await?.0);
        Ok(Response::new(ApproveCustomerTermsResponse { balance }))
    }

    async fn record_dunning_notice(
        &self,
        request: Request<RecordDunningNoticeRequest>,
    ) -> Result<Response<RecordDunningNoticeResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let RecordDunningNoticeRequest { request_id, entity, customer, currency_code, level, date, person: _ } =
            request.into_inner();
        let date = if date.is_empty() { today().to_string() } else { date };
        let fact = DunningNoticeSent {
            entity: entity.clone(),
            customer: customer.clone(),
            currency_code: currency_code.clone(),
            level,
            date,
        };
        self.desk.hand_in(request_id, author, Document::DunningNoticeSent(fact)).await?;
        let balance = Some(self.customer(&entity, &customer, &currency_code, 0).await?.0);
        Ok(Response::new(RecordDunningNoticeResponse { balance }))
    }
}
