//! Tests that a preview and its booking agree, for every importer that has a preview.
//!
//! Each file comes twice: with a fault that only the service can find, and without it.

use stockmesh_types::PrincipalKind;

use crate::desk::{Desk, Said, rows};
use crate::world::World;

const INVOICE: &str = include_str!("../../../lib/formats/samples/invoice-ubl.xml");
const PAYOUT: &str = include_str!("../../../lib/formats/samples/own-shopify-payments-payouts.csv");
const STATEMENT: &str = ":20:X\n:25:GB1\n:60F:C250601GBP0,\n:61:250602C10,NTRFNONREF\n:62F:C250602GBP10,\n";
const PURCHASE_ORDER: &str = "ISA*00**00**ZZ*SHOP*ZZ*WE*250601*1534*U*00401*1*0*P*>~GS*PO*SHOP*WE*20250601*1534*1*X*004010~ST*850*1~\
                              BEG*00*SA*P-1**{}~CUR*BY*GBP~N1*ST*Store*92*1~N4*Leeds**LS1 1AA*GB~PO1*1*5*EA*4.00**VN*MUG-1~SE*7*1~GE*1*1~IEA*1*1~";
const SHOP_ORDER: &str = "Name,Email,Financial Status,Fulfillment Status,Currency,Subtotal,Shipping,Taxes,Total,Discount Amount,Created at,\
                          Lineitem quantity,Lineitem name,Lineitem price,Lineitem sku,Shipping Country\n\
                          #1,{},paid,,GBP,10.00,0,0,10.00,0,2025-06-01 10:00:00 +0000,1,Mug,10.00,MUG-1,GB\n";
const MOVE_IN: &str = "name = \"old\"\ncurrency = \"GBP\"\ncountry = \"GB\"\n";

/// An importer. `{}` in its command or its file stands for `wrong`, and then for `right`.
struct Importer {
    /// Program and words. `FILE` is the file, and `FOLDER` its folder.
    command: &'static str,
    /// Name and content.
    file: (&'static str, String),
    wrong: &'static str,
    right: &'static str,
    /// Words of the refusal.
    cause: &'static str,
}

fn importers() -> Vec<Importer> {
    let of = |command, name, text: &str, [wrong, right, cause]: [&'static str; 3]| Importer {
        command,
        file: (name, text.to_owned()),
        wrong,
        right,
        cause,
    };
    let (item, date) = (["MUG-7", "MUG-1", "MUG-7"], ["20990601", "20250601", "ahead"]);
    let (bank, payout) = (["no:bank", "Main", "bank"], PAYOUT.replace("2026-12-", "2025-06-"));
    let account = ["Assets:Inventory", "Expenses:Other", "Assets:Inventory"];
    let purchase = "purchase_order,supplier,node,expected_date,item,units,cost\nPO-1,S-1,dc-1,2030-01-15,{},2,6.00\n";
    let bill = "Invoice no,Supplier,Invoice date,Due date,Outstanding\nS-1,acme,{},2025-07-20,480.00\n";
    vec![
        of("finance import FILE --entity ENTITY --supplier acme --account {}", "invoice.xml", INVOICE, account),
        of("finance import FILE --entity ENTITY --bank {}", "statement.sta", STATEMENT, bank),
        of("finance import FILE --entity {}", "payout.csv", &payout, ["nobody", "ENTITY", "has no books"]),
        of("desk import FILE", "order.edi", PURCHASE_ORDER, date),
        of("desk import FILE", "orders.csv", SHOP_ORDER, ["kim at home", "kim@example.com", "no e-mail address"]),
        of("desk price import FILE --currency GBP --reason list", "prices.csv", "item,price\n{},9.00\n", item),
        of("desk move-in FOLDER", "invoices.csv", bill, ["1871-06-20", "2025-06-20", "1871"]),
        of(
            "coordinator item import FILE",
            "items.csv",
            "item,description,weight_grams,kit_components\nSET,A set,9,{}:2\n",
            item,
        ),
        of("coordinator purchase import FILE", "purchases.csv", purchase, item),
        of("coordinator bid-price import FILE", "bids.csv", "item,node,price_minor\n{},dc-1,10\n", item),
        of(
            "coordinator network import FILE",
            "network.toml",
            "[[channel]]\nname = \"{}\"\n",
            ["No Name", "web", "No Name"],
        ),
        of("node import-stock FILE --currency GBP --name first", "stock.csv", "item,quantity,cost\n{},2,6.00\n", item),
    ]
}

impl Importer {
    async fn run(&self, world: &World, value: &str, books: bool) -> Said {
        let (name, text) = &self.file;
        let folder = world.network.dir().join(name.replace('.', "-"));
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::write(folder.join("move-in.toml"), MOVE_IN).unwrap();
        let file = folder.join(name);
        std::fs::write(&file, text.replace("{}", value)).unwrap();
        let mut words: Vec<&str> = self.command.split(' ').collect();
        for word in &mut words {
            *word = match if *word == "{}" { value } else { *word } {
                "FILE" => file.to_str().unwrap(),
                "FOLDER" => folder.to_str().unwrap(),
                "ENTITY" => world.network.layout().legal_entity.as_str(),
                other => other,
            };
        }
        let (program, desk) = (words.remove(0), Desk::of(world));
        match (program, books) {
            ("finance" | "desk", true) => words.push("--book"),
            ("coordinator" | "node", false) => words.push("--dry-run"),
            _ => {}
        }
        match program {
            "finance" => desk.try_finance(&words).await,
            "desk" => desk.try_office(&words).await,
            "coordinator" => desk.try_coordinator(&words).await,
            _ => desk.try_node("dc-1", &words).await,
        }
    }
}

/// States of the documents or orders that a command lists.
fn states(said: &Said) -> Vec<&str> {
    let listed = rows(&said.answer, "documents").iter().chain(rows(&said.answer, "orders"));
    listed.filter_map(|row| row["state"].as_str()).collect()
}

fn is_taken(said: &Said) -> bool {
    said.done && !states(said).contains(&"problem") && said.answer["is_right"] != false
}

#[tokio::test(flavor = "multi_thread")]
async fn a_preview_refuses_what_the_booking_refuses_and_changes_nothing() {
    let world = World::start_with_desk().await;
    world.master_data(&["MUG-1"]).await;
    // The node knows the item, and finance the legal entity.
    world.receive("dc-1", "MUG-1", 10, 100).await;
    world.settle().await;
    let statement = world.network.dir().join("for-auditor.sta");
    std::fs::write(&statement, STATEMENT).unwrap();
    let auditor = Desk::of(&world).joined_by(PrincipalKind::User, "audrey", "auditor");
    let entity = world.network.layout().legal_entity.as_str();
    let said = auditor.try_finance(&["import", statement.to_str().unwrap(), "--entity", entity]).await;
    assert!(is_taken(&said) && said.answer.to_string().contains("checks were not run"), "{said:?}");
    for importer in importers() {
        let Importer { command, wrong, right, cause, .. } = importer;
        for books in [false, true] {
            let said = importer.run(&world, wrong, books).await;
            let told = format!("{} {}", said.answer, said.complaint);
            assert!(!is_taken(&said) && told.contains(cause), "{command}, booking: {books}: {told}");
        }
        for books in [false, false, true] {
            let said = importer.run(&world, right, books).await;
            let is_new = !states(&said).contains(&"there already");
            assert!(is_taken(&said) && is_new, "{command}, booking: {books}: {said:?}");
        }
    }
    let errors = world.log_lines(&["ERROR"]);
    assert!(errors.is_empty(), "{errors:#?}");
}
