//! The entries of one layer, and their way from the lower directory to the upper one.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::fs::{self, File, FileType, Metadata, Permissions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

use cap_std::fs::{Dir, OpenOptions};

use super::{FileTimes, Intent, KnownFile};
use crate::layer::{CopyOn, Layer};

/// The permissions that the tracer needs to create an entry in a directory.
const OWNER_ACCESS: u32 = 0o700;

/// A layer, with the names that programs have used in it.
pub(super) struct Tree {
    pub(super) layer: Layer,
    /// All writes go through this handle, because a program may plant links in the directory.
    upper: Dir,
    /// The upper directories that may lack entries, by real path. None of them has been moved.
    dirs: BTreeMap<OsString, MergedDir>,
}

/// A directory that exists in both trees.
struct MergedDir {
    lower: PathBuf,
    copy_on: CopyOn,
    /// The names that have been looked up.
    entries: BTreeMap<OsString, Entry>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Entry {
    /// A regular file that exists only in the lower directory.
    Original(CopyOn),
    /// The upper directory alone decides whether the name exists.
    Settled,
}

impl Tree {
    pub(super) fn new(layer: Layer) -> io::Result<Self> {
        let mut tree = Self {
            upper: Dir::open_ambient_dir(&layer.upper, cap_std::ambient_authority())?,
            dirs: BTreeMap::new(),
            layer: layer.clone(),
        };
        tree.merge_existing(&layer.upper, layer.lower, layer.copy_on)?;
        Ok(tree)
    }

    /// Returns whether `path` is an upper directory that may lack entries.
    pub(super) fn has_dir(&self, path: &Path) -> bool {
        self.dirs.contains_key(path.as_os_str())
    }

    /// Returns the visible entries of the lower directory that `dir` still lacks.
    pub(super) fn missing_entries(&self, dir: &Path) -> io::Result<Vec<(OsString, FileType)>> {
        let Some(merged) = self.dirs.get(dir.as_os_str()) else {
            return Ok(Vec::new());
        };

        let mut entries = Vec::new();
        for entry in fs::read_dir(&merged.lower)? {
            let entry = entry?;
            let name = entry.file_name();
            let kind = entry.file_type()?;
            let is_missing = match merged.entries.get(&name) {
                Some(known) => *known != Entry::Settled,
                None => self.rule(&entry.path(), kind, merged.copy_on).is_some(),
            };
            if is_missing {
                entries.push((name, kind));
            }
        }
        Ok(entries)
    }

    fn rule(&self, original: &Path, kind: FileType, parent: CopyOn) -> Option<CopyOn> {
        // Sockets, pipes and devices would connect the run to the host.
        if !kind.is_file() && !kind.is_dir() && !kind.is_symlink() {
            return None;
        }
        (self.layer.rule)(original, kind.is_dir(), parent)
    }

    /// Prepares the entry `name` of the merged directory `dir` for a call. Returns the path of its
    /// original if the call must use that.
    pub(super) fn fetch(
        &mut self,
        dir: &Path,
        name: &OsStr,
        intent: Intent,
        new_files: &mut Vec<KnownFile>,
    ) -> io::Result<Option<PathBuf>> {
        let known = self.dirs[dir.as_os_str()].entries.get(name).copied();
        let entry = match known {
            Some(entry) => entry,
            None => self.look_up(dir, name, new_files)?,
        };
        if known.is_none() {
            self.set_entry(dir, name, entry);
        }
        let Entry::Original(copy_on) = entry else {
            return Ok(None);
        };

        let original = self.dirs[dir.as_os_str()].lower.join(name);
        let usage = match intent {
            Intent::Inspect => CopyOn::Lookup,
            Intent::Read | Intent::Execute => CopyOn::Open,
            Intent::Change | Intent::Remove | Intent::Move | Intent::Watch => CopyOn::Change,
        };
        if usage < copy_on {
            return Ok(Some(original));
        }
        let source = match File::open(&original) {
            Ok(file) => file,
            // The kernel gives the program the same error.
            Err(error) if is_inaccessible(&error) => return Ok(Some(original)),
            Err(error) => return Err(error),
        };

        let times = FileTimes::new(&self.layer, &original, &source.metadata()?, copy_on);
        let metadata = self.change_dir(dir, |parent| {
            let mut options = OpenOptions::new();
            options.write(true).create_new(true);
            let copy = parent.open_with(name, &options)?.into_std();
            copy_contents(&source, &copy)?;
            set_metadata(&copy, source.metadata()?.mode(), times)
        })?;
        self.set_entry(dir, name, Entry::Settled);
        new_files.push(KnownFile {
            path: dir.join(name),
            metadata,
            times,
        });
        Ok(None)
    }

    fn set_entry(&mut self, dir: &Path, name: &OsStr, entry: Entry) {
        let merged = self.dirs.get_mut(dir.as_os_str()).expect("it is merged");
        merged.entries.insert(name.to_owned(), entry);
    }

    /// Handles the first use of a name. Creates it in `dir` if it is a directory or a link.
    fn look_up(
        &mut self,
        dir: &Path,
        name: &OsStr,
        new_files: &mut Vec<KnownFile>,
    ) -> io::Result<Entry> {
        let merged = &self.dirs[dir.as_os_str()];
        let original = merged.lower.join(name);
        let metadata = match original.symlink_metadata() {
            Ok(metadata) => metadata,
            Err(error) if is_inaccessible(&error) => return Ok(Entry::Settled),
            Err(error) => return Err(error),
        };
        let Some(copy_on) = self.rule(&original, metadata.file_type(), merged.copy_on) else {
            return Ok(Entry::Settled);
        };

        let path = dir.join(name);
        let times = FileTimes::new(&self.layer, &original, &metadata, copy_on);
        let (entry, metadata) = if metadata.is_file() {
            (Entry::Original(copy_on), metadata)
        } else if metadata.is_symlink() {
            let target = fs::read_link(&original)?;
            self.change_dir(dir, |parent| parent.symlink_contents(target, name))?;
            (Entry::Settled, path.symlink_metadata()?)
        } else if path.is_dir() {
            self.merge_existing(&path, original, copy_on)?;
            return Ok(Entry::Settled);
        } else {
            let copy = self.change_dir(dir, |parent| {
                parent.create_dir(name)?;
                let copy = parent.open(name)?.into_std();
                set_metadata(&copy, metadata.mode() | OWNER_ACCESS, times)
            })?;
            self.merge(&path, original, copy_on, BTreeMap::new());
            (Entry::Settled, copy)
        };

        new_files.push(KnownFile {
            path,
            metadata,
            times,
        });
        Ok(entry)
    }

    /// Merges a directory that the harness has created, and whose files replace the originals.
    fn merge_existing(&mut self, dir: &Path, lower: PathBuf, copy_on: CopyOn) -> io::Result<()> {
        let mut entries = BTreeMap::new();
        for entry in fs::read_dir(dir)? {
            let entry = entry?;
            if !entry.file_type()?.is_dir() {
                entries.insert(entry.file_name(), Entry::Settled);
            }
        }
        self.merge(dir, lower, copy_on, entries);
        Ok(())
    }

    fn merge(
        &mut self,
        dir: &Path,
        lower: PathBuf,
        copy_on: CopyOn,
        entries: BTreeMap<OsString, Entry>,
    ) {
        let merged = MergedDir {
            lower,
            copy_on,
            entries,
        };
        self.dirs.insert(dir.into(), merged);
    }

    /// Lets `change` create an entry in `dir`. The mode and the time of `dir` stay as they are.
    fn change_dir<T>(
        &self,
        dir: &Path,
        change: impl FnOnce(&Dir) -> io::Result<T>,
    ) -> io::Result<T> {
        let relative = dir.strip_prefix(&self.layer.upper).expect("it is below");
        let file = self.upper.open(Path::new(".").join(relative))?.into_std();
        let before = file.metadata()?;
        let is_closed = before.mode() & OWNER_ACCESS != OWNER_ACCESS;
        if is_closed {
            file.set_permissions(Permissions::from_mode(OWNER_ACCESS))?;
        }

        let handle = Dir::from_std_file(file);
        let result = change(&handle);

        let file = handle.into_std_file();
        if is_closed {
            file.set_permissions(before.permissions())?;
        }
        file.set_modified(before.modified()?)?;
        result
    }

    /// Creates the entries at and below `path` that a call on that directory needs to behave as
    /// usual.
    pub(super) fn fill(
        &mut self,
        path: &Path,
        intent: Intent,
        new_files: &mut Vec<KnownFile>,
    ) -> io::Result<()> {
        match intent {
            Intent::Inspect | Intent::Read | Intent::Execute | Intent::Change => Ok(()),
            // One entry is enough for `ENOTEMPTY`.
            Intent::Remove => self.fill_dir(path, 1, new_files),
            Intent::Watch => self.fill_dir(path, usize::MAX, new_files),
            Intent::Move => {
                while let Some(dir) = self.first_dir_from(path) {
                    self.fill_dir(&dir, usize::MAX, new_files)?;
                }
                Ok(())
            }
        }
    }

    /// Creates up to `max_count` entries of `dir`. With its last one, it stops being merged.
    fn fill_dir(
        &mut self,
        dir: &Path,
        max_count: usize,
        new_files: &mut Vec<KnownFile>,
    ) -> io::Result<()> {
        let mut entries = match self.missing_entries(dir) {
            Err(error) if is_inaccessible(&error) => Vec::new(),
            result => result?,
        };
        entries.sort_unstable_by(|(first, _), (second, _)| first.cmp(second));

        for (name, _) in entries.iter().take(max_count) {
            self.fetch(dir, name, Intent::Change, new_files)?;
        }
        if entries.len() <= max_count {
            self.dirs.remove(dir.as_os_str());
        }
        Ok(())
    }

    /// Returns a merged directory at or below `top`.
    fn first_dir_from(&self, top: &Path) -> Option<PathBuf> {
        if self.has_dir(top) {
            return Some(top.to_owned());
        }
        let (dir, _) = self.dirs.range(top.join("").into_os_string()..).next()?;
        Path::new(dir).starts_with(top).then(|| dir.into())
    }
}

fn copy_contents(mut source: &File, mut copy: &File) -> io::Result<()> {
    loop {
        match io::copy(&mut source, &mut copy) {
            // The watchdog's signal interrupts `copy_file_range`. Both offsets are still right.
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            result => return result.map(drop),
        }
    }
}

/// Sets the mode and the time of a copy, and returns its metadata.
fn set_metadata(copy: &File, mode: u32, times: FileTimes) -> io::Result<Metadata> {
    copy.set_permissions(Permissions::from_mode(mode & 0o777))?;
    copy.set_modified(times.modified)?;
    copy.metadata()
}

/// Returns whether `error` is about the file, and not about a lack of resources.
fn is_inaccessible(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        ErrorKind::NotFound
            | ErrorKind::PermissionDenied
            | ErrorKind::NotADirectory
            | ErrorKind::InvalidFilename
    )
}
