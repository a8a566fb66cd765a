//! Badges: staff sign in at the site's devices by badge and PIN, even while the link to the desk is down.
//!
//! The desk issues badges and PINs. The node fetches their hashes, with each person's roles at this site. It keeps them in a separate file, outside
//! the state, the feed and backups. The next fetch removes a revoked badge.
//!
//! ```text
//!   fetch ◀── desk (FetchBadges)          page, device ──▶ sign_in ──▶ name and roles, as a certificate gives them
//!     └──────▶ file: hashes, wrong PINs ◀───────────────────┘
//! ```
//!
//! Must not know: pages, sessions, stock.

mod file;
mod tries;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use stockmesh_proto::desk::v1::site_service_client::SiteServiceClient;
use stockmesh_proto::desk::v1::{FetchBadgesRequest, FetchBadgesResponse, SiteBadge};
use stockmesh_service::access::secret::{Costs, HashError, code_hash, hash, same};
use stockmesh_service::clock::now_ms;
use stockmesh_service::principal::Credentials;
use stockmesh_service::{Caller, Cluster, MAX_MESSAGE_BYTES};
use stockmesh_types::{NodeId, Principal, PrincipalKind, Reason, Reject, RoleGrant};
use tokio::sync::Semaphore;

use super::polling::Round;
use super::side_file::{Cause, FileError};
use file::{File, Tried};

/// Most PINs hashed concurrently. Each hash takes about 19 MiB.
const AT_ONCE: usize = 2;
/// After 3 seconds a device takes the node for unreachable.
const CATCH_UP: Duration = Duration::from_secs(2);

#[derive(Debug)]
struct Shared {
    file: File,
    hashing: Arc<Semaphore>,
    /// One fetch at a time, so that an older answer never brings a revoked badge back.
    fetching: tokio::sync::Mutex<()>,
}

/// Badges of the people of one site. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Badges(Option<Arc<Shared>>);

/// A person with a badge, for [`Badges::of`].
#[derive(Clone, Copy, Debug)]
pub struct Holder<'a> {
    /// Code of the badge.
    pub badge: &'a str,
    /// PIN.
    pub pin: &'a str,
    /// Name.
    pub name: &'a str,
    /// Roles: `associate@store-1`.
    pub roles: &'a [&'a str],
}

impl Badges {
    fn new(file: File) -> Self {
        Self(Some(Arc::new(Shared {
            file,
            hashing: Arc::new(Semaphore::new(AT_ONCE)),
            fetching: tokio::sync::Mutex::default(),
        })))
    }

    /// Opens or creates the file. An unreadable file is replaced, because the desk has all the badges.
    ///
    /// # Errors
    /// SQLite or the disk failed.
    pub fn open(path: &Path) -> Result<Self, FileError> {
        Ok(Self::new(File::open(path)?))
    }

    /// Creates in-memory badges for these people, for tests.
    ///
    /// # Errors
    /// SQLite or the disk failed.
    pub fn of(holders: &[Holder<'_>]) -> Result<Self, Cause> {
        const KEY: &[u8] = b"badges in memory";
        let costs = Costs { memory_kib: 8, passes: 1 };
        let badge = |holder: &Holder<'_>| {
            let salt = b"salt of a test".to_vec();
            Ok::<_, HashError>(SiteBadge {
                name: holder.name.to_owned(),
                code: code_hash(KEY, holder.badge),
                pin: hash(holder.pin, &salt, costs)?.to_vec(),
                salt,
                memory_kib: costs.memory_kib,
                passes: costs.passes,
                roles: holder.roles.iter().map(|role| (*role).to_owned()).collect(),
            })
        };
        let badges = holders.iter().map(badge).collect::<Result<_, _>>()?;
        let file = File::in_memory()?;
        file.take(&FetchBadgesResponse { version: "1".to_owned(), unchanged: false, key: KEY.to_vec(), badges })?;
        Ok(Self::new(file))
    }

    /// Runs `work` on the file, on a blocking thread; `None` without a file.
    async fn with<T: Send + 'static>(
        &self,
        work: impl FnOnce(&File) -> rusqlite::Result<T> + Send + 'static,
    ) -> Result<Option<T>, FileError> {
        let Some(shared) = self.0.clone() else { return Ok(None) };
        let side = shared.file.side.clone();
        side.unblock(move || Ok(work(&shared.file)?)).await.map(Some)
    }

    pub(crate) async fn refresh(&self, node: &NodeId, desk: &Cluster) -> Round {
        let Some(shared) = &self.0 else { return Ok(()) };
        let _turn = shared.fetching.lock().await;
        let version = self.with(File::version).await?.unwrap_or_default();
        let request = &FetchBadgesRequest { node: node.to_string(), version };
        let fetch = |channel| async move {
            let mut client = SiteServiceClient::new(channel).max_decoding_message_size(MAX_MESSAGE_BYTES);
            client.fetch_badges(request.clone()).await
        };
        let answer = desk.call(fetch).await?;
        self.with(move |file| file.take(&answer)).await?;
        Ok(())
    }

    /// Fetches now, for a badge that the desk may just have issued. Waits a moment at most.
    pub(crate) async fn catch_up(&self, node: &NodeId, desk: &Cluster) {
        let _ = tokio::time::timeout(CATCH_UP, self.refresh(node, desk)).await;
    }

    /// The key that the desk shares with its sites; empty: the desk has not answered yet.
    pub(crate) async fn desk_key(&self) -> Vec<u8> {
        self.with(File::key).await.ok().flatten().unwrap_or_default()
    }

    /// Language that a person chose at this site; `None`: none, or the file can't be read.
    pub async fn language(&self, name: &str) -> Option<String> {
        let name = name.to_owned();
        self.with(move |file| file.language(&name)).await.ok().flatten().flatten()
    }

    /// Stores a person's choice of language. If storing fails, the choice lasts until they sign out.
    pub async fn speak(&self, name: &str, tag: &str) {
        let (name, tag) = (name.to_owned(), tag.to_owned());
        if let Err(error) = self.with(move |file| file.speak(&name, &tag)).await {
            tracing::warn!(%error, "the language of a person is not kept");
        }
    }

    /// Signs a person in. Returns their name and their roles at this site.
    ///
    /// # Errors
    /// [`Reason::UnknownBadge`], [`Reason::WrongPin`], [`Reason::BadgeLocked`]; [`Reason::ShuttingDown`] when the file can't be read.
    pub async fn sign_in(&self, badge: &str, pin: &str) -> Result<Credentials, Reject> {
        self.begin_session(badge, pin).await.map(|(credentials, _)| credentials)
    }

    /// Whether the badge with this mark was revoked, or its code, PIN or roles changed.
    #[must_use]
    pub fn is_gone(&self, mark: &str) -> bool {
        self.0.as_ref().is_some_and(|shared| shared.file.is_gone(mark))
    }

    /// Signs a person in, and also returns their badge's mark (its fingerprint).
    ///
    /// # Errors
    /// As [`Self::sign_in`].
    pub async fn begin_session(&self, badge: &str, pin: &str) -> Result<(Credentials, String), Reject> {
        let unknown = || {
            Reject::new(Reason::UnknownBadge, "this badge is not known here. A new one takes a few seconds")
                .field("badge")
        };
        let Some(shared) = self.0.clone() else { return Err(unknown()) };
        let down = || Reject::new(Reason::ShuttingDown, "the node is going down: repeat it in a moment");
        let permit = Arc::clone(&shared.hashing).acquire_owned().await.map_err(|_| down())?;
        // Longer ones are nobody's, and would only be work.
        let [badge, pin] = [badge, pin].map(|text| text.trim().chars().take(64).collect::<String>());
        let checked = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            check(&shared.file, &badge, &pin)
        });
        let tried = checked.await.map_err(|_| down())?.map_err(|error| {
            tracing::error!(%error, "a badge can't be checked");
            Reject::new(Reason::ShuttingDown, "badges can't be checked: the node's log says why")
        })?;
        match tried {
            Checked::Unknown => Err(unknown()),
            Checked::Locked { minutes } => {
                let message = format!(
                    "too many wrong PINs were given for this badge: try again in {minutes} min, or get a new PIN at the desk"
                );
                Err(Reject::new(Reason::BadgeLocked, message).field("pin"))
            }
            Checked::Wrong { name } => {
                tracing::warn!(name, "wrong PIN");
                Err(Reject::new(Reason::WrongPin, "badge and PIN don't belong together").field("pin"))
            }
            Checked::Right(badge) => {
                let mark = file::mark(&badge);
                Ok((credentials(badge), mark))
            }
        }
    }
}

fn credentials(badge: SiteBadge) -> Credentials {
    let principal = Principal { kind: PrincipalKind::User, id: badge.name };
    // A role that this release does not know gives nothing.
    let roles = badge.roles.iter().filter_map(|role| RoleGrant::parse(role)).collect();
    Credentials { caller: Arc::new(Caller { principals: vec![principal] }), roles }
}

/// Result of checking a badge and a PIN.
enum Checked {
    Unknown,
    Locked { minutes: i64 },
    Wrong { name: String },
    Right(SiteBadge),
}

fn check(file: &File, badge: &str, pin: &str) -> Result<Checked, Cause> {
    // The try counts before its PIN is compared: tries at the same time, or cut off by a crash, count as well.
    let badge = match file.begin_try(badge, now_ms())? {
        Tried::Unknown => return Ok(Checked::Unknown),
        Tried::Locked { wait_ms } => return Ok(Checked::Locked { minutes: wait_ms / 60_000 + 1 }),
        Tried::Begun(badge) => badge,
    };
    let costs = Costs { memory_kib: badge.memory_kib, passes: badge.passes };
    if !same(&hash(pin, &badge.salt, costs)?, &badge.pin) {
        return Ok(Checked::Wrong { name: badge.name });
    }
    file.was_right(&badge.code)?;
    Ok(Checked::Right(badge))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn people_sign_in_by_badge_and_pin_until_wrong_ones_lock_it() {
        let dana = Holder { badge: "7KQ2-M9XF", pin: "4711", name: "dana", roles: &["associate@store-1"] };
        let ben = Holder { badge: "AAAA-0001", pin: "1968", name: "ben", roles: &["store-manager@store-1", "chief"] };
        let badges = Badges::of(&[dana, ben]).unwrap();
        let reason = async |badge: &str, pin: &str| badges.sign_in(badge, pin).await.map_err(|reject| reject.reason);
        let signed_in = badges.sign_in(" 7kq2 m9xf", "4711").await.unwrap();
        assert_eq!(signed_in.caller.principal().to_string(), "user/dana");
        assert_eq!(signed_in.roles, [RoleGrant::parse("associate@store-1").unwrap()]);
        assert_eq!(badges.sign_in("AAAA-0001", "1968").await.unwrap().roles.len(), 1);
        assert_eq!(reason("AAAA-0002", "1968").await, Err(Reason::UnknownBadge));
        for _ in 0..4 {
            assert_eq!(reason("AAAA-0001", "4711").await, Err(Reason::WrongPin));
        }
        // The right one clears the wrong ones before it.
        badges.sign_in("AAAA-0001", "1968").await.unwrap();
        for _ in 0..5 {
            assert_eq!(reason("AAAA-0001", "4711").await, Err(Reason::WrongPin));
        }
        assert_eq!(reason("AAAA-0001", "1968").await, Err(Reason::BadgeLocked));
        badges.sign_in("7KQ2M9XF", "4711").await.expect("other badges are not locked");
        let none = Badges::default().sign_in("7KQ2-M9XF", "4711").await.unwrap_err();
        assert_eq!((none.reason, none.field.as_str()), (Reason::UnknownBadge, "badge"));
    }
}
