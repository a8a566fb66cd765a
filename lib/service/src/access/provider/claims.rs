//! Claims of a token: its audience, its validity, and the person's name and roles.
//!
//! Must not know: signatures, HTTP.

use std::collections::BTreeMap;

use serde_json::Value;
use stockmesh_types::{Principal, PrincipalKind, Reason, Reject, RoleGrant};

use crate::access::owner_grants;
use crate::principal::{from_uri, uri_of};

/// Tolerated clock skew of the provider, in seconds.
const SKEW_S: i64 = 60;

/// Values that a token is checked against.
#[derive(Clone, Copy, Debug)]
pub struct Expected<'a> {
    /// Address of the provider, as its tokens name it.
    pub issuer: &'a str,
    /// Client id of the desk at the provider.
    pub client_id: &'a str,
    /// Nonce of the sign-in; `None`: the desk has checked it.
    pub nonce: Option<&'a str>,
    /// Now, seconds since 1970-01-01T00:00:00Z.
    pub now_s: i64,
}

/// Claims of a token that give the person's name and roles.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mapping {
    /// Claim with the name.
    pub name_claim: String,
    /// Claim whose values give roles.
    pub role_claim: String,
    /// Roles by value.
    pub roles: BTreeMap<String, Vec<RoleGrant>>,
}

fn refused(message: impl Into<String>) -> Reject {
    Reject::new(Reason::SignInRefused, message)
}

/// Value of a claim. `a.b` is the claim of that name, or else `b` inside the object `a`.
fn claim<'a>(value: &'a Value, name: &str) -> Option<&'a Value> {
    value.get(name).or_else(|| {
        let mut stops = name.match_indices('.').map(|(at, _)| at);
        stops.find_map(|at| claim(value.get(&name[..at])?, &name[at + 1..]))
    })
}

/// Values of a claim that is a string or a list of strings.
fn texts(value: Option<&Value>) -> Vec<&str> {
    match value {
        Some(Value::String(text)) => vec![text],
        Some(Value::Array(all)) => all.iter().filter_map(Value::as_str).collect(),
        _ => Vec::new(),
    }
}

/// A time in a token, seconds since 1970-01-01T00:00:00Z.
fn time(claims: &Value, name: &str) -> Option<i64> {
    claims.get(name).and_then(Value::as_f64).map(|seconds| seconds as i64)
}

/// Expiry of a token, in seconds since 1970-01-01T00:00:00Z; 0: not stated.
#[must_use]
pub fn end_s(claims: &Value) -> i64 {
    time(claims, "exp").unwrap_or_default()
}

/// Refuses a token that is not for this desk and this sign-in, or not valid now. The caller has verified its signature.
///
/// # Errors
/// [`Reason::SignInRefused`].
pub fn check(claims: &Value, expected: &Expected<'_>) -> Result<(), Reject> {
    let Expected { issuer, client_id, nonce, now_s } = *expected;
    let text = |name: &str| claims.get(name).and_then(Value::as_str);
    let time = |name: &str| time(claims, name);
    if text("iss") != Some(issuer) {
        return Err(refused(format!("the token comes from {:?}, not from {issuer}", text("iss").unwrap_or_default())));
    }
    let audience = texts(claims.get("aud"));
    let party = text("azp");
    if !audience.contains(&client_id) || (audience.len() > 1 && party.is_none()) {
        return Err(refused("the token is for another system"));
    }
    if party.is_some_and(|party| party != client_id) {
        return Err(refused("the token was given to another system"));
    }
    if nonce.is_some() && text("nonce") != nonce {
        return Err(refused("the token belongs to another sign-in: begin anew"));
    }
    if time("exp").is_none_or(|end| end.saturating_add(SKEW_S) <= now_s) {
        return Err(refused("the token is over: begin anew, and see that the clocks are right"));
    }
    let later = |name: &str| time(name).is_some_and(|begin| begin.saturating_sub(SKEW_S) > now_s);
    if later("iat") || later("nbf") {
        return Err(refused("the token begins later: the clock of the provider or of the desk is wrong"));
    }
    Ok(())
}

/// The person whom a token is about, with their roles.
///
/// # Errors
/// [`Reason::SignInRefused`] for a token without a name, and for a person without a role.
pub fn person(claims: &Value, mapping: &Mapping) -> Result<(String, Vec<RoleGrant>), Reject> {
    let Mapping { name_claim, role_claim, roles } = mapping;
    if [name_claim, role_claim].iter().any(|name| *name == "email")
        && claims.get("email_verified") == Some(&false.into())
    {
        return Err(refused("the provider has not verified your e-mail address"));
    }
    let name = claim(claims, name_claim).and_then(Value::as_str);
    let name =
        name.ok_or_else(|| refused(format!("the provider does not say who you are: {name_claim} is missing")))?;
    let principal = Principal { kind: PrincipalKind::User, id: name.to_owned() };
    if from_uri(&uri_of(&principal)).is_none() {
        let message = format!("{name:?} can't be a name in records: letters, digits and . _ - @ + ', at most 64");
        return Err(refused(message));
    }
    let values = texts(claim(claims, role_claim));
    let mut granted: Vec<RoleGrant> = values.iter().filter_map(|value| roles.get(*value)).flatten().cloned().collect();
    granted.sort_by_key(ToString::to_string);
    granted.dedup();
    if granted.is_empty() {
        return Err(refused(format!("{name} has no role here: {}", why_no_role(claims, role_claim))));
    }
    Ok((name.to_owned(), granted))
}

/// The reason why a token gives no role, and the remedy.
fn why_no_role(claims: &Value, role_claim: &str) -> String {
    if claim(claims, role_claim).is_some() {
        return "ask those who run the desk to give one to a group of yours".to_owned();
    }
    // Entra ID replaces more than 200 groups by a reference to its directory.
    if claims.get("_claim_names").is_some_and(|names| names.get(role_claim).is_some()) {
        return format!(
            "the provider left {role_claim} out of the token, because there are too many. \
             Ask those who run the desk to use app roles, or only the groups assigned to the application"
        );
    }
    format!(
        "the provider's token has no claim {role_claim}. \
         Ask those who run the desk to check your groups, and the settings scopes and role_claim"
    )
}

/// Reads the table of roles in the settings. `owner` gives all roles of people.
///
/// # Errors
/// [`Reason::InvalidValue`], naming the value that maps to an invalid role.
pub fn roles_by_value(table: &BTreeMap<String, Vec<String>>) -> Result<BTreeMap<String, Vec<RoleGrant>>, Reject> {
    let read = |(value, words): (&String, &Vec<String>)| {
        let grant = |word: &String| {
            let message = format!("{word:?} is no role: write customer-service, or store-manager@store-1");
            let wrong = || Reject::new(Reason::InvalidValue, message).field(format!("roles.{value}"));
            RoleGrant::parse(word).ok_or_else(wrong)
        };
        let named = words.iter().filter(|word| *word != "owner");
        let mut grants: Vec<RoleGrant> = named.map(grant).collect::<Result<_, _>>()?;
        if grants.len() < words.len() {
            grants.extend(owner_grants());
        }
        Ok((value.clone(), grants))
    };
    table.iter().map(read).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const EXPECTED: Expected<'_> =
        Expected { issuer: "https://login.example", client_id: "desk", nonce: Some("n-1"), now_s: 10_000 };

    fn token(changes: &Value) -> Value {
        let mut token = json!({
            "iss": "https://login.example", "aud": "desk", "nonce": "n-1", "iat": 9_990, "exp": 10_300,
            "preferred_username": "dana", "groups": ["service", "choir"],
        });
        for (name, value) in changes.as_object().unwrap() {
            token[name] = value.clone();
        }
        token
    }

    #[test]
    fn tokens_of_others_are_refused() {
        for (changes, says) in [
            (json!({ "iss": "https://elsewhere.example" }), "not from"),
            (json!({ "iss": null }), "not from"),
            (json!({ "aud": "till" }), "another system"),
            (json!({ "aud": ["desk", "till"] }), "another system"),
            (json!({ "aud": ["desk", "till"], "azp": "till" }), "given to another"),
            (json!({ "azp": "till" }), "given to another"),
            (json!({ "nonce": "n-2" }), "another sign-in"),
            (json!({ "nonce": null }), "another sign-in"),
            (json!({ "exp": 9_940 }), "over"),
            (json!({ "exp": "never" }), "over"),
            (json!({ "iat": 10_061 }), "later"),
            (json!({ "nbf": 10_061 }), "later"),
        ] {
            let refused = check(&token(&changes), &EXPECTED).unwrap_err();
            assert!(refused.reason == Reason::SignInRefused && refused.message.contains(says), "{changes}: {refused}");
        }
        for fine in
            [json!({}), json!({ "aud": ["desk", "till"], "azp": "desk" }), json!({ "exp": 9_941, "iat": 10_060 })]
        {
            check(&token(&fine), &EXPECTED).unwrap();
        }
        let later = token(&json!({ "nonce": "n-2" }));
        check(&later, &Expected { nonce: None, ..EXPECTED }).expect("a service does not know the sign-in");
        assert_eq!(end_s(&later), 10_300);
    }

    fn mapping(name_claim: &str, role_claim: &str, roles: &[(&str, &[&str])]) -> Mapping {
        let table = roles
            .iter()
            .map(|(value, words)| ((*value).to_owned(), words.iter().map(|word| (*word).to_owned()).collect()));
        Mapping {
            name_claim: name_claim.to_owned(),
            role_claim: role_claim.to_owned(),
            roles: roles_by_value(&table.collect()).unwrap(),
        }
    }

    #[test]
    fn groups_become_roles_and_sites() {
        let leeds: (&str, &[&str]) = ("/leeds", &["store-manager@store-1", "associate@store-1"]);
        let service: (&str, &[&str]) = ("service", &["customer-service"]);
        let cases: [(Mapping, Value, Result<&str, &str>); 11] = [
            (mapping("preferred_username", "groups", &[service]), json!({}), Ok("dana customer-service")),
            (
                mapping("preferred_username", "groups", &[service, leeds]),
                json!({ "groups": ["/leeds", "service", "/leeds"] }),
                Ok("dana associate@store-1 customer-service store-manager@store-1"),
            ),
            (
                mapping("email", "realm_access.roles", &[service]),
                json!({ "email": "dana@example.com", "realm_access": { "roles": ["service"] } }),
                Ok("dana@example.com customer-service"),
            ),
            (
                mapping("preferred_username", "https://example.com/roles", &[service]),
                json!({ "https://example.com/roles": "service" }),
                Ok("dana customer-service"),
            ),
            (mapping("preferred_username", "groups", &[leeds]), json!({}), Err("no role")),
            (mapping("preferred_username", "groups", &[service]), json!({ "groups": 7 }), Err("no role")),
            (mapping("preferred_username", "roles", &[service]), json!({}), Err("has no claim roles")),
            (
                mapping("preferred_username", "teams", &[service]),
                json!({ "_claim_names": { "teams": "src1" } }),
                Err("too many"),
            ),
            (
                mapping("email", "hd", &[("example.com", &["customer-service"])]),
                json!({ "email": "o'brien+shop@example.com", "hd": "example.com" }),
                Ok("o'brien+shop@example.com customer-service"),
            ),
            (mapping("upn", "groups", &[service]), json!({}), Err("upn is missing")),
            (
                mapping("email", "groups", &[service]),
                json!({ "email": "dana@example.com", "email_verified": false }),
                Err("not verified"),
            ),
        ];
        for (mapping, changes, expected) in cases {
            let found = person(&token(&changes), &mapping);
            match (found, expected) {
                (Ok((name, roles)), Ok(expected)) => {
                    let words: Vec<_> = roles.iter().map(ToString::to_string).collect();
                    assert_eq!(format!("{name} {}", words.join(" ")), expected);
                }
                (Err(reject), Err(says)) => assert!(reject.message.contains(says), "{reject}"),
                other => panic!("{changes}: {other:?}"),
            }
        }
        let wrong = BTreeMap::from([("staff".to_owned(), vec!["chief".to_owned()])]);
        assert_eq!(roles_by_value(&wrong).unwrap_err().field, "roles.staff");
    }

    #[test]
    fn a_group_of_owners_gets_every_role_of_people_once() {
        let owners = mapping("preferred_username", "groups", &[("service", &["owner", "buyer"])]);
        let (_, roles) = person(&token(&json!({})), &owners).unwrap();
        let has = |word: &str| roles.contains(&RoleGrant::parse(word).unwrap());
        assert_eq!(roles.len(), 13);
        assert!(has("controller") && has("operator") && !has("order-router") && !has("point-of-sale"));
    }
}
