//! Texts of the page Imports.

use kit::web::locale::Locale;
use kit::web::page::sentence;

pub const IMPORTS: &str = "Imports";
pub const STEPS: [&str; 3] = ["Upload", "Check", "Import"];
pub const NEW_IMPORT: &str = "Import a file";
pub const FILE: &str = "File";
pub const FILE_HINT: &str = "Choose a file or drop it here: a workbook, CSV, a statement or an invoice, up to 32 MB. \
                             Only you can see it, and it is deleted after 30 minutes.";
pub const KIND: &str = "Kind of file";
pub const RECOGNISE: &str = "Detect automatically";
pub const PREVIEW: &str = "Preview";
pub const UPDATE: &str = "Update preview";
pub const NOTHING_YET: &str = "Nothing is imported yet.";
pub const YOUR_KINDS: &str = "Files you can import";
pub const SAMPLE: &str = "Sample";
pub const OPEN_DRAFTS: &str = "Your files in progress";
pub const NO_IMPORTS: &str = "No imports yet";
pub const FILTER: &str = "Filter imports";
pub const DATE: &str = "Date";
pub const AMOUNT: &str = "Amount";
pub const OPENING: &str = "Opening balance";
pub const CLOSING: &str = "Closing balance";
pub const MONEY_IN: &str = "Money in";
pub const MONEY_OUT: &str = "Money out";
pub const WHEN: &str = "When";
pub const BY: &str = "By";
pub const IMPORTED: &str = "Imported";
pub const SKIPPED: &str = "Skipped";
pub const STATUS: &str = "Status";
pub const ACTIONS: &str = "Actions";
pub const DONE: &str = "Done";
pub const NOT_FINISHED: &str = "Not finished";
pub const REMOVED: &str = "Removed";
pub const REMOVE: &str = "Remove";
pub const REMOVE_TITLE: &str = "Remove sales history";
pub const REMOVING: &str = "Sales history removed. Reports catch up in the background.";
pub const CANCEL: &str = "Cancel";
pub const DISCARD: &str = "Discard file";
pub const DISCARDED: &str = "File discarded";
pub const ANOTHER: &str = "Import another file";
pub const VIEW: &str = "View the result";
pub const OPTIONS: &str = "Kind and options";
pub const ROW: &str = "Row";
pub const CONTENT: &str = "Content";
pub const RESULT: &str = "Result";
pub const NEW: &str = "New";
pub const THERE: &str = "Already there";
pub const NOTES: &str = "Notes";
pub const PROBLEMS: &str = "Problems";
pub const NO_ROWS: &str = "The file has nothing to import.";
pub const FIRST_ROWS: &str = "Long files show their first rows of each result. All rows are counted.";
pub const DOWNLOAD_SKIPPED: &str = "Download skipped rows";
pub const CHECKING: &str = "Checking the file. Nothing is imported yet.";
pub const BOOKING: &str = "Importing. You can leave this page: the import carries on.";
pub const REFRESH: &str = "Refresh";
pub const AWAITS_APPROVAL: &str = "The prices apply once a second person has approved them.";
pub const ITEMS_AWAIT_APPROVAL: &str = "The items are published once a second person has approved them.";
pub const TO_IMPORT: &str = "To import";
pub const DAY_FIRST: &str = "dates are read day first, because they would otherwise lie in the future";
pub const MONTH_FIRST: &str = "dates are read month first, because they would otherwise lie in the future";
pub const CHANGED_PLAN: &str = "Nothing is imported yet, because your choices changed. Check this preview first.";
pub const NO_FILE: &str = "choose a file that is not empty";
pub const GONE: &str = "the file is no longer here: upload it again";
pub const BUSY: &str = "other files are being imported: try again in a few minutes";
pub const BROKE_OFF: &str = "the import was interrupted";
pub const PARTLY: &str = "a part may be imported already: update the preview, and import the rest";
pub const UNKNOWN: &str = "the kind of this file was not recognised: choose it, and map the columns";
pub const NO_KINDS: &str = "your roles can't import files";
pub const NO_SAMPLE: &str = "there is no such sample";
pub const NO_IMPORT: &str = "there is no such sales history";
pub const BANK_TABLE: &str = "your bank";
pub const EARLIER_PART: &str = "Unfinished part of an earlier import";
pub const CHANGED_PRICES: &str = "Changed prices";
pub const UNCHANGED_PRICES: &str = "Unchanged prices";
pub const PENDING: &str = "the same change awaits approval";
pub const NO_PRICE: &str = "no price";
pub const EARLIER_SALES: &str = "Sales that were imported earlier";
pub const IN_THE_BOOKS: &str = "this site's sales from that day on are in the books already";
pub const UNPAID: &str = "not paid yet";

kit::texts! {
    last_import(name: &str, day: &str) = "Last import: {name}, on {day}";
    sample_of(kind: &str) = "Sample of {}", kind.to_lowercase();
    import(count: &str) = "Import {count}";
    imported(count: &str) = "{count} imported.";
    will_skip(count: &str) = "{count} will be skipped.";
    remove(name: &str) = "Remove {name}";
    remove_effect(count: &str, name: &str) = "The {count} of {name} are removed from all reports. The books don’t change.";
    elsewhere(name: &str) = "this looks like {name}, which can't be imported on this page. If it is something else, choose its kind";
    not_yours(kind: &str) = "your roles can't import {}. If the file is something else, choose its kind", kind.to_lowercase();
    other_kind(format: &str) = "this is another kind of file ({}): change “Kind of file”", format_name(format);
    read_as(format: &str) = "file format: {}", format_name(format);
    other_format(effect: &str) = "the file is not in a format of this kind. {effect}";
    mapped_twice(field: &str) = "two columns are imported as {field}: choose one";
    no_pair(label: &str, line: &str) = "{label}: {line:?} needs an equals sign between its two parts";
    no_site(name: &str) = "there is no site {name:?}";
    not_your_site(name: &str) = "your roles don't cover {name}";
    no_item(sku: &str) = "{sku} is not in the catalogue";
    goes_with(line: u64) = "it belongs with row {line}, which is skipped";
    of_line(line: u64, text: &str) = "row {line}: {text}";
    unfinished(why: &str) = "not finished ({why}): import the file again later to finish it";
    before(price: &str) = "before: {price}";
    sales_between(first: &str, last: &str) = "Sales from {first} to {last}";
    sales_from(site: &str, day: &str) = "{site} from {day}";
    net_sales(amounts: &str) = "net sales of {amounts}";
    closed_in_shop(why: &str) = "{why} in the shop";
}

fn format_name(format: &str) -> String {
    format.strip_prefix("table of ").map_or_else(|| format.to_owned(), |bank| format!("statement from {bank}"))
}

pub fn count(locale: &Locale, count: u64, unit: &str) -> String {
    format!("{} {unit}{}", number(locale, count), if count == 1 { "" } else { "s" })
}

pub fn number(locale: &Locale, count: u64) -> String {
    locale.number(i64::try_from(count).unwrap_or(i64::MAX))
}

pub fn field(name: &str) -> String {
    match name {
        "item" => "SKU".to_owned(),
        "description" => "Item name".to_owned(),
        "units" => "Quantity".to_owned(),
        "net" => "Net sales, without tax".to_owned(),
        "unit_price" => "Unit price, before discounts".to_owned(),
        "paid_price" => "Unit price, after discounts".to_owned(),
        "line_discount" => "Discount on the whole row".to_owned(),
        "price_per" => "Units that the price is for".to_owned(),
        "cut_off" => "Cut-off".to_owned(),
        "kind" => "Sale or refund".to_owned(),
        "customer" => "Customer number".to_owned(),
        "street2" => "Street, second line".to_owned(),
        "supplier_sku" => "Supplier's item number".to_owned(),
        "our_sku" => "Our SKU".to_owned(),
        "abc_class" => "ABC class".to_owned(),
        other => sentence(&other.replace('_', " ")),
    }
}

/// The readers' advice for commands and settings files, and the page's way to do the same. Longer phrases come first.
const ADVICE: &[(&str, &str)] = &[
    (", or in the file of --kept", ""),
    ("under [items] in the file of --kept", "under “Items without a SKU”"),
    ("(--kept)", "(in the options)"),
    ("--dates day-first or --dates month-first", "choose it in the options"),
    ("say in the settings which is first: dates = \"day first\"", "choose in the options which is first"),
    ("--dates month-first says otherwise", "the options can say otherwise"),
    ("with --currency USD", "under “Currency”"),
    ("with --currency", "under “Currency”"),
    (": --accept-tests places it anyway", ": ask the sender for the real order"),
    ("`bank match` shows the documents that they may be", "match them under Bank"),
    ("with `invoices receive`", "under Payables"),
    ("weight_grams: ", ""),
    ("--on-account", "“Payment method on account”"),
    ("--entity", "“Legal entity”"),
    ("--bank", "“Bank account”"),
    ("--opening", "“Opening balance”"),
    ("--supplier", "“Supplier”"),
    ("--account", "“Expense account”"),
    ("--claim", "“Credit note for goods sent back”"),
    ("--posting-date", "“Posting date”"),
    ("--confirm", "under “Confirmed documents”, enter"),
    ("--pickup", "“Pickup methods”"),
    ("--item", "“Items without a SKU”"),
    ("--make-skus", "“Make SKUs”"),
    ("make_skus in the settings", "“Make SKUs”"),
    ("weight_grams in the settings", "“Weight in grams”"),
    ("name its node under [sites] of the settings", "add it under “Other names of sites”"),
    ("[sites] of the settings", "“Other names of sites”"),
    ("this line must name it", "choose it under “Columns”"),
    (", or put # before its name to pass it over", ", or choose under “Columns”"),
    ("put # before the other one's name", "choose one under “Columns”"),
    (": the settings can name what takes the place of blanks", ""),
    (
        "correct the file, or put # before the heading to import without it",
        "choose its meaning under “Columns”, correct the file, or tick “Import without the columns that are not read”",
    ),
    ("passed over", "left out"),
    ("stands in line", "is in line"),
    ("is beyond any amount", "is too large"),
    ("is beyond what can be counted", "is too large"),
];

/// Rewords a closing `with --column sign=D/C`.
fn with_column_advice(line: &str) -> String {
    let Some((cause, option)) = line.split_once("with --column ") else { return line.to_owned() };
    let name = option.trim_start_matches('"').split('=').next().unwrap_or_default();
    format!("{cause}under “Columns”, as “{}”", field(name))
}

/// Rewords a reader's message for the page.
pub fn for_page(message: &str) -> String {
    let kept = [", or the settings under [", ", or keep it: ["]
        .iter()
        .fold(message, |text, rest| text.split(rest).next().unwrap_or(text));
    let lines: Vec<String> = kept.split('\n').map(with_column_advice).collect();
    ADVICE.iter().fold(lines.join("\n"), |text, (advice, ours)| text.replace(advice, ours))
}

/// Like [`for_page`], for a file whose columns can't be chosen.
pub fn for_fixed_columns(message: &str) -> String {
    for_page(message).replace("choose it under “Columns”", "export the file again with all its columns")
}
