//! Follows a path as the kernel will, and prepares each component on the way.

use std::collections::VecDeque;
use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::OsStrExt;
use std::path::{Component, Path, PathBuf};
use std::{fs, io};

use super::{Intent, Overlay, Usage};

/// Maximum number of symbolic links in a path, as in the kernel.
const MAX_SYMLINKS: u32 = 40;

/// The state of a walk.
struct Walk {
    /// The real directory that the walk has reached.
    dir: PathBuf,
    /// The remaining components. An empty one stands for a repeated or trailing slash.
    rest: VecDeque<OsString>,
    link_count: u32,
    /// A path that leads the kernel to the same place, if the given one does not.
    replacement: Option<PathBuf>,
}

impl Walk {
    /// Continues at a place that the kernel would not reach.
    fn jump_to(&mut self, path: PathBuf) {
        let mut replacement = path.clone().into_os_string();
        for name in &self.rest {
            replacement.push("/");
            replacement.push(name);
        }
        self.replacement = Some(replacement.into());
        self.dir = path;
    }

    /// Continues with the components of `path`.
    fn enter(&mut self, path: &Path) {
        if path.is_absolute() {
            self.dir = "/".into();
        }
        for name in path.as_os_str().as_bytes().rsplit(|byte| *byte == b'/') {
            self.rest.push_front(OsStr::from_bytes(name).to_owned());
        }
    }

    fn is_at_last_name(&self) -> bool {
        self.rest.iter().all(|name| name.is_empty())
    }
}

impl Overlay {
    /// Prepares the files on the real, absolute `path` for a call. Returns the path that the kernel
    /// must get instead, if any. Makes no system call for a path outside the layers.
    pub(crate) fn resolve(&mut self, path: &Path, usage: Usage) -> io::Result<Option<PathBuf>> {
        if !self.may_touch_layer(path) {
            return Ok(None);
        }

        let mut walk = Walk {
            dir: PathBuf::new(),
            rest: VecDeque::new(),
            link_count: 0,
            replacement: None,
        };
        walk.enter(path);

        while let Some(name) = walk.rest.pop_front() {
            let continues = match name.as_bytes() {
                b"" | b"." => true,
                b".." => self.ascend(&mut walk),
                _ => self.descend(&mut walk, &name, usage)?,
            };
            if !continues {
                return Ok(walk.replacement);
            }
        }

        if let Some(stand_in) = self.missing_ancestor(&walk.dir) {
            return Ok(Some(stand_in));
        }
        if self.is_writable(&walk.dir) {
            for tree in &mut self.trees {
                tree.fill(&walk.dir, usage.intent, &mut self.new_files)?;
            }
        }
        Ok(walk.replacement)
    }

    /// Returns `false` if a walk would neither enter a layer nor end above one.
    fn may_touch_layer(&self, path: &Path) -> bool {
        let mut layers = self.trees.iter().map(|tree| &tree.layer);
        path.components().any(|name| name == Component::ParentDir)
            || self.is_writable(path)
            || layers.any(|layer| {
                path.starts_with(&layer.path)
                    || path.starts_with(&layer.lower)
                    || layer.path.starts_with(path)
            })
    }

    /// Handles `..`, and returns whether the walk continues.
    fn ascend(&self, walk: &mut Walk) -> bool {
        if let Some(tree) = self.trees.iter().find(|tree| tree.layer.upper == walk.dir) {
            let path = &tree.layer.path;
            walk.jump_to(path.parent().unwrap_or(path).to_owned());
            return true;
        }

        let has_known_parent = if self.is_writable(&walk.dir) {
            // After a regular file, the kernel fails.
            walk.dir.is_dir()
        } else {
            // Any directory but those above a layer may have been reached through a link.
            let mut layers = self.trees.iter().map(|tree| &tree.layer);
            layers.any(|layer| layer.path.starts_with(&walk.dir))
        };
        if has_known_parent {
            walk.dir.pop();
        }
        has_known_parent
    }

    /// Handles the component `name`, and returns whether the walk continues.
    fn descend(&mut self, walk: &mut Walk, name: &OsStr, usage: Usage) -> io::Result<bool> {
        let path = walk.dir.join(name);
        if !self.is_writable(&walk.dir) {
            let mut layers = self.trees.iter().map(|tree| &tree.layer);
            match layers.find(|layer| layer.path == path || layer.lower == path) {
                Some(layer) => walk.jump_to(layer.upper.clone()),
                None => walk.dir = path,
            }
            return Ok(true);
        }

        if let Some(tree) = self.trees.iter_mut().find(|tree| tree.has_dir(&walk.dir)) {
            let intent = match usage.intent {
                _ if !walk.rest.is_empty() => Intent::Inspect,
                // A script must get the name of the link through which it was started.
                Intent::Execute if walk.link_count > 0 => Intent::Change,
                intent => intent,
            };
            if let Some(original) = tree.fetch(&walk.dir, name, intent, &mut self.new_files)? {
                walk.jump_to(original);
                return Ok(false);
            }
        }

        let is_dir = self.trees.iter().any(|tree| tree.has_dir(&path));
        let follows_link = usage.follows_link || !walk.rest.is_empty();
        if is_dir || !follows_link {
            walk.dir = path;
            return Ok(true);
        }
        match fs::read_link(&path) {
            Ok(target) => {
                walk.link_count += 1;
                walk.enter(&target);
                Ok(walk.link_count <= MAX_SYMLINKS)
            }
            Err(error) => {
                walk.dir = path;
                // The kernel fails at a missing component, even if `..` follows.
                Ok(error.raw_os_error() == Some(libc::EINVAL) || walk.is_at_last_name())
            }
        }
    }

    /// Returns a directory that stands for `path`, if that leads to a layer which is shown away
    /// from its original. Programs examine every component of a path, as `realpath` does.
    fn missing_ancestor(&self, path: &Path) -> Option<PathBuf> {
        let layer = &self.trees.first()?.layer;
        let is_missing = layer.path.starts_with(path)
            && !layer.lower.starts_with(path)
            && !layer.upper.starts_with(path);
        let stand_in = layer.upper.parent().filter(|_| is_missing)?;
        Some(stand_in.to_owned())
    }
}
