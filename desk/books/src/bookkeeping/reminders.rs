//! Reminders of overdue invoices. Finance says which level is due; a person sends it.

use desk_base::mail::Mail;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::ask;
use kit::web::{Reply, Tone, notice, post_form};
use maud::{Html, html};
use stockmesh_proto::finance::v1::receivable_service_client::ReceivableServiceClient;
use stockmesh_proto::finance::v1::{CustomerBalance, RecordDunningNoticeRequest};
use stockmesh_types::{Reason, Reject};

use super::customer::{self, Account};
use super::finance::{admit, plain, today};
use super::texts as say;
use crate::invoices::mail::{self, Overdue, Reminder};

pub(super) const ADDRESS: &str = "/receivables/reminder";
const RECORD: &str = "stockmesh.finance.v1.ReceivableService/RecordDunningNotice";

pub(super) fn is_due(balance: &CustomerBalance) -> bool {
    balance.dunning_level > balance.noticed_level
}

/// The notice on a customer's page; empty if no reminder is due.
pub(super) fn offer(visitor: &Visitor, account: &Account, balance: &CustomerBalance) -> Html {
    let button = html! { @if visitor.client().may(RECORD) { (post_form(&account.page(ADDRESS), &[], html! { button { (say::SEND_REMINDER) } })) } };
    html! { @if is_due(balance) { (notice(Tone::Care, html! { (say::reminder_due(balance.dunning_level)) " " (button) })) } }
}

async fn remind(visitor: &Visitor, account: &Account, request_id: String) -> Result<(), Reject> {
    let (client, date) = (visitor.client(), today(visitor));
    let refuse = |message| Err(Reject::new(Reason::InvalidValue, message));
    let balance = account.balance(&client).await?;
    match account.details(&client).await? {
        _ if !is_due(&balance) => return refuse(say::NO_REMINDER_DUE),
        _ if Mail::of(&visitor.desk).is_none() => return refuse(say::NO_MAIL),
        details if details.as_ref().is_none_or(|details| details.email.is_empty()) => {
            return refuse(say::NO_REMINDER_ADDRESS);
        }
        _ => {}
    }
    let open = account.open_orders(visitor).await?.rows.into_iter().flat_map(|order| order.bills);
    let overdue = open.filter(|bill| bill.amount_minor > 0 && bill.due_date < date);
    let invoices = overdue.map(|bill| Overdue {
        id: bill.bill_id,
        number: bill.number,
        due_date: bill.due_date,
        open_minor: bill.amount_minor,
    });
    let (entity, customer, currency_code) =
        (account.entity.clone(), account.customer.clone(), account.currency.clone());
    let level = balance.dunning_level;
    let reminder = Reminder {
        entity: entity.clone(),
        customer: customer.clone(),
        currency: currency_code.clone(),
        level,
        invoices: invoices.collect(),
    };
    // The mail comes first: it goes out once, however often this is repeated.
    mail::remind(&visitor.desk, reminder).await?;
    let message = RecordDunningNoticeRequest {
        request_id,
        entity,
        customer,
        currency_code,
        level,
        date,
        person: client.person(),
    };
    ask!(client, finance, ReceivableServiceClient::record_dunning_notice, message).await.map(drop).map_err(plain)
}

pub(super) async fn send(visitor: Visitor, form: Form) -> Reply {
    admit(&visitor, RECORD)?;
    let account = Account::of(&visitor).await?;
    let outcome = remind(&visitor, &account, form.request()?).await;
    Ok(visitor.finish(&account.page(customer::ADDRESS), outcome.map(|()| Flash::done(say::REMINDER_SENT))))
}
