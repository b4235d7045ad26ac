//! Finds `roles.sql`, which is built in.

fn main() -> std::io::Result<()> {
    // Git for Windows writes this link as a text file that contains its target.
    let text = std::fs::read_to_string("roles.sql")?;
    let file = if text.starts_with("../") {
        &text
    } else {
        "roles.sql"
    };
    println!("cargo:rustc-env=ROLES={file}");
    println!("cargo:rerun-if-changed=roles.sql");
    Ok(())
}
