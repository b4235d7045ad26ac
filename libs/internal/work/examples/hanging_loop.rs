//! The board reports a background loop whose round never ends.

use std::{future::pending, io, time::Duration};

use tercet_work::{Board, repeat};

#[tokio::main(flavor = "current_thread")]
async fn main() {
    let board = Board::default();
    let purge = repeat("purge", Duration::from_hours(1), pending::<io::Result<()>>);
    let stopped = async {
        loop {
            // A service waits for a second here.
            tokio::task::yield_now().await;
            if let Err(stopped) = board.tick() {
                return stopped;
            }
        }
    };
    tokio::select! {
        () = board.clone().scope(purge) => {}
        stopped = stopped => println!("{stopped}"),
    }
}
