//! Texts of the pages for people, passwords and the audit log.

use kit::texts;
use kit::web::locale::Locale;
use kit::web::page::sentence;
use stockmesh_proto::desk::v1::Account;

/// Each role with its name and what it may do, in the order of the form.
#[rustfmt::skip]
pub const ROLES: [(&str, &str, &str); 17] = [
    ("owner", "Owner", "Can do everything. Approvals under Set-up say whether they need a second person."),
    ("shop", "Web shop", "Reads availability, items and prices, and places, follows and refunds orders. Sees no costs, purchases or customer lists."),
    ("order-router", "Order router", "Does all that a web shop does, holds orders, and also reads purchase costs and all customers."),
    ("point-of-sale", "Till", "Sells, takes orders and gives small refunds."),
    ("associate", "Associate", "Sells, takes orders, receives, picks, packs, ships and counts, and makes small stock corrections."),
    ("store-manager", "Store manager", "Does an associate's work, approves counts, corrections and refunds, and requests transfers."),
    ("loss-prevention", "Loss prevention", "Requests and reviews counts, and corrects stock by any amount."),
    ("customer-service", "Customer service", "Takes, changes, holds and refunds orders, and edits and erases customers."),
    ("planner", "Planner", "Creates and releases transfers, and decides where orders ship from."),
    ("buyer", "Buyer", "Manages purchase orders, and settles differences in deliveries."),
    ("merchandiser", "Merchandiser", "Manages items, sets and approves prices, and writes the mails to customers."),
    ("ar-clerk", "Accounts receivable", "Books payouts and bank statements, and follows up what customers owe."),
    ("ap-clerk", "Accounts payable", "Does the work of accounts receivable, and enters bills, supplier payments and journals."),
    ("controller", "Controller", "Does all bookkeeping, approves journals, prices and refunds of any size, and closes months."),
    ("tax", "Tax", "Reads the books, and marks VAT returns as filed."),
    ("auditor", "Auditor", "Reads everything, and changes nothing."),
    ("operator", "Operator", "Manages people, their roles, keys and connections, and reads the audit log."),
];

pub const SETTINGS: &str = "Settings";
pub const PEOPLE: &str = "People";
pub const PEOPLE_LINE: &str = "Everybody who signs in here, and the systems that connect with a key.";
pub const ALL: &str = "All";
pub const OPEN: &str = "Open";
pub const SYSTEMS: &str = "Systems";
pub const SYSTEM: &str = "System";
pub const PERSON: &str = "Person";
pub const CLOSED: &str = "Closed";
pub const ERASED_STATUS: &str = "Erased";
pub const INVITED: &str = "Password not set";
pub const OLD_KEY: &str = "Old key still valid";
pub const FILTER: &str = "Filter by name";
pub const EMPTY: &str = "Nobody has an account yet.";
pub const NAME: &str = "Name";
pub const NAME_HINT: &str = "Letters, digits and . _ - @ + '. It appears in all records, and can't be changed.";
pub const KIND: &str = "Kind";
pub const STATUS: &str = "Status";
pub const SIGNS_IN: &str = "Signs in with";
pub const LAST_ACTIVE: &str = "Last action";
pub const ADDED_ON: &str = "Added";
pub const LINK_UNTIL: &str = "Password link valid until";
pub const OLD_KEY_UNTIL: &str = "Old key valid until";
pub const DETAILS: &str = "Details";
pub const ACTIONS: &str = "Actions";
pub const HISTORY: &str = "History";
pub const SHOW_HISTORY: &str = "Show all changes";
pub const SHOW_ACTIONS: &str = "Show their actions";
pub const NO_ACTION: &str = "choose an action";

pub const ADD_PERSON: &str = "Add person";
pub const ADD_SYSTEM: &str = "Add system";
pub const BY_LINK: &str = "A password, which they set by a link";
pub const BY_BADGE: &str = "A badge only";
pub const THEN_PERSON: &str = "Next you get their password link, and can issue a badge.";
pub const THEN_SYSTEM: &str = "Next you see its key, once.";
pub const ADDED: &str = "Account added";

pub const RESET_FACTOR: &str = "Reset second factor";
pub const RESET_FACTOR_EFFECT: &str =
    "For a lost phone. They are signed out, and their password alone signs them in, until they add a new one.";
pub const FACTOR_RESET: &str = "Second factor reset";
pub const ROLES_TITLE: &str = "Roles";
pub const SAVE_ROLES: &str = "Save roles";
pub const SIGNS_OUT: &str = "Saving signs them out everywhere.";
pub const AT_ONCE: &str = "The change applies at once.";
pub const ROLES_SAVED: &str = "Roles saved";
pub const NO_ROLE: &str = "tick at least one role, or close the account";
pub const SITES_HINT: &str = "With no site ticked, the role counts at every site.";
pub const CHANNEL_HINT: &str =
    "It then reaches only the orders, carts and prices of this channel. Empty: every channel.";
pub const SHOP_CHANNEL: &str = "Channel of the web shop";
pub const TILL_SITES: &str = "Sites of the till";
pub const ASSOCIATE_SITES: &str = "Sites as associate";
pub const MANAGER_SITES: &str = "Sites as store manager";
pub const LOSS_SITES: &str = "Sites for loss prevention";

pub const RESET: &str = "Reset password";
pub const MAKE_LINK: &str = "Make password link";
pub const RESET_EFFECT: &str =
    "Their password and earlier links stop working now. You get a link by which they set a new one.";
pub const LINK: &str = "Password link";
pub const LINK_NOTE: &str = "Pass it on now: it is shown only once. It works once, within three days.";
pub const LINK_MADE: &str = "Password link made";
pub const ISSUE_BADGE: &str = "Issue badge";
pub const CHANGE_BADGE: &str = "Change PIN or card";
pub const PIN: &str = "PIN";
pub const PIN_HINT: &str = "4 to 12 digits. A new PIN unlocks a locked badge.";
pub const CARD: &str = "Code of an existing card";
pub const CARD_HINT: &str = "Empty: a badge keeps its code, and a new badge gets one.";
pub const CODE: &str = "Badge code";
pub const CODE_NOTE: &str = "Print it on the badge now: it is shown only once.";
pub const BADGE_SAVED: &str = "Badge saved";
pub const REVOKE_BADGE: &str = "Revoke badge";
pub const REVOKE_BADGE_EFFECT: &str = "It stops working at each site as soon as that site is online.";
pub const BADGE_REVOKED: &str = "Badge revoked";
pub const ROTATE: &str = "Rotate key";
pub const OVERLAP: &str = "The current key stays valid";
pub const OVERLAPS: &[(&str, &str)] = &[
    ("24", "For 24 hours"),
    ("1", "For 1 hour"),
    ("168", "For 7 days"),
    ("720", "For 30 days"),
    ("0", "No longer: revoke it now"),
];
pub const KEY: &str = "Key";
pub const KEY_NOTE: &str = "Copy it into the system now: it is shown only once.";
pub const ROTATED: &str = "Key rotated";
pub const REVOKE_KEY: &str = "Revoke old key";
pub const REVOKE_KEY_EFFECT: &str = "Only the newest key works from then on.";
pub const KEY_REVOKED: &str = "Old key revoked";
pub const CLOSE: &str = "Close account";
pub const CLOSE_EFFECT: &str = "Its password, badge or key stops working. Its records stay, and you can reopen it.";
pub const WAS_CLOSED: &str = "Account closed";
pub const ERASE: &str = "Erase account";
pub const ERASE_EFFECT: &str =
    "Its roles, password, badge and sign-ins are deleted for good. Its name stays on what it did.";
pub const ERASED: &str = "Account erased";
pub const REOPEN: &str = "Reopen account";
pub const REOPEN_EFFECT: &str = "Its roles and its password, badge or key work again.";
pub const REOPEN_ERASED_EFFECT: &str = "It opens empty, and needs new roles and a new password, badge or key.";
pub const REOPENED: &str = "Account reopened";

pub const OWN_ACCOUNT: &str = "Your account";
pub const OWN_ROLES: &str = "Your roles";
pub const PASSWORD: &str = "Password";
pub const BADGE: &str = "Badge";
pub const OLD_PASSWORD: &str = "Current password";
pub const NEW_PASSWORD: &str = "New password";
pub const PASSWORD_HINT: &str = "12 characters or more, such as four words.";
pub const REPEAT: &str = "Repeat new password";
pub const DIFFERENT: &str = "the two new passwords differ";
pub const CHANGE_PASSWORD: &str = "Change password";
pub const OTHER_SESSIONS: &str = "You are signed out on all other devices.";
pub const PASSWORD_CHANGED: &str = "Password changed";
pub const NO_PASSWORD: &str = "You sign in through your company's identity provider: change your password there.";
pub const WELCOME: &str = "Welcome to Stockmesh";
pub const WELCOME_LINE: &str = "Create your account. As the owner, you can do everything and add your staff.";
pub const WELCOME_NAME_HINT: &str =
    "You sign in with it: one word without accents, like anna.lee. It appears in all records, and can't be changed.";
pub const WELCOME_ENDED: &str = "this link is incomplete or was used: if you have an account, sign in";
pub const CREATE_AND_SIGN_IN: &str = "Create account and sign in";
pub const SET_PASSWORD: &str = "Set your password";
pub const SET_AND_SIGN_IN: &str = "Set password and sign in";

pub const AUDIT: &str = "Audit log";
pub const AUDIT_LINE: &str = "Actions of people and systems in the back office, the latest first.";
pub const AUDIT_EMPTY: &str = "Nothing is logged yet.";
pub const SIGN_INS: &str = "Sign-ins";
pub const FAILED_SIGN_INS: &str = "Failed sign-ins";
pub const WHEN: &str = "When";
pub const WHO: &str = "Who";
pub const ACTION: &str = "Action";
pub const SUBJECT: &str = "Subject";
pub const CHANGES: &str = "Changes";
pub const FROM: &str = "From";
pub const UNTIL: &str = "Until";

texts! {
    signs_in_as(name: &str) = "You sign in as {name}.";
    not_a_code(text: &str) = "“{text}” is not a code: it has lower-case letters, digits and hyphens";
    times(times: u32) = "{times} times within an hour";
}

/// A role as people know it, and what it may do: `Store manager at Leeds`.
pub fn role(locale: &Locale, word: &str) -> (String, &'static str) {
    let (plain, place) = word.split_once('@').unwrap_or((word, ""));
    let known = ROLES.into_iter().find(|(known, ..)| *known == plain);
    let (title, about) = known.map_or((plain, ""), |(_, title, about)| (title, about));
    let title = match (plain, place) {
        (_, "") => title.to_owned(),
        ("shop", channel) => format!("{title} in channel {channel}"),
        (_, site) => format!("{title} at {}", locale.site(site)),
    };
    (title, about)
}

pub fn roles(locale: &Locale, words: &[String]) -> String {
    words.iter().map(|word| role(locale, word).0).collect::<Vec<_>>().join(", ")
}

pub fn kind(account: &Account) -> &'static str {
    if account.system { SYSTEM } else { PERSON }
}

/// An account's ways of signing in.
pub fn ways(account: &Account) -> String {
    let ways = [(account.system, KEY), (account.has_password, PASSWORD), (account.has_badge, BADGE)];
    ways.into_iter().filter_map(|(has, way)| has.then_some(way)).collect::<Vec<_>>().join(", ")
}

/// Logged actions whose codes are no words by themselves.
const ACTION_NAMES: [(&str, &str); 16] = [
    ("badge.given", "Badge issued"),
    ("account.erased", "Account erased"),
    ("badge.taken", "Badge revoked"),
    ("key.overlap_began", "Key replaced"),
    ("purchase.approved_first", "Purchase order got its first approval"),
    ("purchase.revoke_link", "Supplier's link revoked"),
    ("supplier.apply", "Supplier's change took effect"),
    ("supplier.approve", "Supplier approved"),
    ("supplier.bank_account", "Supplier's bank account entered"),
    ("supplier.block", "Supplier blocked or unblocked"),
    ("supplier.change", "Supplier changed"),
    ("supplier.create", "Supplier added"),
    ("supplier.item", "Supplier's item changed"),
    ("supplier.reject", "Supplier rejected"),
    ("supplier.request", "Supplier submitted for approval"),
    ("webhook.test", "Webhook tested"),
];

/// A logged action or field in words: `order.placed` is `Order placed`.
pub fn label(code: &str) -> String {
    if let Some((_, name)) = ACTION_NAMES.iter().find(|(known, _)| *known == code) {
        return (*name).to_owned();
    }
    let code = code.trim_end_matches("_minor").replace("sign_in", "sign-in");
    let words = code.split(['.', '_']).map(|word| match word {
        "vat" => "VAT",
        "iban" => "IBAN",
        "node" => "site",
        "desk" => "office",
        word => word,
    });
    sentence(&words.collect::<Vec<_>>().join(" "))
}

#[cfg(test)]
mod tests {
    use stockmesh_types::Role;

    use super::*;

    #[test]
    fn logged_codes_read_as_words() {
        let labels = ["vat_return.filed", "supplier.approve", "approvals.payment_minor"].map(label);
        assert_eq!(labels, ["VAT return filed", "Supplier approved", "Approvals payment"]);
    }

    #[test]
    fn every_role_is_explained() {
        for word in Role::ALL.map(Role::word).into_iter().chain(["owner", "shop"]) {
            assert!(!role(&Locale::default(), word).1.is_empty(), "{word}");
        }
        let held = ["store-manager@store-1", "shop@web"].map(str::to_owned);
        assert_eq!(roles(&Locale::default(), &held), "Store manager at store-1, Web shop in channel web");
    }
}
