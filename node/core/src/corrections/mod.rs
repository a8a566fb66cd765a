//! Stock corrections: the one place that decides who may change the value of stock.
//!
//! [`Effect`] states the effect of each command on units and their value. [`judge`] compares it with the caller's [`Standing`] and the
//! rules of the site, before the command runs:
//!
//! | effect | manager | associate or system | outsider |
//! |---|---|---|---|
//! | balanced by an order, sale, return or bill | yes | yes | yes |
//! | units are damaged or held, or go to a buyer or vendor | yes | yes | no |
//! | sellable units are lost or worthless | yes | some a day; others are [set aside](crate::command) until a manager decides | no |
//! | other units are written off; units become sellable | yes | some a day | no |
//! | a sale is voided | yes | some a day; a till, all | no |
//! | goods come without announcement | yes | up to a limit | up to a limit |
//! | decisions about units that are held in receiving | yes | no | buyers |
//! | a receipt is taken back | yes | some a day | buyers |
//! | opening stock, reviews, decisions about reported losses | yes | no | no |
//!
//! "Some a day" means up to [`Rules::correction_units`](crate::Rules::correction_units). Nobody decides about their own count or report, whatever
//! their role. A reported loss is never refused, because the lost units would then stay promised.
//!
//! Must not know: certificates, access to methods, commands that are replayed from a store or feed.

mod day;
mod effect;

use stockmesh_types::{PrincipalKind, Reason, Reject, StockKey};

use crate::command::{Command, free_of_reports};
use crate::draft::Draft;
use crate::effects::Context;
use crate::site::Condition;
use crate::standing::{Standing, gave_first_word};
use effect::{Effect, Units};

/// Refuses a command that its caller may not give. Losses that the caller may only report are set to wait for a manager.
///
/// # Errors
/// [`Reason::NotAllowed`] for an outsider, [`Reason::NeedsManager`] beyond an associate's authority, [`Reason::ReviewerCounted`] for stock that the
/// caller counted, [`Reason::ExceptionHolds`] for units that wait for a decision.
pub(crate) fn judge(context: &Context, command: &Command, draft: &mut Draft<'_>) -> Result<(), Reject> {
    if context.standing == Standing::Routine {
        return Ok(());
    }
    let effect = Effect::of(command, draft);
    match (context.standing, &effect) {
        (_, Effect::Balanced) => return Ok(()),
        (Standing::Buyer, Effect::Received | Effect::TakenBack(_)) => return Ok(()),
        (Standing::Outsider | Standing::Buyer, Effect::Unannounced(_)) => {}
        (Standing::Outsider | Standing::Buyer, _) => return Err(outsider(context)),
        _ => {}
    }
    if let Command::ReverseReceipt(reverse) = command {
        let (_, parts) = reverse.parts(draft)?;
        parts.iter().try_for_each(|part| counted_by_others(context, draft, &part.stock_key))?;
    }
    if let Some((stock_key, from)) = by_hand(command) {
        if matches!(effect, Effect::Lost(_) | Effect::WrittenOff(_) | Effect::Gained(_)) {
            counted_by_others(context, draft, stock_key)?;
        }
        if from == Some(Condition::Quarantined) {
            check_free(command, draft, stock_key)?;
        }
    }
    if matches!(context.standing, Standing::Manager | Standing::Owner) {
        return Ok(());
    }
    match effect {
        Effect::Balanced | Effect::Kept | Effect::Counted => Ok(()),
        Effect::Lost(units) => {
            if !day::book(context, draft, units) {
                draft.reporter = Some((&context.principal).into());
            }
            Ok(())
        }
        // A till has its own rules for voids, and reports what has happened.
        Effect::Unsold(_) if context.principal.kind == PrincipalKind::System => Ok(()),
        Effect::WrittenOff(units) | Effect::Gained(units) | Effect::Unsold(units) | Effect::TakenBack(units) => {
            if day::book(context, draft, units) {
                Ok(())
            } else {
                Err(beyond_the_day(context, draft, units))
            }
        }
        Effect::Unannounced(units) => {
            let limit = draft.state().rules().unannounced_units;
            if units <= limit {
                return Ok(());
            }
            let message = format!(
                "{units} units come that nobody announced, and {} may book {limit} of a receipt: check the quantity, receive them \
                 against their purchase order (`inbound receive`), or have a store manager do it",
                context.principal
            );
            Err(Reject::new(Reason::NeedsManager, message).field("lines"))
        }
        Effect::Received => {
            let what = "decide about units held in receiving";
            let message =
                format!("{} may not {what}: a buyer, a store manager or loss prevention does", context.principal);
            Err(Reject::new(Reason::NeedsManager, message))
        }
        Effect::Decided(what) => {
            let message = format!("{} may not {what}: a store manager or loss prevention does", context.principal);
            Err(Reject::new(Reason::NeedsManager, message))
        }
    }
}

fn outsider(context: &Context) -> Reject {
    let message = format!(
        "{} may not correct stock: it takes a person's certificate with a role at the site (associate, store-manager, \
         loss-prevention)",
        context.principal
    );
    Reject::new(Reason::NotAllowed, message)
}

fn beyond_the_day(context: &Context, draft: &Draft<'_>, units: Units) -> Reject {
    let limit = draft.state().rules().correction_units;
    let why = if units.serials {
        "units with serial numbers".to_owned()
    } else {
        let left = limit - day::booked(context, draft);
        format!("{} units: {left} are left of the {limit} that one person may correct on a day", units.count)
    };
    let message = format!(
        "{} may not correct {why}. Have a store manager or loss prevention do it, or count the stock",
        context.principal
    );
    Reject::new(Reason::NeedsManager, message)
}

/// For a manual correction, returns its stock key and the condition that the units leave.
fn by_hand(command: &Command) -> Option<(&StockKey, Option<Condition>)> {
    match command {
        Command::AdjustStock(adjust) => Some((&adjust.stock_key, None)),
        Command::MoveStock(moved) => Some((&moved.stock_key, Some(moved.from))),
        _ => None,
    }
}

/// Refuses manual moves of units that wait for a decision. A malformed request is refused later.
fn check_free(command: &Command, draft: &Draft<'_>, stock_key: &StockKey) -> Result<(), Reject> {
    let Command::MoveStock(moved) = command else { return Ok(()) };
    let asked = draft.ranged(&stock_key.item).and_then(|item| moved.quantity.clone().convert(item));
    asked.map_or(Ok(()), |asked| free_of_reports(draft, stock_key, asked.base))
}

/// Stops a person from adjusting away a difference that they counted, while the count is open.
fn counted_by_others(context: &Context, draft: &Draft<'_>, stock_key: &StockKey) -> Result<(), Reject> {
    for at in draft.state().site().lines_counting(stock_key) {
        let Some(line) = draft.site.count_lines.get(at) else { continue };
        if gave_first_word(&line.counters, context) {
            let message = format!(
                "{} counted {stock_key} in {count}, which is open: somebody else decides about it (`count review {count}`), or corrects \
                 the stock",
                context.principal,
                count = at.0
            );
            return Err(Reject::new(Reason::ReviewerCounted, message).field("stock_key"));
        }
    }
    Ok(())
}
