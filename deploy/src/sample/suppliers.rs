//! The sample's suppliers, their price lists, and two open purchase orders.
//!
//! Must not know: customers.

use stockmesh_office_proto::v1::bank_account_service_client::BankAccountServiceClient;
use stockmesh_office_proto::v1::purchase_service_client::PurchaseServiceClient;
use stockmesh_office_proto::v1::supplier_service_client::SupplierServiceClient;
use stockmesh_office_proto::v1::{
    ApproveBankAccountRequest, CreateSupplierRequest, DecidePurchaseRequest, DecideSupplierChangeRequest,
    GetPurchaseRequest, PurchaseDraft, PurchaseLineEntry, PurchaseState, RequestBankAccountRequest,
    SavePurchaseRequest, SetSupplierItemsRequest, Supplier, SupplierItem, SupplierPrice, VerifyBankAccountRequest,
};
use stockmesh_proto::desk::v1::PostalAddress;
use stockmesh_proto::feed::v1::BankDetails;
use stockmesh_types::Reason;

use super::catalog::{Item, OWN_BRAND, Supply};
use super::company::WAREHOUSE;
use super::progress::unless_done;
use super::{CURRENCY, Shop};

const MILLS: &str = "example-mills";
const GARMENTS: &str = "sample-garments";
/// Id, name, town, and lead time in working days. The last three only send bills.
const SUPPLIERS: [(&str, &str, &str, u32); 5] = [
    (MILLS, "Example Mills Ltd", "Bradford", 5),
    (GARMENTS, "Sample Garments Ltd", "Leicester", 10),
    ("example-boxes", "Example Boxes Ltd", "Wakefield", 2),
    ("example-energy", "Example Energy plc", "London", 0),
    ("example-print", "Example Print Ltd", "Leeds", 3),
];

fn supplier_of(item: &Item) -> &'static str {
    if item.style.brand == OWN_BRAND { GARMENTS } else { MILLS }
}

/// Cheap items come in sixes, and ten dozen cost 5% less.
fn offer((number, item): (u32, &Item)) -> SupplierItem {
    let pack_units = if item.style.price < 4_000 { 6 } else { 2 };
    let price = |from_units, percent: i64| SupplierPrice {
        from_units,
        pack_price_minor: pack_units * (item.cost() * percent / 100),
        ..Default::default()
    };
    SupplierItem {
        item: item.sku.clone(),
        supplier_sku: number.to_string(),
        pack_units,
        is_preferred: true,
        prices: vec![price(1, 100), price(120, 95)],
        ..Default::default()
    }
}

pub(super) async fn onboard(shop: &Shop) -> anyhow::Result<()> {
    for (number, (id, name, city, lead_time_days)) in (1_u32..).zip(SUPPLIERS) {
        let items: Vec<_> =
            (number * 10_000..).zip(shop.items.iter().filter(|item| supplier_of(item) == id)).map(offer).collect();
        let lines = vec![format!("{number} Example Way")];
        let supplier = Some(Supplier {
            supplier_id: id.into(),
            name: name.into(),
            address: Some(PostalAddress { lines, city: city.into(), country_code: "GB".into(), ..Default::default() }),
            phone: format!("01632 96020{number}"),
            order_email: format!("orders@{id}.example"),
            currency_code: CURRENCY.into(),
            payment_days: 30,
            lead_time_days,
            minimum_order_minor: if items.is_empty() { 0 } else { 25_000 },
            ..Default::default()
        });
        let request = CreateSupplierRequest {
            request_id: shop.request_id(&format!("supplier {id}")),
            supplier,
            accept_similar: false,
        };
        let change_id = call!(shop.sam.desk, SupplierServiceClient, create_supplier, request)?.change_id;
        // A repeat names no change once it is approved.
        if !change_id.is_empty() {
            let request = DecideSupplierChangeRequest { change_id, approve: true };
            let decided = call!(shop.owner.desk, SupplierServiceClient, decide_supplier_change, request);
            unless_done(decided, Reason::SupplierChangeDecided)?;
        }
        let request = SetSupplierItemsRequest { supplier_id: id.into(), items, remove: Vec::new() };
        call!(shop.sam.desk, SupplierServiceClient, set_supplier_items, request)?;
        add_account(shop, id, name, number).await?;
    }
    Ok(())
}

/// Approves a made-up account, so that the supplier's bills can be paid.
async fn add_account(shop: &Shop, id: &str, holder: &str, number: u32) -> anyhow::Result<()> {
    let account = Some(BankDetails {
        holder: holder.into(),
        country_code: "GB".into(),
        bank_code: "000000".into(),
        account_number: format!("{number:08}"),
        ..Default::default()
    });
    let request = RequestBankAccountRequest {
        request_id: shop.request_id(&format!("account of {id}")),
        supplier_id: id.into(),
        account,
    };
    call!(shop.sam.desk, BankAccountServiceClient, request_bank_account, request)?;
    let request = ApproveBankAccountRequest { change_id: request.request_id };
    let approved = call!(shop.owner.desk, BankAccountServiceClient, approve_bank_account, request);
    unless_done(approved, Reason::SupplierChangeDecided)?;
    let request = VerifyBankAccountRequest { change_id: request.change_id, note: "By phone".into() };
    call!(shop.owner.desk, BankAccountServiceClient, verify_bank_account, request).map(drop)
}

/// Orders the scarcest items at their list prices, and waits until the coordinator expects them.
pub(super) async fn order(shop: &Shop) -> anyhow::Result<()> {
    let scarce = [Supply::Out, Supply::Low].map(|supply| shop.items_with(supply)).concat();
    for (id, days) in [(MILLS, 2), (GARMENTS, 12)] {
        let items = scarce.iter().filter(|item| supplier_of(item) == id).take(5);
        let draft = Some(PurchaseDraft {
            supplier_id: id.into(),
            node: WAREHOUSE.into(),
            expected_date: shop.in_days(days),
            lines: items
                .map(|item| PurchaseLineEntry { item: item.sku.clone(), quantity: 24, ..Default::default() })
                .collect(),
            ..Default::default()
        });
        let request = SavePurchaseRequest {
            request_id: shop.request_id(&format!("purchase from {id}")),
            draft,
            submit: true,
            ..Default::default()
        };
        let order = call!(shop.sam.desk, PurchaseServiceClient, save_purchase, request)?.purchase.unwrap_or_default();
        if order.state() == PurchaseState::Waiting {
            let (purchase_order_id, version) = (order.purchase_order_id.clone(), order.version);
            let request = DecidePurchaseRequest {
                request_id: shop.request_id(&format!("approval of purchase from {id}")),
                purchase_order_id,
                version,
                approve: true,
                ..Default::default()
            };
            call!(shop.owner.desk, PurchaseServiceClient, decide_purchase, request)?;
        }
        let request = GetPurchaseRequest { purchase_order_id: order.purchase_order_id };
        shop.progress
            .eventually(async || {
                let order =
                    call!(shop.sam.desk, PurchaseServiceClient, get_purchase, request)?.purchase.unwrap_or_default();
                anyhow::ensure!(order.is_placed, "the order to {id} does not reach the coordinator");
                Ok(())
            })
            .await?;
    }
    Ok(())
}
