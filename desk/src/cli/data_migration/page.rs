//! Renders the report as a printable page.

use maud::{DOCTYPE, html};
use stockmesh_desk_core::data_migration::Section;

use super::show::words;
use crate::data_migration::rehearse::Rehearsed;

const STYLE: &str = "body{font:13px/1.45 system-ui,sans-serif;margin:2rem;color:#111}h1{font-size:1.4rem}h2{font-size:1.05rem;margin-top:1.6rem}\
table{border-collapse:collapse;width:100%}th,td{border-bottom:1px solid #bbb;padding:.25rem .5rem;text-align:left;vertical-align:top}\
th{border-color:#111}.number{text-align:right;font-variant-numeric:tabular-nums;white-space:nowrap}tr{break-inside:avoid}\
@page{margin:1.5cm}@media print{body{margin:0}}";

fn is_number(text: &str) -> bool {
    text.contains(|c: char| c.is_ascii_digit()) && text.chars().all(|c| c.is_ascii_digit() || matches!(c, '-' | '.'))
}

/// The page, with every total.
pub fn html(rehearsed: &Rehearsed) -> String {
    let sections = rehearsed.report.sections(true);
    let body = |section: &Section| {
        html! {
            h2 { (section.title) }
            table {
                thead { tr { @for column in &section.columns { th { (column) } } } }
                tbody {
                    @for row in &section.rows {
                        tr { @for cell in row { td.number[is_number(cell)] { (cell) } } }
                    }
                }
            }
        }
    };
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head { meta charset="utf-8"; title { "Moving in: " (rehearsed.settings.name) } style { (maud::Html::from_already_escaped_const(STYLE)) } }
            body {
                h1 { "Moving in: " (rehearsed.settings.name) }
                @for line in words(rehearsed) { p { (line) } }
                @for section in sections.iter().filter(|section| !section.rows.is_empty()) { (body(section)) }
            }
        }
    };
    page.into_string()
}
