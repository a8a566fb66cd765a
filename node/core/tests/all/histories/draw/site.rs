//! Generates receipts, movements inside the site, and counts.

use super::super::notebook::Came;
use super::*;

pub(super) fn draw(kind: Kind, [a, b, c, d]: Dice, book: &Notebook, numbers: &mut Numbers) -> Option<Command> {
    Some(match kind {
        Kind::ReceiveStock => {
            let expected: Vec<_> = book.inbounds.iter().filter(|(_, inbound)| !inbound.transfer).collect();
            let against = if a.is_multiple_of(3) { nth(&expected, a / 3) } else { None };
            let mut lines = Vec::new();
            for at in 0..1 + d % 2 {
                let (b, c) = (b.wrapping_add(at * 7), c.wrapping_add(at * 11));
                let line =
                    against.and_then(|(_, inbound)| inbound.lines.iter().nth(usize::from(b) % inbound.lines.len()));
                let key = line.map_or_else(|| key(b), |(_, line)| line.key.clone());
                let most = if key.item.as_str() == "S" { 3 } else { 9 };
                let case = key == item_key("A") && c.is_multiple_of(8);
                let units = if case { CASE } else { some(&key, c, most) };
                let entered = case.then(|| wire::EnteredQuantity { quantity: 1, pack: "case".into() });
                let condition = match c % 10 {
                    8 => ReceivedCondition::Damaged,
                    9 => ReceivedCondition::Quarantined,
                    _ => ReceivedCondition::Sellable,
                };
                lines.push(ReceiptLine {
                    units: incoming(book, &key, units, d.wrapping_add(at)),
                    quantity: Asked { base: (!case).then_some(units), entered },
                    inbound_line: line.map_or(0, |(n, _)| *n),
                    ..ReceiptLine::plain(key, units, condition, euros(100))
                });
            }
            Command::ReceiveStock(ReceiveStock {
                receipt_id: numbers.next(a),
                kind: ReceiptKind::PurchaseOrder,
                reference: String::new(),
                lines,
                inbound: against.map(|(id, _)| doc(id)),
            })
        }
        Kind::AdjustStock => {
            let there: Vec<&StockKey> =
                book.shelves.iter().filter(|(_, shelf)| shelf.sellable > 0).map(|(key, _)| key).collect();
            let key = nth(&there, a).filter(|_| a % 8 > 0).map_or_else(|| key(a), |key| (*key).clone());
            let here = book.shelf(&key).sellable;
            let (delta, reason) = match b % 6 {
                0 => (some(&key, c, 3), AdjustReason::Found),
                1 => (some(&key, c, 3), AdjustReason::Count),
                2 => (-some(&key, c, 3).min(here.max(1)), AdjustReason::Loss),
                3 => (-some(&key, c, 3), AdjustReason::Damage),
                4 => (-some(&key, c, 3).min(here.max(1)), AdjustReason::Damage),
                _ => (-some(&key, c, 3).min(here.max(1)), AdjustReason::Count),
            };
            let units = match delta {
                1.. => incoming(book, &key, delta, d),
                _ => outgoing(book, &key, Condition::Sellable, -delta, d),
            };
            Command::AdjustStock(AdjustStock { units, ..AdjustStock::plain(doc("adj"), key, delta, reason) })
        }
        Kind::MoveStock => {
            use Condition::{Damaged, Quarantined, Sellable};
            let ways = [
                (MoveReason::Damage, Sellable, Some(Damaged)),
                (MoveReason::Quarantine, Sellable, Some(Quarantined)),
                (MoveReason::ProductRecall, Damaged, Some(Quarantined)),
                (MoveReason::Release, Quarantined, Some(Sellable)),
                (MoveReason::Rework, Damaged, Some(Sellable)),
                (MoveReason::Expired, Sellable, Some(Damaged)),
                (MoveReason::Correction, Quarantined, Some(Damaged)),
                (MoveReason::WriteOff, Damaged, None),
                (MoveReason::InternalUse, Quarantined, None),
                (MoveReason::WriteOff, Sellable, None),
                (MoveReason::Release, Damaged, Some(Sellable)),
            ];
            // Mostly units that are there.
            let there: Vec<_> = ways
                .into_iter()
                .flat_map(|way| book.shelves.iter().map(move |(key, shelf)| (way, key, shelf.of(way.1))))
                .filter(|(.., units)| *units > 0)
                .collect();
            let ((reason, from, to), key, units) = *nth(&there, a)?;
            let units = some(key, b, 4).min(if c.is_multiple_of(8) { i64::MAX } else { units });
            Command::MoveStock(MoveStock {
                movement_id: doc("move"),
                stock_key: key.clone(),
                quantity: Asked::base(units),
                from,
                to,
                reason,
                reference: String::new(),
                units: outgoing(book, key, from, units, d),
            })
        }
        Kind::PutAwayStock => {
            let there: Vec<_> = book
                .shelves
                .iter()
                .flat_map(|(key, shelf)| Condition::ALL.map(|condition| (key, condition, shelf.of(condition))))
                .filter(|(.., units)| *units > 0)
                .collect();
            let (key, condition, units) = *nth(&there, a)?;
            let units = some(key, b, 4).min(units);
            let bins: Vec<&String> = book.bins.keys().collect();
            let to_bin = if c.is_multiple_of(6) { "" } else { nth(&bins, c).map_or("", |bin| bin.as_str()) };
            Command::PutAwayStock(PutAwayStock {
                movement_id: doc("away"),
                stock_key: key.clone(),
                quantity: Asked::base(units),
                condition,
                units: outgoing(book, key, condition, units, d),
                to_bin: label(to_bin),
            })
        }
        Kind::SetBins => {
            let bin = |n: u16| label(["B-1", "B-2", "B-3", "B-4"][usize::from(n) % 4]);
            let zone = label(["Z1", "Z2"][usize::from(b) % 2]);
            let set = vec![(bin(a), Bin { zone, accessible: c.is_multiple_of(2), walk_order: u32::from(c % 5) })];
            let known: Vec<&String> = book.bins.keys().collect();
            let empty: Vec<&String> =
                known.iter().copied().filter(|bin| !book.piles.keys().any(|(.., of)| of == *bin)).collect();
            let gone = nth(if d.is_multiple_of(9) { &known } else { &empty }, d).filter(|_| d.is_multiple_of(3));
            let gone: Vec<Label> = gone.map(|bin| label(bin)).into_iter().collect();
            Command::SetBins(SetBins { set, removed: gone })
        }
        Kind::ExpireLots => Command::ExpireLots(ExpireLots { movement_id: doc("expire") }),
        Kind::ResolveException => {
            let all: Vec<u64> = book.exceptions.keys().copied().collect();
            let plain: Vec<u64> = book.exceptions.iter().filter(|(_, held)| held.is_none()).map(|(n, _)| *n).collect();
            let n = *nth(if b.is_multiple_of(8) { &all } else { &plain }, a)?;
            let exception = ExceptionId(Issued { epoch: 1, n });
            // Mostly a possible number: all of them, some, or none.
            let found = book.reported.get(&n).filter(|_| d % 16 != 15).map(|of| i64::from(d) % (of.units() + 1));
            let serials = match book.nameless.get(&n) {
                Some((key, units)) if !c.is_multiple_of(8) => {
                    let apart = book.apart(key);
                    let asked = (*units).min(apart.abs()) as usize;
                    let known = book.numbers(key, "", "").into_iter().skip(usize::from(d % 2));
                    let unknown = (0..60).map(|n| format!("s{n}"));
                    let unknown = unknown.filter(|serial| !book.serials.contains_key(&("S".into(), serial.clone())));
                    let names: Vec<String> =
                        if apart > 0 { known.take(asked).collect() } else { unknown.take(asked).collect() };
                    names.iter().map(|serial| label(serial)).collect()
                }
                _ => Vec::new(),
            };
            Command::ResolveException(ResolveException { exception, resolution: "seen".into(), serials, found })
        }
        Kind::CloseInbound => {
            let open: Vec<&String> =
                book.inbounds.iter().filter(|(_, i)| !i.closed || b.is_multiple_of(8)).map(|(id, _)| id).collect();
            Command::CloseInbound(CloseInbound { inbound: doc(nth(&open, a)?) })
        }
        Kind::ResolveReceiptDifference => {
            let held: Vec<_> =
                book.exceptions.iter().filter_map(|(n, held)| Some((*n, held.as_ref()?.units()))).collect();
            let (n, units) = *nth(&held, a)?;
            Command::ResolveReceiptDifference(ResolveReceiptDifference {
                exception: ExceptionId(Issued { epoch: 1, n }),
                quantity: (b.is_multiple_of(2)).then(|| part(units, c)),
                decision: if d.is_multiple_of(3) { ReceiptDecision::Refuse } else { ReceiptDecision::Accept },
                reference: String::new(),
            })
        }
        Kind::ReceiveTransfer => {
            let key = if a.is_multiple_of(2) { item_key("A") } else { key(a / 2) };
            let case = key == item_key("A") && b.is_multiple_of(8);
            let quantity = match key.item.as_str() {
                "S" => 1,
                _ if case => CASE,
                _ => some(&key, b, 4),
            };
            // One transfer is of one stock key here: its lines keep their goods.
            let id = if key == item_key("A") { format!("in-{}", c % 3) } else { format!("in-{}-{}", key.item, c % 2) };
            let damaged = i64::from(c % 7 == 1);
            // Mostly units that can be missing.
            let missing = book.on_the_way(&id, 1, &key) - quantity - damaged;
            let short = if c % 32 == 31 { 1 } else { missing.clamp(0, i64::from(c % 3)) };
            Command::ReceiveTransfer(ReceiveTransfer {
                receipt_id: numbers.next(d),
                transfer_id: doc(&id),
                source_node: NodeId::new(if d % 16 == 7 { "dc-3" } else { "dc-2" }).unwrap(),
                lines: vec![TransferReceiptLine {
                    line: 1,
                    units: incoming(book, &key, quantity, d),
                    stock_key: key,
                    quantity: if case { 0 } else { quantity },
                    damaged,
                    short,
                    entered: case.then(|| wire::EnteredQuantity { quantity: 1, pack: "case".into() }),
                }],
            })
        }
        Kind::ReverseReceipt => {
            let with_units = |came: &&Came| !came.units.is_empty();
            let booked: Vec<(&String, &Came)> = book
                .came
                .iter()
                .flat_map(|(id, lines)| lines.iter().filter(with_units).map(move |came| (id, came)))
                .collect();
            // Mostly goods that are free to go.
            let free: Vec<_> = booked.iter().filter(|(_, came)| book.shelf(&came.key).free() > 0).copied().collect();
            let (id, came) = *nth(if a.is_multiple_of(8) || free.is_empty() { &booked } else { &free }, a)?;
            let (lot, serial) = &came.units[usize::from(b) % came.units.len()];
            let most = (came.units.len() as i64).min(book.shelf(&came.key).free().max(1));
            let units = if serial.is_empty() { part(most, c) } else { 1 };
            let one = group(
                units,
                lot,
                "",
                Some(serial).filter(|serial| !serial.is_empty()).map(|of| label(of)).into_iter().collect(),
            );
            let line = ReversedLine {
                stock_key: came.key.clone(),
                quantity: Some(Asked::base(units)),
                condition: None,
                units: if lot.is_empty() && serial.is_empty() || d.is_multiple_of(8) { Vec::new() } else { vec![one] },
            };
            Command::ReverseReceipt(ReverseReceipt {
                reversal_id: doc("back"),
                receipt_id: doc(id),
                reason: if d.is_multiple_of(2) { ReversalReason::Mistake } else { ReversalReason::ToSupplier },
                lines: if c.is_multiple_of(5) { Vec::new() } else { vec![line] },
                reference: String::new(),
                replaced: b.is_multiple_of(3),
                elsewhere: None,
            })
        }
        other => panic!("{other:?} is drawn elsewhere"),
    })
}
