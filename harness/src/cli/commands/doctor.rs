//! `splitbrain doctor`: probes which features work on this machine.

use std::io::ErrorKind;

use nix::sys::resource::{Resource, getrlimit, rlim_t};
use results::Exit;
use workloads::language::Language;

use crate::cli::FatalError;
use crate::cli::output::{Output, Row};
use crate::os;
use crate::os::{ProcessInfo, tool};
use crate::prepare::Runtime;
use crate::program::sandbox_policy::{Isolation, Trust};
use crate::supervisor::ClockMode;
use crate::supervisor::cancellation::RunLimits;
use crate::workers::{Executor, LimitFlags};

/// The estimated number of file descriptors that the harness needs for itself.
const HARNESS_DESCRIPTORS: rlim_t = 40;
/// The number of file descriptors for the pipes, the logs and the process of a node.
const DESCRIPTORS_PER_NODE: rlim_t = 8;

/// Runs `splitbrain doctor`.
pub(crate) fn run(output: &Output) -> Result<Exit, FatalError> {
    let cores = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let mut rows = vec![("cores".to_owned(), cores.to_string())];
    rows.extend(probe_virtual_time());
    rows.extend(probe_sandbox());
    rows.extend(probe_isolation());
    rows.extend(probe_orphan_cleanup());
    rows.push(row("open files", &probe_open_file_limit()));

    let settings = LimitFlags::without_arguments()?.init_sandbox(&[])?;
    let settings = settings.with_trust(Trust::Graded)?;
    let mut executor = Executor::new(RunLimits::default(), None, *output, &settings)?;
    for language in Language::all() {
        let facts = language.facts();
        let Some(toolchain) = &facts.toolchain else {
            continue;
        };
        rows.push(probe_interpreter(facts.tools[0], toolchain.package));
        let runtime = Runtime::from_language(language).expect("it has a toolchain");
        let control =
            executor.block_on(async |_, settings| runtime.check(ClockMode::Auto, settings).await);
        executor.check_signal()?;
        if let Err(error) = control {
            rows.push(row("", &error.message));
        }
    }

    output.print(&output.render_list(["feature", "status"], &rows))?;
    Ok(Exit::Valid)
}

fn row(feature: &str, status: &str) -> Row {
    (feature.to_owned(), status.to_owned())
}

/// Reports whether virtual time is available, and any remaining sources of nondeterminism.
fn probe_virtual_time() -> Vec<Row> {
    let capabilities = match vtime::probe() {
        Ok(capabilities) => capabilities,
        Err(vtime::Error::Unavailable { reason, hint }) => {
            let message = "real time only. Runs take their full duration and are not \
                           deterministic, so replay and shrink are unreliable. --nemesis skew is \
                           unavailable.";
            return vec![row("time", message), row("", &reason), row("", &hint)];
        }
        Err(error) => return vec![row("time", &format!("real time only: {error}"))],
    };

    let is_deterministic = capabilities.can_disable_aslr && capabilities.can_trap_tsc;
    let status = if is_deterministic {
        "virtual time with exact replay"
    } else {
        "virtual time, but replay may not be exact"
    };
    let mut rows = vec![row("time", status)];
    if !capabilities.can_disable_aslr {
        rows.push(row(
            "",
            "Programs that depend on memory addresses (common in Node.js and Ruby) are not \
             deterministic. In Docker, add --security-opt seccomp=unconfined.",
        ));
    }
    if !capabilities.can_trap_tsc {
        rows.push(row(
            "",
            "Programs that read the CPU timestamp counter (common in Go) are not deterministic.",
        ));
    }
    if !capabilities.can_hide_hardware_rng {
        rows.push(row(
            "",
            "Programs that use RDRAND (such as static C++ programs) are not deterministic, \
             because Splitbrain cannot disable RDRAND on this CPU.",
        ));
    }
    if !capabilities.has_pidfd_getfd {
        rows.push(row("", "Runs are slower because pidfd_getfd is blocked."));
    }
    rows
}

/// Reports the sandbox level, with advice on enabling each missing layer.
fn probe_sandbox() -> Vec<Row> {
    let layers = sandbox::Layers::probe();
    let level = row(
        "sandbox",
        &crate::program::sandbox_policy::describe_layers(layers, false).to_string(),
    );
    if !sandbox::IS_SUPPORTED {
        let message = "This system has no sandbox. Programs run with your permissions and without \
                     memory, process or file limits. Use a Linux container to run untrusted code.";
        return vec![level, row("", message)];
    }

    let is_unrestricted = |resource| layers.gaps().contains(&resource);
    let advice = [
        (
            !layers.namespaces,
            "Namespaces are unavailable (Linux 5.12 or later is required). In Docker, add \
             --security-opt seccomp=unconfined --security-opt systempaths=unconfined \
             --security-opt apparmor=unconfined. On Ubuntu, run \
             `sysctl kernel.apparmor_restrict_unprivileged_userns=0`.",
        ),
        (
            is_unrestricted("files"),
            "File access is not restricted. File restrictions require Linux 6.2 or later with \
             Landlock enabled in the lsm= kernel parameter.",
        ),
        (
            is_unrestricted("signals"),
            "Programs can kill other processes. Landlock prevents this on Linux 6.12 or later.",
        ),
        (
            is_unrestricted("process-count"),
            "The process limit does not apply to root. Run as another user.",
        ),
        (
            !layers.seccomp,
            "seccomp is unavailable, so sockets and keyrings are not restricted.",
        ),
    ];

    let mut rows = vec![level];
    for (applies, message) in advice {
        if applies {
            rows.push(row("", message));
        }
    }
    rows
}

/// Names the row of `SECURITY.md` that applies to the submissions of a class on this machine.
fn probe_isolation() -> Vec<Row> {
    let isolation = Isolation::of(sandbox::Layers::probe());
    let status = format!("run in the mode \"{isolation}\" of SECURITY.md");
    let mut rows = vec![row("submissions", &status)];
    if let Some(remedy) = isolation.remedy() {
        let advice = format!("That needs --sandbox partial. {remedy}");
        rows.push(row("", &advice));
    }
    rows
}

/// Reports whether processes that leave their process group can still be found and killed.
fn probe_orphan_cleanup() -> Vec<Row> {
    let subreaper = os::set_child_subreaper();
    let can_list_processes = ProcessInfo::read(nix::unistd::getpid()).is_some();
    let status = if let Err(error) = subreaper {
        &format!("detached child processes may outlive a run: {error}")
    } else if !can_list_processes {
        "child processes may outlive a run: cannot list processes (/proc, ps)"
    } else if os::IS_LINUX {
        "child processes are cleaned up, including detached ones"
    } else {
        "child processes are cleaned up (detached ones only if ps shows their environment)"
    };

    let mut rows = vec![row("orphans", status)];
    if !os::IS_LINUX {
        rows.push(row(
            "",
            "If Splitbrain is killed with SIGKILL, nodes keep running until they read EOF on \
             stdin.",
        ));
        rows.push(row(
            "",
            "--cpu-limit does not count child processes that have already exited.",
        ));
    }
    rows
}

/// Reports the open file limit and estimates how many nodes it allows.
fn probe_open_file_limit() -> String {
    match getrlimit(Resource::RLIMIT_NOFILE) {
        Ok((soft_limit, _)) => {
            let node_count = soft_limit.saturating_sub(HARNESS_DESCRIPTORS) / DESCRIPTORS_PER_NODE;
            let node_count = node_count.min(workloads::options::MAX_NODES as rlim_t);
            format!("{soft_limit}, enough for about {node_count} nodes")
        }
        Err(error) => format!("unknown: {error}"),
    }
}

fn probe_interpreter(program: &str, package: &str) -> Row {
    let text = match tool::read_version(program.as_ref()) {
        Ok(line) => line,
        Err(error) if error.kind() == ErrorKind::Other => {
            format!("`{program}` does not print its version ({error})")
        }
        _ if std::env::consts::OS == "macos" => {
            format!("not installed (optional): brew install {program}")
        }
        _ => format!("not installed (optional): apt-get install {package}"),
    };
    (program.to_owned(), text)
}
