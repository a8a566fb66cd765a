//! Commands for reports: statements, gross margin, age of inventory.

use clap::Subcommand;
use stockmesh_proto::finance::v1 as wire;
use stockmesh_proto::finance::v1::report_service_client::ReportServiceClient;
use stockmesh_service::output::OutputFormat;
use stockmesh_service::{Cluster, ask};

use super::client::{Failure, gather};
use super::desk::Listing;
use super::{show_reports as show, show_taxes};

/// Entity of a report, or all together
#[derive(clap::Args, Debug)]
pub(super) struct Whose {
    /// Only this legal entity [default: each, one after the other]
    #[arg(long, default_value = "")]
    entity: String,
    /// All entities together, in the group's currency; intercompany debts and earnings are eliminated
    #[arg(long, conflicts_with = "entity")]
    consolidated: bool,
}

/// Reports
#[derive(Subcommand, Debug)]
pub(super) enum ReportCommand {
    /// Income statement of calendar months: sales to profit, with every account
    IncomeStatement {
        /// First month (2026-01), or its first day
        #[arg(long, value_name = "MONTH")]
        from: String,
        /// Last month (2026-03), or its last day [default: the first month]
        #[arg(long, default_value = "", value_name = "MONTH")]
        to: String,
        #[command(flatten)]
        whose: Whose,
    },
    /// Balance sheet at the end of a calendar month; the years' results are shown separately
    BalanceSheet {
        /// Month (2026-03), or its last day
        #[arg(long, value_name = "MONTH")]
        as_of: String,
        #[command(flatten)]
        whose: Whose,
    },
    /// Trial balance at the end of a calendar month: each account's balance at the start of the year, and its movements since
    TrialBalance {
        /// Month (2026-03), or its last day
        #[arg(long, value_name = "MONTH")]
        as_of: String,
        #[command(flatten)]
        whose: Whose,
    },
    /// Gross margin by sales channel, node or item; its total is the gross profit of the income statement
    Margin {
        /// Grouping
        #[arg(long, value_enum, default_value_t = By::Channel)]
        by: By,
        /// First posting date (2026-01-01)
        #[arg(long, value_name = "DATE")]
        from: String,
        /// Last posting date
        #[arg(long, value_name = "DATE")]
        to: String,
        /// Only this legal entity
        #[arg(long, default_value = "")]
        entity: String,
        /// Number of keys to list, by highest sales; the rest are summed in one row
        #[arg(long, default_value_t = 100)]
        limit: i32,
    },
    /// Age of the current inventory by node or item, counted from the units' arrival at the node; its total equals the inventory accounts
    InventoryAgeing {
        /// Grouping
        #[arg(long, value_enum, default_value_t = AgeBy::Node)]
        by: AgeBy,
        /// Day that ages are counted to (2026-03-31) [default: today, UTC]
        #[arg(long, default_value = "", value_name = "DATE")]
        as_of: String,
        /// Only this legal entity
        #[arg(long, default_value = "")]
        entity: String,
        /// Number of keys to list, by highest value; the rest are summed in one row
        #[arg(long, default_value_t = 100)]
        limit: i32,
    },
    /// Taxes of calendar months by jurisdiction and rate: sales, returns, zero-rated and marketplace sales, input tax; and the amount owed, beside the
    /// tax accounts
    Tax {
        /// First month (2026-01), or its first day
        #[arg(long, value_name = "MONTH")]
        from: String,
        /// Last month (2026-03), or its last day [default: the first month]
        #[arg(long, default_value = "", value_name = "MONTH")]
        to: String,
        /// Only this legal entity
        #[arg(long, default_value = "")]
        entity: String,
    },
    /// People's decisions against the rules of the books: waivers, reopenings, everything that took a second person
    Overrides {
        /// First day (UTC) [default: from the beginning]
        #[arg(long, default_value = "", value_name = "DATE")]
        from: String,
        /// Last day (UTC) [default: until now]
        #[arg(long, default_value = "", value_name = "DATE")]
        to: String,
        /// Only this legal entity
        #[arg(long, default_value = "")]
        entity: String,
        #[command(flatten)]
        listing: Listing,
    },
}

/// Grouping of the gross margin
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(super) enum By {
    /// Sales channel
    Channel,
    /// Node
    Node,
    /// Item
    Item,
}

/// Grouping of the age of inventory
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(super) enum AgeBy {
    /// Node
    Node,
    /// Item
    Item,
}

/// Parses a month, given as such or by its first or last day.
pub(super) fn month_of(text: &str, first: bool, flag: &str) -> Result<String, Failure> {
    let Some((month, _)) = text.rsplit_once('-').filter(|_| text.len() == "2026-01-31".len()) else {
        return Ok(text.to_owned());
    };
    let named = stockmesh_finance_core::period::Period::parse(month);
    let bound = named.map(|named| if first { named.first_day() } else { named.last_day() });
    match bound {
        Ok(day) if day.to_string() == text => Ok(month.to_owned()),
        Ok(day) => {
            Err(Failure::Usage(format!("{flag} {text}: statements are of whole months: give {month}, or {day}")))
        }
        Err(reject) => Err(Failure::Usage(format!("{flag}: {}", reject.message))),
    }
}

pub(super) async fn call(cluster: &Cluster, command: ReportCommand, output: OutputFormat) -> Result<(), Failure> {
    match command {
        ReportCommand::IncomeStatement { from, to, whose: Whose { entity, consolidated } } => {
            let (from_period, to_period) = (month_of(&from, true, "--from")?, month_of(&to, false, "--to")?);
            let request = wire::GetIncomeStatementRequest { entity, from_period, to_period, consolidated };
            show::statements(
                output,
                &ask!(cluster, ReportServiceClient, get_income_statement, request)?.statements,
                false,
            );
        }
        ReportCommand::BalanceSheet { as_of, whose: Whose { entity, consolidated } } => {
            let as_of_period = month_of(&as_of, false, "--as-of")?;
            let request = wire::GetBalanceSheetRequest { entity, as_of_period, consolidated };
            show::statements(output, &ask!(cluster, ReportServiceClient, get_balance_sheet, request)?.statements, true);
        }
        ReportCommand::TrialBalance { as_of, whose: Whose { entity, consolidated } } => {
            let as_of_period = month_of(&as_of, false, "--as-of")?;
            let request = wire::GetPeriodBalancesRequest { entity, as_of_period, consolidated };
            show::period_balances(output, &ask!(cluster, ReportServiceClient, get_period_balances, request)?.balances);
        }
        ReportCommand::Margin { by, from, to, entity, limit } => {
            let by = match by {
                By::Channel => wire::MarginBy::Channel,
                By::Node => wire::MarginBy::Node,
                By::Item => wire::MarginBy::Item,
            };
            let request = wire::GetMarginRequest { entity, from_date: from, to_date: to, by: by.into(), limit };
            show::margins(output, &ask!(cluster, ReportServiceClient, get_margin, request)?.rows);
        }
        ReportCommand::InventoryAgeing { by, as_of, entity, limit } => {
            let by = match by {
                AgeBy::Node => wire::AgeingBy::Node,
                AgeBy::Item => wire::AgeingBy::Item,
            };
            let request = wire::GetInventoryAgeingRequest {
                entity,
                as_of_date: as_of,
                by: by.into(),
                limit,
                ..Default::default()
            };
            show::ageing(output, &ask!(cluster, ReportServiceClient, get_inventory_ageing, request)?.rows);
        }
        ReportCommand::Tax { from, to, entity } => {
            let (from_period, to_period) = (month_of(&from, true, "--from")?, month_of(&to, false, "--to")?);
            let request = wire::GetTaxReportRequest { entity, from_period, to_period };
            show_taxes::taxes(output, &ask!(cluster, ReportServiceClient, get_tax_report, request)?);
        }
        ReportCommand::Overrides { from, to, entity, listing } => {
            let request = wire::ListOverridesRequest {
                page_size: 0,
                page_token: String::new(),
                from_date: from,
                to_date: to,
                entity,
            };
            let (rows, next) = gather(listing.limit, listing.page_token, async |page_size, page_token| {
                let asked = wire::ListOverridesRequest { page_size, page_token, ..request.clone() };
                let page = ask!(cluster, ReportServiceClient, list_overrides, asked)?;
                Ok((page.overrides, page.next_page_token))
            })
            .await?;
            show_taxes::overrides(output, &rows, &next);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn months_may_be_written_as_their_bounds() {
        for (text, first, month) in [
            ("2026-02", true, Some("2026-02")),
            ("2026-02-01", true, Some("2026-02")),
            ("2026-02-28", false, Some("2026-02")),
            ("", false, Some("")),
            ("2026-02-28", true, None),
            ("2026-02-27", false, None),
            ("2026-13-01", true, None),
        ] {
            assert_eq!(month_of(text, first, "--from").ok().as_deref(), month, "{text:?}");
        }
    }
}
