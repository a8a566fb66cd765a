//! A receipt's page: its lines, taxes and tenders, and the refunds of its sale.

use std::collections::BTreeMap;

use desk_catalog::items::catalog;
use kit::web::locale::Locale;
use kit::web::page::sentence;
use kit::web::request::{Visitor, address, encoded};
use kit::web::{Cell, Head, Reply, Table, amounts, card, facts};
use maud::{Html, html};
use stockmesh_office_proto::v1::TillReceipt;
use stockmesh_proto::common::v1::StockKey;
use stockmesh_proto::feed::v1::{CounterRefundPaid, SoldAtCounter, TenderPart};
use stockmesh_proto::till::{paid_minor, receipt_number};
use stockmesh_types::{Reason, Reject};

use super::list_page::{status, table};
use super::tables::{self, NamedReceipt, ReceiptFilter, latest};
use super::{LIST, link, texts as say};

const LIST_LEVELS: &str = "stockmesh.office.v1.StockLevelService/ListStockLevels";
/// Most documents that share a number or a sale.
const RELATED: usize = 100;

/// Item or gift card, quantity, and amount.
type Line = (Cell, Cell, Cell);

struct Goods<'a> {
    visitor: &'a Visitor,
    names: BTreeMap<String, String>,
}

fn item_of(key: Option<&StockKey>) -> &str {
    key.map_or("", |key| key.item.as_str())
}

impl Goods<'_> {
    fn cell(&self, key: Option<&StockKey>) -> Cell {
        let item = item_of(key);
        let cell = Cell::text(
            self.names
                .get(item)
                .filter(|name| !name.is_empty())
                .cloned()
                .unwrap_or_else(|| self.visitor.locale.sku(item)),
        );
        if self.visitor.client().may(LIST_LEVELS) { cell.link(address("/stock/item", &[("item", item)])) } else { cell }
    }

    fn card(&self, title: &str, lines: &[Line], sums: Html) -> Html {
        let mut table =
            Table::<Line>::new().column("Item", |line| line.0.clone()).column("Quantity", |line| line.1.clone());
        if title != say::REFUND {
            table = table.column("Amount", |line| line.2.clone());
        }
        card(title, html! { (table.render(&self.visitor.locale, lines)) (sums) })
    }

    fn sale(&self, sale: &SoldAtCounter, is_voided: bool) -> Html {
        let (locale, currency) = (&self.visitor.locale, sale.currency_code.as_str());
        let (mut lines, mut taxes) = (Vec::new(), BTreeMap::<u32, i64>::new());
        for line in &sale.lines {
            let price = line.price.clone().unwrap_or_default();
            price.taxes.iter().for_each(|tax| *taxes.entry(tax.rate_ppm).or_default() += tax.tax_minor);
            let (item, paid) = (item_of(line.stock_key.as_ref()), paid_minor(&price));
            let each = (line.quantity > 1 && paid % line.quantity == 0)
                .then(|| format!("{} each", locale.money(paid / line.quantity, currency)));
            let named = line.promotions.iter().filter(|offer| !offer.name.is_empty());
            let mut offers: Vec<String> = named
                .map(|offer| format!("{} {}", offer.name, locale.money(-offer.discount_minor, currency)))
                .collect();
            offers.extend((offers.is_empty() && price.discount_minor > 0).then(|| "Discount by hand".to_owned()));
            lines.push((
                self.cell(line.stock_key.as_ref())
                    .note([Vec::from_iter([locale.sku(item)].into_iter().chain(each)), offers].concat().join(" · ")),
                Cell::number(line.quantity),
                Cell::money(paid, currency),
            ));
        }
        for load in sale.loads() {
            let (kind, ending) = (
                if load.store_credit { "Store credit" } else { "Gift card" },
                load.card.as_ref().map_or("", |card| &card.ending),
            );
            lines.push((
                Cell::text(say::gift_card_sold(kind, ending)),
                Cell::number(1),
                Cell::money(load.amount_minor, currency),
            ));
        }
        let rate = |ppm: u32| say::tax_at(&format!("{}%", f64::from(ppm) / 10_000.0));
        let mut sums: Vec<(String, i64)> = taxes.into_iter().map(|(ppm, minor)| (rate(ppm), minor)).collect();
        sums.push(("Total".to_owned(), sale.total_minor()));
        let paid = if is_voided { "Paid before the void" } else { "Paid" };
        html! { (self.card("Items", &lines, money(locale, &sums, currency))) (tenders(locale, paid, (&sale.tenders(), &sale.sale_id), currency)) }
    }

    fn refund(&self, refund: &CounterRefundPaid) -> Html {
        let (locale, currency) = (&self.visitor.locale, refund.currency_code.as_str());
        let lines: Vec<Line> = refund
            .units
            .iter()
            .map(|of| (self.cell(of.stock_key.as_ref()), Cell::number(of.quantity), Cell::default()))
            .collect();
        let fee = (refund.fee_minor > 0).then(|| ("Restocking fee".to_owned(), -refund.fee_minor));
        let sums: Vec<_> = fee.into_iter().chain([("Refunded".to_owned(), refund.amount_minor)]).collect();
        let sums = html! { @if refund.return_ids.is_empty() { div.body { p { (say::KEPT) } } } (money(locale, &sums, currency)) };
        html! { (self.card(say::REFUND, &lines, sums)) (tenders(locale, "Paid back", (&refund.tenders(), &refund.sale_id), currency)) }
    }
}

fn money(locale: &Locale, sums: &[(String, i64)], currency: &str) -> Html {
    amounts(&sums.iter().map(|(label, minor)| (label.as_str(), locale.money(*minor, currency))).collect::<Vec<_>>())
}

fn tenders(locale: &Locale, title: &str, (parts, sale_id): (&[TenderPart], &str), currency: &str) -> Html {
    let change = |part: &TenderPart| match part.change_minor() {
        0 => String::new(),
        minor => {
            format!("{} given, {} change", locale.money(part.tendered_minor, currency), locale.money(minor, currency))
        }
    };
    html! { @if !parts.is_empty() { (card(title, html! { ul.rows { @for part in parts {
        (kit::web::row(say::tender(part, sale_id), change(part), locale.money(part.amount_minor, currency)))
    } } })) } }
}

fn details(visitor: &Visitor, named: &NamedReceipt) -> Html {
    let NamedReceipt { receipt, customer, void_reason, voided_by, voided_ms } = named;
    let voided_at = if *voided_ms > 0 {
        visitor.locale.time(*voided_ms)
    } else {
        html! {}
    };
    let customer =
        html! { @if !customer.is_empty() { a href={ "/customers/" (encoded(&receipt.customer_id)) } { (customer) } } };
    let till = receipt.id.split_once('.').map(|(drawer, _)| say::till(drawer)).unwrap_or_default();
    let bought = html! { @if let Some(CounterRefundPaid { sale_id, sale_node, .. }) = &receipt.refund {
        @if sale_id.is_empty() { (say::NO_RECEIPT) }
        @else if visitor.client().may_at(LIST, sale_node) { a href=(link(sale_node, sale_id)) { (say::receipt(receipt_number(sale_id))) } }
        @else { (say::receipt(receipt_number(sale_id))) ", " (visitor.locale.site(sale_node)) }
    } };
    let approver = receipt.refund.as_ref().and_then(|refund| refund.people.as_ref()?.approved_by.as_ref());
    let list = facts(&[
        ("Site", &visitor.locale.site(&receipt.node)),
        ("Till", &till),
        ("Cashier", &receipt.cashier),
        ("Approved by", &approver.map_or("", |person| person.id.as_str())),
        (
            "Reason",
            &receipt.refund.as_ref().map(|refund| sentence(&refund.reason_code.replace('-', " "))).unwrap_or_default(),
        ),
        (say::VOIDED_BY, voided_by),
        (say::VOIDED_AT, &voided_at),
        ("Reason for the void", void_reason),
        ("Customer", &customer),
        ("Bought on", &bought),
    ]);
    card("Details", list)
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(LIST)?;
    let (client, site, id) = (visitor.client(), visitor.query.get("site"), visitor.query.get("id"));
    let unknown = || Reject::new(Reason::UnknownSale, say::UNKNOWN);
    let filter =
        ReceiptFilter { number: Some(id).filter(|id| !id.is_empty()).ok_or_else(unknown)?, ..ReceiptFilter::default() };
    let mut found = tables::receipts(&client, filter, latest(RELATED, String::new())).await?.rows;
    // The refund of an exchange is on the receipt of its sale.
    let stem = |id: &str| id.strip_suffix(".r").unwrap_or(id).to_owned();
    found.retain(|row| stem(&row.receipt.id) == stem(id));
    // A return's movement names the sale, and the site that took the goods back.
    let at_site =
        found.iter().find(|row| row.receipt.node == site).or(found.first()).ok_or_else(unknown)?.receipt.node.clone();
    found.retain(|row| row.receipt.node == at_site);
    found.sort_by_key(|row| row.receipt.refund.is_some());
    let first: &TillReceipt = &found[0].receipt;

    let filter = ReceiptFilter { sale: &first.id, ..ReceiptFilter::default() };
    let mut refunds = tables::receipts(&client, filter, latest(RELATED, String::new())).await?.rows;
    refunds.retain(|row| row.receipt.refund.as_ref().is_some_and(|refund| refund.sale_node == first.node));

    let sold =
        found.iter().flat_map(|row| &row.receipt.sale).flat_map(|sale| &sale.lines).map(|line| line.stock_key.as_ref());
    let returned = found
        .iter()
        .flat_map(|row| &row.receipt.refund)
        .flat_map(|refund| &refund.units)
        .map(|units| units.stock_key.as_ref());
    let items: Vec<String> = sold.chain(returned).map(|key| item_of(key).to_owned()).collect();
    let names = visitor.desk.readers.read(move |connection| Ok(catalog::variant_names(connection, items)?)).await?;
    let goods = Goods { visitor: &visitor, names };
    let mut about = found[0].clone();
    about.receipt.refund = found.iter().find_map(|row| row.receipt.refund.clone());
    let content = html! { div.split {
        div.stack {
            @for NamedReceipt { receipt, .. } in &found {
                @if let Some(sale) = &receipt.sale { (goods.sale(sale, receipt.voided)) }
                @if let Some(refund) = &receipt.refund { (goods.refund(refund)) }
            }
            @if !refunds.is_empty() { (card(say::REFUNDS, table(false).render(&visitor.locale, &refunds))) }
        }
        div.stack { (details(&visitor, &about)) }
    } };
    Ok(visitor.page(
        Head::new(say::receipt(&first.number)).badges(status(first)).line(visitor.locale.time(first.time_ms)),
        content,
    ))
}
