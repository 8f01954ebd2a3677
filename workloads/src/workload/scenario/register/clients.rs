//! Generates client operations: reads, and writes of unique values.

use protocol::{Expected, Reply};
use serde_json::Value;

use super::mapping::{HttpMapping, KvOp};
use super::settings::{ClientSetup, Settings};
use crate::client::generator::{ClientContext, GeneratedOp, Generator, OpOutcome};
use crate::client::values::nth_ascii_key;
use crate::options::RunOptions;
use crate::random::RandomStream;

/// The generator of the `quorum-kv` workload. A written value is the client's name and a counter.
#[derive(Debug)]
pub(crate) struct RegisterGenerator {
    mapping: HttpMapping,
    key_count: u64,
    /// Each client, with the number of values that it has written.
    clients: Vec<(ClientSetup, u64)>,
}

impl RegisterGenerator {
    pub(crate) fn new(
        settings: &Settings,
        clients: Vec<ClientSetup>,
        options: &RunOptions,
    ) -> Self {
        Self {
            mapping: settings.mapping.clone(),
            key_count: options
                .key_count
                .map_or(settings.keys, |count| count as u64),
            clients: clients.into_iter().map(|client| (client, 0)).collect(),
        }
    }
}

impl Generator for RegisterGenerator {
    fn next(&mut self, process: ClientContext, random: &mut RandomStream) -> Option<GeneratedOp> {
        let (client, write_count) = &mut self.clients[process.slot];
        let key = nth_ascii_key(random.below(self.key_count) as usize);
        let is_read_only = random.random_bool(client.reads);
        let value = (!is_read_only).then(|| {
            *write_count += 1;
            format!("{}-{write_count}", client.name)
        });
        let op = KvOp { key, value };
        Some(GeneratedOp {
            f: op.function_name(),
            request: self.mapping.build_request(&op),
            key: Some(op.key.into()),
            value: op.value.into(),
            reply_kind: "",
            is_read_only,
        })
    }

    fn extract_result(
        &mut self,
        _: ClientContext,
        op: &GeneratedOp,
        _: &Reply,
    ) -> Result<Value, Expected> {
        Ok(op.value.clone())
    }

    fn interpret_response(
        &mut self,
        _: ClientContext,
        op: &GeneratedOp,
        reply: &Reply,
    ) -> OpOutcome {
        let op = KvOp::from_history(op.key.as_ref(), &op.value);
        self.mapping.classify_response(&op, &reply.body).outcome
    }
}
