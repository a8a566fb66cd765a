//! State of pages that query other services. Such a page shows its last content while a service does not answer.

use std::sync::Arc;

use axum::extract::FromRef;

use super::stale_cache::StaleCache;
use crate::Desk;

/// State of such pages, with content `T`. Cheap to clone.
pub struct Pages<T> {
    desk: Arc<Desk>,
    /// Last content.
    pub cache: Arc<StaleCache<T>>,
}

impl<T> Pages<T> {
    /// Creates the state, without content.
    #[must_use]
    pub fn new(desk: &Arc<Desk>) -> Self {
        Self { desk: Arc::clone(desk), cache: Arc::default() }
    }
}

impl<T> Clone for Pages<T> {
    fn clone(&self) -> Self {
        Self { desk: Arc::clone(&self.desk), cache: Arc::clone(&self.cache) }
    }
}

impl<T> FromRef<Pages<T>> for Arc<Desk> {
    fn from_ref(pages: &Pages<T>) -> Self {
        Self::clone(&pages.desk)
    }
}
