//! Problems of payments: exceptions of orders, and providers that keep failing.

use kit::problems::{Problem, Source};
use kit::store::{Connection, StoreError, params};
use stockmesh_service::clock::now_ms;
use stockmesh_types::ExceptionCode;

use super::reconcile;

/// Payment exceptions are shown to anyone who may call this method.
const LIST: &str = "stockmesh.desk.v1.PaymentService/ListPaymentProblems";

pub fn sources() -> Vec<Source> {
    vec![Source::new("payments", LIST, of_orders), Source::deliveries(|connection| of_providers(connection, now_ms()))]
}

fn of_orders(connection: &Connection, limit: usize) -> Result<Vec<Problem>, StoreError> {
    let found = reconcile::problems(connection, &Default::default(), limit)?.into_iter().filter_map(|problem| {
        Some(Problem {
            id: format!("{} {} {}", problem.order_id, problem.code, problem.about),
            code: ExceptionCode::ALL.iter().find(|known| known.code() == problem.code)?.number(),
            node: String::new(),
            order_id: problem.order_id,
            text: problem.description,
            since_ms: problem.raised_time_ms,
        })
    });
    Ok(found.collect())
}

/// Providers that keep failing. Payments that await the customer's confirmation do not count, nor do refunds that a provider has begun.
fn of_providers(connection: &Connection, now_ms: i64) -> Result<Vec<Problem>, StoreError> {
    let sql = "SELECT provider, payment_command.trouble AS trouble, min(payment_command.created_ms) AS since_ms \
               FROM payment_command JOIN payment USING (payment_id) \
               WHERE step = 'waiting' AND verb != 'authorise' AND provider != '' AND payment_command.trouble != '' \
               AND payment_command.reference = '' GROUP BY provider, payment_command.trouble \
               ORDER BY provider, since_ms";
    let mut found = connection.all_with(sql, params![], |row| {
        let (provider, trouble): (String, String) = (row.get("provider")?, row.get("trouble")?);
        let text = format!("{provider} does not carry payments out: {trouble}");
        Ok(Problem::delivery(format!("payments {provider}"), text, row.get("since_ms")?))
    })?;
    found.dedup_by(|later, earliest| later.id == earliest.id);
    found.retain(|problem| problem.is_lasting(now_ms));
    Ok(found)
}

#[cfg(test)]
mod tests {
    use crate::CAPABILITIES;
    use kit::testing::History;
    use stockmesh_service::access::judge;
    use stockmesh_service::principal::Credentials;
    use stockmesh_types::{Role, RoleGrant};

    use super::*;

    #[test]
    fn payments_are_shown_to_people_who_may_list_them_under_their_stored_ids() {
        let sql = "INSERT INTO payment_problem VALUES ('o-1', 'REFUND_NOT_PAID', 'r-1', '5.00 GBP are owed', 1, 0);";
        let history = History::of(CAPABILITIES, sql);
        let seen = |role| {
            let credentials = Credentials { roles: vec![RoleGrant { role, node: None }], ..Credentials::insecure() };
            let mut ids = Vec::new();
            for source in
                sources().iter().filter(|source| source.is_visible(|method| judge(method, &credentials).is_ok()))
            {
                let problems = source.read(&history.open(), 10).unwrap();
                ids.extend(problems.into_iter().map(|problem| format!("{}/{}", source.name, problem.id)));
            }
            ids.join(", ")
        };
        assert_eq!([seen(Role::CustomerService), seen(Role::Buyer)], ["payments/o-1 REFUND_NOT_PAID r-1", ""]);
    }
}
