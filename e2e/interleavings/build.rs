//! Copies the order service's decisions for `sources::order_service`. They import from `crate::domain`, which here is the
//! payment service's, so each such path gets a prefix.

use std::{env, error::Error, fs, io, path::Path};

const SOURCES: &str = "../../services/order/src";
const MODULES: &str = "
pub(crate) mod domain;
pub(crate) mod error {
    pub(crate) type BoxError = Box<dyn std::error::Error + Send + Sync>;
}
pub(crate) mod saga {
    pub(crate) mod cancel;
    pub(crate) mod commands;
    pub(crate) mod data;
    pub(crate) mod place;
    pub(crate) mod reply;
    mod table;
    pub(crate) mod after_sale {
        pub(crate) mod returns;
    }
}";

fn copy(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (from, to) = (entry.path(), to.join(entry.file_name()));
        if from.is_dir() {
            copy(&from, &to)?;
        } else if from.extension().is_some_and(|ending| ending == "rs") {
            let code = fs::read_to_string(from)?;
            fs::write(to, code.replace("crate::", "crate::order_service::"))?;
        }
    }
    Ok(())
}

fn main() -> Result<(), Box<dyn Error>> {
    let out = env::var_os("OUT_DIR").ok_or("cargo sets OUT_DIR")?;
    let out = Path::new(&out);
    for layer in ["domain", "saga"] {
        println!("cargo:rerun-if-changed={SOURCES}/{layer}");
        copy(&Path::new(SOURCES).join(layer), &out.join(layer))?;
    }
    Ok(fs::write(out.join("modules.rs"), MODULES)?)
}
