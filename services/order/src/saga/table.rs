//! The form of the table in `commands.rs`: the macro that makes an enum, calls and readers of its entries.

use futures::future::BoxFuture;
use prost::Name;
use tercet_contracts::saga::v1::CommandAck;
use tercet_saga::Direction;
use tonic::{Request, Status, transport::Channel};

use super::reply::Reply;
use crate::error::BoxError;

/// The steps that send a command, and its replies.
pub(crate) struct Row {
    pub(crate) steps: &'static [(&'static str, Direction)],
    pub(crate) replies: &'static [Reader],
}

/// Makes a reply of one type of event.
pub(crate) struct Reader {
    /// Whether this is the full name of that type.
    pub(crate) is_for: fn(&str) -> bool,
    /// From its ProtoJSON.
    pub(crate) read: fn(&[u8]) -> Result<Reply, BoxError>,
}

/// A call that can be made on the channel of any instance, and again on another.
pub(crate) struct Rpc {
    /// For its span and metrics.
    pub(crate) name: &'static str,
    pub(crate) send: Box<SendRequest>,
}

/// Takes a request without a message, which has the deadline, the credentials and the trace.
pub(crate) type SendRequest = dyn Fn(Channel, Request<()>) -> Acking + Send + Sync;
pub(crate) type Acking = BoxFuture<'static, Result<(Option<CommandAck>, Option<Progress>), Status>>;

/// Why a command is still in progress, by its response.
pub(crate) struct Progress {
    /// The reply that says the same on Kafka.
    pub(crate) event_type: String,
    pub(crate) reason: String,
}

impl Progress {
    /// `None` if the response has no reason.
    pub(crate) fn of<E: Name>(reason: String) -> Option<Self> {
        (!reason.is_empty()).then(|| Self {
            event_type: E::full_name(),
            reason,
        })
    }
}

/// Whether this is the full name of the event `E`. Compares without building the name.
pub(crate) fn is<E: Name>(event_type: &str) -> bool {
    let name = event_type.strip_prefix(E::PACKAGE);
    name.and_then(|name| name.strip_prefix('.')) == Some(E::NAME)
}

/// Declares `Command`, `Command::rpc` and `TABLE`. Every request also gets the field `context`.
///
/// `progress` lists the response's fields that say why the command is open, each with the reply that it stands for.
macro_rules! commands {
    ($(
        $(#[$doc:meta])*
        $command:ident($data:ident: $data_type:ty) {
            steps: $steps:expr,
            rpc: $client:ident::$method:ident as $name:literal,
            request: $package:ident::$request:ident { $($field:ident: $value:expr,)* },
            replies: { $($event:ident { $($read:ident),* } => $reply:expr,)+ },
            $(progress: { $($reason:ident => $report:ident),+ },)?
        }
    )+) => {
        /// A command to payment-service or inventory-service.
        #[derive(Clone, Debug, PartialEq)]
        pub(crate) enum Command {
            $($(#[$doc])* $command($data_type),)+
        }

        impl Command {
            /// `bytes_max` limits the request and the response.
            pub(crate) fn rpc(&self, context: CommandContext, bytes_max: usize) -> Rpc {
                match self {$(
                    Self::$command($data) => {
                        #[allow(clippy::needless_update, reason = "only some requests have optional fields")]
                        let message = $package::$request { context: Some(context), $($field: $value,)* ..Default::default() };
                        let send = move |channel: Channel, request: Request<()>| -> Acking {
                            let mut client = $client::new(channel)
                                .max_decoding_message_size(bytes_max)
                                .max_encoding_message_size(bytes_max);
                            let request = request.map(|()| message.clone());
                            Box::pin(async move {
                                let response = client.$method(request).await?.into_inner();
                                let progress = None$($(.or(Progress::of::<events::$report>(response.$reason)))+)?;
                                Ok((response.ack, progress))
                            })
                        };
                        Rpc { name: $name, send: Box::new(send) }
                    }
                )+}
            }
        }

        pub(crate) const TABLE: &[Row] = &[$(
            Row {
                steps: &$steps,
                replies: &[$(
                    Reader {
                        is_for: is::<events::$event>,
                        read: |payload| {
                            let events::$event { $($read,)* .. } = serde_json::from_slice(payload)?;
                            Ok($reply)
                        },
                    },
                )+],
            },
        )+];
    };
}
pub(super) use commands;
