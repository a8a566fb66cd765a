//! A discount code and a coming sale. Neither changes today's prices.

use stockmesh_office_proto::v1::promotion_service_client::PromotionServiceClient;
use stockmesh_office_proto::v1::{PromotionPlan, SavePromotionRequest};
use stockmesh_proto::desk::v1::{GoodsSelector, Promotion, PromotionKind};

use super::{CURRENCY, Shop};

pub(super) async fn start(shop: &Shop) -> anyhow::Result<()> {
    let (kind, currency_code) = (PromotionKind::Percent.into(), CURRENCY.into());
    let base = Promotion { kind, currency_code, combines_with_delivery: true, ..Default::default() };
    let welcome = Promotion {
        name: "Welcome offer".into(),
        percent_ppm: 100_000,
        order_discount: true,
        needs_code: true,
        ..base.clone()
    };
    let targets = Some(GoodsSelector { categories: vec!["accessories".into()], ..Default::default() });
    let (from_date, until_date) = (shop.in_days(14), shop.in_days(20));
    let sale =
        Promotion { name: "Accessories week".into(), percent_ppm: 200_000, targets, from_date, until_date, ..base };
    for (rule, code) in [(welcome, "WELCOME10"), (sale, "")] {
        let plan = Some(PromotionPlan { rule: Some(rule), budget_minor: 200_000, ..Default::default() });
        let request = SavePromotionRequest {
            request_id: shop.request_id(&format!("promotion {code}")),
            plan,
            expected_version: 0,
            start: true,
            code: code.into(),
        };
        call!(shop.owner.desk, PromotionServiceClient, save_promotion, request)?;
    }
    Ok(())
}
