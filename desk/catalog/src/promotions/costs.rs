//! Unit costs and the minimum margin, for the margin checks of prices and promotions.

use std::collections::{BTreeMap, BTreeSet};

use kit::Desk;
use kit::approvals::{Kind, Request, Rules, loosening};
use kit::store::{Connection, Stop, StoreError, audit, params};
use kit::web::request::address;
use kit::web::service_client::{refusal, soon};
pub use stockmesh_desk_core::promotions::margin::UnitCost;
use stockmesh_desk_core::purchases::limits::{convert, market_rate};
use stockmesh_office_proto::v1::FieldChange;
use stockmesh_proto::common::v1::Grade;
use stockmesh_proto::finance::v1::currency_service_client::CurrencyServiceClient;
use stockmesh_proto::finance::v1::ledger_service_client::LedgerServiceClient;
use stockmesh_proto::finance::v1::{KnownExchangeRate, ListExchangeRatesRequest, ListStockValuesRequest, StockValue};
use stockmesh_service::all_pages;
use stockmesh_types::{Principal, Reason, Reject, invalid, is_person};

use crate::items;

/// With more items, reading all stock is quicker than asking for each.
const MAX_SINGLE_CALLS: usize = 200;
/// Bundles whose parts are added up at once, so that fractions of a minor unit count.
const BUNDLES: i64 = 1_000;

/// A resource that suppliers provide: the price of an item in a currency, by their price lists.
pub struct SupplierCost(pub fn(&Connection, &str, &str) -> Result<Option<UnitCost>, StoreError>);

pub(crate) const MARGIN_PAGE: &str = "/settings/margin";
pub(crate) const SET_MARGIN: &str = "stockmesh.office.v1.PromotionService/SetMinimumMargin";
pub(crate) const LOWER_MARGIN: Rules = Rules {
    kind: Kind { name: "minimum_margin", read: SET_MARGIN, decide: SET_MARGIN },
    field: "percent",
    not_pending: Reason::StepTaken,
    rejects_alone: true,
    requested: "minimum_margin.requested",
    approved: "minimum_margin.approved",
    rejected: "minimum_margin.rejected",
};

type Costs = BTreeMap<String, UnitCost>;

pub fn minimum_margin_percent(connection: &Connection) -> Result<u32, StoreError> {
    connection.one("SELECT minimum_margin_percent FROM promotion_state", params![])
}

/// Returns whether the change waits for a second person.
pub fn set_minimum_margin(connection: &Connection, by: &Principal, percent: u32) -> Result<bool, Stop> {
    if !is_person(by) {
        return Err(Reject::new(Reason::NotAllowed, "only a person can set the minimum margin").into());
    } else if percent > 99 {
        return Err(invalid("percent", "the minimum margin is 0 to 99 percent").into());
    }
    let before = minimum_margin_percent(connection)?;
    if percent < before {
        let change = FieldChange {
            field: "Minimum margin".to_owned(),
            before: format!("{before}%"),
            after: format!("{percent}%"),
        };
        let (summary, link) =
            ("Lower minimum margin".to_owned(), address(MARGIN_PAGE, &[("percent", percent.to_string().as_str())]));
        let request = Request { summary, link, changes: vec![change], ..Request::default() };
        if !loosening::seek(connection, &LOWER_MARGIN, request, by)? {
            return Ok(true);
        }
    }
    connection.execute("UPDATE promotion_state SET minimum_margin_percent = ?1", params![percent])?;
    audit::record_changes(connection, by, "minimum_margin.set", "promotions", &[("percent", &before, &percent)])?;
    Ok(false)
}

/// The average value of an item's stock in the books, or else its supplier's price. A bundle costs its parts. Unknown costs are left out.
///
/// # Errors
/// Finance does not answer.
pub async fn unit_costs(desk: &Desk, items: BTreeSet<String>, currency_code: &str) -> Result<Costs, Reject> {
    let read = move |connection: &Connection| {
        let with_parts = items.into_iter().map(|item| items::parts(connection, &item).map(|parts| (item, parts)));
        Ok(with_parts.collect::<Result<Vec<_>, _>>()?)
    };
    let wanted = desk.readers.read(read).await?;
    let stocked = wanted.iter().flat_map(|(item, parts)| parts.iter().map(|(part, _)| part).chain([item]));
    let stocked: BTreeSet<String> = stocked.cloned().collect();
    let (booked, currency) = (stock_values(desk, &stocked, currency_code).await?, currency_code.to_owned());
    let offered = desk.get::<SupplierCost>().0;
    let read = move |connection: &Connection| {
        let single =
            |item: &str| booked.get(item).map_or_else(|| offered(connection, item, &currency), |cost| Ok(Some(*cost)));
        let mut costs = Costs::new();
        for (item, parts) in wanted {
            let mut sum = Some(0_i64);
            for (part, units) in &parts {
                sum = sum.zip(single(part)?).map(|(sum, cost)| sum.saturating_add(cost.of(units * BUNDLES)));
            }
            let cost =
                if parts.is_empty() { single(&item)? } else { sum.map(|minor| UnitCost { minor, units: BUNDLES }) };
            costs.extend(cost.map(|cost| (item, cost)));
        }
        Ok(costs)
    };
    desk.readers.read(read).await
}

/// Finance's exchange rates of two currencies.
pub async fn known_rates(desk: &Desk, currency_codes: [&str; 2]) -> Result<Vec<KnownExchangeRate>, Reject> {
    let mut rates = Vec::new();
    for code in currency_codes {
        rates.extend(all_pages!(rates, |page_token| {
            let request = &ListExchangeRatesRequest { page_size: 1_000, page_token, currency_code: code.to_owned() };
            let ask =
                |channel| async move { CurrencyServiceClient::new(channel).list_exchange_rates(request.clone()).await };
            desk.finance.call(ask).await.map_err(|status| refusal(&status))?
        }));
    }
    Ok(rates)
}

/// The average value of each item's stock, or of its last receipts if it is sold out. Stock that is valued only in another currency counts at the day's rate, if finance has one.
pub async fn stock_values(desk: &Desk, items: &BTreeSet<String>, currency: &str) -> Result<Costs, Reject> {
    let mut booked = stock_values_by_currency(desk, items).await?;
    let (mut costs, today) = (booked.remove(currency).unwrap_or_default(), desk_base::sales::today(desk));
    for (other, mut foreign) in booked {
        foreign.retain(|item, _| !costs.contains_key(item));
        if foreign.is_empty() {
            continue;
        }
        let known = soon(known_rates(desk, [other.as_str(), currency])).await?;
        let Some(rate) = market_rate(&known, &other, currency, today) else { continue };
        for (item, cost) in foreign {
            costs.extend(convert(cost.minor, &other, currency, rate).map(|minor| (item, UnitCost { minor, ..cost })));
        }
    }
    Ok(costs)
}

async fn stock_values_by_currency(desk: &Desk, items: &BTreeSet<String>) -> Result<BTreeMap<String, Costs>, Reject> {
    let mut costs = BTreeMap::<String, Costs>::new();
    if desk.config.finance.is_empty() {
        return Ok(costs);
    }
    let mut sold_out = BTreeMap::<String, Costs>::new();
    let counts = |value: &StockValue| value.grade != i32::from(Grade::Refurbished) && items.contains(&value.item);
    for item in if items.len() > MAX_SINGLE_CALLS { [String::new()].into() } else { items.clone() } {
        let mut next = Some(String::new());
        while let Some(page_token) = next {
            let request =
                &ListStockValuesRequest { page_size: 1_000, page_token, item: item.clone(), ..Default::default() };
            let list =
                |channel| async move { LedgerServiceClient::new(channel).list_stock_values(request.clone()).await };
            let page = soon(async { desk.finance.call(list).await.map_err(|status| refusal(&status)) }).await;
            let page = page.map_err(|reject| {
                Reject::new(reject.reason, format!("costs can't be read from the books: {}", reject.message))
            })?;
            for value in page.values.into_iter().filter(counts) {
                let (sums, minor, units) = match value.quantity {
                    0 => (&mut sold_out, value.last_receipt_value_minor, value.last_receipt_quantity),
                    units => (&mut costs, value.value_minor, units),
                };
                // Stock without a value was entered without a cost, and would lower the average.
                if minor > 0 && units > 0 {
                    let cost = sums.entry(value.currency_code).or_default().entry(value.item).or_default();
                    (cost.minor, cost.units) = (cost.minor.saturating_add(minor), cost.units + units);
                }
            }
            next = Some(page.next_page_token).filter(|token| !token.is_empty());
        }
    }
    for (currency, mut last) in sold_out {
        let known = costs.entry(currency).or_default();
        // Stock on hand wins over last receipts.
        last.append(known);
        *known = last;
    }
    Ok(costs)
}
