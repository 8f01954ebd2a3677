//! Sets `cfg(virtual_time)` on Linux for a processor that has a folder, so that no list names them.

use std::env;
use std::path::Path;

fn main() {
    let target = |what| env::var(format!("CARGO_CFG_TARGET_{what}")).unwrap_or_default();
    let has_folder = Path::new("src/arch").join(target("ARCH")).is_dir();
    println!("cargo::rerun-if-changed=src/arch");
    println!("cargo::rustc-check-cfg=cfg(virtual_time)");
    if target("OS") == "linux" && has_folder && !cfg!(feature = "portable") {
        println!("cargo::rustc-cfg=virtual_time");
    }
}
