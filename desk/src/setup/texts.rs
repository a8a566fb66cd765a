//! Texts of set-up.

use kit::texts;
use kit::web::locale::Locale;

pub const SETUP: &str = "Set-up";
pub const STEPS: &str = "Set-up steps";
pub const DONE: &str = "Done:";
pub const OPTIONAL: &str = "Optional.";
pub const CARRY_ON: &str = "You can leave at any point, and carry on later.";
pub const FINISHED: &str = "Everything that you need to trade is set up.";
pub const READY: &str = "Ready to trade";
pub const READY_HELP: &str = "Take an order under Orders, and record its payment on its page. Open a floor with your badge to pick and ship it, \
    or to sell at a store's till: open the cash drawer first, under More. The profit is under Reports.";
pub const UNFINISHED: &str = "Set-up is not finished.";
pub const CONTINUE: &str = "Continue set-up";
pub const NO_LAUNCHER: &str =
    "In this installation an operator sets the company, sites, mail, payments and carrier, outside the browser.";

pub const NO_COMPANY: &str = "Name, country, currency and time zone";
pub const WORKS_ALONE: &str = "You work alone";
pub const OWNER_DECIDES: &str = "The owner decides";
pub const HAS_SECOND: &str = "A second person approves above each threshold";
pub const NO_SECOND: &str = "Changes would wait for a second person";
pub const NO_RATES: &str = "No tax rates yet";
pub const NO_SITES: &str = "A warehouse or a store";
pub const NO_ITEMS: &str = "From your spreadsheet";
pub const NO_PRICES: &str = "No item has a price yet";
pub const NO_STOCK: &str = "No site has stock yet";
pub const HAS_ITEMS: &str = "Items have prices and stock";
pub const NO_BADGE: &str = "Nobody can sign in at a floor yet";
pub const HAS_BADGE: &str = "Badges open the floors";
pub const NO_KEY: &str = "No backup opens without it";
pub const HAS_KEY: &str = "An owner has typed it back";
pub const NO_STORAGE: &str = "Backups would be lost with this machine";
pub const HAS_STORAGE: &str = "Backups leave the business's disk";
pub const NO_DAILY: &str = "Refunds have no daily limit";
pub const HAS_DAILY: &str = "Per order and per day";
pub const NO_MAIL: &str = "Customers get no mail";
pub const NO_PAYMENTS: &str = "You take cash, or cards on your own terminal";
pub const SIMULATED_PAYMENTS: &str = "Simulated: no money moves";
pub const NO_CARRIER: &str = "You print plain labels, and buy postage yourself";
pub const SIMULATED_CARRIER: &str = "Simulated: no parcel moves";

pub const SETTINGS: &str = "Settings";
pub const SAVE: &str = "Save";
pub const TEST_AND_SAVE: &str = "Test and save";
pub const SAVE_UNTESTED: &str = "Save without a test";
pub const SAVE_EFFECT: &str =
    "A change can pause the office and the tills for some seconds. Everybody stays signed in.";
pub const SAVED: &str = "Saved";
pub const TESTED: &str = "The test found no fault, and the settings are saved";
pub const UNDONE: &str = "The change was undone";
pub const APPLYING: &str = "Applying your change";
pub const APPLYING_HELP: &str =
    "Stockmesh restarts with the new settings, which takes some seconds. This page goes on by itself.";
pub const DISMISS: &str = "Dismiss";
pub const DISMISSED: &str = "Notice dismissed";
pub const AGAIN: &str = "This has happened again since the page was loaded. Read the new notice first.";
pub const CHECK_AGAIN: &str = "Check again";
pub const NOT_SET: &str = "Not set";
pub const NOT_SHOWN: &str = "Not shown";
pub const ENTERED: &str = "entered";
pub const SOME_FILE: &str = "the coordinator's settings file";
pub const CHANGED_MEANWHILE: &str = "Somebody changed the set-up meanwhile. Save again to put your entries in force.";
pub const STILL_APPLYING: &str =
    "The set-up changed after you opened this page, and Stockmesh is restarting. Save again in a minute.";
pub const NEEDS_PERSON: &str = "Only a person may change the set-up.";
pub const NEEDS_CONTROLLER: &str = "Only a controller or an owner may change this.";
pub const NEEDS_OPERATOR: &str = "Only an operator or an owner may change this.";
pub const NEEDS_OWNER: &str = "Only an owner may change this.";

pub const LEGAL_NAME: &str = "Legal name";
pub const COUNTRY: &str = "Country";
pub const STREET: &str = "Street and number";
pub const CITY: &str = "Town or city";
pub const REGION: &str = "Region";
pub const REGION_HINT: &str = "In the US and Canada, the state or province as two letters.";
pub const POSTAL_CODE: &str = "Postal code";
pub const VAT_NUMBER: &str = "VAT number";
pub const VAT_HINT: &str = "With the country's letters, like GB999999973.";
pub const IBAN: &str = "IBAN";
pub const SORT_CODE: &str = "Sort code";
pub const SORT_CODE_HINT: &str =
    "For a UK account. Invoices show it with the account number. A UK IBAN has both already.";
pub const ACCOUNT_NUMBER: &str = "Account number";
pub const IBAN_HINT: &str = "Customers pay invoices to this account.";
pub const CURRENCY: &str = "Currency";
pub const CURRENCY_HINT: &str =
    "Like GBP. Empty: the country's, in the UK and the EU. It is fixed with the first price, order or booking.";
pub const TIME_ZONE: &str = "Time zone";
pub const TIME_ZONE_HINT: &str =
    "Like Europe/London. Empty: the country's, in the UK and the EU. It is fixed together with the currency.";
pub const NOT_PROPOSED: &str = "Enter this yourself: there is no proposal for your country.";
pub const FIXED: &str = "Fixed: prices, orders or the books use it.";

pub const ALONE: &str = "I work alone";
pub const HAS_PROVIDER: &str = "People sign in by your identity provider, so others may be able to approve.";

pub const SENDER: &str = "Sender";
pub const SENDER_HINT: &str = "Like Example Shop <orders@shop.example>. Empty: no mail is sent.";
pub const REPLY_TO: &str = "Replies go to";
pub const SERVER: &str = "SMTP server";
pub const SERVER_HINT: &str = "Your mail provider names it. Empty: mails are only written to a folder.";
pub const PORT: &str = "Port";
pub const PORT_HINT: &str = "Empty: 465 with TLS, 587 with STARTTLS.";
pub const ENCRYPTION: &str = "Encryption";
pub const ENCRYPTIONS: &[(&str, &str)] =
    &[("on", "TLS"), ("starttls", "STARTTLS"), ("off", "None, for a server on this machine")];
pub const USER: &str = "User name";
pub const PASSWORD: &str = "Password";
pub const SIGN_IN: &str = "Sign in with";
pub const SIGN_INS: &[(&str, &str)] =
    &[("none", "A password"), ("microsoft", "Microsoft 365 (OAuth)"), ("google", "Gmail (OAuth)")];
pub const APP: &str = "App for Microsoft 365 or Gmail";
pub const APP_HELP: &str = "Use smtp.office365.com or smtp.gmail.com with STARTTLS, and the mailbox's address as the user name. The manual's page on mail shows how to register the app.";
pub const TENANT: &str = "Tenant ID (Microsoft 365 only)";
pub const CLIENT_ID: &str = "Client ID";
pub const CLIENT_SECRET: &str = "Client secret";
pub const REFRESH_TOKEN: &str = "Refresh token (Gmail only)";
pub const RECIPIENT: &str = "Send the test mail to";
pub const RECIPIENT_HINT: &str = "Empty: the sender's address.";
pub const PROVIDER: &str = "Provider";
pub const PAYMENT_PROVIDERS: &[(&str, &str)] =
    &[("none", "None"), ("stripe", "Stripe"), ("simulated", "Simulated: orders count as paid, and no money moves")];
pub const CARRIERS: &[(&str, &str)] =
    &[("none", "None"), ("easypost", "EasyPost"), ("simulated", "Simulated: no parcel moves")];
pub const KEY: &str = "Secret API key";
pub const EVENT_SECRET: &str = "Signing secret of the webhook";
pub const SECRET_HINT: &str = "Never shown again. Empty keeps the saved one.";
pub const ENTER_SECRET: &str = "Enter the password or key: none is saved for these settings.";
pub const ENTER_AGAIN: &str = "Passwords and keys must be typed again.";
pub const ENTER_SERVER: &str = "A test needs a mail server.";
pub const WRONG_LOGIN: &str = "The mail server refuses the user name or the password";
pub const MAIL_REFUSED: &str = "The mail server refuses the mail: check the sender and the recipient";
pub const NO_CONNECTION: &str =
    "There is no working connection to the mail server: check its name, port and encryption";

pub const FLOORS: &str = "Floors";
pub const OPEN_FLOOR: &str = "Open floor";
pub const NOT_JOINED: &str = "Its machine has not joined";
pub const WITH_TILL: &str = "Picking, packing, stock and the till";
pub const WITHOUT_TILL: &str = "Picking, packing and stock";
pub const OF_MARKETPLACE: &str = "Stock that only Amazon sells";
pub const NEW_SITE: &str = "New site";
pub const SITE_NAME: &str = "Name";
pub const KIND: &str = "Type";
pub const KINDS: &[(&str, &str)] = &[
    ("warehouse", "Warehouse"),
    ("store", "Store, with a till"),
    ("dark-store", "Dark store"),
    ("3pl", "Logistics partner (3PL)"),
    ("marketplace", "Amazon's warehouses (FBA)"),
];
pub const RUNS_HERE: &str = "The site runs on this machine.";
pub const OWN_MACHINE: &str = "Give a site its own machine";
pub const ADD_SITE: &str = "Add site";
pub const SITE_EFFECT: &str =
    "This takes some seconds. A site can be closed but not removed, and its type and company can't change.";
pub const SITE_ADDED: &str = "Site added";
pub const IMPORT_SITES: &str = "Import sites";
pub const GOES_ON: &str = "You can leave this page: the sites are added anyway.";
pub const TO_SITES: &str = "Go to Sites";
pub const OWNER: &str = "Company";
pub const OTHER_COMPANY: &str = "A store in a country with another currency needs a company there.";
pub const COMPANIES: &str = "Companies";
pub const COMPANIES_HELP: &str =
    "Each company has its own books and VAT returns. It owns the stock of its sites, and makes their sales.";
pub const NEW_COMPANY: &str = "New company";
pub const EDIT_COMPANY: &str = "Edit company";
pub const ADD_COMPANY: &str = "Add company";
pub const COMPANY_EFFECT: &str = "Its tills need prices in its currency, and its country needs tax rates.";
pub const ENTITY_CURRENCY_HINT: &str =
    "Like EUR. Empty: the country's, in the UK and the EU. Currency and country are fixed with its first site.";
pub const COMPANY_FIRST: &str = "A site needs the company's currency and time zone.";

pub const FILTER: &str = "Filter rates";
pub const RATE: &str = "Rate";
pub const PERCENT: &str = "Rate in percent";
pub const VAT: &str = "VAT";
pub const SALES_TAX: &str = "Sales tax";
pub const STANDARD: &str = "standard";
pub const CLASS: &str = "Tax class";
pub const CLASS_HINT: &str = "As on your items, like reduced. Empty: the standard rate.";
pub const FROM: &str = "From";
pub const FROM_HINT: &str = "Empty: always.";
pub const AUTHORITY: &str = "Levied by";
pub const AUTHORITY_HINT: &str = "Like US-OH. Empty: the country.";
pub const POSTAL_PREFIX: &str = "Postal codes that begin with";
pub const POSTAL_PREFIX_HINT: &str = "Empty: the whole country.";
pub const ADD_RATE: &str = "Add rate";
pub const EDIT_RATE: &str = "Edit rate";
pub const RATE_HELP: &str = "When the law changes a rate, add a new one with its first day, and keep the old one.";
pub const PLACED_KEEP: &str = "Placed orders keep their tax.";
pub const REMOVE: &str = "Remove rate";
pub const REMOVED: &str = "Rate removed";
pub const RATE_GONE: &str = "This rate was changed or removed.";
pub const USE_USUAL: &str = "Use these rates";
pub const CHARGE_NONE: &str = "I charge no tax here";
pub const NO_USUAL: &str = "Usual rates are known only for the UK and the EU. Enter yours.";
pub const SHIPPED_TO: &str = "Countries that you ship to";
pub const SHIPPED_TO_HELP: &str =
    "An order is taxed at the rates of its destination. For exports without tax, add a rate of 0.";
pub const ALL_EU: &str = "All countries of the EU";
pub const ADD_USUAL: &str = "Add usual rates";
pub const RATES_ADDED: &str = "Rates added";
pub const NOTHING_ADDED: &str = "These rates are there already";

pub const KEPT: &str = "Per order, goods kept";
pub const RETURNED: &str = "Per order, goods returned";
pub const DAILY: &str = "Per day";
pub const USE_USUAL_LIMITS: &str = "Use the usual limits";
pub const LIMITS_EFFECT: &str = "Tills have the new limits within seconds.";

texts! {
    steps_done(done: usize, all: usize) = "{done} of {all} steps done";
    next(title: &str) = "Next: {title}";
    sites(count: usize) = "{count} {}", if count == 1 { "site" } else { "sites" };
    registered(done: usize, all: usize) = "Registering sites: {done} of {all}";
    started(done: usize, all: usize) = "Starting sites: {done} of {all}";
    not_added_yet(count: usize, why: &str) = "Stockmesh keeps trying to add {}. {why}", sites(count);
    rates_for(count: usize) = "Rates for {count} {}", if count == 1 { "country" } else { "countries" };
    no_rate_for(country: &str) = "{country} has no tax rate";
    usual_of(country: &str) = "Usual rates: {country}";
    usual_source(day: &str, source: &str) = "The usual rates are as of {day}, from {source}. Check them against the law.";
    set_in(file: &str) = "Set in {file}. An operator changes it there.";
    events_at(url: &str, path: &str) = "The webhook's address is {url}/{path}/events. Without one, Stockmesh asks the provider from time to time.";
    not_reached(name: &str, why: &str) = "{name} can't be reached from this machine: {why}";
    key_refused(name: &str, said: &str) = "{name} refuses the key. {said}";
    provider_fails(name: &str, status: u16, said: &str) = "{name} answers with the error {status}. {said}";
    is_down(service: &str, why: &str) = "{service} is down, and Stockmesh keeps trying to start it: {why}";
    restarted(service: &str, times: u32, why: &str) = "{service} failed and was restarted (failures: {times}): {why}";
    was_undone(why: &str) = "A change of the set-up was undone, because {why}";
    not_alone(names: &str) = "\"{ALONE}\" is on, although several people can approve: {names}. Choose another way under Approvals.";
    ungoverned(replica: u64, kinds: &str) = "Coordinator {replica} takes changes of {kinds} without approval. Turn on governed {kinds} in its settings file.";
}

/// A process, for the start of a sentence.
pub fn service(locale: &Locale, process: &str) -> String {
    match process.split_once('-') {
        Some(("node", site)) => format!("The site {}", locale.site(site)),
        Some(("coordinator", replica)) => format!("Coordinator {replica}"),
        _ if process == "desk" => "The office".to_owned(),
        _ => format!("The {process} service"),
    }
}

/// Holders of a role that has refund limits.
pub fn limited(role: &str) -> &'static str {
    match role {
        "associate" => "Associates",
        "store-manager" => "Store managers",
        "customer-service" => "Customer service",
        "point-of-sale" => "Tills of other makers",
        _ => "Web shops and other systems",
    }
}

/// A step's title, its explanation, and the button that begins it.
#[rustfmt::skip]
pub fn step(name: &str) -> (&'static str, &'static str, &'static str) {
    match name {
        "company" => ("Company", "Invoices and receipts name your company as you enter it here. Its country proposes the currency and the time zone.", "Enter company"),
        "approvals" => ("Approvals", "Choose who approves, and how much one person may do alone.", "Choose approvals"),
        "tax" => ("Tax rates", "Each country that you sell in needs its rates. The usual ones of the UK and the EU are ready.", "Choose tax rates"),
        "sites" => ("Sites", "Add each place that holds stock. Each gets a floor for handhelds, and a store gets a till.", "Add sites"),
        "dispatch" => ("Dispatch days", "Say when each site sends orders out. Each order then gets its day, and late ones show on Today.", "Set dispatch days"),
        "shop" => ("Web shop", "Connect Shopify, WooCommerce, Medusa or Amazon, so that it sells from the same stock and its orders arrive here.", "Connect web shop"),
        "items" => ("Items, prices and stock", "Upload the spreadsheet that you have, with names, prices, costs and quantities. You see a preview first.", "Import spreadsheet"),
        "staff" => ("Staff and badges", "A badge and a PIN open the floors and tills. Open your own name under People, and issue yourself a badge: it works at every site.", "Open People"),
        "recovery_key" => ("Recovery key", "Every backup is encrypted by this key. An owner writes it down, keeps it away from this machine, and types it back.", "Keep the recovery key"),
        "storage" => ("Off-site backups", "With a bucket at any S3-compatible storage, the business outlasts the loss of this machine.", "Set up off-site backups"),
        "limits" => ("Refund limits", "A refund above a role's limit waits for somebody with a higher one. Owners and controllers have no limit. At tills, the limit for kept goods also caps a day's pay-outs from drawers, except a store manager's.", "Set limits"),
        "mail" => ("Mail", "Customers get confirmations and tracking links through your own mail account.", "Connect mail"),
        "payments" => ("Payments", "With Stripe, customers pay by a link. Keep a provider until its payments are settled: refunds go back through it.", "Connect payments"),
        _ => ("Carrier", "With EasyPost, packing buys the label, and parcels are tracked.", "Connect carrier"),
    }
}

pub const DISPATCH_DAYS: &str = "Dispatch days";
pub const SHIP_CUT_OFF: &str = "Cut-off for parcels";
pub const SHIP_HINT: &str = "Orders before it ship the same day. Empty: this site sends no parcels.";
pub const PICKUP_CUT_OFF: &str = "Cut-off for pickups";
pub const PICKUP_HINT: &str = "Orders before it are ready the same day. Empty: no pickups here.";
pub const DELIVERY: &str = "Delivery";
pub const TRANSIT_DAYS: &str = "Days from dispatch to delivery";
pub const DISPATCH_EFFECT: &str = "New orders get their day from these times.";
pub const SITES_FIRST: &str = "Add a site first.";
pub const NO_CUT_OFF: &str = "no site would ship or hand over an order: enter at least one time";
pub const HAS_DISPATCH: &str = "Orders get a day";
pub const NO_SHOP: &str = "No web shop is connected";

kit::texts! {
    no_days(site: &str) = "{site} has no dispatch day: tick at least one";
    undated(site: &str) = "Orders at {site} get no day";
}
