//! The sample's warehouse: aisles of bins with a reserve, trolleys and boxes.
//!
//! Must not know: orders.

use stockmesh_proto::feed::v1::Bin;
use stockmesh_proto::node::v1::fulfillment_service_client::FulfillmentServiceClient;
use stockmesh_proto::node::v1::stock_service_client::StockServiceClient;
use stockmesh_proto::node::v1::{PutAwayStockRequest, SetBinsRequest, SetEquipmentRequest, ShippingBox, Trolley};

use super::company::{SITES, WAREHOUSE};
use super::{Shop, stock, stock_key};

const BINS_IN_AISLE: usize = 40;
const RESERVE_BINS: usize = 6;
/// Units that a pick bin holds. The rest is in the reserve.
const BIN_UNITS: i64 = 24;
/// Units in the pick bin of the item that needs a refill.
const LOW_UNITS: i64 = 2;
const AT_ONCE: usize = 32;

fn pick_bin(place: usize) -> Bin {
    let zone = char::from(b'A' + u8::try_from(place / BINS_IN_AISLE).unwrap_or(0)).to_string();
    let walk_order = u32::try_from(place).unwrap_or(0);
    Bin { bin: format!("{zone}-{:02}", place % BINS_IN_AISLE + 1), zone, accessible: false, walk_order }
}

fn reserve_bin(place: usize) -> Bin {
    Bin {
        bin: format!("R-{:02}", place % RESERVE_BINS + 1),
        zone: "reserve".into(),
        accessible: false,
        walk_order: 1_000,
    }
}

/// Sets the warehouse up, and puts its opening stock away. Most units of `low` stay in the reserve.
pub(super) async fn equip(shop: &Shop, low: &str) -> anyhow::Result<()> {
    let node = &shop.sam.nodes[WAREHOUSE];
    let bins: Vec<Bin> = (0..shop.items.len()).map(pick_bin).chain((0..RESERVE_BINS).map(reserve_bin)).collect();
    for (aisle, set) in bins.chunks(BINS_IN_AISLE).enumerate() {
        let request = SetBinsRequest {
            node: WAREHOUSE.into(),
            request_id: shop.request_id(&format!("aisle {aisle}")),
            set: set.to_vec(),
            removed: Vec::new(),
        };
        call!(node, StockServiceClient, set_bins, request)?;
    }

    let stock = stock::opening(shop, &SITES[0]);
    let mut moves = Vec::new();
    for (place, item) in shop.items.iter().enumerate() {
        let key = Some(stock_key(&item.sku));
        let units = stock.iter().find(|(held, _)| held.sku == item.sku).map_or(0, |(_, units)| *units);
        let at_hand = units.min(if item.sku == low { LOW_UNITS } else { BIN_UNITS });
        let shares = [(pick_bin(place), at_hand), (reserve_bin(place), units - at_hand)];
        moves.extend(shares.into_iter().filter(|(_, units)| *units > 0).map(|(bin, quantity)| PutAwayStockRequest {
            node: WAREHOUSE.into(),
            request_id: shop.request_id(&format!("{} to {}", item.sku, bin.bin)),
            stock_key: key.clone(),
            quantity,
            to_bin: bin.bin,
            ..Default::default()
        }));
    }
    let put_away =
        async |request: PutAwayStockRequest| call!(node, StockServiceClient, put_away_stock, request).map(drop);
    shop.progress.each("bins filled", AT_ONCE, moves, put_away).await?;

    let trolley = |name: &str| Trolley { name: name.into(), totes: 8, tote_litres: 35, tote_kg: 15 };
    let size = |(name, [length_mm, width_mm, height_mm], weight_grams): (&str, [u32; 3], u32)| ShippingBox {
        name: name.into(),
        length_mm,
        width_mm,
        height_mm,
        weight_grams,
    };
    let boxes = [("MAILER", [330, 240, 50], 30), ("MEDIUM", [400, 300, 150], 280), ("LARGE", [600, 400, 300], 650)];
    let request = SetEquipmentRequest {
        node: WAREHOUSE.into(),
        trolleys: ["T01", "T02", "T03", "T04"].map(trolley).into(),
        boxes: boxes.map(size).into(),
        ..Default::default()
    };
    call!(node, FulfillmentServiceClient, set_equipment, request).map(drop)
}
