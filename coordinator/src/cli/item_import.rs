//! `item import`: applies the rows of a file to the catalog. Everything is checked before anything changes.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use stockmesh_imports::pipeline::{Booking, Change, Import, Importer, Plan, TableFlags, element_of};
use stockmesh_proto::coordinator::v1::item_service_client::ItemServiceClient;
use stockmesh_proto::coordinator::v1::{Item, ItemProblem, UpdateItemsRequest};
use stockmesh_service::files::FileError;
use stockmesh_service::request::new_request_id;
use stockmesh_service::status::field_of;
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
    /// Weight of new items whose row has none, or 0 [default: such a row is bad]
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

fn changes(known: &Item, item: &Item) -> Vec<Change> {
    let both = values(known).into_iter().zip(values(item)).filter(|((_, from), (_, to))| from != to);
    both.map(|((field, from), (_, to))| Change { item: item.item.clone(), field, from, to }).collect()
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
    let Some(item) = element_of(&field, "items").and_then(|(at, _)| items.get(at)) else { return status.clone() };
    let message = format!("item {}: {}", item.item, status.message());
    Status::with_details(status.code(), message, status.details().to_vec().into())
}

/// The file column for a request's field path: `scan_codes` for `items[3].attributes.scan_codes[0].code`.
fn column_of(field: &str) -> &str {
    let below = element_of(field, "items").map_or(field, |(_, below)| below);
    below.trim_start_matches("attributes.").split(['[', '.']).next().unwrap_or_default()
}

struct Items<'a> {
    asking: &'a Asking,
    /// The catalog's items of the file.
    known: BTreeMap<String, Item>,
    allow_missing: bool,
}

impl Items<'_> {
    async fn update(&self, items: &[Item], validate_only: bool) -> Result<Vec<ItemProblem>, CliError> {
        let request = UpdateItemsRequest {
            request_id: new_request_id(),
            items: items.to_vec(),
            allow_missing: self.allow_missing,
            validate_only,
            ..Default::default()
        };
        let response = call!(self.asking, ItemServiceClient, update_items, request);
        Ok(response.map_err(|status| naming_item(&status, items))?.problems)
    }

    /// A validation creates nothing, so the service lacks the items of earlier requests. An item that names one is validated again without it.
    async fn validate(&self, requests: &[Vec<Item>]) -> Result<Vec<ItemProblem>, CliError> {
        let (mut problems, mut earlier) = (Vec::new(), BTreeSet::new());
        for request in requests {
            earlier.extend(request.iter().map(|item| item.item.as_str()));
            let mut items = request.clone();
            while !items.is_empty() {
                let mut again = BTreeMap::new();
                for problem in self.update(&items, true).await? {
                    let lacks = problem.reason == Reason::UnknownItem.code() && problem.field.contains("attributes");
                    let given = items.iter().find(|item| lacks && item.item == problem.item);
                    match given.map(|item| without(item, &earlier)).filter(|rest| Some(rest) != given) {
                        Some(rest) => _ = again.insert(problem.item, rest),
                        None => problems.push(problem),
                    }
                }
                items = again.into_values().collect();
            }
        }
        Ok(problems)
    }
}

impl Importer for Items<'_> {
    type Row = ItemRow;
    type Request = Vec<Item>;
    const UNIT: &'static str = "items";

    async fn check(&self, sheet: &Sheet<ItemRow>) -> Result<(Plan<Vec<Item>>, Vec<Fault>), CliError> {
        let (mut plan, mut items, mut alike) = (Plan::new(Vec::new()), Vec::new(), BTreeSet::new());
        for (_, row) in &sheet.rows {
            let known = self.known.get(&row.item);
            let item = row.clone().onto(known);
            match known.map(|known| changes(known, &item)) {
                Some(changes) if changes.is_empty() => _ = alike.insert(row.item.as_str()),
                Some(changes) => {
                    plan.updated += 1;
                    plan.changes.extend(changes);
                }
                None => {}
            }
            // The service compares a row's version even if nothing changes.
            items.extend((row.version.is_some() || !alike.contains(row.item.as_str())).then_some(item));
        }
        let requests = requests(&items, AT_ONCE);
        let lines: BTreeMap<&str, u64> = sheet.rows.iter().map(|(line, row)| (row.item.as_str(), *line)).collect();
        let fault = |ItemProblem { item, reason, field, message }| {
            let is_barcode = column_of(&field) == "scan_codes" && sheet.matched.heading_of("scan_codes").is_none();
            let column = if is_barcode { "barcode" } else { column_of(&field) };
            sheet.fault(lines.get(item.as_str()).copied().unwrap_or(0), column, format!("{message} [{reason}]"))
        };
        let faults = self.validate(&requests).await?.into_iter().map(fault).collect();
        let step =
            |items: Vec<Item>| vec![(items.iter().filter(|item| !alike.contains(item.item.as_str())).count(), items)];
        Ok((Plan { steps: requests.into_iter().map(step).collect(), unchanged: alike.len(), ..plan }, faults))
    }

    async fn book(&self, items: Vec<Item>) -> Result<Booking, CliError> {
        self.update(&items, false).await.map(|_| Booking::Done)
    }
}

/// The items of a file, for `item create`.
pub(super) fn new_items(asking: &Asking, path: &Path) -> Result<Vec<Item>, FileError> {
    let import = Import { path, flags: &TableFlags::default(), dry_run: false, output: asking.output };
    let mut sheet = import.read(|opened, options| items::read(opened, &options))?;
    sheet.weigh(|_| true, None, "`item import --weight`");
    if !sheet.faults.is_empty() {
        return Err(FileError::wrong(path, Faults(sheet.faults)));
    }
    Ok(sheet.rows.into_iter().map(|(_, row)| row.onto(None)).collect())
}

pub(super) async fn import(asking: &Asking, args: &ImportArgs) -> Result<(), CliError> {
    let import = Import { path: &args.file, flags: &args.table, dry_run: args.dry_run, output: asking.output };
    let mut sheet =
        import.read(|opened, options| items::read(opened, &Options { make_skus: args.make_skus, ..options }))?;
    sheet.refuse_doubled();
    let known = lookup::items(asking, &sheet.rows.iter().map(|(_, row)| row.item.as_str()).collect()).await?;
    sheet.weigh(|item| !known.contains_key(item), args.weight, "--weight");
    import.run(&Items { asking, known, allow_missing: !args.existing_only }, sheet).await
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
