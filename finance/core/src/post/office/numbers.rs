//! Resumes the numbering of invoices and manual journals after a restore that lost some of these documents. Each series continues after the last
//! number that was issued.

use stockmesh_proto::feed::v1::NumbersContinued;
use stockmesh_types::{LegalEntity, Reason, Reject};

use super::handed::Offered;
use crate::records::{bill_series_key, credit_note_series_key, journal_series_key};
use crate::settings::practice::CUSTOMER_ACCOUNTS;
use crate::tables::{Documents, Posted};

/// Most numbers that one restore may skip, so that a typo is refused instead of shifting the series for ever.
const MAX_PASSED_OVER: u64 = 10_000_000;

pub(super) fn numbers_continued<B: Documents>(books: &mut B, fact: &NumbersContinued) -> Posted<Offered, B> {
    let NumbersContinued { entity, last_invoice, last_journal } = fact;
    let entity = LegalEntity::new(entity).map_err(|reject| reject.field("entity"))?;
    // One number stands for the highest invoice and the highest credit note.
    let last_credit_note = if books.settings().practice >= CUSTOMER_ACCOUNTS { *last_invoice } else { 0 };
    let series = [
        (bill_series_key(&entity), *last_invoice, "last_invoice"),
        (credit_note_series_key(&entity), last_credit_note, "last_invoice"),
        (journal_series_key(&entity), *last_journal, "last_journal"),
    ];
    let mut moved = Vec::new();
    for (key, last, field) in series {
        let known = books.last_number(&key)?;
        if last > known.saturating_add(MAX_PASSED_OVER) {
            let message =
                format!("{last} is more than {MAX_PASSED_OVER} numbers beyond {known}, the last in the books");
            return Err(Reject::new(Reason::InvalidValue, message).field(field).into());
        }
        if last > known {
            moved.push((key, last));
        }
    }
    for (key, last) in moved {
        books.continue_behind(key, last);
    }
    Ok(Offered::Taken)
}
