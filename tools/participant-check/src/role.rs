//! The participant's role, from the command line: its commands, their arguments, and its aggregate.

use clap::{ArgGroup, Args};
use tercet_client::service::Service;
use tercet_contracts::saga::v1::Direction;

use super::commands::{
    Command, EXECUTE, EXECUTE_UNDO, INVENTORY, OTHER_STEP, PAYMENT, Position, Rpc,
};

/// No participant has stock of it.
const UNKNOWN_SKU: &str = "TERCET-CHECK-NO-STOCK";

#[derive(Debug, Args)]
#[group(skip)]
#[command(group(ArgGroup::new("kind").required(true).args(["sku", "card", "name"])))]
pub(super) struct Arguments {
    /// It replaces inventory-service: reserve, sell and take back one unit of this SKU
    #[arg(long)]
    sku: Option<String>,
    /// It replaces payment-service: charge, hold and refund 1.00 EUR with this payment method
    #[arg(long, value_name = "PAYMENT_METHOD")]
    card: Option<String>,
    /// With --card: a payment method that is declined, to test refusals
    #[arg(long, value_name = "PAYMENT_METHOD", conflicts_with_all = ["sku", "name"])]
    declined_card: Option<String>,
    /// It serves the RPC Execute under this name, which is also in its topic's
    #[arg(long, requires = "command")]
    name: Option<String>,
    /// With --name: the command to test
    #[arg(long, value_name = "NAME", requires = "name")]
    command: Option<String>,
    /// With --name: its undo; without one, the command's effects stay
    #[arg(long, value_name = "NAME", requires = "name")]
    undo: Option<String>,
    /// With --name: the payload of both [default: null]
    #[arg(long, value_name = "JSON", requires = "name", value_parser = json)]
    payload: Option<String>,
    /// With --undo: its payload, if that differs
    #[arg(long, value_name = "JSON", requires = "undo", conflicts_with_all = ["sku", "card"], value_parser = json)]
    undo_payload: Option<String>,
    /// With --name: a payload that the command refuses, to test refusals
    #[arg(long, value_name = "JSON", conflicts_with_all = ["sku", "card"], value_parser = json)]
    refused_payload: Option<String>,
}

fn json(text: &str) -> Result<String, String> {
    let parsed = serde_json::from_str::<serde_json::Value>(text);
    parsed
        .map(|_| text.to_owned())
        .map_err(|error| format!("it is no JSON ({error}); a text needs double quotes"))
}

/// What a role's events are about.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Aggregate {
    Reservation,
    Payment,
    Command,
}

impl Aggregate {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Reservation => "reservation",
            Self::Payment => "payment",
            Self::Command => "command",
        }
    }

    /// The Protobuf package of its events.
    pub(super) fn package(self) -> &'static str {
        match self {
            Self::Reservation | Self::Payment => "tercet.events.v1",
            Self::Command => "tercet.saga.v1",
        }
    }
}

pub(super) struct Role {
    /// As in its topic's name.
    pub(super) name: String,
    pub(super) aggregate: Aggregate,
    pub(super) commands: &'static [Command],
    /// The SKU, payment method or payload with which its commands succeed.
    pub(super) argument: String,
    /// One with which they are refused, or the option that gives one.
    pub(super) refused_argument: Result<String, &'static str>,
    pub(super) command_name: String,
    pub(super) undo_name: String,
    pub(super) undo_payload: Option<String>,
}

impl From<Arguments> for Role {
    fn from(arguments: Arguments) -> Self {
        let own = Self {
            name: arguments.name.unwrap_or_default(),
            aggregate: Aggregate::Command,
            commands: match arguments.undo {
                Some(_) => &[EXECUTE, EXECUTE_UNDO],
                None => &[EXECUTE],
            },
            argument: arguments.payload.unwrap_or_else(|| "null".to_owned()),
            refused_argument: arguments.refused_payload.ok_or("--refused-payload"),
            command_name: arguments.command.unwrap_or_default(),
            undo_name: arguments.undo.unwrap_or_default(),
            undo_payload: arguments.undo_payload,
        };
        match (arguments.sku, arguments.card) {
            (Some(sku), _) => Self {
                name: Service::Inventory.facts().name.to_owned(),
                aggregate: Aggregate::Reservation,
                commands: INVENTORY,
                argument: sku,
                refused_argument: Ok(UNKNOWN_SKU.to_owned()),
                ..own
            },
            (None, Some(card)) => Self {
                name: Service::Payment.facts().name.to_owned(),
                aggregate: Aggregate::Payment,
                commands: PAYMENT,
                argument: card,
                refused_argument: arguments.declined_card.ok_or("--declined-card"),
                ..own
            },
            (None, None) => own,
        }
    }
}

impl Role {
    /// Names a command in the report.
    pub(super) fn label(&self, command: Command) -> String {
        match command.rpc {
            Rpc::Execute => self.command_name.clone(),
            Rpc::ExecuteUndo => self.undo_name.clone(),
            rpc => format!("{rpc:?} ({})", command.step),
        }
    }

    pub(super) fn find(&self, predicate: impl Fn(Command) -> bool) -> Option<Command> {
        let mut commands = self.commands.iter().copied();
        commands.find(|command| predicate(*command))
    }

    /// `None` also if `command` is an undo.
    pub(super) fn undo_of(&self, command: Command) -> Option<Command> {
        self.find(|other| other.is_undo() && other.step == command.step && other != command)
    }

    /// The command that must have succeeded before `command` is sent.
    pub(super) fn prerequisite(&self, command: Command) -> Option<Command> {
        match command.position {
            Position::First => None,
            Position::After(step) | Position::AfterSale(step) => {
                self.find(|other| other.step == step && other.direction == Direction::Forward)
            }
        }
    }

    /// A command that leaves a guard in the saga of `command`, before that is sent.
    pub(super) fn earlier_in_saga(&self, command: Command) -> Option<Command> {
        match command.position {
            Position::After(_) => self.prerequisite(command),
            Position::First if self.commands.contains(&EXECUTE_UNDO) => Some(OTHER_STEP),
            Position::First | Position::AfterSale(_) => None,
        }
    }
}
