//! Erases the reasons of voids and refunds in the stored facts of erased people's till sales. Release 0.3.0 put the words themselves there.
//!
//! No index leads from a sale to its facts. So readers go through all facts, and the writer waits only for the changes.

use desk_base::order_facts::remarks::is_plain;
use kit::Desk;
use kit::store::{Connection, StoreError, columns, facts_after};
use prost::Message as _;
use stockmesh_proto::feed::v1::EntryBody;
use stockmesh_proto::feed::v1::entry_body::Fact;
use stockmesh_service::notes::ERASED;
use stockmesh_types::Reject;

use super::{erased, traces};

pub(super) const MIGRATION: &str = "
-- One search without terms, for the sales of those who were erased before.
INSERT INTO job (name, key, payload, due_ms)
    SELECT 'erasure of texts and mails', 'upgrade', '[[],[],[]]', 0 FROM erased_customer LIMIT 1;
";
const PAGE: usize = 1_000;

/// A fact's row, its sale as `node/id`, and its body without the words.
type Edit = (i64, String, Vec<u8>);

fn without_words(participant: &str, mut body: EntryBody) -> Option<(String, Vec<u8>)> {
    let (words, sale) = match body.fact.as_mut()? {
        Fact::SaleVoided(void) => {
            (&mut void.reason, format!("{}/{}", participant.strip_prefix("node/")?, void.sale.as_ref()?.sale_id))
        }
        Fact::CounterRefundPaid(paid) => {
            (&mut paid.details.as_mut()?.override_reason, format!("{}/{}", paid.sale_node, paid.sale_id))
        }
        _ => return None,
    };
    let typed = std::mem::replace(words, ERASED.to_owned());
    (is_plain(&typed) && typed != ERASED).then(|| (sale, body.encode_to_vec()))
}

/// Searches the page of facts after a row. Returns its last row too; `None`: the end.
fn find(connection: &Connection, after: i64) -> Result<(Vec<Edit>, Option<i64>), StoreError> {
    let mut edits = Vec::new();
    let last = facts_after(connection, after, PAGE, |arrived| {
        if matches!(arrived.fact, Fact::SaleVoided(_) | Fact::CounterRefundPaid(_))
            && let Some((sale, body)) = without_words(arrived.participant, arrived.body.clone())
            && erased::has_sale(connection, &sale)?
        {
            edits.push((arrived.id, sale, body));
        }
        Ok(())
    })?;
    Ok((edits, last))
}

fn apply(connection: &Connection, edits: Vec<Edit>) -> Result<(), StoreError> {
    for (id, sale, body) in edits {
        connection.update("fact", &["id"], columns! { id, body })?;
        // An erasure under 0.3.0 left the words on the receipts too.
        traces::erase_words(connection, &sale)?;
    }
    Ok(())
}

pub(super) async fn erase(desk: &Desk) -> Result<(), Reject> {
    let mut next = Some(0);
    while let Some(after) = next {
        let (edits, last) = desk.readers.read(move |connection| Ok(find(connection, after)?)).await?;
        if !edits.is_empty() {
            desk.writer.run(move |connection| Ok(apply(connection, edits)?)).await?;
        }
        next = last;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use kit::Capability as _;
    use kit::store::{Store, audit, params};
    use stockmesh_proto::feed::v1::{CounterRefundPaid, RefundDetails, SaleDetails, SaleVoided, SoldAtCounter};
    use stockmesh_types::Principal;

    use super::super::changes;
    use super::*;
    use crate::receipts::Receipts;

    #[test]
    fn a_rebuild_brings_no_words_back_to_the_sales_of_somebody_erased_before_the_upgrade() {
        let dir = tempfile::tempdir().unwrap();
        let desk = Store::open_file(dir.path(), "main", crate::CAPABILITIES).unwrap();
        let connection = desk.connection();
        connection.execute_batch("INSERT INTO feed VALUES (1, 'node/york', '', 1, 4, x'', 0)").unwrap();
        for (first, name) in [(1_i64, "erin"), (3, "ann")] {
            let details = Some(SaleDetails { customer_id: name.into(), ..Default::default() });
            let sale = Some(SoldAtCounter { sale_id: name.into(), details, ..Default::default() });
            let void = SaleVoided { sale, reason: "is ill".into(), ..Default::default() };
            let details = Some(RefundDetails { override_reason: "is ill".into(), ..Default::default() });
            let (refund_id, sale_id, sale_node) = (name.into(), name.into(), "york".into());
            let paid = CounterRefundPaid { refund_id, sale_id, sale_node, details, ..Default::default() };
            for (id, fact) in [(first, Fact::SaleVoided(void)), (first + 1, Fact::CounterRefundPaid(paid))] {
                let body = EntryBody { fact: Some(fact), ..Default::default() }.encode_to_vec();
                connection.execute("INSERT INTO fact VALUES (?1, 1, ?1, ?2)", params![id, body]).unwrap();
            }
        }
        let rebuild = || {
            Receipts.reset(connection).unwrap();
            facts_after(connection, 0, PAGE, |arrived| Receipts.apply(connection, arrived)).unwrap();
        };
        let sql = "SELECT id FROM till_receipt WHERE void_reason = 'is ill' OR instr(body, CAST('is ill' AS BLOB)) > 0";
        let with_words = || connection.all::<String, _>(sql, params![]).unwrap();
        rebuild();
        changes::erased(connection, "erin").unwrap();
        audit::record_at(connection, 20, &Principal::insecure(), erased::ACTION, "erin").unwrap();
        connection.execute_batch(MIGRATION).unwrap();
        assert_eq!(traces::waiting(connection).unwrap().0, ["upgrade"]);
        apply(connection, find(connection, 0).unwrap().0).unwrap();
        assert_eq!(with_words(), ["ann"; 2]);
        rebuild();
        assert_eq!(with_words(), ["ann"; 2]);
        assert_eq!(find(connection, 0).unwrap(), (Vec::new(), Some(4)), "another search changes nothing");
    }
}
