//! Tests of the documents and their files.

use stockmesh_formats::orders::State;
use stockmesh_formats::x12::{Address, Envelope, written};
use stockmesh_formats::{Content, understand};
use stockmesh_office_proto::v1::PurchaseAmendment;

use super::*;

fn order() -> Purchase {
    let line = |line: u32, quantity, cost_minor| PurchaseLine {
        line,
        item: format!("MUG-{line}"),
        supplier_item: format!("S{line}"),
        quantity,
        cost_minor,
        ..PurchaseLine::default()
    };
    Purchase {
        purchase_order_id: "PO-7".into(),
        state: PurchaseState::Approved.into(),
        is_placed: true,
        revision: 1,
        currency_code: "GBP".into(),
        expected_date: "2027-02-01".into(),
        lines: vec![line(1, 20, 15_400), line(2, 3_000, 100_000)],
        note: "=1+1 <b>&\u{0}~SE*1".into(),
        amendment: Some(PurchaseAmendment { lines: vec![line(1, 999, 1)], ..PurchaseAmendment::default() }),
        ..Purchase::default()
    }
}

fn document(order: &Purchase, previous: Option<&Purchase>) -> OrderDocument {
    let address = PostalAddress { city: "Leeds".into(), country_code: "GB".into(), ..PostalAddress::default() };
    let [buyer, supplier, site] = ["Shop", "Pottery", "Depot"].map(|name| Party {
        name: name.into(),
        address: address.clone(),
        ..Party::default()
    });
    OrderDocument { buyer, supplier, site, order_date: "2027-01-04".into(), ..OrderDocument::new(order, previous) }
}

fn edi(document: &OrderDocument) -> String {
    let [from, to] = ["SHOP", "POTTERY"].map(|name| Address::parse(name).unwrap());
    let envelope = Envelope { from, to, is_test: false, control: 1, date: "20270104".into(), time: "0900".into() };
    written(&envelope, &[document.x12().unwrap()])
}

#[test]
fn the_reader_of_850s_gets_the_approved_quantities_and_exact_costs() {
    let read = understand(edi(&document(&order(), None)).into_bytes(), &Default::default(), None).unwrap();
    let Content::Orders(orders) = read.content else { panic!("no orders") };
    let lines: Vec<_> = orders[0].lines.iter().map(|line| (&*line.item, line.quantity, line.price_minor)).collect();
    assert_eq!((&orders[0].state, &*orders[0].recipient.name), (&State::Open, "Depot"));
    assert_eq!(lines, [("S1", 20, 15_400), ("S2", 3_000, 100_000)]);
    assert!(edi(&document(&Purchase { freight_minor: 1_250, ..order() }, None)).contains("SAC*C*D240***1250~"));
}

#[test]
fn text_stays_text_and_an_item_number_is_never_altered() {
    let mut document = document(&order(), None);
    assert!(document.csv().unwrap().contains(",'=1+1"));
    assert!(document.ubl().unwrap().contains("<cbc:Note>=1+1 &lt;b&gt;&amp; ~SE*1</cbc:Note>"));
    assert!(edi(&document).contains("MSG*=1+1 <b & SE 1~"));
    document.lines[0].supplier_item = "10*20".into();
    assert!(document.x12().unwrap_err().message.contains("10*20"));
}

#[test]
fn an_order_that_is_not_placed_has_no_file_for_programs() {
    for state in [PurchaseState::Draft, PurchaseState::Waiting, PurchaseState::Rejected, PurchaseState::Approved] {
        let draft = document(&Purchase { state: state.into(), is_placed: false, ..order() }, None);
        assert!(draft.warning().starts_with("DRAFT"));
        assert!(draft.csv().is_err() && draft.ubl().is_err() && draft.x12().is_err());
    }
}

#[test]
fn revisions_closures_and_cancellations_say_what_is_no_longer_wanted() {
    let (first, mut later) = (order(), Purchase { revision: 2, ..order() });
    later.lines.pop();
    for (state, received, quantity, total_minor, begins) in [
        (PurchaseState::Sent, 0, 20, 15_400, "BEG*05*"),
        (PurchaseState::Closed, 5, 5, 3_850, "BEG*05*"),
        (PurchaseState::Cancelled, 0, 0, 0, "BEG*01*"),
    ] {
        (later.state, later.lines[0].received) = (state.into(), received);
        let document = document(&later, Some(&first));
        let lines: Vec<_> = document.lines.iter().map(|line| (line.previous_quantity, line.quantity)).collect();
        assert_eq!((lines, document.total_minor()), (vec![(Some(20), quantity), (Some(3_000), 0)], total_minor));
        assert!(edi(&document).contains(begins) && document.file_stem() != "PO-7");
    }
}
