//! Checks that the committed machine code matches its assembly source.

use std::path::Path;
use std::process::{Command, Output};

use support::{Skip, host, require};

use super::{page, sites};
use crate::image;

/// Runs a tool and asserts that it succeeds.
pub(super) fn run_tool(command: &mut Command) -> Output {
    let output = command.output().expect("failed to run the tool");
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{command:?}: {stderr}");
    output
}

/// Assembles `source` and returns its `.text` section.
fn assemble(source: &Path) -> Result<Vec<u8>, Skip> {
    let directory = tempfile::tempdir().expect("a directory");
    let file = directory.path().join("code");
    run_tool(host::program("as")?.arg(source).arg("-o").arg(&file));
    let text_only = ["-O", "binary", "-j", ".text"];
    run_tool(host::program("objcopy")?.args(text_only).arg(&file));
    Ok(std::fs::read(&file).expect("failed to read the assembled code"))
}

#[test]
fn committed_code_matches_assembly_source() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/arch");
    for (name, committed) in [("page.S", page::CODE), ("sites.S", sites::TRAMPOLINE_CODE)] {
        let source = folder.join(std::env::consts::ARCH).join(name);
        let code = require!(assemble(&source));
        if std::env::var_os("UPDATE_PAGE").is_some() {
            std::fs::write(source.with_extension("bin"), &code).expect("write failed");
        } else {
            assert_eq!(code, committed, "run this test with UPDATE_PAGE=1");
        }
    }
}

#[test]
fn code_fits_in_page_and_trampoline() {
    assert!(image::page::CODE_OFFSET + page::CODE.len() <= image::page::INIT_BYTES);
    assert!(sites::TRAMPOLINE_CODE.len() as u64 <= image::sites::TRAMPOLINE_BYTES);
}
