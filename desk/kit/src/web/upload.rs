//! Parses a form that uploads a file, with its other fields (`multipart/form-data`, RFC 7578).
//!
//! Must not know: the meaning of the file.

use std::pin::Pin;

use axum::extract::{FromRequest, Request};
use axum::http::header::CONTENT_TYPE;
use axum::response::Response;
use bytes::Bytes;
use futures::{Stream, StreamExt};
use multer::{Constraints, Multipart, SizeLimit};
use stockmesh_tables::{Fault, Faults, Opened};
use stockmesh_types::{Reason, Reject};
use tokio::sync::{Semaphore, oneshot};

use super::problem::{Wants, refuse, refuse_form};
use super::request::{Form, is_ours};
pub use super::upload_counter::Limit;
use super::upload_counter::{Counter, HEAD_BYTES};
use crate::intake;

/// Maximum size of a form with its file, bytes.
const MAX_BYTES: usize = 32 * 1024 * 1024;
/// Maximum fields of a form. The largest, an item's grid, has some thousands.
const MAX_FIELDS: usize = 20_000;
/// Maximum rows of a table. Importers handle 100,000, and exports add rows for pictures and totals.
pub const MAX_ROWS: usize = 200_000;

/// Refuses a table by its number of rows.
pub fn check_rows(rows: usize, max_rows: usize) -> Result<(), Fault> {
    if rows <= max_rows {
        return Ok(());
    }
    Err(Fault::file(format!("it has more than {max_rows} rows: import it in parts")))
}

/// Opens an uploaded table and passes it to `read`, off the server's threads. Dropping the future, as a caller does by leaving, stops the unpacking.
pub async fn parse<T: Send + 'static>(
    file: Vec<u8>,
    read: impl FnOnce(Opened) -> Result<T, Faults> + Send + 'static,
) -> Result<T, Faults> {
    parse_up_to(MAX_ROWS, file, read).await
}

/// Like [`parse`], with another limit on rows.
pub async fn parse_up_to<T: Send + 'static>(
    max_rows: usize,
    file: Vec<u8>,
    read: impl FnOnce(Opened) -> Result<T, Faults> + Send + 'static,
) -> Result<T, Faults> {
    // One at a time, so that the limits of one file bound the desk's memory.
    static TURN: Semaphore = Semaphore::const_new(1);
    let turn = TURN.acquire().await;
    let (answer, answered) = oneshot::channel();
    tokio::task::spawn_blocking(move || {
        let _turn = turn;
        let opened = Opened::read_until(file, &|| answer.is_closed());
        let counted = opened.and_then(|opened| check_rows(opened.count_rows(max_rows)?, max_rows).map(|()| opened));
        let _ = answer.send(counted.map_err(Faults::from).and_then(read));
    });
    answered.await.unwrap_or_else(|_| Err(Fault::file("it can't be read: save it anew, or as CSV").into()))
}

/// A form with one file, sent by a page of this desk.
pub struct Upload {
    /// Content of its file; empty: none was chosen.
    pub file: Vec<u8>,
    /// Name of the file.
    pub name: String,
    /// The other fields.
    pub form: Form,
}

fn unreadable(error: multer::Error) -> Reject {
    match error {
        multer::Error::StreamSizeExceeded { .. } => {
            Reject::new(Reason::BodyTooLarge, "the file has more than 32 MiB. Split it, or choose a smaller one")
        }
        multer::Error::StreamReadFailed(_) => {
            Reject::new(Reason::InvalidValue, "the upload broke off. Send the file again")
        }
        _ => Reject::new(Reason::InvalidValue, "the form has no file"),
    }
}

impl Upload {
    /// Reads a form whose file may be more than a table. `limit_of` gets the fields before the file, and the first rows of a long text.
    pub async fn limited(request: Request, limit_of: fn(&Form, &[u8]) -> Option<Limit>) -> Result<Self, Response> {
        let (parts, body) = request.into_parts();
        if !is_ours(&parts.headers) {
            return Err(refuse(Wants::Page, &Reject::new(Reason::NotAllowed, "this form comes from another site")));
        }
        let kind = parts.headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
        let mut chunks = body.into_data_stream().peekable();
        // multer takes a form for cut short if all of it arrives during its first search for a boundary.
        Pin::new(&mut chunks).peek().await;
        let upload = Self::read(kind, &mut chunks, limit_of).await;
        if upload.is_err() {
            intake::release(&parts);
        }
        intake::drain(chunks).await;
        upload.map_err(|reject| refuse_form(&parts.headers, &reject))
    }

    async fn read(
        content_type: &str,
        chunks: impl Stream<Item = Result<Bytes, axum::Error>> + Send,
        limit_of: fn(&Form, &[u8]) -> Option<Limit>,
    ) -> Result<Self, Reject> {
        let boundary = multer::parse_boundary(content_type).map_err(unreadable)?;
        let size = Constraints::new().size_limit(SizeLimit::new().whole_stream(MAX_BYTES as u64));
        let mut parts = Multipart::with_constraints(chunks, boundary, size);
        let mut upload = Self { file: Vec::new(), name: String::new(), form: Form::default() };
        while let Some(mut part) = parts.next_field().await.map_err(unreadable)? {
            let Some(name) = part.file_name() else {
                if upload.form.0.len() == MAX_FIELDS {
                    let message = format!("the form has more than {MAX_FIELDS} fields");
                    return Err(Reject::new(Reason::TooManyLines, message));
                }
                let field = part.name().unwrap_or_default().to_owned();
                let content = part.bytes().await.map_err(unreadable)?;
                upload.form.0.push((field, String::from_utf8_lossy(&content).into_owned()));
                continue;
            };
            (upload.name, upload.file) = (name.to_owned(), Vec::new());
            let mut counter = None;
            while let Some(chunk) = part.chunk().await.map_err(unreadable)? {
                let lacked_head = upload.file.len() < HEAD_BYTES;
                upload.file.extend_from_slice(&chunk);
                if lacked_head {
                    counter = Counter::start(&upload.file, |head| limit_of(&upload.form, head));
                }
                counter.as_mut().map_or(Ok(()), |counter| counter.check(&upload.file))?;
            }
        }
        Ok(upload)
    }
}

impl<S: Sync> FromRequest<S> for Upload {
    type Rejection = Response;

    async fn from_request(request: Request, _: &S) -> Result<Self, Response> {
        Self::limited(request, |_, _| Some(Limit::Rows(MAX_ROWS))).await
    }
}

#[cfg(test)]
mod tests {
    use axum::http::StatusCode;

    use super::*;

    const BODY: &[u8] = b"--x\r\nContent-Disposition: form-data; name=\"reason\"\r\n\r\nnew year\r\n\
        --x\r\ncontent-disposition: form-data; name=\"file\"; filename=\"a; b.csv\"\r\nContent-Type: text/csv\r\n\r\n\
        item,price\r\nMUG,1\xff\r\n\r\n--x--\r\n";

    async fn post(site: &str, body: &[u8]) -> Result<Upload, StatusCode> {
        let request = Request::builder().header(CONTENT_TYPE, "multipart/form-data; boundary=x");
        let request = request.header("sec-fetch-site", site).body(body.to_vec().into()).unwrap();
        Upload::from_request(request, &()).await.map_err(|refusal| refusal.status())
    }

    #[tokio::test]
    async fn a_file_comes_through_byte_by_byte() {
        let upload = post("same-origin", BODY).await.unwrap();
        assert_eq!(
            (upload.form.get("reason"), upload.form.get("other"), upload.name.as_str()),
            ("new year", "", "a; b.csv")
        );
        assert_eq!(upload.file, b"item,price\r\nMUG,1\xff\r\n");
    }

    #[tokio::test]
    async fn a_table_is_counted_before_it_is_read() {
        let parsed = |text: &str| parse_up_to(2, text.into(), |_| Ok(()));
        assert!(parsed("sku\nA\n").await.is_ok());
        assert!(parsed("sku\nA\nB\n").await.unwrap_err().to_string().contains("more than 2 rows"));
    }

    #[tokio::test]
    async fn a_long_table_is_refused_before_its_form_ends() {
        let rows = [&BODY[..BODY.len() - 9], "MUG,1\n".repeat(MAX_ROWS).as_bytes()].concat();
        let unfinished = futures::stream::iter([Ok(Bytes::from(rows))]).chain(futures::stream::pending());
        let read = Upload::read("multipart/form-data; boundary=x", unfinished, |_, _| Some(Limit::Rows(MAX_ROWS)));
        assert!(read.await.is_err_and(|reject| reject.message.contains("more than 200000 rows")));
    }

    #[tokio::test]
    async fn an_oversized_file_gets_advice_and_the_way_back() {
        for (sender, link) in [("http://desk.test/imports?kind=x", "/imports?kind=x"), ("http://desk.test//a", "/")] {
            let request = Request::builder().header(CONTENT_TYPE, "multipart/form-data; boundary=x");
            let request = request.header("sec-fetch-site", "same-origin").header("referer", sender);
            let request = request.body(vec![0; MAX_BYTES + 1].into()).unwrap();
            let refusal = Upload::from_request(request, &()).await.err().unwrap();
            let page = axum::body::to_bytes(refusal.into_body(), usize::MAX).await.unwrap();
            let page = String::from_utf8_lossy(&page);
            assert!(page.contains("Split it") && page.contains(&format!("<a href=\"{link}\">")), "{page}");
        }
    }

    #[tokio::test]
    async fn broken_foreign_and_oversized_forms_are_refused() {
        let status = |reason| Some(refuse(Wants::Page, &Reject::new(reason, "")).status());
        for broken in [&BODY[..40], &BODY[..150], &BODY[..BODY.len() - 9], b"", b"--y--"] {
            assert_eq!(post("same-origin", broken).await.err(), status(Reason::InvalidValue));
        }
        assert_eq!(post("cross-site", BODY).await.err(), status(Reason::NotAllowed));
        assert_eq!(post("same-origin", &vec![0; MAX_BYTES + 1]).await.err(), status(Reason::BodyTooLarge));
    }
}
