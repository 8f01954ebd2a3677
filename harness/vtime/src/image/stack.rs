//! A program's initial stack: arguments, environment and the ELF auxiliary vector.

const AT_NULL: u64 = 0;
const AT_HWCAP: u64 = 16;
const AT_RANDOM: u64 = 25;
const AT_HWCAP2: u64 = 26;
const AT_SYSINFO_EHDR: u64 = 33;

/// Upper bound on the number of arguments, environment variables or auxiliary vector entries.
const MAX_ENTRIES: u64 = 1 << 20;

/// The auxiliary vector entries that the tracer uses.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Auxv {
    /// Address of the 16 random bytes (`AT_RANDOM`).
    pub(crate) random_address: Option<u64>,
    /// Address of the vDSO (`AT_SYSINFO_EHDR`).
    pub(crate) vdso_address: Option<u64>,
    /// Address of the `AT_SYSINFO_EHDR` entry itself.
    pub(crate) vdso_entry_address: Option<u64>,
    /// Addresses of the CPU feature words (`AT_HWCAP` and `AT_HWCAP2`).
    pub(crate) hwcap_addresses: [Option<u64>; 2],
    /// Address just past the last entry.
    pub(crate) end: u64,
}

/// Parses the auxiliary vector of the initial stack at `stack_pointer`. `memory` reads the 8-byte
/// word at an address. Returns `None` if the stack is unreadable or malformed.
pub(crate) fn read_auxv(
    stack_pointer: u64,
    mut memory: impl FnMut(u64) -> Option<u64>,
) -> Option<Auxv> {
    let argc = memory(stack_pointer)?;
    if argc > MAX_ENTRIES {
        return None;
    }
    let mut at = stack_pointer.checked_add(8 * (argc + 2))?;
    let mut words = 0;
    while memory(at)? != 0 {
        at = at.checked_add(8)?;
        words += 1;
        if words > MAX_ENTRIES {
            return None;
        }
    }
    at = at.checked_add(8)?;
    let mut auxv = Auxv::default();
    for _ in 0..MAX_ENTRIES {
        let value = memory(at.checked_add(8)?)?;
        match memory(at)? {
            AT_NULL => {
                auxv.end = at + 16;
                return Some(auxv);
            }
            AT_HWCAP => auxv.hwcap_addresses[0] = Some(at + 8),
            AT_HWCAP2 => auxv.hwcap_addresses[1] = Some(at + 8),
            AT_RANDOM => auxv.random_address = Some(value),
            AT_SYSINFO_EHDR => {
                (auxv.vdso_address, auxv.vdso_entry_address) = (Some(value), Some(at));
            }
            _ => {}
        }
        at = at.checked_add(16)?;
    }
    None
}

/// Builds an initial stack with extra arguments after `argv[0]`. Returns the new stack pointer and
/// the bytes to write there, which fit below the old stack pointer.
pub(crate) fn insert_arguments(
    stack_pointer: u64,
    added: &[&str],
    mut memory: impl FnMut(u64) -> Option<u64>,
) -> Option<(u64, Vec<u8>)> {
    let end = read_auxv(stack_pointer, &mut memory)?.end;
    let old = (stack_pointer..end).step_by(8).map(memory);
    let mut words = old.collect::<Option<Vec<u64>>>()?;
    let strings: Vec<u8> = added
        .iter()
        .flat_map(|a| [a.as_bytes(), &[0]].concat())
        .collect();
    let count = words.len() + added.len();
    let size = strings.len().next_multiple_of(8) + 8 * count;
    // Align to 16 bytes, as the kernel does.
    let new_stack_pointer = stack_pointer.checked_sub(size as u64)? & !15;
    let mut at = new_stack_pointer + 8 * count as u64;
    let pointers = added.iter().map(|argument| {
        let address = at;
        at += argument.len() as u64 + 1;
        address
    });
    let after_argv0 = 2.min(words.len());
    words.splice(after_argv0..after_argv0, pointers.collect::<Vec<_>>());
    words[0] += added.len() as u64;
    let words = words.into_iter().flat_map(u64::to_le_bytes);
    Some((new_stack_pointer, words.chain(strings).collect()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read_words(words: &[u64]) -> Option<Auxv> {
        let base = 0x7000;
        read_auxv(base, |at| words.get(((at - base) / 8) as usize).copied())
    }

    #[test]
    fn parses_auxv_after_argv_and_envp() {
        let words = [
            2,
            11,
            12,
            0,
            21,
            22,
            23,
            0,
            AT_HWCAP2,
            3,
            AT_SYSINFO_EHDR,
            0x1234,
            AT_RANDOM,
            0x5678,
            AT_NULL,
            0,
        ];
        let expected = Auxv {
            random_address: Some(0x5678),
            vdso_address: Some(0x1234),
            vdso_entry_address: Some(0x7000 + 10 * 8),
            hwcap_addresses: [None, Some(0x7000 + 9 * 8)],
            end: 0x7000 + 16 * 8,
        };
        assert_eq!(read_words(&words), Some(expected));
    }

    #[test]
    fn inserts_arguments_after_argv0() {
        let old = [2, 11, 12, 0, 21, 0, AT_RANDOM, 0x5678, AT_NULL, 0];
        let base = 0x7000;
        let at = |at: u64| old.get(((at - base) / 8) as usize).copied();
        let (stack_pointer, bytes) = insert_arguments(base, &["-a", "-bc"], at).expect("a stack");
        assert_eq!(stack_pointer % 16, 0);
        assert!(stack_pointer + bytes.len() as u64 <= base);
        let (words, text) = bytes.split_at(12 * 8);
        let words: Vec<u64> = words
            .chunks_exact(8)
            .map(|word| u64::from_le_bytes(word.try_into().expect("eight bytes")))
            .collect();
        let text_at = stack_pointer + 12 * 8;
        assert_eq!(words[..6], [4, 11, text_at, text_at + 3, 12, 0]);
        assert_eq!(words[6..], old[4..]);
        assert_eq!(text, b"-a\0-bc\0");
    }

    #[test]
    fn rejects_truncated_stack() {
        assert_eq!(read_words(&[0, 0, 0, AT_RANDOM]), None);
        assert_eq!(read_words(&[u64::MAX]), None);
        assert_eq!(read_words(&[]), None);
    }
}
