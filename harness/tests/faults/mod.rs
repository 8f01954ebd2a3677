//! Tests the effect of each injected fault on real processes.

mod disk;
mod nemesis;
mod power_loss;
mod skew;
