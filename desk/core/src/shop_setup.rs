//! Rules for connecting a shop: its address, and the scopes of a Shopify app.

use stockmesh_types::{Reason, Reject};

/// End of every shop's domain.
pub const SUFFIX: &str = ".myshopify.com";

/// Scopes that the app needs. `read_products` does for a shop that keeps its own products.
pub const SCOPES: [&str; 6] = [
    "read_locations",
    "write_inventory",
    "write_merchant_managed_fulfillment_orders",
    "write_order_edits",
    "write_orders",
    "write_products",
];

/// Needed only once the shop has a return, so that apps from before it work on.
pub const RETURNS_SCOPE: &str = "read_returns";

/// Whether a scope is granted. Writing includes reading, and Shopify may list only the former.
#[must_use]
pub fn has_scope(granted: &[String], scope: &str) -> bool {
    granted.iter().any(|one| one == scope || one.replacen("write_", "read_", 1) == scope)
}

/// The needed scopes that are not granted.
#[must_use]
pub fn missing_scopes(granted: &[String], sends_products: bool) -> Vec<&'static str> {
    let needed = SCOPES.map(|scope| if scope == "write_products" && !sends_products { "read_products" } else { scope });
    needed.into_iter().filter(|scope| !has_scope(granted, scope)).collect()
}

/// `NAME.myshopify.com`, from the name alone or from an address in the shop or its admin.
///
/// # Errors
/// Any other host, because the credentials would be sent there.
pub fn domain(address: &str) -> Result<String, Reject> {
    let address = address.trim().to_ascii_lowercase();
    let rest = address.strip_prefix("https://").or_else(|| address.strip_prefix("http://")).unwrap_or(&address);
    let name = match rest.split(['/', '?', '#']).collect::<Vec<_>>()[..] {
        ["admin.shopify.com", "store", name, ..] => name,
        [host, ..] => host.strip_suffix(SUFFIX).map_or(address.as_str(), |name| name.trim_start_matches("www.")),
        [] => "",
    };
    let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
    if is_plain && (1..=63).contains(&name.len()) && !name.starts_with('-') {
        return Ok(format!("{name}{SUFFIX}"));
    }
    let message = "enter the address that ends in .myshopify.com: Shopify shows it under Settings, Domains";
    Err(Reject::new(Reason::InvalidValue, message).field("address"))
}

/// The address of a shop on its own server, from any address in its admin or its API.
///
/// # Errors
/// Text that is no address of a site.
pub fn site_address(address: &str) -> Result<String, Reject> {
    const INNER: [&str; 6] = ["wp-admin", "wp-json", "wp-login.php", "index.php", "admin", "app"];
    let address = address.trim().split(['?', '#']).next().unwrap_or_default();
    let (scheme, rest) = address.split_once("://").unwrap_or(("https", address));
    let mut parts = rest.split('/');
    let [scheme, host] = [scheme, parts.next().unwrap_or_default()].map(str::to_ascii_lowercase);
    let path: Vec<&str> = parts.filter(|part| !part.is_empty()).take_while(|part| !INNER.contains(part)).collect();
    let is_plain = |text: &str, more: &str| text.chars().all(|one| one.is_ascii_alphanumeric() || more.contains(one));
    if !matches!(scheme.as_str(), "https" | "http")
        || !(1..=253).contains(&host.len())
        || !is_plain(&host, ".-:[]")
        || !path.iter().all(|part| is_plain(part, "-_~%."))
    {
        let message = "enter the shop's address, such as https://shop.example";
        return Err(Reject::new(Reason::InvalidValue, message).field("address"));
    }
    Ok(path.iter().fold(format!("{scheme}://{host}"), |address, part| format!("{address}/{part}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pasted_addresses_give_the_domain_and_other_hosts_are_refused() {
        for pasted in [
            "tea-2",
            " Tea-2.myshopify.com ",
            "http://www.tea-2.myshopify.com/admin?a",
            "admin.shopify.com/store/tea-2/orders",
        ] {
            assert_eq!(domain(pasted).unwrap(), "tea-2.myshopify.com");
        }
        let others = " tea.example https://tea tea.myshopify.com.example tea.myshopify.com@x.example x.example/tea.myshopify.com \
                      tea.myshopify.com:8 a.tea.myshopify.com .myshopify.com admin.shopify.com/store/ té";
        for other in others.split(' ') {
            assert_eq!(domain(other).unwrap_err().field, "address", "{other}");
        }
    }

    #[test]
    fn a_sites_address_ends_before_its_admin() {
        for (pasted, address) in [
            (" Tea.example/ ", "https://tea.example"),
            ("https://tea.example/shop/wp-admin/admin.php?page=wc-settings", "https://tea.example/shop"),
            ("http://127.0.0.1:9000/app/orders#top", "http://127.0.0.1:9000"),
        ] {
            assert_eq!(site_address(pasted).unwrap(), address);
        }
        for other in ["", "ftp://tea.example", "https://me:secret@tea.example", "tea shop"] {
            assert_eq!(site_address(other).unwrap_err().field, "address", "{other}");
        }
    }

    #[test]
    fn writing_includes_reading_and_products_are_written_only_if_sent() {
        let granted =
            SCOPES.map(|scope| scope.replace("write_products", "read_products").replace("read_loc", "write_loc"));
        assert!(missing_scopes(&granted, false).is_empty());
        assert_eq!(missing_scopes(&granted, true), ["write_products"]);
    }
}
