//! Fixed texts for customer messages, apart from the templates that people write.

use stockmesh_desk_core::messages::Kind;

pub const MESSAGES: &str = "Messages";
pub const NO_MAIL: &str = "No message is sent: no mail server is set up.";
pub const UNSENT: &str = "Unsent messages";
pub const ALL_SENT: &str = "Every message is sent.";
pub const ORDER: &str = "Order";
pub const MESSAGE: &str = "Message";
pub const CREATED: &str = "Created";
pub const STATUS: &str = "Status";
pub const RESEND: &str = "Resend";

pub const TEMPLATES: &str = "Templates";
pub const TEMPLATE: &str = "Template";
pub const SUBJECT: &str = "Subject";
pub const TEXT: &str = "Text";
pub const SAVE: &str = "Save";
pub const PREVIEW: &str = "Preview";
pub const RESTORE: &str = "Restore default";
pub const TURN_ON: &str = "Turn on";
pub const TURN_OFF: &str = "Turn off";
pub const ON: &str = "On";
pub const OFF: &str = "Off";

pub const REPLACE_LINK: &str = "Replace the customer's link";
pub const LINK_ENDS: &str = "The link in all mails so far stops working at once. The customer gets a new one by mail.";
pub const NEW_LINK: &str = "Send new link";

/// Occasion of a message.
pub fn kind(kind: Kind) -> &'static str {
    match kind {
        Kind::Ordered => "Order confirmation",
        Kind::Replaced => "Exchange or replacement",
        Kind::Due => "Payment due",
        Kind::Ready => "Ready for pickup",
        Kind::Late => "Delivery delayed",
        Kind::Shipped => "Shipping confirmation",
        Kind::Refunded => "Refund",
        Kind::Linked => "New order link",
    }
}

pub fn state(state: &str) -> &str {
    match state {
        "waiting" => "Queued",
        "sent" => "Sent",
        "refused" => "Bounced",
        "late" => "Expired",
        "nobody" => "No address",
        other => other,
    }
}

kit::texts! {
    placeholders(names: &[&str]) = "Placeholders: {{{}}}. A line is left out when one of its placeholders has no value.", names.join("}, {");
    /// Goods that wait for stock, with the day on which it is expected.
    units_expected(units: &str, day: &str) = "{units}: expected in stock on {day}";
}

/// Some units of an item: `Blue mug`, `2 × Blue mug`.
pub fn units(quantity: i64, name: &str) -> String {
    if quantity == 1 { name.to_owned() } else { format!("{quantity} × {name}") }
}

/// Units with their delivery day; an empty day is unknown.
pub fn units_by(units: &str, day: &str) -> String {
    if day.is_empty() { format!("{units}: to follow when it is back in stock") } else { format!("{units}: {day}") }
}

pub mod done {
    pub const SAVED: &str = "Saved: the next message has this text";
    pub const RESTORED: &str = "Default text restored";
    pub const ON: &str = "Turned on: these messages are sent from now on";
    pub const OFF: &str = "Turned off: these messages are no longer sent";
    pub const RESENT: &str = "Message queued again";
    pub const LINKED: &str = "The old link no longer works, and the customer gets a new one";
    pub const UNLINKED: &str = "The old link no longer works. Nobody is told: mails about new links are turned off";
}
