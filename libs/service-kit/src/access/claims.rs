//! From the claims of a token with a valid signature to its caller.

use serde_json::Value;
use tercet_connect::{
    Variables,
    oidc::{self, Issuer},
};

use super::Caller;

pub(super) const ISSUER: &str = "AUTH_JWT_ISSUER";
pub(super) const AUDIENCE: &str = "AUTH_JWT_AUDIENCE";
pub(super) const CLIENT_IDS: &str = "AUTH_JWT_CLIENT_IDS";
const NAME_CLAIM: &str = "AUTH_JWT_NAME_CLAIM";
const ROLES_CLAIM: &str = "AUTH_JWT_ROLES_CLAIM";
/// The client that a token was issued to: in RFC 9068 and Cognito, in OIDC, in Okta, and in Entra ID's version 1.
const CLIENT_CLAIMS: [&str; 4] = ["client_id", "azp", "cid", "appid"];
/// Several people can have the same value, as in [`CLIENT_CLAIMS`].
const SHARED_CLAIMS: [&str; 8] = [
    "aud",
    "iss",
    "tid",
    "org_id",
    "name",
    "given_name",
    "family_name",
    "nickname",
];
/// The limit of `sub` in `OpenID` Connect.
const NAME_BYTES_MAX: usize = 255;

#[derive(Debug, Clone)]
pub(super) struct ClaimRules {
    issuer: String,
    issuer_variable: &'static str,
    audience: String,
    /// Only their tokens may lack `aud`.
    client_ids: Vec<String>,
    name_claim: String,
    roles_claims: Vec<String>,
    role_prefix: String,
}

impl ClaimRules {
    pub(super) fn read(variables: &Variables, issuer: Option<&Issuer>) -> Self {
        let text = |name, default: &str| variables.get(name).unwrap_or(default).to_owned();
        let list = |name, default| {
            let text = text(name, default);
            let items = text.split(',').map(str::trim).filter(|it| !it.is_empty());
            items.map(str::to_owned).collect()
        };
        Self {
            issuer: text(ISSUER, issuer.map_or("tercet", Issuer::name)),
            issuer_variable: match (issuer, variables.get(ISSUER)) {
                (Some(_), None) => oidc::ISSUER,
                _ => ISSUER,
            },
            audience: text(AUDIENCE, "tercet"),
            client_ids: list(CLIENT_IDS, ""),
            name_claim: text(NAME_CLAIM, "sub"),
            roles_claims: list(ROLES_CLAIM, "roles"),
            role_prefix: text("AUTH_JWT_ROLE_PREFIX", ""),
        }
    }

    pub(super) fn caller(&self, claims: &Value) -> Result<Caller, String> {
        let issuer = claims.get("iss").ok_or("the token has no claim iss")?;
        if !has(issuer, &self.issuer) {
            let variable = self.issuer_variable;
            return Err(format!(
                "the token's issuer is not {variable}: it is {issuer}"
            ));
        }
        self.check_audience(claims)?;
        let name = claim(claims, &self.name_claim).and_then(Value::as_str);
        let name = name
            .filter(|it| (1..=NAME_BYTES_MAX).contains(&it.len()) && !it.contains(char::is_control))
            .ok_or_else(|| {
                let claim = &self.name_claim;
                format!("the token has no name in the claim {claim}; check {NAME_CLAIM}")
            })?;
        let values = self.roles_claims.iter().filter_map(|it| claim(claims, it));
        let roles = values.flat_map(|value| match value {
            Value::Array(roles) => roles.iter().filter_map(Value::as_str).collect(),
            Value::String(roles) => roles.split_whitespace().collect(),
            Value::Object(roles) => roles
                .iter()
                .filter(|(_, it)| !it.is_null() && **it != false)
                .map(|(role, _)| role.as_str())
                .collect(),
            _ => Vec::new(),
        });
        let roles = roles.filter_map(|role| role.strip_prefix(&self.role_prefix));
        let caller = Caller {
            name: name.to_owned(),
            roles: roles.map(str::to_owned).collect(),
            roles_variable: ROLES_CLAIM,
        };
        if caller.has_any(&["customer"]) && !caller.has_any(&["service", "operator"]) {
            self.check_name_is_personal(claims)?;
        }
        Ok(caller)
    }

    /// A customer owns all that has their name.
    fn check_name_is_personal(&self, claims: &Value) -> Result<(), String> {
        let claim = self.name_claim.as_str();
        let is_unverified = |it: &Value| *it == false || it == "false";
        let why = if CLIENT_CLAIMS.contains(&claim) || SHARED_CLAIMS.contains(&claim) {
            "which several people can share"
        } else if claim == "email" && claims.get("email_verified").is_some_and(is_unverified) {
            "which this token has not verified"
        } else {
            return Ok(());
        };
        Err(format!(
            "the role customer needs a name of its own, and {NAME_CLAIM} is {claim}, {why}; set it to sub"
        ))
    }

    /// A token for another audience is never accepted, whichever client has it.
    fn check_audience(&self, claims: &Value) -> Result<(), String> {
        let client = CLIENT_CLAIMS.iter().find_map(|it| claims.get(it)?.as_str());
        match (claims.get("aud"), client) {
            (Some(audience), _) if has(audience, &self.audience) => Ok(()),
            (Some(audience), _) => Err(format!(
                "the token's audience is not {AUDIENCE}: it is {audience}"
            )),
            (None, Some(client)) if self.client_ids.iter().any(|it| it == client) => Ok(()),
            (None, Some(client)) => Err(format!(
                "the token has no claim aud, and its client {client:?} is not in {CLIENT_IDS}"
            )),
            (None, None) => Err("the token has no claim aud, and names no client".to_owned()),
        }
    }
}

/// Whether `value` is this text, or a list with it.
fn has(value: &Value, text: &str) -> bool {
    let list = value.as_array();
    value == text || list.is_some_and(|list| list.iter().any(|it| it == text))
}

/// A claim with exactly this name, or else a nested one such as `realm_access.roles`. Each part may contain dots.
fn claim<'a>(claims: &'a Value, name: &str) -> Option<&'a Value> {
    claims.get(name).or_else(|| {
        claims.as_object()?.iter().find_map(|(outer, inner)| {
            claim(inner, name.strip_prefix(outer.as_str())?.strip_prefix('.')?)
        })
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// `name role…`, or the error.
    fn caller(settings: &str, mut claims: Value) -> String {
        claims["iss"] = json!("tercet");
        claims["sub"] = json!("ada");
        let settings = settings.split(' ').filter_map(|it| it.split_once('='));
        let variables = settings.map(|(name, it)| (format!("AUTH_JWT_{name}"), it));
        match ClaimRules::read(&variables.collect(), None).caller(&claims) {
            Ok(caller) => [vec![caller.name], caller.roles].concat().join(" "),
            Err(reason) => reason,
        }
    }

    #[test]
    fn claims_of_common_providers_give_name_and_roles() {
        for (settings, claims, expected) in [
            // Keycloak
            (
                "ROLES_CLAIM=realm_access.roles,resource_access.shop.example.roles NAME_CLAIM=azp",
                json!({ "aud": ["tercet", "account"], "azp": "shop", "realm_access": { "roles": ["customer"] },
                    "resource_access": { "shop": {}, "shop.example": { "roles": ["service"] } } }),
                "shop customer service",
            ),
            // Cognito
            (
                "CLIENT_IDS=web,app ROLES_CLAIM=cognito:groups",
                json!({ "token_use": "access", "client_id": "app", "cognito:groups": ["operator"] }),
                "ada operator",
            ),
            (
                "CLIENT_IDS=app ROLES_CLAIM=cognito:groups,scope ROLE_PREFIX=tercet/",
                json!({ "client_id": "app", "scope": "tercet/service other/operator operator" }),
                "ada service",
            ),
            // Auth0
            (
                "AUDIENCE=https://api.example ROLES_CLAIM=permissions,https://shop.example/roles",
                json!({ "aud": ["https://api.example", "https://id.example/userinfo"], "azp": "app",
                    "https://shop.example/roles": ["customer"] }),
                "ada customer",
            ),
            // Entra ID
            (
                "AUDIENCE=api://tercet NAME_CLAIM=oid ROLES_CLAIM=roles,scp",
                json!({ "aud": "api://tercet", "oid": "7", "scp": "read customer" }),
                "7 read customer",
            ),
            // Zitadel
            (
                "ROLES_CLAIM=urn:zitadel:iam:org:project:roles",
                json!({ "aud": "tercet", "urn:zitadel:iam:org:project:roles": {
                    "customer": { "7": "shop.example" }, "operator": false, "service": null } }),
                "ada customer",
            ),
            // Okta
            (
                "AUDIENCE=api://default ROLES_CLAIM=groups,scp",
                json!({ "aud": "api://default", "cid": "app", "scp": ["service"] }),
                "ada service",
            ),
        ] {
            assert_eq!(caller(settings, claims), expected, "{settings}");
        }
    }

    #[test]
    fn customer_is_refused_under_a_name_that_others_can_have() {
        let claims = |claim: &str, role| {
            let mut claims = json!({ "aud": "tercet", "roles": [role], "email_verified": false });
            claims[claim] = json!("tercet");
            claims
        };
        for claim in CLIENT_CLAIMS
            .into_iter()
            .chain(SHARED_CLAIMS)
            .chain(["email"])
        {
            let settings = format!("NAME_CLAIM={claim}");
            let found = caller(&settings, claims(claim, "customer"));
            assert!(found.ends_with("set it to sub"), "{claim}: {found}");
            assert_eq!(
                caller(&settings, claims(claim, "service")),
                "tercet service"
            );
        }
        let mut verified = claims("email", "customer");
        verified["email_verified"] = json!(true);
        assert_eq!(caller("NAME_CLAIM=email", verified), "tercet customer");
    }

    #[test]
    fn only_listed_clients_may_omit_the_audience() {
        let unlisted =
            "the token has no claim aud, and its client \"app\" is not in AUTH_JWT_CLIENT_IDS";
        let other = "the token's audience is not AUTH_JWT_AUDIENCE: it is";
        for (settings, claims, expected) in [
            ("CLIENT_IDS=app", json!({ "azp": "app" }), "ada"),
            ("", json!({ "client_id": "app" }), unlisted),
            ("CLIENT_IDS=apps", json!({ "client_id": "app" }), unlisted),
            (
                "CLIENT_IDS=web",
                json!({ "client_id": "app", "azp": "web" }),
                unlisted,
            ),
            (
                "CLIENT_IDS=,",
                json!({ "client_id": "" }),
                "the token has no claim aud",
            ),
            (
                "CLIENT_IDS=app",
                json!({}),
                "the token has no claim aud, and names no client",
            ),
            (
                "CLIENT_IDS=app",
                json!({ "azp": "app", "aud": "app" }),
                other,
            ),
            ("CLIENT_IDS=app", json!({ "azp": "app", "aud": [] }), other),
        ] {
            let found = caller(settings, claims);
            assert!(found.starts_with(expected), "{settings}: {found}");
        }
    }
}
