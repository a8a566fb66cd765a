//! Runs the desk: starts the file, feeds, methods and pages, and shuts them down in order.

use std::sync::Arc;
use std::time::Duration;

use stockmesh_proto::desk::v1::desk_service_server::DeskServiceServer;
use stockmesh_service::access::services_of;
use stockmesh_service::metrics::Monitoring;
use stockmesh_service::server::{ServerError, ServerOptions, bind, serve, shutdown_signal};
use stockmesh_service::web::PageTlsError;
use stockmesh_service::{Cluster, Dialer, Security};
use tokio::sync::watch;
use tonic::service::RoutesBuilder;

use crate::api;
use crate::capability::{CAPABILITIES, Desk};
use crate::config::Config;
use crate::copy::{Changes, Ended, Retiring, is_copy, meet, stand_by, taken_over_note};
use crate::customers::{apply_erased, check_key};
use crate::feeds::{Following, Sink, follow_archive, follow_coordinator};
use crate::keys::{KeyError, Keys};
use crate::people::provider::{Provider, ProviderError};
use crate::people::revoked::apply_revoked;
use crate::people::sessions::Gate;
use crate::readers::Readers;
use crate::status::Standing;
use crate::store::lists::ListError;
use crate::store::{FILE_NAME, Store, StoreError};
use crate::web;
use crate::writer;

/// How long a call to the coordinator may take.
const PATIENCE: Duration = Duration::from_secs(10);
/// How long links, pages and the writer may take to end.
const ENDING: Duration = Duration::from_secs(5);

/// Why the desk ended.
#[derive(Debug, thiserror::Error)]
pub enum ServeError {
    /// The file.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The key of personal data.
    #[error(transparent)]
    Key(#[from] KeyError),
    /// The list of erased customers, or of revoked access.
    #[error(transparent)]
    List(#[from] ListError),
    /// The identity provider.
    #[error(transparent)]
    Provider(#[from] ProviderError),
    /// The payment provider.
    #[error(transparent)]
    Payments(#[from] crate::payments::provider::GatewayError),
    /// Outgoing mail.
    #[error(transparent)]
    Mail(#[from] crate::messages::MailError),
    /// The carrier.
    #[error(transparent)]
    Shipping(#[from] crate::shipping::carrier::GatewayError),
    /// A connected shop.
    #[error(transparent)]
    Shops(#[from] crate::shops::port::ShopError),
    /// The certificate of pages.
    #[error(transparent)]
    Tls(#[from] PageTlsError),
    /// The server.
    #[error(transparent)]
    Server(#[from] ServerError),
    /// A copy stopped following, and did not become the desk.
    #[error("this copy could not take over, as its caller was told: it follows again after a start")]
    NotTaken,
    /// The folder belongs to a copy, but the settings name no desk to follow.
    #[error(
        "{0} is the folder of a copy: name the desk that it follows in copy_of, and let it take over when that is lost"
    )]
    IsCopy(std::path::PathBuf),
    /// Another machine is the desk.
    #[error(
        "the desk in {dir} ended for good: {why}. Its file has entries of people that the other machine may lack. To make a copy here, \
         move the folder away and name the other machine in copy_of"
    )]
    TakenOver {
        /// Folder.
        dir: std::path::PathBuf,
        /// Why it ended.
        why: String,
    },
    /// The address of pages.
    #[error("pages can't be served at {address}: {error}; is another process there already?")]
    Pages {
        /// Address.
        address: std::net::SocketAddr,
        /// The system's error.
        error: std::io::Error,
    },
    /// The writer.
    #[error("the writer's thread can't be started: {0}")]
    Thread(std::io::Error),
}

/// Serves until SIGTERM, SIGINT or a fault. If the folder belongs to a copy, it first runs as that copy.
///
/// # Errors
/// See [`ServeError`].
pub async fn run(config: Config, security: Security) -> Result<(), ServeError> {
    api::add_office_methods();
    let dir = &config.data_dir;
    if let Some(why) = taken_over_note(dir) {
        return Err(ServeError::TakenOver { dir: dir.clone(), why: why.trim().to_owned() });
    }
    if config.copy_of.is_empty() {
        if is_copy(dir) {
            return Err(ServeError::IsCopy(dir.clone()));
        }
    } else if is_copy(dir) || !dir.join(FILE_NAME).exists() {
        // A setting that would keep it from serving shows now, and not when the desk is lost.
        if let Some(pages) = &config.pages {
            web::tls(pages)?;
            pages.provider.as_ref().map(Provider::open).transpose()?;
        }
        if stand_by(&config, &security).await? == Ended::Down {
            return Ok(());
        }
    }
    serve_desk(config, security).await
}

async fn serve_desk(config: Config, security: Security) -> Result<(), ServeError> {
    let mut options = ServerOptions::new(config.listen, security.clone());
    let listener = bind(options.listen, &security).await?;
    let pages = match &config.pages {
        Some(pages) => {
            let failed = |error| ServeError::Pages { address: pages.listen, error };
            Some((web::bind(pages).await.map_err(failed)?, web::tls(pages)?))
        }
        None => None,
    };
    let store = Store::open(&config.data_dir, &config.id)?;
    let erased = apply_erased(store.connection(), &config.erased())?;
    if erased > 0 {
        tracing::warn!(erased, "this copy had erased customers: they are erased again");
    }
    for revoked in apply_revoked(store.connection(), &config.revoked())? {
        tracing::warn!(revoked, "this file is older than a revocation of access: it is revoked again");
    }
    let keys = Keys::open(&config.customer_key())?;
    check_key(store.connection(), &keys)?;
    let (changes, mut log) = (Arc::new(Changes::new(&config.data_dir)), None);
    let (noted, dir) = (Arc::clone(&changes), config.data_dir.clone());
    let committed = move || noted.committed(&dir, &mut log);
    let (writer, mut thread) = writer::start(store, committed).map_err(ServeError::Thread)?;
    let retiring = Arc::new(Retiring::new(config.data_dir.clone()));
    let following = Arc::new(Following::default());
    let provider = config.pages.as_ref().and_then(|pages| pages.provider.as_ref());
    let (stop, stopping) = watch::channel(false);
    let desk = Arc::new(Desk {
        readers: Readers::new(config.data_dir.join(FILE_NAME)),
        coordinator: Cluster::new(Dialer::new(security.clone()), config.coordinator.clone(), PATIENCE),
        books: Cluster::new(Dialer::new(security.clone()), config.finance.clone(), PATIENCE),
        said: web::said::Said::default(),
        writer: writer.clone(),
        security: security.clone(),
        keys,
        following: Arc::clone(&following),
        gate: Gate::default(),
        provider: provider.map(Provider::open).transpose()?,
        payments: crate::payments::provider::Gateway::open(config.payments.as_ref())?,
        mail: crate::messages::Mail::open(config.mail.as_ref())?,
        shipping: crate::shipping::carrier::Gateway::open(config.shipping.as_ref())?,
        shops: crate::shops::open(&config.shops)?,
        changes,
        retiring: Arc::clone(&retiring),
        links: crate::outbox::Links::default(),
        stopping: stopping.clone(),
        config: config.clone(),
    });

    let standing = Standing(Arc::clone(&desk));
    options.monitoring =
        config.metrics_listen.map(|listen| Monitoring { listen, observed: Arc::new(standing.clone()) });
    let mut routes = RoutesBuilder::default();
    routes.add_service(DeskServiceServer::new(standing));
    CAPABILITIES.iter().for_each(|capability| capability.methods(&desk, &mut routes));
    let sink = Sink(writer);
    let mut beside = tokio::task::JoinSet::new();
    beside.spawn(follow_coordinator(
        config.clone(),
        security.clone(),
        sink.clone(),
        Arc::clone(&following),
        stopping.clone(),
    ));
    beside.spawn(follow_archive(config.clone(), security, sink, following, stopping.clone()));
    if let Some((listener, tls)) = pages {
        let address = listener.local_addr().ok();
        tracing::info!(?address, https = tls.is_some(), "pages are served");
        beside.spawn(web::serve(web::router(&desk), listener, tls, stopping.clone()));
    }
    for work in CAPABILITIES.iter().filter_map(|capability| capability.work(&desk, stopping.clone())) {
        beside.spawn(work);
    }
    if !config.copy_of.is_empty() {
        beside.spawn(meet(Arc::clone(&desk), stopping.clone()));
    }
    drop(desk);
    tracing::info!(
        id = config.id,
        listen = %listener.local_addr().unwrap_or(config.listen),
        data_dir = %config.data_dir.display(),
        "the desk serves"
    );

    let mut going_down = stopping.clone();
    let names = services_of(&[&api::PACKAGES[..], &["stockmesh.feed.v1"]].concat());
    let mut faulty = false;
    let ended = {
        let serving = serve(options, listener, routes.routes(), &names, async move {
            // An error means that `stop` is gone, which is a stop as well.
            let _ = going_down.wait_for(|down| *down).await;
        });
        let mut serving = std::pin::pin!(serving);
        let early = tokio::select! {
            ended = &mut serving => Some(ended),
            () = shutdown_signal() => None,
            () = retiring.retired() => None,
            _ = &mut thread.ended => {
                faulty = true;
                None
            }
        };
        // Everyone who could miss it holds a receiver.
        let _ = stop.send(true);
        match early {
            Some(ended) => ended,
            None if faulty => Ok(()),
            None => serving.await,
        }
    };
    let rest = async { while beside.join_next().await.is_some() {} };
    if tokio::time::timeout(ENDING, rest).await.is_err() {
        tracing::info!("links and pages still open are cut off");
    }
    beside.shutdown().await;
    if !faulty && tokio::time::timeout(ENDING, &mut thread.ended).await.is_err() {
        // Nothing uncommitted was answered.
        tracing::info!("a call still holds the writer; its work is left undone");
        return Ok(ended?);
    }
    thread.join()?;
    tracing::info!("the desk ended");
    Ok(ended?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::config_of;

    #[tokio::test]
    async fn a_copy_that_could_not_serve_says_so_at_once() {
        let dir = tempfile::tempdir().unwrap();
        // The desk that it would follow takes connections, and says nothing.
        let desk = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let pages = "[pages]\nlisten = \"127.0.0.1:0\"\ncert = \"no.pem\"\nkey = \"no-key.pem\"\n";
        let config = config_of(&format!(
            "listen = \"127.0.0.1:0\"\ndata_dir = {:?}\ncopy_of = [\"{}\"]\n{pages}",
            dir.path().join("data"),
            desk.local_addr().unwrap()
        ));
        let ended = tokio::time::timeout(Duration::from_secs(10), run(config, Security::InsecureDev)).await;
        assert!(matches!(ended, Ok(Err(ServeError::Tls(_)))), "{ended:?}");
    }
}
