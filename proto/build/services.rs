//! Generates the clients and servers of the contract's services.
//!
//! tonic generates generic code, which is compiled again in every package that calls or answers a method. Most methods are unary, so their code is
//! generated here instead. It builds on [`rpc.rs`](../src/rpc.rs), and is compiled once. Services with streams keep tonic's code.
//!
//! Servers implement their trait with plain `async fn`. `async_trait` gives each method lifetime bounds of its own, and the compiler then proves
//! `Send` for the service's whole state again in every method.

use prost_build::{Comments, Method, Service, ServiceGenerator};

/// Writes the code of each service.
pub struct Services {
    /// For services with streams.
    streaming: Box<dyn ServiceGenerator>,
}

impl Services {
    /// `codec` is the path by which the package reaches the codec of streams. The package also needs `crate::rpc` and a feature `grpc`.
    pub fn new(codec: &str) -> Self {
        // Services need tonic, messages only prost: the cores take a package without its grpc feature.
        let grpc_only = "#[cfg(feature = \"grpc\")]";
        let streaming = tonic_prost_build::configure()
            .codec_path(codec)
            .client_mod_attribute(".", grpc_only)
            .server_mod_attribute(".", grpc_only);
        Self { streaming: streaming.service_generator() }
    }
}

impl ServiceGenerator for Services {
    fn generate(&mut self, service: Service, code: &mut String) {
        if service.methods.iter().any(|method| method.client_streaming || method.server_streaming) {
            self.streaming.generate(service, code);
        } else {
            client(&service, code);
            server(&service, code);
        }
    }
}

/// `OrderService` as the name of a module: `order_service`.
fn module(name: &str) -> String {
    let mut module = String::new();
    for letter in name.chars() {
        if letter.is_uppercase() && !module.is_empty() {
            module.push('_');
        }
        module.extend(letter.to_lowercase());
    }
    module
}

fn doc(comments: &Comments, indent: u8) -> String {
    let mut doc = String::new();
    comments.append_with_indent(indent, &mut doc);
    doc
}

fn path(Service { package, proto_name, .. }: &Service, method: &Method) -> String {
    format!("/{package}.{proto_name}/{}", method.proto_name)
}

fn client(service: &Service, code: &mut String) {
    let (name, module, about) = (&service.name, module(&service.name), doc(&service.comments, 1));
    code.push_str(&format!(
        r#"
#[cfg(feature = "grpc")]
pub mod {module}_client {{
    use crate::rpc::{{Answer, Channel, Grpc, IntoRequest, Request, call, connect}};

{about}    #[derive(Clone, Debug)]
    pub struct {name}Client<T>(Grpc<T>);

    impl {name}Client<Channel> {{
        pub fn new(channel: Channel) -> Self {{
            Self(Grpc::new(channel))
        }}

        pub async fn connect(address: String) -> Result<Self, tonic::transport::Error> {{
            connect(address).await.map(Self::new)
        }}

        pub fn max_decoding_message_size(self, bytes: usize) -> Self {{
            Self(self.0.max_decoding_message_size(bytes))
        }}

        pub fn max_encoding_message_size(self, bytes: usize) -> Self {{
            Self(self.0.max_encoding_message_size(bytes))
        }}
"#
    ));
    for method in &service.methods {
        let (about, path) = (doc(&method.comments, 2), path(service, method));
        let Method { name, input_type: request, output_type: answer, .. } = method;
        // The inner function is compiled here, not where the method is called.
        code.push_str(&format!(
            r#"
{about}        pub fn {name}(&mut self, request: impl IntoRequest<super::{request}>) -> Answer<'_, super::{answer}> {{
            fn {name}(client: &mut Grpc<Channel>, request: Request<super::{request}>) -> Answer<'_, super::{answer}> {{
                call(client, "{path}", request)
            }}
            {name}(&mut self.0, request.into_request())
        }}
"#
        ));
    }
    code.push_str("    }\n}\n");
}

fn server(service: &Service, code: &mut String) {
    let (name, module, about) = (&service.name, module(&service.name), doc(&service.comments, 1));
    let (package, proto_name) = (&service.package, &service.proto_name);
    let (mut methods, mut signatures, mut boxed, mut arms) = <(String, String, String, String)>::default();
    for method in &service.methods {
        let (about, path) = (doc(&method.comments, 2), path(service, method));
        let Method { name: method, input_type: request, output_type: answer, .. } = method;
        let head = format!("fn {method}(&self, request: Request<super::{request}>)");
        signatures.push_str(&format!("        {head} -> Answer<'_, super::{answer}>;\n"));
        boxed.push_str(&format!(
            "        {head} -> Answer<'_, super::{answer}> {{ Box::pin({name}::{method}(self, request)) }}\n"
        ));
        methods.push_str(&format!(
            r#"
{about}        {head} -> impl Future<Output = Result<Response<super::{answer}>, Status>> + Send;
"#
        ));
        arms.push_str(&format!(
            r#"                "{path}" => Some(Box::new(move |request| {{
                    Box::pin(async move {{ written(service.{method}(read(request)?).await) }})
                }})),
"#
        ));
    }
    code.push_str(&format!(
        r#"
#[cfg(feature = "grpc")]
pub mod {module}_server {{
    use crate::rpc::*;

{about}    pub trait {name}: Send + Sync + 'static {{{methods}    }}

    /// The same methods with boxed futures, so that the server needs no type parameter.
    trait Boxed: Send + Sync {{
{signatures}    }}

    impl<S: {name}> Boxed for S {{
{boxed}    }}

{about}    #[derive(Clone)]
    pub struct {name}Server {{
        service: Arc<dyn Boxed>,
        limits: Limits,
    }}

    impl {name}Server {{
        pub fn new(service: impl {name}) -> Self {{
            Self::from_arc(Arc::new(service))
        }}

        pub fn from_arc(service: Arc<impl {name}>) -> Self {{
            Self {{ service, limits: Limits::default() }}
        }}

        pub fn max_decoding_message_size(mut self, bytes: usize) -> Self {{
            self.limits.decoding = Some(bytes);
            self
        }}

        pub fn max_encoding_message_size(mut self, bytes: usize) -> Self {{
            self.limits.encoding = Some(bytes);
            self
        }}
    }}

    impl NamedService for {name}Server {{
        const NAME: &'static str = "{package}.{proto_name}";
    }}

    impl Service<http::Request<Body>> for {name}Server {{
        type Response = http::Response<Body>;
        type Error = Infallible;
        type Future = BoxFuture<Self::Response, Infallible>;

        fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {{
            Poll::Ready(Ok(()))
        }}

        fn call(&mut self, request: http::Request<Body>) -> Self::Future {{
            let service = Arc::clone(&self.service);
            let method: Option<Method> = match request.uri().path() {{
{arms}                _ => None,
            }};
            answer(self.limits, method, request)
        }}
    }}
}}
"#
    ));
}
