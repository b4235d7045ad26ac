//! Compiles every `.proto` file below `tercet/` with protox, which needs no protoc. prost and tonic generate
//! messages and services, pbjson generates ProtoJSON. Also writes the descriptor set for gRPC reflection.

use std::{
    collections::BTreeSet,
    env,
    error::Error,
    fmt::{self, Write as _},
    fs, io,
    path::{Path, PathBuf},
};

/// The modules of these packages are written by hand.
const WITH_OWN_MODULE: [&str; 2] = ["tercet.catalogue.v1", "tercet.saga.v1"];
/// Only this package has ProtoJSON.
const EVENTS: &str = "tercet.events.v1";

/// Every `.proto` file below `folder`, sorted so that the generated code is the same on every machine.
fn proto_files(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            files.extend(proto_files(&path)?);
        } else if path.extension().is_some_and(|ending| ending == "proto") {
            files.push(path);
        }
    }
    files.sort();
    Ok(files)
}

/// The Rust module `NAME::v1` for each package `tercet.NAME.v1`.
fn modules(packages: &BTreeSet<&str>) -> Result<String, fmt::Error> {
    let mut code = String::new();
    for package in packages {
        if let ["tercet", name, version] = package.split('.').collect::<Vec<_>>()[..]
            && !WITH_OWN_MODULE.contains(package)
        {
            writeln!(code, "/// The package `{package}`.")?;
            let mut inside = format!("tonic::include_proto!({package:?});");
            if *package == EVENTS {
                write!(inside, "tonic::include_proto!(\"{package}.serde\");")?;
            }
            writeln!(
                code,
                "pub mod {name} {{ pub mod {version} {{ {inside} }} }}"
            )?;
        }
    }
    Ok(code)
}

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo:rerun-if-changed=tercet");
    println!("cargo:rerun-if-changed=google");

    let mut compiler = protox::Compiler::new(["."])?;
    compiler.include_source_info(true).include_imports(true);
    compiler.open_files(proto_files(Path::new("tercet"))?)?;
    // Only the encoded form has the options' extensions, such as the HTTP routes.
    let (files, descriptors) = (
        compiler.file_descriptor_set(),
        compiler.encode_file_descriptor_set(),
    );
    let out = PathBuf::from(env::var_os("OUT_DIR").ok_or("cargo sets OUT_DIR")?);
    fs::write(out.join("tercet.binpb"), &descriptors)?;
    let packages = files.file.iter().filter_map(|it| it.package.as_deref());
    fs::write(out.join("packages.rs"), modules(&packages.collect())?)?;

    let order_events = files
        .file
        .iter()
        .filter(|it| it.name().ends_with("/order_events.proto"));
    let order_events: Vec<_> = order_events
        .flat_map(|it| &it.message_type)
        .filter_map(|it| it.name.as_ref())
        .collect();
    fs::write(out.join("order_events.rs"), format!("&{order_events:?}"))?;

    let mut prost = tonic_prost_build::Config::new();
    prost
        .enable_type_names()
        .compile_well_known_types()
        .extern_path(".tercet.saga.v1", "::tercet_protocol::v1")
        // Serialized with `Z`, where pbjson-types writes `+00:00`.
        .extern_path(".google.protobuf.Timestamp", "crate::wkt::Timestamp")
        .extern_path(".google.protobuf", "::pbjson_types");
    // So a server still builds when its service gains an RPC.
    tonic_prost_build::configure()
        .generate_default_stubs(true)
        .compile_fds_with_config(files, prost)?;

    pbjson_build::Builder::new()
        .register_descriptors(&descriptors)?
        .extern_path(".google.protobuf.Timestamp", "crate::wkt::Timestamp")
        .extern_path(".google.protobuf", "::pbjson_types")
        .ignore_unknown_fields()
        .ignore_unknown_enum_variants()
        .build(&[".tercet.events"])?;
    Ok(())
}
