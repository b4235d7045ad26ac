//! The gRPC services, and the same orders as JSON.

use tercet_contracts::{
    ERRORS, FILE_DESCRIPTOR_SET, IDEMPOTENCY_KEY, ORDER_EVENTS,
    access::METHODS,
    bulk::v1::bulk_job_service_server::BulkJobServiceServer,
    catalogue::v1::catalogue_service_server::CatalogueServiceServer,
    inbox::v1::inbox_admin_service_server::InboxAdminServiceServer,
    order::v1::{
        order_history_service_server::OrderHistoryServiceServer,
        order_report_service_server::OrderReportServiceServer,
        order_service_server::OrderServiceServer, webhook_service_server::WebhookServiceServer,
    },
    saga::v1::saga_admin_service_server::SagaAdminServiceServer,
};
use tercet_order_model::MODEL;
use tercet_saga_postgres::protocol::admin::SagaAdmin;
use tercet_service_kit::{
    server::{GrpcServer, MESSAGE_BYTES_MAX},
    startup::Startup,
};

use super::error::StartError;
use crate::{
    app::{App, back_office::webhooks::Webhooks},
    gateway::back_office::webhooks::PACKAGE,
    grpc::{
        Orders,
        back_office::{
            bulk_jobs::BulkJobs, catalogue::Catalogue, dead_letters::InboxAdmin,
            history::OrderHistory, reports::OrderReports,
        },
        status::HTTP_STATUSES,
    },
    outbox::SOURCE,
    settings::Settings,
    store::back_office::admin::QUERIES,
};

/// The methods that need an idempotency key.
const WITH_KEY: &[&str] = &["PlaceOrder", "CancelOrder", "ReturnLines"];

/// A service with the limits for its messages. The generated servers share no trait that could set them.
macro_rules! limited {
    ($server:ident, $service:expr) => {
        $server::new($service)
            .max_decoding_message_size(MESSAGE_BYTES_MAX)
            .max_encoding_message_size(MESSAGE_BYTES_MAX)
    };
}

pub(crate) fn all(
    settings: &Settings,
    app: App,
    webhooks: Webhooks,
    startup: &Startup,
) -> Result<GrpcServer, StartError> {
    let pool = app.pool.clone();
    let sagas = SagaAdmin::new(pool.clone(), app.clone());
    let admin = tercet_admin::service(pool.clone(), QUERIES, startup.readiness());
    let outbox = tercet_admin::outbox_service(pool, SOURCE, MODEL.aggregate_type);
    let server = GrpcServer::new(ERRORS)
        .access(METHODS)
        .describe(FILE_DESCRIPTOR_SET)
        .service(limited!(OrderServiceServer, Orders { app: app.clone() }))
        .service(limited!(CatalogueServiceServer, Catalogue(app.clone())))
        .service(limited!(
            OrderHistoryServiceServer,
            OrderHistory(app.clone())
        ))
        .service(limited!(
            OrderReportServiceServer,
            OrderReports::new(app.clone())
        ))
        .service(limited!(SagaAdminServiceServer, sagas))
        .service(limited!(BulkJobServiceServer, BulkJobs(app.clone())))
        .service(limited!(InboxAdminServiceServer, InboxAdmin { app }))
        .service(limited!(WebhookServiceServer, webhooks))
        .service(admin)
        .service(outbox);
    let Some(api) = settings.json_api()? else {
        return Ok(server);
    };
    let api = api
        .statuses(HTTP_STATUSES)
        .header(IDEMPOTENCY_KEY, WITH_KEY);
    let api = ORDER_EVENTS
        .iter()
        .fold(api, |api, name| api.webhook(format!("{PACKAGE}{name}")));
    Ok(server.json(api)?)
}
