//! `understand FILE…` prints the documents that this package finds in each file, or why the file is refused. Exit status 1: a file was refused.

use std::process::ExitCode;

use stockmesh_formats::kept::Kept;
use stockmesh_formats::understand;
use stockmesh_types::Currency;

fn main() -> ExitCode {
    let mut code = ExitCode::SUCCESS;
    let names: Vec<String> = std::env::args().skip(1).collect();
    for name in &names {
        if names.len() > 1 {
            println!("{name}");
        }
        let read = std::fs::read(name).map_err(|error| error.to_string());
        let understood = read.and_then(|bytes| {
            understand(bytes, &Kept::default(), Currency::new("EUR").ok()).map_err(|faults| faults.to_string())
        });
        match understood {
            Ok(understood) => println!("{}\n{:#?}", understood.format, understood.content),
            Err(why) => {
                println!("refused: {why}");
                code = ExitCode::FAILURE;
            }
        }
    }
    code
}
