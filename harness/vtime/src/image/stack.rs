//! A program's initial stack: arguments, environment and the ELF auxiliary vector.
//!
//! The kernel's stack has real paths, whose lengths shift the address of everything below them. The
//! tracer therefore builds another one at a fixed address. See the System V ABI, section 3.4.1.

use libc::{AT_EXECFN, AT_NULL, AT_PLATFORM, AT_RANDOM};

/// The alignment of the new stack. The kernel maps twice as much below its own in advance.
const ALIGNMENT: u64 = 64 << 10;

const WORD_BYTES: usize = 8;

/// The number of bytes that `AT_RANDOM` points to.
const RANDOM_BYTES: usize = 16;

/// The contents of an initial stack. Strings have no terminator.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct InitialStack {
    pub(crate) args: Vec<Vec<u8>>,
    pub(crate) env: Vec<Vec<u8>>,
    /// The entries of the auxiliary vector that are numbers, with their types.
    pub(crate) values: Vec<(u64, u64)>,
    /// The entries that point to bytes, with their types.
    pub(crate) strings: Vec<(u64, Vec<u8>)>,
}

impl InitialStack {
    /// Parses the `bytes` from `stack_pointer` to the top. Returns `None` if they are malformed.
    pub(crate) fn parse(stack_pointer: u64, bytes: &[u8]) -> Option<Self> {
        let mut reader = StackReader {
            stack_pointer,
            bytes,
            unread: bytes,
        };
        let _arg_count = reader.next_word()?;
        let mut stack = Self {
            args: reader.next_string_list()?,
            env: reader.next_string_list()?,
            ..Self::default()
        };

        loop {
            let kind = reader.next_word()?;
            let value = reader.next_word()?;
            match kind {
                AT_NULL => return Some(stack),
                AT_RANDOM => {
                    let random = reader.bytes_from(value)?.get(..RANDOM_BYTES)?;
                    stack.strings.push((kind, random.to_vec()));
                }
                AT_EXECFN | AT_PLATFORM => stack.strings.push((kind, reader.string_at(value)?)),
                _ => stack.values.push((kind, value)),
            }
        }
    }

    /// Returns a new stack pointer, and the bytes to write there, which end below `limit`.
    pub(crate) fn encode(&self, limit: u64) -> (u64, Vec<u8>) {
        let table_bytes = WORD_BYTES * self.word_count();
        let total_bytes = table_bytes + self.text_bytes();
        let stack_pointer = (limit - total_bytes as u64) & !(ALIGNMENT - 1);

        // The strings follow the table of words that point to them.
        let mut bytes = vec![0; table_bytes];
        let mut append_string = |string: &[u8]| {
            let address = stack_pointer + bytes.len() as u64;
            bytes.extend_from_slice(string);
            bytes.push(0);
            address
        };

        let mut words = vec![self.args.len() as u64];
        for list in [&self.args, &self.env] {
            for string in list {
                words.push(append_string(string));
            }
            words.push(0);
        }
        for (kind, value) in &self.values {
            words.extend([*kind, *value]);
        }
        for (kind, string) in &self.strings {
            words.extend([*kind, append_string(string)]);
        }
        words.extend([AT_NULL, 0]);
        debug_assert_eq!(words.len(), self.word_count());

        let (slots, _) = bytes.as_chunks_mut::<WORD_BYTES>();
        for (slot, word) in slots.iter_mut().zip(words) {
            *slot = word.to_le_bytes();
        }
        (stack_pointer, bytes)
    }

    /// Returns the number of words in `argc` and in the three lists, with their terminators.
    fn word_count(&self) -> usize {
        let argv = self.args.len() + 1;
        let envp = self.env.len() + 1;
        let auxv = 2 * (self.values.len() + self.strings.len() + 1);
        1 + argv + envp + auxv
    }

    /// Returns the size of all strings, with their terminators.
    fn text_bytes(&self) -> usize {
        let auxiliary = self.strings.iter().map(|(_, string)| string);
        self.args
            .iter()
            .chain(&self.env)
            .chain(auxiliary)
            .map(|string| string.len() + 1)
            .sum()
    }
}

/// Reads a copy of a stack word by word, and follows its pointers.
struct StackReader<'a> {
    /// The address of `bytes` in the tracee.
    stack_pointer: u64,
    bytes: &'a [u8],
    unread: &'a [u8],
}

impl StackReader<'_> {
    fn next_word(&mut self) -> Option<u64> {
        let (word, rest) = self.unread.split_first_chunk()?;
        self.unread = rest;
        Some(u64::from_le_bytes(*word))
    }

    /// Reads pointers to strings, up to a null pointer.
    fn next_string_list(&mut self) -> Option<Vec<Vec<u8>>> {
        let mut strings = Vec::new();
        loop {
            match self.next_word()? {
                0 => return Some(strings),
                address => strings.push(self.string_at(address)?),
            }
        }
    }

    fn bytes_from(&self, address: u64) -> Option<&[u8]> {
        let offset = address.checked_sub(self.stack_pointer)?;
        self.bytes.get(offset as usize..)
    }

    fn string_at(&self, address: u64) -> Option<Vec<u8>> {
        let bytes = self.bytes_from(address)?;
        let string = bytes.split(|byte| *byte == 0).next()?;
        Some(string.to_vec())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stack_survives_a_round_trip_at_a_fixed_address() {
        let stack = InitialStack {
            args: vec![b"node".into(), Vec::new()],
            env: vec![b"A=1".into()],
            values: vec![(libc::AT_UID, 7)],
            strings: vec![(AT_RANDOM, vec![0; 16]), (AT_EXECFN, b"/node".into())],
        };
        let (stack_pointer, bytes) = stack.encode(0x7_e000);
        assert_eq!(stack.encode(0x7_d120), (0x7_0000, bytes.clone()));
        assert_eq!(InitialStack::parse(stack_pointer, &bytes), Some(stack));
        assert_eq!(InitialStack::parse(stack_pointer, &bytes[..64]), None);
    }
}
