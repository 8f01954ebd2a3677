//! Leads an HTTP request to the node that serves it, through redirects and `not_leader` responses.
//!
//! The request is sent again only after a response that rules out any effect. All attempts are one
//! operation with one deadline. Each operation starts at the client's own node, so that a deposed
//! leader still gets requests.

use core::net::IpAddr;

use checker::history::ErrorCause;
use http::uri::Authority;
use oxiri::IriRef;
use protocol::Body;
use workloads::http::{HttpMeaning, request_target};
use workloads::scenario::Layout;

use super::{ClientAction, Clients, PendingOp};
use crate::connections::Server;
use crate::context::Context;
use crate::ids::ClientId;
use crate::node_state::Node;
use crate::{NS_PER_MS, TimeNs, Timer};

/// The pause before an attempt doubles up to this length, so that an election costs few requests.
const MAX_PAUSE_NS: TimeNs = 256 * NS_PER_MS;
const DEFAULT_PORT: u16 = 80;

/// The place to which a client has been sent.
pub(super) struct Referral {
    pub(super) server: Server,
    /// The path and query from a redirect.
    pub(super) path: Option<String>,
    pause_ns: TimeNs,
}

/// A `Location` within the cluster.
pub(super) struct Location {
    server: Server,
    path: String,
}

impl Location {
    /// Resolves the header of a response from `origin` to a request for `target`.
    fn parse(layout: &Layout, origin: Server, target: &str, reference: &str) -> Option<Self> {
        let (authority, path) = resolve(target, reference)?;
        let server = match authority {
            None => origin,
            Some(authority) => {
                let port = authority.port_u16().unwrap_or(DEFAULT_PORT);
                find_server(layout, origin, &authority.host().to_lowercase(), port)?
            }
        };
        Some(Self { server, path })
    }
}

/// Resolves a reference as RFC 3986 says. Returns its authority, if it has one, and its path and
/// query. Like other clients, this accepts characters that should have been escaped.
fn resolve(target: &str, reference: &str) -> Option<(Option<Authority>, String)> {
    let base = IriRef::parse_unchecked(format!("http://{target}"));
    let url = base.resolve_unchecked(&IriRef::parse_unchecked(reference));
    if !url.scheme()?.eq_ignore_ascii_case("http") {
        return None;
    }

    let authority = match url.authority()? {
        "" => None,
        text => Some(text.parse().ok()?),
    };
    let mut path = format!("/{}", url.path().strip_prefix('/').unwrap_or(url.path()));
    if let Some(query) = url.query() {
        path += &format!("?{query}");
    }
    Some((authority, path))
}

/// Returns the process that listens on `port` at the host that `origin` calls `name`.
fn find_server(layout: &Layout, origin: Server, name: &str, port: u16) -> Option<Server> {
    let on_host = |host| {
        let mut processes = layout.processes_on(host);
        let process = processes.find(|&process| layout.processes[process].ports.contains(&port))?;
        Some(Server { process, port })
    };

    let ip = name.trim_matches(['[', ']']).parse::<IpAddr>().ok();
    let is_local = matches!(name, "" | "localhost")
        || ip.is_some_and(|ip| ip.is_loopback() || ip.is_unspecified());
    if is_local {
        // A program for a single machine tells its nodes apart by their ports.
        let own_host = layout.processes[origin.process].host;
        return on_host(own_host).or_else(|| layout.hosts().find_map(on_host));
    }
    match ip {
        Some(ip) => on_host(layout.host_at(ip)?),
        None => on_host(
            layout
                .hosts()
                .find(|&host| layout.ids[host].eq_ignore_ascii_case(name))?,
        ),
    }
}

/// Returns whether a redirect with this status shows that the request had no effect. Servers also
/// use 302 and 303 to point to the result of a write, which has another path.
fn rules_out_effect(status: u64, is_read_only: bool, is_same_request_elsewhere: bool) -> bool {
    match status {
        301 | 307 | 308 => true,
        302 => is_read_only || is_same_request_elsewhere,
        303 => is_read_only,
        _ => false,
    }
}

impl Clients<'_> {
    /// Sends the pending request elsewhere if `response` asks for that. Returns whether it does.
    pub(super) fn follow_referral(
        &mut self,
        cx: &mut Context<'_>,
        nodes: &[Node],
        client: ClientId,
        response: &Body,
    ) -> bool {
        let state = &self.all[client.0];
        let Some(pending) = &state.pending else {
            return false;
        };
        let layout = &cx.plan.layout;
        let origin = state.server(layout);
        let target = || request_target(&pending.http_request(self.workload));
        let location = response["headers"]
            .get("location")
            .and_then(|value| Location::parse(layout, origin, &target(), value.as_str()?));

        let context = self.generator_context(cx, client);
        let is_referral = match self.generator.http_meaning(context, response) {
            HttpMeaning::Outcome => false,
            HttpMeaning::NotLeader => true,
            HttpMeaning::Unspecified => location.as_ref().is_some_and(|location| {
                rules_out_effect(
                    response["status"].as_u64().unwrap_or_default(),
                    pending.op.is_read_only,
                    location.path == target() && location.server != origin,
                )
            }),
        };
        if is_referral {
            self.refer(cx, nodes, client, location);
        }
        is_referral
    }

    /// Schedules the next attempt, at `location` or else at another node. Fails the operation if no
    /// time is left.
    pub(super) fn refer(
        &mut self,
        cx: &mut Context<'_>,
        nodes: &[Node],
        client: ClientId,
        location: Option<Location>,
    ) {
        let layout = &cx.plan.layout;
        let (server, path) = match location {
            Some(Location { server, path }) => (server, Some(path)),
            None => (
                Server::at_first_port(layout, self.next_node(layout, client)),
                None,
            ),
        };

        let Some(pending) = &mut self.all[client.0].pending else {
            return;
        };
        let pause_ns = match &pending.referral {
            Some(previous) => MAX_PAUSE_NS.min(2 * previous.pause_ns),
            None => NS_PER_MS,
        };
        pending.connection = None;
        pending.msg_id = None;
        // An attempt right before the deadline would turn a definite failure into a timeout.
        if cx.now_ns + 2 * pause_ns >= pending.deadline_ns {
            self.abandon_op(cx, nodes, client, ErrorCause::NoLeader.into());
            return;
        }

        pending.referral = Some(Referral {
            server,
            path,
            pause_ns,
        });
        cx.schedule_in(pause_ns, Timer::Retry(client));
    }

    /// Returns the node to try without a hint: first the last leader, and then each in turn.
    fn next_node(&self, layout: &Layout, client: ClientId) -> usize {
        let state = &self.all[client.0];
        let current = state.handler();
        if let Some(leader) = self.leader
            && leader != current
            && state.referral().is_none()
        {
            return leader;
        }
        let next = layout
            .workload_position(current)
            .map_or(0, |index| index + 1);
        layout.workload_nodes[next % layout.workload_nodes.len()]
    }

    /// Observes a successful response. Where nodes refer clients to others, the one that accepts a
    /// write is the leader.
    pub(super) fn on_served(&mut self, cx: &Context<'_>, process: usize, pending: &PendingOp) {
        let host = cx.plan.layout.node_of(process);
        let was_referred = cx.plan.layout.ids[process] != pending.invocation.node;
        if !pending.op.is_read_only && (was_referred || self.leader.is_some()) {
            self.leader = Some(process);
            self.actions.push_back(ClientAction::Leader(host));
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn references_are_relative_to_the_request() {
        for (reference, authority, path) in [
            ("c", None, "/a/c"),
            ("../c?x[]=1#part", None, "/c?x[]=1"),
            ("?v1", None, "/a/b?v1"),
            ("", None, "/a/b?q"),
            ("/{c}", None, "/{c}"),
            ("//n1:81/c", Some("n1:81"), "/c"),
            ("HTTP://[::1]:81", Some("[::1]:81"), "/"),
        ] {
            let authority = authority.map(Authority::from_static);
            assert_eq!(
                resolve("/a/b?q", reference),
                Some((authority, path.to_owned()))
            );
        }
        assert_eq!(resolve("/", "https://n1/"), None);
    }

    proptest! {
        #[test]
        fn any_reference_gives_a_path_or_nothing(
            target in "[/a.?#:é]{0,8}",
            reference in "(http:)?[/a.?#:@%é\\[\\] ]{0,12}",
        ) {
            let resolved = resolve(&target, &reference);
            prop_assert!(resolved.is_none_or(|(_, path)| path.starts_with('/')));
        }
    }
}
