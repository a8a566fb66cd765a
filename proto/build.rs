//! Compiles the `.proto` files with protox (pure Rust: no protoc on the machine).

#[path = "build/files.rs"]
mod files;
#[path = "build/services.rs"]
mod services;

use std::path::{Path, PathBuf};

/// Messages of the desk that also define its JSON.
const JSON: &[&str] = &[
    "StoryUnits",
    "StoryLine",
    "StoryParcel",
    "StoryReturn",
    "StoryRefund",
    "StoryEvent",
    "OrderStory",
    "FoundOrder",
    "FindOrdersResponse",
    "LoggedAction",
    "Account",
    "Payment",
    "PaymentCommand",
    "PaymentProblem",
    "OrderMoney",
    "LateEvent",
    "PriceStep",
    "Price",
    "PriceDifference",
    "PriceFault",
    "ListedPrice",
    "PriceEvent",
    "ReportedOverride",
    "Webhook",
    "MessageText",
    "CustomerMessage",
    "Alert",
    "Parcel",
    "PartnerState",
    "PartnerFileLine",
    "PartnerFile",
    "ShippingOrder",
    "StockDifference",
    "NewGoods",
    "Exchange",
    "Shop",
    "ShopOrder",
    "OpenException",
];

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo:rerun-if-changed=stockmesh");
    println!("cargo:rerun-if-changed=build.rs");
    println!("cargo:rerun-if-changed=build");
    let mut files = Vec::new();
    files::protos(Path::new("stockmesh"), &mut files)?;
    let mut compiler = protox::Compiler::new(["."])?;
    compiler.include_imports(true).include_source_info(true).open_files(files)?;
    let out = PathBuf::from(std::env::var("OUT_DIR")?);
    // With the options of methods, which prost's own types leave out: the table of access is made of them.
    std::fs::write(out.join("stockmesh.fds"), compiler.encode_file_descriptor_set())?;
    let mut config = prost_build::Config::new();
    // Formatting takes longer than all else here.
    config.format(false);
    for message in JSON {
        config.type_attribute(format!(".stockmesh.desk.v1.{message}"), "#[derive(serde::Serialize)]");
    }
    // Finance's records hold bank accounts as they came.
    for message in ["BankDetails", "ApprovedBankAccount"] {
        let stored = "#[derive(serde::Serialize, serde::Deserialize)] #[serde(default)]";
        config.type_attribute(format!(".stockmesh.feed.v1.{message}"), stored);
    }
    config.bytes([
        ".stockmesh.feed.v1.FeedEntry.body",
        ".stockmesh.raft.v1.SendRequest.messages",
        ".stockmesh.raft.v1.SendSnapshotRequest.data",
    ]);
    config.service_generator(Box::new(services::Services::new("crate::streams::Messages")));
    config.compile_fds(compiler.file_descriptor_set())?;
    Ok(())
}
