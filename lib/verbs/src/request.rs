//! Builds a row's request from its arguments, sends it, and gathers the pages of a list.
//!
//! Must not know: how an answer is shown.

use bytes::Bytes;
use clap::{ArgMatches, FromArgMatches};
use prost_reflect::{FieldDescriptor, Kind};
use serde_json::{Value, json};
use stockmesh_json::{MessageDescriptor, MessageType, Method, decode, encode, read, set_text, text_of};
use stockmesh_proto::rpc::Encoded;
use stockmesh_service::client::{MAX_ANSWER_BYTES, untyped};
use stockmesh_service::output::OutputFormat;
use stockmesh_service::page::MAX_PAGE_SIZE;
use stockmesh_service::program::{Failure, wait};
use stockmesh_service::request::drawn_for;
use stockmesh_service::{Cluster, say, sendable};
use tonic::codegen::http::uri::PathAndQuery;
use tonic::{Request, Status};

use crate::Verbs;
use crate::record::{Scope, json_of, value_of};
use crate::rows::{Argument, Row, fields};

pub(crate) const REQUEST_ID: &str = "request_id";
const PAGE_SIZE: &str = "page_size";
const PAGE_TOKEN: &str = "page_token";
const NEXT_PAGE_TOKEN: &str = "next_page_token";

/// A row with the arguments of one command line.
pub struct Invocation {
    pub(crate) verbs: &'static Verbs,
    pub(crate) row: &'static Row,
    pub(crate) arguments: Vec<Argument<'static>>,
    /// Values by id: text, a list of texts, a switch's state, or null.
    pub(crate) args: Value,
    pub(crate) matches: ArgMatches,
}

impl Invocation {
    /// Reads the program's global flags, or those of [`Verbs::with_flags`].
    ///
    /// # Panics
    /// The program does not have these flags.
    #[must_use]
    pub fn flags<F: FromArgMatches>(&self) -> F {
        F::from_arg_matches(&self.matches).expect("every row has the program's flags")
    }

    /// Sends the request, and prints the answer.
    ///
    /// # Errors
    /// See [`Self::request`] and [`Self::send`].
    pub fn run(&self, cluster: &Cluster, format: OutputFormat) -> Result<(), Failure> {
        wait(Box::pin(self.send(self.request()?, cluster, format)))
    }

    /// The request as JSON, which the program may still complete.
    ///
    /// # Errors
    /// [`Failure::Usage`], naming the argument.
    pub fn request(&self) -> Result<Value, Failure> {
        let message = self.verbs.method(&self.row.method).map_err(Failure::other)?.input();
        let scope = Scope::default().with(value_of(&self.args));
        let mut request = json!({});
        for (path, expression) in fields(&self.row.set) {
            let value = scope.eval(&expression).and_then(|value| json_of(&value)).map_err(Failure::usage)?;
            place(&mut request, &fields_along(&message, &path).map_err(Failure::other)?, value);
        }
        for argument in &self.arguments {
            // A variant's method may lack some fields of its verb.
            let Some(Ok(path)) = argument.field.as_ref().map(|path| fields_along(&message, path)) else { continue };
            let value = converted(argument, &self.args[&argument.id], &scope, &path)
                .map_err(|why| Failure::Usage(format!("invalid value for {}: {why}", argument.name())))?;
            place(&mut request, &path, value);
        }
        Ok(request)
    }

    /// Sends a request, and prints the answer. A list is read up to `page_size` rows in all, or to its end.
    ///
    /// # Errors
    /// A bad value, the service's refusal, or no answer.
    pub async fn send(&self, request: Value, cluster: &Cluster, format: OutputFormat) -> Result<(), Failure> {
        let method = self.verbs.method(&self.row.method).map_err(Failure::other)?;
        let mut request = read(&method.input(), &request)?;
        if text_of(&request, REQUEST_ID).is_some_and(|id| id.is_empty()) {
            set_text(&mut request, REQUEST_ID, &drawn_for("--request-id"));
        }
        let can_continue = self.args.get(PAGE_TOKEN).is_some();
        let answer = if method.output().get_field_by_name(NEXT_PAGE_TOKEN).is_some() {
            gather(request, can_continue, async |request| unary(cluster, &method, request).await).await?
        } else {
            unary(cluster, &method, &request).await?
        };
        self.verbs.render(self.row, &answer, &self.args, format).map_err(Failure::other)?.print()?;
        let token = text_of(&answer, NEXT_PAGE_TOKEN).unwrap_or_default();
        if can_continue && format == OutputFormat::Table && !token.is_empty() {
            say!("there is more: --page-token {token}");
        }
        Ok(())
    }
}

/// The value of an argument's field; null if the argument was not given.
pub(crate) fn converted(
    argument: &Argument<'_>,
    given: &Value,
    scope: &Scope,
    path: &[FieldDescriptor],
) -> Result<Value, String> {
    let Some(field) = path.last() else { return Ok(Value::Null) };
    let value = match (given, argument.expression) {
        (Value::Array(all), _) if !all.is_empty() => {
            return all.iter().map(|one| converted(argument, one, scope, path)).collect();
        }
        (Value::Null | Value::Bool(false) | Value::Array(_), _) => return Ok(Value::Null),
        (_, Some(expression)) => json_of(&scope.named("value", value_of(given)).eval(expression)?)?,
        // An empty filter is no filter.
        (_, None) if *given == "" && !argument.is_required && field.kind().as_enum().is_some() => Value::Null,
        (_, None) => given.clone(),
    };
    // Text for a message is left to the program.
    if !(value.is_string() && field.kind().as_message().is_some()) {
        let mut alone = json!({});
        place(&mut alone, std::slice::from_ref(field), value.clone());
        read(field.parent_message(), &alone).map_err(|reject| reject.message)?;
    }
    Ok(value)
}

/// The fields on a dotted path, the outermost first.
pub(crate) fn fields_along(message: &MessageDescriptor, path: &str) -> Result<Vec<FieldDescriptor>, String> {
    let (mut fields, mut kind) = (Vec::new(), Kind::Message(message.clone()));
    for name in path.split('.') {
        let field = kind.as_message().and_then(|message| message.get_field_by_name(name));
        let field = field.ok_or_else(|| format!("{} has no field {path}", message.name()))?;
        kind = field.kind();
        fields.push(field);
    }
    Ok(fields)
}

/// Sets a field, or appends to a list. A list on the way gets one element.
pub(crate) fn place(object: &mut Value, path: &[FieldDescriptor], value: Value) {
    let Some((field, rest)) = path.split_first().filter(|_| !value.is_null()) else { return };
    let slot = &mut object[field.name()];
    if field.is_list() && slot.is_null() {
        *slot = if rest.is_empty() { json!([]) } else { json!([{}]) };
    }
    match (slot, value) {
        (Value::Array(list), value) if !rest.is_empty() => place(&mut list[0], rest, value),
        (Value::Array(list), Value::Array(more)) => list.extend(more),
        (Value::Array(list), value) => list.push(value),
        (slot, value) if rest.is_empty() => *slot = value,
        (slot, value) => place(slot, rest, value),
    }
}

/// Joins pages into one answer: the rows of all, and the other fields of the last.
pub(crate) async fn gather(
    mut request: MessageType,
    can_continue: bool,
    mut fetch: impl AsyncFnMut(&MessageType) -> Result<MessageType, Failure>,
) -> Result<MessageType, Failure> {
    let asked = request.get_field_by_name(PAGE_SIZE).and_then(|size| size.as_i32());
    let limit = asked.and_then(|size| usize::try_from(size).ok()).filter(|size| *size > 0).unwrap_or(usize::MAX);
    let mut rows = Vec::new();
    loop {
        let size = i32::try_from((limit - rows.len()).min(MAX_PAGE_SIZE)).unwrap_or_default();
        request.try_set_field_by_name(PAGE_SIZE, prost_reflect::Value::I32(size)).map_err(Failure::other)?;
        let mut page = fetch(&request).await?;
        let Some(list) = prost_reflect::ReflectMessage::descriptor(&page).fields().find(FieldDescriptor::is_list)
        else {
            return Ok(page);
        };
        rows.append(page.get_field_mut(&list).as_list_mut().unwrap_or(&mut Vec::new()));
        let token = text_of(&page, NEXT_PAGE_TOKEN).unwrap_or_default();
        // A list that can be followed for ever returns the same token at its present end.
        if token.is_empty() || rows.len() >= limit || text_of(&request, PAGE_TOKEN).as_ref() == Some(&token) {
            // A page may exceed its size. The token continues behind all of it.
            if !can_continue {
                rows.truncate(limit);
            }
            page.set_field(&list, prost_reflect::Value::List(rows));
            return Ok(page);
        }
        set_text(&mut request, PAGE_TOKEN, &token);
    }
}

async fn unary(cluster: &Cluster, method: &Method, request: &MessageType) -> Result<MessageType, Failure> {
    sendable(request)?;
    let path = format!("/{}/{}", method.parent_service().full_name(), method.name());
    let (path, request) = &(path.parse::<PathAndQuery>().map_err(Failure::other)?, Bytes::from(encode(request)));
    let answer = cluster.call(|channel| async move {
        untyped(channel, MAX_ANSWER_BYTES).await?.unary(Request::new(request.clone()), path.clone(), Encoded).await
    });
    let answer: Bytes = answer.await?;
    let unreadable = || Status::internal("the answer can't be read: the service is newer than this program").into();
    decode(&method.output(), &answer).ok_or_else(unreadable)
}
