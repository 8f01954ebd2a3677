//! Converts operations to HTTP requests, using the same templates as workload files.

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::client::operations::{Exchange, RawExchange, ResponseKind};
use crate::syntax::pattern::{OwnedBindings, to_plain_string};
use crate::syntax::toml_file::TomlFile;

/// An operation on a key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KvOp {
    /// The key.
    pub key: String,
    /// The value to write, or `None` for a read.
    pub value: Option<String>,
}

impl KvOp {
    /// Returns the function name recorded in histories: `read` or `write`.
    #[must_use]
    pub fn function_name(&self) -> &'static str {
        match self.value {
            Some(_) => "write",
            None => "read",
        }
    }

    /// Returns the bindings of `{key}` and, for a write, `{value}`.
    pub(super) fn bindings(&self) -> OwnedBindings {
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
pub(crate) struct RawHttpMapping {
    /// The request that writes {value} to {key}. Its response may capture a {version}.
    write: RawExchange,
    /// The request that reads {key}. Its response captures the {value}, if there is one, and may
    /// capture a {version}.
    read: RawExchange,
}

/// The HTTP request templates and response patterns for writing to and reading from a store.
#[derive(Debug, Clone, PartialEq)]
pub struct HttpMapping {
    pub(crate) write: Exchange,
    pub(crate) read: Exchange,
}

/// An HTTP request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HttpRequest {
    /// The method.
    pub method: String,
    /// The path and query string.
    pub path: String,
    /// Header names and values, including `Content-Type` if there is a body.
    pub headers: Vec<(String, String)>,
    /// The body.
    pub body: String,
}

impl RawHttpMapping {
    /// Parses the mapping. Omitted parts default to the API of the reference replicas.
    pub(crate) fn parse(&self, file: &mut TomlFile<'_>) -> HttpMapping {
        let put = json!({"method": "PUT", "path": "/kv/{key}", "body": "{value}"});
        let stored = json!([{}, {"body": {"version": "{version}"}}]);
        let get = json!({"method": "GET", "path": "/kv/{key}"});
        let found = json!([
            {"body": {"value": "{value}"}},
            {"body": {"value": "{value}", "version": "{version}"}},
            {"status": 404},
        ]);
        HttpMapping {
            write: self
                .write
                .parse(&mut file.cursor("workload.write"), [&put, &stored]),
            read: self
                .read
                .parse(&mut file.cursor("workload.read"), [&get, &found]),
        }
    }
}

impl Default for HttpMapping {
    fn default() -> Self {
        let mapping = TomlFile::parse("", |file, raw: RawHttpMapping| raw.parse(file));
        mapping.expect("the default mapping is valid")
    }
}

impl HttpMapping {
    /// Checks that the requests use exactly the required variables and that reads capture
    /// `{value}`.
    pub(crate) fn validate(&self, file: &mut TomlFile<'_>) {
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
                file.cursor(&format!("workload.{f}")).error("invoke", error);
            }
        }
        if !self
            .read
            .response_variables(ResponseKind::Ok)
            .contains("value")
        {
            let error = "the response does not capture the value: put \"{value}\" where it \
                         appears, as in ok = [{ body = \"{value}\" }, { status = 404 }]";
            file.cursor("workload.read").error("ok", error);
        }
    }

    /// Returns the write or read exchange, depending on `op`.
    pub(super) fn exchange(&self, op: &KvOp) -> &Exchange {
        if op.value.is_some() {
            &self.write
        } else {
            &self.read
        }
    }

    /// Builds the HTTP request for `op`. Keys and values contain only letters, digits and hyphens,
    /// so they need no escaping in paths or JSON.
    #[must_use]
    pub fn build_request(&self, op: &KvOp) -> HttpRequest {
        let request = self.exchange(op).invoke.fill(&op.bindings());
        let [method, path, body] = ["method", "path", "body"]
            .map(|part| request.get(part).map(to_plain_string).unwrap_or_default());
        let headers = request
            .get("headers")
            .and_then(Value::as_object)
            .into_iter()
            .flatten();
        let mut headers: Vec<_> = headers
            .map(|(name, value)| (name.clone(), to_plain_string(value)))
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

/// Returns the method and path of a request, for use in messages.
pub(crate) fn request_line(exchange: &Exchange) -> String {
    let request = exchange.invoke.to_example(&OwnedBindings::default());
    format!(
        "{} {}",
        to_plain_string(&request["method"]),
        to_plain_string(&request["path"])
    )
}
