//! Generates the sample's past sales, and imports them as the history of an old system.
//!
//! Must not know: stock and orders.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::ops::Range;

use anyhow::Context as _;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use stockmesh_office_proto::v1::sales_service_client::SalesServiceClient;
use stockmesh_office_proto::v1::{ImportSalesRequest, SalesFileOptions};
use stockmesh_types::BusinessDate;

use super::catalog::Item;
use super::company::{Branch, DAVENTRY, GLASGOW, LONDON, NORWICH, SITES, STORES, TRURO, WAREHOUSE};
use super::{CURRENCY, SEED, Shop};

/// Fourteen months, in files that an unoptimised desk reads within a call's time on a busy machine.
const FILES: i64 = 14;
const DAYS_PER_FILE: i64 = 31;
/// Trade by month, in percent.
const MONTHS: [i64; 12] = [90, 72, 84, 92, 98, 104, 102, 90, 100, 106, 135, 160];
/// Trade by weekday from Monday, in percent.
const ONLINE: [i64; 7] = [115, 102, 98, 97, 88, 82, 118];
const IN_STORE: [i64; 7] = [68, 74, 82, 92, 114, 170, 100];
/// Site, channel, orders on an average day, weekdays, and growth in percent a year.
const OUTLETS: [(&str, &str, i64, [i64; 7], i64); 9] = [
    (WAREHOUSE, "web", 7, ONLINE, 24),
    (WAREHOUSE, "marketplace", 2, ONLINE, 40),
    (DAVENTRY, "web", 4, ONLINE, 30),
    (STORES[0], "store", 5, IN_STORE, 8),
    (STORES[1], "store", 4, IN_STORE, 3),
    (GLASGOW, "store", 2, IN_STORE, 12),
    (LONDON, "store", 3, IN_STORE, 15),
    (NORWICH, "store", 2, IN_STORE, 0),
    (TRURO, "store", 2, IN_STORE, 5),
];

/// Running sums of the items' demand at a site in a month. A style sells a quarter as well half a year from its peak.
fn demand(items: &[Item], site: &Branch, month: i64) -> Vec<u64> {
    let mut sum = 0;
    let add = |item: &Item| {
        let apart = month.abs_diff(item.style.peak);
        if site.carries(item) {
            sum += item.demand as u64 * (8 - apart.min(12 - apart));
        }
        sum
    };
    items.iter().map(add).collect()
}

fn decimal(pence: i64) -> String {
    format!("{}{}.{:02}", if pence < 0 { "-" } else { "" }, pence.abs() / 100, pence.abs() % 100)
}

/// The sales of `days`, which count from `today`, as CSV.
fn file(items: &[Item], today: BusinessDate, days: Range<i64>) -> anyhow::Result<String> {
    let mut csv = String::from("date,site,channel,item,units,net,cost,order\n");
    let mut demands = BTreeMap::new();
    for offset in days {
        let date = today.plus_days(offset);
        let (_, month, day) = date.civil();
        let mut random = StdRng::seed_from_u64(SEED ^ date.days().unsigned_abs());
        let weekday = date.weekday();
        let is_black_friday_week = month == 11 && day >= 23;
        let season = MONTHS[usize::try_from(month - 1)?] + if is_black_friday_week { 70 } else { 0 };
        let percent_paid = if is_black_friday_week || (month == 1 && day <= 14) { 80 } else { 100 };
        for (site, channel, usual, weekdays, growth) in OUTLETS {
            if channel == "store" && (month, day) == (12, 25) {
                continue;
            }
            let branch = SITES.iter().find(|branch| branch.id == site).context("an outlet is no site")?;
            let sums = demands.entry((site, month)).or_insert_with(|| demand(items, branch, month));
            let percents = [season, weekdays[weekday], 100 + growth * offset / 365, random.random_range(80..=120)];
            let orders = (usual * percents.iter().product::<i64>() + 50_000_000) / 100_000_000;
            for order in 0..orders {
                let sign = if random.random_range(0..20) == 0 { -1 } else { 1 };
                for _ in 0..[1, 1, 1, 2, 3][random.random_range(0..5_usize)] {
                    let drawn = random.random_range(0..sums[sums.len() - 1]);
                    let item = &items[sums.partition_point(|sum| *sum <= drawn)];
                    let (net, cost) = (decimal(sign * item.net() * percent_paid / 100), decimal(item.cost()));
                    writeln!(
                        csv,
                        "{date},{site},{channel},{},{sign},{net},{cost},{site}{channel}{offset}-{order}",
                        item.sku
                    )?;
                }
            }
        }
    }
    Ok(csv)
}

pub(super) async fn import(shop: &Shop) -> anyhow::Result<()> {
    let import = async |part: i64| {
        let days = part * DAYS_PER_FILE..(part + 1) * DAYS_PER_FILE;
        let request = ImportSalesRequest {
            request_id: shop.request_id(&format!("sales {part}")),
            name: format!("sales-from-{}.csv", shop.in_days(days.start)),
            file: file(&shop.items, shop.today, days)?.into_bytes(),
            options: Some(SalesFileOptions { currency_code: CURRENCY.into(), ..Default::default() }),
            ..Default::default()
        };
        call!(shop.owner.desk, SalesServiceClient, import_sales, request).map(drop)
    };
    shop.progress.each("months", 1, -FILES..0, import).await
}

#[cfg(test)]
mod tests {
    use super::super::catalog::items;
    use super::*;

    #[test]
    fn history_is_repeatable_seasonal_and_ends_yesterday() {
        let today = BusinessDate::parse("2027-03-01").unwrap();
        let csv = file(&items(), today, -365..0).unwrap();
        assert_eq!(csv, file(&items(), today, -365..0).unwrap());
        assert!(csv.lines().last().unwrap().starts_with("2027-02-28,"));
        let rows =
            |month: &str, style: &str| csv.lines().filter(|row| row.starts_with(month) && row.contains(style)).count();
        assert!(rows("2026-12", ",KNIT-") > 2 * rows("2026-06", ",KNIT-"));
        assert!(rows("2026-06", ",DRESS-") > rows("2026-12", ",DRESS-"));
    }
}
