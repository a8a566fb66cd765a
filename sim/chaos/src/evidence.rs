//! Evidence for a broken guarantee: every fact and finance entry about the documents that the failure message names.

use stockmesh_finance_core::records::{counter_key, order_key};
use stockmesh_proto::feed::v1::EntryBody;

use super::Broken;
use super::world::World;

/// Ids such as `o-1148`, `d-397`, `r-1714`.
fn named(what: &str) -> Vec<&str> {
    let is_id = |word: &&str| {
        word.split_once('-').is_some_and(|(kind, number)| {
            kind.len() <= 2 && !number.is_empty() && number.bytes().all(|byte| byte.is_ascii_digit())
        })
    };
    let first = what.split("; in suspense").next().unwrap_or_default();
    first.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '-').filter(is_id).collect()
}

/// One line per fact or entry, in finance's posting order. Facts that finance lacks come last.
pub(super) fn about(world: &mut World, broken: &Broken) -> Vec<String> {
    let mut lines = Vec::new();
    for id in named(&broken.what) {
        let quoted = format!("{id:?}");
        let about = |text: &str| text.contains(&quoted);
        let posted =
            world.ledger.posted.iter().map(|one| (format!("{:?}", one.source), format!("{:?}", one.body.fact)));
        lines.extend(posted.filter(|(_, fact)| about(fact)).map(|(source, fact)| format!("posted {source}: {fact}")));
        for site in &world.sites {
            let shown =
                site.shown.iter().chain(&site.only_heard).map(|shown| (shown.entry.seq, format!("{:?}", shown.fact)));
            lines.extend(
                shown.filter(|(_, fact)| about(fact)).map(|(seq, fact)| format!("{} {seq}: {fact}", site.name)),
            );
        }
        lines.extend(world.payments.about(id));
        let tills = world.sites.iter().map(|site| counter_key(&site.name, id));
        let sales: Vec<_> = tills.chain([order_key(id)]).collect();
        let records = world.ledger.records();
        for sale in sales {
            let known = records.sale_lines.iter().filter(|((of, _), _)| *of == sale);
            lines.extend(known.map(|((_, number), line)| format!("finance, line {number} of {sale}: {line:?}")));
        }
        for waiting in records.suspense.values() {
            let body =
                <EntryBody as prost::Message>::decode(waiting.body.as_slice()).map(|body| format!("{:?}", body.fact));
            if let Some(fact) = body.ok().filter(|fact| about(fact)) {
                let (stage, reason, waits_for) = (waiting.stage, &waiting.reason, &waiting.waits_for);
                lines.push(format!(
                    "in suspense: {stage:?} {reason}, for {waits_for:?}, {}: {fact}",
                    waiting.description
                ));
            }
        }
    }
    lines
}
