//! Tests a counter whose link is cut. It has "10 % off mugs", and a loan of 7.00 for "5.00 off a pot".

use std::sync::atomic::Ordering;
use std::time::Duration;

use prost::Message;
use stockmesh_pricing::budgets::{Loan, Policy, Pool};
use stockmesh_proto::common::v1::{StockKey, TaxLine, TaxRegime};
use stockmesh_proto::desk::v1::{GoodsSelector, Promotion, PromotionCatalog, PromotionKind, SitePromotion};
use stockmesh_proto::feed::v1::CounterSaleLine;
use stockmesh_service::clock::now_ms;
use stockmesh_service::{Dialer, Security};

use super::*;
use crate::copies::prices::till::promoted;
use crate::copies::prices::{Basket, BasketLine, CounterPrice, Manual, PricedBasket};

fn opened(dir: &Path) -> SitePromotions {
    let (node, currency) = (NodeId::new("leeds").unwrap(), Currency::new("GBP").unwrap());
    let counter = Counter { node, channel: "store".into(), currency, country: "GB".into(), offsets: Vec::new() };
    let desk = Cluster::new(Dialer::new(Security::InsecureDev), Vec::new(), Duration::ZERO);
    let site = SitePromotions::open(&dir.join("leeds.promotions"), counter, desk).unwrap();
    site.is_linked.store(false, Ordering::Relaxed);
    site
}

fn prepared() -> tempfile::TempDir {
    let offer = |item: &str, kind: PromotionKind, percent_ppm, amount_minor| {
        let targets = Some(GoodsSelector { items: vec![item.into()], ..Default::default() });
        let named = Promotion { promotion_id: item.to_lowercase(), name: item.into(), targets, ..Default::default() };
        let rule = Promotion { kind: kind.into(), currency_code: "GBP".into(), percent_ppm, amount_minor, ..named };
        SitePromotion { promotion: Some(rule), has_budget: amount_minor > 0, ..Default::default() }
    };
    let promotions =
        vec![offer("MUG", PromotionKind::Percent, 100_000, 0), offer("POT", PromotionKind::Amount, 0, 500)];
    let policy = Policy { budget_minor: Some(1_400), sites: 1, ..Policy::default() };
    let grant = Pool::default().lend(&policy, &mut Loan::default(), Default::default(), Quota::ZERO);
    let dir = tempfile::tempdir().unwrap();
    let stored = File::open(&dir.path().join("leeds.promotions")).unwrap().0.transact(|connection| {
        file::set_catalog(
            connection,
            "1".into(),
            &PromotionCatalog { promotions, ..Default::default() }.encode_to_vec(),
        )?;
        fetch::accept(
            connection,
            &fetch::requests(connection, "leeds", BTreeMap::new())?[0],
            &[grant.to_wire("pot".into())],
        )
    });
    stored.unwrap();
    dir
}

fn basket(sale_id: &str, goods: &[(&str, i64)]) -> Basket {
    let line = |&(item, quantity): &(&str, i64)| {
        let stock_key = Some(StockKey { item: item.into(), ..Default::default() });
        BasketLine { line: CounterSaleLine { stock_key, quantity, ..Default::default() }, ..Default::default() }
    };
    Basket { sale_id: sale_id.into(), lines: goods.iter().map(line).collect(), ..Basket::default() }
}

/// Everything costs 9.95 with 20 % tax.
async fn price(site: &SitePromotions, basket: &Basket) -> PricedBasket {
    let tax =
        TaxLine { jurisdiction: "GB".into(), regime: TaxRegime::Vat.into(), rate_ppm: 200_000, ..Default::default() };
    let items: Vec<String> = basket.lines.iter().map(|line| line.line.stock_key.clone().unwrap().item).collect();
    let prices = vec![CounterPrice { steps: vec![(1, 995)], taxes: vec![tax], taxes_inside: true }; items.len()];
    promoted(site, basket, &Shopper::default(), &items, &prices, now_ms()).await.unwrap()
}

async fn pot(site: &SitePromotions, sale_id: &str) -> i64 {
    price(site, &basket(sale_id, &[("POT", 1)])).await.due_minor
}

/// Sells one line at a shown amount. Returns the discount that counts as promotions, and the cut.
async fn pay(site: &SitePromotions, sale_id: &str, goods: (&str, i64), shown_minor: i64) -> (i64, i64) {
    let mut paid = Basket { paid: true, ..basket(sale_id, &[goods]) };
    paid.lines[0].shown_minor = Some(shown_minor);
    let priced = price(site, &paid).await;
    assert_eq!(priced.due_minor, shown_minor);
    let offer = site.verify(sale_id, vec![priced.lines[0].line.clone()], false).await.unwrap().unwrap_or_default();
    // A request with other lines races it under the same id, and loses.
    site.verify(sale_id, Vec::new(), false).await.unwrap();
    site.sold(sale_id, offer.clone()).await.unwrap();
    (offer.lines.iter().map(OfferedLine::discount_minor).sum(), priced.cut_minor)
}

#[tokio::test]
async fn a_shown_price_stays_held_until_its_sale_ends() {
    let dir = prepared();
    let site = &opened(dir.path());
    assert_eq!(pot(site, "a").await, 495);
    // An older request of the same tablet arrives late.
    price(site, &basket("a", &[("MUG", 1)])).await;
    assert_eq!(pot(site, "b").await, 995);
    for _ in 0..2 {
        assert_eq!(pay(site, "a", ("POT", 1), 495).await, (500, 0));
    }
    site.end("a", Ending::Abandoned).await.unwrap();
    assert_eq!(pot(site, "b").await, 995);
    site.end("a", Ending::Voided).await.unwrap();
    assert_eq!(pot(site, "b").await, 495);
    site.end("b", Ending::Abandoned).await.unwrap();
    assert_eq!([pot(site, "b").await, pot(site, "c").await], [995, 495]);
    assert_eq!(pay(site, "b", ("POT", 1), 495).await, (0, 500), "a released offer is a price override");
    for (later_ms, due_minor) in [(sales::HOLD_MS / 2, 995), (sales::HOLD_MS * 2, 495)] {
        site.with(move |connection| sales::sweep(connection, now_ms() + later_ms)).await.unwrap();
        assert_eq!(pot(site, "d").await, due_minor);
    }
}

#[tokio::test]
async fn an_old_copy_of_the_file_spends_no_loan_again() {
    let dir = prepared();
    let path = dir.path().join("leeds.promotions");
    let copy = std::fs::read(&path).unwrap();
    assert_eq!(pot(&opened(dir.path()), "a").await, 495);
    crate::copies::side_file::remove(&path).unwrap();
    std::fs::write(&path, copy).unwrap();
    assert_eq!(price(&opened(dir.path()), &basket("b", &[("POT", 1), ("MUG", 1)])).await.due_minor, 995 + 895);
}

#[tokio::test]
async fn a_tablet_without_wifi_gives_only_unlimited_unit_offers() {
    let dir = prepared();
    let site = &opened(dir.path());
    assert_eq!(pay(site, "a", ("MUG", 10), 8_950).await, (1_000, 0), "rounded for each unit");
    assert_eq!(pay(site, "b", ("MUG", 1), 995).await, (0, 0));
    assert_eq!(pay(site, "c", ("MUG", 1), 800).await, (100, 95));
    assert_eq!(pay(site, "d", ("POT", 1), 495).await, (0, 500));
}

#[tokio::test]
async fn manual_discounts_follow_promotions_and_typed_prices_get_none() {
    let dir = prepared();
    let mut basket = Basket { discount: Some(Manual::AmountMinor(100)), ..basket("a", &[("MUG", 2), ("POT", 1)]) };
    basket.lines[0].discount = Some(Manual::PercentPpm(500_000));
    basket.lines[1].typed_each_minor = Some(600);
    let priced = price(&opened(dir.path()), &basket).await;
    let totals: Vec<_> = priced.lines.iter().map(|line| (line.total_minor, line.cut_minor)).collect();
    assert_eq!(totals, [(1_990 - 199 - 896 - 60, 896 + 60), (600 - 40, 395 + 40)]);
    assert_eq!((priced.due_minor, priced.tax_minor), (1_395, 139 + 93));
}
