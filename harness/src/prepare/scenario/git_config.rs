//! Gives a test command the part of Git's configuration that holds no credentials.

use std::path::Path;
use std::{fs, io};

use sandbox::lookup;

use crate::prepare::project::static_regex;

const CONFIG_FILE: &str = ".git/config";

/// The keys that describe the repository and its remotes, each with its section.
const PUBLIC_KEYS: [(&str, &str); 7] = [
    ("branch", "merge"),
    ("branch", "remote"),
    ("core", "repositoryformatversion"),
    ("extensions", "objectformat"),
    ("extensions", "refstorage"),
    ("remote", "fetch"),
    ("remote", "url"),
];

/// Writes the public configuration of the repository at `project`, if any, to the directory `to`.
pub(super) fn copy_public_part(project: &Path, to: &Path) -> io::Result<()> {
    let original = project.join(CONFIG_FILE);
    let Some(config) = lookup::ok(&original, fs::read_to_string(&original)) else {
        return Ok(());
    };
    fs::create_dir_all(to.join(".git"))?;
    fs::write(to.join(CONFIG_FILE), public_part(&config))
}

fn public_part(config: &str) -> String {
    let header = static_regex!(r#"(?-u)^\[(\w+)(?: "[\w./-]+")?\]$"#);
    let credentials = static_regex!(r"(://)[^/]*@|\?.*");

    let mut text = String::new();
    let mut section = None;
    for line in config.lines().map(str::trim) {
        if line.starts_with('[') {
            section = header.captures(line);
        } else if let Some(section) = &section
            && let Some((key, value)) = line.split_once(" = ")
            && PUBLIC_KEYS.contains(&(&section[1], key))
        {
            let value = credentials.replace_all(value, "$1");
            text += &format!("{}\n\t{key} = {value}\n", &section[0]);
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_remotes_without_credentials() {
        let config = r#"
            [remote "origin"]
                url = https://amy:secret@example.com/app.git?token=secret
                proxy = secret
            [http "https://example.com/"]
                extraheader = secret
            [url "https://secret@example.com/"]
                url = secret
            [remote "mirror"]
                url = git@example.com:app.git
        "#;

        assert_eq!(
            public_part(config),
            "[remote \"origin\"]\n\turl = https://example.com/app.git\n\
             [remote \"mirror\"]\n\turl = git@example.com:app.git\n"
        );
    }
}
