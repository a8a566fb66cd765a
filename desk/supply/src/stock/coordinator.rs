//! Calls to the coordinator in the desk's own name, and the pace of sampling it.

use std::time::Duration;

/// Purchase orders or transfers on a page. Each has up to 256 lines.
pub const DOCUMENTS: i32 = 50;
/// Largest page. Ship notices make a purchase order large.
pub const MAX_ANSWER_BYTES: usize = 64 << 20;
/// Pause for each line of a sample, on top of the task's interval.
const PAUSE_PER_LINE: Duration = Duration::from_micros(500);

/// Calls a method: `fetch!(desk, OrderServiceClient::get_order, request)`. Fails with a `Reject`.
macro_rules! fetch {
    ($desk:expr, $stub:ident :: $method:ident, $request:expr) => {{
        let (request, limit) = (&$request, super::coordinator::MAX_ANSWER_BYTES);
        let ask = |channel| async move {
            let mut client = $stub::new(channel).max_decoding_message_size(limit);
            client.$method(request.clone()).await
        };
        $desk.coordinator.call(ask).await.map_err(|status| kit::web::service_client::refusal(&status))
    }};
}

/// Reads a list to its end. A failure returns from the calling function.
macro_rules! fetch_all {
    ($desk:expr, $stub:ident :: $method:ident, $request:expr, $rows:ident) => {{
        let mut request = $request;
        stockmesh_service::all_pages!($rows, |page_token| {
            request.page_token = page_token;
            super::coordinator::fetch!($desk, $stub::$method, request)?
        })
    }};
}

pub(super) use {fetch, fetch_all};

/// Pauses in proportion to a sample's size, which caps the load of a large business on the coordinator.
pub async fn pause_after(lines: usize) {
    tokio::time::sleep(PAUSE_PER_LINE.saturating_mul(u32::try_from(lines).unwrap_or(u32::MAX))).await;
}
