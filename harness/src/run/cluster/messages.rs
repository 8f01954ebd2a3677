//! Descriptions of startup failures, exits and faults.

use checker::report::AnomalyKind;
use workloads::scenario::{FailureMode, LinkFault, ScenarioFault, Signal};

use super::build::format_output_tail;
use super::listeners::{first_closed_port, listen_addrs, listen_hint};
use super::members::{Member, MemberState};
use crate::supervisor::ExitStatus;

/// Returns the kind of anomaly and the message for a program that did not become ready.
pub(super) fn describe_not_ready(member: &Member<'_>) -> (AnomalyKind, String) {
    let name = &member.process.name;
    let output = format_output_tail(&member.output_tail());
    match &member.state {
        MemberState::StartFailed(reason) => (
            AnomalyKind::NeverReady,
            format!("{name} could not be started: {reason}."),
        ),
        MemberState::Exited(exit) => (
            AnomalyKind::NeverReady,
            format!(
                "{name} {} before it was ready.{output}",
                describe_exit(exit.status)
            ),
        ),
        _ => (
            AnomalyKind::NeverReady,
            describe_closed_port(member) + &output,
        ),
    }
}

/// Describes a program that is running but does not listen on its assigned port.
fn describe_closed_port(member: &Member<'_>) -> String {
    let addrs = listen_addrs(&member.pids()).unwrap_or_default();
    let ports = &member.ports;
    let port = first_closed_port(ports, &addrs).or(ports.first().copied());
    let port = port.unwrap_or_default();
    let variable = if ports.len() > 1 { "PORTS" } else { "PORT" };
    format!(
        "{} accepted no connection on port {port} of its {variable} within {} s. {}",
        member.process.name,
        member.process.ready_s,
        listen_hint(port, ports, &addrs)
    )
}

/// Describes an exit as a phrase that follows the process name, such as "exited with code 1".
pub(super) fn describe_exit(status: ExitStatus) -> String {
    match status {
        ExitStatus::Code(code) => format!("exited with code {code}"),
        ExitStatus::Signal(signal) => format!("was ended by signal {signal}"),
        ExitStatus::Unknown | ExitStatus::LimitExceeded(_) => "ended".to_owned(),
    }
}

/// Returns a short description of a fault, such as "kill server".
pub(super) fn describe_fault(fault: &ScenarioFault) -> String {
    let describe_loss = |how: FailureMode| match how {
        FailureMode::Reset => "connections are reset",
        FailureMode::BlackHole => "nobody answers",
        FailureMode::Close => "connections are closed",
    };
    match fault {
        ScenarioFault::Signal { process, signal } => match signal {
            Signal::Kill => format!("kill {process}"),
            Signal::Pause => format!("pause {process}"),
        },
        ScenarioFault::Link { from, to, flaw } => {
            let link = format!("{from} to {to}");
            match flaw {
                LinkFault::Cut { how: loss } => format!("cut {link}: {}", describe_loss(*loss)),
                LinkFault::Delay { latency_ms } => format!("delay {link} by {latency_ms} ms"),
                LinkFault::Loss {
                    probability,
                    how: loss,
                    after_bytes,
                    count,
                } => {
                    let after = match after_bytes {
                        0 => String::new(),
                        bytes => format!(" after {bytes} bytes"),
                    };
                    let limit = count.map_or(String::new(), |count| format!(", {count} at most"));
                    format!(
                        "lose {probability} of the connections {link}{after}{limit}: {}",
                        describe_loss(*loss)
                    )
                }
                LinkFault::Slow { bytes_per_s } => format!("slow {link}: {bytes_per_s} bytes/s"),
            }
        }
    }
}
