//! The methods of `PromotionService`.

use kit::grpc::{Context, Reply, refused, reply};
use stockmesh_office_proto::v1 as wire;
use stockmesh_office_proto::v1::promotion_service_server::PromotionService;
use tonic::Request;

use super::{manage, margins, results, test_basket};

pub struct Handlers(pub Context);

macro_rules! methods {
    ($($method:ident($request:ident) -> $response:ident = $function:path;)+) => {
        impl PromotionService for Handlers {$(
            async fn $method(&self, request: Request<wire::$request>) -> Reply<wire::$response> {
                let client = self.0.client(&request)?;
                reply($function(&client, request.into_inner()).await.map_err(refused)?)
            }
        )+}
    };
}

methods! {
    list_promotions(ListPromotionsRequest) -> ListPromotionsResponse = manage::list;
    get_promotion(GetPromotionRequest) -> GetPromotionResponse = manage::get;
    save_promotion(SavePromotionRequest) -> SavePromotionResponse = manage::save;
    change_promotion_state(ChangePromotionStateRequest) -> ChangePromotionStateResponse = manage::change_state;
    decide_promotion(DecidePromotionRequest) -> DecidePromotionResponse = manage::decide;
    get_promotion_margins(GetPromotionMarginsRequest) -> GetPromotionMarginsResponse = margins::get;
    set_minimum_margin(SetMinimumMarginRequest) -> SetMinimumMarginResponse = margins::set_minimum;
    get_promotion_trial(GetPromotionTrialRequest) -> GetPromotionTrialResponse = test_basket::run;
    add_discount_codes(AddDiscountCodesRequest) -> AddDiscountCodesResponse = manage::add_codes;
    list_discount_codes(ListDiscountCodesRequest) -> ListDiscountCodesResponse = manage::list_codes;
    withdraw_discount_code(WithdrawDiscountCodeRequest) -> WithdrawDiscountCodeResponse = manage::withdraw_code;
    get_promotion_results(GetPromotionResultsRequest) -> GetPromotionResultsResponse = results::get;
    list_shop_discounts(ListShopDiscountsRequest) -> ListShopDiscountsResponse = results::of_shops;
}
