//! What a case could not have caught.

use serde_json::Value;

use super::Case;
use super::expected::{Expected, body_of};
use super::variables::answers;

impl Case {
    /// Why a program that passes this case has shown little, if that is so.
    #[must_use]
    pub fn weakness(&self) -> Option<String> {
        let expects = match &self.expected[..] {
            _ if !self.counted.is_empty() => return None,
            [] => "no output",
            all if all.iter().all(Expected::is_init_ok) => "only init_ok",
            _ => return None,
        };
        let missed = self.blind_spots().map(|missed| format!(", so it {missed}"));
        Some(format!(
            "weakly checked: expects {expects}{}",
            missed.unwrap_or_default()
        ))
    }

    /// The mistakes that pass, as the predicate of a sentence.
    #[must_use]
    pub fn blind_spots(&self) -> Option<String> {
        let counted = self
            .counted
            .iter()
            .filter(|one| *one.times.start() > 0)
            .map(|one| &one.line);
        // What a text or a regular expression is about is not known.
        let lines = self.expected.iter().chain(counted).map(Expected::json);
        let lines: Vec<&Value> = lines.collect::<Option<_>>()?;
        let (mut unanswered, mut unread) = (Vec::new(), Vec::new());
        for request in self
            .input
            .iter()
            .filter_map(|line| serde_json::from_str::<Value>(line).ok())
        {
            let body = body_of(&request);
            let kind = body["type"]
                .as_str()
                .filter(|kind| *kind != "init" && body.get("msg_id").is_some());
            let Some(kind) = kind.map(str::to_owned) else {
                continue;
            };
            let by_type = |line: &Value| {
                line.get("in_reply_to").is_none() && line["type"] == format!("{kind}_ok")
            };
            let answer = lines
                .iter()
                .find(|line| answers(line, &request) || by_type(body_of(line)));
            let is_head =
                |name: &String| ["type", "in_reply_to", "msg_id"].contains(&name.as_str());
            let list = match answer.and_then(|line| body_of(line).as_object()) {
                None => &mut unanswered,
                Some(fields) if fields.keys().all(is_head) => &mut unread,
                Some(_) => continue,
            };
            if !list.contains(&kind) {
                list.push(kind);
            }
        }
        let parts = [
            ("a wrong or missing response to", unanswered),
            ("wrong values in the response to", unread),
        ];
        let parts = parts.iter().filter(|(_, kinds)| !kinds.is_empty());
        let parts: Vec<String> = parts
            .map(|(what, kinds)| format!("{what} {}", kinds.join(" or ")))
            .collect();
        (!parts.is_empty()).then(|| format!("cannot catch {}", parts.join(", or ")))
    }
}
