WITH decided AS (
    INSERT INTO command_guards (saga_id, step, direction, command_id, epoch, outcome)
    VALUES ($1, 'reserve-stock', 'FORWARD', $1 || ':reserve-stock:forward', 1,
            jsonb_build_object('event_id', $1, 'payload', jsonb_build_object('lines', $2),
                               'headers', jsonb_build_object('ce_sagaid', $1, 'ce_commandid', $1)))
), reservation AS (
    INSERT INTO reservations (id, order_id, state, version, expires_at)
    VALUES ($1, $1, 'PENDING', 1, now() + interval '15 minutes')
), lines AS (
    INSERT INTO reservation_lines (reservation_id, sku, quantity)
    SELECT $1, sku, 1 FROM unnest($2::text[]) AS sku
), taken AS (
    UPDATE stock SET reserved = reserved + 1
     WHERE sku IN (SELECT sku FROM stock WHERE sku = ANY ($2) ORDER BY sku FOR UPDATE)
), journal AS (
    INSERT INTO stock_journal (sku, movement, on_hand_delta, reserved_delta, reservation_id)
    SELECT sku, 'RESERVED', 0, 1, $1 FROM unnest($2::text[]) AS sku
)
SELECT FROM outbox_append(gen_random_uuid(), 'reservation', $1::text, 1,
    'tercet.inventory.events.v1', 'tercet.events.v1.StockReserved',
    jsonb_build_object('reservationId', $1, 'orderId', $1, 'lines', $2),
    jsonb_build_object('ce_sagaid', $1, 'ce_commandid', $1 || ':reserve-stock:forward',
                       'ce_outcome', 'final', 'traceparent', repeat('0', 55)))
