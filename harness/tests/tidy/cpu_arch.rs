//! Checks that architecture-specific code stays in one directory, so that a port to a new CPU
//! touches nothing else.

use regex::Regex;

use super::assert_no_violations;
use super::sources::{collect_files, rust_sources};

const ARCH_DIR: &str = "harness/vtime/src/arch/";

/// Tokens that indicate architecture-specific code, separated by spaces.
const ARCH_TOKENS: &str = "target_arch target_feature std::arch core::arch asm! __asm__ __x86_64__ \
                           __aarch64__ user_regs_struct PTRACE_GETREGS PTRACE_SETREGS";

/// Register names, separated by spaces. Omits names such as `x16`, which also occur in hexadecimal
/// escapes.
const REGISTERS: &str = "rax rbx rcx rdx rsi rdi rsp rip eax ebx ecx edx orig_rax x8 nzcv";

#[test]
fn arch_specific_code_stays_in_arch_dir() {
    let mut files = rust_sources();
    for extension in [".c", ".h", ".S"] {
        collect_files("harness", extension, &mut files);
    }
    files.retain(|file| !file.path.starts_with(ARCH_DIR) && file.path != file!());
    let tokens = ARCH_TOKENS.replace(' ', "|");
    let registers = REGISTERS.replace(' ', "|");
    let pattern = Regex::new(&format!(r"(?-u){tokens}|\b(?:{registers})\b")).expect("valid");

    let mut violations = Vec::new();
    for file in files {
        for found in pattern.find_iter(&file.text) {
            let token = found.as_str();
            violations.push(format!("{}: `{token}` belongs in {ARCH_DIR}", file.path));
        }
    }

    assert_no_violations(&violations);
}
