//! Tests of rate cards.

use stockmesh_proto::coordinator::v1::Zone;
use stockmesh_tables::Opened;
use stockmesh_types::Currency;

use super::rate_card;
use crate::routing::words::Names;

fn read(text: &str, old: &[Zone]) -> Result<Vec<Zone>, String> {
    let opened = Opened::read(text.as_bytes().to_vec()).unwrap();
    let card =
        rate_card::read(opened, Currency::new("GBP").unwrap(), "Next day").map_err(|faults| faults.to_string())?;
    Ok(rate_card::zones(card, old, &Zone { transit_days: 5, ..Zone::default() }))
}

fn told(zones: &[Zone]) -> Vec<String> {
    let names = Names::default();
    zones.iter().map(|zone| format!("{}. {}: {}", zone.title, names.reach(zone), names.rates(zone))).collect()
}

const BY_ZONE: &str = "DPD rates 2027\n\nWeight;Mainland;Highlands\nCountries;GB;GB\nPostcodes;;IV, HS\nTransit days;1;2-3\n\
                       0-500 g;3,50;6,00\n0,51 - 2 kg;4,20;7,50\nEach additional kg;0,60;\nPrices exclude VAT;;\n";

#[test]
fn every_shape_gives_the_same_zones_with_the_narrower_first() {
    let cards = [
        BY_ZONE,
        "Service,Zone,Country,Postcodes,Days,From (kg),To (kg),Price (GBP),Extra kg\n\
         Next day,Mainland,United Kingdom,,1,0,0.5,£3.50,0.60\n,,,,,0.5,2,£4.20,\n\
         ,Highlands,UK,\"IV, HS\",3,0,0.5,6.00,\n,Highlands,UK,\"IV, HS\",3,0.501,2,7.50,\nEconomy,Mainland,UK,,3,0,30,2.00,\n",
        "Zone\tCountries\tPostcodes\tDays\tUp to 500g\t2 kg\t5 kg\tPer extra kg\n\
         Mainland\tGB\t\t1\t3.50\t4.20\t\t0.60\nHighlands\tGB\tiv; hs\t3\t6\t7.5\t-\t\n",
    ];
    let expected = [
        "Highlands. To postcodes IV or HS in the United Kingdom in 3 days: £6.00 up to 500 g, £7.50 up to 2 kg",
        "Mainland. To the United Kingdom on the next day: £3.50 up to 500 g, £4.20 up to 2 kg, £0.60 for each further kg",
    ];
    for card in cards {
        assert_eq!(read(card, &[]).map(|zones| told(&zones)), Ok(expected.map(str::to_owned).to_vec()), "{card}");
    }
}

#[test]
fn new_prices_keep_the_addresses_and_days_of_known_zones() {
    let old = read(BY_ZONE, &[]).unwrap();
    let new = read("Up to (g),Mainland,Ireland,highlands\n\"1,000\",4.00,9.00,8.00\n", &old).unwrap();
    let expected = [
        "Highlands. To postcodes IV or HS in the United Kingdom in 3 days: £8.00 up to 1 kg",
        "Mainland. To the United Kingdom on the next day: £4.00 up to 1 kg",
        "Ireland. To Ireland in 5 days: £9.00 up to 1 kg",
    ];
    assert_eq!(told(&new), expected);
}

#[test]
fn a_wrong_card_is_refused_with_its_row() {
    for (card, reason) in [
        ("From kg,To kg,Price\n0,2,3\n3,5,4\n", "line 3, Price: there is a gap: no price between 2 kg and 3 kg"),
        ("Weight,Price\n1-2 kg,3\n", "line 2, Price: there is a gap: no price between 0 g and 1 kg"),
        ("Weight,A,B\n1 kg,3,4\n2 kg,4,\n5 kg,5,6\n", "line 4, B: there is a gap: no price up to 2 kg"),
        ("Weight,Price\n0-2kg,3\n1-5kg,4\n", "line 3, Price: the weights from 1 kg overlap with those up to 2 kg"),
        ("Weight,Price\n2kg,3\n2kg,4\n", "line 3, Price: 2 kg is not above 2 kg"),
        ("Weight,Price\n2kg,4\n5kg,3.50\n", "line 3, Price: the price falls: 5 kg costs less than 2 kg"),
        ("Weight,Price\nup to 1kg,4\n2kg,3\n", "line 3, Price: the price falls"),
        ("Weight,Price\n2,4\n", "line 2, Weight: \"2\" has no unit"),
        ("Weight,Price\n2kg,4\nEach extra 500 g,1\n", "line 3, Weight"),
        ("Weight,Price\n2kg,€4\n", "line 2, Price"),
        ("Weight,Price,Currency\n2kg,4,EUR\n", "its prices are in EUR"),
        ("Country,Postcodes,2 kg\nIreland,SW1A,4\n", "line 2, Postcodes: \"SW1A\" does not begin a postcode"),
        ("Service,Weight,Price\nEconomy,2kg,4\n", "no row is of the service \"Next day\""),
        ("Name,Colour\nMug,Red\n", "no weights and prices were found"),
    ] {
        let refusal = read(card, &[]).expect_err(card);
        assert!(refusal.starts_with(reason), "{card}: {refusal}");
    }
}
