//! The directed links between all places. A link is made with its first message: of the million
//! that a thousand nodes have, few are used.

use std::collections::BTreeMap;

use workloads::random::{Seed, Stream};

use crate::plan::LinkEffect;

/// All links, each with a `T`. The link from `a` to `b` has the number `a * places + b`.
pub(super) struct Links<T> {
    seed: Seed,
    names: Vec<String>,
    made: Vec<Option<Box<(T, Stream)>>>,
    /// The active faults by their index in the plan, each with the links that it hits.
    faults: BTreeMap<usize, (LinkEffect, Vec<bool>)>,
}

impl<T: Default> Links<T> {
    pub(super) fn new(seed: Seed, names: Vec<String>) -> Self {
        Self {
            seed,
            made: (0..names.len() * names.len()).map(|_| None).collect(),
            names,
            faults: BTreeMap::new(),
        }
    }

    /// A link, and the random stream that belongs to it.
    pub(super) fn at(&mut self, link: usize) -> &mut (T, Stream) {
        self.made[link].get_or_insert_with(|| {
            let places = self.names.len();
            let (from, to) = (&self.names[link / places], &self.names[link % places]);
            Box::new((T::default(), self.seed.stream(&format!("link/{from}>{to}"))))
        })
    }

    /// The links that were used, by number.
    pub(super) fn used(&self) -> impl Iterator<Item = &T> {
        self.made.iter().flatten().map(|link| &link.0)
    }

    /// A fault begins on these links (from, to).
    pub(super) fn disturb(&mut self, fault: usize, links: &[(usize, usize)], effect: LinkEffect) {
        let mut is_hit = vec![false; self.made.len()];
        for (from, to) in links {
            is_hit[from * self.names.len() + to] = true;
        }
        self.faults.insert(fault, (effect, is_hit));
    }

    /// A fault ends.
    pub(super) fn heal(&mut self, fault: usize) {
        self.faults.remove(&fault);
    }

    /// What the active faults do to a link together. O(active faults).
    pub(super) fn effect(&self, link: usize) -> LinkEffect {
        let hitting = self.faults.values().filter(|(_, is_hit)| is_hit[link]);
        hitting.fold(LinkEffect::default(), |all, (effect, _)| all.and(*effect))
    }
}
