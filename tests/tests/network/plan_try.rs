//! Tests `stockmesh-desk plan try`, which needs no network.

use std::io::Read;
use std::process::Command;

use stockmesh_types::BusinessDate;

#[test]
fn files_give_orders_forecasts_and_a_chart() {
    let dir = tempfile::tempdir().unwrap();
    let rows: Vec<String> = (0..40).map(|week| format!("A,x,{},7", BusinessDate::from_days(7 * week))).collect();
    let (sales, mut packed) = (format!("site,item,date,units\n{}", rows.join("\n")), Vec::new());
    flate2::read::GzEncoder::new(sales.as_bytes(), flate2::Compression::fast()).read_to_end(&mut packed).unwrap();
    std::fs::write(dir.path().join("sales.gz"), packed).unwrap();
    std::fs::write(dir.path().join("stock.csv"), "site,item,units\nA,x,3\n").unwrap();
    let run = |flags: &str| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_stockmesh-services"));
        command.args("service desk plan try --sales sales.gz --stock stock.csv".split(' ')).args(flags.split(' '));
        let output = command.current_dir(dir.path()).output().unwrap();
        (output.status.code(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
    };
    for (flags, code, text) in [
        ("--orders ./stock.csv", 2, "would be overwritten"),
        ("--orders o.csv --lost-sale-cost 1", 2, "--holding-cost-per-week"),
        ("--orders o.csv --today 2027-01-04", 2, "no sales in the year before"),
        ("--orders o.csv --forecasts f.csv --lead-days 0 --service-level 50%", 0, "1970-10-08"),
        ("--backtest 4 --lost-sale-cost 1 --holding-cost-per-week 0.2", 0, "Average stock in units"),
    ] {
        let (status, said) = run(flags);
        assert!(status == Some(code) && said.contains(text), "{flags}: {said}");
    }
    let read = |name: &str| std::fs::read_to_string(dir.path().join(name)).unwrap();
    assert_eq!(read("o.csv"), "site,item,units\nA,x,4\n");
    assert!(read("f.csv").contains("\nA,x,1970-10-08,7.000,"));
}
