//! Fixed texts for customer messages, apart from the templates that people write.

use stockmesh_desk_core::messages::Kind;

pub const MESSAGES: &str = "Messages";
pub const NO_MAIL: &str = "No message is sent: the settings of the desk name no mail server.";
pub const SAVE: &str = "Save";
pub const TRY: &str = "Show it";
pub const USUAL: &str = "Take the usual text";
pub const SUBJECT: &str = "Subject";
pub const TEXT: &str = "Text";
pub const SWITCH_ON: &str = "Send them";
pub const SWITCH_OFF: &str = "Don't send them";
pub const ON: &str = "On";
pub const OFF: &str = "Off";
pub const TEXTS: &str = "Texts";
pub const UNSENT: &str = "Unsent messages";
pub const ALL_SENT: &str = "Every message is sent.";
pub const REPEAT: &str = "Send it again";
pub const HOW: &str = "A line is left out when one of its placeholders has no value.";
pub const AS_CUSTOMERS_SEE_IT: &str = "As customers see it";

pub const SEEN_BY_OTHERS: &str = "Replace the customer's link";
pub const ENDS: &str = "The link in all mails so far stops working at once. The customer gets a new one by mail.";
pub const NEW_LINK: &str = "End it, and send a new one";

/// Headings of the list of messages.
pub const LIST: [&str; 4] = ["Order", "Message", "Written", "Result"];

/// Occasion of a message.
pub fn kind(kind: Kind) -> &'static str {
    match kind {
        Kind::Ordered => "The order is taken",
        Kind::Replaced => "Goods are exchanged, or sent again",
        Kind::Ready => "Goods can be fetched",
        Kind::Late => "Goods come later",
        Kind::Shipped => "A parcel left",
        Kind::Refunded => "Money goes back",
        Kind::Linked => "The page of the order has a new link",
    }
}

pub fn state(state: &str) -> &str {
    match state {
        "waiting" => "Waits",
        "sent" => "Sent",
        "refused" => "The address takes no mail",
        "late" => "Given up after days",
        "nobody" => "No address is known",
        other => other,
    }
}

pub fn placeholders(names: &[&str]) -> String {
    format!("Placeholders: {{{}}}", names.join("}, {"))
}

/// Some units of an item: `Blue mug`, `2 × Blue mug`.
pub fn units(quantity: i64, name: &str) -> String {
    if quantity == 1 { name.to_owned() } else { format!("{quantity} × {name}") }
}

/// Units with their delivery day; an empty day is unknown.
pub fn units_by(units: &str, day: &str) -> String {
    if day.is_empty() { format!("{units}: out of stock, and follows") } else { format!("{units}: {day}") }
}

/// Goods that wait for stock, with the day on which it is expected.
pub fn units_expected(units: &str, day: &str) -> String {
    format!("{units}: expected in stock on {day}")
}

pub mod done {
    pub const SAVED: &str = "Saved: the next message has this text";
    pub const USUAL: &str = "The usual text is back";
    pub const ON: &str = "They are sent from now on";
    pub const OFF: &str = "They are not sent any more";
    pub const REPEATED: &str = "It is sent again";
    pub const LINKED: &str = "The old link is dead, and the customer gets a new one";
    pub const UNLINKED: &str = "The old link is dead. Nobody is told: mails about new links are switched off";
    pub const NOT_DONE: &str = "Not done";
}
