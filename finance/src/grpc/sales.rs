//! Serves the sums of sales and gross margin that desks follow.

use stockmesh_proto::finance::v1::sales_sum_service_server::SalesSumService;
use stockmesh_proto::finance::v1::{ReadSalesSumsRequest, ReadSalesSumsResponse};
use stockmesh_service::page::page_size;
use stockmesh_types::{PrincipalKind, Reason, Reject};
use tonic::{Request, Response, Status};

use super::readers::{Readers, refused};
use crate::sales::sums_after;

/// The service of sales sums.
pub struct SalesSums(pub Readers);

impl SalesSumService for SalesSums {
    async fn read_sales_sums(
        &self,
        request: Request<ReadSalesSumsRequest>,
    ) -> Result<Response<ReadSalesSumsResponse>, Status> {
        if !self.0.caller(&request)?.has_kind(&[PrincipalKind::Desk]) {
            self.0.allow(&request)?;
        }
        let ReadSalesSumsRequest { after_number, after_hash, page_size: size } = request.into_inner();
        let size = page_size(size).map_err(refused)?;
        let page = self.0.read(move |reader| sums_after(reader, after_number, &after_hash, size)).await?;
        page.map(Response::new).ok_or_else(|| {
            let message = format!("the journal has no entry {after_number} with that hash: start again from the first");
            refused(Reject::new(Reason::FeedForked, message).field("after_number"))
        })
    }
}
