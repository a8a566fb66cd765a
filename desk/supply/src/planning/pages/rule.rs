//! The form of one rule. The address says which: an item or a segment, at one site or at all.

use axum::response::Response;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::{Editor, Field, Head, Reply, card, site_menu};
use maud::html;
use stockmesh_office_proto::v1::{ListPlanRulesRequest, PlanRule, SetPlanRulesRequest, StockingMethod};
use stockmesh_replenishment::Segment;
use stockmesh_types::{MAX_QUANTITY, Reason, Reject};

use super::{item, rules, texts as say, unless_zero};
use crate::planning::{self, CHANGE};

pub const ADDRESS: &str = "/planning/rule";

// Fields are named as in `PlanRule`, so that its refusals mark them.
const METHOD: Field = Field::choice("method", say::METHOD, say::METHODS);
const SERVICE: Field = Field::text("service", say::SERVICE_PERCENT).path("service_permille").hint(say::SERVICE_HINT);
const MINIMUM: Field = Field::number("minimum", say::MINIMUM, 0, MAX_QUANTITY).hint(say::MINIMUM_HINT);
const MAXIMUM: Field = Field::number("maximum", say::MAXIMUM, 0, MAX_QUANTITY).hint(say::MAXIMUM_HINT);
const STORAGE: Field = Field::number("storage_units", say::STORAGE, 1, MAX_QUANTITY).optional().hint(say::STORAGE_HINT);
const WAREHOUSES: Field = Field::checkbox("warehouses_only", say::WAREHOUSES_ONLY);
const SEGMENT: Field = Field::choice("segment", say::SEGMENT, say::SEGMENT_NAMES);
const LIKE: Field = Field::text("like_item", say::SELLS_LIKE).optional().hint(say::LIKE_HINT);

/// The rule that the address names, with nothing set.
fn subject(visitor: &Visitor) -> Result<PlanRule, Reject> {
    let [item, segment, node] = ["item", "segment", "site"].map(|name| visitor.query.get(name).to_owned());
    if item.is_empty() && Segment::parse(&segment).is_none() {
        return Err(Reject::new(Reason::MissingField, say::NO_SUBJECT));
    }
    Ok(PlanRule { item, segment, node, ..Default::default() })
}

fn is_whole_item(rule: &PlanRule) -> bool {
    !rule.item.is_empty() && rule.node.is_empty()
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(CHANGE)?;
    let subject = subject(&visitor)?;
    let request = ListPlanRulesRequest { item: subject.item.clone(), page_size: 1000, ..Default::default() };
    let answer = planning::list_plan_rules(&visitor.client(), request).await?;
    let mut known = answer.segments.into_iter().filter_map(|segment| segment.rule).chain(answer.rules);
    let is_it = |rule: &PlanRule| {
        rule.item == subject.item
            && rule.node == subject.node
            && (!rule.item.is_empty() || rule.segment == subject.segment)
    };
    let rule = known.find(is_it).unwrap_or_default();
    let service = (rule.service_permille > 0).then(|| (f64::from(rule.service_permille) / 10.0).to_string());
    let editor = Editor::new(&visitor.locale)
        .with(&METHOD, rule.method().as_str_name())
        .with(&SERVICE, service.unwrap_or_default())
        .with(&MINIMUM, unless_zero(rule.minimum))
        .with(&MAXIMUM, unless_zero(rule.maximum))
        .with(&STORAGE, unless_zero(rule.storage_units))
        .with(&WAREHOUSES, if rule.warehouses_only { "yes" } else { "" })
        .with(&SEGMENT, rule.segment)
        .with(&LIKE, visitor.locale.sku(&rule.like_item));
    Ok(render(&visitor, &subject, &editor))
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(CHANGE)?;
    let (subject, editor) = (subject(&visitor)?, Editor::submitted(&visitor.locale, &form));
    let is_reset = form.get("do") == "reset";
    let save = async {
        let mut rule = if is_reset { subject.clone() } else { read(&editor, subject.clone())? };
        desk_catalog::items::catalog::resolve_skus(&visitor.desk, vec![&mut rule.like_item]).await?;
        planning::set_plan_rules(&visitor.client(), SetPlanRulesRequest { rules: vec![rule] }).await
    };
    if let Err(reject) = save.await {
        editor.refuse(reject);
        return Ok(render(&visitor, &subject, &editor));
    }
    let back =
        if subject.item.is_empty() { rules::ADDRESS.to_owned() } else { item::link(&subject.item, &subject.node) };
    Ok(visitor.finish(&back, Ok(Flash::done(if is_reset { say::RULE_REMOVED } else { say::RULE_SAVED }))))
}

fn read(editor: &Editor, mut rule: PlanRule) -> Result<PlanRule, Reject> {
    let invalid = |field: &Field<'_>, message: &str| editor.blame(field, Reject::new(Reason::InvalidValue, message));
    rule.set_method(StockingMethod::from_str_name(&editor.text(&METHOD)?).unwrap_or_default());
    match rule.method() {
        StockingMethod::Service | StockingMethod::Costs
            if [MINIMUM, MAXIMUM].iter().any(|field| !editor.get(field).is_empty()) =>
        {
            return Err(invalid(&METHOD, say::NO_METHOD));
        }
        StockingMethod::Service => {
            let percent = editor.text(&SERVICE)?.trim_end_matches(['%', ' ']).replace(',', ".").parse::<f64>().ok();
            let percent = percent.filter(|percent| (50.0..=99.9).contains(percent));
            rule.service_permille =
                (percent.ok_or_else(|| invalid(&SERVICE, say::NOT_A_TARGET))? * 10.0).round() as u32;
        }
        StockingMethod::MinMax => (rule.minimum, rule.maximum) = (editor.number(&MINIMUM)?, editor.number(&MAXIMUM)?),
        StockingMethod::Unspecified
            if [SERVICE, MINIMUM, MAXIMUM].iter().any(|field| !editor.get(field).is_empty()) =>
        {
            return Err(invalid(&METHOD, say::NO_METHOD));
        }
        StockingMethod::Unspecified | StockingMethod::Costs | StockingMethod::NotStocked => {}
    }
    if is_whole_item(&rule) {
        rule.segment = Segment::parse(&editor.text(&SEGMENT)?).map_or("", Segment::code).to_owned();
        rule.like_item = editor.text(&LIKE)?;
    }
    Ok(PlanRule { storage_units: editor.number(&STORAGE)?, warehouses_only: editor.is_ticked(&WAREHOUSES), ..rule })
}

fn render(visitor: &Visitor, subject: &PlanRule, editor: &Editor) -> Response {
    let content = html! {
        (card(say::STOCK, html! { div.body { div.fields {
            @for field in [METHOD, SERVICE.optional(), MINIMUM.optional(), MAXIMUM.optional(), STORAGE] { (editor.field(&field)) }
            @if subject.node.is_empty() { (editor.field(&WAREHOUSES)) }
        } } }))
        @if is_whole_item(subject) { (card(say::DEMAND, html! { div.body { div.fields { (editor.field(&SEGMENT)) (editor.field(&LIKE)) } } })) }
        div.savebar {
            p { (say::RULE_EFFECT) }
            button.main name="do" value="save" { (say::SAVE) }
            button name="do" value="reset" formnovalidate { (say::RESET) }
        }
    };
    let head = Head::new(rules::scope(&visitor.locale, subject))
        .line(say::RULES_LINE)
        .actions(site_menu(visitor, &visitor.open_sites(CHANGE)));
    visitor.page(head, editor.form(&visitor.query.address_with(ADDRESS, &[]), content))
}
