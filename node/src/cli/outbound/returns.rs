//! Counter returns.

use super::*;
use crate::cli::return_args::CounterReturnArgs;

pub(super) async fn take_back(back: CounterReturnArgs, call: &CallFlags) -> Result<(), Failure> {
    let CounterReturnArgs {
        target,
        once,
        sale_id,
        sale_node,
        no_receipt,
        lines,
        pay,
        reason,
        kept,
        disposition,
        refund,
        currency,
        tender,
        cashier,
        return_id,
        mut units,
    } = back;
    let client = Client::new(target, call)?;
    let refund = match (refund, currency) {
        (Some(text), Some(currency)) => Some(money(&text, currency)?),
        _ => None,
    };
    let line = |line: GoodsLine| CounterReturnLine {
        stock_key: wire(&line.stock_key),
        quantity: line.units(),
        disposition: disposition.map_or(0, crate::cli::args::DispositionArg::wire),
        units: units.of_line(&line),
        sale_line: 0,
    };
    let lines = client.find_lines(lines).await?.into_iter().map(line).collect();
    units.finish()?;
    let tender = pay.unwrap_or(tender);
    let request = ReturnAtCounterRequest {
        node: client.node().await?,
        request_id: once.id(),
        return_id,
        sale_id: sale_id.unwrap_or_default(),
        sale_node: sale_node.map(String::from).unwrap_or_default(),
        lines,
        tender: if refund.is_some() || pay.is_some() { tender.wire() } else { 0 },
        refund,
        refund_due: pay.is_some(),
        without_receipt: no_receipt,
        kept,
        reason,
        cashier,
        ..ReturnAtCounterRequest::default()
    };
    let done = ask!(client.cluster, counter_service_client::CounterServiceClient, return_at_counter, request)?;
    if !done.exception_id.is_empty() {
        hint!("nobody could say whether the goods were sold: somebody looks at exception {}", done.exception_id);
    }
    let (mut amount, mut fee) = (String::new(), String::new());
    match done.refund {
        Some(refund) => {
            amount = convert::money_text(refund.amount_minor, &refund.currency_code);
            if refund.fee_minor > 0 {
                fee = format!("; {} are kept as a fee", convert::money_text(refund.fee_minor, &refund.currency_code));
            }
        }
        None if pay.is_some() => hint!("nothing is due for these goods"),
        None => {}
    }
    client.returned((&done.return_ids.join(","), &done.refund_id), &done.levels, (&amount, &fee))?;
    Ok(())
}
