//! One type for each kind of id.

use tercet_typed_id::typed_id;

typed_id! {
    /// An order.
    pub OrderId
}
typed_id! {
    /// One run of a saga.
    pub SagaId
}
typed_id! {
    /// The payment of an order.
    pub PaymentId
}
typed_id! {
    /// The stock reservation of an order.
    pub ReservationId
}
typed_id! {
    /// An event; consumers use it to detect duplicates.
    pub EventId
}
