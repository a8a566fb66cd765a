//! Turns what a file says about an item's tax into its tax class, so that tills and orders take the same rate.

use std::collections::{BTreeMap, BTreeSet};

use desk_books::reports::tax_rate;
use desk_catalog::{items, prices};
use kit::web::service_client::ServiceClient;
use stockmesh_desk_core::tax_classes::{ClassRates, usual_class};
use stockmesh_proto::tax_rates::EXEMPT;
use stockmesh_sheets::products::Product;
use stockmesh_tables::typed;
use stockmesh_types::{Reason, Reject};

use super::edits::StoredProduct;
use super::texts as say;

pub struct Taxes {
    /// Classes with a rate in any country.
    classes: BTreeSet<String>,
    rates: ClassRates,
    /// Number of variants that the file gives each class.
    given: BTreeMap<String, u64>,
    /// Number of new variants that it gives none.
    not_given: u64,
}

fn invalid(message: String) -> Reject {
    Reject::new(Reason::InvalidValue, message)
}

impl Taxes {
    pub async fn load(client: &ServiceClient) -> Result<Self, Reject> {
        let table = items::tax_table(&client.desk).await?;
        let rates =
            ClassRates::new(&table, &items::tax_country(&client.desk, &table).await?, prices::today(&client.desk));
        Ok(Self {
            classes: table.rows.into_iter().map(|row| row.tax_class).collect(),
            rates,
            given: BTreeMap::new(),
            not_given: 0,
        })
    }

    pub fn has_rates(&self) -> bool {
        !self.classes.is_empty()
    }

    fn class_of_rate(&self, rate_ppm: u32, present: &str) -> Result<String, Reject> {
        // A business that charges no tax has 0 in every class.
        let class = self.rates.class_of(rate_ppm, present).or(self.rates.is_untaxed().then_some(present));
        class.map(str::to_owned).ok_or_else(|| invalid(say::no_class(&tax_rate(rate_ppm))))
    }

    fn class_named(&self, name: &str) -> Result<String, Reject> {
        // As accounting programs write it: `20% (VAT on Income)`.
        let rate = typed::percent(name.split('%').next().unwrap_or_default().trim()).ok();
        // A spreadsheet keeps 20% as 0.2, and no VAT is below 1%.
        let rate = rate.map(|ppm| if ppm < 10_000 && !name.contains('%') { ppm * 100 } else { ppm });
        match (usual_class(name), rate) {
            _ if self.classes.contains(name) => Ok(name.to_owned()),
            (Some(class), _) if matches!(class, "" | EXEMPT) || self.classes.contains(class) || !self.has_rates() => {
                Ok(class.to_owned())
            }
            (Some("zero"), _) => self.class_of_rate(0, ""),
            (None, Some(rate_ppm)) if !self.rates.is_empty() => self.class_of_rate(rate_ppm, ""),
            _ if !self.has_rates() => Ok(name.to_owned()),
            _ => {
                let named = self.classes.iter().map(|class| if class.is_empty() { "standard" } else { class });
                Err(invalid(say::no_rate(name, &named.collect::<Vec<_>>().join(", "))))
            }
        }
    }

    /// The class of each variant that the file gives a rate. The product's own class becomes ours. Without rates to compare with, a rate stays on the
    /// variant, for its price: tills need one.
    pub fn classes(
        &mut self,
        product: &mut Product,
        known: &StoredProduct,
    ) -> Result<BTreeMap<String, String>, Reject> {
        product.tax_class = product.tax_class.as_deref().map(|name| self.class_named(name)).transpose()?;
        let mut classes = BTreeMap::new();
        for variant in &product.variants {
            let old = known.variants.get(&variant.sku).map_or("", |old| old.values.get("tax_class"));
            let present = product.tax_class.as_deref().unwrap_or(old);
            if let Some(rate_ppm) = variant.tax_ppm.filter(|_| !self.rates.is_empty()) {
                let class = self.class_of_rate(rate_ppm, present)?;
                if !present.is_empty() && product.tax_class.is_some() && class != present {
                    return Err(invalid(say::class_differs(present, &tax_rate(rate_ppm))));
                }
                classes.insert(variant.sku.clone(), class);
            }
        }
        for variant in &product.variants {
            match classes.get(&variant.sku).or(product.tax_class.as_ref()) {
                Some(class) => *self.given.entry(class.clone()).or_default() += 1,
                None => self.not_given += u64::from(!known.variants.contains_key(&variant.sku)),
            }
        }
        Ok(classes)
    }

    /// Notes for the preview: how many items get each class.
    pub fn notes(&self) -> impl Iterator<Item = String> {
        let given = self.given.iter().map(|(class, count)| {
            let rate =
                self.rates.rate_of(class).map(|rate_ppm| format!(" ({})", tax_rate(rate_ppm))).unwrap_or_default();
            say::counted(&say::of_class(if class.is_empty() { "standard" } else { class }, &rate), *count)
        });
        given.chain(
            (self.not_given > 0 && !self.given.is_empty()).then(|| say::counted(say::NO_TAX_GIVEN, self.not_given)),
        )
    }
}
