//! Delivers dispatches by mail or to a folder. A repeat has the same Message-ID or file name.

use std::sync::Arc;
use std::time::Duration;

use desk_base::mail::{Draft, Mail, Outcome, html};
use kit::Desk;
use kit::jobs::{Cause, Next, Pace, Task};
use kit::store::Connection;
use stockmesh_desk_core::messages::{Block, Letter, Span};
use stockmesh_desk_core::purchases::is_open;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Backoff, Reason, Reject};

use super::dispatches::{self, Dispatch, Route};
use super::{Document, links, texts as say};

const RETRY: Backoff = Backoff::doubling(5_000, 10 * 60_000);
const AT_ONCE: usize = 2;
/// Pause while an order's change is on its way to the coordinator, which may refuse it.
const SYNC_PAUSE_MS: i64 = 2_000;

pub fn tasks(desk: &Arc<Desk>) -> Vec<Task> {
    let with = Arc::clone(desk);
    vec![
        dispatches::queue()
            .worker(&desk.readers, &desk.writer, AT_ONCE, RETRY, move |job, ()| run(Arc::clone(&with), job.key)),
        Task::periodic("revisions of sent purchase orders", Duration::from_secs(1), Arc::clone(desk), |desk| {
            Box::pin(follow(desk))
        }),
    ]
}

async fn follow(desk: &Arc<Desk>) -> Result<Pace, Cause> {
    let changed = desk.readers.read(|connection| Ok(dispatches::changed_orders(connection)?)).await?;
    if changed.is_empty() {
        return Ok(Pace::Idle);
    }
    let with = Arc::clone(desk);
    desk.writer
        .run(move |connection| changed.iter().try_for_each(|order| dispatches::follow(connection, &with, order)))
        .await?;
    Ok(Pace::Now)
}

async fn run(desk: Arc<Desk>, order_id: String) -> Result<Next, Cause> {
    let document = Document::load(&desk, &order_id).await?;
    if document.order.is_syncing {
        return Ok(Next::At(now_ms() + SYNC_PAUSE_MS));
    }
    let (with, order) = (Arc::clone(&desk), document.order.clone());
    let begin = move |connection: &Connection| {
        // A newer revision gets a dispatch of its own.
        let is_due = |last: &Dispatch| last.sent_ms == 0 && last.revision == order.revision;
        let Some(dispatch) = dispatches::latest(connection, &order.purchase_order_id)?.filter(is_due) else {
            return Ok(None);
        };
        let is_first = !dispatch.may_have_gone(connection)?;
        // Before the attempt: after a crash or a broken connection, the next revision must not look like a second order.
        dispatch.keep(connection, Some(&order))?;
        Ok(Some((dispatch, is_first, Route::of(connection, &with, &order)?)))
    };
    let Some((dispatch, is_first, route)) = desk.writer.run(begin).await? else { return Ok(Next::Done) };
    // A restored desk that knows the dispatch holds it back.
    desk.writer.copied(now_ms()).await;
    let outcome = match &route {
        Route::Mail(address) => mail(&desk, &document, &dispatch, address).await,
        Route::Partner(_) if dispatch.control == 0 => Err(lasting(say::ROUTE_CHANGED)),
        Route::Partner(name) => {
            dispatches::folders(&desk)
                .write(&desk, name, &document.content, dispatch.control, dispatch.created_ms)
                .await
        }
        Route::None(why) => Err(lasting(why)),
    };
    let with = Arc::clone(&desk);
    let finish = move |connection: &Connection| match outcome {
        Ok(()) => dispatch.succeed(connection, &with, &order_id, &route.words()).map(|()| Ok(Next::Done)),
        Err(reject) if reject.reason == Reason::InvalidValue => {
            if is_first {
                dispatch.keep(connection, None)?;
            }
            dispatch.fail(connection, &order_id, &reject.message)?;
            Ok(Ok(Next::Done))
        }
        Err(reject) => {
            if is_first && reject.reason == Reason::MailNotTaken {
                dispatch.keep(connection, None)?;
            }
            dispatch.fail(connection, &order_id, &say::retried(&reject.message))?;
            Ok(Err(reject.into()))
        }
    };
    desk.writer.run(finish).await?
}

/// A failure that no retry mends.
fn lasting(why: &str) -> Reject {
    Reject::new(Reason::InvalidValue, why)
}

fn letter(Document { order, content, .. }: &Document, message: &str, link: Option<String>) -> Letter {
    let paragraph =
        |text: &str| Block::Lines(text.trim().lines().map(|line| vec![Span::Text(line.to_owned())]).collect());
    let request = if is_open(order) && message.is_empty() { say::PLEASE_CONFIRM } else { "" };
    let texts = [
        &*say::dear(&content.supplier.name),
        message,
        content.warning(),
        &*say::attached(&say::title(content), request),
    ]
    .map(str::to_owned);
    let mut blocks: Vec<Block> = texts.iter().filter(|text| !text.is_empty()).map(|text| paragraph(text)).collect();
    blocks.extend(link.map(|address| Block::Link { label: say::OPEN_ORDER.to_owned(), address }));
    blocks.push(paragraph(&format!("{}\n{}\n{}", content.buyer.name, content.buyer.email, content.buyer.phone)));
    let subject =
        format!("{}{} from {}", if message.is_empty() { "" } else { "Re: " }, say::title(content), content.buyer.name);
    Letter { subject: stockmesh_service::text::blanked(&subject), blocks }
}

async fn mail(desk: &Desk, document: &Document, dispatch: &Dispatch, address: &str) -> Result<(), Reject> {
    let mail = Mail::of(desk).ok_or_else(|| lasting(say::NO_MAIL_SERVER))?;
    let link = links::public_url(desk).and(links::url(desk, &document.order).await?);
    let letter = letter(document, &dispatch.message, link);
    let draft = Draft {
        name: &document.content.supplier.name,
        address,
        subject: &letter.subject,
        plain: letter.plain(),
        html: html::part(&letter),
        id: format!("purchase-order-{}", dispatch.request_id),
        written_ms: dispatch.created_ms,
    };
    let message = mail.form_with(&draft, &document.content.buyer.email, Some(document.file(desk, "pdf").await?))?;
    let passing = |why: String| Reject::new(Reason::MailNotTaken, why);
    let mut session = mail.connect().await.map_err(passing)?;
    let outcome = session.send(&message).await;
    session.end().await;
    match outcome {
        Outcome::Taken => Ok(()),
        Outcome::Refused(why) => Err(lasting(&say::address_refused(address, &why))),
        Outcome::Unclear(why) => Err(Reject::new(Reason::OutcomeUnknown, why)),
        Outcome::Blocked(why) | Outcome::Later(why) | Outcome::Silent(why) => Err(passing(why)),
    }
}
