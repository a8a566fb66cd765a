//! Jobs: lists of goods that people scan. Scripts render them, even while the node is unreachable. A browser without scripts gets a form.
//!
//! Must not know: how a scan is processed; [`super::steps`] knows that.

use std::collections::BTreeMap;

use maud::{Html, html};
use serde::Serialize;
use stockmesh_node_core::Item;
use stockmesh_types::gtin::{is_gtin, lookup_code};
use stockmesh_types::{ItemId, Quantity, StockKey};

use super::frame::page::step;
use super::items::Appearance;
use super::texts::Texts;
use crate::writer::View;

/// Fields of a step.
pub type Fields = BTreeMap<&'static str, String>;

/// A list of goods to work on. Scripts know its fields by these names.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Job {
    /// Its page.
    pub url: String,
    /// Title.
    pub title: String,
    /// Site.
    pub site: String,
    /// The handheld's last step that the job reflects.
    pub taken: u64,
    /// Carrier and service that the order was promised with, for a packer who labels the parcel.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub goes_by: String,
    /// When a carrier collects it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cut_off_ms: Option<i64>,
    /// Orders that it picks or packs.
    pub orders: Vec<String>,
    /// Units of these orders that are picked and have not left.
    pub picked: Quantity,
    /// Lines, in the order in which they are worked on.
    pub lines: Vec<Line>,
    /// The step that finishes the job, without its lines.
    pub finish: Fields,
    /// The step that follows `finish`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub close: Option<Fields>,
    /// Page after it.
    pub next: String,
    /// Label of the button that leads to the next page.
    pub then: &'static str,
    /// Label of the quantity field.
    pub field: &'static str,
    /// Label of the button that finishes the job; empty: the last scan finishes it.
    #[serde(skip_serializing_if = "str::is_empty")]
    pub end: &'static str,
    /// Heading of the list.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub heading: String,
    /// Trolley that its orders are on; empty: none.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub trolley: String,
    /// Number of the batch that it picks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub batch: Option<i64>,
    /// Box and scale, for a parcel.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub packing: Option<Packing>,
    /// Its kind.
    #[serde(flatten)]
    pub kind: Kind,
}

/// Boxes, weighing and tote of a parcel.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Packing {
    /// Name and weight of each box.
    pub boxes: Vec<(String, u32)>,
    /// The box for the whole order; empty: the site has none.
    pub proposed: String,
    /// The parcel waits for its weight.
    pub weighs: bool,
    /// Tote of the order, or else its trolley; empty: none.
    pub tote: String,
    /// Units of the order that are not in its tote yet.
    pub unpicked: Quantity,
}

/// Actions that a job allows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[expect(clippy::struct_excessive_bools, reason = "each is a word for scripts")]
pub struct Kind {
    /// Lines follow a walk order, and each line is reported when it is done.
    pub walk: bool,
    /// The last scan finishes the job.
    pub auto: bool,
    /// Goods that are not on the list may be added.
    pub open: bool,
    /// Unscanned lines count as 0.
    pub counts: bool,
    /// Units may be damaged.
    pub damaged: bool,
    /// Units may be missing.
    pub missing: bool,
    /// The packer may name a carrier and a tracking number.
    pub names_carrier: bool,
    /// A pick takes its units off their bin at once.
    pub from_bins: bool,
}

/// The effect of "Missing" on a line.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Short {
    /// All units of the item are in doubt, until a count.
    #[default]
    Item,
    /// The bin's units are in doubt, and it is the item's only one.
    LastBin,
    /// The bin's units are in doubt, and other bins have some.
    Bin,
    /// The tote lacks them: they are picked again.
    Tote,
}

/// A line of a job.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Line {
    /// The line's id within the job, as used in steps.
    pub id: String,
    /// Stock key as text.
    pub key: String,
    /// Display name of the goods.
    pub name: String,
    /// SKU.
    pub item: String,
    /// Options and picture.
    #[serde(flatten)]
    pub appearance: Appearance,
    /// Bin.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub place: String,
    /// Base units; `None`: not stated.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub quantity: Option<Quantity>,
    /// Base units of a delivery that are booked already, beside `quantity`.
    pub received: Quantity,
    /// A remark for the person who counts.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub note: String,
    /// Codes that a scanner reads, with the units that each stands for.
    pub codes: BTreeMap<String, Quantity>,
    /// Pieces of work that the units are for.
    pub parts: Vec<Part>,
    /// Spare units that may replace a damaged unit.
    pub spare: Quantity,
    /// A blind count of the goods is open, so pages show none of their stock.
    #[serde(skip)]
    pub is_blind: bool,
    /// Lots or serial numbers are read from the scans.
    pub tracked: bool,
    /// Sold by weight.
    pub weighed: bool,
    /// Bin or tote that the units go to.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub to: String,
    /// See [`Short`].
    pub short: Short,
    /// Weight of a unit, grams; 0: not known.
    pub grams: i64,
}

impl Line {
    /// A figure of the goods' stock, as a page shows it.
    #[must_use]
    pub fn shown(&self, units: Quantity) -> String {
        if self.is_blind { "?".to_owned() } else { units.to_string() }
    }
}

/// Units of a line that are for one piece of work.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Part {
    /// Allocation.
    pub allocation: String,
    /// Order.
    pub order: String,
    /// Base units.
    pub quantity: Quantity,
}

/// Formats a stock key for steps.
#[must_use]
pub fn key_text(key: &StockKey) -> String {
    crate::grpc::parse::token_of_stock_key(key)
}

/// Codes that identify an item: its number and its scannable codes.
#[must_use]
pub fn codes_of(key: &StockKey, item: Option<&Item>) -> BTreeMap<String, Quantity> {
    let mut codes = BTreeMap::from([(lookup_code(key.item.as_str()), 1)]);
    codes.extend(item.iter().flat_map(|item| &item.local_codes).map(|code| (code.clone(), 1)));
    let Some(attributes) = item.and_then(|item| item.attributes.as_ref()) else { return codes };
    for code in &attributes.scan_codes {
        let pack = attributes.packs.iter().find(|pack| pack.name == code.pack);
        codes.insert(lookup_code(&code.code), pack.map_or(1, |pack| pack.base_units));
    }
    codes
}

/// The codes of an item that stand for nothing else. A scan of any other code could book, or charge for, the wrong goods.
#[must_use]
pub fn unique_codes_of(view: &View<'_>, key: &StockKey) -> BTreeMap<String, Quantity> {
    let mut codes = codes_of(key, view.state.item(&key.item));
    // As in `NodeState::resolve`: a barcode comes before an item's number, and an item's number before other codes.
    codes.retain(|code, _| match view.state.holders_of(code) {
        _ if !is_gtin(code) => ItemId::new(code).ok().is_none_or(|id| id == key.item || view.state.item(&id).is_none()),
        [] => true,
        [(holder, _)] => *holder == key.item,
        _ => false,
    });
    codes
}

/// A line about a stock key.
#[must_use]
pub fn line_of(view: &View<'_>, key: &StockKey, id: String) -> Line {
    let is_blind = view.state.site().is_counted_blind(key);
    let item = view.state.item(&key.item);
    let attributes = item.and_then(|item| item.attributes.as_ref());
    let cell = view.state.cell(key).copied().unwrap_or_default();
    let name = item.map(|item| item.description.clone()).filter(|name| !name.is_empty());
    Line {
        id,
        key: key_text(key),
        name: name.unwrap_or_else(|| key.item.to_string()),
        item: key.item.to_string(),
        codes: unique_codes_of(view, key),
        // A page's source must not give a blind count away. No picker replaces more units than are ordered.
        spare: (cell.on_hand - cell.open).min(if is_blind { cell.open } else { Quantity::MAX }).max(0),
        is_blind,
        tracked: attributes.is_some_and(|attributes| attributes.track_serials || attributes.track_lots),
        weighed: attributes.is_some_and(|attributes| attributes.weighed),
        grams: item.map_or(0, |item| item.weight_grams),
        ..Line::default()
    }
}

/// A job for browsers without script: each line with a field for its quantity.
#[must_use]
pub fn plain(t: &Texts, job: &Job) -> Html {
    let walk = |line: &Line, part: &Part| {
        html! {
            li {
                form method="post" action="/do" {
                    (step("pick", &job.url))
                    input type="hidden" name="allocation" value=(part.allocation);
                    @if job.kind.from_bins { input type="hidden" name="bin" value=(line.place); }
                    label { @if !line.place.is_empty() { b.bin { (line.place) } " " } (line.name) " " (line.to) " "
                        input.few name="quantity" inputmode="numeric" value=(part.quantity); }
                    button { (t.pick) }
                }
            }
        }
    };
    let what = job.finish.get("do").map_or("", String::as_str);
    html! {
        h1 { (job.title) }
        @if job.kind.walk {
            ol.lines { @for line in &job.lines { @for part in &line.parts { (walk(line, part)) } } }
        } @else {
            form method="post" action="/do" {
                (step(what, &job.next))
                @for (name, value) in job.finish.iter().filter(|(name, _)| **name != "do") { input type="hidden" name=(name) value=(value); }
                ol.lines {
                    @for line in &job.lines {
                        li { label { (line.name) " " input.few name=(format!("line.{}", line.id)) inputmode="numeric" value=[line.quantity]; } }
                    }
                }
                @if job.packing.as_ref().is_some_and(|packing| packing.weighs) {
                    label { (t.warehouse.wh_weight) " " input name="grams" inputmode="numeric" required; }
                }
                @if job.kind.names_carrier {
                    p { b { (job.goes_by) } }
                    label { (t.carrier) " " input name="carrier"; }
                    label { (t.tracking) " " input name="tracking" autocomplete="off"; }
                }
                button.main { (t.send) }
            }
        }
    }
}
