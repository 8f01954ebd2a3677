//! Command-line arguments that are added when a language runtime starts, whether it is the node
//! itself or a child process of it.

use std::path::Path;

/// JVM options. The first disables the performance data file, which other runs can see and lock,
/// and the thread that updates it. The second limits JIT compilation to the cheap C1 compiler.
const JAVA: &[&str] = &["-XX:-UsePerfData", "-XX:TieredStopAtLevel=1"];

/// Returns the arguments to prepend for `program`. The user's come later and take precedence.
pub(crate) fn arguments(program: &Path) -> &'static [&'static str] {
    if program.file_name().is_some_and(|name| name == "java") {
        JAVA
    } else {
        &[]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_java_runtime_is_told_anything() {
        assert_eq!(arguments(Path::new("/usr/lib/jvm/17/bin/java")), JAVA);
        for other in ["/usr/bin/javac", "/opt/java/start", "/bin/sh", "/"] {
            assert!(arguments(Path::new(other)).is_empty(), "{other}");
        }
    }
}
