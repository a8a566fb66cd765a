//! Reads tables and documents as people save them, in the same way for every importer.
//!
//! Spreadsheets, banks and people write the same table in many ways: encodings, separators, titles above the heading, totals below it, `1.200,50` or
//! `1,200.50`. Every variant gives the same result, or is refused with line and column. If a text is ambiguous, the rest of its file may settle the
//! meaning. Otherwise the text is refused, and the error names both meanings.
//!
//! ```text
//!   bytes -- decode --> text -- grid --> cells -- heading, table --> Table -- row --> typed values
//!         -- workbook ------------------/                                 \-> Faults: all at once
//!         -- decode --> text -- document --> JSON or TOML
//! ```
//!
//! [`Columns`] reads a table of fixed headings. [`Schema`] reads one that other systems write too, under headings of their own.
//! [`Unmapped`] leaves the meaning of each column to the caller.
//!
//! Must not know: the meaning of rows, the file system, services.

#![warn(missing_docs)]

pub mod again;
mod allowance;
mod archive;
mod bad_rows;
mod date;
mod decode;
mod document;
mod fault;
mod grid;
mod heading;
mod marked;
mod near;
mod number;
mod qualifier;
mod row;
mod schema;
mod size;
mod spellings;
mod table;
pub mod typed;
mod unmapped;
mod workbook;

pub use allowance::Allowance;
pub use bad_rows::BAD_ROWS_BEGIN;
pub use date::DateOrder;
pub use decode::{Decoded, Guess, decode, text};
pub use document::{CountryCode, Day, Documents, document, documents, whole};
pub use fault::{Fault, Faults};
pub use marked::{csv_field, from_csv};
pub use qualifier::Qualifier;
pub use row::Row;
pub use schema::{Choices, Field, Matched, Schema};
pub use spellings::Spellings;
pub use table::{Columns, Layout, Opened, Table};
pub use unmapped::Unmapped;
