//! An order as its customer sees it.

use std::collections::BTreeMap;
use std::sync::Arc;

use kit::store::Connection;
use maud::{Markup, html};
use stockmesh_desk_core::customer_portal::returnable;
use stockmesh_desk_core::payments::unpaid_minor;
use stockmesh_proto::coordinator::v1::{ReturnAuthorisation, ReturnAuthorisationState};
use stockmesh_proto::desk::v1::{OrderMoney, OrderStory, StoryParcel, StoryUnits};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_service::clock::now_ms;
use stockmesh_types::Reject;

use super::texts as say;
use crate::customer_portal::returns::{announced, of_order};
use crate::mail::Mail;
use crate::messages::pickups;
use crate::messages::texts::units;
use crate::orders::facts;
use crate::payments::money_of;
use crate::payments::provider::Gateway;
use crate::stories::Stories;

/// Everything that the page is made of.
pub struct Own {
    pub story: OrderStory,
    money: Option<OrderMoney>,
    /// `Err`: the coordinator can't answer now.
    pub returns: Result<Vec<ReturnAuthorisation>, Reject>,
    /// Pickup codes, by the site where the goods wait.
    codes: BTreeMap<String, String>,
    /// Part of the refunds that paid for other orders, minor units.
    moved_minor: i64,
}

fn name<'a>(description: &'a str, item: &'a str) -> &'a str {
    if description.is_empty() { item } else { description }
}

/// Lists goods one per line, because names may contain commas.
fn goods(all: &[StoryUnits]) -> Markup {
    html! {
        @for (n, of) in all.iter().enumerate() {
            @if n > 0 { br; }
            (units(of.quantity, name(&of.description, &of.item)))
        }
    }
}

impl Own {
    pub async fn at(stories: &Stories, order_id: &str) -> Result<Self, Reject> {
        let (story, returns) = tokio::join!(stories.story(order_id), of_order(&stories.desk, order_id));
        let (desk, order) = (Arc::clone(&stories.desk), order_id.to_owned());
        let read = move |connection: &Connection| {
            let (mut codes, mut moved_minor) = (BTreeMap::new(), 0);
            for told in facts(connection, &order)? {
                let node = told.participant.strip_prefix("node/").unwrap_or_default();
                if let Some(Fact::PickupStaged(staged)) = &told.body.fact {
                    // The people of the site gave another one.
                    codes.remove(node);
                    if staged.code_from_desk {
                        codes.insert(node.to_owned(), pickups::code(&desk.keys, &order, node));
                    }
                }
                if let Some(Fact::RefundCommitted(refund)) = &told.body.fact
                    && !refund.pays_order_id.is_empty()
                {
                    moved_minor += refund.amount.as_ref().map_or(0, |amount| amount.minor);
                }
            }
            Ok((codes, moved_minor))
        };
        let (codes, moved_minor) = stories.desk.readers.read(read).await?;
        let money = money_of(&stories.desk, order_id).await.ok();
        Ok(Self { story: story?, money, returns, codes, moved_minor })
    }

    /// Units by line that the customer may send back now.
    pub fn returnable(&self, mail: &Mail) -> BTreeMap<u32, i64> {
        let Ok(returns) = &self.returns else { return BTreeMap::new() };
        returnable(&self.story, &announced(returns), mail.settings.return_days, now_ms())
    }

    /// Why nothing may be sent back now.
    pub fn no_returns(&self, mail: &Mail) -> &'static str {
        let is_to_come = self.story.parcels.iter().any(|parcel| parcel.left_time_ms == 0);
        if is_to_come && mail.settings.return_days > 0 { say::NO_RETURNS_YET } else { say::NO_RETURNS }
    }

    /// Name of the goods of a line.
    pub fn goods_of(&self, line: u32) -> &str {
        let known = self.story.lines.iter().find(|known| known.line == line);
        known.map(|known| name(&known.description, &known.item)).unwrap_or_default()
    }

    fn parcel(&self, stories: &Stories, mail: &Mail, parcel: &StoryParcel) -> Markup {
        let day = |date: &str| stories.locale.day(date);
        let (waits, is_there) = (parcel.state == "ready", matches!(parcel.state.as_str(), "fetched" | "delivered"));
        let code = self.codes.get(&parcel.node).filter(|_| waits);
        html! {
            li {
                span { (goods(&parcel.units)) }
                b { (say::parcel(&parcel.state, parcel.fetched_by_customer)) }
                @if parcel.fetched_by_customer && !is_there {
                    small { (say::at(&mail.settings.site(&parcel.node))) }
                }
                @if let Some(code) = code { small { (say::CODE) " " b.bin { (code) } } }
                @if !waits && !is_there && !parcel.delivery_date.is_empty() {
                    small {
                        @if parcel.fetched_by_customer { (say::ready_on(&day(&parcel.delivery_date))) }
                        @else { (say::arrives(&day(&parcel.delivery_date))) }
                    }
                }
                @if !parcel.tracking.is_empty() {
                    small {
                        (say::TRACKING) " " span.whole {
                            (parcel.carrier) " "
                            @if parcel.tracking_url.starts_with("https://") { a href=(parcel.tracking_url) { (parcel.tracking) } }
                            @else { b { (parcel.tracking) } }
                        }
                    }
                }
            }
        }
    }

    /// Parcels, and goods that are not in a parcel.
    pub fn parcels(&self, stories: &Stories, mail: &Mail) -> Markup {
        html! {
            section {
                h2 { (say::PARCELS) }
                ul.lines {
                    @for parcel in &self.story.parcels { (self.parcel(stories, mail, parcel)) }
                    @for line in self.story.lines.iter().filter(|line| line.waiting > 0) {
                        li {
                            span { (units(line.waiting, name(&line.description, &line.item))) }
                            b { (say::OUT_OF_STOCK) }
                            @if !line.expected_date.is_empty() {
                                small { (say::expected(&stories.locale.day(&line.expected_date))) }
                            }
                        }
                    }
                    @for line in self.story.lines.iter().filter(|line| line.cancelled > 0) {
                        li { span { (units(line.cancelled, name(&line.description, &line.item))) } b { (say::CANCELLED) } }
                    }
                }
            }
        }
    }

    /// Amount that the customer can pay here by card, minor units; 0: none.
    fn to_pay_minor(&self, stories: &Stories) -> i64 {
        let takes_cards = stories.desk.get::<Gateway>().provider().is_some();
        let money = self.money.as_ref().filter(|money| takes_cards && !money.by_terms);
        money.map_or(0, unpaid_minor)
    }

    /// Amounts that were paid and paid back, and the way to pay what is owed.
    pub fn payment(&self, stories: &Stories, address: &str) -> Markup {
        let Some(money) = &self.money else { return html! {} };
        let rows = [
            (say::CHARGED, money.charged_minor),
            (say::PAID, money.captured_minor),
            (say::GOES_BACK, money.refunding_minor),
            (say::MOVED, self.moved_minor),
            (say::PAID_BACK, money.refunded_minor - self.moved_minor),
            (say::OWED, money.owed_minor),
        ];
        html! {
            section {
                h2 { (say::MONEY) }
                ul.lines {
                    @for (what, minor) in rows.into_iter().filter(|(_, minor)| *minor > 0) {
                        li { span { (what) } b { (stories.locale.money(minor, &money.currency_code)) } }
                    }
                }
                @if self.to_pay_minor(stories) > 0 {
                    form method="post" action=(format!("{address}/pay")) {
                        button.main { (say::pay(&stories.locale.money(self.to_pay_minor(stories), &money.currency_code))) }
                    }
                }
            }
        }
    }

    /// Returns that the customer began.
    pub fn begun(&self, address: &str) -> Markup {
        let returns = self.returns.as_deref().unwrap_or_default();
        html! {
            @if !returns.is_empty() {
                ul.lines {
                    @for one in returns {
                        @let is_open = one.state() == ReturnAuthorisationState::Open;
                        @let count: i64 = one.lines.iter().map(|line| line.quantity).sum();
                        li {
                            a href=(format!("{address}/return/{}", one.authorisation_id)) { (one.authorisation_id) }
                            span { (say::items(count)) }
                            small { @if is_open { (say::EXPECTED) } @else { (say::CAME_BACK) } }
                        }
                    }
                }
            }
        }
    }
}
