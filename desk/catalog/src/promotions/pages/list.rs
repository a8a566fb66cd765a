//! The list of promotions.

use kit::store::{Connection, StoreError};
use kit::web::page::sentence;
use kit::web::request::Visitor;
use kit::web::{Batch, Cell, Column, Field, Head, List, Reply, Selection, Table, Tone, badge, export_menu};
use maud::html;
use stockmesh_office_proto::v1::{PromotionRecord, PromotionState};
use stockmesh_pricing::promotions::normal_code;
use stockmesh_proto::desk::v1::Promotion;
use stockmesh_types::Reject;

use super::description::offer;
use super::detail::{badges, state_name};
use super::{form, results};
use crate::promotions::{self, CHANGE, FIGURES, READ, budgets, records};

pub const ADDRESS: &str = "/promotions";

const CODE: Field = Field::text("code", "Discount code").optional();

// Views are named after the states, which depend on the clock.
const LIST: List = List {
    views: &[
        ("all", "All", ""),
        ("running", "Running", ""),
        ("scheduled", "Scheduled", ""),
        ("waiting", "To approve", ""),
        ("draft", "Drafts", ""),
        ("paused", "Paused", ""),
        ("ended", "Ended", ""),
    ],
    filters: &[(Field::search("q", "Filter by name"), "lower(name) LIKE ? ESCAPE '!'"), (CODE, "")],
    empty: "No promotions yet",
};

struct Listed {
    record: PromotionRecord,
    rule: Promotion,
    spent_minor: i64,
    is_used_up: bool,
    /// Its codes without a limit, if the visitor may see them.
    codes: Vec<String>,
}

impl Listed {
    fn code_note(&self) -> String {
        match self.codes.as_slice() {
            _ if !self.rule.needs_code => String::new(),
            [code] => format!("Code {code}"),
            _ => "With a code".to_owned(),
        }
    }

    /// An amount of the budget, if there is one.
    fn money(&self, amount: impl Fn(i64) -> i64) -> Cell {
        let budget = self.record.plan.as_ref().map(|plan| plan.budget_minor).filter(|minor| *minor > 0);
        budget.map(|minor| Cell::money(amount(minor), &self.rule.currency_code)).unwrap_or_default()
    }
}

async fn load(visitor: &Visitor, selection: Selection) -> Result<Batch<Listed>, Reject> {
    let state = PromotionState::from_str_name(&format!("PROMOTION_STATE_{}", selection.view.to_uppercase()));
    let (code, sees_codes) = (normal_code(selection.get(&CODE)), visitor.client().may(CHANGE));
    let by_code = "promotion_id IN (SELECT promotion_id FROM promotion_code WHERE code = ?)";
    let selection = if code.is_empty() { selection } else { selection.and(by_code, &code) };
    let read = move |connection: &Connection| {
        let Batch { rows, next_page_token } = records::select(connection, &selection, state.unwrap_or_default())?;
        let listed = rows.into_iter().map(|record| {
            let budgets::Status { spent_minor, uses, .. } = budgets::status(connection, &record.promotion_id)?;
            let is_used_up = record.plan.as_ref().is_some_and(|plan| {
                (1..=spent_minor).contains(&plan.budget_minor) || (1..=uses).contains(&plan.max_uses)
            });
            let codes =
                if sees_codes { promotions::codes::open_codes(connection, &record.promotion_id)? } else { Vec::new() };
            Ok(Listed { rule: records::rule_of(&record), record, spent_minor, is_used_up, codes })
        });
        Ok(Batch { rows: listed.collect::<Result<_, StoreError>>()?, next_page_token })
    };
    visitor.desk.readers.read(read).await
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(READ)?;
    let table = Table::<Listed>::new()
        .column(Column::new("Promotion", "name").sort("name"), |row| {
            Cell::text(&row.rule.name).link(promotions::link(&row.record.promotion_id))
        })
        .column(Column::new("Offer", "offer"), |row| {
            Cell::text(sentence(&offer(&visitor.locale, &row.rule))).note(row.code_note())
        })
        .column(Column::new("Status", "status"), |row| {
            Cell::text(state_name(row.record.state()).1)
                .shown(html! { (badges(&row.record)) @if row.is_used_up { " " (badge(Tone::Care, "Used up")) } })
        })
        .column(Column::new("Starts", "starts").sort("from_ms"), |row| Cell::day(&row.rule.from_date))
        .column(Column::new("Ends", "ends").sort("until_ms"), |row| Cell::day(&row.rule.until_date))
        .column(Column::new("Budget", "budget").class("number"), |row| row.money(|budget| budget))
        .column(Column::new("Spent", "spent").class("number"), |row| row.money(|_| row.spent_minor));
    let list = LIST.open(&visitor, table)?.sorted_by("-ends")?;
    if list.is_export() {
        return list.export("promotions", |selection| load(&visitor, selection)).await;
    }
    let batch = load(&visitor, list.selection()).await?;
    let new = html! { @if visitor.client().may(CHANGE) { a.button.main href=(form::ADDRESS) { "New promotion" } } };
    let actions = html! {
        @if visitor.client().may(FIGURES) { a.button href=(results::SHOP_CODES) { "Shops’ own codes" } }
        (export_menu(&visitor)) (new)
    };
    Ok(visitor.page(Head::new("Promotions").actions(actions), list.card(&batch, new)))
}
