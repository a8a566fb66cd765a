//! Measures the table against GeoNames' postal files in `STOCKMESH_DATA/postcodes`.
//!
//! Must not know: the table's format.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};

use stockmesh_places::{LocatedBy, check_postal_code, locate};

const SITES: usize = 15;
const NETWORKS: usize = 200;
const ORDERS: usize = 200;

/// A point on the unit sphere.
type Point = [f64; 3];

fn point(north: f64, east: f64) -> Point {
    let (north, east) = (north.to_radians(), east.to_radians());
    [north.cos() * east.cos(), north.cos() * east.sin(), north.sin()]
}

fn km(a: &Point, b: &Point) -> f64 {
    let (x, y, z) = (a[0] - b[0], a[1] - b[1], a[2] - b[2]);
    2.0 * 6371.0 * ((x * x + y * y + z * z).sqrt() / 2.0).asin()
}

struct Address {
    truly: Point,
    by_code: Point,
    with_town: Point,
}

/// The first row of each postal code, so that a rural code with many villages counts once.
fn addresses(file: &Path, country: &str) -> Vec<Address> {
    let mut addresses = BTreeMap::new();
    let mut unknown = 0;
    for line in BufReader::new(flate2::read::GzDecoder::new(std::fs::File::open(file).unwrap())).lines() {
        let line = line.unwrap();
        let row: Vec<&str> = line.split('\t').collect();
        addresses.entry(row[1].to_owned()).or_insert_with(|| {
            assert_eq!(check_postal_code(country, row[1]), Ok(()));
            let [by_code, with_town] = ["", row[2]].map(|town| locate(country, row[1], town).unwrap());
            unknown += usize::from(by_code.by != LocatedBy::PostalCode);
            let [by_code, with_town] =
                [by_code, with_town].map(|at| point(f64::from(at.latitude_e7) / 1e7, f64::from(at.longitude_e7) / 1e7));
            Address { truly: point(row[9].parse().unwrap(), row[10].parse().unwrap()), by_code, with_town }
        });
    }
    println!("{country}: {} codes, {unknown} unknown", addresses.len());
    addresses.into_values().collect()
}

type Position = fn(&Address) -> &Point;

fn median_error_km(addresses: &[Address], at: Position) -> f64 {
    let mut errors: Vec<f64> = addresses.iter().map(|address| km(&address.truly, at(address))).collect();
    errors.sort_by(f64::total_cmp);
    errors[errors.len() / 2]
}

/// The share of orders that get the truly nearest site, and the mean detour of all orders. Sites and customers are drawn from the addresses.
fn routing(addresses: &[Address], site_at: Position, customer_at: Position) -> String {
    let mut seed = 1_u64;
    let mut draw = || {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        &addresses[(seed >> 33) as usize % addresses.len()]
    };
    let (mut right, mut detours_km) = (0, 0.0);
    for _ in 0..NETWORKS {
        let sites: [&Address; SITES] = std::array::from_fn(|_| draw());
        for _ in 0..ORDERS {
            let customer = draw();
            let true_km_of_nearest = |site_at: Position, to: &Point| {
                let distances = sites.iter().map(|site| (km(site_at(site), to), site));
                km(&distances.min_by(|a, b| a.0.total_cmp(&b.0)).unwrap().1.truly, &customer.truly)
            };
            let chosen_km = true_km_of_nearest(site_at, customer_at(customer));
            let detour_km = chosen_km - true_km_of_nearest(|site| &site.truly, &customer.truly);
            right += u32::from(detour_km == 0.0);
            detours_km += detour_km;
        }
    }
    let orders = (NETWORKS * ORDERS) as f64;
    format!("{:.1} % nearest, {:.1} km further", f64::from(right) * 100.0 / orders, detours_km / orders)
}

#[test]
fn half_of_all_codes_are_located_within_25_km() {
    let beside = || Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../shared/data");
    let folder = std::env::var_os("STOCKMESH_DATA").map_or_else(beside, PathBuf::from).join("postcodes");
    if !folder.exists() {
        return eprintln!("left out: {} is not there (set STOCKMESH_DATA)", folder.display());
    }
    for country in ["GB", "IE", "DE", "NL", "US"] {
        let addresses = addresses(&folder.join(format!("{country}.txt.gz")), country);
        let inputs: [(&str, Position); 2] = [("code alone", |at| &at.by_code), ("with town", |at| &at.with_town)];
        for (input, customer_at) in inputs {
            let error_km = median_error_km(&addresses, customer_at);
            let exact = routing(&addresses, |site| &site.truly, customer_at);
            let located = routing(&addresses, |site| &site.with_town, customer_at);
            println!("  {input}: median error {error_km:.1} km; exact sites: {exact}; located sites: {located}");
            assert!(error_km <= 25.0, "{country}");
        }
    }
}
