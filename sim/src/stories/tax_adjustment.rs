//! VAT was underdeclared. One person prepares the correction, and it counts only once another approves it.

use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_proto::feed::v1::{JournalApproved, JournalLine, JournalPrepared};

use super::Story;
use crate::chaos::stage::Ending;
use crate::chaos::{Broken, Stage};

/// The story.
pub(super) const STORY: Story =
    Story { name: "tax-adjustment", about: "0.15 more VAT is due than was charged", tell, ends: ENDS };

const ENDS: Ending = Ending { vat: &[("uk", 15)], units: &[] };

fn tell(stage: &mut Stage) -> Result<(), Broken> {
    let line =
        |account: &str, amount_minor| JournalLine { account: account.into(), amount_minor, ..Default::default() };
    let journal = JournalPrepared {
        journal_id: "j-1".into(),
        entity: "uk".into(),
        currency_code: "GBP".into(),
        date: stage.today(),
        reason: "VAT of o-1 was rounded by line, and is due by invoice".into(),
        lines: vec![line("Expenses:Other", 15), line("Liabilities:TaxPayable:GB", -15)],
        reverses_journal_id: String::new(),
    };
    stage.hand_in("ann", Document::JournalPrepared(journal))?;
    stage.books("the correction is prepared: nothing moves", &[])?;
    stage
        .hand_in("bob", Document::JournalApproved(JournalApproved { journal_id: "j-1".into(), note: String::new() }))?;
    stage.books(
        "it is approved by another person",
        &[("uk", "Expenses:Other", 15), ("uk", "Liabilities:TaxPayable:GB", -15)],
    )
}
