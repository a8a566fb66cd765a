//! The journal entries behind a figure of a VAT return. Their amounts add up to it.

use kit::web::problem::in_trade_words;
use kit::web::request::{Visitor, address};
use kit::web::service_client::ask;
use kit::web::{Batch, Cell, Column, Head, List, Reply, Selection, Table, export_menu};
use maud::html;
use stockmesh_proto::feed::v1::VatRow;
use stockmesh_proto::finance::v1::vat_service_client::VatServiceClient;
use stockmesh_proto::finance::v1::{
    GetVatReturnRequest, ListVatEntriesRequest, ListVatReturnsRequest, VatBox, VatEntry, VatReturn,
};
use stockmesh_types::Reject;

use super::{show, texts as say};
use crate::bookkeeping::SupplierNames;

pub const ADDRESS: &str = "/vat/entries";
const LIST: List = List { views: &[], filters: &[], empty: say::NO_ENTRIES };
/// Boxes up to this one hold VAT, and later ones net values.
const LAST_TAX_BOX: u32 = 5;

fn link(head: &VatReturn, figure: &[(&str, &str)]) -> String {
    address(ADDRESS, &[&[("entity", head.entity.as_str()), ("id", &head.return_id)][..], figure].concat())
}

pub fn of_box(head: &VatReturn, one: &VatBox) -> String {
    let sections: Vec<String> = one.sections.iter().map(i32::to_string).collect();
    link(head, &[("box", &one.number.to_string()), ("sections", &sections.join("-"))])
}

pub fn of_row(head: &VatReturn, row: &VatRow) -> String {
    let (section, rate) = (row.section.to_string(), row.rate_ppm.to_string());
    let places = [
        ("country", &*row.country_code),
        ("dispatch", &row.dispatch_country_code),
        ("corrects", &row.corrected_period),
    ];
    link(
        head,
        &[&[("section", &*section), ("rate", &rate), ("customer", &row.customer), ("vat", &row.vat_id)][..], &places]
            .concat(),
    )
}

/// The row that the address names.
fn row(visitor: &Visitor) -> Option<VatRow> {
    let get = |name| visitor.query.get(name).to_owned();
    Some(VatRow {
        section: visitor.query.number("section")?,
        rate_ppm: visitor.query.number("rate").unwrap_or_default(),
        country_code: get("country"),
        dispatch_country_code: get("dispatch"),
        corrected_period: get("corrects"),
        customer: get("customer"),
        vat_id: get("vat"),
        ..VatRow::default()
    })
}

async fn load(visitor: &Visitor, selection: Selection) -> Result<Batch<VatEntry>, Reject> {
    let (client, (entity, return_id)) = (visitor.client(), show::named(visitor));
    let message = ListVatEntriesRequest {
        page_size: i32::try_from(selection.size).unwrap_or(0),
        page_token: selection.page_token,
        entity,
        return_id,
        sections: visitor.query.get("sections").split('-').filter_map(|number| number.parse().ok()).collect(),
        row: row(visitor),
        only_taxed: visitor.query.number("box").is_some_and(|number: u32| number <= LAST_TAX_BOX),
    };
    let mut found = ask!(client, finance, VatServiceClient::list_vat_entries, message).await?;
    let ids = found.entries.iter().flat_map(|one| SupplierNames::ids_in(&one.description)).collect();
    let names = SupplierNames::load(&visitor.desk, ids).await?;
    for one in &mut found.entries {
        one.description = names.in_text(&one.description);
    }
    Ok(Batch { rows: found.entries, next_page_token: found.next_page_token })
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(super::LIST)?;
    let (client, locale, (entity, return_id)) = (visitor.client(), &visitor.locale, show::named(&visitor));
    let returns =
        ask!(client, finance, VatServiceClient::list_vat_returns, ListVatReturnsRequest { entity }).await?.returns;
    let head = &returns.into_iter().find(|one| one.return_id == return_id).unwrap_or_default();
    let name = |row: &VatRow| show::row_name(locale, row, &head.country_code);
    let money =
        |one: &VatEntry, minor: fn(&VatRow) -> i64| Cell::money(one.row.as_ref().map_or(0, minor), &head.currency_code);
    let table = Table::<VatEntry>::new()
        .column(Column::new(say::ENTRY, "entry"), |one| match one.entry_number {
            0 => Cell::default(),
            number => Cell::text(number.to_string()).link(format!("/journal?number={number}")),
        })
        .column(Column::new(say::DATE, "date"), |one| {
            Cell::day(&one.date).note(if one.is_late { say::LATE } else { "" })
        })
        .column(Column::new(say::DESCRIPTION, "description"), |one| {
            Cell::text(if one.entry_number == 0 {
                say::EARLIER_RELEASE.to_owned()
            } else {
                locale.with_site_names(&in_trade_words(&one.description))
            })
        })
        .column(Column::new(say::FIGURE, "figure"), |one| Cell::text(one.row.as_ref().map(name).unwrap_or_default()))
        .column(Column::new(say::NET, "net"), |one| money(one, |row| row.base_minor))
        .column(Column::new(say::VAT, "vat"), |one| money(one, |row| row.tax_minor));
    let list = LIST.open(&visitor, table)?;
    if list.is_export() {
        return list.export("vat-entries", |selection| load(&visitor, selection)).await;
    }
    let batch = load(&visitor, list.selection()).await?;
    let request = GetVatReturnRequest { entity: head.entity.clone(), return_id };
    let whole = ask!(client, finance, VatServiceClient::get_vat_return, request).await?;
    let amount = |minor| locale.money(minor, &head.currency_code);
    let figure = if let Some(wanted) = row(&visitor) {
        let sums = whole
            .rows
            .into_iter()
            .find(|one| VatRow { base_minor: 0, tax_minor: 0, ..one.clone() } == wanted)
            .unwrap_or_default();
        say::row_total(&name(&wanted), &amount(sums.base_minor), &amount(sums.tax_minor))
    } else {
        let mut named =
            whole.boxes.iter().zip(say::BOX_NAMES).filter(|(one, _)| visitor.query.number("box") == Some(one.number));
        named.next().map(|(one, name)| say::box_total(one.number, name, &amount(one.amount_minor))).unwrap_or_default()
    };
    let actions = html! { a.button href=(show::link(head)) { (say::BACK) } (export_menu(&visitor)) };
    let head = Head::new(say::ENTRIES).line(format!("{}. {figure}.", say::title(locale, head))).actions(actions);
    Ok(visitor.page(head, list.card(&batch, html! {})))
}
