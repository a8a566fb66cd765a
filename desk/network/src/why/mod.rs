//! The card "Why <site>" on an order's page: the first decision as the coordinator recorded it, whatever the stock and the rules are today.
//!
//! Must not know: today's stock, the rules.

mod texts;

use std::collections::BTreeSet;

use desk_orders::orders::pages::OrderSourcingSlot;
use kit::Capability;
use kit::web::locale::Locale;
use kit::web::request::Visitor;
use kit::web::{Cell, Column, Filling, Slot, Tone, badge, card_with, more};
use maud::{Html, html};
use stockmesh_proto::coordinator::v1::{Allocation, NetworkData, OrderStatus, PassedOverNode, PlannedShipment};
use stockmesh_service::clock::now_ms;

use crate::moves::way::{self, Way, site_names};
use crate::moves::{MOVE, has_waiting, is_pickup, movable_sites, page_address};
use crate::routing::draft::rule_then;
use crate::routing::words::{joined, service_label};
use texts as say;

pub struct Why;

impl Capability for Why {
    fn name(&self) -> &'static str {
        "why"
    }

    fn fill<'a>(&self, visitor: &'a Visitor, slot: &'a Slot) -> Option<Filling<'a>> {
        let OrderSourcingSlot { status, is_fresh } = slot.downcast_ref()?;
        if is_pickup(status) {
            return None;
        }
        Some(Box::pin(async move {
            let client = visitor.client();
            let data = if *is_fresh { way::network_data(&client).await } else { NetworkData::default() };
            let may_move = *is_fresh && client.may(MOVE) && visitor.desk.sites.all().len() > 1;
            let rule = match &status.sourcing {
                Some(of) if !of.rule.is_empty() => rule_then(visitor, &of.rule, of.network_version).await?,
                _ => None,
            };
            Ok(card(&visitor.locale, &data, status, rule.as_deref(), may_move))
        }))
    }
}

/// The first difference that speaks against the runner-up.
fn drawback(chosen: &Way, other: &Way) -> &'static str {
    let is_more = |figure: &dyn Fn(&Way) -> i64| figure(other) > figure(chosen);
    let tiers = |way: &Way| way.sum(|parcel| i64::from(parcel.tier).saturating_mul(parcel.units));
    let differences = [
        (is_more(&|way| way.sum(|parcel| parcel.late_days.into())), say::TOO_LATE),
        (is_more(&tiers), say::LATER_IN_RULE),
        (chosen.total_minor().zip(other.total_minor()).is_some_and(|(own, other)| other > own), say::DEARER),
        (other.0.len() > chosen.0.len(), say::MORE_PARCELS),
        (!chosen.arrives().is_empty() && other.arrives() > chosen.arrives(), say::SLOWER),
        (is_more(&|way| way.sum(|parcel| parcel.distance_km)), say::FARTHER),
    ];
    differences.into_iter().find_map(|(holds, words)| holds.then_some(words)).unwrap_or(say::NEXT_BEST)
}

/// The reasons of the sites that were passed over. Sites with the same reason share it.
fn reasons(locale: &Locale, passed_over: &[PassedOverNode]) -> Vec<String> {
    let mut groups: Vec<(String, Vec<String>)> = Vec::new();
    for site in passed_over {
        let (reason, name) = (say::fence(site.fence(), site.units), locale.site(&site.node));
        match groups.iter_mut().find(|(known, _)| *known == reason) {
            Some((_, names)) => names.push(name),
            None => groups.push((reason, vec![name])),
        }
    }
    groups.into_iter().map(|(reason, names)| format!("{} {reason}", joined(&names, "and"))).collect()
}

/// Sites that ship the order or have shipped it. A site that is giving all its work to another is none of them.
fn present_sites(status: &OrderStatus) -> BTreeSet<&str> {
    let allocations = status.lines.iter().flat_map(|line| &line.allocations);
    let is_changing = |one: &Allocation| status.pending_change.is_some() && one.rerouted > 0;
    let kept = allocations
        .filter(|one| one.shipped > 0 || is_changing(one) || one.quantity > one.cancelled.max(one.cancel_requested));
    kept.map(|one| one.node.as_str()).collect()
}

fn card(locale: &Locale, data: &NetworkData, status: &OrderStatus, rule: Option<&str>, may_move: bool) -> Html {
    let (Some(order), decision) = (&status.order, status.sourcing.clone().unwrap_or_default()) else { return html! {} };
    let (chosen, runner_up, present) = (Way(decision.chosen), Way(decision.runner_up), present_sites(status));
    if chosen.0.is_empty() && present.is_empty() && decision.passed_over.is_empty() {
        return html! {};
    }
    let allocations = status.lines.iter().flat_map(|line| &line.allocations);
    let has_moved = !present.is_empty() && present != chosen.nodes();
    let asked =
        allocations.filter(|one| one.cancel_requested > one.cancelled && one.quantity > one.cancelled + one.shipped);
    let asked = site_names(locale, asked.map(|one| one.node.as_str()).collect::<BTreeSet<_>>());
    let may_move = may_move && (has_waiting(status) || !movable_sites(status).is_empty());
    let is_chosen = |plan: &&PlannedShipment| {
        chosen.0.iter().any(|of| (&of.carrier, &of.service) == (&plan.carrier, &plan.service))
    };
    let plans = status.shipments.iter().filter(|plan| !plan.service.is_empty() && !is_chosen(plan));
    let services =
        Vec::from_iter(plans.map(|plan| service_label(&[data], &plan.carrier, &plan.service)).collect::<BTreeSet<_>>());
    let mut rows = vec![(chosen.clone(), Cell::markup(badge(Tone::Fine, say::CHOSEN)))];
    if !runner_up.0.is_empty() {
        let (drawback, href) = (drawback(&chosen, &runner_up), page_address(&order.order_id, "", &runner_up.key()));
        let offer = html! { a.button href=(href) { (say::ship_from(runner_up.0.len())) } };
        rows.push((
            runner_up,
            if may_move && !has_moved && services.is_empty() {
                Cell::markup(offer).note(drawback)
            } else {
                Cell::text(drawback)
            },
        ));
    }
    let table =
        way::table(locale, data, &rows).column(Column::page_only("").class("full"), |(_, verdict)| verdict.clone());
    let others = match reasons(locale, &decision.passed_over).join(" · ") {
        reasons if !reasons.is_empty() => say::passed_over(&reasons),
        _ if rows.len() == 1 && !chosen.0.is_empty() => say::NO_OTHERS.to_owned(),
        _ => String::new(),
    };
    let header = html! {
        small { (say::DECIDED) " " (locale.since(status.committed_time_ms, now_ms())) (say::by_rule(&decision.rule, decision.network_version)) }
        @if may_move { (more(&page_address(&order.order_id, "", ""), say::SHIP_FROM)) }
    };
    let content = html! {
        @if let Some(rule) = rule { div.body { p.quiet { (rule) } } }
        @if !services.is_empty() { div.body { p { b { (say::goes_by(&joined(&services, "and"))) } } } }
        @if has_moved || chosen.0.is_empty() {
            div.body { p {
                @if chosen.0.is_empty() { (if decision.short_units > 0 { say::NO_SITE_THEN } else { say::NOT_RECORDED }) " " }
                @if has_moved { b { (say::since_then(&site_names(locale, present.iter().copied()), !chosen.0.is_empty())) } }
            } }
        }
        @if !asked.is_empty() { div.body { p { (say::asked_back(&asked)) } } }
        @if !chosen.0.is_empty() { (table.render(locale, &rows)) }
        @if !others.is_empty() { footer { small { (others) } } }
    };
    let title = if chosen.0.is_empty() { say::CHOICE.to_owned() } else { say::why(&chosen.sites(locale), has_moved) };
    card_with(&title, header, content)
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::common::v1::Order;
    use stockmesh_proto::coordinator::v1::{Fence, OrderLineStatus, SourcingCost, SourcingSummary};

    use super::*;

    fn parcel(node: &str, shipment_minor: i64, tier: u32) -> SourcingCost {
        let node = node.to_owned();
        SourcingCost {
            node,
            units: 1,
            shipment_minor,
            tier,
            rating_minor: 7_777,
            bid_minor: 8_888,
            ..SourcingCost::default()
        }
    }

    /// The card of an order that `node` ships now.
    fn shown(sourcing: Option<SourcingSummary>, node: &str) -> String {
        let allocations = vec![Allocation { node: node.to_owned(), quantity: 1, ..Allocation::default() }];
        let lines = vec![OrderLineStatus { allocations, ..OrderLineStatus::default() }];
        let status = OrderStatus { order: Some(Order::default()), sourcing, lines, ..OrderStatus::default() };
        card(&Locale::default(), &NetworkData::default(), &status, None, true).into_string()
    }

    fn decision() -> SourcingSummary {
        let passed = |node: &str, fence: Fence, units| PassedOverNode {
            node: node.to_owned(),
            fence: fence.into(),
            units,
            distance_km: 9,
        };
        SourcingSummary {
            chosen: vec![parcel("daventry", 455, 0)],
            runner_up: vec![parcel("york", 330, 1)],
            passed_over: vec![
                passed("hull", Fence::NoRights, 0),
                passed("leeds", Fence::Shelf, 2),
                passed("ely", Fence::NoRights, 0),
            ],
            rule: "Warehouses <first>".to_owned(),
            network_version: 12,
            ..SourcingSummary::default()
        }
    }

    #[test]
    fn the_card_names_the_rule_the_runner_up_and_each_reason_and_shows_no_rating_as_money() {
        let card = shown(Some(decision()), "daventry");
        let reasons = "hull and ely had none · leeds kept 2 for the shelf";
        for words in [
            "Why daventry<",
            "“Warehouses &lt;first&gt;”, version 12",
            "4.55",
            "3.30",
            say::LATER_IN_RULE,
            reasons,
            "to=york",
        ] {
            assert!(card.contains(words), "{words}: {card}");
        }
        assert!(["77", "88", "moved"].iter().all(|words| !card.contains(words)), "{card}");
    }

    #[test]
    fn the_card_tells_of_a_move_of_unknown_costs_and_of_a_missing_record() {
        let moved = shown(Some(decision()), "bath");
        assert!(moved.contains("has moved since: it ships from bath") && !moved.contains("to=york"), "{moved}");
        let older =
            shown(Some(SourcingSummary { chosen: vec![parcel("bath", 0, 0)], ..SourcingSummary::default() }), "bath");
        assert!(older.contains(say::NO_OTHERS) && older.contains("Not known") && !older.contains("0.00"), "{older}");
        let none = shown(None, "bath");
        assert!(none.contains(say::NOT_RECORDED) && !none.contains("moved"), "{none}");
    }

    #[test]
    fn every_fence_has_words_of_its_own() {
        let fences: Vec<Fence> = (0..100).filter_map(|number| Fence::try_from(number).ok()).collect();
        let words: BTreeSet<String> = fences.iter().map(|fence| say::fence(*fence, 2)).collect();
        assert_eq!(words.len(), fences.len());
    }
}
