//! `customer`: customers' data.

use serde_json::{Value, json};
use stockmesh_proto::desk::v1::customer_service_client::CustomerServiceClient;
use stockmesh_proto::desk::v1::{
    Customer, CustomerDetails, EraseCustomerRequest, EraseCustomerResponse, FindCustomersRequest, GetCustomerRequest,
    MergeCustomersRequest, PostalAddress, SetCustomerRequest,
};
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::{Cluster, ask, hint};
use stockmesh_types::Country;

use super::client::Failure;

/// Commands for customers
#[derive(clap::Subcommand, Clone, Debug)]
pub(super) enum CustomerCommand {
    /// One customer
    Show {
        /// Reference
        id: String,
    },
    /// Find customers by reference, name, e-mail address or phone number
    Find {
        /// Name, e-mail, phone or number of the customer
        query: String,
    },
    /// Replace the data of a customer
    ///
    /// Open orders keep their address if the postal code or the country changes, unless a carrier refused their parcel. The order's page changes the
    /// address of one order.
    Set(SetArgs),
    /// Merge two references that are the same person; each order keeps its address
    Merge {
        /// Reference to keep, with its details
        id: String,
        /// Reference that becomes an alias
        merged: String,
    },
    /// Erase a customer for good, even from backups that are restored later; refused while open orders need their address
    Erase {
        /// Reference
        id: String,
    },
}

/// A customer's details
#[derive(clap::Args, Clone, Debug)]
pub(super) struct SetArgs {
    /// Reference
    id: String,
    /// Name
    #[arg(long, default_value = "")]
    name: String,
    /// E-mail address
    #[arg(long, default_value = "")]
    email: String,
    /// Phone number
    #[arg(long, default_value = "")]
    phone: String,
    /// Street and number; repeat for more lines
    #[arg(long = "street", value_name = "LINE")]
    lines: Vec<String>,
    /// City
    #[arg(long, default_value = "")]
    city: String,
    /// Postal code
    #[arg(long, default_value = "")]
    postal_code: String,
    /// Region
    #[arg(long, default_value = "")]
    region: String,
    /// Country, by its code or name
    #[arg(long, value_parser = country_of)]
    country: Option<String>,
}

fn country_of(text: &str) -> Result<String, String> {
    Country::entered(text).map(|country| country.code().to_owned()).map_err(|reject| reject.message)
}

fn value(customer: &Customer) -> Value {
    let details = customer.details.clone().unwrap_or_default();
    let address = details.address.map(|of| {
        json!({
            "lines": of.lines, "city": of.city, "postal_code": of.postal_code, "region": of.region,
            "country_code": of.country_code,
        })
    });
    json!({
        "customer_id": customer.customer_id, "name": details.name, "email": details.email, "phone": details.phone,
        "address": address, "merged": customer.merged,
    })
}

fn show(output: OutputFormat, customers: &[Customer]) {
    let mut table = Table::new(&["customer", "name", "e-mail", "phone", "city"]);
    for customer in customers {
        let CustomerDetails { name, email, phone, address } = customer.details.clone().unwrap_or_default();
        table.push(vec![customer.customer_id.clone(), name, email, phone, address.unwrap_or_default().city]);
    }
    print(output, &table, &customers.iter().map(value).collect());
}

pub(super) async fn call(cluster: &Cluster, command: CustomerCommand, output: OutputFormat) -> Result<(), Failure> {
    let customer = match command {
        CustomerCommand::Show { id } => {
            let request = GetCustomerRequest { customer_id: id };
            ask!(cluster, CustomerServiceClient, get_customer, request)?.customer
        }
        CustomerCommand::Find { query } => {
            let request = FindCustomersRequest { query };
            show(output, &ask!(cluster, CustomerServiceClient, find_customers, request)?.customers);
            return Ok(());
        }
        CustomerCommand::Set(args) => {
            let SetArgs { id, name, email, phone, lines, city, postal_code, region, country } = args;
            let address = PostalAddress { lines, city, postal_code, region, country_code: country.unwrap_or_default() };
            let address = (address != PostalAddress::default()).then_some(address);
            let details = Some(CustomerDetails { name, email, phone, address });
            let request = SetCustomerRequest { customer_id: id, details, expected_version: 0 };
            ask!(cluster, CustomerServiceClient, set_customer, request)?.customer
        }
        CustomerCommand::Merge { id, merged } => {
            let request = MergeCustomersRequest { customer_id: id, merged_id: merged };
            ask!(cluster, CustomerServiceClient, merge_customers, request)?.customer
        }
        CustomerCommand::Erase { id } => {
            let request = EraseCustomerRequest { customer_id: id };
            let EraseCustomerResponse { erased, unconfirmed } =
                ask!(cluster, CustomerServiceClient, erase_customer, request)?;
            let table = erased.iter().fold(Table::new(&["erased"]), |table, id| table.row(vec![id.clone()]));
            print(output, &table, &json!({ "erased": erased, "unconfirmed": unconfirmed }));
            if unconfirmed {
                hint!("the copy of the desk does not have this yet: repeat it when the copy follows again");
            }
            return Ok(());
        }
    };
    show(output, customer.as_slice());
    Ok(())
}
