//! A swap in an exchange: another size or colour of returned goods, at the same list price, costs what was paid for them.
//!
//! The page of the return gets a signed ticket for each unit, and the basket carries them. Must not know: how the return is booked.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use serde_json::json;
use stockmesh_types::{ItemId, Reason, Reject, share};

use super::known_sale::KnownSale;
use super::orders;
use crate::copies::prices::{Basket, Manual, PricedBasket};
use crate::floor::people::{Agreement, Person};
use crate::floor::steps::Form;
use crate::floor::till::basket::sku;
use crate::floor::till::reply;
use crate::floor::{Floor, returns};

/// Subject of these tickets. No sale has this id, so none of them approves a discount.
const SWAP: &str = "!swap";
const MOST_UNITS: usize = 50;
const WHOLE_PPM: i64 = 1_000_000;

/// The part of a line that is swapped.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::floor) struct Swapped {
    /// Paid for the returned units, with tax.
    pub paid_minor: i64,
    saved_minor: i64,
}

/// Item and price paid of each unit that a return's form brings back.
async fn returned(floor: &Floor, person: &Person, form: &Form) -> Result<Vec<(String, i64)>, Reject> {
    let mut units = Vec::new();
    let mut add = |item: &str, quantity: i64, minor: i64| {
        units.extend((0..quantity).take(MOST_UNITS).map(|n| (item.to_owned(), share(minor, n, n + 1, quantity))));
    };
    if form.get("order").is_empty() {
        let sale = KnownSale::find(floor, person, form.get("of"), form.get("at")).await?;
        for (back, minor) in sale.refunds(form)? {
            add(back.stock_key.as_ref().map_or("", |key| &key.item), back.quantity, minor);
        }
    } else {
        if let Some(warning) = returns::unpaid(floor, person, form.get("order")).await {
            return Err(Reject::new(Reason::InvalidValue, warning));
        }
        let prices = orders::Prices::of(floor, form.get("order")).await?;
        for (id, quantity) in [form.lines("line")?, form.lines("bad")?].concat().into_iter().filter(|(_, n)| *n > 0) {
            let (line, key) = orders::line_of(id)?;
            add(key.item.as_str(), quantity, prices.refund(line, quantity)?.minor);
        }
    }
    Ok(units)
}

/// Tickets for the goods of a return.
pub(in crate::floor) async fn offer(State(floor): State<Arc<Floor>>, person: Person, form: Form) -> Response {
    let ticket = |(second, cut_minor)| floor.tickets.agree(&Agreement { second, sale: SWAP.to_owned(), cut_minor });
    let units = async {
        floor.judged(&person, crate::floor::till::SELLS)?;
        returned(&floor, &person, &form).await
    };
    reply(
        &person,
        units.await.map(|units| json!({ "swaps": units.into_iter().take(MOST_UNITS).map(ticket).collect::<Vec<_>>() })),
    )
}

/// Prices a basket with the swaps that its form has tickets for.
pub(in crate::floor) async fn priced(
    floor: &Floor,
    person: &Person,
    form: &Form,
    mut basket: Basket,
) -> Result<(PricedBasket, Vec<Swapped>), Reject> {
    let tickets = form.all("swap").take(MOST_UNITS).filter_map(|ticket| floor.tickets.agreement(ticket));
    let mut units: Vec<_> = tickets.filter(|one| one.sale == SWAP).map(|one| (one.second, one.cut_minor)).collect();
    let mut swapped = vec![Swapped::default(); basket.lines.len()];
    if !units.is_empty() {
        basket.check()?;
        let skus = units.iter().map(|(item, _)| item.as_str()).chain(basket.lines.iter().map(|line| sku(&line.line)));
        let master = floor.items(person).find(skus.map(str::to_owned).collect::<BTreeSet<_>>()).await;
        let list = floor.prices(&person.node).list(floor.today(&person.node).await?).await;
        let product = |item: &str| master.get(item).map(|known| &known.name).filter(|name| !name.is_empty());
        let listed = |item: &str| list.untaxed().get(item).map(|price| price.each_minor(1));
        // New lines come first in a basket, and the first that was scanned keeps its swap.
        for (line, swap) in basket.lines.iter_mut().zip(&mut swapped).rev() {
            let item = sku(&line.line).to_owned();
            let (Some(each_minor), None, None) = (listed(&item), line.typed_each_minor, line.discount) else {
                continue;
            };
            let id = ItemId::new(&item)?;
            let Ok(price) = list.of(&id, &floor.tax_class(&person.node, id.clone()).await?) else { continue };
            let added_ppm: i64 =
                price.taxes.iter().filter(|_| !price.taxes_inside).map(|tax| i64::from(tax.rate_ppm)).sum();
            let is_alike = |old: &str| {
                (old == item || (product(old).is_some() && product(old) == product(&item)))
                    && listed(old) == Some(each_minor)
            };
            for _ in 0..line.line.quantity {
                let Some(at) = units.iter().position(|(old, _)| is_alike(old)) else { break };
                let (_, paid_minor) = units.remove(at);
                let saved_minor = each_minor - share(paid_minor, 0, WHOLE_PPM, WHOLE_PPM + added_ppm);
                // Goods that are cheaper now are sold at today's price.
                if saved_minor >= 0 {
                    *swap = Swapped {
                        paid_minor: swap.paid_minor + paid_minor,
                        saved_minor: swap.saved_minor + saved_minor,
                    };
                }
            }
            if swap.paid_minor > 0 || swap.saved_minor > 0 {
                (line.typed_each_minor, line.discount) =
                    (Some(each_minor), Some(Manual::AmountMinor(swap.saved_minor)));
            }
        }
    }
    let mut priced = floor.price_basket(&person.node, &basket).await?;
    // Nobody gives this away, so it needs no approval.
    for (line, swap) in priced.lines.iter_mut().zip(&swapped) {
        line.cut_minor = (line.cut_minor - swap.saved_minor).max(0);
    }
    priced.cut_minor = priced.lines.iter().map(|line| line.cut_minor).sum();
    Ok((priced, swapped))
}
