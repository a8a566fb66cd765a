//! Stock that is kept for a channel: its list and its form.
//!
//! Must not know: how the coordinator counts it.

use std::collections::{BTreeMap, BTreeSet};

use desk_catalog::items::catalog;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Cell, Column, Editor, Entries, Field, Head, List, Reply, Table, card};
use maud::html;
use stockmesh_proto::coordinator::v1::{ChannelTerms, NetworkData, ProtectedUnits};
use stockmesh_types::Reject;

use super::{SAVE, SAVE_EFFECT, channel_code, channels, saved, tabbed};
use crate::routing::draft::Draft;
use crate::routing::entries::{self, invalid};
use crate::routing::{KEEP, KEPT, READ, SET};

const LIST: List =
    List { views: &[], filters: &[(Field::search("q", "Filter"), "")], empty: "No stock is kept for a channel" };
const LINE: &str = "Units that other channels leave for one channel, over all sites.";
const CHANNEL: Field =
    Field::text("channel", "For the channel").max_length(32).datalist("channels").hint("Such as Wholesale");
const AMOUNT: Field =
    Field::text("amount", "Keep").max_length(20).hint("Units of each item, or a share of its free stock: 50 or 20%");
const FIRST: Field = Field::date("first", "From").optional();
const LAST: Field = Field::date("last", "Until").optional();
const ITEM: Field = Field::hidden("item");

type Row<'a> = (&'a String, &'a ProtectedUnits);

async fn item_names(visitor: &Visitor, items: BTreeSet<String>) -> Result<BTreeMap<String, String>, Reject> {
    visitor.desk.readers.read(move |connection| Ok(catalog::names(connection, items)?)).await
}

fn item_cell(names: &BTreeMap<String, String>, item: &str) -> Cell {
    names.get(item).map_or_else(|| Cell::sku(item), |name| Cell::text(name).sku_note(item))
}

pub async fn list(visitor: Visitor) -> Reply {
    visitor.may(READ)?;
    let draft = Draft::load(&visitor).await?;
    let rows: Vec<Row<'_>> = draft
        .data
        .channels
        .iter()
        .flat_map(|terms| terms.protected.iter().map(move |kept| (&terms.channel, kept)))
        .collect();
    let names = item_names(&visitor, rows.iter().map(|(_, kept)| kept.item.clone()).collect()).await?;
    let table = Table::<Row<'_>>::new()
        .column(Column::new("Item", "item").sort("item"), |(channel, kept)| {
            let (cell, keys) =
                (item_cell(&names, &kept.item), [(CHANNEL.name, channel.as_str()), (ITEM.name, &kept.item)]);
            if draft.may_edit { cell.link(address(KEEP, &keys)) } else { cell }
        })
        .column(Column::new("Channel", "channel").sort("channel"), |(channel, _)| {
            Cell::text(visitor.locale.channel(channel))
        })
        .column(Column::new("Kept", "kept"), |(_, kept)| Cell::text(draft.names.kept(kept)));
    let list = LIST.open(&visitor, table)?.sorted_by("item")?;
    let key = |(channel, kept): &Row<'_>| format!("{channel} {}", kept.item);
    let list =
        if draft.may_edit { list.bulk("/routing/kept/remove", key, html! { button { "Stop keeping" } }) } else { list };
    let rows = list.matching(rows);
    if list.is_export() {
        return list.export_rows("kept-stock", &rows).await;
    }
    let add = html! { a.button.main href=(KEEP) { "Keep stock" } };
    Ok(tabbed(&visitor, &draft, LINE, add, list.card_of_rows(&rows, html! {})?))
}

pub async fn remove(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SET)?;
    let draft = Draft::load(&visitor).await?;
    let ticked: BTreeSet<(&str, &str)> = form.all("key").filter_map(|key| key.split_once(' ')).collect();
    let mut data = draft.data.clone();
    for ChannelTerms { channel, protected, .. } in &mut data.channels {
        protected.retain(|kept| !ticked.contains(&(channel.as_str(), kept.item.as_str())));
    }
    Ok(visitor.finish(KEPT, draft.save(&visitor, data).await.map(|()| saved())))
}

async fn page(visitor: &Visitor, draft: &Draft, editor: &Editor) -> Reply {
    let (channels, hits) = (channels(visitor, draft).await?, catalog::pick(&visitor.desk, editor.search_text()).await?);
    let names = item_names(visitor, editor.lines().iter().map(|line| line.get(&ITEM).to_owned()).collect()).await?;
    let items = Table::<Entries>::new().column("Item", |line| item_cell(&names, line.get(&ITEM)));
    let content = html! {
        div.narrow.stack {
            div.card { div.body { div.fields { @for field in [CHANNEL, AMOUNT, FIRST, LAST] { (editor.field(&field)) } } } }
            (card("Items", html! { (editor.lines_table(items)) (editor.picker("Find an item", &hits)) }))
        }
        datalist id="channels" { @for (_, name) in &channels { option value=(name) {} } }
        (editor.savebar(SAVE_EFFECT, SAVE))
    };
    Ok(visitor.page(Head::new("Keep stock for a channel"), editor.form(KEEP, content)))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SET)?;
    let draft = Draft::load(&visitor).await?;
    let (channel, item) = (visitor.query.get(CHANNEL.name), visitor.query.get(ITEM.name));
    let of_channel = draft.data.channels.iter().filter(|terms| terms.channel == channel);
    let mut editor = Editor::new(&visitor.locale);
    if let Some(kept) = of_channel.flat_map(|terms| &terms.protected).find(|kept| kept.item == item) {
        let dates = kept.dates.clone().unwrap_or_default();
        let amount = if kept.percent > 0 { format!("{}%", kept.percent) } else { kept.units.to_string() };
        editor = editor.with(&CHANNEL, visitor.locale.channel(channel)).with(&AMOUNT, amount).with_first_line(item);
        editor = editor.with(&FIRST, dates.first_date).with(&LAST, dates.last_date);
    }
    page(&visitor, &draft, &editor.with_lines("items", &ITEM)).await
}

/// Units and percent, of which one is 0.
fn amount(text: &str) -> Result<(i64, u32), String> {
    let read = match text.strip_suffix('%') {
        Some(percent) => {
            percent.trim().parse().ok().filter(|percent| (1..=100).contains(percent)).map(|percent| (0, percent))
        }
        None => stockmesh_tables::typed::whole(text)
            .ok()
            .filter(|units| (1..=1_000_000_000).contains(units))
            .map(|units| (units, 0)),
    };
    read.ok_or_else(|| format!("{text:?} is neither a number of units nor a whole percentage from 1% to 100%"))
}

fn keep(mut data: NetworkData, editor: &Editor, channels: &[(String, String)]) -> Result<NetworkData, Reject> {
    let channel = channel_code(channels, &editor.text(&CHANNEL)?).map_err(|reject| editor.blame(&CHANNEL, reject))?;
    let ((units, percent), dates) = (entries::read(editor, &AMOUNT, amount)?, entries::range(editor, &FIRST, &LAST)?);
    if editor.lines().is_empty() {
        return Err(invalid("add at least one item"));
    }
    let at = data.channels.iter().position(|terms| terms.channel == channel).unwrap_or(data.channels.len());
    if at == data.channels.len() {
        data.channels.push(ChannelTerms { channel, ..ChannelTerms::default() });
    }
    for line in editor.lines() {
        let (item, protected) = (line.text(&ITEM)?, &mut data.channels[at].protected);
        protected.retain(|kept| kept.item != item);
        protected.push(ProtectedUnits { item, units, percent, dates: dates.clone() });
    }
    Ok(data)
}

pub async fn save(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SET)?;
    let (draft, editor) =
        (Draft::load(&visitor).await?, Editor::submitted(&visitor.locale, &form).with_lines("items", &ITEM));
    if editor.is_saved() {
        let channels = channels(&visitor, &draft).await?;
        match async { draft.save(&visitor, keep(draft.data.clone(), &editor, &channels)?).await }.await {
            Ok(()) => return Ok(visitor.finish(KEPT, Ok(saved()))),
            Err(reject) => editor.refuse(reject),
        }
    }
    page(&visitor, &draft, &editor).await
}
