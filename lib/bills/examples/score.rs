//! Scores the reader against expected values: `score samples/held-out.tsv FOLDER`. See `samples/README.md`.

use std::error::Error;
use std::path::Path;

use stockmesh_bills::{Amount, Date, Party, Reading, identify, read};

const FIELDS: [&str; 10] = ["supplier", "number", "date", "due", "currency", "net", "tax", "total", "order", "account"];
const OUTCOMES: [&str; 4] = ["right", "empty", "wrong", "absent"];

fn values(reading: &Reading, suppliers: &[Party]) -> [String; 10] {
    let day = |date: &Option<Date>| date.as_ref().and_then(Date::certain).map(str::to_owned);
    let money = |amount: Option<Amount>| amount.map(|Amount(value)| format!("{}.{:02}", value / 100, value % 100));
    [
        identify(reading, suppliers, &[]).map(|supplier| supplier.name.clone()),
        reading.number.clone(),
        day(&reading.date),
        day(&reading.due),
        reading.currency.clone(),
        money(reading.net),
        money(reading.tax),
        money(reading.total),
        reading.purchase_order.clone(),
        Some(reading.bank_accounts.join(" ")),
    ]
    .map(Option::unwrap_or_default)
}

fn outcome(found: &str, expected: &str) -> &'static str {
    match (found, expected) {
        ("", "-") => "absent",
        ("", _) => "empty",
        _ if found == expected => "right",
        _ => "wrong",
    }
}

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().collect();
    let [_, labels, folder] = &arguments[..] else { return Err("usage: score LABELS.tsv FOLDER".into()) };
    let labels = std::fs::read_to_string(labels)?;
    let rows: Vec<Vec<&str>> = labels.lines().skip(1).map(|line| line.split('\t').collect()).collect();
    let suppliers: Vec<Party> = rows.iter().map(|row| Party { name: row[3].to_owned(), ..Party::default() }).collect();
    let mut results = Vec::new();
    for row in &rows {
        let file = Path::new(row[0]).join(row[2]);
        let reading = read(std::fs::read(Path::new(folder).join(&file))?);
        let reading = reading.inspect_err(|error| println!("{}: {error}", file.display())).unwrap_or_default();
        for ((field, found), expected) in FIELDS.into_iter().zip(values(&reading, &suppliers)).zip(&row[3..]) {
            let outcome = outcome(&found, expected);
            if ["empty", "wrong"].contains(&outcome) {
                println!("{}: {field} is {outcome}: {found:?}, expected {expected:?}", file.display());
            }
            results.extend([(field, outcome), ("all", outcome)]);
        }
    }
    println!("\nfield\t{}", OUTCOMES.join("\t"));
    for field in FIELDS.into_iter().chain(["all"]) {
        let counts = OUTCOMES.map(|outcome| results.iter().filter(|one| **one == (field, outcome)).count().to_string());
        println!("{field}\t{}", counts.join("\t"));
    }
    Ok(())
}
