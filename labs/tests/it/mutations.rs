//! The rules that the chapters name: how each is taken out of the listings, and which test then fails.

/// The rule, a text that occurs once in all listings, and its replacement, in which `@` stands for that text.
pub(crate) type Mutation = (&'static str, &'static str, &'static str);

const COMMIT_FIRST: &str = r#"sqlx::raw_sql("COMMIT").execute(tx.as_mut()).await?; @"#;
const SEND: &str = "producer.send(record, Duration::ZERO).await.map_err(|(error, _)| error)?;";
const CANCEL: &str = "processor.post(db, id, Call::Cancel, &path, &json!({})).await?;";
const REFUSE: &str = "let mut tx = db.begin().await?; \
    apply(&mut tx, Reply { saga, step, outcome: crate::step::Outcome::Refused(Reason::Other) }).await?; \
    tx.commit().await?; @";

#[rustfmt::skip]
pub(crate) const BY_TEST: &[(&str, &[Mutation])] = &[
    ("listings::requests::key_order_event_and_saga_commit_together", &[
        ("event-with-change", "outbox::append(tx, &id.to_string(), 1,", COMMIT_FIRST),
        ("key-with-work", "let response = to_value(", COMMIT_FIRST),
        ("start-with-order", "saga::start(tx, id, &json!(order)).await?;", "let mut own = db.begin().await?; saga::start(&mut own, id, &json!(order)).await?; own.commit().await?;"),
    ]),
    ("listings::requests::key_gives_each_customer_one_order", &[
        ("claim-first", "if is_first", "if true"),
        ("same-request", "request = $3", "$3 IS NOT NULL"),
        ("key-scope", r#""place:{}", order.customer"#, r#""place""#),
    ]),
    ("listings::events::clients_await_all_replicas_and_skip_no_record", &[
        ("acks-all", r#""acks", "all""#, r#""acks", "1""#),
        ("from-earliest", r#"kafka.set("auto.offset.reset", "earliest");"#, ""),
    ]),
    ("listings::events::crashed_relay_sends_the_same_event_again", &[
        ("next-version", "version + 1", "version - 1"),
        ("same-id", r#"row.try_get("event_id")?"#, "uuid::Uuid::now_v7()"),
        ("record-key", ".key(&event.aggregate)", ".key(&json)"),
    ]),
    ("listings::events::second_relay_does_not_overtake_the_first", &[
        ("lowest-version", "min(version)", "min(event.version + 0 * version)"),
    ]),
    ("listings::events::refused_event_stays_and_other_orders_go_first", &[
        ("delete-after-ack", "postpone(db, &aggregate, backoff(attempts))", "delete(db, position)"),
        ("await-ack", SEND, "producer.send_result(record).map_err(|(error, _)| error)?;"),
        ("retry-later", "&aggregate, backoff(attempts)", "&aggregate, Duration::ZERO"),
    ]),
    ("listings::events::failed_handler_gets_its_record_again", &[
        ("no-auto-commit", r#"kafka.set("enable.auto.commit", "false");"#, ""),
        ("stop-at-error", "if !is_unreadable(&error)", "if false"),
        ("id-with-effect", "effect(&mut tx)", COMMIT_FIRST),
    ]),
    ("listings::events::crashed_consumer_gets_its_record_again", &[
        ("offset-last", "if let Err(error) = deliver(", "commit(Arc::clone(consumer), &record).await?; @"),
    ]),
    ("listings::events::two_consumers_apply_an_event_once", &[
        ("insert-first", "if is_new", "if true"),
    ]),
    ("listings::sagas::crashed_saga_continues_and_ends_with_its_order", &[
        ("timer-first", "schedule_retry(&mut tx, &timer).await?;", ""),
        ("timer-first", "now() + $3, stuck", "now() + $3 * NULL, stuck"),
        ("end-with-order", "orders::finish(tx,", COMMIT_FIRST),
    ]),
    ("listings::sagas::late_outcome_does_not_reopen_a_saga", &[
        ("outstanding-only", "if is_awaited &&", "if"),
    ]),
    ("listings::sagas::refusal_undoes_the_earlier_steps_last_first", &[
        ("undo-earlier", "(Ship, Refused(_)) => At(Refund)", "(Ship, Refused(_)) => At(Release)"),
        ("undo-earlier", "(Charge, Refused(_)) => At(Release)", "(Charge, Refused(_)) => Ended(End::Cancelled)"),
    ]),
    ("listings::sagas::lost_outcome_is_retried_or_undone", &[
        ("error-is-unknown", r#"warn!(%saga, %step, "command not"#, REFUSE),
        ("own-budget", "since = now(), attempts", "attempts"),
        ("undo-unknown", "Reserve => Some(Release)", "Reserve => None"),
        ("undo-unknown", "Charge => Some(Refund)", "Charge => Some(Release)"),
        ("undo-unknown", "from_mins(5)", "from_mins(5000)"),
        ("never-give-up", "Ship | Invoice |", "Ship => Some(Refund), Invoice |"),
        ("never-give-up", "| Refund | Release => None", "| Release => None, Refund => Some(Release)"),
        ("never-give-up", "| Release => None", "=> None, Release => Some(Refund)"),
    ]),
    ("listings::sagas::guard_decides_once_and_undoes_once", &[
        ("guard-with-work", "if is_repeat {", r#"sqlx::raw_sql("COMMIT; BEGIN").execute(tx.as_mut()).await?; @"#),
        ("decide-once", "if is_repeat", "if false"),
        ("reject-late", "($1, $2) AND NOT undone", "($1, $2)"),
        ("undo-once", "WHERE NOT guards.undone", ""),
        ("undo-once", "earlier == Some(Json(Outcome::Succeeded))", "earlier.is_some()"),
    ]),
    ("listings::sagas::undo_before_or_during_its_command_takes_no_stock", &[
        ("tombstone", "VALUES ($1, $2, true)", "SELECT saga, step, true FROM guards WHERE (saga, step) = ($1, $2)"),
    ]),
    ("listings::payments::crashed_charge_repeats_under_the_same_key", &[
        ("same-key", "call.key(payment, round)", "call.key(Uuid::now_v7(), round)"),
    ]),
    ("listings::payments::key_changes_only_after_a_stored_error", &[
        ("replayed-error", "AND round = $2", ""),
        ("replayed-error", "is_replayed &&", "false &&"),
        ("replayed-error", "is_replayed &&", ""),
    ]),
    ("listings::payments::failed_confirm_is_not_a_decline", &[
        ("read-the-intent", "&path, &form).await {", "@ return Ok(Charge::Declined);"),
        ("open-is-unknown", "=> Charge::Open", "=> Charge::Declined"),
    ]),
    ("listings::payments::challenge_is_a_decline", &[
        ("no-challenge", r#""error_on_requires_action": true"#, ""),
    ]),
    ("listings::payments::two_charges_with_expired_keys_capture_once", &[
        ("one-intent", "coalesce(intent, $2)", "$2"),
    ]),
    ("listings::payments::undo_at_any_stage_of_a_charge_keeps_no_money", &[
        ("mark-undone", "VALUES ($1, true)", "VALUES ($1, false)"),
        ("mark-undone", "true RETURNING intent", "false RETURNING intent"),
        ("unless-undone", "AND NOT undone RETURNING", "RETURNING"),
        ("cancel-open", CANCEL, ""),
        ("cancel-open", "&json!({})).await?;", "&json!({})).await.ok();"),
        ("cancel-open", "Succeeded => pay_back", "Succeeded | IntentStatus::Open => pay_back"),
    ]),
    ("listings::payments::refund_ends_only_when_all_money_is_back", &[
        ("key-per-call", "call.key(", "Call::Create.key("),
        ("key-per-call", "id, Call::Refund { earlier }", "id, Call::Confirm"),
        ("list-refunds", r#""refunds", &form).await?;"#, "@ return Ok(Refund::Complete);"),
        ("list-refunds", "refund.status == RefundStatus::Succeeded", "true"),
        ("list-refunds", "cents == intent.amount_received", "cents > 0"),
        ("list-refunds", "refund.status == RefundStatus::Pending", "false"),
        ("refund-again", "id, Call::Refund { earlier }", "id, Call::Refund { earlier: 0 }"),
        ("refund-again", "earlier < REFUNDS_MAX", "true"),
    ]),
    ("listings::stock::last_item_goes_to_one_buyer", &[
        ("check-in-update", "AND available >= $2", ""),
    ]),
    ("listings::stock::sweeper_gives_back_only_expired_unsold_stock", &[
        ("expire", "expires_at < now()", "true"),
        ("expire", "expires_at < now()", "false"),
        ("own-delta", "WHERE stock.product = freed.product", ""),
        ("own-delta", "+ freed.quantity", "+ 1"),
        ("own-delta", "available + freed.quantity", "1000"),
        ("commit-pending", "id = $1 AND state = 'PENDING'", "id = $1"),
        ("release-pending", "state = 'PENDING' AND id = $1", "id = $1"),
    ]),
    ("mechanisms::orders_of_a_sale_wait_without_stock_or_budget", &[
        ("admit-few", "RUNNING_MAX: i64 = 50", "RUNNING_MAX: i64 = 5000"),
    ]),
    ("mechanisms::acknowledged_command_is_not_repeated_while_its_reply_lags", &[
        ("wait-for-reply", "wait_for_reply(db, saga, step).await?", "()"),
    ]),
    ("mechanisms::late_ack_does_not_delay_the_next_step", &[
        ("wait-for-reply", "(id, state) = ($1, $2)", "id = $1 AND $2 <> ''"),
    ]),
    ("mechanisms::unreadable_records_are_stored_and_skipped", &[
        ("skip-unreadable", "error.is::<serde_json::Error>()", "false"),
        ("skip-unreadable", r#"code.starts_with("22")"#, "false"),
        ("skip-unreadable", r#"code == "54000""#, "false"),
    ]),
    ("mechanisms::unreadable_record_that_cannot_be_stored_is_not_skipped", &[
        ("store-first", "&record, &error).await?;", "&record, &error).await.ok();"),
    ]),
    ("mechanisms::order_costs_the_price_of_its_first_request", &[
        ("own-price", "Order { cents, ..order.clone() }", "order.clone()"),
        ("own-price", "[0, total].contains(expected)", "true"),
        ("price-once", "let request = json!(order);", "@ prices::total(&mut db.begin().await?, order).await?;"),
    ]),
    ("mechanisms::relay_has_no_transaction_while_it_sends", &[
        ("send-without-lock", r#"crash_point("relay.taken");"#, "let _open = db.begin().await?; @"),
    ]),
    ("mechanisms::event_names_its_order_and_not_the_card", &[
        ("no-card", "customer: order.customer.clone()", r#"customer: format!("{} {}", order.customer, order.card)"#),
    ]),
    ("mechanisms::refusal_leaves_nothing_that_it_has_written", &[
        ("refusal-rolls-back", "ROLLBACK TO step", "RELEASE step"),
    ]),
    ("mechanisms::unknown_card_is_declined_unless_another_attempt_can_charge", &[
        ("decline-invalid", "if is_invalid_request(&error)", "if false"),
        ("decline-invalid", "undone = true WHERE id", "undone = false WHERE id"),
        ("decline-invalid", "AND intent IS NULL", ""),
    ]),
    ("mechanisms::saga_that_lacks_a_newer_field_finishes", &[
        ("default-fields", "#[serde(default)]\n", ""),
    ]),
    ("mechanisms::step_after_the_pivot_backs_off_and_becomes_stuck", &[
        ("back-off", "2_u64.saturating_pow", "1_u64.saturating_pow"),
    ]),
];
