//! Adding a processor touches one folder.

use super::report;
use super::sources::{collect, sources};

const FOLDER: &str = "harness/vtime/src/arch/";

/// What chooses between processors, or is written for one.
const MARKS: &str = "target_arch target_feature std::arch core::arch asm! __asm__ __x86_64__ \
                     __aarch64__ user_regs_struct PTRACE_GETREGS PTRACE_SETREGS";

/// Not `x16` and the like, which are also hexadecimal escapes.
const REGISTERS: &str = "rax rbx rcx rdx rsi rdi rsp rip eax ebx ecx edx orig_rax x8 nzcv";

#[test]
fn processors_are_known_in_one_folder() {
    let mut files = sources();
    for end in [".c", ".h", ".S"] {
        collect("harness", end, &mut files);
    }
    files.retain(|file| !file.path.starts_with(FOLDER) && file.path != file!());
    let mut complaints = Vec::new();
    for file in files {
        let marks = MARKS.split(' ').filter(|mark| file.text.contains(mark));
        let words = file.text.split(|c: char| !c.is_alphanumeric() && c != '_');
        let registers = words.filter(|word| REGISTERS.split(' ').any(|name| name == *word));
        for found in marks.chain(registers) {
            complaints.push(format!("{}: `{found}` belongs in {FOLDER}", file.path));
        }
    }
    report(&complaints);
}
