//! The steps that every client write takes: authorise the caller, validate the request, route it to the leader, log the command, and answer.

/// `logged!(handlers, request, roles, check, Client::method, kind, answer => response)`: `check` validates the message and returns a `Result<_,
/// Reject>`. `kind` builds the command from the result. An answer that matches the pattern `answer` becomes `response`. A governed method adds
/// `hashed by unsigned`, so that a retry with a fresh signature counts as the same request.
macro_rules! logged {
    (
        $handlers:expr, $request:expr, $roles:expr, $check:expr, $client:ident :: $method:ident,
        |$message:ident| $kind:expr, $answer:pat => $response:expr $(, hashed by $form:path)?
    ) => {{
        let asked = $handlers.asked(&$request, $roles)?;
        super::logged::logged_by!(
            $handlers, asked, $request, $check, $client::$method, |$message| $kind, $answer => $response
            $(, hashed by $form)?
        )
    }};
}

/// Like `logged!`, for a caller that the handler has already checked.
macro_rules! logged_by {
    (
        $handlers:expr, $asked:expr, $request:expr, $check:expr, $client:ident :: $method:ident,
        |$message:ident| $kind:expr, $answer:pat => $response:expr $(, hashed by $form:path)?
    ) => {{
        let asked = $asked;
        let $message = $request.into_inner();
        let check = $check;
        check(&$message).map_err(|reject| stockmesh_service::status::to_status(&reject))?;
        $handlers.await_leader().await;
        if !$handlers.leads() {
            let forward = |channel, request| async move { $client::new(channel).$method(request).await };
            return $handlers.forward(&asked, $message, forward).await;
        }
        $(let $message = $form(&$message);)?
        let command = super::command_of(&asked, &$message.request_id, &$message, $kind);
        match $handlers.submit(command).await? {
            $answer => Ok(tonic::Response::new($response)),
            other => Err(super::other_answer(&other)),
        }
    }};
}

/// A page's size, and the number to continue after.
macro_rules! page_of {
    ($list:expr, $request:expr) => {{
        let limit = stockmesh_service::page::page_size($request.page_size)
            .map_err(|reject| stockmesh_service::status::to_status(&reject))?;
        let after: Option<u64> = stockmesh_service::page::decode_token($list, &$request.page_token)
            .map_err(|reject| stockmesh_service::status::to_status(&reject))?;
        (limit, after.unwrap_or(0))
    }};
}

pub(super) use {logged, logged_by, page_of};

/// Parses a filter's enum value; 0 means any.
pub(super) fn filter<T: TryFrom<i32>>(value: i32, field: &str) -> Result<i32, tonic::Status> {
    T::try_from(value).map(|_| value).map_err(|_| {
        let message = format!("{field} {value} is not known");
        let reject = stockmesh_types::Reject::new(stockmesh_types::Reason::UnspecifiedEnum, message).field(field);
        stockmesh_service::status::to_status(&reject)
    })
}

/// The token of the next page.
pub(super) fn next(list: &str, next: Option<u64>) -> String {
    next.map_or_else(String::new, |next| stockmesh_service::page::encode_token(list, next))
}
