//! Determines from the first bytes of a file how it is run.

use super::program::{find_in_path, is_executable_file};
use std::fs;
use std::io::Read;
use std::path::Path;

const ELF: &[u8] = b"\x7fELF";
/// The formats of macOS: for one processor, and universal.
const MACH_O: [&[u8]; 2] = [b"\xcf\xfa\xed\xfe", b"\xca\xfe\xba"];

/// The program that a first line (after `#!`) names, if it is not installed.
pub(super) fn missing_interpreter(line: &str) -> Option<String> {
    let mut words = line.split_ascii_whitespace();
    let interpreter = words.next()?;
    if !is_executable_file(Path::new(interpreter)) {
        return Some(interpreter.to_owned());
    }
    if !interpreter.ends_with("/env") {
        return None;
    }
    // `env -S NAME=value program`: options and assignments come before the program.
    let program = words.find(|word| !word.starts_with('-') && !word.contains('='))?;
    let found = program.contains('/') || find_in_path(Path::new(program), Path::new("/")).is_some();
    (!found).then(|| program.to_owned())
}

/// Whether the kernel can run a file without `#!` that begins with `head`. True in doubt.
pub(super) fn can_run(head: &[u8]) -> bool {
    if is_text(head) {
        return false;
    }
    if std::env::consts::OS == "macos" {
        return MACH_O.iter().any(|magic| head.starts_with(magic));
    }
    if has_format_handlers() {
        return true;
    }
    match (elf_machine(head), own_machine()) {
        (Some(theirs), Some(ours)) => theirs == ours || is_32_bit_variant(theirs, ours),
        (theirs, _) => theirs.is_some(),
    }
}

/// The `#!` line that a script of this kind should have.
pub(super) fn first_line_for(file: &Path, head: &[u8]) -> Option<&'static str> {
    match file.extension()?.to_str()? {
        _ if !is_text(head) => None,
        "py" => Some("#!/usr/bin/env python3"),
        "js" | "mjs" | "cjs" => Some("#!/usr/bin/env node"),
        "rb" => Some("#!/usr/bin/env ruby"),
        "sh" => Some("#!/bin/sh"),
        "pl" => Some("#!/usr/bin/env perl"),
        "lua" => Some("#!/usr/bin/env lua"),
        _ => None,
    }
}

fn is_text(head: &[u8]) -> bool {
    // The last character may be cut off.
    let is_utf8 = std::str::from_utf8(head).map_or_else(|e| e.error_len().is_none(), |_| true);
    is_utf8 && !head.contains(&0)
}

fn own_machine() -> Option<u16> {
    let mut head = [0; 20];
    fs::File::open("/proc/self/exe")
        .ok()?
        .read_exact(&mut head)
        .ok()?;
    elf_machine(&head)
}

/// The target machine of an ELF file. The field has the byte order of that machine, but is read as
/// little-endian.
fn elf_machine(head: &[u8]) -> Option<u16> {
    let field = head.strip_prefix(ELF)?.get(14..16)?;
    Some(u16::from_le_bytes([field[0], field[1]]))
}

/// 32-bit programs on 64-bit machines: x86 on x86-64, ARM on AArch64.
fn is_32_bit_variant(theirs: u16, ours: u16) -> bool {
    matches!((theirs, ours), (3, 62) | (40, 183))
}

/// Whether this kernel has handlers for other formats (emulators, Java archives).
fn has_format_handlers() -> bool {
    let entries = fs::read_dir("/proc/sys/fs/binfmt_misc")
        .into_iter()
        .flatten()
        .flatten();
    entries
        .into_iter()
        .any(|entry| entry.file_name() != "register" && entry.file_name() != "status")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn this_very_program_can_be_run_and_text_cannot() {
        let head = fs::read(std::env::current_exe().unwrap()).unwrap();
        assert!(can_run(&head[..256]));
        assert!(!can_run("print('hé')\n".as_bytes()));
        assert!(
            !can_run(&"é".as_bytes()[..1]),
            "text that is cut within a character"
        );
        assert!(!can_run(b""));
    }

    #[test]
    fn a_first_line_may_use_env_with_options() {
        assert_eq!(missing_interpreter("/bin/sh -e"), None);
        assert_eq!(missing_interpreter(" /usr/bin/env sh"), None);
        assert_eq!(
            missing_interpreter("/usr/bin/env -S A=b no-such -u"),
            Some("no-such".into())
        );
        assert_eq!(
            missing_interpreter("/no/such/env sh"),
            Some("/no/such/env".into())
        );
    }
}
