//! The inbox and its consumer.

use crate::bug::{Bug, It};

pub(super) const BUGS: &[Bug] = &[
    Bug {
        name: "a duplicate message takes effect",
        file: "libs/inbox/src/dedupe.rs",
        before: "Ok(if inserted == 1 {",
        after: "Ok(if inserted <= 1 {",
        test: It("record::message_is_first_once_per_consumer"),
    },
    Bug {
        name: "a batch locks its messages in descending order",
        file: "libs/inbox/src/dedupe.rs",
        before: "AS id ORDER BY id",
        after: "AS id ORDER BY id DESC",
        test: It("record::waiting_batch_has_locked_no_higher_id"),
    },
    Bug {
        name: "the offset is committed before the effect",
        file: "libs/inbox/src/consumer/worker.rs",
        before: "self.process(&message.envelope, Attempts::Uncounted).await?;",
        after: "self.handled.store(message.envelope.offset + 1, Ordering::Release); self.process(&message.envelope, Attempts::Uncounted).await?;",
        test: It("consumer::consumer_stops_while_a_handler_hangs"),
    },
    Bug {
        name: "a transient error moves a message to dead letters",
        file: "libs/inbox/src/consumer/worker.rs",
        before: "Err(Failure::Transient(chain(error.as_ref())))",
        after: "Err(Failure::Poison(chain(error.as_ref())))",
        test: It("consumer::transient_failure_never_becomes_a_dead_letter"),
    },
    Bug {
        name: "a cancel overtakes its order's confirmation",
        file: "libs/inbox/src/consumer/worker.rs",
        before: "H::ordering_key",
        after: "Envelope::ordering_key",
        test: It("consumer::events_of_one_aggregate_keep_their_order_across_sagas"),
    },
    Bug {
        name: "a member that shuts down keeps its partitions",
        file: "libs/inbox/src/consumer/run.rs",
        before: "self.leaves_group = true;",
        after: "self.leaves_group = false;",
        test: It("leaving::partitions_of_leaving_members_move_without_a_session_timeout"),
    },
    Bug {
        name: "a consumer that was killed waits for its old session",
        file: "libs/inbox/src/consumer/options.rs",
        before: r#".set("group.instance.id", membership.instance_id)"#,
        after: "",
        test: It("crashes::restarted_consumer_does_not_wait_for_its_old_session"),
    },
    Bug {
        name: "a partition that waits for its turn counts as stalled",
        file: "libs/inbox/src/consumer/poll.rs",
        before: "stall_detector.record_full(now);",
        after: "stall_detector.record_delivery(0);",
        test: It("stall::full_consumer_reports_a_stall_once_the_partition_has_had_its_turn"),
    },
    Bug {
        name: "a consumer does not rewind after a restore",
        file: "libs/inbox/src/consumer/rewind.rs",
        before: "Offset::Beginning",
        after: "Offset::Stored",
        test: It("rewind::only_a_rewinding_consumer_repeats_lost_effects"),
    },
];
