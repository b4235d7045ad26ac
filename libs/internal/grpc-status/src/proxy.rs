//! Recognises answers that are not the server's. tonic reports them only as text, under codes that blame the server.

use std::{error::Error, fmt, sync::Arc};

use tonic::{Code, Status};

use crate::decode;

/// An answer of a proxy, or of another server than the one that was meant. The call may still have taken effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProxyAnswer {
    /// An HTTP response with this status, such as an error page.
    Http(u16),
    /// Any other answer, with its description.
    Other(String),
}

impl ProxyAnswer {
    /// Returns the answer behind a failed call's status, if that is no gRPC or was [revealed](Self::reveal).
    pub fn of(status: &Status) -> Option<Self> {
        if let Some(source) = status.source() {
            return source.downcast_ref().cloned();
        }
        // A server's own error may quote such a text.
        let text = Some(status.message()).filter(|_| status.details().is_empty())?;
        let http = |digits: &str| digits.get(..3)?.parse().ok().map(Self::Http);
        if let Some(page) =
            text.strip_prefix("protocol error: received message with invalid compression flag")
        {
            http(page.split_once("with status: ")?.1)
        } else if let Some(code) =
            text.strip_prefix("grpc-status header missing, mapped from HTTP status code ")
        {
            http(code)
        } else if text.starts_with("protocol error: missing grpc-status trailer")
            || text.starts_with("Unexpected EOF decoding stream")
        {
            Some(Self::Other("an incomplete response".to_owned()))
        } else {
            None
        }
    }

    /// Returns whether both a proxy and a server may have sent this status. Tercet's servers add a reason to its codes.
    pub fn may_be(status: &Status) -> bool {
        use Code::{Internal, ResourceExhausted, Unavailable, Unimplemented, Unknown};

        matches!(
            status.code(),
            Internal | ResourceExhausted | Unavailable | Unimplemented | Unknown
        ) && decode(status).reason.is_empty()
            && Self::of(status).is_none()
    }

    /// Gives such a status the code and the message that it deserves, and returns any other as it is.
    pub fn reveal(status: Status) -> Status {
        Self::of(&status).map_or(status, Status::from)
    }
}

impl fmt::Display for ProxyAnswer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a proxy or another server answers in its place, with ")?;
        match self {
            Self::Http(code) => write!(f, "HTTP {code}"),
            Self::Other(what) => f.write_str(what),
        }
    }
}

impl Error for ProxyAnswer {}

impl From<ProxyAnswer> for Status {
    fn from(answer: ProxyAnswer) -> Self {
        let code = match answer {
            ProxyAnswer::Http(401) => Code::Unauthenticated,
            ProxyAnswer::Http(403) => Code::PermissionDenied,
            // A token that is too large stays so, and waiting does not help.
            ProxyAnswer::Http(431) => Code::Unknown,
            _ => Code::Unavailable,
        };
        let mut status = Self::new(code, answer.to_string());
        status.set_source(Arc::new(answer));
        status
    }
}
