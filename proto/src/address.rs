//! Formats postal addresses for printing, in the order that each country's postal service expects.
//!
//! Must not know: the addressee.

use crate::desk::v1::PostalAddress;

fn joined(parts: [&str; 3]) -> String {
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
}

/// Lines of an address, from the street to the country. Empty parts get no line.
#[must_use]
pub fn lines(address: &PostalAddress) -> Vec<String> {
    let PostalAddress { lines, city, postal_code, region, country_code } = address;
    let place = match country_code.as_str() {
        "GB" | "GG" | "IE" | "IM" | "JE" => [city.clone(), region.clone(), postal_code.clone()],
        "AU" | "CA" | "US" => [joined([city, region, postal_code]), String::new(), String::new()],
        _ => [joined([postal_code, city, ""]), region.clone(), String::new()],
    };
    let all = lines.iter().cloned().chain(place).chain([country_code.clone()]);
    all.filter(|line| !line.is_empty()).collect()
}
