//! `account`: the verbs that read a password or a PIN.

use std::io::Read;

use serde_json::json;
use stockmesh_proto::desk::v1::account_service_client::AccountServiceClient;
use stockmesh_proto::desk::v1::{ChangeAccountRequest, CreateAccountRequest, GiveBadgeRequest, TakeBadgeRequest};
use stockmesh_service::output::{OutputFormat, Table, print};
use stockmesh_service::{Cluster, ask, hint};

use super::{Failure, VERBS};

/// Commands for accounts
#[derive(clap::Subcommand, Clone, Debug)]
pub(super) enum AccountCommand {
    /// Make an account for a person, whose password is read from standard input, or for a system, which gets a key
    Add {
        /// Name, as records of all services show it
        name: String,
        /// Role of the account: ROLE, ROLE@NODE, owner, shop, or shop@CHANNEL; may be repeated
        #[arg(long = "role", required = true, value_name = "ROLE")]
        roles: Vec<String>,
        /// A system: it has a key, and no password
        #[arg(long)]
        system: bool,
        /// A person who signs in by badge only: no password is read
        #[arg(long, conflicts_with = "system")]
        without_password: bool,
    },
    /// Give a site worker a badge or a new PIN; nodes learn of it within seconds
    ///
    /// The code of a new badge is shown only once: print it on the badge, as a barcode or for typing. Wrong PINs lock a badge at a site, first for
    /// minutes and eventually for hours. A new PIN unlocks it.
    Badge {
        /// Name of the account
        name: String,
        /// PIN, 4 to 12 digits [default: read from standard input]
        #[arg(long, value_name = "DIGITS")]
        pin: Option<String>,
        /// Code of a card that the person already has [default: a new, unguessable code]
        #[arg(long, default_value = "", hide_default_value = true)]
        code: String,
        /// Take the badge back
        #[arg(long, conflicts_with_all = ["pin", "code"])]
        take: bool,
    },
    /// Change roles or the password of an account, or close or reopen it; all its sessions end
    Change {
        /// Name
        name: String,
        /// Roles that replace the current roles
        #[arg(long = "role", value_name = "ROLE")]
        roles: Vec<String>,
        /// Read a new password from standard input
        #[arg(long)]
        password: bool,
        /// Close the account, so that nobody can sign in with it
        #[arg(long)]
        close: bool,
        /// Reopen a closed account, with its old key, password and badge. A change without any option does the same
        #[arg(long, conflicts_with_all = ["roles", "password", "close"])]
        reopen: bool,
    },
}

/// Reads a secret from one line of standard input, because other users of the machine can see a command line.
fn secret(what: &str) -> Result<String, Failure> {
    hint!("{what}, then Enter and Ctrl-D:");
    let mut text = String::new();
    let read = std::io::stdin().lock().take(1_024).read_to_string(&mut text);
    read.map_err(|error| Failure::Usage(format!("the {what} can't be read from standard input: {error}")))?;
    Ok(text.trim_end_matches(['\r', '\n']).to_owned())
}

pub(super) async fn call(cluster: &Cluster, command: AccountCommand, output: OutputFormat) -> Result<(), Failure> {
    match command {
        AccountCommand::Add { name, roles, system, without_password } => {
            let password = if system || without_password { String::new() } else { secret("password")? };
            let request = CreateAccountRequest { name, system, roles, password, without_password };
            let answer = ask!(cluster, AccountServiceClient, create_account, request)?;
            if system && output != OutputFormat::Json {
                hint!("its key, shown this once:");
            }
            let account = answer.account.unwrap_or_default();
            if !system {
                return VERBS.show("account", &account, output);
            }
            let table = Table::new(&["name", "key"]).row(vec![account.name.clone(), answer.key.clone()]);
            print(output, &table, &json!({ "account": account, "key": answer.key }));
        }
        AccountCommand::Change { name, roles, password: new, close, reopen: _ } => {
            let password = if new { secret("password")? } else { String::new() };
            let request = ChangeAccountRequest { name, roles, password, closed: close };
            let account = ask!(cluster, AccountServiceClient, change_account, request)?.account;
            VERBS.show("account", &account.unwrap_or_default(), output)?;
        }
        AccountCommand::Badge { name, take: true, .. } => {
            let request = TakeBadgeRequest { name: name.clone() };
            ask!(cluster, AccountServiceClient, take_badge, request)?;
            let table = Table::new(&["name", "badge"]).row(vec![name.clone(), "taken back".to_owned()]);
            print(output, &table, &json!({ "name": name, "taken": true }));
        }
        AccountCommand::Badge { name, pin, code, take: false } => {
            let pin = pin.map_or_else(|| secret("PIN"), Ok)?;
            let request = GiveBadgeRequest { name: name.clone(), pin, code };
            let code = ask!(cluster, AccountServiceClient, give_badge, request)?.code;
            let shown = if code.is_empty() { "as before, with the new PIN".to_owned() } else { code.clone() };
            let table = Table::new(&["name", "badge"]).row(vec![name.clone(), shown]);
            print(output, &table, &json!({ "name": name, "code": code }));
        }
    }
    Ok(())
}
