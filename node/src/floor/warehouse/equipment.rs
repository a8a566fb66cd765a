//! The page on which a lead sets trolleys and boxes up, and their barcode labels.

use axum::response::{IntoResponse, Response};
use maud::{Html, html};
use stockmesh_pdf::labels::{self, Kind, Label, PAPERS};
use stockmesh_types::{Reason, Reject};

use super::LEADS;
use crate::floor::frame::visit::{Visit, fields};
use crate::floor::texts::filled;
use crate::warehouse::equipment::{self, tote_name};

fn number(form: &str, name: &str, label: &str, is_required: bool) -> Html {
    html! {
        label for={ (form) "-" (name) } { (label) }
        input id={ (form) "-" (name) } name=(name) type="number" min=(u8::from(is_required)) inputmode="numeric" required[is_required];
    }
}

pub(super) async fn show(visit: Visit) -> Result<Response, Reject> {
    let (t, w) = (visit.t, &visit.t.warehouse);
    let all = visit.look(LEADS, |view| Ok(equipment::read(view.archive))).await?;
    let row = |name: &str, about: String| {
        html! {
            li {
                span { b { (name) } " " small { (about) } }
                form method="post" action="/do" {
                    (fields("equipment", "/equipment", &[("what", "remove"), ("name", name)]))
                    button aria-label={ (w.remove) " " (name) } { (w.remove) }
                }
            }
        }
    };
    let adding = |what: &str, example: &str, numbers: Html, add: &str| {
        html! {
            form method="post" action="/do" {
                (fields("equipment", "/equipment", &[("what", what)]))
                label for={ (what) "-name" } { (filled(w.name_like, &[("name", &example)])) }
                input id={ (what) "-name" } name="name" maxlength="12" autocomplete="off" autocapitalize="characters" data-takes="codes" required;
                (numbers)
                button { (add) }
            }
        }
    };
    let limits = |litres: u32, kg: u32| {
        [(litres, "l"), (kg, "kg")]
            .into_iter()
            .filter(|(most, _)| *most > 0)
            .fold(String::new(), |all, (most, unit)| format!("{all} · {most} {unit}"))
    };
    let trolley = html! { (number("trolley", "totes", w.totes_field, true)) (number("trolley", "litres", w.tote_litres, false)) (number("trolley", "kg", w.tote_kg, false)) };
    let sides = [("length", w.length), ("width", w.width), ("height", w.height)];
    let size = html! { @for (name, label) in sides { (number("box", name, label, true)) } (number("box", "grams", w.box_grams, false)) };
    let main = html! {
        section.plate { h1 { (w.equipment) } p { (w.equipment_why) } }
        section {
            h2 { (w.trolleys) }
            ul.lines.kit { @for one in &all.trolleys { (row(&one.name, t.n(w.totes, one.totes) + &limits(one.tote_litres, one.tote_kg))) } }
        }
        (adding("trolley", &format!("T{:02}", all.trolleys.len() + 1), trolley, w.add_trolley))
        section {
            h2 { (w.boxes) }
            ul.lines.kit {
                @for one in &all.boxes { (row(&one.name, format!("{} × {} × {} mm · {} g", one.length_mm, one.width_mm, one.height_mm, one.weight_grams))) }
            }
        }
        (adding("box", "SMALL", size, w.add_box))
        section {
            h2 { (if all.weighs_parcels { w.is_weighed } else { w.is_computed }) }
            form method="post" action="/do" {
                (fields("equipment", "/equipment", &[("what", "scale"), ("weighs", if all.weighs_parcels { "no" } else { "yes" })]))
                button { (if all.weighs_parcels { w.stop_weighing } else { w.start_weighing }) }
            }
        }
    };
    let has_any = !all.trolleys.is_empty() || !all.boxes.is_empty();
    let foot = html! { a.button href="/" { (t.home) } @if has_any { a.button.main href="/equipment.pdf" { (w.open_labels) } } };
    Ok(visit.page(w.equipment, &main, &foot))
}

/// A label for each trolley, tote and box, on A4 sheets of 21.
pub(super) async fn labels(visit: Visit) -> Result<Response, Reject> {
    let all = visit.look(LEADS, |view| Ok(equipment::read(view.archive))).await?;
    let of_trolleys = all
        .trolleys
        .iter()
        .flat_map(|one| [one.name.clone()].into_iter().chain((1..=one.totes).map(|tote| tote_name(&one.name, tote))));
    let label = |code: String| Label { name: code.clone(), sku: code, copies: 1, ..Label::default() };
    let all: Vec<Label> = of_trolleys.chain(all.boxes.iter().map(|size| size.name.clone())).map(label).collect();
    let pdf = labels::pdf(&all, Kind::Barcode, &PAPERS[0], 1)
        .map_err(|error| Reject::new(Reason::InvalidValue, error.to_string()))?;
    Ok(([("content-type", "application/pdf")], pdf).into_response())
}
