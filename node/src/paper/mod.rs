//! Paper: pick lists, packing slips and labels, as text, PDF and ZPL.
//!
//! A document is first laid out as pages of lines ([`Sheet`]), then rendered in a format.
//!
//! Must not know: stock; callers pass in the content.

mod sheet_pdf;
mod zpl;

use stockmesh_service::text::blanked;

pub use sheet_pdf::to_pdf;
pub use zpl::Label;

/// A document. Its title appears on every page.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sheet {
    /// Title.
    pub title: String,
    /// Lines of any length. Lines wider than the page are wrapped.
    pub lines: Vec<String>,
    /// Text of a barcode on the first page; empty: none.
    pub code: String,
}

impl Sheet {
    /// As plain text.
    #[must_use]
    pub fn to_text(&self) -> String {
        let title = blanked(&self.title);
        let mut text = format!("{title}\n{}\n", "=".repeat(title.chars().count()));
        for line in &self.lines {
            text.push_str(&blanked(line));
            text.push('\n');
        }
        text
    }
}
