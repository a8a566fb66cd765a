//! Paper: pick lists, packing slips and labels, as text, PDF and ZPL.
//!
//! Lists are laid out as pages of lines ([`Sheet`]), and labels on a [`Canvas`].
//!
//! Must not know: stock; callers pass in the content.

mod canvas;
mod labels;
pub mod printers;
pub mod roll;
mod sheet_pdf;
mod slip;

use stockmesh_service::text::blanked;

pub use canvas::Canvas;
pub use labels::{Label, bag_label};
pub use sheet_pdf::to_pdf;
pub use slip::Slip;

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
