//! Terms of an X12 850 that decide whether and when its goods may leave: the kind of order, its dates, and its rules for shortages.

use stockmesh_tables::Fault;
use stockmesh_types::BusinessDate;

use super::Handling;
use crate::x12::{Segment, day};

/// Kinds of order (BEG02) that ask for goods and nothing else.
const PLAIN: [&str; 9] = ["", "SA", "NE", "DS", "KN", "OS", "RE", "RL", "RO"];

/// The limit that a date puts on the shipment.
#[derive(Clone, Copy)]
enum Limit {
    NotBefore,
    CancelAfter,
    /// None that is obeyed: the date is only named.
    Wish,
}

/// Meaning of a date's qualifier (element 374).
fn meaning(qualifier: &str) -> Option<(Limit, &'static str)> {
    Some(match qualifier {
        "037" => (Limit::NotBefore, "ship not before"),
        "064" => (Limit::NotBefore, "deliver not before"),
        "001" => (Limit::CancelAfter, "cancel after"),
        "061" => (Limit::CancelAfter, "cancel if not delivered by"),
        "175" => (Limit::CancelAfter, "cancel if not shipped by"),
        "002" => (Limit::Wish, "delivery is requested for"),
        "010" => (Limit::Wish, "shipment is requested for"),
        "038" => (Limit::Wish, "ship no later than"),
        "063" => (Limit::Wish, "deliver no later than"),
        _ => return None,
    })
}

/// Reads the date whose qualifier is element `place`.
fn date(segment: &Segment, place: usize, handling: &mut Handling) -> Result<(), Fault> {
    let (id, qualifier) = (segment.id(), segment.at(place));
    // A DTM may give its day in its last element, after the code of the format.
    let at = if id == "DTM" && segment.at(2).is_empty() && segment.at(5) == "D8" { 6 } else { place + 1 };
    let Some((limit, words)) = meaning(qualifier) else {
        handling.note(format!("its date {id} {qualifier} is not read"));
        return Ok(());
    };
    let stated = match (day(segment, at), limit) {
        (Ok(stated), _) => stated,
        (Err(_), Limit::Wish) => {
            handling.note(format!("{words} {:?} ({id} {qualifier})", segment.at(at)));
            return Ok(());
        }
        (Err(fault), Limit::NotBefore | Limit::CancelAfter) => return Err(fault),
    };
    match limit {
        Limit::NotBefore => handling.not_before = handling.not_before.max(Some(stated)),
        Limit::CancelAfter => {
            handling.cancel_after = Some(handling.cancel_after.map_or(stated, |other: BusinessDate| other.min(stated)));
        }
        Limit::Wish => {}
    }
    handling.note(format!("{words} {stated} ({id} {qualifier})"));
    Ok(())
}

/// Refuses a document that orders no goods now.
fn kind(segment: &Segment, handling: &mut Handling) -> Result<(), Fault> {
    let why = match (segment.at(1), segment.at(2)) {
        ("00", "BK" | "BE" | "KA" | "KB") => "it is a blanket order, of which parts are called off later",
        ("00", "CF" | "IN") => "it confirms or copies an order that was sent another way: check that by hand",
        ("00", "CN") => "it orders goods on consignment, which are not sold yet",
        ("00", kind) => {
            if !PLAIN.contains(&kind) {
                handling
                    .note(format!("its kind of order, {kind} (BEG02), is not known, and is taken as a plain order"));
            }
            return Ok(());
        }
        _ => "it changes, repeats or cancels an order: do that by hand",
    };
    Err(segment.wrong(why))
}

/// Reads the terms of an order.
pub(super) fn terms(segments: &[Segment], handling: &mut Handling) -> Result<(), Fault> {
    for segment in segments {
        match segment.id() {
            "BEG" => kind(segment, handling)?,
            "DTM" => date(segment, 1, handling)?,
            "SCH" => date(segment, 5, handling)?,
            "CSH" if !matches!(segment.at(1), "" | "Y") => {
                let rule = segment.at(1);
                handling.note(format!("its rule for shortages, {rule} (CSH), is not read: missing goods follow later"));
            }
            "MSG" | "MTX" | "NTE" => handling.note("it has text for people (MSG, MTX or NTE): read it in the file"),
            _ => {}
        }
    }
    Ok(())
}
