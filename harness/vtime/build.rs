//! Sets `cfg(virtual_time)` on Linux if `src/arch` has a directory for the target architecture.
//! This avoids a separate list of supported architectures.

use std::env;
use std::path::Path;

fn main() {
    let target = |key| env::var(format!("CARGO_CFG_TARGET_{key}")).unwrap_or_default();
    let is_supported_arch = Path::new("src/arch").join(target("ARCH")).is_dir();
    println!("cargo::rerun-if-changed=src/arch");
    println!("cargo::rustc-check-cfg=cfg(virtual_time)");
    if target("OS") == "linux" && is_supported_arch && !cfg!(feature = "portable") {
        println!("cargo::rustc-cfg=virtual_time");
    }
}
