//! Builds a Go, C or C++ program again, with the race detector of its toolchain.

use std::path::Path;

use tokio::sync::OnceCell;
use workloads::language::Language;

use super::build::shell_program;
use super::control::run_in_empty_dir;
use super::language::detect_language;
use super::project::Project;
use super::{BuildOptions, PrepareError, ProjectFile, Runtime, Upload, build};
use crate::program::sandbox_policy::{has_dynamic_symbol, has_shadow_memory};
use crate::program::{Program, RaceBuild, Settings};
use crate::supervisor::ClockMode;

const TOOLS_SCRIPT: &str = include_str!("recipe/scripts/race_tools.sh");
const GO_CHECK_SCRIPT: &str = include_str!("recipe/scripts/race_go_check.sh");
pub(super) const EXEMPTIONS_SCRIPT: &str = include_str!("recipe/scripts/race_exemptions.sh");

/// The languages whose toolchains have a detector.
const LANGUAGES: [Language; 3] = [Language::Go, Language::C, Language::Cpp];

/// ThreadSanitizer's other findings, such as a leaked thread, also occur in correct programs.
const TSAN_OPTIONS: &str = "detect_deadlocks=0 report_thread_leaks=0 report_signal_unsafe=0 \
                            report_destroy_locked=0 allocator_may_return_null=1";

/// The threading libraries that ThreadSanitizer does not intercept, as (symbol prefix, name).
const UNSUPPORTED_THREADS: [(&str, &str); 2] = [("thrd_create", "threads.h"), ("GOMP_", "OpenMP")];

/// The reason why a program runs without the race detector.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NoRaceDetector {
    /// The toolchain lacks a part. No program has been tried.
    #[error("{0}")]
    Unavailable(PrepareError),
    #[error("with it, {0}")]
    Build(#[from] PrepareError),
    #[error("the project's build does not use the compiler in PATH")]
    Ignored,
    #[error("`go build -race` failed")]
    ScenarioBuild,
    #[error("it does not support {0}")]
    Unsupported(&'static str),
    #[error("it needs address space randomization to be disabled")]
    RandomAddresses,
}

impl NoRaceDetector {
    /// Returns whether the detector works for a control, so that `program` is the obstacle.
    pub(crate) async fn is_due_to(&self, program: &Program, settings: &Settings) -> bool {
        let language = match (self, &program.race_build) {
            (Self::ScenarioBuild, _) => Some(Language::Go),
            (Self::Unavailable(_) | Self::RandomAddresses, _) | (_, None) => None,
            (_, Some(origin)) => detected_language(&origin.copy, &origin.entry),
        };
        match language {
            Some(language) => passes_control(language, settings).await,
            None => false,
        }
    }
}

/// Returns whether a known-good program works with the detector. A process finds that out once.
async fn passes_control(language: Language, settings: &Settings) -> bool {
    static RESULTS: [OnceCell<bool>; LANGUAGES.len()] = [const { OnceCell::const_new() }; _];

    let index = LANGUAGES.iter().position(|known| *known == language);
    let run_control = async || {
        let runtime = Runtime::from_language(language).expect("the language has a control");
        let options = BuildOptions {
            detects_races: true,
            ..BuildOptions::default()
        };
        let control = Box::pin(runtime.run_control(&options, ClockMode::Virtual, settings));
        control.await.is_ok()
    };
    let result = &RESULTS[index.expect("the language has a detector")];
    *result.get_or_init(run_control).await
}

/// Checks that Go has what its detector needs. That takes milliseconds, once in each process.
pub(crate) async fn check_go_detector(settings: &Settings) -> Result<(), NoRaceDetector> {
    static RESULT: OnceCell<Result<String, PrepareError>> = OnceCell::const_new();

    let script = shell_program(GO_CHECK_SCRIPT, Vec::new());
    let run_script = || Box::pin(run_in_empty_dir(&script, settings));
    match RESULT.get_or_init(run_script).await {
        Ok(_) => Ok(()),
        Err(error) => Err(NoRaceDetector::Unavailable(error.clone())),
    }
}

/// Returns the variable that enables cgo, which Go's detector needs.
pub(super) fn cgo_variable() -> (String, String) {
    ("CGO_ENABLED".to_owned(), "1".to_owned())
}

/// Returns the way to build the program `entry` of the copy at `root` again, if it has a detector.
pub(super) fn find_build(
    root: &Path,
    entry: &Path,
    options: &BuildOptions,
) -> Option<Box<RaceBuild>> {
    detected_language(root, entry)?;
    Some(Box::new(RaceBuild {
        copy: root.to_owned(),
        entry: entry.to_owned(),
        build_limit_s: options.build_limit,
    }))
}

/// Returns the language of a source file, or of the output of the project's own build command, if
/// that language has a detector.
fn detected_language(root: &Path, entry: &Path) -> Option<Language> {
    let mut language = detect_language(&root.join(entry))?;
    if language == Language::Other {
        ProjectFile::load(root).ok()?.build?;
        let files = Project::scan(root).files;
        language = files
            .iter()
            .find(|file| file.language.is_compiled() && file.has_main())?
            .language;
    }
    LANGUAGES.contains(&language).then_some(language)
}

/// Changes a [`shell_program`] that builds a program, so that its output detects races.
pub(super) fn instrument_shell(shell: &mut Program, settings: &Settings) {
    let exemptions = if settings.trust().is_graded() {
        EXEMPTIONS_SCRIPT
    } else {
        ""
    };
    let mut args = shell.all_args();
    args[1] = [exemptions, TOOLS_SCRIPT, &args[1]].concat();
    shell.derived_args = args.into();

    // These also apply to the download, which compiles the standard library.
    shell.env.push(("GOFLAGS".to_owned(), "-race".to_owned()));
    shell.env.push(cgo_variable());
}

/// Returns a form of `program` that detects data races. Returns the program itself if Splitbrain
/// has not built it, or if its language has no detector.
pub(crate) async fn with_race_detector(
    program: &Program,
    settings: &Settings,
) -> Result<Program, NoRaceDetector> {
    let Some(origin) = &program.race_build else {
        return Ok(program.clone());
    };
    if !vtime::probe().is_ok_and(|machine| machine.can_disable_aslr) {
        return Err(NoRaceDetector::RandomAddresses);
    }

    if detected_language(&origin.copy, &origin.entry) == Some(Language::Go) {
        check_go_detector(settings).await?;
    }

    for (symbol, feature) in UNSUPPORTED_THREADS {
        if has_dynamic_symbol(&program.bin, symbol.as_bytes()) {
            return Err(NoRaceDetector::Unsupported(feature));
        }
    }

    let options = BuildOptions {
        build_limit: origin.build_limit_s,
        detects_races: true,
        ..BuildOptions::default()
    };
    let built = build(
        &[Upload::new(&origin.copy)],
        "",
        &options.with_entry(&origin.entry),
        settings,
    )
    .await?;
    if !has_shadow_memory(&built.bin) {
        return Err(NoRaceDetector::Ignored);
    }

    let mut instrumented = Program {
        bin: built.bin,
        folder: built.folder,
        ..program.clone()
    };
    // A submission could discard the reports, but cannot hide its exit.
    let halt = format!("halt_on_error={}", u8::from(settings.trust().is_graded()));
    instrumented.env.extend([
        ("TSAN_OPTIONS".to_owned(), format!("{TSAN_OPTIONS} {halt}")),
        ("GORACE".to_owned(), halt),
    ]);
    Ok(instrumented)
}
