//! Verifies JWTs with the keys of a JWKS file.

use jsonwebtoken::{
    Algorithm, DecodingKey, Validation,
    crypto::CryptoProvider,
    errors::ErrorKind,
    jwk::{AlgorithmParameters, EllipticCurve, Jwk, PublicKeyUse},
};
use serde_json::Value;
use tercet_connect::{File, Invalid, NO_TLS, Reloading, Variables};

use super::Caller;

const JWKS: &str = "AUTH_JWKS_FILE";
const ISSUER: &str = "AUTH_JWT_ISSUER";
const AUDIENCE: &str = "AUTH_JWT_AUDIENCE";
/// The limit of `sub` in `OpenID` Connect.
const NAME_BYTES_MAX: usize = 255;

#[derive(Debug, Clone)]
pub(super) struct Verifier {
    keys: Reloading<Vec<Key>>,
    name_claim: String,
    roles_claim: String,
}

struct Key {
    id: Option<String>,
    public: DecodingKey,
    /// Allows only the algorithm of this key, whichever the token names.
    validation: Validation,
}

impl Verifier {
    pub(super) fn read(variables: &Variables) -> Result<Option<Self>, Invalid> {
        let Some(file) = variables.file(JWKS) else {
            let other = [ISSUER, AUDIENCE]
                .into_iter()
                .find(|it| variables.get(it).is_some());
            return other.map_or(Ok(None), |it| {
                Err(Invalid::new(JWKS, format!("is missing; {it} needs it")))
            });
        };
        CryptoProvider::try_get_default().ok_or_else(|| Invalid::new(JWKS, NO_TLS))?;
        let mut validation = Validation::new(Algorithm::RS256);
        validation.set_required_spec_claims(&["exp", "iss", "aud"]);
        validation.set_issuer(&[variables.get(ISSUER).unwrap_or("tercet")]);
        validation.set_audience(&[variables.get(AUDIENCE).unwrap_or("tercet")]);
        validation.validate_nbf = true;
        validation.leeway = variables
            .parse::<u16>("AUTH_JWT_CLOCK_SKEW_SECONDS")?
            .unwrap_or(60)
            .into();
        Ok(Some(Self {
            keys: Reloading::new([file.clone()], move || keys(&file, &validation))?,
            name_claim: variables
                .get("AUTH_JWT_NAME_CLAIM")
                .unwrap_or("sub")
                .to_owned(),
            roles_claim: variables
                .get("AUTH_JWT_ROLES_CLAIM")
                .unwrap_or("roles")
                .to_owned(),
        }))
    }

    pub(super) fn verify(&self, token: &str) -> Result<Caller, String> {
        let claims = self.claims(token).map_err(|error| explain(&error))?;
        let name = claim(&claims, &self.name_claim).and_then(Value::as_str);
        let name = name
            .filter(|it| (1..=NAME_BYTES_MAX).contains(&it.len()) && !it.contains(char::is_control))
            .ok_or_else(|| format!("the token has no name in the claim {}", self.name_claim))?;
        let roles = match claim(&claims, &self.roles_claim) {
            Some(Value::Array(roles)) => roles
                .iter()
                .filter_map(Value::as_str)
                .map(str::to_owned)
                .collect(),
            Some(Value::String(roles)) => roles.split_whitespace().map(str::to_owned).collect(),
            _ => Vec::new(),
        };
        Ok(Caller {
            name: name.to_owned(),
            roles,
        })
    }

    fn claims(&self, token: &str) -> Result<Value, ErrorKind> {
        let header = jsonwebtoken::decode_header(token).map_err(|_| ErrorKind::InvalidToken)?;
        let keys = self.keys.get();
        let candidates = keys.iter().filter(|key| {
            key.validation.algorithms == [header.alg]
                && (header.kid.is_none() || key.id.is_none() || header.kid == key.id)
        });
        candidates
            .map(|key| jsonwebtoken::decode(token, &key.public, &key.validation))
            .map(|decoded| {
                decoded
                    .map(|it| it.claims)
                    .map_err(jsonwebtoken::errors::Error::into_kind)
            })
            .find(|claims| !matches!(claims, Err(ErrorKind::InvalidSignature)))
            .unwrap_or(Err(ErrorKind::InvalidSignature))
    }
}

/// A claim with exactly this name, or else a nested one such as `realm_access.roles`.
fn claim<'a>(claims: &'a Value, name: &str) -> Option<&'a Value> {
    claims
        .get(name)
        .or_else(|| name.split('.').try_fold(claims, Value::get))
}

fn explain(error: &ErrorKind) -> String {
    match error {
        ErrorKind::ExpiredSignature => "the token has expired".to_owned(),
        ErrorKind::ImmatureSignature => "the token is not valid yet".to_owned(),
        ErrorKind::InvalidIssuer => format!("the token's issuer is not {ISSUER}"),
        ErrorKind::InvalidAudience => format!("the token's audience is not {AUDIENCE}"),
        ErrorKind::MissingRequiredClaim(claim) => format!("the token has no claim {claim}"),
        ErrorKind::InvalidSignature => {
            format!("the token is not signed with an RS256 or ES256 key of {JWKS}")
        }
        _ => "the token is not a valid JWT".to_owned(),
    }
}

/// Skips keys of other kinds, which identity providers publish in the same set.
fn keys(file: &File, validation: &Validation) -> Result<Vec<Key>, Invalid> {
    let set: Value = serde_json::from_str(&file.read_text()?)
        .map_err(|error| file.invalid(format!("is not JSON: {error}")))?;
    let key = |jwk: &Value| {
        let jwk: Jwk = serde_json::from_value(jwk.clone()).ok()?;
        let mut validation = validation.clone();
        validation.algorithms = match &jwk.algorithm {
            _ if jwk.common.public_key_use == Some(PublicKeyUse::Encryption) => return None,
            AlgorithmParameters::RSA(_) => vec![Algorithm::RS256],
            AlgorithmParameters::EllipticCurve(it) if it.curve == EllipticCurve::P256 => {
                vec![Algorithm::ES256]
            }
            _ => return None,
        };
        Some(Key {
            public: DecodingKey::from_jwk(&jwk).ok()?,
            id: jwk.common.key_id,
            validation,
        })
    };
    let listed = set.get("keys").and_then(Value::as_array);
    let keys: Vec<Key> = listed.into_iter().flatten().filter_map(key).collect();
    if keys.is_empty() {
        return Err(file.invalid("has no RSA or P-256 signing key in its list \"keys\""));
    }
    Ok(keys)
}
