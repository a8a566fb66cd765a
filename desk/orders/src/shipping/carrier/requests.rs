//! A consignment as EasyPost takes it: in ounces and inches, with its declaration.
//!
//! Must not know: HTTP.

use serde_json::{Value, json};
use stockmesh_desk_core::shipping::customs::{Declaration, DeclaredLine};
use stockmesh_proto::desk::v1::{CustomerDetails, PostalAddress};
use stockmesh_types::Currency;

use super::{CarrierError, Consignment, area_of};

/// Hundred-millionths of a gram in a tenth of an ounce.
const TENTH_OUNCE: i64 = 283_495_231;
/// Value of one tariff line up to which an export from the United States needs no filing, cents.
const US_EXEMPT_MINOR: i64 = 250_000;

fn decimal(scaled: i64, places: u32) -> Value {
    let unit = 10_i64.pow(places);
    let text = format!("{}.{:0width$}", scaled / unit, scaled % unit, width = places as usize);
    serde_json::from_str(&text).unwrap_or_default()
}

/// Weight in ounces with one decimal place, rounded up.
fn ounces(grams: i64) -> Value {
    decimal((grams.clamp(1, 1_000_000_000) * 100_000_000 + TENTH_OUNCE - 1) / TENTH_OUNCE, 1)
}

/// Length in inches with one decimal place, rounded up.
fn inches(mm: u32) -> Value {
    decimal((i64::from(mm) * 100 + 253) / 254, 1)
}

fn address(of: &CustomerDetails) -> Value {
    let CustomerDetails { name, email, phone, address } = of;
    let PostalAddress { lines, city, postal_code, region, country_code } = address.clone().unwrap_or_default();
    let (first, rest) =
        lines.split_first().map_or_else(Default::default, |(first, rest)| (first.clone(), rest.join(", ")));
    json!({
        "name": name, "street1": first, "street2": rest, "city": city, "state": region, "zip": postal_code,
        "country": country_code, "phone": phone, "email": email,
    })
}

fn customs_item(line: &DeclaredLine, currency_code: &str) -> Value {
    let DeclaredLine { item, quantity, value_minor, weight_grams } = line;
    let places = Currency::new(currency_code).map_or(2, |currency| currency.exponent());
    let mut value = json!({
        "description": item.description, "quantity": quantity, "weight": ounces(*weight_grams),
        "value": decimal(*value_minor, places), "currency": currency_code,
        "hs_tariff_number": item.customs_code, "origin_country": item.origin, "code": item.sku,
    });
    for (name, id) in [("manufacturer_product_id", &item.maker_number), ("standardized_product_id", &item.gtin)] {
        if !id.is_empty() {
            value[name] = json!(id);
        }
    }
    value
}

/// The exemption from filing that an export from the United States names.
fn exemption(parcel: &Consignment, declaration: &Declaration) -> Result<Option<&'static str>, CarrierError> {
    let (from, to) = if parcel.is_return { (&parcel.to, &parcel.from) } else { (&parcel.from, &parcel.to) };
    let of_code = |code: &str| -> i64 {
        declaration.lines.iter().filter(|line| line.item.customs_code == code).map(|line| line.value_minor).sum()
    };
    let is_small = declaration.lines.iter().all(|line| of_code(&line.item.customs_code) <= US_EXEMPT_MINOR);
    match (area_of(from).as_str(), area_of(to).as_str()) {
        ("US", "CA") => Ok(Some("NOEEI 30.36")),
        ("US", _) if is_small => Ok(Some("NOEEI 30.37(a)")),
        ("US", _) => Err(CarrierError::Refused(
            "an export above 2,500 dollars must be filed: book it with the carrier".to_owned(),
        )),
        _ => Ok(None),
    }
}

fn declare(shipment: &mut Value, parcel: &Consignment, declaration: &Declaration) -> Result<(), CarrierError> {
    let Consignment { terms, is_return, from, .. } = parcel;
    let items: Vec<_> = declaration.lines.iter().map(|line| customs_item(line, &declaration.currency_code)).collect();
    shipment["customs_info"] = json!({
        "customs_certify": true, "customs_signer": if terms.signer.is_empty() { &from.name } else { &terms.signer },
        "contents_type": if *is_return { "returned_goods" } else { "merchandise" },
        "restriction_type": "none", "non_delivery_option": "return", "customs_items": items,
    });
    if let Some(exemption) = exemption(parcel, declaration)? {
        shipment["customs_info"]["eel_pfc"] = json!(exemption);
    }
    shipment["options"]["invoice_number"] = json!(parcel.invoice_number());
    if *is_return {
        return Ok(());
    }
    shipment["options"]["incoterm"] = json!(terms.incoterm());
    let ids = [
        ("EORI", terms.eori.as_str(), terms.eori.get(..2).unwrap_or_default()),
        ("IOSS", if declaration.is_ioss { terms.ioss.as_str() } else { "" }, terms.ioss_country.as_str()),
    ];
    let id = |(kind, id, country)| json!({ "entity": "SENDER", "tax_id_type": kind, "tax_id": id, "issuing_country": country });
    let ids: Vec<_> = ids.into_iter().filter(|(_, id, _)| !id.is_empty()).map(id).collect();
    if !ids.is_empty() {
        shipment["tax_identifiers"] = json!(ids);
    }
    Ok(())
}

/// For a return, EasyPost swaps the addresses itself.
pub(super) fn shipment(parcel: &Consignment) -> Result<Value, CarrierError> {
    let Consignment { name, order_id, to, from, weight_grams, sscc, size_mm, customs, is_return, .. } = parcel;
    let printed = if sscc.is_empty() { order_id.clone() } else { format!("SSCC {sscc}") };
    let mut shipment = json!({
        "to_address": address(to), "from_address": address(from), "parcel": { "weight": ounces(*weight_grams) },
        "reference": name, "options": { "label_format": "PNG", "print_custom_1": printed },
    });
    for (side, mm) in ["length", "width", "height"].into_iter().zip(size_mm.iter().flatten()) {
        shipment["parcel"][side] = inches(*mm);
    }
    if *is_return {
        shipment["is_return"] = json!(true);
    }
    if let Some(declaration) = customs {
        declare(&mut shipment, parcel, declaration)?;
    }
    Ok(shipment)
}

#[cfg(test)]
mod tests {
    use stockmesh_desk_core::shipping::customs::ItemData;

    use super::super::CustomsTerms;
    use super::*;

    fn party(country_code: &str) -> CustomerDetails {
        let address = Some(PostalAddress { country_code: country_code.into(), ..PostalAddress::default() });
        CustomerDetails { name: "Example Ltd".into(), address, ..CustomerDetails::default() }
    }

    fn shirts(from: &str, value_minor: i64, is_ioss: bool) -> Consignment {
        let (description, customs_code, origin) = ("Shirts".into(), "654321".into(), "US".into());
        let item = ItemData { description, customs_code, origin, sku: "SHIRT".into(), ..ItemData::default() };
        let lines = vec![DeclaredLine { item, quantity: 2, value_minor, weight_grams: 311 }];
        Consignment {
            name: "dc-1 123".into(),
            from: party(from),
            to: party("FR"),
            weight_grams: 436,
            size_mm: Some([254, 203, 101]),
            customs: Some(Declaration { currency_code: "USD".into(), lines, delivery_minor: 0, is_ioss }),
            terms: CustomsTerms { ioss: "IM1234567890".into(), ioss_country: "IE".into(), ..CustomsTerms::default() },
            ..Consignment::default()
        }
    }

    /// Names, types, units and figures are those of the calls `test_shipment_create` and `test_shipment_create_tax_identifier`, which EasyPost
    /// has recorded for its Python client. Their answers show `currency` and `code`.
    #[test]
    fn a_declaration_has_the_form_of_the_recorded_calls() {
        let asked = shipment(&shirts("US", 2_325, true)).unwrap();
        assert_eq!(asked["parcel"], json!({ "length": 10.0, "width": 8.0, "height": 4.0, "weight": 15.4 }));
        let item = json!({ "description": "Shirts", "quantity": 2, "weight": 11.0, "value": 23.25, "hs_tariff_number": "654321",
                           "origin_country": "US", "currency": "USD", "code": "SHIRT" });
        let info = json!({ "eel_pfc": "NOEEI 30.37(a)", "customs_certify": true, "customs_signer": "Example Ltd", "contents_type": "merchandise",
                           "restriction_type": "none", "non_delivery_option": "return", "customs_items": [item] });
        assert_eq!(asked["customs_info"], info);
        let ioss =
            json!({ "entity": "SENDER", "tax_id_type": "IOSS", "tax_id": "IM1234567890", "issuing_country": "IE" });
        assert_eq!(asked["tax_identifiers"], json!([ioss]));
        assert_eq!(
            (&asked["options"]["invoice_number"], &asked["options"]["incoterm"]),
            (&json!("123"), &json!("DAP"))
        );
    }

    #[test]
    fn terms_follow_the_sale_and_the_sender() {
        let mut parcel = shirts("GB", 900_000, false);
        parcel.terms.duty_paid = true;
        let asked = shipment(&parcel).unwrap();
        assert!(asked["tax_identifiers"].is_null() && asked["customs_info"]["eel_pfc"].is_null());
        assert_eq!(asked["options"]["incoterm"], "DDP");
        let back = shipment(&Consignment { is_return: true, ..parcel }).unwrap();
        assert_eq!(
            (&back["is_return"], &back["customs_info"]["contents_type"]),
            (&json!(true), &json!("returned_goods"))
        );
        assert!(matches!(shipment(&shirts("US", 250_001, false)), Err(CarrierError::Refused(_))));
    }
}
