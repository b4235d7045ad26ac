//! Compiles the package with protox, which needs no protoc, and writes its descriptors for gRPC reflection.

use std::{env, error::Error, fs, path::PathBuf};

use prost::Message;

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo:rerun-if-changed=proto/tercet/saga/v1");
    let names = ["command", "participant", "saga_admin"];
    let files = names.map(|name| format!("tercet/saga/v1/{name}.proto"));
    let files = protox::compile(files, ["proto"])?;
    let out = PathBuf::from(env::var_os("OUT_DIR").ok_or("cargo sets OUT_DIR")?);
    fs::write(out.join("saga.binpb"), files.encode_to_vec())?;

    let mut prost = tonic_prost_build::Config::new();
    prost
        .enable_type_names()
        .compile_well_known_types()
        .extern_path(".google.protobuf.Timestamp", "crate::wkt::Timestamp")
        .extern_path(".google.protobuf", "::pbjson_types");
    Ok(tonic_prost_build::configure().compile_fds_with_config(files, prost)?)
}
