//! Limits the length of the packets that an SFTP server sends. The client library allocates whatever length a packet announces, up to 4 GiB.
//!
//! Must not know: the content of packets.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, ReadBuf};

/// Four times the longest packet of OpenSSH.
const MAX_PACKET_BYTES: u32 = 1 << 20;

/// A stream of packets that ends before the first packet that is too long.
pub struct BoundedPackets<R> {
    stream: R,
    /// Bytes so far of the next packet's length.
    header: Vec<u8>,
    /// Bytes of the current packet that are still to come.
    left: usize,
    is_ended: bool,
}

impl<R> BoundedPackets<R> {
    pub fn new(stream: R) -> Self {
        Self { stream, header: Vec::new(), left: 0, is_ended: false }
    }

    /// Follows the packets through newly read bytes. `false`: one is too long.
    fn follow(&mut self, mut bytes: &[u8]) -> bool {
        loop {
            let skipped = self.left.min(bytes.len());
            self.left -= skipped;
            let Some((byte, rest)) = bytes[skipped..].split_first() else { return true };
            bytes = rest;
            self.header.push(*byte);
            if let Ok(header) = <[u8; 4]>::try_from(self.header.as_slice()) {
                let length = u32::from_be_bytes(header);
                if length > MAX_PACKET_BYTES {
                    return false;
                }
                self.header.clear();
                self.left = length as usize;
            }
        }
    }
}

impl<R: AsyncRead + Unpin> AsyncRead for BoundedPackets<R> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.is_ended {
            return Poll::Ready(Ok(()));
        }
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(context, buffer))?;
        if !self.follow(&buffer.filled()[before..]) {
            tracing::warn!("an SFTP server announced a packet of more than 1 MiB: the connection is closed");
            // The library retries after every error but the end of the stream.
            buffer.set_filled(before);
            self.is_ended = true;
        }
        Poll::Ready(Ok(()))
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncReadExt;

    use super::*;

    #[tokio::test]
    async fn the_stream_ends_at_a_packet_that_is_too_long() {
        // A login script's greeting reads as a length of 1.4 GB.
        let mut stream = BoundedPackets::new(&b"\0\0\0\x05Hello\0\0\0\0Welcome"[..]);
        let mut body = [0; 5];
        assert_eq!(stream.read_u32().await.unwrap(), 5);
        stream.read_exact(&mut body).await.unwrap();
        assert_eq!((&body, stream.read_u32().await.unwrap()), (b"Hello", 0));
        assert_eq!(stream.read_u32().await.unwrap_err().kind(), io::ErrorKind::UnexpectedEof);
    }
}
