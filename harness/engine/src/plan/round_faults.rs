//! Draws the faults of each round.

use workloads::fault::{Fault, FaultAction, ProcessState};
use workloads::options::DEFAULT_NEMESIS_DELAY_MS;
use workloads::random::RandomStream;

use super::nemesis::ROLLING_DOWNTIME_NS;
use super::{Plan, PlannedFault, Round, RoundKind, power};
use crate::NS_PER_MS;

/// The highest probability with which a round adds each further kind of fault.
const MAX_FAULT_DENSITY: f64 = 0.4;
/// The longest delay that a fault adds to a message, unless `nemesis_delay` is set.
const MAX_DELAY_MS: f64 = 5000.0;
/// The ratio of that delay to the longest one in the fastest round.
const DELAY_RANGE: f64 = 50.0;
/// The range of the time in which the conflicts of a batch start, as a multiple of its latency.
const BATCH_HOPS: (f64, f64) = (1.0, 4.0);
/// The ratio of the highest latency of a slow link to the lowest.
const SLOW_LINK_RANGE: f64 = 15.0;
/// The range of the time from a request to a fault that is aimed at it.
const REACTIONS_NS: (f64, f64) = (2e4, 2e7);
/// The time for which an instant restart keeps a node down. Most messages in flight outlast it.
/// No real process returns sooner, so a program may count on a new millisecond.
const INSTANT_DOWNTIME_NS: u64 = 2 * NS_PER_MS;
/// The range of the number of instant restarts that replace one longer outage.
const INSTANT_RESTARTS: (u64, u64) = (2, 3);

impl Plan {
    /// Draws the faults of all rounds.
    pub(super) fn draw_round_faults(&self, round_kind: RoundKind) -> Vec<PlannedFault> {
        let mut kinds = self.options.nemesis.clone();
        kinds.sort_unstable();
        kinds.dedup();
        self.seed.stream("round/turns").shuffle(&mut kinds);

        let draw = |index| match round_kind {
            RoundKind::Ending => self.draw_ending_faults(index, &kinds),
            RoundKind::Batch => self.draw_batch_faults(index, &kinds),
        };
        (0..self.rounds.len()).flat_map(draw).collect()
    }

    /// Draws a fault that drops messages and one of another kind, which last until the end of the
    /// round at `index`. Adds a random subset of the remaining `kinds`.
    fn draw_ending_faults(&self, index: usize, kinds: &[Fault]) -> Vec<PlannedFault> {
        let (dropping, others): (Vec<Fault>, Vec<Fault>) =
            kinds.iter().partition(|kind| kind.only_drops_messages());
        let round = &self.rounds[index];
        let seed = round.seed(self.seed);
        let density = MAX_FAULT_DENSITY * seed.stream("faults").next_f64();

        let mut faults = Vec::new();
        for &kind in kinds {
            let random = &mut seed.stream(&format!("faults/{kind}"));
            let must_last =
                self.has_turn(kind, &dropping, index) || self.has_turn(kind, &others, index);
            if !must_last && !random.random_bool(density) {
                continue;
            }
            if is_crash(kind) && random.random_ratio(1, 3) {
                faults.extend(self.draw_instant_restarts(round, kind, round.length_ns, random));
            } else {
                let fault = self.draw_round_fault(round, kind, must_last, random);
                faults.push(self.aim_at_request(round, fault, random));
            }
        }
        faults
    }

    /// Draws the faults of the batch at `index`. Those that decide about each message give every
    /// conflict a chance of its own, so most batches have them throughout. The others take turns.
    fn draw_batch_faults(&self, index: usize, kinds: &[Fault]) -> Vec<PlannedFault> {
        let (per_message, others): (Vec<Fault>, Vec<Fault>) = kinds.iter().partition(|kind| {
            matches!(
                kind,
                Fault::Loss | Fault::Duplicate | Fault::Reorder | Fault::Delay
            )
        });
        let round = &self.rounds[index];
        let seed = round.seed(self.seed);
        let random = &mut seed.stream("faults");
        let span_ns = round.conflicts.map_or(0, |conflicts| conflicts.span_ns);
        let latency_ms = span_ns as f64 / 1e6 / random.log_uniform(BATCH_HOPS.0, BATCH_HOPS.1);
        let max_ms = self.options.nemesis_delay.unwrap_or(MAX_DELAY_MS);
        let latency_ms = latency_ms.min(max_ms).ceil() as u64;
        let busy_ns = round
            .length_ns
            .min(span_ns + 3 * latency_ms * NS_PER_MS / 2);

        let has_turn = |kind| self.has_turn(kind, &others, index);
        let restarts_at_once =
            kinds.iter().any(|&kind| is_crash(kind) && has_turn(kind)) && random.random_ratio(3, 4);

        let mut faults = Vec::new();
        for &kind in kinds {
            let random = &mut seed.stream(&format!("faults/{kind}"));
            let is_drawn = match kind {
                _ if others.contains(&kind) => has_turn(kind),
                _ if self.rounds.len() < kinds.len() => true,
                // A restart costs much, so nothing should end the conflicts before it.
                Fault::Loss => !restarts_at_once && random.random_ratio(1, 2),
                Fault::Delay if kinds.contains(&Fault::Reorder) => {
                    !restarts_at_once && random.random_ratio(1, 2)
                }
                Fault::Delay | Fault::Reorder => restarts_at_once || random.random_ratio(3, 4),
                _ => random.random_ratio(1, 2),
            };
            if !is_drawn {
                continue;
            }

            if kind == Fault::Delay && !restarts_at_once && random.random_ratio(2, 3) {
                faults.push(self.draw_slow_link(round, random));
            }
            if per_message.contains(&kind) {
                faults.push(self.draw_network(round, kind, latency_ms, random));
            } else if is_crash(kind) && restarts_at_once {
                faults.extend(self.draw_instant_restarts(round, kind, busy_ns, random));
            } else {
                let fault = self.draw_round_fault(round, kind, false, random);
                faults.push(self.aim_at_request(round, fault, random));
            }
        }
        faults
    }

    /// Draws a fault on links that lasts for a whole batch, and delays by up to `latency_ms`.
    fn draw_network(
        &self,
        round: &Round,
        kind: Fault,
        latency_ms: u64,
        random: &mut RandomStream,
    ) -> PlannedFault {
        let mut fault = self.sample_fault(kind, random);
        match &mut fault.action {
            FaultAction::Links { effect, .. } if kind == Fault::Reorder => {
                effect.reorder_percent = random.between(60, 100);
                effect.reorder_ms = latency_ms;
            }
            FaultAction::Links { effect, .. } if kind == Fault::Delay => {
                effect.delay_ms = latency_ms;
            }
            _ => {}
        }
        PlannedFault {
            round: round.number,
            end_ns: round.length_ns,
            ..fault
        }
    }

    /// Draws a link whose latency may be beyond the timeouts of a program. Its receiver then acts
    /// on old news, while the other nodes go on.
    fn draw_slow_link(&self, round: &Round, random: &mut RandomStream) -> PlannedFault {
        let longest_ms = 1000.0 * self.options.time_limit;
        let max_ms = longest_ms.min(self.options.nemesis_delay.unwrap_or(MAX_DELAY_MS));
        let latency_ms = random.log_uniform(max_ms / SLOW_LINK_RANGE, max_ms).ceil() as u64;

        let mut fault = self.draw_network(round, Fault::Delay, latency_ms, random);
        if let FaultAction::Links { links, .. } = &mut fault.action {
            random.shuffle(links);
            links.truncate(1);
        }
        fault
    }

    /// Draws a few crashes within the first `busy_ns` of a round, mostly of a node without
    /// requests. The nodes return at once, so messages from before a crash still arrive.
    fn draw_instant_restarts(
        &self,
        round: &Round,
        kind: Fault,
        busy_ns: u64,
        random: &mut RandomStream,
    ) -> Vec<PlannedFault> {
        let count = random.between(INSTANT_RESTARTS.0, INSTANT_RESTARTS.1);
        let downtime_ns = INSTANT_DOWNTIME_NS.min(round.length_ns);
        let slice_ns = busy_ns.min(round.length_ns - downtime_ns) / count;

        let mut faults = Vec::new();
        for index in 0..count {
            let begin_ns = index * slice_ns + random.between(0, slice_ns);
            let mut fault = self.sample_fault(kind, random);
            if let Some(&quiet) = random.choose(&round.quiet_nodes)
                && let FaultAction::Nodes { nodes, .. } = &mut fault.action
                && (nodes.len() == 1 || random.random_ratio(1, 2))
            {
                *nodes = vec![quiet];
            }
            faults.push(PlannedFault {
                round: round.number,
                begin_ns,
                end_ns: begin_ns + downtime_ns,
                ..fault
            });
        }
        faults
    }

    /// Lets most pauses and kills in a round with conflicts hit a node that has just got a request.
    /// A random time would seldom fall between two steps of its work.
    fn aim_at_request(
        &self,
        round: &Round,
        mut fault: PlannedFault,
        random: &mut RandomStream,
    ) -> PlannedFault {
        if !matches!(fault.fault, Fault::Pause | Fault::Kill) || random.random_ratio(1, 4) {
            return fault;
        }

        let mut requests = Vec::new();
        let agendas = self.agendas(round).unwrap_or_default();
        for (client, turns) in self.layout.clients.iter().zip(&agendas) {
            requests.extend(turns.iter().map(|turn| (client.nodes[0], turn.at_ns)));
        }

        let reaction_ns = random.log_uniform(REACTIONS_NS.0, REACTIONS_NS.1) as u64;
        if let Some(&(node, at_ns)) = random.choose(&requests)
            && let FaultAction::Nodes { nodes, .. } = &mut fault.action
            && at_ns + reaction_ns < fault.end_ns
        {
            *nodes = vec![node];
            fault.begin_ns = at_ns + reaction_ns;
        }
        fault
    }

    /// Returns whether the round at `index` is the turn of `kind` among `kinds`. Every kind has a
    /// turn, even if there are fewer rounds.
    fn has_turn(&self, kind: Fault, kinds: &[Fault], index: usize) -> bool {
        let period = kinds.len().min(self.rounds.len());
        let position = kinds.iter().position(|&other| other == kind);
        position.is_some_and(|position| position % period == index % period)
    }

    fn draw_round_fault(
        &self,
        round: &Round,
        kind: Fault,
        must_last: bool,
        random: &mut RandomStream,
    ) -> PlannedFault {
        let begin_ns = if random.random_ratio(1, 2) {
            0
        } else {
            random.below(round.length_ns / 2)
        };
        let end_ns = if kind.is_rolling() {
            round.length_ns.min(begin_ns + ROLLING_DOWNTIME_NS as u64)
        } else if must_last || random.random_ratio(1, 2) {
            round.length_ns
        } else {
            random.between(begin_ns + 1, round.length_ns)
        };

        let max_delay_ms = self.options.nemesis_delay.unwrap_or(MAX_DELAY_MS);
        let delay_ms = random.log_uniform(max_delay_ms / DELAY_RANGE, max_delay_ms);
        let mut fault = self.sample_scaled_fault(kind, delay_ms / DEFAULT_NEMESIS_DELAY_MS, random);
        self.sharpen(&mut fault, random);

        let fault = PlannedFault {
            round: round.number,
            begin_ns,
            end_ns,
            ..fault
        };
        power::aim_at_sync(fault, random)
    }

    /// Makes a fault on links harsher than those of a long run, which must leave room for progress.
    fn sharpen(&self, fault: &mut PlannedFault, random: &mut RandomStream) {
        let FaultAction::Links { links, effect } = &mut fault.action else {
            return;
        };
        match fault.fault {
            Fault::Loss => effect.loss_percent = random.between(10, 90) as f64,
            // Other nodes can route around a single link, but not around a deaf or mute node.
            Fault::Oneway if random.random_ratio(2, 3) => {
                let (node, _) = links[0];
                let is_mute = random.random_ratio(1, 2);
                *links = self.links_of(&[node]);
                links.retain(|&(from, _)| (from == node) == is_mute);
            }
            _ => {}
        }
    }
}

fn is_crash(kind: Fault) -> bool {
    kind.definition().process_state == ProcessState::Down && kind.repeats()
}
