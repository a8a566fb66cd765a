//! `partner`: partners who exchange files.

use serde_json::json;
use stockmesh_proto::desk::v1::partner_service_client::PartnerServiceClient;
use stockmesh_proto::desk::v1::{
    BookPartnerFileRequest, CountStockDifferenceRequest, ListPartnerFilesRequest, ListPartnersRequest,
    ListShippingOrdersRequest, ListStockDifferencesRequest, PartnerFile, ResendShippingOrderRequest,
    SettlePartnerFileRequest, ShippingOrder,
};
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::{Cluster, moment};

use super::client::{Failure, Page};

/// Commands for partners who exchange files
#[derive(clap::Subcommand, Clone, Debug)]
pub(super) enum PartnerVerb {
    /// Configured partners, and whether their files get through
    List,
    /// Files received from partners, the latest first
    Files {
        /// Only of this partner
        #[arg(default_value = "")]
        partner: String,
        /// Only files that wait for a person
        #[arg(long)]
        open: bool,
        #[command(flatten)]
        page: Page,
    },
    /// Book a waiting file in your name, even where it differs from the books
    Book {
        /// Number of the file
        number: u64,
    },
    /// Close the exception of a file that was dealt with in another way
    Settle {
        /// Number of the file
        number: u64,
        /// Note to keep with the file
        #[arg(long, default_value = "")]
        note: String,
    },
    /// Shipping orders to partners' warehouses, the latest first
    Orders {
        /// Only to this partner
        #[arg(default_value = "")]
        partner: String,
        /// Only for this order
        #[arg(long, default_value = "")]
        order: String,
        #[command(flatten)]
        page: Page,
    },
    /// Send a shipping order once more, in a new file
    Resend {
        /// Partner
        partner: String,
        /// Number of the shipping order
        number: String,
    },
    /// Stock at partners' warehouses that differs from our records
    Stock {
        /// Only of this partner
        #[arg(default_value = "")]
        partner: String,
    },
    /// Turn a stock difference into a count, using the partner's figure
    Count {
        /// Partner
        partner: String,
        /// Item
        item: String,
    },
}

fn time(time_ms: i64) -> String {
    if time_ms > 0 { moment::text(time_ms) } else { String::new() }
}

fn show_files(output: OutputFormat, files: &[PartnerFile], json: &serde_json::Value) {
    let mut table = Table::new(&["number", "partner", "name", "format", "state", "found", "why"]);
    for file in files {
        table.push(vec![
            file.number.to_string(),
            file.partner.clone(),
            file.name.clone(),
            file.format.clone(),
            file.state.clone(),
            time(file.found_time_ms),
            file.why.clone(),
        ]);
    }
    print(output, &table, json);
}

fn show_orders(output: OutputFormat, orders: &[ShippingOrder], json: &serde_json::Value) {
    let mut table = Table::new(&["partner", "number", "order", "file", "state", "sent", "why"]);
    for order in orders {
        table.push(vec![
            order.partner.clone(),
            order.number.clone(),
            order.order_id.clone(),
            order.control_number.to_string(),
            order.state.clone(),
            time(order.sent_time_ms),
            order.why.clone(),
        ]);
    }
    print(output, &table, json);
}

/// Calls a method: `ask!(cluster, list_partners, request)`.
macro_rules! ask {
    ($cluster:expr, $method:ident, $request:expr) => {{
        let request = &$request;
        $cluster
            .call(|channel| async move { PartnerServiceClient::new(channel).$method(Clone::clone(request)).await })
            .await?
    }};
}

pub(super) async fn call(cluster: &Cluster, command: PartnerVerb, output: OutputFormat) -> Result<(), Failure> {
    match command {
        PartnerVerb::List => {
            let answer = ask!(cluster, list_partners, ListPartnersRequest::default());
            let mut table = Table::new(&["partner", "node", "looked", "waiting", "trouble"]);
            for one in &answer.partners {
                let (looked, waiting) = (time(one.looked_time_ms), one.waiting.to_string());
                table.push(vec![one.partner.clone(), one.node.clone(), looked, waiting, one.trouble.clone()]);
            }
            print(output, &table, &json!({ "partners": answer.partners }));
        }
        PartnerVerb::Files { partner, open, page } => {
            let Page { limit, page_token } = page;
            let request = ListPartnerFilesRequest { partner, open_only: open, page_size: limit, page_token };
            let answer = ask!(cluster, list_partner_files, request);
            let json = json!({ "files": answer.files, "next_page_token": answer.next_page_token });
            show_files(output, &answer.files, &json);
        }
        PartnerVerb::Book { number } => {
            let file = ask!(cluster, book_partner_file, BookPartnerFileRequest { number }).file;
            show_files(output, file.as_slice(), &json!(file));
        }
        PartnerVerb::Settle { number, note } => {
            let file = ask!(cluster, settle_partner_file, SettlePartnerFileRequest { number, note }).file;
            show_files(output, file.as_slice(), &json!(file));
        }
        PartnerVerb::Orders { partner, order, page } => {
            let Page { limit, page_token } = page;
            let request = ListShippingOrdersRequest { partner, order_id: order, page_size: limit, page_token };
            let answer = ask!(cluster, list_shipping_orders, request);
            let json = json!({ "orders": answer.orders, "next_page_token": answer.next_page_token });
            show_orders(output, &answer.orders, &json);
        }
        PartnerVerb::Resend { partner, number } => {
            let request = ResendShippingOrderRequest { partner, number };
            let order = ask!(cluster, resend_shipping_order, request).order;
            show_orders(output, order.as_slice(), &json!(order));
        }
        PartnerVerb::Stock { partner } => {
            let answer = ask!(cluster, list_stock_differences, ListStockDifferencesRequest { partner });
            let mut table = Table::new(&["partner", "node", "item", "ours", "theirs", "reported"]);
            for one in &answer.differences {
                let (ours, theirs) = (one.ours.to_string(), one.theirs.to_string());
                let of = [&one.partner, &one.node, &one.item].map(Clone::clone);
                table.push(of.into_iter().chain([ours, theirs, one.reported.clone()]).collect());
            }
            print(output, &table, &json!({ "differences": answer.differences }));
        }
        PartnerVerb::Count { partner, item } => {
            let answer = ask!(cluster, count_stock_difference, CountStockDifferenceRequest { partner, item });
            let mut table = Table::new(&["count", "state"]);
            table.push(vec![answer.count_id.clone(), answer.state.clone()]);
            print(output, &table, &json!({ "count_id": answer.count_id, "state": answer.state }));
        }
    }
    Ok(())
}
