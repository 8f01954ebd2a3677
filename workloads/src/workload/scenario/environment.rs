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
        let name = &self.ids[self.processes[process].host];
        let mut env = vec![("NAME".to_owned(), name.clone())];
        env.extend(own);
        if let Some(port) = ports.first() {
            let all: Vec<String> = ports.iter().map(ToString::to_string).collect();
            env.push(("PORT".to_owned(), port.to_string()));
            env.push(("PORTS".to_owned(), all.join(",")));
        }
        let peers = self.peers(process).into_iter();
        for (name, peer) in peers.filter(|(_, peer)| self.ports_on(*peer).next().is_some()) {
            let (name, address) = (to_env_name(name), address_of(peer));
            env.push((format!("PEER_{name}_HOST"), address.ip().to_string()));
            env.push((format!("PEER_{name}_PORT"), address.port().to_string()));
        }
        env
    }
}

/// Converts a node's name to its form in an environment variable name, such as `b-1` to `B_1`.
fn to_env_name(name: &str) -> String {
    let convert = |c: char| match c {
        c if c.is_ascii_alphanumeric() => c.to_ascii_uppercase(),
        _ => '_',
    };
    name.chars().map(convert).collect()
}
