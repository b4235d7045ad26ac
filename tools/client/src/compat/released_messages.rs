//! The functions that take or return the released message types. Each converts and calls the live one.

use prost::Message;
use tercet_contracts::{
    current::{
        self, order::v1::order_service_client::OrderServiceClient as CurrentOrders,
        payment::v1::payment_service_client::PaymentServiceClient as CurrentPayments,
        saga::v1::saga_admin_service_client::SagaAdminServiceClient as CurrentSagas,
    },
    order::v1::{
        self as order, order_history_service_client::OrderHistoryServiceClient,
        order_report_service_client::OrderReportServiceClient,
        order_service_client::OrderServiceClient,
    },
    payment::v1::{
        self as payment, payment_admin_service_client::PaymentAdminServiceClient,
        payment_service_client::PaymentServiceClient,
    },
    saga::v1::{self as saga, saga_admin_service_client::SagaAdminServiceClient},
};
use tonic::transport::Channel;

use crate::{
    admin::{DisputeFilter, OrderFilter, PaymentFilter},
    failure::Failure,
    remote::Remote,
    view,
};

/// Both forms of a message are the same on the wire, so decoding cannot fail.
fn convert<T: Message + Default>(message: &impl Message) -> T {
    current::convert(message).unwrap_or_default()
}

macro_rules! from_released {
    ($($view:ident: $package:ident::$message:ident,)*) => {$(
        impl From<$package::$message> for view::$view {
            fn from(released: $package::$message) -> Self {
                convert::<current::$package::v1::$message>(&released).into()
            }
        }
    )*};
}

from_released! {
    CancelView: order::CancelReason,
    LineView: order::OrderLine,
    MissingView: order::MissingLine,
    OrderView: order::Order,
    ProductView: order::Product,
    DisputeDetailsView: payment::DisputeDetails,
    DisputeView: payment::Dispute,
    FailedRefundView: payment::Payment,
    GatewayCallView: payment::GatewayCall,
    PaymentDetails: payment::GetPaymentResponse,
    PaymentView: payment::Payment,
    PendingRefundView: payment::PendingRefund,
    ProcessorView: payment::GetProcessorDetailsResponse,
    RefundView: payment::Refund,
    SagaView: saga::Saga,
}

impl view::OrderView {
    #[doc(hidden)]
    pub fn state(&self) -> order::order::State {
        let state = view::WholeOrderView::from(self.clone()).order_state();
        i32::from(state).try_into().unwrap_or_default()
    }
}

impl view::PaymentView {
    #[doc(hidden)]
    pub fn state(&self) -> payment::payment::State {
        i32::from(self.payment_state())
            .try_into()
            .unwrap_or_default()
    }
}

impl view::SagaView {
    #[doc(hidden)]
    pub fn status(&self) -> saga::saga::Status {
        i32::from(self.saga_status()).try_into().unwrap_or_default()
    }
}

impl OrderFilter {
    #[doc(hidden)]
    pub async fn page(
        &self,
        remote: &Remote,
        page_size: i32,
        page_token: String,
    ) -> Result<(Vec<order::Order>, String), Failure> {
        let (orders, next) = self.list(remote, page_size, page_token).await?;
        Ok((orders.iter().map(convert).collect(), next))
    }
}

impl PaymentFilter {
    #[doc(hidden)]
    pub fn page(&self, page_size: i32, page_token: String) -> payment::ListPaymentsRequest {
        convert(&self.request(page_size, page_token))
    }
}

impl DisputeFilter {
    #[doc(hidden)]
    pub fn page(&self, page_size: i32, page_token: String) -> payment::ListDisputesRequest {
        convert(&self.request(page_size, page_token))
    }
}

impl Remote {
    #[doc(hidden)]
    pub fn orders(&self) -> OrderServiceClient<Channel> {
        OrderServiceClient::new(self.channel.clone())
    }

    #[doc(hidden)]
    pub fn history(&self) -> OrderHistoryServiceClient<Channel> {
        OrderHistoryServiceClient::new(self.channel.clone())
    }

    #[doc(hidden)]
    pub fn reports(&self) -> OrderReportServiceClient<Channel> {
        OrderReportServiceClient::new(self.channel.clone())
    }

    #[doc(hidden)]
    pub fn payments(&self) -> PaymentServiceClient<Channel> {
        PaymentServiceClient::new(self.channel.clone())
    }

    #[doc(hidden)]
    pub fn payment_admin(&self) -> PaymentAdminServiceClient<Channel> {
        PaymentAdminServiceClient::new(self.channel.clone())
    }

    #[doc(hidden)]
    pub fn sagas(&self) -> SagaAdminServiceClient<Channel> {
        SagaAdminServiceClient::new(self.channel.clone())
    }

    #[doc(hidden)]
    pub fn current_orders(&self) -> CurrentOrders<Channel> {
        self.order_service()
    }

    #[doc(hidden)]
    pub fn current_payments(&self) -> CurrentPayments<Channel> {
        self.payment_service()
    }

    #[doc(hidden)]
    pub fn current_sagas(&self) -> CurrentSagas<Channel> {
        self.saga_admin_service()
    }
}
