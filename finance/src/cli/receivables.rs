//! Commands for customers who buy on account.

use clap::Subcommand;
use serde_json::{Value, json};
use stockmesh_proto::feed::v1::CustomerTerms;
use stockmesh_proto::finance::v1 as wire;
use stockmesh_proto::finance::v1::receivable_service_client::ReceivableServiceClient;
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::{Cluster, ask};
use stockmesh_tables::typed;
use stockmesh_types::Currency;

use super::client::{Failure, gather};
use super::desk::{Listing, Once};
use super::show::{more, note};
use crate::money::decimal_of;

/// A customer
#[derive(clap::Args, Clone, Debug)]
pub(super) struct Who {
    /// Customer, as orders name them
    customer: String,
    /// Legal entity that sells
    #[arg(long)]
    entity: String,
    /// Currency
    #[arg(long, value_name = "ISO 4217")]
    currency: String,
}

/// Customers who buy on account
#[derive(Subcommand, Debug)]
pub(super) enum ReceivablesCommand {
    /// Debts of customers by age, with credit limits and dunning levels
    Ageing {
        /// Day that ages are counted to (2026-03-31); open amounts are always current [default: today, UTC]
        #[arg(long, default_value = "", value_name = "DATE")]
        as_of: String,
        /// Only this legal entity
        #[arg(long, default_value = "")]
        entity: String,
        /// Only customers to remind: their dunning level is higher than in the last notice
        #[arg(long)]
        to_remind: bool,
    },
    /// Orders that are not paid in full, with the day on which they are due
    List {
        /// Only this legal entity
        #[arg(long, default_value = "")]
        entity: String,
        /// Only this customer
        #[arg(long, default_value = "")]
        customer: String,
        /// Day that ages are counted to [default: today, UTC]
        #[arg(long, default_value = "", value_name = "DATE")]
        as_of: String,
        #[command(flatten)]
        listing: Listing,
    },
    /// Check whether a customer may buy for this amount on account; exits with 1 if not
    Check {
        #[command(flatten)]
        who: Who,
        /// Amount of the order, tax included, in major units
        #[arg(long)]
        amount: String,
    },
    /// Propose payment terms and a credit limit; they apply once another person approves them
    Terms {
        #[command(flatten)]
        who: Who,
        /// Days from the posting of a sale to its due date
        #[arg(long, value_name = "DAYS")]
        payment_days: u32,
        /// Most that the customer may owe, in major units; 0: nothing on account
        #[arg(long, value_name = "AMOUNT")]
        credit_limit: String,
        /// Reason
        #[arg(long)]
        reason: String,
        #[command(flatten)]
        once: Once,
    },
    /// Approve terms that somebody else proposed
    Approve {
        #[command(flatten)]
        who: Who,
        /// Approve only if these days are proposed
        #[arg(long, value_name = "DAYS", requires = "credit_limit")]
        payment_days: Option<u32>,
        /// Approve only if this limit is proposed, in major units
        #[arg(long, value_name = "AMOUNT", requires = "payment_days")]
        credit_limit: Option<String>,
        #[command(flatten)]
        once: Once,
    },
    /// Reject proposed terms; the present ones stay
    Reject {
        #[command(flatten)]
        who: Who,
        /// Reason
        #[arg(long)]
        reason: String,
        #[command(flatten)]
        once: Once,
    },
    /// Note that a customer was reminded
    Remind {
        #[command(flatten)]
        who: Who,
        /// Dunning level, from 1
        #[arg(long)]
        level: u32,
        /// Day of the notice [default: today, UTC]
        #[arg(long, default_value = "", value_name = "DATE")]
        date: String,
        #[command(flatten)]
        once: Once,
    },
}

fn minor(text: &str, currency: &str, flag: &str) -> Result<i64, Failure> {
    let currency =
        Currency::entered(currency).map_err(|reject| Failure::Usage(format!("--currency: {}", reject.message)))?;
    typed::amount(text, currency).map_err(|error| Failure::Usage(format!("{flag}: {error}")))
}

pub(super) async fn call(cluster: &Cluster, command: ReceivablesCommand, output: OutputFormat) -> Result<(), Failure> {
    match command {
        ReceivablesCommand::Ageing { as_of, entity, to_remind } => {
            let request = wire::GetReceivablesAgeingRequest {
                entity,
                as_of_date: as_of,
                only_to_remind: to_remind,
                without_unshipped: false,
            };
            let answer = ask!(cluster, ReceivableServiceClient, get_receivables_ageing, request)?;
            balances(output, &answer.customers, &answer.unassigned);
        }
        ReceivablesCommand::List { entity, customer, as_of, listing } => {
            let request =
                wire::ListOpenReceivablesRequest { entity, customer, as_of_date: as_of, ..Default::default() };
            let (rows, next) = gather(listing.limit, listing.page_token, async |page_size, page_token| {
                let asked = wire::ListOpenReceivablesRequest { page_size, page_token, ..request.clone() };
                let page = ask!(cluster, ReceivableServiceClient, list_open_receivables, asked)?;
                Ok((page.receivables, page.next_page_token))
            })
            .await?;
            orders(output, &rows, &next);
        }
        ReceivablesCommand::Check { who: Who { customer, entity, currency }, amount } => {
            let amount_minor = minor(&amount, &currency, "--amount")?;
            let request = wire::CheckCreditRequest { entity, customer, currency_code: currency, amount_minor };
            let answer = ask!(cluster, ReceivableServiceClient, check_credit, request)?;
            balances(output, answer.balance.as_slice(), &[]);
            if !answer.allowed {
                return Err(Failure::other(format!("{} may not buy on account: {}", request.customer, answer.reason)));
            }
            note(output, "allowed");
        }
        ReceivablesCommand::Terms {
            who: Who { customer, entity, currency },
            payment_days,
            credit_limit,
            reason,
            once,
        } => {
            let credit_limit_minor = minor(&credit_limit, &currency, "--credit-limit")?;
            let (request_id, person) = (once.id(), once.person);
            let request = wire::ProposeCustomerTermsRequest {
                request_id,
                entity,
                customer,
                currency_code: currency,
                payment_days,
                credit_limit_minor,
                reason,
                person,
            };
            balances(
                output,
                ask!(cluster, ReceivableServiceClient, propose_customer_terms, request)?.balance.as_slice(),
                &[],
            );
        }
        ReceivablesCommand::Approve { who: Who { customer, entity, currency }, payment_days, credit_limit, once } => {
            let limit = credit_limit.map(|limit| minor(&limit, &currency, "--credit-limit")).transpose()?;
            let seen = payment_days
                .zip(limit)
                .map(|(payment_days, credit_limit_minor)| CustomerTerms { payment_days, credit_limit_minor });
            let (request_id, person) = (once.id(), once.person);
            let request = wire::ApproveCustomerTermsRequest {
                request_id,
                entity,
                customer,
                currency_code: currency,
                person,
                seen,
            };
            balances(
                output,
                ask!(cluster, ReceivableServiceClient, approve_customer_terms, request)?.balance.as_slice(),
                &[],
            );
        }
        ReceivablesCommand::Reject { who: Who { customer, entity, currency: currency_code }, reason, once } => {
            let (request_id, person, seen) = (once.id(), once.person, None);
            let request =
                wire::RejectCustomerTermsRequest { request_id, entity, customer, currency_code, person, seen, reason };
            let answer = ask!(cluster, ReceivableServiceClient, reject_customer_terms, request)?;
            balances(output, answer.balance.as_slice(), &[]);
        }
        ReceivablesCommand::Remind { who: Who { customer, entity, currency }, level, date, once } => {
            let (request_id, person) = (once.id(), once.person);
            let request = wire::RecordDunningNoticeRequest {
                request_id,
                entity,
                customer,
                currency_code: currency,
                level,
                date,
                person,
            };
            balances(
                output,
                ask!(cluster, ReceivableServiceClient, record_dunning_notice, request)?.balance.as_slice(),
                &[],
            );
        }
    }
    Ok(())
}

fn balance_json(one: &wire::CustomerBalance) -> Value {
    json!({
        "entity": one.entity, "customer": one.customer, "currency": one.currency_code, "open_minor": one.open_minor,
        "current_minor": one.current_minor, "overdue_minor": {
            "1-30": one.days_1_30_minor, "31-60": one.days_31_60_minor, "61-90": one.days_61_90_minor,
            "91+": one.days_over_90_minor,
        },
        "payment_days": one.payment_days, "credit_limit_minor": one.credit_limit_minor, "has_limit": one.has_limit,
        "on_order_minor": one.on_order_minor, "available_minor": one.available_minor, "dunning_level": one.dunning_level,
        "noticed_level": one.noticed_level, "noticed_date": one.noticed_date,
        "terms_proposed_by": one.terms_proposed_by,
        "proposed_payment_days": one.proposed_terms.map(|terms| terms.payment_days),
        "proposed_credit_limit_minor": one.proposed_terms.map(|terms| terms.credit_limit_minor),
    })
}

fn balances(output: OutputFormat, customers: &[wire::CustomerBalance], unassigned: &[wire::CustomerBalance]) {
    let mut table = Table::new(&[
        "entity",
        "customer",
        "currency",
        "open",
        "not due",
        "1-30 days",
        "31-60 days",
        "61-90 days",
        "91+ days",
        "on order",
        "limit",
        "available",
        "level",
        "noticed",
    ]);
    for one in customers {
        let amount = |minor| decimal_of(minor, &one.currency_code);
        table.push(vec![
            one.entity.clone(),
            if one.customer.is_empty() { "(unknown)".to_owned() } else { one.customer.clone() },
            one.currency_code.clone(),
            amount(one.open_minor),
            amount(one.current_minor),
            amount(one.days_1_30_minor),
            amount(one.days_31_60_minor),
            amount(one.days_61_90_minor),
            amount(one.days_over_90_minor),
            amount(one.on_order_minor),
            amount(one.credit_limit_minor),
            amount(one.available_minor),
            one.dunning_level.to_string(),
            one.noticed_level.to_string(),
        ]);
    }
    let rows = |rows: &[wire::CustomerBalance]| rows.iter().map(balance_json).collect::<Vec<Value>>();
    print(output, &table, &json!({ "customers": rows(customers), "unassigned": rows(unassigned) }));
    for one in unassigned {
        let amount = decimal_of(one.open_minor, &one.currency_code);
        note(output, &format!("{} {} of {} belong to no order", amount, one.currency_code, one.entity));
    }
    for one in customers.iter().filter(|one| !one.terms_proposed_by.is_empty()) {
        let figures = one.proposed_terms.map_or_else(String::new, |terms| {
            format!(
                " ({} days, limit {})",
                terms.payment_days,
                decimal_of(terms.credit_limit_minor, &one.currency_code)
            )
        });
        let (by, customer) = (&one.terms_proposed_by, &one.customer);
        note(output, &format!("{by} proposed other terms for {customer}{figures}: approve or reject them"));
    }
}

fn orders(output: OutputFormat, rows: &[wire::OpenReceivable], next: &str) {
    let mut table = Table::new(&["entity", "customer", "order", "currency", "open", "since", "due", "days overdue"]);
    let mut values: Vec<Value> = Vec::with_capacity(rows.len());
    for one in rows {
        table.push(vec![
            one.entity.clone(),
            one.customer.clone(),
            one.order_id.clone(),
            one.currency_code.clone(),
            decimal_of(one.amount_minor, &one.currency_code),
            one.since.clone(),
            one.due_date.clone(),
            one.overdue_days.max(0).to_string(),
        ]);
        values.push(json!({
            "entity": one.entity, "customer": one.customer, "order_id": one.order_id, "currency": one.currency_code,
            "amount_minor": one.amount_minor, "since": one.since, "due_date": one.due_date,
            "overdue_days": one.overdue_days,
        }));
    }
    print(output, &table, &json!({ "receivables": values, "next_page_token": next }));
    more(output, next);
}
