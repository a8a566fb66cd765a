//! The form of a new run. It proposes the due bills and all credit notes of one legal entity and currency.

use std::collections::{BTreeMap, BTreeSet};

use desk_supply::suppliers::bank_accounts::{self, fields};
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::service_client::ask;
use kit::web::{Cell, Editor, Field, Head, Reply, Table, Tone, card, notice, tabs};
use maud::{Html, html};
use stockmesh_desk_core::bank_accounts::{check_addresses, display};
use stockmesh_proto::feed::v1::{PaymentRunPrepared, SupplierPaymentLine};
use stockmesh_proto::finance::v1::payable_service_client::PayableServiceClient;
use stockmesh_proto::finance::v1::payment_run_service_client::PaymentRunServiceClient;
use stockmesh_proto::finance::v1::{
    InvoiceState, ListInvoicesRequest, ListPaymentRunsRequest, PaymentRunState, PreparePaymentRunRequest,
};
use stockmesh_types::{BusinessDate, Reason, Reject};

use super::payees::{self, Payee, Payees};
use super::{NEW, PREPARE, link, texts};
use crate::bookkeeping::bills::Bill;
use crate::bookkeeping::chart::{BANK, Chart};
use crate::bookkeeping::finance::{admit, document_id, gather, plain, read, read_date, today};
use crate::bookkeeping::lists::{DUE_TO, OPEN_PAGES, chosen, due_cell};
use crate::bookkeeping::texts as say;

const DATE: Field = Field::date("date", say::PAYMENT_DATE);
/// Checkboxes whose value is `<minor units>:<bill>`, so that a stale form never pays more than it showed.
const TICK: &str = "bill";
/// As many as fit into a form.
const MAX_BILLS: usize = 500;
/// Bills that fall due within so many days are proposed.
const DAYS_AHEAD: i64 = 7;

/// A legal entity and a currency.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Books {
    entity: String,
    currency: String,
}

impl Books {
    fn of(bill: &Bill) -> Self {
        Self { entity: bill.document.entity.clone(), currency: bill.document.currency_code.clone() }
    }

    fn address(&self, due_by: &str) -> String {
        address(NEW, &[(DUE_TO.name, due_by), ("entity", &self.entity), ("currency", &self.currency)])
    }
}

/// Due bills of a supplier that the run can't pay.
struct LeftOut {
    supplier: String,
    reason: &'static str,
    minor: i64,
}

#[derive(Default)]
struct Proposal {
    due_by: String,
    /// All books with due bills, and the position of those shown.
    all_books: Vec<Books>,
    position: usize,
    bills: Vec<Bill>,
    left_out: Vec<LeftOut>,
    payees: Payees,
    seemingly_paid: BTreeSet<String>,
    is_cut: bool,
}

fn sum(bills: &[Bill]) -> i64 {
    bills.iter().map(|bill| bill.record.open_minor).fold(0, i64::saturating_add)
}

impl Proposal {
    async fn load(visitor: &Visitor) -> Result<Self, Reject> {
        let due_by = match chosen(visitor, &DUE_TO).as_str() {
            "" => BusinessDate::parse(&today(visitor))?.plus_days(DAYS_AHEAD).to_string(),
            day => BusinessDate::parse(day)?.to_string(),
        };
        let (client, message) =
            (visitor.client(), ListInvoicesRequest { state: InvoiceState::Payable.into(), ..Default::default() });
        let found = gather!(client, PayableServiceClient::list_invoices, message, invoices, OPEN_PAGES).await?;
        let mut bills: Vec<Bill> = found.rows.into_iter().map(Bill::from).collect();
        let is_due = |bill: &Bill| bill.record.open_minor > 0 && bill.document.due_date <= due_by;
        let all_books: BTreeSet<Books> = bills.iter().filter(|bill| is_due(bill)).map(Books::of).collect();
        let all_books = Vec::from_iter(all_books);
        let wanted =
            Books { entity: visitor.query.get("entity").into(), currency: visitor.query.get("currency").into() };
        let position = all_books.iter().position(|books| *books == wanted).unwrap_or(0);
        bills.retain(|bill| {
            (is_due(bill) || bill.record.open_minor < 0) && all_books.get(position) == Some(&Books::of(bill))
        });
        let references = bills.iter().map(|bill| bill.document.supplier.clone()).collect();
        let payees = payees::load(&visitor.desk, references).await?;
        let mut by_supplier: BTreeMap<_, Vec<Bill>> = BTreeMap::new();
        for bill in bills {
            let Payee { name, id, .. } = &payees[&bill.document.supplier];
            by_supplier.entry((name.to_lowercase(), id.clone())).or_default().push(bill);
        }
        let mut proposal = Self { due_by, all_books, position, payees, is_cut: found.is_cut, ..Self::default() };
        proposal.seemingly_paid = super::paid::seemingly_paid(&client).await;
        by_supplier.into_values().for_each(|bills| proposal.add(bills));
        Ok(proposal)
    }

    /// Adds the bills of one supplier.
    fn add(&mut self, bills: Vec<Bill>) {
        let (mut bills, held): (Vec<Bill>, Vec<Bill>) = bills.into_iter().partition(Bill::is_payable);
        let on_hold =
            |bill: &Bill| LeftOut { supplier: bill.document.supplier.clone(), reason: say::ON_HOLD, minor: sum(&held) };
        self.left_out.extend(held.first().map(on_hold));
        let Some(due) = bills.iter().find(|bill| !bill.document.credit_note) else { return };
        let supplier = due.document.supplier.clone();
        // Credit notes come first, so that a full run never drops them.
        bills.sort_by_cached_key(|bill| (!bill.document.credit_note, bill.document.due_date.clone()));
        let room = bills.len().min(MAX_BILLS - self.bills.len());
        let (taken, reason) = match &self.payees[&supplier] {
            Payee { is_blocked: true, .. } => (0, texts::BLOCKED),
            _ if sum(&bills) <= 0 => (0, texts::IN_CREDIT),
            Payee { account: None, .. } => (0, texts::NO_ACCOUNT),
            Payee { is_verified: false, .. } => (0, texts::UNVERIFIED),
            _ if sum(&bills[..room]) <= 0 => (0, texts::NEXT_RUN),
            _ => (room, texts::NEXT_RUN),
        };
        self.bills.extend(bills.drain(..taken));
        if !bills.is_empty() {
            self.left_out.push(LeftOut { supplier, reason, minor: sum(&bills) });
        }
    }

    fn books(&self) -> Books {
        self.all_books.get(self.position).cloned().unwrap_or_default()
    }

    /// Without a submitted form, all bills are ticked that no bank line seems to have paid.
    fn bills_table(&self, visitor: &Visitor, form: Option<&Form>) -> Html {
        let (today, ticked) = (today(visitor), form.map(|form| form.all(TICK).collect::<BTreeSet<_>>()));
        Table::<Bill>::new()
            .column(say::BILL, |Bill { document, record, .. }| {
                let value = format!("{}:{}", record.open_minor, document.invoice_id);
                let seems_paid = self.seemingly_paid.contains(&document.invoice_id);
                let is_ticked = ticked.as_ref().map_or(!seems_paid, |ticked| ticked.contains(value.as_str()));
                Cell::tick(TICK, &value, is_ticked, &document.invoice_number).note(if seems_paid {
                    texts::SEEMS_PAID
                } else {
                    ""
                })
            })
            .column(say::SUPPLIER, |bill| Cell::text(&self.payees[&bill.document.supplier].name))
            .column(say::PAY_TO, |bill| {
                Cell::text(self.payees[&bill.document.supplier].account.as_ref().map(display).unwrap_or_default())
            })
            .column(say::DUE, |Bill { document, .. }| {
                if document.credit_note {
                    Cell::text(say::CREDIT_NOTE)
                } else {
                    due_cell(&document.due_date, true, &today)
                }
            })
            .column(say::TO_PAY, |bill| {
                Cell::money(bill.record.open_minor, &bill.document.currency_code).link(bill.link())
            })
            .render(&visitor.locale, &self.bills)
    }

    fn left_out_table(&self, visitor: &Visitor) -> Html {
        Table::<LeftOut>::new()
            .column(say::SUPPLIER, |one| match &self.payees[&one.supplier] {
                Payee { id, name, is_verified: false, .. } if !id.is_empty() => {
                    Cell::text(name).link(bank_accounts::link(id))
                }
                payee => Cell::text(&payee.name),
            })
            .column(say::REASON, |one| Cell::text(one.reason))
            .column(say::AMOUNT, |one| Cell::money(one.minor, &self.books().currency))
            .render(&visitor.locale, &self.left_out)
    }
}

/// A form that pays from the same account as the last exported run of these books.
async fn new_form(visitor: &Visitor, books: &Books, chart: &Chart) -> Result<Editor, Reject> {
    let (client, message) = (visitor.client(), ListPaymentRunsRequest::default());
    let mut runs = read!(client, PaymentRunServiceClient::list_payment_runs, message).await?.runs.into_iter();
    let last = runs.find(|run| {
        run.state() == PaymentRunState::Exported && run.entity == books.entity && run.currency_code == books.currency
    });
    let editor = Editor::new(&visitor.locale).with(&DATE, today(visitor));
    Ok(match last {
        Some(run) => fields::fill(editor.with(&BANK, run.bank), run.payer.unwrap_or_default()),
        None => editor.with(&BANK, chart.only_bank()),
    })
}

async fn render(visitor: &Visitor, refused: Option<(&Form, &Reject)>) -> Reply {
    let (proposal, chart) = tokio::join!(Proposal::load(visitor), Chart::load(visitor));
    let (proposal, locale) = (proposal?, &visitor.locale);
    let (books, due_by) = (proposal.books(), &proposal.due_by);
    let editor =
        if refused.is_some() { Editor::retry(locale, refused) } else { new_form(visitor, &books, &chart).await? };
    let labels: Vec<_> = proposal
        .all_books
        .iter()
        .map(|books| format!("{} ({})", books.currency, crate::bookkeeping::entity_name(&books.entity)))
        .collect();
    let links: Vec<_> =
        proposal.all_books.iter().zip(&labels).map(|(books, label)| (books.address(due_by), label.as_str())).collect();
    let form = html! {
        @if proposal.bills.is_empty() { div.card { div.empty { p { (texts::NOTHING_DUE) } } } }
        @else { (card(say::BILLS, proposal.bills_table(visitor, refused.map(|(form, _)| form)))) }
        @if !proposal.left_out.is_empty() { (card(texts::LEFT_OUT, proposal.left_out_table(visitor))) }
        @if !proposal.bills.is_empty() {
            (card(say::PAYMENT, html! { div.body { div.fields { (editor.field(&DATE)) (editor.field(&BANK)) } (chart.datalists()) } }))
            (card(texts::PAY_FROM, fields::render(&editor)))
            (editor.savebar(texts::PREPARE_NOTE, texts::PREPARE))
        }
    };
    let content = html! {
        @if links.len() > 1 { (tabs(say::CURRENCY, &links, proposal.position)) }
        @if proposal.is_cut { (notice(Tone::Care, say::CUT)) }
        (Editor::new(locale).with(&DUE_TO, due_by).chooser(NEW, &[DUE_TO]))
        (editor.form(&books.address(due_by), form))
    };
    let total = html! { @if !proposal.bills.is_empty() { (say::in_all(&locale.money(sum(&proposal.bills), &books.currency))) } };
    Ok(visitor.page(Head::new(texts::NEW).line(total), content))
}

pub(super) async fn show(visitor: Visitor) -> Reply {
    admit(&visitor, PREPARE)?;
    render(&visitor, None).await
}

fn ticked_lines(form: &Form) -> Result<Vec<SupplierPaymentLine>, Reject> {
    let line = |value: &str| {
        let (minor, id) = value.split_once(':')?;
        Some(SupplierPaymentLine { invoice_id: id.to_owned(), amount_minor: minor.parse().ok()? })
    };
    let lines: Option<Vec<_>> = form.all(TICK).map(line).collect();
    lines.filter(|lines| !lines.is_empty()).ok_or_else(|| Reject::new(Reason::MissingField, texts::NONE_TICKED))
}

/// Prepares the run, and returns its id.
async fn save(visitor: &Visitor, form: &Form) -> Result<String, Reject> {
    let (client, editor, request_id) = (visitor.client(), Editor::submitted(&visitor.locale, form), form.request()?);
    let run_id = document_id("RUN", &request_id);
    let run = PaymentRunPrepared {
        run_id: run_id.clone(),
        lines: ticked_lines(form)?,
        date: read_date(visitor, &editor, &DATE)?,
        bank: editor.text(&BANK)?,
        payer: Some(fields::read(&editor)?),
    };
    let (proposal, payer) = (Proposal::load(visitor).await?, run.payer.clone().unwrap_or_default());
    for bill in
        proposal.bills.iter().filter(|bill| run.lines.iter().any(|line| line.invoice_id == bill.document.invoice_id))
    {
        if let Some(account) = &proposal.payees[&bill.document.supplier].account {
            check_addresses(&payer, account, &bill.document.currency_code)?;
        }
    }
    let message = PreparePaymentRunRequest { request_id, run: Some(run), person: client.person() };
    match ask!(client, finance, PaymentRunServiceClient::prepare_payment_run, message).await {
        Ok(_) => Ok(run_id),
        Err(reject) if reject.field.ends_with("amount_minor") => Err(Reject::new(reject.reason, texts::STALE)),
        Err(reject) => Err(plain(reject)),
    }
}

pub(super) async fn submit(visitor: Visitor, form: Form) -> Reply {
    admit(&visitor, PREPARE)?;
    match save(&visitor, &form).await {
        Ok(run_id) => Ok(visitor.finish(&link(&run_id), Ok(Flash::done(texts::PREPARED)))),
        Err(reject) => render(&visitor, Some((&form, &reject))).await,
    }
}
