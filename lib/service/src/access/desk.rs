//! Access rules for calls that come through a desk.
//!
//! A desk calls on behalf of the people and systems that signed in there. It sends the user's name and roles as request metadata, and the call is
//! authorised and recorded as the user's. Each method's caller options say whether a desk may forward it, and whether a desk may call it in its own
//! name. A service that knows the company's identity provider does not trust the desk's claim: it reads the person's name and roles from their signed
//! token.
//!
//! Must not know: how people sign in.

use std::sync::Arc;

use stockmesh_proto::common::v1::ByDesk;
use stockmesh_types::{Principal, PrincipalKind, Reason, Reject, RoleGrant};
use tonic::codegen::http::HeaderMap;
use tonic::metadata::MetadataValue;

use super::provider::TokenCheck;
use super::table::{Access, access_of, by_desk};
use crate::clock::now_ms;
use crate::principal::{Caller, Credentials, from_uri, uri_of};

/// Metadata key for the person or system on whose behalf a desk calls, written as in a certificate.
const ON_BEHALF_OF: &str = "stockmesh-on-behalf-of";
/// Metadata key for that caller's roles, separated by commas.
const ROLES: &str = "stockmesh-roles";
/// Metadata key for the signed token from the company's identity provider.
const TOKEN: &str = "stockmesh-token";

/// Attributes a desk's request to the person or system on whose behalf it was sent.
///
/// # Errors
/// [`Reason::NotAllowed`] for a method that a desk may not forward, [`Reason::Unauthenticated`] for an invalid name; with `tokens`, see [`vouched`].
pub(super) fn asked_for(
    headers: &mut HeaderMap,
    path: &str,
    credentials: Arc<Credentials>,
    tokens: Option<&TokenCheck>,
) -> Result<Arc<Credentials>, Reject> {
    if !credentials.caller.principals.iter().any(|one| one.kind == PrincipalKind::Desk) {
        return Ok(credentials);
    }
    let (named, roles, token) = (headers.remove(ON_BEHALF_OF), headers.remove(ROLES), headers.remove(TOKEN));
    let desk = credentials.caller.principal();
    let column = by_desk(path);
    let Some(named) = named else {
        let open = matches!(access_of(path), Some(Access::Everyone | Access::Services));
        if open || matches!(column, ByDesk::Itself | ByDesk::Acts) {
            return Ok(credentials);
        }
        let message = format!("{desk} may not call {path} by itself: it names the person who asks");
        return Err(Reject::new(Reason::NotAllowed, message));
    };
    if column == ByDesk::Never {
        return Err(Reject::new(Reason::NotAllowed, format!("{path} is not offered by way of a desk")));
    }
    let people = [PrincipalKind::User, PrincipalKind::System];
    let principal = named.to_str().ok().and_then(from_uri).filter(|one| people.contains(&one.kind));
    let principal = principal.ok_or_else(|| {
        Reject::new(Reason::Unauthenticated, format!("{desk} names nobody who may ask by way of a desk"))
    })?;
    // A desk may read by itself what these methods show.
    let roles = match tokens.filter(|_| column != ByDesk::Itself) {
        Some(tokens) if principal.kind == PrincipalKind::User => {
            let token = token.as_ref().and_then(|token| token.to_str().ok()).unwrap_or_default();
            vouched(tokens, &principal, token, now_ms())?
        }
        _ => {
            let words = roles.as_ref().and_then(|words| words.to_str().ok()).unwrap_or_default();
            words.split(',').filter_map(RoleGrant::parse).collect()
        }
    };
    Ok(Arc::new(Credentials { caller: Arc::new(Caller { principals: vec![principal] }), roles }))
}

/// Reads a person's roles from their own token, checked at `now_ms` (milliseconds since 1970-01-01T00:00:00Z).
///
/// # Errors
/// [`Reason::TokenMissing`], [`Reason::SignInRefused`] for another person's token, and the errors of [`TokenCheck::person`].
pub fn vouched(tokens: &TokenCheck, person: &Principal, token: &str, now_ms: i64) -> Result<Vec<RoleGrant>, Reject> {
    if token.is_empty() {
        let message = format!(
            "{person} came without the signed token of the identity provider: sign in at the desk by the provider, and try again"
        );
        return Err(Reject::new(Reason::TokenMissing, message));
    }
    let (name, roles) = tokens.person(token, now_ms / 1_000)?;
    if name != person.id {
        return Err(Reject::new(Reason::SignInRefused, format!("the token is that of {name}, and not of {person}")));
    }
    Ok(roles)
}

/// Sends the person's signed token along with a desk's request.
///
/// # Errors
/// [`Reason::SignInRefused`] for a text that is not a token.
pub fn carry_token<T>(request: &mut tonic::Request<T>, token: &str) -> Result<(), Reject> {
    let value = MetadataValue::try_from(token);
    let value = value.map_err(|_| Reject::new(Reason::SignInRefused, "a token that can't be passed on"))?;
    request.metadata_mut().insert(TOKEN, value);
    Ok(())
}

/// Adds the caller on whose behalf a desk acts to a request's metadata.
///
/// # Errors
/// [`Reason::InvalidId`] for a name that no certificate could have.
pub fn ask_for<T>(request: &mut tonic::Request<T>, credentials: &Credentials) -> Result<(), Reject> {
    let text = |text: String| {
        MetadataValue::try_from(text).map_err(|_| Reject::new(Reason::InvalidId, "a name that can't be passed on"))
    };
    let roles: Vec<_> = credentials.roles.iter().map(ToString::to_string).collect();
    let (named, roles) = (text(uri_of(credentials.caller.principal()))?, text(roles.join(","))?);
    request.metadata_mut().insert(ON_BEHALF_OF, named);
    request.metadata_mut().insert(ROLES, roles);
    Ok(())
}

#[cfg(test)]
mod tests {
    use stockmesh_types::Role;

    use super::super::judge;
    use super::*;

    const ORDER: &str = "stockmesh.coordinator.v1.OrderService/PlaceOrder";
    const LOOK: &str = "stockmesh.coordinator.v1.OrderService/GetOrder";
    const RETIRE: &str = "stockmesh.coordinator.v1.NodeRetirementService/ProposeRetirement";
    const BACKUP: &str = "stockmesh.coordinator.v1.BackupService/BackupGroup";
    const PULL: &str = "stockmesh.feed.v1.FeedService/Pull";

    fn credentials(kind: PrincipalKind, id: &str, roles: &[&str]) -> Credentials {
        let principals = vec![Principal { kind, id: id.to_owned() }];
        let roles = roles.iter().map(|role| RoleGrant::parse(role).expect(role)).collect();
        Credentials { caller: Arc::new(Caller { principals }), roles }
    }

    #[test]
    fn a_desk_asks_for_people_within_its_column() {
        let user = PrincipalKind::User;
        let cases: [(&str, Option<Credentials>, bool); 10] = [
            (ORDER, Some(credentials(user, "dana", &["customer-service"])), true),
            (ORDER, Some(credentials(PrincipalKind::System, "shop", &["order-router"])), true),
            (ORDER, Some(credentials(user, "dana", &["planner"])), false),
            (ORDER, None, false),
            (LOOK, None, true),
            (PULL, None, true),
            (RETIRE, Some(credentials(user, "dana", &["store-manager"])), false),
            (BACKUP, Some(credentials(user, "dana", &["operator"])), false),
            (ORDER, Some(credentials(PrincipalKind::Node, "dc-1", &[])), false),
            (PULL, Some(credentials(user, "dana", &["operator"])), false),
        ];
        for (path, person, allowed) in cases {
            let mut request = tonic::Request::new(());
            if let Some(person) = &person {
                ask_for(&mut request, person).unwrap();
            }
            let mut headers = request.into_parts().0.into_headers();
            let desk = Arc::new(credentials(PrincipalKind::Desk, "main", &[]));
            let judged = asked_for(&mut headers, path, desk, None).and_then(|asked| judge(path, &asked).map(|_| asked));
            assert_eq!(judged.is_ok(), allowed, "{path} for {person:?}: {judged:?}");
            if let (Ok(asked), Some(person)) = (judged, person) {
                assert_eq!(*asked, person, "the call is theirs");
            }
            assert!(headers.is_empty(), "nobody reads the names a second time");
        }
    }

    #[test]
    fn a_desk_holds_orders_by_itself_and_people_need_a_role_for_it() {
        const HOLD: &str = "stockmesh.coordinator.v1.OrderHoldService/HoldOrder";
        let desk = || Arc::new(credentials(PrincipalKind::Desk, "main", &[]));
        assert_eq!(asked_for(&mut HeaderMap::new(), HOLD, desk(), None).unwrap(), desk());
        let mut request = tonic::Request::new(());
        ask_for(&mut request, &credentials(PrincipalKind::User, "ann", &["associate"])).unwrap();
        let asked = asked_for(&mut request.into_parts().0.into_headers(), HOLD, desk(), None).unwrap();
        assert!(judge(HOLD, &asked).is_err(), "{asked:?}");
    }

    #[test]
    fn nobody_but_a_desk_asks_for_others() {
        let mut request = tonic::Request::new(());
        ask_for(&mut request, &credentials(PrincipalKind::User, "dana", &["customer-service"])).unwrap();
        let mut headers = request.into_parts().0.into_headers();
        let ann = Arc::new(credentials(PrincipalKind::User, "ann", &["associate"]));
        let asked = asked_for(&mut headers, ORDER, ann.clone(), None).unwrap();
        assert_eq!((asked, ann.roles[0].role), (ann.clone(), Role::Associate));
    }

    #[test]
    fn where_tokens_are_checked_a_desk_can_not_name_people_alone() {
        let settings = "issuer = \"https://login.example\"\nclient_id = \"desk\"\nkeys = \"keys.json\"\n[roles]\n";
        let tokens = TokenCheck::open(&toml::from_str(settings).unwrap()).unwrap();
        let dana = credentials(PrincipalKind::User, "dana", &["customer-service"]);
        let shop = credentials(PrincipalKind::System, "shop", &["order-router"]);
        let retention = credentials(PrincipalKind::System, "retention", &["auditor"]);
        for (path, who, token, refused) in [
            ("stockmesh.finance.v1.ReceivableService/ListOpenReceivables", &retention, "", None),
            ("stockmesh.coordinator.v1.RefundService/ListPendingRefunds", &retention, "", None),
            (ORDER, &dana, "", Some(Reason::TokenMissing)),
            (ORDER, &dana, "a.b.c", Some(Reason::TokenUnchecked)),
            (ORDER, &shop, "", None),
            (LOOK, &dana, "", None),
        ] {
            let mut request = tonic::Request::new(());
            ask_for(&mut request, who).unwrap();
            carry_token(&mut request, token).unwrap();
            let mut headers = request.into_parts().0.into_headers();
            let desk = Arc::new(credentials(PrincipalKind::Desk, "main", &[]));
            let asked = asked_for(&mut headers, path, desk, Some(&tokens)).and_then(|asked| judge(path, &asked));
            assert_eq!(asked.err().map(|reject| reject.reason), refused, "{path} {who:?} {token}");
            assert!(headers.is_empty(), "nobody reads the token a second time");
        }
    }
}
