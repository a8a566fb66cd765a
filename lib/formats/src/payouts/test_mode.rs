//! Refuses exports with test transactions, which moved no money. Any provider's table may carry the marks.

use stockmesh_tables::{Fault, Table};

/// Whether a cell, in lower case, marks its row as a test.
type IsMark = fn(&str) -> bool;

fn mark_of(heading: &str) -> Option<IsMark> {
    let name: String = heading.to_lowercase().chars().filter(|letter| letter.is_alphanumeric()).collect();
    let is_mark: IsMark = match name.as_str() {
        "livemode" => |cell| matches!(cell, "false" | "falsch" | "no" | "0"),
        "test" | "testmode" => |cell| matches!(cell, "true" | "wahr" | "yes" | "1"),
        "mode" => |cell| matches!(cell, "test" | "sandbox"),
        // Shopify's test gateway.
        "cardbrand" => |cell| cell == "bogus",
        // Accounts that PayPal's sandbox generates.
        "fromemailaddress" | "toemailaddress" | "absenderemailadresse" | "empfängeremailadresse" => |cell| {
            cell.starts_with("sb-")
                && (cell.ends_with("@business.example.com") || cell.ends_with("@personal.example.com"))
        },
        _ => return None,
    };
    Some(is_mark)
}

/// Checks that a table has no test transaction.
///
/// # Errors
/// Names the first one, with its mark.
pub(crate) fn refuse_tests(table: &Table) -> Result<(), Fault> {
    let columns = table.heading().into_iter().enumerate();
    let marks: Vec<(usize, &str, IsMark)> = columns.filter_map(|(at, name)| Some((at, name, mark_of(name)?))).collect();
    for (line, cells) in table.cells() {
        for (at, name, is_mark) in &marks {
            if let Some(cell) = cells.get(*at).filter(|cell| is_mark(&cell.to_lowercase())) {
                let why = format!("it is a test that moved no money ({name} is {cell}): export the live account");
                return Err(Fault::line(line, why));
            }
        }
    }
    Ok(())
}
