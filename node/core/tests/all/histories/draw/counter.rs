//! Generates counter commands: sales, returns, refunds, kits.

use super::*;

pub(super) fn draw(kind: Kind, [a, b, c, d]: Dice, book: &Notebook, numbers: &mut Numbers) -> Option<Command> {
    Some(match kind {
        Kind::Sell | Kind::RecordSale => {
            let line = |dice: u16| {
                let key = key(dice);
                let free = book.shelf(&key).free();
                let more = kind == Kind::RecordSale || dice.is_multiple_of(6);
                let units = some(&key, dice / 16, 4);
                let quantity = if more { units } else { units.min(free.max(1)) };
                let named = outgoing(book, &key, Condition::Sellable, quantity, dice / 8);
                // Tills name every unit or none; now and then one that has a serial number goes without.
                let complete = named.iter().all(|group| {
                    group.quantity == quantity && (key.item.as_str() != "S" || group.serials.len() as i64 == quantity)
                });
                let units = if complete && !dice.is_multiple_of(7) { named } else { Vec::new() };
                SaleLine { units, ..sale_line(&key, quantity) }
            };
            let keys: Vec<u16> = (0..16).filter(|n| book.shelf(&key(*n)).free() > 0).collect();
            let one =
                |dice: u16| nth(&keys, dice).filter(|_| !dice.is_multiple_of(8)).map_or(dice, |n| n + 16 * (dice / 16));
            if keys.is_empty() && kind != Kind::RecordSale && a % 16 > 0 {
                return None;
            }
            let mut lines = vec![line(one(a))];
            if b.is_multiple_of(3) {
                lines.push(line(one(b)));
            }
            let id = numbers.next(c);
            match kind {
                Kind::Sell => Command::Sell(Sell { sale: sale(id, lines, None), recall: d.is_multiple_of(2) }),
                _ => {
                    let known: Vec<&String> = book.sales.keys().collect();
                    let id = nth(&known, d).filter(|_| c.is_multiple_of(6)).map_or(id, |known| doc(known));
                    let lines = match book.sales.get(id.as_str()) {
                        Some(known) if d.is_multiple_of(2) => known.lines.iter().map(line_again).collect(),
                        _ => lines,
                    };
                    let sold = book.now + if d.is_multiple_of(9) { HOUR } else { -i64::from(d % 50) * HOUR };
                    Command::RecordSale(RecordSale { sale: sale(id, lines, Some(sold)), require_cover: false })
                }
            }
        }
        Kind::VoidSale => {
            let good: Vec<_> =
                book.sales.iter().filter(|(_, sale)| b.is_multiple_of(8) || (!sale.voided && !sale.returned)).collect();
            let (id, known) = *nth(&good, a)?;
            let mut lines: Vec<SaleLine> = known.lines.iter().map(line_again).collect();
            lines[0].quantity += i64::from(d.is_multiple_of(16));
            let sale = sale(doc(id), lines, None);
            Command::VoidSale(VoidSale {
                void_id: numbers.next(c),
                sale,
                reason: "wrong".into(),
                terms: Default::default(),
            })
        }
        Kind::ReturnAtCounter => {
            let known: Vec<_> = book.sales.iter().collect();
            let sale = nth(&known, a).filter(|_| a % 8 > 0);
            let line = sale.and_then(|(_, sale)| nth(&sale.lines, b));
            let key = line.map_or_else(|| item_key("A"), |line| line.key.clone());
            let quantity = line.map_or_else(|| some(&key, d, 3), |line| part(line.units, d));
            let disposition =
                [None, Some(Disposition::Resale), Some(Disposition::WriteOff), Some(Disposition::Refurbish)];
            let serials: Vec<Label> = line
                .iter()
                .flat_map(|line| &line.serials)
                .take(quantity as usize)
                .map(|serial| label(serial))
                .collect();
            let units = match key.item.as_str() {
                "S" if serials.len() as i64 == quantity => vec![group(quantity, "", "", serials)],
                "L" => incoming(book, &key, quantity, c),
                _ => Vec::new(),
            };
            let refundable =
                sale.map_or(300, |(_, sale)| sale.refundable() + 500 * quantity / line.map_or(1, |l| l.units));
            Command::ReturnAtCounter(ReturnAtCounter {
                return_id: numbers.next(c),
                sale_id: sale.map_or(doc("elsewhere"), |(id, _)| doc(id)),
                sale_node: NodeId::new(if d.is_multiple_of(8) { "dc-2" } else { "dc-1" }).unwrap(),
                lines: vec![CounterReturnLine {
                    quantity,
                    stock_key: key,
                    disposition: disposition[usize::from(d / 4) % 4],
                    units: wire_units(&units),
                    sale_line: 0,
                }],
                refund: (b.is_multiple_of(2))
                    .then(|| (euros(refundable.max(1) + i64::from(b % 3)), wire::Tender::Cash)),
                terms: CounterTerms::default(),
            })
        }
        Kind::ReceiveReturn => {
            // Of a line that was shipped here, mostly its own goods; else of one that nobody knows.
            let early = a % 16 == 3;
            let wanted = |job: &&Job| !job.transfer && (job.shipped > job.back || early);
            let shipped: Vec<&Job> = book.jobs.values().filter(wanted).collect();
            let job = nth(&shipped, a / 16).filter(|_| !d.is_multiple_of(3));
            let key = job.filter(|_| c % 8 > 0).map_or_else(|| key(a), |job| job.key.clone());
            let most = job.map_or(3, |job| job.shipped - job.back + i64::from(c % 6 == 1));
            let quantity = if key.item.as_str() == "S" { 1 } else { some(&key, b, 3).min(most.max(1)) };
            let return_id = numbers.next(c);
            let (order, line) = job.map_or(("elsewhere", 1), |job| (job.order.as_str(), job.line));
            let bought_on = BoughtOn::Order { order_id: doc(order), line };
            // Mostly the very units that left.
            let left = job.filter(|job| !d.is_multiple_of(4) && job.key == key).and_then(|job| nth(&job.units, b));
            let units = match left.map(|bunch| (bunch.lot.as_str(), bunch.serials.as_slice())) {
                Some((_, [serial, ..])) => vec![group(quantity, "", "", vec![label(serial)])],
                Some((lot, [])) if !lot.is_empty() => vec![group(quantity, lot, "", Vec::new())],
                _ if d % 8 == 1 => Vec::new(),
                _ => incoming(book, &key, quantity, d),
            };
            let origin = Origin { units: wire_units(&units), ..Origin::default() };
            Command::ReceiveReturn(ReceiveReturn { return_id, bought_on, stock_key: key, quantity, origin })
        }
        Kind::InspectReturn => {
            let left = |back: &super::super::notebook::Back| back.quantity - back.inspected;
            let good: Vec<_> = book.returns.iter().filter(|(_, back)| left(back) > 0 || b.is_multiple_of(16)).collect();
            let (id, back) = *nth(&good, a)?;
            let disposition = [
                Disposition::Resale,
                Disposition::Resale,
                Disposition::WriteOff,
                Disposition::Refurbish,
                Disposition::Refurbish,
                Disposition::Liquidate,
                Disposition::ReturnToVendor,
            ][usize::from(c) % 7];
            let quantity = part(left(back), b);
            let units = outgoing(book, &back.key, Condition::ReturnPending, quantity, d);
            let fits =
                units.iter().all(|group| group.serials.is_empty() || group.serials.len() as i64 == group.quantity);
            let fits = fits && units.iter().map(|group| group.quantity).sum::<i64>() == quantity;
            // Returned units without a serial number get one at their inspection.
            let nameless = !fits || units.is_empty();
            let units = if nameless { incoming(book, &back.key, quantity, d) } else { units };
            let units = if d % 8 == 1 { Vec::new() } else { wire_units(&units) };
            let (inspection_id, return_id) = (numbers.next(d), doc(id));
            Command::InspectReturn(InspectReturn { inspection_id, return_id, quantity, disposition, units })
        }
        Kind::FinishDisposition => {
            let waiting: Vec<_> = book
                .returns
                .iter()
                .flat_map(|(id, back)| back.waiting.iter().map(move |(disposition, units)| (id, *disposition, *units)))
                .filter(|(.., units)| *units > 0)
                .collect();
            let (id, disposition, units) = *nth(&waiting, a)?;
            let quantity = part(units, d);
            let named = incoming(book, &refurbished(book.returns[id].key.item.as_str()), quantity, c);
            let disposition = Disposition::try_from(disposition).unwrap();
            let outcome = match (disposition, b % 8) {
                (_, 7) => DispositionOutcome::WrittenOff,
                (_, 6) | (Disposition::Refurbish, _) => DispositionOutcome::Refurbished,
                (Disposition::Liquidate, _) => DispositionOutcome::Liquidated,
                _ => DispositionOutcome::ReturnedToVendor,
            };
            Command::FinishDisposition(FinishDisposition {
                finish_id: numbers.next(c),
                return_id: doc(id),
                disposition,
                quantity,
                outcome,
                units: wire_units(&named),
            })
        }
        Kind::RequestRefund => {
            let back: Vec<_> = book.returns.iter().collect();
            let named = nth(&back, a).filter(|_| b.is_multiple_of(2));
            let paid = b.is_multiple_of(3);
            Command::RequestRefund(RequestRefund {
                refund_id: numbers.next(c),
                order_id: doc("o-1"),
                line: 1,
                quantity: named.map_or(1, |(_, back)| part(back.quantity, d)),
                reason: if named.is_some() || d.is_multiple_of(8) {
                    RefundReason::Return
                } else {
                    RefundReason::Goodwill
                },
                return_id: named.map(|(id, _)| doc(id)),
                amount: paid.then(|| euros(200 + i64::from(d % 400))),
                pay_offline: paid.then_some(wire::Tender::Cash),
                limit: None,
                cashier: String::new(),
                reason_code: String::new(),
                fee_ppm: 0,
            })
        }
        Kind::AssembleKits => {
            let (a_free, b_free) = (book.shelf(&item_key("A")).free(), book.shelf(&item_key("B")).free());
            let most = a_free.min(b_free / 2);
            let recall = d % 3 == 1;
            let could_come = book.could_come(&item_key("A")) > 0 && book.could_come(&item_key("B")) > 1;
            if most == 0 && b % 16 > 0 && !(recall && could_come) {
                return None;
            }
            let kits = part(most.min(2), b);
            let times = if d.is_multiple_of(4) { 1 } else { kits as usize };
            let of_a = if a.is_multiple_of(2) { "4006381333931" } else { "(01)04006381333931" };
            let scans = [of_a, "B-1", "B-1"].repeat(if c.is_multiple_of(3) { times } else { 0 });
            let scans = scans.into_iter().map(String::from).collect();
            let kit = item_key(if a.is_multiple_of(20) { "A" } else { "KIT" });
            Command::AssembleKits(AssembleKits { conversion_id: numbers.next(d), kit, kits, scans, recall })
        }
        Kind::DisassembleKits => {
            let most = book.shelf(&item_key("KIT")).free();
            if most == 0 && b % 16 > 0 {
                return None;
            }
            let kits = part(most, b);
            Command::DisassembleKits(DisassembleKits { conversion_id: numbers.next(d), kit: item_key("KIT"), kits })
        }
        other => panic!("{other:?} is drawn elsewhere"),
    })
}
