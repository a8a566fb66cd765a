//! Steps with trolleys: starting, taking over and ending a batch, and setting equipment up.

use stockmesh_node_core::Allocation;
use stockmesh_proto::node::v1::{SetEquipmentRequest, ShippingBox, Trolley};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Reason, Reject};

use super::LEADS;
use crate::floor::steps::{Doing, Done};
use crate::floor::texts::filled;
use crate::warehouse::batches::{self, Batch, Start, loads};
use crate::warehouse::equipment;
use crate::writer::View;

/// Pickers need the right to this method.
const PICKS: &str = "FulfillmentService/CreateWave";

/// Gives the person a trolley's batch: a new one, one that waits, or with `from`, that of the picker whom their page named.
pub(in crate::floor) async fn start(doing: &Doing<'_>) -> Result<Done, Reject> {
    doing.floor.judged(doing.person, PICKS)?;
    let (t, form, site) = (&doing.t().warehouse, doing.form, &doing.person.node);
    let (name, from, picker) =
        (form.get("trolley").to_owned(), form.get("from").to_owned(), doing.person.name().to_owned());
    let most = form.optional("orders")?.map_or(usize::MAX, |most| usize::try_from(most).unwrap_or(0));
    if most == 0 {
        return Err(Reject::new(Reason::QuantityNotPositive, t.at_least_one).field("orders"));
    }
    let others = doing.floor.team.owners(site, now_ms()).into_iter().filter(|(_, owner)| *owner != picker);
    let claimed = others.filter_map(|(job, _)| Some(job.split_once("?order=")?.1.to_owned())).collect();
    let change = move |view: &View<'_>| {
        let (equipment, loads) = (equipment::read(view.archive), loads(view));
        let unknown = || Reject::new(Reason::UnknownScan, format!("there is no trolley {name}")).field("trolley");
        let trolley = equipment.trolleys.iter().find(|trolley| trolley.name == name).ok_or_else(unknown)?;
        let (batch, writes) = match loads.iter().find(|load| load.batch.trolley == name) {
            Some(load) if !load.is_picking() => return Ok((Vec::new(), format!("/pack?trolley={name}"))),
            Some(load) if !["", picker.as_str(), from.as_str()].contains(&load.batch.picker.as_str()) => {
                return Err(Reject::new(Reason::InvalidValue, filled(t.picks_it, &[("name", &load.batch.picker)])));
            }
            Some(load) => {
                let batch = Batch { picker, taken_ms: view.now.0, ..load.batch.clone() };
                let writes = vec![batch.stored()];
                (batch, writes)
            }
            None => batches::start(view, trolley, &loads, Start { picker, most, claimed })
                .ok_or_else(|| Reject::new(Reason::NothingToWave, t.nothing_for_trolley))?,
        };
        Ok((writes, format!("/pick?batch={}", batch.number)))
    };
    let go = doing.floor.hosted(site)?.node.rearrange(doing.step.clone(), change).await?;
    Ok(Done { go: Some(go), ..Done::default() })
}

/// Leaves a picked batch for the packers, gives a batch back, or frees a trolley whose orders were taken off it.
pub(in crate::floor) async fn end(doing: &Doing<'_>) -> Result<Done, Reject> {
    doing.floor.judged(doing.person, PICKS)?;
    let (t, number, how) = (&doing.t().warehouse, doing.form.number("batch")?, doing.form.get("do").to_owned());
    let (person, is_lead) = (doing.person.name().to_owned(), doing.floor.may(doing.person, LEADS));
    let change = move |view: &View<'_>| {
        let Some(load) = loads(view).into_iter().find(|load| load.batch.number == number) else {
            return Ok((Vec::new(), t.batch_is_over.to_owned()));
        };
        let (Batch { trolley, picker, .. }, refusal) =
            (&load.batch, |text: String| Err(Reject::new(Reason::InvalidValue, text)));
        let (batch, said) = match (how.as_str(), load.is_picking()) {
            (_, true) if !picker.is_empty() && *picker != person && !is_lead => {
                return refusal(filled(t.picks_it, &[("name", picker)]));
            }
            ("batch-back", true) => {
                let batch = load.given_back();
                let is_left = |work: &Allocation| work.to_pick() > 0 && batch.slot(work.order_id.as_str()).is_some();
                let is_unfinished = view.state.open_work().any(|(_, work)| is_left(work));
                let said = match (batch.slots.is_empty(), is_unfinished) {
                    (true, _) => t.is_empty_again,
                    (false, true) => t.said_given_back,
                    (false, false) => t.said_parked,
                };
                (batch, said)
            }
            // The office has added a line, or an empty bin's units come from another one.
            (_, true) => (load.batch.clone(), t.more_to_pick),
            ("batch-clear", false) if !load.put_backs.is_empty() => return refusal(t.has_cancelled.to_owned()),
            ("batch-clear", false) => (Batch { slots: Vec::new(), ..load.batch.clone() }, t.is_empty_again),
            (_, false) => (Batch { parked: true, picker: String::new(), ..load.batch.clone() }, t.said_parked),
        };
        Ok((vec![batch.stored()], filled(said, &[("name", trolley)])))
    };
    Done::said(doing.floor.hosted(&doing.person.node)?.node.rearrange(doing.step.clone(), change).await?)
}

/// Packing has begun on the step's trolley, whether or not its picker has said that they are done. A repeat changes nothing.
pub(in crate::floor) async fn park(doing: &Doing<'_>) -> Result<(), Reject> {
    let name = doing.form.get("trolley").to_owned();
    if name.is_empty() || !doing.floor.may(doing.person, PICKS) {
        return Ok(());
    }
    let change = move |view: &View<'_>| {
        let is_open = batches::stored(view.archive).iter().any(|batch| batch.trolley == name && !batch.parked);
        let load = is_open
            .then(|| loads(view))
            .into_iter()
            .flatten()
            .find(|load| load.batch.trolley == name && !load.is_picking());
        let parked = load.map(|load| Batch { parked: true, picker: String::new(), ..load.batch }.stored());
        Ok((Vec::from_iter(parked), String::new()))
    };
    doing.floor.hosted(&doing.person.node)?.node.rearrange(None, change).await.map(drop)
}

/// Adds or removes a trolley or a box, or says whether parcels are weighed.
pub(in crate::floor) async fn equip(doing: &Doing<'_>) -> Result<Done, Reject> {
    let (form, name) = (doing.form, doing.form.get("name").to_uppercase());
    let number = |field: &str| {
        let negative =
            |_| Reject::new(Reason::InvalidValue, format!("{} is out of range", form.get(field))).field(field);
        u32::try_from(form.optional(field)?.unwrap_or(0)).map_err(negative)
    };
    let mut request = SetEquipmentRequest { node: doing.site(), ..SetEquipmentRequest::default() };
    match form.get("what") {
        "trolley" => request.trolleys.push(Trolley {
            name,
            totes: number("totes")?,
            tote_litres: number("litres")?,
            tote_kg: number("kg")?,
        }),
        "box" => {
            let (length_mm, width_mm, height_mm) = (number("length")?, number("width")?, number("height")?);
            request.boxes.push(ShippingBox { name, length_mm, width_mm, height_mm, weight_grams: number("grams")? });
        }
        "remove" => request.removed.push(name),
        "scale" => request.weighs_parcels = Some(form.get("weighs") == "yes"),
        other => return Err(Reject::new(Reason::InvalidValue, format!("{other:?} is no equipment")).field("what")),
    }
    doing.node().call(request).await?;
    Done::said(doing.t().warehouse.saved)
}
