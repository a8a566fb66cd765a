//! Unary gRPC calls on encoded bytes.
//!
//! Generated clients and servers (`build/services.rs`) encode and decode their messages, and leave the rest of a call to this module. Its code
//! is compiled once, and not for each method in each package.

pub use std::convert::Infallible;
pub use std::pin::Pin;
pub use std::sync::Arc;
pub use std::task::{Context, Poll};

use bytes::{Buf, BufMut, Bytes};
use prost::Message;
pub use tonic::body::Body;
pub use tonic::client::Grpc;
use tonic::codec::{BufferSettings, Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
pub use tonic::codegen::{BoxFuture, Service, http};
pub use tonic::server::NamedService;
pub use tonic::transport::Channel;
use tonic::transport::{Endpoint, Error};
pub use tonic::{IntoRequest, Request, Response, Status};

/// The future response of a call.
pub type Answer<'a, M> = Pin<Box<dyn Future<Output = Result<Response<M>, Status>> + Send + 'a>>;

/// A method of a server, for one request.
pub type Method = Box<dyn FnOnce(Request<Bytes>) -> Answer<'static, Bytes> + Send>;

/// Largest messages of a server, in bytes; `None`: tonic's defaults.
#[derive(Clone, Copy, Debug, Default)]
pub struct Limits {
    /// Of requests.
    pub decoding: Option<usize>,
    /// Of answers.
    pub encoding: Option<usize>,
}

/// Codec that passes encoded messages on as they are.
#[derive(Clone, Copy, Debug)]
pub struct Encoded;

impl Codec for Encoded {
    type Encode = Bytes;
    type Decode = Bytes;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

/// Most messages are small, and a buffer grows when needed. tonic's default takes 8 KiB twice per call, on each side.
fn small_buffers() -> BufferSettings {
    BufferSettings::new(512, 32 << 10)
}

impl Encoder for Encoded {
    type Item = Bytes;
    type Error = Status;

    fn encode(&mut self, message: Bytes, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        buffer.put(message);
        Ok(())
    }

    fn buffer_settings(&self) -> BufferSettings {
        small_buffers()
    }
}

impl Decoder for Encoded {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        Ok(Some(buffer.copy_to_bytes(buffer.remaining())))
    }

    fn buffer_settings(&self) -> BufferSettings {
        small_buffers()
    }
}

/// Connects to `http://host:port`.
pub async fn connect(address: String) -> Result<Channel, Error> {
    Endpoint::from_shared(address)?.connect().await
}

/// Calls the method at `path`.
pub fn call<'a, Q, A>(client: &'a mut Grpc<Channel>, path: &'static str, request: Request<Q>) -> Answer<'a, A>
where
    Q: Message,
    A: Message + Default + 'static,
{
    let (metadata, extensions, message) = request.into_parts();
    let request = Request::from_parts(metadata, extensions, Bytes::from(message.encode_to_vec()));
    let answer = exchange(client, path, request);
    Box::pin(async move {
        let (metadata, message, extensions) = answer.await?.into_parts();
        Ok(Response::from_parts(metadata, decoded(&message)?, extensions))
    })
}

fn exchange<'a>(client: &'a mut Grpc<Channel>, path: &'static str, request: Request<Bytes>) -> Answer<'a, Bytes> {
    Box::pin(async move {
        let ready = client.ready().await;
        ready.map_err(|error| Status::unknown(format!("Service was not ready: {error}")))?;
        client.unary(request, http::uri::PathAndQuery::from_static(path), Encoded).await
    })
}

/// Decodes a request.
pub fn read<Q: Message + Default>(request: Request<Bytes>) -> Result<Request<Q>, Status> {
    let (metadata, extensions, message) = request.into_parts();
    Ok(Request::from_parts(metadata, extensions, decoded(&message)?))
}

/// Encodes an answer.
pub fn written<A: Message>(answer: Result<Response<A>, Status>) -> Result<Response<Bytes>, Status> {
    let (metadata, message, extensions) = answer?.into_parts();
    Ok(Response::from_parts(metadata, Bytes::from(message.encode_to_vec()), extensions))
}

fn decoded<M: Message + Default>(message: &[u8]) -> Result<M, Status> {
    M::decode(message).map_err(|error| Status::internal(error.to_string()))
}

/// Answers a request with a method. `None` means that the service has no method of that name.
pub fn answer(
    limits: Limits,
    method: Option<Method>,
    request: http::Request<Body>,
) -> BoxFuture<http::Response<Body>, Infallible> {
    Box::pin(async move {
        let Some(method) = method else { return Ok(Status::unimplemented("").into_http()) };
        let mut server =
            tonic::server::Grpc::new(Encoded).apply_max_message_size_config(limits.decoding, limits.encoding);
        Ok(server.unary(Once(Some(method)), request).await)
    })
}

/// A method as tonic calls it.
struct Once(Option<Method>);

impl tonic::server::UnaryService<Bytes> for Once {
    type Response = Bytes;
    type Future = Answer<'static, Bytes>;

    fn call(&mut self, request: Request<Bytes>) -> Self::Future {
        match self.0.take() {
            Some(method) => method(request),
            None => Box::pin(std::future::ready(Err(Status::internal("a request was answered twice")))),
        }
    }
}
