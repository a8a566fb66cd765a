//! A promotion's codes: the list with its export, and the forms that add and withdraw them.

use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Cell, Column, Editor, Field, List, Reply, Selection, Table, action, card_with, export_menu};
use maud::html;
use stockmesh_desk_core::promotions::MAX_BATCH;
use stockmesh_office_proto::v1::{AddDiscountCodesRequest, DiscountCode, PromotionState, WithdrawDiscountCodeRequest};
use stockmesh_pricing::promotions::normal_code;
use stockmesh_types::{MAX_QUANTITY, Reject};

use super::detail;
use crate::promotions::CHANGE;
use crate::promotions::service::manage;

pub const ADDRESS: &str = "/promotions/codes";

const FIND: Field = Field::search("q", "Whole code");
const BATCH: Field = Field::number("batch", "Batch", 1, i64::MAX).optional();
const LIST: List = List { views: &[], filters: &[(FIND, ""), (BATCH, "")], empty: "No codes yet" };

const CODE: Field = Field::text("code", "Code").hint("Capitals, spaces and dashes make no difference.");
const USES: Field = Field::number("max_uses", "Uses", 1, MAX_QUANTITY)
    .optional()
    .hint("With a limit, tills must be online to take it.");
const COUNT: Field = Field::number("count", "Number of codes", 1, MAX_BATCH as i64);
const PREFIX: Field = Field::text("prefix", "Prefix").optional().path("code");
const USES_EACH: Field = Field::number("uses_each", "Uses per code", 1, MAX_QUANTITY).path("max_uses");
const WITHDRAWN: Field = Field::text("withdrawn", "Code").path("code").hint("It stops working for good.");

/// Each form's button value, title and fields.
const FORMS: [(&str, &str, &[Field]); 3] = [
    ("add", "Add a code", &[CODE, USES]),
    ("generate", "Generate codes", &[COUNT, PREFIX, USES_EACH]),
    ("withdraw", "Withdraw a code", &[WITHDRAWN]),
];

fn status(code: &DiscountCode, state: PromotionState) -> &'static str {
    match code {
        DiscountCode { is_withdrawn: true, .. } => "Withdrawn",
        DiscountCode { max_uses: 1.., uses, .. } if *uses >= code.max_uses => "Used",
        _ if state == PromotionState::Ended => "Expired",
        _ => "Available",
    }
}

async fn page(visitor: &Visitor, refused: Option<(&Form, &Reject)>) -> Reply {
    let record = detail::load(visitor).await?;
    let table = Table::<DiscountCode>::new()
        .column(Column::new("Code", "code"), |row| Cell::text(&row.code))
        .column(Column::new("Status", "status"), |row| Cell::text(status(row, record.state())))
        .column(Column::new("Batch", "batch"), |row| Cell::number(row.batch))
        .column(Column::new("Used", "used").class("number"), |row| {
            if row.max_uses > 0 { Cell::number(row.uses) } else { Cell::default() }
        })
        .column(Column::new("Limit", "limit").class("number"), |row| {
            if row.max_uses > 0 { Cell::number(row.max_uses) } else { Cell::text("None") }
        });
    let list = LIST.open(visitor, table)?;
    let load = |selection: Selection| {
        let (code, batch) = (normal_code(selection.get(&FIND)), selection.get(&BATCH).parse().unwrap_or(0));
        let selection = if code.is_empty() { selection } else { selection.and("code = ?", &code) };
        manage::select_codes(&visitor.desk, selection, &record.promotion_id, batch)
    };
    if list.is_export() {
        return list.export("discount-codes", load).await;
    }
    let (batch, here) = (load(list.selection()).await?, address(ADDRESS, &[("id", &record.promotion_id)]));
    let forms = html! { @for (name, title, fields) in FORMS {
        @let refused = refused.filter(|(form, _)| form.get("do") == name);
        @let editor = if refused.is_some() { Editor::retry(&visitor.locale, refused) } else { Editor::new(&visitor.locale).with(&USES_EACH, "1") };
        (action(title, refused.is_some(), editor.form(&here, html! { @for field in fields { (editor.field(field)) } button name="do" value=(name) { (title) } })))
    } };
    let actions = card_with("Actions", html! { div.last { (export_menu(visitor)) } }, forms);
    Ok(detail::frame(visitor, &record, html! { div.split { (list.card(&batch, html! {})) (actions) } }))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(CHANGE)?;
    page(&visitor, None).await
}

/// Returns the batch to show, if any, and the outcome.
async fn change(visitor: &Visitor, form: &Form) -> Result<(String, &'static str), Reject> {
    let (editor, promotion_id) = (Editor::submitted(&visitor.locale, form), visitor.query.get("id").to_owned());
    let (code, count, max_uses) = match form.get("do") {
        "withdraw" => {
            manage::withdraw_code(
                &visitor.client(),
                WithdrawDiscountCodeRequest { promotion_id, code: editor.text(&WITHDRAWN)? },
            )
            .await?;
            return Ok((String::new(), "The code is withdrawn."));
        }
        "generate" => (editor.text(&PREFIX)?, editor.number(&COUNT)? as u32, editor.number(&USES_EACH)?),
        _ => (editor.text(&CODE)?, 0, editor.number(&USES)?),
    };
    let request = AddDiscountCodesRequest { request_id: form.request()?, promotion_id, code, count, max_uses };
    let batch = manage::add_codes(&visitor.client(), request).await?.batch;
    Ok((batch.to_string(), if count > 0 { "The new codes are ready to export." } else { "The code is added." }))
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(CHANGE)?;
    match change(&visitor, &form).await {
        Ok((batch, done)) => {
            Ok(visitor.finish(&visitor.query.address_with(ADDRESS, &[(BATCH.name, &batch)]), Ok(Flash::done(done))))
        }
        Err(reject) => page(&visitor, Some((&form, &reject))).await,
    }
}
