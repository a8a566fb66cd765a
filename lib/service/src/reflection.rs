//! gRPC server reflection, set up at its first call. Indexing the contract takes longer than all else in a server's start, and few callers ask.

use std::sync::{Arc, LazyLock};
use std::task::{Context, Poll};

use tonic::server::NamedService;
use tonic::service::Routes;
use tonic_reflection::server::Builder;
use tower_service::Service;

use crate::access::descriptor_sets;

const VALID: &str = "the descriptors are those of this build";

/// Adds both versions of the protocol.
pub(crate) fn add_to(routes: Routes) -> Routes {
    routes
        .add_service(LazyService::new(|| builder().build_v1().expect(VALID)))
        .add_service(LazyService::new(|| builder().build_v1alpha().expect(VALID)))
}

fn builder() -> Builder<'static> {
    let sets = descriptor_sets().into_iter().chain([tonic_health::pb::FILE_DESCRIPTOR_SET]);
    sets.fold(Builder::configure(), Builder::register_encoded_file_descriptor_set)
}

#[derive(Clone)]
struct LazyService<S>(Arc<LazyLock<S>>);

impl<S> LazyService<S> {
    fn new(build: fn() -> S) -> Self {
        Self(Arc::new(LazyLock::new(build)))
    }
}

impl<S: NamedService> NamedService for LazyService<S> {
    const NAME: &'static str = S::NAME;
}

impl<R, S: Service<R> + Clone> Service<R> for LazyService<S> {
    type Response = S::Response;
    type Error = S::Error;
    type Future = S::Future;

    /// A generated server is always ready.
    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: R) -> Self::Future {
        S::clone(&self.0).call(request)
    }
}
