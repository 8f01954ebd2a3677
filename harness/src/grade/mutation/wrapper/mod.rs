//! The `splitbrain variant` wrapper, which mutates the behavior of a program that uses stdin and
//! stdout.
//!
//! Each variant that changes messages is a pure state machine that implements `Behavior`. The
//! `process` module connects it to the pipes and the clock. The harness sees the wrapper as an
//! ordinary program, so it works in transcripts, in virtual time, in the sandbox and in `replay`.

mod clients;
mod message;
mod node;
mod primary;
mod process;
mod responses;
#[cfg(test)]
mod tests;
mod traffic;

use std::{env, io};

use clap::Args;
use workloads::Variant;

use crate::program::{Program, Settings, program_argv};
use node::Behavior;
pub use process::run;

/// The variant and its parameters.
#[derive(Debug, Clone, Args)]
pub struct WrapperConfig {
    /// The variant.
    #[arg(long = "name")]
    pub variant: Variant,
    /// A request type that it refuses, drops or answers from old state; may be repeated.
    #[arg(long = "request", value_name = "TYPE")]
    pub requests: Vec<String>,
    /// A client that `init` lists as a node; may be repeated.
    #[arg(long = "player", value_name = "NAME")]
    pub players: Vec<String>,
    /// The delay of a slow or batching variant.
    #[arg(long, default_value_t = 0)]
    pub delay_ms: u64,
}

impl WrapperConfig {
    /// Returns the command that runs `program` as this variant.
    pub(super) fn wrap(&self, program: &Program, settings: &Settings) -> io::Result<Program> {
        let program = program.to_absolute(&env::current_dir()?, settings);
        let mut args = vec![
            "variant".to_owned(),
            format!("--name={}", self.variant.as_str()),
            format!("--delay-ms={}", self.delay_ms),
        ];
        args.extend(self.requests.iter().map(|kind| format!("--request={kind}")));
        args.extend(self.players.iter().map(|name| format!("--player={name}")));
        args.push("--".to_owned());
        let without_args = Program {
            args: Vec::new(),
            ..program.clone()
        };
        args.extend(program_argv(&without_args));

        Ok(Program {
            bin: env::current_exe()?,
            derived_args: args.into(),
            grants: program.all_grants(),
            ..program
        })
    }

    /// Returns the state machine, or `None` if the variant only changes how the program starts.
    fn build_behavior(&self) -> Option<Box<dyn Behavior>> {
        use clients::{DropUpdates, RefuseRequests, RequestCounter, StaleReads};
        use traffic::DelayMessages;

        let counter = RequestCounter::new(&self.requests);
        Some(match self.variant {
            Variant::RefuseRequests => Box::new(RefuseRequests(counter)),
            Variant::DropUpdates | Variant::DropLastUpdate => {
                let drops_only_last = self.variant == Variant::DropLastUpdate;
                Box::new(DropUpdates::new(counter, drops_only_last))
            }
            Variant::NoResend => Box::new(traffic::NoResend::default()),
            Variant::StaleReads => Box::new(StaleReads::new(counter)),
            Variant::DropPeerMessages => Box::new(traffic::DropPeerMessages),
            Variant::SingleNode => Box::new(primary::SingleNode::default()),
            Variant::UseService => Box::new(primary::LinKvRelay::default()),
            Variant::SlowPeerMessages | Variant::BatchPeerMessages | Variant::SlowResponses => {
                Box::new(DelayMessages::new(self.variant, self.delay_ms))
            }
            Variant::DuplicatePeerMessages => Box::new(traffic::DuplicatePeerMessages),
            Variant::ExtraFields => Box::new(traffic::ExtraFields),
            Variant::MissingKeyError => Box::new(responses::MissingKeyError(self.requests.clone())),
            Variant::ReverseSets => Box::new(responses::ReverseSets(self.requests.clone())),
            Variant::RenumberResponses => Box::new(responses::RenumberResponses::default()),
            Variant::ForgetOnRestart | Variant::SlowStart => return None,
        })
    }
}
