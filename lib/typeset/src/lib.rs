//! Business letters as PDF, in any script: a letterhead, address blocks, a table over several A4 pages, totals and notes.
//!
//! ```text
//!   Letter ── layout ──▶ lines and rules on pages ── write ──▶ PDF
//!               └─ fonts: shaping, direction, fallback, line breaks
//! ```
//!
//! Must not know: the meaning of a letter, or how its numbers and dates are formatted.

#![warn(missing_docs)]

mod fonts;
mod layout;
#[cfg(test)]
mod tests;
mod write;

pub use fonts::Fonts;

/// Why a letter can't be written.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// A character would print as an empty box.
    #[error("no installed font has the character {character} (U+{:04X}) of \"{text}\"", u32::from(*.character))]
    NoFont {
        /// The first such character.
        character: char,
        /// The beginning of its paragraph.
        text: String,
    },
    /// A font or the logo can't be embedded.
    #[error("the PDF can't be written: {0}")]
    Embedding(String),
}

/// A name with the lines below it.
#[derive(Clone, Debug, Default)]
pub struct Address {
    /// Small heading, such as "Deliver to".
    pub label: String,
    /// Printed in bold.
    pub name: String,
    /// Street, town, VAT number and the like.
    pub lines: Vec<String>,
}

/// A text with its label. It is left out if the text is blank.
#[derive(Clone, Debug)]
pub struct Labelled {
    label: String,
    text: String,
}

impl Labelled {
    /// The label may be empty.
    pub fn new(label: impl Into<String>, text: impl Into<String>) -> Self {
        Self { label: label.into(), text: text.into() }
    }
}

/// A column of the table, with its heading.
#[derive(Clone, Copy, Debug)]
pub enum Column {
    /// Takes the width that the others leave. A table has one.
    Wide(&'static str),
    /// As wide as its content, and aligned right.
    Figure(&'static str),
}

/// A cell of the table.
#[derive(Clone, Debug, Default)]
pub struct Cell {
    /// Its content.
    pub text: String,
    /// Small print below.
    pub note: String,
}

impl From<String> for Cell {
    fn from(text: String) -> Self {
        Self { text, note: String::new() }
    }
}

/// The content of a letter. Any text may have several lines, and a blank one takes no room.
#[derive(Clone, Debug, Default)]
pub struct Letter {
    /// Kind of document, in large type.
    pub title: String,
    /// A warning across the top of every page, such as "Draft".
    pub banner: String,
    /// A JPEG picture above the sender; empty: none.
    pub logo: Vec<u8>,
    /// The letterhead.
    pub sender: Address,
    /// Numbers and dates, below the title.
    pub facts: Vec<Labelled>,
    /// Two to a row.
    pub addresses: Vec<Address>,
    /// Their headings are repeated on each page of the table.
    pub columns: Vec<Column>,
    /// One cell for each column.
    pub rows: Vec<Vec<Cell>>,
    /// The last is printed in bold.
    pub totals: Vec<Labelled>,
    /// Paragraphs below the totals.
    pub notes: Vec<Labelled>,
    /// Beside each page's number.
    pub footer: String,
}

impl Letter {
    /// All texts but the table's headings.
    pub fn texts_mut(&mut self) -> impl Iterator<Item = &mut String> {
        let Self { title, banner, logo: _, sender, facts, addresses, columns: _, rows, totals, notes, footer } = self;
        let addresses = addresses
            .iter_mut()
            .chain([sender])
            .flat_map(|Address { label, name, lines }| lines.iter_mut().chain([label, name]));
        let labelled = [facts, totals, notes].into_iter().flatten().flat_map(|Labelled { label, text }| [label, text]);
        let cells = rows.iter_mut().flatten().flat_map(|Cell { text, note }| [text, note]);
        [title, banner, footer].into_iter().chain(addresses).chain(labelled).chain(cells)
    }

    /// The PDF file. It keeps the thread busy, and letters with the same [`Fonts`] are written one at a time.
    ///
    /// # Errors
    /// [`Error`].
    pub fn pdf(&self, fonts: &Fonts) -> Result<Vec<u8>, Error> {
        let mut typeface = fonts.lock();
        let pages = layout::pages(self, &mut typeface)?;
        match &mut *typeface {
            fonts::Typeface::Standard => Ok(write::standard(&pages)),
            fonts::Typeface::Installed(installed) => write::embedded(&pages, &self.logo, installed),
        }
    }
}
