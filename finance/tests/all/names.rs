//! Tests that a mistyped legal entity or currency does not open a second set of books.

use crate::common;

use common::keeper::Keeper;
use common::{euro_rates, prepared, registered};
use stockmesh_finance_core::Settings;
use stockmesh_proto::feed::v1::JournalPrepared;
use stockmesh_proto::feed::v1::office_fact::Document;
use stockmesh_types::{LegalEntity, Reason};

#[test]
fn documents_name_entities_and_currencies_that_there_are() {
    let dir = tempfile::tempdir().unwrap();
    let holding = LegalEntity::new("HOLDING").unwrap();
    let mut keeper = Keeper::new(dir.path(), Settings { entities: [holding].into(), ..Settings::default() });
    keeper.send("coordinator/1", registered("dc-1", "MAIN"), "2026-01-07");
    let journal = |id: &str, entity: &str, currency: &str| {
        let lines = [("Expenses:Rent", 100), ("Assets:Prepayments", -100)];
        let (entity, currency_code) = (entity.to_owned(), currency.to_owned());
        Document::JournalPrepared(JournalPrepared { entity, currency_code, ..prepared(id, "2026-01-31", &lines) })
    };
    for (id, entity, currency, refused) in [
        ("J1", "MAIN", "GBP", None),
        ("J2", "HOLDING", "GBP", None),
        ("J3", "MIAN", "GBP", Some((Reason::UnknownEntity, "journal.entity"))),
        ("J4", "main", "GBP", Some((Reason::UnknownEntity, "journal.entity"))),
        ("J5", "MAIN", "GPB", Some((Reason::InvalidCurrency, "journal.currency_code"))),
    ] {
        let answer = keeper.offer("ann", journal(id, entity, currency)).map_err(|reject| (reject.reason, reject.field));
        assert_eq!(answer.err(), refused.map(|(reason, field)| (reason, field.to_owned())), "{id}");
    }
    let rates = keeper.offer("ann", euro_rates("2026-01-06", &[("GPB", "0.80")])).unwrap_err();
    assert_eq!((rates.reason, rates.field.as_str()), (Reason::InvalidCurrency, "rates.rates[0].currency_code"));
    keeper.end();
}
