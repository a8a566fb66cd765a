//! Bid prices from a table. All prices are checked before any is set.

use std::collections::BTreeMap;
use std::path::Path;

use stockmesh_proto::coordinator::v1::network_data_service_client::NetworkDataServiceClient;
use stockmesh_proto::coordinator::v1::{BidPrice, NetworkDataProblem, SetBidPricesRequest};
use stockmesh_service::files::{self, FileError};
use stockmesh_tables::{Columns, Fault, Faults, Row};

use super::network::AT_ONCE;
use super::order_file::key;
use super::{Asking, CliError, call};

const FILE: Columns =
    Columns { needed: &["item", "node", "price_minor"], optional: &[], numbers: &["price_minor"], dates: &[] };

/// A price with its line number.
type Priced = (u64, BidPrice);

/// Reads a row. Each pair of item and node may appear once.
fn price(row: &Row<'_>, seen: &mut BTreeMap<(String, String), u64>) -> Priced {
    let (item, node) = (row.must("item", row.code("item")), row.must("node", row.node("node")));
    if let Some(before) = seen.insert((item.clone(), node.clone()), row.line()).filter(|_| !item.is_empty()) {
        row.wrong("", format!("the price of {item} at {node} stands in line {before} as well"));
    }
    let price_minor = row.must("price_minor", row.whole("price_minor"));
    (row.line(), BidPrice { stock_key: Some(key(&item)), node, price_minor })
}

/// Maps a problem in a request to its line in the file: `prices[3].stock_key.item` means the item of the fourth price.
fn fault(prices: &[Priced], problem: NetworkDataProblem) -> Fault {
    let NetworkDataProblem { field, reason, message } = problem;
    let place = field.strip_prefix("prices[").and_then(|rest| rest.split_once(']'));
    let line = place.and_then(|(n, _)| prices.get(n.parse::<usize>().ok()?)).map_or(0, |(line, _)| *line);
    let column = match place.map_or("", |(_, of)| of) {
        ".node" => "node",
        ".price_minor" => "price_minor",
        _ => "item",
    };
    Fault { line, column: column.to_owned(), message: format!("{message} [{reason}]") }
}

/// Reads a file's prices, and returns them if the service finds no problem.
pub(super) async fn read(asking: &Asking, path: &Path, needs_rows: bool) -> Result<Vec<BidPrice>, CliError> {
    let mut seen = BTreeMap::new();
    let prices = files::rows(path, &FILE, |row| price(row, &mut seen))?;
    if prices.is_empty() && needs_rows {
        let why = "it has no rows, and would take all prices away: --allow-empty does that";
        return Err(FileError::wrong(path, why).into());
    }
    let mut faults = Vec::new();
    for some in prices.chunks(AT_ONCE) {
        // Without a request id: a service that does not know of checks refuses it.
        let request = SetBidPricesRequest {
            prices: some.iter().map(|(_, price)| price.clone()).collect(),
            validate_only: true,
            ..SetBidPricesRequest::default()
        };
        let problems = call!(asking, NetworkDataServiceClient, set_bid_prices, request)?.problems;
        faults.extend(problems.into_iter().map(|problem| fault(some, problem)));
    }
    if !faults.is_empty() {
        return Err(FileError::wrong(path, Faults(faults)).into());
    }
    Ok(prices.into_iter().map(|(_, price)| price).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prices_are_the_same_however_they_were_saved() {
        let read = |file: Vec<u8>| {
            let mut seen = BTreeMap::new();
            let table = FILE.read(file).map_err(|faults| faults.to_string())?;
            let prices = table.rows(|row| price(row, &mut seen).1).map_err(|faults| faults.to_string())?;
            Ok::<_, String>(prices)
        };
        let sample = "item,node,price_minor\nMUG-1,dc-1,1200\n00451,DC-1,-35\nMUG-1,store-1,7\n";
        assert_eq!(read(sample.into()).unwrap()[1].price_minor, -35);
        assert!(stockmesh_tables::again::hold(sample, &FILE, read) > 100);
        let twice = read("item,node,price_minor\nA,dc-1,1\nA,DC-1,2\n".into()).unwrap_err();
        assert_eq!(twice, "line 3: the price of A at dc-1 stands in line 2 as well");
    }

    #[test]
    fn what_the_service_refuses_stands_on_its_line() {
        let prices = [(2, BidPrice::default()), (7, BidPrice::default())];
        for (field, told) in [
            ("prices[1].node", "line 7, node: no [WHY]"),
            ("prices[0].stock_key.item", "line 2, item: no [WHY]"),
            ("prices[0].stock_key", "line 2, item: no [WHY]"),
            ("prices[1].price_minor", "line 7, price_minor: no [WHY]"),
        ] {
            let problem = NetworkDataProblem { field: field.into(), reason: "WHY".into(), message: "no".into() };
            assert_eq!(fault(&prices, problem).to_string(), told);
        }
    }
}
