//! Checks how nodes encode the fields of their responses.
//!
//! Encodings that a stricter client would reject are accepted with a warning. An omitted field is
//! treated as empty. If no response ever contains the field, it is reported as missing at the end
//! of the run.

use std::collections::BTreeMap;

use protocol::FieldEncoding;
use smol_str::SmolStr;
use workloads::event::{Problem, Symptom};

use super::responses::Response;
use crate::context::Context;
use crate::recorder::ProblemDetails;

/// Maps an operation name and a response field to the first response that omitted the field. The
/// value becomes `None` once any response contains the field.
#[derive(Default)]
pub(super) struct OmittedFields(BTreeMap<(SmolStr, SmolStr), Option<MissingField>>);

/// A deferred problem report about a response that omitted a field.
struct MissingField {
    node: usize,
    symptom: Symptom,
    details: ProblemDetails,
}

impl OmittedFields {
    /// Records how the fields of a response were encoded, and warns about nonstandard encodings.
    pub(super) fn check(
        &mut self,
        cx: &mut Context<'_>,
        response: &Response<'_>,
        encodings: Vec<(SmolStr, FieldEncoding)>,
    ) {
        let node = response.from;
        let details = response.details();
        for (field, encoding) in encodings {
            let key = (response.pending.op.f.clone(), field.clone());
            let problem = match encoding {
                FieldEncoding::Canonical => {
                    self.0.insert(key, None);
                    continue;
                }
                FieldEncoding::Null => Problem::NullForList,
                FieldEncoding::Float => Problem::DecimalNumber,
                FieldEncoding::Omitted => Problem::OmittedField,
            };
            let symptom = Symptom::FieldEncoding {
                exchange: response.exchange(),
                field: field.to_string(),
            };
            if encoding == FieldEncoding::Omitted {
                self.0.entry(key).or_insert_with(|| {
                    Some(MissingField {
                        node,
                        symptom: symptom.clone(),
                        details,
                    })
                });
            } else {
                self.0.insert(key, None);
            }
            cx.report_problem(node, problem, symptom, details);
        }
    }

    /// Reports the fields that every response omitted.
    pub(super) fn report(self, cx: &mut Context<'_>) {
        for missing in self.0.into_values().flatten() {
            let MissingField {
                node,
                symptom,
                details,
            } = missing;
            cx.report_problem(node, Problem::MalformedReply, symptom, details);
        }
    }
}
