//! Electronic invoices and credit notes as European law requires them: EN 16931, in the syntax of UN/CEFACT Cross Industry Invoice (D16B).
//! This is the XML of Factur-X and ZUGFeRD, profile EN 16931.
//!
//! Names in brackets (BT-1) are those of the standard's semantic model.
//!
//! Must not know: where documents are kept, gRPC.

use std::collections::BTreeMap;
use std::io;

use quick_xml::Writer;
use quick_xml::events::{BytesDecl, BytesEnd, BytesStart, BytesText, Event};
use rust_decimal::Decimal;
use stockmesh_finance_core::records::{Bill, BillKind, BillLine, Buyer, Party, Price, Tax, Untaxed};
use stockmesh_finance_core::taxes::exempt_minor;
use stockmesh_proto::bills::subject;
use stockmesh_service::text::blanked;
use stockmesh_types::money::rate_percent;
use stockmesh_types::{BusinessDate, country_code};

/// Reason why a document can't be an electronic invoice.
#[derive(Debug, thiserror::Error)]
pub enum NotElectronic {
    /// A line has a sales tax or several taxes. The standard allows one VAT per line.
    #[error("line {0} has another tax than one VAT, and EN 16931 knows no other")]
    OtherTax(usize),
    /// A line has no VAT, and no reason is given.
    #[error("line {0} has no VAT: say why in the customer's details (`billing customer set --untaxed`)")]
    UntaxedWithoutReason(usize),
    /// The issuer charges VAT but has no VAT number.
    #[error("the issuer has no VAT number: it stands in the settings (`accounting.invoicing.{0}.party.vat_id`)")]
    IssuerWithoutVatId(String),
    /// The customer has no VAT number, but owes the VAT or receives goods in another member state.
    #[error("the customer has no VAT number, which their reason to be charged none asks for")]
    BuyerWithoutVatId,
    /// The XML could not be written.
    #[error("the document could not be written")]
    Io(#[from] io::Error),
}

/// A category of VAT with its rate (BG-23).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Category {
    /// UNTDID 5305.
    code: &'static str,
    rate_ppm: u32,
}

/// Reason for no tax: text, and VATEX code where there is one.
fn exemption(code: &str) -> Option<(&'static str, Option<&'static str>)> {
    match code {
        "AE" => Some(("Reverse charge", Some("VATEX-EU-AE"))),
        "K" => Some(("Intra-community supply", Some("VATEX-EU-IC"))),
        "G" => Some(("Export outside the EU", Some("VATEX-EU-G"))),
        "E" => Some(("Exempt from VAT", None)),
        _ => None,
    }
}

fn category(
    n: usize,
    line: &BillLine,
    own: Option<Untaxed>,
    known: Option<Untaxed>,
) -> Result<Category, NotElectronic> {
    let counts = |tax: &&Tax| tax.taxable_minor != 0 || tax.tax_minor != 0;
    let taxes: Vec<&Tax> = line.price.taxes.iter().filter(counts).collect();
    let tax = match taxes.as_slice() {
        // Goods at no price have the rate of those that have one.
        [] => match line.price.taxes.as_slice() {
            [tax] if tax.vat => Some(tax),
            _ => None,
        },
        [tax] if tax.vat => Some(*tax),
        _ => return Err(NotElectronic::OtherTax(n + 1)),
    };
    if let Some(tax) = tax.filter(|tax| tax.rate_ppm > 0) {
        return Ok(Category { code: "S", rate_ppm: tax.rate_ppm });
    }
    // A rate of zero has the reason that the document states, or none.
    let code = match (if tax.is_some() { own } else { known }, tax) {
        (Some(Untaxed::ReverseCharge), _) => "AE",
        (Some(Untaxed::IntraCommunity), _) => "K",
        (Some(Untaxed::Export), _) => "G",
        (Some(Untaxed::Exempt), _) => "E",
        (None, Some(tax)) if tax.taxable_minor == 0 && line.price.sales_minor > line.price.discount_minor => "E",
        (None, Some(_)) => "Z",
        (None, None) => return Err(NotElectronic::UntaxedWithoutReason(n + 1)),
    };
    Ok(Category { code, rate_ppm: 0 })
}

/// The reason for a document's lines without VAT, as [`category`] chooses it; none: it has no such line, or no reason was given.
pub(crate) fn untaxed_reason(bill: &Bill, buyer: &Buyer) -> Option<Untaxed> {
    let own = bill.buyer.as_ref().and_then(|buyer| buyer.untaxed);
    bill.lines.iter().find_map(|line| match line.price.taxes.as_slice() {
        [] => buyer.untaxed,
        taxes => own.filter(|_| taxes.iter().all(|tax| tax.rate_ppm == 0)),
    })
}

/// The standard allows one VAT for a line. So a delivery that is taxed like goods of two rates becomes a line for each,
/// and one for its exempt part.
fn by_rate(line: &BillLine) -> Vec<BillLine> {
    let Price { taxes, sales_minor, discount_minor, coupon_minor, .. } = &line.price;
    let (exempt_minor, levied) = (exempt_minor(&line.price), taxes.iter().filter(|tax| tax.taxable_minor != 0));
    let is_partly_exempt = exempt_minor > 0 && levied.clone().next().is_some();
    let is_divided = (taxes.len() > 1 || is_partly_exempt)
        && taxes.iter().all(|tax| tax.vat && tax.jurisdiction == taxes[0].jurisdiction);
    // Parts of a line are rounded by themselves.
    let mut rest_minor =
        sales_minor - discount_minor - exempt_minor - taxes.iter().map(|tax| tax.taxable_minor).sum::<i64>();
    if !is_divided
        || (exempt_minor != 0 && !is_partly_exempt)
        || *coupon_minor != 0
        || rest_minor.unsigned_abs() > taxes.len() as u64
    {
        return vec![line.clone()];
    }
    let part = |tax: &Tax| {
        let sales_minor = tax.taxable_minor + std::mem::take(&mut rest_minor);
        BillLine {
            item: line.item.clone(),
            quantity: 1,
            price: Price { sales_minor, taxes: vec![tax.clone()], ..Price::default() },
        }
    };
    let exempt = is_partly_exempt.then(|| {
        let taxes = vec![Tax { jurisdiction: taxes[0].jurisdiction.clone(), vat: true, ..Tax::default() }];
        let price = Price { sales_minor: exempt_minor, taxes, ..Price::default() };
        BillLine { item: line.item.clone(), quantity: 1, price }
    });
    levied.map(part).chain(exempt).collect()
}

/// Sums of a category's lines, minor units.
#[derive(Clone, Copy, Default)]
struct Sums {
    net_minor: i64,
    tax_minor: i64,
}

/// Writes elements, which must come in the schema's order.
struct Xml(Writer<Vec<u8>>);

impl Xml {
    fn group(&mut self, name: &str, inner: impl FnOnce(&mut Self) -> io::Result<()>) -> io::Result<()> {
        self.0.write_event(Event::Start(BytesStart::new(name)))?;
        inner(self)?;
        self.0.write_event(Event::End(BytesEnd::new(name)))
    }

    /// Writes an element with text, or nothing if the text is empty.
    fn text(&mut self, name: &str, text: &str) -> io::Result<()> {
        self.text_of(name, None, text)
    }

    fn text_of(&mut self, name: &str, attribute: Option<(&str, &str)>, text: &str) -> io::Result<()> {
        if text.is_empty() {
            return Ok(());
        }
        let mut start = BytesStart::new(name);
        start.extend_attributes(attribute);
        self.0.write_event(Event::Start(start))?;
        // XML has no way to write most control characters.
        self.0.write_event(Event::Text(BytesText::new(&blanked(text))))?;
        self.0.write_event(Event::End(BytesEnd::new(name)))
    }

    fn day(&mut self, name: &str, day: BusinessDate) -> io::Result<()> {
        let digits = day.to_string().replace('-', "");
        self.group(name, |xml| xml.text_of("udt:DateTimeString", Some(("format", "102")), &digits))
    }

    fn party(&mut self, name: &str, party: &Party) -> io::Result<()> {
        self.group(name, |xml| {
            xml.text("ram:Name", &party.name)?;
            if !party.company_id.is_empty() {
                xml.group("ram:SpecifiedLegalOrganization", |xml| xml.text("ram:ID", &party.company_id))?;
            }
            xml.group("ram:PostalTradeAddress", |xml| {
                xml.text("ram:PostcodeCode", &party.postal_code)?;
                xml.text("ram:LineOne", &party.street)?;
                xml.text("ram:CityName", &party.city)?;
                xml.text("ram:CountryID", country_code(&party.country_code))
            })?;
            if !party.email.is_empty() {
                xml.group("ram:URIUniversalCommunication", |xml| {
                    xml.text_of("ram:URIID", Some(("schemeID", "EM")), &party.email)
                })?;
            }
            if !party.vat_id.is_empty() {
                xml.group("ram:SpecifiedTaxRegistration", |xml| {
                    xml.text_of("ram:ID", Some(("schemeID", "VA")), &party.vat_id)
                })?;
            }
            Ok(())
        })
    }
}

fn percent(rate_ppm: u32) -> String {
    rate_percent(rate_ppm).to_string()
}

/// Writes a customer's invoice or credit note. `buyer` holds the details on the document, completed with later details. Items
/// without a name in `names` go by their SKU.
///
/// # Errors
/// See [`NotElectronic`].
pub fn cross_industry_invoice(
    bill: &Bill,
    buyer: &Buyer,
    names: &BTreeMap<String, String>,
) -> Result<String, NotElectronic> {
    let own = bill.buyer.as_ref().and_then(|buyer| buyer.untaxed);
    let mut categories: BTreeMap<Category, Sums> = BTreeMap::new();
    let mut lines = Vec::with_capacity(bill.lines.len());
    for (n, line) in
        bill.lines.iter().enumerate().flat_map(|(n, line)| by_rate(line).into_iter().map(move |part| (n, part)))
    {
        let category = category(n, &line, own, buyer.untaxed)?;
        let sums = categories.entry(category).or_default();
        sums.net_minor += line.price.sales_minor - line.price.discount_minor;
        sums.tax_minor += line.price.taxes.iter().map(|tax| tax.tax_minor).sum::<i64>();
        lines.push((line, category));
    }
    if bill.issuer.party.vat_id.is_empty() {
        return Err(NotElectronic::IssuerWithoutVatId(bill.entity.to_string()));
    }
    if buyer.party.vat_id.is_empty() && categories.keys().any(|one| matches!(one.code, "AE" | "K")) {
        return Err(NotElectronic::BuyerWithoutVatId);
    }
    let mut xml = Xml(Writer::new_with_indent(Vec::new(), ' ', 2));
    xml.0.write_event(Event::Decl(BytesDecl::new("1.0", Some("UTF-8"), None)))?;
    let root = "rsm:CrossIndustryInvoice";
    let mut start = BytesStart::new(root);
    let of = |name: &str| format!("urn:un:unece:uncefact:data:standard:{name}:100");
    let aggregate = of("ReusableAggregateBusinessInformationEntity");
    start.push_attribute(("xmlns:rsm", of("CrossIndustryInvoice").as_str()));
    start.push_attribute(("xmlns:ram", aggregate.as_str()));
    start.push_attribute(("xmlns:udt", of("UnqualifiedDataType").as_str()));
    xml.0.write_event(Event::Start(start))?;
    header(&mut xml, bill)?;
    xml.group("rsm:SupplyChainTradeTransaction", |xml| {
        for (n, (line, category)) in lines.iter().enumerate() {
            let name = if line.item.is_empty() {
                subject(&bill.about)
            } else {
                names.get(&line.item).unwrap_or(&line.item).as_str()
            };
            write_line(xml, bill, n + 1, (line, name), *category)?;
        }
        agreement(xml, bill, buyer)?;
        xml.group("ram:ApplicableHeaderTradeDelivery", |xml| {
            if categories.keys().any(|one| one.code == "K") {
                // Destination of the goods (BT-80): such a supply ends where the customer is.
                xml.group("ram:ShipToTradeParty", |xml| {
                    xml.group("ram:PostalTradeAddress", |xml| {
                        xml.text("ram:CountryID", country_code(&buyer.party.country_code))
                    })
                })?;
            }
            xml.group("ram:ActualDeliverySupplyChainEvent", |xml| xml.day("ram:OccurrenceDateTime", bill.supplied))
        })?;
        settlement(xml, bill, &categories)
    })?;
    xml.0.write_event(Event::End(BytesEnd::new(root)))?;
    String::from_utf8(xml.0.into_inner()).map_err(|error| io::Error::other(error).into())
}

fn header(xml: &mut Xml, bill: &Bill) -> io::Result<()> {
    xml.group("rsm:ExchangedDocumentContext", |xml| {
        xml.group("ram:GuidelineSpecifiedDocumentContextParameter", |xml| xml.text("ram:ID", "urn:cen.eu:en16931:2017"))
    })?;
    xml.group("rsm:ExchangedDocument", |xml| {
        xml.text("ram:ID", &bill.id())?;
        // UNTDID 1001.
        xml.text("ram:TypeCode", if bill.kind == BillKind::Invoice { "380" } else { "381" })?;
        xml.day("ram:IssueDateTime", bill.date)?;
        xml.group("ram:IncludedNote", |xml| xml.text("ram:Content", subject(&bill.about)))
    })
}

fn write_line(
    xml: &mut Xml,
    bill: &Bill,
    number: usize,
    (line, name): (&BillLine, &str),
    category: Category,
) -> io::Result<()> {
    let amount = |minor: i64| Decimal::new(minor, bill.currency.exponent());
    let (sales, quantity) = (amount(line.price.sales_minor), Decimal::from(line.quantity));
    xml.group("ram:IncludedSupplyChainTradeLineItem", |xml| {
        xml.group("ram:AssociatedDocumentLineDocument", |xml| xml.text("ram:LineID", &number.to_string()))?;
        xml.group("ram:SpecifiedTradeProduct", |xml| {
            xml.text("ram:SellerAssignedID", &line.item)?;
            xml.text("ram:Name", name)
        })?;
        xml.group("ram:SpecifiedLineTradeAgreement", |xml| {
            xml.group("ram:NetPriceProductTradePrice", |xml| {
                // A price that does not divide evenly is that of all units (BT-149).
                let each = (sales / quantity).round_dp(6).normalize();
                if each * quantity == sales {
                    return xml.text("ram:ChargeAmount", &each.to_string());
                }
                xml.text("ram:ChargeAmount", &sales.to_string())?;
                xml.text_of("ram:BasisQuantity", Some(("unitCode", PIECE)), &quantity.to_string())
            })
        })?;
        xml.group("ram:SpecifiedLineTradeDelivery", |xml| {
            xml.text_of("ram:BilledQuantity", Some(("unitCode", PIECE)), &quantity.to_string())
        })?;
        xml.group("ram:SpecifiedLineTradeSettlement", |xml| {
            xml.group("ram:ApplicableTradeTax", |xml| {
                xml.text("ram:TypeCode", "VAT")?;
                xml.text("ram:CategoryCode", category.code)?;
                xml.text("ram:RateApplicablePercent", &percent(category.rate_ppm))
            })?;
            if line.price.discount_minor != 0 {
                xml.group("ram:SpecifiedTradeAllowanceCharge", |xml| {
                    xml.group("ram:ChargeIndicator", |xml| xml.text("udt:Indicator", "false"))?;
                    xml.text("ram:ActualAmount", &amount(line.price.discount_minor).to_string())?;
                    xml.text("ram:Reason", "Discount")
                })?;
            }
            xml.group("ram:SpecifiedTradeSettlementLineMonetarySummation", |xml| {
                let net = amount(line.price.sales_minor - line.price.discount_minor);
                xml.text("ram:LineTotalAmount", &net.to_string())
            })
        })
    })
}

/// UN/ECE recommendation 20: piece.
const PIECE: &str = "H87";

fn agreement(xml: &mut Xml, bill: &Bill, buyer: &Buyer) -> io::Result<()> {
    xml.group("ram:ApplicableHeaderTradeAgreement", |xml| {
        xml.text("ram:BuyerReference", &buyer.reference)?;
        xml.party("ram:SellerTradeParty", &bill.issuer.party)?;
        xml.party("ram:BuyerTradeParty", &buyer.party)?;
        xml.group("ram:BuyerOrderReferencedDocument", |xml| xml.text("ram:IssuerAssignedID", &bill.order_id))
    })
}

fn settlement(xml: &mut Xml, bill: &Bill, categories: &BTreeMap<Category, Sums>) -> io::Result<()> {
    let amount = |minor: i64| Decimal::new(minor, bill.currency.exponent()).to_string();
    xml.group("ram:ApplicableHeaderTradeSettlement", |xml| {
        let is_paid = bill.is_paid_with_sale && bill.unpaid_minor == 0;
        // A bank line pays such an order by naming it.
        let reference = if bill.unpaid_minor > 0 { bill.order_id.clone() } else { bill.id() };
        xml.text("ram:PaymentReference", &reference)?;
        xml.text("ram:InvoiceCurrencyCode", bill.currency.code())?;
        let account = bill.issuer.uk_account().filter(|_| bill.issuer.iban.is_empty());
        let account = account.map(|(sort_code, number)| format!("{sort_code}{number}")).unwrap_or_default();
        if !is_paid && (!bill.issuer.iban.is_empty() || !account.is_empty()) {
            xml.group("ram:SpecifiedTradeSettlementPaymentMeans", |xml| {
                // UNTDID 4461: credit transfer.
                xml.text("ram:TypeCode", "30")?;
                xml.group("ram:PayeePartyCreditorFinancialAccount", |xml| {
                    xml.text("ram:IBANID", &bill.issuer.iban)?;
                    xml.text("ram:ProprietaryID", &account)
                })
            })?;
        }
        for (category, sums) in categories {
            let exemption = exemption(category.code);
            xml.group("ram:ApplicableTradeTax", |xml| {
                xml.text("ram:CalculatedAmount", &amount(sums.tax_minor))?;
                xml.text("ram:TypeCode", "VAT")?;
                xml.text("ram:ExemptionReason", exemption.map_or("", |(reason, _)| reason))?;
                xml.text("ram:BasisAmount", &amount(sums.net_minor))?;
                xml.text("ram:CategoryCode", category.code)?;
                xml.text("ram:ExemptionReasonCode", exemption.and_then(|(_, code)| code).unwrap_or_default())?;
                xml.text("ram:RateApplicablePercent", &percent(category.rate_ppm))
            })?;
        }
        xml.group("ram:SpecifiedTradePaymentTerms", |xml| match bill.kind {
            _ if is_paid => xml.text("ram:Description", "Settled by the payment method of the sale"),
            BillKind::Invoice => xml.day("ram:DueDateDateTime", bill.due_date()),
            BillKind::CreditNote => {
                xml.text("ram:Description", "Set off against what is owed for the order, else refunded")
            }
        })?;
        let net: i64 = categories.values().map(|sums| sums.net_minor).sum();
        let tax: i64 = categories.values().map(|sums| sums.tax_minor).sum();
        let coupons: i64 = bill.lines.iter().map(|line| line.price.coupon_minor).sum();
        xml.group("ram:SpecifiedTradeSettlementHeaderMonetarySummation", |xml| {
            xml.text("ram:LineTotalAmount", &amount(net))?;
            xml.text("ram:TaxBasisTotalAmount", &amount(net))?;
            xml.text_of("ram:TaxTotalAmount", Some(("currencyID", bill.currency.code())), &amount(tax))?;
            xml.text("ram:GrandTotalAmount", &amount(net + tax))?;
            // Manufacturers pay coupons for the customer (BT-113).
            let paid = if bill.is_paid_with_sale { net + tax - bill.unpaid_minor } else { coupons };
            xml.text("ram:TotalPrepaidAmount", &if paid == 0 { String::new() } else { amount(paid) })?;
            xml.text("ram:DuePayableAmount", &amount(net + tax - paid))
        })?;
        for invoice in &bill.corrects {
            xml.group("ram:InvoiceReferencedDocument", |xml| xml.text("ram:IssuerAssignedID", invoice))?;
        }
        Ok(())
    })
}
