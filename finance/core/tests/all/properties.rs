//! Tests properties of every history: entries balance, layers equal the accounts, totals are the same however feeds interleave, and nothing posts
//! twice.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use proptest::prelude::*;
use stockmesh_finance_core::accounts::{is_eliminated, part};
use stockmesh_finance_core::memory::MemoryRecords;
use stockmesh_finance_core::records::{Expense, Issuer, OfficeRecord, PassageKind};
use stockmesh_finance_core::settings::GroupTax;
use stockmesh_finance_core::taxes::TaxKind;
use stockmesh_finance_core::{Offered, Settings, Source};
use stockmesh_proto::common::v1::{PaymentTerms, Tender};
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_proto::feed::v1::{LandedCost, LandedCostBasis, LandedReceipt, SupplierInvoiceLine};
use stockmesh_types::{ChainHash, FeedId, LegalEntity, Reason, share};

use crate::common::*;
use crate::world;
use crate::world::{World, steps};

/// Stack of the service's writer: a cost that becomes known late is passed on as deep as goods were moved.
const STACK_BYTES: usize = 64 * 1024 * 1024;

/// Works with the stack that the service's writer has.
fn as_the_writer<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().stack_size(STACK_BYTES).spawn_scoped(scope, work).unwrap();
        thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

fn ledger_of(facts: &[Sent], batch: usize) -> Ledger {
    ledger_by(Settings::default(), facts, batch)
}

fn ledger_by(settings: Settings, facts: &[Sent], batch: usize) -> Ledger {
    as_the_writer(|| {
        let mut ledger = Ledger::empty();
        ledger.books.keep_by(settings);
        for (n, sent) in facts.iter().enumerate() {
            ledger.post(sent);
            if n % batch == 0 {
                ledger.write();
            }
        }
        ledger.write();
        ledger
    })
}

/// Units and value on hand, units and value pending, units and value unreceived, by node and stock key.
fn stock(records: &MemoryRecords) -> BTreeMap<String, [i64; 6]> {
    let cells = records.cells.iter().map(|(key, cell)| {
        let unreceived: i64 = cell.unreceived.iter().map(|span| span.to - span.from).sum();
        let provisional = cell.unreceived.iter().map(|span| span.value_minor).sum();
        let values =
            [cell.quantity, cell.value_minor, cell.pending_quantity, cell.pending_value_minor, unreceived, provisional];
        (format!("{} {}", key.node, key.stock_key), values)
    });
    cells.collect()
}

fn check_books(ledger: &mut Ledger) {
    let balances = ledger.balances();
    let records = ledger.books.records();
    let mut previous = ChainHash::START;
    let parts: BTreeSet<_> = records.entries.iter().map(|entry| (&entry.source, &entry.rule, entry.part)).collect();
    assert_eq!(parts.len(), records.entries.len(), "each part of a rule's entries of a fact is posted once");
    for (entry, number) in records.entries.iter().zip(1..) {
        assert_eq!(entry.number, number);
        assert!(entry.balanced(), "{entry:?}");
        assert!(entry.postings.iter().all(|posting| posting.amount_minor != 0));
        assert_eq!(entry.hash, entry.chain_hash(&previous));
        previous = entry.hash;
    }
    let mut by_account: BTreeMap<String, i64> = BTreeMap::new();
    for (key, cell) in &records.cells {
        let left = cell.layers.iter().map(|layer| layer.quantity - layer.taken).sum::<i64>();
        let value: i64 = cell.on_hand().map(|(_, value_minor)| value_minor).sum();
        assert_eq!((cell.quantity, cell.value_minor), (left, value), "layers of {} at {}", key.stock_key, key.node);
        assert!(left > 0 || value == 0, "nothing on hand has no value");
        let unreceived: i64 = cell.unreceived.iter().map(|span| span.value_minor).sum();
        for (account, value) in [
            ("Assets:Inventory", cell.value_minor),
            ("Assets:ReturnsPending", cell.pending_value_minor),
            ("Assets:GoodsHeld", cell.held_value_minor),
            ("Liabilities:UnreceivedStock", -unreceived),
        ] {
            *by_account.entry(format!("{account}:{}", part(key.node.as_str()))).or_default() += value;
        }
    }
    for (account, value) in by_account {
        let posted: i64 =
            balances.iter().filter(|(name, _)| name.split(' ').nth(1) == Some(&account)).map(|(_, minor)| minor).sum();
        assert_eq!(posted, value, "{account} equals its layers");
    }
    check_custody(records, &balances);
}

/// Value in transit, or waiting for a further step, equals its records.
fn check_custody(records: &MemoryRecords, balances: &BTreeMap<String, i64>) {
    let posted = |names: &[&str]| -> i64 {
        let of = |name: &str| names.iter().any(|prefix| name.split(' ').nth(1).is_some_and(|n| n.starts_with(prefix)));
        balances.iter().filter(|(name, _)| of(name)).map(|(_, minor)| minor).sum()
    };
    let set_aside: i64 = records.cells.values().map(|cell| cell.set_aside_value_minor).sum();
    assert_eq!(posted(&["Assets:Refurbishment:", "Assets:LiquidationStock:", "Assets:VendorReturns:"]), set_aside);
    for (kind, expense, account) in [
        (PassageKind::Transfer, Expense::InTransit, "Assets:InTransit:"),
        (PassageKind::Conversion, Expense::Conversion, "Assets:Conversion:"),
    ] {
        let out: i64 = records
            .issues
            .values()
            .filter(|issue| issue.expense == expense)
            .flat_map(|issue| issue.parts.iter().map(|part| part.value_minor))
            .sum();
        let arrived = records.passages.values().filter(|passage| passage.kind == kind && passage.costed);
        let arrived: i64 = arrived.map(|passage| passage.value_minor).sum();
        assert_eq!(posted(&[account]), out - arrived, "{account}");
    }
    for passage in records.passages.values().filter(|passage| passage.costed) {
        let parts: i64 = passage.parts.iter().map(|part| part.value_minor).sum();
        assert_eq!(parts, passage.value_minor, "the parts of a passage are the whole");
    }
}

/// Whether found units took the cost of other sites. That estimate is made of the facts known so far.
fn borrowed_a_cost(ledger: &mut Ledger) -> bool {
    ledger.books.records().entries.iter().any(|entry| entry.description.ends_with("at the cost of other sites"))
}

/// Whether an account holds goods, or their expense.
fn is_at_cost(account: &str) -> bool {
    let goods = [
        "Inventory",
        "ReturnsPending",
        "InTransit",
        "Conversion",
        "Refurbishment",
        "LiquidationStock",
        "VendorReturns",
        "Intercompany",
    ];
    account.starts_with("Expenses:")
        || account.split(':').nth(1).is_some_and(|name| name == "UnreceivedStock" || goods.contains(&name))
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 256, ..ProptestConfig::default() })]

    /// IFRS 10.B86: business between entities comes to zero for the group, in whatever order it becomes known. Markups
    /// on hand equal the records of group stock.
    #[test]
    fn what_entities_earn_by_each_other_comes_to_zero(
        steps in steps(60),
        choices in proptest::collection::vec(0_usize..4, 0..120),
    ) {
        let markups = ["uk", "ie"].map(|entity| (LegalEntity::new(entity).unwrap(), 70_000));
        let entity = |name: &str| LegalEntity::new(name).unwrap();
        let tax = |from, to, reverse_charge| GroupTax {
            from: entity(from),
            to: entity(to),
            jurisdiction: "GROUP".into(),
            rate_ppm: 190_000,
            reverse_charge,
        };
        let group_taxes = vec![tax("uk", "ie", false), tax("ie", "uk", true)];
        let invoicing = [(entity("uk"), Issuer::default())].into();
        let transfer_markups = markups.into();
        let settings = Settings { transfer_markups, group_taxes, invoicing, ..Settings::default() };
        let mut ledger = ledger_by(settings, &World::of(&steps, false).interleaved(&choices), 1);
        check_books(&mut ledger);
        let balances = ledger.balances();
        let eliminated = balances.iter().filter(|(key, _)| key.split(' ').nth(1).is_some_and(is_eliminated));
        prop_assert_eq!(eliminated.map(|(_, minor)| minor).sum::<i64>(), 0);
        // Debts between the entities are the same from both sides, taxes included; each tax was also paid, on the same
        // price.
        let of = |account: &str| balances.get(account).copied().unwrap_or(0);
        prop_assert_eq!(of("uk Assets:Intercompany:Ie GBP"), -of("ie Assets:Intercompany:Uk GBP"));
        let mut between = (0, 0);
        for (key, sums) in ledger.books.records().taxes.iter().filter(|(key, _)| key.jurisdiction == "GROUP") {
            prop_assert_eq!(sums.beyond_rounding(key.rate_ppm), 0, "{:?} {:?}", key, sums);
            let sign = if key.kind == TaxKind::Purchases { -1 } else { 1 };
            between = (between.0 + sign * sums.base_minor, between.1 + sign * sums.tax_minor);
        }
        prop_assert_eq!(between, (0, 0));
        let bills = ledger.books.records().office.values().filter_map(|record| match record {
            OfficeRecord::Bill(bill) => Some(bill.number),
            _ => None,
        });
        let mut numbers: Vec<u64> = bills.collect();
        numbers.sort_unstable();
        let first_credit_note = stockmesh_proto::bills::CREDIT_NOTES_AFTER + 1;
        let (invoices, credit_notes) = numbers.split_at(numbers.partition_point(|number| *number < first_credit_note));
        for (series, first) in [(invoices, 1), (credit_notes, first_credit_note)] {
            prop_assert!(series.iter().copied().eq((first..).take(series.len())), "{:?}", numbers);
        }
        let mut held: BTreeMap<String, i64> = BTreeMap::new();
        for record in ledger.books.records().office.values() {
            if let OfficeRecord::GroupStock(stock) = record {
                *held.entry(format!("{} Assets:IntercompanyMarkup {}", stock.entity, stock.currency)).or_default() +=
                    stock.held_minor;
            }
        }
        held.retain(|_, minor| *minor != 0);
        let booked = balances.into_iter().filter(|(key, _)| key.contains("Assets:IntercompanyMarkup"));
        prop_assert_eq!(booked.collect::<BTreeMap<_, _>>(), held);
    }

    #[test]
    fn books_hold_whatever_happens(steps in steps(60), choices in proptest::collection::vec(0_usize..4, 0..120)) {
        let world = World::of(&steps, false);
        let mut ledger = ledger_of(&world.interleaved(&choices), 1);
        check_books(&mut ledger);
        // Units in the books are units on the shelf, less those that left before their receipt.
        let stock = stock(ledger.books.records());
        for ((node, item), on_hand) in &world.on_hand {
            let [quantity, _, _, _, unreceived, _] = stock.get(&format!("{node} {item}")).copied().unwrap_or_default();
            prop_assert_eq!((quantity, unreceived), ((*on_hand).max(0), (-*on_hand).max(0)), "{} at {}", item, node);
        }
    }

    #[test]
    fn books_hold_when_returns_are_taken_for_what_left_later(
        steps in steps(60), choices in proptest::collection::vec(0_usize..4, 0..120),
    ) {
        let mut ledger = ledger_of(&World::scattered(&steps).interleaved(&choices), 3);
        check_books(&mut ledger);
    }

    #[test]
    fn any_interleaving_of_feeds_gives_the_same_books(
        steps in steps(60),
        choices in proptest::collection::vec(0_usize..4, 0..150),
        others in proptest::collection::vec(0_usize..4, 0..150),
    ) {
        let world = World::of(&steps, false);
        let mut both = [ledger_of(&world.interleaved(&choices), 1), ledger_of(&world.interleaved(&others), 7)];
        let [mut one, mut other] = both.each_mut().map(|ledger| (ledger.balances(), stock(ledger.books.records())));
        if both.iter_mut().any(borrowed_a_cost) {
            for (balances, stock) in [&mut one, &mut other] {
                balances.retain(|key, _| !key.split(' ').nth(1).is_some_and(is_at_cost));
                stock.values_mut().for_each(|values| values.iter_mut().skip(1).step_by(2).for_each(|minor| *minor = 0));
            }
        }
        prop_assert_eq!(one, other);
    }

    #[test]
    fn the_same_arrival_order_gives_the_same_bytes(
        steps in steps(40), choices in proptest::collection::vec(0_usize..4, 0..100), batch in 1_usize..50,
    ) {
        let facts = World::of(&steps, false).interleaved(&choices);
        let mut one = ledger_of(&facts, 1);
        let mut other = ledger_of(&facts, batch);
        let (one, other) = (one.books.records(), other.books.records());
        prop_assert_eq!(one.meta.head.hash, other.meta.head.hash);
        prop_assert_eq!(&one.suspense, &other.suspense);
        prop_assert_eq!(&one.cells, &other.cells);
        prop_assert_eq!(&one.balances, &other.balances);
    }

    #[test]
    fn documents_that_come_again_in_another_epoch_change_nothing(
        steps in steps(40), choices in proptest::collection::vec(0_usize..4, 0..100),
    ) {
        let world = World::of(&steps, false);
        let facts = world.interleaved(&choices);
        let mut ledger = ledger_of(&facts, 1);
        for node in world::NODES {
            let sealed = world.feeds.get(&format!("node/{node}")).map_or(0, |facts| facts.len() as u64);
            ledger.send("coordinator/1", epoch_opened(node, 2, sealed, 0));
        }
        let (before, entries) = (ledger.balances(), ledger.books.records().entries.len());
        let suspended = ledger.books.records().suspense.len();
        for sent in &facts {
            // An inspection has no number of its own: it is told apart by its place in the feed alone.
            if !matches!(sent.body.fact, Some(Fact::ReturnInspected(_))) {
                let feed = FeedId { epoch: 2, ..sent.source.feed.clone() };
                ledger.post(&Sent { source: Source { feed, seq: sent.source.seq }, body: sent.body.clone() });
            }
        }
        ledger.write();
        prop_assert_eq!(ledger.balances(), before);
        prop_assert_eq!(ledger.books.records().entries.len(), entries);
        prop_assert_eq!(ledger.books.records().suspense.len(), suspended);
    }

    #[test]
    fn nothing_is_left_of_deposits_when_every_order_is_done(
        steps in steps(60), choices in proptest::collection::vec(0_usize..4, 0..120),
    ) {
        let mut ledger = ledger_of(&World::of(&steps, true).interleaved(&choices), 5);
        let balances = ledger.balances();
        for account in ["Liabilities:CustomerDeposits", "Liabilities:OutputVat:GB", "Assets:VatOnDeposits:GB"] {
            prop_assert_eq!(balances.get(&format!("uk {account} GBP")), None, "{}", account);
        }
        // Debts between entities are the same from both sides.
        let owed = |entity: &str, other: &str| {
            balances.get(&format!("{entity} Assets:Intercompany:{other} GBP")).copied().unwrap_or(0)
        };
        prop_assert_eq!(owed("uk", "Ie"), -owed("ie", "Uk"));
        prop_assert!(ledger.reasons().iter().all(|reason| reason.starts_with("COST_NOT_KNOWN ")));
    }

    /// Cost in = cost out + on hand, to the minor unit, with invoices of suppliers at random times: at, above and below the
    /// order's price, before and after their goods.
    #[test]
    fn late_invoices_find_their_goods(
        steps in steps(60),
        choices in proptest::collection::vec(0_usize..4, 0..120),
        invoices in proptest::collection::vec((0_usize..140, any::<bool>(), any::<bool>(), 1_i64..9, 1_i64..4_000), 1..25),
    ) {
        let facts = World::of(&steps, false).interleaved(&choices);
        let (mut ledger, mut desk) = (Ledger::empty(), Desk::default());
        for (at, sent) in facts.iter().map(Some).chain([None]).enumerate() {
            for (n, (when, in_uk, is_a, quantity, net)) in invoices.iter().enumerate() {
                if (*when).min(facts.len()) != at {
                    continue;
                }
                let item = if *is_a { "A" } else { "B" };
                // Numbers that are far from each other: nothing is taken for a duplicate but by amount and date.
                let id = format!("I{n}{n}{n}{n}");
                let mut invoice = invoiced(&id, vec![goods(item, *quantity, *net)]);
                invoice.entity = if *in_uk { "uk" } else { "ie" }.into();
                prop_assert_eq!(desk.offer(&mut ledger, "ann", received_invoice(invoice)), Ok(Offered::Taken));
                // A second person accepts every price; what has not arrived waits on.
                let released = desk.offer(&mut ledger, "bob", released_invoice(&id)).map_err(|reject| reject.reason);
                let expected = [Ok(Offered::Taken), Err(Reason::InvoiceDecided), Err(Reason::GoodsNotReceived)];
                prop_assert!(expected.contains(&released), "{released:?}");
            }
            if let Some(sent) = sent {
                ledger.post(sent);
            }
        }
        ledger.write();
        check_books(&mut ledger);
        let balances = ledger.balances();
        let records = ledger.books.records();
        for entity in ["uk", "ie"] {
            let of = |account: &str| balances.get(&format!("{entity} {account} GBP")).copied().unwrap_or(0);
            let (mut owed, mut payable) = (0, 0);
            for record in records.office.values() {
                match record {
                    OfficeRecord::PurchaseLine(line) if line.entity.as_str() == entity => owed += line.owed_minor(),
                    OfficeRecord::Invoice(invoice) if invoice.entity.as_str() == entity => payable += invoice.open_minor(),
                    _ => {}
                }
            }
            prop_assert_eq!(of("Liabilities:Grni"), -owed);
            prop_assert_eq!(of("Liabilities:AccountsPayable"), -payable);
        }
        // Units of an order line that are not invoiced are those of its receipts.
        let mut left: BTreeMap<&str, i64> = BTreeMap::new();
        for record in records.office.values() {
            if let OfficeRecord::Slice(slice) = record {
                *left.entry(&slice.purchase_line).or_default() += slice.quantity - slice.invoiced;
            }
        }
        for (key, record) in &records.office {
            if let OfficeRecord::PurchaseLine(line) = record {
                prop_assert_eq!(line.open_units(), left.get(key.as_str()).copied().unwrap_or(0), "{}", key);
            }
        }
    }

    /// Cost in = cost out + on hand, to the minor unit, with freight bills and credit notes at random times, before and after
    /// their receipts, while goods are sold, come back, move on and become others.
    #[test]
    fn landed_costs_find_their_goods(
        steps in steps(60),
        choices in proptest::collection::vec(0_usize..4, 0..120),
        bills in proptest::collection::vec((0_usize..140, 0_usize..60, any::<bool>(), any::<bool>(), 1_i64..4_000), 1..25),
    ) {
        let facts = World::of(&steps, false).interleaved(&choices);
        let receipts: Vec<LandedReceipt> = facts
            .iter()
            .filter_map(|sent| match &sent.body.fact {
                Some(Fact::StockReceived(fact)) if fact.lines.iter().all(|line| line.exception_id.is_empty()) => {
                    let node = sent.source.feed.participant.trim_start_matches("node/").to_owned();
                    Some(LandedReceipt { node, receipt_id: fact.receipt_id.clone() })
                }
                _ => None,
            })
            .collect();
        let (mut ledger, mut desk) = (Ledger::empty(), Desk::default());
        for (at, sent) in facts.iter().map(Some).chain([None]).enumerate() {
            for (n, (when, pick, by_value, credit, net)) in bills.iter().enumerate() {
                if (*when).min(facts.len()) != at || receipts.is_empty() {
                    continue;
                }
                let named: Vec<_> = (0..=pick % 3).map(|more| receipts[(pick + more) % receipts.len()].clone()).collect();
                let entity = if named[0].node == "st-2" { "ie" } else { "uk" };
                let mut ours: Vec<LandedReceipt> = Vec::new();
                for one in named.into_iter().filter(|one| (one.node == "st-2") == (entity == "ie")) {
                    if !ours.contains(&one) {
                        ours.push(one);
                    }
                }
                let basis = if *by_value { LandedCostBasis::Value } else { LandedCostBasis::Quantity };
                let landed_cost = Some(LandedCost { basis: basis.into(), receipts: ours, weights: Vec::new(), replaces: Vec::new() });
                let line = SupplierInvoiceLine { net_minor: *net, landed_cost, ..SupplierInvoiceLine::default() };
                let id = format!("F{n}{n}{n}{n}");
                let mut bill = invoiced(&id, vec![line]);
                (bill.entity, bill.credit_note) = (entity.into(), *credit);
                prop_assert_eq!(desk.offer(&mut ledger, "ann", received_invoice(bill)), Ok(Offered::Taken));
                let released = desk.offer(&mut ledger, "bob", released_invoice(&id)).map_err(|reject| reject.reason);
                let expected = [Ok(Offered::Taken), Err(Reason::InvoiceDecided), Err(Reason::GoodsNotReceived)];
                prop_assert!(expected.contains(&released), "{released:?}");
            }
            if let Some(sent) = sent {
                ledger.post(sent);
            }
        }
        ledger.write();
        check_books(&mut ledger);
        let balances = ledger.balances();
        let posted = |names: &[&str]| -> i64 {
            let of = |key: &str| key.split(' ').nth(1).is_some_and(|account| names.iter().any(|name| account.starts_with(name)));
            balances.iter().filter(|(key, _)| of(key)).map(|(_, minor)| minor).sum()
        };
        // Received goods are owed. They are on hand, on their way, set aside, or gone at their cost. Debts between
        // entities come to zero.
        let goods = [
            "Assets:Inventory", "Assets:ReturnsPending", "Assets:GoodsHeld", "Assets:InTransit", "Assets:Conversion",
            "Assets:Refurbishment", "Assets:LiquidationStock", "Assets:VendorReturns", "Assets:SupplierClaims",
            "Liabilities:UnreceivedStock", "Expenses:",
        ];
        prop_assert_eq!(posted(&goods), -posted(&["Liabilities:Grni", "Liabilities:AccountsPayable"]));
        let open = |record: &OfficeRecord| match record {
            OfficeRecord::Invoice(invoice) => invoice.open_minor(),
            _ => 0,
        };
        let owed: i64 = ledger.books.records().office.values().map(open).sum();
        prop_assert_eq!(posted(&["Liabilities:AccountsPayable"]), -owed);
        // In the end no bill waits: every receipt is there.
        let waits = |record: &OfficeRecord| matches!(record, OfficeRecord::Receipt(receipt) if !receipt.waiting.is_empty());
        prop_assert!(!ledger.books.records().office.values().any(waits));
    }

    /// Splits of one line over shipments, cancellations and returns, against the line's own totals.
    #[test]
    fn parts_of_a_line_add_up_to_it(
        quantity in 1_i64..40, sales in 0_i64..100_000, cuts in proptest::collection::vec((1_i64..9, 0_u8..3), 1..40),
    ) {
        let mut ledger = Ledger::new();
        ledger.send("node/dc-1", received("R", "A", quantity, 3 * quantity + 1));
        let (discount, coupon) = (sales / 9, sales / 13);
        ledger.send(
            "coordinator/1",
            ordered("O", PaymentTerms::Prepaid, &[("A", quantity, vat_price(sales, discount, coupon))]),
        );
        let (mut gone, mut off, mut back) = (0, 0, 0);
        for (n, (units, kind)) in cuts.iter().chain([&(1_000, 0), &(1_000, 2)]).enumerate() {
            let open = (*units).min(quantity - gone - off);
            match kind {
                0 if open > 0 => {
                    gone += open;
                    ledger.send("node/dc-1", shipped(&format!("S{n}"), "O", &[(1, "A", open)]));
                }
                1 if open > 0 => {
                    off += open;
                    ledger.send("coordinator/1", cancelled("O", 1, off));
                }
                2 if gone > back => {
                    let units = (*units).min(gone - back);
                    back += units;
                    ledger.send("node/dc-1", returned_order(&format!("T{n}"), "O", 1, "A", units));
                }
                _ => {}
            }
        }
        prop_assert_eq!((gone + off, back), (quantity, gone));
        let balances = ledger.balances();
        let of = |account: &str| balances.get(&format!("uk {account} GBP")).copied().unwrap_or(0);
        // All came back or was cancelled: what was paid is to be refunded, and nothing else is left of the sale.
        let tax = stockmesh_types::money::tax_of(sales - discount, 200_000).unwrap();
        prop_assert_eq!(of("Assets:PspClearing"), sales - discount - coupon + tax);
        prop_assert_eq!(of("Liabilities:RefundsPayable"), -(sales - discount - coupon + tax));
        prop_assert_eq!(of("Liabilities:TaxPayable:GB"), 0);
        prop_assert_eq!(of("Assets:CouponReceivable"), 0);
        prop_assert_eq!(of("Income:Sales:Web") + of("Income:Discounts:Web") + of("Income:SalesReturns:Web"), 0);
        prop_assert_eq!(of("Expenses:CostOfGoodsSold"), 0);
        prop_assert_eq!(of("Assets:ReturnsPending:Dc-1") + of("Assets:Inventory:Dc-1"), 3 * quantity + 1);
    }

    /// First in, first out, against a queue of single units; sales may come before receipts.
    #[test]
    fn cost_is_first_in_first_out(moves in proptest::collection::vec((any::<bool>(), 1_i64..8, 0_i64..500), 1..40)) {
        let mut ledger = Ledger::new();
        let (mut units, mut owed, mut cost) = (VecDeque::new(), 0_i64, 0_i64);
        for (n, (arrives, quantity, value)) in moves.iter().enumerate() {
            if *arrives {
                ledger.send("node/st-1", received(&format!("R{n}"), "A", *quantity, *value));
                units.extend((0..*quantity).map(|unit| share(*value, unit, unit + 1, *quantity)));
            } else {
                ledger.send("node/st-1", sold(&format!("C{n}"), Tender::Cash, &[("A", *quantity, vat_price(9, 0, 0))]));
                owed += quantity;
            }
            while owed > 0 && let Some(unit) = units.pop_front() {
                owed -= 1;
                cost += unit;
            }
        }
        let balances = ledger.balances();
        let of = |account: &str| balances.get(&format!("uk {account} GBP")).copied().unwrap_or(0);
        prop_assert_eq!(of("Assets:Inventory:St-1"), units.iter().sum::<i64>());
        prop_assert_eq!(of("Expenses:CostOfGoodsSold") + of("Liabilities:UnreceivedStock:St-1"), cost);
        if owed == 0 {
            prop_assert_eq!(of("Liabilities:UnreceivedStock:St-1"), 0);
        }
    }
}
