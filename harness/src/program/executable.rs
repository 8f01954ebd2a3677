//! Detects the executable format of a file from its first bytes.

use std::fs;
use std::io::Read;
use std::path::Path;

use workloads::language::Language;

use crate::os::dir_entries;

const ELF_MAGIC: &[u8] = b"\x7fELF";
/// Magic numbers of macOS executables: 64-bit Mach-O and universal binaries.
const MACH_O_MAGIC: [&[u8]; 2] = [b"\xcf\xfa\xed\xfe", b"\xca\xfe\xba"];

/// Returns true if the kernel can execute a file that starts with `head` and has no shebang. Also
/// returns true if this cannot be determined.
pub(crate) fn is_executable_format(head: &[u8]) -> bool {
    if is_text(head) {
        return false;
    }
    if std::env::consts::OS == "macos" {
        return MACH_O_MAGIC.iter().any(|magic| head.starts_with(magic));
    }
    if has_binfmt_handlers() {
        return true;
    }

    let Some(file_machine) = elf_machine(head) else {
        return false;
    };
    match host_elf_machine() {
        Some(host_machine) => {
            file_machine == host_machine || is_32_bit_variant(file_machine, host_machine)
        }
        None => true,
    }
}

/// Suggests a shebang line for a script, based on its file extension.
pub(super) fn suggest_shebang(file: &Path, head: &[u8]) -> Option<String> {
    if !is_text(head) {
        return None;
    }

    let interpreter = Language::from_extension(file)?
        .facts()
        .interpreters
        .first()?;
    Some(format!("#!/usr/bin/env {interpreter}"))
}

fn is_text(head: &[u8]) -> bool {
    let is_utf8 = match std::str::from_utf8(head) {
        Ok(_) => true,
        // The last character may be truncated.
        Err(error) => error.error_len().is_none(),
    };
    is_utf8 && !head.contains(&0)
}

fn host_elf_machine() -> Option<u16> {
    let mut head = [0; 20];
    fs::File::open("/proc/self/exe")
        .ok()?
        .read_exact(&mut head)
        .ok()?;
    elf_machine(&head)
}

/// Returns the `e_machine` field of an ELF header. The field is always read as little-endian,
/// regardless of the file's byte order.
fn elf_machine(head: &[u8]) -> Option<u16> {
    let field = head.strip_prefix(ELF_MAGIC)?.get(14..16)?;
    Some(u16::from_le_bytes([field[0], field[1]]))
}

/// Returns true if the ELF machine type `file_machine` is the 32-bit counterpart of `host_machine`:
/// x86 (3) on x86-64 (62), or ARM (40) on AArch64 (183).
fn is_32_bit_variant(file_machine: u16, host_machine: u16) -> bool {
    matches!((file_machine, host_machine), (3, 62) | (40, 183))
}

/// Returns true if `binfmt_misc` handlers are registered, for example for emulators or Java
/// archives.
fn has_binfmt_handlers() -> bool {
    dir_entries(Path::new("/proc/sys/fs/binfmt_misc"))
        .any(|entry| entry.file_name() != "register" && entry.file_name() != "status")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn native_binary_is_executable_and_text_is_not() {
        let head = fs::read(std::env::current_exe().unwrap()).unwrap();
        assert!(is_executable_format(&head[..256]));
        assert!(!is_executable_format("print('hé')\n".as_bytes()));
        assert!(
            !is_executable_format(&"é".as_bytes()[..1]),
            "text that is truncated in the middle of a character"
        );
        assert!(!is_executable_format(b""));
    }
}
