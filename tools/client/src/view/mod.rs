//! The services' answers, as JSON and for people. The JSON's fields are never removed or renamed.

mod admin;
mod after_sale;
mod bulk;
mod catalogue;
mod dead_letter;
pub(crate) mod declare;
mod order;
mod payment;
mod processor;
mod saga;
mod saga_sentence;
mod stock;
mod text;
mod whole_saga;

pub use admin::{AuditEntryView, OverviewView, figure};
pub use after_sale::{DeliveryView, ReturnView};
pub use bulk::{BulkItemView, BulkJobView, BulkTotalView, WholeBulkJobView};
pub use catalogue::CatalogueView;
pub use dead_letter::{DeadLetterLogView, DeadLetterView, WholeDeadLetterView};
pub use order::{CancelView, LineView, MissingView, OrderView, ProductView, WaitingOrderView};
pub use payment::{
    DisputeView, FailedRefundView, GatewayCallView, PaymentDetails, PaymentView, RefundView,
    debt_cause,
};
pub use processor::{DisputeDetailsView, PendingRefundView, ProcessorView, WholePaymentView};
pub(crate) use saga::draw_timeline;
pub use saga::{
    ClosedSagaView, InterventionView, LiveVersionView, SagaLogView, SagaView, StuckGroupView,
};
pub use stock::StockView;
pub use text::{
    action_name, basket, clock, money, one_line, short_type, shortage, span, state, timestamp,
};
pub use whole_saga::{OutlineView, StepView, WholeSagaView};
