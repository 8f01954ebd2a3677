//! A program's initial stack: arguments, environment and the ELF auxiliary vector.

const END: u64 = 0;
const HWCAP: u64 = 16;
const RANDOM: u64 = 25;
const HWCAP2: u64 = 26;
const VDSO: u64 = 33;

/// Upper bound on the number of arguments, environment variables or auxiliary vector entries.
const MOST_WORDS: u64 = 1 << 20;

/// The auxiliary vector entries that the tracer uses.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Auxv {
    /// Address of the 16 random bytes (`AT_RANDOM`).
    pub(crate) random_at: Option<u64>,
    /// Address of the vDSO (`AT_SYSINFO_EHDR`).
    pub(crate) vdso_at: Option<u64>,
    /// Address of the `AT_SYSINFO_EHDR` entry itself.
    pub(crate) vdso_entry_at: Option<u64>,
    /// Addresses of the CPU feature words (`AT_HWCAP` and `AT_HWCAP2`).
    pub(crate) hwcaps_at: [Option<u64>; 2],
    /// Address just past the last entry.
    pub(crate) end: u64,
}

/// Parses the auxiliary vector, using `memory` to read each word of the stack.
pub(crate) fn read(stack_pointer: u64, mut memory: impl FnMut(u64) -> Option<u64>) -> Option<Auxv> {
    let arguments = memory(stack_pointer)?;
    if arguments > MOST_WORDS {
        return None;
    }
    let mut at = stack_pointer.checked_add(8 * (arguments + 2))?;
    let mut words = 0;
    while memory(at)? != 0 {
        at = at.checked_add(8)?;
        words += 1;
        if words > MOST_WORDS {
            return None;
        }
    }
    at = at.checked_add(8)?;
    let mut found = Auxv::default();
    for _ in 0..MOST_WORDS {
        let value = memory(at.checked_add(8)?)?;
        match memory(at)? {
            END => {
                found.end = at + 16;
                return Some(found);
            }
            HWCAP => found.hwcaps_at[0] = Some(at + 8),
            HWCAP2 => found.hwcaps_at[1] = Some(at + 8),
            RANDOM => found.random_at = Some(value),
            VDSO => (found.vdso_at, found.vdso_entry_at) = (Some(value), Some(at)),
            _ => {}
        }
        at = at.checked_add(16)?;
    }
    None
}

/// Builds an initial stack with extra arguments after `argv[0]`. Returns the new stack pointer and
/// the bytes to write there, which fit below the old stack pointer.
pub(crate) fn with_arguments(
    stack_pointer: u64,
    added: &[&str],
    mut memory: impl FnMut(u64) -> Option<u64>,
) -> Option<(u64, Vec<u8>)> {
    let end = read(stack_pointer, &mut memory)?.end;
    let old = (stack_pointer..end).step_by(8).map(memory);
    let mut words = old.collect::<Option<Vec<u64>>>()?;
    let text: Vec<u8> = added
        .iter()
        .flat_map(|a| [a.as_bytes(), &[0]].concat())
        .collect();
    let count = words.len() + added.len();
    let room = text.len().next_multiple_of(8) + 8 * count;
    // Align to 16 bytes, as the kernel does.
    let begin = stack_pointer.checked_sub(room as u64)? & !15;
    let mut at = begin + 8 * count as u64;
    let pointers = added.iter().map(|argument| {
        let here = at;
        at += argument.len() as u64 + 1;
        here
    });
    let behind_name = 2.min(words.len());
    words.splice(behind_name..behind_name, pointers.collect::<Vec<_>>());
    words[0] += added.len() as u64;
    let words = words.into_iter().flat_map(u64::to_le_bytes);
    Some((begin, words.chain(text).collect()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read_words(words: &[u64]) -> Option<Auxv> {
        let base = 0x7000;
        read(base, |at| words.get(((at - base) / 8) as usize).copied())
    }

    #[test]
    fn the_vector_stands_behind_arguments_and_environment() {
        let words = [
            2, 11, 12, 0, 21, 22, 23, 0, HWCAP2, 3, VDSO, 0x1234, RANDOM, 0x5678, END, 0,
        ];
        let expected = Auxv {
            random_at: Some(0x5678),
            vdso_at: Some(0x1234),
            vdso_entry_at: Some(0x7000 + 10 * 8),
            hwcaps_at: [None, Some(0x7000 + 9 * 8)],
            end: 0x7000 + 16 * 8,
        };
        assert_eq!(read_words(&words), Some(expected));
    }

    #[test]
    fn arguments_are_added_behind_the_name() {
        let old = [2, 11, 12, 0, 21, 0, RANDOM, 0x5678, END, 0];
        let base = 0x7000;
        let at = |at: u64| old.get(((at - base) / 8) as usize).copied();
        let (begin, bytes) = with_arguments(base, &["-a", "-bc"], at).expect("a stack");
        assert_eq!(begin % 16, 0);
        assert!(begin + bytes.len() as u64 <= base);
        let (words, text) = bytes.split_at(12 * 8);
        let words: Vec<u64> = words
            .chunks_exact(8)
            .map(|word| u64::from_le_bytes(word.try_into().expect("eight bytes")))
            .collect();
        let text_at = begin + 12 * 8;
        assert_eq!(words[..6], [4, 11, text_at, text_at + 3, 12, 0]);
        assert_eq!(words[6..], old[4..]);
        assert_eq!(text, b"-a\0-bc\0");
    }

    #[test]
    fn a_stack_that_ends_early_is_not_read() {
        assert_eq!(read_words(&[0, 0, 0, RANDOM]), None);
        assert_eq!(read_words(&[u64::MAX]), None);
        assert_eq!(read_words(&[]), None);
    }
}
