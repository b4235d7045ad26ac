//! Finds the migrations, which are built in. A new or changed one leads to a new build.

fn main() {
    // Git for Windows writes the link `migrations` as a text file that contains its target.
    let folder = std::fs::read_to_string("migrations").unwrap_or_else(|_| "migrations".to_owned());
    println!("cargo:rustc-env=MIGRATIONS={folder}");
    println!("cargo:rerun-if-changed={folder}");
}
