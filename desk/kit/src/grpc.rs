//! Parts that all gRPC methods share: the caller, the database, paging and the reply.
//!
//! A capability implements its service for a type of its own that holds a [`Context`].
//! Must not know: any service. Roles are checked before a method runs.

use std::fmt::Display;
use std::ops::Deref;
use std::str::FromStr;
use std::sync::Arc;

use stockmesh_service::page::{decode_token, encode_token, page_size};
use stockmesh_service::principal::Credentials;
use stockmesh_service::status::to_status;
use stockmesh_types::{Principal, Reject};
use tonic::{Request, Response, Status};

use crate::Desk;
use crate::store::{Connection, Stop};
use crate::web::service_client::ServiceClient;

/// The result of a method.
pub type Reply<T> = Result<Response<T>, Status>;

/// A successful result.
pub fn reply<T>(message: T) -> Reply<T> {
    Ok(Response::new(message))
}

/// The status of a refusal, for `map_err`.
pub fn refused(reject: Reject) -> Status {
    to_status(&reject)
}

/// The size of a requested page, and the key in its token; `None`: the first page. `list` names the list, so that other lists refuse its tokens.
pub fn paging<K: FromStr>(list: &str, size: i32, token: &str) -> Result<(usize, Option<K>), Status> {
    Ok((page_size(size).map_err(refused)?, decode_token(list, token).map_err(refused)?))
}

/// Cuts `rows` to a page, and returns the token of the next page; empty: there is none. Read `size + 1` rows: the extra one tells that a page follows.
pub fn cut_page<T, K: Display>(list: &str, rows: &mut Vec<T>, size: usize, key: impl FnOnce(&T) -> K) -> String {
    let has_more = rows.len() > size;
    rows.truncate(size);
    rows.last().filter(|_| has_more).map(|last| encode_token(list, key(last))).unwrap_or_default()
}

/// The desk, with methods that fail with a gRPC status.
pub struct Context(Arc<Desk>);

impl From<&Arc<Desk>> for Context {
    fn from(desk: &Arc<Desk>) -> Self {
        Self(Arc::clone(desk))
    }
}

impl Deref for Context {
    type Target = Arc<Desk>;

    fn deref(&self) -> &Arc<Desk> {
        &self.0
    }
}

impl Context {
    /// The caller and their roles.
    pub fn credentials<T>(&self, request: &Request<T>) -> Result<Arc<Credentials>, Status> {
        Credentials::of(request, &self.security).map_err(refused)
    }

    /// The caller, as the audit log names them.
    pub fn by<T>(&self, request: &Request<T>) -> Result<Principal, Status> {
        Ok(self.credentials(request)?.caller.principal().clone())
    }

    /// A client that calls other services on the caller's behalf.
    pub fn client<T>(&self, request: &Request<T>) -> Result<ServiceClient, Status> {
        Ok(ServiceClient::of(&self.0, Arc::unwrap_or_clone(self.credentials(request)?)))
    }

    /// Reads from a snapshot.
    pub async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Connection, &Desk) -> Result<T, Stop> + Send + 'static,
    ) -> Result<T, Status> {
        let desk = Arc::clone(&self.0);
        self.readers.read(move |connection| read(connection, &desk)).await.map_err(refused)
    }

    /// Changes the database. A refusal changes nothing.
    pub async fn write<T: Send + 'static>(
        &self,
        write: impl FnOnce(&Connection, &Desk) -> Result<T, Stop> + Send + 'static,
    ) -> Result<T, Status> {
        let desk = Arc::clone(&self.0);
        self.writer.run(move |connection| write(connection, &desk)).await.map_err(refused)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_page_that_another_follows_has_a_token() {
        let mut rows = vec![1, 2, 3];
        let token = cut_page("numbers", &mut rows, 2, |last| *last);
        assert_eq!(rows, [1, 2]);
        assert_eq!(paging("numbers", 2, &token).unwrap(), (2, Some(2)));
        assert!(paging::<i32>("letters", 2, &token).is_err());
        assert_eq!(cut_page("numbers", &mut rows, 2, |last| *last), "");
    }
}
