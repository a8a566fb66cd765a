//! Kinds of documents, and their numbers in the keys of the store.
//!
//! Must not know: their content.

/// Kinds of documents whose numbers are unique at the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DocumentKind {
    /// A receipt of goods.
    Receipt,
    /// A till document.
    Sale,
    /// A shipment.
    Shipment,
    /// A customer's return.
    Return,
    /// A void of a sale.
    Void,
    /// An inspection of a return.
    Inspection,
    /// A disposition that was carried out.
    Disposition,
    /// A refund.
    Refund,
    /// A transfer that goods came by.
    Transfer,
    /// A pickup.
    Pickup,
    /// A conversion of kits.
    Conversion,
    /// An order with refunds, or a tally of counter refunds.
    RefundedOrder,
    /// Lowest prices of an item.
    ItemPrices,
    /// The drawer of a till.
    Drawer,
    /// Returns that came before their sale.
    EarlyReturns,
    /// Uninspected returns and counted losses of an item.
    ItemNotes,
    /// The credit of an exchange, by its return.
    ExchangeCredit,
}

impl DocumentKind {
    /// Every kind.
    pub const ALL: [Self; 17] = [
        Self::Receipt,
        Self::Sale,
        Self::Shipment,
        Self::Return,
        Self::Void,
        Self::Inspection,
        Self::Disposition,
        Self::Refund,
        Self::Transfer,
        Self::Pickup,
        Self::Conversion,
        Self::RefundedOrder,
        Self::ItemPrices,
        Self::Drawer,
        Self::EarlyReturns,
        Self::ExchangeCredit,
        Self::ItemNotes,
    ];

    pub(crate) fn number(self) -> u8 {
        match self {
            Self::Receipt => 1,
            Self::Sale => 2,
            Self::Shipment => 3,
            Self::Return => 4,
            Self::Void => 50,
            Self::Inspection => 51,
            Self::Disposition => 52,
            Self::Refund => 53,
            Self::Transfer => 54,
            Self::Pickup => 55,
            Self::Conversion => 56,
            Self::RefundedOrder => 57,
            Self::ItemPrices => 58,
            Self::Drawer => 59,
            Self::EarlyReturns => 60,
            Self::ExchangeCredit => 61,
            Self::ItemNotes => 65,
        }
    }

    pub(crate) fn from_number(number: u8) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.number() == number)
    }

    /// Usual name of its number.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Receipt => "receipt",
            Self::Sale => "till document",
            Self::Shipment => "shipment",
            Self::Return => "return",
            Self::Void => "void",
            Self::Inspection => "inspection",
            Self::Disposition => "disposition",
            Self::Refund => "refund",
            Self::Transfer => "transfer",
            Self::Pickup => "pickup",
            Self::Conversion => "conversion",
            Self::RefundedOrder => "refunds of order",
            Self::ItemPrices => "prices of item",
            Self::ItemNotes => "notes of item",
            Self::Drawer => "drawer",
            Self::EarlyReturns => "returns of till document",
            Self::ExchangeCredit => "exchange credit",
        }
    }
}
