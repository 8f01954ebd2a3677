//! A program's initial stack: arguments, environment and the ELF auxiliary vector.
//!
//! The kernel's stack has real paths, whose lengths shift the address of everything below them. The
//! tracer therefore builds another one at a fixed address. See the System V ABI, section 3.4.1.

use libc::{AT_EXECFN, AT_NULL, AT_PLATFORM, AT_RANDOM};

/// The alignment of the new stack. The kernel maps twice as much below its own in advance.
const ALIGNMENT: u64 = 64 << 10;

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
        let mut words = bytes
            .as_chunks()
            .0
            .iter()
            .map(|it| u64::from_le_bytes(*it))
            .skip(1);
        let from = |address: u64| bytes.get(address.checked_sub(stack_pointer)? as usize..);
        let string = |address| Some(from(address)?.split(|it| *it == 0).next()?.to_vec());
        let mut list = || {
            words
                .by_ref()
                .take_while(|it| *it != 0)
                .map(string)
                .collect::<Option<_>>()
        };
        let mut stack = Self {
            args: list()?,
            env: list()?,
            ..Self::default()
        };
        loop {
            match (words.next()?, words.next()?) {
                (AT_NULL, _) => return Some(stack),
                (AT_RANDOM, at) => stack
                    .strings
                    .push((AT_RANDOM, from(at)?.get(..16)?.to_vec())),
                (kind @ (AT_EXECFN | AT_PLATFORM), at) => stack.strings.push((kind, string(at)?)),
                entry => stack.values.push(entry),
            }
        }
    }

    /// Returns a new stack pointer, and the bytes to write there, which end below `limit`.
    pub(crate) fn encode(&self, limit: u64) -> (u64, Vec<u8>) {
        let all = || {
            self.args
                .iter()
                .chain(&self.env)
                .chain(self.strings.iter().map(|it| &it.1))
        };
        let text = Vec::from_iter(all().flat_map(|it| it.iter().copied().chain([0])));
        let word_count = all().count() + self.strings.len() + 2 * self.values.len() + 5;
        let stack_pointer = (limit - (8 * word_count + text.len()) as u64) & !(ALIGNMENT - 1);
        let mut pointers = all().scan(stack_pointer + 8 * word_count as u64, |at, string| {
            Some(std::mem::replace(at, *at + string.len() as u64 + 1))
        });
        let mut words = vec![self.args.len() as u64];
        for list in [&self.args, &self.env] {
            words.extend(pointers.by_ref().take(list.len()).chain([0]));
        }
        let strings = self.strings.iter().map(|it| it.0).zip(pointers);
        let auxv = self
            .values
            .iter()
            .copied()
            .chain(strings)
            .chain([(AT_NULL, 0)]);
        words.extend(auxv.flat_map(<[u64; 2]>::from));
        debug_assert_eq!(words.len(), word_count);
        (
            stack_pointer,
            words
                .into_iter()
                .flat_map(u64::to_le_bytes)
                .chain(text)
                .collect(),
        )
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
