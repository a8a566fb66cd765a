//! Lines of providers' payouts that match no order: their list, and the form that posts one to an account or withdraws its payout.

use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::service_client::{ServiceClient, ask};
use kit::web::{Cell, Column, Editor, Field, Head, List, Reply, Table, action, card, export_menu, facts, post_form};
use maud::html;
use stockmesh_proto::feed::v1::{PayoutLineResolved, PayoutWithdrawn};
use stockmesh_proto::finance::v1::settlement_service_client::SettlementServiceClient;
use stockmesh_proto::finance::v1::{
    GetPayoutRequest, ListPayoutsRequest, Payout, ResolvePayoutLineRequest, WithdrawPayoutRequest,
};
use stockmesh_types::Reject;

use super::chart::Chart;
use super::decisions::REASON;
use super::finance::{Gathered, admit, gather, plain, read};
use super::lists::{self, ENTITY, OPEN_PAGES, SEARCH, Sums, admits, sorted, summed};
use super::{finding, full_day, texts as say};

pub(super) const ADDRESS: &str = "/journal/payouts";
pub(super) const LINE: &str = "/journal/payouts/settle";
pub(super) const LIST_METHOD: &str = "stockmesh.finance.v1.SettlementService/ListPayouts";
pub(super) const METHOD: &str = "stockmesh.finance.v1.SettlementService/ResolvePayoutLine";

const LIST: List = List { views: &[], filters: &[(SEARCH, ""), (ENTITY, "")], empty: say::NO_DIFFERENCES };
const ACCOUNT: Field = Field::text("account", say::ACCOUNT);

/// Accounts that the form offers, with their sub-accounts.
const OFFERED: [&str; 16] = [
    "Assets:CardClearing",
    "Assets:Disputes",
    "Assets:ExchangeClearing",
    "Assets:OtherReceivables",
    "Assets:PayoutReserve",
    "Assets:PspClearing",
    "Expenses:BankCharges",
    "Expenses:ChargebackLoss",
    "Expenses:Interest",
    "Expenses:Other",
    "Expenses:PaymentFees",
    "Income:ExchangeDifferences",
    "Income:Interest",
    "Income:Other",
    "Liabilities:Loans",
    "Liabilities:OtherPayables",
];

fn is_offered(account: &str) -> bool {
    let mut rests = OFFERED.iter().filter_map(|offered| account.strip_prefix(*offered));
    rests.any(|rest| rest.is_empty() || rest.starts_with(':'))
}

/// An open line of a payout.
pub(super) struct Difference {
    pub payout: String,
    line: u32,
    pub provider: String,
    entity: String,
    pub currency: String,
    date: String,
    order: String,
    detail: String,
    pub minor: i64,
    pub by: String,
    pub time_ms: i64,
}

impl Difference {
    fn all_of(record: &Payout) -> Vec<Self> {
        let Some(payout) = record.payout.as_ref().filter(|_| record.withdrawal.is_none()) else { return Vec::new() };
        let open = record.exceptions.iter().filter(|exception| exception.resolved_by.is_empty());
        let differences = open.map(|exception| Self {
            payout: payout.payout_id.clone(),
            line: exception.line,
            provider: payout.provider.clone(),
            entity: payout.entity.clone(),
            currency: payout.currency_code.clone(),
            date: payout.date.clone(),
            order: payout
                .lines
                .get((exception.line as usize).wrapping_sub(1))
                .map(|line| line.order_id.clone())
                .unwrap_or_default(),
            detail: exception.detail.clone(),
            minor: exception.amount_minor,
            by: record.received_by.clone(),
            time_ms: record.received_time_ms,
        });
        differences.collect()
    }

    fn link(&self) -> String {
        address(LINE, &[("id", &self.payout), ("line", &self.line.to_string())])
    }
}

pub(super) async fn open(client: &ServiceClient) -> Result<Gathered<Difference>, Reject> {
    let message = ListPayoutsRequest { only_open: true, ..Default::default() };
    let found = gather!(client, SettlementServiceClient::list_payouts, message, payouts, OPEN_PAGES).await?;
    Ok(Gathered { rows: found.rows.iter().flat_map(Difference::all_of).collect(), is_cut: found.is_cut })
}

pub(super) async fn list(visitor: Visitor) -> Reply {
    admit(&visitor, LIST_METHOD)?;
    let client = visitor.client();
    let mut found = open(&client).await?;
    found.rows.retain(|one| admits(&visitor, &ENTITY, &one.entity));
    let sums = |rows: &[Difference]| Sums::of(rows.iter().map(|one| (&one.entity, &one.currency, one.minor)));
    let has_one_entity = sums(&found.rows).has_one_entity();
    let is_alone = visitor.desk.config.get::<kit::approvals::Settings>().one_person;
    let table = Table::<Difference>::new()
        .column(sorted(say::PAYOUT, "payout"), |one| Cell::text(&one.payout).note(&one.provider))
        .column(lists::entity_column(has_one_entity), |one| Cell::text(&one.entity))
        .column(sorted(say::DATE, "date"), |one| Cell::day(&one.date))
        .column(sorted(say::ORDER, "order"), |one| Cell::text(&one.order))
        .column(Column::new(say::DIFFERENCE, "difference").class("full"), |one| {
            Cell::text(finding(&visitor.locale, &one.detail, &one.currency))
        })
        .column(Column::export_only("currency"), |one| Cell::text(&one.currency))
        .column(summed(say::AMOUNT, "amount", has_one_entity), |one| Cell::money(one.minor, &one.currency))
        .column(Column::page_only(""), |one| {
            match (client.may(METHOD), is_alone || client.is_second_to_named(&one.by)) {
                (true, true) => Cell::text(say::SETTLE).link(one.link()),
                (true, false) => Cell::text(say::YOUR_PAYOUT),
                (false, _) => Cell::default(),
            }
        });
    let list = LIST.open(&visitor, table)?.sorted_by("date")?;
    let rows = list.matching(found.rows);
    if list.is_export() {
        lists::check_whole(found.is_cut)?;
        return list.export_rows("payout-differences", &rows).await;
    }
    let bank = html! { a.button href="/bank" { (say::OPEN_BANK_LINES) } };
    let card = list.card_of_rows(&rows, bank.clone())?;
    let head = Head::new(say::PAYOUT_DIFFERENCES)
        .line(say::listed(rows.len(), &sums(&rows).shown(&visitor.locale)))
        .actions(html! { (bank) (export_menu(&visitor)) });
    Ok(visitor.page(head, html! { (lists::top(&visitor, lists::JOURNAL_TABS, found.is_cut)) (card) }))
}

/// `refused` is the form that was just sent, with its refusal.
async fn render(visitor: &Visitor, refused: Option<(&Form, &Reject)>) -> Reply {
    let (client, locale) = (visitor.client(), &visitor.locale);
    let message = GetPayoutRequest { payout_id: visitor.query.get("id").to_owned() };
    let payout = read!(client, SettlementServiceClient::get_payout, message).await?.payout.unwrap_or_default();
    let Some(one) = Difference::all_of(&payout).into_iter().find(|one| visitor.query.number("line") == Some(one.line))
    else {
        return Ok(visitor.finish(ADDRESS, Ok(Flash::done(say::NO_LONGER_OPEN))));
    };
    let mut accounts = Chart::load(visitor).await.accounts;
    accounts.retain(|account| is_offered(account));
    let labels: Vec<String> = accounts.iter().map(|account| locale.account(account)).collect();
    let mut options = vec![("", say::CHOOSE_AN_ACCOUNT)];
    options.extend(accounts.iter().zip(&labels).map(|(account, label)| (account.as_str(), label.as_str())));
    let withdrawn = refused.filter(|(form, _)| form.get("do") == "withdraw");
    let editor = Editor::retry(locale, refused.filter(|_| withdrawn.is_none()));
    let settle = html! {
        (card(say::DIFFERENCE, html! {
            (facts(&[(say::AMOUNT, &locale.money(one.minor, &one.currency)), (say::ORDER, &one.order), (say::DATE, &full_day(locale, &one.date)), (say::ENTERED_BY, &one.by)]))
            div.body { div.fields { (editor.field(&Field::choice(ACCOUNT.name, ACCOUNT.label, &options))) (editor.field(&REASON)) } }
        }))
        (editor.savebar(say::PAYOUT_NOTE, say::SETTLE))
    };
    let withdraw = html! {
        p { (say::WITHDRAW_NOTE) }
        @if let Some((_, reject)) = withdrawn { (Flash::refused(say::NOT_DONE, reject).strip()) }
        (Editor::retry(locale, withdrawn).field(&REASON))
        button { (say::WITHDRAW_PAYOUT) }
    };
    let withdraw =
        action(say::WITHDRAW_PAYOUT, withdrawn.is_some(), post_form(&one.link(), &[("do", "withdraw")], withdraw));
    let head = Head::new(say::payout_line(&one.payout, one.line)).line(finding(locale, &one.detail, &one.currency));
    Ok(visitor.page(head, html! { (editor.form(&one.link(), settle)) (card(say::WRONG_PAYOUT, withdraw)) }))
}

async fn save(visitor: &Visitor, form: &Form) -> Result<&'static str, Reject> {
    let (client, editor) = (visitor.client(), Editor::submitted(&visitor.locale, form));
    let (request_id, person) = (form.request()?, client.person());
    let (payout_id, reason) = (visitor.query.get("id").to_owned(), editor.text(&REASON)?);
    if form.get("do") == "withdraw" {
        let message =
            WithdrawPayoutRequest { request_id, withdrawal: Some(PayoutWithdrawn { payout_id, reason }), person };
        return ask!(client, finance, SettlementServiceClient::withdraw_payout, message)
            .await
            .map(|_| say::PAYOUT_WITHDRAWN);
    }
    let resolution = PayoutLineResolved {
        payout_id,
        line: visitor.query.number("line").unwrap_or(0),
        account: editor.text(&ACCOUNT)?,
        reason,
    };
    let message = ResolvePayoutLineRequest { request_id, resolution: Some(resolution), person };
    ask!(client, finance, SettlementServiceClient::resolve_payout_line, message).await.map(|_| say::SETTLED)
}

pub(super) async fn show(visitor: Visitor) -> Reply {
    admit(&visitor, METHOD)?;
    render(&visitor, None).await
}

pub(super) async fn submit(visitor: Visitor, form: Form) -> Reply {
    admit(&visitor, METHOD)?;
    match save(&visitor, &form).await.map_err(plain) {
        Ok(done) => Ok(visitor.finish(ADDRESS, Ok(Flash::done(done)))),
        Err(reject) => render(&visitor, Some((&form, &reject))).await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_difference_is_offered_fees_and_never_equity() {
        let accounts = ["Expenses:PaymentFees:stripe", "Income:Other", "Equity:Dividends", "Expenses:Salaries"];
        assert_eq!(accounts.map(is_offered), [true, true, false, false]);
    }
}
