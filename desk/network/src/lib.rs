//! The fulfilment network at the desk: routing rules, carriers, the sites' terms, and the page that shows them at work.
//!
//! Must not know: buying, the books, shops and partners.

pub mod carriers;
pub mod document;
pub mod moves;
pub mod overview;
pub mod routing;
pub mod sites;
pub mod why;
