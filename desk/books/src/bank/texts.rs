//! Texts of the Bank pages.

pub const BANK: &str = "Bank";
pub const CASH: &str = "Cash at bank";
pub const ACCOUNT: &str = "Account";
pub const ACCOUNTS: &str = "Bank accounts";
pub const NO_ACCOUNTS: &str = "Import a statement from your bank to match its lines with the books.";
pub const NO_BALANCE: &str = "Import a bank statement to see your balance here.";
pub const IMPORT: &str = "Import statement";
pub const ON_STATEMENT: &str = "Statement balance";
pub const IN_BOOKS: &str = "Balance in the books";
pub const STATUS: &str = "Status";
pub const HAS_OUTSTANDING: &str = "Payments not on a statement yet";
pub const RECONCILED: &str = "Reconciled";
pub const DIFFERS: &str = "Balances differ";
pub const NO_STATEMENT: &str = "No statement yet";
pub const DIFFERENCE: &str = "From the books to the statement";
pub const OPEN_LINES: &str = "Lines to match";
pub const OUTSTANDING: &str = "In the books, not on a statement yet";
pub const OPENING: &str = "Opening balance not in the books";
pub const UNEXPLAINED: &str = "Not explained";
pub const UNEXPLAINED_HELP: &str = "Either a manual journal posts to this account and no line is matched with it, or a line is matched with a journal that nobody has posted. To match a line with a journal, open Find or split, and take the last of the accounts.";
pub const SEE_ENTRIES: &str = "See this account's entries";
pub const BOOK_OPENING: &str = "Book opening balance";
pub const OPENING_BY_SECOND: &str = "A controller who did not import the statement books it here.";
pub const OPENING_BOOKED: &str = "Opening balance booked";
pub const VIEWS: &str = "Views";
pub const TO_MATCH: &str = "To match";
pub const MATCHED: &str = "Matched";
pub const RULES: &str = "Rules";
pub const ALL_MATCHED: &str = "No bank line waits for a match.";
pub const NONE_MATCHED: &str = "No line is matched yet.";
pub const NO_RULES: &str =
    "No rules yet. When you match a line with an account, tick “Remember” to have that account proposed next time.";
pub const LINE: &str = "On the statement";
pub const AMOUNT: &str = "Amount";
pub const DATE: &str = "Date";
pub const BEST_MATCH: &str = "Best match";
pub const MATCH: &str = "Match";
pub const CHANGE: &str = "Change";
pub const FIND: &str = "Find or split";
pub const CLEAR_MATCH: &str = "Strong match";
pub const CHECK_MATCH: &str = "Check this";
pub const ON_IMPORT: &str = "Matched on import";
pub const NOT_TO_ACCOUNT: &str = "You imported this line, so somebody else posts it to an account.";
pub const IN_PAYMENT: &str = "is in a payment that is not posted yet";
pub const ON_HOLD: &str = "is on hold";
pub const UNDO: &str = "Undo";
pub const UNDONE: &str = "Match undone";
pub const MORE: &str = "More lines";
pub const CHOOSE: &str = "Choose an account";
pub const VAT: &str = "VAT, %";
pub const VAT_HINT: &str = "The rate that the amount includes. Empty: none.";
pub const REMEMBER: &str = "Remember";
pub const RULE_TEXT: &str = "Lines that contain";
pub const RULE_HINT: &str = "To have this account proposed for similar lines, enter words that they all have.";
pub const RULE_NEEDS_ACCOUNT: &str = "A rule needs a line that goes to one account as a whole.";
pub const DIRECTION: &str = "Direction";
pub const WAYS: &[(&str, &str)] = &[("out", "Spent"), ("in", "Received")];
pub const REMOVE: &str = "Remove";
pub const RULE_REMOVED: &str = "Rule removed";
pub const WRONG_STATEMENT: &str = "Wrong statement?";
pub const WITHDRAW: &str = "Withdraw latest statement";
pub const WITHDRAWN: &str = "Statement withdrawn";
pub const REASON: &str = "Reason";
pub const NOTE: &str = "Note";
pub const PARTS: &str = "This line is";
pub const NO_PARTS: &str = "Tick what it settles below, choose an account for it, or both.";
pub const NOTHING_LEFT: &str = "Nothing is left of this line. Lower an amount above, or choose Start again.";
pub const START_AGAIN: &str = "Start again";
pub const REST: &str = "The rest, or a part of it";
pub const REST_HINT: &str = "Empty: all that is left.";
pub const OWN_ACCOUNT: &str = "Or a transfer with our account";
pub const OWN_ACCOUNT_HINT: &str = "A new name opens a new account in the books.";
pub const ADD: &str = "Add to the line";
pub const OPEN_ITEMS: &str = "Open in the books";
pub const NO_OPEN_ITEMS: &str = "Nothing open fits.";
pub const SEARCH: &str = "Search";
pub const SEARCH_HINT: &str = "By name, number or amount. Press Enter.";
pub const ITEM: &str = "Document or takings";
pub const BALANCES: &str = "Balances";
pub const JOURNAL: &str = "A manual journal has posted it";
pub const EARLIER_DAYS: &str = "earlier days";
pub const SAVE_NOTE: &str =
    "Ticked items and the chosen account count too. The match is posted at once, and can be undone.";
pub const MATCHED_MEANWHILE: &str = "This line is matched already";
pub const NO_LINE: &str = "This form names no bank line.";
pub const CHOOSE_ONE: &str = "Choose an account or a transfer, not both.";
pub const OTHER_CURRENCY: &str = "Paid in another currency?";
pub const RECORD_EXCHANGE: &str = "Record currency exchange";
pub const FOREIGN_AMOUNT: &str = "Amount in that currency";
pub const EXCHANGE_NOTE: &str = "Pay the bill, or record the customer's payment, in its own currency through this bank account. The exchange then evens that currency out. It can't be undone.";
pub const EXCHANGED: &str = "Exchange recorded: match the line with it";
pub const GROUPS: [(&str, &str); 5] = [
    ("Expenses:", "Expenses"),
    ("Income:", "Income"),
    ("Liabilities:", "Liabilities"),
    ("Assets:", "Assets"),
    ("Equity:", "Equity"),
];

kit::texts! {
    to_match(count: u32) = "{count} {} to match", if count == 1 { "line" } else { "lines" };
    as_of(day: &str) = "on {day}";
    statements(from: &str, to: &str) = "Statements from {from} to {to}.";
    opening_differs(amount: &str, day: &str) = "On {day}, the bank had {amount} than the books.";
    more_or_less(amount: &str, is_more: bool) = "{amount} {}", if is_more { "more" } else { "less" };
    match_clear(count: usize) = "Accept {count} strong matches";
    matched(count: u32) = "{count} bank {} matched", if count == 1 { "line" } else { "lines" };
    matched_by(who: &str, note: &str) = "Matched by {who}{}{note}", if note.is_empty() { "" } else { ": " };
    imported_by(who: &str) = "Imported by {who}: somebody else accepts this match.";
    by_rule(text: &str) = "Rule: {text}";
    rule_kept(text: &str) = "This account is proposed for lines with “{text}” from now on.";
    rule_refused(why: &str) = "The rule was not kept: {why}";
    order_not_paid(order: &str, why: &str) = "Record the transfer on the page of order {order}, which could not take it: {why}";
    withdraw_note(day: &str) = "Removes the statement that ends on {day}, and undoes all its matches. Its file can then be imported again.";
    left(amount: &str) = "Left to match: {amount}";
    more_items(count: usize) = "{count} more are open. Search to find them.";
    with_vat(rate: &str) = "with {rate} VAT";
    payment_to(party: &str) = "Payment to {party}";
    payout_from(party: &str) = "Payout from {party}";
    bill(number: &str, party: &str, is_credit: bool) = "{} {number} from {party}", if is_credit { "Credit note" } else { "Bill" };
    invoice(number: &str, party: &str) = "Invoice {number}{}{party}", if party.is_empty() { "" } else { " to " };
    credit(customer: &str, is_incoming: bool) = "{} {}", if is_incoming { "Credit for" } else { "Refund of credit to" }, if customer.is_empty() { "the customer" } else { customer };
    rest_is(what: &str) = "If you match it now, the rest is: {what}.";
    card_takings(site: &str) = "Card takings, {site}";
    cash(site: &str) = "Cash, {site}";
    transfer(account: &str, is_incoming: bool) = "Transfer {} {account}", if is_incoming { "from" } else { "to" };
    order(id: &str, customer: &str) = "Order {id}{}{customer}, paid by transfer", if customer.is_empty() { "" } else { " of " };
    order_money(id: &str, is_incoming: bool) = "{} {id}", if is_incoming { "Order" } else { "Refund of order" };
    due(amount: &str) = "{amount} is due";
    days(first: &str, last: &str) = "{first} to {last}";
    of_line(what: &str, line: &str) = "{what}: {line}";
}

pub fn recorded_payment(customer: &str, is_incoming: bool) -> String {
    match (customer, is_incoming) {
        ("", true) => "Payment received".to_owned(),
        ("", false) => "Payment made".to_owned(),
        (_, true) => format!("Payment from {customer}"),
        (_, false) => payment_to(customer),
    }
}

pub fn document(kind: &str) -> &'static str {
    match kind {
        "transfer" => "Transfer between our accounts",
        "exchange" => "Currency exchange",
        "vat" => "VAT return",
        _ => "Payment",
    }
}
