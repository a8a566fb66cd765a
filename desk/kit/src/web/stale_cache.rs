//! Caches a page's last content. While a service that the page needs does not answer, the page shows the cached content and its age. Cached content
//! is read-only.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use maud::{Html, html};
use stockmesh_service::clock::now_ms;
use stockmesh_types::Reject;

use super::locale::{Locale, length};
use super::service_client::is_down;
use super::{Tone, notice, texts};

/// Maximum cached pages. Beyond that, the oldest is dropped.
const MOST: usize = 500;

/// Cached content of pages, keyed by who may see it.
pub struct StaleCache<T>(Mutex<BTreeMap<String, (i64, Arc<T>)>>);

impl<T> Default for StaleCache<T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

/// Content of a page.
pub struct Cached<T> {
    /// Content.
    pub content: Arc<T>,
    /// Time of the cached content shown while services do not answer; `None`: the content is current.
    pub as_of_ms: Option<i64>,
}

impl<T> StaleCache<T> {
    /// Caches fresh content. If the services are down, returns the last content instead.
    ///
    /// # Errors
    /// The refusal; also when nothing was kept.
    pub fn fresh_or_last(&self, key: &str, found: Result<T, Reject>) -> Result<Cached<T>, Reject> {
        let mut cache = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        match found {
            Ok(content) => {
                let content = Arc::new(content);
                if cache.len() >= MOST && !cache.contains_key(key) {
                    let oldest = cache.iter().min_by_key(|(_, (time_ms, _))| *time_ms).map(|(key, _)| key.clone());
                    oldest.and_then(|oldest| cache.remove(&oldest));
                }
                cache.insert(key.to_owned(), (now_ms(), Arc::clone(&content)));
                Ok(Cached { content, as_of_ms: None })
            }
            Err(reject) => match cache.get(key).filter(|_| is_down(&reject)) {
                Some((time_ms, content)) => Ok(Cached { content: Arc::clone(content), as_of_ms: Some(*time_ms) }),
                None => Err(reject),
            },
        }
    }
}

impl<T> Cached<T> {
    /// The banner that shows the age of stale content.
    #[must_use]
    pub fn strip(&self, locale: &Locale, who: &str) -> Html {
        html! {
            @if let Some(as_of_ms) = self.as_of_ms {
                @let age = texts::as_of(&locale.clock(as_of_ms), &length(now_ms() - as_of_ms));
                (notice(Tone::Care, html! { b { (age) } " " (texts::does_not_answer(who)) }))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use stockmesh_types::Reason;

    use super::*;

    #[test]
    fn the_last_content_stands_in_while_nobody_answers() {
        let cache = StaleCache::default();
        let down = || Err(Reject::new(Reason::NoAnswer, "down"));
        assert!(cache.fresh_or_last("ann", down()).is_err());
        assert_eq!(cache.fresh_or_last("ann", Ok(1)).unwrap().as_of_ms, None);
        let late = cache.fresh_or_last("ann", down()).unwrap();
        assert!(*late.content == 1 && late.as_of_ms.is_some());
        assert!(cache.fresh_or_last("bob", down()).is_err(), "nobody sees what another one may");
        let refused = cache.fresh_or_last("ann", Err(Reject::new(Reason::NotAllowed, "no")));
        assert!(refused.is_err(), "a right that is gone shows nothing");
        (0..2 * MOST).for_each(|n| drop(cache.fresh_or_last(&n.to_string(), Ok(2))));
        assert_eq!(cache.0.lock().unwrap().len(), MOST);
    }
}
