//! The addresses of a program and its peers: `PORT`, `PEER_<NAME>_HOST` and `PEER_<NAME>_PORT`.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::Path;

use axum::http::uri::Authority;

const EXAMPLE: &str = "PORT=7000 PEER_PEER1_HOST=127.0.0.1 PEER_PEER1_PORT=7001";

/// A program's configuration, as read from environment variables.
#[derive(Debug)]
pub(super) struct Environment {
    port: Option<String>,
    name: Option<String>,
    /// The host and port of each peer, keyed by the `<NAME>` part of its variables.
    pub(super) peers: BTreeMap<String, Authority>,
}

/// An error from missing or invalid environment variables.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EnvironmentError {
    /// `PORT` is missing.
    #[error("PORT is not set. Set it to the port to listen on. Example: {EXAMPLE}")]
    NoPort,
    /// There are no peers.
    #[error(
        "no peers are configured. Set PEER_<NAME>_HOST and PEER_<NAME>_PORT for each peer. \
         Example: {EXAMPLE}"
    )]
    NoPeers,
    /// Only one of a peer's `HOST` and `PORT` variables is set.
    #[error("{present} is set but {missing} is not. A peer needs both. Example: {EXAMPLE}")]
    IncompletePeer {
        /// The variable that is set.
        present: String,
        /// The variable that is missing.
        missing: String,
    },
    /// A port is not valid.
    #[error("{variable} is {value:?}: expected a port from 1 to 65535")]
    InvalidPort {
        /// The name of the variable.
        variable: String,
        /// The invalid value.
        value: String,
    },
    /// A host is not valid.
    #[error("{variable} is {value:?}: expected a host name or address")]
    InvalidHost {
        /// The name of the variable.
        variable: String,
        /// The invalid value.
        value: String,
    },
    /// A peer has the same name as this replica.
    #[error(
        "this replica and one of its peers are both named {0:?}. Set NAME to a unique name, or \
         rename the working directory"
    )]
    DuplicateName(String),
    /// `NAME` is not set, and the working directory has no usable name.
    #[error("this replica has no name: set NAME, or start it in a directory named after it")]
    NoName,
}

impl Environment {
    /// Parses the relevant environment variables. Variables that are not UTF-8 are ignored.
    pub(super) fn from_vars(
        variables: impl IntoIterator<Item = (OsString, OsString)>,
    ) -> Result<Self, EnvironmentError> {
        let text = |(key, value): (OsString, OsString)| {
            Some((key.into_string().ok()?, value.into_string().ok()?))
        };
        let variables: BTreeMap<String, String> = variables.into_iter().filter_map(text).collect();
        let (mut hosts, mut ports) = (BTreeMap::new(), BTreeMap::new());
        for (key, value) in &variables {
            let Some(rest) = key.strip_prefix("PEER_") else {
                continue;
            };
            if let Some(name) = rest.strip_suffix("_HOST") {
                hosts.insert(name, value);
            } else if let Some(name) = rest.strip_suffix("_PORT") {
                ports.insert(name, value);
            }
        }
        if let Some(name) = ports.keys().find(|name| !hosts.contains_key(*name)) {
            return Err(incomplete_peer_error(name, "PORT", "HOST"));
        }
        let mut peers = BTreeMap::new();
        for (name, host) in hosts {
            let Some(port) = ports.get(name) else {
                return Err(incomplete_peer_error(name, "HOST", "PORT"));
            };
            peers.insert(name.to_owned(), parse_authority(name, host, port)?);
        }
        Ok(Self {
            port: variables.get("PORT").cloned(),
            name: variables.get("NAME").cloned(),
            peers,
        })
    }

    /// Returns the port to listen on. Fails if `PORT` is missing or invalid.
    pub(super) fn port(&self) -> Result<u16, EnvironmentError> {
        let port = self.port.as_ref().ok_or(EnvironmentError::NoPort)?;
        parse_port("PORT", port)
    }

    /// Returns the name of this replica and the names of its peers. The replica's name is `NAME`,
    /// or else the last component of `directory`.
    pub(super) fn names(
        &self,
        directory: &Path,
    ) -> Result<(String, Vec<String>), EnvironmentError> {
        if self.peers.is_empty() {
            return Err(EnvironmentError::NoPeers);
        }
        let directory_name = || Some(directory.file_name()?.to_str()?.to_owned());
        let given = self.name.clone().filter(|name| !name.is_empty());
        let name = given
            .or_else(directory_name)
            .ok_or(EnvironmentError::NoName)?;
        match self.peers.contains_key(&to_env_name(&name)) {
            true => Err(EnvironmentError::DuplicateName(name)),
            false => Ok((name, self.peers.keys().cloned().collect())),
        }
    }

    /// Returns the address of the peer with this name.
    pub(super) fn peer_address(&self, name: &str) -> Option<&Authority> {
        self.peers.get(&to_env_name(name))
    }
}

/// Converts a peer name to its form in environment variables: uppercase, with `_` for each
/// character that is not ASCII alphanumeric.
pub(super) fn to_env_name(name: &str) -> String {
    let convert = |c: char| match c.is_ascii_alphanumeric() {
        true => c.to_ascii_uppercase(),
        false => '_',
    };
    name.chars().map(convert).collect()
}

fn incomplete_peer_error(name: &str, present: &str, missing: &str) -> EnvironmentError {
    EnvironmentError::IncompletePeer {
        present: format!("PEER_{name}_{present}"),
        missing: format!("PEER_{name}_{missing}"),
    }
}

fn parse_authority(name: &str, host: &str, port: &str) -> Result<Authority, EnvironmentError> {
    let port = parse_port(&format!("PEER_{name}_PORT"), port)?;
    let is_bare_ipv6 = host.contains(':') && !host.starts_with('[');
    let text = match is_bare_ipv6 {
        true => format!("[{host}]:{port}"),
        false => format!("{host}:{port}"),
    };
    let invalid_host = || EnvironmentError::InvalidHost {
        variable: format!("PEER_{name}_HOST"),
        value: host.to_owned(),
    };
    let authority: Authority = text.parse().map_err(|_| invalid_host())?;
    match authority.host().is_empty() {
        true => Err(invalid_host()),
        false => Ok(authority),
    }
}

fn parse_port(variable: &str, value: &str) -> Result<u16, EnvironmentError> {
    let port = value.parse().ok().filter(|port| *port > 0);
    port.ok_or_else(|| EnvironmentError::InvalidPort {
        variable: variable.to_owned(),
        value: value.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn environment(text: &str) -> Result<Environment, EnvironmentError> {
        let pair = |word: &str| {
            let (key, value) = word.split_once('=').expect("a variable");
            (key.into(), value.into())
        };
        Environment::from_vars(text.split_whitespace().map(pair))
    }

    fn error(text: &str) -> EnvironmentError {
        let error = environment(text).and_then(|e| {
            e.port()?;
            e.names(Path::new("/cluster/peer0"))
        });
        error.expect_err("the environment is invalid")
    }

    #[test]
    fn parses_host_and_port_pairs() {
        let found = environment(
            "PORT=1 PEER_PEER1_HOST=127.0.0.1 PEER_PEER1_PORT=2 PEER_B_2_HOST=::1 PEER_B_2_PORT=3 \
             PEERS=x HOST_PEER_PORT=y",
        );
        let found = found.expect("complete");
        assert_eq!(found.port(), Ok(1));
        let names = found.names(Path::new("/cluster/peer0")).expect("names");
        assert_eq!(names.0, "peer0");
        assert_eq!(names.1, ["B_2", "PEER1"]);
        assert_eq!(
            found.peer_address("b-2").expect("a peer").as_str(),
            "[::1]:3"
        );
    }

    #[test]
    fn name_variable_overrides_directory_name() {
        let pair = "PEER_PEER1_HOST=h PEER_PEER1_PORT=2";
        let given = environment(&format!("{pair} NAME=left")).expect("complete");
        let names = given.names(Path::new("/cluster/peer0")).expect("names");
        assert_eq!(names.0, "left");
        assert_eq!(
            error(&format!("PORT=1 NAME=peer1 {pair}")),
            EnvironmentError::DuplicateName("peer1".to_owned())
        );
    }

    #[test]
    fn reports_missing_and_invalid_variables() {
        assert_eq!(error(""), EnvironmentError::NoPort);
        assert_eq!(error("PORT=1"), EnvironmentError::NoPeers);
        for (present, missing) in [
            ("PEER_PEER1_HOST", "PEER_PEER1_PORT"),
            ("PEER_PEER1_PORT", "PEER_PEER1_HOST"),
        ] {
            let expected = EnvironmentError::IncompletePeer {
                present: present.to_owned(),
                missing: missing.to_owned(),
            };
            assert_eq!(error(&format!("PORT=1 {present}=2")), expected);
        }
        assert_eq!(
            error("PORT=0 PEER_PEER1_HOST=h PEER_PEER1_PORT=2"),
            EnvironmentError::InvalidPort {
                variable: "PORT".to_owned(),
                value: "0".to_owned()
            }
        );
        assert_eq!(
            error("PORT=1 PEER_PEER1_HOST=h/x PEER_PEER1_PORT=2"),
            EnvironmentError::InvalidHost {
                variable: "PEER_PEER1_HOST".to_owned(),
                value: "h/x".to_owned()
            }
        );
    }
}
