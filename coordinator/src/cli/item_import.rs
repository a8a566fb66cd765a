//! `item import`: applies the rows of a file to the catalog. Everything is checked before anything changes.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use stockmesh_proto::coordinator::v1::item_service_client::ItemServiceClient;
use stockmesh_proto::coordinator::v1::{Item, ItemProblem, UpdateItemsRequest};
use stockmesh_service::files::{self, FileError};
use stockmesh_service::hint;
use stockmesh_service::output::{Table, print};
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::field_of;
use stockmesh_service::table_import::{self, TableFlags};
use stockmesh_sheets::items::{self, ItemRow};
use stockmesh_sheets::{Options, Sheet};
use stockmesh_tables::{Fault, Faults};
use stockmesh_types::Reason;
use tonic::Status;

use super::item_order::requests;
use super::{Asking, CliError, call, json, lookup};

/// Shown in the command's help.
pub(super) const COLUMNS: &str =
    "COLUMNS, of which only item is needed. An empty cell or a missing column changes nothing:
  item                SKU
  description
  weight_grams        or weight_kg, weight_lb, weight_oz; a new item needs one
  version             the version that is replaced; empty: whatever it is now
  packs               case:12 pallet:480
  barcode             of a single unit; the codes of packs stay
  scan_codes          all codes: 96385074 10614141543219:case  (the pack after the colon)
  track_lots, track_serials, weighed      yes or no
  shelf_life_days, minimum_age_years      numbers; 0: none
  kit_components      PART-1:2 PART-2:1  (units in one kit; parts may stand anywhere in the file)
  abc_class           A, B or C
  substitutes         OTHER-1 OTHER-2  (the same)
  volume_cm3          space that a packed unit takes, cubic centimetres
  hazardous           yes or no
  tax_class           class that tax rates name: books
A dash (-) takes packs, scan codes, components, substitutes or a class away.
Usual headings such as SKU, Name, EAN and Weight (kg) are recognised. Other columns are passed over and named.
The products export of a Shopify shop is read as it is: SKU, title with options, grams, barcode.";

#[derive(clap::Args, Debug)]
pub(super) struct ImportArgs {
    /// Table with a heading; see below for its columns
    file: PathBuf,
    /// Change nothing: list changes and all faults
    #[arg(long)]
    dry_run: bool,
    /// Refuse items that do not exist yet
    #[arg(long)]
    existing_only: bool,
    /// Weight of new items whose row has none [default: 500 where it is 0; an empty weight is refused]
    #[arg(long, value_name = "GRAMS", value_parser = clap::value_parser!(i64).range(1..))]
    weight: Option<i64>,
    /// In a Shopify export: make a SKU of handle and options for each variant without a usable one of its own
    #[arg(long)]
    make_skus: bool,
    #[command(flatten)]
    table: TableFlags,
}

/// Items per request.
const AT_ONCE: usize = 1_000;
/// Most changes listed; the rest are only counted.
const LISTED: usize = 1_000;

/// A problem with a row, found in the file or by the service.
struct Problem {
    line: u64,
    item: String,
    reason: String,
    field: String,
    message: String,
}

/// Old and new value of an item.
struct Changed {
    item: String,
    field: String,
    from: Value,
    to: Value,
}

/// Changes. Only as many are kept as will be listed.
#[derive(Default)]
struct Changes {
    listed: Vec<Changed>,
    more: usize,
}

impl Changes {
    fn add(&mut self, mut changes: Vec<Changed>) {
        let room = LISTED - self.listed.len();
        self.more += changes.len().saturating_sub(room);
        changes.truncate(room);
        self.listed.append(&mut changes);
    }
}

/// Effect of requests, planned or done.
#[derive(Default)]
struct Counts {
    created: u32,
    updated: u32,
    unchanged: u32,
}

fn values(item: &Item) -> Vec<(String, Value)> {
    let attributes = json::attributes(&item.attributes.clone().unwrap_or_default());
    let mut values = vec![
        ("description".to_owned(), json!(item.description)),
        ("weight_grams".to_owned(), json!(item.weight_grams)),
    ];
    if let Value::Object(attributes) = attributes {
        values.extend(attributes);
    }
    values
}

fn changes(known: &Item, item: &Item) -> Vec<Changed> {
    let both = values(known).into_iter().zip(values(item)).filter(|((_, from), (_, to))| from != to);
    both.map(|((field, from), (_, to))| Changed { item: item.item.clone(), field, from, to }).collect()
}

/// A copy of the item without its references to `others`.
fn without(item: &Item, others: &BTreeSet<&str>) -> Item {
    let mut rest = item.clone();
    if let Some(attributes) = &mut rest.attributes {
        attributes.kit_components.retain(|part| !others.contains(part.item.as_str()));
        attributes.substitutes.retain(|other| !others.contains(other.as_str()));
    }
    rest
}

/// Adds the item's name to a refusal. The service identifies the item by its position in a request, which users don't see.
fn naming_item(status: &Status, items: &[Item]) -> Status {
    let field = field_of(status).unwrap_or_default();
    let place = field.strip_prefix("items[").and_then(|rest| rest.split_once(']')?.0.parse::<usize>().ok());
    let Some(item) = place.and_then(|place| items.get(place)) else { return status.clone() };
    let message = format!("item {}: {}", item.item, status.message());
    Status::with_details(status.code(), message, status.details().to_vec().into())
}

/// Sends items to the service, to be checked or stored.
async fn send(
    asking: &Asking,
    requests: &[Vec<Item>],
    allow_missing: bool,
    validate_only: bool,
) -> Result<(Counts, Vec<ItemProblem>), CliError> {
    let (mut counts, mut problems) = (Counts::default(), Vec::new());
    // A check creates nothing: what items name of earlier requests is not there, and would be.
    let mut earlier = BTreeSet::new();
    for request in requests {
        // Nor are those beside them, where only what they name is looked at again.
        earlier.extend(request.iter().map(|item| item.item.as_str()));
        let mut some = Cow::Borrowed(request.as_slice());
        while !some.is_empty() {
            let items = some.to_vec();
            let request = UpdateItemsRequest {
                request_id: new_request_id(),
                items,
                allow_missing,
                validate_only,
                ..Default::default()
            };
            let response = call!(asking, ItemServiceClient, update_items, request);
            let response = response.map_err(|status| naming_item(&status, &some))?;
            counts.updated += response.updated;
            counts.created += response.created;
            counts.unchanged += response.unchanged;
            let given: BTreeMap<&str, &Item> = some.iter().map(|item| (item.item.as_str(), item)).collect();
            let mut again: BTreeMap<String, Item> = BTreeMap::new();
            for problem in response.problems {
                let lacks = problem.reason == Reason::UnknownItem.code() && problem.field.contains("attributes");
                let given = given.get(problem.item.as_str()).copied().filter(|_| lacks);
                match given.map(|item| (item, without(item, &earlier))).filter(|(item, rest)| *item != rest) {
                    Some((_, rest)) => _ = again.insert(problem.item, rest),
                    None => problems.push(problem),
                }
            }
            some = Cow::Owned(again.into_values().collect());
        }
    }
    Ok((counts, problems))
}

/// The file column for a request's field path: `scan_codes` for `items[3].attributes.scan_codes[0].code`.
fn column_of(field: &str) -> &str {
    let in_item = field.split_once("].").map_or(field, |(_, rest)| rest);
    let column = in_item.strip_prefix("attributes.").unwrap_or(in_item);
    column.split(['[', '.']).next().unwrap_or_default()
}

fn of_row(fault: Fault) -> Problem {
    let Fault { line, column, message } = fault;
    Problem { line, item: String::new(), reason: "INVALID_ROW".to_owned(), field: column, message }
}

fn read(path: &Path, options: &Options) -> Result<Sheet<ItemRow>, FileError> {
    items::read(files::opened(path)?, options).map_err(|faults| table_import::refused(path, &faults))
}

/// The items of a file, for `item create`.
pub(super) fn new_items(path: &Path) -> Result<Vec<Item>, FileError> {
    let mut sheet = read(path, &Options::default())?;
    sheet.weigh(|_| true, None, "`item import --weight`");
    table_import::tell(path, &sheet.matched);
    if !sheet.faults.is_empty() {
        return Err(FileError::wrong(path, Faults(sheet.faults)));
    }
    Ok(sheet.rows.into_iter().map(|(_, row)| row.onto(None)).collect())
}

pub(super) async fn import(asking: &Asking, args: &ImportArgs) -> Result<(), CliError> {
    let ImportArgs { file: path, dry_run, existing_only, weight, make_skus, table: flags } = args;
    let mut sheet = read(path, &Options { choices: flags.choices(), make_skus: *make_skus, ..Options::default() })?;
    sheet.refuse_doubled();
    let known = lookup::items(asking, &sheet.rows.iter().map(|(_, row)| row.item.as_str()).collect()).await?;
    sheet.weigh(|item| !known.contains_key(item), *weight, "--weight");
    table_import::tell(path, &sheet.matched);
    let mut problems: Vec<Problem> = sheet.faults.into_iter().map(of_row).collect();
    let (mut items, mut lines, mut alike) = (Vec::new(), BTreeMap::new(), 0);
    for (line, row) in sheet.rows {
        let (before, is_versioned) = (known.get(&row.item), row.version.is_some());
        let item = row.onto(before);
        if !is_versioned && before.is_some_and(|before| changes(before, &item).is_empty()) {
            alike += 1;
        } else {
            lines.insert(item.item.clone(), line);
            items.push(item);
        }
    }
    let mut batches = requests(items, AT_ONCE);
    // A kit or substitute may name an item that was just skipped, so the rest is checked again.
    let mut counts = loop {
        let (counts, refused) = send(asking, &batches, !existing_only, true).await?;
        let names: BTreeSet<String> = refused.iter().map(|problem| problem.item.clone()).collect();
        problems.extend(refused.into_iter().map(|ItemProblem { item, reason, field, message }| Problem {
            line: lines.get(&item).copied().unwrap_or(0),
            item,
            reason,
            field: column_of(&field).to_owned(),
            message,
        }));
        if !flags.skips() || !batches.iter().flatten().any(|item| names.contains(&item.item)) {
            break counts;
        }
        batches = requests(batches.into_iter().flatten().filter(|item| !names.contains(&item.item)).collect(), AT_ONCE);
    };
    problems.sort_by_key(|problem| problem.line);
    let mut changed = Changes::default();
    for item in batches.iter().flatten() {
        changed.add(known.get(&item.item).map(|before| changes(before, item)).unwrap_or_default());
    }
    drop(known);
    let fault = |Problem { line, field, message, .. }: &Problem| {
        let heading = |field: &str| sheet.matched.heading_of(field);
        let heading = heading(field).or_else(|| heading("barcode").filter(|_| field == "scan_codes"));
        Fault { line: *line, column: heading.unwrap_or(field).to_owned(), message: message.clone() }
    };
    flags.write_bad_rows(path, &sheet.matched.table, &problems.iter().map(fault).collect::<Vec<_>>())?;
    let has_good_rows = alike > 0 || batches.iter().any(|batch| !batch.is_empty());
    let is_accepted = problems.is_empty() || (flags.skips() && has_good_rows);
    if is_accepted && !dry_run {
        let sent = send(asking, &batches, !existing_only, false).await;
        if sent.is_err() {
            hint!("some items may be changed already: the same file again changes the others");
        }
        counts = sent?.0;
    }
    counts.unchanged += alike;
    show(asking, (*dry_run, is_accepted), &counts, &changed, &problems);
    if is_accepted {
        return Ok(());
    }
    let (count, name) = (problems.len(), path.display());
    let way_out = if flags.skips() || !has_good_rows { "" } else { ". --skip-bad-rows FILE imports the other rows" };
    Err(CliError::Usage(format!("{count} problems in {name}: nothing was changed{way_out}")))
}

fn show(
    asking: &Asking,
    (dry_run, is_accepted): (bool, bool),
    counts: &Counts,
    changed: &Changes,
    problems: &[Problem],
) {
    let Counts { created, updated, unchanged } = counts;
    let columns: &[&str] = if problems.is_empty() { &["what", "items"] } else { &["what", "items", "what is wrong"] };
    let mut table = Table::new(columns);
    let mut push = |mut cells: Vec<String>| {
        cells.resize(columns.len(), String::new());
        table.push(cells);
    };
    let verb = if dry_run || !is_accepted { "would be " } else { "" };
    for (what, count) in [("created", created), ("changed", updated), ("alike already", unchanged)] {
        push(vec![format!("{verb}{what}"), count.to_string()]);
    }
    let Changes { listed: changed, more } = changed;
    for Changed { item, field, from, to } in changed {
        push(vec![format!("{item} {field}"), format!("{from} becomes {to}")]);
    }
    if *more > 0 {
        push(vec!["more values that change".to_owned(), more.to_string()]);
    }
    for Problem { line, item, reason, field, message } in problems {
        let place: Vec<&str> = [item.as_str(), field].into_iter().filter(|word| !word.is_empty()).collect();
        push(vec![format!("line {line}: {}", place.join(" ")), String::new(), format!("{message} [{reason}]")]);
    }
    let wrong = problems.iter().map(|Problem { line, item, reason, field, message }| {
        json!({ "line": line, "item": item, "reason": reason, "field": field, "message": message })
    });
    let listed = changed
        .iter()
        .map(|Changed { item, field, from, to }| json!({ "item": item, "field": field, "from": from, "to": to }));
    let all = json!({
        "dry_run": dry_run,
        "created": created,
        "updated": updated,
        "unchanged": unchanged,
        "changes": listed.collect::<Vec<_>>(),
        "more_changes": more,
        "problems": wrong.collect::<Vec<_>>(),
    });
    print(asking.output, &table, &all);
}

#[cfg(test)]
mod tests {
    use stockmesh_proto::common::v1::ItemAttributes;
    use stockmesh_service::status::to_status;
    use stockmesh_types::Reject;

    use super::*;

    #[test]
    fn a_refusal_names_the_item_as_the_file_does() {
        let items = [Item { item: "MUG".to_owned(), ..Item::default() }];
        let refused = |field: &str| to_status(&Reject::new(Reason::InvalidValue, "too heavy").field(field));
        let said = naming_item(&refused("items[0].weight_grams"), &items);
        assert_eq!(
            (said.message(), field_of(&said).as_deref()),
            ("item MUG: too heavy", Some("items[0].weight_grams"))
        );
        assert_eq!(naming_item(&refused("items"), &items).message(), "too heavy");
    }

    #[test]
    fn changes_are_told_value_by_value() {
        let known = Item { item: "MUG".to_owned(), weight_grams: 350, version: 3, ..Item::default() };
        let attributes = Some(ItemAttributes { track_lots: true, ..ItemAttributes::default() });
        let item = Item { weight_grams: 360, attributes, ..known.clone() };
        let told: Vec<String> =
            changes(&known, &item).iter().map(|of| format!("{} {} {}", of.field, of.from, of.to)).collect();
        assert_eq!(told, ["weight_grams 350 360", "track_lots false true"]);
        let empty = Item { attributes: Some(ItemAttributes::default()), ..known.clone() };
        assert!(changes(&known, &empty).is_empty());
    }

    #[test]
    fn changes_beyond_those_that_are_listed_are_counted() {
        let some = |count| -> Vec<Changed> {
            let change = |_| Changed { item: String::new(), field: String::new(), from: Value::Null, to: Value::Null };
            (0..count).map(change).collect()
        };
        let mut changes = Changes::default();
        for count in [3, LISTED - 5, 4, 2] {
            changes.add(some(count));
        }
        assert_eq!((changes.listed.len(), changes.more), (LISTED, 4));
    }

    #[test]
    fn what_the_service_refuses_names_its_column() {
        for (field, column) in [
            ("items[3].attributes.scan_codes[0].code", "scan_codes"),
            ("items[0].weight_grams", "weight_grams"),
            ("items[12].attributes", "attributes"),
            ("items[1].item", "item"),
            ("", ""),
        ] {
            assert_eq!(column_of(field), column);
        }
    }
}
