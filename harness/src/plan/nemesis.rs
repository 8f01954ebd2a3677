//! The fault schedule of the nemesis: windows of each requested kind, drawn from its own stream.

use serde::{Deserialize, Serialize};
use workloads::RunOptions;
use workloads::options::Fault;
use workloads::random::{Seed, Stream};

use super::names::{arrows, node_names};
use super::partition;
use super::skew::ClockChange;

/// One fault with its window, in nanoseconds since operations began.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PlannedFault {
    /// When it begins.
    pub begin_ns: u64,
    /// When it is healed.
    pub end_ns: u64,
    /// Kind of the fault.
    pub fault: Fault,
    /// Description for reports.
    pub what: String,
    /// What it does.
    pub action: FaultAction,
}

/// What a fault does during its window.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum FaultAction {
    /// Disturbs messages on these directed links (from, to).
    #[serde(rename = "links")]
    Links {
        /// The links, as pairs of node indexes.
        links: Vec<(usize, usize)>,
        /// Effect on their messages.
        effect: LinkEffect,
    },
    /// Kills these nodes, and restarts them at the end.
    #[serde(rename = "kill")]
    Kill(Vec<usize>),
    /// Pauses these nodes, and resumes them at the end.
    #[serde(rename = "pause")]
    Pause(Vec<usize>),
    /// Skews the clocks of these nodes, and corrects them at the end.
    #[serde(rename = "skew")]
    Skew {
        /// The nodes.
        nodes: Vec<usize>,
        /// The skew of their clocks.
        change: ClockChange,
    },
}

impl FaultAction {
    /// The affected nodes, ascending.
    #[must_use]
    pub fn nodes(&self) -> Vec<usize> {
        let mut nodes: Vec<usize> = match self {
            Self::Links { links, .. } => links.iter().flat_map(|(a, b)| [*a, *b]).collect(),
            Self::Kill(nodes) | Self::Pause(nodes) | Self::Skew { nodes, .. } => nodes.clone(),
        };
        nodes.sort_unstable();
        nodes.dedup();
        nodes
    }
}

/// Effect of a link on its messages. Probabilities are whole percentages so that plans stay exact.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkEffect {
    /// All messages are lost.
    pub cut: bool,
    /// Percentage of messages that are lost.
    pub loss_percent: u64,
    /// Percentage of messages that are duplicated.
    pub duplicate_percent: u64,
    /// Percentage of messages that are held back by up to `reorder_ms`.
    pub reorder_percent: u64,
    /// Maximum time for which messages are held back, in milliseconds.
    pub reorder_ms: u64,
    /// Latency added to all messages, in milliseconds.
    pub delay_ms: u64,
}

impl LinkEffect {
    /// Combines two simultaneous faults on one link: the stronger of each effect.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        Self {
            cut: self.cut || other.cut,
            loss_percent: self.loss_percent.max(other.loss_percent),
            duplicate_percent: self.duplicate_percent.max(other.duplicate_percent),
            reorder_percent: self.reorder_percent.max(other.reorder_percent),
            reorder_ms: self.reorder_ms.max(other.reorder_ms),
            delay_ms: self.delay_ms.max(other.delay_ms),
        }
    }
}

const SECOND_NS: f64 = 1e9;

/// Draws the windows of all kinds, ordered by beginning.
///
/// The mean length of a window and of the gaps between windows is the nemesis interval, but at most
/// a quarter of the run, so that every kind acts at least once and has time to take effect and to
/// be healed. All windows end with the run's main phase at the latest.
pub(super) fn schedule(seed: Seed, options: &RunOptions) -> Vec<PlannedFault> {
    let end_ns = options.time_limit * SECOND_NS;
    let mean_ns = (options.nemesis_interval * SECOND_NS).min(end_ns / 4.0);
    let mut kinds = options.nemesis.clone();
    kinds.sort_unstable();
    kinds.dedup();
    let mut all = Vec::new();
    for fault in kinds {
        let mut random = seed.stream(&format!("faults/{fault}"));
        // Many writes and reads on both sides of one long cut give a side channel away.
        let is_once = fault == Fault::Isolate;
        let mut at_ns = if is_once {
            end_ns / 4.0
        } else {
            random.unit() * mean_ns
        };
        while at_ns < end_ns * if is_once { 0.5 } else { 0.95 } {
            let length_ns = if is_once {
                end_ns / 2.0
            } else {
                (0.5 + random.unit()) * mean_ns
            };
            let until_ns = (at_ns + length_ns).min(end_ns);
            let (what, action) = draw(fault, options.node_count, &mut random);
            all.push(PlannedFault {
                begin_ns: at_ns as u64,
                end_ns: until_ns as u64,
                fault,
                what,
                action,
            });
            at_ns = until_ns + (0.5 + random.unit()) * mean_ns;
        }
    }
    all.sort_by_key(|f| (f.begin_ns, f.fault));
    all
}

fn draw(fault: Fault, nodes: usize, random: &mut Stream) -> (String, FaultAction) {
    match fault {
        Fault::Partition | Fault::Isolate => {
            let drawn = match fault {
                Fault::Isolate => partition::isolate(nodes, random),
                _ => partition::draw(nodes, random),
            };
            let effect = LinkEffect {
                cut: true,
                ..LinkEffect::default()
            };
            (
                drawn.name,
                FaultAction::Links {
                    links: drawn.cut,
                    effect,
                },
            )
        }
        Fault::Oneway => {
            let links = one_way_links(nodes, random);
            let effect = LinkEffect {
                cut: true,
                ..LinkEffect::default()
            };
            (
                format!("nothing passes {}", arrows(&links)),
                FaultAction::Links { links, effect },
            )
        }
        Fault::Loss => {
            let percent = random.between(10, 50);
            on_all_links(nodes, format!("{percent}% of messages lost"), |e| {
                e.loss_percent = percent;
            })
        }
        Fault::Duplicate => {
            let percent = random.between(20, 60);
            let what = format!("{percent}% of messages arrive twice");
            on_all_links(nodes, what, |e| e.duplicate_percent = percent)
        }
        Fault::Reorder => {
            let (percent, ms) = (random.between(20, 60), random.between(20, 200));
            let what = format!("{percent}% of messages held back by up to {ms} ms");
            on_all_links(nodes, what, |e| {
                (e.reorder_percent, e.reorder_ms) = (percent, ms);
            })
        }
        Fault::Delay => slower_links(nodes, random),
        Fault::Kill => {
            let victims = victims(nodes, random);
            (node_names(&victims), FaultAction::Kill(victims))
        }
        Fault::Pause => {
            let victims = victims(nodes, random);
            (node_names(&victims), FaultAction::Pause(victims))
        }
        Fault::Skew => {
            let (nodes, change) = (victims(nodes, random), ClockChange::draw(random));
            let what = change.describe(&nodes);
            (what, FaultAction::Skew { nodes, change })
        }
    }
}

fn on_all_links(
    nodes: usize,
    what: String,
    set: impl FnOnce(&mut LinkEffect),
) -> (String, FaultAction) {
    let mut effect = LinkEffect::default();
    set(&mut effect);
    (
        what,
        FaultAction::Links {
            links: all_links(nodes),
            effect,
        },
    )
}

/// Delays messages on half of all links.
fn slower_links(nodes: usize, random: &mut Stream) -> (String, FaultAction) {
    let ms = random.between(50, 500);
    let mut links = all_links(nodes);
    random.shuffle(&mut links);
    links.truncate(links.len().div_ceil(2));
    links.sort_unstable();
    let effect = LinkEffect {
        delay_ms: ms,
        ..LinkEffect::default()
    };
    let what = format!("{} links slower by {ms} ms", links.len());
    (what, FaultAction::Links { links, effect })
}

fn all_links(nodes: usize) -> Vec<(usize, usize)> {
    (0..nodes)
        .flat_map(|a| (0..nodes).filter(move |b| *b != a).map(move |b| (a, b)))
        .collect()
}

/// Directed links to cut: one direction of at most half of the pairs of nodes.
fn one_way_links(nodes: usize, random: &mut Stream) -> Vec<(usize, usize)> {
    let mut pairs: Vec<(usize, usize)> = (0..nodes)
        .flat_map(|a| (a + 1..nodes).map(move |b| (a, b)))
        .collect();
    random.shuffle(&mut pairs);
    let count = random.between(1, (pairs.len() as u64 / 2).max(1)) as usize;
    let mut links: Vec<(usize, usize)> = pairs[..count]
        .iter()
        .map(|&(a, b)| if random.chance(1, 2) { (a, b) } else { (b, a) })
        .collect();
    links.sort_unstable();
    links
}

/// One node, or up to a minority of them.
fn victims(nodes: usize, random: &mut Stream) -> Vec<usize> {
    let max = (nodes.saturating_sub(1) / 2).max(1) as u64;
    let mut order: Vec<usize> = (0..nodes).collect();
    random.shuffle(&mut order);
    order.truncate(random.between(1, max) as usize);
    order.sort_unstable();
    order
}

#[cfg(test)]
mod tests {
    use super::*;

    const KINDS: [Fault; 10] = [
        Fault::Isolate,
        Fault::Partition,
        Fault::Oneway,
        Fault::Loss,
        Fault::Duplicate,
        Fault::Reorder,
        Fault::Delay,
        Fault::Kill,
        Fault::Pause,
        Fault::Skew,
    ];

    #[test]
    fn every_kind_acts_in_every_run_however_short_and_is_healed_by_its_end() {
        for seed in 0..50 {
            for time_limit in [0.5, 3.0, 60.0] {
                let options = RunOptions {
                    nemesis: KINDS.to_vec(),
                    time_limit,
                    ..RunOptions::default()
                };
                let faults = schedule(Seed(seed), &options);
                for kind in KINDS {
                    assert!(
                        faults.iter().any(|f| f.fault == kind),
                        "{kind} {time_limit}"
                    );
                }
                let end_ns = (time_limit * SECOND_NS) as u64;
                assert!(
                    faults
                        .iter()
                        .all(|f| f.begin_ns < f.end_ns && f.end_ns <= end_ns)
                );
                assert!(faults.iter().all(|f| !f.action.nodes().is_empty()));
            }
        }
    }

    #[test]
    fn one_more_kind_moves_nothing_of_the_others() {
        let with = |nemesis: &[Fault]| {
            let options = RunOptions {
                nemesis: nemesis.to_vec(),
                ..RunOptions::default()
            };
            let mut faults = schedule(Seed(9), &options);
            faults.retain(|f| f.fault == Fault::Partition);
            faults
        };
        assert_eq!(
            with(&[Fault::Partition]),
            with(&[Fault::Kill, Fault::Partition])
        );
    }

    #[test]
    fn one_way_cuts_leave_the_way_back_open() {
        for seed in 0..100 {
            let links = one_way_links(5, &mut Seed(seed).stream("test"));
            assert!(!links.is_empty());
            assert!(links.iter().all(|(a, b)| !links.contains(&(*b, *a))));
        }
    }

    #[test]
    fn never_more_than_a_minority_is_killed_at_once() {
        for seed in 0..100 {
            let killed = victims(5, &mut Seed(seed).stream("test"));
            assert!((1..=2).contains(&killed.len()));
        }
    }
}
