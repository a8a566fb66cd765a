//! Keeps shops, product feeds, webhooks and sites in step with the item master and the price list.
//!
//! ```text
//!   products, prices, a new day ──▶ follow ──▶ channel_product ──▶ shops: one task each ── listing ──▶ the shop
//!                                      ├─────▶ channel_item ─────▶ sites (they ask), feed (streamed on request)
//!                                      └─────▶ the log of events
//! ```
//!
//! Only ids are queued: a product is read when it is sent. Must not know: any shop's API.

mod feed;
mod follow;
mod grpc;
mod listing;
mod pages;
mod shops;
mod sites;
mod status;
mod tables;
#[cfg(test)]
mod tests;

use kit::restore_log::{Entry, Replay};
use std::sync::Arc;

use axum::Router;
use desk_catalog::items::pages::ItemChannelsSlot;
use kit::config::{Config, Section};
use kit::http::is_secured;
use kit::jobs::Task;
use kit::keys::{Keys, hex, random};
use kit::problems::Source;
use kit::store::{Connection, StoreError};
use kit::web::Icon;
use kit::web::page::Destination;
use kit::web::request::Visitor;
use kit::web::{Filling, Slot};
use kit::{Capability, Desk, StartError};
use serde::Deserialize;
use stockmesh_office_proto::v1::channel_service_server::ChannelServiceServer;
use stockmesh_proto::desk::v1::site_item_service_server::SiteItemServiceServer;
use stockmesh_service::clock::now_ms;
use stockmesh_types::{Reason, Reject};
use tonic::service::RoutesBuilder;

use crate::shops::supervisor;

pub(crate) use shops::{ProductChange, preview};

const ADDRESS: &str = "/items/channels";
const SHOW: &str = "stockmesh.office.v1.ChannelService/ListChannels";
const RESEND: &str = "stockmesh.office.v1.ChannelService/ResendProducts";
const SET_FEED: &str = "stockmesh.office.v1.ChannelService/SetProductFeed";

/// The table `[channels]` of the settings file.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct Settings {
    /// Address at which the public reaches the desk's pages. None: `url` of `[mail]`.
    url: Option<String>,
}

impl Settings {
    fn check(&self) -> Result<(), Reject> {
        match self.url.as_deref().filter(|url| !is_secured(url)) {
            Some(url) => {
                Err(Reject::new(Reason::InvalidValue, format!("{url:?} is no address with https")).field("url"))
            }
            None => Ok(()),
        }
    }
}

/// The public address of the desk's pages, without a final slash; `None`: no setting names it.
pub(crate) fn public_url(desk: &Desk) -> Option<String> {
    let of_mail = || desk_base::mail::Mail::of(desk)?.settings.url.clone();
    desk.config.get::<Settings>().url.clone().or_else(of_mail).map(|url| url.trim_end_matches('/').to_owned())
}

/// Empties the queues of shops that get no products any more.
pub(crate) fn forget_shops(connection: &Connection, config: &Config) -> Result<(), StoreError> {
    let all = crate::shops::all(connection, config)?;
    let names: Vec<&str> =
        all.iter().filter(|(_, shop)| shop.catalog.is_some()).map(|(name, _)| name.as_str()).collect();
    shops::keep_only(connection, &names)
}

pub struct Channels;

impl Capability for Channels {
    fn name(&self) -> &'static str {
        "channels"
    }

    fn migrations(&self) -> &'static [&'static str] {
        &[tables::MIGRATION]
    }

    fn fills_itself(&self) -> bool {
        true
    }

    fn settings(&self) -> Option<Section> {
        Some(Section::new("channels", Settings::check))
    }

    fn recover(&self, connection: &Connection, config: &Config, _: &Keys) -> Result<(), StartError> {
        sites::begin_epoch(connection, &hex(&random::<8>()?))?;
        Ok(forget_shops(connection, config)?)
    }

    fn methods(&self, desk: &Arc<Desk>, routes: &mut RoutesBuilder) {
        routes.add_service(ChannelServiceServer::new(grpc::Handlers(desk.into())));
        routes.add_service(SiteItemServiceServer::new(sites::SiteItems(desk.into())));
    }

    fn jobs(&self, desk: &Arc<Desk>) -> Vec<Task> {
        let shops = supervisor::for_each(desk, "products of stored shops", |desk, shop| {
            Vec::from_iter(shops::task(desk, shop))
        });
        shops.into_iter().chain([follow::task(desk)]).collect()
    }

    fn pages(&self, desk: &Arc<Desk>) -> Router {
        pages::routes(desk).merge(feed::routes(desk))
    }

    fn destinations(&self) -> &'static [Destination] {
        &[Destination {
            path: ADDRESS,
            title: "Channels",
            icon: Icon::CONNECTIONS,
            group: "Catalogue",
            method: SHOW,
            rank: 42,
        }]
    }

    fn problems(&self, _: &Desk) -> Vec<Source> {
        vec![Source::deliveries(|connection| shops::problems(connection, now_ms()))]
    }

    fn fill<'a>(&self, visitor: &'a Visitor, slot: &'a Slot) -> Option<Filling<'a>> {
        Some(Box::pin(pages::card(visitor, &slot.downcast_ref::<ItemChannelsSlot>()?.product_id)))
    }

    fn replay(&self, with: &Replay<'_>, entry: &Entry) -> Result<(), kit::store::Stop> {
        Ok(feed::replay(with.connection, entry)?)
    }
}
