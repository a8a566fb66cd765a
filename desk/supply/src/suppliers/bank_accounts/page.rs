//! The page of a supplier's account, and the card for the supplier's own page.

use kit::store::Connection;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::{
    self, Cell, Change, Editor, Field, Head, Reply, Table, Tone, action, badge, card_with, facts, more, notice,
    post_form,
};
use maud::{Html, html};
use stockmesh_desk_core::bank_accounts::{display, number};
use stockmesh_office_proto::v1::{BankAccountChange, BankAccountState as State, Supplier};
use stockmesh_proto::feed::v1::BankDetails;
use stockmesh_types::Reject;

use super::changes::{self, MAX_NOTE, person};
use super::list::{AccountRow, status, with_columns};
use super::tables::{self, details};
use super::{APPROVE, LIST, READ, REQUEST, fields, link, texts as say};
use crate::suppliers;

const REASON: Field = Field::text("note", say::REASON).max_length(MAX_NOTE);
const HOW: Field = Field::text("note", say::HOW).max_length(MAX_NOTE).hint(say::CALL);

struct Accounts {
    supplier: Supplier,
    in_use: Option<BankAccountChange>,
    pending: Option<BankAccountChange>,
    history: Vec<BankAccountChange>,
    /// Names of other suppliers that have the pending account.
    sharing: Vec<String>,
    may_approve: bool,
    may_verify: bool,
}

async fn load(visitor: &Visitor, supplier_id: &str) -> Result<Accounts, Reject> {
    let (id, by) = (supplier_id.to_owned(), visitor.credentials.caller.principal().clone());
    let has_role = visitor.client().may(APPROVE);
    let read = move |connection: &Connection| {
        let (in_use, pending) = (tables::in_use(connection, &id)?, tables::in_state(connection, &id, State::Pending)?);
        let is_second = |change: Option<&BankAccountChange>| {
            change.map_or(Ok(false), |change| changes::is_second(connection, change, &by))
        };
        let holders = tables::holders(connection, &number(&pending.as_ref().map(details).unwrap_or_default()))?;
        let sharing = holders.iter().filter(|other| **other != id).map(|other| suppliers::name(connection, other));
        Ok(Accounts {
            supplier: changes::known_supplier(connection, &id)?,
            history: tables::history(connection, &id)?,
            sharing: sharing.collect::<Result<_, _>>()?,
            may_approve: has_role && is_second(pending.as_ref())? && !kit::approvals::needs_owner(connection, &by)?,
            may_verify: has_role && is_second(in_use.as_ref())?,
            in_use,
            pending,
        })
    };
    visitor.desk.readers.read(read).await
}

fn summary(in_use: Option<&BankAccountChange>) -> Html {
    let Some(change) = in_use else { return html! { div.body { p.quiet { (say::NONE) } } } };
    let (account, (tone, text)) = (details(change), status(change));
    facts(&[
        (say::HOLDER, &account.holder),
        (if account.iban.is_empty() { say::NUMBER } else { say::IBAN }, &display(&account)),
        (say::BIC, &account.bic),
        (say::APPROVED_BY, &person(&change.decided_by)),
        (say::STATUS, &badge(tone, text)),
    ])
}

/// Empty for people who may not see accounts.
pub async fn card(visitor: &Visitor, supplier_id: &str) -> Result<Html, Reject> {
    if !visitor.client().may(READ) {
        return Ok(html! {});
    }
    let Accounts { in_use, pending, history, .. } = load(visitor, supplier_id).await?;
    let label = if history.is_empty() && visitor.client().may(REQUEST) { say::ADD } else { say::OPEN };
    let header =
        html! { @if pending.is_some() { (badge(Tone::Care, say::PENDING)) } (more(&link(supplier_id), label)) };
    Ok(card_with(say::ACCOUNT, header, summary(in_use.as_ref())))
}

fn step_form(change: &BankAccountChange, does: &str, content: Html) -> Html {
    post_form(&link(&change.supplier_id), &[("change", &change.change_id), ("do", does)], content)
}

fn differences(visitor: &Visitor, before: BankDetails, after: BankDetails) -> Html {
    let values = fields::values(before).into_iter().zip(fields::values(after));
    let rows = fields::FIELDS.into_iter().zip(values).map(|(field, (old, new))| [field.label.to_owned(), old, new]);
    let rows: Vec<_> = rows.filter(|[_, old, new]| !old.is_empty() || !new.is_empty()).collect();
    Table::<[String; 3]>::new()
        .column(say::DETAIL, |[label, ..]| Cell::text(label))
        .column(say::BEFORE, |[_, old, new]| {
            Cell::markup(html! { @if old == new || old.is_empty() { (old) } @else { del { (old) } } })
        })
        .column(say::AFTER, |[_, old, new]| {
            Cell::markup(html! { @if old == new || new.is_empty() { (new) } @else { ins { (new) } } })
        })
        .render(&visitor.locale, &rows)
}

fn pending_card(visitor: &Visitor, accounts: &Accounts, change: &BankAccountChange) -> Html {
    let (locale, client, account) = (&visitor.locale, visitor.client(), details(change));
    let seat = accounts.supplier.address.as_ref().map_or("", |address| address.country_code.as_str());
    let actions = html! {
        @if client.may(REQUEST) {
            (step_form(change, "reject", html! { div.row { (Editor::new(locale).field(&REASON)) button { (say::REJECT) } } }))
        }
        @if accounts.may_approve { (step_form(change, "approve", html! { button.main { (say::APPROVE) } })) }
    };
    let by =
        html! { (say::ENTERED_BY) " " (person(&change.requested_by)) ", " (locale.time(change.requested_time_ms)) };
    let differences = differences(visitor, accounts.in_use.as_ref().map(details).unwrap_or_default(), account.clone());
    html! {
        @if client.may(APPROVE) { (notice(Tone::Info, if accounts.may_approve { say::CALL } else { client.waits_for(say::YOURS) })) }
        @if !accounts.sharing.is_empty() { (notice(Tone::Care, say::shared(&accounts.sharing.join(", ")))) }
        @if !seat.is_empty() && seat != account.country_code {
            (notice(Tone::Care, say::other_country(&locale.country(&account.country_code), &locale.country(seat))))
        }
        (Change { title: say::NEW_ACCOUNT, by, differences, reason: "", actions })
    }
}

fn in_use_card(visitor: &Visitor, accounts: &Accounts) -> Html {
    let inputs = |field: &Field<'_>, label: &str| html! { (Editor::new(&visitor.locale).field(field)) div { button { (label) } } };
    let content = html! {
        (summary(accounts.in_use.as_ref()))
        @if let Some(change) = &accounts.in_use {
            @if accounts.may_verify && change.verified_by.is_empty() {
                (action(say::VERIFY, true, step_form(change, "verify", inputs(&HOW, say::VERIFY))))
            }
            @if visitor.client().may(REQUEST) {
                (action(say::WITHDRAW, false, step_form(change, "withdraw", inputs(&REASON, say::WITHDRAW))))
            }
        }
    };
    web::card(say::BEFORE, content)
}

/// The form for a new account, with what the supplier's record knows.
fn new_form(visitor: &Visitor, supplier: &Supplier) -> Editor {
    let seat = supplier.address.clone().unwrap_or_default();
    let known = BankDetails {
        holder: supplier.name.clone(),
        holder_town: seat.city,
        holder_country_code: seat.country_code,
        ..Default::default()
    };
    fields::fill(Editor::new(&visitor.locale), known)
}

async fn render(visitor: &Visitor, refused: Option<Editor>) -> Reply {
    let accounts = load(visitor, visitor.query.get("id")).await?;
    let (Supplier { supplier_id, name, .. }, client) = (&accounts.supplier, visitor.client());
    let may_enter = accounts.pending.is_none() && client.may(REQUEST);
    let is_wanted = accounts.in_use.is_none() || !visitor.query.get("change").is_empty();
    let editor = refused.or_else(|| (may_enter && is_wanted).then(|| new_form(visitor, &accounts.supplier)));
    let row = |change: &BankAccountChange| AccountRow { supplier_name: name.clone(), change: change.clone() };
    let history: Vec<_> = accounts.history.iter().map(row).collect();
    let content = html! {
        @if let Some(change) = &accounts.pending { (pending_card(visitor, &accounts, change)) }
        @if accounts.in_use.as_ref().is_some_and(|change| change.verified_by.is_empty()) {
            (notice(Tone::Care, html! { (say::NOT_PAID) @if client.may(APPROVE) && !accounts.may_verify { " " (say::YOURS) } }))
        }
        @if let Some(editor) = &editor {
            (editor.form(&link(supplier_id), html! {
                (web::card(say::NEW_ACCOUNT, fields::render(editor)))
                @let (note, button) = visitor.client().announce((say::SUBMIT_NOTE, say::SUBMIT), "Save");
                (editor.savebar(note, button))
            }))
        } @else { (in_use_card(visitor, &accounts)) }
        @if !history.is_empty() {
            (card_with(say::HISTORY, more(LIST, say::ACCOUNTS), with_columns(Table::new()).render(&visitor.locale, &history)))
        }
    };
    let actions = html! {
        @if client.may(suppliers::READ) { a.button href=(suppliers::address(supplier_id)) { (say::SUPPLIER) } }
        @if may_enter && editor.is_none() { a.button href={ (link(supplier_id)) "&change=yes" } { (say::CHANGE) } }
    };
    Ok(visitor.page(Head::new(say::account_of(name)).actions(actions), content))
}

pub(super) async fn show(visitor: Visitor) -> Reply {
    visitor.may(READ)?;
    render(&visitor, None).await
}

fn done(change: BankAccountChange) -> Flash {
    let is_new = change.state() == State::Approved && change.verified_by.is_empty();
    Flash::done(if is_new { say::APPROVED } else { status(&change).1 })
}

async fn save(visitor: &Visitor, editor: &Editor, request_id: String) -> Result<BankAccountChange, Reject> {
    let (id, account, credentials) =
        (visitor.query.get("id").to_owned(), fields::read(editor)?, visitor.credentials.clone());
    visitor
        .desk
        .writer
        .run(move |connection| changes::request(connection, &request_id, &id, &account, &credentials))
        .await
}

pub(super) async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(if matches!(form.get("do"), "approve" | "verify") { APPROVE } else { REQUEST })?;
    let (id, note) = (form.get("change").to_owned(), form.get("note").to_owned());
    let (by, writer) = (visitor.credentials.caller.principal().clone(), &visitor.desk.writer);
    let outcome = match form.get("do") {
        "approve" => writer.run(move |connection| changes::approve(connection, &id, &by)).await,
        "reject" => writer.run(move |connection| changes::reject(connection, &id, &note, &by)).await,
        "verify" => writer.run(move |connection| changes::verify(connection, &id, &note, &by)).await,
        "withdraw" => writer.run(move |connection| changes::withdraw(connection, &id, &note, &by)).await,
        _ => {
            let editor = Editor::submitted(&visitor.locale, &form);
            let saved = save(&visitor, &editor, form.request()?).await;
            if let Err(reject) = saved {
                editor.refuse(reject);
                return render(&visitor, Some(editor)).await;
            }
            saved
        }
    };
    Ok(visitor.finish(&link(visitor.query.get("id")), outcome.map(done)))
}
