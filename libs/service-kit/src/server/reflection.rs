//! Serves gRPC reflection, and sends each file together with those that it imports.
//!
//! The protocol asks for the imports, and clients such as npm's grpc-reflection-js rely on that. tonic sends only the
//! file itself.

use std::{collections::HashMap, sync::Arc};

use axum::body::Bytes;
use http_body_util::BodyExt as _;
use prost::Message;
use tonic::{
    body::Body,
    service::{LayerExt as _, RoutesBuilder},
};
use tonic_reflection::{
    pb::{
        self,
        v1::{ServerReflectionResponse, server_reflection_response::MessageResponse},
    },
    server::{Builder, Error},
};
use tower::util::MapResponseLayer;

const HEALTH: &str = "grpc.health.v1.Health";
const REFLECTION: &str = "grpc.reflection.v1.ServerReflection";

/// Adds both versions of the service: grpcurl uses v1, Evans and older tools use v1alpha.
pub(super) fn add(
    routes: &mut RoutesBuilder,
    descriptors: &[&[u8]],
    services: &[&str],
) -> Result<(), Error> {
    // Clients can decode error details only if they find the `google.rpc` types here.
    let common = [
        tonic_types::pb::FILE_DESCRIPTOR_SET,
        tonic_health::pb::FILE_DESCRIPTOR_SET,
    ];
    let own = [
        pb::v1::FILE_DESCRIPTOR_SET,
        pb::v1alpha::FILE_DESCRIPTOR_SET,
    ];
    let sets = [&common, descriptors, &own].concat();
    let builder = || {
        let builder = (sets.iter().copied()).fold(
            Builder::configure(),
            Builder::register_encoded_file_descriptor_set,
        );
        // The descriptors may contain services of other servers: `list` shall return this server's only.
        let names = [HEALTH, REFLECTION]
            .into_iter()
            .chain(services.iter().copied());
        names.fold(builder, Builder::with_service_name)
    };
    let files = Arc::new(Files::read(&sets)?);
    let with_imports = MapResponseLayer::new(move |response: http::Response<Body>| {
        response.map(|body| {
            Body::new(body.map_frame(move |frame| {
                frame.map_data(|data| files.complete(&data).unwrap_or(data))
            }))
        })
    });
    routes.add_service(with_imports.named_layer(builder().build_v1()?));
    routes.add_service(with_imports.named_layer(builder().build_v1alpha()?));
    Ok(())
}

/// This is a `FileDescriptorSet` whose files stay encoded, because prost would drop their custom options.
#[derive(Message)]
struct FileSet {
    #[prost(bytes = "vec", repeated, tag = "1")]
    files: Vec<Vec<u8>>,
}

/// This is the part of a `FileDescriptorProto` that is needed here.
#[derive(Message)]
struct FileHeader {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(string, repeated, tag = "3")]
    imports: Vec<String>,
}

/// Holds the encoded files by their names. As in tonic, the first of a name counts.
struct Files(HashMap<String, Vec<u8>>);

impl Files {
    fn read(sets: &[&[u8]]) -> Result<Self, Error> {
        let mut files = HashMap::new();
        for set in sets {
            for file in FileSet::decode(*set)?.files {
                files
                    .entry(FileHeader::decode(&*file)?.name)
                    .or_insert(file);
            }
        }
        Ok(Self(files))
    }

    /// Rewrites the responses in a frame of tonic, which has whole messages. Both versions have the same encoding.
    fn complete(&self, mut frame: &[u8]) -> Option<Bytes> {
        let mut completed = Vec::new();
        while let Some((&[is_compressed, length @ ..], rest)) = frame.split_first_chunk::<5>() {
            let message;
            (message, frame) = rest.split_at_checked(u32::from_be_bytes(length) as usize)?;
            let mut response = ServerReflectionResponse::decode(message).ok()?;
            if let Some(MessageResponse::FileDescriptorResponse(found)) =
                &mut response.message_response
            {
                self.add_imports(&mut found.file_descriptor_proto)?;
            }
            completed.push(is_compressed);
            completed.extend(u32::try_from(response.encoded_len()).ok()?.to_be_bytes());
            response.encode(&mut completed).ok()?;
        }
        frame.is_empty().then(|| completed.into())
    }

    fn add_imports(&self, files: &mut Vec<Vec<u8>>) -> Option<()> {
        let mut done = 0;
        while let Some(file) = files.get(done) {
            for import in FileHeader::decode(&**file).ok()?.imports {
                let missing = self.0.get(&import).filter(|file| !files.contains(file));
                files.extend(missing.cloned());
            }
            done += 1;
        }
        Some(())
    }
}
