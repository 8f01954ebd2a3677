//! The addresses of a program and its peers: `PORT`, `PEER_<NAME>_HOST` and `PEER_<NAME>_PORT`.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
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
        os_variables: impl IntoIterator<Item = (OsString, OsString)>,
    ) -> Result<Self, EnvironmentError> {
        let mut variables = BTreeMap::new();
        for (key, value) in os_variables {
            if let Ok(key) = key.into_string()
                && let Ok(value) = value.into_string()
            {
                variables.insert(key, value);
            }
        }

        let mut hosts = BTreeMap::new();
        let mut ports = BTreeMap::new();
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

    /// Returns the names of this replica's peers. Fails if there are none.
    pub(super) fn peer_names(&self) -> Result<Vec<String>, EnvironmentError> {
        if self.peers.is_empty() {
            return Err(EnvironmentError::NoPeers);
        }
        Ok(self.peers.keys().cloned().collect())
    }

    /// Returns the name of this replica, which is `NAME`, or else the last component of
    /// `directory`.
    pub(super) fn replica_name(&self, directory: &Path) -> Result<String, EnvironmentError> {
        let directory_name = directory.file_name().and_then(OsStr::to_str);
        let name = match self.name.as_deref() {
            None | Some("") => directory_name.ok_or(EnvironmentError::NoName)?,
            Some(name) => name,
        };

        if self.peers.contains_key(&to_env_name(name)) {
            return Err(EnvironmentError::DuplicateName(name.to_owned()));
        }
        Ok(name.to_owned())
    }

    /// Returns the address of the peer with this name.
    pub(super) fn peer_address(&self, name: &str) -> Option<&Authority> {
        self.peers.get(&to_env_name(name))
    }
}

/// Converts a peer name to its form in environment variables: uppercase, with `_` for each
/// character that is not ASCII alphanumeric.
pub(super) fn to_env_name(name: &str) -> String {
    name.to_ascii_uppercase()
        .replace(|character: char| !character.is_ascii_alphanumeric(), "_")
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
    let address = if is_bare_ipv6 {
        format!("[{host}]:{port}")
    } else {
        format!("{host}:{port}")
    };

    match address.parse::<Authority>() {
        Ok(authority) if !authority.host().is_empty() => Ok(authority),
        _ => Err(EnvironmentError::InvalidHost {
            variable: format!("PEER_{name}_HOST"),
            value: host.to_owned(),
        }),
    }
}

fn parse_port(variable: &str, value: &str) -> Result<u16, EnvironmentError> {
    match value.parse() {
        Ok(port) if port > 0 => Ok(port),
        _ => Err(EnvironmentError::InvalidPort {
            variable: variable.to_owned(),
            value: value.to_owned(),
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DIRECTORY: &str = "/cluster/peer0";

    /// Parses assignments such as `A=1 B=2`.
    fn parse(assignments: &str) -> Result<Environment, EnvironmentError> {
        let variables = assignments.split_whitespace().map(|assignment| {
            let (key, value) = assignment.split_once('=').expect("a variable");
            (key.into(), value.into())
        });
        Environment::from_vars(variables)
    }

    /// Reads every setting that a replica needs.
    fn validate(assignments: &str) -> Result<(), EnvironmentError> {
        let environment = parse(assignments)?;
        environment.port()?;
        environment.peer_names()?;
        environment.replica_name(Path::new(DIRECTORY))?;
        Ok(())
    }

    fn error(assignments: &str) -> EnvironmentError {
        validate(assignments).expect_err("the environment is invalid")
    }

    #[test]
    fn parses_host_and_port_pairs() {
        let environment = parse(
            "PORT=1 PEER_PEER1_HOST=127.0.0.1 PEER_PEER1_PORT=2 PEER_B_2_HOST=::1 PEER_B_2_PORT=3 \
             PEERS=x HOST_PEER_PORT=y",
        )
        .expect("complete");

        assert_eq!(environment.port(), Ok(1));
        let name = environment.replica_name(Path::new(DIRECTORY));
        assert_eq!(name.expect("a name"), "peer0");
        assert_eq!(environment.peer_names().expect("peers"), ["B_2", "PEER1"]);
        let address = environment.peer_address("b-2").expect("a peer");
        assert_eq!(address.as_str(), "[::1]:3");
    }

    #[test]
    fn name_variable_overrides_directory_name() {
        let pair = "PEER_PEER1_HOST=h PEER_PEER1_PORT=2";
        let environment = parse(&format!("{pair} NAME=left")).expect("complete");
        let name = environment.replica_name(Path::new(DIRECTORY));
        assert_eq!(name.expect("a name"), "left");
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
