//! The table of directed links between endpoints (nodes and services). Links are created on first
//! use, because 1,000 nodes have a million links and use few of them.

use std::collections::BTreeMap;

use workloads::fault::LinkEffect;
use workloads::random::{RandomStream, Seed};

/// All directed links, each with a state `T`. The link from `a` to `b` has the index `a * n + b`,
/// where `n` is the number of endpoints.
pub(crate) struct LinkTable<T> {
    seed: Seed,
    names: Vec<String>,
    links: BTreeMap<usize, Box<LinkEntry<T>>>,
    /// The active faults, by plan index.
    faults: BTreeMap<usize, ActiveFault>,
}

/// A link that has been used.
pub(super) struct LinkEntry<T> {
    pub(super) state: T,
    pub(super) random: RandomStream,
}

/// A fault that currently applies to some links.
struct ActiveFault {
    effect: LinkEffect,
    /// Whether the fault applies, by link index.
    is_affected: Vec<bool>,
}

fn link_stream(seed: Seed, names: &[String], link: usize) -> RandomStream {
    let from = &names[link / names.len()];
    let to = &names[link % names.len()];
    seed.stream(&format!("link/{from}>{to}"))
}

impl<T: Default> LinkTable<T> {
    pub(super) fn new(seed: Seed, names: Vec<String>) -> Self {
        Self {
            seed,
            links: BTreeMap::new(),
            names,
            faults: BTreeMap::new(),
        }
    }

    /// Restarts the random streams of all links, unless they already have this seed.
    pub(super) fn reseed(&mut self, seed: Seed) {
        if seed == self.seed {
            return;
        }
        self.seed = seed;
        for (&link, entry) in &mut self.links {
            entry.random = link_stream(seed, &self.names, link);
        }
    }

    /// Returns a link's state and random stream, creating them on first use.
    pub(super) fn get_or_init(&mut self, link: usize) -> &mut LinkEntry<T> {
        self.links.entry(link).or_insert_with(|| {
            Box::new(LinkEntry {
                state: T::default(),
                random: link_stream(self.seed, &self.names, link),
            })
        })
    }

    /// Iterates over the links that have been used, in index order.
    pub(super) fn iter(&self) -> impl Iterator<Item = &T> {
        self.links.values().map(|link| &link.state)
    }

    /// Activates a fault on `links`, given as `(from, to)` pairs.
    pub(crate) fn add_fault(&mut self, fault: usize, links: &[(usize, usize)], effect: LinkEffect) {
        let mut is_affected = vec![false; self.names.len().pow(2)];
        for (from, to) in links {
            is_affected[from * self.names.len() + to] = true;
        }

        self.faults.insert(
            fault,
            ActiveFault {
                effect,
                is_affected,
            },
        );
    }

    /// Deactivates the fault with this plan index.
    pub(crate) fn remove_fault(&mut self, fault: usize) {
        self.faults.remove(&fault);
    }

    /// Returns the combined effect of the active faults on a link, in O(active faults).
    pub(super) fn effect(&self, link: usize) -> LinkEffect {
        let mut effect = LinkEffect::default();
        for fault in self.faults.values() {
            if fault.is_affected[link] {
                effect = effect.combine(fault.effect);
            }
        }
        effect
    }
}
