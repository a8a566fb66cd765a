//! Printers at the site: label printers (ZPL) and receipt printers (ESC/POS) on a socket, and office printers that take PDF by the Internet
//! Printing Protocol (RFC 8011).
//!
//! Must not know: the content of documents.

use std::io::Cursor;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::time::Duration;

use axum::BoxError;
use axum::http::{Request, StatusCode, Uri, header};
use ipp::operation::IppOperation as _;
use ipp::operation::builder::IppOperationBuilder;
use ipp::parser::IppParser;
use ipp::payload::IppPayload;
use ipp::reader::IppReader;
use stockmesh_proto::node::v1::DocumentFormat;
use stockmesh_service::http::{Client, Reach, Response};
use stockmesh_types::{Reason, Reject};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

/// How long a printer may take to accept a document.
const PATIENCE: Duration = Duration::from_secs(4);
/// Port of office printers.
const PORT: u16 = 631;
/// Longest response from an office printer.
const MAX_BYTES: usize = 64 * 1024;

/// A printer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Printer {
    /// Takes ZPL on a socket (port 9100 on most), at an address like `192.0.2.7:9100`.
    Labels(String),
    /// Takes PDF, at an address like `ipp://printer.example/ipp/print`.
    Office(Uri),
}

impl Printer {
    /// An office printer.
    ///
    /// # Errors
    /// [`Reason::InvalidValue`].
    pub fn office(address: &str) -> Result<Self, Reject> {
        let found = address.parse().ok().filter(|uri: &Uri| uri.scheme_str() == Some("ipp") && uri.host().is_some());
        found.map(Self::Office).ok_or_else(|| {
            let message = format!("{address:?} is no office printer: write it like ipp://printer.example/ipp/print");
            Reject::new(Reason::InvalidValue, message)
        })
    }

    /// The document format that the printer accepts.
    #[must_use]
    pub fn format(&self) -> DocumentFormat {
        match self {
            Self::Labels(_) => DocumentFormat::Zpl,
            Self::Office(_) => DocumentFormat::Pdf,
        }
    }

    /// Prints a document. `name` appears in the printer's job list.
    ///
    /// # Errors
    /// [`Reason::PrinterSilent`].
    pub async fn print(&self, name: &str, document: &[u8]) -> Result<(), Reject> {
        match self {
            Self::Labels(address) => in_time(address, raw(address, document)).await,
            Self::Office(address) => in_time(&address.to_string(), job(address, name, document)).await,
        }
    }
}

/// A printer that takes ESC/POS on a socket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReceiptPrinter(pub SocketAddrV4);

impl ReceiptPrinter {
    /// Reads an address that a manager typed. Only printers' ports in private networks pass, to keep the page away from other services.
    #[must_use]
    pub fn at(address: &str) -> Option<Self> {
        let (host, port) = address.split_once(':').unwrap_or((address, "9100"));
        let host = host.parse().ok().filter(|host: &Ipv4Addr| host.is_private() || host.is_loopback())?;
        Some(Self(SocketAddrV4::new(host, port.parse().ok().filter(|port| (9100..9200).contains(port))?)))
    }

    /// Sends commands.
    ///
    /// # Errors
    /// [`Reason::PrinterSilent`].
    pub async fn send(self, commands: &[u8]) -> Result<(), Reject> {
        let address = self.0.to_string();
        in_time(&address, raw(&address, commands)).await
    }
}

async fn in_time(at: &str, sending: impl Future<Output = Result<(), BoxError>>) -> Result<(), Reject> {
    let why = match tokio::time::timeout(PATIENCE, sending).await {
        Ok(Ok(())) => return Ok(()),
        Ok(Err(error)) => error.to_string(),
        Err(_) => "no answer in time".to_owned(),
    };
    Err(Reject::new(Reason::PrinterSilent, format!("the printer at {at} does not print ({why}): is it on?")))
}

async fn raw(address: &str, document: &[u8]) -> Result<(), BoxError> {
    let mut stream = TcpStream::connect(address).await?;
    stream.write_all(document).await?;
    Ok(stream.shutdown().await?)
}

/// Sends a Print-Job request, and reads whether the printer takes the job.
async fn job(printer: &Uri, name: &str, document: &[u8]) -> Result<(), BoxError> {
    let operation = IppOperationBuilder::print_job(printer.clone(), IppPayload::empty())
        .user_name("stockmesh")
        .job_title(name)
        .document_format("application/pdf")
        .build()?;
    let mut body = operation.into_ipp_request().to_bytes().to_vec();
    body.extend_from_slice(document);
    let (host, port) = (printer.host().unwrap_or_default(), printer.port_u16().unwrap_or(PORT));
    let url = format!("http://{host}:{port}{}", printer.path_and_query().map_or("/", |path| path.as_str()));
    let request = Request::post(url).header(header::CONTENT_TYPE, "application/ipp").body(body)?;
    let client = Client::new(Reach::Public([host.trim_matches(['[', ']']).to_owned()].into()), None, None);
    let Response { status, body: answer, .. } = client.with_max_bytes(MAX_BYTES).send(request).await?;
    if status != StatusCode::OK {
        return Err(format!("it answers {status}").into());
    }
    let status = IppParser::new(IppReader::new(Cursor::new(answer))).get_or_parse_header()?.status_code();
    if status.is_success() { Ok(()) } else { Err(status.to_string().into()) }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncReadExt;
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn a_label_reaches_the_printer_or_is_told_not_to() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let printer = Printer::Labels(listener.local_addr().unwrap().to_string());
        let printed = async {
            let (mut stream, _) = listener.accept().await.unwrap();
            let mut label = String::new();
            stream.read_to_string(&mut label).await.unwrap();
            label
        };
        let (sent, printed) = tokio::join!(printer.print("", b"^XA^XZ"), printed);
        assert_eq!((sent, printed.as_str()), (Ok(()), "^XA^XZ"));
        drop(listener);
        assert_eq!(printer.print("", b"^XA^XZ").await.unwrap_err().reason, Reason::PrinterSilent);
    }

    #[test]
    fn a_receipt_printer_has_a_private_address_and_a_printers_port() {
        assert_eq!(ReceiptPrinter::at("127.0.0.1").unwrap().0.port(), 9100);
        for wrong in ["", "printer.example", "192.0.2.7", "127.0.0.1:9200", "127.0.0.1:"] {
            assert_eq!(ReceiptPrinter::at(wrong), None, "{wrong}");
        }
    }

    /// Mocks an office printer: accepts a job, answers with `status`, and returns the request body.
    async fn take(listener: &TcpListener, status: [u8; 2]) -> Vec<u8> {
        let (mut stream, _) = listener.accept().await.unwrap();
        let mut read = Vec::new();
        let body = loop {
            assert!(stream.read_buf(&mut read).await.unwrap() > 0, "the request breaks off");
            let Some(end) = read.windows(4).position(|four| four == b"\r\n\r\n") else { continue };
            let head = String::from_utf8_lossy(&read[..end]).to_lowercase();
            assert!(head.starts_with("post /ipp/print http/1.1\r\n"), "{head}");
            let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse::<usize>().ok());
            if read.len() >= end + 4 + length.unwrap() {
                break read.split_off(end + 4);
            }
        };
        let head = b"HTTP/1.1 200 OK\r\ncontent-type: application/ipp\r\ncontent-length: 9\r\n\r\n";
        // Version 1.1, the status, request 1, the end of its attributes.
        let answer = [head.as_slice(), &[1, 1], &status, &[0, 0, 0, 1, 3]].concat();
        stream.write_all(&answer).await.unwrap();
        body
    }

    #[tokio::test]
    async fn an_office_printer_takes_a_document_as_a_job() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = format!("ipp://{}/ipp/print", listener.local_addr().unwrap());
        let printer = Printer::office(&address).unwrap();
        let (sent, taken) = tokio::join!(printer.print("Receipt 7", b"%PDF-1.4 ..."), take(&listener, [0, 0]));
        assert_eq!(sent, Ok(()));
        // Print-Job is operation 2.
        assert_eq!(taken[2..4], [0, 2]);
        let text = String::from_utf8_lossy(&taken);
        assert!(text.contains("Receipt 7") && text.contains("application/pdf") && text.contains(&address), "{text}");
        assert!(text.ends_with("\u{3}%PDF-1.4 ..."), "the document follows its attributes: {text}");
        // 0x0506: it takes no jobs.
        let (sent, _) = tokio::join!(printer.print("Receipt 8", b"%PDF"), take(&listener, [5, 6]));
        assert_eq!(sent.unwrap_err().reason, Reason::PrinterSilent);
    }

    #[test]
    fn an_office_printer_has_an_address_of_its_own_kind() {
        let Printer::Office(address) = Printer::office("ipp://printer.example").unwrap() else { panic!("for labels") };
        assert_eq!((address.host(), address.port_u16()), (Some("printer.example"), None));
        for wrong in ["", "printer.example:9100", "http://printer.example/", "ipp:///print"] {
            assert_eq!(Printer::office(wrong).unwrap_err().reason, Reason::InvalidValue, "{wrong}");
        }
    }
}
