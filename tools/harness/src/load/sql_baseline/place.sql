WITH key AS (
    INSERT INTO idempotency_keys (tenant, method, key, request_hash, response, expires_at)
    VALUES ('default', 'PlaceOrder', $1::text, decode(repeat('ab', 32), 'hex'),
            convert_to(repeat('{"customer_id":"load"}', 30), 'UTF8'), now() + interval '24 hours')
), placed AS (
    INSERT INTO orders (id, customer_id, currency, total_minor, payment_method, lines,
                        saga_id, payment_id, reservation_id)
    SELECT $1, 'load', 'EUR', 2000, 'pm_card_visa',
           jsonb_agg(jsonb_build_object('sku', sku, 'quantity', 1, 'unit_price_minor', 1000)),
           $1, $1, $1
      FROM unnest($2::text[]) AS sku
), begun AS (
    INSERT INTO sagas (id, kind, subject_id, definition_version, definition_hash, status, step,
                       direction, command_id, wait, attempt, asks, epoch, version, data, traceparent,
                       started_at, step_since, next_action_at, updated_at)
    VALUES ($1, 'floor', $1, 1, repeat('a', 64), 'RUNNING', 'reserve-stock', 'FORWARD',
            $1 || ':reserve-stock:forward', 'SENT', 0, 0, 1, 1,
            jsonb_build_object('order_id', $1, 'reservation_id', $1, 'payment_id', $1, 'lines', $2,
                               'hold_ttl_seconds', 900, 'total_minor', 2000, 'currency', 'EUR'),
            repeat('0', 55), now(), now(), now() + interval '2 seconds', now())
), logged AS (
    INSERT INTO saga_log (saga_id, entry, step, direction, command_id, detail)
    VALUES ($1, 'SAGA_STARTED', 'reserve-stock', 'FORWARD', NULL, 'place-order'),
           ($1, 'STEP_STARTED', 'reserve-stock', 'FORWARD', $1 || ':reserve-stock:forward', '')
)
SELECT FROM outbox_append(gen_random_uuid(), 'order', $1::text, 1, 'tercet.order.events.v1',
    'tercet.events.v1.OrderPlaced',
    jsonb_build_object('orderId', $1, 'customerId', 'load', 'currency', 'EUR', 'lines', $2),
    jsonb_build_object('ce_sagaid', $1, 'ce_correlationid', $1, 'traceparent', repeat('0', 55)))
