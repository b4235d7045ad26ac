//! What an operator can do with a saga that is stuck after its pivot, and what the definition's options change.

use tercet_saga::{
    Definition, Effect, EndState, Input, Instance, Jitter, Judgement, NO_ACK, Rules, SendFailure,
    Status, Timing, advance, skip,
};

use crate::trip::{
    Command, Data, Local, Reply, Trip, at_buy_ticket, at_charge_card, at_refund_card,
};

fn plain() -> Definition<Trip> {
    Definition::build(Timing::default()).unwrap()
}

fn at_send_ticket() -> Instance<Data> {
    let mut saga = at_buy_ticket();
    saga.answer(Reply::Done).asks(Command::SendTicket);
    saga.instance().clone()
}

fn after(
    definition: &Definition<Trip>,
    saga: &Instance<Data>,
    input: Input<Reply>,
) -> Instance<Data> {
    let transition = advance(definition, saga, input, saga.step_since, Jitter::NONE);
    transition.unwrap().instance
}

fn refused(saga: &Instance<Data>) -> Instance<Data> {
    let outcome = Input::Outcome {
        command_id: saga.command_id.clone().unwrap(),
        reply: Reply::Refused("NO_ADDRESS"),
    };
    after(&plain(), saga, outcome)
}

fn flagged(mut saga: Instance<Data>, reason: &str) -> Instance<Data> {
    saga.stuck_reason = Some(reason.to_owned());
    saga
}

#[test]
fn retry_replaces_a_command_only_after_its_refusal() {
    let replacing = plain().with_rules(Rules::SDK);
    let retry = || Input::Retry {
        actor: "ann".to_owned(),
    };
    let saga = at_send_ticket();
    let id = |step| Some(format!("{}:{step}:forward", saga.saga_id));
    let first = after(&replacing, &refused(&saga), retry());
    assert_eq!(
        (&first.command_id, &first.stuck_reason),
        (&id("send-ticket--retry-1"), &None)
    );
    let second = after(&replacing, &refused(&first), retry());
    assert_eq!(second.command_id, id("send-ticket--retry-2"));

    assert_eq!(
        after(&plain(), &refused(&saga), retry()).command_id,
        saga.command_id
    );
    let still_open = ["TIME_IS_UP", NO_ACK, "COMMAND_REJECTED", "RESTORED"];
    let still_open = still_open.map(|reason| flagged(first.clone(), reason));
    let undo = refused(at_refund_card().instance());
    for saga in still_open.into_iter().chain([first, undo]) {
        assert_eq!(
            after(&replacing, &saga, retry()).command_id,
            saga.command_id,
            "{saga:?}"
        );
    }
}

#[test]
fn only_a_stuck_step_after_the_pivot_is_skipped() {
    let skipped = |saga: &Instance<Data>| skip(&plain(), saga, "ann", saga.step_since).unwrap();
    let effects = [
        Effect::RunLocal(Local::CloseTrip),
        Effect::Finish(Status::Completed),
    ];
    assert_eq!(skipped(&refused(&at_send_ticket())).effects, effects);

    let earlier = [at_charge_card(), at_buy_ticket()];
    let earlier = earlier.map(|saga| flagged(saga.instance().clone(), NO_ACK));
    for saga in earlier.into_iter().chain([at_send_ticket()]) {
        let transition = skipped(&saga);
        assert_eq!(
            (transition.judgement, transition.instance),
            (Judgement::TooEarly, saga)
        );
    }
}

#[test]
fn skipped_undo_is_recorded_and_the_earlier_ones_run() {
    let skipped = |saga: &Instance<Data>| skip(&plain(), saga, "ann", saga.step_since).unwrap();
    let undoing = at_refund_card().instance().clone();
    assert_eq!(skipped(&undoing).judgement, Judgement::TooEarly);

    let first = skipped(&refused(&undoing));
    assert_eq!(first.effects[0], Effect::RunLocal(Local::EraseNote));
    assert!(matches!(&first.effects[1], Effect::Send(it) if it.command == Command::CancelHotel));
    assert_eq!(skipped(&first.instance).judgement, Judgement::TooEarly);

    let second = skipped(&flagged(first.instance, NO_ACK));
    let effects = [
        Effect::RunLocal(Local::GiveUpTrip),
        Effect::Finish(Status::Compensated),
    ];
    assert_eq!(second.effects, effects);
    let last = second.log.last().unwrap();
    assert_eq!(last.detail, "not undone: charge-card, book-hotel");
    let failure = second.instance.failure.unwrap();
    assert_eq!(failure.skipped_undos(), ["charge-card", "book-hotel"]);
    assert_eq!(failure.detail["why"], "SOLD_OUT");
}

#[test]
fn close_names_the_commands_that_it_leaves_out() {
    let saga = at_buy_ticket().instance().clone();
    assert_eq!(
        plain().left_out(&saga, EndState::Done),
        ["buy-ticket", "send-ticket"]
    );
    assert_eq!(
        plain().left_out(&saga, EndState::Undone),
        ["charge-card", "book-hotel"]
    );

    let mut saga = at_buy_ticket();
    saga.times_out().asks_again();
    saga.is_closed(EndState::Done, "BY_PHONE");
    let expected = "not run, because the saga is closed: buy-ticket, send-ticket";
    assert!(saga.log().iter().any(|line| line.detail == expected));
}

#[test]
fn errors_between_acks_count_only_if_the_definition_says_so() {
    for (definition, stuck_reason) in [
        (plain(), None),
        (plain().with_rules(Rules::SDK), Some(NO_ACK)),
    ] {
        let mut saga = at_send_ticket();
        let command_id = saga.command_id.clone().unwrap();
        for _ in 0..Timing::DEFAULT_ATTEMPTS_MAX {
            let failed = Input::SendFailed {
                command_id: command_id.clone(),
                kind: SendFailure::NoAck,
            };
            let acked = Input::Acked {
                command_id: command_id.clone(),
            };
            saga = after(&definition, &after(&definition, &saga, failed), acked);
        }
        assert_eq!(saga.stuck_reason.as_deref(), stuck_reason);
    }
}
