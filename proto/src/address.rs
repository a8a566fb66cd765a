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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_post_reads_its_own_order() {
        let address = |country: &str, city: &str, postal_code: &str, region: &str| PostalAddress {
            lines: vec!["2 Example Road".into()],
            city: city.into(),
            postal_code: postal_code.into(),
            region: region.into(),
            country_code: country.into(),
        };
        for (address, expected) in [
            (address("GB", "Leeds", "LS1 1AA", ""), "2 Example Road|Leeds|LS1 1AA|GB"),
            (address("US", "Springfield", "62701", "IL"), "2 Example Road|Springfield IL 62701|US"),
            (address("DE", "Berlin", "10115", ""), "2 Example Road|10115 Berlin|DE"),
            (address("", "Leeds", "", ""), "2 Example Road|Leeds"),
        ] {
            assert_eq!(lines(&address).join("|"), expected);
        }
        assert!(lines(&PostalAddress::default()).is_empty());
    }
}
