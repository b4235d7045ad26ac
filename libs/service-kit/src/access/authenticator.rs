use http::{HeaderMap, HeaderValue, header::AUTHORIZATION};
use tercet_connect::{Invalid, Variables};

use super::{Caller, ORCHESTRATOR, jwt::Verifier};
use crate::startup::Startup;

const CERTIFICATE_ROLES: &str = "AUTH_CERTIFICATE_ROLES";

/// Finds the caller of a request.
#[derive(Debug, Clone)]
pub struct Authenticator {
    tokens: Option<Verifier>,
    /// A name in a certificate, and one of its roles.
    certificate_roles: Vec<(String, String)>,
    orchestrator: String,
}

impl Authenticator {
    /// Reads the variables `AUTH_…`. `None`: authentication is off.
    pub fn read(variables: &Variables) -> Result<Option<Self>, Invalid> {
        let (tokens, certificate_roles) =
            (Verifier::read(variables)?, certificate_roles(variables)?);
        let orchestrator = variables
            .get("AUTH_ORCHESTRATOR")
            .unwrap_or("order-service")
            .to_owned();
        let is_on = tokens.is_some() || !certificate_roles.is_empty();
        Ok(is_on.then_some(Self {
            tokens,
            certificate_roles,
            orchestrator,
        }))
    }

    /// The caller, or why there is none. `certificate_names` are those of the connection's verified certificate. A
    /// token takes precedence, also an invalid one: a proxy with a certificate forwards the tokens of others.
    pub fn authenticate(
        &self,
        headers: &HeaderMap,
        certificate_names: &[String],
    ) -> Result<Caller, String> {
        let mut caller = match (headers.get(AUTHORIZATION), &self.tokens) {
            (Some(header), Some(verifier)) => {
                let token =
                    bearer(header).ok_or("the metadata authorization must be `Bearer TOKEN`")?;
                verifier.verify(token)?
            }
            (Some(_), None) => {
                return Err("this server accepts no tokens: AUTH_OIDC_ISSUER and AUTH_JWKS_FILE are not set".into());
            }
            (None, _) => self.owner_of(certificate_names)?,
        };
        caller.roles.retain(|role| role != ORCHESTRATOR);
        if caller.name == self.orchestrator && caller.has_any(&["service"]) {
            caller.roles.push(ORCHESTRATOR.to_owned());
        }
        Ok(caller)
    }

    #[cfg(feature = "json")]
    pub(crate) fn accepts_tokens(&self) -> bool {
        self.tokens.is_some()
    }

    /// A fetch of the issuer's keys, if the request's token needs one before [`authenticate`](Self::authenticate). It
    /// returns whether it succeeded.
    pub(crate) fn fetch_keys_for(
        &self,
        headers: &HeaderMap,
    ) -> Option<impl Future<Output = bool> + use<>> {
        let token = bearer(headers.get(AUTHORIZATION)?)?;
        self.tokens.as_ref()?.keys.fetch_for(token)
    }

    /// Begins to fetch the issuer's keys, and shows the result in `/readyz`.
    pub(crate) fn report_to(&self, startup: &mut Startup) {
        if let Some(verifier) = &self.tokens {
            verifier.keys.report_to(startup);
        }
    }

    fn owner_of(&self, names: &[String]) -> Result<Caller, String> {
        let known = self
            .certificate_roles
            .iter()
            .find(|(name, _)| names.contains(name));
        let (name, _) = known.ok_or_else(|| match names {
            [] => {
                "the call has no token, and no client certificate with a DNS or URI name".to_owned()
            }
            _ => format!(
                "the client certificate of {} is not in {CERTIFICATE_ROLES}",
                names.join(", ")
            ),
        })?;
        let roles = self.certificate_roles.iter().filter(|(it, _)| it == name);
        Ok(Caller {
            name: name.clone(),
            roles: roles.map(|(_, role)| role.clone()).collect(),
            roles_variable: CERTIFICATE_ROLES,
        })
    }
}

/// Returns the token in a value of `Authorization`.
pub fn bearer(header: &HeaderValue) -> Option<&str> {
    let (scheme, token) = header.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}

fn certificate_roles(variables: &Variables) -> Result<Vec<(String, String)>, Invalid> {
    let Some(text) = variables.get(CERTIFICATE_ROLES) else {
        return Ok(Vec::new());
    };
    if variables.get("GRPC_TLS_CLIENT_CA_FILE").is_none() {
        return Err(Invalid::new(
            "GRPC_TLS_CLIENT_CA_FILE",
            format!("is missing; {CERTIFICATE_ROLES} needs it"),
        ));
    }
    let entry = |entry: &str| {
        let parts = entry
            .rsplit_once('=')
            .map(|(name, role)| (name.trim().to_owned(), role.trim().to_owned()));
        parts
            .filter(|(name, role)| !name.is_empty() && !role.is_empty())
            .ok_or_else(|| Invalid::new(CERTIFICATE_ROLES, format!("{entry:?} is not name=role")))
    };
    text.trim_end_matches(',').split(',').map(entry).collect()
}
