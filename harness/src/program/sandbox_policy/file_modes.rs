//! Enforces the view of a submission through the modes of files, where it has a user of its own but
//! there is no Landlock.
//!
//! That user can open whatever any user can, and can change what it owns. So the course and the
//! builds of other items are closed to it, and it owns files only during one step.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

use results::quote::{escape_and_truncate_end, shell_quote};
use sandbox::{Access, View, lookup};
use workloads::event::StartError;

use super::files::{add_program, base_view, future_path, is_shared, real_path};
use super::isolation::{IsolationError, accept_with_consent};
use super::{WorkerAccess, cache_dir, host_user};
use crate::os::dir_entries;
use crate::program::Settings;

/// The permission bits of users who are neither the owner of a file nor in its group.
const OTHERS: u32 = 0o007;
/// The limit on the list of closed paths.
const MAX_NOTICE_CHARS: usize = 400;

/// Returns whether only the modes of files restrict what programs can open.
pub(crate) fn apply(settings: &Settings) -> bool {
    let has_view = settings
        .layers
        .is_some_and(|layers| layers.isolates_files());
    host_user::id(settings).is_some() && !has_view
}

/// Returns the directories of the suite, and the results and hidden paths of `workers`. If
/// submissions need a part of a directory, its other parts take its place.
pub(crate) fn find_private_paths(workers: &[&WorkerAccess], settings: &Settings) -> Vec<PathBuf> {
    let mut private = Vec::from_iter(cache_dir());
    for worker in workers {
        private.extend(worker.hidden.iter().chain(&worker.writable).cloned());
    }
    let suite_files = settings.sources.read_files();
    private.extend_from_slice(&suite_files);
    private.extend(settings.sources.models().iter().map(PathBuf::from));

    let mut view = base_view(settings).clone();
    view.set_access(Access::Hidden, &private);
    for program in workers.iter().flat_map(|worker| &worker.programs) {
        add_program(&mut view, program, settings);
    }
    view.set_access(Access::Read, &settings.flags.sandbox_read);

    // A solution is usually next to its suite, or in the same repository.
    let named_files = suite_files.iter().flat_map(std::path::absolute);
    for file in named_files.flat_map(|file| [real_path(&file), resolve_parent(&file)]) {
        private.extend(file.parent().map(Path::to_owned));
        for checkout in file
            .ancestors()
            .filter(|dir| lookup::exists(dir.join(".git")))
        {
            private.push(checkout.to_owned());
            private.extend(find_repositories(checkout));
        }
    }
    // A report may not exist yet, but must be closed for a replay.
    let absolute = private.iter().flat_map(std::path::absolute);
    let mut roots = Vec::from_iter(absolute.map(|path| future_path(&path)));
    roots.retain(|root| !is_shared(root));
    roots.sort();

    let mut paths = Vec::<PathBuf>::new();
    for path in roots.iter().flat_map(|root| find_unseen(root, &view)) {
        if !paths.iter().any(|earlier| path.starts_with(earlier)) {
            paths.push(path);
        }
    }
    paths
}

/// Resolves the links in an absolute path, except for its last part.
fn resolve_parent(file: &Path) -> PathBuf {
    match (file.parent(), file.file_name()) {
        (Some(dir), Some(name)) => real_path(dir).join(name),
        _ => file.to_owned(),
    }
}

/// Returns the places with the history of a Git checkout. Those of a worktree or of a shared clone
/// are outside of it. See gitrepository-layout(5).
fn find_repositories(checkout: &Path) -> Vec<PathBuf> {
    let read = |file: PathBuf| fs::read_to_string(file).unwrap_or_default();
    let own_dir = match read(checkout.join(".git"))
        .trim_end()
        .strip_prefix("gitdir: ")
    {
        Some(dir) => checkout.join(dir),
        None => checkout.join(".git"),
    };
    let common_dir = own_dir.join(read(own_dir.join("commondir")).trim_end());

    // Alternates can have alternates, and can form a cycle.
    let mut dirs = Vec::new();
    let mut pending = vec![real_path(&common_dir)];
    while let Some(dir) = pending.pop() {
        if dirs.contains(&dir) {
            continue;
        }
        let objects = dir.join("objects");
        for alternate in read(objects.join("info/alternates")).lines() {
            pending.push(real_path(&objects.join(alternate).join("..")));
        }
        dirs.push(dir);
    }

    // The main checkout has the same files.
    for dir in &mut dirs {
        if dir.ends_with(".git") {
            dir.pop();
        }
    }
    dirs
}

/// Returns the largest parts of the tree at `path` that `view` lacks.
fn find_unseen(path: &Path, view: &View) -> Vec<PathBuf> {
    if view.access(path) == Access::Read {
        return Vec::new();
    }
    if !view.shows(path) {
        return vec![path.to_owned()];
    }

    let mut paths = Vec::new();
    for entry in dir_entries(path) {
        if !lookup::is_symlink(entry.path()) {
            paths.extend(find_unseen(&entry.path(), view));
        }
    }
    paths
}

/// Closes the private paths of `settings` to all other users. Returns a notice if that has changed
/// any.
///
/// # Errors
///
/// Refuses if a path stays open, unless the user has accepted a partial sandbox.
pub(crate) fn close_course(settings: &Settings) -> Result<Option<String>, IsolationError> {
    let mut closed = Vec::new();
    for path in &settings.private_paths {
        if apply(settings) && is_open(path) {
            match close(path) {
                Ok(()) => closed.push(path.display().to_string()),
                Err(error) => accept_with_consent(error, settings)?,
            }
        }
    }

    let names = escape_and_truncate_end(&closed.join(", "), MAX_NOTICE_CHARS);
    Ok((!closed.is_empty()).then(|| {
        format!(
            "Submissions run as other users here, so these paths are now closed to them (chmod \
             o=): {names}"
        )
    }))
}

/// Closes the new directory of a submission's run, which may be outside of the course.
pub(crate) fn close_run(dir: &Path, settings: &Settings) -> io::Result<()> {
    if apply(settings) && is_open(&real_path(dir)) {
        close_to_others(dir)?;
    }
    Ok(())
}

/// Closes `target` if `source` is closed, because it is about to get copies of its files.
pub(crate) fn close_like(source: &Path, target: &Path) -> io::Result<()> {
    if source.metadata()?.mode() & OTHERS == 0 {
        close_to_others(target)?;
    }
    Ok(())
}

fn close_to_others(path: &Path) -> io::Result<()> {
    let mode = path.metadata()?.mode();
    fs::set_permissions(path, Permissions::from_mode(mode & !OTHERS))
}

/// Refuses to repeat a run whose course is unknown, unless the user has accepted a partial sandbox.
pub(crate) fn refuse_unknown_course(settings: &Settings) -> Result<(), IsolationError> {
    if !apply(settings) {
        return Ok(());
    }

    let refusal = IsolationError::Refused {
        risk: "reading your course, which is unknown for a run of another machine".to_owned(),
        remedy: "Grade the submission here, and use that run.".to_owned(),
    };
    accept_with_consent(refusal, settings)
}

/// Refuses if an item needs one of the teacher's `files` in place, where submissions could read it
/// at any time, unless the user has accepted that.
pub(crate) fn refuse_open_files<'a>(
    files: impl Iterator<Item = &'a PathBuf>,
    settings: &Settings,
) -> Result<(), IsolationError> {
    if !apply(settings) {
        return Ok(());
    }

    let mut public = base_view(settings).clone();
    public.set_access(Access::Read, &settings.flags.sandbox_read);
    let mut existing = files.filter_map(lookup::canonicalize);
    let Some(file) = existing.find(|file| !public.shows(file)) else {
        return Ok(());
    };

    let file = shell_quote(&file.to_string_lossy());
    let refusal = IsolationError::Refused {
        risk: format!("reading {file} although only some items or submissions name it"),
        remedy: format!(
            "If it is no secret, pass --sandbox-read {file}. Otherwise grade on a machine with \
             namespaces or Landlock."
        ),
    };
    accept_with_consent(refusal, settings)
}

fn is_open(path: &Path) -> bool {
    let allows = |part: &Path, bits| part.metadata().is_ok_and(|file| file.mode() & bits != 0);
    allows(path, OTHERS) && path.ancestors().skip(1).all(|dir| allows(dir, 0o001))
}

fn close(path: &Path) -> Result<(), IsolationError> {
    // Some file systems ignore the request without an error, so only the result counts.
    let _ = close_to_others(path);
    if !is_open(path) {
        return Ok(());
    }

    let path = shell_quote(&path.to_string_lossy());
    Err(IsolationError::Refused {
        risk: format!("reading {path}, whose mode cannot be changed"),
        remedy: "Mount or copy it below a directory that only root can enter, such as /root."
            .to_owned(),
    })
}

/// Closes all builds in the cache, because they may contain the tests of another item.
pub(crate) fn close_builds(settings: &Settings) -> io::Result<()> {
    // The workers of one rerun share their cache, and repeat a single item.
    if settings.worker.is_none() {
        return Ok(());
    }
    set_mode_of_builds(0o700, &|_| true, settings)
}

/// Opens the builds that a program with this `view` uses.
pub(super) fn open_builds(view: &View, settings: &Settings) -> io::Result<()> {
    set_mode_of_builds(0o755, &|dir| view.shows(dir), settings)
}

fn set_mode_of_builds(
    mode: u32,
    is_selected: &dyn Fn(&Path) -> bool,
    settings: &Settings,
) -> io::Result<()> {
    let Some(user) = settings.host_user().filter(|_| apply(settings)) else {
        return Ok(());
    };
    for entry in dir_entries(&user.cache_dir()) {
        if entry.file_type()?.is_dir() && is_selected(&entry.path()) {
            fs::set_permissions(entry.path(), Permissions::from_mode(mode))?;
        }
    }
    Ok(())
}

/// Makes what a build has written in `dir` read-only for the later steps of its submission.
pub(crate) fn freeze(dir: &Path, settings: &Settings) -> io::Result<()> {
    match host_user::id(settings) {
        Some(user) if apply(settings) => sandbox::freeze_files(dir, user),
        _ => Ok(()),
    }
}

/// Checks that no mode of the host's files keeps programs from using `path`.
pub(crate) fn check_access(path: &Path, settings: &Settings) -> Result<(), StartError> {
    if !apply(settings) {
        return Ok(());
    }
    // The modes in this directory follow from the steps of the submission.
    if path.starts_with(host_user::TOP_DIR) {
        return Ok(());
    }
    let is_closed = |part: &&Path| {
        part.metadata().is_ok_and(|file| {
            let needed_bit = if file.is_dir() { 0o001 } else { 0o004 };
            file.mode() & needed_bit == 0 && Some(file.uid()) != host_user::id(settings)
        })
    };
    let real = real_path(path);
    let Some(closed) = path.ancestors().chain(real.ancestors()).find(is_closed) else {
        return Ok(());
    };

    let reason = format!(
        "submissions run as an unprivileged user here, who cannot reach {}. Use another location, \
         or run `chmod o+rX {}`",
        path.display(),
        closed.display()
    );
    Err(StartError::HostSetup { reason })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn history_includes_a_chain_of_alternates() {
        let dir = tempfile::tempdir().unwrap();
        let top = real_path(dir.path());
        for (clone, origin) in [("a", "b"), ("b", "c"), ("c", "a")] {
            let info = top.join(clone).join(".git/objects/info");
            fs::create_dir_all(&info).unwrap();
            fs::write(
                info.join("alternates"),
                format!("../../../{origin}/.git/objects\n"),
            )
            .unwrap();
        }

        let repositories = find_repositories(&top.join("a"));

        assert_eq!(repositories, ["a", "b", "c"].map(|name| top.join(name)));
    }
}
