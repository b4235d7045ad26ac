//! The connection between the playground's page and the demo, which does what a visitor asks for.

use std::time::Duration;

use tercet_client::failure::Failure;
use tokio::sync::{mpsc, oneshot};

/// The console's end of the connection to a demo.
#[derive(Debug)]
pub struct Playground {
    pub(crate) cards: Vec<String>,
    pub(crate) parts: Vec<String>,
    pub(crate) requests: mpsc::Sender<(Play, Reply)>,
}

/// What the visitor asks for. A part is a position in the list of parts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Play {
    /// Place an order with this test card.
    Order(String),
    /// Kill a part.
    Kill(usize),
    /// Place an order, and kill a part before it can end.
    OrderAndKill(usize),
    /// Pause a part for [`Playground::PAUSE`].
    Pause(usize),
    /// Place an order whose refund is refused.
    MakeStuck,
    /// Let the refunds of those orders succeed, and retry their sagas.
    AllowRefunds,
}

/// Takes the id of the order to show next, if there is one.
pub type Reply = oneshot::Sender<Result<Option<String>, Failure>>;

impl Playground {
    /// The length of a pause.
    pub const PAUSE: Duration = Duration::from_secs(10);

    /// Takes the names of the test cards and of the parts. Also returns the demo's end.
    pub fn new(cards: Vec<String>, parts: Vec<String>) -> (Self, mpsc::Receiver<(Play, Reply)>) {
        let (requests, receiver) = mpsc::channel(1);
        let playground = Self {
            cards,
            parts,
            requests,
        };
        (playground, receiver)
    }
}
