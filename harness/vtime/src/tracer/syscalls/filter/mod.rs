//! Compiles the table of system calls to a seccomp filter, which is a classic BPF program. It is a
//! linear scan: 40 entries cost 20 ns.

#[cfg(test)]
mod tests;

use libc::sock_filter;

use super::condition::{Condition, Features};
use super::table::{self, MAX_SYSCALLS, ROWS, Row};
use crate::arch::AUDIT_ARCH;
use crate::arch::page::UNTRAPPED_SYSCALLS;
use crate::image::page::UNTRAPPED_SYSCALL_IP;

// Classic BPF opcodes.
const BPF_LOAD: u16 = 0x20;
const BPF_JA: u16 = 0x05;
const BPF_JEQ: u16 = 0x15;
const BPF_JGE: u16 = 0x35;
const BPF_JSET: u16 = 0x45;
const BPF_RET: u16 = 0x06;

// Field offsets in `struct seccomp_data`.
const NR_OFFSET: u32 = 0;
const ARCH_OFFSET: u32 = 4;
const IP_LOW_OFFSET: u32 = 8;
const IP_HIGH_OFFSET: u32 = 12;
const ARGS_OFFSET: u32 = 16;

/// System call numbers at or above this value are invalid or belong to the x32 ABI.
const X32_SYSCALL_BIT: u32 = 0x4000_0000;

const ALLOW: u32 = libc::SECCOMP_RET_ALLOW;
const TRAP: u32 = libc::SECCOMP_RET_TRACE;
/// Skips the call and raises `SIGSYS`. Unlike `TRAP`, this outranks the errors of the sandbox's and
/// a container's filters, so the tracer learns of the call on every machine.
const REFUSE: u32 = libc::SECCOMP_RET_TRAP;
const KILL: u32 = libc::SECCOMP_RET_KILL_PROCESS;

/// Returns the action that skips a system call and sets its errno, which is 0 for success.
fn skip_with(errno: i32) -> u32 {
    libc::SECCOMP_RET_ERRNO | errno as u32
}

/// Returns whether a system call is trapped regardless of its arguments.
pub(crate) fn is_trapped(number: i64, features: Features) -> bool {
    let conditions = table::row(number).trap_conditions(features);
    conditions
        .iter()
        .any(|condition| condition.constant_value(features) == Some(true))
}

/// Builds the BPF program that all nodes use.
pub(crate) fn build_program(features: Features) -> Vec<sock_filter> {
    let mut code = vec![
        stmt(BPF_LOAD, ARCH_OFFSET),
        jump(BPF_JEQ, AUDIT_ARCH, 1, 0),
        stmt(BPF_RET, KILL),
        stmt(BPF_LOAD, NR_OFFSET),
        jump(BPF_JGE, X32_SYSCALL_BIT, 0, 1),
        stmt(BPF_RET, skip_with(libc::ENOSYS)),
    ];
    code.extend(allow_page_syscalls());

    // Legacy system calls that this architecture lacks have negative numbers.
    for row in ROWS.iter().filter(|row| row.number >= 0) {
        let body = compile_row(row, features);
        if body.len() > 1 {
            code.push(jump(BPF_JEQ, row.number as u32, 0, body.len()));
            code.extend(body);
        }
    }
    code.extend(compile_ranges(features));
    code
}

/// Returns the instructions for the calls whose action does not depend on their arguments.
/// Consecutive numbers with the same action share a comparison.
fn compile_ranges(features: Features) -> Vec<sock_filter> {
    let mut code = Vec::new();
    let mut action = TRAP;
    for number in 0..=MAX_SYSCALLS as u32 {
        if let [only] = compile_row(table::row(number.into()), features)[..]
            && only.k != action
        {
            code.extend([jump(BPF_JGE, number, 1, 0), stmt(BPF_RET, action)]);
            action = only.k;
        }
    }
    code.push(stmt(BPF_RET, action));
    code
}

/// Returns the BPF instructions that allow the system calls made by the clock page's code. A
/// program can jump there with any system call number, so they check the number as well as the
/// instruction pointer.
fn allow_page_syscalls() -> Vec<sock_filter> {
    let length = 2 * UNTRAPPED_SYSCALLS.len();
    let mut code = vec![
        stmt(BPF_LOAD, IP_LOW_OFFSET),
        jump(BPF_JEQ, UNTRAPPED_SYSCALL_IP as u32, 0, length + 3),
        stmt(BPF_LOAD, IP_HIGH_OFFSET),
        jump(BPF_JEQ, (UNTRAPPED_SYSCALL_IP >> 32) as u32, 0, length + 1),
        stmt(BPF_LOAD, NR_OFFSET),
    ];
    for &call in UNTRAPPED_SYSCALLS {
        code.extend([jump(BPF_JEQ, call as u32, 0, 1), stmt(BPF_RET, ALLOW)]);
    }
    code.push(stmt(BPF_LOAD, NR_OFFSET));
    code
}

/// Returns the instructions that choose the action for a call.
fn compile_row(row: &Row, features: Features) -> Vec<sock_filter> {
    let traps = row
        .trap_conditions(features)
        .map(|condition| (condition, TRAP));
    let shortcuts = row.shortcuts.iter().map(|shortcut| {
        let action = if shortcut.is_refusal {
            REFUSE
        } else {
            skip_with(shortcut.errno)
        };
        (shortcut.condition, action)
    });

    let mut code = Vec::new();
    for (condition, action) in traps.into_iter().chain(shortcuts) {
        match condition.constant_value(features) {
            Some(false) => {}
            Some(true) => {
                code.push(stmt(BPF_RET, action));
                return code;
            }
            None => {
                code.extend(compile_condition(condition, features, 0, 1));
                code.push(stmt(BPF_RET, action));
            }
        }
    }

    code.push(stmt(BPF_RET, ALLOW));
    code
}

/// Returns instructions that test `condition`, and then skip `if_true` or `if_false` of the
/// instructions that follow them.
fn compile_condition(
    condition: Condition,
    features: Features,
    if_true: usize,
    if_false: usize,
) -> Vec<sock_filter> {
    let compare = |index, opcode, value| {
        vec![
            stmt(BPF_LOAD, arg_offset(index)),
            jump(opcode, value, if_true, if_false),
        ]
    };

    match condition {
        Condition::Always
        | Condition::Never
        | Condition::OnNetwork
        | Condition::WithDisks
        | Condition::Exploring => {
            let is_true = condition.constant_value(features) == Some(true);
            let distance = if is_true { if_true } else { if_false };
            vec![stmt(BPF_JA, distance as u32)]
        }
        Condition::Equals(index, value) => compare(index, BPF_JEQ, value as u32),
        Condition::OneOf(index, values) => {
            let mut code = vec![stmt(BPF_LOAD, arg_offset(index))];
            for (&value, remaining) in values.iter().zip((0..values.len()).rev()) {
                let otherwise = if remaining == 0 { if_false } else { 0 };
                code.push(jump(BPF_JEQ, value as u32, remaining + if_true, otherwise));
            }
            code
        }
        Condition::AtLeast(index, min) => compare(index, BPF_JGE, min),
        Condition::HasFlag(index, flag) => compare(index, BPF_JSET, flag as u32),
        Condition::IsNull(index) => vec![
            stmt(BPF_LOAD, arg_offset(index)),
            jump(BPF_JEQ, 0, 0, if_false + 2),
            stmt(BPF_LOAD, arg_offset(index) + 4),
            jump(BPF_JEQ, 0, if_true, if_false),
        ],
        Condition::Not(inner) => compile_condition(*inner, features, if_false, if_true),
        Condition::All([]) => vec![stmt(BPF_JA, if_true as u32)],
        Condition::All([first, rest @ ..]) => {
            let tail = compile_condition(Condition::All(rest), features, if_true, if_false);
            let head = compile_condition(*first, features, 0, tail.len() + if_false);
            [head, tail].concat()
        }
        Condition::Any([]) => vec![stmt(BPF_JA, if_false as u32)],
        Condition::Any([first, rest @ ..]) => {
            let tail = compile_condition(Condition::Any(rest), features, if_true, if_false);
            let head = compile_condition(*first, features, tail.len() + if_true, 0);
            [head, tail].concat()
        }
    }
}

/// Returns the offset of the low half of an argument in `struct seccomp_data`.
fn arg_offset(index: usize) -> u32 {
    ARGS_OFFSET + 8 * index as u32
}

fn stmt(code: u16, k: u32) -> sock_filter {
    jump(code, k, 0, 0)
}

fn jump(code: u16, k: u32, if_true: usize, if_false: usize) -> sock_filter {
    let encode = |distance| u8::try_from(distance).expect("the code of a row is short");
    sock_filter {
        code,
        jt: encode(if_true),
        jf: encode(if_false),
        k,
    }
}
