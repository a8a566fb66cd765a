//! `item import`: applies the rows of a file to the catalog. Everything is checked before anything changes.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde_json::{Value, json};
use stockmesh_proto::coordinator::v1::item_service_client::ItemServiceClient;
use stockmesh_proto::coordinator::v1::{Item, ItemProblem, UpdateItemsRequest};
use stockmesh_service::output::{Table, print};
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::field_of;
use stockmesh_service::{files, hint};
use stockmesh_tables::Fault;
use stockmesh_types::Reason;
use tonic::Status;

use super::item_file::{self, FILE};
use super::item_order::requests;
use super::{Asking, CliError, call, item_shop, json, lookup};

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
            let request = UpdateItemsRequest { request_id: new_request_id(), items, allow_missing, validate_only };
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

/// `weight`: the weight in grams of new items whose row gives none.
pub(super) async fn import(
    asking: &Asking,
    path: &Path,
    dry_run: bool,
    allow_missing: bool,
    weight: Option<i64>,
) -> Result<(), CliError> {
    let opened = files::opened(path)?;
    let (rows, faults) = if item_shop::COLUMNS.fit(&opened) {
        item_shop::read(&files::noted(path, item_shop::COLUMNS.pick_from(opened))?)
    } else {
        item_file::read(&files::noted(path, FILE.read_from(opened))?)
    };
    let mut problems: Vec<Problem> = faults.into_iter().map(of_row).collect();
    let known = lookup::items(asking, &rows.iter().map(|row| row.item.as_str()).collect()).await?;
    let (mut items, mut changed, mut lines, mut alike) = (Vec::new(), Changes::default(), BTreeMap::new(), 0);
    for mut row in rows {
        if !known.contains_key(&row.item) {
            row.weight_grams = row.weight_grams.or(weight);
        }
        let (before, line, is_versioned) = (known.get(&row.item), row.line, row.version.is_some());
        match row.onto(before) {
            Ok(item) => {
                let of_item = before.map(|before| changes(before, &item)).unwrap_or_default();
                if before.is_some() && of_item.is_empty() && !is_versioned {
                    alike += 1;
                    continue;
                }
                changed.add(of_item);
                lines.insert(item.item.clone(), line);
                items.push(item);
            }
            Err(fault) => problems.push(of_row(fault)),
        }
    }
    drop(known);
    let items = requests(items, AT_ONCE);
    let (mut counts, refused) = send(asking, &items, allow_missing, true).await?;
    problems.extend(refused.into_iter().map(|ItemProblem { item, reason, field, message }| Problem {
        line: lines.get(&item).copied().unwrap_or(0),
        item,
        reason,
        field: column_of(&field).to_owned(),
        message,
    }));
    problems.sort_by_key(|problem| problem.line);
    if problems.is_empty() && !dry_run {
        let sent = send(asking, &items, allow_missing, false).await;
        if sent.is_err() {
            hint!("some items may be changed already: the same file again changes the others");
        }
        counts = sent?.0;
    }
    counts.unchanged += alike;
    show(asking, dry_run, &counts, &changed, &problems);
    if problems.is_empty() {
        return Ok(());
    }
    let (count, name) = (problems.len(), path.display());
    Err(CliError::Usage(format!("{count} problems in {name}: nothing was changed")))
}

fn show(asking: &Asking, dry_run: bool, counts: &Counts, changed: &Changes, problems: &[Problem]) {
    let Counts { created, updated, unchanged } = counts;
    let mut table = Table::new(&["what", "items"]);
    let verb = if dry_run || !problems.is_empty() { "would be " } else { "" };
    for (what, count) in [("created", created), ("changed", updated), ("alike already", unchanged)] {
        table.push(vec![format!("{verb}{what}"), count.to_string()]);
    }
    let Changes { listed: changed, more } = changed;
    for Changed { item, field, from, to } in changed {
        table.push(vec![format!("{item} {field}"), format!("{from} becomes {to}")]);
    }
    if *more > 0 {
        table.push(vec!["more values that change".to_owned(), more.to_string()]);
    }
    for Problem { line, item, reason, field, message } in problems {
        let place: Vec<&str> = [item.as_str(), field].into_iter().filter(|word| !word.is_empty()).collect();
        table.push(vec![format!("line {line}: {}", place.join(" ")), format!("{message} [{reason}]")]);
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
