//! Prints receipts on the site's office printer. If the site has none, the browser prints the page.
//!
//! Must not know: printer protocols.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use serde_json::json;
use stockmesh_node_core::{Document, DocumentKind};
use stockmesh_pricing::seen_minor;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{OrderId, Reason, Reject};

use super::people::Person;
use super::refunds;
use super::steps::Form;
use super::texts::filled;
use super::{Floor, json_answer};
use crate::items::Expansion;
use crate::paper::{Sheet, to_pdf};
use crate::writer::View;

/// A line with a figure at its end.
#[must_use]
pub fn row(name: &str, figure: &str) -> String {
    let name: String = name.chars().take(64).collect();
    format!("{name:<66}{figure:>20}")
}

/// Site, day and time, below a receipt.
#[must_use]
pub fn place(floor: &Floor, person: &Person) -> String {
    let (clock, now, t) = (floor.clock(&person.node), now_ms(), person.texts);
    format!("{}, {} {}", person.node, t.day(&clock.day(now)), clock.time(now, now, t))
}

/// Lines that name the seller.
#[must_use]
pub fn seller(floor: &Floor) -> Vec<String> {
    floor.settings.counter.as_ref().map(|counter| counter.seller.clone()).unwrap_or_default()
}

/// The text of a sale's receipt. A bundle stands above its parts, which show the shares that a return gives back.
///
/// # Errors
/// [`Reason::UnknownSale`], [`Reason::NotAllowed`].
pub async fn of_sale(floor: &Floor, person: &Person, sale: &str) -> Result<Sheet, Reject> {
    let (t, sale_id) = (person.texts, OrderId::new(sale)?);
    let (id, tried) = (sale_id.clone(), floor.items(person).expansions(sale_id.to_string()).await);
    let look = move |view: &View<'_>| {
        let Some(Document::Sale(sale)) = view.archive.document(DocumentKind::Sale, &id) else {
            return Err(Reject::new(Reason::UnknownSale, format!("no receipt {id} is known here")));
        };
        let amount = |minor| t.money(minor, &sale.currency_code);
        let mut rows = Vec::with_capacity(sale.lines.len() + 2);
        let is_booked = |one: &&Expansion| {
            let paid = one.lines.iter().map(|line| {
                (&line.stock_key, line.quantity, line.price.as_ref().map_or(0, |price| seen_minor(price, true)))
            });
            paid.eq(sale.lines.iter().map(|line| (&line.stock_key, line.quantity, line.paid_minor)))
        };
        let bundles = tried.iter().find(is_booked).map(|one| one.bundles.as_slice()).unwrap_or_default();
        for (n, line) in (0_u32..).zip(&sale.lines) {
            let goods = format!("{} × {}", line.quantity, refunds::named(view, &line.stock_key));
            let Some(bundle) = bundles.iter().find(|bundle| (bundle.start..bundle.end).contains(&n)) else {
                rows.push(row(&goods, &amount(line.paid_minor)));
                continue;
            };
            if n == bundle.start {
                let parts = (0_u32..bundle.end).zip(&sale.lines).filter(|(at, _)| *at >= n);
                let paid_minor: i64 = parts.map(|(_, part)| part.paid_minor).sum();
                rows.push(row(&format!("{} × {}", bundle.quantity, bundle.name), &amount(paid_minor)));
            }
            rows.push(row(&format!("    {goods}"), &format!("({})", amount(line.paid_minor))));
        }
        rows.extend([String::new(), row(t.sum, &amount(sale.lines.iter().map(|line| line.paid_minor).sum()))]);
        Ok(rows)
    };
    let mut lines = floor.look(person, "CounterService/Sell", look).await?;
    lines.extend([String::new(), place(floor, person)]);
    lines.extend(seller(floor));
    Ok(Sheet { title: filled(t.receipt_of, &[("id", &sale_id)]), lines, code: sale_id.to_string() })
}

/// Prints the receipt of a sale or of a refund.
pub async fn print(State(floor): State<Arc<Floor>>, person: Person, form: Form) -> Response {
    let printed = async {
        let none = || Reject::new(Reason::PrinterSilent, "no office printer is set up here");
        let printer = floor.office_printer.as_ref().ok_or_else(none)?;
        let sheet = match form.get("refund") {
            "" => of_sale(&floor, &person, form.get("sale")).await?,
            refund => refunds::sheet(&floor, &person, refund).await?,
        };
        printer.print(&sheet.title, &to_pdf(&sheet)).await
    };
    json_answer(&match printed.await {
        Ok(()) => json!({ "ok": true, "said": person.texts.said_receipt }),
        Err(reject) => json!({ "ok": false, "said": person.texts.refusal(&reject) }),
    })
}
