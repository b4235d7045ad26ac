//! Accepted now, outcome later.

use tercet_participant::{
    Ack, AdmittedCommand, Endpoint, Error, Event, Handler, OpenCommand, Outcome, Transaction,
    lock_step,
};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use crate::shipping::{Ship, Shipping, event, forward, sagas};

/// Leaves the outcome to a worker, and sends it the command after each commit.
struct Book(UnboundedSender<OpenCommand>);

impl Book {
    fn wake_worker(&self, tx: &mut Transaction, call: &AdmittedCommand<'_, i32>) {
        let (worker, command) = (self.0.clone(), call.open_command());
        tx.after_commit(move || worker.send(command).unwrap());
    }
}

impl Handler for Book {
    type Command = i32;
    type Error = Error;
    const CRASH_POINT: &str = "shipping.book";

    async fn execute(
        &self,
        tx: &mut Transaction,
        call: &AdmittedCommand<'_, i32>,
    ) -> Result<Outcome, Error> {
        self.wake_worker(tx, call);
        Ship.execute(tx, call).await?;
        Ok(Outcome::Later)
    }

    async fn resume(
        &self,
        tx: &mut Transaction,
        call: &AdmittedCommand<'_, i32>,
    ) -> Result<(), Error> {
        self.wake_worker(tx, call);
        Ok(())
    }
}

async fn start() -> (Shipping, Endpoint<Book>, UnboundedReceiver<OpenCommand>) {
    let (shipping, (sender, worker)) = (Shipping::start().await, unbounded_channel());
    let bookings = shipping.participant.endpoint(Book(sender));
    (shipping, bookings, worker)
}

async fn finish(shipping: &Shipping, command: OpenCommand, outcome: Event) -> Result<(), Error> {
    let mut tx = shipping.participant.begin(1).await?;
    lock_step(tx.conn(), command.saga_id, &command.step).await?;
    tx.finish(command, outcome);
    tx.commit("shipping.finish", Ok(())).await
}

#[tokio::test]
async fn open_command_is_in_progress_until_it_is_finished() {
    let ((shipping, bookings, mut worker), [saga]) = (start().await, sagas());
    let book = async || bookings.submit(forward(saga), 1).await.unwrap();
    assert_eq!(book().await, Ack::Accepted);
    let command = worker.try_recv().unwrap();
    assert_eq!(book().await, Ack::InProgress);
    assert_eq!(worker.try_recv().unwrap(), command, "resumed");
    assert!(shipping.events(saga).await.is_empty());

    let shipped = event(saga, 1, "Shipped");
    finish(&shipping, command, shipped).await.unwrap();
    let published = shipping.events(saga).await.remove(0);
    assert_eq!(published.headers["ce_commandid"], forward(saga).command_id);
    assert!(matches!(book().await, Ack::Decided(it) if it.event_id == published.id));
}

#[tokio::test]
async fn second_outcome_of_a_command_is_not_published() {
    let ((shipping, bookings, mut worker), [saga]) = (start().await, sagas());
    bookings.submit(forward(saga), 1).await.unwrap();
    let command = worker.try_recv().unwrap();
    let first = finish(&shipping, command.clone(), event(saga, 1, "Shipped"));
    first.await.unwrap();
    let second = finish(&shipping, command, event(saga, 2, "Lost")).await;
    assert!(matches!(second, Err(Error::Guard(_))), "{second:?}");
    assert_eq!(shipping.event_names(saga).await, ["Shipped"]);
}

#[tokio::test]
async fn progress_and_other_events_leave_the_command_open() {
    let ((shipping, bookings, mut worker), [saga]) = (start().await, sagas());
    bookings.submit(forward(saga), 1).await.unwrap();
    let mut tx = shipping.participant.begin(1).await.unwrap();
    tx.report_progress(&worker.try_recv().unwrap(), event(saga, 1, "Delayed"));
    tx.publish(event(saga, 2, "LabelPrinted"));
    let committed = tx.commit("shipping.report", Ok::<_, Error>(())).await;
    committed.unwrap();

    let events = shipping.events(saga).await;
    assert_eq!(events[0].headers["ce_outcome"], "info");
    assert!(!events[1].headers.contains_key("ce_commandid"));
    let again = bookings.submit(forward(saga), 1).await;
    assert_eq!(again.unwrap(), Ack::InProgress);
}

#[tokio::test]
async fn action_after_commit_does_not_run_after_a_rollback() {
    let ((_shipping, bookings, mut worker), [good, bad]) = (start().await, sagas());
    let (accepted, failed) = tokio::join!(
        bookings.submit(forward(good), 1),
        bookings.submit(forward(bad), -1)
    );
    assert!(accepted.is_ok() && failed.is_err());
    assert_eq!(worker.try_recv().unwrap().saga_id, good);
    assert!(worker.is_empty());
}
