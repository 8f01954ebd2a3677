//! Operations as HTTP, by the templates of workload files.

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::operations::{Exchange, Meaning, WrittenExchange};
use crate::pattern::{Known, text_of};
use crate::toml_file::TomlFile;

/// An operation on a key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Op {
    /// The key.
    pub key: String,
    /// The value to be written; none for a read.
    pub value: Option<String>,
}

impl Op {
    /// Its function in histories.
    #[must_use]
    pub fn f(&self) -> &'static str {
        match self.value {
            Some(_) => "write",
            None => "read",
        }
    }

    /// Its variables.
    pub(super) fn known(&self) -> Known {
        let value = self.value.as_deref().map(|value| ("value", value.into()));
        value
            .into_iter()
            .chain([("key", self.key.as_str().into())])
            .collect()
    }
}

/// The HTTP requests that write to and read from the store.
#[derive(Debug, Clone, PartialEq, Default, Deserialize, JsonSchema)]
#[serde(default)]
pub(crate) struct WrittenMapping {
    /// The request that writes {value} to {key}. Its response may capture a {version}.
    write: WrittenExchange,
    /// The request that reads {key}. Its response captures the {value}, if there is one, and may
    /// capture a {version}.
    read: WrittenExchange,
}

/// How a store is written and read.
#[derive(Debug, Clone, PartialEq)]
pub struct Mapping {
    pub(crate) write: Exchange,
    pub(crate) read: Exchange,
}

/// What is sent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HttpRequest {
    /// The method.
    pub method: String,
    /// Path and query.
    pub path: String,
    /// Names and values, with the `Content-Type` of a body.
    pub headers: Vec<(String, String)>,
    /// The body.
    pub body: String,
}

impl WrittenMapping {
    /// What is not said is as the reference replicas have it.
    pub(crate) fn read(&self, file: &mut TomlFile<'_>) -> Mapping {
        let put = json!({"method": "PUT", "path": "/kv/{key}", "body": "{value}"});
        let stored = json!([{}, {"body": {"version": "{version}"}}]);
        let get = json!({"method": "GET", "path": "/kv/{key}"});
        let found = json!([
            {"body": {"value": "{value}"}},
            {"body": {"value": "{value}", "version": "{version}"}},
            {"status": 404},
        ]);
        Mapping {
            write: self
                .write
                .read(&mut file.at("workload.write"), [&put, &stored]),
            read: self
                .read
                .read(&mut file.at("workload.read"), [&get, &found]),
        }
    }
}

impl Default for Mapping {
    fn default() -> Self {
        let usual = TomlFile::read("", |file, written: WrittenMapping| written.read(file));
        usual.expect("the usual messages have no mistakes")
    }
}

impl Mapping {
    /// What is written and read has to stand in the messages.
    pub(crate) fn check(&self, file: &mut TomlFile<'_>) {
        for (f, exchange, names) in [
            ("write", &self.write, &["key", "value"][..]),
            ("read", &self.read, &["key"]),
        ] {
            if !exchange.is_http() || !exchange.invoke.variables().iter().eq(names) {
                let error = format!(
                    "a {f} needs a `method` and a `path`, and must use exactly these variables: \
                     {{{}}}",
                    names.join("}, {")
                );
                file.at(&format!("workload.{f}")).error("invoke", error);
            }
        }
        if !self.read.told(Meaning::Ok).contains("value") {
            let error = "the response does not capture the value: put \"{value}\" where it \
                         appears, as in ok = [{ body = \"{value}\" }, { status = 404 }]";
            file.at("workload.read").error("ok", error);
        }
    }

    pub(super) fn exchange(&self, op: &Op) -> &Exchange {
        if op.value.is_some() {
            &self.write
        } else {
            &self.read
        }
    }

    /// An operation as a request. Keys and values are letters, digits and hyphens: they need no
    /// escapes in paths, nor in JSON.
    #[must_use]
    pub fn request(&self, op: &Op) -> HttpRequest {
        let request = self.exchange(op).invoke.fill(&op.known());
        let [method, path, body] = ["method", "path", "body"]
            .map(|part| request.get(part).map(text_of).unwrap_or_default());
        let headers = request
            .get("headers")
            .and_then(Value::as_object)
            .into_iter()
            .flatten();
        let mut headers: Vec<_> = headers
            .map(|(name, value)| (name.clone(), text_of(value)))
            .collect();
        let content_type = match body.trim_start().chars().next() {
            _ if headers
                .iter()
                .any(|(name, _)| name.eq_ignore_ascii_case("content-type")) =>
            {
                None
            }
            None => None,
            Some('{' | '[' | '"') => Some("application/json"),
            Some(_) => Some("text/plain; charset=utf-8"),
        };
        headers.extend(content_type.map(|value| ("Content-Type".to_owned(), value.to_owned())));
        HttpRequest {
            method,
            path,
            headers,
            body,
        }
    }
}

/// Method and path of a request, for sentences.
pub(super) fn request_line(exchange: &Exchange) -> String {
    let request = exchange.invoke.example(&Known::default());
    format!(
        "{} {}",
        text_of(&request["method"]),
        text_of(&request["path"])
    )
}
