//! English.

use stockmesh_types::Reason;

use super::Texts;
use super::money::Form;

/// The texts.
pub static TEXTS: Texts = Texts {
    tag: "en-GB",
    own_name: "English",
    months: "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec",
    date: "{day} {month}",
    form: Form { group: ',', point: '.', behind: false, signs: &[("GBP", "£"), ("EUR", "€"), ("USD", "US$")] },
    reasons: &[],
    refusals: &[
        (Reason::NeedsManager, "This needs a store manager"),
        (Reason::ReviewerCounted, "Another person must decide this"),
        (Reason::UnknownCount, "This count is finished"),
        (Reason::CountState, "Somebody else has finished or reviewed this count"),
        (Reason::CountIncomplete, "Some items are not counted yet: open the count again"),
        (Reason::AlreadyInCount, "An open count has some of these goods already"),
        (Reason::InboundClosed, "This delivery is closed, or is not expected here"),
        (Reason::RevisionChanged, "This has changed meanwhile: load the page again"),
        (Reason::UnknownException, "Somebody has decided this already"),
        (Reason::ExceedsReturnable, "These goods were returned already, or were not in this purchase"),
        (Reason::UnknownNode, "No site has this name"),
        (Reason::GiftCardShort, "The gift card has less than that now: remove its payment"),
        (Reason::GiftCardBlocked, "This gift card is blocked: use another tender"),
        (Reason::GiftCardSpent, "A gift card from this sale has been used: return the goods instead"),
        (Reason::GiftCardsOffline, "Gift cards need the link to the office: try again, or use another tender"),
        (Reason::RecipientMissing, "The customer's address has not reached this site yet: try again in a moment"),
        (Reason::UnknownBin, "There is no such bin here"),
        (Reason::UnknownScan, "Nothing here has this code"),
        (Reason::UnknownOrder, "This site has nothing for this order"),
        // The node's own words name the stock, which would give a blind count away.
        (Reason::InsufficientOnHand, "Not that many are on record"),
        (Reason::InsufficientInCondition, "Not that many are on record in this condition"),
        (Reason::InsufficientRetained, "Not that many are on record, apart from those for online orders"),
        (Reason::InsufficientInPlace, "Not that many are on record in this place"),
        (Reason::UnknownItem, "This site does not stock this item"),
    ],
    general: crate::floor::frame::texts::EN,
    counts: crate::floor::counts::texts::EN,
    held: crate::floor::held::texts::EN,
    packing: crate::floor::packing::texts::EN,
    picking: crate::floor::picking::texts::EN,
    pickups: crate::floor::pickups::texts::EN,
    receipts: crate::floor::receipts::texts::EN,
    receiving: crate::floor::receiving::texts::EN,
    stock: crate::floor::stock::texts::EN,
    till: crate::floor::till::texts::EN,
    transfers: crate::floor::transfers::texts::EN,
    warehouse: crate::floor::warehouse::texts::EN,
};
