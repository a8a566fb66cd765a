//! A basket in the till's forms: its price, and the checks that it must pass before it is paid.
//!
//! Must not know: how it is paid.

use std::fmt::Write;
use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use serde_json::json;
use stockmesh_node_core::{Checks, Standing};
use stockmesh_proto::desk::v1::{OfferOutcome, OfferVerdict};
use stockmesh_proto::feed::v1::CounterSaleLine;
use stockmesh_proto::till::paid_minor;
use stockmesh_types::{BusinessDate, ItemId, MAX_QUANTITY, Reason, Reject, StockKey};

use super::counter::{APPROVES, agreed};
use super::{SELLS, catalog, reply, tenders};
use crate::actor::{By, MAX_LINES};
use crate::copies::prices::{Agreed, Basket, BasketLine, Manual, PricedBasket, PricedLine};
use crate::floor::Floor;
use crate::floor::frame::bundle::CodeEntry;
use crate::floor::jobs::line_of;
use crate::floor::people::Person;
use crate::floor::returns::swaps;
use crate::floor::steps::Form;
use crate::floor::texts::{Texts, filled};
use crate::writer::View;

const WHOLE_PPM: u32 = 1_000_000;

pub(in crate::floor) fn sku(line: &CounterSaleLine) -> &str {
    line.stock_key.as_ref().map_or("", |key| &key.item)
}

/// A field in parts per million.
fn ppm(form: &Form, name: &str) -> Result<Option<u32>, Reject> {
    let wrong = || Reject::new(Reason::InvalidValue, "a percentage is between 0 and 100").field(name);
    form.optional(name)?
        .map(|ppm| u32::try_from(ppm).ok().filter(|ppm| *ppm <= WHOLE_PPM).ok_or_else(wrong))
        .transpose()
}

/// The discount in the fields `percent` or `off` with a suffix.
fn discount(form: &Form, suffix: &str) -> Result<Option<Manual>, Reject> {
    let amount = form.optional(&format!("off{suffix}"))?.map(Manual::AmountMinor);
    Ok(ppm(form, &format!("percent{suffix}"))?.map(Manual::PercentPpm).or(amount))
}

/// The keys of a basket's lines, with their quantities. A key is a SKU, with `~` and a number for an item's further lines.
pub(in crate::floor) fn keys(form: &Form) -> Result<Vec<(&str, i64)>, Reject> {
    Ok(form.lines("line")?.into_iter().filter(|(_, quantity)| *quantity > 0).collect())
}

pub(in crate::floor) fn entered(floor: &Floor, form: &Form, today: BusinessDate) -> Result<Basket, Reject> {
    let wanted = keys(form)?;
    if wanted.len() > MAX_LINES {
        return Err(Reject::new(Reason::TooManyLines, format!("a sale has at most {MAX_LINES} lines")).field("line"));
    }
    let line = |(key, quantity): (&str, i64)| {
        let field = |name: &str| form.optional(&format!("{name}.{key}"));
        let sku = key.split('~').next().unwrap_or_default();
        let stock_key = Some((&StockKey::of(ItemId::new(sku).map_err(|reject| reject.field("line"))?)).into());
        let each_minor = field("price")?;
        Ok(BasketLine {
            line: CounterSaleLine { stock_key, quantity, units: form.units(key, today)?, ..CounterSaleLine::default() },
            typed_each_minor: field("typed")?.and(each_minor),
            typed_tax: floor
                .settings
                .counter
                .as_ref()
                .map(|counter| counter.tax_jurisdiction.clone())
                .zip(ppm(form, &format!("rate.{key}"))?),
            discount: discount(form, &format!(".{key}"))?,
            // Steps of earlier releases state only the price of a unit.
            shown_minor: field("shown")?
                .or(each_minor.filter(|_| !form.get("tender").is_empty()).map(|each| each.saturating_mul(quantity))),
        })
    };
    Ok(Basket {
        sale_id: form.get("sale").to_owned(),
        lines: wanted.into_iter().map(line).collect::<Result<_, Reject>>()?,
        discount: discount(form, "")?,
        codes: form.all("code").map(str::to_owned).collect(),
        customer_id: form.get("customer").to_owned(),
        ..Basket::default()
    })
}

/// Share of a line's price that a person may take off alone; `None`: any.
pub(super) fn limit_ppm(floor: &Floor, person: &Person) -> Option<u32> {
    let counter = floor.settings.counter.as_ref().filter(|_| !floor.may(person, APPROVES))?;
    Some(u32::from(counter.discount_percent) * (WHOLE_PPM / 100))
}

/// Whether a line's discount is above a share of its price. The share is rounded up, because a basket's discount leaves odd minor units.
fn is_above(line: &PricedLine, ppm: u32) -> bool {
    let regular = i128::from(line.total_minor) + i128::from(line.cut_minor);
    (i128::from(line.cut_minor) - 1) * i128::from(WHOLE_PPM) >= regular * i128::from(ppm)
}

/// The questions that a priced basket raises.
pub(in crate::floor) struct Review {
    goods: Vec<CodeEntry>,
    /// Subject of a manager's approval: the sale, and the prices of its unlisted goods.
    subject: String,
    pub lacks_approval: bool,
    pub agreed: Option<Agreed>,
}

impl Review {
    pub async fn of(floor: &Floor, person: &Person, form: &Form, priced: &PricedBasket) -> Result<Self, Reject> {
        let mut subject = form.get("sale").to_owned();
        for line in priced.lines.iter().filter(|line| line.unlisted) {
            let _ = write!(subject, " {}*{}={}", line.line.quantity, sku(&line.line), line.total_minor);
        }
        let limit_minor = floor.may_give(person, floor.prices(&person.node).currency()?.code());
        let is_deep = |ppm| priced.lines.iter().any(|line| line.unlisted || is_above(line, ppm));
        let needs_approval =
            limit_minor.is_some_and(|limit| priced.cut_minor > limit) || limit_ppm(floor, person).is_some_and(is_deep);
        let agreed = agreed(floor, form, &subject, priced.cut_minor);
        let skus = priced.lines.iter().map(|line| sku(&line.line).to_owned()).collect();
        let goods = catalog::goods(floor, person, skus).await?;
        Ok(Self { goods, subject, lacks_approval: needs_approval && agreed.is_none(), agreed })
    }

    fn age(&self) -> u32 {
        self.goods.iter().filter_map(|goods| goods.age).max().unwrap_or(0)
    }

    /// Refuses a sale whose form leaves a question open.
    pub fn check(&self, t: &Texts, form: &Form, priced: &PricedBasket) -> Result<(), Reject> {
        if i64::from(self.age()) > form.optional("age")?.unwrap_or(0) {
            return Err(Reject::new(Reason::AgeCheckRequired, t.n(t.till.check_age, self.age())).field("age"));
        }
        if let Some(goods) =
            self.goods.iter().find(|goods| goods.ended && !form.all("ended").any(|sku| sku == goods.item))
        {
            return Err(
                Reject::new(Reason::InvalidValue, filled(t.till.till_ended, &[("name", &goods.name)])).field("ended")
            );
        }
        if self.lacks_approval {
            return Err(Reject::new(Reason::PriceNeedsApproval, "a manager must approve this price").field("price"));
        }
        if priced.cut_minor > 0 && !priced.as_shown && form.get("why").is_empty() {
            return Err(Reject::new(Reason::PriceNeedsReason, "the price is below the list: say why").field("why"));
        }
        Ok(())
    }
}

/// Why an offer did not apply; `None`: the cashier need not know.
fn explained(t: &Texts, verdict: &OfferVerdict, currency_code: &str, has_codes: bool) -> Option<String> {
    let why = match verdict.outcome() {
        OfferOutcome::Applied | OfferOutcome::Unspecified | OfferOutcome::NeedsCode => return None,
        OfferOutcome::NoGoods | OfferOutcome::NoSaving if !has_codes => return None,
        OfferOutcome::NoGoods | OfferOutcome::NoSaving => t.till.offer_no_goods,
        OfferOutcome::Lost => t.till.offer_lost,
        OfferOutcome::SpendTooLow => t.till.offer_spend,
        OfferOutcome::TooFewUnits => t.till.offer_units,
        OfferOutcome::NotNow => t.till.offer_not_now,
        OfferOutcome::NotHere => t.till.offer_not_here,
        OfferOutcome::OtherCustomers => t.till.offer_customers,
        OfferOutcome::BudgetSpent | OfferOutcome::UsedUp => t.till.offer_used_up,
        OfferOutcome::Offline => t.till.offer_offline,
        OfferOutcome::UnknownCode => t.till.offer_unknown,
    };
    let amount = t.money(verdict.shortfall, currency_code);
    let why = filled(why, &[("other", &verdict.lost_to), ("amount", &amount), ("n", &verdict.shortfall)]);
    Some(format!("{}: {why}", if verdict.name.is_empty() { &verdict.code } else { &verdict.name }))
}

/// Prices a basket. The node holds limited offers for it from now on.
pub(super) async fn quote(State(floor): State<Arc<Floor>>, person: Person, form: Form) -> Response {
    let quoted = async {
        floor.judged(&person, SELLS)?;
        let basket = entered(&floor, &form, floor.today(&person.node).await?)?;
        let (priced, swapped) = swaps::priced(&floor, &person, &form, basket.clone()).await?;
        let review = Review::of(&floor, &person, &form, &priced).await?;
        let drawer_open = tenders::takes_cash(&floor, &person, &basket.sale_id).await?;
        let currency = floor.prices(&person.node).currency()?;
        let line = |(one, swapped): (&PricedLine, &swaps::Swapped)| {
            json!({
                "is_swap": swapped.paid_minor > 0,
                "each": one.each_minor,
                "prior": one.prior_each_minor,
                "shown": one.total_minor,
                "paid": one.line.price.as_ref().map_or(0, paid_minor),
                "manual": one.manual_minor,
                "offers": one.line.promotions.iter().filter(|offer| !offer.promotion_id.is_empty()).map(|offer| (&offer.name, offer.discount_minor)).collect::<Vec<_>>(),
                "age": review.goods.iter().find(|goods| goods.item == sku(&one.line)).and_then(|goods| goods.age),
                "ended": review.goods.iter().any(|goods| goods.ended && goods.item == sku(&one.line)),
            })
        };
        let verdict = |one| explained(person.texts, one, currency.code(), !basket.codes.is_empty());
        Ok(json!({
            "lines": priced.lines.iter().zip(&swapped).map(line).collect::<Vec<_>>(),
            "verdicts": priced.verdicts.iter().filter_map(verdict).collect::<Vec<_>>(),
            "age": review.age(),
            "approval": review.lacks_approval.then(|| json!({ "sale": review.subject, "cut": priced.cut_minor })),
            "drawer_open": drawer_open,
        }))
    };
    reply(&person, quoted.await)
}

/// The goods that a basket takes from the stock: bundles as their parts.
fn goods(floor: &Floor, person: &Person, basket: Basket) -> Result<Vec<CounterSaleLine>, Reject> {
    let (bundles, mut lines) = (floor.items(person).bundles(), Vec::new());
    for BasketLine { line, .. } in basket.lines {
        let Some(bundle) = bundles.find(sku(&line)) else {
            lines.push(CounterSaleLine { quantity: line.quantity.min(MAX_QUANTITY), ..line });
            continue;
        };
        for part in &bundle.parts {
            let stock_key = Some((&StockKey::of(ItemId::new(&part.item)?)).into());
            let quantity = part.units.saturating_mul(line.quantity).min(MAX_QUANTITY);
            lines.push(CounterSaleLine { stock_key, quantity, ..CounterSaleLine::default() });
        }
    }
    Ok(lines)
}

/// Checks a basket's stock and serial numbers before a card is charged or an exchange is booked. Its sale can't be refused afterwards.
pub(super) async fn check_stock(State(floor): State<Arc<Floor>>, person: Person, form: Form) -> Response {
    let checked = async {
        floor.judged(&person, SELLS)?;
        let basket = entered(&floor, &form, floor.today(&person.node).await?)?;
        let (lines, principal) = (goods(&floor, &person, basket)?, person.credentials.caller.principal().clone());
        let standing = Standing::of(&principal, &person.roles());
        let (hosted, by) =
            (floor.hosted(&person.node)?, By { principal, standing, step: None, checks: Checks::default() });
        let mut checked = hosted.check_goods(&by, &lines).await;
        let is_short = |reject: &Reject| reject.reason == Reason::InsufficientRetained;
        // A sale for cash tries twice too.
        if checked.as_ref().is_err_and(is_short) {
            checked = hosted.check_goods(&by, &lines).await;
        }
        match checked {
            Err(reject) if is_short(&reject) => Ok(json!({ "short": true })),
            checked => checked.map(|()| json!({ "short": false })),
        }
    };
    reply(&person, checked.await)
}

/// Names the goods that a basket is short of. It gives no figures, since a blind count may be open.
pub(super) async fn name_short(State(floor): State<Arc<Floor>>, person: Person, form: Form) -> Response {
    let named = async {
        floor.judged(&person, SELLS)?;
        let basket = entered(&floor, &form, floor.today(&person.node).await?)?;
        let (hosted, lines) = (floor.hosted(&person.node)?, goods(&floor, &person, basket)?);
        let keys = hosted.short_goods(&lines).await?;
        let look = move |view: &View<'_>| {
            Ok(keys.iter().map(|key| line_of(view, key, String::new()).name).collect::<Vec<_>>())
        };
        let names = hosted.node.read(look).await?;
        Ok::<_, Reject>(json!({ "names": names }))
    };
    reply(&person, named.await)
}
