//! Verbs for till drawers.
//!
//! Must not know: how the cash in a drawer is totalled.

use clap::Subcommand;
use serde_json::json;
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::convert::{money_text, principal_text};
use stockmesh_proto::feed::v1 as feed;
use stockmesh_proto::node::v1::drawer_service_client::DrawerServiceClient as Api;
use stockmesh_proto::node::v1::*;
use stockmesh_service::output::{Table, print};
use stockmesh_service::program::CallFlags;
use stockmesh_service::{ask, hint, moment};
use stockmesh_types::Currency;

use super::Failure;
use super::args::{Once, Target, values};
use super::client::Client;
use super::outbound::money;

/// Till drawers: opened with a float, counted at the end of the day.
#[derive(Debug, Subcommand)]
pub(crate) enum DrawerVerb {
    /// Open a drawer with its float
    ///
    /// The drawer counts the cash of sales and refunds whose ids begin with its name and a dot: counter sell --sale-id till-1.0077
    ///
    /// Example: drawer open till-1 100.00 --currency GBP
    Open(FoundCash),
    /// Put in money that is not from a sale
    In(MovedCash),
    /// Take out money that is not a refund
    ///
    /// Example: drawer out till-1 4.20 --currency GBP --reason purchase --note stamps
    Out(MovedCash),
    /// Enter the end-of-day count; the expected amount is shown afterwards
    Count(FoundCash),
    /// Sign off a difference above the node's limit; the signer must not be the person who counted
    Sign {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        once: Once,
        /// Drawer
        drawer: String,
    },
    /// List drawers and their last counts
    List {
        #[command(flatten)]
        target: Target,
    },
}

/// Money in a drawer.
#[derive(Debug, clap::Args)]
pub(crate) struct FoundCash {
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    once: Once,
    /// Drawer
    drawer: String,
    /// Money in it
    amount: String,
    /// Currency
    #[arg(long, value_name = "CODE", value_parser = Currency::new)]
    currency: Currency,
}

/// A pay-in or pay-out that is not part of a sale.
#[derive(Debug, clap::Args)]
pub(crate) struct MovedCash {
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    once: Once,
    /// Drawer
    drawer: String,
    /// Amount
    amount: String,
    /// Currency
    #[arg(long, value_name = "CODE", value_parser = Currency::new)]
    currency: Currency,
    /// Reason
    #[arg(long, value_enum, default_value_t = CashArg::Safe)]
    reason: CashArg,
    /// Purpose in words
    #[arg(long, default_value = "", hide_default_value = true)]
    note: String,
    /// The purchase has a VAT receipt: reclaim its VAT, at the standard rate or that of a tax class
    #[arg(long, value_name = "CLASS", num_args = 0..=1, require_equals = true, default_missing_value = "")]
    vat: Option<String>,
}

values!(CashArg => feed::CashReason {
    /// From the site's safe, or into it
    Safe,
    /// A purchase for the site, or a refund of such a purchase
    Purchase,
    /// Any other money from or to outside the site
    Other,
});

fn show(client: &Client, drawers: &[Drawer]) {
    let mut table =
        Table::new(&["drawer", "open since", "counted", "expected", "found", "difference", "by", "signed by"]);
    let mut rows = Vec::with_capacity(drawers.len());
    for Drawer { drawer, currency_code, opened_time_ms, counted, waits } in drawers {
        let since = if *opened_time_ms > 0 { moment::text(*opened_time_ms) } else { "closed".to_owned() };
        let mut cells = vec![drawer.clone(), since];
        let mut row = json!({ "drawer": drawer, "currency_code": currency_code, "opened_time_ms": opened_time_ms, "waits": waits });
        if let Some(count) = counted {
            let amount = |minor| money_text(minor, &count.currency_code);
            let signed = if *waits { "somebody has to".to_owned() } else { principal_text(count.signed_by.as_ref()) };
            let by = principal_text(count.counted_by.as_ref());
            cells.extend([
                moment::text(count.counted_time_ms),
                amount(count.expected_minor()),
                amount(count.counted_minor),
                amount(count.difference_minor()),
                by.clone(),
                signed,
            ]);
            row["counted"] = json!({
                "count_id": count.count_id, "expected_minor": count.expected_minor(), "counted_minor": count.counted_minor,
                "difference_minor": count.difference_minor(), "float_minor": count.float_minor,
                "sales_minor": count.sales_minor, "refunds_minor": count.refunds_minor,
                "paid_in_minor": count.paid_in_minor, "paid_out_minor": count.paid_out_minor, "counted_by": by,
                "signed_by": principal_text(count.signed_by.as_ref()), "counted_time_ms": count.counted_time_ms,
            });
        }
        cells.resize(8, String::new());
        table.push(cells);
        rows.push(row);
    }
    print(client.output, &table, &json!({ "drawers": rows }));
}

async fn moved(given: MovedCash, sign: i64, call: &CallFlags) -> Result<(), Failure> {
    let MovedCash { target, once, drawer, amount, currency, reason, note, vat } = given;
    let client = Client::new(target, call)?;
    let amount = money(&amount, currency)?;
    let request = MoveCashRequest {
        node: client.node().await?,
        request_id: once.id(),
        drawer,
        amount: Some(Money { minor: sign * amount.minor, ..amount }),
        reason: reason.wire(),
        note,
        has_vat_receipt: vat.is_some(),
        tax_class: vat.unwrap_or_default(),
    };
    show(&client, ask!(client.cluster, Api, move_cash, request)?.drawer.as_slice());
    Ok(())
}

impl DrawerVerb {
    pub(crate) async fn execute(self, call: &CallFlags) -> Result<(), Failure> {
        match self {
            Self::Open(FoundCash { target, once, drawer, amount, currency }) => {
                let client = Client::new(target, call)?;
                let request = MoveCashRequest {
                    node: client.node().await?,
                    request_id: once.id(),
                    drawer,
                    amount: Some(money(&amount, currency)?),
                    reason: feed::CashReason::Float.into(),
                    ..MoveCashRequest::default()
                };
                show(&client, ask!(client.cluster, Api, move_cash, request)?.drawer.as_slice());
            }
            Self::In(given) => moved(given, 1, call).await?,
            Self::Out(given) => moved(given, -1, call).await?,
            Self::Count(FoundCash { target, once, drawer, amount, currency }) => {
                let client = Client::new(target, call)?;
                let request = CountDrawerRequest {
                    node: client.node().await?,
                    request_id: once.id(),
                    drawer: drawer.clone(),
                    counted: Some(money(&amount, currency)?),
                    pieces: Vec::new(),
                    begun_time_ms: 0,
                };
                let counted = ask!(client.cluster, Api, count_drawer, request)?.drawer;
                if counted.as_ref().is_some_and(|drawer| drawer.waits) {
                    hint!(
                        "the difference is above the node's limit: count again, or have a manager run: drawer sign {drawer}"
                    );
                }
                show(&client, counted.as_slice());
            }
            Self::Sign { target, once, drawer } => {
                let client = Client::new(target, call)?;
                let request = SignDrawerCountRequest { node: client.node().await?, request_id: once.id(), drawer };
                show(&client, ask!(client.cluster, Api, sign_drawer_count, request)?.drawer.as_slice());
            }
            Self::List { target } => {
                let client = Client::new(target, call)?;
                let request = ListDrawersRequest { node: client.node().await? };
                show(&client, &ask!(client.cluster, Api, list_drawers, request)?.drawers);
            }
        }
        Ok(())
    }
}
