//! The kind of an invoice document: its type (UNTDID 1001), and its marks as a test or a copy.

use stockmesh_tables::Fault;

/// Types that are credit notes, by EN 16931.
const CREDIT_NOTES: [&str; 11] = ["81", "83", "261", "262", "296", "308", "381", "396", "420", "458", "532"];

/// The header fields that say what a document is.
pub(super) struct Marks {
    /// Empty: not stated.
    pub type_code: String,
    pub is_test: bool,
    pub is_copy: bool,
}

impl Marks {
    pub fn is_credit_note(&self) -> bool {
        CREDIT_NOTES.contains(&self.type_code.as_str())
    }

    /// Refuses a document that creates no debt.
    pub fn check_real(&self) -> Result<(), Fault> {
        if self.is_test {
            return Err(Fault::file("it is marked as a test (TestIndicator), and is not booked"));
        }
        if self.type_code == "325" {
            return Err(Fault::file("it is a pro forma invoice (type 325), and is not booked: wait for the invoice"));
        }
        Ok(())
    }

    /// Notes on everything that makes it other than a plain invoice or credit note.
    pub fn notes(&self) -> Vec<String> {
        let meaning = match self.type_code.as_str() {
            "" | "380" | "381" => None,
            "384" => Some("it corrects an earlier invoice: the books have both, until that one is credited"),
            "326" | "875" | "876" => Some("it is a partial invoice: the final one must not bill this part again"),
            "386" => Some("it asks for a prepayment: the final invoice must not bill this part again"),
            "389" | "261" => Some("the buyer issued it (self-billing): book it only if the buyer is you"),
            "393" | "396" => Some("it is factored: the money is owed to the factor, not to the supplier"),
            "395" => Some("it is for goods on consignment, which may not be owed yet"),
            "751" => Some("it is only a booking aid: the invoice itself is the PDF or the paper"),
            _ => Some("it is no plain invoice or credit note, and is booked like one"),
        };
        let kind = meaning.map(|meaning| format!("{meaning} (type {})", self.type_code));
        kind.into_iter().chain(self.is_copy.then(|| "it is marked as a copy".to_owned())).collect()
    }
}
