//! Gives the servers other data than a task sends, in whatever protocol they share.
//!
//! Each word in the task's `randomize` is swapped with a random word of the same length, in both
//! directions. The task therefore reads back its own word only if the servers stored the other one.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use vtime::Side;
use workloads::Scenario;
use workloads::event::NodeEventKind;

use crate::engine::context::Context;
use crate::plan::Plan;

/// The words of each task, by the index of its host.
#[derive(Default)]
pub(super) struct Substitutions(BTreeMap<usize, Vec<Swap>>);

struct Swap {
    /// The word and its replacement: as text, in hexadecimal and in Base64.
    encodings: [[String; 2]; 3],
    is_sent: bool,
}

impl Swap {
    fn new(pair: [String; 2]) -> Self {
        let hex = |word: &String| word.bytes().map(|it| format!("{it:02x}")).collect();
        let base64 = pair.each_ref().map(|word| STANDARD_NO_PAD.encode(word));
        let hex = pair.each_ref().map(hex);
        Self {
            encodings: [pair, hex, base64],
            is_sent: false,
        }
    }

    /// Swaps the word and its replacement in `bytes`. Returns whether either occurred.
    fn apply(&self, bytes: &mut [u8]) -> bool {
        let (mut at, mut is_found) = (0, false);
        while at < bytes.len() {
            let mut pairs = self.encodings.iter().flat_map(|[a, b]| [(a, b), (b, a)]);
            let Some((_, new)) = pairs.find(|it| bytes[at..].starts_with(it.0.as_bytes())) else {
                at += 1;
                continue;
            };
            bytes[at..at + new.len()].copy_from_slice(new.as_bytes());
            (at, is_found) = (at + new.len(), true);
        }
        is_found
    }
}

impl Substitutions {
    pub(super) fn new(plan: &Plan, scenario: &Scenario) -> Self {
        // Without vowels and hexadecimal digits, a replacement is unlikely to occur in other data.
        const LETTERS: &[u8] = b"gjkmqvwxz";
        let (mut all, mut random) = (Self::default(), plan.seed.stream("randomize"));
        for process in &plan.layout.processes {
            for word in process
                .table
                .iter()
                .flat_map(|it| &scenario.processes[it.0].randomize)
            {
                let letters = word.bytes().filter_map(|_| random.choose(LETTERS));
                let swap = Swap::new([word.clone(), letters.copied().map(char::from).collect()]);
                all.0.entry(process.host).or_default().push(swap);
            }
        }
        all
    }

    /// Rewrites the bytes of one write on a connection that `host` has opened. The first time that
    /// the host sends a word, its replacement is recorded. Returns `None` if it has no words.
    pub(super) fn apply(
        &mut self,
        cx: &mut Context<'_>,
        host: usize,
        sender: Side,
        bytes: &[u8],
    ) -> Option<Vec<u8>> {
        let (swaps, mut bytes) = (self.0.get_mut(&host)?, bytes.to_vec());
        for swap in swaps {
            if swap.apply(&mut bytes)
                && sender == Side::Client
                && !std::mem::replace(&mut swap.is_sent, true)
            {
                let [word, replacement] = swap.encodings[0].clone();
                cx.record_node_event(host, NodeEventKind::Randomized { word, replacement });
            }
        }
        Some(bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn swaps_each_encoding_in_both_directions() {
        let swap = Swap::new(["beta", "zzzz"].map(String::from));
        let mut bytes = *b"v=beta&zzzz 62657461 YmV0YQ== bet";
        assert!(swap.apply(&mut bytes));
        assert_eq!(&bytes, b"v=zzzz&beta 7a7a7a7a enp6eg== bet");
        assert!(!swap.apply(&mut b"bet".to_owned()));
    }
}
