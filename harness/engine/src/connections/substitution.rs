//! Gives the servers other data than a task sends, in whatever protocol they share.
//!
//! Each word in the task's `randomize` is swapped with a random word of the same length, in both
//! directions. The task therefore reads back its own word only if the servers stored the other one.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use bytes::Bytes;
use hardware::socket::Side;
use workloads::Scenario;
use workloads::event::NodeEventKind;
use workloads::random::RandomStream;

use crate::context::Context;
use crate::plan::Plan;

/// The letters of replacements. Without vowels and hexadecimal digits, a replacement is unlikely to
/// occur in other data.
const LETTERS: &[u8] = b"gjkmqvwxz";

/// The words of all tasks.
#[derive(Default)]
pub(super) struct Substitutions {
    swaps_by_host: BTreeMap<usize, Vec<Swap>>,
}

/// A word and its replacement, in each encoding that is recognized.
struct Swap {
    text: WordPair,
    hex: WordPair,
    base64: WordPair,
    /// Whether the task has sent the word.
    is_sent: bool,
}

/// A word and its replacement in one encoding. They have the same length.
struct WordPair {
    word: String,
    replacement: String,
}

impl Swap {
    fn new(word: String, replacement: String) -> Self {
        Self {
            hex: WordPair {
                word: encode_hex(&word),
                replacement: encode_hex(&replacement),
            },
            base64: WordPair {
                word: STANDARD_NO_PAD.encode(&word),
                replacement: STANDARD_NO_PAD.encode(&replacement),
            },
            text: WordPair { word, replacement },
            is_sent: false,
        }
    }

    /// If `bytes` starts with the word or its replacement, returns the other in the same encoding.
    fn counterpart(&self, bytes: &[u8]) -> Option<&str> {
        for pair in [&self.text, &self.hex, &self.base64] {
            if bytes.starts_with(pair.word.as_bytes()) {
                return Some(&pair.replacement);
            }
            if bytes.starts_with(pair.replacement.as_bytes()) {
                return Some(&pair.word);
            }
        }
        None
    }

    /// Swaps the word and its replacement in `bytes`. Returns whether either occurred.
    fn apply(&self, bytes: &mut [u8]) -> bool {
        let mut offset = 0;
        let mut is_found = false;
        while offset < bytes.len() {
            let Some(counterpart) = self.counterpart(&bytes[offset..]) else {
                offset += 1;
                continue;
            };
            let end = offset + counterpart.len();
            bytes[offset..end].copy_from_slice(counterpart.as_bytes());
            offset = end;
            is_found = true;
        }
        is_found
    }
}

impl Substitutions {
    pub(super) fn new(plan: &Plan, scenario: &Scenario) -> Self {
        let mut random = plan.seed.stream("randomize");
        let mut swaps_by_host: BTreeMap<usize, Vec<Swap>> = BTreeMap::new();
        for process in &plan.layout.processes {
            let Some((table_index, _)) = &process.table else {
                continue;
            };
            for word in &scenario.processes[*table_index].randomize {
                let swap = Swap::new(word.clone(), random_word(word.len(), &mut random));
                swaps_by_host.entry(process.host).or_default().push(swap);
            }
        }
        Self { swaps_by_host }
    }

    /// Rewrites the bytes of one write on a connection that `host` has opened. The first time that
    /// the host sends a word, its replacement is recorded.
    pub(super) fn apply(
        &mut self,
        cx: &mut Context<'_>,
        host: usize,
        sender: Side,
        bytes: &Bytes,
    ) -> Bytes {
        let Some(swaps) = self.swaps_by_host.get_mut(&host) else {
            return bytes.clone();
        };

        let mut bytes = bytes.to_vec();
        for swap in swaps {
            let is_found = swap.apply(&mut bytes);
            if is_found && sender == Side::Client && !swap.is_sent {
                swap.is_sent = true;
                let event = NodeEventKind::Randomized {
                    word: swap.text.word.clone(),
                    replacement: swap.text.replacement.clone(),
                };
                cx.record_node_event(host, event);
            }
        }
        bytes.into()
    }
}

/// Samples a word of `length` letters.
fn random_word(length: usize, random: &mut RandomStream) -> String {
    let mut word = String::new();
    for _ in 0..length {
        let letter = random.choose(LETTERS).expect("there are letters");
        word.push(char::from(*letter));
    }
    word
}

/// Encodes a word in lowercase hexadecimal.
fn encode_hex(word: &str) -> String {
    word.bytes().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn swaps_each_encoding_in_both_directions() {
        let swap = Swap::new("beta".to_owned(), "zzzz".to_owned());
        let mut bytes = *b"v=beta&zzzz 62657461 YmV0YQ== bet";
        assert!(swap.apply(&mut bytes));
        assert_eq!(&bytes, b"v=zzzz&beta 7a7a7a7a enp6eg== bet");
        assert!(!swap.apply(&mut b"bet".to_owned()));
    }
}
