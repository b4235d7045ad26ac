//! The same for a service of the SDK.

use super::*;

#[tokio::test]
async fn sdk_service_without_authentication_stays_on_the_loopback() {
    let database = TestDatabase::from_sql("empty", &[]).await;
    let mut config = tercet_sdk::Config::new("desk", database.url(), "");
    config.grpc_addr = on_all_addresses(free_port());
    let started = tercet_sdk::Service::new(config).start().await;
    let error = format!("{:?}", started.err().unwrap());
    assert!(error.contains(NO_AUTHENTICATION), "{error}");
}

#[tokio::test]
async fn sdk_service_refuses_a_participants_url_before_it_migrates() {
    let database = TestDatabase::from_sql("empty", &[]).await;
    let mut config = tercet_sdk::Config::new("desk", database.url(), "");
    config.grpc_addr = ([127, 0, 0, 1], 0).into();
    config.admin_addr = config.grpc_addr;
    let service = tercet_sdk::Service::new(config).participant("bank", "ftp://127.0.0.1:1");
    let error = format!("{:?}", service.start().await.err().unwrap());
    assert!(error.contains("the URL of bank"), "{error}");
    assert_not_migrated(&database).await;
}
