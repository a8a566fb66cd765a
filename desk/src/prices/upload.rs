//! Parses a form that uploads a file, with its other fields (`multipart/form-data`, RFC 7578).
//!
//! Must not know: the content of the file.

use axum::extract::{FromRequest, Request};
use axum::http::header::CONTENT_TYPE;
use axum::response::Response;
use stockmesh_tables::{Fault, Faults, Opened};
use stockmesh_types::{Reason, Reject};
use tokio::sync::{Semaphore, oneshot};

use crate::web::problem::{Wants, refuse};
use crate::web::request::is_ours;

/// Maximum size of a form with its file, bytes.
const MAX_BYTES: usize = 32 * 1024 * 1024;

/// Opens an uploaded table and passes it to `read`, off the server's threads. Dropping the future, as a caller does by leaving, stops the unpacking.
pub async fn parse<T: Send + 'static>(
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
        let _ = answer.send(opened.map_err(Faults::from).and_then(read));
    });
    answered.await.unwrap_or_else(|_| Err(Fault::file("it can't be read: save it anew, or as CSV").into()))
}

/// The form.
pub struct Upload {
    /// Content of its file; empty: none was chosen.
    pub file: Vec<u8>,
    /// Name of the file.
    pub name: String,
    fields: Vec<(String, String)>,
}

impl Upload {
    /// A field; empty when it was not sent.
    pub fn get(&self, name: &str) -> &str {
        self.fields.iter().rev().find(|(known, _)| known == name).map_or("", |(_, value)| value)
    }

    /// Reads a body. `None`: it is not a multipart form, or is truncated.
    fn read(body: &[u8], boundary: &str) -> Option<Self> {
        let (first, between) = (format!("--{boundary}"), format!("\r\n--{boundary}"));
        let mut rest = body.strip_prefix(first.as_bytes())?;
        let mut upload = Self { file: Vec::new(), name: String::new(), fields: Vec::new() };
        while !rest.starts_with(b"--") {
            let part = rest.strip_prefix(b"\r\n")?;
            let head_end = find(part, b"\r\n\r\n")?;
            let (head, content) = (String::from_utf8_lossy(&part[..head_end]), &part[head_end + 4..]);
            let end = find(content, between.as_bytes())?;
            let (content, after) = (&content[..end], &content[end + between.len()..]);
            let about = head.lines().find(|line| line.to_ascii_lowercase().starts_with("content-disposition:"))?;
            match parameter(about, "filename") {
                Some(name) => (upload.name, upload.file) = (name.to_owned(), content.to_vec()),
                None => {
                    let name = parameter(about, "name")?.to_owned();
                    upload.fields.push((name, String::from_utf8_lossy(content).into_owned()));
                }
            }
            rest = after;
        }
        Some(upload)
    }
}

fn find(text: &[u8], wanted: &[u8]) -> Option<usize> {
    let first = *wanted.first()?;
    let mut from = 0;
    loop {
        from += text[from..].iter().position(|byte| *byte == first)?;
        if text[from..].starts_with(wanted) {
            return Some(from);
        }
        from += 1;
    }
}

/// A value of a header: `name="file"`.
fn parameter<'a>(header: &'a str, wanted: &str) -> Option<&'a str> {
    header.split(';').skip(1).find_map(|part| {
        let (name, value) = part.trim().split_once('=')?;
        (name.eq_ignore_ascii_case(wanted)).then(|| value.trim().trim_matches('"'))
    })
}

impl<S: Sync> FromRequest<S> for Upload {
    type Rejection = Response;

    async fn from_request(request: Request, _: &S) -> Result<Self, Response> {
        let refused = |reject: Reject| refuse(Wants::Page, &reject);
        if !is_ours(request.headers()) {
            return Err(refused(Reject::new(Reason::NotAllowed, "this form comes from another site")));
        }
        let kind = request.headers().get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
        let boundary = parameter(kind, "boundary").unwrap_or_default().to_owned();
        let body = axum::body::to_bytes(request.into_body(), MAX_BYTES).await;
        let body =
            body.map_err(|_| refused(Reject::new(Reason::BodyTooLarge, "the file is too long, or broke off")))?;
        let wrong = || refused(Reject::new(Reason::InvalidValue, "the form has no file"));
        Self::read(&body, &boundary).filter(|_| !boundary.is_empty()).ok_or_else(wrong)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_comes_through_byte_by_byte() {
        let body = b"--x\r\nContent-Disposition: form-data; name=\"reason\"\r\n\r\nnew year\r\n\
            --x\r\ncontent-disposition: form-data; name=\"file\"; filename=\"a b.csv\"\r\nContent-Type: text/csv\r\n\r\n\
            item,price\r\nMUG,1\r\n\r\n--x--\r\n";
        let upload = Upload::read(body, "x").unwrap();
        assert_eq!((upload.get("reason"), upload.get("other"), upload.name.as_str()), ("new year", "", "a b.csv"));
        assert_eq!(upload.file, b"item,price\r\nMUG,1\r\n");
        for broken in [&body[..40], &body[..150], b"", b"--y--"] {
            assert!(Upload::read(broken, "x").is_none());
        }
    }
}
