//! Checks how nodes encode the fields of their responses.
//!
//! Encodings that a stricter client would reject are accepted with a warning. An omitted field is
//! treated as empty. If no response ever contains the field, it is reported as missing at the end
//! of the run.

use std::collections::BTreeMap;

use protocol::FieldEncoding;
use workloads::GeneratedOp;
use workloads::event::{Problem, Symptom};

use crate::engine::Engine;
use crate::engine::clients::bad_replies::to_exchange;
use crate::engine::recorder::{Message, ProblemDetails};

/// Maps an operation name and a response field to the first response that omitted the field. The
/// value becomes `None` once any response contains the field.
pub(in crate::engine) type OmittedFields =
    BTreeMap<(&'static str, &'static str), Option<MissingField>>;

/// A deferred problem report about a response that omitted a field.
pub(in crate::engine) struct MissingField {
    node: usize,
    symptom: Symptom,
    details: ProblemDetails,
}

impl Engine<'_> {
    /// Records how the fields of a response were encoded, and warns about nonstandard encodings.
    pub(in crate::engine) fn check_field_encodings(
        &mut self,
        node: usize,
        (message, op, index): (&Message, &GeneratedOp, u64),
        encodings: Vec<(&'static str, FieldEncoding)>,
    ) {
        for (field, encoding) in encodings {
            let key = (op.f, field);
            let problem = match encoding {
                FieldEncoding::Canonical => {
                    self.omitted_fields.insert(key, None);
                    continue;
                }
                FieldEncoding::Null => Problem::NullForList,
                FieldEncoding::Float => Problem::DecimalNumber,
                FieldEncoding::Omitted => Problem::OmittedField,
            };
            let symptom = Symptom::FieldEncoding {
                exchange: to_exchange(op, message),
                field: field.to_owned(),
            };
            let details = ProblemDetails {
                message: Some(message.id),
                op: Some(index),
            };
            if encoding == FieldEncoding::Omitted {
                self.omitted_fields.entry(key).or_insert_with(|| {
                    Some(MissingField {
                        node,
                        symptom: symptom.clone(),
                        details,
                    })
                });
            } else {
                self.omitted_fields.insert(key, None);
            }
            self.report_problem(node, problem, symptom, details);
        }
    }

    /// Reports the fields that every response omitted. Called at the end of the run.
    pub(in crate::engine) fn report_missing_fields(&mut self) {
        for missing in std::mem::take(&mut self.omitted_fields)
            .into_values()
            .flatten()
        {
            let MissingField {
                node,
                symptom,
                details,
            } = missing;
            self.report_problem(node, Problem::MalformedReply, symptom, details);
        }
    }
}
