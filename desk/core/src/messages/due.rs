//! Decides which messages to the customer are due for an order. Each message is sent once. An event that is too old gets no message.

use std::collections::BTreeMap;

use stockmesh_proto::convert::WAIVER_PREFIX;
use stockmesh_proto::feed::v1::OrderPromised;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_types::DAY_MS;

use super::Kind;
use super::backorders::{self, Backorder};
use crate::payments::{Rise, refund_cause};
use crate::story::Told;

/// Age after which an event is too old for a message.
const OLD_MS: i64 = 3 * DAY_MS;
/// As [`OLD_MS`], for a refund: a provider or a person may take weeks to pay it.
const OLD_REFUND_MS: i64 = 30 * DAY_MS;
/// How long an order's first message waits for the delivery days, and a demand for a payment that is being recorded.
const PATIENCE_MS: i64 = 60_000;
/// Bounds of the interval for rechecking a refund that is not paid yet. It grows with the refund's age, because most are paid within seconds.
const UNPAID_MS: (i64, i64) = (1_000, 5 * 60_000);

/// A message that was written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Written {
    /// Kind.
    pub kind: Kind,
    /// Subject within the order: a parcel, a pickup, a refund.
    pub about: String,
    /// Delivery days stated in the message, by line: `1=2026-12-10 2=`. `2~2027-01-15` is the day on which the stock of a waiting line is expected.
    pub days: String,
    /// Not sent yet.
    pub waits: bool,
}

/// Inputs for checking an order, besides its facts.
pub struct Terms<'a> {
    /// Since when messages of a kind are sent, milliseconds since 1970-01-01T00:00:00Z; `None`: they are not.
    pub since_ms: &'a dyn Fn(Kind) -> Option<i64>,
    /// The order's goods replace the goods of another order.
    pub replaces: bool,
    /// Whether the money of a refund, named by its cause, is on its way.
    pub is_paid_back: &'a dyn Fn(&str) -> bool,
    /// The expected stock of the order's waiting lines.
    pub backorders: &'a [Backorder],
    /// How long changed delivery days must stay stable before the customer is told, milliseconds.
    pub settles_ms: i64,
    /// Milliseconds since 1970-01-01T00:00:00Z.
    pub now_ms: i64,
}

impl Terms<'_> {
    fn takes(&self, kind: Kind, time_ms: i64) -> bool {
        let is_young = self.now_ms - time_ms <= if kind == Kind::Refunded { OLD_REFUND_MS } else { OLD_MS };
        is_young && (self.since_ms)(kind).is_some_and(|since_ms| time_ms >= since_ms)
    }
}

/// Result of checking an order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Due {
    /// Messages to write.
    pub messages: Vec<Written>,
    /// Time of the next check regardless of new facts, milliseconds since 1970-01-01T00:00:00Z; `None`: none is needed.
    pub look_ms: Option<i64>,
    /// Lines that wait for stock.
    pub waiting: Vec<u32>,
}

impl Due {
    fn write(&mut self, kind: Kind, about: String, days: String) {
        self.messages.push(Written { kind, about, days, waits: true });
    }

    fn look(&mut self, time_ms: i64) {
        self.look_ms = Some(self.look_ms.map_or(time_ms, |known| known.min(time_ms)));
    }
}

/// Day by which each line is fully delivered, YYYY-MM-DD; empty: unknown, because the line waits for stock. Lines with nothing left to deliver are
/// omitted.
type Days = BTreeMap<u32, String>;
/// Shipped units, by node and line.
type Left = BTreeMap<(String, u32), i64>;

fn days(promised: &OrderPromised, left: &Left) -> Days {
    let mut days = Days::new();
    for part in promised.parts.iter().filter(|part| !part.delivery_date.is_empty()) {
        for of in &part.units {
            if of.quantity > left.get(&(part.node.clone(), of.line)).copied().unwrap_or(0) {
                let day = days.entry(of.line).or_default();
                if *day < part.delivery_date {
                    day.clone_from(&part.delivery_date);
                }
            }
        }
    }
    days.extend(promised.waits.iter().filter(|of| of.quantity > 0).map(|of| (of.line, String::new())));
    days
}

fn text_of(days: &Days) -> String {
    days.iter().map(|(line, day)| format!("{line}={day}")).collect::<Vec<_>>().join(" ")
}

/// Parses the delivery days stated in a message, by line.
#[must_use]
pub fn days_of(text: &str) -> BTreeMap<u32, String> {
    let read = |part: &str| part.split_once('=').and_then(|(line, day)| Some((line.parse().ok()?, day.to_owned())));
    text.split_whitespace().filter_map(read).collect()
}

/// Whether a customer who was told `said` must be told `now`: a line is delayed, or finally has a delivery day.
fn is_news(said: &Days, now: &Days) -> bool {
    now.iter().any(|(line, day)| match said.get(line).map(String::as_str) {
        Some("") => !day.is_empty(),
        Some(before) => day.is_empty() || day.as_str() > before,
        None => false,
    })
}

/// An order as messages see it.
#[derive(Default)]
struct Known<'a> {
    placed_ms: Option<i64>,
    /// Days that were promised first.
    first: Option<Days>,
    /// The latest promise, and its time.
    promised: Option<(&'a OrderPromised, i64)>,
    left: Left,
    /// Parcels, pickups and refunds, with their times.
    causes: Vec<(Kind, String, i64)>,
    rise: Rise,
}

impl<'a> Known<'a> {
    fn of(facts: &'a [Told]) -> Self {
        let mut sorted: Vec<&Told> = facts.iter().collect();
        sorted.sort_by_key(|told| (told.body.time_ms, &told.participant, told.epoch, told.seq));
        let mut known = Self { rise: Rise::of(&sorted), ..Self::default() };
        sorted.into_iter().for_each(|told| known.take(told));
        known
    }

    fn take(&mut self, told: &'a Told) {
        let (time_ms, node) = (told.body.time_ms, told.participant.strip_prefix("node/").unwrap_or_default());
        match &told.body.fact {
            Some(Fact::OrderPlaced(placed)) if !placed.adds => {
                self.placed_ms = placed.order.as_ref().map(|order| order.placed_time_ms);
            }
            Some(Fact::OrderPromised(promised)) => {
                self.first.get_or_insert_with(|| days(promised, &self.left));
                self.promised = Some((promised, time_ms));
            }
            Some(Fact::ShipmentDispatched(shipment)) => {
                for line in &shipment.lines {
                    *self.left.entry((node.to_owned(), line.line)).or_default() += line.quantity;
                }
                if shipment.pickup.is_none() {
                    self.causes.push((Kind::Shipped, format!("{node} {}", shipment.shipment_id), time_ms));
                }
            }
            Some(Fact::PickupStaged(staged)) => {
                self.causes.push((Kind::Ready, format!("{node} {}", staged.pickup_id), time_ms));
            }
            Some(Fact::PickupClosed(closed)) => {
                let ended = format!("{node} {}", closed.pickup_id);
                self.causes.retain(|(kind, about, _)| *kind != Kind::Ready || *about != ended);
            }
            Some(Fact::RefundCommitted(refund)) if refund.refund_id.starts_with(WAIVER_PREFIX) => {}
            // One that pays for another order brings no money.
            Some(Fact::RefundCommitted(refund))
                if refund.pays_order_id.is_empty() && refund.amount.as_ref().is_some_and(|amount| amount.minor > 0) =>
            {
                self.causes.push((Kind::Refunded, refund_cause(refund), time_ms));
            }
            _ => {}
        }
    }
}

/// Finds the messages that are due for an order and not yet written. `written` is in the order of writing.
#[must_use]
pub fn due(facts: &[Told], written: &[Written], terms: &Terms<'_>) -> Due {
    let (known, mut due) = (Known::of(facts), Due::default());
    let Some(placed_ms) = known.placed_ms else { return due };
    let is_written = |kind: Kind, about: &str| written.iter().any(|one| one.kind == kind && one.about == about);
    let now_days = known.promised.map(|(promised, _)| days(promised, &known.left)).unwrap_or_default();
    due.waiting = now_days.iter().filter(|(_, day)| day.is_empty()).map(|(line, _)| *line).collect();
    let first = if terms.replaces { Kind::Replaced } else { Kind::Ordered };
    let is_begun = [Kind::Ordered, Kind::Replaced].into_iter().any(|kind| is_written(kind, ""));
    if terms.takes(first, placed_ms) && !is_begun {
        if known.promised.is_some() || terms.now_ms >= placed_ms + PATIENCE_MS {
            due.write(first, String::new(), text_of(&now_days));
        } else {
            due.look(placed_ms + PATIENCE_MS);
        }
        // The customer hears of the days by it.
    } else if let Some((_, promised_ms)) = known.promised {
        let last = written.iter().rfind(|one| matches!(one.kind, Kind::Ordered | Kind::Replaced | Kind::Late));
        let said = last.map(|last| days_of(&last.days)).or(known.first).unwrap_or_default();
        let expected: Vec<&Backorder> = terms.backorders.iter().filter(|one| due.waiting.contains(&one.line)).collect();
        let slips = expected.iter().filter(|one| one.is_news(written)).map(|one| one.since_ms);
        let changed_ms = slips.chain(is_news(&said, &now_days).then_some(promised_ms)).max();
        let about = text_of(&now_days) + &backorders::text_of(&expected);
        if let Some(time_ms) = changed_ms.filter(|time_ms| terms.takes(Kind::Late, *time_ms))
            && !is_written(Kind::Late, &about)
        {
            if last.is_some_and(|last| last.waits) {
                due.look(terms.now_ms + PATIENCE_MS);
            } else if terms.now_ms < time_ms + terms.settles_ms {
                due.look(time_ms + terms.settles_ms);
            } else {
                due.write(Kind::Late, about.clone(), about);
            }
        }
    }
    let (risen, risen_ms) = (known.rise.total_minor.to_string(), known.rise.time_ms);
    if known.rise.open_minor > 0 && terms.takes(Kind::Due, risen_ms) && !is_written(Kind::Due, &risen) {
        if terms.now_ms < risen_ms + PATIENCE_MS {
            due.look(risen_ms + PATIENCE_MS);
        } else if known.rise.is_held {
            due.write(Kind::Due, risen, String::new());
        }
    }
    for (kind, about, time_ms) in known.causes {
        if !terms.takes(kind, time_ms) || is_written(kind, &about) {
            continue;
        }
        if kind == Kind::Refunded && !(terms.is_paid_back)(&about) {
            due.look(terms.now_ms + ((terms.now_ms - time_ms) / 4).clamp(UNPAID_MS.0, UNPAID_MS.1));
        } else {
            due.write(kind, about, String::new());
        }
    }
    due
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::common::v1::{HoldReason, LinePrice, Money, Order, OrderHold, OrderLine};
    use stockmesh_proto::feed::v1::{
        EntryBody, OrderHeld, OrderPlaced, PickupClosed, PickupStaged, PromisedPart, PromisedUnits, RefundCommitted,
        ShipmentDispatched, ShipmentLine, WaitingUnits,
    };

    use super::*;

    const HOUR: i64 = 3_600_000;

    fn told(participant: &str, time_ms: i64, fact: Fact) -> Told {
        let body = EntryBody { time_ms, fact: Some(fact), ..EntryBody::default() };
        Told { participant: participant.into(), epoch: 1, seq: u64::try_from(time_ms).unwrap(), body }
    }

    fn placed(time_ms: i64) -> Told {
        let order = Order { order_id: "O-1".into(), placed_time_ms: time_ms, ..Order::default() };
        told("coordinator/1", time_ms, Fact::OrderPlaced(OrderPlaced { order: Some(order), adds: false }))
    }

    /// Promises two units of line 1 for a day; empty: they wait for stock.
    fn promised(time_ms: i64, day: &str) -> Told {
        let units = PromisedUnits { line: 1, quantity: 2, ..PromisedUnits::default() };
        let part = PromisedPart {
            node: "dc-1".into(),
            units: vec![units],
            delivery_date: day.into(),
            ..PromisedPart::default()
        };
        let (parts, waits) = match day {
            "" => (vec![], vec![WaitingUnits { line: 1, quantity: 2 }]),
            _ => (vec![part], vec![]),
        };
        told("coordinator/1", time_ms, Fact::OrderPromised(OrderPromised { order_id: "O-1".into(), parts, waits }))
    }

    fn look(facts: &[Told], written: &[Written], now_ms: i64) -> (Vec<String>, Option<i64>) {
        look_with(&[], facts, written, now_ms)
    }

    fn look_with(
        backorders: &[Backorder],
        facts: &[Told],
        written: &[Written],
        now_ms: i64,
    ) -> (Vec<String>, Option<i64>) {
        let terms = Terms {
            since_ms: &|_| Some(0),
            replaces: false,
            is_paid_back: &|cause| cause != "refund slow",
            backorders,
            settles_ms: 10 * 60_000,
            now_ms,
        };
        let Due { messages, look_ms, .. } = due(facts, written, &terms);
        let named = messages.iter().map(|one| format!("{} {}", one.kind.word(), one.about).trim().to_owned());
        (named.collect(), look_ms)
    }

    fn sent(kind: Kind, about: &str, days: &str) -> Written {
        Written { kind, about: about.into(), days: days.into(), waits: false }
    }

    #[test]
    fn an_order_is_confirmed_once_with_its_days() {
        let order = placed(HOUR);
        assert_eq!(look(std::slice::from_ref(&order), &[], HOUR + 1), (vec![], Some(HOUR + 60_000)));
        let without_days = look(std::slice::from_ref(&order), &[], HOUR + 60_000);
        assert_eq!(without_days.0, ["ordered"], "it is told all the same");
        let facts = [order, promised(HOUR + 2, "2026-12-10")];
        assert_eq!(look(&facts, &[], HOUR + 3), (vec!["ordered".to_owned()], None));
        let written = [sent(Kind::Ordered, "", "1=2026-12-10")];
        assert_eq!(look(&facts, &written, HOUR + 4), (vec![], None));
        assert_eq!(look(&facts, &[], 80 * HOUR).0, Vec::<String>::new(), "old news is none");
    }

    #[test]
    fn a_payment_for_added_goods_is_asked_for_once() {
        let price = Some(LinePrice { sales_minor: 900, ..LinePrice::default() });
        let order = |line, adds| {
            let lines = vec![OrderLine { line, quantity: 1, price: price.clone(), ..OrderLine::default() }];
            Fact::OrderPlaced(OrderPlaced { order: Some(Order { lines, ..Order::default() }), adds })
        };
        let hold = Some(OrderHold { reason: HoldReason::Payment.into(), ..OrderHold::default() });
        let facts = [order(1, false), order(2, true), Fact::OrderHeld(OrderHeld { hold, ..OrderHeld::default() })];
        let facts: Vec<Told> = (0..).zip(facts).map(|(n, fact)| told("coordinator/1", HOUR + n, fact)).collect();
        let written = [sent(Kind::Ordered, "", ""), sent(Kind::Due, "900", "")];
        assert_eq!(look(&facts, &written[..1], HOUR + 5), (vec![], Some(HOUR + 1 + PATIENCE_MS)));
        assert_eq!(look(&facts, &written[..1], 2 * HOUR).0, ["due 900"]);
        assert_eq!(
            [look(&facts, &written, 2 * HOUR).0.len(), look(&facts[..2], &written[..1], 2 * HOUR).0.len()],
            [0, 0]
        );
    }

    #[test]
    fn a_later_day_is_told_once_it_stands() {
        let told = [sent(Kind::Ordered, "", "1=2026-12-10")];
        let minute = 60_000;
        let mut facts = vec![placed(HOUR), promised(HOUR, "2026-12-10"), promised(2 * HOUR, "2026-12-12")];
        assert_eq!(look(&facts, &told, 2 * HOUR + minute), (vec![], Some(2 * HOUR + 10 * minute)));
        assert_eq!(look(&facts, &told, 2 * HOUR + 10 * minute).0, ["late 1=2026-12-12"]);
        // It is back before anybody was told.
        facts.push(promised(2 * HOUR + 5 * minute, "2026-12-09"));
        assert_eq!(look(&facts, &told, 3 * HOUR), (vec![], None));
        // Nobody knows when, and then somebody does.
        facts.push(promised(4 * HOUR, ""));
        assert_eq!(look(&facts, &told, 5 * HOUR).0, ["late 1="]);
        let told = [told[0].clone(), sent(Kind::Late, "1=", "1=")];
        facts.push(promised(6 * HOUR, "2026-12-20"));
        assert_eq!(look(&facts, &told, 7 * HOUR).0, ["late 1=2026-12-20"]);
        let waiting = [told[0].clone(), Written { waits: true, ..told[1].clone() }];
        assert_eq!(look(&facts, &waiting, 7 * HOUR), (vec![], Some(7 * HOUR + minute)), "one after the other");
    }

    #[test]
    fn parcels_pickups_and_refunds_are_told_each_once() {
        let shipment = |id: &str| {
            let line = ShipmentLine { line: 1, quantity: 1, ..ShipmentLine::default() };
            Fact::ShipmentDispatched(ShipmentDispatched {
                shipment_id: id.into(),
                order_id: "O-1".into(),
                lines: vec![line],
                ..ShipmentDispatched::default()
            })
        };
        let staged = |id: &str| {
            Fact::PickupStaged(PickupStaged { pickup_id: id.into(), order_id: "O-1".into(), ..Default::default() })
        };
        let refund = |id: &str, minor, pays: &str| {
            Fact::RefundCommitted(RefundCommitted {
                refund_id: id.into(),
                amount: Some(Money { minor, currency_code: "GBP".into() }),
                pays_order_id: pays.into(),
                ..RefundCommitted::default()
            })
        };
        let closed = PickupClosed { pickup_id: "p-1".into(), ..PickupClosed::default() };
        let facts = [
            placed(HOUR),
            told("node/dc-1", HOUR + 1, shipment("s-1")),
            told("node/dc-1", HOUR + 2, shipment("s-2")),
            told("node/store-1", HOUR + 3, staged("p-1")),
            told("node/store-1", HOUR + 4, staged("p-2")),
            told("node/store-1", HOUR + 5, Fact::PickupClosed(closed)),
            told("coordinator/1", HOUR + 6, refund("r-1", 500, "")),
            told("coordinator/1", HOUR + 7, refund("r-2", 500, "O-2")),
            told("coordinator/1", HOUR + 8, refund("slow", 500, "")),
        ];
        let written = [sent(Kind::Ordered, "", ""), sent(Kind::Shipped, "dc-1 s-1", "")];
        let (messages, look_ms) = look(&facts, &written, 2 * HOUR);
        assert_eq!(messages, ["shipped dc-1 s-2", "ready store-1 p-2", "refunded refund r-1"]);
        assert_eq!(look_ms, Some(2 * HOUR + 300_000), "the provider has not paid yet");
    }

    #[test]
    fn nothing_is_told_of_a_time_when_messages_were_off() {
        let facts = [placed(HOUR), promised(HOUR, "2026-12-10")];
        for (since_ms, count) in [(None, 0), (Some(2 * HOUR), 0), (Some(HOUR), 1)] {
            let since = |_: Kind| since_ms;
            let terms = Terms {
                since_ms: &since,
                replaces: false,
                is_paid_back: &|_| true,
                backorders: &[],
                settles_ms: 0,
                now_ms: 3 * HOUR,
            };
            assert_eq!(due(&facts, &[], &terms).messages.len(), count, "{since_ms:?}");
        }
    }

    #[test]
    fn goods_that_are_sent_again_are_no_purchase() {
        let mut facts = vec![placed(HOUR), promised(HOUR, "2026-12-10")];
        let kinds = |facts: &[Told], written: &[Written], now_ms| {
            let terms = Terms {
                since_ms: &|_| Some(0),
                replaces: true,
                is_paid_back: &|_| true,
                backorders: &[],
                settles_ms: 0,
                now_ms,
            };
            due(facts, written, &terms).messages.iter().map(|one| one.kind).collect::<Vec<_>>()
        };
        assert_eq!(kinds(&facts, &[], HOUR + 1), [Kind::Replaced]);
        // An earlier release told of a purchase.
        assert_eq!(kinds(&facts, &[sent(Kind::Ordered, "", "1=2026-12-10")], HOUR + 1), []);
        facts.push(promised(2 * HOUR, "2026-12-12"));
        assert_eq!(kinds(&facts, &[sent(Kind::Replaced, "", "1=2026-12-10")], 3 * HOUR), [Kind::Late]);
    }

    #[test]
    fn a_refund_is_told_soon_after_it_is_paid_however_long_that_takes() {
        let refunded = |id: &str| {
            let amount = Some(Money { minor: 500, currency_code: "GBP".into() });
            let refund = RefundCommitted { refund_id: id.into(), amount, ..RefundCommitted::default() };
            [placed(HOUR), told("coordinator/1", 2 * HOUR, Fact::RefundCommitted(refund))]
        };
        let (written, week) = ([sent(Kind::Ordered, "", "")], 7 * 24 * HOUR);
        for (age_ms, wait_ms) in [(200, 1_000), (20_000, 5_000), (week, 300_000)] {
            let now_ms = 2 * HOUR + age_ms;
            assert_eq!(look(&refunded("slow"), &written, now_ms), (vec![], Some(now_ms + wait_ms)));
            assert_eq!(look(&refunded("paid"), &written, now_ms).0, ["refunded refund paid"]);
        }
    }

    #[test]
    fn a_preorder_whose_stock_slips_is_told_each_time() {
        let (facts, later) = ([placed(HOUR), promised(HOUR, "")], 30 * 24 * HOUR);
        let mut written = vec![sent(Kind::Ordered, "", "1=")];
        let expected =
            |day: &str| [Backorder { line: 1, first_day: "2027-01-10".into(), day: day.into(), since_ms: later }];
        assert_eq!(look_with(&expected("2027-02-01"), &facts, &written, later), (vec![], Some(later + 600_000)));
        for (day, is_told) in [
            ("2027-01-10", false),
            ("2027-01-05", false),
            ("2027-02-01", true),
            ("2027-02-01", false),
            ("2027-01-20", false),
            ("2027-03-01", true),
            // The purchase order is cancelled, and another one is placed.
            ("", true),
            ("", false),
            ("2027-02-15", true),
        ] {
            let about = format!("1= 1~{day}");
            let mails = if is_told { vec![format!("late {about}")] } else { Vec::new() };
            assert_eq!(look_with(&expected(day), &facts, &written, later + HOUR).0, mails, "{day}");
            written.extend(is_told.then(|| sent(Kind::Late, &about, &about)));
        }
        let arrived = [placed(HOUR), promised(HOUR, "2026-12-10")];
        let written = [sent(Kind::Ordered, "", "1=2026-12-10")];
        assert_eq!(look_with(&expected("2027-02-01"), &arrived, &written, later + HOUR), (vec![], None));
    }
}
