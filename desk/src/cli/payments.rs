//! `payment`: payments of orders, and the commands to their provider.

use serde_json::json;
use stockmesh_proto::common::v1::Money;
use stockmesh_proto::convert::money_text;
use stockmesh_proto::desk::v1::payment_service_client::PaymentServiceClient;
use stockmesh_proto::desk::v1::{
    AddPaymentRequest, ApproveWaiverRequest, ClosePaymentProblemRequest, ConfirmPaymentCommandRequest,
    GetOrderMoneyRequest, ListPaymentCommandsRequest, ListPaymentProblemsRequest, ListPaymentsRequest,
    MakePaymentLinkRequest, OrderMoney, PayBackOverpaymentRequest, Payment, PaymentCommand, PaymentProblem,
    ReleasePaymentRequest, RepeatPaymentCommandRequest, WaivePaymentRequest,
};
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::{Cluster, ask, moment, say};
use stockmesh_tables::typed;
use stockmesh_types::Currency;

use super::client::{Failure, Page};

/// Commands for payments
#[derive(clap::Subcommand, Clone, Debug)]
pub(super) enum PaymentVerb {
    /// Add a payment to an order
    Add(AddArgs),
    /// The money of an order: authorised, captured, refunded, owed
    Show {
        /// Order
        order: String,
    },
    /// Payments, the latest first
    List {
        /// Commands that wait for the provider or for a person, the earliest first
        #[arg(long, conflicts_with = "problems")]
        waiting: bool,
        /// Open exceptions, by order
        #[arg(long)]
        problems: bool,
        #[command(flatten)]
        page: Page,
    },
    /// Release the amount that is authorised but not captured
    Release {
        /// Payment
        payment: String,
    },
    /// Retry a refused refund, or send a waiting command at once
    Repeat {
        /// Number of the command
        number: u64,
    },
    /// Confirm that a refund was paid by hand
    Confirm {
        /// Number of the command
        number: u64,
        /// Receipt or gift card
        #[arg(long, default_value = "")]
        reference: String,
    },
    /// Ask to waive an amount that the customer owes: a second person decides
    Waive {
        /// Id of the payment that represents the waiver, chosen by you
        payment: String,
        /// Order
        order: String,
        /// Reason
        #[arg(long)]
        reason: String,
        /// Amount in major units; if omitted, the whole amount owed
        #[arg(long)]
        amount: Option<String>,
        /// Currency of the amount
        #[arg(long, default_value = "GBP")]
        currency: String,
    },
    /// Approve a waiver, as the second person. `release` cancels a pending waiver
    ApproveWaiver {
        /// Payment
        payment: String,
    },
    /// Link to the customer's order page, where they pay the amount owed by card
    Link {
        /// Order
        order: String,
    },
    /// Refund an overpayment of an order
    PayBack {
        /// Order
        order: String,
    },
    /// Close an exception although its cause remains
    Close {
        /// Order
        order: String,
        /// Code of the exception: REFUND_NOT_PAID
        code: String,
        /// Payment or refund, as the exception names it
        #[arg(default_value = "")]
        about: String,
    },
}

/// A payment
#[derive(clap::Args, Clone, Debug)]
pub(super) struct AddArgs {
    /// Id of the payment, chosen by you
    payment: String,
    /// Order
    order: String,
    /// Amount in major units: 12.50
    amount: String,
    /// Currency of the amount
    #[arg(long, default_value = "GBP")]
    currency: String,
    /// card, gift-card, account, cash or terminal (card terminal of a site)
    #[arg(long, default_value = "card")]
    kind: String,
    /// The provider's reference of an existing authorisation (Stripe: pi_...), or the gift card's number
    #[arg(long, default_value = "")]
    reference: String,
    /// Card to authorise, as the provider names it (Stripe: pm_...)
    #[arg(long, default_value = "")]
    method: String,
    /// The provider's id of the customer (Stripe: cus_...), which allows authorisations to be renewed
    #[arg(long, default_value = "")]
    customer: String,
    /// Site whose till took cash, or a card by its terminal
    #[arg(long, default_value = "")]
    site: String,
}

fn show_payments(output: OutputFormat, payments: &[Payment], json: &serde_json::Value) {
    let mut table = Table::new(&["payment", "order", "kind", "state", "authorised", "captured", "refunded", "trouble"]);
    for payment in payments {
        let amount = |minor| money_text(minor, &payment.currency_code);
        table.push(vec![
            payment.payment_id.clone(),
            payment.order_id.clone(),
            payment.kind.clone(),
            payment.state.clone(),
            amount(payment.authorised_minor),
            amount(payment.captured_minor),
            amount(payment.refunded_minor),
            payment.trouble.clone(),
        ]);
    }
    print(output, &table, json);
}

fn show_commands(output: OutputFormat, commands: &[PaymentCommand], json: &serde_json::Value) {
    let mut table = Table::new(&["number", "order", "what", "amount", "for", "state", "sent", "next", "trouble"]);
    for command in commands {
        let amount = match command.amount_minor {
            0 => String::new(),
            minor => money_text(minor, &command.currency_code),
        };
        let next = if command.next_time_ms > 0 { moment::text(command.next_time_ms) } else { String::new() };
        table.push(vec![
            command.number.to_string(),
            command.order_id.clone(),
            command.kind.clone(),
            amount,
            command.cause.clone(),
            command.state.clone(),
            command.attempts.to_string(),
            next,
            command.trouble.clone(),
        ]);
    }
    print(output, &table, json);
}

fn show_problems(output: OutputFormat, problems: &[PaymentProblem], json: &serde_json::Value) {
    let mut table = Table::new(&["order", "exception", "about", "since", "for", "what"]);
    for problem in problems {
        table.push(vec![
            problem.order_id.clone(),
            problem.code.clone(),
            problem.about.clone(),
            moment::text(problem.raised_time_ms),
            problem.owner_role.clone(),
            problem.description.clone(),
        ]);
    }
    print(output, &table, json);
}

fn show_money(output: OutputFormat, money: &OrderMoney) {
    if output != OutputFormat::Table {
        show_payments(output, &money.payments, &json!(money));
        return;
    }
    let amount = |minor| money_text(minor, &money.currency_code);
    let owed = match money.owed_minor {
        0 => "nothing is owed".to_owned(),
        owed @ 1.. => format!("the customer owes {}", amount(owed)),
        owed => format!("{} are owed to the customer", amount(-owed)),
    };
    say!(
        "charged {}, credited {}, authorised {}, captured {}, refunded {}: {owed}",
        amount(money.charged_minor),
        amount(money.credited_minor),
        amount(money.authorised_minor),
        amount(money.captured_minor),
        amount(money.refunded_minor),
    );
    if money.awaited_minor > 0 {
        say!("{} of it are paid by exchanged goods, once their refund is granted", amount(money.awaited_minor));
    }
    if money.by_terms {
        say!("the desk has no payments of this order: captured and refunded follow from its terms and its refunds");
    }
    let none = json!(null);
    if !money.by_terms {
        show_payments(output, &money.payments, &none);
    }
    if !money.commands.is_empty() {
        show_commands(output, &money.commands, &none);
    }
    if !money.problems.is_empty() {
        show_problems(output, &money.problems, &none);
    }
}

async fn add(cluster: &Cluster, args: AddArgs) -> Result<Option<Payment>, Failure> {
    let AddArgs { payment, order, amount, currency, kind, reference, method, customer, site } = args;
    let currency = Currency::entered(&currency)?;
    let minor = typed::amount(&amount, currency).map_err(Failure::Usage)?;
    let request = AddPaymentRequest {
        payment_id: payment,
        order_id: order,
        kind,
        amount: Some(Money { currency_code: currency.code().to_owned(), minor }),
        reference,
        method,
        customer,
        site,
    };
    Ok(ask!(cluster, PaymentServiceClient, add_payment, request)?.payment)
}

async fn list(
    cluster: &Cluster,
    (waiting, problems): (bool, bool),
    Page { limit: page_size, page_token }: Page,
    output: OutputFormat,
) -> Result<(), Failure> {
    if waiting {
        let request = ListPaymentCommandsRequest { page_size, page_token };
        let answer = ask!(cluster, PaymentServiceClient, list_payment_commands, request)?;
        let json = json!({ "commands": answer.commands, "next_page_token": answer.next_page_token, "waiting": answer.waiting });
        show_commands(output, &answer.commands, &json);
    } else if problems {
        let request = ListPaymentProblemsRequest { page_size, page_token };
        let answer = ask!(cluster, PaymentServiceClient, list_payment_problems, request)?;
        let json = json!({ "problems": answer.problems, "next_page_token": answer.next_page_token });
        show_problems(output, &answer.problems, &json);
    } else {
        let request = ListPaymentsRequest { page_size, page_token };
        let answer = ask!(cluster, PaymentServiceClient, list_payments, request)?;
        let json = json!({ "payments": answer.payments, "next_page_token": answer.next_page_token });
        show_payments(output, &answer.payments, &json);
    }
    Ok(())
}

pub(super) async fn call(cluster: &Cluster, command: PaymentVerb, output: OutputFormat) -> Result<(), Failure> {
    match command {
        PaymentVerb::Add(args) => {
            let added = add(cluster, args).await?;
            show_payments(output, added.as_slice(), &json!(added));
        }
        PaymentVerb::Show { order } => {
            let request = GetOrderMoneyRequest { order_id: order };
            show_money(
                output,
                &ask!(cluster, PaymentServiceClient, get_order_money, request)?.money.unwrap_or_default(),
            );
        }
        PaymentVerb::List { waiting, problems, page } => list(cluster, (waiting, problems), page, output).await?,
        PaymentVerb::Release { payment } => {
            let request = ReleasePaymentRequest { payment_id: payment };
            let released = ask!(cluster, PaymentServiceClient, release_payment, request)?.payment;
            show_payments(output, released.as_slice(), &json!(released));
        }
        PaymentVerb::Repeat { number } => {
            let request = RepeatPaymentCommandRequest { number };
            let repeated = ask!(cluster, PaymentServiceClient, repeat_payment_command, request)?.command;
            show_commands(output, repeated.as_slice(), &json!(repeated));
        }
        PaymentVerb::Confirm { number, reference } => {
            let request = ConfirmPaymentCommandRequest { number, reference };
            let confirmed = ask!(cluster, PaymentServiceClient, confirm_payment_command, request)?.command;
            show_commands(output, confirmed.as_slice(), &json!(confirmed));
        }
        PaymentVerb::Waive { payment, order, reason, amount, currency } => {
            let currency = Currency::entered(&currency)?;
            let minor = amount.map(|amount| typed::amount(&amount, currency)).transpose().map_err(Failure::Usage)?;
            let (payment_id, order_id, amount_minor) = (payment, order, minor.unwrap_or_default());
            let request = WaivePaymentRequest { payment_id, order_id, amount_minor, reason };
            let waits = ask!(cluster, PaymentServiceClient, waive_payment, request)?.payment;
            show_payments(output, waits.as_slice(), &json!(waits));
        }
        PaymentVerb::ApproveWaiver { payment } => {
            let request = ApproveWaiverRequest { payment_id: payment };
            let waived = ask!(cluster, PaymentServiceClient, approve_waiver, request)?.payment;
            show_payments(output, waived.as_slice(), &json!(waived));
        }
        PaymentVerb::Link { order } => {
            let request = MakePaymentLinkRequest { order_id: order };
            let link = ask!(cluster, PaymentServiceClient, make_payment_link, request)?;
            let amount = money_text(link.amount_minor, &link.currency_code);
            let json =
                json!({ "url": link.url, "amount_minor": link.amount_minor, "currency_code": link.currency_code });
            print(output, &Table::new(&["to pay", "page"]).row(vec![amount, link.url]), &json);
        }
        PaymentVerb::PayBack { order } => {
            let request = PayBackOverpaymentRequest { order_id: order };
            let answer = ask!(cluster, PaymentServiceClient, pay_back_overpayment, request)?;
            if output == OutputFormat::Table {
                let money = answer.money.as_ref().map(|money| money.currency_code.as_str()).unwrap_or_default();
                say!("{} go back", money_text(answer.amount_minor, money));
            }
            show_money(output, &answer.money.unwrap_or_default());
        }
        PaymentVerb::Close { order, code, about } => {
            let request = ClosePaymentProblemRequest { order_id: order, code, about };
            ask!(cluster, PaymentServiceClient, close_payment_problem, request)?;
            print(output, &Table::new(&["closed"]).row(vec![request.order_id.clone()]), &json!({ "closed": true }));
        }
    }
    Ok(())
}
