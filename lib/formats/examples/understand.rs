//! `understand [OPTION=VALUE…] FILE…` prints the documents that this package finds in each file, or why the file is refused. Exit status 1: a file
//! was refused.
//!
//! Options are `--default-currency` (else EUR), `--dates`, and the columns of a bank's table: `--date=Day --amount=Sum --text=Words`.

use std::process::ExitCode;

use stockmesh_formats::kept::{BankTable, Kept};
use stockmesh_formats::{Options, read_with};
use stockmesh_tables::{Faults, typed};
use stockmesh_types::Currency;

fn options(args: &[String]) -> Result<Options, String> {
    let (mut options, mut columns) = (Options::default(), Vec::new());
    options.currency = Currency::new("EUR").ok();
    for arg in args {
        match arg.trim_start_matches('-').split_once('=').ok_or_else(|| format!("{arg} has no value"))? {
            ("default-currency", code) => {
                options.currency = Some(Currency::entered(code).map_err(|reject| reject.message)?)
            }
            ("dates", order) => options.dates = Some(typed::date_order(order)?),
            column => columns.push(column),
        }
    }
    if !columns.is_empty() {
        options.table = Some(("this bank".to_owned(), BankTable::of(columns)?));
    }
    Ok(options)
}

fn main() -> ExitCode {
    let mut code = ExitCode::SUCCESS;
    let (args, names): (Vec<String>, Vec<String>) = std::env::args().skip(1).partition(|arg| arg.starts_with("--"));
    for name in &names {
        if names.len() > 1 {
            println!("{name}");
        }
        let read = std::fs::read(name).map_err(|error| error.to_string());
        let understood = read.and_then(|bytes| {
            read_with(bytes, &Kept::default(), &options(&args)?).map_err(|unread| Faults::from(unread).to_string())
        });
        match understood {
            Ok(understood) => {
                println!("{}\n{:#?}", understood.format, understood.content);
                understood.notes.iter().for_each(|note| eprintln!("note: {note}"));
            }
            Err(why) => {
                println!("refused: {why}");
                code = ExitCode::FAILURE;
            }
        }
    }
    code
}
