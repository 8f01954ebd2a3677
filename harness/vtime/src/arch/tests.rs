//! Checks that the committed machine code matches its assembly source.

use std::path::Path;
use std::process::{Command, Output};

use super::{page, sites};
use crate::image;

/// Runs a tool and asserts that it succeeds. Returns `None` if it is missing, except in CI.
pub(super) fn run(command: &mut Command) -> Option<Output> {
    match command.output() {
        Ok(output) => {
            let said = String::from_utf8_lossy(&output.stderr);
            assert!(output.status.success(), "{command:?}: {said}");
            Some(output)
        }
        Err(error) => {
            assert!(std::env::var_os("CI").is_none(), "{command:?}: {error}");
            println!("SKIPPED: the_clock_page: {command:?} is not installed");
            None
        }
    }
}

/// Assembles `source` and returns its `.text` section, or `None` if the tools are missing.
fn assembled(source: &Path) -> Option<Vec<u8>> {
    let directory = tempfile::tempdir().expect("a directory");
    let file = directory.path().join("code");
    run(Command::new("as").arg(source).arg("-o").arg(&file))?;
    let text_only = ["-O", "binary", "-j", ".text"];
    run(Command::new("objcopy").args(text_only).arg(&file))?;
    Some(std::fs::read(&file).expect("the code"))
}

#[test]
fn the_code_is_assembled_from_its_source() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/arch");
    for (name, committed) in [("page.S", page::CODE), ("sites.S", sites::CODE)] {
        let source = folder.join(std::env::consts::ARCH).join(name);
        let Some(code) = assembled(&source) else {
            return;
        };
        if std::env::var_os("UPDATE_PAGE").is_some() {
            std::fs::write(source.with_extension("bin"), &code).expect("written");
        } else {
            assert_eq!(code, committed, "run this test with UPDATE_PAGE=1");
        }
    }
}

#[test]
fn the_code_fits_its_place() {
    assert!(image::page::CODE_AT + page::CODE.len() <= image::page::BYTES);
    assert!(sites::CODE.len() as u64 <= image::sites::COPY_BYTES);
}
