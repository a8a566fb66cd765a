//! The page of all carriers, with each service's zones in their order.
//!
//! Must not know: the forms of services and zones.

use kit::web::request::{Form, Visitor};
use kit::web::{Editor, Field, Head, Icon, Reply, card, card_with, post_form};
use maud::{Html, html};
use stockmesh_proto::coordinator::v1::{Carrier, CarrierService};

use super::service::remove;
use super::{CARRIER_KEY, SERVICE_KEY, ZONES, address_of, find};
use crate::document::shown;
use crate::routing::changes::delivery_days;
use crate::routing::draft::Draft;
use crate::routing::entries::invalid;
use crate::routing::pages::{SAVE, banner, form_link, order_buttons, reorder, saved};
use crate::routing::review::hidden_zone;
use crate::routing::words::service_label;
use crate::routing::{CARRIERS, READ, SERVICE, SET, ZONE};

const LINE: &str = "Prices and days in transit. A parcel takes the first zone of a service that has its address.";
const VOLUME: Field = Field::number("volume", "Cubic centimetres billed as one kg", 1, 1_000_000)
    .optional()
    .hint("Usually 5000. Empty: only the actual weight counts.");

fn service_card(draft: &Draft, carrier: &Carrier, service: &CarrierService) -> Html {
    let keys = [(CARRIER_KEY.name, carrier.name.as_str()), (SERVICE_KEY.name, service.name.as_str())];
    let href = |path, zone| address_of(path, &carrier.name, &service.name, zone);
    let title = service_label(&[&draft.data], &carrier.name, &service.name);
    let names: Vec<&str> = service.zones.iter().map(|zone| zone.name.as_str()).collect();
    let note = html! { small { (delivery_days(&draft.data, &carrier.calendar)) @if service.hazardous { "; takes hazardous goods" } } };
    let content = html! {
        ul.rows.roomy { @for (at, zone) in service.zones.iter().enumerate() { li {
            @let name = shown(&zone.title, &zone.name);
            div.what {
                (form_link(draft, &href(ZONE, &zone.name), &name)) " " (draft.names.reach(zone))
                small { (draft.names.rates(zone)) }
                @if let Some(warning) = hidden_zone(&service.zones, at) { p.care { (Icon::WARNING) " " (warning) } }
            }
            @if draft.may_edit && names.len() > 1 { (post_form(ZONES, &[keys[0], keys[1], ("zone", &zone.name)], order_buttons(&names, at, &name))) }
        } } }
        @if draft.may_edit { footer {
            a.button href=(href(SERVICE, "")) { "Edit, or import rates" }
            a.button href=(href(ZONE, "")) { "Add a zone" }
            div.last { (post_form(CARRIERS, &keys, html! { button.bare aria-label={ "Remove " (title) } { "Remove" } })) }
        } }
    };
    card_with(&title, note, content)
}

fn page(visitor: &Visitor, draft: &Draft, editor: &Editor) -> Reply {
    let volume = html! { div.body { (editor.field(&VOLUME)) div { button name="do" value="save" { (SAVE) } } } };
    let content = html! {
        (banner(draft))
        @for carrier in &draft.data.carriers { @for service in &carrier.services { (service_card(draft, carrier, service)) } }
        @if draft.data.carriers.is_empty() {
            div.card { div.body { p.quiet { "There are no carriers yet, so orders get no delivery day and no postage." } } }
        } @else if draft.may_edit { div.narrow { (editor.form(CARRIERS, card("Volumetric weight", volume))) } }
    };
    let add = html! { @if draft.may_edit { a.button.main href=(SERVICE) { "Add a service" } } };
    Ok(visitor.page(Head::new("Carriers").line(LINE).actions(add), content))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(READ)?;
    let draft = Draft::load(&visitor).await?;
    let volume = Some(draft.data.dimensional_cm3_per_kg).filter(|volume| *volume > 0).map(|volume| volume.to_string());
    page(&visitor, &draft, &Editor::new(&visitor.locale).with(&VOLUME, volume.unwrap_or_default()))
}

/// Saves the volumetric weight, or removes a service.
pub async fn act(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SET)?;
    let (draft, editor) = (Draft::load(&visitor).await?, Editor::submitted(&visitor.locale, &form));
    let outcome = async {
        let mut data = draft.data.clone();
        if editor.is_saved() {
            data.dimensional_cm3_per_kg = editor.number(&VOLUME)?;
        } else {
            find(&data, &form)?;
            remove(&mut data, &draft.names.sites, editor.get(&CARRIER_KEY), editor.get(&SERVICE_KEY));
            if data.carriers.is_empty() {
                return Err(invalid("without a service no site could ship: add another one first"));
            }
        }
        draft.save(&visitor, data).await.map(|()| saved())
    };
    match outcome.await {
        Err(reject) if editor.is_saved() => {
            editor.refuse(reject);
            page(&visitor, &draft, &editor)
        }
        outcome => Ok(visitor.finish(CARRIERS, outcome)),
    }
}

pub async fn reorder_zones(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SET)?;
    let draft = Draft::load(&visitor).await?;
    let outcome = async {
        let mut data = draft.data.clone();
        let (carrier, service) = find(&data, &form)?;
        reorder(&mut data.carriers[carrier].services[service].zones, |zone| &zone.name, form.get("zone"), &form)?;
        draft.save(&visitor, data).await.map(|()| saved())
    };
    Ok(visitor.finish(CARRIERS, outcome.await))
}
