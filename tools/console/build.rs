//! The templates are embedded as a folder, which cargo does not watch.

fn main() {
    println!("cargo:rerun-if-changed=templates");
}
