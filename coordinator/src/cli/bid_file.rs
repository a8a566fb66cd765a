//! `bid-price import`: sets the bid prices of a table.

use std::path::PathBuf;

use stockmesh_imports::pipeline::{Booking, Import, Importer, Plan, TableFlags, element_of};
use stockmesh_proto::coordinator::v1::network_data_service_client::NetworkDataServiceClient;
use stockmesh_proto::coordinator::v1::{BidPrice, NetworkDataProblem, SetBidPricesRequest};
use stockmesh_service::files::FileError;
use stockmesh_service::request::new_request_id;
use stockmesh_sheets::{Options, Sheet};
use stockmesh_tables::{Fault, Faults, Field, Opened, Schema};

use super::order_file::key;
use super::{Asking, CliError, call};

const FIELDS: &[Field] = &[
    Field::text("item", "").required(),
    Field::text("node", "").required(),
    Field::number("price_minor", "").required(),
];
/// Prices per request.
const AT_ONCE: usize = 5_000;

#[derive(clap::Args, Debug)]
pub(super) struct ImportArgs {
    /// The file
    file: PathBuf,
    /// List all problems in the file, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Remove all prices that are not in the file
    #[arg(long, conflicts_with = "skip_bad_rows")]
    replace: bool,
    /// With --replace, accept a file without rows, which removes all prices
    #[arg(long, requires = "replace")]
    allow_empty: bool,
    #[command(flatten)]
    table: TableFlags,
}

/// The requests that set prices, without their ids. Only the first one replaces; it may be empty, and then takes all prices away.
pub(super) fn requests(prices: &[BidPrice], replace: bool) -> impl Iterator<Item = SetBidPricesRequest> {
    let parts = prices.chunks(AT_ONCE).chain((replace && prices.is_empty()).then_some(prices)).enumerate();
    parts.map(move |(at, part)| SetBidPricesRequest {
        prices: part.to_vec(),
        replace: replace && at == 0,
        ..SetBidPricesRequest::default()
    })
}

fn read(opened: Opened, options: Options) -> Result<Sheet<BidPrice>, Faults> {
    let mut sheet = Sheet::read(Schema::new(FIELDS, &options.choices)?.read(opened)?, |row| {
        let (item, node) = (row.must("item", row.code("item")), row.must("node", row.node("node")));
        let price_minor = row.must("price_minor", row.whole("price_minor"));
        (format!("the price of {item} at {node}"), Some(BidPrice { stock_key: Some(key(&item)), node, price_minor }))
    });
    sheet.refuse_doubled();
    sheet.without_unread_columns()
}

struct Bids<'a> {
    asking: &'a Asking,
    replace: bool,
}

impl Importer for Bids<'_> {
    type Row = BidPrice;
    type Request = SetBidPricesRequest;
    const UNIT: &'static str = "prices";

    async fn check(&self, sheet: &Sheet<BidPrice>) -> Result<(Plan<SetBidPricesRequest>, Vec<Fault>), CliError> {
        let (prices, mut faults): (Vec<BidPrice>, _) =
            (sheet.rows.iter().map(|(_, price)| price.clone()).collect(), Vec::new());
        for (request, rows) in requests(&prices, false).zip(sheet.rows.chunks(AT_ONCE)) {
            let request = SetBidPricesRequest { validate_only: true, ..request };
            let problems = call!(self.asking, NetworkDataServiceClient, set_bid_prices, request)?.problems;
            for NetworkDataProblem { field, reason, message } in problems {
                let (at, below) = element_of(&field, "prices").unwrap_or((usize::MAX, ""));
                let column = if ["node", "price_minor"].contains(&below) { below } else { "item" };
                faults.push(sheet.fault(rows.get(at).map_or(0, |row| row.0), column, format!("{message} [{reason}]")));
            }
        }
        let steps = requests(&prices, self.replace).map(|request| vec![(request.prices.len(), request)]);
        Ok((Plan::new(steps.collect()), faults))
    }

    async fn book(&self, request: SetBidPricesRequest) -> Result<Booking, CliError> {
        let request = SetBidPricesRequest { request_id: new_request_id(), ..request };
        call!(self.asking, NetworkDataServiceClient, set_bid_prices, request)?;
        Ok(Booking::Done)
    }
}

pub(super) async fn import(asking: &Asking, args: &ImportArgs) -> Result<(), CliError> {
    let import = Import { path: &args.file, flags: &args.table, dry_run: args.dry_run, output: asking.output };
    let sheet = import.read(read)?;
    if sheet.matched.table.is_empty() && args.replace && !args.allow_empty {
        let why = "it has no rows, and would take all prices away: --allow-empty does that";
        return Err(FileError::wrong(&args.file, why).into());
    }
    import.run(&Bids { asking, replace: args.replace }, sheet).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prices_are_the_same_however_they_were_saved() {
        let prices = |file: Vec<u8>| {
            let sheet = read(Opened::read(file).unwrap(), Options::default()).map_err(|faults| faults.to_string())?;
            let prices: Vec<BidPrice> = sheet.rows.into_iter().map(|(_, price)| price).collect();
            if sheet.faults.is_empty() { Ok(prices) } else { Err(Faults(sheet.faults).to_string()) }
        };
        let sample = "item,node,price_minor\nMUG-1,dc-1,1200\n00451,DC-1,-35\nMUG-1,store-1,7\n";
        assert_eq!(prices(sample.into()).unwrap()[1].price_minor, -35);
        assert!(stockmesh_tables::again::hold_fields(sample, FIELDS, prices) > 100);
        let twice = prices("item,node,price_minor\nA,dc-1,1\nA,DC-1,2\n".into()).unwrap_err();
        assert!(twice.contains("line 3, item: the price of A at dc-1 stands in line 2 as well"), "{twice}");
        let unknown = prices("item,node,price_minor,colour\nA,dc-1,1,red\n".into()).unwrap_err();
        assert!(unknown.contains("columns that are not known: colour"), "{unknown}");
    }
}
