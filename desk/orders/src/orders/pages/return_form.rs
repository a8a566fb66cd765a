//! A plain return from an order's page: its form, its preview, and its authorisation.

use std::collections::BTreeMap;

use axum::extract::{Path, State};
use axum::response::Response;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::is_down;
use kit::web::{Editor, Field, Reply};
use maud::{Html, html};
use stockmesh_desk_core::effects::Standing;
use stockmesh_proto::coordinator::v1::ReturnAuthorisation;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject};

use super::actions::{Subject, missing};
use super::texts::returns as say;
use super::view::OrderView;
use super::{GET, texts};
use crate::customer_portal::return_number;
use crate::customer_portal::returns::{ReturnLines, announced};
use crate::orders::forms::{Forms, Preview, Route, confirmed_fields};
use crate::orders::history::Stories;
use crate::returns::reviews::{self, Proposal};
use crate::returns::{self, AUTHORISE, changes, return_address};

const ROUTE: Route = Route { path: "return", method: "post", selector: "" };
const SITE: Field = Field::site("site", say::RETURN_TO).optional().path("authorisation.node");

/// Units by line that the customer has, and that no return expects yet.
fn returnable(standing: &Standing, expected: &[ReturnAuthorisation]) -> BTreeMap<u32, i64> {
    let announced = announced(expected);
    let lines = standing.refunds.lines.iter().map(|of| {
        let free = of.shipped - of.returned - announced.get(&of.line).copied().unwrap_or(0);
        (of.line, free.min(standing.kept(of.line)))
    });
    lines.filter(|(_, units)| *units > 0).collect()
}

fn reasons(view: &OrderView) -> Vec<(&str, &str)> {
    view.return_reasons.iter().map(|reason| (reason.code.as_str(), reason.text.as_str())).collect()
}

fn units_field(line: u32) -> String {
    format!("back.{line}")
}

/// The form; empty if nothing can come back, or the visitor may not authorise returns.
pub fn form(forms: &Forms<'_>, view: &OrderView, subject: &Subject<'_>) -> Html {
    let lines = returnable(subject.standing, &view.expected_returns);
    if lines.is_empty() || !forms.visitor.client().may(AUTHORISE) {
        return html! {};
    }
    let first = if lines.len() == 1 { "1" } else { "0" };
    let texts_of = |(line, most): (u32, i64)| (units_field(line), subject.units(line, 1), say::up_to(most), most);
    let lines: Vec<_> = lines.into_iter().map(texts_of).collect();
    let (reasons, sites) = (reasons(view), forms.visitor.open_sites(AUTHORISE));
    let mut fields: Vec<(Field<'_>, &str)> = lines
        .iter()
        .map(|(name, label, hint, most)| (Field::number(name, label, 0, *most).hint(hint), first))
        .collect();
    if !reasons.is_empty() {
        fields.push((Field::choice("reason", texts::REASON, &reasons), ""));
    }
    fields.push((SITE.among(&sites), ""));
    forms.form(&ROUTE, "", say::RETURN_ITEMS, &fields)
}

/// The goods and the site of a form.
fn read(
    visitor: &Visitor,
    sent: &Form,
    view: &OrderView,
    subject: &Subject<'_>,
) -> Result<(ReturnLines, String), Reject> {
    let (editor, reasons) = (Editor::submitted(&visitor.locale, sent), reasons(view));
    let has_reason = !reasons.is_empty() || !sent.get("reason").is_empty();
    let reason =
        if has_reason { editor.text(&Field::choice("reason", texts::REASON, &reasons))? } else { String::new() };
    let returnable = returnable(subject.standing, &view.expected_returns);
    let mut wanted = ReturnLines::new();
    for line in subject.standing.status.lines.iter().map(|line| line.line) {
        let (name, label, most) =
            (units_field(line), subject.units(line, 1), returnable.get(&line).copied().unwrap_or(0));
        let units = editor.number(&Field::number(&name, &label, 0, i64::MAX).optional())?;
        if units > most {
            return Err(Reject::new(Reason::ExceedsReturnable, say::at_most(most)).field(name));
        } else if units > 0 {
            wanted.insert(line, (units, reason.clone()));
        }
    }
    if wanted.is_empty() {
        return Err(missing(&units_field(returnable.keys().next().copied().unwrap_or(0)), say::NOTHING));
    }
    Ok((wanted, editor.text(&SITE.among(&visitor.open_sites(AUTHORISE)))?))
}

async fn arrange(forms: &Forms<'_>, sent: &Form, view: &OrderView, subject: &Subject<'_>) -> Result<Response, Reject> {
    let (visitor, order_id, is_sure) = (forms.visitor, view.story.order_id.as_str(), sent.get("sure") == "1");
    let request = if is_sure { sent.request()? } else { new_request_id() };
    let number = return_number(&request);
    let created = || Ok(Flash::done(say::created(&number)));
    if view.expected_returns.iter().any(|one| one.authorisation_id == number) {
        return Ok(forms.finish(created()));
    }
    let (wanted, site) = read(visitor, sent, view, subject)?;
    let goods: Vec<String> = wanted.iter().map(|(line, (units, _))| subject.units(*line, *units)).collect();
    let site_name = if site.is_empty() { say::ANY_SITE.to_owned() } else { visitor.locale.site(&site) };
    let planned = changes::plan(&visitor.desk, order_id, &request, wanted, site);
    let day = planned.authorisation.as_ref().map(|one| visitor.locale.day(&one.valid_until)).unwrap_or_default();
    let proposal = Proposal::of_return(planned.clone());
    let mut effects = vec![say::comes_back(&goods.join(", "), &site_name, &day), say::LATER.to_owned()];
    if is_sure {
        let client = visitor.client();
        if reviews::hold_back(&visitor.desk, Some(&client), proposal).await? {
            return Ok(forms.finish(Ok(returns::waits())));
        }
        match changes::authorise(&visitor.desk, Some(&client), &request, planned).await {
            Ok(()) => return Ok(visitor.finish(&return_address(&number), created())),
            Err(reject) if is_down(&reject) => {}
            Err(reject) => return Err(reject),
        }
    } else {
        effects.extend(returns::risk_effects(visitor, order_id, proposal.lines).await);
    }
    let preview = Preview { effects, button: say::CREATE.to_owned() };
    Ok(forms.confirm(&ROUTE, &preview, &confirmed_fields(sent, &request), is_sure))
}

/// Previews a return, and authorises it once the person confirms.
pub async fn submit(State(stories): State<Stories>, visitor: Visitor, Path(id): Path<String>, sent: Form) -> Reply {
    visitor.may(GET)?;
    visitor.may(AUTHORISE)?;
    let view = OrderView::load(&stories, &visitor, &id).await?;
    let (subject, forms) = (view.subject(&visitor.locale)?, Forms::new(&visitor, &id));
    let outcome = arrange(&forms, &sent, &view, &subject).await;
    Ok(outcome.unwrap_or_else(|reject| forms.refuse(&sent, reject, |forms| form(forms, &view, &subject))))
}
