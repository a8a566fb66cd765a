//! The steps of order entry: choosing the customer, the form, and the placed order.

use std::sync::Arc;

use axum::response::Response;
use kit::store::Connection;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Editor, Field, Head, Reply, Tone, card, card_with, facts, link_row, more, notice};
use maud::html;
use stockmesh_office_proto::v1::ListOrdersRequest;
use stockmesh_proto::common::v1::{HoldReason, PaymentTerms};
use stockmesh_proto::prices::order_total_minor;
use stockmesh_service::request::new_request_id;
use stockmesh_types::{Reason, Reject, RequestId};

use super::draft::{
    self, CHANNEL, CURRENCY, CUSTOMER, DELIVERY, Draft, FORM_ID, IS_NEW, ITEM, LINES, Markets, PAYMENT,
};
use super::place::{self, PREFIX, Submission};
use super::quote::Quote;
use super::{ADDRESS, PLACED, texts as say, view};
use crate::customers::pages::{PLACE, customer_address, texts as customer_texts};
use crate::customers::{self, records};
use crate::orders;
use crate::orders::forms::order_address;
use crate::orders::pages::{MAKE_LINK, payment_link};

const QUERY: Field = Field::text("q", customer_texts::SEARCH);
/// Latest orders of a customer that are searched for their price list.
const LATEST: i32 = 20;

async fn choose_customer(visitor: &Visitor) -> Reply {
    let text = visitor.query.get(QUERY.name).trim();
    let found = customers::pages::find(&visitor.desk, text).await?;
    let search = Editor::submitted(&visitor.locale, &visitor.query).chooser(ADDRESS, &[QUERY]);
    let content = html! {
        div.body { (search) }
        @if !found.is_empty() {
            ul.rows {
                @for known in &found {
                    @let href = address(ADDRESS, &[("customer", known.customer_id.as_str())]);
                    (link_row(&href, customer_texts::name(known), customer_texts::contact(known), ""))
                }
            }
        } @else if !text.is_empty() { p.empty { (say::NOBODY) } }
    };
    let new = more(&address(ADDRESS, &[(IS_NEW.name, "yes")]), customer_texts::NEW_CUSTOMER);
    Ok(visitor.page(Head::new(customer_texts::NEW_ORDER), html! { div.narrow { (card_with(say::WHO, new, content)) } }))
}

/// A new form. A known customer gets the price list and the currency of their last entered order.
async fn blank(visitor: &Visitor, markets: &Markets) -> Result<Editor, Reject> {
    let usual = markets.currencies.iter().find(|code| code.as_str() == visitor.locale.currency());
    let editor = Editor::new(&visitor.locale)
        .with(&FORM_ID, new_request_id())
        .with(&DELIVERY, draft::HOME)
        .with(&PAYMENT, draft::PREPAID)
        .with(&CHANNEL, draft::PHONE)
        .with(&CURRENCY, usual.or(markets.currencies.first()).cloned().unwrap_or_default());
    let editor = draft::SHIP_TO.with_usual_country(&visitor.desk, editor).await?;
    let id = visitor.query.get(CUSTOMER.name);
    if id.is_empty() {
        let editor = customers::pages::fields::HOME.with_usual_country(&visitor.desk, editor).await?;
        return Ok(editor.with(&IS_NEW, "yes").with(&CUSTOMER, records::new_reference()?));
    }
    let known = records::get(&visitor.desk, id.to_owned()).await?;
    let has_address = known.details.is_some_and(|details| details.address.is_some());
    let editor = editor.with(&CUSTOMER, known.customer_id.as_str());
    let editor = if has_address { editor } else { editor.with(&DELIVERY, draft::OTHER) };
    let request =
        ListOrdersRequest { customer_id: known.customer_id, page_size: LATEST, ..ListOrdersRequest::default() };
    let orders = orders::list::methods::list(&visitor.client(), request).await?.orders;
    let last = orders.into_iter().find(|order| order.order_id.starts_with(PREFIX));
    let last = last
        .filter(|last| markets.channels.contains(&last.channel) && markets.currencies.contains(&last.currency_code));
    Ok(match last {
        Some(last) => editor.with(&CHANNEL, last.channel).with(&CURRENCY, last.currency_code),
        None => editor,
    })
}

async fn form_page(draft: &Draft<'_>, quote: &Result<Quote, Reject>) -> Reply {
    let form = view::form(draft, quote).await?;
    Ok(draft.visitor.page(Head::new(customer_texts::NEW_ORDER), form))
}

pub async fn begin(visitor: Visitor) -> Reply {
    visitor.may(PLACE)?;
    if visitor.query.get(CUSTOMER.name).is_empty() && visitor.query.get(IS_NEW.name).is_empty() {
        return choose_customer(&visitor).await;
    }
    let markets = Markets::load(&visitor).await?;
    let editor = blank(&visitor, &markets).await?.with_lines(LINES, &ITEM);
    let draft = Draft::load(&visitor, editor, markets).await?;
    form_page(&draft, &Err(Reject::new(Reason::MissingField, say::NO_LINES))).await
}

fn to_placed(visitor: &Visitor, order_id: &str, flash: Flash) -> Response {
    visitor.finish(&address(PLACED, &[("id", order_id)]), Ok(flash))
}

/// Places the order if it is the one that the page showed.
async fn place_shown(
    draft: &Draft<'_>,
    quote: &Result<Quote, Reject>,
    submission: Submission,
) -> Result<String, Reject> {
    let quote = quote.as_ref().map_err(Reject::clone)?;
    let digest = quote.digest(draft);
    if digest != draft.editor.get(&draft::SHOWN) {
        return Err(Reject::new(Reason::RevisionChanged, say::CHANGED));
    }
    if quote.untaxed.is_some() && !draft.editor.is_ticked(&draft::UNTAXED) {
        return Err(Reject::new(Reason::MissingField, say::CONFIRM_UNTAXED).field(draft::UNTAXED.name));
    }
    // A browser that leaves must not stop the work between the placement and its payment link.
    let placing = tokio::spawn(submission.place(quote.entered.clone(), digest));
    placing.await.unwrap_or_else(|_| Err(Reject::new(Reason::NoAnswer, say::SEND_AGAIN)))
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(PLACE)?;
    let editor = Editor::submitted(&visitor.locale, &form).with_lines(LINES, &ITEM).with_default(&draft::QUANTITY, "1");
    let submission = Submission {
        prefix: PREFIX,
        client: visitor.client(),
        form_id: RequestId::new(editor.get(&FORM_ID))?.to_string(),
        customer: editor.get(&CUSTOMER).to_owned(),
        reference: editor.text(&draft::REFERENCE).unwrap_or_default(),
    };
    let _lock = if editor.is_saved() { Some(orders::lock(&visitor.desk, &submission.form_id).await?) } else { None };
    // Before anything is priced: the order exists, whatever has changed since.
    match submission.placed_before().await {
        Ok(Some(order_id)) => {
            let flash = Flash::done(say::PLACED).with(say::PLACED_BEFORE);
            return Ok(to_placed(&visitor, &order_id, flash));
        }
        Ok(None) => {}
        Err(reject) => editor.refuse(reject),
    }
    let markets = Markets::load(&visitor).await?;
    let draft = Draft::load(&visitor, editor, markets).await?;
    let mut quote = Quote::of(&draft).await;
    if draft.editor.is_saved() {
        match place_shown(&draft, &quote, submission).await {
            Ok(order_id) => return Ok(to_placed(&visitor, &order_id, Flash::done(say::PLACED))),
            Err(reject) => {
                // Another order may have taken a code's last use since this quote.
                if reject.reason == Reason::RevisionChanged {
                    quote = Quote::of(&draft).await;
                }
                draft.editor.refuse(reject);
            }
        }
    }
    form_page(&draft, &quote).await
}

/// The placed order, with all that the caller is told.
pub async fn placed(visitor: Visitor) -> Reply {
    visitor.may(MAKE_LINK)?;
    let (locale, order_id) = (&visitor.locale, visitor.query.get("id"));
    if !order_id.starts_with(PREFIX) {
        return Err(Reject::new(Reason::UnknownOrder, say::NOT_ENTERED).into());
    }
    let status = place::status(&visitor.client(), order_id).await?;
    let warnings = html! {
        @if status.holds.iter().any(|hold| hold.reason() == HoldReason::Price) { (notice(Tone::Care, say::PRICES_WAIT)) }
        @if status.lines.iter().any(|line| line.backordered > 0) { (notice(Tone::Care, say::SOME_WAIT)) }
    };
    let order = status.order.unwrap_or_default();
    let customer_id = order.customer.clone().unwrap_or_default().id;
    let (desk, customer) = (Arc::clone(&visitor.desk), customer_id.clone());
    let read = move |connection: &Connection| Ok(customers::details(connection, &desk.keys, &customer)?);
    let details = visitor.desk.readers.read(read).await?;
    let (details, is_prepaid) = (details.unwrap_or_default(), order.payment_terms() == PaymentTerms::Prepaid);
    let link = if is_prepaid {
        payment_link(&visitor, order_id).await?
    } else {
        html! {}
    };
    let link_delivery = view::link_delivery(&visitor, &order.channel, !details.email.is_empty()).await?;
    let day = status.sourcing.map(|sourcing| sourcing.delivery_date).filter(|day| !day.is_empty());
    let summary = facts(&[
        (
            customer_texts::CUSTOMER,
            &html! { a href=(customer_address(&customer_id)) { @if details.name.is_empty() { (customer_id) } @else { (details.name) } } },
        ),
        (customer_texts::TOTAL, &locale.money(order_total_minor(&order), &order.currency_code)),
        (say::PROMISED, &day.map(|day| locale.day(&day)).unwrap_or_default()),
    ]);
    let payment = html! {
        div.body {
            @if is_prepaid { p { (say::PAY_FIRST) " " (link_delivery) } } @else { p { (say::ON_ACCOUNT) ". " (say::CREDIT_UNKNOWN) } }
            (link)
        }
    };
    let actions = html! {
        a.button href=(ADDRESS) { (customer_texts::NEW_ORDER) }
        a.button.main href=(order_address(order_id)) { (say::OPEN_ORDER) }
    };
    let content =
        html! { div.narrow.stack { (warnings) (card(customer_texts::ORDER, summary)) (card(say::PAYMENT, payment)) } };
    Ok(visitor.page(Head::new(say::order(order_id)).actions(actions), content))
}
