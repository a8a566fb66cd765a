//! Partner problems that need a person: unreachable folders, waiting files, unanswered shipping orders and stock differences.

use kit::problems::{GRACE_MS, Problem};
use kit::store::{Connection, StoreError};
use stockmesh_types::ExceptionCode;

use super::settings::PartnerSettings;
use super::tables::orders::{self, Order, State};
use super::tables::{files, standing, stock};

/// Files and orders that are listed.
const MOST: usize = 500;

/// Why a shipping order needs a person, and since when.
fn about(order: &Order, acknowledge_ms: i64, now_ms: i64) -> Option<(String, i64)> {
    let Order { number, control, why, made_ms, sent_ms, .. } = order;
    let is_late = |since_ms: i64, after_ms: i64| now_ms - since_ms >= after_ms;
    match order.state {
        State::Writing if !why.is_empty() && is_late(*made_ms, GRACE_MS) => {
            Some((format!("shipping order {number} can't be written: {why}"), *made_ms))
        }
        State::Sent if acknowledge_ms > 0 && is_late(*sent_ms, acknowledge_ms) => {
            let minutes = acknowledge_ms / 60_000;
            let text = format!("nobody acknowledged shipping order {number} (file {control}) within {minutes} minutes");
            Some((text, *sent_ms))
        }
        State::Rejected => Some((format!("shipping order {number} (file {control}) was not read: {why}"), *sent_ms)),
        _ => None,
    }
}

/// Everything that needs a person now.
pub fn problems(connection: &Connection, partners: &PartnerSettings, now_ms: i64) -> Result<Vec<Problem>, StoreError> {
    let mut all = Vec::new();
    for (name, settings) in partners {
        let node = settings.warehouse.as_ref().map(|warehouse| warehouse.node.clone()).unwrap_or_default();
        let of = |id: String, code: ExceptionCode, order_id: &str, text: String, since_ms| Problem {
            id: format!("{name} {id}"),
            code: code.number(),
            node: node.clone(),
            order_id: order_id.to_owned(),
            text: format!("{name}: {text}"),
            since_ms,
        };
        let failed = ExceptionCode::IntegrationFailed;
        let standing = standing(connection, name)?;
        if standing.since_ms > 0 && now_ms - standing.since_ms >= GRACE_MS {
            let text = format!("no file gets through: {}", standing.trouble);
            all.push(of("folder".to_owned(), failed, "", text, standing.since_ms));
        }
        for file in files::open(connection, name, MOST)? {
            let text = format!("file {} ({}) {}: {}", file.number, file.name, file.state.word(), file.why);
            all.push(of(format!("file {}", file.number), failed, "", text, file.found_ms));
        }
        let Some(warehouse) = &settings.warehouse else { continue };
        let acknowledge_ms = i64::from(warehouse.acknowledge_minutes) * 60_000;
        for order in orders::unaccepted(connection, name, MOST)? {
            if let Some((text, since_ms)) = about(&order, acknowledge_ms, now_ms) {
                all.push(of(
                    format!("order {} {}", order.number, order.control),
                    failed,
                    &order.order_id,
                    text,
                    since_ms,
                ));
            }
        }
        for one in stock::differences(connection, name)? {
            let text = format!(
                "{} has {} units of {} by our record, and {} by their report of {}",
                node, one.ours, one.item, one.theirs, one.reported
            );
            all.push(of(format!("stock {}", one.item), ExceptionCode::CountVariance, "", text, one.since_time_ms));
        }
    }
    Ok(all)
}

#[cfg(test)]
mod tests {
    use crate::CAPABILITIES;
    use kit::store::Store;
    use kit::testing::config_of;
    use stockmesh_formats::x12::Purpose;

    use super::*;
    use crate::partners::tables::files::{FoundFile, State as FileState, register, update};
    use crate::partners::tables::looked;

    #[test]
    fn everything_that_needs_a_person_is_told_until_it_is_settled() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), "main", CAPABILITIES).unwrap();
        let connection = store.connection();
        let config = config_of(
            "listen = \"127.0.0.1:1\"\ndata_dir = \"x\"\n[partners.np]\nfolder = \"a\"\nout = \"b\"\nkinds = [\"shipments\"]\nroles = []\n\
             [partners.np.warehouse]\nnode = \"dc-np\"\naddress = [\"127.0.0.1:1\"]\nus = \"US\"\nthem = \"NP\"\nacknowledge_minutes = 60\n",
            CAPABILITIES,
        );
        let texts = |now_ms| -> Vec<String> {
            problems(connection, config.get(), now_ms).unwrap().into_iter().map(|problem| problem.text).collect()
        };
        let order = Order {
            partner: "np".into(),
            number: "O-1".into(),
            order_id: "O-1".into(),
            control: 12,
            purpose: Purpose::New,
            state: State::Sent,
            why: String::new(),
            made_ms: 1,
            sent_ms: 1,
        };
        orders::put(connection, &order).unwrap();
        looked(connection, "np", 1, "connection refused").unwrap();
        assert!(texts(60_000).is_empty(), "it may pass");
        assert_eq!(texts(GRACE_MS + 1), ["np: no file gets through: connection refused"]);
        let late = texts(3_600_001);
        assert!(late[1].contains("nobody acknowledged shipping order O-1 (file 12) within 60 minutes"), "{late:?}");
        looked(connection, "np", 2, "").unwrap();
        orders::acknowledge(connection, "np", 12, Some("AK5*R")).unwrap();
        assert_eq!(texts(3), ["np: shipping order O-1 (file 12) was not read: AK5*R"]);
        orders::put(connection, &Order { state: State::Shipped, ..order }).unwrap();
        assert!(texts(i64::MAX / 2).is_empty());

        let file =
            register(connection, &FoundFile { partner: "np".into(), name: "a.edi".into(), ..FoundFile::default() })
                .unwrap();
        update(
            connection,
            &files::File { state: FileState::Waiting, why: "line 9: no".into(), open: true, ..file },
            false,
        )
        .unwrap();
        assert_eq!(texts(3), ["np: file 1 (a.edi) waiting: line 9: no"]);
    }
}
