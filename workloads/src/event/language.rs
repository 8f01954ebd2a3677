//! Advice that depends on the programming language of a node.

use serde::{Deserialize, Serialize};

/// The programming language of a node. `Java` includes the other JVM languages, and `CSharp` the
/// other .NET languages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[expect(missing_docs, reason = "the variants are the names of languages")]
pub enum Language {
    Python,
    JavaScript,
    Go,
    Ruby,
    C,
    Cpp,
    Java,
    Rust,
    Perl,
    Awk,
    Shell,
    Lua,
    CSharp,
}

impl Language {
    /// Returns a hint on how to flush stdout.
    #[must_use]
    pub fn flush_hint(self) -> &'static str {
        match self {
            Self::Python => "use print(..., flush=True), or run the program with python3 -u",
            Self::JavaScript => {
                "console.log and process.stdout.write flush automatically, but process.exit() \
                 can discard pending output"
            }
            Self::Go => {
                "after writing to a bufio.Writer, call its Flush() (os.Stdout alone is not \
                 buffered)"
            }
            Self::Ruby => "set $stdout.sync = true at the start of the program",
            Self::C => {
                "call fflush(stdout) after each line, or setvbuf(stdout, NULL, _IOLBF, 0) at the \
                 start"
            }
            Self::Cpp => "end each line with std::endl, or call std::cout.flush()",
            Self::Java => "call System.out.flush() after each line",
            Self::Rust => "call std::io::stdout().flush() after each line (use std::io::Write)",
            Self::Perl => "set $| = 1 at the start of the program",
            Self::Awk => "call fflush() after each print",
            Self::Shell => {
                "echo needs no flush, but filters do: fflush() in awk, sed -u, grep \
                 --line-buffered, jq --unbuffered"
            }
            Self::Lua => "call io.stdout:setvbuf(\"line\") at the start of the program",
            Self::CSharp => "call Console.Out.Flush() after each line",
        }
    }

    /// Returns a hint on how to write to stderr.
    #[must_use]
    pub fn stderr_hint(self) -> &'static str {
        match self {
            Self::Python => "print(..., file=sys.stderr)",
            Self::JavaScript => "console.error(...)",
            Self::Go => "fmt.Fprintln(os.Stderr, ...) or log.Println(...)",
            Self::Ruby => "warn(...)",
            Self::C => "fprintf(stderr, ...)",
            Self::Cpp => "std::cerr",
            Self::Java => "System.err.println(...)",
            Self::Rust => "eprintln!(...)",
            Self::Perl => "print STDERR ...",
            Self::Awk => "print ... > \"/dev/stderr\"",
            Self::Shell => "echo ... >&2",
            Self::Lua => "io.stderr:write(...)",
            Self::CSharp => "Console.Error.WriteLine(...)",
        }
    }
}
