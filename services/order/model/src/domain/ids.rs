//! One type for each kind of id.

use tercet_typed_id::typed_id;
use uuid::{Builder, Uuid, Version};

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

impl EventId {
    /// The id of a fact that happens once for its order and its `subject`, such as the end of a return.
    ///
    /// A saga that was restored from a backup publishes its facts again, and consumers must see them as duplicates. So
    /// the id is derived and not drawn. It is a `UUIDv7` with the order's time, which leads from it to the order.
    pub fn of_fact(order_id: Uuid, event_type: &str, subject: Uuid) -> Self {
        const TIME_BITS: u128 = u128::MAX << 80;
        let hash = Uuid::new_v5(&order_id, format!("{event_type}:{subject}").as_bytes());
        let bits = (order_id.as_u128() & TIME_BITS) | (hash.as_u128() & !TIME_BITS);
        let id = Builder::from_u128(bits).with_version(Version::SortRand);
        id.into_uuid().into()
    }
}
