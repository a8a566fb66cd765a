//! Rules of managing promotions: plans, states and codes. `stockmesh_pricing::promotions` applies them to baskets.

pub mod demand;
pub mod margin;
#[cfg(test)]
mod tests;

use std::ops::Range;

use stockmesh_office_proto::v1::{
    AddDiscountCodesRequest, PromotionAction as Action, PromotionPlan, PromotionState as State,
};
use stockmesh_pricing::promotions::{Rule, normal_code};
use stockmesh_proto::convert::MAX_AMOUNT_MINOR;
use stockmesh_proto::desk::v1::Promotion;
use stockmesh_types::{BusinessDate, MAX_QUANTITY, OrderId, Reason, Reject, RequestId, invalid};

/// Random codes in one request.
pub const MAX_BATCH: u32 = 100_000;
/// Highest expected uplift.
pub const MAX_UPLIFT_PERCENT: i64 = 2_000;
/// Letters and digits without 0, 1, I and O, which people confuse.
const ALPHABET: &[u8; 32] = b"23456789ABCDEFGHJKLMNPQRSTUVWXYZ";

/// Checks a plan, and compiles its rule.
pub fn check_plan(plan: &PromotionPlan) -> Result<Rule, Reject> {
    let missing = || Reject::new(Reason::MissingField, "give the promotion's rule").field("rule");
    let rule = Rule::read(plan.rule.as_ref().ok_or_else(missing)?).map_err(|reject| reject.within("rule"))?;
    OrderId::new(rule.id()).map_err(|reject| reject.field("rule.promotion_id"))?;
    for (field, value, most) in [
        ("budget_minor", plan.budget_minor, MAX_AMOUNT_MINOR),
        ("max_uses", plan.max_uses, MAX_QUANTITY),
        ("max_uses_per_customer", plan.max_uses_per_customer, MAX_QUANTITY),
        ("expected_uplift_percent", plan.expected_uplift_percent.into(), MAX_UPLIFT_PERCENT),
    ] {
        if !(0..=most).contains(&value) {
            return Err(invalid(field, format!("{value} is not from 0 to {most}")));
        }
    }
    if plan.budget_minor > 0 && rule.terms().currency_code.is_empty() {
        return Err(invalid("rule.currency_code", "a budget needs a currency"));
    }
    Ok(rule)
}

/// A rule's days since 1970-01-01. Open ends are `i64::MIN` and `i64::MAX`.
#[must_use]
pub fn days_of(rule: &Promotion) -> Range<i64> {
    let first = BusinessDate::parse(&rule.from_date).map_or(i64::MIN, BusinessDate::days);
    first..BusinessDate::parse(&rule.until_date).map_or(i64::MAX, |last| last.days() + 1)
}

/// Whether a new plan has the old one's terms, on no other days and within no wider limits. It then needs no margin check.
#[must_use]
pub fn stays_within(old: &PromotionPlan, new: &PromotionPlan) -> bool {
    let (Some(before), Some(after)) = (&old.rule, &new.rule) else { return false };
    let limits = |plan: &PromotionPlan| {
        [plan.budget_minor, plan.max_uses, plan.max_uses_per_customer]
            .map(|most| if most == 0 { i64::MAX } else { most })
    };
    let terms = |rule: &Promotion| Promotion {
        name: String::new(),
        from_date: String::new(),
        until_date: String::new(),
        ..rule.clone()
    };
    terms(before) == terms(after)
        && days_of(before).start <= days_of(after).start
        && days_of(after).end <= days_of(before).end
        && limits(new).into_iter().zip(limits(old)).all(|(new, old)| new <= old)
}

/// The state of a promotion that people have left at a stage.
#[must_use]
pub fn state_at(stage: State, period_ms: Range<i64>, now_ms: i64) -> State {
    match stage {
        State::Running | State::Paused if now_ms >= period_ms.end => State::Ended,
        State::Running if now_ms < period_ms.start => State::Scheduled,
        _ => stage,
    }
}

/// Refuses a step that a state does not allow.
#[must_use]
pub fn wrong_state(state: State) -> Reject {
    let message = match state {
        State::Unspecified | State::Draft | State::Waiting => "the promotion has not started",
        State::Scheduled | State::Running | State::Paused => "the promotion has started already",
        State::Ended => "the promotion has ended: make a copy to run it again",
    };
    Reject::new(Reason::PromotionState, message).field("promotion_id")
}

/// The state after a step (`None`: deleted), and the step's name in the audit log. A draft is refused a start, because that needs the margin check.
pub fn after(state: State, action: Action) -> Result<(Option<State>, &'static str), Reject> {
    use State::{Draft, Ended, Paused, Running, Scheduled, Waiting};
    Ok(match (action, state) {
        (Action::Unspecified, _) => return Err(Reject::new(Reason::MissingField, "name the action").field("action")),
        (Action::Pause, Scheduled | Running | Paused) => (Some(Paused), "promotion.paused"),
        (Action::Resume, Paused) => (Some(Running), "promotion.resumed"),
        (Action::Resume, Scheduled | Running) => (Some(state), "promotion.resumed"),
        (Action::End, Scheduled | Running | Paused | Ended) => (Some(Ended), "promotion.ended"),
        (Action::Withdraw, _) => (Some(if state == Waiting { Draft } else { state }), "promotion.withdrawn"),
        (Action::Delete, Draft | Waiting) => (None, "promotion.deleted"),
        _ => return Err(wrong_state(state)),
    })
}

/// Checks a request for codes, and returns its code or prefix as it is stored.
pub fn check_codes(request: &AddDiscountCodesRequest) -> Result<String, Reject> {
    RequestId::new(&request.request_id).map_err(|reject| reject.field("request_id"))?;
    let (text, lengths) = (normal_code(&request.code), if request.count == 0 { 3..=32 } else { 0..=20 });
    let is_plain = request.code.chars().all(|letter| letter.is_ascii_alphanumeric() || matches!(letter, ' ' | '-'));
    if !is_plain || !lengths.contains(&text.len()) {
        Err(invalid("code", format!("use {} to {} digits and letters from A to Z", lengths.start(), lengths.end())))
    } else if request.count > MAX_BATCH {
        Err(invalid("count", format!("at most {MAX_BATCH} codes are made at once")))
    } else if !(0..=MAX_QUANTITY).contains(&request.max_uses) {
        Err(invalid("max_uses", format!("a code has 1 to {MAX_QUANTITY} uses, or 0 for no limit")))
    } else {
        Ok(text)
    }
}

/// A code with 60 random bits: among a million codes, one guess in a million million is right.
#[must_use]
pub fn random_code(prefix: &str, random: [u8; 12]) -> String {
    prefix.chars().chain(random.map(|byte| char::from(ALPHABET[usize::from(byte) % ALPHABET.len()]))).collect()
}
