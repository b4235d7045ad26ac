//! The writes of one order, with made-up rows. See [`Model::all_trials`](tercet_model::Model::all_trials).

pub(crate) const TRIALS: &[(&str, &str)] = &[
    (
        "stock",
        "INSERT INTO stock (sku, on_hand, reserved) VALUES ($1::text, 1, 0)",
    ),
    (
        "stock",
        "UPDATE stock SET reserved = 1 WHERE sku = $1::text",
    ),
    (
        "reservations",
        "INSERT INTO reservations (id, order_id, state, version, expires_at) VALUES ($1, $1, 'PENDING', 1, now())",
    ),
    (
        "reservation_lines",
        "INSERT INTO reservation_lines (reservation_id, sku, quantity) VALUES ($1, $1::text, 1)",
    ),
    (
        "stock_journal",
        "INSERT INTO stock_journal (sku, movement, on_hand_delta, reserved_delta, reservation_id)
         VALUES ($1::text, 'RESERVED', 0, 1, $1)",
    ),
    (
        "reservations",
        "UPDATE reservations SET state = 'COMMITTED', version = 2 WHERE id = $1",
    ),
];
