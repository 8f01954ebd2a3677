//! Fixed names for the directories whose real paths depend on the checkout, the user or the run.
//!
//! The tracer translates the paths in system calls, as PRoot does, so this needs no mount
//! namespace. The real paths keep working.

use std::collections::BTreeMap;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use crate::layer::Layer;

/// The name of the directory that contains the nodes' working directories.
pub const NODES_ROOT: &str = "/virtual-nodes";
/// The name of the directory with the code that exploration loads into interpreters.
pub const HOOKS_ROOT: &str = "/virtual-hooks";

/// A file in the directory of a node whose name starts with this belongs to the harness. It is not
/// listed, and no fault affects it.
pub const HIDDEN_PREFIX: &str = ".splitbrain-";
/// The start of the name of a program's directory.
pub(crate) const PROGRAM_ROOT: &str = "/virtual-program";
/// The number of ancestors of a program's directory that it can reach by shortening its path.
const ANCESTORS: usize = 5;
/// The bytes that can follow the name of a directory, in a path or in a list or quotation of paths.
const TERMINATORS: &[u8] = b"/:\"'\n\0";
/// The bytes that can precede a path in a text.
const SEPARATORS: &[u8] = b" \t\n\0\"'(=:,";

/// A prefix of paths, and its replacement.
#[derive(Debug, Clone)]
struct Translation {
    from: Vec<u8>,
    to: Vec<u8>,
}

impl Translation {
    fn new(from: &Path, to: &Path) -> Self {
        Self {
            from: from.as_os_str().as_bytes().to_vec(),
            to: to.as_os_str().as_bytes().to_vec(),
        }
    }

    /// Returns whether `text` starts with the prefix, and a name ends there.
    fn matches(&self, text: &[u8]) -> bool {
        let Some(rest) = text.strip_prefix(self.from.as_slice()) else {
            return false;
        };
        rest.first().is_none_or(|byte| TERMINATORS.contains(byte))
    }
}

/// A table of real directories, and of the names under which programs see them.
#[derive(Debug, Clone, Default)]
pub struct PathAliases {
    to_real: Vec<Translation>,
    to_visible: Vec<Translation>,
    /// Real directories whose paths lead to their copies.
    redirections: Vec<Translation>,
    /// The directories of layers, with the paths at which programs see them.
    to_layer_paths: Vec<Translation>,
    program_count: usize,
    /// Returns whether the listing of a program's directory omits an entry, given its real path and
    /// whether it is a directory.
    pub is_unlisted: Option<fn(&Path, bool) -> bool>,
}

impl PathAliases {
    /// Creates a table that shows the canonical path `nodes_dir` as [`NODES_ROOT`].
    #[must_use]
    pub fn new(nodes_dir: &Path) -> Self {
        let mut aliases = Self::default();
        aliases.insert(NODES_ROOT.as_ref(), nodes_dir, true);
        aliases
    }

    /// Shows the canonical directory `dir` as `/virtual-program/_/_/_/_/_`. Each ancestor of that
    /// name leads to the same ancestor of `dir`. The name of a second directory has a number.
    ///
    /// Only the paths at or below `top` are translated back. It is an ancestor of `dir`, `dir`
    /// itself, or an entry of `dir`. Does nothing if it already has an alias.
    pub fn add_program(&mut self, dir: &Path, top: &Path) {
        if self.visible_path(top.as_os_str().as_bytes()).is_some() {
            return;
        }

        self.program_count += 1;
        let root = match self.program_count {
            1 => PROGRAM_ROOT.to_owned(),
            number => format!("{PROGRAM_ROOT}-{number}"),
        };
        let alias = PathBuf::from(root + &"/_".repeat(ANCESTORS));

        let mut real = dir;
        for visible in alias.ancestors().take(ANCESTORS + 1) {
            self.insert(visible, real, real.starts_with(top));
            real = real.parent().unwrap_or(Path::new("/"));
        }

        if !dir.starts_with(top)
            && let Some(entry) = top.file_name()
        {
            self.insert(&alias.join(entry), top, true);
        }
    }

    /// Gives `path`, which leads through a symbolic link, the name of its `canonical` form.
    pub fn add_synonym(&mut self, path: &Path, canonical: &Path) {
        if let Some(visible) = self.visible_path(canonical.as_os_str().as_bytes()) {
            self.to_visible.push(Translation {
                from: path.as_os_str().as_bytes().to_vec(),
                to: visible,
            });
        }
    }

    /// Shows the canonical directory `dir` as the entry `name` of [`NODES_ROOT`].
    pub fn add_node_dir(&mut self, name: &str, dir: &Path) {
        self.insert(&Path::new(NODES_ROOT).join(name), dir, true);
    }

    /// Lets the real path of `original` lead to `copy`. An alias of it still leads to the original.
    pub fn redirect(&mut self, original: &Path, copy: &Path) {
        self.redirections.push(Translation::new(original, copy));
    }

    /// Shows both directories of `layer` at its path.
    pub fn add_layer(&mut self, layer: &Layer) {
        self.redirect(&layer.path, &layer.upper);
        self.redirect(&layer.lower, &layer.upper);
        for dir in [&layer.lower, &layer.upper] {
            self.to_layer_paths.push(Translation::new(dir, &layer.path));
        }
    }

    /// Makes `dir` available as [`HOOKS_ROOT`].
    #[cfg(virtual_time)]
    pub(crate) fn add_hooks(&mut self, dir: &Path) {
        self.insert(HOOKS_ROOT.as_ref(), dir, false);
    }

    fn insert(&mut self, visible: &Path, real: &Path, is_two_way: bool) {
        if is_two_way {
            self.to_visible.push(Translation::new(real, visible));
        }
        self.to_real.push(Translation::new(visible, real));
    }

    /// Returns the real path for one that a program uses, or `None` if they are the same.
    #[must_use]
    pub fn real_path(&self, path: &[u8]) -> Option<Vec<u8>> {
        replace_prefix(&self.to_real, path).or_else(|| replace_prefix(&self.redirections, path))
    }

    /// Returns the real path for a relative one that starts with a component of an alias, as when a
    /// program walks a path with `openat`. `base` returns the real directory at which it starts.
    pub fn real_descendant(
        &self,
        path: &Path,
        base: impl FnOnce() -> Option<PathBuf>,
    ) -> Option<Vec<u8>> {
        let first = path.iter().next()?;
        if first != "_" && !first.as_bytes().starts_with(b"virtual-") {
            return None;
        }
        let base = base()?;
        if base.join(first).exists() {
            return None;
        }

        let parent: &[u8] = if first == "_" {
            self.to_real
                .iter()
                .filter(|translation| translation.to == base.as_os_str().as_bytes())
                .map(|translation| translation.from.as_slice())
                .max_by_key(|alias| alias.len())?
        } else if base == Path::new("/") {
            b""
        } else {
            return None;
        };
        self.real_path(&[parent, b"/", path.as_os_str().as_bytes()].concat())
    }

    /// Returns the name that programs see for a real path, or `None` if they are the same.
    #[must_use]
    pub fn visible_path(&self, path: &[u8]) -> Option<Vec<u8>> {
        replace_prefix(self.to_visible.iter().chain(&self.to_layer_paths), path)
    }

    /// Like [`Self::visible_path`], but a file of a layer gets the name of its copy, which does not
    /// depend on the location of the original.
    #[cfg(virtual_time)]
    pub(crate) fn fixed_path(&self, path: &[u8]) -> Option<Vec<u8>> {
        if longest_prefix(&self.to_layer_paths, path).is_some()
            && let Some(copy) = replace_prefix(&self.redirections, path)
        {
            return replace_prefix(&self.to_visible, &copy);
        }
        replace_prefix(&self.to_visible, path)
    }

    /// Returns the real path behind each name.
    #[must_use]
    pub fn real_paths(&self) -> BTreeMap<String, String> {
        let to_text = |path: &[u8]| String::from_utf8_lossy(path).into_owned();
        self.to_real
            .iter()
            .filter(|translation| translation.from != HOOKS_ROOT.as_bytes())
            .map(|translation| (to_text(&translation.from), to_text(&translation.to)))
            .collect()
    }

    /// Translates every path in a program's output, such as a stack trace, for the user.
    #[must_use]
    pub fn real_text(&self, text: &[u8]) -> Vec<u8> {
        replace_all(&self.to_real.iter(), text)
    }

    /// Translates every path in a program's input, such as an argument, for the program.
    #[must_use]
    pub fn visible_text(&self, text: &[u8]) -> Vec<u8> {
        replace_all(&self.to_visible.iter().chain(&self.to_layer_paths), text)
    }
}

/// Returns a visible path relative to the directory of the first program, if it has that alias.
#[must_use]
pub fn relative_to_program(visible: &Path) -> Option<PathBuf> {
    let below_root = visible.strip_prefix(PROGRAM_ROOT).ok()?;
    let depth = below_root
        .iter()
        .take(ANCESTORS)
        .take_while(|name| *name == "_")
        .count();

    let mut relative = PathBuf::new();
    for _ in depth..ANCESTORS {
        relative.push("..");
    }
    relative.extend(below_root.iter().skip(depth));
    Some(relative)
}

fn longest_prefix<'a>(
    translations: impl IntoIterator<Item = &'a Translation>,
    text: &[u8],
) -> Option<&'a Translation> {
    translations
        .into_iter()
        .filter(|translation| translation.matches(text))
        .max_by_key(|translation| translation.from.len())
}

/// Translates the longest matching prefix of `path`. Returns `None` if none matches.
fn replace_prefix<'a>(
    translations: impl IntoIterator<Item = &'a Translation>,
    path: &[u8],
) -> Option<Vec<u8>> {
    let translation = longest_prefix(translations, path)?;
    let rest = &path[translation.from.len()..];
    Some([&translation.to, rest].concat())
}

fn replace_all<'a>(
    translations: &(impl Iterator<Item = &'a Translation> + Clone),
    text: &[u8],
) -> Vec<u8> {
    let mut result = Vec::with_capacity(text.len());
    let mut copied_len = 0;
    for slash in memchr::memchr_iter(b'/', text) {
        if slash >= copied_len
            && can_precede_path(&text[..slash])
            && let Some(translation) = longest_prefix(translations.clone(), &text[slash..])
        {
            result.extend_from_slice(&text[copied_len..slash]);
            result.extend_from_slice(&translation.to);
            copied_len = slash + translation.from.len();
        }
    }
    result.extend_from_slice(&text[copied_len..]);
    result
}

/// Returns whether a slash after `text` starts a path.
fn can_precede_path(text: &[u8]) -> bool {
    text.last().is_none_or(|byte| SEPARATORS.contains(byte)) || text.ends_with(b"file://")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn translates_whole_names_up_to_the_top_of_the_project() {
        let mut aliases = PathAliases::new("/tmp/07".as_ref());
        aliases.add_program("/ada/app/src".as_ref(), "/ada/app".as_ref());
        aliases.add_program("/tmp".as_ref(), "/tmp/b.py".as_ref());
        for (real, visible) in [
            ("--data=/tmp/07/n0", "--data=/virtual-nodes/n0"),
            ("/bin:/ada/app/src", "/bin:/virtual-program/_/_/_/_/_"),
            ("/ada/app/src2", "/virtual-program/_/_/_/_/src2"),
            ("/tmp/b.py", "/virtual-program-2/_/_/_/_/_/b.py"),
            ("/ada/x /tmp/c /x/ada/app", "/ada/x /tmp/c /x/ada/app"),
        ] {
            assert_eq!(aliases.visible_text(real.as_bytes()), visible.as_bytes());
            assert_eq!(aliases.real_text(visible.as_bytes()), real.as_bytes());
        }
        assert_eq!(
            aliases.real_path(b"/virtual-program/_/_/_/_x").unwrap(),
            b"/ada/_x"
        );
        assert_eq!(aliases.real_path(b"/virtual-program").unwrap(), b"/");
    }
}
