//! Client verbs. Each sends one request, with an id that makes a repeat safe, and prints the answer.
//!
//! Must not know: how arguments are read, how a node is reached.

use stockmesh_proto::common::v1 as common;
use stockmesh_proto::feed::v1 as feed;
use stockmesh_proto::node::v1::node_service_client::NodeServiceClient;
use stockmesh_proto::node::v1::*;
use stockmesh_proto::prices::set_taxes;
use stockmesh_service::line_amount::{LineAmounts, Per};
use stockmesh_service::program::{CallFlags, wait};
use stockmesh_service::{ask, hint};
use stockmesh_types::{Currency, Money};

use super::args::{ClientVerb, ReturnStep};
use super::client::Client;
use super::lines::{GoodsLine, rate_ppm, wire, wrong};
use super::listed;
use super::named::NamedUnits;
use super::outbound_args::SaleArgs;
use super::parcel::{lines_of_order, ship_lines};
use super::{Failure, VERBS};

impl ClientVerb {
    pub(crate) fn run(self, call: &CallFlags) -> Result<(), Failure> {
        wait(Box::pin(self.execute(call)))
    }

    async fn execute(self, call: &CallFlags) -> Result<(), Failure> {
        match self {
            Self::Receive { target, once, lines, currency, kind, reference, receipt_id, units } => {
                if lines.len() > 1 && (units.pack.is_some() || !units.groups().is_empty()) {
                    let message = "--pack, --lot, --bin and --serial are about one line: give one --line with them";
                    return Err(Failure::Usage(message.to_owned()));
                }
                let client = Client::new(target, call)?;
                let lines = client.find_lines(lines).await?;
                let line = |line: GoodsLine| -> Result<feed::ReceiptLine, Failure> {
                    let mut units = units.clone();
                    line.scan.fill(&mut units);
                    let amount = amount_of(&line, "cost")?;
                    let amounts = LineAmounts { currency, bare: Per::Line, output: client.output };
                    let minor =
                        amounts.total_minor(&line.stock_key.to_string(), line.quantity, amount).map_err(wrong)?;
                    let (quantity, entered) = units.quantity(line.quantity);
                    Ok(feed::ReceiptLine {
                        stock_key: wire(&line.stock_key),
                        quantity,
                        entered,
                        units: units.groups(),
                        condition: line.condition.into(),
                        cost: Some(common::Money { currency_code: currency.code().to_owned(), minor }),
                        ..Default::default()
                    })
                };
                let request = ReceiveStockRequest {
                    node: client.node().await?,
                    request_id: once.id(),
                    receipt_id,
                    kind: kind.wire(),
                    reference,
                    lines: lines.into_iter().map(line).collect::<Result<_, _>>()?,
                    ..Default::default()
                };
                let done = ask!(client.cluster, NodeServiceClient, receive_stock, request)?;
                client.levels("receipt_id", &done.receipt_id, &done.levels)?;
            }
            Self::Sell { target, once, sale, sale_id } => {
                let client = Client::new(target, call)?;
                let lines = sale_lines(&client, &sale).await?;
                let paid = paid(&lines, sale.currency);
                let request = SellAtCounterRequest {
                    node: client.node().await?,
                    request_id: once.id(),
                    sale_id,
                    currency_code: sale.currency.code().to_owned(),
                    lines,
                    tender: sale.tender.wire(),
                    sold_time_ms: 0,
                };
                let done = ask!(client.cluster, NodeServiceClient, sell_at_counter, request)?;
                client.sold(&done.sale_id, &done.levels, &paid)?;
            }
            Self::Ship { target, once, lines, substitute, order, units, carrier, tracking, shipment_id } => {
                let client = Client::new(target, call)?;
                let lines = match order {
                    Some(order) => lines_of_order(&client, &order).await?,
                    None => lines,
                };
                let request = ShipItemsRequest {
                    node: client.node().await?,
                    request_id: once.id(),
                    shipment_id,
                    lines: ship_lines(&client, lines, &substitute, &units).await?,
                    carrier,
                    tracking,
                };
                let done = ask!(client.cluster, NodeServiceClient, ship_items, request)?;
                VERBS.show("shipment", &done, client.output)?;
            }
            Self::Adjust { target, once, item, delta, reason, reference, mut units } => {
                let client = Client::new(target, call)?;
                let (item, scan) = client.find(item).await?;
                scan.fill(&mut units);
                let request = AdjustStockRequest {
                    node: client.node().await?,
                    request_id: once.id(),
                    stock_key: wire(&item),
                    delta: if units.pack.is_some() { delta.signum() } else { delta },
                    reason: reason.wire(),
                    reference,
                    entered: units.quantity(delta.abs()).1,
                    units: units.groups(),
                };
                let id = request.request_id.clone();
                let done = ask!(client.cluster, NodeServiceClient, adjust_stock, request)?;
                client.corrected("adjustment_id", &id, done.level.as_slice(), &done.exception_id)?;
            }
            Self::Return { step } => step.execute(call).await?,
            Self::Counter { step } => step.execute(call).await?,
            Self::Transfer { step } => step.execute(call).await?,
            Self::Work { step } => step.execute(call).await?,
            Self::Pickup { step } => step.execute(call).await?,
            Self::Kit { step } => step.execute(call).await?,
            Self::Refund { step } => step.execute(call).await?,
        }
        Ok(())
    }
}

impl ReturnStep {
    async fn execute(self, call: &CallFlags) -> Result<(), Failure> {
        match self {
            Self::Receive {
                target,
                once,
                item,
                quantity,
                order,
                line,
                sale,
                sale_node,
                shipment,
                shipment_node,
                return_id,
                authorisation,
                units,
            } => {
                let client = Client::new(target, call)?;
                let node = client.node().await?;
                let (item, scan) = client.find(item).await?;
                let quantity = scan.units(quantity);
                let sale_node = match (&sale, sale_node) {
                    (None, _) => String::new(),
                    (Some(_), named) => named.map_or_else(|| node.clone(), String::from),
                };
                let request = ReceiveReturnRequest {
                    node,
                    request_id: once.id(),
                    return_id,
                    authorisation_id: authorisation,
                    order_id: order.unwrap_or_default(),
                    line: line.unwrap_or_default(),
                    stock_key: wire(&item),
                    quantity,
                    sale_id: sale.unwrap_or_default(),
                    sale_node,
                    shipment_id: shipment.unwrap_or_default(),
                    shipment_node: shipment_node.map(String::from).unwrap_or_default(),
                    units: scan.name(*units).groups(quantity),
                    ..Default::default()
                };
                let done = ask!(client.cluster, NodeServiceClient, receive_return, request)?;
                if !done.exception_id.is_empty() {
                    hint!(
                        "other units than had left: they are not sold again until exception {} is closed",
                        done.exception_id
                    );
                }
                client.levels("return_id", &done.return_id, done.level.as_slice())?;
            }
        }
        Ok(())
    }
}

fn amount_of<'a>(line: &'a GoodsLine, what: &str) -> Result<&'a str, Failure> {
    let missing = || Failure::Usage(format!("the {what} of {} is missing: ITEM=QTY@AMOUNT/each", line.stock_key));
    line.amount.as_deref().ok_or_else(missing)
}

pub(super) struct Tax {
    jurisdiction: String,
    rate_ppm: u32,
    regime: common::TaxRegime,
    /// Prices include the tax.
    inside: bool,
}

impl Tax {
    pub(super) fn parse(text: &str, sales_tax: bool, inside: bool) -> Result<Self, Failure> {
        let (jurisdiction, rate) = text.split_once(':').ok_or_else(|| {
            Failure::Usage(format!("--tax {text:?} is not of the form JURISDICTION:RATE, like GB:20"))
        })?;
        let regime = if sales_tax { common::TaxRegime::SalesTax } else { common::TaxRegime::Vat };
        Ok(Self {
            jurisdiction: stockmesh_types::jurisdiction(jurisdiction),
            rate_ppm: rate_ppm(rate)?,
            regime,
            inside,
        })
    }
}

/// The lines of a typed sale: first the lines with unit prices, then the lines with line totals. Lines without a price get the list price.
pub(super) async fn sale_lines(client: &Client, sale: &SaleArgs) -> Result<Vec<feed::CounterSaleLine>, Failure> {
    let tax = sale.tax.as_deref().map(|text| Tax::parse(text, sale.sales_tax, sale.tax_included)).transpose()?;
    let mut units = sale.units.clone();
    let (items, lines) = (client.find_lines(sale.items.clone()).await?, client.find_lines(sale.lines.clone()).await?);
    let priced = items.iter().map(|line| (line, Per::Unit)).chain(lines.iter().map(|line| (line, Per::Line)));
    let line = |(line, bare): (&GoodsLine, Per)| {
        let Some(amount) = &line.amount else { return Ok(listed::without_price(line, &mut units)) };
        let amounts = LineAmounts { currency: sale.currency, bare, output: client.output };
        let minor = amounts.total_minor(&line.stock_key.to_string(), line.quantity, amount).map_err(wrong)?;
        sale_line(line, minor, tax.as_ref(), &mut units)
    };
    let lines = priced.map(line).collect::<Result<_, _>>()?;
    units.finish()?;
    listed::priced(client, lines, sale.currency).await
}

/// Formats the customer's total for a sale, tax included.
pub(super) fn paid(lines: &[feed::CounterSaleLine], currency: Currency) -> String {
    let of_line =
        |price: &common::LinePrice| price.sales_minor + price.taxes.iter().map(|tax| tax.tax_minor).sum::<i64>();
    let minor: i64 = lines.iter().filter_map(|line| line.price.as_ref()).map(of_line).sum();
    Money { currency, minor }.to_string()
}

fn sale_line(
    line: &GoodsLine,
    sales_minor: i64,
    tax: Option<&Tax>,
    units: &mut NamedUnits,
) -> Result<feed::CounterSaleLine, Failure> {
    let mut price = common::LinePrice { sales_minor, ..common::LinePrice::default() };
    if let Some(Tax { jurisdiction, rate_ppm, regime, inside }) = tax {
        let rate = common::TaxLine {
            jurisdiction: jurisdiction.clone(),
            regime: (*regime).into(),
            rate_ppm: *rate_ppm,
            ..common::TaxLine::default()
        };
        price.taxes_inside = *inside;
        set_taxes(&mut price, &[rate])?;
    }
    Ok(feed::CounterSaleLine {
        stock_key: wire(&line.stock_key),
        quantity: line.units(),
        price: Some(price),
        units: units.of_line(line),
        promotions: Vec::new(),
        bundle: String::new(),
    })
}
