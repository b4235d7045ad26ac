//! Tools find the services and can decode error details, with both versions of reflection.

use std::time::Duration;

use tercet_service_kit::server::Limits;
use tonic::transport::Channel;

use crate::echo::{NAME, Server};

/// Both versions have the same messages in two packages.
macro_rules! reflect {
    ($version:ident, $channel:expr, $request:ident, $text:expr) => {{
        use tonic_reflection::pb::$version as pb;
        let request = pb::ServerReflectionRequest {
            host: String::new(),
            message_request: Some(pb::server_reflection_request::MessageRequest::$request(
                $text.to_owned(),
            )),
        };
        let mut client =
            pb::server_reflection_client::ServerReflectionClient::new(Channel::clone($channel));
        let responses = client
            .server_reflection_info(tokio_stream::once(request))
            .await;
        let response = responses.unwrap().into_inner().message().await.unwrap();
        format!("{:?}", response.unwrap().message_response.unwrap())
    }};
}

#[tokio::test]
async fn both_versions_list_services_and_error_details() {
    let server = Server::start(Limits::default(), Duration::from_secs(1)).await;
    let channel = server.channel();
    let lists = [
        reflect!(v1, &channel, ListServices, ""),
        reflect!(v1alpha, &channel, ListServices, ""),
    ];
    for services in lists {
        assert!(services.contains(NAME), "{services}");
        assert!(services.contains("grpc.health.v1.Health"), "{services}");
    }
    let details = [
        reflect!(v1, &channel, FileContainingSymbol, "google.rpc.ErrorInfo"),
        reflect!(
            v1alpha,
            &channel,
            FileContainingSymbol,
            "google.rpc.ErrorInfo"
        ),
    ];
    for file in details {
        assert!(file.starts_with("FileDescriptorResponse"), "{file}");
        // The responses show their files as lists of bytes. This is a type in a file that error_details.proto imports.
        let imported = format!("{:?}", b"DurationProto");
        assert!(file.contains(imported.trim_matches(['[', ']'])));
    }
}
