use crate::server::CurrentCall;

/// An authenticated caller.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Caller {
    pub(super) name: String,
    pub(super) roles: Vec<String>,
}

impl Caller {
    /// The caller that this task works for: in a handler, and in its [`owned`](crate::owned) work. `None` if
    /// authentication is off.
    pub fn current() -> Option<std::sync::Arc<Self>> {
        CurrentCall::get()?.caller
    }

    /// The token's subject, or the name in the certificate.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Whether it has one of `roles`.
    pub fn has_any(&self, roles: &[&str]) -> bool {
        self.roles.iter().any(|role| roles.contains(&role.as_str()))
    }
}

/// The name for an audit row: the caller's, and `claimed` only if authentication is off.
pub fn actor(claimed: &str) -> String {
    Caller::current().map_or_else(|| claimed.to_owned(), |caller| caller.name.clone())
}
