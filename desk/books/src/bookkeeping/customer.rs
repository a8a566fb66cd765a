//! A customer's account with one legal entity in one currency: open invoices, unapplied money, terms and billing details.

use std::collections::BTreeMap;

use desk_orders::customers::pages::credit::{DETAILS, SET_DETAILS};
use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::request::{Form, Visitor, address};
use kit::web::service_client::{ServiceClient, ask};
use kit::web::{
    Change, Editor, Head, KeyFigure, Reply, Table, Tone, card_with, facts, figures, menu, more, notice, post_form,
};
use maud::{Html, html};
use stockmesh_proto::feed::v1::{CustomerDetails, CustomerTerms};
use stockmesh_proto::finance::v1::billing_service_client::BillingServiceClient;
use stockmesh_proto::finance::v1::ledger_service_client::LedgerServiceClient;
use stockmesh_proto::finance::v1::receivable_service_client::ReceivableServiceClient;
use stockmesh_proto::finance::v1::{
    ApproveCustomerTermsRequest, BadDebt, CheckCreditRequest, CustomerBalance, GetCustomerDetailsRequest,
    GetCustomerStatementRequest, GetCustomerStatementResponse, ListJournalEntriesRequest, ListOpenReceivablesRequest,
    OpenReceivable, RejectCustomerTermsRequest,
};
use stockmesh_types::{Reason, Reject};

use super::chart::Chart;
use super::finance::{Gathered, admit, gather, plain, read, today};
use super::invoices::{self, Invoice};
use super::lists::{CURRENCY, ENTITY, OPEN_PAGES, chosen};
use super::names::{CustomerNames, MAIN_ENTITY, other_entity};
use super::{bad_debts, customer_forms, customer_payment, decisions, statement, texts as say};

pub(super) const ADDRESS: &str = "/receivables/customer";
pub(super) const APPROVE_TERMS: &str = "stockmesh.finance.v1.ReceivableService/ApproveCustomerTerms";
const UNAPPLIED: &str = "Liabilities:UnappliedCash";
/// Most open invoices on the page; their list has all.
const MAX_SHOWN: usize = 50;

pub(super) fn link(customer: &str, entity: &str, currency: &str) -> String {
    address(ADDRESS, &[("id", customer), ("entity", entity), ("currency", currency)])
}

/// The account that an address names.
pub(super) struct Account {
    pub customer: String,
    pub entity: String,
    pub currency: String,
    pub name: String,
}

impl Account {
    /// Without a legal entity or currency in the address, the customer's first debt decides, and then the books.
    pub async fn of(visitor: &Visitor) -> Result<Self, Reject> {
        let customer = visitor.query.get("id").trim().to_owned();
        if customer.is_empty() {
            return Err(Reject::new(Reason::MissingField, say::NO_CUSTOMER));
        }
        let name = CustomerNames::load(&visitor.client(), [customer.clone()].into()).await?.of(&customer).to_owned();
        let named = Self { customer, entity: chosen(visitor, &ENTITY), currency: chosen(visitor, &CURRENCY), name };
        if !named.entity.is_empty() && !named.currency.is_empty() {
            return Ok(named);
        }
        if let Some(first) = named.open_orders(visitor).await?.rows.into_iter().next() {
            return Ok(Self { entity: first.entity, currency: first.currency_code, ..named });
        }
        let chart = Chart::load(visitor).await;
        let or = |own: String, usual: String| if own.is_empty() { usual } else { own };
        Ok(Self {
            customer: named.customer,
            name: named.name,
            entity: or(or(named.entity, chart.first_entity()), MAIN_ENTITY.to_owned()),
            currency: or(named.currency, chart.usual_currency(&visitor.locale)),
        })
    }

    /// A page about this account.
    pub fn page(&self, path: &str) -> String {
        address(path, &[("id", &self.customer), ("entity", &self.entity), ("currency", &self.currency)])
    }

    /// The line below a form's title, which leads back.
    pub fn line(&self) -> Html {
        html! { a href=(self.page(ADDRESS)) { (say::account(&self.name, other_entity(&self.entity), &self.currency)) } }
    }

    /// Orders that are not paid in full, by due date.
    pub async fn open_orders(&self, visitor: &Visitor) -> Result<Gathered<OpenReceivable>, Reject> {
        let client = visitor.client();
        let message = ListOpenReceivablesRequest {
            entity: self.entity.clone(),
            customer: self.customer.clone(),
            currency_code: self.currency.clone(),
            as_of_date: today(visitor),
            ..Default::default()
        };
        let mut found =
            gather!(client, ReceivableServiceClient::list_open_receivables, message, receivables, OPEN_PAGES).await?;
        found.rows.sort_by(|one, other| one.due_date.cmp(&other.due_date));
        Ok(found)
    }

    pub async fn balance(&self, client: &ServiceClient) -> Result<CustomerBalance, Reject> {
        let message = CheckCreditRequest {
            entity: self.entity.clone(),
            customer: self.customer.clone(),
            currency_code: self.currency.clone(),
            amount_minor: 0,
        };
        Ok(read!(client, ReceivableServiceClient::check_credit, message).await?.balance.unwrap_or_default())
    }

    pub async fn details(&self, client: &ServiceClient) -> Result<Option<CustomerDetails>, Reject> {
        let message = GetCustomerDetailsRequest { customer: self.customer.clone() };
        Ok(read!(client, BillingServiceClient::get_customer_details, message).await?.details)
    }

    pub async fn bad_debts(&self, client: &ServiceClient) -> Result<Vec<BadDebt>, Reject> {
        let mut found = bad_debts::load(client, &self.entity, &self.customer).await?;
        found.retain(|debt| debt.currency_code == self.currency);
        Ok(found)
    }

    /// The account's lines of some days, and its balance before them. An empty end is open.
    pub async fn statement(
        &self,
        client: &ServiceClient,
        [from, to]: [&str; 2],
    ) -> Result<GetCustomerStatementResponse, Reject> {
        let message = GetCustomerStatementRequest {
            entity: self.entity.clone(),
            customer: self.customer.clone(),
            currency_code: self.currency.clone(),
            from_date: from.to_owned(),
            to_date: to.to_owned(),
        };
        read!(client, ReceivableServiceClient::get_customer_statement, message).await
    }

    /// Money that the customer paid, and that pays no order yet.
    pub async fn unapplied_minor(&self, client: &ServiceClient) -> Result<i64, Reject> {
        let mut sums = unapplied(client, &self.entity, &self.customer).await?;
        Ok(sums.remove(&[self.customer.clone(), self.entity.clone(), self.currency.clone()]).unwrap_or(0))
    }
}

/// Unapplied money by customer, legal entity and currency, minor units. An empty filter admits all.
pub(super) async fn unapplied(
    client: &ServiceClient,
    entity: &str,
    customer: &str,
) -> Result<BTreeMap<[String; 3], i64>, Reject> {
    // These postings have the customer in place of an order.
    let message = ListJournalEntriesRequest {
        entity: entity.to_owned(),
        order_id: customer.to_owned(),
        account: UNAPPLIED.to_owned(),
        only_matching_postings: true,
        ..Default::default()
    };
    let found = match gather!(client, LedgerServiceClient::list_journal_entries, message, entries, OPEN_PAGES).await {
        Err(reject) if reject.reason == Reason::UnknownOrder => return Ok(BTreeMap::new()),
        found => found?,
    };
    if found.is_cut {
        return Err(Reject::new(Reason::TooManyLines, say::UNAPPLIED_MISSING));
    }
    let mut sums = BTreeMap::<[String; 3], i64>::new();
    for entry in found.rows {
        for posting in entry.postings {
            let key = [posting.order_id, entry.entity.clone(), entry.currency_code.clone()];
            *sums.entry(key).or_default() -= posting.amount_minor;
        }
    }
    sums.retain(|[customer, ..], minor| !customer.is_empty() && *minor != 0);
    Ok(sums)
}

fn terms(locale: &Locale, balance: &CustomerBalance) -> String {
    say::terms(balance.payment_days, &locale.money(balance.credit_limit_minor, &balance.currency_code))
}

/// The forms carry the figures that they show, so finance refuses a decision on terms that were replaced meanwhile.
fn proposal(visitor: &Visitor, account: &Account, balance: &CustomerBalance, proposed: CustomerTerms) -> Html {
    let (client, locale, by) = (visitor.client(), &visitor.locale, &balance.terms_proposed_by);
    let is_own = !client.is_second_to_named(by);
    let (days, limit) = (proposed.payment_days.to_string(), proposed.credit_limit_minor.to_string());
    let form = |does: &str, content: Html| {
        post_form(&account.page(ADDRESS), &[("do", does), ("seen_days", &days), ("seen_limit", &limit)], content)
    };
    let new_terms = say::terms(proposed.payment_days, &locale.money(proposed.credit_limit_minor, &account.currency));
    let reject = html! { div.row {
        (Editor::new(locale).field(&decisions::REASON))
        button { @if client.is(by) { (say::WITHDRAW) } @else { (say::REJECT) } }
    } };
    html! { (Change {
        title: say::NEW_TERMS,
        by: html! { (say::submitted_by(by)) @if is_own { " " (client.waits_for(say::YOURS)) } },
        differences: html! { p.body { del { (terms(locale, balance)) } br; ins { (new_terms) } } },
        reason: &balance.proposal_reason,
        actions: html! {
            @if client.may(APPROVE_TERMS) {
                (form("reject", reject))
                @if !is_own { (form("approve", html! { button { (say::APPROVE_TERMS) } })) }
            }
        },
    }) }
}

fn side(visitor: &Visitor, account: &Account, balance: &CustomerBalance, details: Option<&CustomerDetails>) -> Html {
    let money = |minor| visitor.locale.money(minor, &account.currency);
    let edit = |method: &str, path: &str, text: &str| html! { @if visitor.client().may(method) { (more(&account.page(path), text)) } };
    let terms = facts(&[
        (say::DAYS_TO_PAY, &balance.payment_days),
        (say::CREDIT_LIMIT, &money(balance.credit_limit_minor)),
        (say::ON_ORDER, &money(balance.on_order_minor)),
        (say::CREDIT_LEFT, &money(balance.available_minor)),
    ]);
    let billing = details.map_or_else(
        || html! { p.body { (say::NO_DETAILS) } },
        |details| {
            let country = visitor.locale.country(&details.country_code);
            let parts =
                [details.street.as_str(), details.city.as_str(), details.postal_code.as_str(), country.as_str()];
            let place: Vec<&str> = parts.into_iter().filter(|part| !part.is_empty()).collect();
            facts(&[
                (say::LEGAL_NAME, &details.name),
                (say::ADDRESS, &place.join(", ")),
                (say::VAT_NUMBER, &details.vat_id),
                (say::COMPANY_NUMBER, &details.company_id),
                (say::EMAIL, &details.email),
                (say::THEIR_REFERENCE, &details.reference),
            ])
        },
    );
    html! {
        (card_with(say::TERMS, edit(customer_forms::PROPOSE_TERMS, customer_forms::TERMS, say::CHANGE_TERMS), terms))
        (card_with(say::BILLING_DETAILS, edit(SET_DETAILS, DETAILS, say::EDIT_DETAILS), billing))
    }
}

pub(super) async fn show(visitor: Visitor) -> Reply {
    admit(&visitor, invoices::LIST_METHOD)?;
    let (client, locale, account) = (visitor.client(), &visitor.locale, Account::of(&visitor).await?);
    let (orders, balance, details, unapplied, lost) = tokio::join!(
        account.open_orders(&visitor),
        account.balance(&client),
        account.details(&client),
        account.unapplied_minor(&client),
        account.bad_debts(&client)
    );
    let (orders, balance, details, lost) = (orders?, balance?, details?, lost?);
    let (today, money) = (today(&visitor), |minor| locale.money(minor, &account.currency));
    let list = |view: &str| {
        address(
            invoices::ADDRESS,
            &[
                ("view", view),
                ("name", &account.customer),
                ("entity", other_entity(&account.entity)),
                ("currency", &account.currency),
            ],
        )
    };
    let mut key_figures = vec![
        KeyFigure::new(say::OPEN, money(balance.open_minor)).link(list("open")),
        KeyFigure::new(say::OVERDUE, money(balance.open_minor - balance.current_minor)).link(list("overdue")),
    ];
    key_figures.extend(unapplied.as_ref().ok().map(|minor| KeyFigure::new(say::UNAPPLIED_MONEY, money(*minor))));
    let rows: Vec<Invoice> = orders.rows.iter().flat_map(Invoice::open_parts).collect();
    let table = Table::<Invoice>::new()
        .column(say::INVOICE, Invoice::document_cell)
        .column(say::ORDER, |one| one.order_cell(&visitor))
        .column(say::DUE, |one| one.due_cell(&today))
        .column(say::OPEN, Invoice::amount_cell)
        .render(locale, &rows[..rows.len().min(MAX_SHOWN)]);
    let open = html! {
        @if rows.is_empty() { p.body.quiet { (say::NO_INVOICES) } } @else { (table) }
        @if rows.len() > MAX_SHOWN { p.body { a href=(list("open")) { (say::MORE_OPEN) } } }
    };
    let payment = account.page(customer_payment::ADDRESS);
    let has_credit = unapplied.as_ref().is_ok_and(|minor| *minor > 0);
    let has_debts = orders.rows.iter().any(|order| order.amount_minor > 0);
    let ways = [
        (has_credit, "refund", say::REFUND_CREDIT),
        (true, "returned", say::RECORD_RETURNED),
        (has_debts, "write-off", say::WRITE_OFF),
    ];
    let ways: Vec<_> =
        ways.into_iter().filter(|way| way.0).map(|(_, kind, text)| (format!("{payment}&kind={kind}"), text)).collect();
    let name = details.as_ref().map_or(&account.name, |details| &details.name);
    let head =
        Head::new(name).line(say::account(name, other_entity(&account.entity), &account.currency)).actions(html! {
            a.button href=(account.page(statement::ADDRESS)) { (say::STATEMENT) }
            @if client.may(customer_payment::METHOD) {
                (menu(say::ACTIONS, &ways))
                @if has_credit && (has_debts || !lost.is_empty()) { a.button href={ (payment) "&apply=yes" } { (say::APPLY) } }
                a.button.main href=(payment) { (say::RECORD_PAYMENT) }
            }
        });
    let content = html! {
        @if let Some(proposed) = balance.proposed_terms { (proposal(&visitor, &account, &balance, proposed)) }
        (super::reminders::offer(&visitor, &account, &balance))
        @if unapplied.is_err() { (notice(Tone::Care, say::UNAPPLIED_MISSING)) }
        div.card { (figures(key_figures)) }
        div.split {
            div.stack { (card_with(say::OPEN_INVOICES, more(&list("all"), say::ALL_INVOICES), open)) (bad_debts::card(&visitor, &lost, None)) }
            div.stack { (side(&visitor, &account, &balance, details.as_ref())) }
        }
    };
    Ok(visitor.page(head, content))
}

pub(super) async fn decide_terms(visitor: Visitor, form: Form) -> Reply {
    admit(&visitor, APPROVE_TERMS)?;
    let (client, account) = (visitor.client(), Account::of(&visitor).await?);
    let back = account.page(ADDRESS);
    let Account { customer, entity, currency: currency_code, .. } = account;
    let (request_id, person) = (form.request()?, client.person());
    let seen = form.number("seen_days").zip(form.number("seen_limit"));
    let seen = seen.map(|(payment_days, credit_limit_minor)| CustomerTerms { payment_days, credit_limit_minor });
    let done = match form.get("do") {
        "approve" if seen.is_some() => {
            let message = ApproveCustomerTermsRequest { request_id, entity, customer, currency_code, person, seen };
            ask!(client, finance, ReceivableServiceClient::approve_customer_terms, message).await.map(|answer| Flash {
                rest: terms(&visitor.locale, &answer.balance.unwrap_or_default()),
                ..Flash::done(say::TERMS_APPROVED)
            })
        }
        "reject" if seen.is_some() => {
            let reason = form.get("reason").trim().to_owned();
            let message =
                RejectCustomerTermsRequest { request_id, entity, customer, currency_code, person, seen, reason };
            let answer = ask!(client, finance, ReceivableServiceClient::reject_customer_terms, message).await;
            answer.map(|_| Flash::done(say::REJECTED))
        }
        _ => Err(Reject::new(Reason::InvalidValue, say::NO_DECISION)),
    };
    Ok(visitor.finish(&back, done.map_err(plain)))
}
