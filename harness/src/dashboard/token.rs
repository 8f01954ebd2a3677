//! The secret that keeps other users and programs on this machine out of the dashboard.
//!
//! It is the first segment of every path. A cookie would not do, because a browser sends cookies
//! to all ports of a host.

use std::fs::File;
use std::io::{self, Read};

/// A random secret of 128 bits, in hexadecimal.
#[derive(Clone)]
pub(crate) struct Token(String);

impl Token {
    /// Generates a new token.
    pub(crate) fn generate() -> io::Result<Self> {
        let mut bytes = [0; 16];
        File::open("/dev/urandom")?.read_exact(&mut bytes)?;
        Ok(Self(format!("{:032x}", u128::from_le_bytes(bytes))))
    }

    /// Returns the URL path of the front page.
    pub(crate) fn front_page(&self) -> String {
        format!("/{}/", self.0)
    }

    /// Returns the rest of a relative URL path, or `None` unless it starts with the token.
    pub(super) fn strip_from<'a>(&self, path: &'a str) -> Option<&'a str> {
        let (given, rest) = path.split_once('/').unwrap_or((path, ""));
        // Hashes are compared in constant time.
        let is_correct = blake3::hash(given.as_bytes()) == blake3::hash(self.0.as_bytes());
        is_correct.then_some(rest)
    }
}
