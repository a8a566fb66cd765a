//! A year of a warehouse and its stores with random demand, in which every proposal is accepted each day.

use super::*;

const DAYS: i64 = 364;
const WARM_UP_DAYS: i64 = 42;

#[test]
fn a_year_of_accepted_proposals_meets_demand_with_few_orders_and_little_stock() {
    let rates = [3.0, 0.1, 0.5, 1.0, 2.0, 4.0, 8.0];
    let sites = rates.iter().enumerate().map(|(index, rate)| {
        let site = if index == 0 { site("dc", 0.0, 0) } else { store(&index.to_string(), 0.0, 0) };
        Site { forecast: Forecast::from_daily(&[*rate], 2.0), ..site }
    });
    let mut item = Item { offers: vec![offer("acme", 14)], ..item(sites.collect::<Vec<_>>()) };
    let (mut random, mut stock, mut orders) = (1u64, 0, [0; 7]);
    let (mut wanted, mut sold) = ([0; 7], [0; 7]);
    for today in TODAY - WARM_UP_DAYS..TODAY + DAYS {
        if today == TODAY {
            (stock, orders, wanted, sold) = Default::default();
        }
        for site in &mut item.sites {
            site.on_hand +=
                site.incoming.extract_if(.., |supply| supply.due <= today).map(|supply| supply.units).sum::<i64>();
        }
        let proposals = plan(&item, &Settings { today, ..SETTINGS }).proposals;
        accept(&mut item, &proposals);
        for (at, site) in item.sites.iter_mut().enumerate() {
            if proposals.iter().any(|proposal| proposal.site == site.id) {
                site.last_ordered = Some(today);
                orders[at] += 1;
            }
            random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            let demand = site.forecast.demand(0..1).quantile(random as f64 / u64::MAX as f64);
            site.on_hand -= std::mem::take(&mut site.committed);
            wanted[at] += demand;
            sold[at] += demand.min(site.on_hand);
            site.on_hand -= demand.min(site.on_hand);
            stock += site.on_hand;
        }
    }
    let days_of_stock = stock / wanted.iter().sum::<i64>();
    let figures = format!("sold {sold:?} of {wanted:?}, {orders:?} orders, {days_of_stock} days of stock");
    assert!(sold.iter().zip(wanted).all(|(sold, wanted)| *sold >= wanted * 97 / 100 - 5), "{figures}");
    assert!(orders.iter().all(|orders| *orders <= DAYS / 5) && days_of_stock <= 21, "{figures}");
}
