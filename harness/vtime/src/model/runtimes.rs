//! Arguments and variables that are added when a language runtime starts, whether it is the node
//! itself or a child process of it.

use std::path::Path;

use crate::debuggee::Runtime;

/// JVM options. The first disables the performance data file, which other runs can see and lock,
/// and the thread that updates it. The second limits JIT compilation to the cheap C1 compiler.
const JVM_OPTIONS: &[&str] = &["-XX:-UsePerfData", "-XX:TieredStopAtLevel=1"];

/// A blocked goroutine gives up its processor, so further ones would only add idle threads.
pub(crate) const GO_DEFAULTS: &[(&str, &str)] = &[("GOMAXPROCS", "1")];

/// A thread of .NET's pool yields about a hundred times before it sleeps, which never pays on one
/// CPU. The threads for a debugger wait in calls that the tracer has to poll.
pub(crate) const DOTNET_DEFAULTS: &[(&str, &str)] = &[
    ("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit", "0"),
    ("DOTNET_EnableDiagnostics", "0"),
];

/// Returns the arguments to prepend for `program`, given its `NAME=value` entries. The user's
/// arguments come later and take precedence.
pub(crate) fn extra_arguments(program: &Path, env: &[Vec<u8>]) -> Vec<Vec<u8>> {
    match from_name(program) {
        Runtime::Java => {
            let mut options = Vec::from_iter(JVM_OPTIONS.iter().map(|&option| option.into()));
            // Java ignores this variable.
            if let Some(dir) = env.iter().find_map(|entry| entry.strip_prefix(b"TMPDIR=")) {
                options.push([b"-Djava.io.tmpdir=", dir].concat());
            }
            options
        }
        // Node.js has no other way to print the stack of an endless loop.
        Runtime::Node => vec!["--trace-sigint".into()],
        _ => Vec::new(),
    }
}

/// Recognizes an interpreter by the name of its executable, which may go on with a version, as in
/// `python3.14t`.
pub(crate) fn from_name(program: &Path) -> Runtime {
    let name = program.file_name().unwrap_or_default().to_string_lossy();
    let version_start = name.find(|character: char| character.is_ascii_digit());
    let (stem, version) = name.split_at(version_start.unwrap_or(name.len()));
    // `python3-config` is another program.
    match if version.contains('-') { "" } else { stem } {
        "python" => Runtime::Python,
        "java" => Runtime::Java,
        // Users call their own programs `node` too.
        "node" if is_installed_nodejs(program) => Runtime::Node,
        _ => Runtime::Native,
    }
}

/// Returns whether the command line of Python has none of the flags `-E`, `-I` and `-S`.
pub(crate) fn loads_sitecustomize(args: &[Vec<u8>]) -> bool {
    let mut flags = args
        .iter()
        .skip(1)
        .map_while(|arg| arg.strip_prefix(b"-"))
        .flatten()
        // These flags are followed by other text.
        .take_while(|flag| !b"cmWX-".contains(flag));
    !flags.any(|flag| b"EIS".contains(flag))
}

/// Makes `dir` the first entry of `PYTHONPATH` in a list of `NAME=value` entries.
pub(crate) fn prepend_python_path(env: &mut Vec<Vec<u8>>, dir: &[u8]) {
    const NAME: &[u8] = b"PYTHONPATH=";

    let mut variable = [NAME, dir].concat();
    if let Some(index) = env.iter().position(|entry| entry.starts_with(NAME)) {
        let old = env.remove(index);
        // An empty entry would stand for the working directory.
        if old != NAME {
            variable.push(b':');
            variable.extend(&old[NAME.len()..]);
        }
    }
    env.push(variable);
}

/// Adds those of the `defaults` to the `NAME=value` entries that they have no value for.
pub(crate) fn add_defaults(env: &mut Vec<Vec<u8>>, defaults: &[(&str, &str)]) {
    for (name, value) in defaults {
        let prefix = format!("{name}=");
        if !env.iter().any(|entry| entry.starts_with(prefix.as_bytes())) {
            env.push(format!("{prefix}{value}").into());
        }
    }
}

/// Returns whether `program` is the host of .NET, or an application's own copy of it.
pub(crate) fn is_dotnet_host(program: &Path) -> bool {
    program.ends_with("dotnet") || program.with_added_extension("runtimeconfig.json").exists()
}

/// Returns whether `program` is the executable of a Node.js installation.
fn is_installed_nodejs(program: &Path) -> bool {
    let dirs = ["../include/node", "../lib/node_modules", "../share/nodejs"];
    program.ends_with("bin/node") && dirs.iter().any(|dir| program.with_file_name(dir).exists())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn defaults_give_way_to_the_programs_own_values() {
        let mut env = vec!["DOTNET_EnableDiagnostics=1".into()];
        add_defaults(&mut env, DOTNET_DEFAULTS);
        let expected = [
            "DOTNET_EnableDiagnostics=1",
            "DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0",
        ];
        assert_eq!(env, expected.map(str::as_bytes));
    }

    #[test]
    fn adds_arguments_only_for_java() {
        let env = ["TMPDIR=/scratch".into()];
        let added = extra_arguments(Path::new("/usr/lib/jvm/17/bin/java"), &env);
        assert_eq!(added[JVM_OPTIONS.len()], b"-Djava.io.tmpdir=/scratch");
        for other in ["/usr/bin/javac", "/opt/java/start", "/bin/sh", "/"] {
            assert!(
                extra_arguments(Path::new(other), &env).is_empty(),
                "{other}"
            );
        }
    }
}
