//! A type for each kind of id, so that the compiler rejects a mix-up.

use tercet_typed_id::typed_id;
use uuid::Uuid;

typed_id! {
    /// A reservation. The saga chooses the id before it sends the command.
    pub ReservationId
}
typed_id! {
    /// The order that a reservation belongs to.
    pub OrderId
}
typed_id! {
    /// An adjustment of stock. The caller chooses the id; an adjustment takes effect once per id.
    pub AdjustmentId
}

impl AdjustmentId {
    /// The id for the demo stock of `sku`: the same at every start, so that it is added once.
    pub(crate) fn of_demo_stock(sku: &str) -> Self {
        let name = format!("https://tercet.dev/demo/stock/{sku}");
        Uuid::new_v5(&Uuid::NAMESPACE_URL, name.as_bytes()).into()
    }
}
