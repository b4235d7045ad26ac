//! Compiles the package with protox, which needs no protoc, and writes its descriptors for gRPC reflection.

use std::{
    env,
    error::Error,
    fs,
    path::{Path, PathBuf},
};

use prost::Message;

fn main() -> Result<(), Box<dyn Error>> {
    // The link puts the files into the crate's package. Git for Windows writes it as a text file.
    let has_link = Path::new("proto/tercet/saga").is_dir();
    let root = if has_link { "proto" } else { "../../../proto" };
    println!("cargo:rerun-if-changed={root}/tercet/saga/v1");
    let names = ["command", "participant", "saga_admin"];
    let files = names.map(|name| format!("tercet/saga/v1/{name}.proto"));
    let files = protox::compile(files, [root])?;
    let out = PathBuf::from(env::var_os("OUT_DIR").ok_or("cargo sets OUT_DIR")?);
    fs::write(out.join("saga.binpb"), files.encode_to_vec())?;

    let mut prost = tonic_prost_build::Config::new();
    prost
        .enable_type_names()
        .compile_well_known_types()
        .extern_path(".google.protobuf.Timestamp", "crate::wkt::Timestamp")
        .extern_path(".google.protobuf", "::pbjson_types");
    // So a server still builds when its service gains an RPC.
    let tonic = tonic_prost_build::configure().generate_default_stubs(true);
    Ok(tonic.compile_fds_with_config(files, prost)?)
}
