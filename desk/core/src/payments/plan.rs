//! Plans an order's next payment commands and its exceptions, as a pure function of its claims, payments and earlier commands.
//!
//! The plan is recomputed after every fact and every answer. It compares totals with totals, so no command is planned twice.

use stockmesh_proto::convert::{WAIVER_PREFIX, money_text};
use stockmesh_types::{ExceptionCode, Terms};

use super::claims::{Claims, Grant};
use super::disputes::{self, Shares, Taken};
use super::forwards::{self, Rooms, forwarded_minor};
use super::ledger::{Command, Kind, Payment, Step, Verb};
use super::overpaid::{OVERPAID, overpaid_minor, returned_minor, shortfall};
use super::place::{Place, fades_ms};
use super::planned::{Plan, PlannedCommand, Problem};
use super::provider_refunds::{self, unassigned_minor};

/// How long an unneeded authorisation is kept, milliseconds. The lines that it is meant for may yet be added to the order.
const GRACE_MS: i64 = 15 * 60_000;
/// Payment kinds, in the order in which they are refunded.
pub(super) const REFUNDED_FIRST: [Kind; 5] = [Kind::Card, Kind::Terminal, Kind::Transfer, Kind::GiftCard, Kind::Cash];
/// The same order, followed by waived amounts, of which no money is refunded.
const SET_OFF_LAST: [Kind; 6] = [Kind::Card, Kind::Terminal, Kind::Transfer, Kind::GiftCard, Kind::Cash, Kind::Waived];
/// Prefix of the cause of a refund that lowers the price by a waived amount.
const OF_WAIVER: &str = "refund waived-";

/// Id of the refund that lowers a line's price by a waived amount. `key`: the command's key.
#[must_use]
pub fn waiver_refund(key: &str, line: u32) -> String {
    format!("{WAIVER_PREFIX}{key}-{line}")
}

struct Planner<'a> {
    commands: &'a [Command],
    places: Vec<Place<'a>>,
    now_ms: i64,
    /// Amount to be captured by now, including the amount that is refunded for cancelled goods.
    due_minor: i64,
    /// The same, for all goods that may still ship.
    most_minor: i64,
    /// Refunded overpayments, which pay for nothing.
    returned_minor: i64,
    plan: Plan,
}

/// Plans the next commands. `claims`: `None` while the order is unknown. `payments` and `commands` are the order's full lists, earliest first.
#[must_use]
pub fn plan(claims: Option<&Claims>, payments: &[Payment], commands: &[Command], now_ms: i64) -> Plan {
    let places = payments.iter().map(|payment| Place::of(payment, payments, commands, now_ms)).collect();
    let plan = Plan { wanted: Vec::new(), problems: Vec::new(), questions: Vec::new(), look_ms: i64::MAX };
    let returned_minor = returned_minor(commands);
    let mut planner = Planner { commands, places, now_ms, due_minor: 0, most_minor: 0, returned_minor, plan };
    planner.release_ended();
    let overtaken = disputes::overtaken(payments, commands);
    planner.plan.wanted.extend(overtaken.iter().map(|number| PlannedCommand::Withdraw { number: *number }));
    if let Some(claims) = claims {
        let cancelled = claims.grants.iter().filter(|grant| grant.cancelled);
        let given_minor: i64 = cancelled.map(|grant| planner.assigned_minor(&grant.cause)).sum();
        let kept = less_forwards(claims, commands);
        planner.due_minor = kept.due_minor() + given_minor;
        planner.most_minor = kept.most_minor() + given_minor;
        planner.capture();
        planner.release_rejected();
        let withheld_minor = planner.pay_back(&kept, payments);
        planner.lower_price(claims);
        let missing_minor = (planner.renew() - claims.awaited_minor() - withheld_minor).max(0);
        planner.release_unneeded(claims);
        planner.judge(claims, missing_minor, withheld_minor);
        planner.note_overpaid(claims, payments);
        planner.note_forwards(claims);
    }
    planner.note_problems(&overtaken);
    planner.note_next_look();
    planner.plan
}

/// Describes how a person refunds a payment by hand.
fn way_by_hand(payment: &Payment) -> String {
    let at = if payment.site.is_empty() { String::new() } else { format!(" at {}", payment.site) };
    match payment.kind {
        Kind::Cash => format!("in cash{at}"),
        Kind::Terminal => format!("by the card terminal{at}"),
        Kind::Transfer => "by bank transfer".to_owned(),
        Kind::GiftCard => "onto the gift card".to_owned(),
        Kind::Card | Kind::Account | Kind::Waived => "by hand".to_owned(),
    }
}

/// Subtracts credit that was forwarded back for cancelled goods or as a surplus, since it no longer pays for anything.
fn less_forwards(claims: &Claims, commands: &[Command]) -> Claims {
    let is_cancelled = |cause: &str| claims.grants.iter().any(|grant| grant.cancelled && grant.cause == cause);
    let gone_minor = forwarded_minor(commands, |command| command.cause == OVERPAID || is_cancelled(&command.cause));
    Claims { credit_minor: claims.credit_minor - gone_minor, ..claims.clone() }
}

impl Planner<'_> {
    fn taken_minor(&self) -> i64 {
        self.places.iter().map(|place| place.taken_minor).sum::<i64>() - self.returned_minor
    }

    fn captured_minor(&self) -> i64 {
        self.places.iter().map(|place| place.payment.amounts.captured_minor).sum::<i64>() - self.returned_minor
    }

    /// Amount that will be available when the goods ship.
    fn cover_minor(&self) -> i64 {
        let lasting = self.places.iter().filter(|place| !place.is_fading).map(|place| match place.payment.kind {
            Kind::Account => place.payment.amounts.authorised_minor,
            _ => place.free_minor,
        });
        self.taken_minor() + lasting.sum::<i64>()
    }

    fn void(&mut self, at: usize) {
        let place = &mut self.places[at];
        place.free_minor = 0;
        let payment_id = place.payment.payment_id.clone();
        self.plan.wanted.push(PlannedCommand::Void { payment_id });
    }

    /// Releases payments that someone gave up, and records authorisations that the provider ended.
    fn release_ended(&mut self) {
        for at in 0..self.places.len() {
            let place = &self.places[at];
            let is_over = place.payment.unwanted || place.has_ended(self.now_ms);
            if is_over && place.is_card() && place.free_minor > 0 && !place.is_capturing {
                self.void(at);
            }
        }
    }

    /// Captures the amount that is due and not yet captured. After a rejected capture, only a larger amount is tried.
    fn capture(&mut self) {
        let mut missing_minor = self.due_minor - self.taken_minor();
        let mut to_come_minor = self.most_minor - self.taken_minor();
        let now_ms = self.now_ms;
        for place in self.places.iter_mut().filter(|place| place.is_card() && !place.has_ended(now_ms)) {
            let is_ahead = missing_minor > 0 && place.payment.captures_ahead();
            let minor = if is_ahead { to_come_minor } else { missing_minor }.min(place.free_minor);
            if minor <= place.payment.amounts.rejected_minor {
                continue;
            }
            (missing_minor, to_come_minor) = (missing_minor - minor, to_come_minor - minor);
            let last = !place.payment.several_captures || to_come_minor <= 0;
            let left_minor = place.free_minor - minor;
            place.taken_minor += minor;
            (place.is_capturing, place.is_filling) = (true, true);
            (place.free_minor, place.rest_minor) = if last { (0, left_minor) } else { (left_minor, 0) };
            let payment_id = place.payment.payment_id.clone();
            self.plan.wanted.push(PlannedCommand::Capture { payment_id, minor, last });
        }
    }

    /// Releases authorisations whose capture was rejected, once no further goods can make the amount larger.
    fn release_rejected(&mut self) {
        let to_come_minor = self.most_minor - self.taken_minor();
        for at in 0..self.places.len() {
            let place = &self.places[at];
            let is_final = place.free_minor.min(to_come_minor) <= place.payment.amounts.rejected_minor;
            if place.is_rejected() && is_final && place.free_minor > 0 && !place.is_capturing {
                self.void(at);
            }
        }
    }

    fn assigned_minor(&self, cause: &str) -> i64 {
        let refunds = self.commands.iter().filter(|command| command.verb == Verb::Refund && command.cause == cause);
        refunds.map(|command| command.amount_minor).sum()
    }

    /// A restored desk may have paid a refund that it would now withhold. A refund of 0 pays nothing, and makes the provider name that one.
    fn look_for_lost_refund(&mut self, cause: &str) {
        for Place { payment, .. } in self.places.iter().filter(|place| place.is_card()) {
            let is_asked =
                |one: &Command| one.verb == Verb::Refund && one.cause == cause && one.payment_id == payment.payment_id;
            if payment.amounts.refundable_minor() > 0 && !self.commands.iter().any(is_asked) {
                let (payment_id, cause) = (payment.payment_id.clone(), cause.to_owned());
                self.plan.wanted.push(PlannedCommand::Refund { payment_id, minor: 0, cause, by_hand: false });
            }
        }
    }

    /// Takes the part of an amount owed that disputes and refunds at the provider settle or hold up.
    fn leave_to_disputes(&mut self, shares: &mut Shares<'_>, cause: &str, rest_minor: &mut i64) {
        let Taken { settled, problems, questions } = shares.take(cause, rest_minor);
        self.plan.wanted.extend(settled);
        self.plan.problems.extend(problems);
        self.plan.questions.extend(questions);
    }

    /// Pays refunds that were committed, as far as payments hold money for them. The rest goes to orders whose goods paid for this one.
    /// Returns the amount that is withheld instead, because the customer owes as much for this order.
    fn pay_back(&mut self, claims: &Claims, payments: &[Payment]) -> i64 {
        // A card that its customer has yet to confirm holds no refund up.
        let asked = self.places.iter().filter(|place| place.is_asked).map(|place| place.payment.amounts.asked_minor);
        let debt_minor = (self.due_minor - self.cover_minor() - asked.sum::<i64>() - claims.awaited_minor()).max(0);
        let mut withheld_minor = 0;
        // Cancelled goods whose price was never paid need no refund.
        let mut beyond_minor = (self.captured_minor() + claims.unused_credit_minor() - self.due_minor).max(0);
        let is_settled = self.commands.iter().all(|command| command.step != Step::Waiting)
            && self.plan.wanted.is_empty()
            && self.places.iter().all(|place| place.payment.kind != Kind::Account)
            // A rejected amount is captured with the next parcel, and can be refunded then.
            && !self.places.iter().any(|place| place.is_rejected() && place.free_minor > 0);
        let (mut rooms, mut forwards) = (Rooms::of(claims, self.commands), Vec::new());
        let mut shares = Shares::of(payments, self.commands);
        for grant in &claims.grants {
            let Grant { cause, amount_minor, cancelled, credited_minor } = grant;
            let forwarded_minor = forwarded_minor(self.commands, |command| command.cause == *cause);
            let mut rest_minor = amount_minor - credited_minor - self.assigned_minor(cause) - forwarded_minor;
            if *cancelled {
                rest_minor = rest_minor.min(beyond_minor);
                beyond_minor -= rest_minor.max(0);
            } else if !cause.starts_with(OF_WAIVER) {
                let minor = rest_minor.clamp(0, debt_minor - withheld_minor);
                (rest_minor, withheld_minor) = (rest_minor - minor, withheld_minor + minor);
                if minor > 0 && rest_minor == 0 {
                    self.look_for_lost_refund(cause);
                }
            }
            // Two commands would both take the lost refund for theirs.
            let is_looking = |one: &Command| (one.verb, one.step, one.amount_minor) == (Verb::Refund, Step::Waiting, 0);
            if self.commands.iter().any(|one| is_looking(one) && one.cause == *cause) {
                continue;
            }
            if !cause.starts_with(OF_WAIVER) {
                self.leave_to_disputes(&mut shares, cause, &mut rest_minor);
            }
            let kinds: &[Kind] = if cause.starts_with(OF_WAIVER) { &[Kind::Waived] } else { &SET_OFF_LAST };
            'places: for kind in kinds {
                for place in self.places.iter_mut().filter(|place| place.payment.kind == *kind) {
                    let room_minor = place.payment.amounts.refundable_minor() - place.refunding_minor;
                    let minor = rest_minor.min(room_minor);
                    if minor > 0 {
                        place.refunding_minor += minor;
                        rest_minor -= minor;
                        let (payment_id, cause) = (place.payment.payment_id.clone(), cause.clone());
                        let by_hand = *kind != Kind::Card;
                        self.plan.wanted.push(if *kind == Kind::Waived {
                            PlannedCommand::SetOff { payment_id, minor, cause }
                        } else {
                            PlannedCommand::Refund { payment_id, minor, cause, by_hand }
                        });
                    }
                    // The rest waits for this card: a desk that was restored may have refunded it there already.
                    if place.is_filling {
                        break 'places;
                    }
                }
            }
            if !cause.starts_with(OF_WAIVER) {
                forwards.extend(rooms.forward(cause, &mut rest_minor));
            }
            if rest_minor > 0 && is_settled {
                let amount = money_text(rest_minor, &claims.currency_code);
                let description = format!("{amount} of {cause} are more than the payments hold: pay it in another way");
                let (code, about) = (ExceptionCode::RefundNotPaid, cause.clone());
                self.plan.problems.push(Problem { code, about, description });
            }
        }
        if is_settled && self.plan.wanted.is_empty() {
            self.note_cancelled(claims, beyond_minor - overpaid_minor(claims, payments, self.commands));
        }
        // The rest is known once the provider has answered: after a restore it may name another amount.
        if is_settled && self.plan.wanted.is_empty() {
            self.plan.wanted = forwards;
        }
        withheld_minor
    }

    /// Raises an exception for cancelled goods that were paid, and whose refund nobody has granted. `held_minor`: what payments hold for them.
    fn note_cancelled(&mut self, claims: &Claims, held_minor: i64) {
        let granted: i64 = claims.grants.iter().filter(|grant| grant.cancelled).map(|grant| grant.amount_minor).sum();
        let minor = held_minor.min(claims.account.cancelled_minor - granted);
        if claims.terms == Terms::Prepaid && minor > 0 {
            // Payments are refunded first, and the rest is only set off against waivers.
            let paid = self.places.iter().filter(|place| place.payment.kind != Kind::Waived);
            let paid_minor: i64 =
                paid.map(|place| place.payment.amounts.refundable_minor() - place.refunding_minor).sum();
            let has_waiver = self.places.iter().any(|place| place.payment.kind == Kind::Waived);
            let paid_out_minor = if has_waiver { minor.min(paid_minor) } else { minor };
            let description = if paid_out_minor > 0 {
                format!("{} for cancelled items is to refund", money_text(paid_out_minor, &claims.currency_code))
            } else {
                "the price of the cancelled items was waived: confirm their refund, which pays nothing out".to_owned()
            };
            let (code, about) = (ExceptionCode::RefundNotPaid, "cancelled items".to_owned());
            self.plan.problems.push(Problem { code, about, description });
        }
    }

    /// Handles forwards that wait for a person, or were waiting for goods.
    fn note_forwards(&mut self, claims: &Claims) {
        let waiting = self.commands.iter().filter(|one| (one.verb, one.step) == (Verb::Forward, Step::ByHand));
        for command in waiting {
            let amount = money_text(command.amount_minor, &claims.currency_code);
            let (code, about) = (ExceptionCode::RefundNotPaid, format!("command {}", command.number));
            match forwards::waits_for(claims, command, &amount) {
                Some(description) => self.plan.problems.push(Problem { code, about, description }),
                None => self.plan.wanted.push(PlannedCommand::LetGo { number: command.number }),
            }
        }
    }

    /// Once the goods have shipped, books the waived part of their price as an allowance at the coordinator. Every service then has the same price,
    /// and a return refunds no more than that.
    fn lower_price(&mut self, claims: &Claims) {
        if claims.is_open || claims.shipment.is_empty() {
            return;
        }
        for place in self.places.iter().filter(|place| place.payment.kind == Kind::Waived) {
            let payment_id = &place.payment.payment_id;
            let mut allowed = self.commands.iter().filter(|command| command.verb == Verb::Allow);
            let minor = place.payment.amounts.refundable_minor() - place.refunding_minor;
            if minor > 0 && allowed.all(|command| command.payment_id != *payment_id) {
                self.plan.wanted.push(PlannedCommand::Allow { payment_id: payment_id.clone(), minor });
            }
        }
    }

    /// Re-authorises the amount that unshipped goods lack. Returns the amount still missing, minor units.
    fn renew(&mut self) -> i64 {
        let coming = self.places.iter().map(|place| match (place.is_asked, place.is_renewable()) {
            (true, _) => place.payment.amounts.asked_minor,
            // Its turn comes once the provider has released it.
            (false, true) => place.rest_minor,
            (false, false) => 0,
        });
        let mut missing_minor = self.most_minor - self.cover_minor() - coming.sum::<i64>();
        for place in self.places.iter().filter(|place| place.is_renewable()) {
            let fading_minor = if place.is_fading { place.free_minor } else { 0 };
            let gone_minor = place.payment.amounts.voided_minor + fading_minor;
            let minor = missing_minor.min(gone_minor - place.renewed_minor);
            // The capture of a renewal would be rejected too, without end.
            if minor > place.payment.amounts.rejected_minor {
                missing_minor -= minor;
                let payment_id = place.payment.payment_id.clone();
                self.plan.wanted.push(PlannedCommand::Renew { payment_id, minor });
            }
        }
        missing_minor
    }

    /// Releases authorisations that nothing needs: the order was cancelled, or another payment took their place.
    fn release_unneeded(&mut self, claims: &Claims) {
        let free: i64 = self.places.iter().map(|place| place.free_minor).sum();
        let mut surplus_minor = self.taken_minor() + free - self.most_minor;
        // An authorisation that ends soon is no reason to release one that lasts.
        let mut lasting_minor = self.cover_minor() - self.most_minor;
        for at in 0..self.places.len() {
            let Place { payment, free_minor, is_capturing, is_fading, renewed_minor, .. } = self.places[at];
            let most_minor = if is_fading { surplus_minor } else { surplus_minor.min(lasting_minor) };
            if payment.kind != Kind::Card || is_capturing || free_minor == 0 || free_minor > most_minor {
                continue;
            }
            let until_ms = payment.created_ms + GRACE_MS;
            if renewed_minor > 0 || claims.account.cancelled_minor >= free_minor || until_ms <= self.now_ms {
                surplus_minor -= free_minor;
                lasting_minor -= if is_fading { 0 } else { free_minor };
                self.void(at);
            } else {
                self.plan.look_ms = self.plan.look_ms.min(until_ms);
            }
        }
    }

    /// Whether an amount is due that no payment covers, and no payment was added recently. Causes: goods were added or exchanged for dearer goods, or
    /// a payment was forgotten.
    fn is_left_unpaid(&mut self, claims: &Claims) -> bool {
        let latest_ms = self.places.iter().map(|place| place.payment.created_ms).max();
        // No payment is on its way for an order that somebody released before payments covered it.
        let was_covered = latest_ms.is_some() && self.commands.iter().any(|command| command.verb == Verb::Lift);
        let is_released_unpaid = claims.payment_let_go_ms > 0 && !was_covered;
        let until_ms = if is_released_unpaid { 0 } else { latest_ms.unwrap_or(claims.placed_ms) + GRACE_MS };
        if self.due_minor <= self.cover_minor() + claims.awaited_minor() {
            return false;
        }
        if until_ms > self.now_ms {
            self.plan.look_ms = self.plan.look_ms.min(until_ms);
        }
        until_ms <= self.now_ms
    }

    /// Whether a payment added after `time_ms` is lost.
    fn is_lost_since(&self, time_ms: i64) -> bool {
        self.places.iter().any(|place| place.payment.created_ms > time_ms && place.is_lost())
    }

    /// Raises an exception when payments hold more than the order costs and no command is planned or in flight.
    fn note_overpaid(&mut self, claims: &Claims, payments: &[Payment]) {
        let is_settled =
            self.plan.wanted.is_empty() && self.commands.iter().all(|command| command.step != Step::Waiting);
        if !is_settled {
            return;
        }
        let mut minor = overpaid_minor(claims, payments, self.commands);
        self.leave_to_disputes(&mut Shares::of(payments, self.commands), OVERPAID, &mut minor);
        if minor <= 0 {
            return;
        }
        if let Some(refund) = shortfall(claims, payments, self.commands, minor) {
            self.plan.wanted.push(refund);
        } else {
            let amount = money_text(minor, &claims.currency_code);
            let description = format!("the customer paid {amount} more than the order costs: pay it back");
            self.plan.problems.push(Problem { code: ExceptionCode::Overpaid, about: String::new(), description });
        }
    }

    /// Holds an order that lost its payment or outgrew it, and lifts the hold once the order is covered.
    fn judge(&mut self, claims: &Claims, missing_minor: i64, withheld_minor: i64) {
        let mut holds = self.commands.iter().filter(|command| matches!(command.verb, Verb::Hold | Verb::Lift));
        let last = holds.next_back();
        let held = last.filter(|command| command.verb == Verb::Hold);
        let is_lost = self.places.iter().any(Place::is_lost);
        let gone_minor: i64 = self.places.iter().map(|place| unassigned_minor(place.payment, self.commands)).sum();
        let cover_minor = self.cover_minor() + withheld_minor - gone_minor;
        let lacking_minor = if gone_minor > 0 { self.most_minor - cover_minor } else { missing_minor };
        let uncovered =
            |minor| format!("{} of the order are not covered by a payment", money_text(minor, &claims.currency_code));
        // Somebody may have let the order go unpaid. It is held again for what was lost since.
        let is_news = held.is_none_or(|held| {
            lacking_minor > held.amount_minor || self.is_lost_since(claims.payment_let_go_ms.max(held.created_ms))
        });
        let has_cause = is_lost || gone_minor > 0 || claims.rise.open_minor > 0;
        if lacking_minor > 0 && has_cause && claims.is_open && claims.payment_hold.is_none() && is_news {
            self.plan.wanted.push(PlannedCommand::Hold { note: uncovered(lacking_minor), minor: lacking_minor });
        }
        if missing_minor > 0 && (is_lost || self.is_left_unpaid(claims)) {
            let mut description = uncovered(missing_minor);
            if self.places.iter().any(|place| place.payment.awaits_waiver()) {
                description += "; a second person decides whether to waive it";
            }
            if let Some(held) = held.filter(|held| !held.trouble.is_empty()) {
                description = format!("{description}; {}", held.trouble);
            }
            let (code, about) = (ExceptionCode::PaymentMissing, String::new());
            self.plan.problems.push(Problem { code, about, description });
            return;
        }
        let is_paid = claims.terms != Terms::Prepaid || self.captured_minor() + withheld_minor >= self.due_minor;
        let is_covered = is_paid && cover_minor >= self.most_minor;
        // A hold that a person placed is theirs to lift.
        let is_ours = |by: &String| by.is_empty() || by.starts_with("desk/") || by.starts_with("insecure/");
        let risen_minor = claims.rise.total_minor;
        let is_lifted = last.is_some_and(|command| (command.verb, command.amount_minor) == (Verb::Lift, risen_minor));
        if is_covered && claims.payment_hold.as_ref().is_some_and(is_ours) && !is_lifted {
            self.plan.wanted.push(PlannedCommand::Lift { risen_minor });
        }
    }

    /// Raises exceptions for disputes and for refunds that wait for a person.
    fn note_problems(&mut self, withdrawn: &[u64]) {
        for command in self.commands.iter().filter(|one| one.verb == Verb::Refund && !withdrawn.contains(&one.number)) {
            let Command { number, cause, amount_minor, trouble, .. } = command;
            let payment =
                self.places.iter().map(|place| place.payment).find(|one| one.payment_id == command.payment_id);
            let amount = money_text(*amount_minor, payment.map_or("", |payment| &payment.currency_code));
            let (way, confirm) = (payment.map(way_by_hand).unwrap_or_default(), forwards::confirm(*number));
            let description = match command.step {
                Step::Waiting | Step::Done => continue,
                Step::ByHand => format!("{amount} of {cause} are paid {way}: {confirm}"),
                Step::Refused => format!(
                    "{amount} of {cause} were refused ({trouble}): repeat command {number}, or pay by hand and confirm it"
                ),
            };
            let (code, about) = (ExceptionCode::RefundNotPaid, format!("command {number}"));
            self.plan.problems.push(Problem { code, about, description });
        }
        self.plan.problems.extend(self.places.iter().flat_map(|place| disputes::problems(place.payment)));
        let refunded = self.places.iter().filter_map(|place| provider_refunds::problem(place.payment, self.commands));
        self.plan.problems.extend(refunded);
    }

    fn note_next_look(&mut self) {
        let open = self.places.iter().filter(|place| place.free_minor > 0 && place.payment.expires_ms > 0);
        let times = open.flat_map(|place| [fades_ms(place.payment), place.payment.expires_ms]);
        let next = times.filter(|time| *time > self.now_ms).min();
        self.plan.look_ms = self.plan.look_ms.min(next.unwrap_or(i64::MAX));
    }
}
