//! The form of a zone: its addresses, its days in transit and its typed rates.
//!
//! Must not know: files.

use kit::web::locale::Locale;
use kit::web::request::{Form, Visitor};
use kit::web::{Editor, Field, Head, Reply, card};
use maud::{Html, html};
use stockmesh_proto::coordinator::v1::{WeightStep, Zone};
use stockmesh_types::Reject;

use super::rate_card::{MAX_STEPS, check_step, insert};
use super::{CARRIER_KEY, SERVICE_KEY, find};
use crate::document::{is_same_title, new_name, shown};
use crate::routing::draft::{Draft, fingerprint};
use crate::routing::entries::{self, invalid, written_countries};
use crate::routing::pages::{
    SAVE, SAVE_EFFECT, SEEN, amount, check_seen, form_of, gone, refused, saved, small, unless_zero,
};
use crate::routing::words::{service_label, weight};
use crate::routing::{CARRIERS, SET, ZONE};

/// Empty for a new zone.
const KEY: Field = Field::hidden("zone");
const TITLE: Field = Field::text("title", "Name").max_length(60).hint("Such as Highlands");
pub const COUNTRIES: Field = Field::text("countries", "To countries")
    .optional()
    .max_length(4_000)
    .hint("Such as United Kingdom, Ireland. Empty: all.");
const POSTCODES: Field =
    Field::text("postcodes", "To postcodes that begin with").optional().max_length(8_000).hint("Such as BT, IV, PA20");
const DISTANCE: Field = Field::number("distance", "Within km of the site", 1, 20_100).optional();
pub const TRANSIT: Field =
    Field::number("transit", "Days in transit", 0, 60).hint("1: on the day after the collection");
const FURTHER: Field = Field::money("further", "Each further kg").optional();
/// Empty rows below the typed rates.
const SPARE: usize = 2;

fn step_names(at: usize) -> [String; 2] {
    [format!("weight{at}"), format!("price{at}")]
}

fn step_fields(names: &[String; 2]) -> [Field<'_>; 2] {
    [Field::text(&names[0], "Up to").optional().max_length(20), Field::money(&names[1], "Price").optional()]
}

/// Rows up to the last that has an entry.
pub fn typed_rows(editor: &Editor) -> usize {
    let is_typed = |at: &usize| step_fields(&step_names(*at)).iter().any(|field| !editor.get(field).is_empty());
    (0..MAX_STEPS).rfind(is_typed).map_or(0, |at| at + 1)
}

pub fn rate_fields(editor: &Editor, currency_code: &str) -> Html {
    html! { div.body {
        small { "Rising weights, such as 500 g or 2 kg. Prices are in " (currency_code) "." }
        div.fields {
            @for at in 0..(typed_rows(editor) + SPARE).clamp(SPARE + 1, MAX_STEPS) {
                @let names = step_names(at);
                @for field in step_fields(&names) { (editor.field(&field)) }
            }
            (editor.field(&FURTHER))
        }
    } }
}

/// A zone without its names.
pub fn read(editor: &Editor, currency_code: &str) -> Result<Zone, Reject> {
    let mut steps: Vec<WeightStep> = Vec::new();
    for at in 0..typed_rows(editor).max(1) {
        let names = step_names(at);
        let [up_to, price] = step_fields(&names);
        match (editor.get(&up_to), editor.get(&price)) {
            ("", "") if at > 0 => continue,
            ("", _) => return Err(editor.blame(&up_to, invalid("enter a weight, such as 2 kg"))),
            (_, "") => return Err(editor.blame(&price, invalid("enter the price for this weight"))),
            _ => {}
        }
        let up_to_grams = entries::read(editor, &up_to, |text| entries::weight(text, None))?.grams;
        let step = WeightStep { up_to_grams, price_minor: editor.money(&price, currency_code)? };
        check_step(&steps, None, &step).map_err(|message| editor.blame(&up_to, invalid(message)))?;
        steps.push(step);
    }
    let countries = entries::read(editor, &COUNTRIES, entries::countries)?;
    Ok(Zone {
        postal_prefixes: entries::read(editor, &POSTCODES, |text| entries::prefixes(text, &countries))?,
        countries,
        max_distance_km: small(editor, &DISTANCE)?,
        transit_days: small(editor, &TRANSIT)?,
        steps,
        further_kg_minor: amount(editor, &FURTHER, currency_code)?,
        ..Zone::default()
    })
}

fn page(visitor: &Visitor, draft: &Draft, editor: &Editor) -> Reply {
    let area = html! { div.body { @for field in [TITLE, COUNTRIES, POSTCODES, DISTANCE, TRANSIT] { (editor.field(&field)) } } };
    let more = html! { div.body { div { button name="do" value="update" { "More rows" } } } };
    let content = html! {
        @for field in [CARRIER_KEY, SERVICE_KEY, KEY, SEEN] { (editor.field(&field)) }
        div.split.even { (card("Zone", area)) (card("Rates", html! { (rate_fields(editor, visitor.locale.currency())) noscript { (more) } })) }
        (editor.savebar(SAVE_EFFECT, SAVE))
    };
    let service = service_label(&[&draft.data], editor.get(&CARRIER_KEY), editor.get(&SERVICE_KEY));
    let title = if editor.get(&KEY).is_empty() { "New zone" } else { "Zone" };
    Ok(visitor.page(Head::new(format!("{title} of {service}")), editor.form(ZONE, content)))
}

/// Rates count as the form's lines, so that rows are added while somebody types.
fn editor_of(visitor: &Visitor, form: &Form) -> Editor {
    Editor::submitted(&visitor.locale, form).with_lines("rates", &KEY)
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SET)?;
    let (draft, locale) = (Draft::load(&visitor).await?, &visitor.locale);
    let (carrier, service) = find(&draft.data, &visitor.query)?;
    let zones = &draft.data.carriers[carrier].services[service].zones;
    let zone = match visitor.query.get(KEY.name) {
        "" => Zone::default(),
        name => zones.iter().find(|zone| zone.name == name).ok_or_else(gone)?.clone(),
    };
    let money = |minor| locale.decimal(&Locale::plain(minor, locale.currency()));
    let keys = [CARRIER_KEY, SERVICE_KEY, KEY].map(|field| (field, visitor.query.get(field.name).to_owned()));
    let fields = [
        (SEEN, fingerprint(&zone)),
        (TITLE, shown(&zone.title, &zone.name)),
        (COUNTRIES, written_countries(locale, &zone.countries)),
        (POSTCODES, zone.postal_prefixes.join(", ")),
        (DISTANCE, unless_zero(zone.max_distance_km)),
        (TRANSIT, if zone.name.is_empty() { String::new() } else { zone.transit_days.to_string() }),
        (FURTHER, if zone.further_kg_minor == 0 { String::new() } else { money(zone.further_kg_minor) }),
    ];
    let steps = zone.steps.iter().enumerate();
    let steps = steps
        .flat_map(|(at, step)| step_names(at).into_iter().zip([weight(step.up_to_grams), money(step.price_minor)]));
    let form =
        form_of(keys.into_iter().chain(fields).map(|(field, value)| (field.name.to_owned(), value)).chain(steps));
    page(&visitor, &draft, &editor_of(&visitor, &form))
}

pub async fn save(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SET)?;
    let (draft, editor) = (Draft::load(&visitor).await?, editor_of(&visitor, &form));
    if !editor.is_saved() {
        return page(&visitor, &draft, &editor);
    }
    let mut now = String::new();
    let outcome = async {
        let mut data = draft.data.clone();
        let (carrier, service) = find(&data, &form)?;
        let zones = &mut data.carriers[carrier].services[service].zones;
        let at = zones.iter().position(|zone| zone.name == editor.get(&KEY));
        let old = at.map(|at| zones.remove(at)).unwrap_or_default();
        now = fingerprint(&old);
        let mut zone =
            Zone { title: editor.text(&TITLE)?, name: old.name, ..read(&editor, visitor.locale.currency())? };
        check_seen(&editor, &now)?;
        if zones.iter().any(|other| is_same_title(&shown(&other.title, &other.name), &zone.title)) {
            return Err(editor.blame(&TITLE, invalid("another zone of this service has this name")));
        }
        if let Some(at) = at {
            zones.insert(at, zone);
        } else {
            zone.name = new_name(&zone.title, |name| zones.iter().any(|other| other.name == name));
            insert(zones, zone);
        }
        draft.save(&visitor, data).await
    };
    match outcome.await {
        Ok(()) => Ok(visitor.finish(CARRIERS, Ok(saved()))),
        Err(reject) => page(&visitor, &draft, &refused(editor, reject, now)),
    }
}
