//! Orders: prepayments become customer deposits, cancellations give them back.

use std::collections::BTreeSet;

use stockmesh_proto::common::v1::{HoldReason, Order, PaymentTerms, Place};
use stockmesh_proto::convert::{currency, required, specified};
use stockmesh_proto::feed::v1::{OrderHoldLifted, OrderLineCancelled, OrderPlaced};
use stockmesh_proto::tax_rates::territory;
use stockmesh_types::quantity::positive;
use stockmesh_types::{Currency, LegalEntity, OrderId, Reason, Reject, country_code};

use super::charges::order_charges;
use super::incoming::{Incoming, check_coordinator, fingerprint, is_new_document, posted_key, price, units};
use super::unpaid::{note_payment_hold, note_prices, set_rise_off};
use crate::journal::Stamp;
use crate::outcome::Wait;
use crate::records::{
    ApprovedOrder, CreditApproval, LineRefunds, Price, Sale, SaleCharge, SaleLine, SaleMoney, Settlement, Stage,
    order_key,
};
use crate::rules::{CANCEL_DEPOSIT, Line, ORDER_DEPOSIT, ORDER_DEPOSIT_VAT};
use crate::settings::{Settings, practice};
use crate::tables::{Currencies, Customers, Documents, Ledger, Nodes, Posted, Sales, Suspense};
use crate::wakes;

pub(super) fn order_placed<B: Currencies + Documents + Ledger + Nodes + Sales + Suspense>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &OrderPlaced,
) -> Posted<(), B> {
    check_coordinator(incoming)?;
    let order = required(&fact.order, "order")?;
    let id = OrderId::new(&order.order_id)?;
    if fact.adds {
        return lines_added(books, incoming, fact, order, &id);
    }
    let key = order_key(id.as_str());
    if !is_new_document(books, &key, fact)? {
        return Ok(());
    }
    let stamp = incoming.stamp_at(order.placed_time_ms)?;
    let settlement = match specified::<PaymentTerms>(order.payment_terms, "payment_terms")? {
        PaymentTerms::Unspecified | PaymentTerms::Prepaid => Settlement::Deposit,
        PaymentTerms::OnShipment => Settlement::Psp,
        PaymentTerms::OnAccount => Settlement::Receivable,
    };
    let currency = currency(&order.currency_code, "currency_code")?;
    let (lines, charges) = (order_lines(books.settings(), order)?, order_charges(books.settings(), order)?);
    let named = books.settings().deposit_entity(&order.channel).or_else(|| books.first_entity()).cloned();
    let Some(entity) = named else {
        return Err(Wait::partner(
            Stage::Whole,
            "ENTITY_NOT_KNOWN",
            wakes::ENTITY.to_owned(),
            "waits until a node is registered: its legal entity holds customers' deposits".to_owned(),
        )
        .into());
    };
    if settlement == Settlement::Deposit {
        enter_deposit(books, order, &entity, currency, &stamp, (&lines, &charges))?;
    }
    let channel = order.channel.clone();
    let customer = order.customer.as_ref().map(|party| party.id.clone()).unwrap_or_default();
    let prices = lines.iter().map(|(_, line)| &line.price).chain(charges.iter().map(|charge| &charge.price));
    let money = SaleMoney { placed_minor: prices.clone().map(Price::owed_minor).sum(), ..SaleMoney::default() };
    let place = order.ship_to.as_ref().filter(|_| books.settings().practice >= practice::VAT_RETURNS);
    let destination = place.map(|place| destination(books.settings(), place));
    let mut sale = Sale {
        entity,
        channel,
        currency,
        settlement,
        lines: Vec::new(),
        customer,
        charges: charges.clone(),
        cancelled_refunded_minor: 0,
        money,
        destination: destination.unwrap_or_default(),
        earlier_destinations: Vec::new(),
        invoiced: None,
    };
    note_prices(&mut sale, prices, None, books.settings().practice);
    books.add_lines(&key, sale, lines);
    books.put_document(key.clone(), fingerprint(fact));
    books.wake(key);
    Ok(())
}

/// The country or territory by which VAT returns sort an order's untaxed goods.
pub(super) fn destination(settings: &Settings, place: &Place) -> String {
    let apart = territory(&place.country_code, &place.postal_code);
    let apart = apart.filter(|_| settings.practice >= practice::VAT_TERRITORIES);
    apart.unwrap_or_else(|| country_code(&place.country_code)).to_owned()
}

/// Prepayment for lines and charges of an order.
pub(super) fn enter_deposit<B: Currencies + Ledger>(
    books: &mut B,
    order: &Order,
    entity: &LegalEntity,
    currency: Currency,
    stamp: &Stamp,
    (lines, charges): (&[(u32, SaleLine)], &[SaleCharge]),
) -> Posted<(), B> {
    let goods = lines.iter().map(|(_, line)| (Some(&line.stock_key.item), &line.price));
    let postings: Vec<_> = goods
        .chain(charges.iter().map(|charge| (None, &charge.price)))
        .map(|(item, price)| Line {
            item,
            channel: &order.channel,
            order_id: &order.order_id,
            price: price.clone(),
            ..Line::new()
        })
        .collect();
    let about = format!("order {}", order.order_id);
    books.enter(&ORDER_DEPOSIT, entity, currency, stamp, &about, &postings)?;
    books.enter(&ORDER_DEPOSIT_VAT, entity, currency, stamp, &about, &postings)?;
    let paid_minor = postings.iter().map(|line| line.price.owed_minor()).sum();
    Ok(books.note_paid_ahead(entity, currency, books.open_day_from(entity, stamp.posting), paid_minor)?)
}

/// Posts lines added after an order was placed. They are paid and settled like its first lines, on the day they were added.
fn lines_added<B: Currencies + Documents + Ledger + Sales + Suspense>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &OrderPlaced,
    order: &Order,
    id: &OrderId,
) -> Posted<(), B> {
    let key = order_key(id.as_str());
    let lines = order_lines(books.settings(), order)?;
    // Their numbers are new to the order: the first of them names the amendment.
    let document = wakes::line(&key, lines.first().map_or(0, |(number, _)| *number));
    if !is_new_document(books, &document, fact)? {
        return Ok(());
    }
    let Some(mut sale) = books.sale(&key)? else {
        return Err(Wait::partner(Stage::Whole, "ORDER_NOT_KNOWN", key, format!("waits for order {id}")).into());
    };
    let known = lines.iter().map(|(number, _)| *number).find(|number| sale.lines.contains(number));
    if let Some(number) = known {
        let message = format!("order {id} has a line {number} already");
        return Err(Reject::new(Reason::DuplicateLine, message).field("lines").into());
    }
    if sale.settlement == Settlement::Deposit {
        let stamp = incoming.stamp()?;
        enter_deposit(books, order, &sale.entity, sale.currency, &stamp, (&lines, &[]))?;
    }
    let prices = lines.iter().map(|(_, line)| &line.price);
    note_prices(&mut sale, prices, Some(incoming.body.time_ms), books.settings().practice);
    for (number, _) in &lines {
        books.wake(wakes::line(&key, *number));
    }
    books.add_lines(&key, sale, lines);
    books.put_document(document, fingerprint(fact));
    Ok(())
}

/// Posts no amount. An order that a person releases on account appears in the report of overrides.
pub(super) fn order_hold_lifted<B: Customers + Sales>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &OrderHoldLifted,
) -> Posted<(), B> {
    note_payment_hold(books, &fact.order_id, fact.reason, false)?;
    let for_credit = fact.reason == i32::from(HoldReason::Credit);
    if fact.judged || !for_credit || books.settings().practice < practice::CREDIT_APPROVALS {
        return Ok(());
    }
    check_coordinator(incoming)?;
    let id = OrderId::new(&fact.order_id)?;
    let key = order_key(id.as_str());
    let mut order = None;
    if let Some(sale) = books.sale(&key)? {
        let mut amount_minor: i64 = sale.charges.iter().map(|charge| charge.price.owed_minor()).sum();
        for number in &sale.lines {
            amount_minor += books.sale_line(&key, *number)?.map_or(0, |line| line.price.owed_minor());
        }
        let Sale { entity, channel, currency, customer, .. } = sale;
        let entity = books.settings().sellers.get(&channel).cloned().unwrap_or(entity);
        order = Some(ApprovedOrder { entity, customer, currency, amount_minor });
    }
    let Incoming { source, body, .. } = incoming;
    let approval = CreditApproval {
        time_ms: body.time_ms,
        feed: source.feed.to_string(),
        feed_seq: source.seq,
        order_id: id.to_string(),
        by: body.principal.as_ref().map(|principal| principal.id.clone()).unwrap_or_default(),
        order,
    };
    books.put_credit_approval(approval);
    Ok(())
}

/// Units are cancelled from the top of the line, shipped from the bottom: see [`SaleLine`].
pub(super) fn order_line_cancelled<B: Ledger + Sales>(
    books: &mut B,
    incoming: &Incoming<'_>,
    fact: &OrderLineCancelled,
) -> Posted<(), B> {
    check_coordinator(incoming)?;
    let id = OrderId::new(&fact.order_id)?;
    let key = order_key(id.as_str());
    let stamp = incoming.stamp()?;
    let Some(sale) = books.sale(&key)? else {
        return Err(Wait::partner(Stage::Whole, "ORDER_NOT_KNOWN", key, format!("waits for order {id}")).into());
    };
    let Some(mut line) = books.sale_line(&key, fact.line)? else {
        return Err(Reject::new(Reason::UnknownOrderLine, format!("order {id} has no line {}", fact.line)).into());
    };
    if fact.cancelled_total <= line.cancelled {
        return Ok(());
    }
    if fact.cancelled_total > line.quantity - line.shipped {
        return Err(Reject::new(
            Reason::ExceedsLine,
            format!(
                "{} of order {id}, line {} cancelled, of {} with {} shipped",
                units(fact.cancelled_total),
                fact.line,
                line.quantity,
                line.shipped
            ),
        )
        .into());
    }
    let (from, to) = (line.quantity - fact.cancelled_total, line.quantity - line.cancelled);
    if sale.settlement == Settlement::Deposit {
        let posting = Line {
            item: Some(&line.stock_key.item),
            channel: &sale.channel,
            order_id: id.as_str(),
            price: line.price.part(from, to, line.quantity),
            ..Line::new()
        };
        let about = format!("{} of order {id}, line {}", units(to - from), fact.line);
        let cancelled_minor = posting.price.owed_minor();
        books.enter(&CANCEL_DEPOSIT, &sale.entity, sale.currency, &stamp, &about, &[posting])?;
        set_rise_off(books, id.as_str(), sale, cancelled_minor, &stamp)?;
    }
    line.cancelled = fact.cancelled_total;
    books.put_sale_line(key, fact.line, line);
    Ok(())
}

fn order_lines(settings: &Settings, order: &Order) -> Result<Vec<(u32, SaleLine)>, Reject> {
    if order.lines.is_empty() {
        return Err(Reject::new(Reason::MissingField, "the order has no lines").field("lines"));
    }
    let mut numbers = BTreeSet::new();
    let line = |(n, wire): (usize, &stockmesh_proto::common::v1::OrderLine)| {
        let field = format!("lines[{n}]");
        if wire.line == 0 || !numbers.insert(wire.line) {
            return Err(
                Reject::new(Reason::DuplicateLine, format!("line {} is 0 or stands twice", wire.line)).field(field)
            );
        }
        let line = SaleLine {
            stock_key: posted_key(settings, &wire.stock_key, &format!("{field}.stock_key"))?,
            quantity: positive(wire.quantity, &format!("{field}.quantity"))?,
            price: price(settings, &wire.price, &format!("{field}.price"))?,
            shipped: 0,
            cancelled: 0,
            returned: 0,
            supplies: Vec::new(),
            refunds: LineRefunds::default(),
            till_fees: Price::default(),
            serials: BTreeSet::new(),
        };
        Ok((wire.line, line))
    };
    order.lines.iter().enumerate().map(line).collect()
}
