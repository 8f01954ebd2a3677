//! Checks that a binary runs on Gradescope's machines, which have Ubuntu 22.04 on x86-64.

use std::path::Path;

use object::LittleEndian;
use object::elf::{EM_X86_64, FileHeader64, VER_FLG_WEAK};
use object::read::elf::FileHeader;

use crate::cli::FatalError;

/// The minor version of glibc in Ubuntu 22.04.
const GLIBC_MINOR: u32 = 35;

/// Fails unless `binary`, which is the file at `path`, runs there.
pub(super) fn validate(binary: &[u8], path: &Path) -> Result<(), FatalError> {
    let problem = match needed_glibc_minor(binary) {
        Some(..=GLIBC_MINOR) => return Ok(()),
        Some(minor) => format!("needs glibc 2.{minor}, and Ubuntu 22.04 has 2.{GLIBC_MINOR}"),
        None => "is not a program for Linux on x86-64".to_owned(),
    };
    let message = format!(
        "{} would not run on Gradescope: it {problem}",
        path.display()
    );
    Err(FatalError::usage(message).with_hint(
        "Build a static binary with `make dist` in a clone of Splitbrain, on Linux for x86-64. \
         Then pass --binary target/release/splitbrain.",
    ))
}

/// Returns the minor version of the oldest glibc that can load `binary`, which is 0 for a static
/// one. Returns `None` if it is for another kind of machine.
fn needed_glibc_minor(binary: &[u8]) -> Option<u32> {
    let header = FileHeader64::<LittleEndian>::parse(binary).ok()?;
    if header.e_machine(LittleEndian) != EM_X86_64 {
        return None;
    }

    let sections = header.sections(LittleEndian, binary).ok()?;
    let Some((mut libraries, link)) = sections.gnu_verneed(LittleEndian, binary).ok()? else {
        return Some(0);
    };
    let strings = sections.strings(LittleEndian, binary, link).ok()?;

    let mut needed = 0;
    while let Some((_, mut versions)) = libraries.next().ok()? {
        while let Some(version) = versions.next().ok()? {
            let name = str::from_utf8(version.name(LittleEndian, strings).ok()?).ok()?;
            let minor = name
                .strip_prefix("GLIBC_2.")
                .and_then(|rest| rest.split('.').next());
            // The loader only warns about a weak version.
            let is_weak = version.vna_flags.get(LittleEndian).contains(VER_FLG_WEAK);
            if let Some(minor) = minor.filter(|_| !is_weak) {
                needed = needed.max(minor.parse().ok()?);
            }
        }
    }
    Some(needed)
}
