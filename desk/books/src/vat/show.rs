//! One VAT return: its figures, their export, and its mark as filed.

use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::request::{Form, Visitor, address};
use kit::web::service_client::ask;
use kit::web::{
    Cell, Column, Editor, ExportFormat, Field, Head, Reply, Table, Tone, amounts, card, export_menu, facts, notice,
    post_form,
};
use maud::{Html, html};
use stockmesh_proto::feed::v1::{VatRow, VatScheme, VatSection};
use stockmesh_proto::finance::v1::payable_service_client::PayableServiceClient;
use stockmesh_proto::finance::v1::vat_service_client::VatServiceClient;
use stockmesh_proto::finance::v1::{
    FileVatReturnRequest, GetVatReturnRequest, GetVatReturnResponse, InvoiceState, ListInvoicesRequest, VatBox,
    VatReturn, VatReturnState, WithdrawVatReturnRequest,
};
use stockmesh_types::{Reason, Reject};

use super::{FILE, LIST, entries, list, texts as say};
use crate::bookkeeping::{finding, full_day};
use crate::reports::tax_rate;

pub const ADDRESS: &str = "/vat/return";
const REASON: Field = Field::text("reason", say::WITHDRAW_REASON).max_length(200);
/// The box whose amount has no sign.
const NET_BOX: u32 = 5;

pub fn link(head: &VatReturn) -> String {
    address(ADDRESS, &[("entity", head.entity.as_str()), ("id", &head.return_id)])
}

/// The entity and id of the return in the address.
pub fn named(visitor: &Visitor) -> (String, String) {
    (visitor.query.get("entity").to_owned(), visitor.query.get("id").to_owned())
}

/// A row in words: its section, and what sets it apart there.
pub fn row_name(locale: &Locale, row: &VatRow, own_country: &str) -> String {
    let country = locale.country(&row.country_code);
    let has_rate = row.rate_ppm > 0 || matches!(row.section(), VatSection::Sales | VatSection::Purchases);
    let parts = [
        match row.dispatch_country_code.as_str() {
            "" if row.country_code.is_empty() || row.country_code == own_country => String::new(),
            "" => country,
            from => say::between(&locale.country(from), &country),
        },
        if has_rate { tax_rate(row.rate_ppm) } else { String::new() },
        row.vat_id.clone(),
        if row.corrected_period.is_empty() {
            String::new()
        } else {
            say::correction_of(&locale.month(&row.corrected_period))
        },
    ];
    let parts: Vec<String> = parts.into_iter().filter(|part| !part.is_empty()).collect();
    format!("{}{}{}", say::section(row.section()), if parts.is_empty() { "" } else { ": " }, parts.join(", "))
}

fn boxes(head: &VatReturn) -> Table<'_, VatBox> {
    let name = move |one: &VatBox| match one.number {
        NET_BOX => format!(
            "{} {}",
            say::BOX_NAMES[4],
            if head.owed_minor < 0 { say::TO_RECLAIM } else { say::TO_PAY }.to_lowercase()
        ),
        number => say::BOX_NAMES.get(number as usize - 1).copied().unwrap_or_default().to_owned(),
    };
    Table::<VatBox>::new()
        .column(Column::new(say::BOX, "box"), |one| Cell::text(one.number.to_string()))
        .column(Column::export_only("field"), |one| Cell::text(&one.field))
        .column(Column::new(say::DESCRIPTION, "description"), move |one| Cell::text(name(one)))
        .column(Column::new(say::AMOUNT, "amount"), move |one| {
            let cell = Cell::money(one.amount_minor, &head.currency_code);
            if one.sections.is_empty() { cell } else { cell.link(entries::of_box(head, one)) }
        })
}

fn rows<'a>(locale: &'a Locale, head: &'a VatReturn) -> Table<'a, VatRow> {
    let money = move |row: &VatRow, minor| Cell::money(minor, &head.currency_code).link(entries::of_row(head, row));
    Table::<VatRow>::new()
        .column(Column::new(say::FIGURE, "figure"), move |row| Cell::text(row_name(locale, row, &head.country_code)))
        .column(Column::export_only("dispatch_country"), |row| Cell::text(&row.dispatch_country_code))
        .column(Column::export_only("country"), |row| Cell::text(&row.country_code))
        .column(Column::export_only("rate"), |row| Cell::text(tax_rate(row.rate_ppm)))
        .column(Column::export_only("vat_number"), |row| Cell::text(&row.vat_id))
        .column(Column::export_only("corrected_quarter_to"), |row| Cell::text(&row.corrected_period))
        .column(Column::new(say::NET, "net"), move |row| money(row, row.base_minor))
        .column(Column::new(say::VAT, "vat"), move |row| money(row, row.tax_minor))
}

fn filing(visitor: &Visitor, head: &VatReturn, answer: &GetVatReturnResponse) -> Html {
    let (locale, may) = (&visitor.locale, visitor.client().may(FILE));
    let money = |minor: i64| locale.money(minor.abs(), &head.currency_code);
    let label = match head.owed_minor {
        _ if head.state() == VatReturnState::Filed && head.open_minor == 0 => say::NET_VAT,
        ..0 => say::TO_RECLAIM,
        _ => say::TO_PAY,
    };
    let total = amounts(&[(label, money(head.owed_minor))]);
    let (ledger, owed) = (head.ledger_number.to_string(), head.owed_minor.to_string());
    let content = html! {
        (total)
        @if head.state() == VatReturnState::Filed {
            @let open = if head.open_minor == 0 { String::new() } else { money(head.open_minor) };
            (facts(&[(say::FILED_BY, &head.filed_by), (say::FILED_ON, &full_day(locale, &head.filed_date)), (say::OPEN, &open)]))
            @if head.open_minor != 0 { p.body.quiet { (say::SETTLE_NOTE) } }
            @if may && answer.can_be_withdrawn { div.body {
                (post_form(&link(head), &[("do", "withdraw")], html! { div.stack { (Editor::new(locale).field(&REASON)) div { button { (say::WITHDRAW) } } } }))
            } }
        } @else if !answer.obstacle.is_empty() {
            p.body.quiet { (say::not_yet(&answer.obstacle)) }
        } @else if may {
            p.body.quiet { (say::MARK_NOTE) }
            footer { (post_form(&link(head), &[("ledger", &ledger), ("owed", &owed)], html! { button.main { (say::MARK) } })) }
        }
    };
    card(say::FILING, content)
}

/// The number of bills that would be in an open return if they were not blocked.
async fn blocked_bills(visitor: &Visitor, head: &VatReturn) -> usize {
    if head.state() == VatReturnState::Filed || head.scheme() == VatScheme::Oss {
        return 0;
    }
    let (client, entity, state) = (visitor.client(), head.entity.clone(), InvoiceState::Blocked.into());
    let request = ListInvoicesRequest { page_size: 1_000, entity, state, ..Default::default() };
    let bills = ask!(client, finance, PayableServiceClient::list_invoices, request).await.unwrap_or_default().invoices;
    let end = format!("{}-31", head.to_period);
    bills.into_iter().filter_map(|bill| bill.invoice).filter(|bill| bill.posting_date <= end).count()
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(LIST)?;
    let (client, locale, (entity, return_id)) = (visitor.client(), &visitor.locale, named(&visitor));
    let answer = match ask!(
        client,
        finance,
        VatServiceClient::get_vat_return,
        GetVatReturnRequest { entity, return_id }
    )
    .await
    {
        Err(reject) if reject.reason == Reason::UnknownExchangeRate => {
            let enter = crate::reports::rate_link::link(&visitor);
            return Ok(visitor.page(
                Head::new(say::RETURN),
                notice(Tone::Care, html! { (finding(locale, &reject.message, "")) (enter) }),
            ));
        }
        answer => answer?,
    };
    let head = &answer.vat_return.clone().unwrap_or_default();
    let (boxes, rows) = (boxes(head), rows(locale, head));
    if let Some(format) = ExportFormat::of(&visitor.query)? {
        let name = head.return_id.to_lowercase();
        return if answer.boxes.is_empty() {
            rows.export(locale, format, &name, &answer.rows).await
        } else {
            boxes.export(locale, format, &name, &answer.boxes).await
        };
    }
    let money = |minor| locale.money(minor, &head.currency_code);
    let untaxed_minor: i64 =
        answer.rows.iter().filter(|row| row.section() == VatSection::UntaxedSales).map(|row| row.base_minor).sum();
    let blocked = blocked_bills(&visitor, head).await;
    let main = html! {
        @if blocked > 0 { (notice(Tone::Care, html! { (say::blocked(blocked)) " " a href="/payables/bills?view=blocked" { (say::REVIEW_BILLS) } })) }
        @if answer.late_entries > 0 { (notice(Tone::Info, say::late(answer.late_entries, &money(answer.late_minor)))) }
        @if untaxed_minor > 0 { (notice(Tone::Care, say::untaxed(&money(untaxed_minor)))) }
        div.split {
            div.stack {
                @if !answer.boxes.is_empty() { (card(say::BOXES, html! { div.list { (boxes.render(locale, &answer.boxes)) } })) }
                (card(say::BY_RATE, html! {
                    @if answer.rows.is_empty() { p.empty { (say::NOTHING) } } @else { div.list { (rows.render(locale, &answer.rows)) } }
                    footer { small { (say::BASIS) } }
                }))
            }
            div.stack { (filing(&visitor, head, &answer)) }
        }
    };
    let line = html! { @if !head.due_date.is_empty() { (say::due_on(&full_day(locale, &head.due_date))) } };
    let actions = html! { a.button href=(list::ADDRESS) { (say::ALL_RETURNS) } (export_menu(&visitor)) };
    Ok(visitor.page(
        Head::new(say::title(locale, head)).badges(list::status(&visitor, head)).line(line).actions(actions),
        main,
    ))
}

async fn act(visitor: &Visitor, form: &Form) -> Result<Flash, Reject> {
    let (client, request_id, (entity, return_id)) = (visitor.client(), form.request()?, named(visitor));
    let person = client.person();
    if form.get("do") == "withdraw" {
        let message = WithdrawVatReturnRequest {
            request_id,
            entity,
            return_id,
            reason: form.get(REASON.name).to_owned(),
            person,
        };
        return ask!(client, finance, VatServiceClient::withdraw_vat_return, message)
            .await
            .map(|_| Flash::done(say::WITHDRAWN));
    }
    let (ledger_number, owed_minor) =
        (form.number("ledger").unwrap_or_default(), form.number("owed").unwrap_or_default());
    let message = FileVatReturnRequest { request_id, entity, return_id, ledger_number, owed_minor, person };
    ask!(client, finance, VatServiceClient::file_vat_return, message).await.map(|_| Flash::done(say::FILED))
}

pub async fn decide(visitor: Visitor, form: Form) -> Reply {
    visitor.may(FILE)?;
    Ok(visitor.finish(&visitor.query.address_with(ADDRESS, &[]), act(&visitor, &form).await))
}
