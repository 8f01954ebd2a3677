//! The environment variables through which a process learns its ports and the addresses of its
//! peers.

use super::Process;

/// The name and network address of a peer process.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerAddress {
    /// The name of the peer, as listed in `needs`.
    pub name: String,
    /// The host to connect to.
    pub host: String,
    /// The TCP port to connect to.
    pub port: u16,
}

impl Process {
    /// Returns the environment variables of the process: `NAME`, the scenario's `env`, `PORT` and
    /// `PORTS` if it listens, and `PEER_<NAME>_HOST` and `PEER_<NAME>_PORT` for each peer.
    #[must_use]
    pub fn environment(&self, ports: &[u16], peers: &[PeerAddress]) -> Vec<(String, String)> {
        // `NAME` replaces a value inherited from the shell, but the scenario's `env` can override
        // it.
        let mut env = vec![("NAME".to_owned(), self.name.clone())];
        env.extend(self.env.clone());
        if let Some(port) = ports.first() {
            let all: Vec<String> = ports.iter().map(ToString::to_string).collect();
            env.push(("PORT".to_owned(), port.to_string()));
            env.push(("PORTS".to_owned(), all.join(",")));
        }
        for peer in peers {
            let name = to_env_name(&peer.name);
            env.push((format!("PEER_{name}_HOST"), peer.host.clone()));
            env.push((format!("PEER_{name}_PORT"), peer.port.to_string()));
        }
        env
    }
}

/// Converts a process name to its form in an environment variable name, such as `b-1` to `B_1`.
pub(super) fn to_env_name(name: &str) -> String {
    let convert = |c: char| match c {
        c if c.is_ascii_alphanumeric() => c.to_ascii_uppercase(),
        _ => '_',
    };
    name.chars().map(convert).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workload::scenario::Scenario;

    #[test]
    fn environment_has_ports_and_peer_addresses() {
        let scenario = Scenario::parse(
            "[scenario]\nname='s'\n[[process]]\nname='a'\ncommand=['a']\nneeds=['b-1']\n\
             env={LEVEL='debug'}\n[[process]]\nname='b-1'\ncommand=['b']\nports=1\n\
             [[check]]\nname='c'\nprocess='a'\nexit=0\n",
        );
        let scenario = scenario.expect("the scenario is valid");
        let peer = PeerAddress {
            name: "b-1".to_owned(),
            host: "127.0.0.1".to_owned(),
            port: 9,
        };
        let env = scenario.processes[1].environment(&[7, 8], &[peer]);
        let env: Vec<String> = env.iter().map(|(k, v)| format!("{k}={v}")).collect();
        assert_eq!(
            env,
            [
                "NAME=a",
                "LEVEL=debug",
                "PORT=7",
                "PORTS=7,8",
                "PEER_B_1_HOST=127.0.0.1",
                "PEER_B_1_PORT=9"
            ]
        );
    }
}
