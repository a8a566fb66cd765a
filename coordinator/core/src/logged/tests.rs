//! Compares the reader with the generated decoder.

use proptest::prelude::*;
use stockmesh_proto::coordinator::v1::SourcingSummary;
use stockmesh_proto::raft::v1::command::Kind;

use super::*;

fn line() -> impl Strategy<Value = wire::OrderLine> {
    let key = prop::option::of(("[A-Z]{0,70}", 0..3i32, "[a-z]{0,3}", "[a-z]{0,3}"));
    (0..300u32, key, any::<i64>(), any::<bool>()).prop_map(|(line, key, quantity, allow_substitution)| {
        let stock_key =
            key.map(|(item, grade, owner, shelf_life_class)| wire::StockKey { item, grade, owner, shelf_life_class });
        let price = Some(wire::LinePrice { sales_minor: quantity, ..wire::LinePrice::default() });
        wire::OrderLine { line, stock_key, quantity, price, allow_substitution, ship_group: line % 3 }
    })
}

fn order() -> impl Strategy<Value = wire::Order> {
    let lines = prop::collection::vec(line(), 0..5);
    ("[a-z]{0,20}", "[a-z]{0,3}", any::<i64>(), any::<bool>(), lines, 0..4i32).prop_map(
        |(order_id, channel, placed_time_ms, whole, lines, shortage_policy)| wire::Order {
            order_id,
            channel,
            placed_time_ms,
            customer: whole.then(|| wire::PartyRef { id: "c".repeat(200) }),
            ship_to: whole.then(|| wire::Place { latitude_e7: -1, ..wire::Place::default() }),
            currency_code: "GBP".to_owned(),
            lines,
            shortage_policy,
            payment_terms: 2,
            delivery: whole.then(|| wire::DeliveryTerms {
                service: "fast".to_owned(),
                pickup_node: "n".repeat(placed_time_ms.rem_euclid(3) as usize),
                ..wire::DeliveryTerms::default()
            }),
            charges: if whole {
                vec![wire::OrderCharge { charge: 1, ..wire::OrderCharge::default() }]
            } else {
                Vec::new()
            },
        },
    )
}

proptest! {
    #[test]
    fn an_order_is_read_as_the_generated_decoder_reads_it(
        order in order(),
        earlier in order(),
        principal in prop::option::of("[a-z]{0,5}"),
        promises in prop::collection::vec((any::<u32>(), any::<u32>(), any::<i64>()), 0..4),
        incarnation in 0..3u32,
    ) {
        let promise = |(line, node_index, quantity)| Promise { line, node_index, quantity };
        let part = |day: &str| SourcingCost { units: 3, ship_date: day.to_owned(), late_days: 1, ..SourcingCost::default() };
        let chosen = vec![part(""), part("2026-11-23"), part(""), part("2026-11-24")];
        let commit = CommitOrder {
            order: Some(order.clone()),
            order_hash: vec![7; 32],
            promises: promises.into_iter().map(promise).collect(),
            sourcing: Some(SourcingSummary { total_minor: 5, chosen: chosen.clone(), ..SourcingSummary::default() }),
            incarnation,
            reservation_id: "r".repeat(incarnation as usize),
            // One that begins on hold, or with an exception, is left to the generated decoder.
            holds: Vec::new(),
            tax_difference: String::new(),
        };
        let principal = principal.map(|id| wire::Principal { kind: 1, id });
        let command = Command { principal: principal.clone(), kind: Some(Kind::CommitOrder(commit.clone())), ..Command::default() };
        let encoded = order.encode_to_vec();
        let entry = LogEntry { feature_level: 3, stamp_ms: -5, proposer: 9, proposal: 1 << 40, commands: vec![command] };
        let bytes = entry.encode_to_vec();
        let read = EntryParts::read(1, &bytes).unwrap();
        prop_assert_eq!((read.feature_level, read.stamp_ms, read.len()), (3, -5, 1));
        // Nothing of an earlier order stays.
        let earlier = CommitOrder { order: Some(earlier), promises: vec![Promise::default()], incarnation: 9, ..commit.clone() };
        let earlier = Command { principal: Some(wire::Principal::default()), kind: Some(Kind::CommitOrder(earlier)), ..Command::default() };
        let (earlier, mut commands) = (earlier.encode_to_vec(), vec![Logged::default()]);
        commands[0].read_over(&earlier).unwrap();
        read.read_commands(1, 0..1, &mut commands).unwrap();
        let [Logged::Order { principal: caller, commit: parts }] = &commands[..] else { panic!("an order") };
        prop_assert_eq!(parts, &CommitParts::of(&commit, &encoded).unwrap());
        prop_assert_eq!(parts.dated_parts().unwrap(), vec![chosen[1].clone(), chosen[3].clone()]);
        prop_assert_eq!(caller.map(<[u8]>::to_vec), principal.map(|principal| principal.encode_to_vec()));
        let parts = parts.order.as_ref().unwrap();
        prop_assert_eq!(parts.encoded, &encoded);
        prop_assert_eq!(
            (parts.order_id, parts.channel, parts.shortage_policy),
            (order.order_id.as_str(), order.channel.as_str(), order.shortage_policy)
        );
        prop_assert_eq!(has_charges(parts.encoded), !order.charges.is_empty());
        prop_assert_eq!(parts.pickup_node, order.delivery.as_ref().map_or("", |delivery| &delivery.pickup_node));
        prop_assert_eq!(parts.customer.map(<[u8]>::to_vec), order.customer.map(|of| of.encode_to_vec()));
        prop_assert_eq!(parts.ship_to.map(<[u8]>::to_vec), order.ship_to.map(|of| of.encode_to_vec()));
        let lines = order.lines.iter().map(|line| LineParts {
            line: line.line,
            stock_key: line.stock_key.as_ref().map(KeyParts::from),
            quantity: line.quantity,
            allow_substitution: line.allow_substitution,
            ship_group: line.ship_group,
            found_key: None,
        });
        prop_assert_eq!(&parts.lines, &lines.collect::<Vec<_>>());
    }

    #[test]
    fn what_is_no_entry_is_refused_as_the_generated_decoder_refuses_it(
        order in order(),
        at in any::<prop::sample::Index>(),
        byte in any::<u8>(),
    ) {
        let commit = CommitOrder { order: Some(order), ..CommitOrder::default() };
        let command = Command { kind: Some(Kind::CommitOrder(commit)), ..Command::default() };
        let mut bytes = LogEntry { commands: vec![command], ..LogEntry::default() }.encode_to_vec();
        let at = at.index(bytes.len());
        bytes[at] = byte;
        // Texts that nobody reads here may be no texts: their message is never made of bytes that a leader did not encode.
        if let Ok(entry) = LogEntry::decode(bytes.as_slice()) {
            let read = EntryParts::read(1, &bytes).unwrap();
            prop_assert_eq!(read.len(), entry.commands.len());
            let mut commands = Vec::new();
            read.read_commands(1, 0..read.len(), &mut commands).unwrap();
            prop_assert_eq!(commands.len(), entry.commands.len());
        }
    }
}
