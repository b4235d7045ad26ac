//! Compiles shop.proto with protox, so that nobody has to install protoc.

use std::{env, error::Error, fs, path::Path};

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo:rerun-if-changed=shop.proto");
    // Otherwise cargo would not notice a new file there.
    println!("cargo:rerun-if-changed=migrations");

    let mut compiler = protox::Compiler::new(["."])?;
    compiler.include_source_info(true).include_imports(true);
    compiler.open_file("shop.proto")?;

    let descriptors = Path::new(&env::var("OUT_DIR")?).join("shop.bin");
    fs::write(descriptors, compiler.encode_file_descriptor_set())?;
    tonic_prost_build::configure().compile_fds(compiler.file_descriptor_set())?;
    Ok(())
}
