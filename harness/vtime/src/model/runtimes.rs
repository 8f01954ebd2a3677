//! Command-line arguments that are added when a language runtime starts, whether it is the node
//! itself or a child process of it.

use std::path::Path;

/// JVM options. The first disables the performance data file, which other runs can see and lock,
/// and the thread that updates it. The second limits JIT compilation to the cheap C1 compiler.
const JVM_OPTIONS: &[&str] = &["-XX:-UsePerfData", "-XX:TieredStopAtLevel=1"];

/// Returns the arguments to prepend for `program`. The user's arguments come later and take
/// precedence.
pub(crate) fn extra_arguments(program: &Path) -> &'static [&'static str] {
    if program.file_name().is_some_and(|name| name == "java") {
        JVM_OPTIONS
    } else {
        &[]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn adds_arguments_only_for_java() {
        assert_eq!(
            extra_arguments(Path::new("/usr/lib/jvm/17/bin/java")),
            JVM_OPTIONS
        );
        for other in ["/usr/bin/javac", "/opt/java/start", "/bin/sh", "/"] {
            assert!(extra_arguments(Path::new(other)).is_empty(), "{other}");
        }
    }
}
