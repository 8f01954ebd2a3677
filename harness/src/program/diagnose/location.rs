//! The source locations that stack traces name.

use std::collections::BTreeMap;
use std::fmt;

use checker::formatting::truncate;

const MAX_LOCATION_CHARS: usize = 100;

/// Parts of the paths of runtimes and libraries.
const LIBRARY_PATH_PARTS: &[&str] = &[
    "/lib/python",
    "-packages/",
    "/lib/ruby/",
    "/gems/",
    "/node_modules/",
    "node:",
    "/go/src/",
    "/lib/go",
    "/sdk/go",
    "/src/runtime/",
    "/src/sync/",
    "/src/internal/",
    "/vendor/",
    // `go test` generates this file.
    "_testmain.go",
    // Modules of Go and of the JDK have this before their version.
    "@",
    "/rustc/",
    "/rustlib/",
    "/registry/src/",
    "/usr/include/",
    "/usr/src/debug/",
    "<",
];

/// The top directories of Go's standard library. With `-trimpath`, its paths start with these, and
/// those of a program with the name of its module.
const GO_STANDARD_DIRS: &str = "archive bufio bytes cmp compress container context crypto database \
    debug embed encoding errors expvar flag fmt go hash html image index internal io iter log maps \
    math mime net os path plugin reflect regexp runtime slices sort strconv strings structs sync \
    syscall testing text time unicode unique vendor weak";

/// A line of a source file. It is displayed as `FILE:LINE`, without directories.
pub(super) struct Location {
    pub(super) path: String,
    pub(super) line: u32,
}

impl Location {
    /// Parses `FILE:LINE`, ignoring any further colon-separated parts such as a column.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let mut parts = text.split(':');
        let path = parts.next().filter(|path| path.contains('.'))?;
        let line = parts.next()?.parse().ok()?;
        Some(Self {
            path: path.to_owned(),
            line,
        })
    }
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", base_name(&self.path), self.line)
    }
}

/// Returns whether a source file belongs to a runtime or a library.
pub(super) fn is_library_path(path: &str) -> bool {
    LIBRARY_PATH_PARTS.iter().any(|part| path.contains(part)) || is_trimmed_go_library(path)
}

fn is_trimmed_go_library(path: &str) -> bool {
    let Some((top, rest)) = path.split_once('/') else {
        return false;
    };
    let file = rest.split(':').next().unwrap_or(rest);
    matches!(file.rsplit_once('.'), Some((_, "go" | "s")))
        && GO_STANDARD_DIRS.split(' ').any(|dir| dir == top)
}

/// Returns the part of `path` after its last slash.
pub(super) fn base_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

/// Parses the output of `addr2line -a -i`. Returns for each address its innermost line outside of
/// libraries, or else its outermost line.
pub(crate) fn parse_source_lines(output: &str) -> BTreeMap<u64, String> {
    let mut lines = BTreeMap::new();
    let mut current = None;
    for text in output.lines() {
        if let Some(digits) = text.strip_prefix("0x") {
            current = u64::from_str_radix(digits, 16).ok();
        } else if let Some(address) = current
            && let Some(location) = parse_addr2line(text)
        {
            lines.insert(address, truncate(&location.to_string(), MAX_LOCATION_CHARS));
            if !is_library_path(&location.path) {
                current = None;
            }
        }
    }
    lines
}

/// Returns the first of some lines with `PATH:LINE` that is outside of libraries.
pub(crate) fn find_own_line(output: &str) -> Option<String> {
    let mut locations = output.lines().filter_map(parse_addr2line);
    let own = locations.find(|location| !is_library_path(&location.path))?;
    Some(truncate(&own.to_string(), MAX_LOCATION_CHARS))
}

fn parse_addr2line(text: &str) -> Option<Location> {
    let without_discriminator = text.split(" (").next()?;
    Location::parse(without_discriminator)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn trimmed_paths_of_go_are_told_apart() {
        for path in [
            "runtime/asm_amd64.s",
            "net/http/server.go",
            "a.org/b@v1.0.0/c.go",
        ] {
            assert!(is_library_path(path), "{path}");
        }
        for path in ["raft/log/log.go", "example.com/net/a.go", "net/peer.py"] {
            assert!(!is_library_path(path), "{path}");
        }
    }

    #[test]
    fn source_line_is_the_innermost_one_of_the_program() {
        let output = "0x10\n/usr/include/mutex.h:1\n/a/node.cc:7 (discriminator 2)\n\
                      /a/main.cc:9\n0x20\n??:?\n";
        assert_eq!(
            parse_source_lines(output),
            BTreeMap::from([(0x10, "node.cc:7".to_owned())])
        );
    }
}
