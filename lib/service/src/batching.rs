//! Batches the small writes of an HTTP/2 connection.
//!
//! h2 flushes each message on its own, so each call costs both sides a system call, a TCP segment and a wake-up. Here a flush of small messages
//! first yields to the other ready tasks, whose messages then share the write. No timer is involved: an idle process flushes at once.
//! Must not know: the meaning of the bytes.

use std::io;
use std::pin::{Pin, pin};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll, Wake, Waker, ready};

use futures::channel::oneshot;
use futures::future::{FutureExt, MapOk, TryFutureExt};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite, BufWriter, ReadBuf};
use tonic::codegen::http::Uri;
use tonic::transport::server::Connected;
use tower_service::Service;

/// Most bytes that wait for one connection.
const BUFFER: usize = 32 << 10;
/// A write of this size is flushed without yielding. h2 sends nothing else until it has flushed such a message.
const LARGE: usize = 1_024;

/// A connection with batched writes. It offers no vectored writes, because h2 would then treat 256 bytes as [`LARGE`].
pub(crate) struct Batched<T> {
    stream: BufWriter<T>,
    flush: Flush,
}

enum Flush {
    /// Yields first, if any bytes wait.
    Later,
    Yielding(oneshot::Receiver<()>),
    Now,
}

/// Notes the end of a yield. A poll alone does not prove it, because each new message wakes the connection's task too.
struct Yield(Mutex<Option<oneshot::Sender<()>>>);

impl Yield {
    /// Returns a channel that closes when the runtime wakes or drops this waker.
    fn begin() -> oneshot::Receiver<()> {
        let (sender, closed) = oneshot::channel();
        let waker = Waker::from(Arc::new(Self(Mutex::new(Some(sender)))));
        let _ = pin!(tokio::task::yield_now()).poll(&mut Context::from_waker(&waker));
        closed
    }
}

impl Wake for Yield {
    fn wake(self: Arc<Self>) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).take();
    }
}

impl<T: AsyncWrite> Batched<T> {
    pub(crate) fn new(stream: T) -> Self {
        Self { stream: BufWriter::with_capacity(BUFFER, stream), flush: Flush::Later }
    }
}

impl<T: AsyncWrite + Unpin> AsyncWrite for Batched<T> {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        if bytes.len() >= LARGE {
            self.flush = Flush::Now;
        }
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        if matches!(self.flush, Flush::Later) && !self.stream.buffer().is_empty() {
            self.flush = Flush::Yielding(Yield::begin());
        }
        if let Flush::Yielding(closed) = &mut self.flush {
            let _ = ready!(closed.poll_unpin(context));
            self.flush = Flush::Now;
        }
        let flushed = ready!(Pin::new(&mut self.stream).poll_flush(context));
        self.flush = Flush::Later;
        Poll::Ready(flushed)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

impl<T: AsyncRead + AsyncWrite + Unpin> AsyncRead for Batched<T> {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, into)
    }
}

impl<T: AsyncWrite + Connected> Connected for Batched<T> {
    type ConnectInfo = T::ConnectInfo;

    fn connect_info(&self) -> T::ConnectInfo {
        self.stream.get_ref().connect_info()
    }
}

/// A connector whose connections are [`Batched`].
pub(crate) struct Batching<C>(pub(crate) C);

impl<T: AsyncWrite, C: Service<Uri, Response = TokioIo<T>>> Service<Uri> for Batching<C> {
    type Response = TokioIo<Batched<T>>;
    type Error = C::Error;
    type Future = MapOk<C::Future, fn(TokioIo<T>) -> Self::Response>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), C::Error>> {
        self.0.poll_ready(context)
    }

    fn call(&mut self, uri: Uri) -> Self::Future {
        self.0.call(uri).map_ok(|stream| TokioIo::new(Batched::new(stream.into_inner())))
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    #[tokio::test]
    async fn small_writes_wait_for_ready_tasks_and_a_large_one_does_not() {
        let mut batched = Batched::new(Vec::new());
        assert!(batched.flush().now_or_never().is_some(), "no bytes wait");
        for message in [b"a", b"b"] {
            batched.write_all(message).await.unwrap();
            assert!(batched.flush().now_or_never().is_none() && batched.stream.get_ref().is_empty());
        }
        batched.flush().await.unwrap();
        assert_eq!(batched.stream.get_ref(), b"ab");
        batched.write_all(&[0; LARGE]).await.unwrap();
        assert!(batched.flush().now_or_never().is_some());
        assert_eq!(batched.stream.get_ref().len(), 2 + LARGE);
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn all_bytes_reach_a_slow_reader_in_order_while_the_runtime_never_idles() {
        tokio::spawn(std::future::poll_fn(|context| {
            context.waker().wake_by_ref();
            Poll::<()>::Pending
        }));
        let (near, mut far) = tokio::io::duplex(500);
        let messages: Vec<_> = (0..).zip([1, 900, LARGE, 7, 3 * BUFFER, 2]).map(|(n, size)| vec![n; size]).collect();
        let sent = messages.concat();
        tokio::spawn(async move {
            let mut batched = Batched::new(near);
            for message in messages {
                batched.flush().await.unwrap();
                batched.write_all(&message).await.unwrap();
            }
            batched.shutdown().await.unwrap();
        });
        let mut received = Vec::new();
        far.read_to_end(&mut received).await.unwrap();
        assert!(received == sent);
    }
}
