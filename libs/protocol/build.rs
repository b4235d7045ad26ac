//! Compiles the package with protox, which needs no protoc, and writes its descriptors for gRPC reflection.

use std::{
    env,
    error::Error,
    fs,
    path::{Path, PathBuf},
};

use prost::Message;
use protox::prost_reflect::prost_types::{DescriptorProto, FileDescriptorSet};

/// This file has grown. `current` has its types, and `fixed` has those of `released.binpb`, which never changes.
const GROWN: &str = "tercet/saga/v1/saga_admin.proto";

/// Its messages that are one Rust type in both modules, so they cannot change. Bulk jobs take the released
/// `SagaFilter`: they would ignore a new field, and act on more sagas than the caller selected.
const SHARED: [&str; 5] = [
    "SagaFilter",
    "SagaIntervention",
    "SagaLogEntry",
    "StuckGroup",
    "Wish",
];

fn main() -> Result<(), Box<dyn Error>> {
    // The link puts the files into the crate's package. Git for Windows writes it as a text file.
    let has_link = Path::new("proto/tercet/saga").is_dir();
    let root = if has_link { "proto" } else { "../../proto" };
    println!("cargo:rerun-if-changed={root}/tercet/saga/v1");
    println!("cargo:rerun-if-changed=released.binpb");
    let names = ["command", "participant", "saga_admin"];
    let files = names.map(|name| format!("tercet/saga/v1/{name}.proto"));
    let mut current = protox::compile(files, [root])?;
    let out = PathBuf::from(env::var_os("OUT_DIR").ok_or("cargo sets OUT_DIR")?);
    fs::write(out.join("saga.binpb"), current.encode_to_vec())?;

    let mut released = current.clone();
    released.file.retain(|file| file.name() != GROWN);
    released.merge(&*fs::read("released.binpb")?)?;
    for name in SHARED {
        if message(&current, name) != message(&released, name) {
            return Err(format!("{name} is released and cannot change: add a message").into());
        }
    }
    (current.file).retain(|file| file.name() == GROWN || file.package() == "google.protobuf");
    generate(current, &out.join("current"), true)?;
    generate(released, &out, false)
}

fn message<'a>(files: &'a FileDescriptorSet, name: &str) -> Option<&'a DescriptorProto> {
    let mut messages = files.file.iter().flat_map(|file| &file.message_type);
    messages.find(|message| message.name() == name)
}

/// If the code `can_grow`, a new field or RPC breaks no program that uses it.
fn generate(files: FileDescriptorSet, out: &Path, can_grow: bool) -> Result<(), Box<dyn Error>> {
    fs::create_dir_all(out)?;
    let mut prost = tonic_prost_build::Config::new();
    prost
        .enable_type_names()
        .compile_well_known_types()
        .extern_path(".google.protobuf.Timestamp", "crate::wkt::Timestamp")
        .extern_path(".google.protobuf", "::pbjson_types");
    if can_grow {
        prost.type_attribute(".", "#[non_exhaustive]");
        for name in SHARED.into_iter().chain(["Direction"]) {
            prost.extern_path(
                format!(".tercet.saga.v1.{name}"),
                format!("crate::fixed::{name}"),
            );
        }
    } else {
        for name in [
            "AbandonStepsRequest",
            "AbandonStepsResponse",
            "AbandonedStep",
            "GetEndedWaitsRequest",
            "GetEndedWaitsResponse",
        ] {
            prost.type_attribute(name, "#[non_exhaustive]");
        }
    }
    let tonic = tonic_prost_build::configure()
        .out_dir(out)
        .generate_default_stubs(can_grow);
    Ok(tonic.compile_fds_with_config(files, prost)?)
}
