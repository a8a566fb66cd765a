//! Prices a test basket with a promotion that need not have started.

use std::sync::Arc;

use kit::store::Connection;
use kit::web::service_client::ServiceClient;
use stockmesh_desk_core::planning::day_of;
use stockmesh_office_proto::v1::{GetPromotionTrialRequest, GetPromotionTrialResponse};
use stockmesh_pricing::promotions::{Allowance, Basket, Line, Promotions, unknown_code};
use stockmesh_pricing::{Market, Scope, Wanted, price_basket};
use stockmesh_types::{BusinessDate, Currency, Reject, invalid};

use super::targets;
use crate::prices;
use crate::promotions::{self, TaxRates, records};

const MAX_LINES: usize = 200;
const MAX_CODES: usize = 20;

pub async fn run(
    client: &ServiceClient,
    request: GetPromotionTrialRequest,
) -> Result<GetPromotionTrialResponse, Reject> {
    let (desk, currency) = (Arc::clone(&client.desk), Currency::entered(&request.currency_code)?);
    if !(1..=MAX_LINES).contains(&request.lines.len()) {
        return Err(invalid("lines", format!("a test basket has 1 to {MAX_LINES} lines")));
    } else if request.codes.len() > MAX_CODES {
        return Err(invalid("codes", format!("a test basket has at most {MAX_CODES} codes")));
    } else if request.minute >= 24 * 60 {
        return Err(invalid("minute", "the time must be before midnight"));
    }
    let day = if request.date.is_empty() {
        prices::today(&desk)
    } else {
        BusinessDate::from_days(day_of("date", &request.date)?)
    };
    let unless_empty = |text: &String| Vec::from_iter((!text.is_empty()).then(|| text.clone()));
    let (countries, groups) = (unless_empty(&request.country_code), unless_empty(&request.customer_group));
    let rates = TaxRates::load(&desk, &countries, day).await?;
    let read = move |connection: &Connection| {
        let GetPromotionTrialRequest { minute, first_order, delivery_minor, .. } = request;
        let GetPromotionTrialRequest {
            promotion_id, channel, site, country_code: country, customer_group: group, ..
        } = &request;
        let own = promotions::compile(&records::latest_rule(&records::get(connection, promotion_id)?.record))?;
        let live = promotions::live(&desk, connection)?;
        let engine: Promotions =
            live.compiled.iter().filter(|rule| rule.id() != promotion_id).cloned().chain([own]).collect();
        let (mut unlocked, mut unknown) = (vec![promotion_id.clone()], Vec::new());
        for typed in &request.codes {
            match promotions::code(connection, typed)?.filter(|code| engine.get(&code.promotion_id).is_some()) {
                Some(code) => unlocked.push(code.promotion_id),
                None => unknown.push(unknown_code(typed)),
            }
        }

        let scope = Scope { channel, group, country };
        scope.check()?;
        let wanted: Vec<_> =
            request.lines.iter().map(|line| Wanted { item: &line.item, quantity: line.quantity }).collect();
        let mut list = prices::list_of(connection, wanted.iter().map(|line| line.item))?;
        rates.set_in(connection, &mut list, scope)?;
        let priced = price_basket(&list, &Market { channel: &scope.key(), currency, day }, &wanted)?;
        let targets =
            wanted.iter().map(|line| targets::target(connection, line.item)).collect::<Result<Vec<_>, _>>()?;
        let lines = Vec::from_iter(wanted.iter().zip(&priced).zip(&targets).map(|((line, priced), target)| Line {
            categories: &target.categories,
            regular_minor: priced.found.price.each_minor(1),
            included_tax_ppm: rates.included_ppm(priced.found.price, &target.tax_class),
            ..Line::new(line.item, line.quantity, priced.each_minor)
        }));

        let (market, groups, unlocked, lines) = (Market { channel, currency, day }, &groups, &unlocked, &lines);
        let basket = Basket {
            market,
            minute,
            site,
            country,
            groups,
            first_order,
            unlocked,
            lines,
            delivery_minor,
            explain_all: true,
        };
        let discounts = engine.apply(&basket, &|_| Allowance::Unlimited)?;
        let verdicts = discounts.verdicts.iter().map(|verdict| verdict.to_wire(currency)).chain(unknown).collect();
        let (goods_minor, discount_minor) =
            (priced.iter().map(|line| line.price.sales_minor).sum::<i64>(), discounts.total_minor());
        let total_minor = goods_minor + delivery_minor - discount_minor;
        Ok(GetPromotionTrialResponse { verdicts, goods_minor, discount_minor, total_minor })
    };
    client.desk.readers.read(read).await
}
