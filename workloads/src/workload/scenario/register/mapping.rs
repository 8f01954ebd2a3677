//! Converts operations to HTTP requests, using the same templates as workload files.

use protocol::{Body, Request};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::client::generator::OpOutcome;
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
    /// Creates an operation from the key and the value of its invocation.
    pub(crate) fn from_history(key: Option<&Value>, value: &Value) -> Self {
        Self {
            key: key.map(to_plain_string).unwrap_or_default(),
            value: value.as_str().map(str::to_owned),
        }
    }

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

/// The outcome of an operation, and the version that the store reported.
#[derive(Debug, Clone, PartialEq)]
pub struct OpCompletion {
    /// The outcome. A read of a key that was never written returns null.
    pub outcome: OpOutcome,
    /// The version of the value, if the response included one.
    pub version: Option<Value>,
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

    /// Builds the HTTP request for `op`.
    #[must_use]
    pub fn build_request(&self, op: &KvOp) -> Request {
        match self.exchange(op).invoke.fill(&op.bindings()) {
            Value::Object(body) => Request { body },
            _ => Request::new(""),
        }
    }

    /// Returns the outcome of `op`, given the response to its request.
    #[must_use]
    pub fn classify_response(&self, op: &KvOp, response: &Body) -> OpCompletion {
        let exchange = self.exchange(op);
        match exchange.classify_http(response, &op.bindings(), op.value.is_none()) {
            Ok(captured) => {
                // Go encodes an absent value as an empty string, which clients never write.
                let value = captured.get("value");
                let value = value.filter(|value| !value.is_null() && *value != "");
                OpCompletion {
                    outcome: OpOutcome::Ok(value.cloned().unwrap_or_default()),
                    version: value.and(captured.get("version")).cloned(),
                }
            }
            Err(outcome) => OpCompletion {
                outcome,
                version: None,
            },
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
