//! Printers that write to files.

use std::net::SocketAddr;
use std::path::Path;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

#[derive(Clone, Copy)]
pub(super) enum Printer {
    /// Takes ZPL on a socket.
    Labels,
    /// Takes PDF by the Internet Printing Protocol (RFC 8011).
    Office,
}

impl Printer {
    fn ending(self) -> &'static str {
        match self {
            Self::Labels => "zpl",
            Self::Office => "pdf",
        }
    }

    async fn take(self, stream: &mut TcpStream) -> std::io::Result<Vec<u8>> {
        match self {
            Self::Labels => {
                let mut label = Vec::new();
                stream.read_to_end(&mut label).await.map(|_| label)
            }
            Self::Office => job(stream).await,
        }
    }
}

/// Accepts a print job, reports it done, and returns its document.
async fn job(stream: &mut TcpStream) -> std::io::Result<Vec<u8>> {
    let mut read = Vec::new();
    loop {
        if stream.read_buf(&mut read).await? == 0 {
            return Err(std::io::ErrorKind::UnexpectedEof.into());
        }
        let Some(end) = read.windows(4).position(|four| four == b"\r\n\r\n") else { continue };
        let head = String::from_utf8_lossy(&read[..end]).to_lowercase();
        let length = head.lines().find_map(|line| line.strip_prefix("content-length:")?.trim().parse::<usize>().ok());
        if read.len() >= end + 4 + length.unwrap_or(0) {
            break;
        }
    }
    stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-type: application/ipp\r\ncontent-length: 9\r\n\r\n").await?;
    // Version 1.1, success, request 1, the end of its attributes.
    stream.write_all(&[1, 1, 0, 0, 0, 0, 0, 1, 3]).await?;
    let begin = read.windows(5).position(|five| five == b"%PDF-").unwrap_or(read.len());
    Ok(read.split_off(begin))
}

/// Writes each received document to its own file in `folder`, until the process ends. Returns the printer's address.
pub(super) async fn print_to_files(printer: Printer, folder: &Path) -> std::io::Result<SocketAddr> {
    std::fs::create_dir_all(folder)?;
    let (listener, folder) = (TcpListener::bind("127.0.0.1:0").await?, folder.to_owned());
    let address = listener.local_addr()?;
    let mut printed = std::fs::read_dir(&folder)?.count();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            if let Ok(document) = printer.take(&mut stream).await
                && !document.is_empty()
            {
                printed += 1;
                // A document that can't be written is one that is not looked at.
                let _ = std::fs::write(folder.join(format!("{printed:04}.{}", printer.ending())), document);
            }
        }
    });
    Ok(address)
}
