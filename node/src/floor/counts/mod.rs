//! Counts: their list, the job of counting, and the review line by line.

pub(super) mod job;
pub(super) mod steps;
pub(super) mod texts;

use axum::response::Response;
use maud::html;
use stockmesh_node_core::site::CountId;
use stockmesh_proto::feed::v1::CountState;
use stockmesh_proto::node::v1::Count;
use stockmesh_types::{Reason, Reject};

use super::frame::page::{Head, page};
use super::frame::visit::{Link, Visit, fields};
use super::lists::{job, job_page, links};
use super::texts::{Texts, filled};
use super::{handheld, waiting};
use crate::writer::View;
use job::{count_lines, count_title};

const REVIEW: &str = "CountService/ReviewCount";

pub(super) fn link(view: &View<'_>, t: &Texts, count: &Count) -> Link {
    let (path, state) = match count.state() {
        CountState::InReview => ("/count/review", t.counts.in_review),
        CountState::Recount => ("/count", t.count_again),
        _ => ("/count", ""),
    };
    (format!("{path}?id={}", count.count_id), count_title(view, t, count), state.to_owned(), String::new())
}

/// One count, or the list of open counts.
pub(super) async fn show(visit: Visit) -> Result<Response, Reject> {
    let (t, floor, person) = (visit.t, &visit.floor, &visit.person);
    if let Ok(id) = visit.query("id").parse::<CountId>() {
        let found = job(floor, person, &visit.headers, "CountService/RecordCount", move |view| job::count(view, t, id));
        return Ok(job_page(floor, person, found.await));
    }
    let (handheld, reviews) = (handheld(&visit.headers), visit.may(REVIEW));
    let look = move |view: &View<'_>| {
        let waiting = waiting::look(view, &handheld);
        let counts = waiting.reviews.iter().filter(|_| reviews).chain(&waiting.counts);
        Ok((counts.take(200).map(|count| link(view, t, count)).collect::<Vec<_>>(), waiting.taken))
    };
    let (rows, taken) = visit.look("CountService/ListCounts", look).await?;
    let main = html! { section.plate { h1 { (if rows.is_empty() { t.nothing_to_count } else { t.counts.counts }) } } (links(&rows)) };
    let foot = html! {
        @if visit.may("CountService/RequestCount") {
            a.button href="/find" { (t.counts.count_items) }
            a.button href="/bins" { (t.counts.count_bin) }
        } @else { a.button href="/" { (t.home) } }
    };
    Ok(page(floor, person, Head { title: t.count, taken, keep: true, ..Head::default() }, &main, &foot))
}

/// The differences of a count. Nothing is chosen in advance, so each one gets a look.
pub(super) async fn review(visit: Visit) -> Result<Response, Reject> {
    let (t, id) = (visit.t, visit.query("id").parse::<CountId>()?);
    let look = move |view: &View<'_>| {
        let site = view.state.site();
        let found = site.show_count(id).filter(|count| count.state() == CountState::InReview).zip(site.count(id));
        let (count, record) = found.ok_or_else(|| Reject::new(Reason::CountState, "the count is not in review"))?;
        Ok((
            count_title(view, t, &count),
            count_lines(view, t, &count.lines)?,
            record.exception_id.clone(),
            count.blind,
            count.lines,
        ))
    };
    let (title, mut goods, exception, is_blind, lines) = visit.look(REVIEW, look).await?;
    visit.describe(goods.iter_mut().collect()).await;
    let is_own = !visit.floor.api.decides_alone(&visit.person.credentials)
        && lines.iter().filter_map(|line| line.counter.as_ref()).any(|counter| counter.id == visit.person.name());
    if is_own && is_blind {
        return Ok(visit.page(
            &title,
            &html! { section.plate { h1 { (title) } } p { (t.counts.own_count) } },
            &html! {},
        ));
    }
    let differing: Vec<_> = lines.iter().zip(&goods).filter(|(line, _)| line.variance != 0 && !line.booked).collect();
    let main = html! {
        section.plate { h1 { (title) } p { (t.n(t.counts.differences, differing.len())) } }
        @if is_own { p { (t.counts.own_count) } }
        form #review method="post" action="/do" {
            (fields("count-review", "/count", &[("count", &id.to_string()), ("exception", &exception)]))
            ol.lines { @for (line, goods) in differing {
                li {
                    span { @if !line.bin.is_empty() { b.bin { (line.bin) } " " } (goods.name) } " " b { (format!("{:+}", line.variance)) }
                    small { (filled(t.counts.figures, &[("expected", &line.expected), ("counted", &line.counted)])) " " (goods.note) }
                    @if line.variance > 0 && !line.bin.is_empty() { small { (t.counts.maybe_misplaced) } }
                    @if !is_own { div.decide role="radiogroup" aria-label=(goods.name) {
                        @for (value, word) in [(0, t.counts.accept), (1, t.count_again)] {
                            label.button { input type="radio" name={ "recount." (line.line) } value=(value) required; (word) }
                        }
                    } }
                }
            } }
        }
    };
    Ok(visit.page(&title, &main, &html! { @if !is_own { button.main form="review" { (t.counts.finish_review) } } }))
}
