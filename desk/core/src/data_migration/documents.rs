//! Builds the import documents in booking order: items before their stock, and stock before the orders that need it.
//!
//! Must not know: rows of files, how documents are executed.

use std::collections::{BTreeMap, BTreeSet};

use stockmesh_proto::desk::v1::move_document::Content;
use stockmesh_proto::desk::v1::{
    GiftCard, MoveDocument, MoveGiftCards, MoveItems, MovePrices, MoveRange, MoveRow, MoveStock,
};
use stockmesh_proto::feed::v1::{
    JournalPrepared, OpeningStock, OpeningStockLine, VoucherLine, VoucherLineKind, VoucherRecorded, VoucherTender,
};

use super::check::item_of;
use super::pieces::Part;
use super::{Piece, Settings, books, short};

/// Maximum items, balances or gift cards per document.
const MANY: usize = 500;
/// Maximum prices or invoices per document.
const SOME: usize = 200;
/// Maximum lines per receipt.
const FEW: usize = 50;

/// Documents that may be booked in parallel once the earlier steps are booked.
#[derive(Clone, Debug, PartialEq)]
pub struct Step {
    /// Name, for people.
    pub name: &'static str,
    /// Documents.
    pub documents: Vec<MoveDocument>,
}

/// Parts of one kind, with their rows.
type Parts<T> = Vec<(MoveRow, T)>;

/// Everything that is to be booked, by kind.
#[derive(Default)]
struct Sorted {
    items: Parts<stockmesh_proto::coordinator::v1::Item>,
    prices: Parts<stockmesh_proto::desk::v1::Price>,
    stock: BTreeMap<String, Parts<OpeningStockLine>>,
    ranges: BTreeMap<String, BTreeSet<String>>,
    balances: BTreeMap<String, Parts<(String, i64)>>,
    receivables: BTreeMap<String, Parts<VoucherLine>>,
    gift_cards: BTreeMap<String, Parts<GiftCard>>,
    /// Documents of one row each.
    customers: Vec<MoveDocument>,
    purchase_orders: Vec<MoveDocument>,
    orders: Vec<MoveDocument>,
    paid: Vec<MoveDocument>,
    payables: Vec<MoveDocument>,
}

/// Makes the documents.
struct Making<'a> {
    settings: &'a Settings,
    entity: &'a str,
}

impl Making<'_> {
    fn id(&self, rows: &[MoveRow]) -> String {
        let parts: Vec<&[u8]> = rows.iter().flat_map(|row| [row.key.as_bytes(), &row.content]).collect();
        format!("{}-{}", self.settings.name, short(&parts))
    }

    fn document(&self, rows: Vec<MoveRow>, content: Content) -> MoveDocument {
        MoveDocument { document_id: self.id(&rows), rows, content: Some(content) }
    }

    /// Packs parts into documents of at most `size` parts each.
    fn chunks<T>(&self, parts: Parts<T>, size: usize, content: impl Fn(&str, Vec<T>) -> Content) -> Vec<MoveDocument> {
        let (mut parts, mut documents) = (parts.into_iter().peekable(), Vec::new());
        while parts.peek().is_some() {
            let (rows, values): (Vec<MoveRow>, Vec<T>) = parts.by_ref().take(size).unzip();
            let document_id = self.id(&rows);
            documents.push(MoveDocument { content: Some(content(&document_id, values)), document_id, rows });
        }
        documents
    }

    fn voucher(&self, id: &str, currency_code: &str, reason: &str, lines: Vec<VoucherLine>) -> VoucherRecorded {
        VoucherRecorded {
            voucher_id: id.to_owned(),
            entity: self.entity.to_owned(),
            currency_code: currency_code.to_owned(),
            date: self.settings.date.to_string(),
            bank: String::new(),
            reason: format!("{reason} of {}", self.settings.name),
            lines,
        }
    }

    fn sorted(&self, pieces: Vec<Piece>) -> Sorted {
        let mut sorted = Sorted::default();
        for Piece { key, content, part, places: _ } in pieces {
            let row = MoveRow { key, content };
            let one = |content| self.document(vec![row.clone()], content);
            match part {
                Part::Item(item) => sorted.items.push((row, item)),
                Part::Price(price) => sorted.prices.push((row, price)),
                Part::Customer(customer) => sorted.customers.push(one(Content::Customer(customer))),
                Part::Stock(node, line) => {
                    sorted.ranges.entry(node.clone()).or_default().insert(item_of(&line).to_owned());
                    sorted.stock.entry(node).or_default().push((row, line));
                }
                Part::PurchaseOrder(order) => {
                    let items = order.lines.iter().filter_map(|line| line.stock_key.as_ref());
                    let range = sorted.ranges.entry(order.node.clone()).or_default();
                    range.extend(items.map(|key| key.item.clone()));
                    sorted.purchase_orders.push(one(Content::PurchaseOrder(order)));
                }
                Part::Order(order) => sorted.orders.push(one(Content::Order(*order))),
                Part::Paid(voucher) => sorted.paid.push(one(Content::Voucher(voucher))),
                Part::Balance(account, minor, currency) => {
                    sorted.balances.entry(currency).or_default().push((row, (account, minor)));
                }
                Part::Receivable(line, currency) => {
                    sorted.receivables.entry(currency).or_default().push((row, line));
                }
                Part::Payable(invoice) => sorted.payables.push(one(Content::Invoice(invoice))),
                Part::GiftCard(card) => {
                    let currency = card.balance.as_ref().map(|money| money.currency_code.clone()).unwrap_or_default();
                    sorted.gift_cards.entry(currency).or_default().push((row, card));
                }
            }
        }
        sorted
    }

    fn ranges(&self, ranges: BTreeMap<String, BTreeSet<String>>) -> Vec<MoveDocument> {
        let mut documents = Vec::new();
        for (node, items) in ranges {
            let items: Vec<String> = items.into_iter().collect();
            for items in items.chunks(MANY) {
                let range = MoveRange { node: node.clone(), items: items.to_vec() };
                let document_id = format!("range-{node}-{}", documents.len());
                documents.push(MoveDocument { document_id, rows: Vec::new(), content: Some(Content::Range(range)) });
            }
        }
        documents
    }

    fn stock(&self, stock: BTreeMap<String, Parts<OpeningStockLine>>) -> Vec<MoveDocument> {
        let of_node = |(node, lines): (String, Parts<OpeningStockLine>)| {
            self.chunks(lines, FEW, |id, lines| {
                let reference = self.settings.name.clone();
                let stock = Some(OpeningStock { receipt_id: id.to_owned(), reference, lines });
                Content::Stock(MoveStock { node: node.clone(), stock })
            })
        };
        stock.into_iter().flat_map(of_node).collect()
    }

    /// Builds one journal for all accounts, unless they are too many.
    fn journals(&self, balances: BTreeMap<String, Parts<(String, i64)>>) -> Vec<MoveDocument> {
        let of_currency = |(currency_code, balances): (String, Parts<(String, i64)>)| {
            self.chunks(balances, MANY, |id, balances| {
                Content::Journal(JournalPrepared {
                    journal_id: id.to_owned(),
                    entity: self.entity.to_owned(),
                    currency_code: currency_code.clone(),
                    date: self.settings.date.to_string(),
                    reason: format!("opening balances of {}", self.settings.name),
                    lines: books::journal(balances),
                    reverses_journal_id: String::new(),
                })
            })
        };
        balances.into_iter().flat_map(of_currency).collect()
    }

    fn receivables(&self, receivables: BTreeMap<String, Parts<VoucherLine>>) -> Vec<MoveDocument> {
        let of_currency = |(currency, lines): (String, Parts<VoucherLine>)| {
            self.chunks(lines, SOME, |id, lines| Content::Voucher(self.voucher(id, &currency, "open invoices", lines)))
        };
        receivables.into_iter().flat_map(of_currency).collect()
    }

    fn gift_cards(&self, cards: BTreeMap<String, Parts<GiftCard>>) -> Vec<MoveDocument> {
        let of_currency = |(currency, cards): (String, Parts<GiftCard>)| {
            self.chunks(cards, MANY, |id, cards| {
                let mut programs: BTreeMap<String, i64> = BTreeMap::new();
                for card in &cards {
                    let minor = card.balance.as_ref().map_or(0, |money| money.minor);
                    *programs.entry(card.program.clone()).or_default() += minor;
                }
                let line = |(program, amount_minor)| VoucherLine {
                    kind: VoucherLineKind::GiftCardSold.into(),
                    amount_minor,
                    program,
                    tender: VoucherTender::Opening.into(),
                    ..VoucherLine::default()
                };
                let lines = programs.into_iter().map(line).collect();
                let voucher = Some(self.voucher(id, &currency, "gift cards", lines));
                Content::GiftCards(MoveGiftCards { cards, voucher })
            })
        };
        cards.into_iter().flat_map(of_currency).collect()
    }
}

/// Builds documents from pieces, grouped into steps. Empty steps are left out.
#[must_use]
pub fn documents(pieces: Vec<Piece>, settings: &Settings, entity: &str) -> Vec<Step> {
    let making = Making { settings, entity };
    let Sorted {
        items,
        prices,
        stock,
        ranges,
        balances,
        receivables,
        gift_cards,
        customers,
        purchase_orders,
        orders,
        paid,
        payables,
    } = making.sorted(pieces);
    let items = making.chunks(items, MANY, |_, items| Content::Items(MoveItems { items }));
    let prices = making.chunks(prices, SOME, |_, prices| Content::Prices(MovePrices { prices }));
    let steps = [
        ("items", items),
        ("items of sites", making.ranges(ranges)),
        ("prices", prices),
        ("customers", customers),
        ("stock", making.stock(stock)),
        ("purchase orders", purchase_orders),
        ("orders", orders),
        ("payments of orders", paid),
        ("balances", making.journals(balances)),
        ("invoices of suppliers", payables),
        ("invoices to customers", making.receivables(receivables)),
        ("gift cards", making.gift_cards(gift_cards)),
    ];
    let steps = steps.into_iter().filter(|(_, documents)| !documents.is_empty());
    steps.map(|(name, documents)| Step { name, documents }).collect()
}
