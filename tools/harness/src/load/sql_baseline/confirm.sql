WITH seen AS (
    INSERT INTO inbox_messages (consumer, message_id) VALUES ('saga', gen_random_uuid())
), ended AS (
    UPDATE sagas SET status = 'COMPLETED', step = 'confirm-order', command_id = NULL,
                     version = version + 1, next_action_at = NULL, step_since = now(),
                     updated_at = now()
     WHERE id = $1 AND $2::text[] IS NOT NULL
), logged AS (
    INSERT INTO saga_log (saga_id, entry, step, direction, command_id, detail)
    VALUES ($1, 'STEP_SUCCEEDED', 'commit-stock', 'FORWARD', $1 || ':commit-stock:forward', ''),
           ($1, 'LOCAL_STEP_DONE', 'confirm-order', 'FORWARD', NULL, ''),
           ($1, 'COMPLETED', 'confirm-order', 'FORWARD', NULL, '')
), confirmed AS (
    UPDATE orders SET state = 'CONFIRMED', version = 2, updated_at = now() WHERE id = $1
)
SELECT FROM outbox_append(gen_random_uuid(), 'order', $1::text, 2, 'tercet.order.events.v1',
    'tercet.events.v1.OrderConfirmed',
    jsonb_build_object('orderId', $1, 'paymentId', $1, 'reservationId', $1),
    jsonb_build_object('ce_sagaid', $1, 'ce_correlationid', $1, 'traceparent', repeat('0', 55)))
