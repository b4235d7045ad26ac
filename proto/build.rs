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

use prost::Message;
use protox::prost_reflect::prost_types::FileDescriptorSet;

/// The crate `tercet-protocol` generates this package.
const SAGA: &str = "tercet.saga.v1";

/// Packages whose messages and services have grown. `current` has their types, and `compat` has those of
/// `released.binpb`, which never changes.
const GROWN: [&str; 3] = ["tercet.events.v1", "tercet.order.v1", "tercet.payment.v1"];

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

/// The Rust module `NAME::v1` for each package `tercet.NAME.v1` that `current.rs` does not list.
fn modules(packages: &BTreeSet<&str>) -> Result<String, fmt::Error> {
    let mut code = String::new();
    for package in packages {
        if let ["tercet", name, version] = package.split('.').collect::<Vec<_>>()[..]
            && *package != SAGA
            && !GROWN.contains(package)
        {
            writeln!(code, "/// The package `{package}`.")?;
            let inside = format!("tonic::include_proto!({package:?});");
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
    println!("cargo:rerun-if-changed=released.binpb");

    let mut compiler = protox::Compiler::new(["."])?;
    compiler.include_source_info(true).include_imports(true);
    compiler.open_files(proto_files(Path::new("tercet"))?)?;
    // Only the encoded form has the options' extensions, such as the HTTP routes.
    let (mut files, descriptors) = (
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

    generate(files.clone(), &out.join("current"), true)?;
    files.file.retain(|it| !GROWN.contains(&it.package()));
    files.merge(&*fs::read("released.binpb")?)?;
    generate(files, &out, false)
}

/// If the code `can_grow`, a new field or RPC breaks no program that uses it.
fn generate(files: FileDescriptorSet, out: &Path, can_grow: bool) -> Result<(), Box<dyn Error>> {
    fs::create_dir_all(out)?;
    let descriptors = files.encode_to_vec();
    let mut prost = tonic_prost_build::Config::new();
    if can_grow {
        prost.type_attribute(".", "#[non_exhaustive]");
        // It was released with these, and prost leaves them out once a message has a list of messages.
        prost.type_attribute(".tercet.events.v1.OrderConfirmed", "#[derive(Eq, Hash)]");
    }
    prost
        .enable_type_names()
        .compile_well_known_types()
        .extern_path(".tercet.saga.v1", "::tercet_protocol::v1")
        // Serialized with `Z`, where pbjson-types writes `+00:00`.
        .extern_path(".google.protobuf.Timestamp", "crate::wkt::Timestamp")
        .extern_path(".google.protobuf", "::pbjson_types");
    tonic_prost_build::configure()
        .out_dir(out)
        .generate_default_stubs(can_grow)
        .compile_fds_with_config(files, prost)?;

    pbjson_build::Builder::new()
        .out_dir(out)
        .register_descriptors(&descriptors)?
        .extern_path(".google.protobuf.Timestamp", "crate::wkt::Timestamp")
        .extern_path(".google.protobuf", "::pbjson_types")
        .ignore_unknown_fields()
        .ignore_unknown_enum_variants()
        .build(&[".tercet.events"])?;
    Ok(())
}
