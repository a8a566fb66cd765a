//! Steps of counts: request, figures, finish and review.

use std::collections::BTreeMap;

use stockmesh_node_core::site::{CountId, CountedLine, Label};
use stockmesh_proto::convert;
use stockmesh_proto::feed::v1::site_decision::About;
use stockmesh_proto::feed::v1::{CheckedCountReview, CountReview, CountScope, CountState};
use stockmesh_proto::node::v1::{
    CountDecision, CountFigure, FinishCountRequest, RecordCountRequest, RequestCountRequest, ReviewCountRequest,
    StartCountRequest,
};
use stockmesh_service::request::new_request_id;
use stockmesh_types::{ItemId, Reject, StockKey};

use crate::actor::MAX_LINES;
use crate::floor::held::steps::check_unchanged;
use crate::floor::steps::{Doing, Done};
use crate::grpc::parse::stock_key_of_token;
use crate::writer::View;

pub(in crate::floor) async fn request(doing: &Doing<'_>) -> Result<Done, Reject> {
    let mut scope = CountScope::default();
    scope.bins.extend(doing.form.get("bin").split_terminator('|').map(str::to_owned));
    for item in doing.form.get("items").split_terminator('|') {
        scope.stock_keys.push((&StockKey::of(ItemId::new(item)?)).into());
    }
    let (node, request_id) = (doing.site(), doing.request_id.clone());
    doing.node().call(RequestCountRequest { node, request_id, scope: Some(scope), ..Default::default() }).await?;
    Done::said(doing.t().counts.said_count_requested)
}

pub(in crate::floor) async fn start(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (node, request_id) = (doing.site(), doing.request_id.clone());
    doing.node().call(StartCountRequest { node, request_id, count_id: doing.form.get("count").to_owned() }).await?;
    Done::said(doing.t().said_counting)
}

/// The figures of a step. A line id that is no number stands for unexpected goods: `stock key`, or `stock key@bin`.
fn figures(doing: &Doing<'_>) -> Result<Vec<CountFigure>, Reject> {
    let form = doing.form;
    let times: BTreeMap<&str, i64> = form.lines("at")?.into_iter().collect();
    let mut figures = Vec::new();
    for (id, counted) in form.lines("line")? {
        let serials = form.units(id, doing.today)?.into_iter().flat_map(|group| group.serials).collect();
        // Only differences of the handheld's clock are used, so it may be wrong.
        let age_ms = times.get(id).zip(form.number("made").ok()).map(|(at, made)| made.saturating_sub(*at).max(0));
        let counted_time_ms = age_ms.map_or(0, |age_ms| doing.made_ms.saturating_sub(age_ms).max(1));
        let figure = CountFigure { counted, serials, counted_time_ms, ..CountFigure::default() };
        let (key, bin) = id.rsplit_once('@').unwrap_or((id, ""));
        figures.push(match id.parse() {
            Ok(line) => CountFigure { line, ..figure },
            Err(_) => {
                CountFigure { stock_key: Some((&stock_key_of_token(key)?).into()), bin: bin.to_owned(), ..figure }
            }
        });
    }
    Ok(figures)
}

/// Unexpected goods as a figure for their bin. `None`: they would be compared with stock that nobody looked at, or another line counts them.
fn unexpected(view: &View<'_>, scope: &CountScope, mut figure: CountFigure) -> Option<CountFigure> {
    if let [only] = scope.bins.as_slice()
        && figure.bin.is_empty()
    {
        figure.bin.clone_from(only);
    }
    let stock_key = convert::stock_key(&figure.stock_key, "stock_key").ok()?;
    let is_stray = figure.bin.is_empty() && view.state.cell(&stock_key).is_some_and(|cell| cell.on_hand > 0);
    let goods = CountedLine { stock_key, bin: Label::new(&figure.bin, "bin").ok()?, lot: Label::none() };
    (!is_stray && !view.state.site().is_counted(&goods)).then_some(figure)
}

pub(in crate::floor) async fn record(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (id, figures): (CountId, _) = (doing.form.get("count").parse()?, figures(doing)?);
    let look = move |view: &View<'_>| {
        let count = view.state.site().count(id).cloned().unwrap_or_default();
        let (state, scope) = (count.state(), count.scope.unwrap_or_default());
        let kept = figures
            .into_iter()
            .filter_map(|figure| if figure.line > 0 { Some(figure) } else { unexpected(view, &scope, figure) });
        Ok((state, kept.collect::<Vec<_>>()))
    };
    let (state, mut figures) = doing.floor.look(doing.person, "CountService/RecordCount", look).await?;
    let (node, count_id) = (doing.site(), id.to_string());
    if state == CountState::Requested {
        doing
            .before()
            .call(StartCountRequest { node: node.clone(), request_id: new_request_id(), count_id: count_id.clone() })
            .await?;
    }
    let request = RecordCountRequest { node, request_id: doing.request_id.clone(), count_id, figures: Vec::new() };
    if figures.len() > MAX_LINES {
        let figures = figures.split_off(MAX_LINES);
        doing.before().call(RecordCountRequest { request_id: new_request_id(), figures, ..request.clone() }).await?;
    }
    if !figures.is_empty() {
        doing.node().call(RecordCountRequest { figures, ..request }).await?;
    }
    Done::said(doing.t().said_counted)
}

pub(in crate::floor) async fn finish(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (node, request_id, count_id) = (doing.site(), doing.request_id.clone(), doing.form.get("count").to_owned());
    let finished = doing.node().call(FinishCountRequest { node, request_id, count_id }).await?;
    let differs = finished.count.is_some_and(|count| count.state() == CountState::InReview);
    Done::said(if differs { doing.t().said_count_differs } else { doing.t().said_count_fits })
}

/// Books the accepted lines, and has the others counted again.
pub(in crate::floor) async fn review(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (t, form, count_id) = (doing.t(), doing.form, doing.form.get("count").to_owned());
    let review = Some(CountReview { count_id: count_id.clone(), ..CountReview::default() });
    check_unchanged(
        doing,
        About::CheckedCount(CheckedCountReview { review, exception_id: form.get("exception").to_owned() }),
    )
    .await?;
    // The node refuses line 0.
    let lines: Vec<u32> = form
        .lines("recount")?
        .iter()
        .filter(|(_, again)| *again != 0)
        .map(|(line, _)| line.parse().unwrap_or(0))
        .collect();
    let said =
        if lines.is_empty() { t.counts.said_approved.to_owned() } else { t.n(t.counts.said_recount, lines.len()) };
    let (node, request_id, decision) = (doing.site(), doing.request_id.clone(), CountDecision::ApproveOthers.into());
    doing.node().call(ReviewCountRequest { node, request_id, count_id, decision, lines, note: String::new() }).await?;
    Done::said(said)
}
