//! Promotions for tills: their catalog, the loans of their budgets, and the uses that only the desk can count.

use desk_catalog::promotions;
use desk_catalog::promotions::budgets::sites;
use desk_orders::customers;
use kit::grpc::{Reply, refused, reply};
use stockmesh_pricing::Scope;
use stockmesh_pricing::budgets::{Account, Quota};
use stockmesh_proto::desk::v1::site_promotion_service_server::SitePromotionService;
use stockmesh_proto::desk::v1::{
    FetchPromotionsRequest, FetchPromotionsResponse, GetEntitlementsRequest, GetEntitlementsResponse, PromotionUse,
    ReservePromotionUsesRequest, ReservePromotionUsesResponse, SettleBudgetsRequest, SettleBudgetsResponse,
};
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Currency, OrderId, Reason, Reject};
use tonic::Request;

use super::grpc::Handlers;
use super::promotion_catalog::Catalogs;

/// Entries of any list in a request.
const MAX_ENTRIES: usize = 500;
const PART_BYTES: usize = 256 << 10;
/// Bound of a site's counters, far from where sums would saturate.
const MAX_QUOTA: Quota = Quota { minor: 1 << 56, uses: 1 << 56 };

fn check_count(entries: usize, field: &str) -> Result<(), Reject> {
    if entries <= MAX_ENTRIES {
        return Ok(());
    }
    Err(Reject::new(Reason::TooManyLines, format!("{entries} {field}, at most {MAX_ENTRIES}")).field(field))
}

fn check_sale(sale_id: &str, uses: &[PromotionUse]) -> Result<(), Reject> {
    OrderId::new(sale_id).map_err(|reject| reject.field("sale_id"))?;
    check_count(uses.len(), "uses")
}

fn check_reports(request: &SettleBudgetsRequest) -> Result<(), Reject> {
    OrderId::new(&request.borrower_id).map_err(|reject| reject.field("borrower_id"))?;
    check_count(request.reports.len(), "reports")?;
    check_count(request.closed.len(), "closed")?;
    for (n, report) in request.reports.iter().enumerate() {
        let Account { revision: _, granted, returned, spent, held } = report.account.unwrap_or_default().into();
        let is_sound = |quota: Quota| quota.covers(Quota::ZERO) && MAX_QUOTA.covers(quota);
        if !([granted, returned, spent, held, report.wanted.into()].into_iter().all(is_sound)
            && granted.covers(returned))
        {
            return Err(Reject::new(Reason::InvalidValue, "a counter is out of range").field(format!("reports[{n}]")));
        }
    }
    let mut closed = request.closed.iter().enumerate();
    closed.try_for_each(|(n, sale)| {
        check_sale(&sale.sale_id, &sale.uses).map_err(|why| why.within(&format!("closed[{n}]")))
    })
}

impl SitePromotionService for Handlers {
    async fn fetch_promotions(&self, request: Request<FetchPromotionsRequest>) -> Reply<FetchPromotionsResponse> {
        self.node(&request, &request.get_ref().node).map_err(refused)?;
        let FetchPromotionsRequest { node, channel, currency_code, country_code, known_version, offset } =
            request.into_inner();
        let currency = Currency::new(&currency_code).map_err(|reject| refused(reject.field("currency_code")))?;
        let scope = Scope { channel: &channel, group: "", country: &country_code };
        scope.check().map_err(refused)?;
        // One reader builds a catalog, and finishes even if its caller gives up. The other sites wait without a reader.
        let (scope, mut catalogs) = (scope.key(), self.0.get::<Catalogs>().clone().lock_owned().await);
        let fetched = self.0.read(move |connection, desk| {
            let catalog = catalogs.current(connection, desk, scope, currency, &node)?;
            let rest = catalog.body.get(offset as usize..).filter(|_| catalog.version != known_version).unwrap_or(&[]);
            let (part, later) = rest.split_at(rest.len().min(PART_BYTES));
            Ok(FetchPromotionsResponse {
                version: catalog.version.clone(),
                part: part.to_vec(),
                more: !later.is_empty(),
            })
        });
        reply(fetched.await?)
    }

    async fn settle_budgets(&self, request: Request<SettleBudgetsRequest>) -> Reply<SettleBudgetsResponse> {
        self.node(&request, &request.get_ref().node).and_then(|_| check_reports(request.get_ref())).map_err(refused)?;
        let grants = self.0.write(move |connection, desk| {
            Ok(sites::settle(connection, request.get_ref(), &promotions::live(desk, connection)?.compiled, now_ms())?)
        });
        reply(SettleBudgetsResponse { grants: grants.await? })
    }

    async fn get_entitlements(&self, request: Request<GetEntitlementsRequest>) -> Reply<GetEntitlementsResponse> {
        let GetEntitlementsRequest { node, codes, customer_id } = request.get_ref().clone();
        self.node(&request, &node).and_then(|_| check_count(codes.len(), "codes")).map_err(refused)?;
        let found = self.0.read(move |connection, desk| {
            let mut answer = GetEntitlementsResponse::default();
            for typed in &codes {
                let Some(code) = promotions::code(connection, typed)? else { continue };
                answer.codes.push(PromotionUse {
                    promotion_id: code.promotion_id,
                    code: code.code,
                    ..Default::default()
                });
            }
            if customers::details(connection, &desk.keys, &customer_id)?.is_some() {
                answer.customer_id = customers::resolve(connection, &customer_id)?;
                answer.customer_group = customers::group_of(connection, &customer_id)?;
            }
            Ok(answer)
        });
        reply(found.await?)
    }

    async fn reserve_promotion_uses(
        &self,
        request: Request<ReservePromotionUsesRequest>,
    ) -> Reply<ReservePromotionUsesResponse> {
        let ReservePromotionUsesRequest { node, sale_id, uses } = request.get_ref().clone();
        self.node(&request, &node).and_then(|_| check_sale(&sale_id, &uses)).map_err(refused)?;
        let outcomes = self.0.write(move |connection, _| {
            uses.iter().map(|one| Ok(i32::from(sites::reserve_use(connection, &node, &sale_id, one)?))).collect()
        });
        reply(ReservePromotionUsesResponse { outcomes: outcomes.await? })
    }
}
