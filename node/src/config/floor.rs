//! Settings of the pages for handhelds.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;

use serde::Deserialize;
use stockmesh_node_core::documents::drawer::drawer_name;
use stockmesh_pricing::price::check_channel;
use stockmesh_types::{Currency, Reason, Reject};

use crate::paper::printers::Printer;

/// The table `[floor]` of the config file.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FloorSettings {
    /// Where the pages are served: HTTPS; on loopback HTTP as well.
    pub listen: SocketAddr,
    /// Certificate that handhelds trust (PEM). It must not come from the CA that signs the services. None: HTTP, on loopback only.
    #[serde(default)]
    pub cert: Option<PathBuf>,
    /// Its key (PEM).
    #[serde(default)]
    pub key: Option<PathBuf>,
    /// Address of a label printer that takes ZPL, as `192.0.2.7:9100`. None: labels open in the browser.
    #[serde(default)]
    pub label_printer: Option<String>,
    /// Packing stations with label printers of their own: each printer's address, by the station's name.
    #[serde(default)]
    pub stations: BTreeMap<String, String>,
    /// Office printer that takes PDF by IPP, as `ipp://printer.example/ipp/print`: for receipts and labels that have no printer of their own.
    /// None: browsers print them.
    #[serde(default)]
    pub office_printer: Option<String>,
    /// Prices of the counter. None: the pages sell nothing.
    #[serde(default)]
    pub counter: Option<CounterSettings>,
    /// Third-party tills that call the JSON API: the key file of each till, by till name.
    #[serde(default)]
    pub tills: BTreeMap<String, PathBuf>,
}

/// Prices and taxes of the counter.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CounterSettings {
    /// Table with the columns item, price, tax_percent. It is read again when it changes. None: the desk's price list.
    #[serde(default)]
    pub prices: Option<PathBuf>,
    /// ISO 4217 code of the prices.
    pub currency: String,
    /// Authority that taxes sales here, as `GB` or `US-OH`.
    pub tax_jurisdiction: String,
    /// Sales channel whose prices in the desk's list apply.
    #[serde(default = "store")]
    pub channel: String,
    /// Tax rate for goods whose price in the desk's list names no rate, parts per million. None: the group's tax rates.
    #[serde(default)]
    pub tax_ppm: Option<u32>,
    /// Postal code of the counter, for the group's tax rates that apply to a part of the country.
    #[serde(default)]
    pub postal_code: String,
    /// Lines that name the seller on receipts: company, shop, address, VAT number. The first is printed large.
    #[serde(default)]
    pub seller: Vec<String>,
    /// The table's prices include tax (VAT). Otherwise tax is added (sales tax).
    #[serde(default = "yes")]
    pub tax_included: bool,
    /// Card terminal. None: cards are taken on a standalone device.
    #[serde(default)]
    pub card_terminal: Option<TerminalKind>,
    /// Cash drawers. A handheld uses the first drawer until its users choose another.
    #[serde(default = "one_drawer")]
    pub drawers: Vec<String>,
    /// Discount on a line that an associate may give without a manager, per cent.
    #[serde(default = "discount_percent")]
    pub discount_percent: u8,
    /// Most that one sale at the till puts onto gift cards, minor units.
    #[serde(default = "gift_cards_minor")]
    pub gift_cards_minor: u32,
}

fn gift_cards_minor() -> u32 {
    200_000
}

fn discount_percent() -> u8 {
    20
}

fn one_drawer() -> Vec<String> {
    vec!["till-1".to_owned()]
}

fn store() -> String {
    "store".to_owned()
}

fn yes() -> bool {
    true
}

/// Kinds of card terminals.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "kebab-case")]
pub enum TerminalKind {
    /// Accepts every amount that does not end in 13. For trials.
    Simulated,
}

impl FloorSettings {
    /// Checks the constraints that the types don't enforce.
    ///
    /// # Errors
    /// [`Reason::MissingField`] without a certificate beyond loopback, or without prices; [`Reason::InvalidCurrency`].
    pub fn check(&self, has_desk: bool) -> Result<(), Reject> {
        if self.cert.is_some() != self.key.is_some() {
            let message = "a certificate and its key go together: give both, or none";
            return Err(Reject::new(Reason::MissingField, message).field("floor.cert"));
        }
        if self.cert.is_none() && !self.listen.ip().is_loopback() {
            let message = format!("{} is not loopback: PINs need HTTPS there, so give cert and key", self.listen);
            return Err(Reject::new(Reason::MissingField, message).field("floor.cert"));
        }
        if let Some(address) = &self.office_printer {
            Printer::office(address).map_err(|reject| reject.field("floor.office_printer"))?;
        }
        if let Some(counter) = &self.counter {
            Currency::entered(&counter.currency).map_err(|reject| reject.field("floor.counter.currency"))?;
            if counter.prices.is_none() && !has_desk {
                let message = "prices come from the desk's list or from a table: give desk, or floor.counter.prices";
                return Err(Reject::new(Reason::MissingField, message).field("floor.counter.prices"));
            }
            check_channel(&counter.channel).map_err(|reject| reject.within("floor.counter"))?;
            if counter.discount_percent > 100 {
                return Err(Reject::new(Reason::InvalidValue, "a discount is at most 100 %")
                    .field("floor.counter.discount_percent"));
            }
            for name in &counter.drawers {
                drawer_name(name).map_err(|reject| reject.field("floor.counter.drawers"))?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pins_never_cross_a_network_in_plain_text() {
        let with = |text: &str, has_desk| {
            toml::from_str::<FloorSettings>(text).unwrap().check(has_desk).map_err(|reject| reject.field)
        };
        let settings = |text: &str| with(text, true);
        assert_eq!(settings("listen = \"127.0.0.1:7601\""), Ok(()));
        assert_eq!(settings("listen = \"0.0.0.0:7601\"\ncert = \"a\"\nkey = \"b\""), Ok(()));
        for wrong in ["listen = \"0.0.0.0:7601\"", "listen = \"127.0.0.1:7601\"\ncert = \"a\""] {
            assert_eq!(settings(wrong), Err("floor.cert".to_owned()), "{wrong}");
        }
        let counter = |more: &str| {
            settings(&format!("listen = \"127.0.0.1:1\"\n[counter]\ntax_jurisdiction = \"GB\"\ncurrency = {more}"))
        };
        assert_eq!(counter("\"GBP\"\nprices = \"p\""), Ok(()));
        let alone = with("listen = \"127.0.0.1:1\"\n[counter]\ntax_jurisdiction = \"GB\"\ncurrency = \"GBP\"", false);
        assert_eq!(alone, Err("floor.counter.prices".to_owned()));
        assert_eq!(counter("\"GPB\""), Err("floor.counter.currency".to_owned()));
        assert_eq!(counter("\"GBP\"\nchannel = \"High Street\""), Err("floor.counter.channel".to_owned()));
        assert_eq!(counter("\"GBP\"\ndrawers = [\"Till 1\"]"), Err("floor.counter.drawers".to_owned()));
    }
}
