//! The list of risks, the largest amount first.

use kit::web::request::Visitor;
use kit::web::{Batch, Cell, Column, Head, List, Reply, Selection, Table, Tone, badge, export_menu};
use maud::{Html, html};
use stockmesh_office_proto::v1::{ListPlanRisksRequest, PlanRisk};
use stockmesh_types::Reject;

use super::{SITE, item, sections, texts as say};
use crate::planning::{self, READ};
use crate::stock::pages::new_transfer;

pub const ADDRESS: &str = "/planning/risks";

const LIST: List = List { views: say::RISK_VIEWS, filters: &[(SITE, "")], empty: say::NO_RISKS };

async fn load(visitor: &Visitor, selection: Selection) -> Result<Batch<PlanRisk>, Reject> {
    let request = ListPlanRisksRequest {
        kind: if selection.view == "all" { String::new() } else { selection.view.to_owned() },
        node: selection.get(&SITE).to_owned(),
        page_size: selection.size as i32,
        page_token: selection.page_token,
    };
    let answer = planning::list_plan_risks(&visitor.client(), request).await?;
    Ok(Batch { rows: answer.risks, next_page_token: answer.next_page_token })
}

fn kind_cell(risk: &PlanRisk) -> Cell {
    let name = LIST.views.iter().find(|(kind, ..)| *kind == risk.kind).map_or("", |(_, name, _)| *name);
    let tone = if matches!(risk.kind.as_str(), "stockout" | "silent-site") { Tone::Stop } else { Tone::Care };
    Cell::text(name).shown(badge(tone, name))
}

/// The button that opens a risk's transfer, filled in; empty if it has none.
pub fn transfer_button(visitor: &Visitor, risk: &PlanRisk) -> Html {
    let href =
        new_transfer::link(visitor, &risk.item, (&risk.transfer_from, &risk.transfer_to), risk.transfer_quantity);
    html! { @if let Some(href) = href { " " a.button href=(href) { (say::TRANSFER) } } }
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(READ)?;
    let table = Table::<PlanRisk>::new()
        .column(Column::export_only("sku"), |risk| Cell::sku(&risk.item))
        .column(Column::new(say::ITEM, "item"), |risk| item::cell(&risk.item, &risk.name, &risk.node))
        .column(Column::new(say::SITE, "site"), |risk| Cell::site(&risk.node))
        .column(Column::new(say::RISK, "risk"), kind_cell)
        .column(Column::new(say::AT_STAKE, "amount"), |risk| Cell::money(risk.amount_minor, visitor.locale.currency()))
        .column(Column::export_only("date"), |risk| Cell::day(&risk.date))
        .column(Column::export_only("quantity"), |risk| Cell::number(risk.quantity))
        .column(Column::new(say::WHAT_TO_DO, "action").class("full"), |risk| {
            Cell::text(&risk.action).note(&risk.description)
        })
        .column(Column::page_only("").class("thin"), |risk| Cell::markup(transfer_button(&visitor, risk)));
    let list = LIST.open(&visitor, table)?;
    if list.is_export() {
        return list.export("risks", |selection| load(&visitor, selection)).await;
    }
    let batch = load(&visitor, list.selection()).await?;
    let head = Head::new(say::RISKS).line(say::RISKS_LINE).actions(export_menu(&visitor));
    Ok(visitor.page(head, html! { (sections(&visitor)) (list.card(&batch, html! {})) }))
}
