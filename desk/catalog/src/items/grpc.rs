//! The methods of `ProductService`.

use kit::grpc::{Context, Reply, cut_page, paging, refused, reply};
use kit::store::{Connection, Stop};
use prost::Message;
use stockmesh_desk_core::items::Status;
use stockmesh_office_proto::v1::product_service_server::ProductService;
use stockmesh_office_proto::v1::{
    AddPictureRequest, AddPictureResponse, DecideProductChangeRequest, DecideProductChangeResponse, GetPictureRequest,
    GetPictureResponse, GetProductChangeRequest, GetProductChangeResponse, GetProductRequest, GetProductResponse,
    ListCategoriesRequest, ListCategoriesResponse, ListProductChangesRequest, ListProductChangesResponse,
    ListProductsRequest, ListProductsResponse, Product, SetCategoryRequest, SetCategoryResponse,
    SubmitProductChangeRequest, SubmitProductChangeResponse,
};
use stockmesh_types::{Reason, Reject};
use tonic::Request;

use super::changes::ChangeFilter;
use super::{categories, changes, history, pictures, products, publish, submit};

const PRODUCTS: &str = "products";
const CHANGES: &str = "product-changes";
const OUTCOMES: &str = "product-outcomes";
const MAX_HISTORY: usize = 200;
/// Size from which a page takes no more entries.
const PAGE_BYTES: usize = 2 << 20;

pub(super) struct Handlers(pub Context);

/// The entries that fit into a page: at most `size`, and at least one.
fn fitting<M: Message>(entries: &[M], size: usize) -> usize {
    let mut bytes = 0;
    let fits = |entry: &&M| {
        bytes += entry.encoded_len();
        bytes <= PAGE_BYTES
    };
    entries.iter().take(size).take_while(fits).count().max(1)
}

fn get(connection: &Connection, request: &GetProductRequest) -> Result<GetProductResponse, Stop> {
    let (product_id, field) = if request.product_id.is_empty() {
        (products::product_id_of(connection, &request.item)?.unwrap_or_default(), "item")
    } else {
        (request.product_id.clone(), "product_id")
    };
    let unknown = || Reject::new(Reason::UnknownItem, "there is no such product").field(field);
    let product = products::product(connection, &product_id)?.ok_or_else(unknown)?;
    let mut history = history::history(connection, &product, MAX_HISTORY)?;
    history.truncate(fitting(&history, MAX_HISTORY));
    Ok(GetProductResponse { product: Some(Product::from(&product)), history })
}

impl ProductService for Handlers {
    async fn list_products(&self, request: Request<ListProductsRequest>) -> Reply<ListProductsResponse> {
        let request = request.into_inner();
        let (size, after) = paging::<String>(PRODUCTS, request.page_size, &request.page_token)?;
        if !request.status.is_empty() && Status::ALL.iter().all(|status| status.word() != request.status) {
            let message = "the status is none of active, phasing_out, draft and ended";
            return Err(refused(Reject::new(Reason::InvalidValue, message).field("status")));
        }
        let read = self.0.read(move |connection, _| {
            let mut found = Vec::new();
            for product_id in products::list(connection, &request, &after.unwrap_or_default(), size + 1)? {
                found.push(Product::from(&products::load(connection, &product_id)?));
            }
            Ok(found)
        });
        let mut products = read.await?;
        let size = fitting(&products, size);
        let next_page_token = cut_page(PRODUCTS, &mut products, size, |last| last.product_id.clone());
        reply(ListProductsResponse { products, next_page_token })
    }

    async fn get_product(&self, request: Request<GetProductRequest>) -> Reply<GetProductResponse> {
        let request = request.into_inner();
        let first = request.clone();
        if let Ok(found) = self.0.read(move |connection, _| get(connection, &first)).await {
            return reply(found);
        }
        publish::catch_up(&self.0).await;
        reply(self.0.read(move |connection, _| get(connection, &request)).await?)
    }

    async fn submit_product_change(
        &self,
        request: Request<SubmitProductChangeRequest>,
    ) -> Reply<SubmitProductChangeResponse> {
        let credentials = self.0.credentials(&request)?;
        let mut response = submit::submit(&self.0, &credentials, request.into_inner()).await.map_err(refused)?;
        let size = fitting(&response.preview, usize::MAX);
        response.preview.truncate(size);
        reply(response)
    }

    async fn list_product_changes(
        &self,
        request: Request<ListProductChangesRequest>,
    ) -> Reply<ListProductChangesResponse> {
        let request = request.into_inner();
        let (size, before) = paging::<i64>(CHANGES, request.page_size, &request.page_token)?;
        let filter = ChangeFilter { state: request.state(), product_id: request.product_id, before };
        let mut found = self.0.read(move |connection, _| Ok(changes::changes(connection, &filter, size + 1)?)).await?;
        let next_page_token = cut_page(CHANGES, &mut found, size, |last| last.0);
        reply(ListProductChangesResponse {
            changes: found.into_iter().map(|(_, change)| change).collect(),
            next_page_token,
        })
    }

    async fn get_product_change(&self, request: Request<GetProductChangeRequest>) -> Reply<GetProductChangeResponse> {
        let request = request.into_inner();
        let (size, after) = paging::<u32>(OUTCOMES, request.page_size, &request.page_token)?;
        let read = self.0.read(move |connection, _| {
            let (number, change) = changes::change(connection, &request.change_id)?;
            Ok((change, changes::outcomes(connection, number, request.state(), after, size + 1)?))
        });
        let (change, mut outcomes) = read.await?;
        let size = fitting(&outcomes, size);
        let next_page_token = cut_page(OUTCOMES, &mut outcomes, size, |last| last.position);
        reply(GetProductChangeResponse { change: Some(change), outcomes, next_page_token })
    }

    async fn decide_product_change(
        &self,
        request: Request<DecideProductChangeRequest>,
    ) -> Reply<DecideProductChangeResponse> {
        let (credentials, request) = (self.0.credentials(&request)?, request.into_inner());
        let change =
            changes::decide(&self.0, &credentials, &request.change_id, request.approve).await.map_err(refused)?;
        reply(DecideProductChangeResponse { change: Some(change) })
    }

    async fn list_categories(&self, _: Request<ListCategoriesRequest>) -> Reply<ListCategoriesResponse> {
        let categories = self.0.read(|connection, _| Ok(categories::categories(connection)?)).await?;
        reply(ListCategoriesResponse { categories })
    }

    async fn set_category(&self, request: Request<SetCategoryRequest>) -> Reply<SetCategoryResponse> {
        let (by, request) = (self.0.by(&request)?, request.into_inner());
        self.0.write(move |connection, _| categories::set_category(connection, request, &by)).await?;
        reply(SetCategoryResponse {})
    }

    async fn add_picture(&self, request: Request<AddPictureRequest>) -> Reply<AddPictureResponse> {
        let content = request.into_inner().content;
        let picture_id = self.0.write(move |connection, _| pictures::add_picture(connection, &content)).await?;
        reply(AddPictureResponse { picture_id })
    }

    async fn get_picture(&self, request: Request<GetPictureRequest>) -> Reply<GetPictureResponse> {
        let picture_id = request.into_inner().picture_id;
        let found = self.0.read(move |connection, _| Ok(pictures::picture(connection, &picture_id)?)).await?;
        let unknown = || refused(Reject::new(Reason::UnknownItem, "there is no such picture").field("picture_id"));
        reply(found.ok_or_else(unknown)?)
    }
}
