//! Summarises an order in a few sentences that staff can read aloud to the customer.

use stockmesh_proto::desk::v1::{OrderStory, StoryParcel, StoryUnits};
use stockmesh_types::BusinessDate;
use stockmesh_types::time::SHORT_WEEKDAYS;

use super::Words;
use super::goods::Goods;

const MONTHS: [&str; 12] = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

/// A day as people say it: `Fri 11 Dec`. Any other text stays as it is.
#[must_use]
pub fn day(date: &str) -> String {
    let Ok(date) = BusinessDate::parse(date) else { return date.to_owned() };
    let (_, month, day) = date.civil();
    let month = usize::try_from(month - 1).unwrap_or_default();
    format!("{} {day} {}", SHORT_WEEKDAYS[date.weekday()], MONTHS[month % 12])
}

pub(super) fn summary(story: &OrderStory, words: &Words<'_>) -> String {
    if story.state == "cancelled" {
        return "Your order is cancelled.".to_owned();
    }
    let mut said: Vec<String> = story.parcels.iter().map(|parcel| of_parcel(parcel, words)).collect();
    let waiting: Vec<StoryUnits> = story
        .lines
        .iter()
        .filter(|line| line.waiting > 0)
        .map(|line| words.units(line.line, &line.item, line.waiting))
        .collect();
    if !waiting.is_empty() {
        let goods = Goods::of(words, &waiting);
        let are = if goods.is_plural() { "are" } else { "is" };
        said.push(format!("{goods} {are} on backorder, and will follow."));
    }
    if !story.holds.is_empty() && story.state == "held" {
        said.push("We are looking at your order before it leaves.".to_owned());
    }
    if said.is_empty() {
        said.push("We have your order.".to_owned());
    }
    said.join(" ")
}

fn of_parcel(parcel: &StoryParcel, words: &Words<'_>) -> String {
    let goods = Goods::of(words, &parcel.units);
    let plural = goods.is_plural();
    let node = &parcel.node;
    let arrives = |verb: &str| match parcel.delivery_date.as_str() {
        "" => String::new(),
        date => format!(" and {verb} on {}", day(date)),
    };
    let because = match parcel.short_at.as_str() {
        "" => String::new(),
        short => format!(", because {short} did not have enough"),
    };
    match parcel.state.as_str() {
        "fetched" => format!("{goods} {} fetched at {node}.", if plural { "were" } else { "was" }),
        "ready" => format!("{goods} {} ready for you at {node}.", if plural { "are" } else { "is" }),
        "left" => {
            let left = day(&(words.day_of)(parcel.left_time_ms));
            let since = day(&(words.day_of)(parcel.delivery_time_ms));
            let (are, them) = if plural { ("are", "them") } else { ("is", "it") };
            match parcel.delivery.as_str() {
                "attempted" => {
                    format!("{goods} left on {left}. The carrier tried to deliver on {since}, and will try again.")
                }
                "to_collect" => format!("{goods} {are} at the carrier since {since}, ready for you to collect."),
                "returning" => format!("{goods} could not be delivered, and {are} on the way back to us."),
                "lost" => format!("The carrier lost {goods}. We are looking into it."),
                _ if parcel.late => format!("{goods} left on {left}, but the carrier is late with {them}."),
                _ => format!("{goods} left on {left}{}.", arrives("should arrive")),
            }
        }
        "delivered" => {
            let were = if plural { "were" } else { "was" };
            format!("{goods} {were} delivered on {}.", day(&(words.day_of)(parcel.delivery_time_ms)))
        }
        _ if parcel.fetched_by_customer => {
            let when =
                if parcel.ship_date.is_empty() { "soon".to_owned() } else { format!("on {}", day(&parcel.ship_date)) };
            format!("{goods} will be ready for you at {node} {when}{because}.")
        }
        _ if parcel.ship_date.is_empty() => format!("{goods} will leave soon{because}."),
        _ => {
            let (leave, arrive) = if plural { ("leave", "arrive") } else { ("leaves", "arrives") };
            format!("{goods} {leave} on {}{}{because}.", day(&parcel.ship_date), arrives(arrive))
        }
    }
}
