//! The methods of `ShopifyService`.

use kit::grpc::{Context, Reply, refused, reply};
use kit::web::Selection;
use stockmesh_office_proto::v1 as api;
use stockmesh_office_proto::v1::shopify_service_server::ShopifyService;
use stockmesh_service::page::page_size;
use stockmesh_types::invalid;
use tonic::{Request, Status};

use super::actions::{self, Command};
use super::{check, products};
use crate::shops::port::{Kind, amazon};
use crate::shops::stored::Secrets;

pub struct Handlers(pub Context);

impl Handlers {
    async fn shop(&self, name: &str) -> Result<Option<api::ShopifyShop>, Status> {
        check::shop(&self.0, name).await.map(Some).map_err(refused)
    }

    async fn run<T>(
        &self,
        request: &Request<T>,
        name: &str,
        command: Command,
    ) -> Result<Option<api::ShopifyShop>, Status> {
        actions::run(&self.0.client(request)?, name, command).await.map_err(refused)?;
        // A draft that was disconnected may be gone already.
        Ok(check::shop(&self.0, name).await.ok())
    }
}

impl ShopifyService for Handlers {
    async fn connect_shopify(
        &self,
        request: Request<api::ConnectShopifyRequest>,
    ) -> Reply<api::ConnectShopifyResponse> {
        let client = self.0.client(&request)?;
        let api::ConnectShopifyRequest { name, address, client_id, client_secret, access_token } = request.into_inner();
        let secrets = Secrets { client_id, client_secret, access_token, ..Secrets::default() };
        let name = actions::connect(&client, &name, Kind::Shopify, &address, secrets).await;
        reply(api::ConnectShopifyResponse { shop: self.shop(&name.map_err(refused)?).await? })
    }

    async fn connect_shop(&self, request: Request<api::ConnectShopRequest>) -> Reply<api::ConnectShopResponse> {
        let client = self.0.client(&request)?;
        let api::ConnectShopRequest {
            name,
            platform,
            address,
            key,
            secret,
            region,
            seller_id,
            refresh_token,
            secret_expiry_date,
        } = request.into_inner();
        let unknown = || refused(invalid("platform", "the platforms are shopify, woocommerce, medusa and amazon"));
        let platform = Kind::from_word(&platform).ok_or_else(unknown)?;
        let address =
            if platform == Kind::Amazon { amazon::address(&region, &seller_id).map_err(refused)? } else { address };
        let secrets = Secrets {
            client_id: key,
            client_secret: secret,
            refresh_token,
            expiry_date: secret_expiry_date,
            ..Secrets::default()
        };
        let name = actions::connect(&client, &name, platform, &address, secrets).await;
        reply(api::ConnectShopResponse { shop: self.shop(&name.map_err(refused)?).await? })
    }

    async fn export_shop_products(
        &self,
        request: Request<api::ExportShopProductsRequest>,
    ) -> Reply<api::ExportShopProductsResponse> {
        let content = products::export(&self.0, &request.get_ref().name).await.map_err(refused)?;
        reply(api::ExportShopProductsResponse { content })
    }

    async fn get_shopify_shop(
        &self,
        request: Request<api::GetShopifyShopRequest>,
    ) -> Reply<api::GetShopifyShopResponse> {
        reply(api::GetShopifyShopResponse { shop: self.shop(&request.get_ref().name).await? })
    }

    async fn list_shopify_products(
        &self,
        request: Request<api::ListShopifyProductsRequest>,
    ) -> Reply<api::ListShopifyProductsResponse> {
        let api::ListShopifyProductsRequest { name, view, page_size: size, page_token } = request.into_inner();
        let selection = Selection::sorted_page(("item", false), page_size(size).map_err(refused)?, page_token);
        let read = self.0.read(move |connection, _| {
            products::list(connection, &actions::find(connection, &name)?.name, &view, selection)
        });
        let batch = read.await?;
        reply(api::ListShopifyProductsResponse { products: batch.rows, next_page_token: batch.next_page_token })
    }

    async fn update_shopify_settings(
        &self,
        request: Request<api::UpdateShopifySettingsRequest>,
    ) -> Reply<api::UpdateShopifySettingsResponse> {
        let api::UpdateShopifySettingsRequest { name, revision, settings } = request.get_ref().clone();
        let command = Command::Save { revision, settings: Box::new(settings.unwrap_or_default()) };
        reply(api::UpdateShopifySettingsResponse { shop: self.run(&request, &name, command).await? })
    }

    async fn check_shopify_shop(
        &self,
        request: Request<api::CheckShopifyShopRequest>,
    ) -> Reply<api::CheckShopifyShopResponse> {
        let shop = self.run(&request, &request.get_ref().name, Command::Check).await?;
        reply(api::CheckShopifyShopResponse { shop })
    }

    async fn start_shopify_shop(
        &self,
        request: Request<api::StartShopifyShopRequest>,
    ) -> Reply<api::StartShopifyShopResponse> {
        let command = Command::Start { revision: request.get_ref().revision };
        let shop = self.run(&request, &request.get_ref().name, command).await?;
        reply(api::StartShopifyShopResponse { shop })
    }

    async fn pause_shopify_shop(
        &self,
        request: Request<api::PauseShopifyShopRequest>,
    ) -> Reply<api::PauseShopifyShopResponse> {
        let shop = self.run(&request, &request.get_ref().name, Command::Pause).await?;
        reply(api::PauseShopifyShopResponse { shop })
    }

    async fn replace_shopify_credentials(
        &self,
        request: Request<api::ReplaceShopifyCredentialsRequest>,
    ) -> Reply<api::ReplaceShopifyCredentialsResponse> {
        let client = self.0.client(&request)?;
        let api::ReplaceShopifyCredentialsRequest {
            name,
            client_id,
            client_secret,
            access_token,
            refresh_token,
            secret_expiry_date,
        } = request.into_inner();
        let secrets = Secrets {
            client_id,
            client_secret,
            access_token,
            refresh_token,
            expiry_date: secret_expiry_date,
            replaced: None,
        };
        actions::replace(&client, &name, secrets).await.map_err(refused)?;
        reply(api::ReplaceShopifyCredentialsResponse { shop: self.shop(&name).await? })
    }

    async fn disconnect_shopify_shop(
        &self,
        request: Request<api::DisconnectShopifyShopRequest>,
    ) -> Reply<api::DisconnectShopifyShopResponse> {
        let shop = self.run(&request, &request.get_ref().name, Command::Disconnect).await?;
        reply(api::DisconnectShopifyShopResponse { shop })
    }

    async fn close_shopify_data_request(
        &self,
        request: Request<api::CloseShopifyDataRequestRequest>,
    ) -> Reply<api::CloseShopifyDataRequestResponse> {
        let command = Command::CloseDataRequest(request.get_ref().customer_id.clone());
        let shop = self.run(&request, &request.get_ref().name, command).await?;
        reply(api::CloseShopifyDataRequestResponse { shop })
    }
}
