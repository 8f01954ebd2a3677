//! Collects the paths that the user's command line, suite and scenarios grant to a worker.

use std::fs;
use std::path::{Path, PathBuf};

use sandbox::lookup;
use workloads::suite::ItemKind;

use crate::grade::{GradeRequest, GradeTarget};
use crate::prepare::scenario::named_programs;
use crate::prepare::{
    BuildOptions, PrepareError, PrepareErrorKind, UntrustedPart, is_archive, refuse_outward_link,
    source_paths,
};
use crate::program::sandbox_policy::WorkerAccess;
use crate::program::{Program, Settings, split_entry};

/// Returns the paths that the suite of `request`, `--build` and the program's `args` name.
pub(crate) fn suite_access(
    request: &GradeRequest,
    build: &BuildOptions,
    args: &[String],
    settings: &Settings,
) -> WorkerAccess {
    let without_bin = Program {
        grants: build.grants(),
        ..Program::new("", args)
    };
    let mut programs = Vec::new();
    let mut has_sockets = false;
    for request in request.with_nested() {
        programs.extend(for_each_item(request, &without_bin, settings));
        for item in &request.suite.items {
            has_sockets |= item.network_scenario().is_some();
            match &item.kind {
                ItemKind::Transcript(case) => {
                    for peer in case.peers.values() {
                        programs.push(Program::new(peer, &[]));
                    }
                }
                ItemKind::Run(run) => {
                    if let Ok(scenario) = workloads::resolve_scenario(&run.options) {
                        programs.extend(named_programs(scenario, settings));
                    }
                }
                ItemKind::Suite(_) => {}
            }
        }
    }
    programs.dedup();
    WorkerAccess {
        programs,
        has_sockets,
        ..WorkerAccess::default()
    }
}

/// Like [`suite_access`], but includes the programs of `--bin` and `--dir`.
///
/// # Errors
///
/// Fails if one of their paths has a link through which a submission could grant itself access.
pub(crate) fn given_access(
    request: &GradeRequest,
    target: &GradeTarget,
    settings: &Settings,
) -> Result<WorkerAccess, PrepareError> {
    let mut access = suite_access(request, &target.build, &[], settings);
    for request in request.with_nested() {
        // The directories of nested suites are inside `--dir`, if that is given.
        if let Some(dir) = target.dir.as_ref().or(request.programs_dir.as_ref()) {
            let dir = std::path::absolute(dir).unwrap_or_else(|_| dir.clone());
            refuse_outward_link(&dir, UntrustedPart::Unknown, settings)?;
            access.readable.push(dir);
        }
        if let Some(given) = &request.program
            && given.folder.is_none()
        {
            for program in for_each_item(request, given, settings) {
                add_given_program(&mut access, program, settings)?;
            }
        }
    }

    access.readable.sort();
    access.readable.dedup();
    Ok(access)
}

/// Like [`given_access`], for the submission at `path`. `template` is the request for any one.
pub(crate) fn submission_access(
    template: &GradeRequest,
    build: &BuildOptions,
    path: &Path,
    args: &[String],
    settings: &Settings,
) -> Result<WorkerAccess, PrepareError> {
    let mut access = suite_access(template, build, args, settings);
    let cwd = std::env::current_dir().unwrap_or_default();
    add_given_program(
        &mut access,
        Program::new(path, &[]).to_absolute(&cwd, settings),
        settings,
    )?;
    Ok(access)
}

fn add_given_program(
    access: &mut WorkerAccess,
    mut program: Program,
    settings: &Settings,
) -> Result<(), PrepareError> {
    for grant in program.all_grants() {
        let (granted_path, _) = split_entry(grant.path());
        refuse_outward_link(granted_path, UntrustedPart::Unknown, settings)?;
    }

    let (path, _) = split_entry(&program.bin);
    if lookup::exists(path) {
        let sources = source_paths(path);
        refuse_module_with_suite(path, &sources, settings)?;
        access.readable.extend(sources);
    } else if !program.is_bare_name()
        && let Some(parent) = path.parent()
    {
        // The error for a missing program suggests similar names.
        access.listed.push(parent.to_owned());
    }

    // The files next to an archive are not part of it.
    if is_archive(path) {
        program.bin.clear();
    }
    access.programs.push(program);
    Ok(())
}

/// Fails if `file` would be built with a module above its own directory that contains the suite. A
/// student can make a file part of the teacher's module by leaving out a manifest.
fn refuse_module_with_suite(
    file: &Path,
    sources: &[PathBuf],
    settings: &Settings,
) -> Result<(), PrepareError> {
    let [module] = sources else {
        return Ok(());
    };
    let Some(file) = lookup::canonicalize(file) else {
        return Ok(());
    };

    // The first two ancestors are the file and its own directory.
    let is_above = file.ancestors().skip(2).any(|dir| dir == module);
    if !is_above {
        return Ok(());
    }
    let contains_suite = settings
        .sources
        .read_files()
        .iter()
        .filter_map(|path| fs::canonicalize(path).ok())
        .any(|path| path.starts_with(module));
    if !contains_suite {
        return Ok(());
    }

    let message = format!(
        "{} is part of the project in {}, so it could read the suite. Name the directory that it \
         may read, as in --bin 'PROJECT#FILE'.",
        file.display(),
        module.display()
    );
    Err(PrepareError::new(
        PrepareErrorKind::AmbiguousProgram,
        message,
    ))
}

/// Returns the forms that `program` takes in the items of a suite, with absolute paths.
fn for_each_item(request: &GradeRequest, program: &Program, settings: &Settings) -> Vec<Program> {
    let mut programs = Vec::new();
    for item in &request.suite.items {
        for label in item.labels() {
            programs.push(program.given_for_item(label, request.suite.workload_name(item)));
        }
    }
    programs.dedup();

    let cwd = std::env::current_dir().unwrap_or_default();
    programs
        .iter()
        .map(|program| program.to_absolute(&cwd, settings))
        .collect()
}
