//! Translates the switches of exploration, and the place of a busy loop, into source lines.
//!
//! Debugging information is a complex format that the program controls, so `addr2line` reads it, in
//! a sandbox.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;

use results::document::{ThreadKind, ThreadSwitch};
use vtime::{Actor, Switch, SwitchPoint};

use super::backend::VirtualBackend;
use crate::os::tool;
use crate::program::diagnose::{find_own_line, parse_source_lines};

const MAX_EXECUTABLES: usize = 4;
const MAX_ADDRESSES: usize = 2_000;

/// The source line of each address, for each executable.
type SourceLines<'a> = BTreeMap<&'a Path, BTreeMap<u64, String>>;

impl VirtualBackend<'_> {
    /// Returns the switches of the run so far.
    pub(super) fn describe_switches(&self) -> Vec<ThreadSwitch> {
        let switches = self.world.switches();
        let lines = self.find_source_lines(&switches);

        let mut descriptions = Vec::new();
        for switch in &switches {
            let mut meanwhile = Vec::new();
            for (_, points) in &switch.overtakers {
                let mut places: Vec<_> = points
                    .iter()
                    .map(|point| describe_point(point, &lines))
                    .collect();
                places.dedup();
                meanwhile.push(places);
            }
            descriptions.push(ThreadSwitch {
                id: switch.id,
                node: self.layout.ids[switch.node].clone(),
                time: switch.time_ns,
                duration: switch.stall_ns,
                kind: match switch.thread {
                    Actor::Thread(_) => ThreadKind::Thread,
                    Actor::Goroutine(_) => ThreadKind::Goroutine,
                },
                place: describe_point(&switch.point, &lines),
                meanwhile,
            });
        }
        descriptions
    }

    /// Describes the loop in which a node has spent a notable time on reading the clock.
    pub(super) fn describe_clock_loop(&self) -> Option<String> {
        let (node, found) = self.world.clock_loop()?;
        let lines = match &found.go_lines {
            Some(lines) => lines.join("\n"),
            None => self
                .run_addr2line(node, &found.executable, &found.calls)
                .unwrap_or_default(),
        };
        let line = find_own_line(&lines);
        Some(format!(
            "{} spent {:.1} of {:.1} s in a loop{} that only reads the clock. Virtual time cannot \
             skip such a loop, so a short sleep in it would make runs much faster",
            self.layout.ids[node],
            found.spent_ns as f64 / 1e9,
            self.world.now_ns() as f64 / 1e9,
            line.map_or(String::new(), |line| format!(" at {line}")),
        ))
    }

    fn find_source_lines<'a>(&self, switches: &'a [Switch]) -> SourceLines<'a> {
        let mut wanted: BTreeMap<&Path, (usize, BTreeSet<u64>)> = BTreeMap::new();
        for switch in switches {
            let others = switch.overtakers.iter().flat_map(|(_, points)| points);
            for point in others.chain([&switch.point]) {
                if let SwitchPoint::Instruction(path, address) = point {
                    let (_, addresses) =
                        wanted.entry(path).or_insert((switch.node, BTreeSet::new()));
                    addresses.insert(*address);
                }
            }
        }

        let mut lines = SourceLines::new();
        for (path, (node, addresses)) in wanted.into_iter().take(MAX_EXECUTABLES) {
            // Without the tool, the report shows the addresses.
            let output = self
                .run_addr2line(node, path, &Vec::from_iter(addresses))
                .unwrap_or_default();
            lines.insert(path, parse_source_lines(&output));
        }
        lines
    }

    fn run_addr2line(&self, node: usize, path: &Path, addresses: &[u64]) -> io::Result<String> {
        let mut command = tool::command("addr2line");
        command.args(["-a", "-i", "-e"]).arg(path);
        for address in addresses.iter().take(MAX_ADDRESSES) {
            command.arg(format!("{address:#x}"));
        }
        self.confine_tool(node, &mut command)?;
        tool::read_output(command)
    }
}

fn describe_point(point: &SwitchPoint, lines: &SourceLines<'_>) -> String {
    match point {
        SwitchPoint::Start => "its start".to_owned(),
        SwitchPoint::Syscall(name) => format!("the system call {name}"),
        SwitchPoint::Line(line) => line.to_string(),
        SwitchPoint::Instruction(path, address) => {
            match lines.get(&**path).and_then(|known| known.get(address)) {
                Some(line) => line.clone(),
                None => format!("address {address:#x}"),
            }
        }
    }
}
