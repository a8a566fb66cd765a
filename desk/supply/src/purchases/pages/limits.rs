//! The page of the approval limit and its exchange rates.

use desk_base::people;
use kit::store::Connection;
use kit::web::flash::Flash;
use kit::web::locale::Locale;
use kit::web::request::{Form, Visitor};
use kit::web::{Change, Editor, Field, Head, Reply, card, post_form, row};
use maud::{Html, ToHtml, html};
use stockmesh_office_proto::v1::{
    ChangePurchaseLimitsRequest, DecidePurchaseLimitsRequest, GetPurchaseLimitsResponse, PurchaseLimits, PurchaseRate,
};
use stockmesh_proto::common::v1::Money;
use stockmesh_types::{Principal, Reject};

use super::components::{changes_table, person};
use super::texts as say;
use crate::purchases::Actor;
use crate::purchases::limits::{self, ADDRESS, CHANGE, DECIDE, GET};

const AMOUNT: Field = Field::money("limit", say::LIMIT_AMOUNT).path("limits.limit.minor");
const CURRENCY: Field = Field::text("currency", say::CURRENCY).max_length(3).path("limits.limit.currency_code");
const BUYERS: Field = Field::area("buyers", "People with another limit", 3)
    .optional()
    .max_length(4_000)
    .hint("One on each line, such as: dana 5000")
    .path("limits.buyers");
const RATES: Field =
    Field::area("rates", say::RATES, 4).optional().max_length(2_000).hint(say::RATES_HINT).path("limits.rates");

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(GET)?;
    render(&visitor, None).await
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    let actor = Actor::of(&visitor.client());
    if let step @ ("approve" | "reject") = form.get("do") {
        visitor.may(DECIDE)?;
        let request =
            DecidePurchaseLimitsRequest { change_id: form.get("change").to_owned(), approve: step == "approve" };
        let flash = Flash::done(if request.approve { say::LIMIT_CHANGED } else { say::DROPPED });
        let decided = visitor.desk.writer.run(move |connection| limits::decide(connection, &actor, &request)).await;
        return Ok(visitor.finish(ADDRESS, decided.map(|()| flash)));
    }
    visitor.may(CHANGE)?;
    let (editor, may_decide) = (Editor::submitted(&visitor.locale, &form), visitor.client().may(DECIDE));
    let (request_id, entered) = (form.request()?, read(&visitor.locale, &editor));
    let has_accounts = visitor.desk.config.get::<Option<people::provider::Settings>>().is_none();
    let change = move |connection: &Connection| {
        let (known, entered) = (people::approvers(connection)?, entered?);
        let is_known = |name: &str| known.iter().any(|one| stockmesh_types::same_person(one, name));
        if let Some(stranger) = entered.buyers.iter().find(|buyer| has_accounts && !is_known(&buyer.name)) {
            let message = format!("no buyer signs in as {}", stranger.name);
            return Err(Reject::new(stockmesh_types::Reason::InvalidValue, message).field("limits.buyers").into());
        }
        limits::change(
            connection,
            &actor,
            &ChangePurchaseLimitsRequest { request_id, limits: Some(entered) },
            may_decide,
        )
    };
    match visitor.desk.writer.run(change).await {
        Ok(is_waiting) => Ok(visitor
            .finish(ADDRESS, Ok(Flash::done(if is_waiting { say::SENT_FOR_APPROVAL } else { say::LIMIT_CHANGED })))),
        Err(reject) => {
            editor.refuse(reject);
            render(&visitor, Some(editor)).await
        }
    }
}

fn read(locale: &Locale, editor: &Editor) -> Result<PurchaseLimits, Reject> {
    let currency_code = editor.text(&CURRENCY)?.to_uppercase();
    let rate = |line: &str| {
        let (code, rate) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
        PurchaseRate { currency_code: code.to_uppercase(), rate: rate.trim().to_owned() }
    };
    let rates = editor.text(&RATES)?.lines().map(str::trim).filter(|line| !line.is_empty()).map(rate).collect();
    let buyer = |line: &str| {
        let (name, amount) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
        let minor = locale.read_money(amount.trim(), &currency_code).map_err(|reject| reject.field("limits.buyers"))?;
        Ok(stockmesh_office_proto::v1::BuyerLimit { name: name.to_owned(), minor })
    };
    let buyers = editor.text(&BUYERS)?;
    let buyers =
        buyers.lines().map(str::trim).filter(|line| !line.is_empty()).map(buyer).collect::<Result<_, Reject>>()?;
    Ok(PurchaseLimits {
        limit: Some(Money { minor: editor.money(&AMOUNT, &currency_code)?, currency_code }),
        rates,
        buyers,
    })
}

fn editor_of(locale: &Locale, limits: &PurchaseLimits) -> Editor {
    let Money { currency_code, minor } = limits.limit.clone().unwrap_or_default();
    let rates: Vec<String> = limits.rates.iter().map(|one| format!("{} {}", one.currency_code, one.rate)).collect();
    let buyers = limits.buyers.iter().map(|one| format!("{} {}", one.name, Locale::plain(one.minor, &currency_code)));
    Editor::new(locale)
        .with(&BUYERS, buyers.collect::<Vec<_>>().join("\n"))
        .with(&AMOUNT, Locale::plain(minor, &currency_code))
        .with(&CURRENCY, currency_code)
        .with(&RATES, rates.join("\n"))
}

fn pending(visitor: &Visitor, stored: &GetPurchaseLimitsResponse) -> Html {
    let (Some(before), Some(after)) = (&stored.limits, &stored.pending) else { return html! {} };
    let (client, locale) = (visitor.client(), &visitor.locale);
    let is_second = Principal::parse(&stored.requester).is_some_and(|first| client.is_second_to(&first));
    let buttons = html! {
        button name="do" value="reject" { @if is_second || !client.is(&stored.requester) { (say::REJECT) } @else { (say::WITHDRAW) } }
        @if is_second { button.main name="do" value="approve" { (say::APPROVE) } }
    };
    let change = Change {
        title: say::LIMIT_AWAITS,
        by: html! { (person(&stored.requester)) },
        differences: changes_table(locale, &limits::differences(locale, before, after)),
        reason: "",
        actions: html! { @if client.may(DECIDE) { (post_form(ADDRESS, &[("change", &stored.change_id)], buttons)) } },
    };
    change.to_html()
}

async fn render(visitor: &Visitor, refused: Option<Editor>) -> Reply {
    let (actor, locale) = (Actor::of(&visitor.client()), &visitor.locale);
    let stored = visitor.desk.readers.read(move |connection| Ok(limits::read(connection, &actor)?)).await?;
    let in_force = stored.limits.clone().unwrap_or_default();
    let editor = refused.unwrap_or_else(|| editor_of(locale, &in_force));
    let values = limits::differences(locale, &PurchaseLimits::default(), &in_force);
    let values =
        card(say::IN_FORCE, html! { ul.rows { @for value in &values { (row(&value.field, "", &value.after)) } } });
    let fields = html! { div.body { div.fields { (editor.field(&AMOUNT)) (editor.field(&CURRENCY)) } (editor.field(&BUYERS)) (editor.field(&RATES)) } };
    let content = html! {
        (pending(visitor, &stored))
        @if visitor.client().may(CHANGE) {
            (editor.form(ADDRESS, html! {
                div.split { (card(say::CHANGE, fields)) (values) }
                @let (note, button) = visitor.client().announce((say::LIMIT_EFFECT, say::SUBMIT_FOR_APPROVAL), "Save");
                (editor.savebar(note, button))
            }))
        } @else { (values) }
    };
    Ok(visitor.page(Head::new(say::LIMIT).line(say::LIMIT_LINE), content))
}
