//! Customers who buy on account.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_finance_core::accounts::{Role, chart_line};
use stockmesh_finance_core::records::OfficeRecord;
use stockmesh_finance_core::settings::Receivables as Terms;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{
    self as feed, CustomerTermsApproved, CustomerTermsProposed, CustomerTermsRejected, DunningNoticeSent,
};
use stockmesh_proto::finance::v1::receivable_service_server::ReceivableService;
use stockmesh_proto::finance::v1::{
    ApproveCustomerTermsRequest, ApproveCustomerTermsResponse, CheckCreditRequest, CheckCreditResponse,
    CustomerBalance, GetReceivablesAgeingRequest, GetReceivablesAgeingResponse, ListOpenReceivablesRequest,
    ListOpenReceivablesResponse, OpenBill, OpenReceivable, ProposeCustomerTermsRequest, ProposeCustomerTermsResponse,
    RecordDunningNoticeRequest, RecordDunningNoticeResponse, RejectCustomerTermsRequest, RejectCustomerTermsResponse,
};
use stockmesh_proto::finance::v1::{
    BadDebt, GetCustomerStatementRequest, GetCustomerStatementResponse, ListBadDebtsRequest, ListBadDebtsResponse,
};
use stockmesh_service::page::{decode_token, encode_token, page_size};
use stockmesh_types::{BusinessDate, Currency, LegalEntity, PartyId, Reason, Reject};
use tonic::{Request, Response, Status};

use super::desk::Desk;
use super::readers::{as_of_day, check_currency, day_range, refused, today};
use crate::customers::{CustomerTerms, on_order, read};
use crate::dues::DueRange;
use crate::receivables::{Balance, CustomerId, DuePart, Refusal, Standing};
use crate::store::{Among, OpenOrder, Reader, StoreError};

/// Open orders read at a time while a filter skips some.
const CHUNK: usize = 1_000;
/// Most lines of a statement, and most bad debts in a list.
const MAX_ROWS: usize = 10_000;

/// The service of customers who buy on account.
#[derive(Clone)]
pub struct Receivables {
    desk: Desk,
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
    let proposed = known.and_then(|known| known.proposed.as_ref());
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
        terms_proposed_by: proposed.map(|one| one.by.clone()).unwrap_or_default(),
        proposed_terms: proposed.map(|one| feed::CustomerTerms {
            payment_days: one.terms.payment_days,
            credit_limit_minor: one.terms.credit_limit_minor,
        }),
        proposal_reason: proposed.map(|one| one.reason.clone()).unwrap_or_default(),
        customer_name: String::new(),
    }
}

fn customer_id(entity: &str, customer: &str, currency_code: &str) -> Result<CustomerId, Status> {
    let entity = LegalEntity::new(entity).map_err(|reject| refused(reject.field("entity")))?;
    let customer = PartyId::new(customer).map_err(|reject| refused(reject.field("customer")))?;
    let currency = Currency::new(currency_code).map_err(|reject| refused(reject.field("currency_code")))?;
    Ok((entity.to_string(), currency.to_string(), customer.to_string()))
}

fn customer_name(reader: &Reader, customer: &str) -> Result<String, StoreError> {
    Ok(reader.buyer(customer)?.map(|record| record.present.party.name).unwrap_or_default())
}

/// Filter of the list of open orders. An empty text matches any value.
struct OpenFilter {
    entity: String,
    customer: String,
    currency_code: String,
    due: DueRange,
}

/// Matching orders after a position (entity, currency, order), and whether more follow.
fn open_page(
    reader: &Reader,
    mut after: [String; 3],
    size: usize,
    wanted: &OpenFilter,
    as_of: BusinessDate,
) -> Result<(Vec<OpenReceivable>, bool), StoreError> {
    let OpenFilter { entity, customer, currency_code, due } = wanted;
    let (terms, mut rows) = (CustomerTerms::read(reader, entity)?, Vec::new());
    let mut chunk = size + 1;
    loop {
        let page = reader.open_receivables((&after[0], &after[1], &after[2]), chunk, entity, customer)?;
        for order in page.rows.iter().filter(|order| currency_code.is_empty() || *currency_code == order.currency) {
            let mut parts = terms.due_parts(order);
            parts.reverse();
            let Some(oldest_due) = parts.first().map(|oldest| oldest.due) else { continue };
            parts.retain(|part| due.contains(part.due, part.amount_minor));
            if parts.is_empty() {
                continue;
            }
            if rows.len() == size {
                return Ok((rows, true));
            }
            rows.push(OpenReceivable {
                entity: order.entity.clone(),
                customer: order.customer.clone(),
                order_id: order.order_id.clone(),
                currency_code: order.currency.clone(),
                since: order.since.to_string(),
                due_date: oldest_due.to_string(),
                overdue_days: as_of.days() - oldest_due.days(),
                amount_minor: order.amount_minor,
                customer_name: customer_name(reader, &order.customer)?,
                bills: open_bills(reader, order, &parts)?,
            });
        }
        let Some(last) = page.rows.last().filter(|_| page.more) else { return Ok((rows, false)) };
        (after, chunk) = ([last.entity.clone(), last.currency.clone(), last.order_id.clone()], CHUNK);
    }
}

/// Open parts of an order with the numbers of their invoices.
fn open_bills(reader: &Reader, order: &OpenOrder, parts: &[DuePart<'_>]) -> Result<Vec<OpenBill>, StoreError> {
    let (among, mut numbers) = (Among::BillsOfOrder(order.order_id.clone()), BTreeMap::new());
    for row in reader.office_list("bill", &(0, String::new()), usize::MAX, &among)?.rows {
        if let OfficeRecord::Bill(bill) = row.record
            && bill.entity.as_str() == order.entity
        {
            numbers.insert(bill.id(), bill.number);
        }
    }
    let open = parts.iter().map(|part| OpenBill {
        bill_id: part.bill_id.to_owned(),
        number: numbers.get(part.bill_id).copied().unwrap_or(0),
        due_date: part.due.to_string(),
        amount_minor: part.amount_minor,
    });
    Ok(open.collect())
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

fn ageing(
    reader: &Reader,
    asked: &GetReceivablesAgeingRequest,
    as_of: BusinessDate,
) -> Result<GetReceivablesAgeingResponse, StoreError> {
    let GetReceivablesAgeingRequest { entity, as_of_date: _, only_to_remind, without_unshipped } = asked;
    let (mut found, settings) = read(reader, entity, "", as_of)?;
    let on_order = if *without_unshipped { BTreeMap::new() } else { on_order(reader, "")? };
    // Customers with orders and without a balance have a row as well.
    let known: BTreeSet<_> = found.keys().map(|(_, currency, customer)| (currency.clone(), customer.clone())).collect();
    for ((currency, customer), first) in on_order.iter().filter(|(at, _)| !known.contains(*at)) {
        if entity.is_empty() || entity == first.entity.as_str() {
            found.insert((first.entity.to_string(), currency.clone(), customer.clone()), Balance::default());
        }
    }
    let mut customers = Vec::new();
    for (id, balance) in found {
        let on_order = on_order.get(&(id.1.clone(), id.2.clone())).map_or(0, |one| one.amount_minor);
        let mut row = wire(id, &balance, on_order, &settings);
        if !only_to_remind || row.dunning_level > row.noticed_level {
            row.customer_name = customer_name(reader, &row.customer)?;
            customers.push(row);
        }
    }
    Ok(GetReceivablesAgeingResponse { customers, unassigned: unassigned(reader, entity)? })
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
        let id = customer_id(entity, customer, currency_code)?;
        let (entity, _, customer) = id.clone();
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
        let asked = request.into_inner();
        self.desk.readers.check_entity(&asked.entity).await?;
        let as_of = as_of_day(&asked.as_of_date)?;
        self.desk.readers.read(move |reader| ageing(reader, &asked, as_of)).await.map(Response::new)
    }

    async fn list_open_receivables(
        &self,
        request: Request<ListOpenReceivablesRequest>,
    ) -> Result<Response<ListOpenReceivablesResponse>, Status> {
        const KIND: &str = "open-receivables";
        self.desk.readers.allow(&request)?;
        let ListOpenReceivablesRequest {
            page_size: size,
            page_token,
            entity,
            customer,
            as_of_date,
            due_from_date,
            due_to_date,
            currency_code,
        } = request.into_inner();
        self.desk.readers.check_entity(&entity).await?;
        check_currency(&currency_code)?;
        let (as_of, (from, to)) = (as_of_day(&as_of_date)?, day_range(&due_from_date, &due_to_date, "due_")?);
        let size = page_size(size).map_err(refused)?;
        let token = decode_token::<String>(KIND, &page_token).map_err(refused)?.unwrap_or_default();
        let after = [0, 1, 2].map(|n| token.splitn(3, '\t').nth(n).unwrap_or_default().to_owned());
        let wanted = OpenFilter { entity, customer, currency_code, due: DueRange { from, to } };
        let read = move |reader: &Reader| open_page(reader, after, size, &wanted, as_of);
        let (receivables, more) = self.desk.readers.read(read).await?;
        let next = receivables
            .last()
            .filter(|_| more)
            .map(|last| encode_token(KIND, format!("{}\t{}\t{}", last.entity, last.currency_code, last.order_id)));
        Ok(Response::new(ListOpenReceivablesResponse { receivables, next_page_token: next.unwrap_or_default() }))
    }

    async fn get_customer_statement(
        &self,
        request: Request<GetCustomerStatementRequest>,
    ) -> Result<Response<GetCustomerStatementResponse>, Status> {
        self.desk.readers.allow(&request)?;
        let GetCustomerStatementRequest { entity, customer, currency_code, from_date, to_date } = request.into_inner();
        day_range(&from_date, &to_date, "")?;
        let id = customer_id(&entity, &customer, &currency_code)?;
        let mut earlier = self.desk.readers.read(move |reader| reader.account_lines(&id)).await?;
        earlier.retain(|line| to_date.is_empty() || line.date <= to_date);
        let first = earlier.partition_point(|line| line.date < from_date).max(earlier.len().saturating_sub(MAX_ROWS));
        let lines = earlier.split_off(first);
        let opening_minor = earlier.iter().map(|line| line.amount_minor).sum();
        Ok(Response::new(GetCustomerStatementResponse { opening_minor, lines }))
    }

    async fn list_bad_debts(
        &self,
        request: Request<ListBadDebtsRequest>,
    ) -> Result<Response<ListBadDebtsResponse>, Status> {
        self.desk.readers.allow(&request)?;
        let ListBadDebtsRequest { entity, customer: wanted } = request.into_inner();
        let mut found = self.desk.readers.read(move |reader| reader.bad_debts(&entity)).await?;
        found.sort_by_key(|(.., debt)| debt.relief_from);
        let all = found.into_iter().map(|((entity, currency_code, customer), order_id, debt)| BadDebt {
            entity,
            customer,
            currency_code,
            order_id,
            amount_minor: debt.amount_minor,
            relieved_minor: debt.relieved_minor,
            unclaimed_minor: debt.unclaimed_minor(today()),
            relief_date: debt.relief_from.map(|day| day.to_string()).unwrap_or_default(),
        });
        let is_wanted =
            |debt: &BadDebt| if wanted.is_empty() { debt.unclaimed_minor > 0 } else { debt.customer == wanted };
        Ok(Response::new(ListBadDebtsResponse { bad_debts: all.filter(is_wanted).take(MAX_ROWS).collect() }))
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
        let ApproveCustomerTermsRequest { request_id, entity, customer, currency_code, person: _, seen } =
            request.into_inner();
        let fact = CustomerTermsApproved {
            entity: entity.clone(),
            customer: customer.clone(),
            currency_code: currency_code.clone(),
            seen,
        };
        self.desk.hand_in(request_id, author, Document::CustomerTermsApproved(fact)).await?;
        let balance = Some(self.customer(&entity, &customer, &currency_code, 0).await?.0);
        Ok(Response::new(ApproveCustomerTermsResponse { balance }))
    }

    async fn reject_customer_terms(
        &self,
        request: Request<RejectCustomerTermsRequest>,
    ) -> Result<Response<RejectCustomerTermsResponse>, Status> {
        let author = self.desk.author(&request, &request.get_ref().person)?;
        let RejectCustomerTermsRequest { request_id, entity, customer, currency_code, person: _, seen, reason } =
            request.into_inner();
        let fact = CustomerTermsRejected {
            entity: entity.clone(),
            customer: customer.clone(),
            currency_code: currency_code.clone(),
            seen,
            reason,
        };
        self.desk.hand_in(request_id, author, Document::CustomerTermsRejected(fact)).await?;
        let balance = Some(self.customer(&entity, &customer, &currency_code, 0).await?.0);
        Ok(Response::new(RejectCustomerTermsResponse { balance }))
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
