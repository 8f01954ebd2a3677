//! The environment variables through which a process learns its ports and the addresses of its
//! peers.

use core::net::SocketAddr;

use super::layout::Layout;

impl Layout {
    /// Returns the environment of a process: `NAME`, then `own`, then `PORT` and `PORTS` if it
    /// listens, and `PEER_<NAME>_HOST` and `PEER_<NAME>_PORT` for each peer that listens.
    ///
    /// `ports` and `address_of` give its ports and the address of a peer, which in real time differ
    /// from those of the layout.
    #[must_use]
    pub fn environment(
        &self,
        process: usize,
        own: impl Iterator<Item = (String, String)>,
        ports: &[u16],
        address_of: impl Fn(usize) -> SocketAddr,
    ) -> Vec<(String, String)> {
        // `NAME` replaces a value inherited from the shell, but the scenario can override it.
        let host_name = &self.ids[self.processes[process].host];
        let mut env = vec![("NAME".to_owned(), host_name.clone())];
        env.extend(own);

        if let Some(port) = ports.first() {
            let all_ports: Vec<String> = ports.iter().map(ToString::to_string).collect();
            env.push(("PORT".to_owned(), port.to_string()));
            env.push(("PORTS".to_owned(), all_ports.join(",")));
        }

        for (peer_name, peer) in self.peers(process) {
            if self.ports_on(peer).next().is_none() {
                continue;
            }
            let name = to_env_name(peer_name);
            let address = address_of(peer);
            env.push((format!("PEER_{name}_HOST"), address.ip().to_string()));
            env.push((format!("PEER_{name}_PORT"), address.port().to_string()));
        }
        env
    }
}

/// Converts a node's name to its form in an environment variable name, such as `b-1` to `B_1`.
fn to_env_name(name: &str) -> String {
    name.replace(|c: char| !c.is_ascii_alphanumeric(), "_")
        .to_ascii_uppercase()
}
