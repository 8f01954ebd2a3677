//! `echo`: replies to each request with the request's payload.

use protocol::RawValue;
use serde::{Deserialize, Serialize};

use crate::bugs::{Bug, InjectedBug};
use crate::runtime::context::Context;
use crate::runtime::error_reply::ErrorReply;
use crate::runtime::message::Message;
use crate::runtime::node::{HandlerResult, Node};

/// The echo node. Its state is used only by injected bugs.
pub(super) struct Echo {
    bugs: InjectedBug,
    previous: Option<Box<RawValue>>,
    requests: u64,
}

/// The body of both request and reply. The payload is copied byte for byte.
#[derive(Serialize, Deserialize)]
struct Body<'a> {
    #[serde(borrow)]
    echo: &'a RawValue,
}

impl Echo {
    pub(super) fn new(bugs: InjectedBug) -> Self {
        Self {
            bugs,
            previous: None,
            requests: 0,
        }
    }

    /// Returns the payload as changed by the injected bug, or `None` to drop the reply.
    fn apply_bug(&mut self, echo: &RawValue) -> Option<Box<RawValue>> {
        self.requests += 1;
        if self.bugs.has(Bug::SkipsEveryTenth) && self.requests.is_multiple_of(10) {
            return None;
        }

        let replacement = match self.bugs.0 {
            Some(Bug::EchoesPrevious) => self.previous.replace(echo.to_owned()),
            Some(Bug::CutsText) => truncate(echo),
            _ => None,
        };
        Some(replacement.unwrap_or_else(|| echo.to_owned()))
    }
}

/// Truncates a JSON string to eight characters. Returns `None` for other JSON values.
fn truncate(echo: &RawValue) -> Option<Box<RawValue>> {
    let text: String = serde_json::from_str(echo.get()).ok()?;
    let short: String = text.chars().take(8).collect();
    serde_json::value::to_raw_value(&short).ok()
}

impl Node for Echo {
    fn on_request(&mut self, ctx: &mut Context, message: &Message) -> HandlerResult {
        if message.kind != "echo" {
            return Err(ErrorReply::not_supported(&message.kind));
        }

        let Body { echo } = message.parse_body()?;
        if self.bugs.0.is_none() {
            ctx.reply(message, "echo_ok", Body { echo });
        } else if let Some(echo) = self.apply_bug(echo) {
            ctx.reply(message, "echo_ok", Body { echo: &echo });
        }
        Ok(())
    }
}
