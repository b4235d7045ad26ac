//! Who may call which method, if authentication is on. A test compares the table with the `.proto` files.

/// Places and reads its own orders. Its name is their `customer_id`.
pub const CUSTOMER: &str = "customer";
/// Another program, such as a shop, that acts for any customer.
pub const SERVICE: &str = "service";
/// Reads orders, claims them and reports their parcels. It moves no money.
pub const WAREHOUSE: &str = "warehouse";
pub use tercet_protocol::{OPERATOR, ORCHESTRATOR};

/// The roles that see the data of all customers.
pub const STAFF: &[&str] = &[SERVICE, OPERATOR];
const ALL: &[&str] = &[CUSTOMER, SERVICE, OPERATOR];
const SHIPPERS: &[&str] = &[WAREHOUSE, OPERATOR];

/// Each method with its roles. A method that is not listed is denied.
#[rustfmt::skip]
pub const METHODS: &[(&str, &[&str])] = &[
    ("tercet.order.v1.OrderService/PlaceOrder", ALL),
    ("tercet.order.v1.OrderService/GetOrder", &[CUSTOMER, SERVICE, OPERATOR, WAREHOUSE]),
    ("tercet.order.v1.OrderService/ListOrders", ALL),
    ("tercet.order.v1.OrderService/CancelOrder", ALL),
    ("tercet.order.v1.OrderService/WatchOrder", ALL),
    ("tercet.order.v1.OrderService/ListProducts", ALL),
    // Not for operators: only the customer may see the secret.
    ("tercet.order.v1.OrderService/GetChallenge", &[CUSTOMER, SERVICE]),
    ("tercet.order.v1.OrderService/CheckChallenge", ALL),
    ("tercet.order.v1.OrderService/ListWaitingOrders", SHIPPERS),
    ("tercet.order.v1.OrderService/ClaimOrder", SHIPPERS),
    ("tercet.order.v1.OrderService/ReleaseClaim", SHIPPERS),
    ("tercet.order.v1.OrderService/ReportShipment", SHIPPERS),
    ("tercet.order.v1.OrderService/ReturnLines", ALL),
    ("tercet.order.v1.OrderService/LinkReturn", STAFF),

    ("tercet.order.v1.WebhookService/ListFailedDeliveries", &[OPERATOR]),
    ("tercet.order.v1.WebhookService/ResendDeliveries", &[OPERATOR]),
    ("tercet.order.v1.WebhookService/DiscardDeliveries", &[OPERATOR]),

    ("tercet.catalogue.v1.CatalogueService/GetProduct", STAFF),
    ("tercet.catalogue.v1.CatalogueService/ListCatalogue", STAFF),
    ("tercet.catalogue.v1.CatalogueService/CreateProduct", &[OPERATOR]),
    ("tercet.catalogue.v1.CatalogueService/UpdateProduct", &[OPERATOR]),
    ("tercet.catalogue.v1.CatalogueService/RetireProduct", &[OPERATOR]),
    ("tercet.catalogue.v1.CatalogueService/RestoreProduct", &[OPERATOR]),
    ("tercet.catalogue.v1.CatalogueService/ImportProducts", &[OPERATOR]),

    ("tercet.order.v1.OrderHistoryService/GetOrderHistory", STAFF),
    ("tercet.order.v1.OrderHistoryService/RebuildOrderHistory", &[OPERATOR]),
    ("tercet.order.v1.OrderHistoryService/ListActivity", &[OPERATOR]),

    ("tercet.order.v1.OrderReportService/SearchOrders", STAFF),
    ("tercet.order.v1.OrderReportService/GetLastHour", &[OPERATOR]),
    ("tercet.order.v1.OrderReportService/ListUnshippedUnits", &[OPERATOR]),

    ("tercet.saga.v1.SagaAdminService/ListSagas", &[OPERATOR]),
    ("tercet.saga.v1.SagaAdminService/SearchSagas", &[OPERATOR]),
    ("tercet.saga.v1.SagaAdminService/ListStuckGroups", &[OPERATOR]),
    ("tercet.saga.v1.SagaAdminService/ListLiveVersions", &[OPERATOR]),
    ("tercet.saga.v1.SagaAdminService/GetSaga", &[OPERATOR]),
    ("tercet.saga.v1.SagaAdminService/RetrySaga", &[OPERATOR]),
    ("tercet.saga.v1.SagaAdminService/TurnBackSaga", &[OPERATOR]),
    ("tercet.saga.v1.SagaAdminService/SkipStep", &[OPERATOR]),
    ("tercet.saga.v1.SagaAdminService/CloseSaga", &[OPERATOR]),

    ("tercet.bulk.v1.BulkJobService/PrepareBulkJob", &[OPERATOR]),
    ("tercet.bulk.v1.BulkJobService/StartBulkJob", &[OPERATOR]),
    ("tercet.bulk.v1.BulkJobService/CancelBulkJob", &[OPERATOR]),
    ("tercet.bulk.v1.BulkJobService/GetBulkJob", &[OPERATOR]),
    ("tercet.bulk.v1.BulkJobService/ListBulkJobs", &[OPERATOR]),

    ("tercet.admin.v1.AdminService/GetOverview", &[OPERATOR]),
    ("tercet.admin.v1.AdminService/FindId", &[OPERATOR]),
    ("tercet.admin.v1.AdminService/ListAuditEntries", &[OPERATOR]),
    ("tercet.admin.v1.AdminService/ListQuarantinedEvents", &[OPERATOR]),
    ("tercet.admin.v1.AdminService/RequeueEvent", &[OPERATOR]),
    ("tercet.admin.v1.AdminService/DiscardEvent", &[OPERATOR]),

    ("tercet.admin.v1.OutboxService/ListEventHeaders", &[OPERATOR]),

    ("tercet.inbox.v1.InboxAdminService/ListDeadLetters", &[OPERATOR]),
    ("tercet.inbox.v1.InboxAdminService/GetDeadLetter", &[OPERATOR]),
    ("tercet.inbox.v1.InboxAdminService/RedriveDeadLetter", &[OPERATOR]),
    ("tercet.inbox.v1.InboxAdminService/DiscardDeadLetter", &[OPERATOR]),

    ("tercet.payment.v1.PaymentService/ChargePayment", &[ORCHESTRATOR]),
    ("tercet.payment.v1.PaymentService/HoldPayment", &[ORCHESTRATOR]),
    ("tercet.payment.v1.PaymentService/CapturePayment", &[ORCHESTRATOR]),
    ("tercet.payment.v1.PaymentService/GetEndedWaits", &[ORCHESTRATOR]),
    ("tercet.payment.v1.PaymentService/GetPaymentChallenge", &[ORCHESTRATOR]),
    ("tercet.payment.v1.PaymentService/RefundPayment", &[ORCHESTRATOR]),
    ("tercet.payment.v1.PaymentService/RefundReturn", &[ORCHESTRATOR]),
    ("tercet.payment.v1.PaymentService/GetPayment", STAFF),
    ("tercet.payment.v1.PaymentService/ListPayments", STAFF),
    ("tercet.payment.v1.PaymentService/ListFailedRefunds", STAFF),
    ("tercet.payment.v1.PaymentService/RefundPart", &[OPERATOR]),
    ("tercet.payment.v1.PaymentService/DoubtPayment", &[OPERATOR]),
    ("tercet.payment.v1.PaymentService/RecordRepayment", &[OPERATOR]),

    ("tercet.payment.v1.PaymentAdminService/ListDisputes", &[OPERATOR]),
    ("tercet.payment.v1.PaymentAdminService/GetProcessorDetails", &[OPERATOR]),
    ("tercet.payment.v1.PaymentAdminService/CheckPayment", &[OPERATOR]),

    ("tercet.inventory.v1.InventoryService/ReserveStock", &[ORCHESTRATOR]),
    ("tercet.inventory.v1.InventoryService/CommitReservation", &[ORCHESTRATOR]),
    ("tercet.inventory.v1.InventoryService/ReleaseReservation", &[ORCHESTRATOR]),
    ("tercet.inventory.v1.InventoryService/ReturnStock", &[ORCHESTRATOR]),
    ("tercet.inventory.v1.RestockService/RestockLines", &[ORCHESTRATOR]),
    ("tercet.inventory.v1.InventoryService/GetReservation", STAFF),
    ("tercet.inventory.v1.InventoryService/GetStock", STAFF),
    ("tercet.inventory.v1.InventoryService/ListStock", STAFF),
    ("tercet.inventory.v1.InventoryService/AdjustStock", &[OPERATOR]),
    ("tercet.inventory.v1.InventoryService/ShardStock", &[OPERATOR]),

    ("tercet.inventory.v1.StockBatchService/BatchGetStock", STAFF),
    ("tercet.inventory.v1.StockBatchService/CountStock", &[OPERATOR]),
    ("tercet.inventory.v1.StockCountService/ReplaceCounts", &[OPERATOR]),
];
