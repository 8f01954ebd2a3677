//! Tests the effect of each injected fault on real processes.

mod disk;
#[cfg(all(target_os = "linux", target_env = "gnu"))]
mod injection;
mod machine;
mod native;
mod nemesis;
mod power_loss;
mod refusals;
mod skew;
