//! Rules of the item master: products, their variants, and edits of their fields.
//!
//! Every value is text under a field's name, so forms, spreadsheets, previews and the history share one form. Reading order: [`FIELDS`],
//! [`Product`], [`edit()`], [`check`], [`differences`], [`awaited_owners`].
//! Must not know: other products. The desk checks the rules that span products.

mod edit;
mod fields;
mod product;
mod sizes;
#[cfg(test)]
mod tests;

pub use edit::{MAX_VARIANTS, awaited_owners, check, differences, edit, field_path};
pub use fields::{FIELDS, Field, Format, JOIN, Level, Owner, REMOVED, SKU, field};
pub use product::{Product, Status, Values, Variant, is_same_item, name_key};
pub use sizes::compare_option_values;

/// The media type of a picture, by its content; `None`: no JPEG, PNG, WebP or GIF. SVG is left out because it can hold script.
#[must_use]
pub fn picture_type(content: &[u8]) -> Option<&'static str> {
    match content {
        [0xFF, 0xD8, 0xFF, ..] => Some("image/jpeg"),
        [0x89, b'P', b'N', b'G', 0x0D, 0x0A, 0x1A, 0x0A, ..] => Some("image/png"),
        [b'R', b'I', b'F', b'F', _, _, _, _, b'W', b'E', b'B', b'P', ..] => Some("image/webp"),
        [b'G', b'I', b'F', b'8', b'7' | b'9', b'a', ..] => Some("image/gif"),
        _ => None,
    }
}
