//! The form that prepares a manual journal.

use axum::response::Response;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::ask;
use kit::web::{Cell, Column, Editor, Entries, Field, Head, Reply, Table, card};
use maud::html;
use stockmesh_proto::feed::v1::{JournalLine, JournalPrepared};
use stockmesh_proto::finance::v1::PrepareJournalRequest;
use stockmesh_proto::finance::v1::journal_service_client::JournalServiceClient;
use stockmesh_types::{Reason, Reject};

use super::chart::{CURRENCY, Chart, ENTITY, read_currency};
use super::decisions::REASON;
use super::finance::{admit, document_id, plain, read_date, today};
use super::{journals, texts as say};

pub(super) const ADDRESS: &str = "/journal/new";
pub(super) const METHOD: &str = "stockmesh.finance.v1.JournalService/PrepareJournal";

const DATE: Field = Field::date("date", say::DATE);
const ACCOUNT: Field = Field::hidden("account");
pub(crate) const DEBIT: Field = Field::money("debit", say::DEBIT).optional();
pub(crate) const CREDIT: Field = Field::money("credit", say::CREDIT).optional();

/// A line's amount; negative for a credit.
pub(crate) fn debit_minor(line: &Entries, currency: &str) -> Result<i64, Reject> {
    let side = |field: &Field<'_>| if line.get(field).is_empty() { Ok(0) } else { line.money(field, currency) };
    match (side(&DEBIT)?, side(&CREDIT)?) {
        (debit @ 1.., 0) => Ok(debit),
        (0, credit @ 1..) => Ok(-credit),
        _ => Err(line.blame(&DEBIT, Reject::new(Reason::InvalidValue, say::ONE_SIDE))),
    }
}

/// The sums of the debits and of the credits.
fn sides(amounts: impl Iterator<Item = i64>) -> [i64; 2] {
    amounts.fold([0_i64; 2], |[debits, credits], minor| {
        [debits.saturating_add(minor.max(0)), credits.saturating_sub(minor.min(0))]
    })
}

async fn save(visitor: &Visitor, editor: &Editor, request_id: String) -> Result<&'static str, Reject> {
    let mut journal = JournalPrepared {
        journal_id: document_id("JNL", &request_id),
        reason: editor.text(&REASON)?,
        date: read_date(visitor, editor, &DATE)?,
        entity: editor.text(&ENTITY)?,
        currency_code: read_currency(editor)?,
        ..Default::default()
    };
    for line in editor.lines() {
        let amount_minor = debit_minor(line, &journal.currency_code)?;
        journal.lines.push(JournalLine { account: line.text(&ACCOUNT)?, amount_minor, ..Default::default() });
    }
    if journal.lines.len() < 2 {
        return Err(Reject::new(Reason::MissingField, say::TWO_LINES));
    }
    let [debits, credits] = sides(journal.lines.iter().map(|line| line.amount_minor));
    if debits != credits {
        let difference = visitor.locale.money((debits - credits).abs(), &journal.currency_code);
        return Err(Reject::new(Reason::InvalidValue, say::unbalanced(&difference)));
    }
    let client = visitor.client();
    let (journal_id, approval_id) = (journal.journal_id.clone(), stockmesh_service::request::new_request_id());
    let message = PrepareJournalRequest { request_id, journal: Some(journal), person: client.person() };
    let prepared = ask!(client, finance, JournalServiceClient::prepare_journal, message).await.map_err(plain)?.journal;
    if !client.decides_alone() {
        return Ok(say::JOURNAL_PREPARED);
    }
    // A form that is sent twice finds its journal posted.
    if prepared.is_some_and(|journal| journal.state() == stockmesh_proto::finance::v1::JournalState::Pending) {
        super::decisions::approve(&client, "journal", approval_id, journal_id, String::new()).await.map_err(plain)?;
    }
    Ok("Journal posted")
}

pub(super) async fn show(visitor: Visitor) -> Reply {
    admit(&visitor, METHOD)?;
    let chart = Chart::load(&visitor).await;
    let editor = Editor::new(&visitor.locale)
        .with(&DATE, today(&visitor))
        .with(&ENTITY, chart.first_entity())
        .with(&CURRENCY, chart.usual_currency(&visitor.locale));
    Ok(render(&visitor, &editor.with_lines("lines", &ACCOUNT), &chart))
}

pub(super) async fn submit(visitor: Visitor, form: Form) -> Reply {
    admit(&visitor, METHOD)?;
    let editor = Editor::submitted(&visitor.locale, &form).with_lines("lines", &ACCOUNT);
    if editor.is_saved() {
        match save(&visitor, &editor, form.request()?).await {
            Ok(done) => return Ok(visitor.finish(journals::ADDRESS, Ok(Flash::done(done)))),
            Err(reject) => editor.refuse(reject),
        }
    }
    let chart = Chart::load(&visitor).await;
    Ok(render(&visitor, &editor, &chart))
}

fn render(visitor: &Visitor, editor: &Editor, chart: &Chart) -> Response {
    let (locale, currency) = (&visitor.locale, read_currency(editor).unwrap_or_default());
    editor.name_lines(|line| Some(visitor.locale.account(line.get(&ACCOUNT))));
    let table = Table::<Entries>::new()
        .column(say::ACCOUNT, |line| Cell::text(locale.account(line.get(&ACCOUNT))))
        .column(Column::page_only(DEBIT.label).class("number short"), |line| line.cell(&DEBIT))
        .column(Column::page_only(CREDIT.label).class("number short"), |line| line.cell(&CREDIT));
    let [debits, credits] = sides(editor.lines().iter().filter_map(|line| debit_minor(line, &currency).ok()));
    let content = html! {
        (card(say::JOURNAL, html! { div.body {
            div.fields { @for field in [REASON, DATE, chart.entity_field(), CURRENCY] { (editor.field(&field)) } }
            (chart.datalists())
        } }))
        (card(say::LINES, html! {
            (editor.lines_table(table))
            (editor.picker(say::PICK_ACCOUNT, &chart.hits(locale, editor.search_text())))
            @if debits != 0 || credits != 0 { footer { (say::sides(&locale.money(debits, &currency), &locale.money(credits, &currency))) } }
        }))
        @let (note, button) = visitor.client().announce((say::JOURNAL_NOTE, say::PREPARE_JOURNAL), "Post journal");
        (editor.savebar(note, button))
    };
    visitor.page(Head::new(say::NEW_JOURNAL), editor.form(ADDRESS, content))
}
