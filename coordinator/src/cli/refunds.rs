//! `refund …`, `return-authorisation …`, `exception …`.

use serde_json::{Value, json};
use stockmesh_proto::common::v1::ExceptionCode;
use stockmesh_proto::coordinator::v1::exception_service_client::ExceptionServiceClient;
use stockmesh_proto::coordinator::v1::refund_service_client::RefundServiceClient;
use stockmesh_proto::coordinator::v1::{
    AuthoriseReturnRequest, CancelReturnAuthorisationRequest, GetRefundsRequest, GetReturnAuthorisationRequest,
    ListExceptionsRequest, ListReturnAuthorisationsRequest, ListReturnReasonsRequest, NetworkException, Refund,
    ReopenExceptionRequest, RequestRefundRequest, ResolveExceptionRequest, ReturnAuthorisation,
    ReturnAuthorisationLine, ReturnAuthorisationState,
};
use stockmesh_service::hint;
use stockmesh_service::output::{Table, print};

use super::documents::{RequestId, gather, minor, number, word};
use super::json::{stock_key, stock_key_text};
use super::pending_refunds::{self, PendingCommand, people_cells};
use super::{Asking, CliError, call};

const STATE: &str = "RETURN_AUTHORISATION_STATE_";
const CODE: &str = "EXCEPTION_CODE_";

#[derive(clap::Subcommand, Debug)]
pub(super) enum RefundCommand {
    /// Commit a refund of an order line: at most the shipped, returned and charged units and amounts
    ///
    /// A refund above your role's limit waits for a second person: see `refund pending` and `refund approve`. All refunds of an order count towards
    /// the limit. Refunds of returned goods are summed separately from refunds of goods that the customer keeps.
    Request {
        /// Id of the refund
        refund: String,
        /// Order
        order: String,
        /// Line of the order
        line: u32,
        /// Units to refund
        units: i64,
        /// The goods came back; otherwise the customer keeps them
        #[arg(long)]
        returned: bool,
        /// Amount in major units, tax included; if omitted, the full amount charged for the units
        #[arg(long)]
        amount: Option<String>,
        /// Cashier, if several people share a till
        #[arg(long, value_name = "NAME", default_value = "", hide_default_value = true)]
        cashier: String,
        /// Reason (see `refund reasons`). Its restocking fee is deducted from the price of returned goods
        #[arg(long, value_name = "CODE", default_value = "", hide_default_value = true)]
        reason: String,
        /// Prepaid order to pay with the refund, for an exchange or a replacement. The remainder is paid out
        #[arg(long, value_name = "ORDER", default_value = "", hide_default_value = true)]
        pays: String,
        #[command(flatten)]
        request: RequestId,
    },
    /// Commit a refund of the amount paid for cancelled units and charges of a prepaid order
    Cancelled {
        /// Id of the refund
        refund: String,
        /// Order
        order: String,
        /// Amount in major units, tax included; if omitted, the whole amount not yet refunded
        #[arg(long)]
        amount: Option<String>,
        /// Prepaid order to pay with the refund. The remainder is paid out
        #[arg(long, value_name = "ORDER", default_value = "", hide_default_value = true)]
        pays: String,
        #[command(flatten)]
        request: RequestId,
    },
    /// Commit a refund of a charge (delivery, gift wrap), once part of the order has shipped
    Charge {
        /// Id of the refund
        refund: String,
        /// Order
        order: String,
        /// Number of the charge: `refund get` lists them
        #[arg(default_value_t = 1)]
        charge: u32,
        /// Amount in major units, tax included; if omitted, the remainder of the charge
        #[arg(long)]
        amount: Option<String>,
        #[command(flatten)]
        request: RequestId,
    },
    #[command(flatten)]
    Pending(PendingCommand),
    /// Reasons of returns and refunds
    Reasons,
    /// Refunds of an order, and its remaining refundable units
    Get {
        /// Order
        order: String,
    },
}

#[derive(clap::Subcommand, Debug)]
pub(super) enum AuthorisationCommand {
    /// Let a customer bring goods of an order back
    Create {
        /// Id of the authorisation
        id: String,
        /// Order
        order: String,
        /// LINE=UNITS; repeat it
        #[arg(long = "line", required = true, value_name = "LINE=UNITS")]
        lines: Vec<String>,
        /// Node to return the goods to; if omitted, any node
        #[arg(long, default_value = "", hide_default_value = true)]
        node: String,
        /// Last day, like 2026-12-01; if omitted, no limit
        #[arg(long, value_name = "DATE", default_value = "", hide_default_value = true)]
        until: String,
        #[command(flatten)]
        request: RequestId,
    },
    /// End an authorisation
    Cancel {
        /// Authorisation
        id: String,
        #[command(flatten)]
        request: RequestId,
    },
    /// Look one up
    Get {
        /// Authorisation
        id: String,
    },
    /// List return authorisations, oldest first
    List {
        /// Only in this state: open, received, cancelled
        #[arg(long, default_value = "", hide_default_value = true)]
        state: String,
        /// Only of this order
        #[arg(long, default_value = "", hide_default_value = true)]
        order: String,
        /// At most this many
        #[arg(long, default_value_t = 1_000)]
        limit: usize,
    },
}

#[derive(clap::Subcommand, Debug)]
pub(super) enum ExceptionCommand {
    /// List open exceptions of the network, with the role that closes each
    List {
        /// Only this code, like late-receipt
        #[arg(long, default_value = "", hide_default_value = true)]
        code: String,
        /// Only of this node
        #[arg(long, default_value = "", hide_default_value = true)]
        node: String,
        /// Only exceptions that this role closes, like buyer
        #[arg(long, default_value = "", hide_default_value = true)]
        role: String,
        /// Closed ones too
        #[arg(long)]
        all: bool,
        /// At most this many
        #[arg(long, default_value_t = 1_000)]
        limit: usize,
    },
    /// Close an exception that the coordinator raised; a node's exceptions are resolved at the node
    Resolve {
        /// Number of the exception
        number: u64,
        /// Solution, kept with the exception
        resolution: String,
        #[command(flatten)]
        request: RequestId,
    },
    /// Reopen an exception that was closed too early, under a new number
    Reopen {
        /// Number of the closed exception
        number: u64,
        /// Reason
        reason: String,
        #[command(flatten)]
        request: RequestId,
    },
}

pub(super) async fn run_refund(asking: &Asking, command: RefundCommand) -> Result<(), CliError> {
    match command {
        RefundCommand::Pending(command) => pending_refunds::run(asking, command).await?,
        RefundCommand::Request { refund, order, line, units, returned, amount, cashier, reason, pays, request } => {
            let amount_minor = amount_of(asking, amount, &order).await?;
            let message = RequestRefundRequest {
                request_id: request.id(),
                refund_id: refund,
                order_id: order,
                line,
                quantity: units,
                with_return: returned,
                amount_minor,
                cashier,
                pays_order_id: pays,
                reason,
                ..RequestRefundRequest::default()
            };
            request_refund(asking, message).await?;
        }
        RefundCommand::Charge { refund, order, charge, amount, request } => {
            let message = RequestRefundRequest {
                request_id: request.id(),
                refund_id: refund,
                amount_minor: amount_of(asking, amount, &order).await?,
                order_id: order,
                charge,
                ..RequestRefundRequest::default()
            };
            request_refund(asking, message).await?;
        }
        RefundCommand::Cancelled { refund, order, amount, pays, request } => {
            let message = RequestRefundRequest {
                request_id: request.id(),
                refund_id: refund,
                amount_minor: amount_of(asking, amount, &order).await?,
                order_id: order,
                cancelled: true,
                pays_order_id: pays,
                ..RequestRefundRequest::default()
            };
            request_refund(asking, message).await?;
        }
        RefundCommand::Reasons => {
            let listed = call!(asking, RefundServiceClient, list_return_reasons, ListReturnReasonsRequest {})?;
            let (table, json) = stockmesh_service::reasons::shown(&listed.reasons);
            print(asking.output, &table, &json);
        }
        RefundCommand::Get { order } => {
            let response = call!(asking, RefundServiceClient, get_refunds, GetRefundsRequest { order_id: order })?;
            super::account::show(asking, &response);
        }
    }
    Ok(())
}

/// An amount in the currency of an order, minor units; 0 for none.
async fn amount_of(asking: &Asking, amount: Option<String>, order: &str) -> Result<i64, CliError> {
    let Some(amount) = amount else { return Ok(0) };
    let known = GetRefundsRequest { order_id: order.to_owned() };
    let currency = call!(asking, RefundServiceClient, get_refunds, known)?.currency_code;
    minor(&amount, &currency)
}

async fn request_refund(asking: &Asking, message: RequestRefundRequest) -> Result<(), CliError> {
    let refund = call!(asking, RefundServiceClient, request_refund, message)?.refund.unwrap_or_default();
    print(asking.output, &refunds_table(std::slice::from_ref(&refund)), &refund_json(&refund));
    Ok(())
}

/// The refunded part of an order: `1`, `charge 1`, `cancelled`.
pub(super) fn part_of(line: u32, charge: u32, cancelled: bool) -> String {
    match (charge, cancelled) {
        (0, false) => line.to_string(),
        (0, true) => "cancelled".to_owned(),
        (charge, _) => format!("charge {charge}"),
    }
}

/// Where a refund's goods are; empty if the refund covers no goods.
pub(super) fn goods_of(units: i64, with_return: bool) -> &'static str {
    match (units, with_return) {
        (0, _) => "",
        (_, true) => "came back",
        (_, false) => "kept",
    }
}

pub(super) fn refunds_table(refunds: &[Refund]) -> Table {
    let columns = [
        "refund",
        "node",
        "line",
        "units",
        "goods",
        "amount (minor)",
        "currency",
        "asked by",
        "cashier",
        "approved by",
    ];
    let mut table = Table::new(&columns);
    for refund in refunds {
        let amount = refund.amount.clone().unwrap_or_default();
        let mut row = vec![
            refund.refund_id.clone(),
            refund.node.clone(),
            part_of(refund.line, refund.charge, refund.cancelled),
            refund.quantity.to_string(),
            goods_of(refund.quantity, refund.with_return).to_owned(),
            amount.minor.to_string(),
            amount.currency_code,
        ];
        row.extend(people_cells(refund.people.as_ref()));
        table.push(row);
    }
    table
}

pub(super) fn refund_json(refund: &Refund) -> Value {
    let amount = refund.amount.clone().unwrap_or_default();
    let [asked_by, cashier, approved_by] = people_cells(refund.people.as_ref());
    json!({
        "refund_id": refund.refund_id,
        "node": refund.node,
        "line": refund.line,
        "charge": refund.charge,
        "cancelled": refund.cancelled,
        "quantity": refund.quantity,
        "with_return": refund.with_return,
        "amount_minor": amount.minor,
        "currency_code": amount.currency_code,
        "paid_offline": refund.paid_offline,
        "excess_minor": refund.excess_minor,
        "pays_order_id": refund.pays_order_id,
        "reason": refund.reason_code,
        "committed_time_ms": refund.committed_time_ms,
        "asked_by": asked_by,
        "cashier": cashier,
        "approved_by": approved_by,
    })
}

fn authorised_line(text: &str) -> Result<ReturnAuthorisationLine, CliError> {
    let wrong = || CliError::usage(format!("line {text:?} is not of the form LINE=UNITS, like 1=2"));
    let (line, units) = text.split_once('=').ok_or_else(wrong)?;
    let (line, quantity) = (line.parse().map_err(|_| wrong())?, units.parse().map_err(|_| wrong())?);
    Ok(ReturnAuthorisationLine { line, quantity, received: 0 })
}

pub(super) async fn run_authorisation(asking: &Asking, command: AuthorisationCommand) -> Result<(), CliError> {
    let one = match command {
        AuthorisationCommand::Create { id, order, lines, node, until, request } => {
            let authorisation = ReturnAuthorisation {
                authorisation_id: id,
                order_id: order,
                lines: lines.iter().map(|line| authorised_line(line)).collect::<Result<_, _>>()?,
                node,
                valid_until: until,
                ..ReturnAuthorisation::default()
            };
            let message = AuthoriseReturnRequest { request_id: request.id(), authorisation: Some(authorisation) };
            call!(asking, RefundServiceClient, authorise_return, message)?.authorisation
        }
        AuthorisationCommand::Cancel { id, request } => {
            let message = CancelReturnAuthorisationRequest { request_id: request.id(), authorisation_id: id };
            call!(asking, RefundServiceClient, cancel_return_authorisation, message)?.authorisation
        }
        AuthorisationCommand::Get { id } => {
            let message = GetReturnAuthorisationRequest { authorisation_id: id };
            call!(asking, RefundServiceClient, get_return_authorisation, message)?.authorisation
        }
        AuthorisationCommand::List { state, order, limit } => {
            let state = number::<ReturnAuthorisationState>(&state, STATE, ReturnAuthorisationState::from_str_name)?;
            let all = gather(limit, async |page_size, page_token| {
                let request = ListReturnAuthorisationsRequest { page_size, page_token, state, order_id: order.clone() };
                let response = call!(asking, RefundServiceClient, list_return_authorisations, request)?;
                Ok((response.authorisations, response.next_page_token))
            })
            .await?;
            print(asking.output, &authorisations_table(&all), &all.iter().map(authorisation_json).collect());
            return Ok(());
        }
    };
    let one = one.unwrap_or_default();
    print(asking.output, &authorisations_table(std::slice::from_ref(&one)), &authorisation_json(&one));
    Ok(())
}

fn authorisations_table(all: &[ReturnAuthorisation]) -> Table {
    let mut table = Table::new(&["authorisation", "order", "state", "lines", "node", "until"]);
    for one in all {
        let lines = one.lines.iter().map(|line| format!("{}: {} of {}", line.line, line.received, line.quantity));
        table.push(vec![
            one.authorisation_id.clone(),
            one.order_id.clone(),
            word(one.state().as_str_name(), STATE),
            lines.collect::<Vec<_>>().join(", "),
            one.node.clone(),
            one.valid_until.clone(),
        ]);
    }
    table
}

fn authorisation_json(one: &ReturnAuthorisation) -> Value {
    json!({
        "authorisation_id": one.authorisation_id,
        "order_id": one.order_id,
        "state": word(one.state().as_str_name(), STATE),
        "node": one.node,
        "valid_until": one.valid_until,
        "created_time_ms": one.created_time_ms,
        "closed_time_ms": one.closed_time_ms,
        "lines": one.lines.iter().map(|line| json!({
            "line": line.line,
            "quantity": line.quantity,
            "received": line.received,
        })).collect::<Vec<_>>(),
    })
}

pub(super) async fn run_exception(asking: &Asking, command: ExceptionCommand) -> Result<(), CliError> {
    match command {
        ExceptionCommand::List { code, node, role, all, limit } => {
            let code = number::<ExceptionCode>(&code, CODE, ExceptionCode::from_str_name)?;
            let mut forgotten = 0;
            let list = gather(limit, async |page_size, page_token| {
                let request = ListExceptionsRequest {
                    page_size,
                    page_token,
                    code,
                    node: node.clone(),
                    include_resolved: all,
                    owner_role: role.clone(),
                };
                let response = call!(asking, ExceptionServiceClient, list_exceptions, request)?;
                forgotten = response.forgotten;
                Ok((response.exceptions, response.next_page_token))
            })
            .await?;
            if forgotten > 0 {
                hint!("note: {forgotten} open exceptions are no longer kept here: look at the nodes");
            }
            print(asking.output, &exceptions_table(&list), &list.iter().map(exception_json).collect());
        }
        ExceptionCommand::Resolve { number, resolution, request } => {
            let message = ResolveExceptionRequest { request_id: request.id(), exception_number: number, resolution };
            let response = call!(asking, ExceptionServiceClient, resolve_exception, message)?;
            let one = response.exception.unwrap_or_default();
            print(asking.output, &exceptions_table(std::slice::from_ref(&one)), &exception_json(&one));
        }
        ExceptionCommand::Reopen { number, reason, request } => {
            let message = ReopenExceptionRequest { request_id: request.id(), exception_number: number, reason };
            let response = call!(asking, ExceptionServiceClient, reopen_exception, message)?;
            let one = response.exception.unwrap_or_default();
            print(asking.output, &exceptions_table(std::slice::from_ref(&one)), &exception_json(&one));
        }
    }
    Ok(())
}

fn exceptions_table(list: &[NetworkException]) -> Table {
    let mut table = Table::new(&["number", "code", "severity", "owner", "node", "about", "what", "closed by"]);
    for one in list {
        let item = one.stock_key.as_ref().map_or_else(String::new, stock_key_text);
        let about = [one.document_kind.as_str(), one.document_id.as_str(), item.as_str()];
        let about: Vec<&str> = about.into_iter().filter(|part| !part.is_empty()).collect();
        let open = one.resolved_time_ms == 0;
        table.push(vec![
            one.exception_number.to_string(),
            one.code_name.clone(),
            one.severity.clone(),
            one.owner_role.clone(),
            one.node.clone(),
            about.join(" "),
            one.description.clone(),
            if open { one.closed_by.clone() } else { format!("closed: {}", one.resolution) },
        ]);
    }
    table
}

fn exception_json(one: &NetworkException) -> Value {
    json!({
        "exception_number": one.exception_number,
        "code": one.code_name,
        "severity": one.severity,
        "owner_role": one.owner_role,
        "closed_by": one.closed_by,
        "node": one.node,
        "node_exception_id": one.node_exception_id,
        "document_kind": one.document_kind,
        "document_id": one.document_id,
        "line": one.line,
        "stock_key": one.stock_key.as_ref().map(stock_key),
        "quantity": one.quantity,
        "description": one.description,
        "raised_time_ms": one.raised_time_ms,
        "resolved_time_ms": one.resolved_time_ms,
        "resolution": one.resolution,
    })
}
