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

#[cfg(test)]
mod tests {
    use super::{EventId, Uuid, Version};

    const ORDER: Uuid = Uuid::from_u128(0x0193_7b1e_0000_7000_8000_0000_0000_0001);
    const SUBJECT: Uuid = Uuid::from_u128(1);

    #[test]
    fn id_of_a_fact_is_version_7_with_the_orders_time() {
        let id = EventId::of_fact(ORDER, "OrderReturned", SUBJECT).uuid();
        assert_eq!(id.get_version(), Some(Version::SortRand));
        assert_eq!(id.get_variant(), ORDER.get_variant());
        assert_eq!(id.get_timestamp(), ORDER.get_timestamp());
    }

    #[test]
    fn only_the_same_fact_has_the_same_id() {
        let id = EventId::of_fact(ORDER, "OrderReturned", SUBJECT);
        assert_eq!(id, EventId::of_fact(ORDER, "OrderReturned", SUBJECT));
        assert_ne!(id, EventId::of_fact(ORDER, "OrderCancelled", SUBJECT));
        assert_ne!(id, EventId::of_fact(ORDER, "OrderReturned", ORDER));
        let of_same_time = Uuid::from_u128(ORDER.as_u128() ^ 2);
        assert_ne!(id, EventId::of_fact(of_same_time, "OrderReturned", SUBJECT));
    }
}
