//! Generates outbound commands: work, waves, pickups.

use super::*;

pub(super) fn draw(kind: Kind, [a, b, c, d]: Dice, book: &Notebook, numbers: &mut Numbers) -> Option<Command> {
    let free = |job: &Job| job.left() > 0 && !book.holds.contains(&job.order);
    Some(match kind {
        Kind::PickItems => {
            let Work { id, job, .. } = some_work(book, a, |job| free(job) && job.to_pick() > 0)?;
            Command::PickItems(PickItems { allocation: id, quantity: part(job.to_pick(), b) })
        }
        Kind::PackItems => {
            let Work { id, job, .. } = some_work(book, a, |job| free(job) && job.picked > job.packed)?;
            Command::PackItems(PackItems { allocation: id, quantity: part(job.picked - job.packed, b) })
        }
        Kind::ShipItems => {
            let Work { n, id, job } = some_work(book, a, |job| free(job) && job.pickup.is_empty())?;
            let mut parcel = vec![(id, part(job.left(), b))];
            // The other line of its order goes along.
            let other = book.jobs.iter().find(|(m, other)| **m != n && other.order == job.order && other.left() > 0);
            if let Some((m, other)) = other.filter(|_| b.is_multiple_of(2)) {
                parcel.push((allocation(*m), part(other.left(), b / 8)));
            } else if b % 32 == 31 {
                parcel.push((allocation(1 + u64::from(c) % n), 1));
            }
            let carrier = if c % 8 == 5 { "DHL".to_owned() } else { String::new() };
            let instead = job.takes_substitute && job.key.item.as_str() == "A" && d.is_multiple_of(2);
            let other = StockKey { item: item_key(if d % 32 == 30 { "L" } else { "B" }).item, ..job.key.clone() };
            let line = |(of, quantity): (AllocationId, i64)| {
                if of == id && (instead || d % 32 == 31) {
                    return ShipLine { substitute: Some(other.clone()), ..ShipLine::plain(of, quantity) };
                }
                let units = outgoing(book, &book.jobs[&of.log_index].key, Condition::Sellable, quantity, d);
                ShipLine { units, ..ShipLine::plain(of, quantity) }
            };
            let lines = parcel.into_iter().map(line).collect();
            Command::ShipItems(ShipItems::plain(numbers.next(c), lines, carrier, String::new()))
        }
        Kind::DeclineAllocation => {
            let Work { id, job, .. } = some_work(book, a, |job| job.left() > 0)?;
            Command::DeclineAllocation(DeclineAllocation {
                allocation: id,
                quantity: part(job.left(), b),
                reason: decline_reason(c),
            })
        }
        Kind::HoldFulfillmentOrder => {
            let Work { job, .. } = some_work(book, a, free)?;
            let order_id = doc(&job.order);
            Command::HoldFulfillmentOrder(HoldFulfillmentOrder { order_id, reason: "address".into() })
        }
        Kind::ResumeFulfillmentOrder => {
            let held: Vec<&String> = book.holds.iter().collect();
            let order = nth(&held, a).filter(|_| b % 16 > 0).map(|order| (*order).clone());
            let order_id = doc(&order.or_else(|| Some(some_work(book, a, |_| true)?.job.order))?);
            if held.is_empty() && b % 16 > 1 {
                return None;
            }
            Command::ResumeFulfillmentOrder(ResumeFulfillmentOrder { order_id })
        }
        Kind::RejectFulfillmentOrder => {
            let Work { job, .. } = some_work(book, a, |job| job.left() > 0)?;
            let (order_id, reason) = (doc(&job.order), decline_reason(b));
            Command::RejectFulfillmentOrder(RejectFulfillmentOrder { order_id, reason })
        }
        Kind::ReportShortPick => {
            let Work { id, job, .. } = some_work(book, a, |job| free(job) && job.to_pick() > 0)?;
            let found = i64::from(b) % (job.to_pick() + i64::from(c.is_multiple_of(8))).max(1);
            let reason = match (c % 4, found) {
                (0, _) => ShortPickReason::Damaged,
                (1, _) if c % 16 == 1 => ShortPickReason::SomeMissing,
                (_, 0) => ShortPickReason::NothingThere,
                _ => ShortPickReason::SomeMissing,
            };
            Command::ReportShortPick(ReportShortPick { allocation: id, found, reason })
        }
        Kind::PickWeighed => {
            let weighed = |job: &Job| free(job) && job.to_pick() > 0 && job.key.item.as_str() == "W";
            let Work { id, job, .. } = some_work(book, a, weighed)?;
            if !weighed(&job) && c % 16 > 0 {
                return None;
            }
            let apart = i64::from(b) % (job.to_pick() / 16).max(1);
            let weight_grams = (job.to_pick() + if c.is_multiple_of(3) { apart } else { -apart }).max(1);
            Command::PickWeighed(PickWeighed { allocation: id, weight_grams })
        }
        Kind::CreateWave => {
            if !book.jobs.values().any(|job| free(job) && job.to_pick() > 0 && job.wave.is_none()) && b % 8 > 0 {
                return None;
            }
            Command::CreateWave(CreateWave {
                cut_off_time_ms: book.now + HOUR * i64::from(a % 20) + if b.is_multiple_of(16) { -HOUR } else { 1 },
                accepted_until_ms: (c.is_multiple_of(8)).then(|| book.now - HOUR * i64::from(c / 8 % 5)),
                max_allocations: if d.is_multiple_of(3) { 1 } else { MAX_WAVE },
            })
        }
        Kind::SetCapacity => Command::SetCapacity(SetCapacity {
            date: BusinessDate::from_days(book.today() + i64::from(a % 33) % 3 + i64::from(a % 40 == 39) * 40),
            day_units: i64::from(b % 12) * 200,
            hours: (0..24)
                .filter(|hour| hour % 3 == c % 3)
                .map(|hour| (u32::from(hour), i64::from(d % 7) * 50))
                .collect(),
        }),
        Kind::StagePickup => {
            let picked = |job: &Job| free(job) && job.picked > job.shipped && job.pickup.is_empty() && !job.transfer;
            let Work { job, .. } = some_work(book, a, picked)?;
            if !picked(&job) && b % 16 > 0 {
                return None;
            }
            Command::StagePickup(StagePickup {
                pickup_id: numbers.next(b),
                order_id: doc(&job.order),
                ready_time_ms: (c.is_multiple_of(4)).then_some(book.now + HOUR),
                expires_time_ms: (c % 16 == 1).then_some(book.now),
                code: "123456".into(),
                salt: b"salt".to_vec(),
                desk_code: None,
            })
        }
        Kind::ReplacePickupCode => {
            let open: Vec<&String> = book.pickups.keys().collect();
            let (pickup_id, code) = (doc(nth(&open, a)?), "654321".into());
            Command::ReplacePickupCode(ReplacePickupCode { pickup_id, code, salt: b"pepper".to_vec() })
        }
        Kind::HandOverPickup => {
            let open: Vec<_> = book.pickups.iter().collect();
            let (id, pickup) = *nth(&open, a)?;
            let left = |n: &u64| {
                let (job, quantity) = (&book.jobs[n], book.jobs[n].left());
                let units = outgoing(book, &job.key, Condition::Sellable, quantity, 1);
                ShipLine { units, ..ShipLine::plain(allocation(*n), quantity) }
            };
            let staged: Vec<ShipLine> = pickup.jobs.iter().map(left).filter(|line| line.quantity > 0).collect();
            let is_named = staged.iter().any(|line| !line.units.is_empty());
            let lines = match b % 3 {
                0 => staged[..1].to_vec(),
                1 if !is_named => Vec::new(),
                _ => staged,
            };
            Command::HandOverPickup(HandOverPickup {
                pickup_id: doc(id),
                code: if c.is_multiple_of(5) { "000000".into() } else { pickup.code.clone() },
                shipment_id: numbers.next(d),
                lines,
                proxy: false,
                age_checked: d % 8 > 0,
            })
        }
        Kind::ExpirePickups => Command::ExpirePickups(ExpirePickups),
        other => panic!("{other:?} is drawn elsewhere"),
    })
}

fn decline_reason(dice: u16) -> DeclineReason {
    match dice % 16 {
        0..5 => DeclineReason::NotFound,
        5..9 => DeclineReason::Damaged,
        9..12 => DeclineReason::NoCapacity,
        12..15 => DeclineReason::Closed,
        _ => DeclineReason::CatchWeight,
    }
}
