//! Checks that the committed machine code matches its assembly source.

use std::path::Path;
use std::process::{Command, Output};

use support::skip;

use super::{page, sites};
use crate::image;

/// Runs a tool and asserts that it succeeds. Returns `None` if it is missing, except in CI.
pub(super) fn run_tool(command: &mut Command) -> Option<Output> {
    match command.output() {
        Ok(output) => {
            let stderr = String::from_utf8_lossy(&output.stderr);
            assert!(output.status.success(), "{command:?}: {stderr}");
            Some(output)
        }
        Err(error) => {
            assert!(std::env::var_os("CI").is_none(), "{command:?}: {error}");
            skip::report(&format!("{command:?} is not installed"));
            None
        }
    }
}

/// Assembles `source` and returns its `.text` section, or `None` if the tools are missing.
fn assemble(source: &Path) -> Option<Vec<u8>> {
    let directory = tempfile::tempdir().expect("a directory");
    let file = directory.path().join("code");
    run_tool(Command::new("as").arg(source).arg("-o").arg(&file))?;
    let text_only = ["-O", "binary", "-j", ".text"];
    run_tool(Command::new("objcopy").args(text_only).arg(&file))?;
    Some(std::fs::read(&file).expect("failed to read the assembled code"))
}

#[test]
fn committed_code_matches_assembly_source() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/arch");
    for (name, committed) in [("page.S", page::CODE), ("sites.S", sites::TRAMPOLINE_CODE)] {
        let source = folder.join(std::env::consts::ARCH).join(name);
        let Some(code) = assemble(&source) else {
            return;
        };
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
