//! Proposals with their arithmetic, grouped as the orders and transfers that they become. People change, accept or dismiss them.

use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Editor, Head, Reply, Tone, badge, menu, tabs, trend};
use maud::{Html, html};
use stockmesh_office_proto::v1::{
    AcceptProposalsRequest, DismissProposalsRequest, ListProposalsRequest, Proposal, ProposalChoice, ProposalGroup,
    ProposalKind,
};
use stockmesh_types::{MAX_QUANTITY, Reason, Reject};

use super::groups::{self, Sources, order_by};
use super::{accepted, item, texts as say, value};
use crate::planning::{self, CHANGE, READ, RELEASE_TRANSFER};
use crate::stock::pages::new_transfer;

pub const ADDRESS: &str = "/planning/proposals";

/// Their ticks and quantities must fit the limit on a form's size.
const PAGE_SIZE: i32 = 500;
const DISMISSED_DAYS: u32 = 7;
const KEY: &str = "key";
const VIEWS: [(&str, &str); 3] = [("", say::ALL), ("due", say::DUE_TODAY), ("review", say::LOOK_FIRST)];
const KINDS: [(&str, ProposalKind); 3] =
    [("purchase", ProposalKind::Purchase), ("refill", ProposalKind::Refill), ("surplus", ProposalKind::Surplus)];

pub fn link(group: &ProposalGroup) -> String {
    let kind = KINDS.iter().find(|(_, kind)| *kind == group.kind()).map_or("", |(name, _)| *name);
    address(ADDRESS, &[("kind", kind), ("source", &group.source), ("site", &group.node)])
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(READ)?;
    render(&visitor, None).await
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    visitor.may(CHANGE)?;
    match act(&visitor, &form).await {
        Ok((next, flash)) => Ok(visitor.finish(&next, Ok(flash))),
        Err(reject) => render(&visitor, Some((&form, &reject))).await,
    }
}

/// Carries out the form, and returns the next page with its message.
async fn act(visitor: &Visitor, form: &Form) -> Result<(String, Flash), Reject> {
    let proposal_ids: Vec<u64> = form.all(KEY).filter_map(|id| id.parse().ok()).collect();
    if form.get("do") == "dismiss" {
        let request = DismissProposalsRequest { proposal_ids, days: DISMISSED_DAYS };
        let dismissed = planning::dismiss_proposals(&visitor.client(), request).await?.dismissed;
        return Ok((visitor.query.address_with(ADDRESS, &[]), Flash::done(say::dismissed(dismissed))));
    }
    let mut proposals = Vec::new();
    for proposal_id in proposal_ids {
        let name = quantity_name(proposal_id);
        let quantity =
            form.number(&name).ok_or_else(|| Reject::new(Reason::InvalidValue, say::NOT_A_QUANTITY).field(name))?;
        proposals.extend((quantity != 0).then_some(ProposalChoice { proposal_id, quantity }));
    }
    if proposals.is_empty() {
        return Err(Reject::new(Reason::MissingField, say::NONE_TICKED));
    }
    let request_id = form.request()?;
    let next = address(accepted::ADDRESS, &[("id", &request_id)]);
    let request = AcceptProposalsRequest { request_id, proposals: proposals.clone() };
    let answer =
        planning::accept_proposals(&visitor.client(), request).await.map_err(|reject| blame_row(reject, &proposals))?;
    Ok((next, Flash::done(say::accepted(answer.accepted))))
}

/// Points a refused quantity at its input, which may be one of hundreds.
fn blame_row(reject: Reject, choices: &[ProposalChoice]) -> Reject {
    let at = (0..choices.len()).find(|index| reject.field == format!("proposals[{index}].quantity"));
    match at {
        Some(index) => reject.field(quantity_name(choices[index].proposal_id)),
        None => reject,
    }
}

fn quantity_name(proposal_id: u64) -> String {
    format!("q{proposal_id}")
}

fn request(query: &Form) -> ListProposalsRequest {
    let kind = KINDS.iter().find(|(name, _)| *name == query.get("kind")).map(|(_, kind)| *kind);
    ListProposalsRequest {
        page_size: PAGE_SIZE,
        page_token: query.get("page_token").to_owned(),
        kind: kind.unwrap_or_default().into(),
        source: kind.map(|_| query.get("source").to_owned()),
        node: query.get("site").to_owned(),
        item: query.get("item").to_owned(),
        only_urgent: query.get("view") == "due",
        only_to_review: query.get("view") == "review",
    }
}

async fn render(visitor: &Visitor, refused: Option<(&Form, &Reject)>) -> Reply {
    let (client, query) = (visitor.client(), &visitor.query);
    let answer = planning::list_proposals(&client, request(query)).await?;
    let (proposals, next) = (&answer.proposals, answer.next_page_token.as_str());
    let sources = Sources::read(visitor, proposals.iter().map(|proposal| proposal.source.clone()).collect()).await?;
    let sheet =
        Sheet { visitor, sources, refused, may_change: client.may(CHANGE), may_transfer: client.may(RELEASE_TRANSFER) };
    let views = VIEWS.map(|(view, label)| (query.address_with(ADDRESS, &[("view", view)]), label));
    let here =
        |select: &str| query.address_with(ADDRESS, &[("page_token", query.get("page_token")), ("select", select)]);
    let content = html! {
        div.card {
            (tabs(say::VIEWS, &views, VIEWS.iter().position(|(view, _)| *view == query.get("view")).unwrap_or(0)))
            @if proposals.is_empty() {
                div.empty { p { (say::NO_PROPOSALS_HERE) } a.button href=(groups::ADDRESS) { (say::BACK_TO_PLANNING) } }
            } @else {
                div.list { (sheet.table(proposals)) (sheet.foot(next)) }
            }
        }
    };
    let ready = proposals.iter().filter(|proposal| !proposal.needs_review).count();
    let selections = [(here(""), say::READY_ONES), (here("page"), say::ALL), (here("none"), say::NONE)];
    let head = Head::new(say::PROPOSALS)
        .line(html! { @if !proposals.is_empty() { (say::ready(ready, proposals.len())) } @if !next.is_empty() { " " (say::MORE_FOLLOW) } })
        .actions(html! { @if sheet.may_change && !proposals.is_empty() { (menu(say::SELECT, &selections)) } });
    Ok(visitor.page(head, Editor::retry(&visitor.locale, refused).form(&here(""), content)))
}

/// The arithmetic and the notes, as small lines.
pub fn reasons(visitor: &Visitor, proposal: &Proposal) -> Html {
    let route = (proposal.surplus_node.as_str(), proposal.node.as_str());
    let transfer = new_transfer::link(visitor, &proposal.item, route, proposal.surplus_quantity);
    html! {
        small { (proposal.arithmetic) }
        @if !proposal.notes.is_empty() {
            small {
                @if proposal.needs_review { (badge(Tone::Care, say::LOOK_FIRST)) " " } (proposal.notes.join(" "))
                @if let Some(href) = transfer { " " a.button href=(href) { (say::TRANSFER_FIRST) } }
            }
        }
    }
}

fn weeks(proposal: &Proposal) -> Html {
    let (sold, coming) = (&proposal.weekly_demand, &proposal.weekly_forecast);
    let all = || sold.iter().chain(coming).enumerate();
    let past: Vec<_> = all().map(|(week, units)| (week < sold.len()).then_some(*units as f64)).collect();
    let ahead: Vec<_> = all().map(|(week, units)| (week + 1 >= sold.len()).then_some(*units as f64)).collect();
    trend(&past, &ahead, &say::sold_and_expected(*sold.last().unwrap_or(&0), *coming.first().unwrap_or(&0)))
}

struct Sheet<'a> {
    visitor: &'a Visitor,
    sources: Sources<'a>,
    refused: Option<(&'a Form, &'a Reject)>,
    may_change: bool,
    may_transfer: bool,
}

impl Sheet<'_> {
    fn table(&self, proposals: &[Proposal]) -> Html {
        let together = |a: &Proposal, b: &Proposal| (a.kind, &a.source, &a.node) == (b.kind, &b.source, &b.node);
        let mut sorted: Vec<&Proposal> = proposals.iter().collect();
        // Each group stands where its most urgent proposal does.
        sorted.sort_by_cached_key(|proposal| proposals.iter().position(|first| together(first, proposal)));
        html! {
            div.scroll { table.fold {
                thead { tr {
                    td.pick {}
                    th scope="col" { (say::ITEM_AND_WHY) }
                    th.thin scope="col" { (say::WEEKS) }
                    th scope="col" { (say::ORDER_BY) }
                    th.number.short scope="col" { (say::QUANTITY) }
                    th.number scope="col" { (say::COST) }
                } }
                @for group in sorted.chunk_by(|a, b| together(a, b)) {
                    tbody { (self.heading(group)) @for proposal in group { (self.row(proposal)) } }
                }
            } }
        }
    }

    /// In the supplier's currency, if the lines have prices.
    fn cost(&self, lines: &[&Proposal]) -> String {
        let (locale, costs) = (&self.visitor.locale, || lines.iter().filter_map(|line| line.cost.as_ref()));
        match costs().next() {
            Some(first) => {
                locale.money(costs().map(|cost| cost.minor).fold(0, i64::saturating_add), &first.currency_code)
            }
            None => value(locale, lines.iter().map(|line| line.value_minor).fold(0, i64::saturating_add)),
        }
    }

    fn heading(&self, group: &[&Proposal]) -> Html {
        let (first, locale) = (group[0], &self.visitor.locale);
        let due = group.iter().map(|proposal| proposal.due_date.as_str()).max().unwrap_or_default();
        html! {
            tr.group {
                th colspan="5" scope="rowgroup" {
                    b { (say::route(&self.sources.name(first.kind(), &first.source), &locale.site(&first.node))) }
                    small {
                        @if first.source.is_empty() { (say::ADD_SUPPLIER) } @else { (say::arrives(say::kind(first.kind()), &locale.day(due))) }
                        @if self.may_change && !self.may_decide(first) { " " (say::PLANNER_ACCEPTS) }
                    }
                }
                td.number { b { (self.cost(group)) } }
            }
        }
    }

    fn may_decide(&self, proposal: &Proposal) -> bool {
        self.may_change && (self.may_transfer || proposal.kind() == ProposalKind::Purchase)
    }

    fn is_ticked(&self, proposal: &Proposal) -> bool {
        match (self.refused, self.visitor.query.get("select")) {
            (Some((form, _)), _) => form.all(KEY).any(|id| id.parse() == Ok(proposal.proposal_id)),
            (None, "") => !proposal.needs_review,
            (None, select) => select == "page",
        }
    }

    fn quantity(&self, proposal: &Proposal, label: &str) -> Html {
        let name = quantity_name(proposal.proposal_id);
        let typed = self.refused.and_then(|(form, _)| form.all(&name).next());
        let is_invalid = self.refused.is_some_and(|(_, reject)| reject.field == name);
        let step = if proposal.kind() == ProposalKind::Purchase { proposal.pack_units.max(1) } else { 1 };
        html! {
            input.few type="number" name=(name) value=(typed.map_or_else(|| proposal.quantity.to_string(), str::to_owned))
                min="0" max=(MAX_QUANTITY) step=(step) aria-label=(say::quantity_of(label)) aria-invalid=[is_invalid.then_some("true")];
        }
    }

    fn row(&self, proposal: &Proposal) -> Html {
        let (locale, title) = (&self.visitor.locale, item::title(&proposal.item, &proposal.name));
        let (label, may_decide) = (say::item_for(title, &locale.site(&proposal.node)), self.may_decide(proposal));
        html! {
            tr {
                td.pick { @if may_decide {
                    label { input type="checkbox" name=(KEY) value=(proposal.proposal_id) aria-label=(label) checked[self.is_ticked(proposal)]; }
                } }
                th scope="row" {
                    a href=(item::link(&proposal.item, &proposal.node)) { (title) }
                    @if title != proposal.item { " " span.quiet { (locale.sku(&proposal.item)) } }
                    (reasons(self.visitor, proposal))
                }
                td.wide-only { (weeks(proposal)) }
                td data-label=(say::ORDER_BY) {
                    (order_by(self.visitor, &proposal.order_by_date))
                    @if !proposal.stockout_date.is_empty() {
                        small.stop[proposal.stockout_date < proposal.due_date] {
                            time datetime=(proposal.stockout_date) { (say::runs_out(&locale.day(&proposal.stockout_date))) }
                        }
                    }
                }
                td.number data-label=(say::QUANTITY) {
                    @if may_decide { (self.quantity(proposal, &label)) } @else { (locale.number(proposal.quantity)) }
                    @if proposal.pack_units > 1 { small { (say::packs(proposal.quantity / proposal.pack_units, proposal.pack_units)) } }
                }
                td.number data-label=(say::COST) { (self.cost(&[proposal])) }
            }
        }
    }

    fn foot(&self, next_page_token: &str) -> Html {
        html! {
            div.foot {
                @if self.may_change {
                    // Enter presses a form's first button, and must not accept hundreds of lines.
                    button.unseen disabled aria-hidden="true" {}
                    div.bulk role="group" aria-label=(say::ACTIONS) {
                        p { b { (say::SELECTED) } }
                        button.main name="do" value="accept" { (say::ACCEPT) }
                        button name="do" value="dismiss" formnovalidate { (say::DISMISS) }
                    }
                }
                div.pager {
                    p { (say::ACCEPT_EFFECT) }
                    @if !next_page_token.is_empty() {
                        a.button rel="next" href=(self.visitor.query.address_with(ADDRESS, &[("page_token", next_page_token)])) { (say::NEXT_PAGE) }
                    }
                }
            }
        }
    }
}
