//! The debug log, which is written to stderr if `SPLITBRAIN_LOG` is set.

use tracing_subscriber::filter::Targets;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

use crate::os::terminal;
use crate::os::terminal::Stream;

/// The environment variable that holds the log filter.
const LOG_ENV_VAR: &str = "SPLITBRAIN_LOG";

/// The crates that write to the log.
const LOGGING_CRATES: [&str; 3] = ["engine", "harness", "vtime"];

/// Enables the log if the variable is set and not empty. Prints a warning if its value is invalid.
pub(super) fn init() {
    let Some(value) = std::env::var_os(LOG_ENV_VAR).filter(|value| !value.is_empty()) else {
        return;
    };
    let value = value.to_string_lossy();
    let Some(filter) = parse_filter(&value) else {
        terminal::eprintln(&format!(
            "splitbrain: warning: invalid {LOG_ENV_VAR} value {value:?}, so logging is off. \
             Expected a level such as `debug` or `trace`, or levels by module such as \
             `engine=debug,vtime=trace`."
        ));
        return;
    };

    let format = tracing_subscriber::fmt::layer().with_writer(|| Stream::Stderr);
    let subscriber = tracing_subscriber::registry().with(format).with(filter);
    // This fails only if a program that embeds the CLI has installed its own subscriber.
    let _ = subscriber.try_init();
}

/// Parses a filter. Rejects unknown targets, because `Targets` would accept a misspelled level as
/// the name of a module and log nothing.
fn parse_filter(text: &str) -> Option<Targets> {
    let filter: Targets = text.parse().ok()?;
    for (target, _) in &filter {
        let crate_name = target.split("::").next()?;
        if !LOGGING_CRATES.contains(&crate_name) {
            return None;
        }
    }
    Some(filter)
}

#[cfg(test)]
mod tests {
    use tracing::Level;

    use super::*;

    #[test]
    fn filter_accepts_levels_and_known_targets() {
        let filter = parse_filter("debug,vtime::tracer=trace").expect("a valid filter");
        assert!(filter.would_enable("engine", &Level::DEBUG));
        assert!(!filter.would_enable("engine", &Level::TRACE));
        assert!(filter.would_enable("vtime::tracer", &Level::TRACE));
        for text in ["verbose", "vtime=loud", "router=debug"] {
            assert!(parse_filter(text).is_none(), "{text}");
        }
    }
}
