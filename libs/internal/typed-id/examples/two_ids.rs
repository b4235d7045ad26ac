//! Two types of IDs that the compiler keeps apart.
#![allow(clippy::print_stdout, reason = "an example prints its result")]

use tercet_typed_id::{InvalidId, typed_id};

typed_id! {
    /// An order.
    pub OrderId
}
typed_id! {
    /// A payment.
    pub PaymentId
}

fn receipt(order: OrderId, payment: PaymentId) -> String {
    format!("order {order}, payment {payment}")
}

fn main() -> Result<(), InvalidId> {
    let order = OrderId::parse("0193e5a0-0000-7000-8000-000000000001")?;
    let payment = PaymentId::parse("0193e5a0-0000-7000-8000-000000000002")?;
    println!("{}", receipt(order, payment)); // receipt(payment, order) does not compile
    println!("an order number: {:?}", OrderId::parse("order-7"));
    Ok(())
}
