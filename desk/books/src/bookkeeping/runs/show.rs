//! A run's page: its payments with their accounts, the approval and the download.

use desk_supply::suppliers::bank_accounts;
use kit::web::flash::Flash;
use kit::web::page::sentence;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::{ServiceClient, ask};
use kit::web::{
    Cell, Column, Editor, Field, Head, Reply, Table, Tone, action, attachment, badge, card, facts, notice, post_form,
};
use maud::{Html, html};
use stockmesh_desk_core::bank_accounts::display;
use stockmesh_office_proto::v1::PaymentFileFormat;
use stockmesh_proto::finance::v1::payment_run_service_client::PaymentRunServiceClient;
use stockmesh_proto::finance::v1::{
    ApprovePaymentRunRequest, PaymentRun, PaymentRunState, RejectPaymentRunRequest, RunPayment,
};
use stockmesh_types::{Reason, Reject};

use super::payees::{Payees, is_open, load_run};
use super::{APPROVE, READ, account_cell, file, link, status, texts};
use crate::bookkeeping::decisions::{self, REASON};
use crate::bookkeeping::finance::{admit, plain};
use crate::bookkeeping::payments::Payment;
use crate::bookkeeping::{bill, full_day, texts as say};

const FORMAT: Field =
    Field::choice("format", texts::FORMAT, &[("v9", "pain.001.001.09"), ("v3", "pain.001.001.03"), ("csv", "CSV")]);

struct Line {
    payment: Payment,
    name: String,
    invoice_numbers: Vec<String>,
    /// Why it can no longer be made; empty: it can.
    problem: String,
    /// The page on which its account has yet to be verified.
    verify_at: Option<String>,
}

fn line(run: &PaymentRun, one: RunPayment, payees: &Payees) -> Option<Line> {
    let payment = Payment::from(one.payment?);
    let payee = payees.get(&payment.record.supplier)?;
    let problem =
        payee.check(&payment.record).err().filter(|_| is_open(run)).map_or(one.problem, |reject| reject.message);
    let verify_at = (is_open(run) && payee.awaits_verification()).then(|| bank_accounts::link(&payee.id));
    Some(Line { payment, name: payee.name.clone(), invoice_numbers: one.invoice_numbers, problem, verify_at })
}

fn payments_table(visitor: &Visitor, run: &PaymentRun, lines: &[Line]) -> Html {
    let locale = &visitor.locale;
    let mut table = Table::<Line>::new()
        .column(say::SUPPLIER, |line| Cell::text(&line.name))
        .column(say::PAY_TO, |line| account_cell(&line.payment.record))
        .column(texts::APPROVAL, |line| {
            let account = line.payment.record.account.clone().unwrap_or_default();
            let day = full_day(locale, &locale.date(account.approved_time_ms));
            Cell::markup(html! {
                @if !line.problem.is_empty() { (badge(Tone::Stop, texts::STOPPED)) br; }
                @if let Some(page) = &line.verify_at { a href=(page) { (texts::VERIFY) } br; }
                small { (texts::approved(&account.requested_by, &account.approved_by, &day)) }
            })
        })
        .column(say::BILLS, |line| {
            Cell::markup(html! {
                @for (paid, number) in line.payment.document.lines.iter().zip(&line.invoice_numbers) {
                    div { a href=(bill::link(&paid.invoice_id)) { (number) } " " small { (locale.money(paid.amount_minor, &run.currency_code)) } }
                }
            })
        })
        .column(say::AMOUNT, |line| Cell::money(line.payment.record.total_minor, &run.currency_code));
    if is_open(run) && visitor.client().may(APPROVE) {
        table = table.column(Column::page_only("").class("thin"), |line| {
            let fields = [("do", "take-out"), ("payment", line.payment.document.payment_id.as_str())];
            let button = html! { button { (texts::TAKE_OUT) span.unseen { " " (line.name) } } };
            Cell::markup(post_form(&link(&run.run_id), &fields, button))
        });
    }
    table.render(locale, lines)
}

fn next_step(visitor: &Visitor, run: &PaymentRun, has_problems: bool) -> Html {
    let editor = Editor::new(&visitor.locale).with(&FORMAT, "v9");
    let form = |does: &str, content: Html| post_form(&link(&run.run_id), &[("do", does)], content);
    let download = |button: Html| form("download", html! { div.stack { (editor.field(&FORMAT)) div { (button) } } });
    let total = visitor.locale.money(run.total_minor, &run.currency_code);
    let step = match run.state() {
        PaymentRunState::Rejected | PaymentRunState::Unspecified => return html! {},
        _ if has_problems => html! { p { (texts::HAS_PROBLEMS) } },
        PaymentRunState::Pending if !visitor.client().is_second_to_named(&run.prepared_by) => {
            html! { p { (visitor.client().waits_for(say::YOURS)) } }
        }
        PaymentRunState::Pending => {
            html! { p { (texts::CHECK) } (form("approve", html! { button.main { (say::APPROVE) " " (total) } })) }
        }
        PaymentRunState::Approved => {
            html! { p { (texts::DOWNLOAD_NOTE) } (download(html! { button.main { (texts::DOWNLOAD) } })) }
        }
        PaymentRunState::Exported => download(html! { button { (texts::DOWNLOAD_AGAIN) } }),
    };
    let reject = form("reject", html! { (editor.field(&REASON)) div { button { (say::REJECT) } } });
    let title = if is_open(run) { texts::NEXT_STEP } else { texts::FILE };
    card(title, html! { div.body.stack { (step) } @if is_open(run) { (action(texts::REJECT, false, reject)) } })
}

pub(super) async fn show(visitor: Visitor) -> Reply {
    admit(&visitor, READ)?;
    let (client, locale) = (visitor.client(), &visitor.locale);
    let (run, payees) = load_run(&client, visitor.query.get("id")).await?;
    let lines: Vec<Line> = run.payments.iter().filter_map(|one| line(&run, one.clone(), &payees)).collect();
    let problems: Vec<_> = lines.iter().map(|line| &line.problem).filter(|problem| !problem.is_empty()).collect();
    let (payer, (tone, text)) = (run.payer.clone().unwrap_or_default(), status(&run));
    let details = facts(&[
        (say::PAYMENT_DATE, &full_day(locale, &run.date)),
        (texts::PAY_FROM, &format!("{}, {}", payer.holder, display(&payer))),
        (texts::LEDGER_ACCOUNT, &run.bank),
        (say::ENTITY, &crate::bookkeeping::other_entity(&run.entity)),
        (say::PREPARED_BY, &run.prepared_by),
        (say::DECIDED_BY, &run.decided_by),
        (say::REASON, &run.decision_note),
        (texts::DOWNLOADS, &run.export_count),
    ]);
    let paid =
        if super::payees::is_open(&run) { super::paid::seemingly_paid(&client).await } else { Default::default() };
    let payments = run.payments.iter().filter_map(|one| one.payment.as_ref()?.payment.as_ref());
    let seems_paid = payments.flat_map(|payment| &payment.lines).any(|line| paid.contains(&line.invoice_id));
    let content = html! {
        @for problem in &problems { (notice(Tone::Stop, sentence(problem))) }
        @if seems_paid { (notice(Tone::Stop, texts::SOME_SEEM_PAID)) }
        @if run.export_count > 0 {
            (notice(Tone::Care, texts::exported(&run.exported_by, &full_day(locale, &locale.date(run.exported_time_ms)))))
        }
        (card(say::PAYMENTS, payments_table(&visitor, &run, &lines)))
        div.split.even {
            (card(texts::RUN, details))
            @if client.may(APPROVE) { (next_step(&visitor, &run, !problems.is_empty())) }
        }
    };
    let total = say::in_all(&locale.money(run.total_minor, &run.currency_code));
    Ok(visitor.page(Head::new(texts::run(&full_day(locale, &run.date))).badges(badge(tone, text)).line(total), content))
}

async fn decide(client: &ServiceClient, run_id: String, form: &Form) -> Result<&'static str, Reject> {
    let (request_id, person) = (form.request()?, client.person());
    match form.get("do") {
        "approve" => {
            let message = ApprovePaymentRunRequest { request_id, run_id, note: String::new(), person };
            ask!(client, finance, PaymentRunServiceClient::approve_payment_run, message).await?;
            Ok(texts::APPROVED)
        }
        "reject" => {
            let message = RejectPaymentRunRequest { request_id, run_id, reason: form.get("reason").to_owned(), person };
            ask!(client, finance, PaymentRunServiceClient::reject_payment_run, message).await?;
            Ok(say::REJECTED)
        }
        "take-out" => {
            let (id, reason) = (form.get("payment").to_owned(), texts::TAKE_OUT_REASON.to_owned());
            decisions::reject(client, "payment", request_id, id, reason).await?;
            Ok(texts::TAKEN_OUT)
        }
        _ => Err(Reject::new(Reason::InvalidValue, say::NO_DECISION)),
    }
}

pub(super) async fn submit(visitor: Visitor, form: Form) -> Reply {
    admit(&visitor, APPROVE)?;
    let (client, run_id) = (visitor.client(), visitor.query.get("id"));
    if form.get("do") != "download" {
        let outcome = decide(&client, run_id.to_owned(), &form).await;
        return Ok(visitor.finish(&link(run_id), outcome.map(Flash::done).map_err(plain)));
    }
    let format = match form.get(FORMAT.name) {
        "v9" => PaymentFileFormat::PainV9,
        "v3" => PaymentFileFormat::PainV3,
        "csv" => PaymentFileFormat::Csv,
        _ => PaymentFileFormat::Unspecified,
    };
    Ok(match file::download(&client, run_id, format).await {
        Ok(file) => {
            let (name, extension) = file.file_name.rsplit_once('.').unwrap_or_default();
            attachment(name, extension, &format!("text/{extension}; charset=utf-8"), file.content.into_bytes())
        }
        Err(reject) => visitor.finish(&link(run_id), Err(plain(reject))),
    })
}
